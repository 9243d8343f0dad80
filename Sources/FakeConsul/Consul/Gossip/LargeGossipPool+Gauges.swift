// SPDX-License-Identifier: MIT

/// Like the `GossipLog`, the gauges have no effect on a run.
extension LargeGossipPool {
    func gauges(of member: Int, at now: Instant) -> GossipGauges {
        guard isKnown(member) else { return GossipGauges() }

        sampleStates(upTo: now)
        var gauges = participants[member].gauges
        gauges.states = gauges.states ?? firstStates(seenBy: member, at: now)
        gauges.memberTime = UInt64(knownCount(by: member))
        return gauges
    }

    // MARK: Member states

    /// Resets the gauges of a member that has just started, or is no longer aggregated.
    func startGauges(of member: Int, at now: Instant) {
        participants[member].gauges = GossipGauges()
        participants[member].probeEnd = Instant(nanoseconds: .min)
        guard !participants[member].isAggregated, var log = log.take() else { return }

        if log.exchanging.insert(member).inserted {
            let delay = log.exchangeRandom.duration(upTo: interval(of: .pushPull, at: member))
            log.exchanges.schedule(at: now + delay, member)
        }
        self.log = log
    }

    /// Plays the push/pull exchanges since the last call. They have no timers, so call it before the pool changes.
    func sampleStates(upTo now: Instant) {
        guard let next = log?.exchanges.next, next <= now, var log = log.take() else { return }

        while let (time, member) = log.exchanges.popNext(upTo: now) {
            if isGossiping(member) {
                exchangeStates(by: member, at: time, using: &log.exchangeRandom)
            }

            // After a long time without changes, only the last few exchanges matter.
            let interval = interval(of: .pushPull, at: member)
            let rounds = max(1, Int((now - time).nanoseconds / interval.nanoseconds) - 2)
            log.exchanges.schedule(at: time + interval * rounds, member)
        }
        self.log = log
    }

    private func exchangeStates(by member: Int, at now: Instant, using random: inout SeededRandom) {
        if participants[member].gauges.states == nil {
            participants[member].gauges.states = firstStates(seenBy: member, at: now)
        }

        guard let peer = drawUnsuspectedPeer(of: member, at: now, using: &random),
            failure(from: member, to: peer) == nil
        else {
            return
        }

        recordStates(seenBy: member, at: now)
        recordStates(seenBy: peer, at: now)
    }

    private func recordStates(seenBy member: Int, at now: Instant) {
        if isGossiping(member), participants[member].hasJoinedGroup, !participants[member].isAggregated {
            participants[member].gauges.states = states(seenBy: member, at: now)
        }
    }

    /// Returns the states that stand in for those of a member's join; nil if it has met no other member.
    private func firstStates(seenBy member: Int, at now: Instant) -> GossipGauges.States? {
        knownCount(by: member) > 1 ? states(seenBy: member, at: now) : nil
    }

    private func states(seenBy member: Int, at now: Instant) -> GossipGauges.States {
        // Members are forgotten at the end of a pass through the list, which on average is half a pass away.
        let pass = timings.probeInterval * max(1, memberCounts(by: member, at: now).probed)
        var states = GossipGauges.States(time: now, alive: knownCount(by: member))
        for (subject, view) in participants[member].views where !ignores(subject, member) {
            if view.status == .failed || view.status == .left {
                states.alive -= 1
            } else if let start = suspicionStart(of: subject, by: member), start <= now {
                states.alive -= 1
                states.suspect += 1
            }

            guard let departure = view.departure, now - departure.time <= timings.gossipToTheDead + pass / 2 else {
                continue
            }
            if departure.isGraceful {
                states.left += 1
            } else {
                states.dead += 1
            }
        }
        return states
    }

    // MARK: Health score

    /// Applies the outcome of a probe to a member's health score. If the probe fails, the score rises by one for each
    /// helper that doesn't respond either (memberlist's `probeNode`).
    func scoreProbe(of subject: Int, by member: Int, at now: Instant, in log: inout GossipLog) {
        guard participants[member].probeEnd <= now else { return }

        let score = participants[member].gauges.healthScore
        if score > 0 {
            log.metrics.append(.metric(.degradedProbe, member: member))
        }
        guard suspicionStart(of: subject, by: member) != nil else {
            return participants[member].gauges.setHealthScore(score - 1, at: now)
        }

        let limit = interval(of: .probe, at: member) * (score + 1)
        let helpers = (0..<GossipTimings.indirectChecks).compactMap { _ in
            drawUnsuspectedPeer(of: member, at: now, using: &log.random)
        }
        // A helper sends its nack after its own timeout. If that is just when the probe ends, the two race.
        let margin = limit - timings.probeTimeout * 2
        let missed = helpers.count { helper in
            !canCommunicate(member, helper) || margin < .zero || margin == .zero && log.random.below(2) == 0
        }
        participants[member].probeEnd = now + limit
        log.queue.schedule(at: now + limit, .healthScore(score + (helpers.isEmpty ? 1 : missed), member: member))
    }
}
