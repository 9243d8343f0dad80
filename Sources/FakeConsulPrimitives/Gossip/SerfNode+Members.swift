// SPDX-License-Identifier: MIT

/// Serf's member list, its intents and its events (`serf.go`).
extension SerfNode {
    // MARK: Changes in memberlist

    mutating func memberJoined(_ member: Int, _ identity: MemberIdentity) {
        var entry = view.members[member] ?? recentIntent(of: member) ?? SerfView.Entry()
        entry.identity = identity
        if view.members.updateValue(entry, forKey: member) != nil {
            return set(.alive, of: member)
        }

        emit(MemberEvent(observer: number, subject: member, status: .alive, hasLeaveIntent: entry.status == .leaving))
    }

    mutating func memberUpdated(_ member: Int, _ identity: MemberIdentity) {
        guard view.members[member] != nil else { return }

        view.members[member]?.identity = identity
        emit(MemberEvent(observer: number, subject: member, status: .alive, isUpdate: true))
    }

    mutating func memberWent(_ member: Int) {
        guard let status = view.members[member]?.status, status == .alive || status == .leaving else { return }
        guard prunes[member] == nil else { return }

        view.members[member]?.since = now
        set(status == .leaving ? .left : .failed, of: member)
    }

    private mutating func set(_ status: GossipStatus, of member: Int) {
        if status == .none {
            view.members[member] = nil
        } else {
            view.members[member]?.status = status
        }

        scheduleReaping()
        emit(MemberEvent(observer: number, subject: member, status: status))
    }

    private mutating func emit(_ event: MemberEvent) {
        effects.append(.output(.member(event)))
    }

    // MARK: Intents

    mutating func announceJoin() {
        let time = view.memberTime
        _ = applyJoinIntent(of: number, time: time)
        intentBroadcasts.add(.join(number, time: time))
    }

    /// Returns true if the intent was new.
    mutating func applyJoinIntent(of member: Int, time: UInt64) -> Bool {
        view.memberTime = max(view.memberTime, time + 1)
        guard let entry = view.members[member] else { return remember(.alive, of: member, time: time) }
        guard time > entry.time else { return false }

        revision += 1
        view.members[member]?.time = time
        if entry.status == .leaving {
            view.members[member]?.status = .alive
        }
        return true
    }

    /// Returns true if the intent was new, and can be passed on at once.
    mutating func applyLeaveIntent(of member: Int, time: UInt64, prune: Bool) -> Bool {
        view.memberTime = max(view.memberTime, time + 1)
        guard let entry = view.members[member] else { return remember(.leaving, of: member, time: time) }
        guard time > entry.time else { return false }
        guard member != number || isLeaving else {
            announceJoin()
            return false
        }

        view.members[member]?.time = time
        if entry.status == .alive || entry.status == .failed {
            revision += 1
            set(entry.status == .alive ? .leaving : .left, of: member)
        }

        guard prune else { return true }
        guard view.members[member]?.status == .leaving else {
            set(.none, of: member)
            return true
        }

        // Serf gives a live member time to leave. It holds its lock meanwhile, so it neither tells others about that
        // member, nor notices its end (`handlePrune`).
        if prunes[member] == nil {
            prunes[member] = (.leave(member, time: time, prune: true), [])
            setTimer(.prune(member: member), at: now + GossipTimings.pruneDelay)
        }
        return false
    }

    /// Keeps the intent of a member that is not in the list. Returns true if it was new.
    private mutating func remember(_ status: GossipStatus, of member: Int, time: UInt64) -> Bool {
        if let known = recentIntent(of: member), known.time >= time {
            return false
        }

        var intent = SerfView.Entry()
        intent.status = status
        intent.time = time
        intent.since = now
        view.intents[member] = intent
        return true
    }

    private func recentIntent(of member: Int) -> SerfView.Entry? {
        view.intents[member].flatMap { now - $0.since <= GossipTimings.intentTimeout ? $0 : nil }
    }

    // MARK: Leaving

    mutating func leave(request: Int) {
        guard !isLeaving else { return effects.append(.output(.completed(request: request, nil))) }

        isLeaving = true
        announceLeave(of: number, prune: false, then: .leaveIntent(request: request))
    }

    mutating func forceLeave(_ member: Int, prune: Bool, request: Int) {
        announceLeave(of: member, prune: prune, then: .completion(request: request))
    }

    private mutating func announceLeave(of member: Int, prune: Bool, then wait: Wait) {
        let time = view.memberTime
        _ = applyLeaveIntent(of: member, time: time, prune: prune)
        if prune, prunes[member] != nil {
            prunes[member]?.waits.append(wait)
        } else {
            broadcastIntent(.leave(member, time: time, prune: prune), then: wait)
        }
    }

    private mutating func broadcastIntent(_ news: News, then wait: Wait) {
        let hasRecipients = view.members.contains { $0 != number && $1.status == .alive }
        if hasRecipients {
            intentBroadcasts.add(news, ending: wait)
        }
        begin(wait, for: hasRecipients ? GossipTimings.broadcastTimeout : .zero)
    }

    mutating func finishPruning(_ member: Int) {
        guard let prune = prunes.removeValue(forKey: member) else { return }

        if view.members[member] != nil {
            set(.none, of: member)
        }
        if prune.waits.isEmpty {
            intentBroadcasts.add(prune.news)
        }
        for wait in prune.waits {
            broadcastIntent(prune.news, then: wait)
        }
    }

    private mutating func begin(_ wait: Wait, for timeout: Duration) {
        waits.insert(wait)
        setTimer(.wait(wait), at: now + timeout)
    }

    mutating func finish(_ wait: Wait) {
        waits.remove(wait)
        switch wait {
        case .leaveIntent(let request):
            hasLeft = true
            let next = Wait.departure(request: request)
            markDead(number, incarnation: view.peers[number]?.incarnation ?? 0, accuser: number, ending: next)
            begin(next, for: probeTargets.isEmpty ? .zero : GossipTimings.broadcastTimeout)
        case .departure(let request):
            begin(.completion(request: request), for: GossipTimings.leavePropagateDelay)
        case .completion(let request):
            effects.append(.output(.completed(request: request, nil)))
        }
    }

    // MARK: Reaping

    /// Returns the time after which the node forgets a member; nil unless it has failed or left.
    private func expiry(of member: Int, _ entry: SerfView.Entry) -> Instant? {
        guard member != number, entry.status == .failed || entry.status == .left else { return nil }

        let own = entry.status == .failed ? timings.reconnectTimeout : GossipTimings.tombstoneTimeout
        return entry.since + (entry.identity.reconnectTimeout ?? own)
    }

    /// Sets the timer for the first of serf's periodic checks that will find something.
    mutating func scheduleReaping() {
        guard let first = view.members.compactMap({ expiry(of: $0, $1) }).min() else { return cancelTimer(.reap) }
        setTimer(.reap, at: nextReap.repeated(every: GossipTimings.reapInterval, until: max(now, first)))
    }

    mutating func reap() {
        let expired = view.members.filter { expiry(of: $0, $1).map { $0 <= now } == true }
        for member in expired.keys.sorted() {
            set(.none, of: member)
        }
    }

    // MARK: Events

    /// Delivers an event, unless it is too old or has been delivered before. Returns true if it was new.
    mutating func apply(_ event: SerfEvent) -> Bool {
        view.eventTime = max(view.eventTime, event.time + 1)
        let oldest = view.eventTime - min(view.eventTime, SerfEvent.bufferSize)
        guard event.time >= max(oldest, view.minEventTime) else { return false }

        var end = 0
        var high = view.events.count
        while end < high {
            let middle = (end + high) / 2
            if view.events[middle].time <= event.time {
                end = middle + 1
            } else {
                high = middle
            }
        }

        var index = end
        while index > 0, view.events[index - 1].time == event.time {
            index -= 1
            if view.events[index] == event {
                return false
            }
        }

        view.events.insert(event, at: end)
        view.events.removeFirst(view.events.prefix { $0.time < oldest }.count)
        revision += 1
        effects.append(.output(.event(event, member: number)))
        return true
    }
}
