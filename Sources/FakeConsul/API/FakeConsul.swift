// SPDX-License-Identifier: MIT

/// An in-process simulation of Consul: a single agent or a whole cluster.
///
/// Every agent serves its HTTP API on a free loopback port. The test controls the clock.
///
/// ```swift
/// let consul = try await FakeConsul.start(.init(clock: .manual))
/// try await consul.kv.put("config/color", "blue")          // without a socket
/// let client = MyConsulClient(consul.address)              // "127.0.0.1:49327"
/// try await consul.advance(by: .seconds(30))               // TTLs expire, queries time out
/// await consul.stop()
/// ```
///
/// You can run many simulations concurrently. Each has its own ports, data, clock and thread. The actor runs on that
/// thread, so a call never sees a half-finished event.
public actor FakeConsul {
    let loop: EventLoop
    /// Confined to the loop's thread: only the actor's methods use it, and `deinit` passes it to the loop.
    nonisolated(unsafe) private(set) var host: Host
    /// The plan of the cluster, before it had ports.
    private var plan: WorldPlan
    private let configuration: AgentConfiguration
    private(set) var isStopped = false
    /// True from the start of `simulate` to the end of its last run.
    var isSimulating = false { didSet { QuiescenceDetector.shared.countSimulations(isSimulating ? 1 : -1) } }
    /// True once a run of `simulate` has started.
    private(set) var hasSimulated = false
    /// True if `stop` was called during `simulate`.
    private(set) var isStopPending = false

    package nonisolated let presence = ClientPresence()
    /// The tasks that the test has spawned.
    package nonisolated let tasks = OwnedTasks()
    /// The real time for which an advance waits for a first client. It shrinks while other tests keep the process busy.
    var newClientTimeout = Duration.milliseconds(100)
    /// The number of requests in the journal when the test last advanced the clock or waited; nil if it never has.
    var requestsBeforeLastWait: UInt64?

    /// Gives a secret the same placeholder in all entries of the journal.
    var tokenMask = TokenMask()
    /// The term of the first datacenter's leader before the latest fault or forced election.
    var termBeforeFault: Term?
    /// The number of tokens with a lifetime so far. Their policies need unique names.
    var expiringTokenCount = 0

    /// The virtual clock, for other threads.
    let time: Locked<VirtualClock>
    nonisolated let testClock: TestClock

    /// The port of ``address``.
    public nonisolated var port: Int { Self.port(of: address) }
    /// The address for your client, as `host:port`: that of the first client agent's HTTP API, or else the first
    /// server's. `FakeConsulTesting` adds `url`.
    ///
    /// The cluster of `simulate` has no ports, so reading this inside it fails the run.
    public nonisolated var address: String {
        requirePort(of: defaultAgent)
        presence.recordClient()
        return defaultAgent.address
    }
    /// The address of the same agent's HTTPS API, as `host:port`; nil without ``Options/https`` or `ports.https`.
    /// `FakeConsulTesting` adds `httpsURL`.
    public nonisolated var httpsAddress: String? { address.isEmpty ? nil : defaultAgent.httpsAddress }
    /// The address of the same agent's DNS server over UDP and TCP, as `host:port`; nil if `ports.dns` is -1.
    public nonisolated var dnsAddress: String? { address.isEmpty ? nil : defaultAgent.dnsAddress }
    /// The certificate of the CA that a client must trust for HTTPS, in PEM; nil without ``Options/https``.
    public nonisolated let caCertificate: String?
    private nonisolated let defaultAgent: AgentInfo
    /// The error for a test that has read the address of an agent without a port.
    nonisolated let missingPort = Locked<String?>(nil)
    nonisolated var agentInfos: [AgentInfo] { knownAgents { $0 } }
    /// Updated when an agent starts listening.
    let knownAgents: Locked<[AgentInfo]>
    /// The address of the control API, as `host:port`. Set `CONSUL_SIM_ADDR` to it to control the simulation with
    /// `fake-consul sim`.
    public nonisolated let simAddress: String
    /// The random seed. Start with the same seed to reproduce a run: the same calls then get the same responses.
    public nonisolated var seed: UInt64 { schedule { $0.seed } }
    /// The schedule of the latest run of `simulate`, which may try other seeds to shrink a failure.
    nonisolated let schedule: Locked<RunSchedule>
    /// The options that the simulation was started with.
    package nonisolated let options: Options
    nonisolated let test: TestContext
    /// The path of the recording; empty for none.
    nonisolated let recording: String
    /// True if the test that uses the simulation has failed.
    nonisolated let hasFailed = Locked(false)
    /// True if the report of that failure has the seed.
    nonisolated let hasShownSeed = Locked(false)
    /// True if an earlier test that shared the simulation has failed.
    nonisolated let hasEarlierFailure = Locked(false)
    /// The test that uses a shared simulation at the moment.
    nonisolated let sharingTest = Locked<TestName?>(nil)
    /// The warnings about the test so far.
    package nonisolated let warnings = Locked<[String]>([])
    /// The summary of a run of `simulate` that has passed, unless it is part of a range of seeds.
    nonisolated let runSummary = Locked<String?>(nil)

    /// The thread on which the simulation runs.
    public nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    private init(
        _ plan: WorldPlan,
        _ configuration: AgentConfiguration,
        _ options: Options,
        _ test: TestContext
    ) throws(IOError) {
        // Parallel tests start hundreds of clusters at once, each with a dozen sockets.
        ListenAddress.raiseOpenFileLimit(to: 1 << 16)

        var plan = plan
        let certificates = test.startsIsolated ? nil : try options.makeCertificates(for: plan)
        plan.recording = try RecordingFile.open(configuration.simulation)
        let loop = try EventLoop()
        let world = test.startsIsolated ? Self.isolatedWorld(plan, options) : nil
        let host = Host(loop: loop, plan: plan, world: world, presence: test.hasLocalClients ? presence : nil)
        let agents: [AgentInfo]
        let controlAddress: String
        time = host.clock.shared
        testClock = TestClock(isVirtual: options.clock == .virtual, on: loop, time: time, presence: presence)
        host.clock.onShutDown = testClock.stop

        do throws(IOError) {
            if let error = host.world.startError {
                throw IOError(error)
            }

            if host.isIsolated {
                agents = plan.agents.indices.map { AgentInfo($0, of: host) }
            } else {
                try host.openTLS(configuration, certificates)
                agents = try Self.listen(host, configuration.simulation, port: test.firstPort, fixed: options.port)
                host.startAudit(configuration)
                if test.name != nil {
                    host.world.recordTimeline(listsInProcessClients: true)
                }
            }

            controlAddress = host.listeners.controlAddress
            try loop.startThread()
        } catch {
            host.close()
            throw error
        }

        self.loop = loop
        self.host = host
        self.plan = plan
        self.options = options
        self.test = test
        knownAgents = Locked(agents)
        defaultAgent = agents[plan.defaultAgent]
        self.configuration = configuration
        schedule = Locked(RunSchedule(seed: plan.seed))
        simAddress = controlAddress
        caCertificate = certificates?.authority
        recording = configuration.simulation.recording
    }

    deinit {
        guard !isStopped else { return }

        // The loop may be using the host right now, so the host must be closed there.
        nonisolated(unsafe) let abandoned = host
        loop.perform { [loop] in
            loop.core = nil
            abandoned.close()
        }
        loop.stop()
    }

    /// Starts an agent or a whole cluster. When this returns, every datacenter has a leader and every agent is ready.
    ///
    /// Call ``stop()`` when you are done, or use `withFakeConsul`, which does that for you.
    ///
    /// - Throws: ``FakeConsulError`` if the options are invalid, or if a port or another resource is unavailable.
    public static func start(_ options: Options = Options()) async throws(FakeConsulError) -> FakeConsul {
        try options.checkClockNeedsNoScope()
        return try await start(options, configuration(for: options), TestContext())
    }

    /// Starts a simulation whose clients are other processes.
    ///
    /// - Parameters:
    ///   - defaults: settings in HCL or JSON that those of the options override.
    ///   - firstPort: the HTTP port of the first agent, from which those of the others follow; 0 for free ports.
    package static func startForPrograms(
        _ options: Options,
        defaults: String = "",
        firstPort: Int = 0
    ) async throws(FakeConsulError) -> FakeConsul {
        let test = TestContext(hasLocalClients: false, firstPort: firstPort)
        return try await start(options, configuration(for: options, defaults: defaults), test)
    }

    /// Starts the simulation of a test, and records it if there is a directory for that.
    package static func start(
        _ options: Options,
        for name: TestName,
        isIsolated: Bool = false
    ) async throws(FakeConsulError) -> FakeConsul {
        let options = options.recording(name)
        return try await start(
            options,
            configuration(for: options),
            TestContext(name: name, startsIsolated: isIsolated)
        )
    }

    /// Checks the options, and returns the configuration, which is the same for every seed.
    static func configuration(for options: Options, defaults: String = "") throws(FakeConsulError) -> AgentConfiguration
    {
        guard (0...65_535).contains(options.port) else {
            throw FakeConsulError("must be from 0 to 65535, not \(options.port)", field: "port")
        }
        try options.clock.check()

        var configuration = try options.agentConfiguration(defaults: defaults)
        guard !options.https || configuration.ports.https >= 0 && configuration.tls.https.certFile.isEmpty else {
            throw FakeConsulError(
                "conflicts with a configuration that has a certificate or disables the port",
                field: "https"
            )
        }

        let datacenter = configuration.identity.datacenter
        guard options.datacenter == nil || options.datacenter?.lowercased() == datacenter else {
            throw FakeConsulError("conflicts with the configuration, which names \(datacenter)", field: "datacenter")
        }

        try checkMemory(for: configuration)
        configuration.tls.certificateExpiry = TLSMaterial.certificateExpiry(configuration.tls.internalRPC)
        return configuration
    }

    static func start(
        _ options: Options,
        _ configuration: AgentConfiguration,
        _ test: TestContext
    ) async throws(FakeConsulError) -> FakeConsul {
        var seed = options.seed ?? configuration.simulation.seed
        if seed == nil {
            seed = try SearchVariables.current.get().reproduction()?.seed
        }

        let chosenSeed = seed ?? SystemRandomNumberGenerator.seed()
        let consul: FakeConsul
        do throws(IOError) {
            // The virtual clock of an enclosing test must not become this simulation's real time.
            consul = try TestClock.current.withValue(nil) {
                Result { () throws(IOError) in
                    try FakeConsul(makePlan(configuration, seed: chosenSeed), configuration, options, test)
                }
            }.get()
        } catch {
            throw FakeConsulError(.startFailed, error.message)
        }

        if !test.startsIsolated, !options.clock.isPaused, options.clock != .running() {
            try await consul.setClock(options.clock)
        }
        return consul
    }

    private static func makePlan(_ configuration: AgentConfiguration, seed: UInt64) -> WorldPlan {
        var plan = WorldPlan(
            configuration,
            seed: seed,
            nodeIDs: configuration.simulation.isCluster ? nil : [AgentPlan.inProcessNodeID]
        )
        plan.keepsRequestContents = true
        return plan
    }

    package static func checkMemory(for configuration: AgentConfiguration) throws(FakeConsulError) {
        if let shortage = Memory.shortage(of: Memory.minimumBytes(for: configuration.simulation)) {
            throw FakeConsulError(.startFailed, shortage)
        }
    }

    /// Opens the ports of all agents and of the control API.
    ///
    /// - Parameters:
    ///   - port: the HTTP port of the first agent, from which those of the others follow; 0 for free ports.
    ///   - fixed: the HTTP port of the default agent instead, unless it is 0.
    package static func listen(
        _ host: Host,
        _ settings: AgentConfiguration.Simulation = AgentConfiguration.Simulation(),
        port: Int,
        fixed: Int = 0
    ) throws(IOError) -> [AgentInfo] {
        let fixedAgent: Int? = fixed > 0 ? host.plan.defaultAgent : nil
        try host.listen(settings, httpPort: port) { number, configuration in
            func loopback(_ port: Int) -> [ListenAddress] {
                [.tcp(ip: "127.0.0.1", port: UInt16(clamping: port))]
            }

            return AgentListeners.Addresses(
                http: loopback(number == fixedAgent ? fixed : ClusterPlan.port(port, of: number)),
                https: host.listeners.tls == nil ? [] : loopback(configuration.ports.https),
                // DNS gets any free port, because several simulations may have the same configuration.
                dns: configuration.ports.dns >= 0 ? loopback(0) : []
            )
        }

        return host.plan.agents.indices.map { AgentInfo($0, of: host) }
    }

    /// Stops the simulation, closes its ports and connections, and cancels the spawned tasks. Later calls do nothing.
    ///
    /// You can still inspect the final state, such as the ``journal``. Everything else throws.
    public func stop() {
        guard !isStopped else { return }
        guard !isSimulating else {
            // The run needs the event loop to cancel its tasks.
            isStopPending = true
            loop.simulation?.fail(.cancelled)
            return
        }

        tasks.cancel()
        printDiagnostics()
        isStopped = true
        loop.core = nil
        host.close()
        loop.stop()
    }

    /// Returns the host for a call that changes the simulation.
    func runningHost() throws(FakeConsulError) -> Host {
        guard !isStopped else { throw .stopped }
        return host
    }

    /// The world, brought up to date. After `stop`, it has its final state.
    var world: World {
        if !isStopped {
            host.run()
        }
        return host.world
    }

    /// Prepares an unused cluster that depends only on the seed: it has no ports, and starts at a fixed date.
    func restartInIsolation(for next: RunSchedule) {
        schedule { $0 = next }
        if next.seed != plan.seed {
            let recording = plan.recording
            plan = Self.makePlan(configuration, seed: next.seed)
            plan.recording = recording
        }

        if hasSimulated || !host.isIsolated {
            host.close()
            host = Host(loop: loop, plan: plan, world: Self.isolatedWorld(plan, options), sharedClock: time)
        }

        hasSimulated = true
        host.run()
        knownAgents { [host] in $0 = host.plan.agents.indices.map { AgentInfo($0, of: host) } }
    }

    private static func isolatedWorld(_ plan: WorldPlan, _ options: Options) -> World {
        var plan = plan
        for agent in plan.agents.indices {
            plan.agents[agent].configuration.isObserved = options.simulatesTelemetry
        }
        return World(plan, now: .simulationStart, keepsHistory: false)
    }

    /// Calls the closure on the simulation's thread.
    @discardableResult
    func run<Result: Sendable, Failure: Error>(
        _ body: @Sendable (isolated FakeConsul) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        try body(self)
    }

    /// Makes the first agent send compact JSON and stop logging individual requests, as in production. For
    /// `Benchmarks/` only.
    @_spi(Benchmarks) public func useProductionSettings() {
        world.cluster.journal.contents = nil
        world.cluster.agents[0].configuration.isDevMode = false
        world.cluster.agents[0].configuration.log.levelName = "INFO"
    }
}

extension SystemRandomNumberGenerator {
    package static func seed() -> UInt64 {
        var generator = SystemRandomNumberGenerator()
        return generator.next()
    }
}
