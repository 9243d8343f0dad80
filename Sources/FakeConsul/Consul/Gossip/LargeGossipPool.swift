// SPDX-License-Identifier: MIT

/// A gossip pool with too many members to simulate their messages, as `SerfPool` does. It models only crashes, freezes
/// and clean partitions.
///
/// From the changes to processes and links, it derives which members can still communicate, and draws when the others
/// notice, using memberlist's rules for probes and suspicions. A healthy pool schedules no events.
final class LargeGossipPool: GossipPool {
    /// A pool that starts with more members than this is a large one.
    static let threshold = 128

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
        /// The number of times that the member has started.
        var startCount = 0
        var pendingJoin: EventID?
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
        var gauges = GossipGauges()
        /// The end of the last probe that has changed the health score.
        var probeEnd = Instant(nanoseconds: .min)
        /// The events between the last one in the member's snapshot and its start, until a join has replayed them.
        var eventsBeforeStart: [SerfEvent] = []
        /// The events that the member could not receive, each with some of the members that have it.
        var missedEvents: [(event: SerfEvent, holders: [Int])] = []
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

    struct Join: Sendable {
        let member: Int
        let startCount: Int
        let contact: Int
        let ignoresOldEvents: Bool
        let request: Int
    }

    enum Event: Sendable {
        case transition(observer: Int, subject: Int)
        case rejoin(Int)
        case join(Join)
        case completion(request: Int, ConnectionFailure?)
        /// A rejected member announces its address again.
        case announceAddress(Int)
        case reap(observer: Int, subject: Int)
        /// An observer erases a member. The origin of the request then passes it on to the others.
        case prune(observer: Int, subject: Int, isOrigin: Bool)
        /// The pool reconciles all changes to aggregated clients since the last round.
        case round
        indirect case delivery(SerfEvent, origin: Int)
        /// A member asks the others for the events that it has missed.
        case pushPull(Int)
    }

    let timings: GossipTimings
    /// How long a failed member is remembered, for members that advertise their own reconnect timeout.
    var reconnectTimeouts: [Int: Duration] = [:]
    var random: SeededRandom
    var participants: [Participant] = []
    /// The groups, by ID.
    var groups: [Int: MemberGroup] = [:]
    var links = GossipLinks.healthy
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
    /// The Lamport time of the next event, and the events before it, oldest first.
    var eventClock: UInt64 = 1
    var recentEvents: [SerfEvent] = []
    /// Nil if the members' logs are not read.
    var log: GossipLog?
    var outputs: [GossipOutput] = []

    init(timings: GossipTimings, random: SeededRandom) {
        self.timings = timings.limited
        self.random = random
    }

    // MARK: Queries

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
    func enableLog() {
        if log == nil {
            log = GossipLog(random: random.fork("log"), exchangeRandom: random.fork("exchanges"))
        }
    }

    func takeOutputs() -> [GossipOutput] {
        defer { outputs = [] }
        return outputs
    }

    func awakeTime(of member: Int, until time: Instant) -> Duration {
        .zero
    }

    func roundTrips(from member: Int) -> [Duration] {
        guard isKnown(member) else { return [] }

        let members = group(of: member).members
        return stride(from: 0, to: members.count, by: 1 + members.count / Self.threshold)
            .filter { members[$0] != member && canCommunicate(members[$0], member) }
            .map { links.meanRoundTrip(member, members[$0]) }
    }

    /// True if the links have a fault that this model ignores: loss, a long delay, or a partial partition.
    var ignoresFault: Bool {
        !links.arePartitionedCleanly(among: participants.indices.filter(isKnown), within: timings.probeInterval)
    }

    // MARK: Time

    func advance(to now: Instant) {
        while let (deadline, event) = queue.popNext(upTo: now) {
            switch event {
            case .transition(let observer, let subject):
                finishTransition(of: observer, about: subject, at: deadline)
            case .rejoin(let member):
                participants[member].pendingJoin = nil
                rejoin(member, at: deadline)
            case .join(let join):
                complete(join, at: deadline)
            case .completion(let request, let failure):
                outputs.append(.completed(request: request, failure))
            case .announceAddress(let member):
                announceAddress(member, at: deadline)
            case .reap(let observer, let subject):
                set(.none, of: subject, seenBy: observer, at: deadline)
            case .prune(let observer, let subject, let isOrigin):
                finishPruning(subject, by: observer, isOrigin: isOrigin, at: deadline)
            case .delivery(let event, let origin):
                deliver(event, from: origin, at: deadline)
            case .pushPull(let member):
                fetchMissedEvents(of: member, at: deadline)
            case .round:
                if needsRound {
                    reconcile(at: deadline)
                }
            }
        }
    }
}

// MARK: Views

extension LargeGossipPool {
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

    func set(_ status: GossipStatus, of subject: Int, seenBy observer: Int, at now: Instant) {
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

    func notify(_ status: GossipStatus, of subject: Int, to observer: Int, hasLeaveIntent: Bool = false) {
        if ignores(subject, observer) || isPruned(subject, by: observer) {
            return
        }

        let event = MemberEvent(observer: observer, subject: subject, status: status, hasLeaveIntent: hasLeaveIntent)
        outputs.append(.member(event))
        guard log != nil, !participants[observer].isAggregated else { return }

        switch status {
        case .alive: outputs.append(.metric(.alive, member: observer))
        case .failed: outputs += [.metric(.suspect, member: observer), .metric(.dead, member: observer)]
        case .none, .leaving, .left: break
        }
    }

    /// Records that a member has restarted with different tags, such as a new node ID or release.
    func changedTags(of member: Int) {
        outdatedObservers[member] = group(of: member).tracked.filter { $0 != member }
    }

    /// Notifies observers of the new tags of members that restarted too quickly to be seen as failed. All other
    /// observers get the tags when the member joins.
    func spreadTags() {
        for subject in outdatedObservers.keys.sorted() {
            var remaining: [Int] = []
            for observer in outdatedObservers[subject] ?? [] where listedStatus(of: subject, seenBy: observer) == .alive
            {
                if participants[subject].hasJoinedGroup, canCommunicate(observer, subject) {
                    let event = MemberEvent(observer: observer, subject: subject, status: .alive, isUpdate: true)
                    outputs.append(.member(event))
                } else {
                    remaining.append(observer)
                }
            }

            outdatedObservers[subject] = remaining.isEmpty ? nil : remaining
        }
    }

    private func scheduleReaping(
        of subject: Int,
        seenBy observer: Int,
        as status: GossipStatus,
        at now: Instant
    ) -> EventID? {
        guard observer != subject else { return nil }

        let timeout: Duration
        switch status {
        case .failed: timeout = reconnectTimeouts[subject] ?? timings.reconnectTimeout
        case .left: timeout = GossipTimings.tombstoneTimeout
        case .none, .alive, .leaving: return nil
        }

        let due = now + timeout + random.duration(upTo: GossipTimings.reapInterval)
        return queue.schedule(at: due, .reap(observer: observer, subject: subject))
    }

    func schedule(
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

    func cancelTransition(of observer: Int, about subject: Int) {
        guard let view = participants[observer].views[subject], let transition = view.transition else { return }
        queue.cancel(transition.event)
        participants[observer].views[subject]?.transition = nil
        if view.status == .alive {
            participants[observer].views[subject] = nil
        }
    }

    private func finishTransition(of observer: Int, about subject: Int, at now: Instant) {
        guard let transition = participants[observer].views[subject]?.transition else { return }

        participants[observer].views[subject]?.transition = nil
        set(transition.status, of: subject, seenBy: observer, at: now)

        if transition.status == .leaving, case .gossip = transition.cause, participants[subject].isLeaving {
            finishLeaving(of: subject, seenBy: observer, at: now)
        } else if observer == subject, transition.status == .left {
            hasLeft(subject, at: now)
        } else if transition.status != .alive, canCommunicate(observer, subject), !participants[subject].isLeaving {
            // The subject refutes its status.
            reconcile(after: participants[observer].isAggregated ? observer : subject, at: now)
        }
    }
}
