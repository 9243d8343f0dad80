// SPDX-License-Identifier: MIT

/// Memberlist's rules for news about a member (SWIM, section 4.2; `aliveNode`, `suspectNode` and `deadNode`).
extension SerfNode {
    /// Serf's vote on which of two processes with the same name may stay.
    struct Vote: Sendable {
        var isOpen = false
        /// The responses for this node, minus those against it.
        var margin = 0
    }

    mutating func markAlive(_ member: Int, incarnation: Int, identity: MemberIdentity) {
        guard member != number else { return hearOfItself(incarnation: incarnation, identity: identity) }
        guard !ignored.contains(member) else { return }

        var peer = view.peers[member] ?? addPeer(member, identity)
        if peer.identity.address != identity.address {
            guard acceptsNewAddress(of: member) else { return }
        } else {
            guard incarnation > peer.incarnation else { return }
        }

        let before = peer
        peer.identity = identity
        peer.incarnation = incarnation
        peer.state = .alive
        peer.since = now
        endSuspicion(of: member)
        accept(peer, of: member, from: .alive(member, incarnation: incarnation, identity), as: .alive)

        if before.isGone {
            memberJoined(member, identity)
        } else if before.identity != identity {
            memberUpdated(member, identity)
        }
    }

    /// Returns true unless the node believes that a member's name is still in use at the address that it knows.
    func acceptsNewAddress(of member: Int) -> Bool {
        guard let peer = view.peers[member] else { return true }
        return peer.state == .left || peer.state == .dead && now - peer.since > GossipTimings.reclaimTime
    }

    /// Gives a new member a random place in the order of probes.
    private mutating func addPeer(_ member: Int, _ identity: MemberIdentity) -> SerfView.Peer {
        let count = view.order.count
        view.order.append(member)
        view.order.swapAt(Int(random.below(UInt64(max(1, count)))), count)

        var peer = SerfView.Peer()
        peer.identity = identity
        view.peers[member] = peer
        return peer
    }

    mutating func markSuspect(_ member: Int, incarnation: Int, accuser: Int) {
        guard var peer = view.peers[member], incarnation >= peer.incarnation, !peer.isGone else { return }
        guard member != number else {
            log(.refutedSuspicion, about: accuser)
            return refute(incarnation)
        }

        let news = News.suspect(member, incarnation: incarnation, accuser: accuser)
        if let suspicion = view.suspicions[member] {
            let expected = timings.expectedConfirmations(members: suspicion.poolSize)
            guard suspicion.accusers.count <= expected, !suspicion.accusers.contains(accuser) else { return }
            broadcasts.add(news, replacing: member)
        } else {
            peer.incarnation = incarnation
            peer.state = .suspect
            peer.since = now
            accept(peer, of: member, from: news, as: .suspect)
            view.suspicions[member] = SerfView.Suspicion()
            view.suspicions[member]?.poolSize = view.order.count
        }

        view.suspicions[member]?.accusers.append(accuser)
        scheduleExpiry(of: member)
    }

    mutating func scheduleExpiry(of member: Int) {
        guard let suspicion = view.suspicions[member], let peer = view.peers[member] else { return }

        let confirmations = max(0, suspicion.accusers.count - 1)
        let timeout = timings.suspicionTimeout(members: suspicion.poolSize, confirmations: confirmations)
        setTimer(.suspicion(member: member), at: max(now, peer.since + timeout))
    }

    mutating func suspicionExpired(of member: Int) {
        guard let suspicion = view.suspicions[member], let peer = view.peers[member] else { return }

        let confirmations = suspicion.accusers.count - 1
        if confirmations < timings.expectedConfirmations(members: suspicion.poolSize) {
            report(.degradedTimeout)
        }
        log(.markedFailed(confirmations: confirmations), about: member)
        markDead(member, incarnation: peer.incarnation, accuser: number)
    }

    private mutating func endSuspicion(of member: Int) {
        if view.suspicions.removeValue(forKey: member) != nil {
            cancelTimer(.suspicion(member: member))
        }
    }

    /// - Parameter wait: a wait that ends when the news has been sent often enough.
    mutating func markDead(_ member: Int, incarnation: Int, accuser: Int, ending wait: Wait? = nil) {
        guard var peer = view.peers[member], incarnation >= peer.incarnation, !peer.isGone else { return }
        guard member != number || hasLeft else {
            log(.refutedVerdict, about: accuser)
            return refute(incarnation)
        }

        peer.incarnation = incarnation
        peer.state = accuser == member ? .left : .dead
        peer.since = now
        endSuspicion(of: member)
        accept(peer, of: member, from: .dead(member, incarnation: incarnation, accuser: accuser), as: .dead, wait)
        memberWent(member)
    }

    /// Stores a member's new record, and passes the news on.
    private mutating func accept(
        _ peer: SerfView.Peer,
        of member: Int,
        from news: News,
        as metric: GossipMetric,
        _ wait: Wait? = nil
    ) {
        view.peers[member] = peer
        revision += 1
        broadcasts.add(news, replacing: member, ending: wait)
        report(metric)
    }

    /// Sets the members whose news the node rejects, and forgets them without an event.
    mutating func ignore(_ members: Set<Int>) {
        ignored = members
        for member in members.sorted() where member != number {
            endSuspicion(of: member)
            view.peers[member] = nil
            view.members[member] = nil
            view.order.removeAll { $0 == member }
        }
        scheduleReaping()
    }

    // MARK: News about the node itself

    /// Handles an announcement that may come from an earlier process with the node's name.
    private mutating func hearOfItself(incarnation: Int, identity: MemberIdentity) {
        guard !hasLeft, let own = view.peers[number]?.incarnation else { return }

        if identity.address != self.identity.address {
            if resolvesConflicts, vote == nil {
                vote = Vote()
                revision += 1
                setTimer(.conflict, at: now)
            }
        } else if incarnation > own || incarnation == own && identity != self.identity {
            refute(incarnation)
        }
    }

    private mutating func refute(_ accused: Int) {
        view.peers[number]?.incarnation = accused + 1
        revision += 1
        gauges.setHealthScore(gauges.healthScore + 1, at: now)
        broadcasts.add(.alive(number, incarnation: accused + 1, identity), replacing: number)
    }

    /// Asks the others at which address they know the node's name, and shuts down unless most of them name its own
    /// (serf's `resolveNodeConflict`).
    mutating func continueVote() {
        guard vote?.isOpen == true else {
            vote?.isOpen = true
            for target in probeTargets {
                send(.conflictQuery, to: target)
            }
            return setTimer(.conflict, at: now + timings.queryTimeout(members: view.order.count))
        }

        if let margin = vote?.margin, margin <= 0 {
            shutDown()
        }
        vote = nil
    }

    /// Stops gossiping, and ends the requests that are under way.
    private mutating func shutDown() {
        isShutDown = true
        for id in connections.keys.sorted() where connections[id]?.isJoin == true {
            close(id, after: .refused)
        }
        for request in (waits + prunes.values.flatMap { $0.waits }).map({ $0.request }).sorted() {
            effects.append(.output(.completed(request: request, nil)))
        }
    }
}
