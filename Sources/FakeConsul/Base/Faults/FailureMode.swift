// SPDX-License-Identifier: MIT

/// A known failure of Consul, which one call can reproduce:
///
/// ```swift
/// let failure = try await consul.inject(.fail(.indexGoesBack))
/// ...
/// await failure.undo()
/// ```
///
/// The simulation reproduces the cause where possible, such as a lost quorum. Otherwise, wire rules reproduce the
/// responses that clients would get.
public struct FailureMode: Hashable, Sendable {
    /// The failure's name, such as `index-goes-back`.
    public let name: String
    /// The effect that clients see.
    package let summary: String
    /// The steps for a single agent; nil if it cannot have this failure.
    let singleAgent: [FailureStep]?
    /// The steps for a datacenter with several servers; nil if they are the same as for one.
    let servers: [FailureStep]?
    let clients: [FailureStep]?
    let datacenters: [FailureStep]?
    /// The evidence that a test needs if the steps aren't just wire rules; nil if their counts are enough.
    let symptom: FailureSymptom?
    /// False if a client can miss it while it only watches the health of a service, with blocking queries.
    package let reachesHealthWatch: Bool

    /// All known failures.
    public static let all: [FailureMode] = {
        // In `failures.json`, `{leader}` stands for the requests that need a leader.
        let leader =
            #""/v1/kv/*", "/v1/catalog/*", "/v1/health/*", "/v1/session/*", "/v1/txn", "/v1/acl/*", "#
            + #""/v1/config*", "/v1/connect/*", "/v1/coordinate/*", "/v1/discovery-chain/*", "/v1/internal/*", "#
            + #""/v1/operator/*", "/v1/peering*", "/v1/query*", "/v1/snapshot""#

        let file = String(decoding: BuiltInFile.named("failures.json")?.content ?? [], as: UTF8.self)
        let text = file.split(
            separator: #""{leader}""#,
            omittingEmptySubsequences: false
        ).joined(separator: leader)

        return (JSONValue.reading(Array(text.utf8))?.elements ?? []).map(FailureMode.init)
    }()

    private init(_ json: JSONValue) {
        let steps = { (list: String) in json[list]?.elements.map(FailureStep.init) }
        name = json.text("name")
        summary = json.text("summary")
        singleAgent = steps("single_agent")
        servers = steps("servers")
        clients = steps("clients")
        datacenters = steps("datacenters")
        symptom = FailureSymptom(rawValue: json.text("symptom"))
        reachesHealthWatch = json["reaches_health_watch"]?.text != "false"
    }

    private static func known(_ name: String) -> FailureMode {
        guard let failure = named(name) else { preconditionFailure("failures.json has no \(name)") }
        return failure
    }

    /// Requests that need a leader wait for 7 to 21 seconds, and then fail with `500 No cluster leader`.
    public static let noLeader = known("no-leader")
    /// A majority of the servers is down, so there is no leader. It needs several servers.
    public static let quorumLoss = known("quorum-loss")
    /// Requests fail with `500 rpc error making call: EOF`, an error that the agent forwards from a server.
    public static let wrappedError = known("wrapped-error")
    /// Writes fail with `500 leadership lost while committing log`, but some of them take effect.
    public static let leadershipLost = known("leadership-lost")
    /// Requests fail immediately with `500 Raft leader not found in server lookup mapping`.
    public static let leaderUnknown = known("leader-unknown")
    /// Consistent reads fail with `500 Not ready to serve consistent reads`.
    public static let notReady = known("not-ready")
    /// Requests fail with `500 No known Consul servers`, as if the client agent had lost all of them.
    public static let noServers = known("no-servers")
    /// All indexes become lower, as after a snapshot is restored. The data stays the same.
    ///
    /// Waiting queries return. A query that sends the old index blocks until the next change, or until its wait time
    /// ends.
    public static let indexGoesBack = known("index-goes-back")
    /// The servers restart without their data, so keys, sessions and tokens are gone for good.
    ///
    /// Indexes start over. A query that sends an old index misses changes until its wait time ends.
    public static let startsEmpty = known("starts-empty")
    /// `X-Consul-Index` is 0, as in old releases of Consul.
    public static let indexZero = known("index-zero")
    /// Blocking queries return after a millisecond, although nothing has changed.
    public static let earlyResponse = known("early-response")
    /// All waiting blocking queries return immediately, as after a snapshot is restored.
    public static let watchesAbandoned = known("watches-abandoned")
    /// Followers apply writes 30 seconds late, so their stale reads return old data. Requires several servers.
    public static let staleFollower = known("stale-follower")
    /// Requests fail with `403 ACL not found`.
    public static let aclNotFound = known("acl-not-found")
    /// The token can read nothing: lists are empty, a single key returns 403, and a key prefix returns 404.
    ///
    /// Filtered lists have the header `X-Consul-Results-Filtered-By-ACLs: true`.
    public static let aclFilter = known("acl-filter")
    /// The token of a blocking query expires after a second.
    ///
    /// A query for `/v1/health/service/` then returns 200 and an empty list. Other queries return 403.
    public static let tokenDies = known("token-dies")
    /// Lists are empty and keys return 404.
    public static let emptyList = known("empty-list")
    /// The agents have lost their services and checks.
    ///
    /// Requests for a service fail with `404 Unknown service ID`, and heartbeats with `404 Unknown check ID`.
    public static let unknownService = known("unknown-service")
    /// A client agent is down, and comes back without its services and checks, as a replaced container does.
    ///
    /// It keeps its node ID, its simulated instances, and the services that the test's helpers have registered.
    public static let agentReplaced = known("agent-replaced")
    /// TTL checks are critical until their next heartbeat, as after an agent's restart.
    ///
    /// Without a heartbeat, services with `deregister_critical_service_after` are removed.
    public static let checksCritical = known("checks-critical")
    /// A service named `ghost` is only in the catalog. Anti-entropy removes it within two minutes.
    public static let catalogGhost = known("catalog-ghost")
    /// Services that `/v1/agent/services` lists have no instances in the catalog.
    public static let agentAndCatalogDiffer = known("agent-and-catalog-differ")
    /// Two nodes have a service instance with the same ID, `duplicate-1`.
    public static let duplicates = known("duplicates")
    /// All sessions are destroyed, and their locks cannot be acquired during the lock delay, 15 seconds by default.
    ///
    /// Renewing a session fails with `404 Session id '...' not found`, and locking with `500 invalid session`.
    public static let sessionGone = known("session-gone")
    /// Requests fail with `429 Your IP is issuing too many concurrent connections`.
    public static let tooManyConnections = known("too-many-connections")
    /// Requests fail with `rate limit exceeded`: reads with the status 429, and writes with 503.
    public static let rateLimit = known("rate-limit")
    /// Requests fail with `429 RPC rate limit exceeded`, the limit of a client agent.
    public static let rpcLimit = known("rpc-limit")
    /// New connections are refused, and open ones are reset.
    public static let connectionRefused = known("connection-refused")
    /// Connections are reset before the response.
    public static let connectionReset = known("connection-reset")
    /// Connections are reset after ten bytes of the response body.
    public static let resetInBody = known("reset-in-body")
    /// Connections are closed without a response.
    public static let emptyReply = known("empty-reply")
    /// Connections are accepted, but requests never get a response.
    public static let silence = known("silence")
    /// Every response takes about three seconds.
    public static let slowResponses = known("slow-responses")
    /// Response bodies arrive at ten bytes per second.
    public static let slowBody = known("slow-body")
    /// Requests fail with 502 and a proxy's HTML error page.
    public static let htmlPage = known("html-page")
    /// The second half of each response body is missing.
    public static let cutJSON = known("cut-json")
    /// The second half of each compressed response body is missing. Clients that don't accept gzip are not affected.
    public static let cutGzip = known("cut-gzip")
    /// `Content-Length` is 64 bytes larger than the body.
    public static let longLength = known("long-length")
    /// `Content-Length` is one byte smaller than the body.
    public static let shortLength = known("short-length")
    /// Random bytes arrive instead of an HTTP response.
    public static let garbage = known("garbage")
    /// One of several servers responds to every request with 500. With a single agent, one request in three fails.
    public static let grayServer = known("gray-server")
    /// A node's `serfHealth` check keeps changing between critical and passing, and so does the health of its services.
    ///
    /// It affects the first client agent, or else a follower. Requires several agents.
    public static let gossipFlap = known("gossip-flap")
    /// Reads from another datacenter fail with 500. Between simulated datacenters, they hang at first.
    public static let datacenterCut = known("datacenter-cut")
    /// Snapshot requests fail with `500 Raft error when taking snapshot`, or `when restoring snapshot`.
    public static let snapshotFails = known("snapshot-fails")
    /// The leader's clock runs twice as fast, so sessions expire early.
    public static let clockSkew = known("clock-skew")
    /// DNS queries fail with `SERVFAIL`.
    public static let dnsFails = known("dns-fails")
    /// DNS queries fail with `NXDOMAIN`, as if no name existed.
    public static let dnsNXDomain = known("dns-nxdomain")
    /// DNS queries succeed, but return no records.
    public static let dnsEmpty = known("dns-empty")
    /// DNS responses over UDP are marked as truncated, and have no records.
    public static let dnsCut = known("dns-cut")
    /// DNS queries never get a response.
    public static let dnsSilence = known("dns-silence")
    /// Transactions fail with 409 and the errors of their operations.
    public static let txnConflict = known("txn-conflict")
    /// A node is in maintenance mode, with the critical check `_node_maintenance`.
    ///
    /// It affects the first client agent, or else a server.
    public static let maintenance = known("maintenance")

    var catalogEntry: JSONMembers { ["name": name, "summary": summary] }

    /// Returns true if two failures have the same name.
    public static func == (a: FailureMode, b: FailureMode) -> Bool {
        a.name == b.name
    }

    /// Hashes the failure's name.
    public func hash(into hasher: inout Hasher) {
        hasher.combine(name)
    }

    /// Returns the failure with this name, or nil.
    package static func named(_ name: String) -> FailureMode? {
        all.first { $0.name == name }
    }

    /// Finds a failure by its name.
    ///
    /// - Throws: `FakeConsulError` with similar names if there is none.
    package static func find(_ name: String) throws(FakeConsulError) -> FailureMode {
        if let failure = named(name) {
            return failure
        }

        let names = all.map(\.name)
        let words = Set(name.split(separator: "-"))
        let near = SpellingSuggestion.closest(name, among: names)
        let related = names.filter { !words.isDisjoint(with: $0.split(separator: "-")) }

        // A name that shares a word is a better suggestion than one with similar spelling.
        let best = near.map { related.isEmpty || related.contains($0) ? [$0] : [] } ?? []
        let hints = (best + related.filter { $0 != near }).prefix(6).joined(separator: ", ")
        let hint = hints.isEmpty ? "valid failures are " + names.joined(separator: ", ") : "did you mean \(hints)?"
        throw FakeConsulError("unknown failure \(GoQuote.quote(name)); \(hint)")
    }
}

extension FailureMode: CustomStringConvertible {
    /// The failure's name.
    public var description: String { name }
}

enum FailureStep: Sendable {
    /// Adds a wire rule. As the value of `dc`, `{remote}` matches any datacenter but the agents' own.
    case rule(WireRule)
    case fault(Fault)
    /// Sends a request to the agent that clients use, and another one to undo it. `{node}` is the agent's node name.
    case request(method: String, target: String, body: String = "", undo: String? = nil)
    case action(Action)

    /// Failures that neither rules nor faults can produce.
    enum Action: String {
        /// Removes all services and checks of the agents, like a restart that lost their data.
        case forgetRegistrations
        /// Kills a client agent, and deletes the registrations on its disk.
        case replaceAgent
        /// Makes all TTL checks critical, as without heartbeats.
        case expireChecks
        case destroySessions
        /// Ends all waiting blocking queries, as after a snapshot is restored.
        case abandonQueries
        /// Restores a snapshot with the current data and lower indexes.
        case lowerIndexes
        /// Cuts the first datacenter off from the others.
        case cutDatacenters
        /// Repeatedly interrupts the gossip of one agent: the first client agent, or else a follower. The agent keeps
        /// serving requests.
        case flapGossip
        /// Makes leaders step down and followers forget them, without waiting for Raft's timeouts.
        case deposeLeaders
    }

    /// Parses a step in `failures.json`: a fault, a request, a wire rule, or the name of an action.
    fileprivate init(_ json: JSONValue) {
        do {
            if let action = Action(rawValue: json.text) {
                self = .action(action)
            } else if json["kind"] != nil {
                self = .fault(try Injection(body: json.json).fault)
            } else if json["target"] != nil {
                let method = json.text("method")
                let target = json.text("target")
                self = .request(
                    method: method,
                    target: target,
                    body: json.text("body"),
                    undo: json["undo"]?.text
                )
            } else {
                self = .rule(try WireRule(json: json.json))
            }
        } catch {
            preconditionFailure("failures.json: \(error)")
        }
    }
}

extension Field<FailureMode> {
    static func failure(_ name: String) -> Self {
        Field<String>.text(name, "The failure's name, such as no-leader.").converted { (text) throws(FakeConsulError) in
            do throws(FakeConsulError) {
                return try FailureMode.find(text)
            } catch {
                throw FakeConsulError(error.reason, field: name)
            }
        } back: {
            $0.name
        }
    }
}
