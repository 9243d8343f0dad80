// SPDX-License-Identifier: MIT

extension GossipPool {
    /// Returns true if two members can exchange messages, directly or through other members.
    func canTalk(_ a: Int, _ b: Int) -> Bool {
        isGossiping(a) && isGossiping(b) && participants[a].component == participants[b].component
    }

    /// Computes the connected components of the member graph. Two members are linked if gossip passes between them and
    /// at least one knows the other. Reachability is transitive, because members probe indirectly and relay gossip.
    mutating func formComponents() {
        passes += 1
        for id in circles.keys {
            guard let members = circles[id]?.members else { continue }

            var rest: [Int] = []
            for member in members {
                if isGossiping(member) {
                    rest.append(member)
                } else {
                    participants[member].component = -1 - member
                }
            }

            let isWhole = connect(rest)
            circles[id]?.isWhole = isWhole
        }
    }

    /// Updates the components after a member has come back. An aggregated client takes a peer's component until the
    /// next round.
    mutating func formComponents(after member: Int) {
        guard participants[member].isInCrowd else { return formComponents() }
        let peer = circle(of: member).members.first { other in
            other != member && isGossiping(other) && participants[other].knowsCircle && areLinked(member, other)
        }
        participants[member].component = peer.map { participants[$0].component } ?? member
    }

    /// Assigns components to the members of one group. Returns true if there is only one component.
    private mutating func connect(_ members: [Int]) -> Bool {
        // Restarted members that have not rejoined yet have no links to each other.
        var rest = [true, false].map { knows in
            members.filter { participants[$0].knowsCircle == knows }[...]
        }
        while let first = rest.compactMap(\.first).min() {
            rest[participants[first].knowsCircle ? 0 : 1].removeFirst()
            participants[first].component = first
            var open = [first]
            var searched: Set<Int> = []

            while let member = open.popLast(), !rest[0].isEmpty || !rest[1].isEmpty {
                // Members of the same zone that know all others reach the same members, so one search per zone is
                // enough.
                if knowsAll(member), !searched.insert(silence.zone(of: member)).inserted {
                    continue
                }

                for kind in 0..<(participants[member].knowsCircle ? 2 : 1) {
                    rest[kind].removeAll { other in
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
        !silence.contains(a, b) && (knows(b, a) || knows(a, b))
    }

    private func knowsAll(_ member: Int) -> Bool {
        participants[member].knowsCircle && strangers.isEmpty
            && !participants[member].views.values.contains { $0.status == .none }
    }

    private func knows(_ subject: Int, _ observer: Int) -> Bool {
        participants[observer].knowsCircle && participants[observer].views[subject]?.status != Member.Status.none
            && !ignores(subject, observer)
    }

    /// Updates the views after connectivity has changed: schedules failure detection for unreachable members, and the
    /// return of members that are reachable again.
    mutating func reconcile(at now: Instant) {
        formComponents()
        spreadTags()

        for members in components() {
            for member in members where resumedMembers.contains(member) {
                catchUp(member, with: members, at: now)
            }
            scheduleReunions(among: members, at: now)
            scheduleEntries(among: members, at: now)
            detectMissing(by: members.filter { participants[$0].knowsCircle }, at: now)
        }

        resumedMembers = []
        needsRound = false
    }

    /// Reconciles after a change to one member. Changes to aggregated clients are batched until the next round, so that
    /// thousands of them cost no more than one.
    mutating func reconcile(after member: Int, at now: Instant) {
        guard participants[member].isInCrowd else { return reconcile(at: now) }
        if !needsRound {
            queue.schedule(at: now + Self.roundInterval, .round)
        }
        needsRound = true
    }

    /// Consul's default `gossip_interval`.
    private static let roundInterval = Duration.milliseconds(200)

    private func components() -> [[Int]] {
        var groups: [[Int]] = []
        var places: [Int: Int] = [:]
        for member in participants.indices where isGossiping(member) {
            let component = participants[member].component
            if let place = places[component] {
                groups[place].append(member)
            } else {
                places[component] = groups.count
                groups.append([member])
            }
        }

        return groups
    }

    private mutating func catchUp(_ member: Int, with members: [Int], at now: Instant) {
        guard participants[member].knowsCircle,
            let other = members.first(where: { $0 != member && participants[$0].knowsCircle })
        else {
            return
        }

        for subject in watchers(of: member, in: circle(of: member)) where subject != member && !canTalk(subject, member)
        {
            let news = status(of: subject, seenBy: other)
            guard news != .alive, news != status(of: subject, seenBy: member) else { continue }
            let due = now + GossipDelay.resume.draw(&random)
            schedule(news, of: subject, seenBy: member, at: due, because: .word, now: now)
        }
    }

    private typealias LostMember = (observer: Int, subject: Int, view: View)

    private mutating func scheduleReunions(among members: [Int], at now: Instant) {
        var lost: [LostMember] = []
        for observer in members where participants[observer].knowsCircle && !participants[observer].views.isEmpty {
            for subject in participants[observer].views.keys.sorted() where subject != observer {
                guard let view = participants[observer].views[subject] else { continue }
                guard canTalk(observer, subject) else {
                    // The two were about to reconnect, but have lost contact again.
                    if case .contact? = view.step?.cause {
                        cancelStep(of: observer, about: subject)
                    }
                    continue
                }

                if case .suspicion? = view.step?.cause {
                    cancelStep(of: observer, about: subject)
                }

                guard view.status != .alive, !participants[subject].isLeaving else { continue }
                guard participants[observer].views[subject]?.step == nil else { continue }
                lost.append((observer, subject, view))
            }
        }

        guard !lost.isEmpty else { return }

        let reunion = now + delayOfReunion(lost, at: now)
        for (observer, subject, _) in lost {
            let isResumed = resumedMembers.contains(observer) || resumedMembers.contains(subject)
            let due =
                isResumed ? now + GossipDelay.resume.draw(&random) : reunion + random.duration(upTo: .milliseconds(400))
            schedule(.alive, of: subject, seenBy: observer, at: due, because: .contact, now: now)
        }

        spreadDepartures(among: members, at: reunion, now: now)
    }

    /// Returns the delay until partitioned members reconnect. Members that failed recently still receive gossip. The
    /// others are only contacted by periodic reconnect attempts.
    ///
    /// A single isolated member often misses that gossip, and then also has to wait for the next reconnect attempt. The
    /// probability is fitted to measurements: at least 6 of 23 such members needed 13 to 32 seconds.
    private mutating func delayOfReunion(_ lost: [LostMember], at now: Instant) -> Duration {
        let areTold = lost.contains {
            $0.view.status != .none && now - $0.view.since < timings.gossipToTheDead
        }
        if areTold {
            let wasAlone = [lost[0].observer, lost[0].subject].contains { member in
                !resumedMembers.contains(member) && lost.allSatisfy { $0.observer == member || $0.subject == member }
            }
            guard wasAlone else { return GossipDelay.groupReunion.draw(&random) }

            if random.chance(Ratio(1, in: 2)) {
                return GossipDelay.reunion.draw(&random)
            }
        }

        return random.duration(upTo: timings.reconnectInterval) + GossipDelay.afterReconnect.draw(&random)
    }

    private mutating func spreadDepartures(among members: [Int], at due: Instant, now: Instant) {
        let circle = circle(of: members[0])
        for subject in circle.members where !canTalk(subject, members[0]) {
            let observers = watchers(of: subject, in: circle).filter { canTalk($0, members[0]) }
            guard observers.contains(where: { status(of: subject, seenBy: $0) == .left }) else {
                continue
            }

            for observer in observers {
                switch status(of: subject, seenBy: observer) {
                case .none, .left:
                    continue
                case .alive, .leaving, .failed:
                    schedule(.left, of: subject, seenBy: observer, at: due, because: .word, now: now)
                }
            }
        }
    }

    /// Schedules the return of restarted members that have not joined any peer. Members that still know them reconnect
    /// to them.
    private mutating func scheduleEntries(among members: [Int], at now: Instant) {
        guard members.count > 1 else { return }
        for member in members where !participants[member].knowsCircle && participants[member].entry == nil {
            let due = now + random.duration(upTo: timings.reconnectInterval) + GossipDelay.afterReconnect.draw(&random)
            participants[member].entry = queue.schedule(at: due, .entry(member))
        }
    }

    // MARK: Detection

    /// Detects members that some observers see as alive but cannot reach. The observers can all reach each other.
    mutating func detectMissing(by observers: [Int], at now: Instant) {
        guard let first = observers.first else { return }

        let followed = observers.filter { !participants[$0].isInCrowd }
        var censuses: [Int: Census] = [:]
        for subject in circle(of: first).members where !canTalk(first, subject) {
            let isInCrowd = participants[subject].isInCrowd
            let searching = (isInCrowd ? followed : observers).filter {
                needsDetection(subject, by: $0, at: now)
            }
            guard !searching.isEmpty, !isDetecting(of: subject, by: searching) else { continue }

            for observer in searching where censuses[observer] == nil {
                censuses[observer] = census(by: observer, at: now)
            }

            let crowd = isInCrowd ? observers.count - followed.count : 0
            detect(subject, by: searching, searching.compactMap { censuses[$0] }, and: crowd, at: now)
        }
    }

    private func needsDetection(_ subject: Int, by observer: Int, at now: Instant) -> Bool {
        guard [.alive, .leaving].contains(status(of: subject, seenBy: observer)) else { return false }
        guard let view = participants[observer].views[subject], let step = view.step else { return true }
        guard case .suspicion(let begin, _) = step.cause else { return false }
        // Each new detection draws a later first probe. A series of failures must not postpone that probe forever.
        return now < begin && now < view.since + timings.longestFirstProbe + timings.probeInterval
    }

    /// Returns true if these same observers already suspect the subject. If some are gone, the rest need longer.
    private func isDetecting(of subject: Int, by observers: [Int]) -> Bool {
        observers.allSatisfy { observer in
            guard case .suspicion(_, let count)? = participants[observer].views[subject]?.step?.cause else {
                return false
            }
            return count == observers.count
        }
    }

    /// - Parameters:
    ///   - counts: the member counts of each observer.
    ///   - aggregatedCount: the number of aggregated clients that also probe the subject.
    private mutating func detect(
        _ subject: Int,
        by observers: [Int],
        _ censuses: [Census],
        and crowd: Int,
        at now: Instant
    ) {
        let cycles = censuses.map { timings.probeInterval * max(1, $0.probed) }
        var probes = cycles.map { random.duration(upTo: $0) }

        // Only the earliest probes by aggregated clients matter. The gaps between them are exponentially distributed.
        var last = Duration.zero
        for earlier in 0..<min(crowd, max(1, timings.suspicionMultiplier)) {
            let gap = naturalLogarithm(Double(1 << 32) / Double(random.below(1 << 32) + 1))
            last += cycles[0] * (gap / Double(crowd - earlier))
            probes.append(last)
        }

        probes.sort()
        let begin = now + min(probes[0], timings.longestFirstProbe) + timings.probeInterval
        let end = begin + timings.suspicion(probes: probes, known: censuses[0].known)

        // The first observer whose suspicion times out notifies the others.
        let teller = random.pick(from: observers)
        for observer in observers {
            let isLeaving = status(of: subject, seenBy: observer) == .leaving
            let spread = observer == teller ? .zero : random.duration(upTo: timings.gossipSpread)
            schedule(
                isLeaving ? .left : .failed,
                of: subject,
                seenBy: observer,
                at: end + spread,
                because: .suspicion(from: begin, observers: observers.count),
                now: now
            )
        }
    }

    /// The number of other members that an observer probes, and the number that memberlist counts. The latter includes
    /// those that failed or left recently.
    private typealias Census = (probed: Int, known: Int)

    private func census(by observer: Int, at now: Instant) -> Census {
        let size = circle(of: observer).members.count
        var census = (probed: size - 1, known: size)
        for view in participants[observer].views.values where view.status != .alive && view.status != .leaving {
            census.probed -= 1
            if view.status == .none || now - view.since >= timings.gossipToTheDead {
                census.known -= 1
            }
        }

        return census
    }
}
