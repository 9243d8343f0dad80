// SPDX-License-Identifier: MIT

extension Gauge {
    static let all = ofConsul + process
    static let ofConsul = agents + servers + usage + raft + host

    // MARK: Agents

    private static let leafLabels = ["datacenter", "kind", "namespace", "partition", "service"]

    private static let agents: [Gauge] = [
        .agent(
            "agent.tls.cert.expiry",
            "Seconds until the agent's certificate expires",
            labels: ["datacenter", "node", "partition", "role"]
        ) { $0.secondsLeftOfCertificate },
        .agent("cache.entries_count", "Entries in the agent's cache", old: true) {
            .only($0.agent.cache.count + ($0.agent.server == nil ? 0 : 1))
        },
        .agent("grpc.client.connections", "gRPC connections to servers", labels: ["server_type"]) {
            [Reading(values: ["internal"], value: $0.cluster.grpcServer(of: $0.agent) == nil ? 0 : 1)]
        },
        .agent(
            "leaf-certs.cert_expiry",
            "Seconds until a service's certificate expires",
            labels: leafLabels,
            from: .use
        ) { source in
            source.leaves { leaf, time in leaf.notAfter.map { (nil, Double($0 - time.seconds)) } }
        },
        .agent(
            "leaf-certs.cert_renewal_failure",
            "1 if the last renewal of a service's certificate failed",
            labels: leafLabels + ["reason"],
            from: .use
        ) {
            $0.leaves { leaf, _ in (leaf.failure, leaf.failure == nil ? 0 : 1) }
        },
        .agent(
            "leaf-certs.consecutive_rate_limit_errors",
            "Consecutive renewals that hit the rate limit",
            from: .use
        ) { source in
            let limits = source.cluster.mesh.leaves(source.agent).compactMap(\.lastRateLimit)
            guard let last = limits.max(by: { $0.time < $1.time }) else { return [] }
            return .only(Double(last.consecutiveErrors), updated: last.time)
        },
        .agent("leaf-certs.entries_count", "Leaf certificates that the agent holds", from: .use) { source in
            let count = source.cluster.mesh.leaves(source.agent).count + (source.agent.server == nil ? 0 : 1)
            return count == 0 ? [] : .only(count)
        },
        .agent(
            "memberlist.health.score",
            "The agent's estimate of its own health, from 0 (healthy) to 7",
            labels: ["network"],
            from: .use
        ) { source in
            source.pools { gauges in gauges.healthScoreChangedAt.map { .only(Double(gauges.healthScore), updated: $0) }
            }
        },
        .agent(
            "memberlist.node.instances",
            "Members by state, at the last push/pull exchange",
            labels: ["network", "node_state"],
            from: .use
        ) { $0.memberStates },
        .agent(
            "memberlist.size.local",
            "Not meaningful: Consul reads the wrong bytes",
            labels: ["network"],
            from: .use
        ) { source in
            source.pools { gauges in gauges.states.map { .only(2_208_582_144, updated: $0.time) } }
        },
        .agent("runtime.alloc_bytes", "Bytes in use", from: .use) { .only($0.runtime.allocatedBytes) },
        .agent("runtime.free_count", "Objects freed since startup", from: .use) { .only($0.runtime.frees) },
        .agent("runtime.heap_objects", "Objects in use", from: .use) { .only($0.runtime.heapObjects) },
        .agent("runtime.malloc_count", "Objects allocated since startup", from: .use) { .only($0.runtime.mallocs) },
        .agent("runtime.num_goroutines", "Goroutines", from: .use) { .only($0.runtime.goroutines) },
        .agent("runtime.sys_bytes", "Bytes obtained from the OS", from: .use) { .only($0.runtime.systemBytes) },
        .agent("runtime.total_gc_pause_ns", "Nanoseconds spent in garbage collection", from: .use) {
            .only($0.runtime.collections * RuntimeGauges.pause)
        },
        .agent("runtime.total_gc_runs", "Garbage collections", from: .use) { .only($0.runtime.collections) },
    ]

    // MARK: Servers

    private static let servers: [Gauge] = [
        .server(
            "autopilot.failure_tolerance",
            "Voters that can fail without causing an outage",
            from: .serverStart
        ) {
            .only($0.cluster.autopilotState(of: $1).failureTolerance)
        },
        .server("autopilot.healthy", "1 if all servers are healthy, as this one sees them", from: .serverStart) {
            .only($0.cluster.autopilotState(of: $1).isHealthy ? 1 : 0)
        },
        .server("grpc.server.connections", "gRPC connections of agents", labels: ["server_type"], of: .agents) {
            source,
            _ in
            [
                Reading(
                    values: ["internal"],
                    value: Double(source.cluster.agents.count { source.cluster.grpcServer(of: $0) === source.agent })
                )
            ]
        },
        .server("grpc.server.streams", "gRPC streams of agents", labels: ["server_type"], of: .agents) { source, _ in
            guard source.agent.metrics.hasCounted(.grpcServerStreams, ["internal"]) else { return [] }
            return [Reading(values: ["internal"], value: Double(source.cluster.streams.count(at: source.agent)))]
        },
        .server(
            "leader.replication.*.index",
            "Last index that a secondary datacenter has replicated",
            of: .leader,
            wildcardValues: replicated
        ) { _, server in
            server.replications.map { Reading(values: [$0.kind], value: Double($0.index)) }
        },
        .server(
            "leader.replication.*.status",
            "1 if replication from the primary datacenter is healthy",
            of: .leader,
            wildcardValues: replicated
        ) { _, server in
            server.replications.map { Reading(values: [$0.kind], value: $0.isHealthy ? 1 : 0) }
        },
        .server(
            "mesh.active-root-ca.expiry",
            "Seconds until the mesh's root certificate expires; NaN on followers",
            labels: ["datacenter"],
            of: .leader,
            from: .serverStart
        ) {
            $0.secondsLeft(of: $1) { $0.notAfter }
        },
        .server(
            "mesh.active-signing-ca.expiry",
            "Seconds until the signing certificate expires; NaN on followers",
            labels: ["datacenter"],
            of: .leader,
            from: .serverStart
        ) {
            $0.secondsLeft(of: $1) { $0.signingNotAfter }
        },
        .server(
            "peering.exported_services",
            "Services exported to a peer",
            labels: ["peer_id", "peer_name"],
            of: .leader,
            from: .serverStart,
            old: true
        ) { source, _ in
            source.peerings { $0.status.exportedServices?.count ?? 0 }
        },
        .server(
            "peering.healthy",
            "1 if the stream to a peer is healthy",
            labels: ["peer_id", "peer_name"],
            of: .leader,
            from: .serverStart,
            old: true
        ) { source, _ in
            source.peerings { $0.isHealthy ? 1 : 0 }
        },
        .server("rpc.queries_blocking", "Blocking queries in flight when the last one began") {
            .only($0.blockingQueries(on: $1))
        },
        .server("server.isLeader", "1 on the leader, nine seconds late") { source, server in
            .only(server.leaderGauge.value(at: source.now) ? 1 : 0)
        },
        .server("session_ttl.active", "Sessions with a TTL", of: .leader) {
            .only($1.leadership?.sessions?.count ?? 0)
        },
        .server(
            "version",
            "Always 1; the labels contain the version",
            labels: ["pre_release", "version"]
        ) { source, _ in
            source.usage == nil ? [] : [Reading(values: ["", source.agent.identity.release.description], value: 1)]
        },
        .server("xds.server.idealStreamsMax", "Streams to proxies that the server should have", from: .serverStart) {
            $0.idealStreams(of: $1)
        },
        .agent("xds.server.streams", "Streams to proxies", labels: ["version"]) { _ in [] },
        .agent("xds.server.streamsUnauthenticated", "Streams to proxies without a token") { _ in [] },
    ]

    private static let replicated = [
        "acl-policies", "acl-roles", "acl-tokens", "config-entries", "federation-state", "namespaces",
    ]

    // MARK: Usage

    private static let usage: [Gauge] =
        totals("") + totals("consul.") + [
            number("state.billable_service_instances", "Service instances, excluding Consul's own") {
                $0.services.billableInstances
            }
        ]

    /// - Parameter prefix: Not empty for the deprecated names.
    private static func totals(_ prefix: String) -> [Gauge] {
        [
            number(prefix + "members.clients", "Client agents that are alive") { $0.clients },
            number(prefix + "members.servers", "Servers that are alive") { $0.servers },
            number(prefix + "state.kv_entries", "Keys in the key-value store") { $0.keys },
            number(prefix + "state.nodes", "Nodes in the catalog") { $0.services.nodes },
            number(prefix + "state.peerings", "Peerings") { $0.peerings },
            number(prefix + "state.service_instances", "Service instances") { $0.services.instances },
            number(prefix + "state.services", "Services, by name") { $0.services.services },
            .server(
                prefix + "state.config_entries",
                "Configuration entries by kind",
                labels: ["datacenter", "kind"]
            ) { source, _ in
                source.usage { $0.configEntries }
            },
            .server(
                prefix + "state.connect_instances",
                "Proxies, gateways and native services",
                labels: ["datacenter", "kind"]
            ) { source, _ in
                source.usage { $0.services.connectInstances.pairs.map { (kind: $0.key, count: $0.value) } }
            },
        ]
    }

    private static func number(
        _ name: String,
        _ help: String,
        _ number: @escaping @Sendable (Usage) -> Int
    ) -> Gauge {
        .server(name, help, labels: ["datacenter"]) { source, _ in source.usage(number) }
    }

    // MARK: Raft

    private static let raft: [Gauge] = [
        .server("raft.applied_index", "Index of the last applied entry") { .only(Int($1.lastApplied)) },
        .server("raft.last_index", "Index of the last entry in the log") { .only(Int($1.raft.log.lastIndex)) },
        .server(
            "raft.peers",
            "Raft peers, set by the leader when they change",
            of: .leader,
            from: .use
        ) {
            $1.raftPeers.map { .only(Double($0.count), updated: $0.since) } ?? []
        },
        .server("raft.commitNumLogs", "Entries committed in one batch", of: .leader, from: .use) { source, _ in
            source.batchSize
        },
        .server("raft.leader.dispatchNumLogs", "Entries written in one batch", of: .leader, from: .use) { source, _ in
            source.batchSize
        },
        .server("raft.leader.oldestLogAge", "Milliseconds since the oldest entry of the log", of: .leader) {
            .only(Int($1.oldestLogAge(at: $0.now).nanoseconds / 1_000_000))
        },
        .server("raft.fsm.lastRestoreDuration", "Milliseconds that the last restore took") { source, _ in
            .only(source.agent.metrics.all.contains { $0.key.name == Metric.Event.raftFSMRestore.metric.name } ? 2 : 0)
        },
        .server("raft.wal.last_segment_age_seconds", "Seconds taken to fill the last segment", from: .serverStart) {
            _,
            _ in []
        },
        file("freePageBytes", "Bytes of free pages") { _ in 16_384 },
        file("freelistBytes", "Size of the freelist in bytes") { _ in 48 },
        file("numFreePages", "Free pages") { _ in 0 },
        file("numPendingPages", "Pending free pages") { _ in 4 },
        file("openReadTxn", "Open read transactions") { _ in 0 },
        file("txstats.pageAlloc", "Bytes of pages written") { $0 * 16_384 + 65_536 },
        file("txstats.pageCount", "Pages written") { $0 * 4 + 16 },
    ]

    private static func file(
        _ name: String,
        _ help: String,
        _ value: @escaping @Sendable (Int) -> Int
    ) -> Gauge {
        .server("raft.boltdb." + name, help + " in the BoltDB log store", from: .use) {
            guard $0.cluster.logFormat(of: $0.agent) == .boltDB else { return [] }
            return .only(value($1.entriesSinceStart(by: $0.now)))
        }
    }
}
