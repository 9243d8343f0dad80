// SPDX-License-Identifier: MIT

/// SWIM's failure detector, with Lifeguard's health score and memberlist's fallback to TCP (`probeNode`).
extension SerfNode {
    struct Probe: Sendable {
        let target: MemberAddress
        let incarnation: Int
        let sequence: Int
        let start: Instant
        let deadline: Instant
        /// The number of members that were asked for help; nil while the node waits for the direct response.
        var relayCount: Int?
        var nackCount = 0
        var hasAckOverTCP = false
    }

    /// The members that the node probes.
    var probeTargets: [MemberAddress] {
        view.order.compactMap { member in
            guard member != number, let peer = view.peers[member], !peer.isGone else { return nil }
            return MemberAddress(member: member, address: peer.identity.address)
        }
    }

    mutating func continueProbing() {
        guard let probe else { return beginProbe() }

        if probe.relayCount == nil {
            askForHelp(with: probe)
        } else if probe.hasAckOverTCP {
            log(.reachedOnlyOverTCP, about: probe.target.member)
            endProbe(probe, changingScoreBy: -1)
        } else {
            // The node is probably at fault itself if its helpers don't respond either (Lifeguard, section 4.1).
            let relayCount = probe.relayCount ?? 0
            log(.suspected, about: probe.target.member)
            markSuspect(probe.target.member, incarnation: probe.incarnation, accuser: number)
            endProbe(probe, changingScoreBy: relayCount > 0 ? relayCount - probe.nackCount : 1)
        }
    }

    private mutating func beginProbe() {
        nextProbe = nextProbe.repeated(every: timings.probeInterval, until: now + .nanoseconds(1))
        guard let (member, peer) = nextProbeTarget() else { return setTimer(.probe, at: nextProbe) }

        if gauges.healthScore > 0 {
            report(.degradedProbe)
        }

        let new = Probe(
            target: MemberAddress(member: member, address: peer.identity.address),
            incarnation: peer.incarnation,
            sequence: nextSequence(),
            start: now,
            deadline: now + timings.probeInterval * (gauges.healthScore + 1)
        )
        probe = new
        setTimer(.probe, at: min(now + timings.probeTimeout, new.deadline))

        let ping = Datagram.Message.ping(sequence: new.sequence)
        guard peer.state == .suspect else { return send(ping, to: new.target) }

        // A suspect is told at once, so that it can refute in time (Lifeguard, section 4.3).
        let suspicion = News.suspect(member, incarnation: peer.incarnation, accuser: number)
        transmit(Datagram(message: ping, news: [suspicion]), to: new.target)
    }

    /// Returns the next member of a round robin through the list, which is shuffled after each pass.
    private mutating func nextProbeTarget() -> (member: Int, peer: SerfView.Peer)? {
        var steps = 0
        while steps < view.order.count {
            steps += 1
            guard probeIndex < view.order.count else {
                beginPass()
                continue
            }

            let member = view.order[probeIndex]
            probeIndex += 1
            if member != number, let peer = view.peers[member], !peer.isGone {
                return (member, peer)
            }
        }
        return nil
    }

    mutating func beginPass() {
        forgetPeers(goneBefore: now - timings.gossipToTheDead)
        random.shuffle(&view.order)
        probeIndex = 0
    }

    mutating func forgetPeers(goneBefore time: Instant) {
        let forgotten = view.order.filter { member in
            member != number && view.peers[member].map { $0.isGone && $0.since < time } == true
        }
        for member in forgotten {
            view.peers[member] = nil
            view.order.removeAll { $0 == member }
        }
    }

    private mutating func askForHelp(with probe: Probe) {
        let helpers = pick(GossipTimings.indirectChecks) { member, peer in
            member != probe.target.member && peer.state == .alive
        }
        for helper in helpers {
            send(.indirectPing(sequence: probe.sequence, target: probe.target), to: helper)
        }

        self.probe?.relayCount = helpers.count
        if now < probe.deadline {
            connect(to: probe.target, for: .ping(sequence: probe.sequence), until: probe.deadline)
        }
        setTimer(.probe, at: max(now, probe.deadline))
    }

    private mutating func endProbe(_ probe: Probe, changingScoreBy change: Int) {
        self.probe = nil
        gauges.setHealthScore(gauges.healthScore + change, at: now)
        report(.probe(since: probe.start, isDirect: probe.relayCount == nil))
        reportTraffic()

        // Go's ticker keeps one tick, so the next probe follows a long one at once.
        setTimer(.probe, at: max(now, nextProbe))
    }

    mutating func receiveAck(_ sequence: Int) {
        if let probe, probe.sequence == sequence {
            endProbe(probe, changingScoreBy: -1)
        } else if let relay = relays.removeValue(forKey: sequence) {
            cancelTimer(.relay(sequence: sequence))
            send(.ack(sequence: relay.sequence), to: relay.requester)
        }
    }

    mutating func receiveNack(_ sequence: Int) {
        if probe?.sequence == sequence {
            probe?.nackCount += 1
        }
    }

    // MARK: Probes for others

    mutating func relayPing(to target: MemberAddress, for requester: MemberAddress, sequence: Int) {
        let own = nextSequence()
        relays[own] = (requester, sequence)
        setTimer(.relay(sequence: own), at: now + timings.probeTimeout)
        send(.ping(sequence: own), to: target)
    }

    mutating func relayTimedOut(_ sequence: Int) {
        guard let relay = relays.removeValue(forKey: sequence) else { return }
        send(.nack(sequence: relay.sequence), to: relay.requester)
    }
}
