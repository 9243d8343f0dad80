// SPDX-License-Identifier: MIT

/// Connects a world to the real machine: feeds it requests and time, and performs its effects.
///
/// Must only be used on the event loop's thread. Before the loop runs, the thread that created the host may use it.
package final class Host {
    package let loop: EventLoop
    package private(set) var world: World
    package private(set) var plan: WorldPlan
    /// True if the world must not probe or execute anything: it comes from a recording, which is untrusted, or its run
    /// must be repeatable.
    let isIsolated: Bool

    package let clock: ClockController
    let control: ControlCommandRunner
    let observers = ChangeObservers()
    private(set) lazy var stalledRequests = StalledRequests(of: clock, on: loop)
    package let requests = DirectRequests()
    package private(set) lazy var listeners = makeListeners()
    private(set) lazy var tunnels = InstanceTunnels(in: world, listeners: listeners, on: loop)
    private(set) lazy var externalTasks = makeExternalTasks()
    /// The TLS contexts for health checks. All agents have the same certificates.
    package private(set) lazy var probeTLS = ProbeTLSContexts { [weak self] in
        self?.ownAgent(0).configuration.tls.internalRPC ?? AgentConfiguration.TLS.Listener()
    }

    /// Nil unless other processes can join this one.
    package var replication: (any HostReplication)?
    /// The agents' storage, keyed by agent number. In-process simulations have none.
    package private(set) var storage: [Int: any AgentStorage]
    /// The directory in which agents without storage look for operator-provided files; nil for none.
    let operatorDirectory: String?
    private(set) var audit: AuditLog?
    private var metricsSenders: [MetricsCollector: MetricsSender] = [:]
    private var participants: [any EventLoop.Participant] = []
    /// A socket that keeps other simulations from using the same addresses for their instances; -1 for none.
    private var instanceAddressLock: Int32 = -1

    /// The instances that could not listen, until the current effects have been performed.
    var listenFailures: [ListenFailure] = []
    /// The file error that stopped the world, if any.
    private(set) var failure: String?
    /// Called once if a file error stops the world, after all its sockets have been closed.
    package var onFailure: ((String) -> Void)?
    /// Called when a client asks an agent to reload its configuration.
    package var onReload: ((Int) -> String?)?
    /// Called when agents' listeners have been opened on demand.
    package var onListen: (() -> Void)?
    /// Receives every change of an application process, in order.
    var onApplicationChange: ((ApplicationProcess) -> Void)?
    /// Performs the probes of an isolated world, and the effects on their connections. Returns false for other effects.
    var performOnNetwork: ((Effect) -> Bool)?
    /// The probes that an isolated world has requested without that closure, and still waits for.
    var waitingProbes: [ProbeID: ProbeRequest] = [:]
    /// Called with an exit status when the only agent has left its cluster or failed to join one, so the process exits.
    package var onStop: ((Int32) -> Void)?
    /// The number of pending in-process calls that may auto-advance a paused clock.
    var autoAdvanceCount = 0
    /// False if time must only pass from event to event, and not run ahead to complete a request.
    var completesRequestsEarly = true
    private(set) var resetCount = 0
    private var exposureBeforeReset = Exposure()

    /// Starts a world. Clients can reach it after `listen`, once the loop runs.
    ///
    /// - Parameters:
    ///   - storage: the agents' storage, keyed by agent number. The plan already contains its data.
    ///   - operatorDirectory: the directory in which the other agents look for operator-provided files.
    ///   - scenarios: the scenarios that the web UI offers.
    ///   - world: a world that continues isolated and with a paused clock, such as that of a replayed recording; nil
    ///     for a new world.
    ///   - sharedClock: the copy of the clock for other threads, if an earlier host has already published one.
    ///   - presence: tells whether the test in this process has clients; nil if all clients are in other processes.
    package init(
        loop: EventLoop,
        plan: WorldPlan,
        storage: [Int: any AgentStorage] = [:],
        operatorDirectory: String? = nil,
        scenarios: ScenarioLibrary? = nil,
        world: World? = nil,
        sharedClock: Locked<VirtualClock>? = nil,
        presence: ClientPresence? = nil
    ) {
        self.loop = loop
        var plan = plan

        // Faults can add instances later.
        if world == nil {
            (plan.instanceAddresses, instanceAddressLock) = InstanceAddressRange.reserve(for: plan)
        }

        self.plan = plan
        self.storage = storage
        self.operatorDirectory = operatorDirectory
        isIsolated = world != nil
        let start = loop.clock.now
        var clock = VirtualClock(realTime: start, virtualTime: world?.cluster.now ?? start)

        if plan.startsPaused || world != nil {
            clock.pause(at: start)
        }

        self.clock = ClockController(clock, on: loop, shared: sharedClock, presence: presence)
        control = ControlCommandRunner(scenarios: scenarios)
        self.world = world ?? World(plan, now: start)
        readDataFiles()
        self.plan.discardData()
        self.clock.delegate = self
        self.clock.attach(to: self.world.cluster.journal)
        loop.core = self

        // Must be added before the HTTP and DNS servers, which send the responses.
        if !storage.isEmpty || plan.recording != nil {
            loop.add(self)
        }
    }

    /// Lets each world after a reset start with a leader, even if the first one had none.
    package func warmUpAtResets() {
        plan.startsCold = false
    }

    private func makeExternalTasks() -> ExternalTasks {
        let tasks = ExternalTasks(loop: loop, tls: probeTLS)
        tasks.confirmTimeout = { [weak self] in self?.clock.calls.confirmTimeout(of: $0, $1) }
        return tasks
    }

    /// Opens the audit log, if it is configured.
    package func startAudit(_ configuration: AgentConfiguration) {
        if configuration.audit.isEnabled && !configuration.audit.sinks.isEmpty {
            let log = AuditLog(of: self, configuration.audit)
            audit = log
            addParticipant(log)
        }
    }

    func metricsSender(for collector: MetricsCollector) -> MetricsSender {
        let sender = metricsSenders[collector] ?? MetricsSender(to: collector, on: loop)
        metricsSenders[collector] = sender
        return sender
    }

    /// Returns true if a datacenter has a running leader that has replayed its log.
    package func hasReadyLeader(in datacenter: String) -> Bool {
        leader(of: datacenter)?.server?.isReplaying == false
    }

    /// Returns the running leader of a datacenter. If several servers claim leadership, returns the leader with the
    /// highest term.
    package func leader(of datacenter: String) -> Agent? {
        world.cluster.runningLeader(of: datacenter)
    }

    /// Changes the identity of one of this process's agents, both in the current world and for future ones.
    func updateIdentity(of agent: Int, _ update: (inout AgentIdentity) -> Void) {
        update(&plan.agents[agent].identity)
        update(&ownAgent(agent).identity)
    }

    // MARK: Reset and shutdown

    /// The counts of the requests of the code under test, also before a reset.
    package var exposure: Exposure {
        var sum = exposureBeforeReset
        sum.add(world.cluster.journal.exposure.total)
        return sum
    }

    /// Recreates the world from its plan and deletes all stored data. The indexes continue, because running clients
    /// rely on them.
    ///
    /// - Throws: `FakeConsulError`, before any change, if the seed data has become invalid.
    func reset() throws(FakeConsulError) {
        plan = try planWithNewSeedData() ?? plan
        plan.indexBeforeReset = world.lastIndex
        resetCount += 1
        cancelPendingWork()
        listeners.closeInstances()
        wipeStorage()

        exposureBeforeReset = exposure
        returnToRealTime()
        replaceWorld(with: World(plan, now: now))
        readDataFiles()
        listeners.reopenAll()
        run()
    }

    /// Sets the clock to the real time, at its current rate. Code in this process needs a monotonic clock instead.
    private func returnToRealTime() {
        guard clock.clients.presence == nil else { return }

        control.abortWaits(on: self)
        guard clock.nextWakeUp == nil else { return }

        let realTime = loop.clock.now
        let rate = clockRate
        clock.replace(with: VirtualClock(realTime: realTime, virtualTime: realTime))
        clockRate = rate
        clock.inputDidArrive()
    }

    /// Switches to another world. The pending work of the current one must have been cancelled.
    package func replaceWorld(with new: World) {
        new.cluster.journal.contents = plan.keepsRequestContents ? RequestLog() : nil
        new.webhooks = world.webhooks
        new.timeline = world.timeline.take()
        new.timeline?.follow(new.cluster)
        world = new
        clock.attach(to: new.cluster.journal)
        tunnels.attach(to: new)
        control.streams.restart(in: new)
    }

    /// Stops the world and closes all sockets. Must be called only once.
    package func close() {
        flushStorage()
        shutDown()
    }

    /// Adds a participant to the event loop until the world stops.
    private func addParticipant(_ participant: any EventLoop.Participant) {
        participants.append(participant)
        loop.add(participant)
    }

    private func shutDown() {
        replication?.close()
        world.replicate = nil
        clock.shutDown()
        observers.notify()
        cancelPendingWork()
        world.recorder?.end()

        for participant in participants.takeAll() {
            participant.flush()
            loop.remove(participant)
        }

        // Cleared only now, because the participants need it to find this process's agents.
        replication = nil
        audit = nil
        metricsSenders = [:]
        listeners.closeAll()

        if instanceAddressLock >= 0 {
            closeBoundSocket(instanceAddressLock)
        }

        loop.remove(self)
        for storage in storage.values {
            storage.close()
        }

        storage = [:]
    }

    package func fail(_ error: IOError) {
        guard failure == nil else { return }
        failure = error.message
        shutDown()
        onFailure?(error.message)
    }

    /// Cancels all probes, commands and requests, and resets clients' connections.
    ///
    /// - Parameter keepingClients: true to keep the connections of clients whose response has not started.
    package func cancelPendingWork(keepingClients: Bool = false) {
        control.abortTasks()
        externalTasks.cancelAll()
        clock.calls.removeAll()
        listeners.dns.dropAll()
        requests.dropAll()
        requests.dropQuestions()
        tunnels.reset()
        listeners.http.resetConnections { $0.listener != .control && (!keepingClients || $0.hasResponseStarted) }
    }

    // MARK: In-process requests

    /// Sends an in-process request to an agent.
    ///
    /// - Parameter completion: called once. The response is nil if the connection broke, for example because the
    ///   agent's process died.
    /// - Returns: the request's ID, or nil if the connection was refused.
    @discardableResult
    package func send(_ request: Request, to agent: Int = 0, completion: @escaping (Response?) -> Void) -> RequestID? {
        guard acceptsConnections(to: agent) else {
            completion(nil)
            return nil
        }

        let id = requests.add(to: agent) { [weak self] _, response in
            self?.flushStorage()
            completion(self?.failure == nil ? response : nil)
        }

        clock.inputDidArrive()
        world.received(request, id: id, at: agent)
        run()
        return id
    }

    /// Brings the world up to date, and returns false if an agent refuses connections.
    private func acceptsConnections(to number: Int) -> Bool {
        guard failure == nil else { return false }

        run()
        return !listeners.refusesConnections(to: number)
    }
}
