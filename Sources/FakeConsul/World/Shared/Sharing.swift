// SPDX-License-Identifier: MIT

/// The state machine that replicates a world across several processes. It takes inputs and returns effects.
///
/// The processes form a Raft group that runs in real time, and whose log orders all events. Each process applies the
/// events to its own copy of the world, and performs the effects that concern its own agents. This type decides which
/// peers the process joins, what it appends to the log, and when it runs on its own. It has no sockets, clock or world:
/// the shell passes in each `ReplicationInput` and performs the resulting `ReplicationEffect`s.
///
/// See `+Connections` for connecting to peers and merging worlds, `+Log` for appending, applying and compacting events,
/// and `+Timeouts` for the periodic checks. `ReplicatedLog`, `Outbox` and `PendingResponses` hold parts of the state.
struct Sharing {
    /// The state of this process's membership in a shared world.
    enum Phase {
        /// The process has its own world, and no other process has joined.
        case alone
        /// The process is waiting for its agents to be admitted to the shared world.
        case entering(Entry)
        /// The process's agents are in the shared world. The join ID distinguishes its requests from those of its
        /// peers.
        case member(mark: UInt64)
        /// The process cannot reach a majority, and runs its copy of the world on its own.
        case cutOff(mark: UInt64)
        /// The process is replaying the log to rejoin its peers, which may have declared its agents dead in the
        /// meantime.
        case returning(mark: UInt64, isMissing: Bool)
    }

    /// An attempt to join a shared world.
    struct Entry {
        /// The peer that received the join request. Nil if this process already has the log, or is bootstrapping it.
        let guide: PeerHello?
        let since: Instant
        var lastRequest: Instant
        /// The last time the leader sent this process a part of the log.
        var lastNews: Instant
        /// Join requests from other processes, which wait until this process has joined.
        var guests: [SharedEntry] = []
    }

    /// A connection to another process.
    struct Contact {
        let id: LinkID
        let openedAt: Instant
        /// The name of the expected peer, if this process opened the connection to a known one.
        let expected: String?
        /// The peer's hello, once it has arrived.
        var hello: PeerHello?
        /// The world that this process last announced to the peer.
        var toldWorld: Instant?
        /// The index of the last snapshot sent to the peer since its latest hello.
        var sentSnapshot: LogIndex = 0
    }

    /// The hello that describes this process.
    var own: PeerHello
    let seed: UInt64
    var phase = Phase.alone
    /// The open connections, oldest first.
    var contacts: [Contact] = []
    /// The number of consecutive connection failures, by process name.
    var failures: [String: Int] = [:]
    var order: CommonOrder
    var outbox = Outbox()
    var answers = StoredAnswers()

    var now = Instant(nanoseconds: 0)
    /// The virtual time in this process's copy of the world.
    var worldTime = Instant(nanoseconds: 0)
    /// The time of the last tick, and of the last tick that was late because this process had hung.
    var reviewedAt = Instant(nanoseconds: 0), wokeAt = Instant(nanoseconds: 0)
    var effects: [SharingEffect] = []
    /// True if this process or a peer has changed state, so that there may be a better world to join.
    var mustCompareWorlds = false
    /// The inputs that have not been passed to Raft yet.
    var raftFacts: [RaftFact] = []
    private var random: SeededRandom

    init(own: PeerHello, seed: UInt64, random: SeededRandom) {
        self.own = own
        self.seed = seed
        self.random = random
        order = CommonOrder(own.name, random: random)
    }

    /// Handles an input. The caller must perform the returned effects in order.
    mutating func handle(_ fact: SharingFact, at now: Instant, worldTime: Instant) -> [SharingEffect] {
        self.now = now
        self.worldTime = worldTime

        switch fact {
        case .opened(let link, let expected):
            contacts.append(Contact(id: link, openedAt: now, expected: expected))
            introduce(contacts.count - 1)
        case .received(let message, let link):
            received(message, over: link)
        case .closed(let link):
            lost(link)
        case .timePassed:
            fireTimers()
        case .reviewed(let processes):
            // Fire timers first: if this process was itself hung, it must step down before it marks silent peers as
            // hung.
            fireTimers()
            review(processes)
        case .proposed(let event):
            propose(event)
        case .worldIsDue:
            order.isTimeUnderWay = leads
            append(.time)
        case .hasNewerData:
            rejoin()
        // Later events come from a world that this process is about to leave.
        case .changedData(let event):
            if event <= order.applied {
                answers.lastChange = event
            }
        case .saved(let snapshot):
            saved(snapshot)
        case .storedData:
            answers.stored[own.name] = order.applied
            for contact in contacts where contact.hello != nil {
                emit(.send(.stored(order.applied), over: contact.id))
            }
            releaseAnswers()
        case .answered(let id, let event, let leader):
            // If there is currently no leader, the response came from the previous one.
            let leader = leader ?? answers.lastLeader
            answers.lastLeader = leader
            let change = answers.lastChange
            answers.waiting.append(
                StoredAnswers.Waiting(id: id, event: event, change: change, leader: leader, since: now)
            )

            // The leader's process, or a majority of processes, may have exited since the response was produced.
            if let leader, contact(leader) == nil, failures[leader] != nil {
                failAnswers(of: leader)
            }
            if event < answers.aloneSince {
                failAnswers()
            }

            releaseAnswers()
        }

        if mustCompareWorlds {
            compareWorlds()
        }

        return effects.takeAll()
    }

    mutating func emit(_ effect: SharingEffect) {
        effects.append(effect)
    }

    // MARK: State for the shell

    /// True if there is a replicated log, in which case events only take effect through it.
    var isShared: Bool {
        if case .alone = phase {
            false
        } else {
            true
        }
    }

    /// True while this process's agents are waiting to be admitted to a world.
    var isEntering: Bool {
        if case .entering = phase {
            true
        } else {
            false
        }
    }

    /// The ID that distinguishes this process's requests from those of its peers; nil outside a shared world.
    var mark: UInt64? {
        switch phase {
        case .alone, .entering: nil
        case .member(let mark), .cutOff(let mark), .returning(let mark, _): mark
        }
    }

    /// True if this process is the Raft leader of the replicated log.
    var leads: Bool { isShared && order.raft.isLeader }

    /// True if the process must report that it has stored the latest changes of its agents' data.
    var mustReportStorage: Bool {
        if case .member = phase {
            answers.lastChange > answers.stored[own.name, default: 0]
        } else {
            false
        }
    }

    /// The next time at which `timePassed` is due.
    var nextDeadline: Instant? { isShared ? order.timers.map(\.deadline).min() : nil }

    // MARK: Joining a shared world

    /// Bootstraps a shared world with this process as its only member.
    mutating func found() {
        leaveWorld(guide: nil)
        let member = RaftServer(suffrage: .voter, id: ServerID(own.name), address: own.name)
        tell { try? $0.bootstrap(RaftConfiguration(servers: [member])) }
        tell { $0.standIfAlone() }
        append(.world(seed: seed))
        askForPlace()
    }

    /// Removes this process and its agents from the current world.
    mutating func leaveWorld(guide: PeerHello?) {
        phase = .entering(Entry(guide: guide, since: now, lastRequest: now, lastNews: now))
        own.start = now
        outbox = Outbox()
        answers = StoredAnswers()
        random = random.fork("next")
        order = CommonOrder(own.name, random: random)
        emit(.leaveWorld)
        tell { $0.start() }
    }

    /// Restarts this process's agents in the shared world, where they are marked as dead or have outdated data.
    mutating func rejoin() {
        phase = .entering(Entry(guide: nil, since: now, lastRequest: now, lastNews: now))
        own.start = now
        askForPlace()
    }

    /// Asks the shell to propose `Input.processJoined` with this process's agents.
    mutating func askForPlace() {
        guard case .entering(var entry) = phase else { return }
        entry.lastRequest = now
        phase = .entering(entry)
        emit(.bringAgents)
    }
}
