// SPDX-License-Identifier: MIT

/// The events that gossip delivers to every agent in a datacenter: user events, and the announcements of new leaders.
extension Cluster {
    private static let newLeaderEvent = "consul:new-leader"

    /// Fires an event from a server, which stamps it with its Lamport time.
    ///
    /// - Returns: the event as the client sees it: with its ID, but without the Lamport time.
    func fire(_ event: UserEvent, from server: Server) throws(ConsulError) -> UserEvent {
        var event = event
        guard let agent = agentsByServerID[server.id].map({ agents[$0] }) else { return event }

        event.id = random.events.uuid()
        let time = membership.eventTime(of: agent)
        if let sizeError = event.sizeError(at: time) {
            throw .internal("error broadcasting event: " + sizeError)
        }

        var payload = BinaryWriter()
        payload.value(event)
        membership.broadcast(
            SerfEvent(time: time, name: event.serfName, payload: payload.bytes, size: event.sentSize(at: time)),
            from: agent
        )
        return event
    }

    /// Announces a new leader to the agents of its datacenter. Each of them soon starts a full sync.
    func announceLeader(_ leader: Agent) {
        // A server that has just started can become the leader before its gossip has started.
        guard membership.hasStarted(leader) else {
            runAfter(.zero, at: leader) { $0.announceLeader(leader) }
            return
        }

        let name = Array(leader.identity.nodeName.utf8)
        let time = membership.eventTime(of: leader)
        let size = SerfEvent.size(name: Self.newLeaderEvent, payloadSize: name.count, time: time)
        membership.broadcast(SerfEvent(time: time, name: Self.newLeaderEvent, payload: name, size: size), from: leader)
    }

    /// Handles an event that gossip has delivered to an agent.
    func receive(_ event: SerfEvent, at agent: Agent) {
        agent.metrics.count(.serfEvents, ["lan"], at: now)
        agent.metrics.count(.serfEvent, [event.name, "lan"], at: now)
        agent.savedEventTime.addLine(eventTime: event.time, at: now)
        if event.name == Self.newLeaderEvent {
            return handleNewLeader(named: String(decoding: event.payload, as: UTF8.self), at: agent)
        }

        var payload = BinaryReader(event.payload)
        guard var userEvent = try? UserEvent(from: &payload) else { return }

        userEvent.lamportTime = event.time
        receive(userEvent, at: agent)
    }

    private func handleNewLeader(named name: String, at agent: Agent) {
        if agent.server != nil {
            countRoots(of: agent)
        }

        log(.info, AgentLog.Line("agent.\(agent.kind)", "New leader elected", ["payload": name]), of: agent)
        withLocal(of: agent) { $0.serverCameUp(at: now) }
    }

    private func receive(_ event: UserEvent, at agent: Agent) {
        guard event.isFor(node: agent.identity.nodeName, services: agent.local.state.allServices) else {
            return
        }

        if event.name == "_rexec", let work = agent.remoteExec {
            return work.begin(event)
        }

        let values: AgentLog.Values = ["event_name": event.name, "event_id": event.id]
        log(.debug, AgentLog.Line("agent", "new event", values), of: agent)
        agent.events.append(event)
        parked.touch(.events(agent: agent.number))
    }
}
