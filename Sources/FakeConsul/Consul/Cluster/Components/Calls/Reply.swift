// SPDX-License-Identifier: MIT

/// An endpoint's result, before the common headers are added to make it a response.
struct Reply {
    enum Body {
        /// No body and no content type.
        case none
        /// Rendered only when the reply is sent, so a read that keeps waiting costs no JSON.
        case json((inout JSONWriter) -> Void)
        /// `text/plain; charset=utf-8`.
        case text(String)
        /// Sent unchanged. Nil means no content type.
        case bytes([UInt8], contentType: String?)
    }

    /// Determines whether a blocking query keeps waiting although its index has changed (the two sentinel errors of
    /// `consul agent/blockingquery`).
    enum ChangeStatus {
        case changed
        /// Nothing was found. A query that found nothing before keeps waiting.
        case notFound
        /// Nothing has changed since the last run.
        case unchanged
        /// The server responded without reading its state: immediately, and without information about its leader.
        case stateUnread

        init(isSame: Bool, isEmpty: Bool) {
            if isSame {
                self = .unchanged
            } else {
                self = isEmpty ? .notFound : .changed
            }
        }
    }

    var status: HTTPStatus
    var headers = HTTPHeaders()
    var body: Body
    /// The index of the data that was read; 0 is sent as 1.
    var index: UInt64 = 0
    var changeStatus = ChangeStatus.changed
    /// `X-Consul-Results-Filtered-By-ACLs`.
    var filteredByACLs = false
    /// A permission whose lack has hidden results, for the journal. Consul never tells the client.
    var missingPermission: String?
    var metaHeaders = MetaHeaders.sent
    /// An error message that Consul's handler writes before it continues with the normal response body.
    var preface = ""
    /// False for the profiler's responses, which have none of the API headers.
    var hasAPIHeaders = true
    /// The version of the data. Replies to equal requests have the same body if they have the same version. Nil if the
    /// body depends on more, such as the time.
    var version: UInt64?
    /// True if the body has a list in random order, so that it must not be reused for another request.
    var hasRandomOrder = false
    /// The oldest release that has forwarded the reply; nil if none is older than that of the client's agent.
    var oldestHopRelease: ConsulRelease?
    /// The service that was looked up, for metrics.
    var lookup: ServiceLookup?
    /// The leader headers, if the reply sets them itself. In that case it has no other index headers.
    var contact: Contact?
    /// The leader contact of another server that has produced the result, which replaces that of the responding one.
    var remoteContact: Contact?

    /// The handling of the index and leader headers.
    enum MetaHeaders {
        case sent
        /// Consul sets them after it has written the status line, along with the reply's own headers and the JSON
        /// content type. Only clients that accept gzip get them, because compression delays the status line.
        case late
        case none
    }

    struct Contact {
        var knownLeader: Bool
        var lastContact = Duration.zero
    }

    init(_ status: HTTPStatus = .ok, body: Body = .none, index: UInt64 = 0, changeStatus: ChangeStatus = .changed) {
        self.status = status
        self.body = body
        self.index = index
        self.changeStatus = changeStatus
    }

    static func json(
        index: UInt64 = 0,
        changeStatus: ChangeStatus = .changed,
        _ write: @escaping (inout JSONWriter) -> Void
    ) -> Reply {
        Reply(body: .json(write), index: index, changeStatus: changeStatus)
    }

    static func json(
        _ value: some JSONWritable,
        index: UInt64 = 0,
        changeStatus: ChangeStatus = .changed
    ) -> Reply {
        .json(index: index, changeStatus: changeStatus) { value.write(to: &$0) }
    }

    /// Returns a JSON array of the visible elements, and sets `filteredByACLs` if others are hidden.
    static func json(
        _ list: ACLFilterResult<some JSONWritable>,
        index: UInt64 = 0,
        changeStatus: ChangeStatus = .changed
    ) -> Reply {
        var reply = Reply.json(list.elements, index: index, changeStatus: changeStatus)
        reply.filteredByACLs = list.isFiltered
        return reply
    }

    /// Returns the reply of a list that this authorizer may have filtered.
    func filtered(by authorizer: Authorizer) -> Reply {
        var reply = self
        reply.missingPermission = authorizer.missingPermission
        return reply
    }

    /// Returns true if Consul sends the response before it sets its late headers.
    func isLate(in format: ResponseFormat) -> Bool {
        metaHeaders == .late && !format.gzip
    }

    /// Returns the reply of a handler that reported an invalid parameter but responded anyway.
    func after(_ errorMessage: String) -> Reply {
        if errorMessage.isEmpty {
            return self
        }

        var reply = self
        reply.status = .badRequest
        reply.preface = errorMessage
        reply.metaHeaders = .late
        return reply
    }

    /// Estimates the size of the RPC response. MessagePack is about as long as compact JSON, but needs no base64.
    func estimateMessageSize() -> Int {
        switch body {
        case .none:
            return 0
        case .text(let text):
            return text.utf8.count
        case .bytes(let bytes, _):
            return bytes.count
        case .json(let write):
            var json = JSONWriter()
            write(&json)
            return json.bytes.count - json.base64Overhead
        }
    }

    static func bool(_ value: Bool) -> Reply {
        .json { $0.bool(value) }
    }

    /// `200` with neither body nor content type.
    static var empty: Reply { Reply() }
}

/// The values for the index headers of a response, except for the index itself.
struct ReadInfo {
    var knownLeader: Bool
    /// The time since the responding server last heard from the leader; zero on the leader.
    var lastContact: Duration = .zero
    /// `leader`, `stale` or `consistent`; nil if the response has no such header.
    var consistency: String?
    /// `blocking-query` or `streaming`.
    var backend = "blocking-query"
    /// The result of the lookup in the agent's cache; nil if there was none.
    var cache: CacheInfo?
    /// The index that the server had applied; nil if no server has run the read.
    var appliedIndex: UInt64?

    struct CacheInfo {
        var isHit: Bool
        /// The age of a hit; zero if Consul refreshes the response in the background.
        var age: Duration
    }
}

/// The result of a client's or an agent's request.
typealias RequestOutcome = Result<SharedReply, ConsulError>

/// A completion that the cluster stores. It receives the cluster as a parameter, so that it need not capture it.
typealias ClusterCompletion<Value> = (Cluster, Result<Value, ConsulError>) -> Void

/// A reply on its way to the callers, with the values for its index headers. Callers with identical requests share it,
/// so it is rendered only once per response format.
final class SharedReply {
    let reply: Reply
    let readInfo: ReadInfo?
    private(set) lazy var messageSize: Int = reply.estimateMessageSize()
    private var rendered: [(form: ResponseFormat, agent: Int, response: Response)] = []

    init(_ reply: Reply, readInfo: ReadInfo? = nil) {
        self.reply = reply
        self.readInfo = readInfo
    }

    /// Returns the reply after a server of an older release has forwarded it.
    func forwarded(_ release: ConsulRelease) -> SharedReply {
        var reply = reply
        reply.oldestHopRelease = min(release, reply.oldestHopRelease ?? release)
        reply.version = nil
        return SharedReply(reply, readInfo: readInfo)
    }

    func response(to caller: Caller, render: (Reply, ReadInfo?, Caller) -> Response) -> Response {
        let format = caller.format
        let agent = caller.agent
        if let known = rendered.first(where: { $0.form == format && $0.agent == agent.number }) {
            return known.response
        }

        let response = render(reply, readInfo, caller)
        rendered.append((format, agent.number, response))
        return response
    }
}

/// A lookup of a service's instances, counted in the metrics of the responding server.
struct ServiceLookup {
    enum Kind: String {
        case instances = "service"
        case connect, ingress
    }

    /// True for `Health.ServiceNodes`, false for `Catalog.ServiceNodes`.
    let withHealth: Bool
    var kind = Kind.instances
    let service: String
    var tags: [String] = []
    let isFound: Bool

    func count(on agent: Agent, at now: Instant) {
        let (query, queryTags, notFound): (Metric.Event, Metric.Event, Metric.Event) =
            withHealth
            ? (.healthQuery, .healthQueryTags, .healthNotFound)
            : (.catalogQuery, .catalogQueryTags, .catalogNotFound)

        agent.metrics.count(query, [kind.rawValue, service], at: now)
        // Each tag becomes a label with the same name, and only the last one counts.
        if let tag = tags.max() {
            agent.metrics.count(queryTags, [kind.rawValue, service, tag], at: now)
        }
        if !isFound {
            agent.metrics.count(notFound, [kind.rawValue, service], at: now)
        }
    }
}

/// The last large body that any agent has sent. Thousands of agents often send identical bodies, which can then share
/// their storage.
final class LastBody {
    private var bytes: [UInt8] = []

    /// Returns an equal array, which shares its storage with the last body if possible.
    func share(_ body: [UInt8]) -> [UInt8] {
        guard (1 << 10..<16 << 20).contains(body.count) else { return body }
        if !body.hasSameBytes(as: bytes) {
            bytes = body
        }
        return bytes
    }
}

/// The JSON of an agent's recent responses. While the data has not changed, an equal request gets the same bytes.
struct BodyCache {
    private static let capacity = 4 << 20

    private struct Key: Hashable {
        let target: String
        let format: ResponseFormat
    }

    private var bodies: [Key: [UInt8]] = [:]
    /// The data version of all cached bodies. Older bodies are discarded, because thousands of agents would otherwise
    /// keep gigabytes of them.
    private var version: UInt64 = 0
    private var size = 0

    /// Returns the reply with its body rendered, from the cache if possible. Replies without a version are not cached.
    mutating func rendered(_ reply: Reply, for caller: Caller, after last: LastBody) -> Reply {
        guard let version = reply.version,
            case .json(let write) = reply.body,
            !reply.isLate(in: caller.format)
        else {
            return reply
        }

        let key = Key(target: caller.target, format: caller.format)
        let bytes: [UInt8]
        if version != self.version {
            bodies = [:]
            size = 0
            self.version = version
        }

        if let known = bodies[key] {
            bytes = known
        } else {
            bytes = last.share(JSONWriter.body(caller.format, caller.agent.identity.release, write))
            store(bytes, for: key)
        }

        var reply = reply
        reply.body = .bytes(bytes, contentType: "application/json")
        return reply
    }

    private mutating func store(_ bytes: [UInt8], for key: Key) {
        let cost = bytes.count + key.target.utf8.count
        if cost > Self.capacity / 4 {
            return
        }

        if size + cost > Self.capacity {
            bodies = [:]
            size = 0
        }

        size += cost
        bodies[key] = bytes
    }
}
