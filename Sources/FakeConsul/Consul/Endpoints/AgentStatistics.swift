// SPDX-License-Identifier: MIT

/// The statistics that an agent reports about itself, in named groups (`consul agent/agent.go Stats`).
struct AgentStatistics {
    private(set) var groups = SortedMap<StringMap>()

    init(agent: Agent, cluster: Cluster) {
        groups["agent"] = Self.agent(agent)
        groups["build"] = [
            "prerelease": "",
            "revision": agent.identity.release.build.revision,
            "version": agent.identity.release.description,
            "version_metadata": "",
        ]

        groups["consul"] = Self.consul(agent)
        groups["runtime"] = [
            "arch": "amd64",
            "cpu_count": "1",
            "goroutines": String(cluster.runtimeGauges(of: agent).goroutines),
            "max_procs": "1",
            "os": "linux",
            "version": agent.identity.release.build.compiler,
        ]

        groups["serf_lan"] = Self.gossip(
            cluster.membership.members(seenBy: agent),
            of: agent,
            gauges: cluster.membership.gauges(of: agent, wan: false),
            eventTime: cluster.membership.eventTime(of: agent),
            isEncrypted: agent.keyrings[.lan] != nil
        )

        guard let server = agent.server else { return }

        groups["raft"] = Self.raft(server.raft, applied: server.store.appliedIndex, now: cluster.now)
        guard let members = cluster.membership.wanMembers(seenBy: agent) else {
            return
        }

        groups["serf_wan"] = Self.gossip(
            members,
            of: agent,
            gauges: cluster.membership.gauges(of: agent, wan: true),
            eventTime: 1,
            isEncrypted: agent.keyrings[.wan] != nil
        )
    }

    private static func agent(_ agent: Agent) -> StringMap {
        let kinds = agent.local.runners.all.map(\.kind)
        return [
            "check_monitors": String(kinds.filter { $0 == .script }.count),
            "check_ttls": String(kinds.filter { $0 == .ttl }.count),
            "checks": String(agent.local.state.allChecks.count),
            "services": String(agent.local.state.allServices.count),
        ]
    }

    private static func consul(_ agent: Agent) -> StringMap {
        let acl = agent.requests.acl.isEnabled ? "enabled" : "disabled"
        guard let server = agent.server else {
            return ["acl": acl, "known_servers": String(agent.servers.order.count), "server": "false"]
        }

        let leader = server.raft.leader.flatMap { server.raft.membership.latest.server($0) }
        return [
            "acl": acl,
            "bootstrap": String(agent.configuration.server.bootstrap),
            "known_datacenters": String(1 + agent.remoteServers.count),
            "leader": server.isLeader ? "true" : "false",
            "leader_addr": leader?.address ?? "",
            "server": "true",
        ]
    }

    /// The statistics of hashicorp/raft (`Raft.Stats`).
    private static func raft(_ raft: RaftNode<Command>, applied: LogIndex, now: Instant) -> StringMap {
        let group = raft.membership.latest
        let voters = group.servers.filter { $0.suffrage == .voter }
        let peers = voters.contains { $0.id == raft.id } ? voters.count - 1 : 0
        let contact = raft.timeSinceLastContact(at: now).map { $0 == .zero ? "0" : GoDuration.format($0) } ?? "never"
        return [
            "applied_index": String(applied),
            "commit_index": String(raft.commitIndex),
            "fsm_pending": "0",
            "last_contact": contact,
            "last_log_index": String(raft.log.lastIndex),
            "last_log_term": String(raft.log.lastTerm),
            "last_snapshot_index": String(raft.log.snapshotIndex),
            "last_snapshot_term": String(raft.log.snapshot?.term ?? 0),
            "latest_configuration": "[\(group.servers.map(\.goText).joined(separator: " "))]",
            "latest_configuration_index": "0",
            "num_peers": String(peers),
            "protocol_version": "3",
            "protocol_version_max": "3",
            "protocol_version_min": "0",
            "snapshot_version_max": "1",
            "snapshot_version_min": "0",
            "state": raft.role.name,
            "term": String(raft.term),
        ]
    }

    private static func gossip(
        _ members: [Member],
        of agent: Agent,
        gauges: GossipGauges,
        eventTime: UInt64,
        isEncrypted: Bool
    ) -> StringMap {
        var statistics: StringMap = [
            "encrypted": String(isEncrypted),
            "event_queue": String(gauges.queuedEvents),
            "event_time": String(eventTime),
            "failed": String(members.filter { $0.status == .failed }.count),
            "health_score": String(gauges.healthScore),
            "intent_queue": String(gauges.queuedIntents),
            "left": String(members.filter { $0.status == .left }.count),
            "member_time": String(gauges.memberTime),
            "members": String(members.count),
            "query_queue": "0",
            "query_time": "1",
        ]

        if !agent.configuration.agent.disableCoordinates {
            statistics["coordinate_resets"] = "0"
        }

        return statistics
    }
}
