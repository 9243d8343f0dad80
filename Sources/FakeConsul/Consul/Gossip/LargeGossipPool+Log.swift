// SPDX-License-Identifier: MIT

/// The lines that memberlist and serf log in a `LargeGossipPool`.
///
/// Logging must not change a run. So the log has its own random numbers and its own queue, which schedules no events in
/// the cluster: its lines are collected whenever the time advances.
struct GossipLog: Sendable {
    typealias Line = GossipLogLine
    typealias Message = GossipLogLine.Message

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
    /// The metrics of the routines, which are collected together with the lines.
    var metrics: [GossipOutput] = []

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

extension LargeGossipPool {
    /// Starts the routines that may have something to log.
    func startLogRoutines(at now: Instant) {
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

    func takeLogLines(upTo limit: Instant) -> [GossipLogLine] {
        guard var log = log.take() else { return [] }

        var lines: [GossipLogLine] = []
        while let (time, entry) = log.queue.popNext(upTo: limit) {
            switch entry {
            case .line(let line):
                lines.append(line)
                if line.message == .refutedSuspicion {
                    let score = participants[line.author].gauges.healthScore + 1
                    participants[line.author].gauges.setHealthScore(score, at: time)
                    start(.probe, of: line.author, at: time, in: &log)
                }
            case .healthScore(let score, let member):
                // The member may have restarted during the probe.
                guard participants[member].probeEnd >= time else { continue }
                participants[member].gauges.setHealthScore(score, at: time)
                start(.probe, of: member, at: time, in: &log)
            case .suspicion(let line, let begin):
                if suspicionStart(of: line.peer, by: line.author) == begin {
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
    func logRefutation(by member: Int, at now: Instant) {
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
        case .probe: max(timings.probeInterval, .milliseconds(100))
        case .pushPull: timings.pushPullInterval(members: group(of: member).members.count)
        case .reconnect: GossipTimings.reconnectInterval
        }
    }

    private func mayLog(_ routine: GossipLog.Routine, at member: Int, now: Instant) -> Bool {
        guard isGossiping(member), participants[member].hasJoinedGroup else { return false }

        let views = participants[member].views.values
        if views.contains(where: { $0.transition != nil }) {
            return true
        }

        switch routine {
        case .probe: return participants[member].gauges.healthScore > 0 && memberCounts(by: member, at: now).probed > 0
        case .pushPull: return links.hasCuts
        case .reconnect: return views.contains { $0.status == .failed }
        }
    }

    /// Draws a member. Returns nil unless `member` probes it.
    private func drawPeer(of member: Int, using random: inout SeededRandom) -> Int? {
        random.pick(from: group(of: member).members).flatMap { $0 != member && isProbed($0, by: member) ? $0 : nil }
    }

    func drawUnsuspectedPeer(of member: Int, at now: Instant, using random: inout SeededRandom) -> Int? {
        guard let peer = drawPeer(of: member, using: &random) else { return nil }
        return suspicionStart(of: peer, by: member).map { $0 < now } == true ? nil : peer
    }

    private func logProbe(by member: Int, at now: Instant, to log: inout GossipLog) {
        guard let peer = drawPeer(of: member, using: &log.random) else { return }

        scoreProbe(of: peer, by: member, at: now, in: &log)
        guard let begin = suspicionStart(of: peer, by: member), begin <= now else { return }

        if failure(from: member, to: peer) == .readTimedOut {
            log.add(.fallbackPingTimedOut, about: peer, by: member, at: now)
        }
        log.add(.suspected, about: peer, by: member, at: now)
    }

    private func logPushPull(by member: Int, at now: Instant, to log: inout GossipLog) {
        guard let peer = drawUnsuspectedPeer(of: member, at: now, using: &log.random),
            let failure = failure(from: member, to: peer)
        else {
            return
        }
        log.add(
            .pushPullFailed(failure),
            about: peer,
            by: member,
            at: failure == .refused ? now : now + timings.tcpTimeout
        )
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
