// SPDX-License-Identifier: MIT

/// The gauges that a member's memberlist sets. Like the `GossipLog`, they have no effect on a run.
struct GossipGauges: Sendable {
    /// The number of members in each of memberlist's states. Unlike serf, memberlist soon forgets a member that has
    /// failed or left, and a force-leave doesn't change its state.
    struct States: Sendable {
        let time: Instant
        var alive = 0
        var suspect = 0
        var dead = 0
        var left = 0
    }

    /// The states at the member's last push/pull exchange. A member that reaches no other keeps its old values.
    var states: States?
    var healthScore = 0
    /// Nil until the first change, which creates the gauge.
    var healthScoreChangedAt: Instant?
    /// The end of the last probe that has changed the score.
    var probeEnd = Instant(nanoseconds: .min)

    mutating func setHealthScore(_ score: Int, at now: Instant) {
        let score = GossipTimings.healthScore(max(0, score))
        if score != healthScore {
            healthScore = score
            healthScoreChangedAt = now
        }
    }
}

extension GossipPool {
    mutating func gauges(of member: Int, at now: Instant) -> GossipGauges {
        guard isKnown(member) else { return GossipGauges() }

        sampleStates(upTo: now)
        var gauges = participants[member].gauges
        gauges.states = gauges.states ?? firstStates(seenBy: member, at: now)
        return gauges
    }

    // MARK: Member states

    /// Resets the gauges of a member that has just started, or is no longer aggregated.
    mutating func startGauges(of member: Int, at now: Instant) {
        participants[member].gauges = GossipGauges()
        guard !participants[member].isAggregated, var log = log.take() else { return }

        if log.exchanging.insert(member).inserted {
            let delay = log.exchangeRandom.duration(upTo: interval(of: .pushPull, at: member))
            log.exchanges.schedule(at: now + delay, member)
        }
        self.log = log
    }

    /// Plays the push/pull exchanges since the last call. They have no timers, so call it before the pool changes.
    mutating func sampleStates(upTo now: Instant) {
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

    private mutating func exchangeStates(by member: Int, at now: Instant, using random: inout SeededRandom) {
        if participants[member].gauges.states == nil {
            participants[member].gauges.states = firstStates(seenBy: member, at: now)
        }

        guard let peer = random.pick(from: unsuspectedPeers(of: member, at: now, using: &random)),
            participants[peer].condition != .dead, !links.isBroken(member, peer)
        else {
            return
        }

        recordStates(seenBy: member, at: now)
        recordStates(seenBy: peer, at: now)
    }

    private mutating func recordStates(seenBy member: Int, at now: Instant) {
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

    /// Applies the outcome of a probe to a member's health score (memberlist's `probeNode`).
    mutating func score(_ probe: PlannedProbe, by member: Int, at now: Instant, in log: inout GossipLog) {
        if let score = probe.score ?? healthScores[member]?.score {
            participants[member].gauges.probeEnd = probe.end
            log.queue.schedule(at: probe.end, .healthScore(score, member: member))
            return
        }

        guard participants[member].gauges.probeEnd <= now else { return }

        let score = participants[member].gauges.healthScore
        guard suspicionStart(of: probe.subject, by: member) != nil else {
            return participants[member].gauges.setHealthScore(score - 1, at: now)
        }

        var relays = unsuspectedPeers(of: member, at: now, using: &log.random).filter { $0 != probe.subject }
        log.random.shuffle(&relays)

        // A relay sends its nack after its own timeout. With the default settings and a score of 0, that is too late
        // in the WAN pool, and a race in the LAN pool.
        let limit = timings.probeStep * (score + 1)
        let margin = limit - timings.probeTimeout * 2
        var missed = relays.isEmpty ? 1 : 0
        for relay in relays.prefix(GossipTimings.indirectChecks) {
            if !canCommunicate(member, relay) || margin < .zero || margin == .zero && log.random.below(2) == 0 {
                missed += 1
            }
        }

        participants[member].gauges.probeEnd = now + limit
        log.queue.schedule(at: now + limit, .healthScore(score + missed, member: member))
    }
}
