// SPDX-License-Identifier: MIT

/// A gauge, and the function that computes its value from the state when metrics are requested.
struct Gauge: Sendable {
    typealias Reading = GaugeReading

    let metric: Metric
    let read: @Sendable (GaugeSource) -> [Reading]

    static func agent(
        _ name: String,
        _ help: String,
        _ kind: Metric.Kind = .gauge,
        labels: [String] = [],
        from firstReported: Metric.FirstReported = .start,
        old: Bool = false,
        _ read: @escaping @Sendable (GaugeSource) -> [Reading]
    ) -> Gauge {
        let metric = Metric(
            kind,
            name,
            help,
            labels: labels,
            of: .agents,
            from: firstReported,
            wildcardValues: [],
            old: old
        )

        return Gauge(metric: metric, read: read)
    }

    /// A gauge of all servers, or of the leader alone. Client agents show it as zero.
    static func server(
        _ name: String,
        _ help: String,
        labels: [String] = [],
        of scope: Metric.Scope = .servers,
        from firstReported: Metric.FirstReported = .start,
        wildcardValues: [String] = [],
        old: Bool = false,
        _ read: @escaping @Sendable (GaugeSource, Server) -> [Reading]
    ) -> Gauge {
        let metric = Metric(
            .gauge,
            name,
            help,
            labels: labels,
            of: scope,
            from: firstReported,
            wildcardValues: wildcardValues,
            old: old
        )

        return Gauge(metric: metric) { source in source.agent.server.map { read(source, $0) } ?? [] }
    }
}

extension Metric {
    package static let all = events + Gauge.all.map(\.metric)

    /// Returns a release's metrics by their Prometheus names, with the prefix `consul`, for servers whose data
    /// directory that release created. Metrics of the Go process are omitted, because every Go program has them.
    package static func byPrometheusName(in release: ConsulRelease) -> [String: Metric] {
        var configuration = AgentConfiguration()
        configuration.run(as: release)
        let missing = configuration.missingMetrics + (configuration.logFormat == .wal ? ["raft.boltdb."] : [])
        let filter = MetricsFilter(missing: missing)
        var metrics: [String: Metric] = [:]

        for metric in all where !metric.isProcessMetric && filter.exists(metric.name) {
            for name in metric.prometheusNames() {
                metrics[name] = metric
            }
        }

        return metrics
    }
}

struct GaugeSource {
    let cluster: Cluster
    let agent: Agent
    let runtime: RuntimeGauges
    /// The datacenter's latest usage metrics; nil until the server has sampled them for the first time.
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

    /// Returns readings for each gossip pool of the agent, with the pool's name as their first label.
    func pools(_ read: (GossipGauges) -> [Gauge.Reading]?) -> [Gauge.Reading] {
        (agent.server == nil ? ["lan"] : ["lan", "wan"]).flatMap { network in
            let readings = read(cluster.membership.gauges(of: agent, wan: network == "wan")) ?? []
            return readings.map { Gauge.Reading(values: [network] + $0.values, value: $0.value, updated: $0.updated) }
        }
    }

    var memberStates: [Gauge.Reading] {
        pools { gauges in
            guard let states = gauges.states else { return nil }
            return [("alive", states.alive), ("dead", states.dead), ("left", states.left), ("suspect", states.suspect)]
                .map { Gauge.Reading(values: [$0], value: Double($1), updated: states.time) }
        }
    }

    /// The size of the leader's last batch of entries. A real leader keeps writing the agents' coordinates.
    var batchSize: [Gauge.Reading] {
        guard let write = agent.metrics.lastWrite else { return [] }
        let isWriting = agent.isLeader && !agent.configuration.agent.disableCoordinates
        return .only(1, updated: isWriting ? lastCheck(every: .seconds(20), since: write) : write)
    }

    /// Returns the number of blocking queries when the last one began. A leader's own queries time out and begin again.
    func blockingQueries(on server: Server) -> Int {
        guard let (count, time) = server.blockingQueries else { return 0 }
        return server.isLeader && now - time > .seconds(600) ? cluster.blockingQueries(on: agent, server) : count
    }

    /// Returns a server's share of the proxies, plus a tenth (`consul agent/consul/xdscapacity`).
    func idealStreams(of server: Server) -> [Gauge.Reading] {
        let kinds = usage?.services.connectInstances.pairs.filter { $0.key != "connect-native" } ?? []
        let proxies = kinds.reduce(0) { $0 + $1.value }
        guard proxies > 0, agent.configuration.performance.enableXDSLoadBalancing else { return [] }

        let servers = cluster.autopilotState(of: server).servers
        let ready = servers.count { $0.isHealthy || $0.hasVote && $0.nodeStatus == .alive }
        return .only((Double(proxies) / Double(max(1, ready)) * 1.1).rounded(.up))
    }

    /// The seconds until the agent's TLS certificate for connections to other agents expires. The agent checks once an
    /// hour.
    var secondsLeftOfCertificate: [Gauge.Reading] {
        // A server gets its certificate for peering only after it has decided whether to report the gauge.
        let issued = agent.identity.isServer ? nil : agent.autoTLSCertificate
        let end =
            agent.configuration.tls.certificateExpiry ?? issued.flatMap { try? Certificate(pem: $0.chain) }?.notAfter
        guard watchesCertificates, let end else { return [] }
        return [secondsLeft(until: end, checkedSince: agent.startedAt, agent.certificateLabels)]
    }

    private var watchesCertificates: Bool { agent.configuration.telemetry.certificate.isEnabled }

    /// Returns a reading for each leaf certificate of the agent. Consul sets them after each attempt to get one, and
    /// every five minutes.
    func leaves(_ read: (LeafStatus, Instant) -> (reason: String?, value: Double)?) -> [Gauge.Reading] {
        cluster.mesh.leaves(agent).compactMap { leaf in
            guard let tried = leaf.triedAt else { return nil }

            let time = max(tried, lastCheck(every: .seconds(300), since: agent.startedAt))
            let labels = [agent.identity.datacenter, "", "default", "default", leaf.service]
            return read(leaf, time).map {
                Gauge.Reading(
                    values: labels + ($0.reason.map { [$0] } ?? []),
                    value: $0.value,
                    updated: time
                )
            }
        }
    }

    /// Returns the seconds until a certificate of the mesh expires. The leader checks once an hour. On other servers,
    /// the value is NaN. Since Consul 2, the value has a label, and the series without it stays at NaN.
    func secondsLeft(of server: Server, _ notAfter: (CARoot) -> Int64?) -> [GaugeReading] {
        let unknown = GaugeReading(value: .nan, updated: agent.startedAt)
        guard watchesCertificates,
            let leadership = server.leadership,
            server.expiryGauge.hasValue(at: now),
            let root = server.store.connect.activeRoot,
            let end = notAfter(root)
        else {
            return [unknown]
        }

        let labels = agent.identity.release.has(.expiryLabels) ? [agent.identity.datacenter] : []
        return (labels.isEmpty ? [] : [unknown]) + [
            secondsLeft(until: end, checkedSince: leadership.since, labels)
        ]
    }

    private func secondsLeft(
        until end: Int64,
        checkedSince start: Instant,
        _ labels: [String]
    ) -> Gauge.Reading {
        let checked = lastCheck(every: .seconds(3600), since: start)
        let clock = checked + (cluster.clock(of: agent) - now)
        return Gauge.Reading(values: labels, value: Double(end - clock.seconds), updated: checked)
    }

    private func lastCheck(every interval: Duration, since start: Instant) -> Instant {
        start + .nanoseconds((now - start).nanoseconds / interval.nanoseconds * interval.nanoseconds)
    }

    /// Returns a value for each peering, or none if this agent is not the leader.
    func peerings(_ value: (PeeringView) -> Int) -> [Gauge.Reading] {
        cluster.mesh.peerings(agent).map { view in
            Gauge.Reading(values: [view.peering.id, view.peering.name], value: Double(value(view)))
        }
    }
}

extension Agent {
    /// The values of the labels of `agent.tls.cert.expiry`. Older releases have none.
    var certificateLabels: [String] {
        guard identity.release.has(.certificateMetrics) else { return [] }

        return [
            identity.datacenter,
            identity.nodeName,
            "default",
            identity.isServer ? "server" : "client",
        ]
    }
}

extension Server {
    /// The state of each kind of replication in a secondary datacenter. A former leader keeps that of the ACLs.
    var replications: [(kind: String, index: UInt64, isHealthy: Bool)] {
        var all: [(kind: String, index: UInt64, isHealthy: Bool)] = []
        let acls = leadership?.aclReplicator?.status ?? lastACLReplication
        for records in ReplicatedACLs.allCases {
            if let loop = acls?.loops[records], loop.index > 0 || !loop.isHealthy {
                all.append(("acl-" + records.rawValue, loop.index, loop.isHealthy))
            }
        }

        // Federation states have no blocking query of their own here. It would fail together with this one.
        if let entries = (leadership?.routine() as ConfigReplicator?)?.loop, entries.index > 0 {
            let states = store.federationStates.all.map(\.primaryModifyIndex).max() ?? 1
            all.append(("config-entries", entries.index, entries.isHealthy))
            all.append(("federation-state", states, entries.isHealthy))
        }
        return all
    }
}

extension CARoot {
    /// The expiry of the certificate that signs leaf certificates: the last intermediate one, or else the root.
    var signingNotAfter: Int64? {
        guard let pem = intermediateCerts?.last else { return notAfter }
        return (try? Certificate(pem: pem))?.notAfter
    }
}
