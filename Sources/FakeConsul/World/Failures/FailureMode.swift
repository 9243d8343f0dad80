// SPDX-License-Identifier: MIT

/// A known failure of Consul, which one call can reproduce:
///
/// ```swift
/// let failure = try await consul.fail(.indexGoesBack)
/// ...
/// await failure.end()
/// ```
///
/// The simulation reproduces the cause where possible, such as a lost quorum. Otherwise, wire rules reproduce the
/// responses that clients would get.
public struct FailureMode: Sendable {
    /// The failure's name, such as `index-goes-back`.
    public let name: String
    /// The failure's ID in the catalog of known failures, such as `C8`. Several failures may share one.
    public let catalogID: String
    /// The effect that clients see.
    public let summary: String
    /// The steps for a single agent; nil if it cannot have this failure.
    let singleAgent: [FailureStep]?
    /// The steps for a datacenter with several servers; nil if they are the same as for one.
    let servers: [FailureStep]?
    let clients: [FailureStep]?
    let datacenters: [FailureStep]?

    /// All known failures, in the order of the catalog. They are in `failures.json`, where `{leader}` stands for the
    /// requests that need a leader.
    public static let all: [FailureMode] = {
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
        catalogID = json.text("catalog_id")
        summary = json.text("summary")
        singleAgent = steps("single_agent")
        servers = steps("servers")
        clients = steps("clients")
        datacenters = steps("datacenters")
    }

    private static func known(_ name: String) -> FailureMode {
        guard let failure = named(name) else { preconditionFailure("failures.json has no \(name)") }
        return failure
    }

    public static let noLeader = known("no-leader")
    public static let wrappedError = known("wrapped-error")
    public static let leadershipLost = known("leadership-lost")
    public static let leaderUnknown = known("leader-unknown")
    public static let notReady = known("not-ready")
    public static let noServers = known("no-servers")
    public static let noLeaderInStatus = known("no-leader-in-status")
    public static let indexGoesBack = known("index-goes-back")
    public static let startsEmpty = known("starts-empty")
    public static let indexZero = known("index-zero")
    public static let earlyResponse = known("early-response")
    public static let waitJitter = known("wait-jitter")
    public static let watchesAbandoned = known("watches-abandoned")
    public static let streamingShape = known("streaming-shape")
    public static let hashBlocking = known("hash-blocking")
    public static let staleFollower = known("stale-follower")
    public static let oldLeader = known("old-leader")
    public static let aclNotFound = known("acl-not-found")
    public static let aclFilter = known("acl-filter")
    public static let tokenDies = known("token-dies")
    public static let emptyList = known("empty-list")
    public static let unknownCheck = known("unknown-check")
    public static let unknownService = known("unknown-service")
    public static let checksCritical = known("checks-critical")
    public static let catalogGhost = known("catalog-ghost")
    public static let agentAndCatalogDiffer = known("agent-and-catalog-differ")
    public static let duplicates = known("duplicates")
    public static let sessionsLast = known("sessions-last")
    public static let sessionGone = known("session-gone")
    public static let deadSession = known("dead-session")
    public static let lockDelay = known("lock-delay")
    public static let lockLost = known("lock-lost")
    public static let criticalServicesGo = known("critical-services-go")
    public static let tooManyConnections = known("too-many-connections")
    public static let rateLimit = known("rate-limit")
    public static let rpcLimit = known("rpc-limit")
    public static let connectionRefused = known("connection-refused")
    public static let connectionReset = known("connection-reset")
    public static let resetInBody = known("reset-in-body")
    public static let emptyReply = known("empty-reply")
    public static let silence = known("silence")
    public static let slowResponses = known("slow-responses")
    public static let slowBody = known("slow-body")
    public static let htmlPage = known("html-page")
    public static let cutJSON = known("cut-json")
    public static let cutGzip = known("cut-gzip")
    public static let longLength = known("long-length")
    public static let shortLength = known("short-length")
    public static let garbage = known("garbage")
    public static let grayServer = known("gray-server")
    public static let gossipFlap = known("gossip-flap")
    public static let datacenterCut = known("datacenter-cut")
    public static let thunderingHerd = known("thundering-herd")
    public static let snapshotFails = known("snapshot-fails")
    public static let clockSkew = known("clock-skew")
    public static let dnsFails = known("dns-fails")
    public static let dnsNXDomain = known("dns-nxdomain")
    public static let dnsEmpty = known("dns-empty")
    public static let dnsCut = known("dns-cut")
    public static let dnsSilence = known("dns-silence")
    public static let nothingFound = known("nothing-found")
    public static let txnConflict = known("txn-conflict")
    public static let maintenance = known("maintenance")

    func state(isActive: Bool) -> JSONMembers {
        ["name": name, "catalog_id": catalogID, "summary": summary, "active": isActive]
    }

    /// Returns the failure with this name, or the first one with this catalog ID.
    public static func named(_ name: String) -> FailureMode? {
        all.first { $0.name == name } ?? all.first { $0.catalogID == name }
    }

    /// Finds a failure by its name or catalog ID.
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

enum FailureStep: Sendable {
    /// Adds a wire rule. `{datacenter}` stands for the agents' datacenter.
    case rule(WireRule)
    case fault(Fault)
    /// Sends a request to the agent that clients use, and another one to undo it. `{node}` is the agent's node name.
    case request(method: String, target: String, body: String = "", undo: String? = nil)
    case action(Action)

    /// Failures that neither rules nor faults can produce.
    enum Action: String {
        /// Removes all services and checks of the agents, like a restart that lost their data.
        case forgetRegistrations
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
        /// Does nothing, because Consul always behaves like this.
        case nothing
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

/// The rules and faults of an active failure, and the requests that undo it.
struct FailureSetup {
    let name: String
    var rules: [String] = []
    var faults: [FaultID] = []
    var requests: [Request] = []
    var flap: GossipFlap?
}

/// An agent whose gossip is interrupted for half of the time.
final class GossipFlap {
    static let interval = Duration.seconds(20)
    let agent: Int
    /// The timer at which gossip next stops or resumes.
    var next: EventID?

    init(of agent: Int) {
        self.agent = agent
    }
}
