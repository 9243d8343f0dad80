// SPDX-License-Identifier: MIT

/// The client or agent that made a call, with its request and the required response format.
///
/// This is a class because every stage of a request holds a reference to it.
final class Caller {
    let id: RequestID
    let agent: Agent
    let format: ResponseFormat
    let path: String
    let query: String
    /// The request target as it was sent. Reads with equal targets and tokens can share a response.
    var target: String { path + "?" + query }
    /// The client, for the agent's log; nil if the log does not mention the request.
    let client: Client?
    let startedAt: Instant
    /// The series of `api.http` to which the request belongs.
    let metric: MetricsKey
    /// The name under which `client.api` counts the request; nil for requests outside the catalog.
    var catalogCall: String?
    /// The value of `X-Consul-KV-Warning`; nil for none.
    var keyWarning: String?
    /// True if the connection closes after the response, because the handler has not read the request's body.
    var closesConnection = false
    /// The size of the request's body, which is about that of the RPC that carries it.
    var bodySize = 0

    init(
        id: RequestID,
        agent: Agent,
        format: ResponseFormat,
        path: String,
        query: String,
        client: Client?,
        startedAt: Instant,
        metric: MetricsKey
    ) {
        self.id = id
        self.agent = agent
        self.format = format
        self.path = path
        self.query = query
        self.client = client
        self.startedAt = startedAt
        self.metric = metric
    }

    struct Client {
        let method: HTTPMethod
        /// `ip:port`, or `@` for a Unix socket.
        let address: String
        /// The `Content-Type` of a DELETE.
        var contentType: String?
    }
}

/// The format of a response, which depends on the request rather than on the resource.
struct ResponseFormat: Hashable, Sendable {
    /// `?pretty`, or any response of an agent in dev mode.
    var pretty = false
    /// True if indented JSON ends without a newline.
    var omitsNewline = false
    var gzip = false
}

extension Caller {
    var isClient: Bool { !id.isFrom(.agent) }

    /// True for requests for certificates, which the agent always serves from a cache.
    var usesMeshCache: Bool { path.hasPrefix("/v1/agent/connect/") }

    /// The `Content-Type` of a 200 without a body; nil for none (`consul api/content_type.go`).
    var emptyBodyContentType: String? {
        let release = agent.identity.release
        guard release.has(.typeWithoutBody) else { return nil }
        guard release.has(.jsonWithoutBody) else { return "text/plain; charset=utf-8" }

        if let type = client?.contentType, !type.isEmpty {
            return type
        }
        if client?.method == .put && path.hasPrefix("/v1/snapshot") {
            return "application/octet-stream"
        }

        return release.has(.charset) ? "application/json; charset=utf-8" : "application/json"
    }
}

/// The recipient of a response: a client, or an agent that made or forwarded the call.
struct ReplyTarget {
    let caller: Caller
    /// True if error responses also have the index headers (`Read.addsMetadataToErrors`).
    var addsMetadataToErrors = false
    /// Receives the outcome; nil if the response goes straight to the client.
    var completion: ClusterCompletion<SharedReply>?
    /// Rewrites errors before the client gets them (`Read.mapError`).
    var mapError: ((ConsulError) -> ConsulError)?
    /// The read to try if there is no leader (`Read.fallsBackToStale`).
    var fallback: Operation?
    /// A read over gRPC, which is retried after errors, and the number of attempts so far.
    var grpcRead: (read: Operation, tries: Int)?
}

extension Caller {
    /// Creates the caller for an agent's own call, without a client. The response goes to the `completion` of its
    /// `ReplyTarget`.
    ///
    /// - Parameter purpose: the name of the RPC. Details that distinguish blocking reads may follow after a space.
    static func internalCaller(_ agent: Agent, id: RequestID, purpose: String, at now: Instant) -> Caller {
        Caller(
            id: id,
            agent: agent,
            format: ResponseFormat(),
            path: purpose,
            query: "",
            client: nil,
            startedAt: now,
            metric: internalCall
        )
    }

    /// Never counted, because an agent's own calls are not client requests.
    private static let internalCall = MetricsKey(.apiHTTP)
}
