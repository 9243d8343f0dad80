// SPDX-License-Identifier: MIT

/// The autopilot of one server (`raft-autopilot` v0.1.6). Every two seconds, it checks the health of all servers in its
/// datacenter. On the leader, it also decides every ten seconds which servers to promote or remove.
///
/// This type has no timers. Both intervals count from the start of the server's process. A check only finds something
/// new after a change, so `update` is only called after a change, or when the state is read.
struct AutopilotTracker: Sendable {
    static let updateInterval = Duration.seconds(2)
    static let reconcileInterval = Duration.seconds(10)

    struct Inputs: Sendable {
        var configuration: AutopilotConfiguration
        var raft: RaftConfiguration
        var known: [KnownServer]
        var leader: ServerID?
        var statistics: [ServerID: AutopilotState.Statistics]
    }

    /// A server that is a member of the gossip pool.
    struct KnownServer: Sendable {
        let id: ServerID
        let name: String
        let status: AutopilotState.NodeStatus
        let version: String
        let meta: StringMap?
    }

    var startedAt: Instant
    private(set) var state = AutopilotState()
    private var lastUpdate: Instant?

    init(startedAt: Instant) {
        self.startedAt = startedAt
    }

    mutating func begin(at now: Instant) {
        startedAt = now
        lastUpdate = now
    }

    /// Restores the times since which the healthy servers have been stable, from a checkpoint.
    mutating func resume(stableSince: [String: Instant]) {
        for (position, server) in state.servers.enumerated() {
            guard let since = stableSince[server.id.name] else { continue }
            state.servers[position].isHealthy = true
            state.servers[position].stableSince = since
        }
    }

    func lastTick(of interval: Duration, before now: Instant) -> Instant {
        let elapsed = max(0, (now - startedAt).nanoseconds)
        return startedAt + .nanoseconds(elapsed - elapsed % interval.nanoseconds)
    }

    func nextTick(of interval: Duration, after now: Instant) -> Instant {
        lastTick(of: interval, before: now) + interval
    }

    func isDue(at now: Instant) -> Bool {
        guard let lastUpdate else { return true }
        return lastUpdate < lastTick(of: Self.updateInterval, before: now)
    }

    /// Runs a health check on the given data. The check is backdated to the time at which it was due.
    mutating func update(_ inputs: Inputs, at now: Instant) {
        let tick = lastTick(of: Self.updateInterval, before: now)
        lastUpdate = tick
        var next = AutopilotState()
        next.servers = inputs.raft.servers.map { server(for: $0, inputs, at: tick) }
        next.isHealthy = next.servers.allSatisfy(\.isHealthy)
        let voters = next.servers.filter(\.hasVote)
        next.failureTolerance = max(0, voters.count(where: \.isHealthy) - (voters.count / 2 + 1))
        state = next
    }

    private func server(
        for member: RaftServer,
        _ inputs: Inputs,
        at tick: Instant
    ) -> AutopilotState.Server {
        let before = state.server(member.id)
        var server = before ?? AutopilotState.Server(id: member.id, address: member.address)
        server.address = member.address
        server.nodeStatus = .left

        if let known = inputs.known.first(where: { $0.id == member.id }) {
            server.name = known.name
            server.nodeStatus = known.status
            server.version = known.version
            server.meta = known.meta
        }

        server.role =
            switch member.suffrage {
            case .voter: .voter
            case .staging: .staging
            case .nonvoter: .nonVoter
            }
        if member.id == inputs.leader {
            server.role = .leader
        }

        // If a server does not respond, its last known statistics are used.
        if let statistics = inputs.statistics[member.id] {
            server.statistics = statistics
        }

        let leader = inputs.leader.flatMap { inputs.statistics[$0] }
        server.isHealthy = isHealthy(server, leader: leader, inputs.configuration)

        if before?.isHealthy != server.isHealthy {
            server.stableSince = tick
        }

        return server
    }

    private func isHealthy(
        _ server: AutopilotState.Server,
        leader: AutopilotState.Statistics?,
        _ configuration: AutopilotConfiguration
    ) -> Bool {
        guard let leader,
            leader.lastIndex > 0,
            leader.lastTerm > 0,
            server.nodeStatus == .alive
        else {
            return false
        }

        let (reach, overflow) = server.statistics.lastIndex.addingReportingOverflow(configuration.maxTrailingLogs)
        return server.statistics.lastContact >= .zero
            && server.statistics.lastContact <= configuration.lastContactThreshold
            && server.statistics.lastTerm == leader.lastTerm && (overflow || reach >= leader.lastIndex)
    }

    /// Returns the non-voters that are ready for promotion. Until autopilot itself has run for the stabilization time,
    /// every healthy server counts as stable.
    func promotions(_ configuration: AutopilotConfiguration, at now: Instant) -> [ServerID] {
        guard state.servers.contains(where: { $0.role == .leader }) else { return [] }

        let required =
            now - startedAt > configuration.serverStabilizationTime ? configuration.serverStabilizationTime : .zero
        return state.servers
            .filter { server in server.role == .nonVoter && server.isHealthy && now - server.stableSince >= required }
            .map(\.id)
            .sorted()
    }

    struct Removals: Equatable, Sendable {
        /// Servers that are not members of the gossip pool. They are removed from the Raft group.
        var stale: [ServerID] = []
        /// Servers that have failed or left. They are force-left, which also removes them from the Raft group.
        var failed: [ServerID] = []
    }

    /// Returns the servers to remove. Never removes half of the voters or more in one round, and keeps at least
    /// `minQuorum` voters.
    static func removals(
        from raft: RaftConfiguration,
        known: [KnownServer],
        _ configuration: AutopilotConfiguration
    ) -> Removals {
        var removals = Removals()
        guard configuration.cleanupDeadServers else { return removals }

        var voters = raft.servers.count { $0.suffrage == .voter }
        var allowed = max(0, voters - 1) / 2
        func mayRemoveVoter() -> Bool {
            guard voters > 0,
                UInt64(voters - 1) >= configuration.minQuorum,
                allowed >= 1
            else {
                return false
            }

            allowed -= 1
            voters -= 1
            return true
        }

        let members = raft.servers.sorted { $0.id < $1.id }
        let statuses = members.map { member in known.first { $0.id == member.id }?.status }
        for (member, status) in zip(members, statuses) where member.suffrage != .voter {
            if status == nil {
                removals.stale.append(member.id)
            } else if status != .alive {
                removals.failed.append(member.id)
            }
        }

        for (member, status) in zip(members, statuses) where member.suffrage == .voter && status == nil {
            if mayRemoveVoter() {
                removals.stale.append(member.id)
            }
        }

        for (member, status) in zip(members, statuses) where member.suffrage == .voter {
            guard let status, status != .alive else { continue }
            if mayRemoveVoter() {
                removals.failed.append(member.id)
            }
        }

        return removals
    }
}

/// Autopilot's view of the servers in its datacenter (`raft-autopilot` v0.1.6, `types.go`).
struct AutopilotState: Equatable, Sendable, JSONWritable {
    enum NodeStatus: String, Sendable {
        case unknown, alive, failed, left

        init(_ status: Member.Status) {
            switch status {
            case .none: self = .unknown
            // A server that is leaving must not be removed too early.
            case .alive, .leaving: self = .alive
            case .left: self = .left
            case .failed: self = .failed
            }
        }

        /// Serf's name for the status.
        var serfName: String { self == .unknown ? "none" : rawValue }
    }

    enum Role: String, Sendable {
        case leader, voter, staging
        case nonVoter = "non-voter"
    }

    struct Statistics: Equatable, Sendable {
        var lastContact = Duration.zero
        var lastTerm: Term = 0
        var lastIndex: LogIndex = 0
    }

    struct Server: Equatable, Sendable {
        let id: ServerID
        var address: String
        var name = ""
        var nodeStatus = NodeStatus.left
        var version = ""
        var meta: StringMap?
        var role = Role.voter
        var statistics = Statistics()
        var isHealthy = false
        var stableSince = Instant(nanoseconds: 0)

        var hasVote: Bool { role == .voter || role == .leader }
    }

    var isHealthy = false
    /// The number of healthy voters that may fail before the quorum is lost.
    var failureTolerance = 0
    /// In the order of the Raft configuration.
    var servers: [Server] = []

    func server(_ id: ServerID) -> Server? {
        servers.first { $0.id == id }
    }

    /// The voters: first the leader, then the others by how long they have been healthy.
    var voters: [ServerID] {
        servers.filter(\.hasVote)
            .sorted { a, b in
                if a.role != b.role {
                    return a.role == .leader
                }
                if a.isHealthy != b.isHealthy {
                    return a.isHealthy
                }
                if a.stableSince != b.stableSince {
                    return (a.stableSince < b.stableSince) == a.isHealthy
                }

                return a.id < b.id
            }
            .map(\.id)
    }

    /// Writes the response of `/v1/operator/autopilot/state`.
    func write(to json: inout JSONWriter) {
        let byID = servers.sorted { $0.id < $1.id }.map { (name: $0.id.name, value: $0.details.document) }
        json.members([
            "Healthy": isHealthy,
            "FailureTolerance": failureTolerance,
            "OptimisticFailureTolerance": failureTolerance,
            "Servers": JSONValue.object(byID),
            "Leader": servers.first { $0.role == .leader }?.id.name ?? "",
            "Voters": voters.map(\.name),
        ])
    }

    /// Writes the response of `/v1/operator/autopilot/health`.
    func writeHealth(to json: inout JSONWriter) {
        json.members([
            "Healthy": isHealthy,
            "FailureTolerance": failureTolerance,
            "Servers": servers.isEmpty ? JSONValue.null : servers.map(\.health).document,
        ])
    }
}

extension AutopilotState.Server {
    fileprivate var details: JSONMembers {
        [
            "ID": id.name,
            "Name": name,
            "Address": address,
            "NodeStatus": nodeStatus.rawValue,
            "Version": version,
            "LastContact": statistics.lastContact,
            "LastTerm": statistics.lastTerm,
            "LastIndex": statistics.lastIndex,
            "Healthy": isHealthy,
            "StableSince": Timestamp.rfc3339(nanoseconds: stableSince.nanoseconds),
            "ReadReplica": false,
            "Status": role.rawValue,
            "Meta": meta,
            "NodeType": "voter",
        ]
    }

    fileprivate var health: JSONMembers {
        let second: Int64 = 1_000_000_000
        let roundedStableSince = (stableSince + .nanoseconds(second / 2)).seconds &* second
        return [
            "ID": id.name,
            "Name": name,
            "Address": address,
            "SerfStatus": nodeStatus.serfName,
            "Version": version,
            "Leader": role == .leader,
            "LastContact": statistics.lastContact,
            "LastTerm": statistics.lastTerm,
            "LastIndex": statistics.lastIndex,
            "Healthy": isHealthy,
            "Voter": hasVote,
            "StableSince": Timestamp.rfc3339(nanoseconds: roundedStableSince),
        ]
    }
}
