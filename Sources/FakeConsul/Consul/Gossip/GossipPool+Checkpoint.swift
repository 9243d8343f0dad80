// SPDX-License-Identifier: MIT

/// A member of a gossip pool.
struct MemberCheckpoint: Sendable {
    /// The member's view of a suspect, failed or departed peer.
    struct View: Sendable {
        var status = GossipStatus.alive
        var next = GossipStatus.failed
        var since = Instant(nanoseconds: 0), suspectedFrom = Instant(nanoseconds: 0)
        /// The time at which the suspicion expires and the status changes to `next`; nil if there is no suspicion.
        var due: Instant?
        var observers = 0
        var departedAt: Instant?
        var isGraceful = false

        init() {}
    }

    var component: Int?
    var hasLeft = false
    var views: [Int: View] = [:]
    var pruned: Set<Int> = []
    var leaveIntents: [Int: Instant] = [:]

    init() {}
}

extension GossipPool {
    /// The state of the members, indexed by number. Nil while any change other than a suspicion is in progress.
    var checkpoint: [MemberCheckpoint]? {
        guard !falseSuspicions.values.contains(where: \.hasVerdict) else { return nil }

        var members: [MemberCheckpoint] = []
        for participant in participants {
            let isSettled =
                participant.condition == .dead
                || participant.hasJoinedGroup && !participant.isLeaving && !participant.hasLeft
            guard isSettled, participant.pendingJoin == nil, !participant.isRejected else { return nil }
            guard participant.pendingPrunes.isEmpty else { return nil }

            var member = MemberCheckpoint()
            member.component = participant.group
            member.hasLeft = participant.hasLeft
            member.pruned = participant.pruned
            member.leaveIntents = participant.leaveIntents
            for (subject, view) in participant.views {
                var saved = MemberCheckpoint.View()
                saved.status = view.status
                saved.since = view.since
                saved.departedAt = view.departure?.time
                saved.isGraceful = view.departure?.isGraceful ?? false
                if let step = view.transition {
                    guard case .suspicion(let from, let observers) = step.cause else { return nil }
                    saved.next = step.status
                    saved.due = step.due
                    saved.suspectedFrom = from
                    saved.observers = observers
                }

                member.views[subject] = saved
            }

            members.append(member)
        }

        return members
    }

    /// Restores the views of members that have just started, without emitting membership events.
    mutating func resume(_ members: [MemberCheckpoint], at now: Instant) {
        groups = [:]
        for member in participants.indices where isKnown(member) {
            let saved = members.dropFirst(member).first ?? MemberCheckpoint()
            let component = saved.component ?? member
            resetViews(of: member)
            participants[member].group = component
            participants[member].hasLeft = saved.hasLeft
            participants[member].pruned = saved.pruned
            participants[member].leaveIntents = saved.leaveIntents
            participants[member].hasJoinedGroup = participants[member].condition == .running
            groups[component, default: MemberGroup(members: [], tracked: [])].merge(
                MemberGroup(members: [member], tracked: [member])
            )
        }

        for (member, saved) in members.enumerated() where isKnown(member) {
            for (subject, view) in saved.views.sorted(by: { $0.key < $1.key }) where isKnown(subject) {
                set(view.status, of: subject, seenBy: member, at: view.since)
                participants[member].views[subject]?.departure = view.departedAt.map { ($0, view.isGraceful) }
                guard let due = view.due else { continue }
                let cause = Transition.Cause.suspicion(from: view.suspectedFrom, observers: view.observers)
                schedule(view.next, of: subject, seenBy: member, at: due, because: cause, now: view.since)
            }
        }

        computeComponents()
        updateProbing(of: components(), at: now)
        startLogRoutines(at: now)
        _ = takeMemberEvents()
    }
}
