// SPDX-License-Identifier: MIT

/// A process's part in a world that several processes share: facts in, effects out.
///
/// The processes are the members of a Raft group, in real time. Its log is the common order of events. Each process
/// applies them to its own copy of the world, and carries out the effects that concern its own agents. This value
/// decides whom the process joins, what it adds to the common order, and when it goes on alone. It has no sockets, no
/// clock and no world: the shell passes in what happens (`SharingFact`), and carries out what follows
/// (`SharingEffect`).
///
/// The files: `+Contacts` (connections, and who moves to whom), `+Order` (adding, applying and forgetting events),
/// `+Review` (what is late or lost), `CommonOrder`, `Outbox` and `StoredAnswers` (parts of the state).
struct Sharing {
    /// How far this process belongs to a shared world.
    enum Phase {
        /// It has a world of its own, and no other process has joined.
        case alone
        /// Its agents wait for a place in the shared world.
        case entering(Entry)
        /// Its agents are in the shared world. The mark tells its requests from those of other processes.
        case member(mark: UInt64)
        /// It cannot reach most of the others, and goes on alone with its copy of the world.
        case cutOff(mark: UInt64)
        /// It repeats the common order to return to the others, who may have seen its agents end meanwhile.
        case returning(mark: UInt64, isMissing: Bool)
    }

    /// The way into a shared world.
    struct Entry {
        /// The process that was asked for a place. Nil if this one has the common order already, or begins it.
        let guide: PeerHello?
        let since: Instant
        var lastRequest: Instant
        /// The last time at which the leading process sent a part of the common order.
        var lastNews: Instant
        /// Processes that want to join, and wait until this one has its own place.
        var guests: [SharedEntry] = []
    }

    /// A connection to another process.
    struct Contact {
        let id: LinkID
        let openedAt: Instant
        /// The process that should be at the other end, if this one opened the connection to a known one.
        let expected: String?
        /// The process at the other end, once it has introduced itself.
        var hello: PeerHello?
        /// The world that this process has last named as its own.
        var toldWorld: Instant?
        /// The last event of the snapshot that the other process got since its last greeting.
        var sentSnapshot: LogIndex = 0
    }

    /// This process, as it introduces itself.
    var own: PeerHello
    let seed: UInt64
    var phase = Phase.alone
    /// The open connections, the latest last.
    var contacts: [Contact] = []
    /// The failed attempts to reach a process since the last success.
    var failures: [String: Int] = [:]
    var order: CommonOrder
    var outbox = Outbox()
    var answers = StoredAnswers()

    var now = Instant(nanoseconds: 0)
    /// The virtual time in this process's copy of the world.
    var worldTime = Instant(nanoseconds: 0)
    /// The time of the last review, and of the last one that came late because this process had hung.
    var reviewedAt = Instant(nanoseconds: 0), wokeAt = Instant(nanoseconds: 0)
    var effects: [SharingEffect] = []
    /// True if another world may be worth a move, because this process or another one has news of its own.
    var mustCompareWorlds = false
    /// The facts that Raft has not been told yet.
    var raftFacts: [RaftFact] = []
    private var random: SeededRandom

    init(own: PeerHello, seed: UInt64, random: SeededRandom) {
        self.own = own
        self.seed = seed
        self.random = random
        order = CommonOrder(own.name, random: random)
    }

    /// Handles a fact. The effects must be carried out in order.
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
            // A process that has hung itself must not lead any more when it judges the others' silence.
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
            // If there is no leader now, the answer comes from the last one.
            let leader = leader ?? answers.lastLeader
            answers.lastLeader = leader
            let change = answers.lastChange
            answers.waiting.append(
                StoredAnswers.Waiting(id: id, event: event, change: change, leader: leader, since: now)
            )

            // The answer may be older than the end of the leader's process, or of most others.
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

    /// True if there is a common order, so that events take effect only as a part of it.
    var isShared: Bool {
        if case .alone = phase {
            false
        } else {
            true
        }
    }

    /// True while the agents of this process have no place in a world.
    var isEntering: Bool {
        if case .entering = phase {
            true
        } else {
            false
        }
    }

    /// Tells the requests of this process from those of others; nil if it is not in a shared world.
    var mark: UInt64? {
        switch phase {
        case .alone, .entering: nil
        case .member(let mark), .cutOff(let mark), .returning(let mark, _): mark
        }
    }

    /// True if this process decides about the common order.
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

    // MARK: Entering a shared world

    /// Makes this process's world the first shared one.
    mutating func found() {
        leaveWorld(guide: nil)
        let member = RaftServer(suffrage: .voter, id: ServerID(own.name), address: own.name)
        tell { try? $0.bootstrap(RaftConfiguration(servers: [member])) }
        tell { $0.standIfAlone() }
        append(.world(seed: seed))
        askForPlace()
    }

    /// Leaves the present world, with this process's agents.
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

    /// Starts this process's agents anew in the world of which it has a copy: there they have ended, or know less.
    mutating func rejoin() {
        phase = .entering(Entry(guide: nil, since: now, lastRequest: now, lastNews: now))
        own.start = now
        askForPlace()
    }

    /// Lets the shell propose `Fact.joined` with the agents.
    mutating func askForPlace() {
        guard case .entering(var entry) = phase else { return }
        entry.lastRequest = now
        phase = .entering(entry)
        emit(.bringAgents)
    }
}
