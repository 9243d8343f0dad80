// SPDX-License-Identifier: MIT

/// The simulated cluster: its agents, its time, and everything in transit between them.
///
/// Facts go in, such as a request or the result of a probe. Effects come out. This is a class because its parts refer
/// to it. Only one thread may use it.
final class Cluster {
    /// The time, the network between the agents, and what is scheduled to happen.
    let machines: Machines
    /// The links between machines, and the state of each machine's process. Changed by `Control`, `Instances` and
    /// `Processes`, which then call `topologyChanged` for agents.
    let links: Links
    /// Work for the shell, in order. The shell takes it after each fact. Changed by all.
    var effects: [Effect] = []
    /// Changed by all: each use has its own stream.
    var random: RandomStreams

    // MARK: Agents

    private(set) var agents: [Agent] = []
    private(set) var serverAgents: [Agent] = []
    /// Agent numbers by the catalog's key of their node name. Several datacenters can have the same name.
    private(set) var agentsByNode: [KVKey: [Int]] = [:]
    /// Agent numbers by Raft server ID. Changed by `Processes`.
    var agentsByServerID: [ServerID: Int] = [:]
    /// The states after the latest entries, for the servers that apply them later. Changed by `Consensus`.
    var applied = AppliedSteps()
    /// The gossip pools, which decide how agents see each other. Changed by `Members` and `Shared`, and for the
    /// clocks of events and the coordinates by `AgentWork` and `Leading`.
    var gossip: GossipPools
    /// The simulated programs behind services. Changed by `Instances`.
    var instances = Instances()
    /// The health checks' probes that the shell is running. Changed by `AgentWork` and `Processes`.
    var probes = Probes()
    /// The number of the last command that `consul exec` has started. Changed by `Processes`.
    var lastCommand: UInt64 = 0

    // MARK: Requests

    let rpc: RPCNetwork
    let journal: Journal
    /// The requests that have no answer yet. Changed by `Requests`, and by `AgentWork`, `DNS`, `Endpoints`,
    /// `Instances`, `Members`, `Peering`, `Processes`, `Shared` and `World`, which let requests wait for something
    /// else.
    var requests = RequestBook()
    /// The blocking queries. Changed by `Requests`. `AgentWork`, `Certificates`, `Consensus` and `Processes` note what
    /// has changed.
    let parked = ParkedQueries()

    // MARK: Faults

    /// Changed by `Control`.
    var faults = FaultTable()
    /// Changed by `Control`. `Requests` and `Leading` note who renews a session.
    var heartbeats = HeartbeatBook()

    // MARK: Set at the start

    let reactions: RaftReactions
    let mesh: ServiceMesh
    /// A token with all permissions, for the simulation's own requests to agents. Clients cannot know it.
    let simulationToken: String
    /// Reads a file in an agent's data directory. Nil if the simulation has no data directories. Changed by `Recording`
    /// and `Server`.
    var readDataFile: ((_ agent: Int, _ name: String) -> [UInt8]?)?
    /// The metrics that agents show to Prometheus; nil for all. Changed by `World`.
    var shownMetrics: [Metric]?
    /// True if agents show the metrics of a log on a disk even with `-dev`, as alerts are for production. Changed by
    /// `World`.
    var showsDisks = false
    /// Called with every observation, for example to check invariants. Changed by `World`.
    var observer: ((Observation) -> Void)?
    private(set) var trace: Trace<Observation>

    private static let traceLength = 10_000

    init(
        seed: UInt64,
        startingAt now: Instant,
        reactions: RaftReactions,
        mesh: ServiceMesh,
        journal: Journal = Journal()
    ) {
        self.reactions = reactions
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

    /// Returns true if an agent runs, and an exchange with another one gets through.
    func isHeard(_ target: Agent, by agent: Agent) -> Bool {
        links[target.machine] == .running && links.passesBothWays(between: agent.machine, and: target.machine)
    }

    func later(_ delay: Duration, at agent: Agent, _ work: @escaping () -> Void) {
        machines.later(delay, at: agent, work)
    }

    /// Like `later`, for a short delay that is part of a request in a healthy cluster. A paused clock passes it, as it
    /// passes the time of a message.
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
    func note(_ observation: Observation) {
        noteInTrace(observation)
        observer?(observation)
    }

    func noteInTrace(_ observation: Observation) {
        trace.record(observation, at: now)
    }
}

/// The reactions to news from Raft nodes. `Consensus` calls these closures, because the parts that react build on it.
///
/// `RaftReactions.all`, in `Leading/Cluster+Leadership`, names the functions.
struct RaftReactions {
    let changedRole: (Cluster) -> (Agent, Server, RaftRole) -> Void
    let applied: (Cluster) -> (Command, CommandResult, Agent, Server) -> Void
    /// A snapshot is about to replace a server's state. The result is called afterwards.
    let replacesState: (Cluster) -> (Agent) -> () -> Void
}

/// The service mesh of a cluster, as the rest of Consul sees it. `Mesh/ServiceMesh+Parts.swift` fills it in.
struct ServiceMesh {
    /// The duties of a new leader: those that begin before it brings the members into the catalog, and the others.
    let duties: (Leadership) -> (first: [any LeaderDuty], last: [any LeaderDuty])
    /// Starts the mesh's background work in a new process of an agent.
    let startAgent: (Agent, Cluster) -> Void
    /// The leaf certificates that an agent holds or has asked for.
    let leaves: (Agent) -> [LeafStatus]
    /// The peerings with the state of their streams. Only a leader knows them.
    let peerings: (Agent) -> [PeeringView]
}

/// The randomness of a cluster. Each use has its own stream, so that a new use does not change the others.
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
    /// The agents that faults hit.
    lazy var faults = root.fork("faults")
    lazy var coordinates = root.fork("coordinates")
    lazy var preparedQueries = root.fork("prepared queries")
    lazy var leaves = root.fork("leaf certificates")
    lazy var peerings = root.fork("peerings")

    init(seed: UInt64) {
        self.seed = seed
        root = SeededRandom(seed: seed)
    }

    /// Returns a new stream. Its name determines the numbers.
    func fork(_ name: String) -> SeededRandom {
        root.fork(name)
    }
}
