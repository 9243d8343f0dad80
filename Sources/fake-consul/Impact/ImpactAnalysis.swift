// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Finds out what the failure of each node, rack or zone would take down.
///
/// The lost services and the quorum follow from the catalog and the Raft configuration, which takes linear time. Only
/// the time for which dead instances stay listed needs a simulation. Each simulation has a new cluster, because
/// healing would not restore the old one: autopilot removes dead servers, and restarted checks begin as critical.
struct ImpactAnalysis: Sendable {
    /// The failure of all nodes of a datacenter that have the same name, or the same value for a metadata key.
    struct Failure: Sendable {
        let key: String
        let value: String
        let nodes: [ClusterInspector.CatalogNode]
        /// The services that lose their last healthy instance.
        let servicesDown: [String]
        /// The services that survive only on nodes that could be part of the failure, and `consul` if the quorum does.
        let servicesAtRisk: [String]
        /// The number of healthy instances that die.
        let deadInstances: Int
        var keepsQuorum: Bool
        /// The number of dead instances that Consul keeps listing as healthy.
        var stillListed: Int
        /// The time until Consul has stopped listing the others; nil if there are none, and before `measure`.
        var listedFor: Duration?

        var datacenter: String { nodes[0].datacenter }
    }

    let keys: [String]
    let nodes: [ClusterInspector.CatalogNode]
    /// The services that may go down, in lowercase.
    let allowed: Set<String>
    let raftMultiplier: Int
    /// True if the cluster is a copy of a real datacenter.
    let isOfCopy: Bool
    /// The nodes that hold Kubernetes pods. They are not machines, so they never fail.
    let syntheticNodes: Set<String>
    /// The differences between a copy and its source that could hide an outage.
    let copyGaps: [String]
    var allowsInconclusive = false
    /// For each key: the services that run only on nodes without a value, and `consul` if the quorum needs such nodes.
    private(set) var untestedServices: [String: [String]] = [:]
    /// The services that have no healthy instance before any failure.
    private(set) var unhealthyServices: [String] = []
    /// All failures, worst first.
    private(set) var failures: [Failure] = []
    private let start: @Sendable () -> EmbeddedTestbed

    /// The service under which Consul registers its servers. It stands for the quorum.
    static let consul = "consul"
    /// The time in which a new cluster registers its instances and runs their first checks.
    private static let settlingTime = Duration.seconds(15)
    /// The time after which an instance that is still listed counts as listed forever.
    private static let timeLimit = Duration.seconds(600)
    private static let resolution = Duration.milliseconds(100)

    /// Determines the lost services and the quorum for every failure.
    ///
    /// - Parameters:
    ///   - keys: `node`, or keys of the node metadata. Nil for `node`, and for `rack` and `zone` if they exist.
    ///   - start: starts the cluster, in the same state each time.
    /// - Throws: `FakeConsulError` if no node has one of the keys, or if the cluster has no leader.
    init(
        by keys: [String]?,
        allowing allowed: [String] = [],
        start: @escaping @Sendable () -> EmbeddedTestbed
    ) throws(FakeConsulError) {
        let testbed = start()
        if let error = testbed.state.copyError {
            throw FakeConsulError(error)
        }

        testbed.advance(by: Self.settlingTime)
        let nodes = testbed.datacenters.map(testbed.state.nodes)
        let known = Set(nodes.joined().flatMap(\.meta.keys)).union(["node"])
        self.keys = keys?.unique ?? ["node", "rack", "zone"].filter(known.contains)
        self.nodes = Array(nodes.joined())
        self.allowed = Set(allowed.map { $0.lowercased() })
        self.start = start
        raftMultiplier = testbed.state.raftMultiplier
        isOfCopy = testbed.state.copy != nil
        syntheticNodes = Set(testbed.state.copy?.syntheticNodes ?? [])
        copyGaps = testbed.state.copy?.gaps ?? []

        if let key = self.keys.isEmpty ? "" : self.keys.first(where: { !known.contains($0) }) {
            let names = abbreviated(known.sorted()) { $0 }
            throw FakeConsulError("no node has the metadata key \(GoQuote.quote(key)); the keys are \(names)")
        }

        for (datacenter, nodes) in zip(testbed.datacenters, nodes) {
            guard let quorum = testbed.state.quorum(of: datacenter) else {
                throw FakeConsulError("\(datacenter) has no leader, even without a failure")
            }
            // Autopilot may have removed a failed server that still counts in the source.
            addFailures(of: nodes, quorum: max(quorum, testbed.state.copy?.quorum ?? 0))
        }

        unhealthyServices = Set(unhealthyServices).sorted()
        sortFailures()
    }

    private mutating func addFailures(of nodes: [ClusterInspector.CatalogNode], quorum: Int) {
        let healthy = Self.instancesByService(on: nodes)
        let voters = nodes.count(where: \.isVoter)
        unhealthyServices += nodes.flatMap(\.instances).map(\.service).filter {
            $0 != Self.consul && healthy[$0.lowercased()] == nil
        }

        /// Returns the services that go down with some nodes, and `consul` if the quorum does.
        func losses(_ dead: [String: [ClusterInspector.CatalogInstance]], _ deadVoters: Int) -> [String] {
            (voters - deadVoters < quorum ? [Self.consul] : [])
                + dead.filter { $1.count == healthy[$0]?.count }.map { $1[0].service }.sorted()
        }

        for key in keys {
            let domains = Dictionary(grouping: nodes) { domain(of: $0, by: key) }
            let unplaced = Self.instancesByService(on: domains[nil] ?? [])
            let unplacedVoters = (domains[nil] ?? []).count(where: \.isVoter)
            untestedServices[key, default: []] += losses(unplaced, unplacedVoters)

            for value in domains.keys.compactMap({ $0 }).sorted() {
                let failed = domains[value] ?? []
                let dead = Self.instancesByService(on: failed)
                let deadVoters = failed.count(where: \.isVoter)
                let keepsQuorum = voters - deadVoters >= quorum
                let lost = losses(dead, deadVoters)
                // In the worst case, all nodes without a value are part of this failure.
                let worstCase = losses(
                    dead.mapValues { $0 + unplaced[$0[0].service.lowercased(), default: []] },
                    deadVoters > 0 ? deadVoters + unplacedVoters : 0
                )
                // Nothing notices that an external node is gone, and the catalog can't change without a quorum.
                let unnoticed = failed.filter { $0.agent == nil || !keepsQuorum }
                failures.append(
                    Failure(
                        key: key,
                        value: value,
                        nodes: failed,
                        servicesDown: lost.filter { $0 != Self.consul },
                        servicesAtRisk: Set(worstCase).subtracting(lost).sorted(),
                        deadInstances: dead.values.reduce(0) { $0 + $1.count },
                        keepsQuorum: keepsQuorum,
                        stillListed: unnoticed.flatMap(\.healthyInstances).count
                    )
                )
            }
        }
    }

    /// Returns the machine, rack or zone of a node; nil if it is unknown.
    func domain(of node: ClusterInspector.CatalogNode, by key: String) -> String? {
        let value = key == "node" ? node.name : node.meta[key]
        return value == "" || syntheticNodes.contains(node.name) ? nil : value
    }

    /// Groups the healthy instances by service. As in Consul, the case of names doesn't matter.
    private static func instancesByService(
        on nodes: [ClusterInspector.CatalogNode]
    ) -> [String: [ClusterInspector.CatalogInstance]] {
        Dictionary(grouping: nodes.flatMap(\.healthyInstances)) { $0.service.lowercased() }
    }

    /// Returns the services that a failure takes down although they are not allowed to, `consul` for a lost quorum.
    func violations(of failure: Failure) -> [String] {
        withoutAllowed((failure.keepsQuorum ? [] : [Self.consul]) + failure.servicesDown)
    }

    func withoutAllowed(_ services: [String]) -> [String] {
        services.filter { !allowed.contains($0.lowercased()) }
    }

    private mutating func sortFailures() {
        let rated = failures.map { failure in
            let violations = violations(of: failure)
            let severity = [
                violations.first == Self.consul ? 1 : 0,
                violations.count,
                failure.stillListed,
                Int(failure.listedFor?.milliseconds ?? 0),
                failure.deadInstances,
            ]
            return (failure: failure, severity: severity)
        }
        failures = rated.sorted { $1.severity.lexicographicallyPrecedes($0.severity) }.map(\.failure)
    }

    // MARK: Simulation

    /// The properties of a failure that determine its timing. Gossip treats all client agents alike, so failures with
    /// the same shape share a simulation: one covers thousands of single nodes.
    private struct Shape: Hashable {
        let datacenter: String
        let voters: [String]
        let runningAgents: Int
        let agentsWithInstances: Int

        init(_ failure: Failure) {
            datacenter = failure.datacenter
            voters = failure.nodes.filter(\.isVoter).map(\.name)
            runningAgents = failure.nodes.count(where: \.isRunning)
            agentsWithInstances = failure.nodes.count { $0.agent != nil && !$0.healthyInstances.isEmpty }
        }
    }

    /// The indexes of the failures that need a simulation, grouped by shape.
    private var simulations: [[Int]] {
        let groups = Dictionary(grouping: failures.indices.filter { failures[$0].keepsQuorum }) { Shape(failures[$0]) }
        return groups.filter { !$0.key.voters.isEmpty || $0.key.agentsWithInstances > 0 }.values.sorted {
            $0[0] < $1[0]
        }
    }

    /// The number of simulations that `measure` runs.
    var simulationCount: Int { simulations.count }

    /// Simulates the failures that leave enough voters. Measures how long their dead instances stay listed, and
    /// confirms that the remaining servers have a leader.
    mutating func measure(progress: @escaping @Sendable (Int) -> Void = { _ in }) {
        let groups = simulations
        let instances = Double(nodes.reduce(0) { $0 + $1.instances.count })
        let memory = Memory.minimumBytes(agents: nodes.count, instancesAndClients: instances)
        let results = Parallel.map(groups.map { failures[$0[0]] }, bytesEach: memory, progress: progress) { [start] in
            Self.simulate($0, on: start())
        }

        for (group, result) in zip(groups, results) {
            for index in group {
                failures[index].keepsQuorum = result.hasLeader
                if failures[index].deadInstances > failures[index].stillListed, let time = result.listedFor {
                    failures[index].listedFor = time
                } else {
                    failures[index].stillListed = failures[index].deadInstances
                }
            }
        }

        sortFailures()
    }

    /// - Returns: nil as `listedFor` if some instances of the crashed agents are still listed at the time limit.
    private static func simulate(
        _ failure: Failure,
        on testbed: EmbeddedTestbed
    ) -> (hasLeader: Bool, listedFor: Duration?) {
        testbed.advance(by: settlingTime)
        // This operation is never rejected.
        _ = try? testbed.perform(.destroyMachines(failure.nodes.compactMap(\.agent)))

        var listed = failure.nodes.filter { $0.agent != nil }.flatMap { node in
            node.healthyInstances.map { (id: $0.id, node: node) }
        }
        var listedFor = Duration.zero
        var hasLeader = false
        let crashedAt = testbed.now
        while !listed.isEmpty || !hasLeader, testbed.now - crashedAt < timeLimit {
            testbed.advance(by: resolution)
            hasLeader = testbed.state.leader(of: failure.datacenter) != nil
            while let last = listed.last, !testbed.state.isPassing(last.id, on: last.node) {
                listed.removeLast()
                listedFor = testbed.now - crashedAt
            }
        }

        return (hasLeader, listed.isEmpty ? listedFor : nil)
    }
}

extension ClusterInspector.CatalogNode {
    var healthyInstances: [ClusterInspector.CatalogInstance] {
        instances.filter { $0.isPassing && $0.service != ImpactAnalysis.consul }
    }
}
