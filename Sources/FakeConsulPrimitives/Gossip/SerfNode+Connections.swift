// SPDX-License-Identifier: MIT

/// The exchanges over TCP: fallback pings, and the push/pull of the whole state, which also joins and reconnects.
extension SerfNode {
    struct Connection: Sendable {
        enum Purpose: Sendable {
            case ping(sequence: Int)
            case pushPull, reconnect
            case join(request: Int, ignoresOldEvents: Bool)
        }

        let purpose: Purpose
        let member: Int
        let start: Instant
        var isConnected = false

        var isJoin: Bool {
            if case .join = purpose { true } else { false }
        }
    }

    // MARK: Reasons to connect

    mutating func join(_ contact: MemberAddress, ignoringOldEvents: Bool, request: Int) {
        connect(to: contact, for: .join(request: request, ignoresOldEvents: ignoringOldEvents))
    }

    mutating func pushPull() {
        guard let target = pick(1, where: { $1.state == .alive }).first else {
            return schedulePushPull()
        }
        connect(to: target, for: .pushPull)
    }

    private mutating func schedulePushPull() {
        nextPushPull = now + timings.pushPullInterval(members: view.order.count)
        setTimer(.pushPull, at: nextPushPull)
    }

    mutating func reconnect() {
        var random = self.random
        let target = drawReconnectTarget(using: &random)
        self.random = random
        guard let target else { return scheduleReconnect() }

        log(.reconnecting, about: target.member)
        connect(to: target, for: .reconnect)
    }

    private mutating func scheduleReconnect() {
        nextReconnect = now + GossipTimings.reconnectInterval
        setTimer(.reconnect, at: nextReconnect)
    }

    var reconnectTargets: [MemberAddress] {
        view.members(that: .failed).map { MemberAddress(member: $0, address: view.members[$0]?.identity.address ?? 0) }
    }

    /// Together, the members try each failed member about once per interval (serf's `reconnect`).
    func drawReconnectTarget(using random: inout SeededRandom) -> MemberAddress? {
        let failed = reconnectTargets
        guard !failed.isEmpty else { return nil }

        let alive = view.members.values.count { $0.status == .alive || $0.status == .leaving }
        return random.below(UInt64(max(1, alive))) < failed.count ? random.pick(from: failed) : nil
    }

    // MARK: The connecting side

    mutating func connect(to target: MemberAddress, for purpose: Connection.Purpose, until deadline: Instant? = nil) {
        let id = nextSequence()
        connections[id] = Connection(purpose: purpose, member: target.member, start: now)
        setTimer(.connection(id), at: deadline ?? now + timings.tcpTimeout)
        effects.append(.connect(id, to: target))
    }

    /// Returns the request for a connection that is now established; nil if the node has given up on it.
    mutating func connected(_ id: Int) -> StreamMessage? {
        guard let purpose = connections[id]?.purpose else { return nil }

        connections[id]?.isConnected = true
        if case .ping = purpose {
            return .ping
        }

        traffic.connected += 1
        setTimer(.connection(id), at: now + timings.tcpTimeout)
        return sendState()
    }

    mutating func receive(_ response: StreamMessage, on id: Int) {
        guard let purpose = connections[id]?.purpose else { return }

        switch (response, purpose) {
        case (.ping, .ping(let sequence)) where probe?.sequence == sequence:
            probe?.hasAckOverTCP = true
        case (.state(let state), .join(_, let ignoresOldEvents)):
            if ignoresOldEvents {
                view.minEventTime = max(view.minEventTime, state.eventTime)
            }
            merge(state)
            announceJoin()
        case (.state(let state), _):
            merge(state)
        case (.ping, _):
            break
        }
        close(id, after: nil)
    }

    mutating func connectionTimedOut(_ id: Int) {
        close(id, after: connections[id]?.isConnected == true ? .readTimedOut : .dialTimedOut)
    }

    mutating func close(_ id: Int, after failure: ConnectionFailure?) {
        guard let connection = connections.removeValue(forKey: id) else { return }

        cancelTimer(.connection(id))
        switch connection.purpose {
        case .ping:
            if failure == .readTimedOut {
                log(.fallbackPingTimedOut, about: connection.member)
            }
            return
        case .pushPull:
            if let failure {
                log(.pushPullFailed(failure), about: connection.member)
            }
            schedulePushPull()
        case .reconnect:
            scheduleReconnect()
        case .join(let request, _):
            effects.append(.output(.completed(request: request, failure)))
        }
        report(.pushPull(since: connection.start))
    }

    // MARK: The accepting side

    mutating func respond(to request: StreamMessage) -> StreamMessage {
        traffic.accepted += 1
        guard case .state(let state) = request else { return .ping }

        defer { merge(state) }
        return sendState()
    }

    // MARK: State

    /// The state for a push/pull exchange. The recipient learns of the members in this node's order of probes.
    var state: MemberState {
        var state = MemberState(memberTime: view.memberTime, eventTime: view.eventTime)
        for member in view.order {
            guard let peer = view.peers[member] else { continue }

            // A failure only counts as a suspicion, so that a live member can refute it (memberlist's `mergeState`).
            switch peer.state {
            case .alive: state.news.append(.alive(member, incarnation: peer.incarnation, peer.identity))
            case .suspect, .dead: state.news.append(.suspect(member, incarnation: peer.incarnation, accuser: number))
            case .left: state.news.append(.dead(member, incarnation: peer.incarnation, accuser: member))
            }
        }

        // Serf doesn't send the time of a leave intent, and assumes that it is one later (`MergeRemoteState`).
        for (member, entry) in view.members.sorted(by: { $0.key < $1.key }) where prunes[member] == nil {
            let hasLeft = entry.status == .left
            state.news.append(
                hasLeft ? .leave(member, time: entry.time + 1, prune: false) : .join(member, time: entry.time)
            )
        }

        state.news += view.events.map { .event($0) }
        return state
    }

    private mutating func sendState() -> StreamMessage {
        let message = StreamMessage.state(state)
        traffic.tcpSent.add(message.size)
        gauges.states = states(at: now, goneSince: Instant(nanoseconds: .min))
        return message
    }

    mutating func merge(_ state: MemberState) {
        view.memberTime = max(view.memberTime, state.memberTime)
        view.eventTime = max(view.eventTime, state.eventTime)
        for news in state.news {
            hear(news, isGossip: false)
        }
    }

    /// Counts the members by their states, without those that were gone before `oldest`.
    func states(at time: Instant, goneSince oldest: Instant) -> GossipGauges.States {
        var states = GossipGauges.States(time: time)
        for peer in view.peers.values where !peer.isGone || peer.since >= oldest {
            switch peer.state {
            case .alive: states.alive += 1
            case .suspect: states.suspect += 1
            case .dead: states.dead += 1
            case .left: states.left += 1
            }
        }
        return states
    }
}
