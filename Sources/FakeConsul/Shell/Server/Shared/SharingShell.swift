// SPDX-License-Identifier: MIT

/// Connects `Sharing` to the machine: carries out its effects on the host's world, its sockets and its timers.
final class SharingShell {
    /// The relation between the host's world and the common order.
    enum Mode {
        case following
        /// The world repeats events whose effects have been carried out before.
        case repeating
        /// The world goes on without events of other processes.
        case alone
    }

    unowned let host: Host
    private(set) var core: Sharing
    private(set) var mode = Mode.following
    /// The number of this process's first agent in the world.
    var firstAgent = 0
    /// This process's agents in the world before.
    var formerAgents: [Agent] = []
    /// The health probes that run in a world that this process repeats or enters, but not here yet.
    var heldProbes: [ProbeID: Effect] = [:]
    /// The meetings of the last event that were not for this process. Those of an agent that has just joined may be:
    /// it belongs to its process only after that event.
    var heldMeetings: [Effect] = []
    /// This process's agents when it returned to the others, and the number of entries that they had stored.
    private var broughtBack: (agents: [AgentRecord], entries: LogIndex)?

    var listeners: [Listener] = []
    var links: [LinkID: PeerLink] = [:]
    var lastLink: LinkID = 0
    /// Calls that wait until a process is in the same world.
    var meetings: [Meeting] = []
    private var heldAnswers: [RequestID: Response] = [:]
    /// The last event that the world has applied.
    private(set) var lastEvent: LogIndex = 0
    /// The clients that wait for a reset.
    private var resets: [(Result<Void, FaultRefusal>) -> Void] = []

    private var effects: [SharingEffect] = []
    private var isBusy = false
    private var timer: (id: EventID, deadline: Instant)?
    var isWatching = false

    private static let noLeader = Response.text("No cluster leader", .internalServerError)

    init(_ host: Host, own: PeerHello) {
        self.host = host
        let random = SeededRandom(seed: .random(in: .min ... .max))
        core = Sharing(own: own, seed: host.plan.seed, random: random)
    }

    func close() {
        // Nothing may follow from the end of the connections.
        isBusy = true
        mode = .alone

        for listener in listeners {
            listener.close()
        }

        for link in links.values {
            link.close()
        }
    }

    /// True if the events of this process take effect only as a part of the common order.
    var keepsOrder: Bool { core.isShared && mode != .alone }

    // MARK: Facts

    func tell(_ fact: SharingFact) {
        effects += core.handle(fact, at: host.loop.clock.now, worldTime: host.now)
        if isBusy {
            return
        }

        isBusy = true
        var next = 0
        while next < effects.count {
            carryOut(effects[next])
            next += 1
        }

        effects = []
        isBusy = false

        if core.mustReportStorage {
            host.flushDirectories()
            return tell(.storedData)
        }

        reviewMeetings()
        setTimer()
    }

    private func setTimer() {
        let deadline = core.nextDeadline
        guard deadline != timer?.deadline else { return }

        if let timer {
            host.loop.cancel(timer.id)
        }

        timer = deadline.map { deadline in
            let id = host.loop.schedule(at: deadline) { [weak self] in
                self?.timer = nil
                self?.tell(.timePassed)
            }
            return (id, deadline)
        }
    }

    /// Reviews the processes regularly from now on.
    func watch() {
        isWatching = true
        host.loop.schedule(after: Sharing.reviewInterval) { [weak self] in self?.watch() }
        review()
    }

    private func review() {
        let names = host.world.processes.keys
        tell(.reviewed(Dictionary(uniqueKeysWithValues: names.map { ($0, processState($0)) })))
    }

    func processState(_ name: String) -> ProcessState {
        host.world.state(of: name, seenBy: host.ownAgents.first)
    }

    /// Lets time pass if something in the world is due, or a request can go on. Returns the time of the next event, if
    /// this process leads.
    func advance(to now: Instant) -> Instant? {
        guard core.leads,
            !core.order.isTimeUnderWay,
            let next = host.world.cluster.machines.nextDeadline
        else {
            return nil
        }

        if next > now, host.world.cluster.nextStepOfRequests(upTo: now + Cluster.longestLead) == nil {
            return next
        }

        tell(.worldIsDue)
        return nil
    }

    /// Sends an answer. That to a write waits until enough processes have stored it.
    func answer(_ id: RequestID, _ response: Response) {
        guard keepsOrder, response.status == .ok, let request = host.http?.pendingWrite(id) else {
            return host.respond(id, response)
        }
        heldAnswers[id] = response
        let datacenter = request.query["dc"].flatMap { $0.isEmpty ? nil : $0 } ?? core.own.datacenter
        tell(.answered(id, at: lastEvent, leader: host.world.leader(of: datacenter)))
    }

    /// Starts the shared world again, without any data. Calls `tell` when this process has done it, or cannot.
    func reset(_ tell: @escaping (Result<Void, FaultRefusal>) -> Void) {
        if mode == .alone {
            return tell(.failure(FaultRefusal("this process has lost contact with most of the others")))
        }

        var tell: ((Result<Void, FaultRefusal>) -> Void)? = tell
        resets.append { tell.take()?($0) }
        self.tell(.proposed(.reset))
        host.loop.schedule(after: Sharing.patience) {
            tell.take()?(.failure(FaultRefusal("the processes have no leader")))
        }
    }

    // MARK: Effects

    private func carryOut(_ effect: SharingEffect) {
        switch effect {
        case .connect(let other):
            connect(to: other)
        case .introduce(var hello, let link):
            hello.purpose = purpose(of: link)
            links[link]?.send(.hello(hello))
        case .send(let message, let link):
            links[link]?.send(message)
        case .close(let link):
            links[link]?.close()
        case .refused(let other, let reason, let link):
            refused(other, reason, over: link)
        case .leaveWorld:
            mode = .following
            host.enterWorld(seed: 0, at: host.now)
        case .bringAgents:
            let own = host.ownAgents.isEmpty ? formerAgents[...] : host.ownAgents
            let agents = broughtBack?.agents ?? own.map { AgentRecord($0) }
            tell(.proposed(.fact(.joined(process: core.own, agents))))
        case .begin(let seed, let time):
            host.enterWorld(seed: seed, at: time)
        case .reset(let processes, let seed, let time):
            heldAnswers = [:]
            host.resetShared(processes, seed: seed, at: time)
            host.carryOutEffects()
            for tell in resets.takeAll() {
                tell(.success(()))
            }
        case .apply(let event, let time, let index):
            lastEvent = index
            heldMeetings = []
            do {
                try host.world.apply(event, at: time)
            } catch {
                skipped(error.message)
            }
            host.carryOutEffects()
        case .save(let snapshot):
            do {
                try save(snapshot)
            } catch {
                skipped(error.message)
            }
        case .load(let snapshot):
            do {
                try load(snapshot)
            } catch {
                skipped(error.message)
            }
        case .serve:
            if mode != .repeating {
                broughtBack = nil
            }
            host.serve(host.world.processes[core.own.name] ?? [], through: self)
            for meeting in heldMeetings.takeAll() {
                host.carryOut(meeting)
            }
        case .skipped(let reason):
            skipped(reason)
        case .review:
            review()
        case .leaveOthers:
            mode = .alone
            host.leaveOthers()
        case .repeatEvents:
            broughtBack = (host.ownAgents.map { AgentRecord($0) }, host.storedEntries)
            mode = .repeating
        case .returned:
            mode = .following
            host.takeUpWork(heldProbes)
            heldProbes = [:]
            // If this server has stored more meanwhile, it brings that, as after a restart.
            if broughtBack?.entries ?? 0 > host.storedEntries {
                tell(.hasNewerData)
            } else {
                broughtBack = nil
            }
        case .release(let id):
            if let response = heldAnswers.removeValue(forKey: id) {
                host.respond(id, response)
            }
        case .fail(let id):
            heldAnswers[id] = nil
            host.respond(id, Self.noLeader)
        case .loseLeader(let id):
            heldAnswers[id] = nil
            // A client agent has called a server, which has called the leader.
            let calls = host.ownAgents.first?.server == nil ? 2 : 1
            let text = String(repeating: "rpc error making call: ", count: calls) + "EOF"
            host.respond(id, .text(text, .internalServerError))
        case .failWaiting:
            for waiting in host.http?.unanswered ?? [] {
                host.respond(waiting.id, Self.noLeader)
            }
        }
    }

    private func save(_ snapshot: OrderSnapshot) throws(FormatError) {
        lastEvent = snapshot.index
        defer { host.carryOutEffects() }
        try host.world.apply(.checkpoint, at: snapshot.time)
        guard let checkpoint = try host.world.takeCheckpoint() else { return }

        var snapshot = snapshot
        snapshot.world = host.clock.binaryForm + checkpoint.binaryForm
        tell(.saved(snapshot))
    }

    private func load(_ snapshot: OrderSnapshot) throws(FormatError) {
        var reader = BinaryReader(snapshot.world)
        let (clock, checkpoint): (VirtualClock, Checkpoint) = (try reader.value(), try reader.value())
        lastEvent = snapshot.index
        heldMeetings = []
        host.enterWorld(seed: snapshot.seed, at: checkpoint.time)
        host.clock = clock
        try host.world.take(.checkpoint(checkpoint))
        host.carryOutEffects()
    }

    private func skipped(_ reason: String) {
        host.say(.error, "Another process has sent an event that makes no sense", ["error": reason])
    }
}
