// SPDX-License-Identifier: MIT

import FakeConsul

/// Drives `ProcessReplication`: performs its effects on the host's world, sockets and timers.
final class ReplicationTransport: HostReplication {
    /// The relationship between the host's world and the replicated log.
    enum Mode {
        /// The world applies events as they are committed to the log.
        case following
        /// The world is replaying events whose effects have already been performed.
        case replaying
        /// The world runs without events from other processes.
        case standalone
    }

    /// The host owns its transport, and releases it when it closes.
    unowned let host: Host
    private(set) var core: ProcessReplication
    private(set) var mode = Mode.following
    /// The index of this process's first agent among all agents in the world.
    var firstAgent = 0
    /// This process's agents in the previous world.
    var previousAgents: [Agent] = []
    /// The health probes that started while this process was replaying or joining a world, and have not run here yet.
    var deferredProbes: [ProbeID: Effect] = [:]
    /// The last event's join effects for agents of other processes. One of them may turn out to be ours, because a new
    /// agent is assigned to its process only after the event that adds it.
    var deferredJoins: [Effect] = []
    /// This process's agents at the time it rejoined its peers, and the number of Raft log entries that they had
    /// stored.
    private var rejoinState: (agents: [AgentRecord], entries: LogIndex)?

    var listeners: [Listener] = []
    var links: [PeerConnectionID: PeerLink] = [:]
    var lastLink: PeerConnectionID = 0
    /// The join attempts in progress. Each succeeds once the peer and this process share a world.
    var outgoingJoins: [OutgoingJoin] = []
    private var heldResponses: [RequestID: Response] = [:]
    /// The log index of the last event that the world has applied.
    private(set) var lastEvent: LogIndex = 0
    /// The completion handlers of clients that are waiting for a reset.
    private var resetCompletions: [(Result<Void, FakeConsulError>) -> Void] = []

    private var effects: [ReplicationEffect] = []
    /// True while effects are being performed. Reentrant calls to `handle` then only queue their effects.
    private var isPerformingEffects = false
    private var timer: (id: EventID, deadline: Instant)?
    var isTicking = false
    private var hasLoggedExperimentalWarning = false

    private static let noLeader = Response.text("No cluster leader", .internalServerError)
    private static let noMajority = Response.text(
        "No cluster leader: fake-consul accepts no changes without a majority of the server processes. "
            + "To test outages, run all agents in one process (-sim-servers, -sim-clients or -sim-datacenters), "
            + "and inject faults with `fake-consul sim`",
        .internalServerError
    )

    /// The endpoints that change something without a Consul leader.
    private static let pathsWithoutLeader = ["/v1/agent/", "/v1/event/", "/v1/operator/keyring", "/sim/"]
    /// The endpoints that only read, despite their method, or that act on the process instead of its world.
    private static let pathsWithoutLoss = [
        "/v1/agent/connect/authorize", "/v1/internal/acl/authorize", "/v1/agent/join/", "/v1/agent/leave",
        "/sim/v1/clock/sleep", "/sim/v1/journal/verify", "/sim/v1/listeners", "/sim/v1/recordings",
        "/sim/v1/scenarios/", "/sim/v1/schedules",
    ]

    init(_ host: Host, localPeer: PeerHello, timeouts: ReplicationTimeouts) {
        self.host = host
        let random = SeededRandom(seed: .random(in: .min ... .max))
        core = ProcessReplication(localPeer: localPeer, seed: host.plan.seed, random: random, timeouts: timeouts)
    }

    func close() {
        // Closing the connections must not trigger any effects.
        isPerformingEffects = true
        mode = .standalone

        for listener in listeners {
            listener.close()
        }

        for link in links.values {
            link.close()
        }
    }

    /// True if this process's events only take effect once they are committed to the replicated log.
    var usesReplicatedLog: Bool { core.phase.isShared && mode != .standalone }

    var isJoining: Bool { core.phase.isJoining }

    /// The number of Raft log entries that this process's servers have stored.
    private var storedEntries: LogIndex { host.ownAgents.reduce(0) { $0 + $1.storedEntries } }

    // MARK: Inputs

    func handle(_ input: ReplicationInput) {
        effects += core.handle(input, at: host.loop.clock.now, worldTime: host.now)
        if isPerformingEffects {
            return
        }

        isPerformingEffects = true
        var next = 0
        while next < effects.count {
            perform(effects[next])
            next += 1
        }

        effects = []
        isPerformingEffects = false

        if core.needsStorageFlush {
            host.flushStorage()
            return handle(.dataPersisted)
        }

        checkOutgoingJoins()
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
                self?.handle(.deadlineReached)
            }
            return (id, deadline)
        }
    }

    /// Starts checking the state of all processes periodically.
    func startTicking() {
        isTicking = true
        host.loop.schedule(after: ProcessReplication.tickInterval, owner: self) { $0.startTicking() }
        checkProcesses()
    }

    private func checkProcesses() {
        let names = host.world.processes.keys
        handle(.tick(Dictionary(uniqueKeysWithValues: names.map { ($0, processState($0)) })))
    }

    func processState(_ name: String) -> ProcessState {
        host.world.state(of: name, seenBy: host.ownAgents.first)
    }

    /// Advances the shared time if an event is due or a request can make progress. Otherwise returns the time of the
    /// next event. Does nothing unless this process is the leader.
    func advance(to now: Instant) -> Instant? {
        guard core.isLeader,
            !core.replicatedLog.isTimeEventPending,
            let next = host.world.nextDeadline
        else {
            return nil
        }

        if next > now, !host.world.canRequestsProgress(at: now) {
            return next
        }

        handle(.worldDeadlineReached)
        return nil
    }

    /// Sends a response. The response to a write is held until enough processes have stored the write.
    func respond(_ id: RequestID, _ response: Response) {
        // The request may have started before this process lost its peers, or before its server became the leader.
        if isDetached, response.status == .ok, let request = host.listeners.http.pendingRequest(id) {
            return host.respond(id, rejection(of: request) ?? response)
        }

        guard usesReplicatedLog, response.status == .ok, let request = host.listeners.http.pendingWrite(id) else {
            return host.respond(id, response)
        }
        heldResponses[id] = response
        let datacenter = request.query["dc"].flatMap { $0.isEmpty ? nil : $0 } ?? core.localPeer.datacenter
        handle(.responseReady(id, at: lastEvent, leader: host.world.leader(of: datacenter)))
    }

    /// Restarts the shared world without any data. Calls `completion` once this process has applied the reset, or on
    /// failure.
    func reset(_ completion: @escaping (Result<Void, FakeConsulError>) -> Void) {
        if mode == .standalone {
            return completion(.failure(FakeConsulError("this process has lost contact with a majority of processes")))
        }

        do throws(FakeConsulError) {
            if try host.planWithNewSeedData() != nil {
                throw FakeConsulError("nothing was reset: several processes need a restart to load changed seed data")
            }
        } catch {
            return completion(.failure(error))
        }

        var completion: ((Result<Void, FakeConsulError>) -> Void)? = completion
        resetCompletions.append { completion.take()?($0) }
        self.handle(.proposed(.reset))
        host.loop.schedule(after: core.timeouts.rpcHold) {
            completion.take()?(.failure(FakeConsulError("the processes have no leader")))
        }
    }

    // MARK: Without a majority

    /// Stops following the replicated log. The world is discarded when this process reaches its peers again.
    func detach() {
        mode = .standalone
        runStandalone()
    }

    var isDetached: Bool { mode == .standalone }

    func rejection(of request: Request) -> Response? {
        let matches = { (prefix: String) in request.path.starts(with: prefix.utf8) }
        guard isDetached,
            ![.get, .head, .options].contains(request.method),
            !Self.pathsWithoutLoss.contains(where: matches)
        else {
            return nil
        }

        // The other writes fail as in Consul, unless this is the only server of its datacenter.
        let canSucceed = Self.pathsWithoutLeader.contains(where: matches) || host.ownAgents.contains { $0.isLeader }
        return canSucceed ? Self.noMajority : nil
    }

    /// The same for an event that was proposed before this process lost its peers.
    private func rejection(of event: ReplicatedEvent) -> Response? {
        guard case .input(.request(let request, _, _)) = event else { return isDetached ? Self.noMajority : nil }
        return rejection(of: request)
    }

    // MARK: Effects

    private func perform(_ effect: ReplicationEffect) {
        switch effect {
        case .connect(let peer):
            connect(to: peer)
        case .sendHello(var hello, let link):
            hello.purpose = purpose(of: link)
            links[link]?.send(.hello(hello))
        case .send(let message, let link):
            links[link]?.send(message)
        case .close(let link):
            links[link]?.close()
        case .rejected(let peer, let reason, let link):
            handleRejectedJoin(peer, reason, over: link)
        case .leaveWorld:
            mode = .following
            enterWorld(seed: 0, at: host.now)
        case .proposeJoin:
            let own = host.ownAgents.isEmpty ? previousAgents[...] : host.ownAgents
            let agents = rejoinState?.agents ?? own.map { AgentRecord($0) }
            handle(.proposed(.input(.processJoined(process: core.localPeer, agents))))
        case .begin(let seed, let time):
            enterWorld(seed: seed, at: time)
        case .reset(let processes, let seed, let time):
            heldResponses = [:]
            resetSharedWorld(processes, seed: seed, at: time)
            host.performEffects()
            for completion in resetCompletions.takeAll() {
                completion(.success(()))
            }
        case .apply(let event, let time, let index):
            apply(event, at: time, index: index)
        case .save(let snapshot):
            do {
                try save(snapshot)
            } catch {
                logSkippedEvent(error.message)
            }
        case .load(let snapshot):
            do {
                try load(snapshot)
            } catch {
                logSkippedEvent(error.message)
            }
        case .serve:
            if mode != .replaying {
                rejoinState = nil
            }
            serveOwnAgents()
            logExperimentalWarning()
            for join in deferredJoins.takeAll() {
                host.perform(join)
            }
        case .skipped(let reason):
            logSkippedEvent(reason)
        case .tickNow:
            checkProcesses()
        case .detach:
            detach()
        case .beginResync:
            rejoinState = (host.ownAgents.map { AgentRecord($0) }, storedEntries)
            mode = .replaying
        case .endResync:
            mode = .following
            resumeExternalWork()
            // If this server stored more entries during the partition, it rejoins with them, as it would after a
            // restart.
            if let entries = rejoinState?.entries, entries > storedEntries {
                handle(.hasNewerData)
            } else {
                rejoinState = nil
            }
        case .release(let id):
            if let response = heldResponses.removeValue(forKey: id) {
                host.respond(id, response)
            }
        case .fail(let id):
            heldResponses[id] = nil
            host.respond(id, Self.noLeader)
        case .failWithLeaderLost(let id):
            heldResponses[id] = nil
            // On a client agent, the error has passed through two RPCs: to a server, and from there to the leader.
            let calls = host.ownAgents.first?.identity.isServer == true ? 1 : 2
            let text = String(repeating: "rpc error making call: ", count: calls) + "EOF"
            host.respond(id, .text(text, .internalServerError))
        case .failPendingRequests:
            for waiting in host.listeners.http.pendingRequests {
                host.respond(waiting.id, Self.noLeader)
            }
        }
    }

    private func apply(_ event: ReplicatedEvent, at time: Instant, index: LogIndex) {
        if let id = event.clientRequestID, let rejection = rejection(of: event) {
            return host.respond(id, rejection)
        }

        lastEvent = index
        deferredJoins = []
        do {
            try host.world.apply(event, at: time)
        } catch {
            logSkippedEvent(error.message)
        }
        host.performEffects()
    }

    private func save(_ snapshot: ReplicationSnapshot) throws(FormatError) {
        lastEvent = snapshot.index
        defer { host.performEffects() }
        try host.world.apply(.checkpoint, at: snapshot.time)
        guard let checkpoint = try host.world.takeCheckpoint() else { return }

        var snapshot = snapshot
        snapshot.world = host.clock.virtual.binaryEncoding + checkpoint.binaryEncoding
        handle(.saved(snapshot))
    }

    private func load(_ snapshot: ReplicationSnapshot) throws(FormatError) {
        var reader = BinaryReader(snapshot.world)
        let (clock, checkpoint): (VirtualClock, Checkpoint) = (try reader.value(), try reader.value())
        lastEvent = snapshot.index
        deferredJoins = []
        enterWorld(seed: snapshot.seed, at: checkpoint.time)
        host.clock.replace(with: clock)
        try host.world.apply(.checkpoint(checkpoint))
        host.performEffects()
    }

    /// Warns once: at startup if the agent is configured to join others, and otherwise when it first shares a world.
    func logExperimentalWarning() {
        guard !hasLoggedExperimentalWarning else { return }
        hasLoggedExperimentalWarning = true
        host.writeLog(
            .warn,
            "Clusters of several fake-consul processes are experimental. To test the loss of quorum, use -sim-servers"
        )
    }

    private func logSkippedEvent(_ reason: String) {
        host.writeLog(.error, "Skipped an invalid event from another process", ["error": reason])
    }
}
