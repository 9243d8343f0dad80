// SPDX-License-Identifier: MIT

/// A model of one gossip pool (serf over memberlist). It tracks which members see which others as alive, failed or
/// left, and since when.
///
/// No packets are simulated. Instead, the pool is notified when a process starts, freezes or exits, and when links are
/// cut. From these inputs it derives which members can still communicate, and when the others notice, using
/// memberlist's rules for probes and suspicions. A healthy pool schedules no events. Members are identified by numbers
/// that the caller assigns.
struct GossipPool: Sendable {
    struct MemberEvent: Equatable, Sendable {
        let observer: Int
        let subject: Int
        let status: GossipStatus
        /// True if the subject stayed alive in the observer's view, and only its tags have changed.
        var isUpdate = false
        /// True if serf reports a live subject as leaving, because it remembers an order to leave. The correction
        /// follows at once, but has no event.
        var hasLeaveIntent = false
    }

    /// One member's view of another. It is only stored if the other member is not alive, or its status is about to
    /// change.
    struct View: Sendable {
        var status: GossipStatus
        var since: Instant
        var transition: Transition?
        var reaping: EventID?
        /// When memberlist saw the member fail or leave.
        var departure: (time: Instant, isGraceful: Bool)?
    }

    struct Transition: Sendable {
        enum Cause: Sendable {
            /// The member does not respond to probes. `from` is the time of the first failed probe, and `observers` is
            /// the number of members that probe it.
            case suspicion(from: Instant, observers: Int)
            case contact
            /// The status arrived by gossip, from the member itself or from another member.
            case gossip
            /// A reachable member was declared dead. Its refutation arrives at the given time, if that is known yet.
            case wrongVerdict(until: Instant?)
        }

        let cause: Cause
        var status: GossipStatus
        let due: Instant
        let event: EventID
    }

    struct Participant: Sendable {
        var condition = MachineCondition.dead
        /// The ID of the member's `MemberGroup`; nil until the member's first start.
        var group: Int?
        /// False from a restart until the member has rejoined. During that time it sees no other members.
        var hasJoinedGroup = true
        var pendingJoin: EventID?
        /// True if the last join failed, because one side froze, exited or was partitioned before the join completed.
        var hasFailedJoin = false
        var isLeaving = false
        var hasLeft = false
        /// True while the other members reject this member, because they know its name with a different address.
        var isRejected = false
        /// True for an aggregated client: a member of a large pool whose views are never read. Two such members see
        /// each other's actual status, without delay and without events, so that the cost of a pool doesn't grow
        /// quadratically with its size.
        var isAggregated = false
        /// The member's connected component. Members of the same component can communicate, directly or through other
        /// members.
        var component = 0
        /// This member's views of the other members of its group. A member without an entry is seen as alive.
        var views: [Int: View] = [:]
        /// The members that serf has erased, although memberlist still sees them as alive. They keep their views.
        var pruned: Set<Int> = []
        /// The time until which this member remembers the order to leave for each member that it has erased.
        var leaveIntents: [Int: Instant] = [:]
        /// The next `prune` event for each subject.
        var pendingPrunes: [Int: EventID] = [:]
        /// The member's probes since it lost contact with most others, past and future.
        var plannedProbes: [PlannedProbe] = []
        var gauges = GossipGauges()
    }

    /// A set of members that have joined each other, directly or through other members.
    struct MemberGroup: Sendable {
        /// All members of the group, sorted.
        var members: [Int]
        /// The members that are simulated individually rather than aggregated, sorted.
        var tracked: [Int]
        /// True if all gossiping members of the group can communicate with each other.
        var isConnected = true

        mutating func merge(_ other: MemberGroup) {
            Self.merge(other.members, into: &members)
            Self.merge(other.tracked, into: &tracked)
        }

        private static func merge(_ newMembers: [Int], into sortedMembers: inout [Int]) {
            if newMembers.count > sortedMembers.count {
                sortedMembers = (newMembers + sortedMembers).sorted()
                return
            }

            for member in newMembers {
                var low = 0
                var high = sortedMembers.count
                while low < high {
                    let middle = (low + high) / 2
                    if sortedMembers[middle] < member {
                        low = middle + 1
                    } else {
                        high = middle
                    }
                }

                sortedMembers.insert(member, at: low)
            }
        }
    }

    enum Event: Sendable {
        case transition(observer: Int, subject: Int)
        case rejoin(Int)
        case join(Int, contact: Int)
        /// A rejected member announces its address again.
        case announceAddress(Int)
        case reap(observer: Int, subject: Int)
        /// An observer erases a member. The origin of the request then passes it on to the others.
        case prune(observer: Int, subject: Int, isOrigin: Bool)
        /// The pool reconciles all changes to aggregated clients since the last round.
        case round
        /// The members probe each other over unreliable links.
        case probes
    }

    var timings: GossipTimings
    /// How long a failed member is remembered, for members that advertise their own reconnect timeout.
    var reconnectTimeouts: [Int: Duration] = [:]
    var random: SeededRandom
    var participants: [Participant] = []
    /// The groups, by ID.
    var groups: [Int: MemberGroup] = [:]
    var links = GossipLinks()
    var queue = EventQueue<Event>()
    /// The members that each member ignores, by member number.
    var ignoredMembers: [Int: Set<Int>] = [:]
    /// The members that were frozen at the last reconciliation and have since resumed. Messages to them were not lost.
    var resumedMembers: Set<Int> = []
    /// For each restarted member, the observers that still have its old tags.
    var outdatedObservers: [Int: [Int]] = [:]
    /// True while changes to aggregated clients are waiting for the next round.
    var needsRound = false
    /// The number of full scans of all members. Tests compare it with the pool's size.
    var fullScanCount = 0
    /// The next `probes` event; nil while no link is unreliable. The next three properties are empty then.
    var probing: EventID?
    var connectedMembers: [ConnectedMembers] = []
    /// By suspect.
    var falseSuspicions: [Int: FalseSuspicion] = [:]
    /// Each member's health score, and the end of its current probe.
    var healthScores: [Int: (score: Int, busyUntil: Instant)] = [:]
    /// Nil if the members' logs are not read.
    var log: GossipLog?
    private var memberEvents: [MemberEvent] = []

    init(timings: GossipTimings, random: SeededRandom) {
        self.timings = timings
        self.random = random
    }

    // MARK: Queries

    /// Returns the status in serf's member list. Consul reads this status.
    func listedStatus(of subject: Int, seenBy observer: Int) -> GossipStatus {
        isPruned(subject, by: observer) ? .none : status(of: subject, seenBy: observer)
    }

    /// Returns how a member sees another, or itself, even if it has pruned that member.
    func status(of subject: Int, seenBy observer: Int) -> GossipStatus {
        guard isKnown(observer), isKnown(subject), !ignores(subject, observer) else { return .none }

        if observer != subject {
            guard participants[observer].hasJoinedGroup,
                participants[observer].group == participants[subject].group
            else {
                return .none
            }
        }

        if let view = participants[observer].views[subject] {
            return view.status
        }

        guard areAggregated(observer, subject), !canCommunicate(observer, subject) else { return .alive }
        return participants[subject].hasLeft ? .left : .failed
    }

    func reached(from member: Int) -> [Int] {
        guard isKnown(member) else { return [] }
        guard isGossiping(member) else { return [member] }
        return group(of: member).members.filter { canCommunicate($0, member) }
    }

    /// Returns the number of members that a member knows, itself included.
    func knownCount(by member: Int) -> Int {
        guard isKnown(member) else { return 0 }
        let members = group(of: member).members
        guard participants[member].hasJoinedGroup, ignoredMembers.isEmpty, participants[member].pruned.isEmpty else {
            return members.count { listedStatus(of: $0, seenBy: member) != .none }
        }
        return members.count - participants[member].views.values.count { $0.status == .none }
    }

    /// Returns true if a member sees all others as alive. It also returns false if the member's view is about to
    /// change.
    func seesAll(_ member: Int) -> Bool {
        guard isGossiping(member), groups.count == 1, group(of: member).isConnected else { return false }
        return participants[member].hasJoinedGroup && participants[member].views.isEmpty && ignoredMembers.isEmpty
            && participants[member].pruned.isEmpty
    }

    var nextDeadline: Instant? { queue.next }

    var nextLogTime: Instant? { log?.queue.next }

    /// Collects log lines from now on.
    mutating func enableLog() {
        if log == nil {
            log = GossipLog(random: random.fork("log"), exchangeRandom: random.fork("exchanges"))
        }
    }

    mutating func takeMemberEvents() -> [MemberEvent] {
        defer { memberEvents.removeAll(keepingCapacity: !memberEvents.isEmpty) }
        return memberEvents
    }

    // MARK: Time

    mutating func advance(to now: Instant) {
        while let (deadline, event) = queue.popNext(upTo: now) {
            switch event {
            case .transition(let observer, let subject):
                finishTransition(of: observer, about: subject, at: deadline)
            case .rejoin(let member):
                participants[member].pendingJoin = nil
                rejoin(member, at: deadline)
            case .join(let member, let contact):
                participants[member].pendingJoin = nil
                completeJoin(member, contact, at: deadline)
            case .announceAddress(let member):
                announceAddress(member, at: deadline)
            case .reap(let observer, let subject):
                set(.none, of: subject, seenBy: observer, at: deadline)
            case .prune(let observer, let subject, let isOrigin):
                finishPruning(subject, by: observer, isOrigin: isOrigin, at: deadline)
            case .probes:
                drawProbes(at: deadline)
            case .round:
                if needsRound {
                    reconcile(at: deadline)
                }
            }
        }
    }
}

struct MemberPair: Hashable, Sendable {
    let low: Int
    let high: Int

    init(_ a: Int, _ b: Int) {
        low = min(a, b)
        high = max(a, b)
    }
}

// MARK: Views

extension GossipPool {
    func isKnown(_ member: Int) -> Bool {
        participants.indices.contains(member) && participants[member].group != nil
    }

    func isGossiping(_ member: Int) -> Bool {
        isKnown(member) && participants[member].condition == .running && !participants[member].hasLeft
            && !participants[member].isRejected
    }

    func group(of member: Int) -> MemberGroup {
        participants[member].group.flatMap { groups[$0] } ?? MemberGroup(members: [], tracked: [])
    }

    /// Returns true if a member's group is small enough to follow each member's probes.
    func isSmallGroup(of member: Int) -> Bool {
        let group = group(of: member)
        return group.members.count <= Self.maxSmallSize && group.members.count == group.tracked.count
    }

    func isProbed(_ subject: Int, by observer: Int) -> Bool {
        let status = status(of: subject, seenBy: observer)
        return status == .alive || status == .leaving
    }

    /// Returns the time, past or future, from which an observer suspects an unreachable member.
    func suspicionStart(of subject: Int, by observer: Int) -> Instant? {
        guard case .suspicion(let begin, _)? = participants[observer].views[subject]?.transition?.cause else {
            return nil
        }
        return begin
    }

    private func areAggregated(_ a: Int, _ b: Int) -> Bool {
        participants[a].isAggregated && participants[b].isAggregated
    }

    /// Returns the members of a group whose view of this member is simulated. The relation is symmetric.
    func simulatedObservers(of member: Int, in group: MemberGroup) -> [Int] {
        participants[member].isAggregated ? group.tracked : group.members
    }

    mutating func set(_ status: GossipStatus, of subject: Int, seenBy observer: Int, at now: Instant) {
        // Serf ignores the end of a pruned member, but sees its next join.
        let isForgotten = isPruned(subject, by: observer) && status != .alive && status != .leaving
        let status = isForgotten ? .none : status
        let before = self.status(of: subject, seenBy: observer)
        cancelTransition(of: observer, about: subject)

        if let reaping = participants[observer].views[subject]?.reaping {
            queue.cancel(reaping)
        }

        if status == .alive {
            participants[observer].views[subject] = nil
        } else {
            var view = View(status: status, since: now)
            view.departure = participants[observer].views[subject]?.departure
            if before == .alive || before == .leaving, status == .failed || status == .left || isForgotten {
                view.departure = (now, participants[subject].isLeaving || participants[subject].hasLeft)
            }
            view.reaping = scheduleReaping(of: subject, seenBy: observer, as: status, at: now)
            participants[observer].views[subject] = view
        }

        if status != before {
            let intentEnd = status == .alive ? participants[observer].leaveIntents.removeValue(forKey: subject) : nil
            notify(status, of: subject, to: observer, hasLeaveIntent: intentEnd.map { now < $0 } ?? false)
        }
        if isForgotten {
            participants[observer].pruned.remove(subject)
        }
    }

    func ignores(_ subject: Int, _ observer: Int) -> Bool {
        !ignoredMembers.isEmpty && ignoredMembers[observer]?.contains(subject) == true
    }

    mutating func notify(_ status: GossipStatus, of subject: Int, to observer: Int, hasLeaveIntent: Bool = false) {
        if ignores(subject, observer) || isPruned(subject, by: observer) {
            return
        }
        memberEvents.append(
            MemberEvent(observer: observer, subject: subject, status: status, hasLeaveIntent: hasLeaveIntent)
        )
    }

    /// Records that a member has restarted with different tags, such as a new node ID or release.
    mutating func changedTags(of member: Int) {
        outdatedObservers[member] = group(of: member).tracked.filter { $0 != member }
    }

    /// Notifies observers of the new tags of members that restarted too quickly to be seen as failed. All other
    /// observers get the tags when the member joins.
    mutating func spreadTags() {
        for subject in outdatedObservers.keys.sorted() {
            var remaining: [Int] = []
            for observer in outdatedObservers[subject] ?? [] where listedStatus(of: subject, seenBy: observer) == .alive
            {
                if participants[subject].hasJoinedGroup, canCommunicate(observer, subject) {
                    memberEvents.append(
                        MemberEvent(
                            observer: observer,
                            subject: subject,
                            status: .alive,
                            isUpdate: true
                        )
                    )
                } else {
                    remaining.append(observer)
                }
            }

            outdatedObservers[subject] = remaining.isEmpty ? nil : remaining
        }
    }

    private mutating func scheduleReaping(
        of subject: Int,
        seenBy observer: Int,
        as status: GossipStatus,
        at now: Instant
    ) -> EventID? {
        guard observer != subject else { return nil }

        let timeout: Duration
        switch status {
        case .failed: timeout = reconnectTimeouts[subject] ?? timings.reconnectTimeout
        case .left: timeout = timings.tombstoneTimeout
        case .none, .alive, .leaving: return nil
        }

        let due = now + timeout + random.duration(upTo: timings.reapInterval)
        return queue.schedule(at: due, .reap(observer: observer, subject: subject))
    }

    mutating func schedule(
        _ status: GossipStatus,
        of subject: Int,
        seenBy observer: Int,
        at due: Instant,
        because cause: Transition.Cause,
        now: Instant
    ) {
        let since = participants[observer].views[subject]?.since ?? now
        cancelTransition(of: observer, about: subject)
        let event = queue.schedule(at: due, .transition(observer: observer, subject: subject))
        let view = View(status: self.status(of: subject, seenBy: observer), since: since)
        participants[observer].views[subject, default: view].transition = Transition(
            cause: cause,
            status: status,
            due: due,
            event: event
        )
    }

    mutating func cancelTransition(of observer: Int, about subject: Int) {
        guard let view = participants[observer].views[subject], let transition = view.transition else { return }
        queue.cancel(transition.event)
        participants[observer].views[subject]?.transition = nil
        if view.status == .alive {
            participants[observer].views[subject] = nil
        }
    }

    private mutating func finishTransition(of observer: Int, about subject: Int, at now: Instant) {
        guard let transition = participants[observer].views[subject]?.transition else { return }

        participants[observer].views[subject]?.transition = nil
        set(transition.status, of: subject, seenBy: observer, at: now)

        if transition.status == .leaving, case .gossip = transition.cause, participants[subject].isLeaving {
            finishLeaving(of: subject, seenBy: observer, at: now)
        } else if observer == subject, transition.status == .left {
            hasLeft(subject, at: now)
        } else if transition.status != .alive, canCommunicate(observer, subject) {
            if case .wrongVerdict(let refutedAt?) = transition.cause {
                return schedule(.alive, of: subject, seenBy: observer, at: refutedAt, because: .contact, now: now)
            }
            guard !awaitsRefutation(subject) else { return }

            // A leaving member does not refute its status. Large pools skip repeating this check for each observer.
            guard participants.count <= Self.maxSmallSize || !participants[subject].isLeaving else {
                return
            }
            reconcile(after: participants[observer].isAggregated ? observer : subject, at: now)
        }
    }

    private static let maxSmallSize = 128
}
