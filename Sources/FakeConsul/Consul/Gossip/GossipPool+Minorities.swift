// SPDX-License-Identifier: MIT

/// Members that cannot reach most of their pool probe more and more slowly (Lifeguard; memberlist's `awareness.go`).
/// So they detect failures late, and still suspect healthy members for a while after the links have healed.
extension GossipPool {
    struct PlannedProbe: Sendable {
        let subject: Int
        let end: Instant
        /// The health score after the probe, if that is planned too.
        var score: Int?
    }

    /// The failed probes of an unreachable member.
    struct Detection {
        /// The observers whose probes fail, and the time until each one's first failure. The times are sorted.
        var observers: [Int] = []
        var failures: [Duration] = []
        /// The time until the suspicion expires.
        var end = Duration.zero
    }

    private struct Prober {
        let member: Int
        var time: Duration
        /// The members that are still to be probed in this pass through the member list.
        var remaining: [Int]
        var score = 0
    }

    /// Plans the observers' probes until they have detected all unreachable members, and returns the results by
    /// subject. Returns no results unless most probes fail, because each successful probe lowers the health score.
    mutating func planSlowProbes(by observers: [Int], known: Int, at now: Instant) -> [Int: Detection] {
        let first = observers[0]
        guard isSmallGroup(of: first) else { return [:] }

        let members = group(of: first).members.filter { isProbed($0, by: first) }
        let missing = members.count { !canCommunicate($0, first) }
        guard missing > 1, missing * 2 > members.count - 1 else { return [:] }

        var probers: [Prober] = []
        for member in observers {
            var order = members.filter { $0 != member }
            random.shuffle(&order)
            order.removeLast(Int(random.below(UInt64(order.count))))
            probers.append(Prober(member: member, time: random.duration(upTo: timings.probeInterval), remaining: order))
            participants[member].plannedProbes = []
        }

        var detections: [Int: Detection] = [:]
        for _ in 0..<Self.maxPlannedProbes {
            guard let next = probers.indices.min(by: { probers[$0].time < probers[$1].time }) else { break }
            let (member, start) = (probers[next].member, probers[next].time)
            if detections.count == missing, detections.values.allSatisfy({ $0.end <= start }) {
                break
            }

            guard let subject = probers[next].remaining.popLast() else {
                probers[next].remaining = members.filter { $0 != member }
                random.shuffle(&probers[next].remaining)
                continue
            }

            if canCommunicate(subject, member) {
                probers[next].time += timings.probeInterval
                probers[next].score = max(0, probers[next].score - 1)
            } else if let detection = detections[subject], detection.end <= start {
                continue
            } else {
                var relays = members.filter {
                    $0 != member && $0 != subject && detections[$0].map { $0.failures[0] > start } != false
                }
                random.shuffle(&relays)
                let silent = relays.prefix(GossipTimings.indirectChecks).count { !canCommunicate($0, member) }
                probers[next].time += timings.probeInterval * (probers[next].score + 1)
                probers[next].score = GossipTimings.healthScore(probers[next].score + (relays.isEmpty ? 1 : silent))
                addFailure(of: member, after: probers[next].time, to: &detections[subject, default: Detection()], known)
            }

            participants[member].plannedProbes.append(
                PlannedProbe(subject: subject, end: now + probers[next].time, score: probers[next].score)
            )
        }

        return detections
    }

    /// Only an extreme `suspicion_mult` needs more probes than this.
    private static let maxPlannedProbes = 4_096

    private func addFailure(of observer: Int, after time: Duration, to detection: inout Detection, _ known: Int) {
        guard !detection.observers.contains(observer) else { return }
        detection.observers.append(observer)
        detection.failures = (detection.failures + [time]).sorted()
        detection.end = detection.failures[0] + timings.suspicion(probes: detection.failures, known: known)
    }

    // MARK: Healing

    /// Decides what becomes of the suspicions between members that have just regained contact. A suspect only learns of
    /// an old suspicion with the next probe. If the suspicion expires first, the verdict spreads to the whole pool.
    mutating func resolveSuspicions(among members: [Int], at now: Instant) {
        guard isSmallGroup(of: members[0]) else { return }

        let members = members.filter { participants[$0].hasJoinedGroup && !participants[$0].isLeaving }
        let observers = members.filter { !participants[$0].views.isEmpty }
        var reconnected: [Int] = []
        for subject in members {
            let holders = observers.filter { suspicionStart(of: subject, by: $0) != nil }
            reconnected += holders.filter { !reconnected.contains($0) }
            guard let holder = holders.first, let expiry = expiry(of: subject, heldBy: holders, at: now) else {
                continue
            }

            let probedAt = holders.map { nextProbe(of: subject, by: $0, at: now) }.min() ?? now
            guard expiry < probedAt else {
                log?.add(.refutedSuspicion, about: holder, by: subject, at: probedAt)
                continue
            }

            let heardAt = expiry + random.duration(upTo: timings.gossipSpread)
            let confirmations = min(holders.count - 1, timings.expectedConfirmations(known: members.count))
            log?.add(.markedFailed(confirmations: confirmations), about: subject, by: holder, at: expiry)
            log?.add(.refutedVerdict, about: holder, by: subject, at: heardAt)

            for observer in members where observer != subject && status(of: subject, seenBy: observer) == .alive {
                let due = observer == holder ? expiry : expiry + random.duration(upTo: timings.gossipSpread)
                let refutedAt = heardAt + random.duration(upTo: timings.gossipSpread)
                if due < refutedAt {
                    schedule(
                        .failed,
                        of: subject,
                        seenBy: observer,
                        at: due,
                        because: .wrongVerdict(until: refutedAt),
                        now: now
                    )
                }
            }
        }

        for member in reconnected where !participants[member].plannedProbes.isEmpty {
            participants[member].plannedProbes = []
            // The member is no longer slow to detect those that remain unreachable.
            for subject in participants[member].views.keys.sorted() {
                if let start = suspicionStart(of: subject, by: member), start > now {
                    cancelTransition(of: member, about: subject)
                }
            }
        }
    }

    /// Returns the time at which a suspicion expires without further confirmations, or nil if it has not begun.
    private func expiry(of subject: Int, heldBy holders: [Int], at now: Instant) -> Instant? {
        guard let begin = suspicionStart(of: subject, by: holders[0]), begin <= now,
            let due = holders.compactMap({ participants[$0].views[subject]?.transition?.due }).min()
        else {
            return nil
        }

        let failures = holders.compactMap { holder in
            participants[holder].plannedProbes.first { $0.subject == subject && $0.end >= begin && $0.end <= now }
        }
        guard !failures.isEmpty else { return due }

        let known = memberCounts(by: holders[0], at: now).known
        return max(due, begin + timings.suspicion(probes: failures.map { $0.end - begin }.sorted(), known: known))
    }

    /// Returns the time of an observer's next probe of a member, if all probes succeed once the current one has ended.
    private mutating func nextProbe(of subject: Int, by observer: Int, at now: Instant) -> Instant {
        let planned = participants[observer].plannedProbes.filter { $0.end > now }
        let start = planned.first?.end ?? now
        if let position = planned.dropFirst().firstIndex(where: { $0.subject == subject }) {
            return start + timings.probeInterval * (position - 1)
        }

        let cycle = timings.probeInterval * max(1, memberCounts(by: observer, at: now).probed)
        return start + timings.probeInterval * max(0, planned.count - 1) + random.duration(upTo: cycle)
    }
}
