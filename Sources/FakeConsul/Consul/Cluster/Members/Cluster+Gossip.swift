// SPDX-License-Identifier: MIT

/// Passes changes of processes and links to the gossip pools, and delivers the resulting member events to the agents.
extension Cluster {
    /// Updates the pools after a change of links or processes, or of only one agent's process.
    func updateGossip(at changed: Agent?) {
        for agent in serverAgents {
            sampleUsage(of: agent)
        }

        let started = (changed.map { [$0] } ?? agents).filter { syncProcessState(of: $0) }
        if !started.isEmpty {
            updateIgnoredMembers(after: started)
        }

        if changed == nil {
            let brokenLinks = brokenLinks
            gossip.inAll { [now] in $0.linksChanged(brokenLinks, at: now) }
        }

        for agent in started {
            join(agent, wan: false)
            if agent.identity.isServer {
                join(agent, wan: true)
            }
            rejoinKnownMembers(agent)
            beginRetryJoin(agent)
        }

        deliverGossip()
    }

    /// Advances the pools to the current time.
    private func gossipDue() {
        gossip.event = nil
        for agent in serverAgents {
            sampleUsage(of: agent)
        }
        gossip.inAll { [now] in $0.advance(to: now) }
        deliverGossip()
    }

    /// Passes an input to a pool, and delivers the resulting member events to the agents.
    func gossip(of agent: Agent, wan: Bool = false, _ input: (inout GossipPool, Instant) -> Void) {
        if wan {
            gossip.inWAN { input(&$0, now) }
        } else {
            gossip.inLAN(of: agent) { input(&$0, now) }
        }
        deliverGossip()
    }

    // MARK: Inputs

    /// Notifies the pools if an agent's process has changed.
    ///
    /// - Returns: true if the process has just started.
    private func syncProcessState(of agent: Agent) -> Bool {
        let number = agent.number
        let condition = links[agent.machine]
        let before = gossip.processes[number]
        if let before, before.incarnation == agent.incarnation {
            guard before.condition != condition else { return false }

            gossip.processes[number]?.condition = condition
            gossip.inPools(of: agent) { [now] pool in
                switch condition {
                case .running: pool.resumed(number, at: now)
                case .frozen: pool.froze(number, at: now)
                case .dead: pool.stopped(number, at: now)
                }
            }

            return false
        }

        let address = agent.identity.address.withPort(agent.identity.serfLANPort)
        let tags = agent.member.tags
        gossip.processes[number] = GossipPools.Process(
            incarnation: agent.incarnation,
            condition: condition,
            address: address,
            tags: tags
        )

        guard condition != .dead else { return false }

        gossip.recordSettings(of: agent)
        // Servers would also need their new address in the Raft group.
        let isElsewhere = !agent.identity.isServer && before.map { $0.address != address } ?? false
        if agents.count <= Self.maxFullyTrackedAgents {
            agent.isTracked = true
        }

        let isAggregated = before == nil && !agent.isTracked && needsAggregation(agent.identity.datacenter)
        gossip.inPools(of: agent) { [now] pool in
            pool.started(number, atNewAddress: isElsewhere, aggregated: isAggregated, at: now)
            if let before, before.tags != tags {
                pool.changedTags(of: number)
            }
        }

        return true
    }

    /// The largest cluster in which every agent logs and counts the member events of its gossip pool.
    private static let maxFullyTrackedAgents = 100

    /// Returns true if there are too many agents to simulate every agent's view of every other agent.
    private func needsAggregation(_ datacenter: String) -> Bool {
        if requests.isMultiProcess {
            return false
        }
        return agents.count > 1_000
            || !agents.lazy.filter { $0.identity.datacenter == datacenter }.dropFirst(128).isEmpty
    }

    /// Makes a client agent in a large cluster log and count the member events of its gossip pool, because its log or
    /// metrics are being read.
    func track(_ agent: Agent) {
        guard !agent.isTracked else { return }
        agent.isTracked = true
        gossip(of: agent) { $0.track(agent.number, at: $1) }
        agent.metrics.joined("lan", times: memberCount(seenBy: agent) - 1, at: agent.startedAt)
    }

    private var brokenLinks: GossipPool.BrokenLinks {
        guard !links.isHealthy else { return GossipPool.BrokenLinks() }

        let machines = agents.map(\.machine)
        var brokenLinks = GossipPool.BrokenLinks(zones: links.zones(of: machines))

        // The first two machines of each zone represent the whole zone.
        var samples: [[MachineID]] = []
        for (machine, zone) in zip(machines, brokenLinks.zones) {
            if zone == samples.count {
                samples.append([])
            }
            if samples[zone].count < 2 {
                samples[zone].append(machine)
            }
        }

        for (zone, machines) in samples.enumerated() {
            for other in 0...zone {
                guard let target = samples[other].first(where: { $0 != machines[0] }) else { continue }
                if links.carriesGossip(between: machines[0], and: target) {
                    continue
                }
                brokenLinks.pairs.insert(MemberPair(zone, other))
            }
        }

        return brokenLinks.pairs.isEmpty ? GossipPool.BrokenLinks() : brokenLinks
    }

    // MARK: Joining

    /// Joins an agent that has just started to its peers in one pool, as with `retry_join`.
    private func join(_ agent: Agent, wan: Bool) {
        let datacenter = agent.identity.datacenter
        let isPeer = { [unowned self] (other: Agent) in
            other !== agent
                && (wan
                    ? gossip.areFederated(other.identity.datacenter, datacenter)
                    : other.identity.datacenter == datacenter)
        }

        let isReachable = { [unowned self] (peer: Agent) in
            isPeer(peer) && links[peer.machine] == .running && !peer.isLeaving
                && links.carriesGossip(between: agent.machine, and: peer.machine)
        }

        if let contact = serverAgents.first(where: isReachable) ?? (wan ? nil : agents.first(where: isReachable)) {
            // An agent in its own process has already spent real time starting up.
            let restartDelay = requests.isMultiProcess ? GossipDelay.rejoin : .restart
            let delay = agent.incarnation > 1 ? restartDelay : .join
            let begin = { [now] (pool: inout GossipPool) in
                pool.joined(agent.number, to: contact.number, after: delay, at: now)
            }
            let due = wan ? gossip.inWAN(begin) : gossip.inLAN(of: agent, begin)
            guard due > now else { return }

            return runAfter(due - now + .milliseconds(1), at: agent) { [unowned self] in
                guard gossip.takeFailedJoin(of: agent, wan: wan) else { return }
                join(agent, wan: wan)
                deliverGossip()
            }
        }

        guard (wan ? serverAgents : agents).contains(where: isPeer) else { return }

        let retry = { [unowned self] in
            guard memberCount(seenBy: agent, wan: wan) <= 1 else { return }
            join(agent, wan: wan)
            deliverGossip()
        }

        let settings = agent.configuration.join
        let interval = max(wan ? settings.wanInterval : settings.lanInterval, .seconds(1))
        let frozen = serverAgents.filter { isPeer($0) && links[$0.machine] == .frozen }
        guard !frozen.isEmpty else { return runAfter(interval, at: agent, retry) }

        awaitResponse(from: frozen, at: agent, until: now + Self.joinTimeout) { [unowned self] hasResponded in
            if hasResponded {
                retry()
            } else {
                runAfter(interval, at: agent, retry)
            }
        }
    }

    /// Updates the members that each agent ignores, either because their addresses are not in its allowed networks
    /// (`serf_lan_allowed_cidrs`, `serf_wan_allowed_cidrs`), or because another agent holds their name. Ignored members
    /// still see the agent, and can call it.
    func updateIgnoredMembers(after started: [Agent]) {
        let duplicates = requests.isMultiProcess ? agents.filter { $0.identity.nameClaim != .holds } : []
        let areKnown =
            !duplicates.isEmpty || !gossip.wan.ignoredMembers.isEmpty
            || gossip.lan.values.contains { !$0.ignoredMembers.isEmpty }
        for observer in areKnown ? agents : started {
            let settings = observer.configuration.join
            if settings.lanAllowed == nil, settings.wanAllowed == nil, !areKnown {
                continue
            }

            var conflicting = duplicates
            if observer.identity.nameClaim != .holds {
                conflicting += agents.filter { $0.identity.isSameNode(as: observer.identity) }
            }

            let ignored = Set(conflicting.map(\.number)).subtracting([observer.number])
            for (wan, allowed) in [
                (false, settings.lanAllowed ?? []),
                (true, settings.wanAllowed ?? []),
            ] {
                let pool = wan ? gossip.wan : gossip.lan[observer.identity.datacenter]
                let known = pool?.ignoredMembers[observer.number] ?? []
                if allowed.isEmpty, known.isEmpty, ignored.isEmpty {
                    continue
                }

                let disallowed =
                    allowed.isEmpty
                    ? []
                    : agents.filter { other in
                        let address = IPAddress(wan ? other.identity.wanAddress : other.identity.address)
                        return other !== observer
                            && !allowed.contains { network in address.map(network.contains) ?? false }
                    }

                let numbers = Set(disallowed.map(\.number))
                if wan {
                    gossip.inWAN { $0.ignoredMembers[observer.number] = numbers.union(ignored) }
                } else {
                    gossip.inLAN(of: observer) { $0.ignoredMembers[observer.number] = numbers.union(ignored) }
                }

                for member in otherMembers(of: observer, wan: wan)
                where numbers.contains(member.number) && !known.contains(member.number) {
                    reject(member, by: observer, wan: wan)
                }
            }
        }
    }

    private func reject(_ member: Agent, by observer: Agent, wan: Bool) {
        let (name, address) =
            wan
            ? (member.wanMember.name, member.identity.wanAddress)
            : (member.identity.nodeName, member.identity.address)

        let loggerName = "agent.\(observer.kind).memberlist.\(wan ? "wan" : "lan")"
        let message = "memberlist: Rejected node \(name) (\(address)): \(address) is not allowed"
        log(.warn, AgentLog.Line(loggerName, message), of: observer)
    }

    // MARK: Member events

    /// Delivers member events to the agents, and schedules the pools' next event.
    private func deliverGossip() {
        for datacenter in gossip.datacenters {
            for news in gossip.takeLANEvents(of: datacenter) {
                if news.isUpdate {
                    react(of: agents[news.observer], toUpdateOf: agents[news.subject], wan: false)
                    continue
                }

                // An event about a client agent has no effect if the observer is not tracked, which is the usual case
                // in a large pool.
                if !agents[news.observer].isTracked,
                    !agents[news.subject].identity.isServer,
                    !requests.isMultiProcess
                {
                    recordInTrace(.saw(agent: news.observer, member: news.subject, news.status))
                    continue
                }

                let subject = agents[news.subject]
                let observer = agents[news.observer]
                if observer.isTracked {
                    countMember(subject, seenBy: observer, as: news.status, network: "lan")
                }

                updateServers(of: observer, after: subject, became: news.status)
                if subject !== observer {
                    persistMember(subject, seenBy: observer, as: news.status, wan: false)
                    react(of: observer, to: subject, being: news.status)
                }
            }
        }

        for news in gossip.inWAN({ $0.takeMemberEvents() }) {
            let subject = agents[news.subject]
            let observer = agents[news.observer]
            if news.isUpdate {
                react(of: observer, toUpdateOf: subject, wan: true)
                continue
            }

            countMember(subject, seenBy: observer, as: news.status, network: "wan")
            updateRemoteServers(of: observer, after: subject, became: news.status)

            if subject === observer {
                continue
            }

            logMemberEvent(subject, seenBy: observer, as: news.status, wan: true)
            persistMember(subject, seenBy: observer, as: news.status, wan: true)
        }

        let next = gossip.nextDeadline
        guard next != gossip.eventAt || gossip.event == nil else { return }

        if let event = gossip.event {
            machines.cancel(event)
        }

        gossip.event = next.map { machines.schedule(at: $0) { [unowned self] in gossipDue() } }
        gossip.eventAt = next
    }
}

extension Links {
    /// Returns true if gossip gets through in both directions. Gossip tolerates high loss and latency, because several
    /// members send each message more than once.
    func carriesGossip(between a: MachineID, and b: MachineID) -> Bool {
        [(a, b), (b, a)].allSatisfy { source, target in
            let quality = quality(from: source, to: target)
            return passes(from: source, to: target) && quality.latency < .seconds(2)
                && quality.loss.numerator <= quality.loss.denominator / 10 * 6
        }
    }
}
