// SPDX-License-Identifier: MIT

/// Messages between Raft nodes. On healthy links, nodes become quiescent instead of exchanging heartbeats.
extension Cluster {
    /// Sends a message. The sender is notified of a refused connection, but not of a lost message.
    func send(_ message: RaftMessage<Command>, to id: ServerID, from agent: Agent, _ server: Server) {
        guard let number = agentsByServerID[id] else { return }

        let target = agents[number]
        // A new TCP connection needs both directions. Entries that are already under way can still arrive.
        if message.opensConnection, !links.passes(from: target.machine, to: agent.machine) {
            return
        }
        if links[target.machine] == .frozen {
            return send(message, toFrozen: target, from: agent, server)
        }

        switch links.outcome(from: agent.machine, to: target.machine, using: &machines.random) {
        case .lost:
            break
        case .refused:
            let reason =
                "dial tcp \(agent.identity.address.withPort(0))->\(target.identity.serverAddress): "
                + "connect: connection refused"
            runAfter(
                links.quality(from: agent.machine, to: target.machine).latency * 2,
                at: agent
            ) { cluster in
                cluster.withRaft(agent) { $0.sendFailed(message, to: id, reason: reason) }
            }
        case .delivered(let delay):
            // The snapshot's state travels with the message. It is boxed, so that other messages stay small.
            var snapshot: Boxed<StateSnapshot>?
            if case .installSnapshot = message {
                snapshot = server.snapshotState.map(Boxed.init)
            }

            let source = server.id
            let incarnation = target.incarnation
            let deliver = { [snapshot] (cluster: Cluster) in
                guard target.incarnation == incarnation, let receiver = target.server else { return }

                if let snapshot {
                    receiver.incoming = snapshot.wrappedValue
                }

                cluster.withRaft(target) { $0.receive(message, from: source) }
                if receiver.incoming != nil {
                    receiver.incoming = nil
                }
            }

            let arrived =
                target.faults.diskLatency == .zero ? deliver : { $0.handle(message, at: target, with: deliver) }

            // Clients only wait for heartbeats that confirm the leader for a consistent read.
            let confirmsLeader = server.raft.isVerifying || target.server?.raft.isVerifying == true
            if message.isHeartbeat, !confirmsLeader {
                machines.schedule(at: now + delay, on: target.machine, arrived)
            } else {
                machines.send(to: target.machine, after: delay, arrived)
            }
        }
    }

    // MARK: Frozen receivers

    /// The time that a resumed server needs to accept a connection from a leader that it does not know yet. In
    /// measurements, real servers served their old data to stale reads for this long.
    private static let acceptDelay: Range<Duration> = .milliseconds(60)..<(.milliseconds(100))

    /// Sends a message to a frozen server. Its kernel receives the message, and the server reads it when it resumes.
    private func send(
        _ message: RaftMessage<Command>,
        toFrozen target: Agent,
        from agent: Agent,
        _ server: Server
    ) {
        guard links[agent.machine] == .running,
            links.passes(from: agent.machine, to: target.machine),
            let receiver = target.server
        else {
            return
        }

        let source = server.id
        let arrival = now + machines.travelTime(from: agent.machine, to: target.machine)
        machines.schedule(at: arrival) { cluster in
            guard target.server === receiver, cluster.links[target.machine] != .dead else { return }
            let wasEmpty = receiver.unreadMessages.isEmpty
            receiver.unreadMessages.add(message, from: source)
            guard wasEmpty, !receiver.unreadMessages.isEmpty else { return }
            cluster.runAfter(.zero, at: target) { cluster in cluster.readSockets(of: target, receiver) }
        }
    }

    private func readSockets(of agent: Agent, _ server: Server) {
        let delay = machines.random.duration(in: Self.acceptDelay)
        for (message, source) in server.unreadMessages.takeAll() {
            let deliver = { (cluster: Cluster) in cluster.withRaft(agent) { $0.receive(message, from: source) } }

            if case .appendEntries = message, source != server.lastLeader {
                runAfter(delay, at: agent) { $0.handle(message, at: agent, with: deliver) }
            } else {
                handle(message, at: agent, with: deliver)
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
            server.raft.canQuiesce(with: other.raft),
            !server.raft.isContactCheckDue(at: now),
            !other.raft.isContactCheckDue(at: now)
        else {
            return false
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

extension RaftMessage {
    fileprivate var isHeartbeat: Bool {
        switch self {
        case .appendEntries(let request):
            request.isHeartbeat
        case .appendReply(let reply):
            reply.isHeartbeat
        case .requestVote, .voteReply, .installSnapshot, .snapshotReply, .timeoutNow, .timeoutNowReply:
            false
        }
    }
}
