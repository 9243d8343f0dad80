// SPDX-License-Identifier: MIT

/// The simulated cluster: its agents, its virtual time, and all messages in transit between the agents.
///
/// The cluster takes inputs, such as a request or the result of a probe, and produces effects for the shell to perform.
/// Its state is in components that each guard their own. It is not thread-safe.
///
/// Scheduled events and stored completions receive the cluster as a parameter. They must not capture it or a component
/// that stores them, because that would be a retain cycle.
package final class Cluster {
    /// The virtual time, the network between the agents, and the scheduled events.
    let machines: Machines<Cluster>
    /// The links between machines, and the state of each machine's process. After a change that affects agents, call
    /// `topologyChanged`.
    let links: Links
    let tcp: TCPNetwork
    let effects = EffectQueue()
    let random: RandomStreams

    // MARK: Agents

    private(set) var agents: [Agent] = []
    private(set) var serverAgents: [Agent] = []
    /// Agent numbers by the catalog key of their node name. The same name can occur in several datacenters.
    private(set) var agentsByNode: [KVKey: [Int]] = [:]
    /// Agent numbers by Raft server ID.
    private(set) var agentsByServerID: [ServerID: Int] = [:]
    let applied = AppliedStateCache()
    let membership: ClusterMembership
    let joins: Joins
    let coordinates: NetworkCoordinates
    let instances = Instances()
    var applications = ApplicationProcesses()
    let probes = Probes()
    /// The number of the last command that `consul exec` has started.
    private var lastCommand: UInt64 = 0

    // MARK: Requests

    let rpc: RPCNetwork
    let streams: StreamNetwork
    let journal: Journal
    let requests: PendingRequests
    let parked: ParkedQueries
    let lastBody = LastBody()

    // MARK: Faults

    let faults = FaultTable()
    let heartbeats = HeartbeatTracker()

    // MARK: Settings

    let raftCallbacks: RaftCallbacks
    let mesh: ServiceMesh
    /// True if agents of other processes may join. In that case, the shell tries to connect to unknown addresses.
    let isMultiProcess: Bool
    /// A token with all permissions, for the requests of the simulation and of a test's helpers. Every agent accepts it
    /// without a lookup.
    private(set) var simulationToken: String
    /// By secret.
    var providedTokens = SortedMap<ProvidedToken>()
    /// True once the first datacenter has had a leader, which has written the keys of the seed data.
    var isSeeded = false
    /// The highest index of the cluster that a reset has replaced with this one; zero without a reset.
    var indexBeforeReset: UInt64 = 0
    /// The datacenters whose first leader has made its log continue after that index.
    var continuedDatacenters: Set<String> = []
    /// Restarts or stops an agent's watches. They use the HTTP API, so the world runs them.
    var setWatchesRunning: ((_ isRunning: Bool, Agent) -> Void)?
    /// Reads a file in an agent's data directory. Nil if the simulation has no data directories.
    var readDataFile: ((_ agent: Int, _ name: String) -> [UInt8]?)?
    /// The metrics that agents expose to Prometheus; nil for all.
    var exposedMetrics: [Metric]?
    /// True if agents expose the metrics of an on-disk Raft log even with `-dev`, because alerts are written for
    /// production.
    var exposesDiskMetrics = false

    // MARK: Observations

    private var observers: [(Cluster, Observation) -> Void] = []
    private(set) var trace: Trace<Observation>
    var periodicCalls = PeriodicCalls()

    /// How far the cluster may run ahead of a running clock, so that clients need not wait for calls between agents.
    /// The lead does not accumulate across requests, because TTLs would otherwise expire early under load.
    static let maxClockLead = Duration.milliseconds(1)
    private static let traceLength = 10_000

    /// Creates the components. The initializer in `Cluster+Start.swift` calls this, and then sets their delegates.
    init(
        seed: UInt64,
        startingAt now: Instant,
        raftCallbacks: RaftCallbacks,
        mesh: ServiceMesh,
        journal: Journal,
        isMultiProcess: Bool
    ) {
        self.raftCallbacks = raftCallbacks
        self.mesh = mesh
        self.journal = journal
        self.isMultiProcess = isMultiProcess
        trace = Trace(start: now, keeping: Self.traceLength)
        random = RandomStreams(seed: seed)
        var tokens = random.fork("simulation token")
        simulationToken = tokens.uuid()

        machines = Machines(startingAt: now, random: random.fork("links"))
        links = machines.links
        coordinates = NetworkCoordinates(links: links)
        tcp = TCPNetwork(on: machines)
        rpc = RPCNetwork(on: machines, tcp: tcp)
        parked = ParkedQueries(on: machines, journal: journal)
        requests = PendingRequests(on: machines, effects: effects, journal: journal, parked: parked, rpc: rpc)
        membership = ClusterMembership(
            on: machines,
            effects: effects,
            random: random.fork("gossip"),
            isMultiProcess: isMultiProcess
        )
        joins = Joins(
            to: membership,
            on: machines,
            requests: requests,
            effects: effects,
            isMultiProcess: isMultiProcess
        )
        streams = StreamNetwork(
            on: machines,
            tcp: tcp,
            membership: membership,
            requests: requests,
            parked: parked,
            random: random
        )
    }

    deinit {
        // The callbacks of a server's work in flight retain its agent, which retains the server.
        for agent in serverAgents {
            agent.server?.discardCallbacks()
        }

        // A request that waits for a certificate, a token or a lock refers to its agent, which holds the request.
        for agent in agents {
            agent.leafCertificates = nil
            agent.aclCache = AgentACLCache(isServer: false)
            agent.localWaits = LocalWaits()
        }
    }

    var now: Instant { machines.now }

    /// Returns true if `target` is running and messages pass between the two agents in both directions.
    func isReachable(_ target: Agent, by agent: Agent, over traffic: Traffic = .rpc) -> Bool {
        links[target.machine] == .running && links.passesBothWays(traffic, between: agent.machine, and: target.machine)
    }

    func runAfter(_ delay: Duration, at agent: Agent, _ work: @escaping (Cluster) -> Void) {
        machines.runAfter(delay, at: agent, work)
    }

    func add(_ agent: Agent) {
        precondition(
            agent.number == agents.count,
            "agent \(agent.number) added as number \(agents.count)"
        )

        if agents.isEmpty {
            random.salt = agent.configuration.simulation.salt
            simulationToken = random.salt.salted(uuid: simulationToken)
        }

        agents.append(agent)
        agentsByNode[CatalogKey.of(agent.identity.nodeName), default: []].append(agent.number)

        if agent.identity.isServer {
            serverAgents.append(agent)
        }
    }

    /// Must be called when a server has become a client agent, or the reverse.
    func updateServerAgents() {
        serverAgents = agents.filter(\.identity.isServer)
    }

    /// Routes the Raft messages for a server's ID to this agent.
    func assign(_ id: ServerID, to agent: Agent) {
        agentsByServerID[id] = agent.number
    }

    func nextCommandID() -> CommandID {
        lastCommand += 1
        return CommandID(number: lastCommand)
    }

    /// Adds a closure that is called with every observation, for example to check invariants.
    func addObserver(_ observer: @escaping (Cluster, Observation) -> Void) {
        observers.append(observer)
    }

    /// Adds an observation to the trace and passes it to the observers.
    func record(_ observation: Observation) {
        recordInTrace(observation)
        for index in observers.indices {
            observers[index](self, observation)
        }
    }

    func recordInTrace(_ observation: Observation) {
        trace.record(observation, at: now)
    }
}

/// Callbacks for events from Raft nodes. `Consensus` calls them through closures, because the code that handles the
/// events depends on `Consensus`.
///
/// `RaftCallbacks.all` in `Leading/Cluster+Leadership` lists the implementations.
struct RaftCallbacks {
    let changedRole: (Cluster) -> (Agent, Server, RaftRole) -> Void
    let applied: (Cluster) -> (Command, CommandResult, Agent, Server) -> Void
}

/// The hooks through which the rest of Consul calls the service mesh. `Mesh/ServiceMesh+Parts.swift` implements them.
struct ServiceMesh {
    /// The mesh's leader routines: `first` start before member reconciliation, and `last` start after it.
    let routines: (Leadership) -> (first: [any LeaderRoutine], last: [any LeaderRoutine])
    /// Starts the mesh's background work in a new process of an agent.
    let startAgent: (Agent, Cluster) -> Void
    /// The leaf certificates that an agent holds or has requested.
    let leaves: (Agent) -> [LeafStatus]
    /// The peerings with the state of their streams. Only a leader knows them.
    let peerings: (Agent) -> [PeeringView]
}

/// The random number streams of a cluster. Each purpose has its own stream, so that adding one does not affect the
/// others.
final class RandomStreams {
    let seed: UInt64
    private let root: SeededRandom
    /// The salt of the first agent. Every token and key that is drawn from a stream must pass through it.
    fileprivate(set) var salt: SecretSalt = SecretSalt()
    /// The jitter of blocking queries.
    lazy var waits = root.fork("wait")
    lazy var retries = root.fork("hold")
    /// The order of the lists that Consul builds from a map for a response.
    lazy var responseOrders = root.fork("response orders")
    /// The same for the lists that it stores. They have their own stream, so that reads don't affect the state.
    lazy var storedOrders = root.fork("stored orders")
    /// The order of the work that a leader takes from a map.
    lazy var workOrders = root.fork("work orders")
    /// The order in which agents try servers.
    lazy var servers = root.fork("rebalance")
    lazy var remoteServers = root.fork("remote servers")
    /// The servers and retries of subscriptions.
    lazy var streams = root.fork("subscriptions")
    lazy var gossip = root.fork("messages")
    /// The races of a restarted agent's join.
    lazy var gossipRaces = root.fork("gossip races")
    /// The IDs of user events.
    lazy var events = root.fork("events")
    /// The selection of the agents that a fault affects.
    lazy var faults = root.fork("faults")
    lazy var coordinates = root.fork("coordinates")
    /// The arrival of the followers' responses that confirm a leader.
    lazy var responsesInFlight = root.fork("responses in flight")
    lazy var preparedQueries = root.fork("prepared queries")
    lazy var leaves = root.fork("leaf certificates")
    lazy var peerings = root.fork("peerings")
    /// The winner of a race for an agent's state.
    lazy var locks = root.fork("locks")

    init(seed: UInt64) {
        self.seed = seed
        root = SeededRandom(seed: seed)
    }

    /// Returns a new stream, which is determined by the seed and the name.
    func fork(_ name: String) -> SeededRandom {
        root.fork(name)
    }
}
