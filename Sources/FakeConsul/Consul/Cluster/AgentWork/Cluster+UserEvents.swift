// SPDX-License-Identifier: MIT

/// User events: gossip carries them to every agent of a datacenter.
extension Cluster {
    /// Fires an event from a server, which stamps it with the Lamport time of its datacenter's gossip.
    ///
    /// - Returns: the event as the client sees it: with its ID, but without the Lamport time.
    func fire(_ event: UserEvent, from server: Server) throws(ConsulError) -> UserEvent {
        var event = event
        guard let agent = agentsByServerID[server.id].map({ agents[$0] }) else { return event }
        let datacenter = agent.identity.datacenter
        event.id = random.events.uuid()
        var carried = event
        let time = gossip.eventClocks[datacenter, default: 1]
        if let refusal = event.sizeRefusal(at: time) { throw .internal("error broadcasting event: " + refusal) }
        carried.lamportTime = time
        gossip.eventClocks[datacenter] = time + 1
        for other in gossipReach(of: agent) {
            let delay = other === agent ? Duration.zero : GossipDelay.message.draw(&random.gossip)
            schedule(.userEvent(carried), to: other, at: now + delay)
            gossip.eventsArriveBy = max(gossip.eventsArriveBy, now + delay)
        }
        return event
    }

    /// Handles an event that gossip has delivered to an agent.
    func receive(_ event: UserEvent, at agent: Agent) {
        countEvent("consul:event:" + event.name, at: agent)
        guard event.isFor(node: agent.identity.nodeName, services: agent.local.state.allServices) else { return }
        if event.name == "_rexec", let work = agent.remoteExec { return work.begin(event) }
        let values: KeyValuePairs = ["event_name": event.name, "event_id": event.id]
        log(.debug, AgentLog.Line("agent", "new event", values), of: agent)
        agent.events.append(event)
        parked.touch(.events(agent: agent.number))
    }
}
