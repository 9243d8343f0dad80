// SPDX-License-Identifier: MIT

/// A gauge, and the function that computes its value from the state when metrics are requested.
struct Gauge: Sendable {
    typealias Reading = GaugeReading

    let metric: Metric
    let read: @Sendable (GaugeSource) -> [Reading]

    static func agent(
        _ name: String, _ help: String, _ kind: Metric.Kind = .gauge, labels: [String] = [],
        from beginning: Metric.Beginning = .start, old: Bool = false,
        _ read: @escaping @Sendable (GaugeSource) -> [Reading]
    ) -> Gauge {
        let metric = Metric(kind, name, help, labels: labels, of: .agents, from: beginning, words: [], old: old)
        return Gauge(metric: metric, read: read)
    }

    /// A gauge of all servers, or of the leader alone. Client agents show it as zero.
    static func server(
        _ name: String, _ help: String, labels: [String] = [], of scope: Metric.Scope = .servers,
        from beginning: Metric.Beginning = .start, words: [String] = [], old: Bool = false,
        _ read: @escaping @Sendable (GaugeSource, Server) -> [Reading]
    ) -> Gauge {
        let metric = Metric(.gauge, name, help, labels: labels, of: scope, from: beginning, words: words, old: old)
        return Gauge(metric: metric) { source in source.agent.server.map { read(source, $0) } ?? [] }
    }
}

extension Metric {
    package static let all = events + Gauge.all.map(\.metric)

    /// Returns the metrics of a release by their names in Prometheus, with the prefix `consul`, for servers whose data
    /// began with that release. Metrics of the Go process are left out, because every Go program has them.
    package static func byPrometheusName(in release: ConsulRelease) -> [String: Metric] {
        var configuration = AgentConfiguration()
        configuration.run(as: release)
        let missing = configuration.missingMetrics + (configuration.logFormat == .wal ? ["raft.boltdb."] : [])
        let filter = MetricsFilter(missing: missing)
        var metrics: [String: Metric] = [:]
        for metric in all where !metric.isOfProcess && filter.knows(metric.name) {
            for name in metric.prometheusNames() { metrics[name] = metric }
        }
        return metrics
    }
}

struct GaugeSource {
    let cluster: Cluster
    let agent: Agent
    let runtime: RuntimeGauges
    /// The latest usage numbers of the datacenter; nil until the server has taken them for the first time.
    let usage: Usage?

    var now: Instant { cluster.now }

    func usage(_ number: (Usage) -> Int) -> [Gauge.Reading] {
        guard let usage else { return [] }
        return [Gauge.Reading(values: [agent.identity.datacenter], value: Double(number(usage)))]
    }

    func usage(byKind numbers: (Usage) -> [(kind: String, count: Int)]) -> [Gauge.Reading] {
        guard let usage else { return [] }
        return numbers(usage).map {
            Gauge.Reading(values: [agent.identity.datacenter, $0.kind], value: Double($0.count))
        }
    }

    /// The number of members in each state, for each pool with more than one member.
    var memberStates: [Gauge.Reading] {
        let pools = [("lan", cluster.members(seenBy: agent)), ("wan", cluster.wanMembers(seenBy: agent) ?? [])]
        return pools.flatMap { network, members in
            guard members.count > 1 else { return [Gauge.Reading]() }
            let states: [(String, [Member.Status])] = [
                ("alive", [.alive, .leaving]), ("dead", [.failed]), ("left", [.left]), ("suspect", []),
            ]
            return states.map { name, statuses in
                let count = members.count { statuses.contains($0.status) }
                return Gauge.Reading(values: [network, name], value: Double(count))
            }
        }
    }

    /// Memberlist's health score. It rises when no member answers the agent's probes.
    var healthScore: [Gauge.Reading] {
        guard !agent.metrics.failures.isEmpty else { return [] }
        let others = cluster.members(seenBy: agent).filter { $0.name != agent.identity.nodeName }
        let isAlone = !others.isEmpty && others.allSatisfy { $0.status == .failed }
        return [Gauge.Reading(values: ["lan"], value: isAlone ? 7 : 0)]
    }

    /// The seconds until the agent's certificate for connections to other agents ends. The agent checks once an hour.
    var secondsLeftOfCertificate: [Gauge.Reading] {
        agent.configuration.tls.certificateEnd.map { secondsLeft(until: $0, checkedSince: agent.startedAt) } ?? []
    }

    /// Returns the seconds until a certificate of the mesh expires. The leader checks once an hour. On other servers,
    /// the value is NaN. Since Consul 2, the value has a label, and the series without it stays at NaN.
    func secondsLeft(of server: Server, _ notAfter: (CARoot) -> Int64?) -> [GaugeReading] {
        let unknown = GaugeReading(value: .nan, updated: agent.startedAt)
        guard let leadership = server.leadership, server.expiryGauge.hasValue(at: now),
            let root = server.store.connect.activeRoot, let end = notAfter(root)
        else { return [unknown] }
        let known = secondsLeft(until: end, checkedSince: leadership.since)
        guard agent.identity.release.has(.expiryLabels) else { return known }
        return [unknown]
            + known.map { GaugeReading(values: [agent.identity.datacenter], value: $0.value, updated: $0.updated) }
    }

    private func secondsLeft(until end: Int64, checkedSince start: Instant) -> [Gauge.Reading] {
        let hour = Duration.seconds(3600).nanoseconds
        let checked = start + .nanoseconds((now - start).nanoseconds / hour * hour)
        return .only(Double(end - checked.seconds), updated: checked)
    }

    /// Returns a value for each peering, or none if this agent is not the leader.
    func peerings(_ value: (PeeringView) -> Int) -> [Gauge.Reading] {
        cluster.mesh.peerings(agent).map { view in
            Gauge.Reading(values: [view.peering.id, view.peering.name], value: Double(value(view)))
        }
    }
}

extension Server {
    /// The indexes up to which the leader of a secondary datacenter has replicated, by kind.
    var copied: [(kind: String, index: UInt64)] {
        guard let status = leadership?.aclReplicator?.status, status.isRunning else { return [] }
        let policies = [("acl-policies", status.policyIndex), ("acl-roles", status.roleIndex)]
        return policies + (status.includesTokens ? [("acl-tokens", status.tokenIndex)] : [])
    }
}

extension CARoot {
    /// The expiry of the certificate that signs leaf certificates: the last intermediate one, or else the root.
    var signingNotAfter: Int64? {
        guard let pem = intermediateCerts?.last else { return notAfter }
        return (try? Certificate(pem: pem))?.notAfter
    }
}
