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
        let time = membership.eventTime(in: datacenter)

        if let sizeError = event.sizeError(at: time) {
            throw .internal("error broadcasting event: " + sizeError)
        }

        carried.lamportTime = time
        membership.advanceEventTime(in: datacenter)
        let reached = membership.gossipReach(of: agent)
        retainForUnreached(from: agent, reached: reached) { [carried] cluster, agent in
            cluster.receive(carried, at: agent)
        }

        for other in reached {
            let delay = other === agent ? Duration.zero : GossipDelay.message.draw(&random.gossip)
            schedule(.userEvent(carried), to: other, at: now + delay)
            membership.expectEvent(at: now + delay)
        }

        return event
    }

    /// Keeps an event for the running and frozen members that gossip does not reach now. They get it when they next
    /// exchange their state with a member that has it (serf's `MergeRemoteState`).
    func retainForUnreached(from sender: Agent, reached: [Agent], deliver: @escaping (Cluster, Agent) -> Void) {
        guard reached.count < agents.count else { return }

        let event = GossipEvent(deliver: deliver)
        for agent in reached {
            event.addHolder(agent)
        }

        let reachedNumbers = Set(reached.map(\.number))
        for agent in agents where !reachedNumbers.contains(agent.number) {
            guard agent.identity.datacenter == sender.identity.datacenter,
                links[agent.machine] != .dead,
                membership.status(of: sender, seenBy: agent) != .none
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
        GossipTimings.pushPullInterval(members: membership.memberCount(seenBy: agent))
    }

    /// Delivers the missed events that an agent can get from other members, and tries again for the rest.
    private func exchangeEvents(at agent: Agent, after delay: Duration) {
        runAfter(delay, at: agent) { cluster in
            var remaining: [GossipEvent] = []
            for event in agent.missedEvents.takeAll() {
                let holders = cluster.holders(of: event, knownTo: agent)
                if holders.contains(where: { cluster.membership.canExchangeState(agent, with: $0) }) {
                    event.addHolder(agent)
                    event.deliver(cluster, agent)
                } else if !holders.isEmpty {
                    remaining.append(event)
                }
            }

            agent.missedEvents = remaining
            if !remaining.isEmpty {
                cluster.exchangeEvents(at: agent, after: cluster.pushPullInterval(of: agent))
            }
        }
    }

    private func holders(of event: GossipEvent, knownTo agent: Agent) -> [Agent] {
        event.holders.compactMap { number, incarnation in
            let holder = agents[number]
            let isSameProcess = holder.incarnation == incarnation && links[holder.machine] != .dead
            return isSameProcess && membership.status(of: holder, seenBy: agent) != .none ? holder : nil
        }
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

        let values: AgentLog.Values = ["event_name": event.name, "event_id": event.id]
        log(.debug, AgentLog.Line("agent", "new event", values), of: agent)
        agent.events.append(event)
        parked.touch(.events(agent: agent.number))
    }

    /// Counts an event that gossip has delivered to an agent.
    func countEvent(_ name: String, at agent: Agent) {
        agent.metrics.count(.serfEvents, ["lan"], at: now)
        agent.metrics.count(.serfEvent, [name, "lan"], at: now)
        guard agent.metrics.isOngoing(.inLAN) else { return }

        for direction in ["received", "sent"] {
            agent.metrics.count(
                .serfMessages,
                [direction, "lan"],
                by: Double(name.utf8.count + 12),
                at: now
            )
        }
    }
}
