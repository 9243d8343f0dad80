// SPDX-License-Identifier: MIT

// Quiescence makes a healthy cluster cheap to simulate, even for days of virtual time.
//
// On perfect links, the heartbeats between a leader and a follower carry no information. While the two are quiescent,
// these heartbeats are implied: none are sent, and the time of the last contact is computed. The follower's heartbeat
// timer stops, and so does the leader's lease timer if a quorum is quiescent. Entries are still replicated, and
// messages have their usual effect.
//
// The owner of the nodes must do the following:
// 1. If `leader.canQuiesce(with: follower)` is true and the links between the two have no faults (`Links.isReliable`),
//    call `quiesce(with:)` on both nodes, each with the other's ID. A good time to check is when a leader's heartbeat
//    timer fires. `isContactCheckDue` must be false for both nodes.
// 2. If this is no longer true because of something outside the nodes (a link changes, a process crashes, freezes or
//    starts), call `unquiesce(with:)` on both nodes, or on the remaining one, before anything else happens.
// 3. Perform `RaftEffect.endQuiescence` immediately. A node emits it for its quiescent peers when its role or its
//    leader changes.

extension RaftNode {
    /// Returns true if nothing is in progress between this leader and the follower.
    package func canQuiesce(with follower: RaftNode) -> Bool {
        guard isLeader,
            follower.role == .follower,
            follower.term == term,
            follower.leader == id,
            transfer == nil,
            verifications.isEmpty,
            let position = position(of: follower.id)
        else {
            return false
        }

        let progress = followers[position]
        return !progress.lags(behind: log.lastIndex, committed: commitIndex) && follower.commitIndex == commitIndex
            && follower.log.lastIndex == log.lastIndex
    }

    /// Returns true if a timer that checks the contact with other nodes is about to fire, as after a freeze. Quiescing
    /// would cancel it and hide the loss of contact.
    package func isContactCheckDue(at now: Instant) -> Bool {
        guard let deadline = deadlines[isLeader ? .leaderLease : .heartbeatTimeout] else { return false }
        return deadline <= now
    }

    /// Quiesces the link to another node. Heartbeats between the two are implied from now on.
    package mutating func quiesce(with other: ServerID) {
        if isLeader {
            guard let position = position(of: other), !followers[position].isQuiescent else { return }
            followers[position].isQuiescent = true
            disarm(.heartbeat(to: other))
            if !needsLease {
                disarm(.leaderLease)
            }
        } else if role == .follower, leader == other, quiescentSince == nil {
            quiescentSince = now
            disarm(.heartbeatTimeout)
        }
    }

    /// Ends quiescence with another node. Heartbeats are sent again, and may get lost.
    package mutating func unquiesce(with other: ServerID) {
        if isLeader {
            guard let position = position(of: other), followers[position].isQuiescent else { return }
            followers[position].isQuiescent = false
            followers[position].lastContact = max(followers[position].lastContact, now)
            arm(.heartbeat(to: other), after: remainingTimeout(of: timings.heartbeatInterval))
            armLeaseIfNeeded(after: timings.leaderLeaseTimeout)
        } else if leader == other {
            leaveQuiescence()
        }
    }

    /// Ends quiescence because this node no longer follows its leader, and notifies that leader.
    mutating func endQuiescence() {
        guard quiescentSince != nil, let leader else { return }
        leaveQuiescence()
        effects.append(.endQuiescence(with: leader))
    }

    private mutating func leaveQuiescence() {
        guard quiescentSince != nil else { return }
        lastContact = impliedContact(at: now)
        quiescentSince = nil
        arm(.heartbeatTimeout, after: remainingTimeout(of: timings.heartbeatTimeout))
    }

    /// Returns the time since this node last heard from a leader: zero for a leader, nil if there was no contact since
    /// the start.
    package func timeSinceLastContact(at now: Instant) -> Duration? {
        isLeader ? .zero : impliedContact(at: now).map { now - $0 }
    }

    /// Returns the time of the last contact. During quiescence, it is computed from the mean interval of a leader's
    /// messages.
    private func impliedContact(at now: Instant) -> Instant? {
        guard let quiescentSince else { return lastContact }
        let interval = max(1, timings.contactInterval.nanoseconds)
        let implied = now - .nanoseconds((now - quiescentSince).nanoseconds % interval)
        return max(implied, lastContact ?? implied)
    }
}
