// SPDX-License-Identifier: MIT

/// User events, which gossip delivers to every agent in a datacenter.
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

        if let sizeError = event.sizeError(at: time) {
            throw .internal("error broadcasting event: " + sizeError)
        }

        carried.lamportTime = time
        gossip.eventClocks[datacenter] = time + 1
        let reached = gossipReach(of: agent)
        retainForUnreached(from: agent, reached: reached) { [unowned self, carried] in
            receive(carried, at: $0)
        }

        for other in reached {
            let delay = other === agent ? Duration.zero : GossipDelay.message.draw(&random.gossip)
            schedule(.userEvent(carried), to: other, at: now + delay)
            gossip.eventsArriveBy = max(gossip.eventsArriveBy, now + delay)
        }

        return event
    }

    /// Keeps an event for the running and frozen members that gossip does not reach now. They get it when they next
    /// exchange their state with a member that has it (serf's `MergeRemoteState`).
    func retainForUnreached(from sender: Agent, reached: [Agent], deliver: @escaping (Agent) -> Void) {
        guard reached.count < agents.count else { return }

        let event = GossipEvent(deliver: deliver)
        for agent in reached {
            event.addHolder(agent)
        }

        let reachedNumbers = Set(reached.map(\.number))
        for agent in agents where !reachedNumbers.contains(agent.number) {
            guard agent.identity.datacenter == sender.identity.datacenter,
                links[agent.machine] != .dead,
                memberStatus(of: sender, seenBy: agent) != .none
            else {
                continue
            }

            if agent.missedEvents.count == GossipEvent.bufferSize {
                agent.missedEvents.removeFirst()
            }

            agent.missedEvents.append(event)
            guard agent.missedEvents.count == 1 else { continue }

            // A frozen agent gets the event when it resumes, either from its socket or from its overdue push/pull
            // exchange.
            let isFrozen = links[agent.machine] == .frozen
            exchangeEvents(
                at: agent,
                after: isFrozen ? .zero : random.gossip.duration(upTo: pushPullInterval(of: agent))
            )
        }
    }

    private func pushPullInterval(of agent: Agent) -> Duration {
        GossipTimings.pushPullInterval(members: memberCount(seenBy: agent))
    }

    /// Delivers the missed events that an agent can get from other members, and tries again for the rest.
    private func exchangeEvents(at agent: Agent, after delay: Duration) {
        runAfter(delay, at: agent) { [unowned self] in
            var remaining: [GossipEvent] = []
            for event in agent.missedEvents.takeAll() {
                let holders = holders(of: event, knownTo: agent)
                if holders.contains(where: { canExchangeState(agent, with: $0) }) {
                    event.addHolder(agent)
                    event.deliver(agent)
                } else if !holders.isEmpty {
                    remaining.append(event)
                }
            }

            agent.missedEvents = remaining
            if !remaining.isEmpty {
                exchangeEvents(at: agent, after: pushPullInterval(of: agent))
            }
        }
    }

    private func holders(of event: GossipEvent, knownTo agent: Agent) -> [Agent] {
        event.holders.compactMap { number, incarnation in
            let holder = agents[number]
            let isSameProcess = holder.incarnation == incarnation && links[holder.machine] != .dead
            return isSameProcess && memberStatus(of: holder, seenBy: agent) != .none ? holder : nil
        }
    }

    private func canExchangeState(_ agent: Agent, with other: Agent) -> Bool {
        gossip.lan[agent.identity.datacenter]?.canCommunicate(agent.number, other.number) == true
            && memberStatus(of: other, seenBy: agent) == .alive
    }

    /// Handles an event that gossip has delivered to an agent.
    func receive(_ event: UserEvent, at agent: Agent) {
        countEvent("consul:event:" + event.name, at: agent)
        guard event.isFor(node: agent.identity.nodeName, services: agent.local.state.allServices) else {
            return
        }

        if event.name == "_rexec", let work = agent.remoteExec {
            return work.begin(event)
        }

        let values: KeyValuePairs = ["event_name": event.name, "event_id": event.id]
        log(.debug, AgentLog.Line("agent", "new event", values), of: agent)
        agent.events.append(event)
        parked.touch(.events(agent: agent.number))
    }
}
