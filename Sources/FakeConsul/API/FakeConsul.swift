// SPDX-License-Identifier: MIT

/// A simulated Consul in this process: a single agent or a whole cluster.
///
/// Every agent serves its HTTP API on a free loopback port. The test controls the clock.
///
/// ```swift
/// let consul = try await FakeConsul.start()
/// await consul.kv.put("config/color", "blue")              // without a socket
/// let client = MyConsulClient(consul.url)                  // "http://127.0.0.1:49327"
/// await consul.pause()
/// await consul.advance(by: .seconds(30))                   // TTLs expire, queries time out
/// await consul.stop()
/// ```
///
/// You can start many simulations at once. Each has its own ports, data, clock and thread. The actor runs on that
/// thread, so a call never sees a half-finished event.
public actor FakeConsul {
    let loop: EventLoop
    /// Nil once stopped. It belongs to the loop's thread: only the actor's methods use it, and `deinit` hands it over.
    nonisolated(unsafe) private(set) var host: Host?

    /// The virtual clock, for other threads.
    let time: Locked<VirtualClock>

    /// The address of the first agent's HTTP API, `http://127.0.0.1:PORT`.
    public nonisolated var url: String { "http://" + address }
    /// The same address as `host:port`, the format of `CONSUL_HTTP_ADDR`.
    public nonisolated let address: String
    /// All agents. Calls that name no agent use the first one.
    public nonisolated var agents: [AgentInfo] { knownAgents { $0 } }
    /// Changes when an agent begins to listen.
    let knownAgents: Locked<[AgentInfo]>
    /// The address at which other processes can control the simulation, as `host:port`. Set `CONSUL_SIM_ADDR` to it for
    /// `fake-consul sim`.
    public nonisolated let simAddress: String
    /// The random seed. Pass it to `start` to repeat a run: the same calls then give the same answers.
    public nonisolated let seed: UInt64
    /// The file of the recording; empty for none.
    nonisolated let recording: String
    /// True if the test that uses the simulation has failed.
    nonisolated let hasFailed = Locked(false)

    /// The thread on which the simulation runs.
    public nonisolated var unownedExecutor: UnownedSerialExecutor { loop.asUnownedSerialExecutor() }

    private init(loop: EventLoop, agents: [AgentInfo], seed: UInt64, host: sending Host) {
        self.loop = loop
        knownAgents = Locked(agents)
        address = agents[0].address
        self.seed = seed
        simAddress = host.simAddress
        recording = host.plan.agents[0].configuration.simulation.recording
        time = host.sharedClock
        self.host = host
    }

    deinit {
        guard let host else { return }
        // The loop may be using the host right now, so the host must be closed there.
        nonisolated(unsafe) let abandoned = host
        loop.perform { abandoned.close() }
        loop.stop()
    }

    /// Starts an agent or a whole cluster. When this returns, every datacenter has a leader and every agent answers.
    ///
    /// ```swift
    /// let alone = try await FakeConsul.start()
    /// let three = try await FakeConsul.start(servers: 3, clients: 2)
    /// let two = try await FakeConsul.start(datacenters: ["dc1": 3, "dc2": .init(servers: 3, clients: 1)])
    /// ```
    ///
    /// The servers of a cluster are named `s1`, `s2` ..., and its client agents `c1`, `c2` .... In other datacenters
    /// than the first, the name ends with the datacenter: `s1.dc2`.
    ///
    /// - Parameters:
    ///   - servers: the number of servers; 1 by default.
    ///   - clients: the number of client agents, all in the first datacenter.
    ///   - datacenters: the numbers of servers and client agents in each datacenter, instead of `servers`.
    ///   - instances: services with simulated programs that answer and break, and the number of each:
    ///     `["web": 5, "db": 2]`. `instances` has their addresses.
    ///   - configuration: settings from Consul's configuration files, in HCL or JSON, on top of those of `-dev`. They
    ///     apply to every agent, but their services and checks only to the first one. A cluster of several agents has
    ///     the timings of a deployed one, including Consul's default `raft_multiplier` of 5.
    ///   - port: the port of the first agent's HTTP API; 0 for any free port. The port of each further agent is 1,000
    ///     higher, or any free port if that is above 65,535.
    ///   - seed: the random seed; a new one by default.
    ///   - consulVersion: the Consul release that the agents behave as: see `docs/versions.md`.
    ///   - startsCold: true to return before the agents have found each other and elected a leader.
    ///   - paused: true to start with a paused clock. With the same seed, the same calls then give the same
    ///     `trace.hash` in every run.
    ///   - recording: the path of a file for everything that happens to the simulation. `fake-consul replay` runs it
    ///     again. A reset begins the file anew.
    /// - Throws: `StartError` if the configuration is invalid or a port is taken.
    public static func start(
        servers: Int? = nil,
        clients: Int? = nil,
        datacenters: KeyValuePairs<String, Datacenter> = [:],
        instances: KeyValuePairs<String, Int> = [:],
        configuration: String = "",
        port: Int = 0,
        seed: UInt64? = nil,
        consulVersion: ConsulRelease? = nil,
        startsCold: Bool = false,
        paused: Bool = false,
        recording: String? = nil
    ) async throws(StartError) -> FakeConsul {
        var simulation: [String: ConfigurationTree.Value] = [:]
        if let servers {
            simulation["servers"] = .int(servers)
        }
        if let clients {
            simulation["clients"] = .int(clients)
        }
        if let consulVersion {
            simulation["consul_version"] = .string(consulVersion.description)
        }
        if !instances.isEmpty {
            simulation["instance_counts"] = .string(instances.map { "\($0)=\($1)" }.joined(separator: ","))
        }
        if startsCold {
            simulation["cold_start"] = .bool(true)
        }
        if paused {
            simulation["paused"] = .bool(true)
        }
        if let recording {
            simulation["record"] = .string(recording)
        }

        if !datacenters.isEmpty {
            let members = datacenters.map { name, size in
                (name: name, value: JSONValue.string("\(size.servers)+\(size.clients)"))
            }
            simulation["datacenters"] = .value(.object(members))
        }

        var settled: AgentConfiguration
        do throws(FormatError) {
            settled = try .development(configuration, simulation: simulation)
        } catch {
            throw StartError(error.message)
        }

        try checkMemory(for: settled)
        settled.tls.certificateEnd = TLSMaterial.certificateEnd(settled.tls.internalRPC)
        let seed = seed ?? settled.simulation.seed ?? SystemRandomNumberGenerator.seed()
        do throws(IOError) {
            return try start(settled, port: port, seed: seed)
        } catch {
            throw StartError(error.message)
        }
    }

    static func checkMemory(for configuration: AgentConfiguration) throws(StartError) {
        let bytes = Memory.least(agents: configuration.simulation.shape?.agentCount ?? 1)
        if let shortage = Memory.shortage(of: bytes) {
            throw StartError(shortage)
        }
    }

    private static func start(
        _ configuration: AgentConfiguration,
        port: Int,
        seed: UInt64
    ) throws(IOError) -> FakeConsul {
        let nodeIDs = configuration.simulation.isCluster ? nil : [AgentPlan.inProcessNodeID]
        var plan = WorldPlan(configuration, seed: seed, nodeIDs: nodeIDs)
        plan.recording = try RecordingFile.open(configuration.simulation)
        let loop = EventLoop()
        let host = Host(loop: loop, plan: plan)
        let agents: [AgentInfo]

        do throws(IOError) {
            try host.openTLS(configuration)
            agents = try listen(host, configuration.simulation, port: port)
        } catch {
            host.close()
            throw error
        }

        host.startAuditAndMetrics(configuration)
        let consul = FakeConsul(loop: loop, agents: agents, seed: seed, host: host)
        loop.startThread()
        return consul
    }

    /// Opens the ports of all agents and of the simulation's controls.
    static func listen(
        _ host: Host,
        _ settings: AgentConfiguration.Simulation,
        port: Int
    ) throws(IOError) -> [AgentInfo] {
        try host.listen { [unowned host] (number) throws(IOError) in
            let ports = host.plan.agents[number].configuration.ports
            let port = UInt16(clamping: ClusterPlan.port(port, of: number))
            let securePort = UInt16(clamping: ports.https)
            let secure: [ListenAddress] = host.tls == nil ? [] : [.tcp(ip: "127.0.0.1", port: securePort)]
            try host.listen(to: [.tcp(ip: "127.0.0.1", port: port)], secure: secure, of: number)

            // DNS gets any free port, because several simulations may have the same configuration.
            try host.listenForDNS(at: ports.dns >= 0 ? [.tcp(ip: "127.0.0.1", port: 0)] : [], of: number)
        }

        try host.listenForCalls()
        try host.listenForControl(settings, httpPort: port)
        return host.plan.agents.indices.map { AgentInfo($0, of: host) }
    }

    /// Stops the simulation and closes its ports and connections. Later calls do nothing.
    public func stop() {
        host?.close()
        host = nil
        loop.stop()
    }

    /// The error of a simulation that could not start.
    public struct StartError: Error, CustomStringConvertible, Sendable {
        /// The reason, in Consul's own words if real Consul has this error.
        public let description: String

        init(_ description: String) {
            self.description = description
        }
    }
}

extension SystemRandomNumberGenerator {
    static func seed() -> UInt64 {
        var generator = SystemRandomNumberGenerator()
        return generator.next()
    }
}

/// Starts a simulated Consul, passes it to `body`, and stops it when `body` returns or throws.
///
/// ```swift
/// try await withFakeConsul(servers: 3, seed: 7) { consul in
///     let client = MyConsulClient(consul.url)
///     ...
/// }
/// ```
///
/// The function has the parameters of `FakeConsul.start`, and these:
///
/// - Parameters:
///   - recordings: a folder for the recording of the run, which `fake-consul replay` runs again. By default, the
///     environment variable `FAKE_CONSUL_RECORDINGS` names the folder. Without it, nothing is recorded.
///   - function: the test's name, with which the name of that file begins.
/// - Returns: what `body` returns.
/// - Throws: `FakeConsul.StartError` if the simulation cannot start, else what `body` throws.
public func withFakeConsul<Result>(
    servers: Int? = nil,
    clients: Int? = nil,
    datacenters: KeyValuePairs<String, FakeConsul.Datacenter> = [:],
    instances: KeyValuePairs<String, Int> = [:],
    configuration: String = "",
    port: Int = 0,
    seed: UInt64? = nil,
    consulVersion: ConsulRelease? = nil,
    startsCold: Bool = false,
    paused: Bool = false,
    recordings: String? = nil,
    function: String = #function,
    isolation: isolated (any Actor)? = #isolation,
    _ body: (FakeConsul) async throws -> Result
) async throws -> Result {
    let recording = (recordings ?? Environment["FAKE_CONSUL_RECORDINGS"]).map { folder in
        let name = function.prefix { $0 != "(" }.prefix(60).map { $0.isLetter || $0.isNumber ? $0 : "_" }
        return "\(folder)/\(String(name))-\(hexadecimal(SystemRandomNumberGenerator.seed()).prefix(8)).simrec"
    }

    let consul = try await FakeConsul.start(
        servers: servers,
        clients: clients,
        datacenters: datacenters,
        instances: instances,
        configuration: configuration,
        port: port,
        seed: seed,
        consulVersion: consulVersion,
        startsCold: startsCold,
        paused: paused,
        recording: recording
    )

    return try await ending({ await consul.stop() }) { try await body(consul) }
}

/// Runs `body`, and afterwards `end`, also if `body` throws.
func ending<Result>(
    _ end: () async -> Void,
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
) async rethrows -> Result {
    do {
        let result = try await body()
        await end()
        return result
    } catch {
        await end()
        throw error
    }
}

extension FakeConsul {
    /// Keeps the recording of a failed test.
    ///
    /// - Returns: the seed that repeats the run, and the command that replays the recording, for the test's report.
    package nonisolated func noteFailure() -> String {
        hasFailed { $0 = true }
        let words = "FakeConsul ran with seed: \(seed)"
        return recording.isEmpty ? words : words + "; to see what happened: fake-consul replay \(recording)"
    }

    /// Removes the recording of a test that has ended, unless it has failed.
    package nonisolated func noteEnd() {
        if !recording.isEmpty, !hasFailed({ $0 }) {
            try? Files.remove(recording)
        }
    }
}
