// SPDX-License-Identifier: MIT

import FakeConsul

/// Tracks the services that the program under test looks up and registers, and starts instances of missing ones.
final class ServiceTracker {
    /// In the order of their first lookup.
    private(set) var lookedUp: [DataSource] = []
    /// Those for which the exam has started instances.
    private(set) var invented: [DataSource] = []

    private let testbed: Testbed
    private let agent: Int
    /// The agents for new instances, beginning with those that have the fewest of the user's instances.
    private let hosts: [Int]
    /// The services that had simulated instances before the program started.
    private let existing: [DataSource]
    /// The IDs of the services that the agent had then.
    private let foreignIDs: Set<String>
    /// The services whose new instances are not in the catalog yet, and how long lookups wait for them.
    private var deadlines: [DataSource: Instant] = [:]
    /// The lowercased names of the services whose ports the program has asked for.
    private var withKnownPorts: Set<String> = []
    /// The IDs of the program's registrations, unless they are also their names.
    private var ownIDs: Set<String> = []
    private var inventedTags: [DataSource: [String]] = [:]

    private static let maxServices = 100
    static let instancesPerService = 3
    private static let registrationTimeout = Duration.seconds(10)

    /// - Parameter agent: the agent that the program uses.
    init(on testbed: Testbed, agent: Int, hosts: [Int]) {
        let instances = testbed.state.instances(since: testbed.now)
        let byAgent = Dictionary(grouping: instances, by: \.agent)
        let counts = testbed.agents.map { byAgent[$0.name]?.count ?? 0 }
        self.testbed = testbed
        self.agent = agent
        self.hosts = hosts.sorted { counts[$0] < counts[$1] }
        foreignIDs = Set(testbed.state.localServices(of: agent).map(\.id))
        existing = instances.map { DataSource(name: $0.service, datacenter: $0.datacenter, isService: true) }.unique
    }

    /// The names of the services that the program has registered with its agent.
    var registered: [String] {
        let simulated = testbed.state.instances(since: testbed.now).map(\.name)
        return testbed.state.localServices(of: agent).filter {
            !foreignIDs.contains($0.id) && !simulated.contains($0.id)
        }.map(\.name)
    }

    /// The cure for a program that looks up only the addresses of a service, and can't reach its instances.
    var portAdvice: String? {
        lookedUp.first(where: lacksPorts).map {
            "An A record has no port, so name the one that the program calls, as in -instances \($0.name)=3:8080"
        }
    }

    /// The `instances` blocks with which a scenario gets the same instances.
    var blocksOfInventedServices: [JSONValue] {
        invented.map { service in
            var members: [(name: String, value: JSONValue)] = [
                ("name", .string(service.name)), ("count", .number(Self.instancesPerService)),
            ]
            if service.datacenter != testbed.agents[0].datacenter {
                members.append(("datacenter", .string(service.datacenter)))
            }
            if let port = testbed.substitutedPort(of: service.name) {
                members.append(("port", .number(port)))
            }
            if let tags = inventedTags[service], !tags.isEmpty {
                members.append(("tags", .array(tags.map(JSONValue.string))))
            }
            return .object(members)
        }
    }

    private func lacksPorts(_ service: DataSource) -> Bool {
        !withKnownPorts.contains(service.name.lowercased())
    }

    /// Records a lookup, and starts instances of the services that have none.
    ///
    /// - Returns: false if the request has to wait, because the new instances are not in the catalog yet.
    func prepare(for access: RequestAccess) -> Bool {
        let datacenter = access.datacenter
        guard testbed.datacenters.contains(datacenter) else { return true }

        if case .registerService(let id, let name)? = access.operations.first, id.lowercased() != name.lowercased(),
            ownIDs.count < Self.maxServices
        {
            ownIDs.insert(id)
            lookedUp.removeAll { $0.name == id && invented.contains($0) }
        }
        if case .readService(let name, let tags)? = access.operations.last, !name.isEmpty {
            // Instances would hide that the program has mistaken its ID for its name.
            guard !ownIDs.contains(name) || existing.contains(where: { $0.name == name }) else { return true }

            if !access.omitsPorts, withKnownPorts.count < Self.maxServices,
                withKnownPorts.insert(name.lowercased()).inserted
            {
                openPorts()
            }
            return prepare(name, tags: tags, in: datacenter)
        }
        guard access.operations == [.readServices] else { return true }

        let listed = (existing.filter { $0.datacenter == datacenter }.map(\.name) + ["web", "api"]).unique.prefix(2)
        return listed.count { !prepare($0, tags: [], in: datacenter) } == 0
    }

    private func prepare(_ name: String, tags: [String], in datacenter: String) -> Bool {
        // Consul ignores the case of a name.
        let known = (lookedUp + existing).first {
            $0.name.lowercased() == name.lowercased() && $0.datacenter == datacenter
        }
        let service = known ?? DataSource(name: name, datacenter: datacenter, isService: true)
        if lookedUp.count < Self.maxServices, !lookedUp.contains(service) {
            lookedUp.append(service)
            if known == nil, !testbed.state.isInCatalog(name, in: datacenter), !registered.contains(name) {
                startInstances(of: service, tags: tags)
            }
        }

        if let deadline = deadlines[service],
            testbed.now >= deadline || testbed.state.allServersList(Self.instancesPerService, of: name, in: datacenter)
        {
            deadlines[service] = nil
        }
        return deadlines[service] == nil
    }

    /// A program that resolves only addresses, as nginx does, has the port in its own configuration.
    private func openPorts() {
        testbed.setServicesAtAnyPort(invented.filter(lacksPorts).map(\.name))
    }

    private func startInstances(of service: DataSource, tags: [String]) {
        invented.append(service)
        inventedTags[service] = tags
        openPorts()
        deadlines[service] = testbed.now + Self.registrationTimeout
        // The machines don't depend on the order of the lookups, so a state shows the same nodes in every run.
        let local = hosts.filter { testbed.agents[$0].datacenter == service.datacenter }
        // The cluster is in the middle of handling a request.
        testbed.after(.zero) { [testbed] in
            // Few of an exam's faults affect the leader. At the limit of instances, the service stays empty.
            let leader = testbed.state.leader(of: service.datacenter)
            for position in 0..<Self.instancesPerService {
                if let host = local.isEmpty ? leader : local[position % local.count] {
                    _ = try? testbed.perform(.addInstances(1, service: service.name, tags: tags, agent: host))
                }
            }
        }
    }
}
