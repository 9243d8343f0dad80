// SPDX-License-Identifier: MIT

extension LargeGossipPool {
    func started(_ member: Int, as process: GossipProcess, at now: Instant) {
        if process.isObserved {
            enableLog()
        }

        ensureCapacity(for: member)
        reconnectTimeouts[member] = process.reconnectTimeout
        participants[member].startCount += 1
        participants[member].eventsBeforeStart = recentEvents.filter { $0.time > process.lastEventTime }
        eventClock = max(eventClock, process.lastEventTime + 1)
        defer {
            if process.hasNewTags {
                changedTags(of: member)
            }
        }

        let isAggregated = process.isAggregated
        if participants[member].group == nil {
            participants[member].isAggregated = isAggregated
            participants[member].group = member
            groups[member] = MemberGroup(members: [member], tracked: isAggregated ? [] : [member])
        }

        resetViews(of: member)
        startGauges(of: member, at: now)
        let isNewAddress = process.hasNewAddress || participants[member].isRejected
        participants[member].isRejected = false

        if isNewAddress, startRejected(member, resolvesConflicts: process.resolvesConflicts, at: now) {
            return
        }

        participants[member].condition = .running
        participants[member].isLeaving = false
        participants[member].hasLeft = false
        let isAlone = group(of: member).members.count == 1
        participants[member].hasJoinedGroup = isAlone

        // Nothing changes for the others if they don't know the member.
        if isAlone {
            participants[member].component = member
        } else {
            reconcile(after: member, at: now)
        }
    }

    /// Starts simulating an aggregated client individually, because its views are being read. From now on, it and the
    /// remaining aggregated clients have explicit views of each other.
    func track(_ member: Int, at now: Instant) {
        guard isKnown(member),
            participants[member].isAggregated,
            let group = participants[member].group
        else {
            return
        }

        var views: [(observer: Int, subject: Int, view: View)] = []
        for other in self.group(of: member).members where other != member && participants[other].isAggregated {
            for (observer, subject) in [(member, other), (other, member)] where participants[observer].hasJoinedGroup {
                if let view = firstView(of: subject, for: observer, at: now) {
                    views.append((observer, subject, view))
                }
            }
        }

        reconcile(after: member, at: now)
        participants[member].isAggregated = false
        groups[group]?.merge(MemberGroup(members: [], tracked: [member]))
        startGauges(of: member, at: now)

        for (observer, subject, view) in views {
            set(view.status, of: subject, seenBy: observer, at: view.since)
            guard let transition = view.transition else { continue }

            schedule(
                transition.status,
                of: subject,
                seenBy: observer,
                at: transition.due,
                because: transition.cause,
                now: view.since
            )
        }
    }

    /// Returns the initial view of an aggregated observer, or nil for alive. The view is copied from a tracked peer if
    /// there is one, so that the observer learns of a recent failure no sooner than that peer.
    private func firstView(of subject: Int, for observer: Int, at now: Instant) -> View? {
        let peer = group(of: observer).tracked.first { peer in
            isGossiping(peer) && participants[peer].hasJoinedGroup
                && (canCommunicate(peer, observer) || !isGossiping(observer))
        }
        if let peer {
            return participants[peer].views[subject]
        }

        return View(status: status(of: subject, seenBy: observer), since: now)
    }

    func join(_ member: Int, to contact: Int, ignoringOldEvents: Bool, request: Int, at now: Instant) {
        guard isGossiping(member) else { return outputs.append(.completed(request: request, .refused)) }

        let join = Join(
            member: member,
            startCount: participants[member].startCount,
            contact: contact,
            ignoresOldEvents: ignoringOldEvents,
            request: request
        )
        queue.schedule(at: now + GossipDelay.join.draw(&random), .join(join))
    }

    func setIgnored(_ members: Set<Int>, by observer: Int, at now: Instant) {
        ignoredMembers[observer] = members.isEmpty ? nil : members
    }

    func stopped(_ member: Int, at now: Instant) {
        guard isKnown(member) else { return }
        resetViews(of: member)
        participants[member].condition = .dead
        reconcile(after: member, at: now)
    }

    func froze(_ member: Int, at now: Instant) {
        guard isKnown(member), participants[member].condition == .running else { return }
        participants[member].condition = .frozen
        for subject in participants[member].views.keys.sorted() {
            cancelTransition(of: member, about: subject)
        }
        reconcile(after: member, at: now)
    }

    func resumed(_ member: Int, at now: Instant) {
        guard isKnown(member), participants[member].condition == .frozen else { return }

        participants[member].condition = .running
        if participants[member].isLeaving {
            finishLeaving(of: member, seenBy: member, at: now)
        }

        resumedMembers.insert(member)
        computeComponents(after: member)
        logRefutation(by: member, at: now)
        reconcile(after: member, at: now)
    }

    func linksChanged(_ links: GossipLinks, at now: Instant) {
        guard links != self.links else { return }
        self.links = links
        reconcile(at: now)
    }

    private func ensureCapacity(for member: Int) {
        precondition(member >= 0, "members are numbered from zero up, not \(member)")
        while participants.count <= member {
            participants.append(Participant())
        }
    }

    func resetViews(of member: Int) {
        for subject in participants[member].views.keys.sorted() {
            cancelTransition(of: member, about: subject)
            if let reaping = participants[member].views[subject]?.reaping {
                queue.cancel(reaping)
            }
        }

        for (_, event) in participants[member].pendingPrunes.sorted(by: { $0.key < $1.key }) {
            queue.cancel(event)
        }

        participants[member].pendingPrunes = [:]
        participants[member].pruned = []
        participants[member].leaveIntents = [:]
        participants[member].views = [:]
        participants[member].missedEvents = []
        if let entry = participants[member].pendingJoin {
            queue.cancel(entry)
        }

        participants[member].pendingJoin = nil
        participants[member].hasJoinedGroup = false
    }

    func leave(_ member: Int, request: Int, at now: Instant) {
        let duration = GossipDelay.left.draw(&random) + GossipTimings.leavePropagateDelay
        queue.schedule(at: now + duration, .completion(request: request, nil))
        guard isGossiping(member), !participants[member].isLeaving else { return }

        participants[member].isLeaving = true
        for observer in simulatedObservers(of: member, in: group(of: member)) where observer != member {
            guard canCommunicate(observer, member) else { continue }
            guard [.alive, .leaving].contains(status(of: member, seenBy: observer)) else { continue }
            let due = now + GossipDelay.leaving.draw(&random)
            schedule(.leaving, of: member, seenBy: observer, at: due, because: .gossip, now: now)
        }

        set(.leaving, of: member, seenBy: member, at: now)
        finishLeaving(of: member, seenBy: member, at: now)
    }

    func finishLeaving(of member: Int, seenBy observer: Int, at now: Instant) {
        let due = now + (observer == member ? GossipDelay.left : .leftAfterLeaving).draw(&random)
        schedule(.left, of: member, seenBy: observer, at: due, because: .gossip, now: now)
    }

    /// Records that a member has left. It no longer responds to probes, but this does not count as a failure.
    func hasLeft(_ member: Int, at now: Instant) {
        participants[member].hasLeft = true
        participants[member].isLeaving = false
        reconcile(after: member, at: now)
    }

    func forceLeave(_ subject: Int, by member: Int, prune: Bool, request: Int, at now: Instant) {
        let isDelayed = prune && delaysPruning(of: subject, by: member)
        let start = isDelayed ? now + GossipTimings.pruneDelay : now
        queue.schedule(at: start + GossipDelay.left.draw(&random), .completion(request: request, nil))
        if isDelayed {
            return schedulePruning(subject, by: member, isOrigin: true, at: start)
        }

        // A live subject refutes the announcement.
        guard isKnown(subject),
            isGossiping(member),
            subject != member,
            !canCommunicate(subject, member)
        else {
            return
        }

        // The subject may have died since the last round.
        if needsRound {
            reconcile(at: now)
        }

        for observer in simulatedObservers(of: subject, in: group(of: member)) where canCommunicate(observer, member) {
            switch status(of: subject, seenBy: observer) {
            case .none:
                continue
            case .failed, .left:
                let status = prune ? GossipStatus.none : .left
                let due = now + (prune ? GossipDelay.prune : .forceLeave).draw(&random)
                schedule(status, of: subject, seenBy: observer, at: due, because: .gossip, now: now)
                if prune {
                    rememberLeaveIntent(of: subject, by: observer, at: now)
                }
            case .alive, .leaving:
                markLeaving(subject, seenBy: observer, at: now)
                if prune, observer != subject {
                    schedulePruning(subject, by: observer, isOrigin: false, at: now + GossipTimings.pruneDelay)
                }
            }
        }
    }

    /// Makes a dead member count as left instead of failed, once its observer notices.
    private func markLeaving(_ subject: Int, seenBy observer: Int, at now: Instant) {
        guard let view = participants[observer].views[subject],
            view.transition != nil,
            view.status == .alive
        else {
            return
        }

        participants[observer].views[subject]?.status = .leaving
        participants[observer].views[subject]?.transition?.status = .left
        notify(.leaving, of: subject, to: observer)
    }
}

// MARK: Pruning

/// Pruning erases a member from serf's list, but not from memberlist's (serf's `handlePrune`). So a live member only
/// returns to that list after memberlist has seen it fail or leave.
extension LargeGossipPool {
    /// Returns true if an observer waits for `pruneDelay` before it erases a member.
    func delaysPruning(of subject: Int, by observer: Int) -> Bool {
        subject != observer && isProbed(subject, by: observer) && !isPruned(subject, by: observer)
    }

    func isPruned(_ subject: Int, by observer: Int) -> Bool {
        isKnown(observer) && participants[observer].pruned.contains(subject)
    }

    /// Makes an observer keep the order to leave, which a third member repeats after the subject has been erased. A
    /// subject that hears the order refutes it, even if it is frozen now (serf's `handleNodeLeaveIntent`).
    private func rememberLeaveIntent(of subject: Int, by observer: Int, at now: Instant) {
        guard participants[subject].condition == .dead,
            group(of: observer).members.contains(where: { $0 != observer && canCommunicate($0, observer) })
        else {
            return
        }
        participants[observer].leaveIntents[subject] = now + GossipTimings.intentTimeout
    }

    private func schedulePruning(_ subject: Int, by observer: Int, isOrigin: Bool, at due: Instant) {
        guard participants[observer].pendingPrunes[subject] == nil else { return }

        let event = queue.schedule(at: due, .prune(observer: observer, subject: subject, isOrigin: isOrigin))
        participants[observer].pendingPrunes[subject] = event
    }

    func finishPruning(_ subject: Int, by observer: Int, isOrigin: Bool, at now: Instant) {
        participants[observer].pendingPrunes[subject] = nil
        guard isGossiping(observer) else { return }

        rememberLeaveIntent(of: subject, by: observer, at: now)
        if isProbed(subject, by: observer) {
            notify(.none, of: subject, to: observer)
            participants[observer].pruned.insert(subject)
        } else {
            set(.none, of: subject, seenBy: observer, at: now)
            if canCommunicate(observer, subject) {
                reconcile(after: subject, at: now)
            }
        }

        guard isOrigin else { return }

        for other in simulatedObservers(of: subject, in: group(of: observer))
        where other != observer && other != subject && canCommunicate(other, observer) {
            let wait = delaysPruning(of: subject, by: other) ? GossipTimings.pruneDelay : .zero
            let due = now + GossipDelay.prune.draw(&random) + wait
            schedulePruning(subject, by: other, isOrigin: false, at: due)
        }
    }
}

// MARK: Joining

extension LargeGossipPool {
    func complete(_ join: Join, at now: Instant) {
        guard participants[join.member].startCount == join.startCount else { return }

        if let failure = failure(from: join.member, to: join.contact) {
            let wait = failure == .refused ? .zero : timings.tcpTimeout
            queue.schedule(at: now + wait, .completion(request: join.request, failure))
            return
        }

        connect(join.member, to: join.contact, at: now)
        if !join.ignoresOldEvents {
            replayEvents(at: join.member)
        }
        outputs.append(.completed(request: join.request, nil))
    }

    /// Returns the reason why one member can't exchange its state with another; nil if it can.
    func failure(from member: Int, to peer: Int) -> ConnectionFailure? {
        if links.path(from: member, to: peer).rejects {
            .refused
        } else if !links.connects(member, peer) {
            .dialTimedOut
        } else if isGossiping(member), isGossiping(peer) {
            nil
        } else {
            isKnown(peer) && participants[peer].condition == .frozen ? .readTimedOut : .refused
        }
    }

    private func connect(_ member: Int, to contact: Int, at now: Instant) {
        if participants[member].group != participants[contact].group {
            if addToConnectedGroup(member, by: contact, at: now) {
                return
            }
            mergeGroups(of: member, and: contact, at: now)
        }

        // Members that restart during a partition forget the other side. Only a join connects the two sides again.
        let pairs = [(member, contact), (contact, member)]
        if pairs.allSatisfy({ participants[$0].views[$1]?.status == GossipStatus.none }) {
            for (observer, subject) in pairs {
                set(.alive, of: subject, seenBy: observer, at: now)
            }
        }

        for one in [contact, member] where !participants[one].hasJoinedGroup {
            rejoin(one, at: now)
        }

        reconcile(after: member, at: now)
    }

    /// A fast path that adds a standalone member to a fully connected group. There is nothing to reconcile, so a large
    /// pool forms quickly. Returns false if the fast path does not apply.
    private func addToConnectedGroup(_ member: Int, by contact: Int, at now: Instant) -> Bool {
        let group = group(of: contact)
        guard self.group(of: member).members.count == 1,
            participants[member].views.isEmpty,
            group.isConnected,
            participants[contact].hasJoinedGroup,
            !links.hasCuts
        else {
            return false
        }

        participants[member].component = participants[contact].component
        introduce(self.group(of: member), group, at: now)
        moveGroup(of: member, to: contact)
        return true
    }

    private func mergeGroups(of member: Int, and contact: Int, at now: Instant) {
        let joining = group(of: member)
        let joined = group(of: contact)
        moveGroup(of: member, to: contact)
        computeComponents()
        introduce(joining, joined, at: now)
    }

    private func moveGroup(of member: Int, to contact: Int) {
        guard let old = participants[member].group,
            let new = participants[contact].group,
            let joining = groups.removeValue(forKey: old)
        else {
            return
        }

        for one in joining.members {
            participants[one].group = new
        }

        groups[new]?.merge(joining)
    }

    private func introduce(_ joining: MemberGroup, _ joined: MemberGroup, at now: Instant) {
        for (some, others) in [(joining, joined), (joined, joining)] {
            // Aggregated clients are only introduced to tracked members.
            let observers = others.tracked.isEmpty ? some.tracked : some.members
            for observer in observers where participants[observer].hasJoinedGroup {
                for subject in shuffled(simulatedObservers(of: observer, in: others)) {
                    introduce(subject, to: observer, at: now)
                }
            }
        }
    }

    /// Returns members in the order in which a newcomer learns of them, which is that of its contact's probes.
    private func shuffled(_ members: [Int]) -> [Int] {
        var members = members
        random.shuffle(&members)
        return members
    }

    /// Makes a restarted member rejoin its group. It only learns of members that are alive.
    func rejoin(_ member: Int, at now: Instant) {
        guard isGossiping(member), !participants[member].hasJoinedGroup else { return }

        if let entry = participants[member].pendingJoin {
            queue.cancel(entry)
        }

        participants[member].pendingJoin = nil
        participants[member].hasJoinedGroup = true
        computeComponents(after: member)
        logRefutation(by: member, at: now)

        for other in shuffled(simulatedObservers(of: member, in: group(of: member))) where other != member {
            introduce(other, to: member, at: now)
            scheduleAlive(member, by: other, at: now)
        }

        reconcile(after: member, at: now)
    }

    /// Makes an observer see a member as alive again after it had considered the member dead.
    private func scheduleAlive(_ member: Int, by observer: Int, at now: Instant) {
        guard canCommunicate(observer, member), participants[observer].views[member] != nil else { return }
        let due = now + random.duration(upTo: .milliseconds(50))
        schedule(.alive, of: member, seenBy: observer, at: due, because: .contact, now: now)
    }

    /// Notifies an observer of a new member. Gossip only mentions members that are alive.
    private func introduce(_ subject: Int, to observer: Int, at now: Instant) {
        if canCommunicate(observer, subject) {
            notify(.alive, of: subject, to: observer)
        } else {
            participants[observer].views[subject] = View(status: .none, since: now)
        }
    }
}

// MARK: New addresses

/// A member that returns with a different address is rejected while the others still consider the old address alive,
/// and for some time after its failure (memberlist's `aliveNode`).
extension LargeGossipPool {
    /// Starts a process that the other members reject, although it can still see them. Returns false if they accept it.
    private func startRejected(_ member: Int, resolvesConflicts: Bool, at now: Instant) -> Bool {
        let others = simulatedObservers(of: member, in: group(of: member)).filter { $0 != member }
        let contacts = others.filter { isGossiping($0) && participants[$0].hasJoinedGroup }
        guard let contact = random.pick(from: contacts) else { return false }

        let view = participants[contact].views[member]
        var isSuspected = false
        switch view?.status ?? .alive {
        case .none, .left, .failed:
            guard reservesAddress(of: member, seenBy: contact, at: now) else { return false }
            isSuspected = true
        case .alive, .leaving:
            if case .suspicion(let begin, _)? = view?.transition?.cause {
                isSuspected = begin <= now
            }
        }

        participants[member].condition = .running
        participants[member].isRejected = true
        participants[member].isLeaving = false
        participants[member].hasLeft = false
        participants[member].hasJoinedGroup = true

        for other in others {
            // The member's intent to join arrives long before its address is accepted.
            participants[other].leaveIntents[member] = nil
            if isGossiping(other) {
                notify(.alive, of: other, to: member)
            } else {
                participants[member].views[other] = View(status: .none, since: now)
            }
        }

        // If two live members have the same name, the others vote. The new member loses, and its gossip shuts down
        // permanently (serf's `resolveNodeConflict`).
        if isSuspected || !resolvesConflicts {
            scheduleAddressAnnouncement(of: member, at: now)
        }

        return true
    }

    func rejects(_ member: Int) -> Bool {
        isKnown(member) && participants[member].isRejected
    }

    /// Returns true if memberlist has recently seen a member fail. A `force-leave` only changes serf's list, so it
    /// doesn't free the name.
    private func reservesAddress(of member: Int, seenBy observer: Int, at now: Instant) -> Bool {
        guard let view = participants[observer].views[member], let departure = view.departure else { return false }
        return (view.status == .failed || !departure.isGraceful) && now - departure.time < GossipTimings.reclaimTime
    }

    /// Schedules the member's next push/pull exchange. These happen at regular intervals, with a random initial offset.
    private func scheduleAddressAnnouncement(of member: Int, at now: Instant) {
        let interval = timings.pushPullInterval(members: group(of: member).members.count)
        let due = now + interval + random.duration(upTo: interval)
        participants[member].pendingJoin = queue.schedule(at: due, .announceAddress(member))
    }

    func announceAddress(_ member: Int, at now: Instant) {
        guard participants[member].condition == .running else {
            return scheduleAddressAnnouncement(of: member, at: now)
        }

        participants[member].pendingJoin = nil
        participants[member].isRejected = false
        computeComponents(after: member)

        for other in simulatedObservers(of: member, in: group(of: member)) where other != member {
            scheduleAlive(member, by: other, at: now)
        }

        reconcile(after: member, at: now)
    }
}
