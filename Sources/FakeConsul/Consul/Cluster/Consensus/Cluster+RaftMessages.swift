// SPDX-License-Identifier: MIT

/// Messages between Raft nodes. On healthy links, nodes become quiescent instead of exchanging heartbeats.
extension Cluster {
    /// Sends a request or a reply. The sender of a request is notified if its connection fails.
    func send(_ message: RaftMessage<Command>, to id: ServerID, from agent: Agent, _ server: Server) {
        guard let number = agentsByServerID[id], links[agent.machine] != .dead else { return }

        let route = Route(source: agent, server: server, target: agents[number], targetID: id)
        if message.isReply {
            sendReply(message, along: route)
        } else if let connection = connection(for: message, along: route) {
            sendRequest(message, on: connection, along: route)
        }
    }

    private struct Route {
        let source: Agent
        let server: Server
        let target: Agent
        let targetID: ServerID

        /// The connections on which the source sends requests to the target.
        var outgoing: RaftPeer.Connections {
            get { server.transport[target.number].outgoing[targetID] ?? RaftPeer.Connections() }
            nonmutating set { server.transport[target.number].outgoing[targetID] = newValue }
        }
    }

    // MARK: Requests

    /// Returns nil if the request has to wait for a reply.
    private func connection(for request: RaftMessage<Command>, along route: Route) -> RaftConnection? {
        let connection = connection(request.purpose, along: route)
        guard connection.busySince != nil else { return connection }

        switch request.purpose {
        case .replication:
            // The pipeline is short, so later entries wait in the process, and are lost with it.
            guard connection.socket.isRetransmitting || !connection.waiting.isEmpty else { return connection }
            connection.waiting.append(request)
            return nil
        case .election:
            return dial(.election, along: route)
        case .heartbeat:
            // A real leader also keeps contact through empty requests for replication. The heartbeat stands in for one.
            let other = self.connection(.replication, along: route)
            if other.busySince == nil {
                return other
            }

            connection.waiting = [request]
            return nil
        }
    }

    private func connection(_ purpose: RaftConnection.Purpose, along route: Route) -> RaftConnection {
        guard let connection = route.outgoing[purpose], connection.socket.isUsable else {
            return dial(purpose, along: route)
        }

        // A fault may have begun while the previous request was in transit.
        if let since = connection.busySince, now - since > Links.minRetransmissionTimeout || purpose == .election {
            scheduleTimeout(of: connection, along: route)
        }
        return connection
    }

    private func dial(_ purpose: RaftConnection.Purpose, along route: Route, isEager: Bool = false) -> RaftConnection {
        let source = route.source.machine
        let target = route.target.machine
        var peer = route.target.identity
        let socket: TCPSocket
        if let address = outdatedAddress(along: route) {
            peer.address = address
            socket = tcp.connect(from: source, toFormerAddressOf: target)
        } else {
            // On a fast link, the handshake is shorter than the work of a real server, which takes no time here.
            let isFast = links.maxRoundTrip(between: source, and: target) <= Self.maxClockLead
            socket = tcp.connect(from: source, to: target, isEager: isEager || isFast)
        }

        let connection = RaftConnection(socket, for: purpose, peerID: route.targetID, peer: peer)
        connection.socket.onFailure = { $0.fail(connection, $1, along: route) }
        route.outgoing[purpose] = connection
        logRaftDial(connection, to: route.target, of: route.source)
        return connection
    }

    /// Returns the former address at which a server looks for its peer, or nil if it knows the current one. It asks
    /// gossip for the address of the ID, and falls back to the one in its Raft configuration.
    private func outdatedAddress(along route: Route) -> String? {
        let target = route.target
        guard !target.formerAddresses.isEmpty else { return nil }

        let isAnnounced = membership.canLookUp(target, from: route.source) && !membership.isRejected(target)
        if isAnnounced, target.server?.id == route.targetID {
            return nil
        }

        let listed = route.server.raft.membership.latest.server(route.targetID)?.address
        return target.formerAddresses.first { $0.withPort(target.identity.serverPort) == listed }
    }

    private func sendRequest(_ request: RaftMessage<Command>, on connection: RaftConnection, along route: Route) {
        connection.request = request
        if connection.busySince == nil {
            connection.busySince = now
        }

        let source = route.server.id
        let target = route.target
        if links[target.machine] == .frozen {
            let unread = RaftTransport.UnreadRequest(message: request, source: source, connection: connection)
            tcp.send(from: connection.socket, .kernel) { $0.buffer(unread, at: target) }
        } else {
            // The snapshot's state travels with the message. It is boxed, so that other messages stay small.
            var snapshot: Boxed<StateSnapshot>?
            if case .installSnapshot = request {
                snapshot = route.server.snapshotState.map(Boxed.init)
            }

            let isSlow = tcp.isSlow(connection.socket)
            let size = isSlow ? connection.recordPayload(of: request, snapshot: snapshot?.wrappedValue) : 0
            tcp.send(from: connection.socket, delivery(of: request, along: route), size: size) { [snapshot] cluster in
                cluster.receive(request, snapshot, from: source, on: connection, at: target)
            }
        }

        if !tcp.isHealthy(connection.socket) {
            scheduleTimeout(of: connection, along: route)
        }
    }

    private func sendWaitingRequests(on connection: RaftConnection, along route: Route) {
        for request in connection.waiting.takeAll() where route.server.isLeader {
            // The server may have a newer snapshot by now. It then sends that one.
            if case .installSnapshot(let old) = request, old.mark.index != route.server.raft.log.snapshotIndex {
                continue
            }
            sendRequest(request, on: connection, along: route)
        }
    }

    /// Clients only wait for heartbeats that confirm the leader for a consistent read.
    private func delivery(of message: RaftMessage<Command>, along route: Route) -> TCPSocket.Delivery {
        guard case .heartbeat = message.purpose else { return .awaited }
        return route.server.raft.isVerifying || route.target.server?.raft.isVerifying == true ? .awaited : .background
    }

    private func scheduleTimeout(of connection: RaftConnection, along route: Route) {
        guard connection.deadline == nil, let since = connection.busySince else { return }

        connection.deadline = machines.runAfter(since + connection.timeout - now, at: route.source) { cluster in
            connection.deadline = nil
            cluster.fail(connection, connection.socket.state == .dialing ? .dialTimeout : .timeout, along: route)
        }
    }

    private func fail(_ connection: RaftConnection, _ failure: TCPSocket.Failure, along route: Route) {
        tcp.close(connection.socket)
        guard connection.busySince != nil, let request = connection.waiting.last ?? connection.request else { return }

        endWait(on: connection)
        logRaftFailure(failure, on: connection, of: route.source)
        guard request.purpose == connection.purpose else { return }

        let port = connection.socket.localPort
        let reason = failure.message(from: route.source.identity, to: connection.peer, localPort: port)
        withRaft(route.source) { $0.sendFailed(request, to: route.targetID, reason: reason) }
    }

    private func endWait(on connection: RaftConnection) {
        connection.busySince = nil
        if let deadline = connection.deadline.take() {
            machines.cancel(deadline)
        }
    }

    // MARK: Replies

    private func sendReply(_ reply: RaftMessage<Command>, along route: Route) {
        guard let connection = route.server.transport[route.target.number].incoming[reply.purpose] else { return }
        guard let socket = connection.socket.peer else { return logReset(on: connection, of: route.source) }

        tcp.send(from: socket, delivery(of: reply, along: route)) { cluster in
            let requester = route.target
            guard let server = requester.server else { return }

            let back = Route(source: requester, server: server, target: route.source, targetID: connection.peerID)
            cluster.endWait(on: connection)
            if connection.purpose == .election, back.outgoing[.election] !== connection {
                cluster.tcp.close(connection.socket)
            }

            if !connection.waiting.isEmpty {
                cluster.sendWaitingRequests(on: connection, along: back)
            }

            cluster.receive(reply, nil, from: connection.peerID, on: connection, at: requester)
        }
    }

    // MARK: Receiving

    /// The time that a resumed server needs to accept a connection from a leader that it does not know yet. In
    /// measurements, real servers served their old data to stale reads for this long.
    private static let acceptDelay: Range<Duration> = .milliseconds(60)..<(.milliseconds(100))

    /// Keeps a request in the socket of a frozen server, which reads it when it resumes.
    private func buffer(_ request: RaftTransport.UnreadRequest, at agent: Agent) {
        guard let server = agent.server else { return }

        let wasEmpty = server.transport.unread.isEmpty
        server.transport.addUnread(request)
        guard wasEmpty, !server.transport.unread.isEmpty else { return }
        runAfter(.zero, at: agent) { cluster in cluster.readSockets(of: agent, server) }
    }

    private func readSockets(of agent: Agent, _ server: Server) {
        let delay = machines.random.duration(in: Self.acceptDelay)
        for request in server.transport.takeUnread() {
            let read = { (cluster: Cluster) in
                cluster.receive(request.message, nil, from: request.source, on: request.connection, at: agent)
            }

            if case .appendEntries = request.message, request.source != server.lastLeader {
                runAfter(delay, at: agent, read)
            } else {
                read(self)
            }
        }
    }

    private func receive(
        _ message: RaftMessage<Command>,
        _ snapshot: Boxed<StateSnapshot>?,
        from source: ServerID,
        on connection: RaftConnection,
        at agent: Agent
    ) {
        handle(message, at: agent) { cluster in
            guard let server = agent.server else { return }

            if !message.isReply {
                server.transport[connection.socket.machine.number].incoming[message.purpose] = connection
            }
            if let snapshot {
                server.incoming = snapshot.wrappedValue
            }

            if case .appendEntries(let request) = message {
                cluster.forgetLostCommits(replacedBy: request, on: agent, server)
            }

            cluster.withRaft(agent) { $0.receive(message, from: source) }
            if server.incoming != nil {
                server.incoming = nil
            }
        }
    }

    /// Delivers a message, or queues it while the receiver writes to a slow disk. Heartbeats are not queued, unless
    /// they carry a new term, which must also be written.
    private func handle(
        _ message: RaftMessage<Command>,
        at agent: Agent,
        with deliver: @escaping (Cluster) -> Void
    ) {
        guard let server = agent.server, server.disk.isWriting else { return deliver(self) }

        switch message {
        case .appendEntries(let request) where request.isHeartbeat:
            if request.term == server.raft.term, server.raft.role == .follower {
                return deliver(self)
            }
        case .appendReply(let reply) where reply.isHeartbeat:
            if reply.term <= server.raft.term {
                return deliver(self)
            }
        default:
            break
        }

        if server.disk.tasks.count < Self.maxQueuedMessages {
            server.disk.tasks.append(deliver)
        }
    }

    // MARK: Implied responses

    /// Completes a verification with the responses that a real leader would have in flight. It keeps sending empty
    /// requests, and the response to an earlier one confirms it, too (`hashicorp/raft replication.go`).
    ///
    /// Only followers that still follow the leader count, so that consistent reads stay linearizable.
    func expectResponsesInFlight(for id: VerificationID, at leader: Agent, _ server: Server) {
        guard !links.isUniform else { return }

        var waits: [Duration] = []
        for follower in server.raft.followers where follower.hasVote {
            guard let peer = agentsByServerID[follower.id].map({ agents[$0] }),
                let other = peer.server,
                other.id == follower.id,
                other.raft.term == server.raft.term,
                links.isReliable(between: leader.machine, and: peer.machine)
            else { continue }

            let roundTrip = links.meanRoundTrip(between: leader.machine, and: peer.machine)
            guard !follower.isSilent(at: now, roundTrip: roundTrip, server.raft.timings) else { continue }

            let interval = server.raft.timings.responseInterval(roundTrip: roundTrip)
            waits.append(min(roundTrip, random.responsesInFlight.duration(upTo: interval)))
        }

        let members = server.raft.membership.latest
        let needed = members.quorum - (members.hasVote(server.id) ? 1 : 0)
        guard needed > 0, waits.count >= needed else { return }

        machines.resumeRequest(after: waits.sorted()[needed - 1], at: leader) { cluster in
            server.verifications.removeValue(forKey: id)?(cluster, .success(()))
        }
    }

    // MARK: Quiescence

    /// Makes a leader and a follower quiescent if their links are so good that heartbeats would change nothing.
    ///
    /// - Returns: True if they are now quiescent.
    func quiesce(_ leader: Agent, with follower: ServerID) -> Bool {
        guard let server = leader.server,
            let target = agentsByServerID[follower].map({ agents[$0] }),
            let other = target.server,
            other.id == follower,
            canQuiesce(leader, target),
            server.transport[target.number].outgoing[follower]?[.heartbeat]?.busySince == nil,
            server.raft.canQuiesce(with: other.raft),
            !server.raft.isContactCheckDue(at: now),
            !other.raft.isContactCheckDue(at: now)
        else {
            return false
        }

        // The implied heartbeats have a connection, too.
        let route = Route(source: leader, server: server, target: target, targetID: follower)
        let socket = route.outgoing[.heartbeat]?.socket
        if socket.map(tcp.isHealthy) != true {
            socket.map(tcp.close)
            _ = dial(.heartbeat, along: route, isEager: true)
        }

        withRaft(leader) { $0.quiesce(with: follower) }
        let id = server.id
        withRaft(target) { $0.quiesce(with: id) }
        return true
    }

    /// Returns true if messages are certain to arrive, and early enough for every timer.
    private func canQuiesce(_ a: Agent, _ b: Agent) -> Bool {
        guard links.isReliable(between: a.machine, and: b.machine) else { return false }
        return [(a, b), (b, a)].allSatisfy { source, target in
            let quality = links.quality(from: source.machine, to: target.machine)
            return (quality.latency + quality.jitter) * 10 <= source.server?.raft.timings.leaderLeaseTimeout ?? .zero
        }
    }

    /// Wakes a node because its peer is no longer quiescent.
    func endQuiescence(with other: ServerID, of server: Server) {
        guard let number = agentsByServerID[other],
            agents[number].server?.id == other,
            links[agents[number].machine] != .dead
        else {
            return
        }

        let id = server.id
        withRaft(agents[number]) { $0.unquiesce(with: id) }
    }

    /// Wakes all pairs of nodes that can no longer stay quiescent.
    func checkQuiescence() {
        for leader in serverAgents {
            guard let server = leader.server, server.raft.isLeader else { continue }

            let id = server.id
            for follower in server.raft.followers where follower.isQuiescent {
                guard let target = agentsByServerID[follower.id].map({ agents[$0] }) else { continue }

                let isSame = target.server?.id == follower.id
                if isSame, canQuiesce(leader, target) {
                    continue
                }

                withRaft(leader) { $0.unquiesce(with: follower.id) }
                if isSame {
                    withRaft(target) { $0.unquiesce(with: id) }
                }
            }
        }
    }
}

extension RaftTimings {
    /// Returns the time between two responses of a real follower. Several messages are in flight, so on a slow link it
    /// is less than a round trip. The numbers are fitted to the measurements in `cluster-behaviour.md`.
    func responseInterval(roundTrip: Duration) -> Duration {
        max(contactInterval, min(roundTrip * 0.8, .milliseconds(550)))
    }
}

extension FollowerProgress {
    /// Returns true if the follower's last response is older than its link's latency can explain.
    func isSilent(at time: Instant, roundTrip: Duration, _ timings: RaftTimings) -> Bool {
        let limit: Duration = roundTrip * 2 + timings.heartbeatTimeout / 5
        return !isQuiescent && time - lastContact > limit
    }
}

extension RaftMessage<Command> {
    fileprivate var purpose: RaftConnection.Purpose {
        switch self {
        case .appendEntries(let request): request.isHeartbeat ? .heartbeat : .replication
        case .appendReply(let reply): reply.isHeartbeat ? .heartbeat : .replication
        case .installSnapshot, .snapshotReply: .replication
        case .requestVote, .voteReply, .timeoutNow, .timeoutNowReply: .election
        }
    }

    fileprivate var isReply: Bool {
        switch self {
        case .appendReply, .snapshotReply, .voteReply, .timeoutNowReply: true
        case .appendEntries, .installSnapshot, .requestVote, .timeoutNow: false
        }
    }
}
