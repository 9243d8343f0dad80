// SPDX-License-Identifier: MIT

/// Updates the catalog and the Raft group when members join, fail or leave (`consul agent/consul/leader.go`).
final class MemberReconciliation: LeaderRoutine {
    /// The interval at which a leader reconciles all members (`reconcile_interval`).
    private static let interval = Duration.seconds(60)

    private unowned let leader: any Leader
    private let autopilot: AutopilotRoutine
    private var next: EventID?

    init(of leader: any Leader, _ autopilot: AutopilotRoutine) {
        self.leader = leader
        self.autopilot = autopilot
    }

    /// A restore starts no round, so the catalog has the snapshot's members until the next regular one.
    func begin() {
        if leader.restoredAt == nil {
            reconcileAll()
        } else {
            reconcileLater()
        }
    }

    /// Schedules another full reconciliation if the command has changed the catalog.
    func applied(_ command: Command, _ result: CommandResult) {
        switch command {
        case .register, .deregister, .transaction: reconcileLater()
        default: break
        }
    }

    /// Schedules another full reconciliation, which adds the live servers that autopilot has rejected or removed.
    func groupChanged() {
        reconcileLater()
    }

    func memberChanged(_ member: AgentIdentity, to status: Member.Status) {
        reconcile(member, as: status)
        let wasServer = leader.group.servers.contains {
            $0.id.name == member.nodeID || $0.address == member.serverAddress
        }
        if member.isServer || wasServer {
            autopilot.schedule()
        }
    }

    func end() {
        if let next {
            leader.cancel(next)
        }
    }

    private func reconcileLater() {
        guard next == nil else { return }
        let elapsed = (leader.now - leader.since).nanoseconds
        let delay = Self.interval - .nanoseconds(elapsed % Self.interval.nanoseconds)
        next = leader.runAfter(delay, owner: self) { routine in
            routine.next = nil
            routine.reconcileAll()
        }
    }

    private func reconcileAll() {
        let members = leader.inMapOrder(leader.members)
        for member in members {
            reconcile(member.identity, as: member.status)
        }

        let known = Set(members.map { $0.identity.nodeName.lowercased() })
        for (_, stored) in leader.store.catalog.nodes where !known.contains(stored.value.name.lowercased()) {
            deregisterReaped(stored.value.name)
        }

        leader.measure(.leaderReconcile, since: leader.now)
    }

    /// Deregisters a node that is no longer a member. Only nodes with a Serf health check were ever members.
    private func deregisterReaped(_ node: String) {
        guard !node.equalsIgnoringASCIICase(leader.identity.nodeName),
            leader.store.catalog.serfCheck(onNode: node) != nil
        else {
            return
        }
        leader.propose(.deregister(DeregisterCommand(node: node)))
    }

    private func reconcile(_ member: AgentIdentity, as status: Member.Status) {
        leader.measure(.leaderReconcileMember, since: leader.now)
        switch status {
        case .alive:
            if member.isServer, !hasBootstrapConflict(member) {
                autopilot.add(member)
            }
            propose(.alive(member, in: leader.store), for: member, "member joined, marking health alive")
        case .failed:
            propose(
                .failed(member, in: leader.store),
                for: member,
                "member failed, marking health critical"
            )
        case .left:
            deregister(member, reason: "left")
        case .none:
            deregister(member, reason: "reaped")
        case .leaving:
            // A member can become alive again without an event.
            reconcileLater()
        }
    }

    /// Returns true if this member and another server are both in bootstrap mode. Each has elected itself and has its
    /// own data, which one of them would lose by joining the other's Raft group.
    private func hasBootstrapConflict(_ member: AgentIdentity) -> Bool {
        let other = leader.members.first {
            $0.identity.bootstrapsAlone && !$0.identity.nodeName.equalsIgnoringASCIICase(member.nodeName)
        }
        guard member.bootstrapsAlone, let other else { return false }

        let message =
            "Two nodes are in bootstrap mode. Only one node should be in bootstrap mode, not adding Raft peer."
        let values: AgentLog.Values = ["node_to_add": member.nodeName, "other": other.identity.nodeName]
        leader.log(.error, AgentLog.Line("agent.server", message, values))
        return true
    }

    private func propose(_ command: RegisterCommand?, for member: AgentIdentity, _ message: String) {
        guard let command else { return }
        let values: AgentLog.Values = ["member": member.nodeName, "partition": "default"]
        leader.log(.info, AgentLog.Line("agent.server", message, values))
        leader.propose(.register(command), owner: self) { routine, outcome in
            guard case .success(.rejected(let error)) = outcome else { return }
            let values: AgentLog.Values = ["member": member.nodeName, "partition": "default", "error": error]
            routine.leader.log(.error, AgentLog.Line("agent.server", "failed to reconcile member", values))
        }
    }

    /// Removes a member that has left or was reaped. A leader does not remove itself; the next leader does.
    private func deregister(_ member: AgentIdentity, reason: String) {
        guard member.nodeID != leader.identity.nodeID,
            !member.nodeName.isSameName(as: leader.identity.nodeName)
        else {
            return
        }

        if member.isServer {
            autopilot.remove(ServerID(member.nodeID))
        }

        guard leader.store.catalog.node(named: member.nodeName) != nil else { return }

        let values: AgentLog.Values = ["member": member.nodeName, "partition": "default", "reason": reason]
        leader.log(.info, AgentLog.Line("agent.server", "deregistering member", values))
        leader.propose(.deregister(DeregisterCommand(node: member.nodeName)))
    }
}

extension RegisterCommand {
    /// Returns the command that registers a member as alive, or nil if the catalog already has it as alive.
    fileprivate static func alive(_ member: AgentIdentity, in store: StateStore) -> RegisterCommand? {
        let existing = store.catalog.node(named: member.nodeName)?.value
        if existing?.address == member.address,
            serfHealth(of: member, in: store) == .passing,
            !member.isServer
                || store.catalog.service("consul", onNode: member.nodeName)?.value.service.meta
                    == consulService(of: member).meta
        {
            return nil
        }

        var node = Node(member: member)
        node.taggedAddresses = existing?.taggedAddresses
        node.meta = existing?.meta ?? ["consul-version": member.release.description]
        let check = serfCheck(of: member, .passing, "Agent alive and reachable")
        return RegisterCommand(
            node: node,
            service: member.isServer ? consulService(of: member) : nil,
            checks: [check]
        )
    }

    /// Returns the command that marks a member as failed, or nil if the catalog already has it as failed or does not
    /// know the node.
    fileprivate static func failed(_ member: AgentIdentity, in store: StateStore) -> RegisterCommand? {
        guard let existing = store.catalog.node(named: member.nodeName)?.value else { return nil }
        if existing.address == member.address, serfHealth(of: member, in: store) == .critical {
            return nil
        }
        let check = serfCheck(of: member, .critical, "Agent not live or unreachable")
        return RegisterCommand(node: Node(member: member), skipNodeUpdate: true, checks: [check])
    }

    private static func serfHealth(of member: AgentIdentity, in store: StateStore) -> HealthStatus? {
        store.catalog.serfCheck(onNode: member.nodeName)?.status
    }

    private static func serfCheck(
        of member: AgentIdentity,
        _ status: HealthStatus,
        _ output: String
    ) -> HealthCheck {
        var check = HealthCheck(node: member.nodeName, id: HealthCheck.serfHealthID)
        check.name = "Serf Health Status"
        check.status = status
        check.output = output
        return check
    }

    private static func consulService(of member: AgentIdentity) -> NodeService {
        var service = NodeService(id: "consul", name: "consul")
        service.port = member.serverPort
        service.weights = Weights(passing: 1, warning: 1)
        var meta: StringMap = [
            "non_voter": "false",
            "read_replica": "false",
            "raft_version": "3",
            "serf_protocol_current": "2",
            "serf_protocol_min": "1",
            "serf_protocol_max": "5",
            "version": member.release.description,
        ]

        if let port = member.grpcPort {
            meta["grpc_port"] = String(port)
        }
        if let port = member.grpcTLSPort {
            meta["grpc_tls_port"] = String(port)
        }

        service.meta = meta
        return service
    }
}

extension Catalog {
    /// Returns the check that the leader maintains for a member. Unlike other lookups, this one needs the exact ID.
    fileprivate func serfCheck(onNode node: String) -> HealthCheck? {
        guard let check = check(HealthCheck.serfHealthID, onNode: node)?.value else { return nil }
        return check.id.hasSameBytes(as: HealthCheck.serfHealthID) ? check : nil
    }
}

extension Node {
    fileprivate init(member: AgentIdentity) {
        self.init(name: member.nodeName)
        id = member.nodeID
        address = member.address
        datacenter = member.datacenter
    }
}
