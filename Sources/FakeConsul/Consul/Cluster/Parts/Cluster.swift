// SPDX-License-Identifier: MIT

/// The simulated cluster: its agents, its virtual time, and all messages in transit between the agents.
///
/// The cluster takes inputs, such as a request or the result of a probe, and produces effects for the shell to perform.
/// It is a class because its components refer back to it. It is not thread-safe.
package final class Cluster {
    /// The virtual time, the network between the agents, and the scheduled events.
    let machines: Machines
    /// The links between machines, and the state of each machine's process. Changed by `Control`, `Instances` and
    /// `Processes`, which then call `topologyChanged` for agents.
    let links: Links
    /// The effects for the shell to perform, in order. The shell takes them after each input. Changed by all folders.
    var effects: [Effect] = []
    /// The random number streams, one for each purpose. Changed by all folders.
    var random: RandomStreams

    // MARK: Agents

    private(set) var agents: [Agent] = []
    private(set) var serverAgents: [Agent] = []
    /// Agent numbers by the catalog key of their node name. The same name can occur in several datacenters.
    private(set) var agentsByNode: [KVKey: [Int]] = [:]
    /// Agent numbers by Raft server ID. Changed by `Processes`.
    var agentsByServerID: [ServerID: Int] = [:]
    /// The states after the most recent log entries, cached for servers that apply those entries later. Changed by
    /// `Consensus`.
    var applied = AppliedStateCache()
    /// The gossip pools, which determine how agents see each other. Changed by `Members` and `MultiProcess`.
    /// `AgentWork` and `Leading` update the Lamport clocks of events and the coordinates.
    var gossip: GossipPools
    /// The simulated service instances. Changed by `Instances`.
    var instances = Instances()
    /// The health check probes that the shell is running. Changed by `AgentWork` and `Processes`.
    var probes = Probes()
    /// The number of the last command that `consul exec` has started. Changed by `Processes`.
    var lastCommand: UInt64 = 0

    // MARK: Requests

    let rpc: RPCNetwork
    let journal: Journal
    /// The requests that have no response yet. Changed by `Requests`, and by `AgentWork`, `DNS`, `Endpoints`,
    /// `Instances`, `Members`, `MultiProcess`, `Peering`, `Processes` and `World`, which make requests wait for other
    /// events.
    var requests = PendingRequests()
    /// The parked blocking queries. Changed by `Requests`. `AgentWork`, `Certificates`, `Consensus` and `Processes`
    /// record which data has changed.
    let parked = ParkedQueries()

    // MARK: Faults

    /// The active faults. Changed by `Control`.
    var faults = FaultTable()
    /// The clients' heartbeats. Changed by `Control`. `Requests` and `Leading` record which agent renews each session.
    var heartbeats = HeartbeatTracker()

    // MARK: Set at startup

    let raftCallbacks: RaftCallbacks
    let mesh: ServiceMesh
    /// A token with all permissions, for the simulation's own requests to agents. It is never revealed to clients.
    let simulationToken: String
    /// Reads a file in an agent's data directory. Nil if the simulation has no data directories. Changed by `Recording`
    /// and `Server`.
    var readDataFile: ((_ agent: Int, _ name: String) -> [UInt8]?)?
    /// The metrics that agents expose to Prometheus; nil for all. Changed by `World`.
    var exposedMetrics: [Metric]?
    /// True if agents expose the metrics of an on-disk Raft log even with `-dev`, because alerts are written for
    /// production. Changed by `World`.
    var exposesDiskMetrics = false
    /// Called with every observation, for example to check invariants. Changed by `World`.
    var observer: ((Observation) -> Void)?
    private(set) var trace: Trace<Observation>

    private static let traceLength = 10_000

    init(
        seed: UInt64,
        startingAt now: Instant,
        raftCallbacks: RaftCallbacks,
        mesh: ServiceMesh,
        journal: Journal = Journal()
    ) {
        self.raftCallbacks = raftCallbacks
        self.mesh = mesh
        self.journal = journal
        trace = Trace(start: now, keeping: Self.traceLength)
        random = RandomStreams(seed: seed)
        var tokens = random.fork("simulation token")
        simulationToken = tokens.uuid()
        gossip = GossipPools(random: random.fork("gossip"))
        machines = Machines(startingAt: now, random: random.fork("links"))
        links = machines.links
        rpc = RPCNetwork(on: machines)
    }

    var now: Instant { machines.now }

    /// Returns true if `target` is running and messages pass between the two agents in both directions.
    func isReachable(_ target: Agent, by agent: Agent) -> Bool {
        links[target.machine] == .running && links.passesBothWays(between: agent.machine, and: target.machine)
    }

    func runAfter(_ delay: Duration, at agent: Agent, _ work: @escaping () -> Void) {
        machines.runAfter(delay, at: agent, work)
    }

    /// Like `runAfter`, but for a short delay that is a normal part of a request in a healthy cluster. A paused clock
    /// advances through this delay, as it does through network latency.
    func resumeRequest(after delay: Duration, at agent: Agent, _ work: @escaping () -> Void) {
        let incarnation = agent.incarnation
        machines.send(to: agent.machine, after: delay) {
            if agent.incarnation == incarnation {
                work()
            }
        }
    }

    func takeEffects() -> [Effect] {
        effects.takeAll()
    }

    func add(_ agent: Agent) {
        precondition(
            agent.number == agents.count,
            "agent \(agent.number) added as number \(agents.count)"
        )

        agents.append(agent)
        agentsByNode[CatalogKey.of(agent.identity.nodeName), default: []].append(agent.number)

        if agent.identity.isServer {
            serverAgents.append(agent)
        }
    }

    /// Adds an observation to the trace and passes it to the observer.
    func record(_ observation: Observation) {
        recordInTrace(observation)
        observer?(observation)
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
    /// Called before a snapshot replaces a server's state. The returned closure is called afterwards.
    let replacesState: (Cluster) -> (Agent) -> () -> Void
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
struct RandomStreams {
    let seed: UInt64
    private let root: SeededRandom
    /// The jitter of blocking queries.
    lazy var waits = root.fork("wait")
    lazy var retries = root.fork("hold")
    /// The order in which agents try servers.
    lazy var servers = root.fork("rebalance")
    lazy var remoteServers = root.fork("remote servers")
    /// The servers and retries of subscriptions.
    lazy var streams = root.fork("subscriptions")
    lazy var gossip = root.fork("messages")
    /// The IDs of user events.
    lazy var events = root.fork("events")
    /// The selection of the agents that a fault affects.
    lazy var faults = root.fork("faults")
    lazy var coordinates = root.fork("coordinates")
    lazy var preparedQueries = root.fork("prepared queries")
    lazy var leaves = root.fork("leaf certificates")
    lazy var peerings = root.fork("peerings")

    init(seed: UInt64) {
        self.seed = seed
        root = SeededRandom(seed: seed)
    }

    /// Returns a new stream, which is determined by the seed and the name.
    func fork(_ name: String) -> SeededRandom {
        root.fork(name)
    }
}
