// SPDX-License-Identifier: MIT

/// An agent of the cluster: a process that serves the HTTP API. A server also has a Raft node and a state store.
///
/// This is a class because several parts of the cluster refer to it. Only the thread that owns the world may use it.
///
/// An agent outlives its processes. A process's in-memory state is in `AgentMemory`, whose properties are accessible
/// directly on the agent.
@dynamicMemberLookup package final class Agent {
    /// The agent's index in `Cluster.agents`.
    let number: Int
    /// The agent's unique name in the cluster, such as `s1`, `c2` or `s1.dc2`. A single agent has its node's name.
    package var name: String
    package var identity: AgentIdentity
    /// The addresses that the agent's machine had before it was replaced.
    var formerAddresses: Set<String> = []

    package var configuration: AgentConfiguration {
        didSet {
            requests = RequestSettings(configuration)
            configurationVersion += 1
            memory.bodies = BodyCache()
            memory.limits.adopt(configuration.limits)
            metrics.adopt(configuration)
        }
    }

    /// Incremented whenever the configuration changes, to invalidate caches of derived values.
    private(set) var configurationVersion = 0
    private(set) var requests: RequestSettings
    /// The server state; nil for a client agent. Each process gets a new instance.
    private(set) var server: Server?
    /// The number of processes that this agent has had. Work started by an earlier process is discarded.
    package private(set) var incarnation = 1
    package var startedAt: Instant
    private var memory: AgentMemory

    /// False for a client agent in a large cluster whose log and metrics have never been read.
    /// See `ClusterMembership.track`.
    var isTracked: Bool

    /// The agent's files, which survive a restart.
    package var disk = LocalFiles()
    var savedEventTime = SavedEventTime()

    /// The combined effect of the active faults. It persists across restarts.
    var faults = AgentFaults()

    var machine: MachineID { MachineID(number) }

    /// The host name, which is part of gauge names. In a simulated cluster, each agent has its own machine, named after
    /// its node.
    var hostName: String {
        let name = configuration.environment.hostName
        return configuration.simulation.isCluster || name.isEmpty ? identity.nodeName : name
    }

    /// The agent's component in logger names such as `agent.server` and `agent.client`.
    var kind: String { identity.isServer ? "server" : "client" }
    package var isLeader: Bool { server?.isLeader ?? false }
    /// The datacenter that all others replicate from.
    var primaryDatacenter: String { configuration.identity.primaryDatacenter }
    var isInPrimaryDatacenter: Bool { configuration.identity.isInPrimaryDatacenter }

    init(
        number: Int,
        identity: AgentIdentity,
        configuration: AgentConfiguration,
        server: Server?,
        random: SeededRandom,
        startingAt now: Instant
    ) {
        self.number = number
        startedAt = now
        name = identity.nodeName
        self.identity = identity
        self.configuration = configuration
        requests = RequestSettings(configuration)
        self.server = server
        isTracked = server != nil || configuration.telemetry.sendsMetrics
        memory = AgentMemory(of: identity, configuration, random: random, startingAt: now)
    }

    /// Starts a new process of the agent, discarding the previous process's memory.
    func beginProcess(server: Server?, random: SeededRandom, at now: Instant) {
        incarnation += 1
        startedAt = now
        self.server = server
        memory = AgentMemory(of: identity, configuration, random: random, startingAt: now)
    }

    package subscript<Value>(dynamicMember property: ReferenceWritableKeyPath<AgentMemory, Value>) -> Value {
        @inline(__always) get { memory[keyPath: property] }
        @inline(__always) _modify { yield &memory[keyPath: property] }
    }

    // Key paths are slow in debug builds, so the most frequently used properties have direct accessors.

    var isTerminating: Bool {
        get { memory.isTerminating }
        set { memory.isTerminating = newValue }
    }

    var isLeaving: Bool {
        get { memory.isLeaving }
        set { memory.isLeaving = newValue }
    }

    var bodies: BodyCache {
        get { memory.bodies }
        _modify { yield &memory.bodies }
    }

    var limits: RequestLimits {
        get { memory.limits }
        _modify { yield &memory.limits }
    }

    var servers: ServerList {
        get { memory.servers }
        _modify { yield &memory.servers }
    }

    var streams: [ResponseStream] {
        get { memory.streams }
        _modify { yield &memory.streams }
    }

    var tokens: AgentTokens {
        get { memory.tokens }
        _modify { yield &memory.tokens }
    }

    var aclCache: AgentACLCache {
        get { memory.aclCache }
        set { memory.aclCache = newValue }
    }

    var localWaits: LocalWaits {
        get { memory.localWaits }
        _modify { yield &memory.localWaits }
    }

    var metrics: Metrics {
        get { memory.metrics }
        _modify { yield &memory.metrics }
    }

    package var local: LocalAgent {
        get { memory.local }
        _modify { yield &memory.local }
    }
}

extension Machines {
    /// Schedules work for an agent's process. The work is dropped if that process has exited by then.
    @discardableResult
    func runAfter(_ delay: Duration, at agent: Agent, _ work: @escaping Work) -> EventID {
        let incarnation = agent.incarnation
        return schedule(at: now + delay, on: agent.machine) { context in
            if agent.incarnation == incarnation {
                work(context)
            }
        }
    }

    /// Like `runAfter`, but schedules a timer, which fires before a resumed process reads its messages.
    func setTimer(after delay: Duration, at agent: Agent, _ work: @escaping Work) -> EventID {
        let incarnation = agent.incarnation
        return setTimer(at: now + delay, on: agent.machine) { context in
            if agent.incarnation == incarnation {
                work(context)
            }
        }
    }

    /// Like `runAfter`, but for a short delay that is a normal part of a request in a healthy cluster. A paused clock
    /// advances through this delay, as it does through network latency.
    func resumeRequest(after delay: Duration, at agent: Agent, _ work: @escaping Work) {
        let incarnation = agent.incarnation
        send(to: agent.machine, after: delay) { context in
            if agent.incarnation == incarnation {
                work(context)
            }
        }
    }
}

struct AgentView {
    let agent: Agent
    let cluster: Cluster
    let token: String
    let now: Instant
    /// The watch keys that the call has used so far. A call that blocks waits for changes of them.
    var watch = WatchSet()
}

/// The in-memory state of an agent's process. Each process gets a new instance, so nothing survives `kill -9`.
///
/// This is a class so that changing one property does not copy the others.
package final class AgentMemory {
    /// True while a server drains before it leaves. It no longer forwards requests to the leader.
    var isLeaving = false
    /// True from the start of a leave until the process exits.
    var hasBegunLeave = false
    /// True between the shutdown and the exit of the process.
    var isTerminating = false
    /// The configuration of the last successful reload; nil if there was none. `/v1/agent/self` shows all of it, even
    /// the settings that only the next process will use.
    var reloadedConfiguration: Boxed<AgentConfiguration>?
    /// Called once when the process has exited.
    var onExit: ((Cluster) -> Void)?
    /// The servers that a client agent calls.
    var servers = ServerList()
    /// The servers of other datacenters that a server calls, by datacenter.
    var remoteServers: [String: ServerList] = [:]
    var tokens: AgentTokens { didSet { local.tokens = tokens } }
    var local: LocalAgent
    var localTimers: [LocalTimer: EventID] = [:]
    var localWaits = LocalWaits()
    package var log = AgentLog()
    /// The clients that stream the agent's log or metrics, in the order of their requests.
    var streams: [ResponseStream] = []
    var limits: RequestLimits
    var cache = AgentCache()
    var views = MaterializedViews()
    var streamConnections = StreamConnections()
    /// The JSON of recent responses.
    var bodies = BodyCache()
    var metrics: Metrics
    /// The latest user events that the agent has received.
    var events = RecentEntries<UserEvent>(capacity: 256)
    /// True if the previous process has left members in serf's snapshot.
    var hasMembersToRejoin = false
    /// True if the agent's next join delivers the events since the last one in its snapshot.
    var acceptsOldEvents = false
    /// The tokens, policies and roles that the agent has read from servers.
    var aclCache: AgentACLCache
    /// The central configuration that proxies have been registered with.
    var centralConfigs = TwoQueueCache<CentralConfigRequest, CentralConfig>(capacity: AgentCache.capacity)
    /// The encryption keys of the gossip pools. Empty without encryption.
    var keyrings: [KeyringFile: Keyring] = [:]
    /// The leaf certificates. `Mesh` creates this when a service first requests a certificate.
    var leafCertificates: AnyObject?
    /// The task in `Mesh` that requests and renews `autoTLSCertificate`.
    var autoTLS: AnyObject?
    /// The agent's own certificate from the Connect CA; nil if it has none.
    var autoTLSCertificate: AutoTLSCertificate?
    /// The state of each of the configuration's `watches`.
    var watchStates: [WatchState] = []
    /// Background tasks, which start with the process.
    var remoteExec: RemoteExec?
    var coordinates: CoordinateUpdates?

    init(
        of identity: AgentIdentity,
        _ configuration: AgentConfiguration,
        random: SeededRandom,
        startingAt now: Instant
    ) {
        tokens = configuration.acl.tokens
        local = LocalAgent(node: identity.node, settings: LocalSettings(configuration), random: random)
        local.tokens = tokens
        limits = RequestLimits(configuration.limits)
        aclCache = AgentACLCache(isServer: identity.isServer)
        metrics = Metrics(startingAt: now, isServer: identity.isServer, random: random.fork("metrics"))
        metrics.adopt(configuration)
    }
}

/// The files in which an agent stores the encryption keys of its gossip pools.
enum KeyringFile: String {
    case lan = "local.keyring"
    case wan = "remote.keyring"
}

/// The settings that every request needs. Copying the whole configuration each time would cost more than the rest of a
/// small request.
struct RequestSettings: Sendable {
    /// Sorted by name.
    let responseHeaders: [(name: HTTPHeader, value: String)]
    let prettyPrintsResponses: Bool
    let translatesWANAddresses: Bool
    let defaultACLPolicy: String
    let acl: ACLSettings
    let discoveryMaxStale: Duration
    let usesCache: Bool
    let disablesUnprintableFilter: Bool
    /// True if the log level includes the line for each request.
    let logsEachRequest: Bool
    /// The largest request body that an endpoint accepts, in bytes. `/v1/snapshot` has a limit of its own.
    let bodyLimit: Int
    /// The time limit for a response; nil for no limit.
    let writeTimeout: Duration?
    private let blockedPrefixes: [[UInt8]]
    private let writers: [IPNetwork]

    /// The minimum of `bodyLimit`, far above what endpoints accept by default.
    static let minBodyLimit = 8 << 20

    init(_ configuration: AgentConfiguration) {
        responseHeaders = configuration.http.responseHeaders.sorted { $0.key < $1.key }.map {
            (HTTPHeader(canonicalizing: $0.key.utf8), $0.value)
        }
        prettyPrintsResponses = configuration.isDevMode
        translatesWANAddresses = configuration.addresses.translateWAN
        defaultACLPolicy = configuration.acl.defaultPolicy
        acl = ACLSettings(configuration)
        discoveryMaxStale = configuration.queries.discoveryMaxStale
        usesCache = configuration.http.useCache
        disablesUnprintableFilter = configuration.http.disableUnprintableFilter
        let logLevel = configuration.log.level ?? .info
        logsEachRequest = logLevel <= .debug
        let limits = configuration.limits
        bodyLimit = max(limits.kvMaxValueSize, limits.txnMaxRequestLength, Self.minBodyLimit)
        writeTimeout = configuration.writeTimeout
        blockedPrefixes = configuration.http.blockEndpoints.map { Array($0.utf8) }
        writers = configuration.http.allowWriteFrom
    }

    /// Returns true if requests to the path are rejected (`http_config.block_endpoints`).
    func blocks(_ path: [UInt8]) -> Bool {
        blockedPrefixes.contains { path.starts(with: $0) }
    }

    /// Returns true if a client, given as `ip:port`, may write (`http_config.allow_write_http_from`).
    func allowsWrites(from client: String) -> Bool {
        if writers.isEmpty {
            return true
        }
        guard let address = IPAddress(String(Request.host(of: client))) else { return false }
        return writers.contains { $0.contains(address) }
    }
}
