// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks the services that the program under test looks up and registers, and starts instances of missing ones.
final class ServiceTracker {
    /// The services that the program looks up, in the order of their first lookup.
    private(set) var lookedUp: [String] = []
    /// The service of each simulated instance in the program's datacenter.
    private(set) var serviceOfInstance: [String: String] = [:]

    private let testbed: Testbed
    private let agent: Int
    private let datacenter: String
    private var known: Set<String> = []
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
        listed = Array((instances.keys.sorted() + ["web", "api"]).unique.prefix(2))
    }

    private func updateInstances() {
        guard instanceCount != testbed.state.instanceCount else { return }

        instanceCount = testbed.state.instanceCount
        let all = testbed.state.instances(since: testbed.now).filter { $0.datacenter == datacenter }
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
        updateInstances()
        var isReady = true
        for name in lookup.service.map({ [$0] }) ?? listed {
            let key = name.lowercased()
            if known.count < Self.maxServices, known.insert(key).inserted {
                let spellings = instances[key]?.first.map { [$0.service] + $0.otherServices }
                let service = spellings?.first { $0.lowercased() == key } ?? name
                lookedUp.append(service)
                // If a process has several services, attribute its calls to the requested service.
                for instance in instances[key] ?? [] where !instance.otherServices.isEmpty {
                    serviceOfInstance[instance.name] = service
                }

                if !exists(name) {
                    deadlines[key] = testbed.now + Self.registrationTimeout
                    // The cluster is in the middle of handling a request.
                    testbed.after(.zero) { [self] in startInstances(of: name, tags: lookup.tags) }
                }
            }

            guard let deadline = deadlines[key] else { continue }

            if testbed.now >= deadline
                || testbed.state.allServersList(Self.instancesPerService, of: name, in: datacenter)
            {
                deadlines[key] = nil
            } else {
                isReady = false
            }
        }

        return isReady
    }

    private func exists(_ service: String) -> Bool {
        instances[service.lowercased()] != nil || testbed.state.isInCatalog(service, in: datacenter)
            || registered.contains(service)
    }

    /// Starts instances of a service, unless it has some.
    func startInstances(of service: String, tags: [String] = []) {
        updateInstances()
        if !exists(service) {
            // Few of an exam's faults affect the leader. At the limit of instances, the service stays empty.
            let host = testbed.state.leader(of: datacenter) ?? 0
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
            let removal = ControlOperation.inject(Injection(.scale(service, to: Self.instancesPerService)))
            _ = try? testbed.perform(isPresent ? .addInstances(1, service: service, tags: tags, agent: host) : removal)
        }
    }

    /// Returns the names of a service's simulated instances, in order.
    func instanceNames(of service: String) -> [String] {
        instances[service.lowercased()]?.map(\.name) ?? []
    }

    /// The simulated instances whose checks all pass, of the services that the program looks up.
    var healthyInstances: Set<String> {
        updateInstances()
        return Set(lookedUp.flatMap { testbed.state.passingInstances(of: $0, in: datacenter) })
    }
}

/// A request or DNS query for the instances of a service, or for all services.
struct Lookup: Equatable {
    /// The service's name; nil for all services.
    var service: String?
    /// The tags that the instances must have.
    var tags: [String] = []
}

extension Lookup {
    /// Returns nil for other requests. The parameters are those of a journal entry.
    init?(method: String, path: String, query: String) {
        if method == "DNS" {
            let labels = path.lowercased().split(separator: ".")
            guard let index = labels.firstIndex(of: "service"), index > 0 else { return nil }

            // The form of RFC 2782: _web._tcp.service.consul, or with a tag in place of tcp.
            if index > 1, labels[index - 1].hasPrefix("_") {
                let tag = String(labels[index - 1].dropFirst())
                self.init(service: String(labels[index - 2].dropFirst()), tags: tag == "tcp" ? [] : [tag])
            } else {
                let tag = labels[..<(index - 1)].joined(separator: ".")
                self.init(service: String(labels[index - 1]), tags: tag.isEmpty ? [] : [tag])
            }
            return
        }

        guard method == "GET" else { return nil }

        if path == "/v1/catalog/services" || path.hasPrefix("/v1/health/state/") {
            self.init(service: nil)
            return
        }

        let parts = path.split(separator: "/")
        guard parts.count == 4,
            ["health", "catalog"].contains(parts[1]),
            ["service", "connect"].contains(parts[2]),
            let name = Self.decode(parts[3])
        else {
            return nil
        }

        let tags = query.split(separator: "&").filter { $0.hasPrefix("tag=") }
        self.init(service: name, tags: tags.compactMap { Self.decode($0.dropFirst(4)) })
    }

    static func decode(_ text: Substring) -> String? {
        PercentEncoding.decodePath(Array(text.utf8)).map { String(decoding: $0, as: UTF8.self) }
    }
}
