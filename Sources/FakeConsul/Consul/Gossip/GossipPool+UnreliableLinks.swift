// SPDX-License-Identifier: MIT

/// While links are lossy or very slow, the pool draws the outcome of each probe. A failed probe starts a race between
/// the suspicion's timeout and the suspect's refutation (memberlist's `probeNode`, `suspectNode` and `refute`).
extension GossipPool {
    /// A suspicion of a member that is running and connected.
    struct FalseSuspicion: Sendable {
        enum Message: Int {
            case suspect, dead, alive
        }

        /// The members whose gossip is drawn, the suspect first. In a large pool, they represent all others.
        var members: [Int]
        /// The members whose probes have failed.
        var accusers: [Int] = []
        /// For each member, the sorted times at which it hears of different accusers.
        var accusations: [Int: [Instant]] = [:]
        /// True once a member has declared the suspect dead.
        var hasVerdict = false
        /// For each message, the time at which each member receives it.
        var arrivals: [[Int: Instant]] = [[:], [:], [:]]

        var suspect: Int { members[0] }

        subscript(message: Message, member: Int) -> Instant {
            get { arrivals[message.rawValue][member] ?? .never }
            set { arrivals[message.rawValue][member] = newValue }
        }

        /// Lets the members that have the refutation suspect again, unless it is still spreading.
        mutating func renew(at now: Instant) {
            let refuted = arrivals[Message.alive.rawValue]
            guard refuted.values.allSatisfy({ $0 <= now }) else { return }

            // Older suspicions are about an earlier incarnation, so only the verdicts remain.
            arrivals = [[:], arrivals[Message.dead.rawValue].filter { refuted[$0.key] == nil }, [:]]
            accusations = [:]
            accusers = []
        }

        /// Returns the time at which a member first hears that the suspect may have failed.
        func start(at member: Int) -> Instant {
            min(self[.suspect, member], self[.dead, member])
        }
    }

    /// The number of members drawn for a `FalseSuspicion`, and of probes per zone and interval in a large pool.
    private static let sampleSize = 16

    /// Starts or stops drawing probes after a change of links or members.
    mutating func updateProbing(of components: [[Int]], at now: Instant) {
        guard hasUnreliableLinks else {
            if let probing {
                queue.cancel(probing)
                falseSuspicions = [:]
                healthScores = [:]
                connectedMembers = []
            }
            probing = nil
            return
        }

        connectedMembers = components.map { ConnectedMembers($0, links: links) }
        falseSuspicions = falseSuspicions.compactMapValues { suspicion in
            var remaining = suspicion
            remaining.members.removeAll { !isActive($0) || !canCommunicate($0, suspicion.suspect) }
            return isActive(suspicion.suspect) && remaining.members.count > 1 ? remaining : nil
        }
        if probing == nil {
            probing = queue.schedule(at: now, .probes)
        }
    }

    private var hasUnreliableLinks: Bool {
        guard !links.paths.isEmpty, timings.probeInterval > .zero else { return false }
        let zones = Set(participants.indices.filter(isKnown).map(links.zone)).subtracting([-1])
        return zones.contains { a in zones.contains { links.isUnreliable(zones: a, $0, timings: timings) } }
    }

    /// Returns true if a connected member was declared dead, and its refutation has not reached all members.
    func awaitsRefutation(_ member: Int) -> Bool {
        !falseSuspicions.isEmpty && falseSuspicions[member]?.hasVerdict == true
    }

    private func isActive(_ member: Int) -> Bool {
        isGossiping(member) && participants[member].hasJoinedGroup && !participants[member].isLeaving
    }

    /// Draws the probes of the next interval, and their consequences.
    mutating func drawProbes(at now: Instant) {
        probing = queue.schedule(at: now + timings.probeStep, .probes)

        for members in connectedMembers where members.all.count > 1 {
            let isSmall = isSmallGroup(of: members.all[0])
            for member in isSmall ? members.all : members.byZone.flatMap({ sample(Self.sampleSize, of: $0) }) {
                let failed =
                    isSmall
                    ? participants[member].views.keys.filter {
                        $0 != member && canCommunicate($0, member) && !isProbed($0, by: member)
                    } : []
                guard let other = sample(1, of: members.all, except: failed + [member]).first else { continue }
                let (observer, subject) = isSmall ? (member, other) : (other, member)
                if isActive(observer), isActive(subject), status(of: subject, seenBy: observer) == .alive {
                    probe(subject, by: observer, among: members.all, at: now)
                }
            }
        }

        for subject in falseSuspicions.keys.sorted() {
            review(subject, at: now)
        }
    }

    /// Returns up to `count` different members, in random order.
    private mutating func sample(_ count: Int, of members: [Int], except excluded: [Int] = []) -> [Int] {
        var chosen: [Int] = []
        while chosen.count < min(count, members.count - excluded.count), let member = random.pick(from: members) {
            if !excluded.contains(member), !chosen.contains(member) {
                chosen.append(member)
            }
        }
        return chosen
    }

    private mutating func probe(_ subject: Int, by observer: Int, among members: [Int], at now: Instant) {
        let health = healthScores[observer] ?? (score: 0, busyUntil: now)
        guard health.busyUntil <= now else { return }

        let start = now + random.duration(upTo: timings.probeInterval)
        let limit = timings.probeInterval * (health.score + 1)
        healthScores[observer] = (max(0, health.score - 1), now)

        if let there = links.datagramTime(along: [observer, subject], using: &random) {
            // A probe of a suspect carries the suspicion.
            if var suspicion = falseSuspicions[subject], suspicion[.suspect, observer] <= start {
                gossip(.suspect, from: subject, at: start + there, in: &suspicion)
                falseSuspicions[subject] = suspicion
            }
            if let back = links.datagramTime(along: [subject, observer], using: &random), there + back < limit {
                return
            }
        }

        let rest = limit - timings.probeTimeout
        let relays = sample(GossipTimings.indirectChecks, of: members, except: [observer, subject])
        var missedNacks = relays.isEmpty ? 1 : 0
        for relay in relays {
            let ackTime =
                links.datagramTime(along: [observer, relay, subject, relay, observer], using: &random) ?? rest
            if ackTime < rest {
                return
            }
            let nackTime = links.datagramTime(along: [observer, relay, observer], using: &random) ?? rest
            if nackTime >= rest {
                missedNacks += 1
            }
        }

        healthScores[observer]?.busyUntil = now + limit
        if links.completesExchange(observer, subject, within: rest, using: &random) {
            log?.add(.reachedOnlyOverTCP, about: subject, by: observer, at: start + limit)
            return
        }

        healthScores[observer]?.score = GossipTimings.healthScore(health.score + missedNacks)
        log?.add(.suspected, about: subject, by: observer, at: start + limit)
        accuse(subject, by: observer, among: members, at: start + limit, now: now)
    }

    private mutating func accuse(_ subject: Int, by observer: Int, among members: [Int], at time: Instant, now: Instant)
    {
        let pair = [subject, observer]
        var suspicion =
            falseSuspicions[subject]
            ?? FalseSuspicion(members: pair + sample(Self.sampleSize - 2, of: members, except: pair))
        let isRepresented = links.zone(of: representative(of: observer, in: suspicion)) == links.zone(of: observer)
        if !isRepresented, suspicion.members.count < Self.sampleSize * 2 {
            suspicion.members.append(observer)
        }

        let sender = representative(of: observer, in: suspicion)
        if suspicion[.alive, sender] <= now {
            suspicion.renew(at: now)
        }

        guard !suspicion.accusers.contains(observer), time < suspicion[.alive, sender],
            suspicion.accusations[sender, default: []].count <= timings.expectedConfirmations(known: members.count)
        else {
            return
        }

        suspicion.accusers.append(observer)
        for (member, arrival) in gossip(.suspect, from: sender, at: time, in: &suspicion) {
            suspicion.accusations[member] = (suspicion.accusations[member, default: []] + [arrival]).sorted()
        }
        falseSuspicions[subject] = suspicion
    }

    private func representative(of member: Int, in suspicion: FalseSuspicion) -> Int {
        if suspicion.members.contains(member) {
            return member
        }
        return suspicion.members.dropFirst().first { links.zone(of: $0) == links.zone(of: member) }
            ?? suspicion.members[1]
    }

    /// Draws when a message reaches each member. Every recipient but the suspect repeats it a limited number of times.
    @discardableResult
    private mutating func gossip(
        _ message: FalseSuspicion.Message,
        from origin: Int,
        at start: Instant,
        in suspicion: inout FalseSuspicion
    ) -> [Int: Instant] {
        let transmissions = timings.transmissions(members: group(of: origin).members.count)
        var inTransit = [(member: origin, time: start)]
        var reached: [Int: Instant] = [:]

        while let (member, time) = inTransit.min(by: { $0.time < $1.time }) {
            inTransit.removeAll { $0.member == member }
            reached[member] = time
            guard time < suspicion[.alive, member] else { continue }

            suspicion[message, member] = min(time, suspicion[message, member])
            guard member != suspicion.suspect || message == .alive else { continue }

            var sentAt = time + random.duration(upTo: timings.gossipInterval)
            var remaining = transmissions
            while remaining > 0 {
                for target in sample(min(remaining, timings.gossipNodes), of: suspicion.members, except: [member]) {
                    remaining -= 1
                    if reached[target] == nil,
                        let delay = links.datagramTime(along: [member, target], using: &random)
                    {
                        inTransit.append((target, sentAt + delay))
                    }
                }
                sentAt = sentAt + timings.gossipInterval
            }
        }

        return reached
    }

    /// Advances a suspicion to the end of the next interval.
    private mutating func review(_ subject: Int, at now: Instant) {
        guard var suspicion = falseSuspicions[subject] else { return }

        let end = now + timings.probeStep
        let holders = suspicion.members.dropFirst().filter { max(now, suspicion.start(at: $0)) < suspicion[.alive, $0] }
        for holder in holders where suspicion.start(at: holder) <= now {
            exchangeState(of: holder, in: &suspicion, at: now)
        }

        refute(&suspicion, before: end)
        for holder in holders where suspicion[.suspect, holder] < end && suspicion[.dead, holder] > now {
            let begin = suspicion[.suspect, holder]
            let heard = suspicion.accusations[holder, default: [begin]].map { $0 - begin }
            let expiry = max(now, begin + timings.suspicion(probes: heard, known: group(of: holder).members.count))
            guard expiry < min(end, suspicion[.dead, holder], suspicion[.alive, holder]) else { continue }

            suspicion.hasVerdict = true
            log?.add(.markedFailed(confirmations: heard.count - 1), about: subject, by: holder, at: expiry)
            gossip(.dead, from: holder, at: expiry, in: &suspicion)
            refute(&suspicion, before: end)
        }

        guard suspicion.hasVerdict else {
            let isRefuted = suspicion.members.allSatisfy { suspicion[.alive, $0] < end }
            falseSuspicions[subject] = isRefuted || holders.isEmpty ? nil : suspicion
            return
        }

        falseSuspicions[subject] = holders.isEmpty ? nil : suspicion
        updateViews(after: suspicion, from: now, to: end)
        if holders.isEmpty {
            reconcile(after: subject, at: now)
        }
    }

    /// Makes the suspect refute the suspicion if it has heard of it. It does so only once, even if no member hears it.
    private mutating func refute(_ suspicion: inout FalseSuspicion, before end: Instant) {
        let suspect = suspicion.suspect
        let time = suspicion.start(at: suspect)
        guard time < end, suspicion[.alive, suspect] == .never else { return }

        let isVerdict = time == suspicion[.dead, suspect]
        log?.add(isVerdict ? .refutedVerdict : .refutedSuspicion, about: suspicion.accusers[0], by: suspect, at: time)
        if let score = healthScores[suspect]?.score {
            healthScores[suspect]?.score = GossipTimings.healthScore(score + 1)
        }
        gossip(.alive, from: suspect, at: time, in: &suspicion)
    }

    /// Draws whether a member takes part in a push/pull exchange or a reconnect, which make up for lost gossip.
    private mutating func exchangeState(of member: Int, in suspicion: inout FalseSuspicion, at now: Instant) {
        // Either side can start the exchange.
        guard random.duration(upTo: timings.reconnectInterval) < timings.probeStep * 2,
            let peer = sample(1, of: suspicion.members, except: [member]).first,
            links.completesExchange(member, peer, within: timings.tcpTimeout, using: &random)
        else {
            return
        }

        let time = now + links.path(from: peer, to: member).quality.latency
        if suspicion[.alive, peer] <= now {
            gossip(.alive, from: member, at: time, in: &suspicion)
        } else if suspicion.start(at: peer) > time {
            gossip(.suspect, from: peer, at: time, in: &suspicion)
        }
    }

    private mutating func updateViews(after suspicion: FalseSuspicion, from now: Instant, to end: Instant) {
        let subject = suspicion.suspect
        for observer in simulatedObservers(of: subject, in: group(of: subject))
        where observer != subject && isActive(observer) && canCommunicate(observer, subject) {
            guard participants[observer].views[subject]?.transition == nil else { continue }

            let member = representative(of: observer, in: suspicion)
            let failedAt = max(now, suspicion[.dead, member])
            let refutedAt = suspicion[.alive, member]
            if status(of: subject, seenBy: observer) != .alive {
                if refutedAt < end {
                    schedule(
                        .alive,
                        of: subject,
                        seenBy: observer,
                        at: max(now, refutedAt),
                        because: .contact,
                        now: now
                    )
                }
            } else if failedAt < min(end, refutedAt) {
                let cause = Transition.Cause.wrongVerdict(until: refutedAt == .never ? nil : refutedAt)
                schedule(.failed, of: subject, seenBy: observer, at: failedAt, because: cause, now: now)
            }
        }
    }

    /// The members of a component.
    struct ConnectedMembers: Sendable {
        let all: [Int]
        let byZone: [[Int]]

        init(_ members: [Int], links: GossipLinks) {
            all = members
            byZone = Dictionary(grouping: members, by: links.zone).sorted { $0.key < $1.key }.map(\.value)
        }
    }
}

extension Instant {
    fileprivate static let never = Instant(nanoseconds: .max)
}
