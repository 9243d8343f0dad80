// SPDX-License-Identifier: MIT

/// User events, which gossip delivers to every agent in a datacenter.
extension Cluster {
    /// The chance that an event doesn't wait for earlier ones, if it can take another path. Among five real agents,
    /// about 1 in 30 series of three events arrived out of order.
    private static let otherPathChance = Ratio(1, in: 20)
    /// The number of members from which a restarted agent collects old events. They represent all others.
    private static let maxEventSources = 8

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
        let members = membership.gossipReach(of: agent)
        let timings = GossipTimings(lan: agent.configuration)
        let missChance = timings.missChance(members: members.count)
        let reached = members.filter { $0 === agent || !random.gossipRaces.chance(missChance) }
        retainForUnreached(from: agent, reached: reached) { [carried] cluster, agent in
            cluster.receive(carried, at: agent)
        }

        let hasSeveralPaths = members.count - 1 > timings.gossipNodes
        for other in reached {
            let delay = other === agent ? Duration.zero : GossipDelay.message.draw(&random.gossip)
            let mayOvertake = other === agent || (hasSeveralPaths && random.gossipRaces.chance(Self.otherPathChance))
            other.lastEventArrival = max(other.lastEventArrival, now + delay)
            let arrival: Instant = mayOvertake ? now + delay : other.lastEventArrival
            schedule(.userEvent(carried), to: other, at: arrival)
            membership.expectEvent(at: arrival)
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

    /// Gives a restarted agent the events between the last one in its snapshot and its start, once it has rejoined.
    func replayEvents(at agent: Agent, after delay: Duration) {
        let saved = agent.savedEventTime.onDisk
        let next = membership.eventTime(in: agent.identity.datacenter)
        membership.expectEvent(at: now + delay)
        runAfter(delay, at: agent) { cluster in
            var missed: [UInt64: UserEvent] = [:]
            for source in cluster.eventSources(for: agent) {
                for event in source.eventBuffer.entries() where event.lamportTime > saved && event.lamportTime < next {
                    missed[event.lamportTime] = event
                }
            }

            for (_, event) in missed.sorted(by: { $0.key < $1.key }) {
                cluster.receive(event, at: agent)
            }

            // Serf's next line is due just when it may flush again.
            if cluster.random.gossipRaces.chance(Ratio(1, in: 2)) {
                agent.savedEventTime.flush()
            }
        }
    }

    private func eventSources(for agent: Agent) -> [Agent] {
        var sources: [Agent] = []
        for other in agent.isTracked ? agents : serverAgents where sources.count < Self.maxEventSources {
            if other !== agent, other.isTracked, membership.canExchangeState(agent, with: other) {
                sources.append(other)
            }
        }
        return sources
    }

    /// Handles an event that gossip has delivered to an agent.
    func receive(_ event: UserEvent, at agent: Agent) {
        countEvent("consul:event:" + event.name, at: agent)
        agent.savedEventTime.addLine(eventTime: event.lamportTime, at: now)
        if agent.isTracked {
            agent.eventBuffer.append(event)
        }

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
