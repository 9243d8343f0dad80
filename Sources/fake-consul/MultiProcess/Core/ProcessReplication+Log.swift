// SPDX-License-Identifier: MIT

import FakeConsul

/// Appends events to the replicated log, and applies them.
extension ProcessReplication {
    /// Proposes an event from this process. It takes effect once a majority of the processes have it.
    mutating func propose(_ event: ReplicatedEvent) {
        // A process has no sequence numbers until it has joined.
        if case .input(.processJoined) = event {
            return submit(ReplicatedEntry(event: event.binaryEncoding))
        }

        guard let joinID else { return }
        guard outbox.items.count < Outbox.limit else {
            if let id = event.clientRequestID {
                emit(.fail(id))
            }
            return
        }

        let last = outbox.items.last?.sequenceNumber ?? lastSequenceNumber
        outbox.add(event.tagged(joinID), at: now)
        submit(outbox.items[outbox.items.count - 1], after: last)
    }

    /// Appends an event that only the leader may create. Does nothing on a follower.
    mutating func append(_ event: ReplicatedEvent) {
        if isLeader {
            submit(ReplicatedEntry(event: event.binaryEncoding))
        }
    }

    /// The sequence number of this process's last event in the replicated log.
    var lastSequenceNumber: UInt64 { replicatedLog.members[localPeer.name]?.lastSequenceNumber ?? 0 }

    private mutating func submit(_ item: Outbox.Item, after previous: UInt64) {
        let joinID = joinID ?? 0
        submit(
            ReplicatedEntry(
                sender: localPeer.name,
                joinID: joinID,
                sequenceNumber: item.sequenceNumber,
                previous: previous,
                event: item.bytes
            )
        )
    }

    private mutating func submit(_ entry: ReplicatedEntry) {
        if isLeader {
            replicatedLog.lastTime = max(replicatedLog.lastTime, worldTime)
            var entry = entry
            entry.time = replicatedLog.lastTime
            return stepRaft { [entry] in _ = try? $0.propose(entry) }
        }

        var target = replicatedLog.raft.leader?.name
        if case .joining(let attempt) = phase, target == nil {
            target = attempt.seedPeer?.name
        }
        if let target, let connection = connection(target) {
            emit(.send(.proposal(entry), over: connection.id))
        }
    }

    /// Resends all events that have not been applied yet. Duplicates are skipped when the log is applied.
    mutating func resubmitAll() {
        outbox.lastRetry = now
        outbox.needsResend = false
        var previous = lastSequenceNumber
        for item in outbox.items {
            submit(item, after: previous)
            previous = item.sequenceNumber
        }
    }

    /// Handles an event proposed by a peer.
    mutating func received(_ entry: ReplicatedEntry, from sender: PeerHello, over connectionID: PeerConnectionID) {
        guard let event = try? ReplicatedEvent(binaryEncoding: entry.event) else { return close(connectionID) }

        switch event {
        case .input(.processJoined(let process, _)):
            if case .standalone = phase {
                bootstrapWorld()
            }
            reportReplacedProcesses(of: process)
            // Without a checkpoint, the new process would have to replay all events.
            if replicatedLog.bytesSinceSnapshot > max(Self.cheapReplayBytes, replicatedLog.snapshot?.world.count ?? 0) {
                append(.checkpoint)
            }
            guard case .joining(var attempt) = phase else { return submit(entry) }
            attempt.pendingJoins.append(entry)
            phase = .joining(attempt)
        case .world, .takeover, .time, .checkpoint, .input(.checkpoint):
            close(connectionID)
        case .input, .reset:
            if isLeader, sender.worldStartedAt == localPeer.worldStartedAt, entry.sender == sender.name {
                submit(entry)
            }
        }
    }

    /// Reports disconnected processes as exited if they have the new process's node name at a different address. If
    /// that address no longer exists, connection attempts take a long time to fail, and until then the new agent would
    /// be treated as a duplicate.
    private mutating func reportReplacedProcesses(of process: PeerHello) {
        for other in replicatedLog.processes where other.nodeName == process.nodeName && other.name != process.name {
            guard other.datacenter == process.datacenter,
                replicatedLog.members[other.name]?.hasExited == false,
                connection(other.name) == nil,
                connectionFailures[other.name] != nil
            else {
                continue
            }

            append(.input(.processExited(process: other.name)))
        }
    }

    // MARK: Applying

    private mutating func apply(upTo last: LogIndex) {
        while replicatedLog.applied < last {
            replicatedLog.applied += 1
            if case .command(let entry)? = replicatedLog.raft.log[replicatedLog.applied]?.kind {
                apply(entry)
            }
        }
    }

    private mutating func apply(_ entry: ReplicatedEntry) {
        replicatedLog.lastTime = max(replicatedLog.lastTime, entry.time)
        replicatedLog.bytesSinceSnapshot += entry.event.count + Self.entryOverhead

        if !entry.sender.isEmpty {
            guard let member = replicatedLog.members[entry.sender],
                member.joinID == entry.joinID,
                member.lastSequenceNumber == entry.previous
            else {
                return
            }

            replicatedLog.members[entry.sender]?.lastSequenceNumber = entry.sequenceNumber
            if member.joinID == joinID {
                outbox.items.removeAll { $0.sequenceNumber == entry.sequenceNumber }
            }
        }

        let event: ReplicatedEvent
        do {
            event = try ReplicatedEvent(binaryEncoding: entry.event)
        } catch {
            return emit(.skipped(error.message))
        }

        switch event {
        case .world(let seed):
            replicatedLog.members = [:]
            replicatedLog.lastJoinID = 0
            replicatedLog.seed = seed
            return emit(.begin(seed: seed, at: entry.time))
        case .reset:
            return emit(.reset(replicatedLog.processes, seed: replicatedLog.seed, at: entry.time))
        case .checkpoint:
            let snapshot = ReplicationSnapshot(
                index: replicatedLog.applied,
                time: entry.time,
                seed: replicatedLog.seed,
                lastJoinID: replicatedLog.lastJoinID,
                members: replicatedLog.members
            )
            return emit(.save(snapshot))
        case .takeover(let since):
            if case .member = phase {
                handleTakeover(since)
            }
        case .time:
            replicatedLog.isTimeEventPending = false
        case .input(.processJoined(let process, _)) where hasJoined(process):
            return
        case .input:
            break
        }

        emit(.apply(event, at: entry.time, index: replicatedLog.applied))
        if case .input(.processJoined(let process, _)) = event {
            handleJoin(process)
        }

        guard case .input(.processExited(let name)) = event else { return }

        replicatedLog.members[name]?.hasExited = true
        if name == localPeer.name {
            handleDeclaredDead()
        }
    }

    /// Returns true if a join request, or a later one of the same process, has been applied. Its data is outdated then.
    private func hasJoined(_ process: PeerHello) -> Bool {
        guard let known = replicatedLog.members[process.name]?.hello else { return false }
        return known.launchedAt == process.launchedAt && known.joinStartedAt >= process.joinStartedAt
    }

    /// Rejoins after the peers have wrongly declared this process dead. During a resync, the rejoin is deferred.
    private mutating func handleDeclaredDead() {
        if case .resyncing(let joinID, _) = phase {
            phase = .resyncing(joinID: joinID, wasDeclaredDead: true)
        }
        if case .member = phase {
            rejoin()
        }
    }

    /// Gives the world a new identity after this process has taken it over.
    private mutating func handleTakeover(_ since: Instant) {
        // If processes of the previous world are still alive, that world has no leader.
        for index in connections.indices where connections[index].hello?.worldStartedAt == localPeer.worldStartedAt {
            connections[index].hello?.memberCount = 0
        }

        localPeer.worldStartedAt = since
        responses.takeoverIndex = replicatedLog.applied
        broadcastHello()
        needsWorldComparison = true
    }

    private mutating func handleJoin(_ process: PeerHello) {
        replicatedLog.lastJoinID += 1
        replicatedLog.members[process.name] = ReplicatedLog.Member(hello: process, joinID: replicatedLog.lastJoinID)
        completeJoin(process, joinID: replicatedLog.lastJoinID)
    }

    private mutating func completeJoin(_ process: PeerHello, joinID: UInt64) {
        let isLocal = process.name == localPeer.name && process.joinStartedAt == localPeer.joinStartedAt
        switch phase {
        case .joining(let attempt) where isLocal:
            phase = .member(joinID: joinID)
            outbox = Outbox()
            emit(.serve)
            for pendingJoin in attempt.pendingJoins {
                submit(pendingJoin)
            }
            needsWorldComparison = true
        case .resyncing where isLocal:
            phase = .resyncing(joinID: joinID, wasDeclaredDead: false)
            emit(.serve)
        // An earlier join request arrived late.
        case .member where process.name == localPeer.name:
            return rejoin()
        default:
            break
        }

        guard case .member = phase else { return }

        localPeer.memberCount = replicatedLog.members.count
        broadcastHello()

        if isLeader {
            emit(.tickNow)
        }
    }

    /// Catches up with the log after a partition. Everything that this process applied on its own is discarded.
    private mutating func resync(_ joinID: UInt64) {
        phase = .resyncing(joinID: joinID, wasDeclaredDead: false)
        emit(.beginResync)
        let lastApplied = replicatedLog.applied
        replicatedLog.applied = 0
        replicatedLog.bytesSinceSnapshot = 0
        loadSnapshot()
        apply(upTo: lastApplied)
        emit(.endResync)
        guard case .resyncing(let joinID, let wasDeclaredDead) = phase else { return }

        phase = .member(joinID: joinID)
        broadcastHello()

        if wasDeclaredDead {
            rejoin()
        }
    }

    // MARK: Snapshots

    /// The memory that an entry uses in addition to its event, in bytes.
    private static let entryOverhead = 200
    /// The total size of events that a process can replay without a noticeable delay: about 700 requests.
    private static let cheapReplayBytes = 256 << 10
    /// The total size of events, in bytes, above which a checkpoint (a serialized copy of the world) is due.
    private static let checkpointThreshold = 4 << 20
    /// The minimum time between checkpoints, unless a follower is lagging. A checkpoint restarts some of the world's
    /// timers, so checkpoints must be less frequent than those timers.
    private static let checkpointInterval = Duration.seconds(60)

    /// Requests a checkpoint if the events use much more memory than a checkpoint would.
    mutating func checkLogSize() {
        guard
            replicatedLog.bytesSinceSnapshot
                > max(Self.checkpointThreshold, 2 * (replicatedLog.snapshot?.world.count ?? 0))
        else { return }
        // A process that joined while the world was not quiescent may still be replaying events.
        let hasLaggingFollower = replicatedLog.raft.followers.contains {
            connection($0.id.name) != nil && $0.match + 10_000 < replicatedLog.applied
        }

        if hasLaggingFollower || now - replicatedLog.savedAt > Self.checkpointInterval {
            append(.checkpoint)
        }
    }

    mutating func handleSavedSnapshot(_ snapshot: ReplicationSnapshot) {
        // This process may have switched to another world's log in the meantime.
        guard case .command(let entry)? = replicatedLog.raft.log[snapshot.index]?.kind,
            entry.time == snapshot.time
        else {
            return
        }

        replicatedLog.store(snapshot)
        replicatedLog.bytesSinceSnapshot = 0
        replicatedLog.savedAt = now
        stepRaft { _ = try? $0.compact(upTo: snapshot.index) }
    }

    /// Sends the snapshot's payload. It is large, so it is sent only once, although Raft retries its own message.
    private mutating func sendSnapshot(over connectionID: PeerConnectionID) {
        guard let snapshot = replicatedLog.snapshot,
            let index = connections.firstIndex(where: { $0.id == connectionID }),
            connections[index].sentSnapshot < snapshot.index
        else {
            return
        }

        connections[index].sentSnapshot = snapshot.index
        emit(.send(.snapshot(snapshot), over: connectionID))
    }

    private mutating func loadSnapshot() {
        guard let snapshot = replicatedLog.snapshot else { return }

        replicatedLog.members = snapshot.members
        replicatedLog.lastJoinID = snapshot.lastJoinID
        replicatedLog.seed = snapshot.seed
        replicatedLog.applied = snapshot.index
        replicatedLog.lastTime = max(replicatedLog.lastTime, snapshot.time)
        replicatedLog.bytesSinceSnapshot = 0
        replicatedLog.savedAt = now
        emit(.load(snapshot))
        guard let member = replicatedLog.members[localPeer.name], member.hello.joinStartedAt == localPeer.joinStartedAt
        else { return }

        outbox.items.removeAll { $0.sequenceNumber <= member.lastSequenceNumber }
        completeJoin(member.hello, joinID: member.joinID)

        if member.hasExited {
            handleDeclaredDead()
        }
    }

    // MARK: Raft

    typealias RaftInput = (inout RaftNode<ReplicatedEntry>) -> Void

    /// Passes an input to Raft. The input is queued if Raft is still handling an earlier one.
    mutating func stepRaft(_ input: @escaping RaftInput) {
        raftInputs.append(input)
        guard raftInputs.count == 1 else { return }

        while let input = raftInputs.first {
            replicatedLog.raft.now = now
            input(&replicatedLog.raft)
            for effect in replicatedLog.raft.takeEffects() {
                perform(effect)
            }
            raftInputs.removeFirst()
        }
    }

    mutating func received(_ message: RaftMessage<ReplicatedEntry>, from sender: PeerHello) {
        guard phase.isShared else { return }

        if case .joining(var attempt) = phase, attempt.seedPeer != nil {
            // A process without a copy of the log must not vote, or it could help elect a leader that lacks entries.
            if case .requestVote = message {
                return
            }
            attempt.lastLeaderContact = now
            phase = .joining(attempt)
        }

        stepRaft { $0.receive(message, from: ServerID(sender.name)) }
    }

    mutating func fireTimers() {
        while let next = replicatedLog.timers.min(by: { $0.deadline < $1.deadline }), next.deadline <= now {
            replicatedLog.set(next.timer, at: nil)
            if next.timer == .heartbeatTimeout, case .joining(let attempt) = phase, attempt.seedPeer != nil {
                // A joining process must not start an election, because a prefix of the log may list it as the only
                // member.
                replicatedLog.set(next.timer, at: now + Self.tickInterval)
            } else {
                stepRaft { $0.timerFired(next.timer) }
            }
        }
    }

    private mutating func perform(_ effect: RaftEffect<ReplicatedEntry>) {
        switch effect {
        case .send(let message, let target):
            if let connection = connection(target.name) {
                if case .installSnapshot = message {
                    sendSnapshot(over: connection.id)
                }
                emit(.send(.raft(message), over: connection.id))
            } else if let member = replicatedLog.members[target.name] {
                connect(to: member.hello)
            }
        case .setTimer(let timer, let deadline):
            replicatedLog.set(timer, at: deadline)
        case .cancelTimer(let timer):
            replicatedLog.set(timer, at: nil)
        case .apply(let range):
            if case .partitioned = phase {
                return
            }
            apply(upTo: range.upperBound)
        case .restore(let snapshot) where replicatedLog.applied < snapshot.index:
            if let joinID {
                resync(joinID)
            } else {
                loadSnapshot()
            }
        // A time event from an earlier term may have been lost.
        case .became(.leader, _), .leadershipTransferEnded:
            replicatedLog.isTimeEventPending = false
        case .leaderChanged(nil):
            replicatedLog.leaderlessSince = now
        case .leaderChanged(_?):
            replicatedLog.leaderlessSince = nil
            if case .partitioned(let joinID) = phase {
                resync(joinID)
            }
            guard case .member = phase else { return }
            outbox.needsResend = true
            emit(.tickNow)
        default:
            break
        }
    }
}
