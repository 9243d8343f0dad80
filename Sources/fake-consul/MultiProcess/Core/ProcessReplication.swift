// SPDX-License-Identifier: MIT

import FakeConsul

/// The state machine that replicates a `World`, the whole simulation, across several processes. It takes inputs and
/// returns effects: descriptions of the I/O that its caller must perform.
///
/// The processes form a Raft group that runs in real time, and whose log orders all events. Each process applies the
/// events to its own copy of the world, and performs the effects that concern its own agents. This type decides which
/// peers the process joins, what it appends to the log, and when it runs on its own. It has no sockets, clock or world:
/// `ReplicationTransport` passes in each `ReplicationInput` and performs the resulting `ReplicationEffect`s.
///
/// This Raft group is separate from the group that the simulated Consul servers form inside the world. Unless a comment
/// says otherwise, "leader" means the process that leads this group.
///
/// See `+Connections` for connecting to peers and merging worlds, `+Log` for appending, applying and compacting events,
/// and `+Timeouts` for the periodic checks. `ReplicatedLog`, `Outbox` and `PendingResponses` hold parts of the state.
struct ProcessReplication {
    /// The state of this process's membership in a shared world.
    enum Phase {
        /// The process has its own world, and no other process has joined.
        case standalone
        /// The process is waiting for its agents to be admitted to the shared world.
        case joining(JoinAttempt)
        /// The process's agents are in the shared world. The join ID distinguishes its requests from those of its
        /// peers.
        case member(joinID: UInt64)
        /// The process cannot reach a majority, and runs its copy of the world on its own.
        case partitioned(joinID: UInt64)
        /// The process is replaying the log to rejoin its peers, which may have declared its agents dead in the
        /// meantime.
        case resyncing(joinID: UInt64, wasDeclaredDead: Bool)

        /// True if there is a replicated log, in which case events only take effect through it.
        var isShared: Bool {
            if case .standalone = self {
                false
            } else {
                true
            }
        }

        /// True while this process's agents are waiting to be admitted to a world.
        var isJoining: Bool {
            if case .joining = self {
                true
            } else {
                false
            }
        }
    }

    /// An attempt to join a shared world.
    struct JoinAttempt {
        /// The peer that received the join request. Nil if this process already has the log, or is bootstrapping it.
        let seedPeer: PeerHello?
        let since: Instant
        var lastRequest: Instant
        /// The last time the leader sent this process a part of the log.
        var lastLeaderContact: Instant
        /// Join requests from other processes, which wait until this process has joined.
        var pendingJoins: [ReplicatedEntry] = []
    }

    /// A connection to another process.
    struct PeerConnection {
        let id: PeerConnectionID
        let openedAt: Instant
        /// The name of the expected peer, if this process opened the connection to a known one.
        let expectedPeer: String?
        /// The peer's hello, once it has arrived.
        var hello: PeerHello?
        /// The world that this process last announced to the peer. A world is identified by its start time.
        var announcedWorld: Instant?
        /// The index of the last snapshot sent to the peer since its latest hello.
        var sentSnapshot: LogIndex = 0
    }

    /// The handshake message that describes this process to its peers.
    var localPeer: PeerHello
    let seed: UInt64
    let timeouts: ReplicationTimeouts
    var phase = Phase.standalone
    /// The open connections, oldest first.
    var connections: [PeerConnection] = []
    /// The number of consecutive connection failures, by process name.
    var connectionFailures: [String: Int] = [:]
    var replicatedLog: ReplicatedLog
    var outbox = Outbox()
    var responses = PendingResponses()

    var now = Instant(nanoseconds: 0)
    /// The virtual time in this process's copy of the world.
    var worldTime = Instant(nanoseconds: 0)
    var lastTickAt = Instant(nanoseconds: 0)
    /// The time of the last tick that was late because this process had hung.
    var resumedAt = Instant(nanoseconds: 0)
    var effects: [ReplicationEffect] = []
    /// True if this process or a peer has changed state, so there may be a larger or older world to join.
    var needsWorldComparison = false
    /// The inputs that have not been passed to Raft yet.
    var raftInputs: [RaftInput] = []
    private var random: SeededRandom

    init(localPeer: PeerHello, seed: UInt64, random: SeededRandom, timeouts: ReplicationTimeouts = .init()) {
        self.localPeer = localPeer
        self.seed = seed
        self.timeouts = timeouts
        self.random = random
        replicatedLog = ReplicatedLog(localPeer.name, leaderLease: timeouts.leaderLease, random: random)
    }

    /// Handles an input. The caller must perform the returned effects in order.
    mutating func handle(_ input: ReplicationInput, at now: Instant, worldTime: Instant) -> [ReplicationEffect] {
        self.now = now
        self.worldTime = worldTime

        switch input {
        case .opened(let connectionID, let expectedPeer):
            connections.append(PeerConnection(id: connectionID, openedAt: now, expectedPeer: expectedPeer))
            sendHello(connectionAt: connections.count - 1)
        case .received(let message, let connectionID):
            received(message, over: connectionID)
        case .closed(let connectionID):
            handleDisconnect(connectionID)
        case .deadlineReached:
            fireTimers()
        case .tick(let processes):
            // Fire timers first: if this process was itself hung, it must step down before it marks silent peers as
            // hung.
            fireTimers()
            tick(processes)
        case .proposed(let event):
            propose(event)
        case .worldDeadlineReached:
            replicatedLog.isTimeEventPending = isLeader
            append(.time)
        case .hasNewerData:
            rejoin()
        case .dataChanged(let index):
            // A higher index comes from a world that this process is about to leave.
            if index <= replicatedLog.applied {
                responses.lastChange = index
            }
        case .saved(let snapshot):
            handleSavedSnapshot(snapshot)
        case .dataPersisted:
            responses.storedIndexes[localPeer.name] = replicatedLog.applied
            for connection in connections where connection.hello != nil {
                emit(.send(.stored(replicatedLog.applied), over: connection.id))
            }
            releaseResponses()
        case .responseReady(let id, let event, let leader):
            // If there is currently no leader, the response came from the previous one.
            let leader = leader ?? responses.lastLeader
            responses.lastLeader = leader
            let change = responses.lastChange
            responses.waiting.append(
                PendingResponses.Item(id: id, event: event, change: change, leader: leader, since: now)
            )

            // The leader's process, or a majority of processes, may have exited since the response was produced.
            if let leader, connection(leader) == nil, connectionFailures[leader] != nil {
                failResponses(of: leader)
            }
            if event < responses.takeoverIndex {
                failResponses()
            }

            releaseResponses()
        }

        if needsWorldComparison {
            compareWorlds()
        }

        return effects.takeAll()
    }

    mutating func emit(_ effect: ReplicationEffect) {
        effects.append(effect)
    }

    // MARK: State for the transport

    /// The ID that distinguishes this process's requests from those of its peers; nil outside a shared world.
    var joinID: UInt64? {
        switch phase {
        case .standalone, .joining: nil
        case .member(let joinID), .partitioned(let joinID), .resyncing(let joinID, _): joinID
        }
    }

    /// True if this process is the Raft leader of the replicated log.
    var isLeader: Bool { phase.isShared && replicatedLog.raft.isLeader }

    /// True if the process must flush its agents' latest changes to disk, and then report that it has done so.
    var needsStorageFlush: Bool {
        if case .member = phase {
            responses.lastChange > responses.storedIndexes[localPeer.name, default: 0]
        } else {
            false
        }
    }

    /// The next time at which `deadlineReached` is due.
    var nextDeadline: Instant? { phase.isShared ? replicatedLog.timers.map(\.deadline).min() : nil }

    // MARK: Joining a shared world

    /// Bootstraps a shared world with this process as its only member.
    mutating func bootstrapWorld() {
        leaveWorld(seedPeer: nil)
        let member = RaftServer(suffrage: .voter, id: ServerID(localPeer.name), address: localPeer.name)
        stepRaft { try? $0.bootstrap(RaftConfiguration(servers: [member])) }
        stepRaft { $0.campaignIfAlone() }
        append(.world(seed: seed))
        requestJoin()
    }

    /// Removes this process and its agents from the current world.
    mutating func leaveWorld(seedPeer: PeerHello?) {
        phase = .joining(JoinAttempt(seedPeer: seedPeer, since: now, lastRequest: now, lastLeaderContact: now))
        localPeer.joinStartedAt = now
        outbox = Outbox()
        responses = PendingResponses()
        random = random.fork("next")
        replicatedLog = ReplicatedLog(localPeer.name, leaderLease: timeouts.leaderLease, random: random)
        emit(.leaveWorld)
        stepRaft { $0.start() }
    }

    /// Restarts this process's agents in the shared world, where they are marked as dead or have outdated data.
    mutating func rejoin() {
        phase = .joining(JoinAttempt(seedPeer: nil, since: now, lastRequest: now, lastLeaderContact: now))
        localPeer.joinStartedAt = now
        requestJoin()
    }

    /// Asks the transport to propose `Input.processJoined` with this process's agents.
    mutating func requestJoin() {
        guard case .joining(var attempt) = phase else { return }
        attempt.lastRequest = now
        phase = .joining(attempt)
        emit(.proposeJoin)
    }
}
