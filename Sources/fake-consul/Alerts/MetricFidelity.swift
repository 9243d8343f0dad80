// SPDX-License-Identifier: MIT

import FakeConsul

/// How far the simulated values of a metric stand for those in production.
enum MetricFidelity {
    /// Every cluster has it, whatever its clients do. If it stands still in an outage, it does so in production too.
    case health
    /// Its values grow with the size and the traffic of a site.
    case volume
    /// Its values are not computed from the simulated work.
    case estimate
    /// It only moves if a scenario uses its feature.
    case feature

    private static let estimates = [
        "runtime.", "go_", "process_", "host.", "raft.boltdb.", "raft.thread.", "raft.commitNumLogs",
        "raft.leader.dispatchNumLogs", "raft.leader.oldestLogAge", "raft.fsm.lastRestoreDuration", "raft.net.",
        "raft.wal.last_segment", "memberlist.queue.", "memberlist.size.", "memberlist.udp.", "memberlist.tcp.",
        "serf.queue.", "serf.msgs.", "serf.coordinate.", "xds.server.stream",
    ]
    private static let healthMetrics = [
        "autopilot.", "server.isLeader", "members.servers", "raft.state.", "raft.transition.", "raft.peers",
        "raft.last_index", "raft.applied_index", "serf.member.", "memberlist.node.", "process_start_time_seconds",
    ]
    private static let volumes = [
        "state.", "consul.state.", "members.clients", "consul.members.clients", "session_ttl.active", "grpc.",
        "cache.entries_count", "rpc.quer", "rpc.accept_conn", "raft.apply", "catalog.*.query", "health.*.query",
        "client.api.*", "client.api.success.", "acl.token.cache_",
    ]

    init(ofSeries name: String, _ catalog: MetricCatalog) {
        guard let metric = catalog.metric(ofSeries: name) else {
            self = [.services, .lanMembers].contains(catalog.exporterMetric(name)) ? .volume : .health
            return
        }

        if Self.healthMetrics.contains(where: metric.name.hasPrefix) {
            self = .health
        } else if Self.estimates.contains(where: metric.name.hasPrefix) {
            self = .estimate
        } else if Self.volumes.contains(where: metric.name.hasPrefix)
            || ["client.rpc", "rpc.request"].contains(metric.name)
        {
            self = .volume
        } else {
            self = .feature
        }
    }
}
