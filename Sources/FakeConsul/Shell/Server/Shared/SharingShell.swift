// SPDX-License-Identifier: MIT

/// Drives `ProcessReplication`: performs its effects on the host's world, sockets and timers.
final class SharingShell {
    /// The relationship between the host's world and the replicated log.
    enum Mode {
        case following
        /// The world is replaying events whose effects have already been performed.
        case repeating
        /// The world runs without events from other processes.
        case alone
    }

    unowned let host: Host
    private(set) var core: Sharing
    private(set) var mode = Mode.following
    /// The number of this process's first agent in the world.
    var firstAgent = 0
    /// This process's agents in the previous world.
    var formerAgents: [Agent] = []
    /// The health probes that started while this process was replaying or joining a world, and have not run here yet.
    var heldProbes: [ProbeID: Effect] = [:]
    /// The last event's join effects for agents of other processes. One of them may turn out to be ours, because a new
    /// agent is assigned to its process only after the event that adds it.
    var heldMeetings: [Effect] = []
    /// This process's agents at the time it rejoined its peers, and the number of Raft log entries that they had
    /// stored.
    private var broughtBack: (agents: [AgentRecord], entries: LogIndex)?

    var listeners: [Listener] = []
    var links: [LinkID: PeerLink] = [:]
    var lastLink: LinkID = 0
    /// The joins that are waiting for a peer to be in the same world.
    var meetings: [Meeting] = []
    private var heldAnswers: [RequestID: Response] = [:]
    /// The log index of the last event that the world has applied.
    private(set) var lastEvent: LogIndex = 0
    /// The completion handlers of clients that are waiting for a reset.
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
        // Closing the connections must not trigger any effects.
        isBusy = true
        mode = .alone

        for listener in listeners {
            listener.close()
        }

        for link in links.values {
            link.close()
        }
    }

    /// True if this process's events only take effect once they are committed to the replicated log.
    var keepsOrder: Bool { core.isShared && mode != .alone }

    // MARK: Inputs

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

    /// Starts checking the state of all processes periodically.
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

    /// Advances the shared time if an event is due or a request can make progress. Otherwise returns the time of the
    /// next event. Does nothing unless this process is the leader.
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

    /// Sends a response. The response to a write is held until enough processes have stored the write.
    func answer(_ id: RequestID, _ response: Response) {
        guard keepsOrder, response.status == .ok, let request = host.http?.pendingWrite(id) else {
            return host.respond(id, response)
        }
        heldAnswers[id] = response
        let datacenter = request.query["dc"].flatMap { $0.isEmpty ? nil : $0 } ?? core.own.datacenter
        tell(.answered(id, at: lastEvent, leader: host.world.leader(of: datacenter)))
    }

    /// Restarts the shared world without any data. Calls `completion` once this process has applied the reset, or on
    /// failure.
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
            // If this server stored more entries while it was cut off, it contributes them, as it would after a
            // restart.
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
            // On a client agent, the error has passed through two RPCs: to a server, and from there to the leader.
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
