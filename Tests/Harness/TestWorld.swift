// SPDX-License-Identifier: MIT

@testable import FakeConsul

/// Simulated agents in virtual time, without sockets, for the tests of everything below `Server/`.
///
/// The environment is scripted: it supplies the results of health checks, and records the agents' requests for files,
/// resolvers and commands.
///
/// ```swift
/// let alone = try TestWorld()
/// expectEqual(alone.text("PUT", "/v1/kv/a", "1").status, 200)          // answered immediately
/// let cluster = try TestWorld(servers: 3, clients: 1)
/// expectEqual(cluster.send("GET", "/v1/kv/a", at: "c1")?.status, 404)  // moves the clock until there is a response
/// ```
final class TestWorld {
    static let startTime = Instant(nanoseconds: 1_764_000_000_000_000_000)

    let embedded: EmbeddedWorld
    /// Gets every effect first.
    var onEffect: (Effect) -> Void = { _ in }
    /// The responses that no test has taken. The response is nil if the connection broke.
    var responses: [RequestID: (response: Response?, at: Instant)] = [:]
    /// The pieces of the bodies that came in pieces.
    var chunks: [RequestID: [String]] = [:]
    /// The data that the server has stored.
    private(set) var disk: MemoryDisk
    /// The changes of files in the data directory, in order.
    private(set) var files: [LocalFile] = []
    /// The questions to external resolvers, in order.
    private(set) var resolverCalls: [ResolverCall] = []
    /// The requests to run or stop `consul exec` commands.
    private(set) var commands: [(id: CommandID, order: RemoteCommandAction)] = []
    /// The requests for external servers.
    private(set) var relayed: [(id: RequestID, request: RelayRequest)] = []
    /// The documents outside the simulation, by URL. Nothing listens at other URLs.
    var documents: [String: FetchResult] = [:]
    /// True to leave fetches without a result.
    var holdsFetches = false
    /// True to leave probes without a result, until `finishProbe` is called.
    var holdsProbes = false
    private(set) var heldProbes: [ProbeID] = []
    /// The fetches of all agents, in order.
    private(set) var fetches: [(agent: Int, request: FetchRequest)] = []
    /// How connections broke.
    private(set) var hangUps: [RequestID: HangUp] = [:]
    /// True for each agent whose listeners are closed by a wire rule.
    private(set) var closedListeners: [Int: Bool] = [:]
    /// The response to the last DNS message.
    var dnsAnswer: [UInt8]??
    /// The number of requests that the parser has rejected.
    var rejectedRequests: UInt64 = 0
    /// The status of each HTTP server that health checks may find.
    private var targets: [String: Int] = [:]

    var world: World { embedded.world }
    var cluster: Cluster { embedded.world.cluster }
    var now: Instant { embedded.now }

    /// - Parameter disk: the data from an earlier process of the server, which the plan already contains.
    init(_ plan: WorldPlan, disk: MemoryDisk? = nil, now: Instant = startTime) {
        self.disk = disk ?? MemoryDisk()
        embedded = EmbeddedWorld(plan, now: now)
        embedded.onEffect = { [unowned self] in perform($0) }
        embedded.perform()
    }

    /// Starts a single agent.
    convenience init(
        flags: [String] = ["-dev"],
        json: String = "{}",
        seed: UInt64 = 1,
        disk: MemoryDisk? = nil,
        now: Instant = startTime
    ) throws {
        var plan = try AgentPlan.forTests(flags: flags, json: json)
        plan.durable = try disk?.read()
        self.init(WorldPlan(agents: [plan], seed: seed), disk: disk, now: now)
    }

    /// Starts a cluster of `-dev` agents, which has a leader: `s1`, `s2` ... and `c1` ....
    convenience init(servers: Int, clients: Int = 0, json: String = "{}", seed: UInt64 = 1) throws {
        try self.init(datacenters: "dc1=\(servers)+\(clients)", json: json, seed: seed)
    }

    /// Starts clusters of `-dev` agents, which have leaders. Their `raft_multiplier` is 1, unless `json` sets it.
    ///
    /// - Parameter datacenters: the servers and clients of each, such as `dc1=3+1,dc2=1`.
    convenience init(datacenters: String, json: String = "{}", seed: UInt64 = 1) throws {
        let shape = ["datacenters": ConfigurationTree.Value.string(datacenters)]
        var configuration = try AgentConfiguration.development(json, simulation: shape)
        if !configuration.settings.table("performance").has("raft_multiplier") {
            configuration.performance.raftMultiplier = 1
        }
        self.init(WorldPlan(configuration, seed: seed))
    }

    /// Starts servers and clients as deployed ones, without `-dev`. They have a leader.
    static func deployed(servers: Int, clients: Int = 0, seed: UInt64 = 1) throws -> TestWorld {
        let agents = (1...servers).map {
            (name: "s\($0)", settings: #""server":true,"bootstrap_expect":\#(servers)"#)
        }
        let others = (0..<clients).map { (name: "c\($0 + 1)", settings: #""server":false"#) }
        return TestWorld(try .deployed(agents + others, seed: seed))
    }

    subscript(name: String) -> Agent {
        guard let agent = cluster.agents.first(where: { $0.name == name }) else {
            preconditionFailure("no agent is called \(name)")
        }
        return agent
    }

    // MARK: Time

    func advance(by duration: Duration) {
        embedded.advance(by: duration)
    }

    /// Advances the clock until the condition is true. Returns the elapsed time, or nil on timeout.
    func advance(upTo limit: Duration, until condition: () -> Bool) -> Duration? {
        let start = now
        return embedded.advance(within: limit, until: condition) ? now - start : nil
    }

    /// Moves the clock until the condition holds. Returns false if it does not hold in time.
    func wait(_ limit: Duration = .seconds(60), until condition: () -> Bool) -> Bool {
        embedded.advance(within: limit, until: condition)
    }

    // MARK: Environment

    private func perform(_ effect: Effect) {
        onEffect(effect)
        switch effect {
        case .stop(let agent, _):
            cluster.crash(cluster.agents[agent])
        case .persist(_, let change):
            disk.keep(change)
        case .file(_, let file):
            files.append(file)
        case .probe(let id, _) where holdsProbes:
            heldProbes.append(id)
        case .probe(let id, let request):
            world.report(.probe(id, result(of: request)))
        case .queryResolver(let call):
            resolverCalls.append(call)
        case .command(let id, let order):
            commands.append((id, order))
        case .relay(let id, let request):
            relayed.append((id, request))
        case .fetch(let agent, let request):
            fetches.append((agent, request))
            if holdsFetches {
                break
            }
            world.report(.fetched(agent: agent, request, documents[request.url] ?? .connectionRefused(request)))
        case .hangUp(let id, let manner, _):
            hangUps[id] = manner
        case .closePort(let agent):
            closedListeners[agent] = true
        case .openPort(let agent):
            closedListeners[agent] = false
        default:
            break
        }
    }

    /// Changes the world directly, and performs the effects.
    @discardableResult
    func change<Result>(_ body: (World) throws -> Result) rethrows -> Result {
        defer { embedded.perform() }
        return try body(world)
    }

    func commandReported(_ id: CommandID, _ updates: RemoteCommandEvent) {
        change { $0.report(.command(id, updates)) }
    }

    /// Responds to the last request for an external server; nil if the server is unreachable.
    func respondToRelayed(_ response: Response?) {
        guard let last = relayed.last else { return }
        change { $0.report(.relay(last.id, response)) }
    }

    /// Answers a question to a resolver.
    func resolverAnswers(_ call: ResolverCall, _ bytes: [UInt8]?) {
        change { $0.report(.resolverAnswer(call.number, bytes)) }
    }

    /// Waits for a held probe, and reports its result.
    func finishProbe(_ result: ProbeResult) {
        precondition(wait { !heldProbes.isEmpty }, "no check has started a probe")
        let id = heldProbes.removeFirst()
        change { $0.report(.probe(id, result)) }
    }

    func setTarget(address: String, status: Int) {
        targets[address] = status
    }

    /// A target accepts connections and responds to HTTP with its status. Nothing listens at other addresses.
    private func result(of request: ProbeRequest) -> ProbeResult {
        switch request.kind {
        case .http(let probe):
            let host = probe.url.split(separator: "/").dropFirst().first.map(String.init) ?? ""
            guard let status = targets[host], status != 0 else {
                return ProbeResult(status: .critical, output: "Get \"\(probe.url)\": EOF")
            }
            let line = "\(status) \(HTTPStatus(status).reason ?? "")"
            let health: HealthStatus =
                switch status {
                case 200...299: .passing
                case 429: .warning
                default: .critical
                }
            let body = status == 204 ? "" : "status \(status)"
            return ProbeResult(status: health, output: "HTTP GET \(probe.url): \(line) Output: \(body)")
        case .tcp(let address, _):
            if targets[address] == nil {
                return ProbeResult(
                    status: .critical,
                    output: "dial tcp \(address): connect: connection refused"
                )
            }
            return ProbeResult(status: .passing, output: "TCP connect \(address): Success")
        case .udp, .script, .h2Ping, .grpc:
            return ProbeResult(status: .passing, output: "")
        }
    }
}
