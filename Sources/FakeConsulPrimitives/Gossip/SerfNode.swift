// SPDX-License-Identifier: MIT

/// One member's process in a gossip pool, as a state machine that knows nothing about Consul or the network.
///
/// Like HashiCorp's implementation, it has two layers. Memberlist detects failures with SWIM (Das et al., 2002) and
/// Lifeguard (Dadgar et al., 2018). Serf adds graceful leaves, reconnects and events.
///
/// The caller sets `now` before each input, and performs the `effects` after it.
struct SerfNode: Sendable {
    enum Effect: Sendable {
        case send(Datagram, to: MemberAddress)
        /// Opens a TCP connection. The caller responds with `connected` or `close`.
        case connect(Int, to: MemberAddress)
        /// Sets a timer, or moves it.
        case setTimer(Timer, Instant)
        case cancelTimer(Timer)
        case output(GossipOutput)
    }

    enum Timer: Hashable, Sendable {
        case probe, gossip, pushPull, reconnect, reap, conflict
        case suspicion(member: Int)
        case prune(member: Int)
        /// The node stops waiting for the ack that it would pass on.
        case relay(sequence: Int)
        case connection(Int)
        case wait(Wait)
    }

    /// A step of a request that waits until its news has been sent.
    enum Wait: Hashable, Sendable {
        /// The first two steps of a leave: serf's intent, and memberlist's news.
        case leaveIntent(request: Int), departure(request: Int)
        /// The last step of a leave or a force-leave.
        case completion(request: Int)

        var request: Int {
            switch self {
            case .leaveIntent(let request), .departure(let request), .completion(let request): request
            }
        }
    }

    let number: Int
    var identity: MemberIdentity
    let timings: GossipTimings
    let resolvesConflicts: Bool
    let isObserved: Bool
    var random: SeededRandom
    var now: Instant
    var effects: [Effect] = []

    var view = SerfView()
    /// Rises whenever the node learns something.
    var revision = 0
    var ignored: Set<Int> = []
    var gauges = GossipGauges()
    var traffic = GossipTraffic()
    /// The last number of a ping or a connection.
    var sequence = 0

    /// The next time of each periodic task. It keeps its phase while the node sleeps.
    var nextProbe: Instant, nextGossip: Instant, nextPushPull: Instant, nextReconnect: Instant, nextReap: Instant

    var probe: Probe?
    /// The position in `view.order` of the next member to probe.
    var probeIndex = 0
    /// The indirect pings that the node is working on, by the sequence number of its own ping.
    var relays: [Int: (requester: MemberAddress, sequence: Int)] = [:]
    var connections: [Int: Connection] = [:]

    var broadcasts = BroadcastQueue(), intentBroadcasts = BroadcastQueue(), eventBroadcasts = BroadcastQueue()
    private var isGossipScheduled = false

    var waits: Set<Wait> = []
    /// The members that the node is about to erase, with the news that it passes on afterwards.
    var prunes: [Int: (news: News, waits: [Wait])] = [:]
    var vote: Vote?
    /// Serf has begun to leave, or memberlist has left.
    var isLeaving = false, hasLeft = false
    /// True if the node has lost its name to another, and no longer gossips.
    var isShutDown = false

    /// Creates a node that knows only itself. It sleeps until `wake` is called.
    init(_ number: Int, _ identity: MemberIdentity, _ process: GossipProcess, random: SeededRandom, at now: Instant) {
        var random = random
        let timings = process.timings.limited
        nextProbe = now + random.duration(upTo: timings.probeInterval)
        nextGossip = now + random.duration(upTo: timings.gossipInterval)
        nextPushPull = now + timings.pushPullInterval + random.duration(upTo: timings.pushPullInterval)
        nextReconnect = now + random.duration(upTo: GossipTimings.reconnectInterval)
        nextReap = now + random.duration(upTo: GossipTimings.reapInterval)

        self.number = number
        self.identity = identity
        self.timings = timings
        self.random = random
        self.now = now
        resolvesConflicts = process.resolvesConflicts
        isObserved = process.isObserved

        var peer = SerfView.Peer()
        peer.identity = identity
        peer.incarnation = 1
        peer.state = .alive
        view.peers[number] = peer
        view.order = [number]
        view.members[number] = SerfView.Entry()
        view.members[number]?.identity = identity
        view.eventTime = process.lastEventTime + 1
        view.minEventTime = view.eventTime
        broadcasts.add(.alive(number, incarnation: 1, identity), replacing: number)
    }

    // MARK: Inputs

    mutating func fire(_ timer: Timer) {
        switch timer {
        case .probe: continueProbing()
        case .gossip: gossip()
        case .pushPull: pushPull()
        case .reconnect: reconnect()
        case .reap: reap()
        case .conflict: continueVote()
        case .suspicion(let member): suspicionExpired(of: member)
        case .prune(let member): finishPruning(member)
        case .relay(let sequence): relayTimedOut(sequence)
        case .connection(let id): connectionTimedOut(id)
        case .wait(let wait): finish(wait)
        }
    }

    mutating func receive(_ datagram: Datagram, from sender: MemberAddress) {
        traffic.udpReceived.add(datagram.size)
        switch datagram.message {
        case .ping(let sequence): send(.ack(sequence: sequence), to: sender)
        case .indirectPing(let sequence, let target): relayPing(to: target, for: sender, sequence: sequence)
        case .ack(let sequence): receiveAck(sequence)
        case .nack(let sequence): receiveNack(sequence)
        case .conflictQuery: send(.conflictResponse(address: view.members[sender.member]?.identity.address), to: sender)
        case .conflictResponse(let address): vote?.margin += address == identity.address ? 1 : -1
        case nil: break
        }

        // Memberlist hands the news over in two stacks, and empties the one for `alive` first (`getNextMessage`).
        for news in datagram.news.reversed() {
            if case .alive = news {
                hear(news)
            }
        }
        for news in datagram.news.reversed() {
            if case .alive = news {
                continue
            }
            if news.isFromSerf {
                traffic.serfReceived.add(news.size)
            }
            hear(news)
        }
    }

    /// Applies news, and passes it on if it was new.
    ///
    /// - Parameter isGossip: false for news from a push/pull exchange, of which only memberlist's is passed on.
    mutating func hear(_ news: News, isGossip: Bool = true) {
        switch news {
        case .alive(let member, let incarnation, let identity):
            markAlive(member, incarnation: incarnation, identity: identity)
        case .suspect(let member, let incarnation, let accuser):
            markSuspect(member, incarnation: incarnation, accuser: isGossip ? accuser : number)
        case .dead(let member, let incarnation, let accuser):
            markDead(member, incarnation: incarnation, accuser: accuser)
        case .join(let member, let time):
            if applyJoinIntent(of: member, time: time), isGossip {
                intentBroadcasts.add(news)
            }
        case .leave(let member, let time, let prune):
            if applyLeaveIntent(of: member, time: time, prune: prune), isGossip {
                intentBroadcasts.add(news)
            }
        case .event(let event):
            if apply(event), isGossip {
                eventBroadcasts.add(news)
            }
        }
    }

    /// Returns the effects of the inputs since the last call.
    mutating func takeEffects() -> [Effect] {
        // Rounds of gossip without news or without a recipient do nothing, so they need no timer.
        if !isGossipScheduled, timings.gossipInterval > .zero, timings.gossipNodes > 0, hasNewsToSend {
            isGossipScheduled = true
            nextGossip = nextGossip.repeated(every: timings.gossipInterval, until: now)
            setTimer(.gossip, at: nextGossip)
        }

        defer { effects = [] }
        return effects
    }

    // MARK: Gossip

    var hasNewsToSend: Bool {
        guard broadcasts.count + intentBroadcasts.count + eventBroadcasts.count > 0, !isShutDown else { return false }

        let oldest = now - timings.gossipToTheDead
        return view.peers.contains { $0 != number && $1.receivesGossip(ifDeadSince: oldest) }
    }

    private mutating func gossip() {
        isGossipScheduled = false
        nextGossip = nextGossip + timings.gossipInterval

        let oldest = now - timings.gossipToTheDead
        for target in pick(timings.gossipNodes, where: { $1.receivesGossip(ifDeadSince: oldest) }) {
            send(nil, to: target)
        }
    }

    /// Sends a message, with as much of the waiting news as fits.
    mutating func send(_ message: Datagram.Message?, to target: MemberAddress) {
        var datagram = Datagram(message: message)
        let serfLimit = timings.transmissions(members: view.members.count)
        var ended = broadcasts.fill(&datagram, limit: timings.transmissions(members: view.order.count))
        ended += intentBroadcasts.fill(&datagram, limit: serfLimit)
        ended += eventBroadcasts.fill(&datagram, limit: serfLimit)

        if message != nil || !datagram.news.isEmpty {
            transmit(datagram, to: target)
        }
        for wait in ended where waits.contains(wait) {
            setTimer(.wait(wait), at: now)
        }
    }

    mutating func transmit(_ datagram: Datagram, to target: MemberAddress) {
        traffic.udpSent.add(datagram.size)
        for news in datagram.news where news.isFromSerf {
            traffic.serfSent.add(news.size)
        }
        effects.append(.send(datagram, to: target))
    }

    /// Returns up to `count` different other members. Like memberlist's `kRandomNodes`, it makes three draws for each
    /// member of the list, so it can miss some.
    mutating func pick(_ count: Int, where isEligible: (Int, SerfView.Peer) -> Bool) -> [MemberAddress] {
        var picked: [MemberAddress] = []
        for _ in 0..<(3 * view.order.count) where picked.count < count {
            let member = view.order[Int(random.below(UInt64(view.order.count)))]
            guard member != number, let peer = view.peers[member], isEligible(member, peer) else { continue }

            if !picked.contains(where: { $0.member == member }) {
                picked.append(MemberAddress(member: member, address: peer.identity.address))
            }
        }
        return picked
    }

    // MARK: Effects

    mutating func setTimer(_ timer: Timer, at time: Instant) {
        effects.append(.setTimer(timer, time))
    }

    mutating func cancelTimer(_ timer: Timer) {
        effects.append(.cancelTimer(timer))
    }

    mutating func log(_ message: GossipLogLine.Message, about peer: Int) {
        guard isObserved else { return }
        effects.append(.output(.line(GossipLogLine(message: message, author: number, peer: peer, time: now))))
    }

    mutating func report(_ metric: GossipMetric) {
        guard isObserved else { return }
        effects.append(.output(.metric(metric, member: number)))
    }

    mutating func reportTraffic() {
        report(.traffic(traffic))
        traffic = GossipTraffic()
    }

    mutating func nextSequence() -> Int {
        sequence += 1
        return sequence
    }
}

extension Instant {
    /// Returns the first tick at or after a time, of a ticker that ticks at this instant.
    func repeated(every interval: Duration, until time: Instant) -> Instant {
        guard self < time else { return self }

        let step = interval.nanoseconds
        let ticks = (time.nanoseconds - nanoseconds - 1) / step + 1
        return Instant(nanoseconds: nanoseconds + ticks * step)
    }
}
