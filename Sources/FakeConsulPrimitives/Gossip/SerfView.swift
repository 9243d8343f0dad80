// SPDX-License-Identifier: MIT

/// A `SerfNode`'s knowledge of its pool. The dictionaries are keyed by member number, and include the node itself.
package struct SerfView: Sendable {
    /// Memberlist's record of a member.
    package struct Peer: Sendable {
        package enum State: Int, Sendable {
            case alive, suspect, dead, left
        }

        package var identity = MemberIdentity()
        package var incarnation = 0
        package var state = State.dead
        package var since = Instant(nanoseconds: 0)

        package init() {}

        var isGone: Bool { state == .dead || state == .left }

        func receivesGossip(ifDeadSince oldest: Instant) -> Bool {
            !isGone || state == .dead && since >= oldest
        }
    }

    package struct Suspicion: Sendable {
        /// The first accuser, and those that have confirmed it.
        package var accusers: [Int] = []
        /// The size of the pool when the suspicion began.
        package var poolSize = 0

        package init() {}
    }

    /// Serf's record of a member, or of an intent.
    package struct Entry: Sendable {
        package var identity = MemberIdentity()
        package var status = GossipStatus.alive
        /// The Lamport time of the last intent.
        package var time: UInt64 = 0
        /// When the member has failed or left, or when the intent has arrived.
        package var since = Instant(nanoseconds: 0)

        package init() {}
    }

    package var peers: [Int: Peer] = [:]
    /// The keys of `peers`, in the order in which the node probes them.
    package var order: [Int] = []
    package var suspicions: [Int: Suspicion] = [:]

    /// The list that the application sees. It keeps failed members much longer than `peers`.
    package var members: [Int: Entry] = [:]
    /// The last intents of members that are not in that list.
    package var intents: [Int: Entry] = [:]
    /// The Lamport times of the node's next intent and event.
    package var memberTime: UInt64 = 1, eventTime: UInt64 = 1
    /// The node ignores events before this time.
    package var minEventTime: UInt64 = 0
    /// The recent events, sorted by time.
    package var events: [SerfEvent] = []

    package init() {}

    func members(that status: GossipStatus) -> [Int] {
        members.compactMap { $1.status == status ? $0 : nil }.sorted()
    }
}
