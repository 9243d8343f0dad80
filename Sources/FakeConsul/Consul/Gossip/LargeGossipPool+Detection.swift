// SPDX-License-Identifier: MIT

extension LargeGossipPool {
    /// Returns true if two members can exchange messages, directly or through other members.
    func canCommunicate(_ a: Int, _ b: Int) -> Bool {
        isGossiping(a) && isGossiping(b) && participants[a].component == participants[b].component
    }

    /// Computes the connected components of the member graph. Two members are linked if gossip passes between them and
    /// at least one knows the other. Reachability is transitive, because members probe indirectly and relay gossip.
    func computeComponents() {
        fullScanCount += 1
        for id in groups.keys {
            guard let members = groups[id]?.members else { continue }

            var remaining: [Int] = []
            for member in members {
                if isGossiping(member) {
                    remaining.append(member)
                } else {
                    participants[member].component = -1 - member
                }
            }

            let isConnected = connect(remaining)
            groups[id]?.isConnected = isConnected
        }
    }

    /// Updates the components after a member has come back. An aggregated client takes a peer's component until the
    /// next round.
    func computeComponents(after member: Int) {
        guard participants[member].isAggregated else { return computeComponents() }
        let peer = group(of: member).members.first { other in
            other != member && isGossiping(other) && participants[other].hasJoinedGroup && areLinked(member, other)
        }
        participants[member].component = peer.map { participants[$0].component } ?? member
    }

    /// Assigns components to the members of one group. Returns true if there is only one component.
    private func connect(_ members: [Int]) -> Bool {
        // Restarted members that have not rejoined yet have no links to each other.
        var remaining = [true, false].map { knows in
            members.filter { participants[$0].hasJoinedGroup == knows }[...]
        }
        while let first = remaining.compactMap(\.first).min() {
            remaining[participants[first].hasJoinedGroup ? 0 : 1].removeFirst()
            participants[first].component = first
            var open = [first]
            var searched: Set<Int> = []

            while let member = open.popLast(), !remaining[0].isEmpty || !remaining[1].isEmpty {
                // Members of the same zone that know all others reach the same members, so one search per zone is
                // enough.
                if knowsAll(member), !searched.insert(links.zone(of: member)).inserted {
                    continue
                }

                for kind in 0..<(participants[member].hasJoinedGroup ? 2 : 1) {
                    remaining[kind].removeAll { other in
                        guard areLinked(member, other) else { return false }
                        participants[other].component = first
                        open.append(other)
                        return true
                    }
                }
            }
        }

        return members.allSatisfy { participants[$0].component == members[0] }
    }

    private func areLinked(_ a: Int, _ b: Int) -> Bool {
        links.connects(a, b) && (knows(b, a) || knows(a, b))
    }

    private func knowsAll(_ member: Int) -> Bool {
        participants[member].hasJoinedGroup && ignoredMembers.isEmpty
            && !participants[member].views.values.contains { $0.status == .none }
    }

    private func knows(_ subject: Int, _ observer: Int) -> Bool {
        participants[observer].hasJoinedGroup && participants[observer].views[subject]?.status != GossipStatus.none
            && !ignores(subject, observer)
    }

    /// Updates the views after connectivity has changed: schedules failure detection for unreachable members, and the
    /// return of members that are reachable again.
    func reconcile(at now: Instant) {
        computeComponents()
        spreadTags()

        for members in components() {
            for member in members where resumedMembers.contains(member) {
                catchUp(member, with: members, at: now)
            }
            scheduleReconnects(among: members, at: now)
            scheduleRejoins(among: members, at: now)
            detectMissing(by: members.filter { participants[$0].hasJoinedGroup }, at: now)
        }

        resumedMembers = []
        needsRound = false
        startLogRoutines(at: now)
    }

    /// Reconciles after a change to one member. Changes to aggregated clients are batched until the next round, so that
    /// thousands of them cost no more than one.
    func reconcile(after member: Int, at now: Instant) {
        guard participants[member].isAggregated else { return reconcile(at: now) }
        if !needsRound {
            queue.schedule(at: now + Self.roundInterval, .round)
        }
        needsRound = true
    }

    /// Consul's default `gossip_interval`.
    private static let roundInterval = Duration.milliseconds(200)

    func components() -> [[Int]] {
        var groups: [[Int]] = []
        var positions: [Int: Int] = [:]
        for member in participants.indices where isGossiping(member) {
            let component = participants[member].component
            if let position = positions[component] {
                groups[position].append(member)
            } else {
                positions[component] = groups.count
                groups.append([member])
            }
        }

        return groups
    }

    private func catchUp(_ member: Int, with members: [Int], at now: Instant) {
        guard participants[member].hasJoinedGroup,
            let other = members.first(where: { $0 != member && participants[$0].hasJoinedGroup })
        else {
            return
        }

        for subject in simulatedObservers(of: member, in: group(of: member))
        where subject != member && !canCommunicate(subject, member) {
            let newStatus = status(of: subject, seenBy: other)
            guard newStatus != .alive, newStatus != status(of: subject, seenBy: member) else { continue }
            let due = now + GossipDelay.resume.draw(&random)
            schedule(newStatus, of: subject, seenBy: member, at: due, because: .gossip, now: now)
        }
    }

    private typealias LostMember = (observer: Int, subject: Int, view: View)

    private func scheduleReconnects(among members: [Int], at now: Instant) {
        var lost: [LostMember] = []
        for observer in members where participants[observer].hasJoinedGroup && !participants[observer].views.isEmpty {
            for subject in participants[observer].views.keys.sorted() where subject != observer {
                guard let view = participants[observer].views[subject] else { continue }
                guard canCommunicate(observer, subject) else {
                    // The two were about to reconnect, but have lost contact again.
                    if case .contact? = view.transition?.cause {
                        cancelTransition(of: observer, about: subject)
                    }
                    continue
                }

                if case .suspicion? = view.transition?.cause {
                    cancelTransition(of: observer, about: subject)
                }

                guard view.status != .alive, !participants[subject].isLeaving else { continue }
                guard participants[observer].views[subject]?.transition == nil else { continue }
                lost.append((observer, subject, view))
            }
        }

        guard !lost.isEmpty else { return }

        let reconnectTime = now + reconnectDelay(lost, at: now)
        for (observer, subject, _) in lost {
            let isResumed = resumedMembers.contains(observer) || resumedMembers.contains(subject)
            let due =
                isResumed
                ? now + GossipDelay.resume.draw(&random) : reconnectTime + random.duration(upTo: .milliseconds(400))
            schedule(.alive, of: subject, seenBy: observer, at: due, because: .contact, now: now)
        }

        logRefutations(of: lost, at: reconnectTime)
        spreadDepartures(among: members, at: reconnectTime, now: now)
    }

    /// Logs that members learn of their own failure when they reconnect, unless memberlist has already forgotten it.
    private func logRefutations(of lost: [LostMember], at time: Instant) {
        guard log != nil, resumedMembers.isEmpty else { return }

        let recent = lost.filter { $0.view.status != .none && time - $0.view.since < timings.gossipToTheDead }
        for subject in Set(recent.map(\.subject)).sorted() where participants[subject].hasJoinedGroup {
            log?.add(.refutedSuspicion, about: subject, by: subject, at: time)
        }
    }

    /// Returns the delay until partitioned members reconnect. Members that failed recently still receive gossip. The
    /// others are only contacted by periodic reconnect attempts.
    private func reconnectDelay(_ lost: [LostMember], at now: Instant) -> Duration {
        let receiveGossip = lost.contains {
            $0.view.status != .none && now - $0.view.since < timings.gossipToTheDead
        }
        if receiveGossip {
            return GossipDelay.groupReconnect.draw(&random)
        }
        return random.duration(upTo: GossipTimings.reconnectInterval) + GossipDelay.afterReconnect.draw(&random)
    }

    private func spreadDepartures(among members: [Int], at due: Instant, now: Instant) {
        let group = group(of: members[0])
        for subject in group.members where !canCommunicate(subject, members[0]) {
            let observers = simulatedObservers(of: subject, in: group).filter { canCommunicate($0, members[0]) }
            guard observers.contains(where: { status(of: subject, seenBy: $0) == .left }) else {
                continue
            }

            for observer in observers {
                switch status(of: subject, seenBy: observer) {
                case .none, .left:
                    continue
                case .alive, .leaving, .failed:
                    schedule(.left, of: subject, seenBy: observer, at: due, because: .gossip, now: now)
                }
            }
        }
    }

    /// Schedules the return of restarted members that have not joined any peer. Members that still know them reconnect
    /// to them.
    private func scheduleRejoins(among members: [Int], at now: Instant) {
        guard members.count > 1 else { return }
        for member in members where !participants[member].hasJoinedGroup && participants[member].pendingJoin == nil {
            let due =
                now + random.duration(upTo: GossipTimings.reconnectInterval) + GossipDelay.afterReconnect.draw(&random)
            participants[member].pendingJoin = queue.schedule(at: due, .rejoin(member))
        }
    }

    // MARK: Detection

    /// Detects members that some observers see as alive but cannot reach. The observers can all reach each other.
    func detectMissing(by observers: [Int], at now: Instant) {
        guard let first = observers.first else { return }

        let tracked = observers.filter { !participants[$0].isAggregated }
        var counts: [Int: MemberCounts] = [:]
        for subject in group(of: first).members where !canCommunicate(first, subject) {
            let isAggregated = participants[subject].isAggregated
            let searching = (isAggregated ? tracked : observers).filter {
                needsDetection(subject, by: $0, at: now)
            }
            guard !searching.isEmpty, !isDetecting(of: subject, by: searching) else { continue }

            for observer in searching where counts[observer] == nil {
                counts[observer] = memberCounts(by: observer, at: now)
            }

            let searchingCounts = searching.compactMap { counts[$0] }
            let aggregatedCount = isAggregated ? observers.count - tracked.count : 0
            let period = drawSuspicion(searchingCounts, and: aggregatedCount, at: now)
            suspect(subject, by: searching, and: aggregatedCount, during: period, at: now)
        }
    }

    private func needsDetection(_ subject: Int, by observer: Int, at now: Instant) -> Bool {
        guard isProbed(subject, by: observer) else { return false }
        guard let view = participants[observer].views[subject], let transition = view.transition else { return true }
        guard case .suspicion(let begin, _) = transition.cause else { return false }
        // Each new detection draws a later first probe. A series of failures must not postpone that probe forever.
        return now < begin && now < view.since + timings.longestFirstProbe + timings.probeInterval
    }

    /// Returns true if these same observers already suspect the subject. If some are gone, the rest need longer.
    private func isDetecting(of subject: Int, by observers: [Int]) -> Bool {
        observers.allSatisfy { observer in
            guard case .suspicion(_, let count)? = participants[observer].views[subject]?.transition?.cause else {
                return false
            }
            return count == observers.count
        }
    }

    /// Returns when a suspicion begins and expires, if its observers probe at the usual rate.
    ///
    /// - Parameters:
    ///   - counts: the member counts of each observer.
    ///   - aggregatedCount: the number of aggregated clients that also probe the subject.
    private func drawSuspicion(
        _ counts: [MemberCounts],
        and aggregatedCount: Int,
        at now: Instant
    ) -> ClosedRange<Instant> {
        let cycles = counts.map { timings.probeInterval * max(1, $0.probed) }
        var probes = cycles.map { random.duration(upTo: $0) }

        // Only the earliest probes by aggregated clients matter. The gaps between them are exponentially distributed.
        var last = Duration.zero
        for earlier in 0..<min(aggregatedCount, max(1, timings.suspicionMultiplier)) {
            let gap = naturalLogarithm(Double(1 << 32) / Double(random.below(1 << 32) + 1))
            last += cycles[0] * (gap / Double(aggregatedCount - earlier))
            probes.append(last)
        }

        probes.sort()
        let begin = now + min(probes[0], timings.longestFirstProbe) + timings.probeInterval
        return begin...(begin + max(.zero, timings.suspicion(probes: probes, known: counts[0].known)))
    }

    private func suspect(
        _ subject: Int,
        by observers: [Int],
        and aggregatedCount: Int,
        during period: ClosedRange<Instant>,
        at now: Instant
    ) {
        // The first observer whose suspicion times out notifies the others.
        guard let firstDetector = random.pick(from: observers) else { return }
        if log != nil {
            let count = min(
                observers.count + aggregatedCount - 1,
                timings.expectedConfirmations(members: group(of: subject).members.count)
            )
            log?.addSuspicion(of: subject, by: firstDetector, period, confirmations: count)
        }

        for observer in observers {
            let isLeaving = status(of: subject, seenBy: observer) == .leaving
            let spread = observer == firstDetector ? .zero : random.duration(upTo: timings.gossipSpread)
            schedule(
                isLeaving ? .left : .failed,
                of: subject,
                seenBy: observer,
                at: period.upperBound + spread,
                because: .suspicion(from: period.lowerBound, observers: observers.count),
                now: now
            )
        }
    }

    /// The number of other members that an observer probes, and the number that memberlist counts. The latter includes
    /// those that failed or left recently.
    typealias MemberCounts = (probed: Int, known: Int)

    func memberCounts(by observer: Int, at now: Instant) -> MemberCounts {
        let size = group(of: observer).members.count
        var memberCounts = (probed: size - 1, known: size)
        for view in participants[observer].views.values where view.status != .alive && view.status != .leaving {
            memberCounts.probed -= 1
            if view.status == .none || now - view.since >= timings.gossipToTheDead {
                memberCounts.known -= 1
            }
        }

        return memberCounts
    }
}

extension GossipTimings {
    /// The time until all members of a component know of a failure that one has detected. It was measured in small
    /// pools, as 1.75 rounds of gossip to three members.
    var gossipSpread: Duration {
        gossipInterval * (1.75 * naturalLogarithm(4) / naturalLogarithm(Double(max(1, gossipNodes)) + 1))
    }

    /// The longest time until a dead member is first probed. A random order of probes would sometimes take much longer,
    /// but measurements never showed that.
    var longestFirstProbe: Duration { probeInterval * 3 }

    /// Returns how long a suspicion lasts, if each member confirms it with its first probe.
    ///
    /// - Parameters:
    ///   - probes: the time until each member that sees the suspect as alive first probes it, sorted; at least one.
    ///   - known: the number of members that they know, including the suspect and themselves.
    func suspicion(probes: [Duration], known: Int) -> Duration {
        var suspicion = suspicionTimeout(members: known, confirmations: 0)
        for count in stride(from: 1, through: min(expectedConfirmations(members: known), probes.count - 1), by: 1) {
            let timeout = suspicionTimeout(members: known, confirmations: count)
            suspicion = min(suspicion, max(timeout, probes[count] - probes[0]))
        }
        return suspicion
    }
}
