// SPDX-License-Identifier: MIT

/// Passes changes of processes and links to the gossip pools, and delivers the resulting member events to the agents.
extension Cluster {
    /// Updates the pools after a change of links or processes, or of only one agent's process.
    func reviewGossip(at changed: Agent?) {
        for agent in serverAgents {
            takeUsage(of: agent)
        }

        let started = (changed.map { [$0] } ?? agents).filter { followProcess(of: $0) }
        if !started.isEmpty {
            noteStrangers(after: started)
        }

        if changed == nil {
            let silence = silence
            gossip.inAll { [now] in $0.linksChanged(silence, at: now) }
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
            takeUsage(of: agent)
        }
        gossip.inAll { [now] in $0.advance(to: now) }
        deliverGossip()
    }

    /// Passes an input to a pool, and delivers the resulting member events to the agents.
    func gossip(of agent: Agent, wan: Bool = false, _ fact: (inout GossipPool, Instant) -> Void) {
        if wan {
            gossip.inWAN { fact(&$0, now) }
        } else {
            gossip.inLAN(of: agent) { fact(&$0, now) }
        }
        deliverGossip()
    }

    // MARK: Inputs

    /// Notifies the pools if an agent's process has changed.
    ///
    /// - Returns: true if the process has just started.
    private func followProcess(of agent: Agent) -> Bool {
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

        gossip.noteSettings(of: agent)
        // Servers would also need their new address in the Raft group.
        let isElsewhere = !agent.identity.isServer && before.map { $0.address != address } ?? false
        if agents.count <= Self.mostFollowed {
            agent.isFollowed = true
        }

        let isInCrowd = before == nil && !agent.isFollowed && isCrowded(agent.identity.datacenter)
        gossip.inPools(of: agent) { [now] pool in
            pool.started(number, elsewhere: isElsewhere, inCrowd: isInCrowd, at: now)
            if let before, before.tags != tags {
                pool.changedTags(of: number)
            }
        }

        return true
    }

    /// The largest cluster in which every agent logs and counts the member events of its gossip pool.
    private static let mostFollowed = 100

    /// Returns true if there are too many agents to simulate every agent's view of every other agent.
    private func isCrowded(_ datacenter: String) -> Bool {
        if requests.meetsProcesses {
            return false
        }
        return agents.count > 1_000
            || !agents.lazy.filter { $0.identity.datacenter == datacenter }.dropFirst(128).isEmpty
    }

    /// Makes a client agent in a large cluster log and count the member events of its gossip pool, because its log or
    /// metrics are being read.
    func follow(_ agent: Agent) {
        guard !agent.isFollowed else { return }
        agent.isFollowed = true
        gossip(of: agent) { $0.follow(agent.number, at: $1) }
        agent.metrics.joined("lan", times: memberCount(seenBy: agent) - 1, at: agent.startedAt)
    }

    private var silence: GossipPool.Silence {
        guard !links.isUndisturbed else { return GossipPool.Silence() }

        let machines = agents.map(\.machine)
        var silence = GossipPool.Silence(zones: links.zones(of: machines))

        // The first two machines of each zone represent the whole zone.
        var samples: [[MachineID]] = []
        for (machine, zone) in zip(machines, silence.zones) {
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
                silence.pairs.insert(MemberPair(zone, other))
            }
        }

        return silence.pairs.isEmpty ? GossipPool.Silence() : silence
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
            let restartDelay = requests.meetsProcesses ? GossipDelay.rejoin : .restart
            let delay = agent.incarnation > 1 ? restartDelay : .join
            let begin = { [now] (pool: inout GossipPool) in
                pool.joined(agent.number, to: contact.number, after: delay, at: now)
            }
            let due = wan ? gossip.inWAN(begin) : gossip.inLAN(of: agent, begin)
            guard due > now else { return }

            return later(due - now + .milliseconds(1), at: agent) { [unowned self] in
                guard gossip.takeLostJoin(of: agent, wan: wan) else { return }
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
        guard !frozen.isEmpty else { return later(interval, at: agent, retry) }

        awaitResponse(from: frozen, at: agent, until: now + Self.joinTimeout) { [unowned self] hasResponded in
            if hasResponded {
                retry()
            } else {
                later(interval, at: agent, retry)
            }
        }
    }

    /// Updates the members that each agent ignores, either because their addresses are not in its allowed networks
    /// (`serf_lan_allowed_cidrs`, `serf_wan_allowed_cidrs`), or because another agent holds their name. Ignored members
    /// still see the agent, and can call it.
    func noteStrangers(after started: [Agent]) {
        let duplicates = requests.meetsProcesses ? agents.filter { $0.identity.nameClaim != .holds } : []
        let areKnown =
            !duplicates.isEmpty || !gossip.wan.strangers.isEmpty || gossip.lan.values.contains { !$0.strangers.isEmpty }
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
                let known = pool?.strangers[observer.number] ?? []
                if allowed.isEmpty, known.isEmpty, ignored.isEmpty {
                    continue
                }

                let strangers =
                    allowed.isEmpty
                    ? []
                    : agents.filter { other in
                        let address = IPAddress(wan ? other.identity.wanAddress : other.identity.address)
                        return other !== observer
                            && !allowed.contains { network in address.map(network.contains) ?? false }
                    }

                let numbers = Set(strangers.map(\.number))
                if wan {
                    gossip.inWAN { $0.strangers[observer.number] = numbers.union(ignored) }
                } else {
                    gossip.inLAN(of: observer) { $0.strangers[observer.number] = numbers.union(ignored) }
                }

                for stranger in otherMembers(of: observer, wan: wan)
                where numbers.contains(stranger.number) && !known.contains(stranger.number) {
                    reject(stranger, by: observer, wan: wan)
                }
            }
        }
    }

    private func reject(_ stranger: Agent, by observer: Agent, wan: Bool) {
        let (name, address) =
            wan
            ? (stranger.wanMember.name, stranger.identity.wanAddress)
            : (stranger.identity.nodeName, stranger.identity.address)

        let part = "agent.\(observer.kind).memberlist.\(wan ? "wan" : "lan")"
        let words = "memberlist: Rejected node \(name) (\(address)): \(address) is not allowed"
        log(.warn, AgentLog.Line(part, words), of: observer)
    }

    // MARK: Member events

    /// Delivers member events to the agents, and schedules the pools' next event.
    private func deliverGossip() {
        for datacenter in gossip.datacenters {
            for news in gossip.takeLANNews(of: datacenter) {
                if news.isUpdate {
                    react(of: agents[news.observer], toUpdateOf: agents[news.subject], wan: false)
                    continue
                }

                // An event about a client agent has no effect if the observer is not tracked, which is the usual case
                // in a large pool.
                if !agents[news.observer].isFollowed,
                    !agents[news.subject].identity.isServer,
                    !requests.meetsProcesses
                {
                    noteInTrace(.saw(agent: news.observer, member: news.subject, news.status))
                    continue
                }

                let subject = agents[news.subject]
                let observer = agents[news.observer]
                if observer.isFollowed {
                    countMember(subject, seenBy: observer, as: news.status, network: "lan")
                }

                updateServers(of: observer, after: subject, became: news.status)
                if subject !== observer {
                    keepMember(subject, seenBy: observer, as: news.status, wan: false)
                    react(of: observer, to: subject, being: news.status)
                }
            }
        }

        for news in gossip.inWAN({ $0.takeNews() }) {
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

            noteMember(subject, seenBy: observer, as: news.status, wan: true)
            keepMember(subject, seenBy: observer, as: news.status, wan: true)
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
