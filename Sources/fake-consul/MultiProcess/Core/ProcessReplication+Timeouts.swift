// SPDX-License-Identifier: MIT

import FakeConsul

/// The real-time limits after which a process gives up on peers that are alive but slow.
struct ReplicationTimeouts {
    /// How long a client's request waits for the processes to elect a leader before it fails. This matches Consul's
    /// `rpc_hold_timeout`.
    var rpcHold = Duration.seconds(7)
    /// How long the leading process stays the leader without contact with a majority.
    var leaderLease = Duration.milliseconds(300)
    /// How long a process waits for a leader before it runs on its own.
    var isolation = Duration.seconds(3)
    /// How long a process may be unresponsive before it is considered hung.
    var hang = Duration.milliseconds(600)
    /// How long a joining process waits for progress, as in a `memberlist` join.
    var join = Duration.seconds(10)
    /// The same for a peering. This matches Consul's timeout for the first RPC.
    var peering = Duration.seconds(3)
}

/// Periodic checks for timeouts, lost events and failed peers.
extension ProcessReplication {
    static let tickInterval = Duration.milliseconds(200)
    /// How long a process waits for a leader before it takes over, if all processes that could lead have exited.
    private static let peersExitedTimeout = Duration.milliseconds(500)
    /// The time after which an event or a join request is considered lost, for example because the leader died.
    private static let retryInterval = Duration.seconds(1)

    mutating func tick(_ processes: [String: ProcessState]) {
        if now - lastTickAt > timeouts.hang {
            resumedAt = now
        }

        lastTickAt = now
        for connection in connections where connection.hello == nil && now - connection.openedAt > timeouts.join {
            emit(.close(connection.id))
            handleDisconnect(connection.id)
        }

        failTimedOutRequests()
        switch phase {
        case .standalone, .resyncing: break
        case .joining(let attempt): tick(attempt)
        case .member, .partitioned: checkLeadership(processes)
        }

        checkPeers(processes)
        // Resend events only after exited processes have been reported, because the events may concern those processes.
        guard let first = outbox.items.first else { return }

        if outbox.needsResend || now - max(first.since, outbox.lastRetry) > Self.retryInterval {
            resubmitAll()
        }
    }

    private mutating func checkPeers(_ processes: [String: ProcessState]) {
        guard case .member = phase else { return }
        // An election must not wait for new connections.
        for name in replicatedLog.voters where name != localPeer.name {
            if let member = replicatedLog.members[name] {
                connect(to: member.hello)
            }
        }

        guard isLeader else { return }

        checkLogSize()
        // The previous leader may have marked this process as hung.
        if processes[localPeer.name]?.isHung == true {
            append(.input(.processHung(process: localPeer.name, hasRecovered: true)))
        }

        for process in replicatedLog.processes where process.name != localPeer.name {
            // The world may not yet know a process that has just joined.
            if let state = processes[process.name] {
                reconcile(process, state)
            }
        }

        if processes[localPeer.name]?.mustGiveUpVote == true {
            transferLeadership(processes)
        }
    }

    /// Transfers leadership to another process, which then demotes this one to a non-voter.
    private mutating func transferLeadership(_ processes: [String: ProcessState]) {
        let successor = replicatedLog.voters.first { name in
            guard let state = processes[name], connection(name) != nil else { return false }
            return state.isRunning && !state.isHung && !state.mustGiveUpVote
        }
        guard let successor, replicatedLog.raft.canChangeMembership else { return }
        stepRaft { try? $0.transferLeadership(to: ServerID(successor)) }
    }

    private mutating func failTimedOutRequests() {
        let limit = now - timeouts.rpcHold
        let timedOut = outbox.items.filter { $0.since < limit && $0.event.clientRequestID != nil }.map(\.sequenceNumber)
        for item in outbox.items where timedOut.contains(item.sequenceNumber) {
            if let id = item.event.clientRequestID {
                emit(.fail(id))
            }
        }

        outbox.items.removeAll { timedOut.contains($0.sequenceNumber) }
        while let first = responses.waiting.first, first.since < limit {
            responses.waiting.removeFirst()
            emit(.fail(first.id))
        }
    }

    private mutating func tick(_ attempt: JoinAttempt) {
        if now - attempt.since > timeouts.rpcHold {
            emit(.failPendingRequests)
        }
        if now - attempt.lastRequest > Self.retryInterval {
            requestJoin()
        }

        guard !isLeader else { return }

        if let seedPeer = attempt.seedPeer, replicatedLog.raft.leader == nil {
            if let current = connection(seedPeer.name)?.hello {
                // The seed peer has no world either.
                if current.memberCount == 0, now - attempt.since > Self.retryInterval {
                    return abortJoin()
                }
            } else {
                if hasExited(seedPeer) {
                    return abortJoin()
                }
                connect(to: seedPeer)
            }
        }

        if now - attempt.lastLeaderContact > timeouts.join {
            abortJoin()
        }
    }

    /// Gives up joining, and bootstraps a new world with this process's agents.
    private mutating func abortJoin() {
        localPeer.memberCount = 1
        localPeer.worldStartedAt = now
        bootstrapWorld()
        broadcastHello()
    }

    private mutating func checkLeadership(_ processes: [String: ProcessState]) {
        guard let since = replicatedLog.leaderlessSince else { return }

        for process in replicatedLog.processes where process.name != localPeer.name {
            connect(to: process)
        }

        if mustTakeOver, now - since > Self.peersExitedTimeout {
            takeOverWorld(processes)
        } else if case .member(let joinID) = phase, now - since > timeouts.isolation {
            failResponses()
            phase = .partitioned(joinID: joinID)
            emit(.detach)

            // The peers may have marked this process as hung.
            let events = [.input(.processHung(process: localPeer.name, hasRecovered: true))] + outbox.items.map(\.event)
            for event in events {
                emit(.apply(event, at: worldTime, index: replicatedLog.applied))
            }

            outbox.items = []
            broadcastHello()
            needsWorldComparison = true
        }
    }

    /// True if all other voters have exited.
    ///
    /// Also true for the first remaining voter if half of the voters have exited but a datacenter still has its quorum.
    /// Once that voter has a new world, the others consider it exited, so they follow one by one. This restarts their
    /// servers, which is only worthwhile if they can then elect a leader.
    private var mustTakeOver: Bool {
        let voters = replicatedLog.voters
        let remaining = voters.filter { name in
            name == localPeer.name || replicatedLog.members[name].map { !hasExited($0.hello) } ?? false
        }

        if remaining.allSatisfy({ $0 == localPeer.name }) {
            return true
        }

        guard remaining.count <= voters.count / 2, remaining.min() == localPeer.name else { return false }

        return remaining.contains { name in
            let datacenter = replicatedLog.members[name]?.hello.datacenter
            let local = voters.filter { replicatedLog.members[$0]?.hello.datacenter == datacenter }
            return local.count(where: remaining.contains) > local.count / 2
        }
    }

    /// Takes over the world from processes that have exited. If they turn out to be alive, they are in a different
    /// world from now on.
    private mutating func takeOverWorld(_ processes: [String: ProcessState]) {
        // Hold client requests until the peers' agents have stopped in this world, because a server may only run in one
        // world.
        let waiting = outbox.items.takeAll()
        failResponses()
        stepRaft { [localPeer] in $0.recoverAlone(address: localPeer.name) }
        append(.takeover(since: now))

        for process in replicatedLog.processes where process.name != localPeer.name {
            // A client agent has no vote, so it can keep its in-memory state until its process follows.
            let isConnected = connection(process.name)?.hello?.launchedAt == process.launchedAt
            if isConnected, processes[process.name]?.hasServer == false {
                continue
            }
            append(.input(.processExited(process: process.name)))
        }

        // Some events may already be in the log, and are applied from there.
        outbox.items = waiting.filter { $0.sequenceNumber > lastSequenceNumber }
        resubmitAll()
    }

    /// Reconciles a process's Raft membership with its state in the world, and reports to the world if it hangs or has
    /// exited.
    private mutating func reconcile(_ process: PeerHello, _ state: ProcessState) {
        let id = ServerID(process.name)
        let isConnected = connection(process.name) != nil
        let hasLeft = !isConnected && state.hasLeft
        if replicatedLog.raft.canChangeMembership, let change = membershipChange(for: process, state) {
            stepRaft { _ = try? $0.changeMembership(change) }
        }

        // If this process was itself hung, the peers' responses may still be unread in their sockets.
        if let index = replicatedLog.raft.position(of: id),
            isConnected,
            state.isRunning,
            now - resumedAt >= Self.tickInterval
        {
            let isUnresponsive = now - replicatedLog.raft.followers[index].lastContact > timeouts.hang
            if isUnresponsive != state.isHung {
                append(.input(.processHung(process: process.name, hasRecovered: !isUnresponsive)))
            }
        }

        if isConnected || hasLeft {
            return
        }

        connect(to: process)
        if state.isRunning, hasExited(process) {
            append(.input(.processExited(process: process.name)))
        }
    }

    /// Returns the change that the Raft group needs for a process, if any. The name serves as the address, because
    /// Raft rejects two members with one address.
    private func membershipChange(for process: PeerHello, _ state: ProcessState) -> MembershipChange? {
        let id = ServerID(process.name)
        let member = replicatedLog.raft.membership.latest.server(id)
        guard connection(process.name) != nil else {
            return member != nil && (state.hasLeft || isReplaced(process)) ? .remove(id) : nil
        }

        let mayVote = state.hasServer && !state.isIneligibleToVote
        guard let member else {
            return mayVote ? .addVoter(id, address: process.name) : .addNonvoter(id, address: process.name)
        }

        // Demote a leaving process before it exits, so that the others keep a quorum.
        if member.suffrage == .voter {
            return state.mustGiveUpVote ? .demoteVoter(id) : nil
        }

        return mayVote && state.isRunning ? .addVoter(id, address: process.name) : nil
    }

    // MARK: Responses to writes

    /// Releases the responses to writes that the leader's process and a majority of the servers' processes have stored.
    mutating func releaseResponses() {
        let voters = replicatedLog.voters.filter { replicatedLog.members[$0]?.hello.datacenter == localPeer.datacenter }
        for response in responses.waiting.takeAll() {
            let count = voters.count { responses.storedIndexes[$0, default: 0] >= response.change }
            let isAcknowledged =
                response.leader.map {
                    $0 == localPeer.name || responses.storedIndexes[$0, default: 0] >= response.event
                } ?? true
            let isStored = isAcknowledged && count > voters.count / 2

            if isStored || voters.isEmpty {
                emit(.release(response.id))
            } else if case .member = phase {
                responses.waiting.append(response)
            } else {
                emit(.failWithLeaderLost(response.id))
            }
        }
    }

    /// Fails the pending responses that depend on this leader, or on any leader if it is nil. It is unknown whether the
    /// leader would have acknowledged these writes.
    mutating func failResponses(of leader: String? = nil) {
        for response in responses.waiting.takeAll() {
            if leader == nil || response.leader == leader {
                emit(.failWithLeaderLost(response.id))
            } else {
                responses.waiting.append(response)
            }
        }
    }
}

extension ProcessState {
    /// The process that begins a world is its first voter, even if it has only a client agent. It must pass that vote
    /// on, so that the servers don't depend on it.
    fileprivate var mustGiveUpVote: Bool { isIneligibleToVote || (isRunning && !hasServer) }
}
