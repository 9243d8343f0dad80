// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks the services that the program under test looks up and registers, and starts instances of missing ones.
final class ServiceTracker {
    /// The services that the program looks up, in the order of their first lookup.
    private(set) var lookedUp: [String] = []
    /// The service of each simulated instance.
    private(set) var serviceOfInstance: [String: String] = [:]

    private let testbed: Testbed
    private let agent: Int
    private let datacenter: String
    /// The datacenters in which the program looks up each service, by its lowercased name.
    private var known: [String: [String]] = [:]
    /// The simulated instances by the lowercased name of their service, because Consul ignores its case.
    private var instances: [String: [ClusterInspector.ServiceInstance]] = [:]
    private var instanceCount = 0
    /// The services that a program finds if it lists all of them.
    private var listed: [String] = []
    /// The IDs of the services that the agent had before the program started.
    private let foreignIDs: Set<String>
    private var started: [(service: String, tags: [String], host: Int)] = []
    /// The services whose new instances are not in the catalog yet, and how long lookups wait for them.
    private var deadlines: [String: Instant] = [:]

    private static let maxServices = 1_000
    private static let instancesPerService = 3
    private static let registrationTimeout = Duration.seconds(10)

    /// - Parameter agent: the agent that the program uses.
    init(on testbed: Testbed, agent: Int) {
        self.testbed = testbed
        self.agent = agent
        datacenter = testbed.agents[agent].datacenter
        foreignIDs = Set(testbed.state.localServices(of: agent).map(\.id))
        updateInstances()
        listed = Array(
            (instances.keys.sorted().filter { !self.instances(of: $0).isEmpty } + ["web", "api"]).unique.prefix(2)
        )
    }

    private func updateInstances() {
        guard instanceCount != testbed.state.instanceCount else { return }

        instanceCount = testbed.state.instanceCount
        let all = testbed.state.instances(since: testbed.now)
        instances = Dictionary(grouping: all) { $0.service.lowercased() }
        serviceOfInstance.merge(all.map { ($0.name, $0.service) }) { first, _ in first }
        for instance in all {
            for service in instance.otherServices.unique where service != instance.service {
                instances[service.lowercased(), default: []].append(instance)
            }
        }
    }

    /// Records a lookup, and starts instances of the services that have none.
    ///
    /// - Returns: false if the lookup has to wait, because the new instances are not in the catalog yet.
    func prepare(for lookup: Lookup) -> Bool {
        let datacenter = lookup.datacenter
        guard testbed.agents.contains(where: { $0.datacenter == datacenter }) else { return true }

        updateInstances()
        var isReady = true
        for name in lookup.service.map({ [$0] }) ?? listed {
            let key = name.lowercased()
            let group = key + "@" + datacenter
            if known.count < Self.maxServices, known[key]?.contains(datacenter) != true {
                known[key, default: []].append(datacenter)
                let spellings = instances[key]?.first.map { [$0.service] + $0.otherServices }
                let service = spellings?.first { $0.lowercased() == key } ?? name
                lookedUp += known[key]?.count == 1 ? [service] : []
                // If a process has several services, attribute its calls to the requested service.
                for instance in instances[key] ?? [] where !instance.otherServices.isEmpty {
                    serviceOfInstance[instance.name] = service
                }

                if !exists(name, in: datacenter) {
                    deadlines[group] = testbed.now + Self.registrationTimeout
                    // The cluster is in the middle of handling a request.
                    testbed.after(.zero) { [self] in startInstances(of: name, in: datacenter, tags: lookup.tags) }
                }
            }

            guard let deadline = deadlines[group] else { continue }

            if testbed.now >= deadline
                || testbed.state.allServersList(Self.instancesPerService, of: name, in: datacenter)
            {
                deadlines[group] = nil
            } else {
                isReady = false
            }
        }

        return isReady
    }

    /// Returns the datacenters in which the program looks up a service, or else its own.
    func datacenters(of service: String) -> [String] {
        known[service.lowercased()] ?? [datacenter]
    }

    private func instances(of service: String) -> [ClusterInspector.ServiceInstance] {
        instances[service.lowercased()]?.filter { datacenters(of: service).contains($0.datacenter) } ?? []
    }

    private func exists(_ service: String, in datacenter: String) -> Bool {
        instances(of: service).contains { $0.datacenter == datacenter }
            || testbed.state.isInCatalog(service, in: datacenter)
            || datacenter == self.datacenter && registered.contains(service)
    }

    /// Starts instances of a service, unless it has some.
    func startInstances(of service: String, in datacenter: String, tags: [String] = []) {
        updateInstances()
        if !exists(service, in: datacenter) {
            // Few of an exam's faults affect the leader. At the limit of instances, the service stays empty.
            let host =
                testbed.state.leader(of: datacenter) ?? testbed.agents.firstIndex { $0.datacenter == datacenter } ?? 0
            _ = try? testbed.perform(.addInstances(Self.instancesPerService, service: service, tags: tags, agent: host))
            started.append((service, tags, host))
            updateInstances()
        }
    }

    /// The names of the services that the program has registered with its agent, sorted.
    var registered: [String] {
        updateInstances()
        let own = testbed.state.localServices(of: agent).filter {
            !foreignIDs.contains($0.id) && serviceOfInstance[$0.id] == nil
        }
        return Set(own.map(\.name)).sorted()
    }

    /// Adds an instance to each service that the exam has started, or removes it again.
    func setExtraInstances(_ isPresent: Bool) {
        for (service, tags, host) in started {
            let isUnique = Set(instances[service.lowercased(), default: []].map(\.datacenter)).count == 1
            let group = isUnique ? service : service + "@" + testbed.agents[host].datacenter
            let removal = ControlOperation.inject(Injection(.scale(group, to: Self.instancesPerService)))
            _ = try? testbed.perform(isPresent ? .addInstances(1, service: service, tags: tags, agent: host) : removal)
        }
    }

    /// Returns the names of a service's simulated instances, in order.
    func instanceNames(of service: String) -> [String] {
        instances(of: service).map(\.name)
    }

    /// The simulated instances whose checks all pass, of the services that the program looks up.
    var healthyInstances: Set<String> {
        updateInstances()
        let healthy = lookedUp.flatMap { service in
            datacenters(of: service).flatMap { testbed.state.passingInstances(of: service, in: $0) }
        }
        return Set(healthy)
    }
}

/// A request or DNS query for the instances of a service, or for all services.
struct Lookup {
    /// The service's name; nil for all services.
    var service: String?
    /// The tags that the instances must have.
    var tags: [String] = []
    let datacenter: String

    /// Returns nil for other requests.
    init?(_ access: RequestAccess) {
        datacenter = access.datacenter
        if case .readService(let service, let tags)? = access.operations.last, !service.isEmpty {
            self.service = service
            self.tags = tags
        } else if access.operations != [.readServices] {
            return nil
        }
    }
}
