// SPDX-License-Identifier: MIT

/// An in-process simulation of Consul: a single agent or a whole cluster.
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
/// You can run many simulations concurrently. Each has its own ports, data, clock and thread. The actor runs on that
/// thread, so a call never sees a half-finished event.
public actor FakeConsul {
    let loop: EventLoop
    /// Nil once stopped. Confined to the loop's thread: only the actor's methods use it, and `deinit` passes it to the
    /// loop.
    nonisolated(unsafe) private(set) var host: Host?

    /// The virtual clock, for other threads.
    let time: Locked<VirtualClock>

    /// The address of the first agent's HTTP API, `http://127.0.0.1:PORT`.
    public nonisolated var url: String { "http://" + address }
    /// The same address as `host:port`, the format of `CONSUL_HTTP_ADDR`.
    public nonisolated let address: String
    /// All agents. Calls that don't specify an agent use the first one.
    public nonisolated var agents: [AgentInfo] { knownAgents { $0 } }
    /// Updated when an agent starts listening.
    let knownAgents: Locked<[AgentInfo]>
    /// The address of the control API, as `host:port`. Set `CONSUL_SIM_ADDR` to it to control the simulation with
    /// `fake-consul sim`.
    public nonisolated let simAddress: String
    /// The random seed. Pass it to `start` to reproduce a run: the same calls then get the same responses.
    public nonisolated let seed: UInt64
    /// The path of the recording; empty for none.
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
        simAddress = host.listeners.controlAddress
        recording = host.plan.agents[0].configuration.simulation.recording
        time = host.clock.shared
        self.host = host
    }

    deinit {
        guard let host else { return }
        // The loop may be using the host right now, so the host must be closed there.
        nonisolated(unsafe) let abandoned = host
        loop.perform { abandoned.close() }
        loop.stop()
    }

    /// Starts an agent or a whole cluster. When this returns, every datacenter has a leader and every agent is ready.
    ///
    /// ```swift
    /// let alone = try await FakeConsul.start()
    /// let three = try await FakeConsul.start(servers: 3, clients: 2)
    /// let two = try await FakeConsul.start(datacenters: ["dc1": 3, "dc2": .init(servers: 3, clients: 1)])
    /// ```
    ///
    /// The servers of a cluster are named `s1`, `s2` and so on, and its client agents `c1`, `c2` and so on. Outside the
    /// first datacenter, names end with the datacenter: `s1.dc2`.
    ///
    /// - Parameters:
    ///   - servers: the number of servers; 1 by default.
    ///   - clients: the number of client agents, all in the first datacenter.
    ///   - datacenters: the numbers of servers and client agents in each datacenter, instead of `servers`.
    ///   - instances: the number of simulated instances to run for each service, such as `["web": 5, "db": 2]`. They
    ///     serve requests and can fail. The `instances` property has their addresses.
    ///   - configuration: Consul agent configuration in HCL or JSON, applied on top of the `-dev` defaults. Settings
    ///     apply to every agent, but services and checks only to the first one. A cluster of several agents uses
    ///     production timings, including Consul's default `raft_multiplier` of 5.
    ///   - port: the port of the first agent's HTTP API; 0 for any free port. Each subsequent agent's port is 1,000
    ///     higher, or any free port if that would exceed 65,535.
    ///   - seed: the random seed; a new one by default.
    ///   - consulVersion: the Consul release to simulate. See `docs/versions.md`.
    ///   - startsCold: true to return before the agents have found each other and elected a leader.
    ///   - paused: true to start with a paused clock. With the same seed, the same calls then give the same
    ///     `trace.hash` in every run.
    ///   - recording: the path of a file to record the run to, for `fake-consul replay`. A reset truncates the file.
    /// - Throws: `StartError` if the configuration is invalid or a port is in use.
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

        var resolved: AgentConfiguration
        do throws(FormatError) {
            resolved = try .development(configuration, simulation: simulation)
        } catch {
            throw StartError(error.message)
        }

        try checkMemory(for: resolved)
        resolved.tls.certificateExpiry = TLSMaterial.certificateExpiry(resolved.tls.internalRPC)
        let seed = seed ?? resolved.simulation.seed ?? SystemRandomNumberGenerator.seed()
        do throws(IOError) {
            return try start(resolved, port: port, seed: seed)
        } catch {
            throw StartError(error.message)
        }
    }

    package static func checkMemory(for configuration: AgentConfiguration) throws(StartError) {
        let bytes = Memory.minimumBytes(agents: configuration.simulation.shape?.agentCount ?? 1)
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

    /// Opens the ports of all agents and of the control API.
    package static func listen(
        _ host: Host,
        _ settings: AgentConfiguration.Simulation = AgentConfiguration.Simulation(),
        port: Int
    ) throws(IOError) -> [AgentInfo] {
        try host.listen(settings, httpPort: port) { number, configuration in
            func loopback(_ port: Int) -> [ListenAddress] {
                [.tcp(ip: "127.0.0.1", port: UInt16(clamping: port))]
            }

            return AgentListeners.Addresses(
                http: loopback(ClusterPlan.port(port, of: number)),
                https: host.listeners.tls == nil ? [] : loopback(configuration.ports.https),
                // DNS gets any free port, because several simulations may have the same configuration.
                dns: configuration.ports.dns >= 0 ? loopback(0) : []
            )
        }

        return host.plan.agents.indices.map { AgentInfo($0, of: host) }
    }

    /// Stops the simulation and closes its ports and connections. Later calls do nothing.
    public func stop() {
        host?.close()
        host = nil
        loop.stop()
    }

    /// An error that prevented a simulation from starting.
    public struct StartError: Error, CustomStringConvertible, Sendable {
        /// The error message. It matches Consul's if real Consul has the same error.
        public let description: String

        package init(_ description: String) {
            self.description = description
        }
    }
}

extension SystemRandomNumberGenerator {
    package static func seed() -> UInt64 {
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
/// This function takes the parameters of `FakeConsul.start`, and the following:
///
/// - Parameters:
///   - recordings: a directory to record the run to, for `fake-consul replay`. Defaults to the environment variable
///     `FAKE_CONSUL_RECORDINGS`. If neither is set, nothing is recorded.
///   - function: the test's name, used as the prefix of the recording's file name.
/// - Returns: the result of `body`.
/// - Throws: `FakeConsul.StartError` if the simulation cannot start, or any error that `body` throws.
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

    return try await withCleanup({ await consul.stop() }) { try await body(consul) }
}

/// Runs `body` and then `cleanup`, even if `body` throws.
func withCleanup<Result>(
    _ cleanup: () async -> Void,
    isolation: isolated (any Actor)? = #isolation,
    _ body: () async throws -> Result
) async rethrows -> Result {
    do {
        let result = try await body()
        await cleanup()
        return result
    } catch {
        await cleanup()
        throw error
    }
}

extension FakeConsul {
    /// Marks the test as failed, so that its recording is kept.
    ///
    /// - Returns: a hint for the test report, with the seed that reproduces the run and the command that replays the
    ///   recording.
    package nonisolated func markTestFailed() -> String {
        hasFailed { $0 = true }
        let message = "FakeConsul ran with seed: \(seed)"
        return recording.isEmpty ? message : message + "; replay with: fake-consul replay \(recording)"
    }

    /// Removes the recording of a finished test, unless the test has failed.
    package nonisolated func removeRecordingIfPassed() {
        if !recording.isEmpty, !hasFailed({ $0 }) {
            try? Files.remove(recording)
        }
    }
}
