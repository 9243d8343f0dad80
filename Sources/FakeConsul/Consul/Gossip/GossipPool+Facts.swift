// SPDX-License-Identifier: MIT

extension GossipPool {
    /// Records that a member's process has started or restarted. The new process does not know any other members yet.
    ///
    /// - Parameters:
    ///   - hasNewAddress: true if its address differs from that of the previous process.
    ///   - isAggregated: true if its views are never read. Ignored after the member's first start.
    mutating func started(
        _ member: Int,
        elsewhere isElsewhere: Bool = false,
        inCrowd isInCrowd: Bool = false,
        at now: Instant
    ) {
        makeRoom(for: member)
        if participants[member].circle == nil {
            participants[member].isInCrowd = isInCrowd
            participants[member].circle = member
            circles[member] = Circle(members: [member], followed: isInCrowd ? [] : [member])
        }

        forgetAll(of: member)
        let isNewAddress = isElsewhere || participants[member].isRefused
        participants[member].isRefused = false

        if isNewAddress, startRefused(member, at: now) {
            return
        }

        participants[member].condition = .running
        participants[member].isLeaving = false
        participants[member].hasLeft = false
        let isAlone = circle(of: member).members.count == 1
        participants[member].knowsCircle = isAlone

        // Nothing changes for the others if they don't know the member.
        if isAlone {
            participants[member].component = member
        } else {
            reconcile(after: member, at: now)
        }
    }

    /// Starts simulating an aggregated client individually, because its views are being read. From now on, it and the
    /// remaining aggregated clients have explicit views of each other.
    mutating func follow(_ member: Int, at now: Instant) {
        guard isKnown(member),
            participants[member].isInCrowd,
            let circle = participants[member].circle
        else {
            return
        }

        var views: [(observer: Int, subject: Int, view: View)] = []
        for other in self.circle(of: member).members where other != member && participants[other].isInCrowd {
            for (observer, subject) in [(member, other), (other, member)] where participants[observer].knowsCircle {
                if let view = firstView(of: subject, for: observer, at: now) {
                    views.append((observer, subject, view))
                }
            }
        }

        reconcile(after: member, at: now)
        participants[member].isInCrowd = false
        circles[circle]?.merge(Circle(members: [], followed: [member]))

        for (observer, subject, view) in views {
            set(view.status, of: subject, seenBy: observer, at: view.since)
            guard let step = view.step else { continue }

            schedule(
                step.status,
                of: subject,
                seenBy: observer,
                at: step.due,
                because: step.cause,
                now: view.since
            )
        }
    }

    /// Returns the initial view of an aggregated observer, or nil for alive. The view is copied from a tracked peer if
    /// there is one, so that the observer learns of a recent failure no sooner than that peer.
    private func firstView(of subject: Int, for observer: Int, at now: Instant) -> View? {
        let peer = circle(of: observer).followed.first { peer in
            isGossiping(peer) && participants[peer].knowsCircle && (canTalk(peer, observer) || !isGossiping(observer))
        }
        if let peer {
            return participants[peer].views[subject]
        }

        return View(status: status(of: subject, seenBy: observer), since: now)
    }

    /// Schedules a member's join through a contact. Returns the time at which the two will know each other.
    @discardableResult
    mutating func joined(
        _ member: Int,
        to contact: Int,
        after delay: GossipDelay = .join,
        at now: Instant
    ) -> Instant {
        guard isGossiping(member),
            isGossiping(contact),
            member != contact,
            !knowsAll(member, of: contact)
        else {
            return now
        }

        if let entry = participants[member].entry {
            queue.cancel(entry)
        }

        participants[member].hasLostJoin = false
        let due = now + delay.draw(&random)
        participants[member].entry = queue.schedule(at: due, .join(member, contact: contact))
        return due
    }

    /// Returns true if the member's last join failed, and clears that flag. The member should then retry.
    mutating func takeLostJoin(of member: Int) -> Bool {
        guard isKnown(member), participants[member].hasLostJoin else { return false }
        participants[member].hasLostJoin = false
        return true
    }

    mutating func stopped(_ member: Int, at now: Instant) {
        guard isKnown(member) else { return }
        forgetAll(of: member)
        participants[member].condition = .dead
        reconcile(after: member, at: now)
    }

    mutating func froze(_ member: Int, at now: Instant) {
        guard isKnown(member), participants[member].condition == .running else { return }
        participants[member].condition = .frozen
        for subject in participants[member].views.keys.sorted() {
            cancelStep(of: member, about: subject)
        }
        reconcile(after: member, at: now)
    }

    mutating func resumed(_ member: Int, at now: Instant) {
        guard isKnown(member), participants[member].condition == .frozen else { return }

        participants[member].condition = .running
        if participants[member].isLeaving {
            finishLeaving(of: member, seenBy: member, at: now)
        }

        resumedMembers.insert(member)
        formComponents(after: member)
        reconcile(after: member, at: now)
    }

    /// Records a change to the links.
    mutating func linksChanged(_ silence: Silence, at now: Instant) {
        guard silence != self.silence else { return }
        self.silence = silence
        reconcile(at: now)
    }

    private mutating func makeRoom(for member: Int) {
        precondition(member >= 0, "members are numbered from zero up, not \(member)")
        while participants.count <= member {
            participants.append(Participant())
        }
    }

    mutating func forgetAll(of member: Int) {
        for subject in participants[member].views.keys.sorted() {
            cancelStep(of: member, about: subject)
            if let reaping = participants[member].views[subject]?.reaping {
                queue.cancel(reaping)
            }
        }

        participants[member].views = [:]
        if let entry = participants[member].entry {
            queue.cancel(entry)
        }

        participants[member].entry = nil
        participants[member].hasLostJoin = false
        participants[member].knowsCircle = false
    }

    private func knowsAll(_ member: Int, of contact: Int) -> Bool {
        participants[member].knowsCircle && canTalk(member, contact) && status(of: contact, seenBy: member) == .alive
            && status(of: member, seenBy: contact) == .alive
    }

    /// Starts a graceful leave: the member announces that it is leaving, and later that it has left. Its process keeps
    /// running until `stopped` is called.
    mutating func leaves(_ member: Int, at now: Instant) {
        guard isGossiping(member), !participants[member].isLeaving else { return }

        participants[member].isLeaving = true
        for observer in watchers(of: member, in: circle(of: member)) where observer != member {
            guard canTalk(observer, member) else { continue }
            guard [.alive, .leaving].contains(status(of: member, seenBy: observer)) else { continue }
            let due = now + GossipDelay.leaving.draw(&random)
            schedule(.leaving, of: member, seenBy: observer, at: due, because: .word, now: now)
        }

        set(.leaving, of: member, seenBy: member, at: now)
        finishLeaving(of: member, seenBy: member, at: now)
    }

    mutating func finishLeaving(of member: Int, seenBy observer: Int, at now: Instant) {
        let due = now + (observer == member ? GossipDelay.left : .leftAfterLeaving).draw(&random)
        schedule(.left, of: member, seenBy: observer, at: due, because: .word, now: now)
    }

    /// Records that a member has left. It no longer responds to probes, but this does not count as a failure.
    mutating func hasLeft(_ member: Int, at now: Instant) {
        participants[member].hasLeft = true
        participants[member].isLeaving = false
        reconcile(after: member, at: now)
    }

    /// Makes `member` announce that `subject` has left. If `prune` is true, the subject is also removed from the member
    /// list. Does nothing if the subject is alive, because it would refute the announcement.
    mutating func forcedToLeave(_ subject: Int, by member: Int, prune: Bool, at now: Instant) {
        guard isKnown(subject),
            isGossiping(member),
            subject != member,
            !canTalk(subject, member)
        else {
            return
        }

        // The subject may have died since the last round.
        if needsRound {
            reconcile(at: now)
        }

        for observer in watchers(of: subject, in: circle(of: member)) where canTalk(observer, member) {
            switch status(of: subject, seenBy: observer) {
            case .none:
                continue
            case .failed, .left:
                let status = prune ? Member.Status.none : .left
                let due = now + (prune ? GossipDelay.prune : .forceLeave).draw(&random)
                schedule(status, of: subject, seenBy: observer, at: due, because: .word, now: now)
            case .alive, .leaving:
                markLeaving(subject, seenBy: observer, at: now)
            }
        }
    }

    /// Makes a dead member count as left instead of failed, once its observer notices.
    private mutating func markLeaving(_ subject: Int, seenBy observer: Int, at now: Instant) {
        guard let view = participants[observer].views[subject],
            view.step != nil,
            view.status == .alive
        else {
            return
        }

        participants[observer].views[subject]?.status = .leaving
        participants[observer].views[subject]?.step?.status = .left
        tell(.leaving, of: subject, to: observer)
    }
}

// MARK: Joining

extension GossipPool {
    mutating func meet(_ member: Int, _ contact: Int, at now: Instant) {
        guard isGossiping(member), isGossiping(contact), !silence.contains(member, contact) else {
            participants[member].hasLostJoin = true
            return reconcile(after: member, at: now)
        }

        if participants[member].circle != participants[contact].circle {
            if welcome(member, by: contact, at: now) {
                return
            }
            mergeCircles(of: member, and: contact, at: now)
        }

        for one in [contact, member] where !participants[one].knowsCircle {
            enter(one, at: now)
        }

        reconcile(after: member, at: now)
    }

    /// A fast path that adds a standalone member to a fully connected group. There is nothing to reconcile, so a large
    /// pool forms quickly. Returns false if the fast path does not apply.
    private mutating func welcome(_ member: Int, by contact: Int, at now: Instant) -> Bool {
        let circle = circle(of: contact)
        guard self.circle(of: member).members.count == 1,
            participants[member].views.isEmpty,
            circle.isWhole,
            participants[contact].knowsCircle,
            silence.pairs.isEmpty
        else {
            return false
        }

        participants[member].component = participants[contact].component
        introduce(self.circle(of: member), circle, at: now)
        join(member, contact)
        return true
    }

    private mutating func mergeCircles(of member: Int, and contact: Int, at now: Instant) {
        let joining = circle(of: member)
        let joined = circle(of: contact)
        join(member, contact)
        formComponents()
        introduce(joining, joined, at: now)
    }

    private mutating func join(_ member: Int, _ contact: Int) {
        guard let old = participants[member].circle,
            let new = participants[contact].circle,
            let joining = circles.removeValue(forKey: old)
        else {
            return
        }

        for one in joining.members {
            participants[one].circle = new
        }

        circles[new]?.merge(joining)
    }

    private mutating func introduce(_ joining: Circle, _ joined: Circle, at now: Instant) {
        for (some, others) in [(joining, joined), (joined, joining)] {
            // Aggregated clients are only introduced to tracked members.
            let observers = others.followed.isEmpty ? some.followed : some.members
            for observer in observers where participants[observer].knowsCircle {
                for subject in watchers(of: observer, in: others) {
                    introduce(subject, to: observer, at: now)
                }
            }
        }
    }

    /// Makes a restarted member rejoin its group. It only learns of members that are alive.
    mutating func enter(_ member: Int, at now: Instant) {
        guard isGossiping(member), !participants[member].knowsCircle else { return }

        if let entry = participants[member].entry {
            queue.cancel(entry)
        }

        participants[member].entry = nil
        participants[member].knowsCircle = true
        formComponents(after: member)

        for other in watchers(of: member, in: circle(of: member)) where other != member {
            introduce(other, to: member, at: now)
            greet(member, by: other, at: now)
        }

        reconcile(after: member, at: now)
    }

    /// Makes an observer see a member as alive again after it had considered the member dead.
    private mutating func greet(_ member: Int, by observer: Int, at now: Instant) {
        guard canTalk(observer, member), participants[observer].views[member] != nil else { return }
        let due = now + random.duration(upTo: .milliseconds(50))
        schedule(.alive, of: member, seenBy: observer, at: due, because: .contact, now: now)
    }

    /// Notifies an observer of a new member. Gossip only mentions members that are alive.
    private mutating func introduce(_ subject: Int, to observer: Int, at now: Instant) {
        if canTalk(observer, subject) {
            tell(.alive, of: subject, to: observer)
        } else {
            participants[observer].views[subject] = View(status: .none, since: now)
        }
    }
}

// MARK: New addresses

/// A member that returns with a different address is rejected while the others still consider the old address alive,
/// and for some time after its failure (memberlist's `aliveNode`).
extension GossipPool {
    /// Starts a process that the other members reject, although it can still see them. Returns false if they accept it.
    private mutating func startRefused(_ member: Int, at now: Instant) -> Bool {
        let others = watchers(of: member, in: circle(of: member)).filter { $0 != member }
        guard let contact = random.pick(from: others.filter { isGossiping($0) }) else { return false }

        let view = participants[contact].views[member]
        var isSuspected = false
        switch view?.status ?? .alive {
        case .none, .left:
            return false
        case .failed:
            if let view, now - view.since >= timings.reclaimTime {
                return false
            }
            isSuspected = true
        case .alive, .leaving:
            if case .suspicion(let begin, _)? = view?.step?.cause {
                isSuspected = begin <= now
            }
        }

        participants[member].condition = .running
        participants[member].isRefused = true
        participants[member].isLeaving = false
        participants[member].hasLeft = false
        participants[member].knowsCircle = true

        for other in others {
            if isGossiping(other) {
                tell(.alive, of: other, to: member)
            } else {
                participants[member].views[other] = View(status: .none, since: now)
            }
        }

        // If two live members have the same name, the others vote. The new member loses, and its gossip shuts down
        // permanently (serf's `resolveNodeConflict`).
        if isSuspected {
            scheduleClaim(of: member, at: now)
        }

        return true
    }

    /// Returns true if an observer would accept a new address for a member's name.
    func acceptsNewAddress(of member: Int, seenBy observer: Int, at now: Instant) -> Bool {
        switch status(of: member, seenBy: observer) {
        case .none, .left:
            participants[observer].knowsCircle
        case .failed:
            participants[observer].views[member].map { now - $0.since >= timings.reclaimTime } ?? false
        case .alive, .leaving:
            false
        }
    }

    /// Announces a member that the others have ignored so far.
    mutating func accept(_ member: Int, at now: Instant) {
        guard isKnown(member) else { return }

        formComponents()
        for observer in circle(of: member).members where observer != member && canTalk(observer, member) {
            if status(of: member, seenBy: observer) == .alive {
                tell(.alive, of: member, to: observer)
            } else {
                set(.alive, of: member, seenBy: observer, at: now)
            }
        }

        reconcile(at: now)
    }

    /// Schedules the member's next push/pull exchange. These happen at regular intervals, with a random initial offset.
    private mutating func scheduleClaim(of member: Int, at now: Instant) {
        let interval = GossipTimings.exchangeInterval(members: circle(of: member).members.count)
        let due = now + interval + random.duration(upTo: interval)
        participants[member].entry = queue.schedule(at: due, .claim(member))
    }

    mutating func claim(_ member: Int, at now: Instant) {
        guard participants[member].condition == .running else {
            return scheduleClaim(of: member, at: now)
        }

        participants[member].entry = nil
        participants[member].isRefused = false
        formComponents(after: member)

        for other in watchers(of: member, in: circle(of: member)) where other != member {
            greet(member, by: other, at: now)
        }

        reconcile(after: member, at: now)
    }
}
