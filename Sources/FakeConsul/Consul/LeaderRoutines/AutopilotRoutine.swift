// SPDX-License-Identifier: MIT

/// The leader routine that runs autopilot. It skips rounds that cannot find anything new.
final class AutopilotRoutine: LeaderRoutine {
    unowned let leader: any Leader
    private(set) var nextHealthCheck: EventID?
    private(set) var nextReconciliation: EventID?

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        if leader.store.autopilot == nil {
            leader.propose(.autopilot(configuration, isConditional: false))
        }
        schedule()
    }

    func applied(_ command: Command, _ result: CommandResult) {
        if case .autopilot = command {
            schedule()
        }
    }

    func groupChanged() {
        schedule()
    }

    func end() {
        for event in [nextHealthCheck, nextReconciliation].compactMap({ $0 }) {
            leader.cancel(event)
        }
    }

    private var configuration: AutopilotConfiguration {
        leader.store.autopilot ?? AutopilotConfiguration(leader.configuration.autopilot)
    }

    /// Schedules the next health check after the servers have changed, and the next reconciliation if one may be
    /// needed.
    func schedule() {
        // A single server needs no scheduled checks. Its health is checked on demand.
        if nextHealthCheck == nil, leader.group.servers.count > 1 {
            let due = leader.health.nextTick(of: AutopilotTracker.updateInterval, after: leader.now)
            nextHealthCheck = leader.runAfter(due - leader.now, owner: self) { $0.check() }
        }

        if nextReconciliation == nil, mayNeedReconciliation {
            let due = leader.health.nextTick(of: AutopilotTracker.reconcileInterval, after: leader.now)
            nextReconciliation = leader.runAfter(due - leader.now, owner: self) { $0.reconcile() }
        }
    }

    private func check() {
        nextHealthCheck = nil
        leader.checkHealth()
        let isSettled = leader.health.state.servers.allSatisfy { $0.isHealthy || $0.nodeStatus != .alive }
        if !isSettled {
            schedule()
        }
    }

    private var mayNeedReconciliation: Bool {
        let known = leader.knownServers
        return leader.group.servers.contains { member in
            guard let status = known.first(where: { $0.id == member.id })?.status else { return true }
            return member.suffrage != .voter || status != .alive
        }
    }

    private func reconcile() {
        nextReconciliation = nil
        leader.checkHealth()
        if !leader.health.state.servers.contains(where: { $0.role == .leader }) {
            let message = "Failed to reconcile current state with the desired state"
            leader.log(.error, AgentLog.Line("agent.server.autopilot", message))
        }

        for id in leader.health.promotions(configuration, at: leader.now) {
            leader.log(.info, line("Promoting server", about: id))
            promote(id)
        }

        removeDeadServers()
        schedule()
    }

    func removeDeadServers() {
        let removals = AutopilotTracker.removals(
            from: leader.group,
            known: leader.knownServers,
            configuration
        )

        for id in removals.stale {
            remove(id)
        }

        for id in removals.failed {
            leader.log(.info, line("Attempting removal of failed server node", about: id))
            leader.forceLeave(id)
        }
    }

    private func line(_ message: String, about id: ServerID) -> AgentLog.Line {
        let name = leader.knownServers.first { $0.id == id }?.name ?? ""
        let address = leader.group.server(id)?.address ?? ""
        return AgentLog.Line("agent.server.autopilot", message, ["id": id.name, "name": name, "address": address])
    }

    /// The delay before a retry while another change of the group is in progress.
    private static let retryDelay = Duration.milliseconds(20)

    private static let instabilityMessage =
        "Preventing server addition that would require removal of too many servers and " + "cause cluster instability"

    /// Adds a server as a non-voter. It replaces any servers with the same address, unless removing them could cost the
    /// quorum.
    func add(_ member: AgentIdentity) {
        let group = leader.group
        let id = ServerID(member.nodeID)
        let address = member.serverAddress
        if group.server(id)?.address == address {
            return
        }

        guard leader.canChangeGroup else {
            leader.runAfter(Self.retryDelay, owner: self) { $0.addIfAlive(member) }
            return
        }

        let displaced = group.servers.filter { $0.address == address && $0.id != id }
        let voters = group.servers.count { $0.suffrage == .voter }
        if displaced.count(where: { $0.suffrage == .voter }) > voters - group.quorum {
            let values: AgentLog.Values = [
                "member": member.nodeName, "partition": "default", "error": Self.instabilityMessage,
            ]
            return leader.log(.error, AgentLog.Line("agent.server", "failed to reconcile member", values))
        }

        if let first = displaced.first {
            remove(first.id)
            let message = "removed server with duplicate address"
            leader.log(.info, AgentLog.Line("agent.server.autopilot", message, ["address": address]))
            leader.runAfter(Self.retryDelay, owner: self) { $0.addIfAlive(member) }
            return
        }

        leader.changeGroup(.addNonvoter(id, address: address)) { $0.server(id)?.address != address }
        removeDeadServers()
        schedule()
    }

    private func addIfAlive(_ member: AgentIdentity) {
        let status = leader.members.first { $0.identity.nodeID == member.nodeID }?.status
        if status == .alive {
            add(member)
        }
    }

    func remove(_ id: ServerID) {
        leader.changeGroup(.remove(id)) { $0.contains(id) }
    }

    func promote(_ id: ServerID) {
        guard let member = leader.group.server(id) else { return }
        leader.changeGroup(.addVoter(id, address: member.address)) { group in
            group.server(id).map { $0.suffrage != .voter } ?? false
        }
    }
}

extension AutopilotConfiguration {
    init(_ configured: AgentConfiguration.Autopilot) {
        self.init(
            cleanupDeadServers: configured.cleanupDeadServers,
            lastContactThreshold: configured.lastContactThreshold,
            maxTrailingLogs: UInt64(clamping: configured.maxTrailingLogs),
            minQuorum: UInt64(clamping: configured.minQuorum),
            serverStabilizationTime: configured.serverStabilizationTime,
            redundancyZoneTag: configured.redundancyZoneTag,
            disableUpgradeMigration: configured.disableUpgradeMigration,
            upgradeVersionTag: configured.upgradeVersionTag
        )
    }
}
