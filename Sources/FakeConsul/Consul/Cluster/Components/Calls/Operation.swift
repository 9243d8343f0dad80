// SPDX-License-Identifier: MIT

/// The operation that a request performs. The endpoint decides what to do, and the cluster decides when and where.
///
/// `as` is the request's ACL token, or empty if it has none.
indirect enum Operation {
    /// Responds with a fixed reply, without accessing any state.
    case reply(Reply)
    /// Reads a server's state store. Blocks if its options say so.
    case read(Read)
    /// Changes the state through the Raft log.
    case write(Write)
    /// Reads the state of the agent that received the request, such as its members or events. While the reply is
    /// `.unchanged`, the read blocks for up to `maxWait`, and runs again whenever the data it read changes.
    case agent(as: String, maxWait: Duration? = nil, (inout AgentView) throws(ConsulError) -> Reply)
    /// Reads or changes the agent's services and checks. The closure checks the request, and returns the work to do.
    case local(as: String, (AgentView) throws(ConsulError) -> LocalRead)
    /// Makes any other change at the agent. The closure runs once, and reports the result when it is done.
    case work(as: String, (AgentView, @escaping Completion<Reply>) throws(ConsulError) -> Void)
    /// Closes the client's connection without a response, as Go does if a handler panics.
    case hangUp
    /// Performs another operation, and adds a warning about its key to the response.
    case withWarning(String, () throws(ConsulError) -> Operation)
    /// Streams the agent's log or metrics until the client hangs up.
    case stream(as: String, (AgentView) throws(ConsulError) -> StreamSource)
    /// Relays the request to a server outside the simulation, unless the closure returns a reply.
    case relay(as: String, (AgentView) throws(ConsulError) -> RelayStep)
}

extension Operation {
    static func read(_ read: consuming Read, run: @escaping Read.Run) -> Operation {
        read.run = run
        return .read(read)
    }

    static func write(_ write: consuming Write, prepare: @escaping Write.Preparation) -> Operation {
        write.prepare = prepare
        return .write(write)
    }
}

extension Operation {
    /// Returns the operation as an agent sends it on. A local token doesn't leave its datacenter.
    func sent(from agent: Agent, at now: Instant) -> Operation {
        guard agent.requests.acl.isEnabled, datacenter != agent.identity.datacenter else { return self }
        switch self {
        case .read(var read):
            read.options.token = agent.tokenForOtherDatacenter(read.options.token, at: now)
            return .read(read)
        case .write(var write):
            write.token = agent.tokenForOtherDatacenter(write.token, at: now)
            return .write(write)
        default:
            return self
        }
    }

    /// Returns the operation after a server of an older release has forwarded it.
    func forwarded(_ release: ConsulRelease) -> Operation {
        switch self {
        case .read(var read):
            read.oldestHopRelease = min(release, read.oldestHopRelease ?? release)
            return .read(read)
        case .write(let write):
            return .write(write) { (view) throws(ConsulError) in
                let prepared = try write.prepare(&view)
                guard case .propose(let command, let render) = prepared else { return prepared }
                return .propose(command.known(to: release), render: render)
            }
        default:
            return self
        }
    }
}

extension Agent {
    /// Returns the token that a server forwards to another datacenter. It removes a local one, so that the request
    /// counts as anonymous there (`consul agent/consul/rpc.go forwardRequestToOtherDatacenter`).
    func tokenForOtherDatacenter(_ secret: String, at now: Instant) -> String {
        guard let token = server?.store.acl.tokens[KVKey(secret)], token.isLocal, !token.isExpired(at: now) else {
            return secret
        }
        return ""
    }
}

/// Reads an agent's services and checks under their read lock, and returns what happens next.
typealias LocalRead = (AgentView) throws(ConsulError) -> LocalStep

enum LocalStep {
    case perform(Operation)
    /// Waits for the write lock. The closure then changes the state, and responds.
    case change((Cluster, Caller) -> Void)
}

enum RelayStep {
    case reply(Reply)
    case pass(RelayRequest)
}

struct Read {
    var options: QueryOptions
    /// True if the response has the header `X-Consul-Effective-Consistency`, as for catalog, health and prepared
    /// queries.
    var showsConsistency = false
    /// True if the response body depends only on the request and the server's state, so that it can be reused.
    var hasStableBody = false
    /// True if errors have the index headers, too, as for catalog and session reads (`defer setMeta` in Consul's
    /// handlers).
    var addsMetadataToErrors = false
    /// The type of the response in the agent's cache, for `?cached`; nil if the agent does not cache it.
    var cacheType: String?
    /// The cache key; nil to use the whole target.
    var cacheKey: String?
    /// True if the agent does not refresh the cached response in the background, so that it ages.
    var agesInCache = false
    /// True if the agent's cache keeps the first response for as long as clients request it. Consul treats every newer
    /// response as unmodified (https://github.com/hashicorp/consul/issues/8980).
    var staysInCache = false
    /// Distinguishes reads with the same target but different bodies.
    var bodyKey = ""
    /// Set if the streaming backend serves the read (`use_streaming_backend`). Such a response says so in a header, and
    /// reports no known leader.
    var streaming: Streaming?
    /// True if any server can respond from its local state, without a leader, as for `/v1/status/`.
    var needsNoLeader = false
    /// True if the response has no index headers, as for `/v1/operator/`.
    var omitsIndexHeaders = false
    /// True if any server may respond while there is no leader, as for `/v1/internal/ui/`.
    var fallsBackToStale = false
    var transport = Transport.rpc
    /// The change that introduced the read's gRPC method; nil if all releases have it.
    var since: Change?
    /// The oldest release that has forwarded the read, if it is older than that of the requesting agent.
    var oldestHopRelease: ConsulRelease?
    /// The metric series in which the responding server records the read's duration.
    var metric: MetricsKey?
    /// Overrides the default of `isQuery`.
    var countsAsQuery: Bool?
    /// Runs when the read starts, and again whenever the data it read changes. Must not modify any state.
    var run: Run = { _ in .empty }
    /// Rewrites errors before the client gets them; nil to keep the server's message.
    var mapError: ((ConsulError) -> ConsulError)?
    /// Does slow work on the server and reports the result. If set, `run` is not called, and the read does not block.
    var perform: Work?
    /// The permissions from before the read waited for the leader to be ready; nil if it did not wait.
    var earlyAuthorizer: Result<Authorizer, ConsulError>?

    /// The settings for serving a read from a `MaterializedView`.
    struct Streaming {
        /// The subscription's topic and service, for the log.
        let topic: String
        let service: String
        /// The parameters that determine the result. Requests with equal ones share a view.
        let parameters: [String]
        /// The response of a view that has no result yet.
        let emptyReply: Reply
        /// Throws if the agent rejects the parameters without calling a server.
        let validate: () throws(ConsulError) -> Void
    }

    typealias Run = (inout ReadView) throws(ConsulError) -> Reply
    typealias Work = (ReadView, @escaping Completion<Reply>) throws(ConsulError) -> Void

    /// True if the streaming backend serves the read. It uses whichever server it is connected to.
    var isStreamed: Bool { streaming != nil }
    /// True if any server may respond. The agent's cache always allows that (consul agent/cache-types).
    var allowsStale: Bool { options.consistency == .stale || isStreamed || usesCache }

    /// The value of `X-Consul-Effective-Consistency`; nil if the response has no such header.
    var shownConsistency: String? {
        guard showsConsistency else { return nil }
        return options.consistency.name
    }

    var isCacheable: Bool { cacheType != nil }

    var usesCache: Bool { isCacheable && options.useCache }

    /// True if the server counts the read in `rpc.query`. Consul's `blockingQuery` does that, and most handlers use it.
    var isQuery: Bool { countsAsQuery ?? (!omitsIndexHeaders && perform == nil && transport != .ownConnection) }
}

/// The context of a read: one server's state at one moment.
struct ReadView {
    /// Unowned, because the cluster stores the callbacks of slow reads, which capture their view.
    unowned let cluster: Cluster
    let agent: Agent
    let server: Server
    let token: String
    /// The datacenters that the server knows, its own first, then the nearest. Empty unless `Read.needsNoLeader` is
    /// set.
    let datacenters: [String]
    let store: StateStore
    let isStreamed: Bool
    /// The token's permissions, as found in this run and earlier ones.
    var permissions = QueryPermissions()
    /// The watch keys that the read has used so far. The state store's tables add them.
    var watch = WatchSet()
    /// The modify indexes of the token and of all that it may read on a stream. The subscriber only gets a result if
    /// they have changed. If nil, it gets every result.
    var visibleIndexes: [UInt64]?
    let earlierRuns: Int
    let now: Instant
    var knowsLeader = true
    var lastContact = Duration.zero
    var oldestHopRelease: ConsulRelease?
    /// True if a real agent would serve the same result from its cache until the index changes.
    var isKeptInCache = false
    /// True if the result has a list in random order.
    var hasRandomOrder = false

    /// Returns a list that Consul builds from a map, in the order for this response.
    mutating func inMapOrder<Element>(_ elements: [Element]) -> [Element] {
        hasRandomOrder = hasRandomOrder || elements.count > 1
        return cluster.random.responseOrders.inMapOrder(elements)
    }

    /// Returns true if the parameters introduced by a change have reached the server, and the server supports them.
    func supports(_ change: Change) -> Bool {
        store.release.has(change) && oldestHopRelease?.has(change) ?? true
    }

    /// Wakes the query when the permissions of its token may have changed. In Consul, the streaming backend then ends
    /// the subscription, and the agent subscribes again (`consul agent/consul/state acl_events.go`).
    mutating func watchTokens() {
        for table in [WatchKey.Table.aclTokens, .aclPolicies, .aclRoles] {
            watch.insert(.table(table))
        }
    }
}

struct Write {
    var datacenter: String
    var token: String
    /// The metric series in which the leader records the write's duration.
    var metric: MetricsKey?
    var transport = Transport.rpc
    /// True if Consul sends it as a read, so that an agent retries it after a lost connection.
    var isRetriedLikeRead = false
    /// Runs on the leader before anything is appended to the log, with the leader's state, clock and randomness. It
    /// performs the checks that replicas must not perform themselves, such as lock-delay and uniqueness, and decides
    /// what to propose or reply.
    var prepare: Preparation = { _ in .reply(.empty) }
    /// Rewrites errors before the client gets them; nil to keep the server's message.
    var mapError: ((ConsulError) -> ConsulError)?
    /// The documents that the leader has fetched for this write (`Prepared.fetch`).
    var fetched: [FetchRequest: FetchResult] = [:]

    typealias Preparation = (inout LeaderView) throws(ConsulError) -> Prepared
}

/// The context in which the leader prepares a write.
struct LeaderView {
    let cluster: Cluster
    let agent: Agent
    let request: RequestID
    let token: String
    let store: StateStore
    let now: Instant
    var random: SeededRandom
    /// The sessions whose TTL restarts now. Renewals are not written to the Raft log, because only the leader tracks
    /// TTLs.
    var renewedSessions: [Session] = []
    /// The documents that the leader has fetched for this write (`Prepared.fetch`).
    var fetched: [FetchRequest: FetchResult] = [:]

    /// Returns a random ID that is not taken yet.
    mutating func newID(unless isTaken: (StateStore, String) -> Bool) -> String {
        let store = store
        return random.uuid { isTaken(store, $0) }
    }
}

indirect enum Prepared {
    /// Proposes a command. Once the leader has applied it, `render` turns the result into a reply.
    case propose(Command, render: (CommandResult) throws(ConsulError) -> Reply)
    /// Does other work on the leader. The closure gets the cluster and the leader, and reports the result.
    case perform((Cluster, Agent, @escaping Completion<Reply>) -> Void)
    /// Fetches a document from outside the simulation, and then prepares the write again.
    case fetch(FetchRequest)
    /// Responds without appending a log entry.
    case reply(Reply)
}

extension CommandResult {
    /// Throws the store's error, if there is one, with the endpoint's prefix prepended.
    func throwIfRejected(_ prefix: String = "") throws(ConsulError) {
        if case .rejected(let message) = self {
            throw .internal(prefix + message)
        }
    }
}

/// How fresh a read must be (`?stale`, `?consistent`, neither).
enum ConsistencyMode: Sendable {
    /// The leader responds from its state.
    case `default`
    /// The leader responds after a quorum has confirmed its leadership.
    case consistent
    /// Any server responds from its state, no matter how stale it is.
    case stale

    /// The mode's name in Consul's responses.
    var name: String {
        switch self {
        case .default: "leader"
        case .consistent: "consistent"
        case .stale: "stale"
        }
    }
}

/// The query parameters that all reads have in common.
struct QueryOptions: Sendable {
    var datacenter = ""
    var token = ""
    /// `?index`: if 0, the query responds immediately. Otherwise it blocks until its index is greater than this.
    var minIndex: UInt64 = 0
    /// `?wait`: zero or less for the default. See `AgentConfiguration.Queries`.
    var maxWait: Duration = .zero
    var consistency = ConsistencyMode.default
    var useCache = false
    /// `?max_stale`: zero for none.
    var maxStale: Duration = .zero
    /// The expression of `?filter`, empty for none.
    var filter = ""
    /// `Cache-Control: max-age`, zero for none.
    var maxAge: Duration = .zero
    var mustRevalidate = false
    var staleIfError: Duration = .zero
    /// True for an agent's own read, which has no index from before a reset.
    var isInternal = false

    var blocks: Bool { minIndex > 0 }
}

extension AgentConfiguration.Queries {
    /// Returns the wait time of a blocking query: the requested one within the limits, or the default.
    func waitTime(_ requested: Duration) -> Duration {
        requested <= .zero ? defaultTime : min(requested, maxTime)
    }
}

extension Read {
    /// Runs the read once.
    func reply(in view: inout ReadView) throws(ConsulError) -> Reply {
        var reply = try run(&view)
        if !options.isInternal {
            reply.index = max(reply.index, view.store.tables.minIndex)
        }
        reply.missingPermission = reply.missingPermission ?? view.permissions.missing
        reply.hasRandomOrder = view.hasRandomOrder
        return reply
    }

    /// The same read, but any server may handle it.
    var stale: Read {
        var stale = self
        stale.options.consistency = .stale
        return stale
    }
}

/// The permissions of a query's token, over all runs of the query.
struct QueryPermissions {
    private(set) var first: Result<Authorizer, ConsulError>?
    private(set) var latest: Authorizer?
    private var earlierMissing: String?
    /// True if the query has timed out. Its response then uses the permissions of the last run.
    private(set) var areFinal = false

    /// - Parameter first: the token's permissions if it was resolved before the first run.
    init(first: Result<Authorizer, ConsulError>? = nil) {
        self.first = first
    }

    mutating func record(_ authorizer: Authorizer) {
        first = first ?? .success(authorizer)
        earlierMissing = missing
        latest = authorizer
    }

    /// A permission whose lack has hidden results of the query.
    var missing: String? { latest?.missingPermission ?? earlierMissing ?? (try? first?.get())?.missingPermission }

    /// A copy for the last run of a query that has timed out.
    var final: QueryPermissions {
        var final = self
        final.areFinal = true
        return final
    }
}
