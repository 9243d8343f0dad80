// SPDX-License-Identifier: MIT

extension Cluster {
    /// Adds the work that the simulation skips, such as heartbeats, to the metrics.
    func addPeriodicWork(
        of agent: Agent,
        from works: [PeriodicWork] = PeriodicWork.all,
        where isWanted: (Metric) -> Bool = { _ in true }
    ) {
        let current = Metrics.start(of: agent.metrics.latestInterval(at: now) + 1)
        let intervalEnds = [current - Metrics.interval, current]
            .map { $0 - .nanoseconds(1) }
            .filter { $0 > agent.startedAt && $0 < now }
        // Reports to statsd already fill each interval, and must not depend on the time of day.
        let times = agent.configuration.telemetry.sendsMetrics ? [now] : intervalEnds + [now]
        let batchInterval = coordinateBatchInterval(at: agent)
        let contacts = agent.metrics.contacts
        let others: [ServerID?] = contacts.map(\.peer)
        let format = logFormat(of: agent)

        for work in works where isWanted(work.event.metric) {
            if let needed = work.format, needed != format {
                continue
            }

            for peer in work.isForEachPeer ? others : [ServerID?.none] {
                let key = MetricsKey(work.event, work.values + (peer.map { [$0.name] } ?? []))
                let value = value(of: work, at: agent)
                let delays = delays(of: work, to: peer, at: agent)
                let contact = contacts.first { $0.peer == peer }?.time
                for time in times {
                    let count = total(of: work, with: contact, at: agent, by: time, batchInterval: batchInterval)
                    agent.metrics.raise(key, to: count, includesEvents: work.includesEvents, value: value, at: time) {
                        let delay =
                            delays.isEmpty ? .zero : delays[min(Int($0 * Double(delays.count)), delays.count - 1)]
                        let isContact = work.event == .raftLastContact
                        return (isContact ? lastContact(of: agent, fraction: $0, at: time) : delay) / .milliseconds(1)
                    }
                }
            }
        }
    }

    /// Adds the work so far, before a fault changes the time that it takes.
    func addPeriodicWork(before fault: Fault) {
        switch fault {
        case .slow, .slowDisk:
            for agent in agents where agent.isTracked && agent.configuration.isObserved && links[agent.machine] != .dead
            {
                addPeriodicWork(
                    of: agent,
                    from: agent.identity.isServer ? PeriodicWork.all : PeriodicWork.gossipRoundTrips
                )
            }
        default:
            break
        }
    }

    /// - Parameter contact: the time in contact with the peer; nil unless there is a series for each.
    private func total(
        of work: PeriodicWork,
        with contact: Stopwatch?,
        at agent: Agent,
        by time: Instant,
        batchInterval: Duration?
    ) -> Int {
        func batches(while activity: Activity) -> Int {
            guard let batchInterval else { return 0 }

            let start = min(time, agent.startedAt + Self.firstCoordinatesTime)
            let duration = min(agent.metrics.duration(of: activity, at: time), time - start)
            return Int(duration.nanoseconds / batchInterval.nanoseconds)
        }

        switch work.frequency {
        case .every(let interval, let activity):
            let duration = contact?.elapsed(at: time) ?? agent.metrics.duration(of: activity, at: time)
            return Int(duration.nanoseconds / interval.nanoseconds)
        case .whileSettled(let interval, let wan):
            let joined = agent.metrics.duration(of: wan ? .inWAN : .inLAN, at: time)
            let duration = joined - membership.awakeTime(of: agent, wan: wan, until: time)
            // The first run is immediate, when the agent meets another member.
            return duration > .zero ? Int(duration.nanoseconds / interval.nanoseconds) + 1 : 0
        case .entry:
            return (agent.server?.entriesSinceStart(by: time) ?? 0) + batches(while: .replicating)
        case .ownEntry:
            guard let raft = agent.server?.raft, raft.isLeader, contact?.isRunning != false else { return 0 }
            return max(0, Int(raft.log.lastIndex(by: time)) - Int(raft.firstOwnIndex) + 1) + batches(while: .leading)
        case .entryRead:
            return agent.server?.entriesRead(checkedAt: lastVerification(of: agent, before: time)) ?? 0
        case .coordinateBatch(let activity):
            return batches(while: activity)
        case .garbageCollection:
            return runtimeGauges(of: agent).collections
        }
    }

    /// Returns the time at which a server last verified its log; nil if it has not. Consul enables verification when it
    /// selects the WAL format by default.
    private func lastVerification(of agent: Agent, before time: Instant) -> Instant? {
        guard logFormat(of: agent) == .wal else { return nil }
        let duration = agent.metrics.duration(of: .replicating, at: time)
        guard duration >= PeriodicWork.verificationInterval else { return nil }
        return time - .nanoseconds(duration.nanoseconds % PeriodicWork.verificationInterval.nanoseconds)
    }

    // MARK: Coordinates

    /// Returns the mean time between the batches of coordinates that a real leader writes; nil if it writes none.
    private func coordinateBatchInterval(at agent: Agent) -> Duration? {
        guard let store = agent.server?.store, store.coordinates.count > 0 else { return nil }

        let datacenter = agent.identity.datacenter
        let members = agents.count { $0.identity.datacenter == datacenter }
        guard let interval = agent.coordinates?.interval(members: members) else { return nil }

        // Each agent waits for one to two intervals, and the leader skips a batch if it has no updates.
        let period = Self.coordinateBatchPeriod
        let chanceOfUpdate = min(1, period / interval / 1.5)
        let chanceOfSkip = (0..<members).reduce(1.0) { chance, _ in chance * (1 - chanceOfUpdate) }
        return period / (1 - chanceOfSkip)
    }

    /// The time within which agents send their first coordinates, which the simulation does write.
    private static let firstCoordinatesTime = Duration.seconds(30)

    // MARK: Values

    private func value(of work: PeriodicWork, at agent: Agent) -> Double {
        if work.event == .memberlistBroadcasts || work.event == .serfQueue {
            return Double(queueLength(of: work, at: agent))
        }
        if work.event == .boltCapacity, agent.faults.diskLatency > .zero {
            return 1 / max(0.001, agent.faults.diskLatency / .seconds(1))
        }
        return work.value ?? work.event.metric.typicalMilliseconds
    }

    private func queueLength(of work: PeriodicWork, at agent: Agent) -> Int {
        let gauges = membership.gauges(of: agent, wan: work.isOfWAN)
        switch work.values.first {
        case "Event": return gauges.queuedEvents
        case "Intent": return gauges.queuedIntents
        case "Query": return 0
        default: return gauges.queuedBroadcasts
        }
    }

    /// Returns the times that the network and the disks add to periodic work. They are equally likely.
    private func delays(of work: PeriodicWork, to peer: ServerID?, at agent: Agent) -> [Duration] {
        switch work.event {
        case .raftCommitTime: [commitTime(at: agent)]
        case .raftDispatchLog, .raftAppendEntriesStore, .boltStore: [agent.faults.diskLatency]
        case .memberlistProbe: membership.roundTrips(from: agent, wan: work.isOfWAN)
        // A handshake comes before the exchange.
        case .memberlistPushPull: membership.roundTrips(from: agent, wan: work.isOfWAN).map { $0 * 2 }
        default: peer.map { [roundTrip(from: agent, to: $0)] } ?? []
        }
    }

    /// Returns the time until the leader, and then the fastest followers of a quorum, have stored an entry.
    private func commitTime(at leader: Agent) -> Duration {
        guard let raft = leader.server?.raft else { return .zero }

        let times = raft.followers.compactMap { follower -> Duration? in
            guard follower.hasVote, let number = agentsByServerID[follower.id], isReachable(agents[number], by: leader)
            else { return nil }
            return roundTrip(from: leader, to: follower.id) + agents[number].faults.diskLatency
        }
        let needed = times.sorted().prefix(max(0, raft.membership.latest.quorum - 1))
        return leader.faults.diskLatency + (needed.last ?? .zero)
    }

    /// Returns a sample of the time since a follower's last response arrived.
    ///
    /// - Parameter fraction: a number from 0 to 1 that selects the follower, and the moment between two responses.
    private func lastContact(of leader: Agent, fraction: Double, at time: Instant) -> Duration {
        guard let raft = leader.server?.raft else { return .zero }

        let voters = raft.followers.filter { $0.hasVote }
        guard !voters.isEmpty else { return raft.timings.contactInterval * fraction }

        let position = fraction * Double(voters.count)
        let follower = voters[Int(position)]
        let roundTrip = roundTrip(from: leader, to: follower.id)
        if follower.isSilent(at: time, roundTrip: roundTrip, raft.timings) {
            return time - follower.lastContact
        }

        let moment = position - position.rounded(.down)
        return raft.timings.responseInterval(roundTrip: roundTrip) * moment
    }

    private func roundTrip(from agent: Agent, to peer: ServerID) -> Duration {
        guard let number = agentsByServerID[peer] else { return .zero }
        return links.meanRoundTrip(between: agent.machine, and: agents[number].machine)
    }
}
