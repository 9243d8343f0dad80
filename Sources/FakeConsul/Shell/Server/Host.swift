// SPDX-License-Identifier: MIT

/// Connects a world to the real machine: feeds it requests and time, and performs its effects.
///
/// Must only be used on the event loop's thread. Before the loop runs, the thread that created the host may use it.
final class Host {
    let loop: EventLoop
    var world: World
    /// Nil unless other processes can join this one.
    var replication: ReplicationTransport?
    var clock: VirtualClock { didSet { sharedClock { $0 = clock } } }
    /// A copy of the clock for other threads.
    let sharedClock: Locked<VirtualClock>
    var sleepers = Sleepers()
    /// Pending requests to sleep, with their timers.
    var sleepingClients: [RequestID: EventID] = [:]
    var advances = ClockAdvanceQueue()
    var live = LiveClients()
    /// The scenarios that control API clients can run; nil for none.
    var scenarios: ScenarioLibrary?
    /// True while a scenario or a recording is being played.
    var isPlaying = false
    /// Closures to call after the next event in the cluster, and the trace's length when the last one was added.
    var watchers: [() -> Void] = []
    var watchedTrace = 0
    /// The real time of the last request or response over a socket.
    var lastTraffic = Instant(nanoseconds: 0)
    /// Control API commands that need the shell and have not been executed yet.
    private(set) var pendingCommands: [PendingControlCommand] = []
    var plan: WorldPlan
    private(set) var http: HTTPServer?
    var audit: AuditLog?
    var tls: TLSAcceptor?
    private(set) var dns: DNSServer?
    var agentListeners: [Int: AgentListeners] = [:]
    /// The agents whose listeners are only opened on demand.
    var agentsWithoutListeners: Set<Int> = []
    /// Opens the listeners of an agent.
    var openAgent: ((Int) throws(IOError) -> Void)?
    /// The address of the control API, as `host:port`. Empty until `listenForControl` has been called.
    var simAddress = ""
    /// True if the control API is not on the first default port, because another program is using it.
    var isSimPortTaken = false
    var simAccess = SimAccess()
    let requests = DirectRequests()
    var tunnels = InstanceTunnels()
    private(set) var directories: [Int: DataDirectory]
    /// The directory in which agents without a data directory look for operator-provided files; nil for none.
    let operatorDirectory: String?

    /// The TLS contexts for health checks. All agents have the same certificates.
    private(set) lazy var probeTLS = ProbeTLSContexts { [unowned self] in
        ownAgent(0).configuration.tls.internalRPC
    }

    private lazy var externalTasks = ExternalTasks(loop: loop, tls: probeTLS)
    /// True if the world comes from a recording. It must not probe or execute anything, because recordings are
    /// untrusted.
    private let isReplay: Bool
    private var participants: [any EventLoop.Participant] = []
    /// A socket that keeps other simulations from using the same addresses for their instances; -1 for none.
    var instanceAddressLock: Int32 = -1
    /// The file error that stopped the world, if any.
    private(set) var failure: String?
    /// Called once if a file error stops the world, after all its sockets have been closed.
    var onFailure: ((String) -> Void)?
    /// Called when a client asks an agent to reload its configuration.
    var onReload: ((Int) -> String?)?
    /// Called with an exit status when the only agent has left its cluster or failed to join one, so the process exits.
    var onStop: ((Int32) -> Void)?
    /// The number of pending in-process calls that may auto-advance a paused clock.
    var autoAdvanceCount = 0

    /// Starts a world. Clients can reach it after `listen`, once the loop runs.
    ///
    /// - Parameters:
    ///   - directories: the data directories, keyed by agent number. The plan already contains their data.
    ///   - operatorDirectory: the directory in which the other agents look for operator-provided files.
    ///   - world: the world of a replayed recording, which continues with a paused clock; nil for a new world.
    init(
        loop: EventLoop,
        plan: WorldPlan,
        directories: [Int: DataDirectory] = [:],
        operatorDirectory: String? = nil,
        world: World? = nil
    ) {
        self.loop = loop
        var plan = plan

        // Faults can add instances later.
        if world == nil {
            (plan.instanceAddresses, instanceAddressLock) = InstanceAddressRange.reserve(for: plan)
        }

        self.plan = plan
        self.directories = directories
        self.operatorDirectory = operatorDirectory
        isReplay = world != nil
        let start = loop.clock.now
        var clock = VirtualClock(realTime: start, virtualTime: world?.cluster.now ?? start)

        if plan.startsPaused || world != nil {
            clock.pause(at: start)
        }

        self.clock = clock
        sharedClock = Locked(clock)
        self.world = world ?? World(plan, now: start)
        readDataFiles()
        self.plan.discardData()
        loop.core = self

        // Must be added before the HTTP and DNS servers, which send the responses.
        if !directories.isEmpty || plan.recording != nil {
            loop.add(self)
        }
    }

    /// Returns the HTTP server for all listeners. The first call creates it.
    func openServer() -> HTTPServer {
        let http = self.http ?? HTTPServer(loop: loop, service: self)
        self.http = http
        return http
    }

    func openDNS() -> DNSServer {
        let dns =
            self.dns
            ?? DNSServer(loop: loop) { [unowned self] packet, id, listener, isTCP, client in
                world.report(
                    .dns(
                        packet,
                        id,
                        agent: ownAgent(listener.agent).number,
                        isTCP: isTCP,
                        client: client
                    )
                )
            }

        self.dns = dns
        return dns
    }

    func run() {
        _ = run(upTo: loop.clock.now)
    }

    private func report(_ input: Input) {
        world.report(input)
        run()
    }

    // MARK: Reset and shutdown

    /// Recreates the world from its plan and deletes all stored data. Only the time is kept, because it never goes
    /// back.
    func reset() {
        cancelPendingWork()
        closeInstances()
        forEachDirectory { (directory) throws(IOError) in try directory.wipe() }
        world = World(plan, now: now)
        restartStreams()
        readDataFiles()
        acceptAllConnections()
        run()
    }

    /// Stops the world and closes all sockets. Must be called only once.
    func close() {
        flushDirectories()
        shutDown()
    }

    /// Adds a participant to the event loop until the world stops.
    func addParticipant(_ participant: any EventLoop.Participant) {
        participants.append(participant)
        loop.add(participant)
    }

    private func shutDown() {
        replication?.close()
        world.replicate = nil
        endSleepsAndAdvances()
        cancelPendingWork()
        world.recorder?.end()

        for participant in participants.takeAll() {
            participant.flush()
            loop.remove(participant)
        }

        // Cleared only now, because the participants need it to find this process's agents.
        replication = nil
        audit = nil
        http?.closeAll()
        http = nil
        dns?.closeAll()
        dns = nil

        if instanceAddressLock >= 0 {
            closeDescriptor(instanceAddressLock)
        }

        loop.remove(self)
        for directory in directories.values {
            directory.close()
        }

        directories = [:]
    }

    func fail(_ error: IOError) {
        guard failure == nil else { return }
        failure = error.message
        shutDown()
        onFailure?(error.message)
    }

    /// Cancels all probes, commands and requests, and resets clients' connections.
    ///
    /// - Parameter keepingClients: true to keep the connections of clients whose response has not started.
    func cancelPendingWork(keepingClients: Bool = false) {
        externalTasks.cancelAll()
        dns?.dropAll()
        requests.dropAll()
        requests.dropQuestions()
        resetTunnels()
        http?.resetConnections { $0.listener != .control && (!keepingClients || $0.hasResponseStarted) }
    }

    // MARK: In-process requests

    /// Sends an in-process request to an agent.
    ///
    /// - Parameter completion: called once. The response is nil if the connection broke, for example because the
    ///   agent's process died.
    func send(_ request: Request, to agent: Int = 0, completion: @escaping (Response?) -> Void) {
        guard failure == nil else { return completion(nil) }

        run()
        guard !refusesConnections(to: agent) else { return completion(nil) }

        let id = requests.add(to: agent) { [unowned self] _, response in
            flushDirectories()
            completion(failure == nil ? response : nil)
        }

        world.received(request, id: id, at: agent)
        run()
    }
}

extension Host: EventLoop.Core {
    func run(upTo now: Instant) -> Instant? {
        if let replication, replication.usesReplicatedLog {
            return run(upTo: now, with: replication)
        }

        catchUp(to: clock.time(at: now))
        settleRequests(at: now)
        performEffects()
        performCommands()
        notifyWatchersIfChanged()
        return nextEvent.flatMap { clock.realDeadline(of: $0) }
    }

    func performCommands() {
        while !pendingCommands.isEmpty {
            perform(pendingCommands.removeFirst())
            performEffects()
        }
    }

    func performEffects() {
        world.performEffects { perform($0) }
    }

    func respond(_ id: RequestID, _ response: Response) {
        lastTraffic = loop.now
        audit?.recordResponse(id, response.status.code)
        http?[id]?.respond(response)
    }

    /// Completes client requests that are only waiting for RPCs between agents, so that clients don't have to wait for
    /// them. While the clock runs, the cluster may only get slightly ahead of it.
    private func settleRequests(at now: Instant) {
        let deadline = clock.time(at: now) + (clock.isPaused ? Self.maxSettleTime : Cluster.maxClockLead)
        world.cluster.settleRequests(upTo: deadline, includingDelays: autoAdvanceCount > 0 && clock.isPaused)
        catchUpClock(at: now)
    }

    private static let maxSettleTime = Duration.seconds(600)

    /// Advances the clock if the cluster is too far ahead of it. A paused clock would never catch up by itself.
    func catchUpClock(at now: Instant) {
        let lead = clock.isPaused ? .zero : Cluster.maxClockLead
        let excess = world.cluster.now - clock.time(at: now) - lead
        if excess > .zero {
            clock.advance(by: excess, at: now)
        }
    }

    func perform(_ effect: Effect) {
        guard let effect = localEffect(of: effect) else { return }

        if requests.perform(effect, of: world) || isReplay && world.performIsolated(effect) {
            return
        }
        if performTunnelEffect(effect) {
            return
        }

        switch effect {
        case .persist(let agent, let change):
            do throws(IOError) {
                try directories[agent]?.store(change)
            } catch {
                fail(error)
            }
        case .respond(let id, let response):
            if let replication {
                replication.respond(id, response)
            } else {
                respond(id, response)
            }
        case .control(let id, let command, let makeResponse):
            pendingCommands.append(PendingControlCommand(id: id, command: command, completion: makeResponse))
        case .begin(let id, let response):
            audit?.recordResponse(id, response.status.code)
            http?[id]?.beginStream(response)
        case .send(let id, let chunk):
            if http?[id]?.sendChunk(chunk) != true {
                _ = world.clientHungUp(id)
            }
        case .end(let id):
            http?[id]?.endStream()
        case .hangUp(let id, let mode, let response):
            audit?.discardRequest(id)
            http?[id]?.hangUp(mode, response)
        case .probe(let id, let request):
            externalTasks.start(request, as: id) { [unowned self] in report(.probe(id, $0)) }
        case .cancelProbe(let id):
            externalTasks.cancel(.probe(id))
        case .command(let id, let command):
            externalTasks.perform(command, of: id) { [unowned self] in report(.command(id, $0)) }
        case .file(let agent, let file):
            do throws(IOError) {
                try perform(file, of: agent)
            } catch {
                fail(error)
            }
        case .drop(let id):
            if id.slot == RequestID.dnsSlot {
                dns?.respond(id, nil)
            } else {
                audit?.discardRequest(id)
                http?[id]?.hangUp(.reset)
            }
        case .relay(let id, let request):
            externalTasks.start(request, as: id) { [unowned self] in report(.relay(id, $0)) }
        case .fetch(let agent, let request):
            externalTasks.start(request, for: agent) { [unowned self] in
                report(.fetched(agent: agent, request, $0))
            }
        case .connectToProcess(let number, _, let address, let purpose):
            replication?.join(address, for: purpose) { [weak self, weak world] reason in
                // A request from an earlier world has been resubmitted in this one, so ignore the old result.
                guard let self, self.world === world else { return }
                report(.effectCompleted(number, reason))
            }
        case .respondDNS(let id, let bytes):
            dns?.respond(id, bytes)
        case .queryResolver(let call):
            externalTasks.start(call) { [unowned self] in report(.resolverAnswer(call.number, $0)) }
        case .acceptConnections(let number) where number >= Instance.first:
            listen(toInstance: number)
        case .refuseConnections(let agent):
            refuseConnections(to: agent, because: .process)
        case .acceptConnections(let agent):
            acceptConnections(to: agent, clearing: .process)
        case .wipe(let agent):
            wipe(agent)
        case .adjustConnections(let number):
            if !isReplay {
                adjustConnections(to: number)
            }
        case .closePort(let agent):
            refuseConnections(to: agent, because: .wire)
        case .openPort(let agent):
            acceptConnections(to: agent, clearing: .wire)
        case .reload(let number, let agent):
            let failure = onReload.map { $0(agent) } ?? reload(agent)
            world.report(.effectCompleted(number, failure))
        case .stop(let agent, let status):
            stop(agent, status)
        }
    }

    /// Stops an agent that has left. If it is the only agent, this process exits. Otherwise, the agent's listeners
    /// close once its responses have been sent.
    private func stop(_ agent: Int, _ status: Int32) {
        if plan.agents.count == 1, let onStop {
            return onStop(status)
        }
        loop.later { [weak self] in self?.refuseConnections(to: agent, because: .process) }
    }
}
