// SPDX-License-Identifier: MIT

/// The lines that memberlist and serf log about probes and connections.
///
/// Logging must not change a run. So the log has its own random numbers and its own queue, which schedules no events in
/// the cluster: its lines are collected whenever the time advances.
struct GossipLog: Sendable {
    enum Message: Equatable, Sendable {
        case suspected, reachedOnlyOverTCP, fallbackPingTimedOut
        case markedFailed(confirmations: Int)
        case refutedSuspicion, refutedVerdict
        case pushPullRefused, pushPullDialTimedOut, pushPullReadTimedOut
        case reconnecting
    }

    struct Line: Sendable {
        let message: Message
        let author: Int
        let peer: Int
        let time: Instant
    }

    /// A member's periodic work.
    enum Routine: CaseIterable, Sendable {
        case probe, pushPull, reconnect
    }

    enum Entry: Sendable {
        case line(Line)
        /// A line that is dropped unless its author still has the suspicion that begins at this time.
        case suspicion(Line, from: Instant)
        case routine(Routine, member: Int)
        /// The score at the end of a probe.
        case healthScore(Int, member: Int)
    }

    var random: SeededRandom
    var queue = EventQueue<Entry>()
    /// The members whose routines are in the queue.
    var running: [Routine: Set<Int>] = [:]

    /// Each member's next push/pull exchange, for its `GossipGauges`, and the members that have one.
    var exchanges = EventQueue<Int>()
    var exchanging: Set<Int> = []
    /// Exchanges are drawn when metrics are read, which must not change the lines.
    var exchangeRandom: SeededRandom

    mutating func add(_ message: Message, about peer: Int, by author: Int, at time: Instant) {
        queue.schedule(at: time, .line(Line(message: message, author: author, peer: peer, time: time)))
    }

    /// Adds the lines of a suspicion's beginning and end.
    mutating func addSuspicion(of peer: Int, by author: Int, _ period: ClosedRange<Instant>, confirmations: Int) {
        for (message, time) in [
            (Message.suspected, period.lowerBound), (.markedFailed(confirmations: confirmations), period.upperBound),
        ] {
            queue.schedule(
                at: time,
                .suspicion(Line(message: message, author: author, peer: peer, time: time), from: period.lowerBound)
            )
        }
    }
}

extension GossipPool {
    /// Starts the routines that may have something to log.
    mutating func startLogRoutines(at now: Instant) {
        guard var log = log.take() else { return }

        for member in groups.values.flatMap(\.tracked).sorted() {
            for routine in GossipLog.Routine.allCases {
                start(routine, of: member, at: now, in: &log)
            }
        }

        self.log = log
    }

    private func start(_ routine: GossipLog.Routine, of member: Int, at now: Instant, in log: inout GossipLog) {
        guard log.running[routine]?.contains(member) != true, mayLog(routine, at: member, now: now) else { return }

        log.running[routine, default: []].insert(member)
        let delay = log.random.duration(upTo: interval(of: routine, at: member))
        log.queue.schedule(at: now + delay, .routine(routine, member: member))
    }

    /// Returns the lines up to a time. The pool must not have changed since the first of them.
    mutating func takeLogLines(upTo limit: Instant) -> [GossipLog.Line] {
        guard var log = log.take() else { return [] }

        var lines: [GossipLog.Line] = []
        while let (time, entry) = log.queue.popNext(upTo: limit) {
            switch entry {
            case .line(let line):
                lines.append(line)
                if line.message == .refutedSuspicion || line.message == .refutedVerdict, probing == nil {
                    let score = participants[line.author].gauges.healthScore + 1
                    participants[line.author].gauges.setHealthScore(score, at: time)
                    start(.probe, of: line.author, at: time, in: &log)
                }
            case .healthScore(let score, let member):
                // The member may have restarted during the probe.
                guard participants[member].gauges.probeEnd >= time else { continue }
                participants[member].gauges.setHealthScore(score, at: time)
                start(.probe, of: member, at: time, in: &log)
            case .suspicion(let line, let begin):
                let isPlanned = line.message == .suspected && hasPlannedProbes(line.author, at: time)
                if suspicionStart(of: line.peer, by: line.author) == begin, !isPlanned {
                    lines.append(line)
                }
            case .routine(let routine, let member) where mayLog(routine, at: member, now: time):
                switch routine {
                case .probe: logProbe(by: member, at: time, to: &log)
                case .pushPull: logPushPull(by: member, at: time, to: &log)
                case .reconnect: logReconnect(by: member, at: time, to: &log)
                }
                log.queue.schedule(at: time + interval(of: routine, at: member), entry)
            case .routine(let routine, let member):
                log.running[routine]?.remove(member)
            }
        }

        self.log = log
        return lines.filter { isGossiping($0.author) }
    }

    /// Logs that a member which has resumed or restarted finds itself suspected.
    mutating func logRefutation(by member: Int, at now: Instant) {
        guard log != nil, !participants[member].isAggregated else { return }

        let hasResumed = resumedMembers.contains(member)
        let accuser = group(of: member).tracked.first { observer in
            guard canCommunicate(observer, member), let view = participants[observer].views[member] else {
                return false
            }
            if let begin = suspicionStart(of: member, by: observer) {
                return begin <= now
            }
            return hasResumed || view.status == .failed && now - view.since < timings.gossipToTheDead
        }

        // A suspicion that arrives by push/pull has the name of its recipient.
        if let accuser {
            log?.add(.refutedSuspicion, about: hasResumed ? accuser : member, by: member, at: now)
        }
    }

    func interval(of routine: GossipLog.Routine, at member: Int) -> Duration {
        switch routine {
        case .probe: timings.probeStep
        case .pushPull:
            GossipTimings.pushPullInterval(members: group(of: member).members.count) * timings.pushPullFactor
        case .reconnect: timings.reconnectInterval
        }
    }

    private func mayLog(_ routine: GossipLog.Routine, at member: Int, now: Instant) -> Bool {
        guard isGossiping(member), participants[member].hasJoinedGroup else { return false }

        let views = participants[member].views.values
        if views.contains(where: { $0.transition != nil }) {
            return true
        }

        switch routine {
        case .probe:
            return probing != nil || links.blocksOnlyUDP || hasPlannedProbes(member, at: now)
                || participants[member].gauges.healthScore > 0 && memberCounts(by: member, at: now).probed > 0
        case .pushPull: return probing != nil || !links.brokenPairs.isEmpty
        case .reconnect: return probing != nil || views.contains { $0.status == .failed }
        }
    }

    /// Returns the members that a member probes. In a large pool, a random one represents them.
    private func peers(of member: Int, using random: inout SeededRandom) -> [Int] {
        let members = group(of: member).members
        let candidates = isSmallGroup(of: member) ? members : random.pick(from: members).map { [$0] } ?? []
        return candidates.filter { $0 != member && isProbed($0, by: member) }
    }

    func unsuspectedPeers(of member: Int, at now: Instant, using random: inout SeededRandom) -> [Int] {
        peers(of: member, using: &random).filter { peer in
            guard let start = suspicionStart(of: peer, by: member) else { return true }
            return start >= now
        }
    }

    private func hasPlannedProbes(_ member: Int, at time: Instant) -> Bool {
        participants[member].plannedProbes.last.map { $0.end >= time } ?? false
    }

    private mutating func logProbe(by member: Int, at now: Instant, to log: inout GossipLog) {
        let peers = peers(of: member, using: &log.random)
        let next =
            hasPlannedProbes(member, at: now)
            ? participants[member].plannedProbes.first { $0.end >= now && $0.end < now + timings.probeStep }
            : log.random.pick(from: peers).map { PlannedProbe(subject: $0, end: now) }
        guard let next else { return }

        score(next, by: member, at: now, in: &log)
        let peer = next.subject
        if let begin = suspicionStart(of: peer, by: member), begin <= next.end {
            if participants[peer].condition == .frozen, !links.isBroken(member, peer) {
                log.add(.fallbackPingTimedOut, about: peer, by: member, at: next.end)
            }
            log.add(.suspected, about: peer, by: member, at: next.end)
        } else if probing == nil, canCommunicate(member, peer), !links.isBroken(member, peer),
            !links.passesUDP(member, peer)
        {
            let hasRelay = group(of: member).tracked.contains {
                $0 != member && $0 != peer && isGossiping($0) && links.passesUDP(member, $0)
                    && links.passesUDP($0, peer)
            }
            if !hasRelay {
                log.add(.reachedOnlyOverTCP, about: peer, by: member, at: next.end)
            }
        }
    }

    private func logPushPull(by member: Int, at now: Instant, to log: inout GossipLog) {
        let unsuspected = unsuspectedPeers(of: member, at: now, using: &log.random)
        guard let peer = log.random.pick(from: unsuspected) else { return }

        let timeout = now + timings.tcpTimeout
        if links.path(from: member, to: peer).rejects {
            log.add(.pushPullRefused, about: peer, by: member, at: now)
        } else if !links.completesExchange(member, peer, within: timings.tcpTimeout, using: &log.random) {
            log.add(.pushPullDialTimedOut, about: peer, by: member, at: timeout)
        } else if participants[peer].condition == .dead {
            log.add(.pushPullRefused, about: peer, by: member, at: now)
        } else if participants[peer].condition == .frozen {
            log.add(.pushPullReadTimedOut, about: peer, by: member, at: timeout)
        }
    }

    /// Together, the members try each failed member about once per interval (serf's `reconnect`).
    private func logReconnect(by member: Int, at now: Instant, to log: inout GossipLog) {
        let failed = participants[member].views.compactMap { $1.status == .failed ? $0 : nil }
        let alive = max(1, memberCounts(by: member, at: now).probed + 1)
        if log.random.below(UInt64(alive)) < failed.count, let peer = log.random.pick(from: failed.sorted()) {
            log.add(.reconnecting, about: peer, by: member, at: now)
        }
    }
}
