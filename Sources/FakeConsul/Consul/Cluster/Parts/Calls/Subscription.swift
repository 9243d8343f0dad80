// SPDX-License-Identifier: MIT

/// An agent's gRPC call that subscribes to the results of a read. It has one stream at a time, and is retried until a
/// server has sent a result (`consul agent/grpc-internal/client.go`).
final class Subscription {
    /// A result of the read, and the stream of the server that produced it.
    struct Update {
        var reply: Reply
        let origin: SubscriptionStream
    }

    typealias Event = Result<Update, ConsulError>

    /// The number of attempts after which the subscriber gets the error.
    static let maxAttempts = 5

    unowned let agent: Agent
    let read: Read
    /// The datacenter whose servers the agent calls. A server forwards subscriptions for other datacenters.
    let datacenter: String
    /// The view that the results are for, possibly at another agent.
    weak var view: MaterializedView?
    /// The stream that gets the results, if a server has forwarded it to another datacenter.
    weak var downstream: SubscriptionStream?
    /// The agent's `StreamConnections` owns the open stream.
    weak var stream: SubscriptionStream?
    var attempts = 0
    var hasReceived = false
    var isCancelled = false

    init(at agent: Agent, to read: Read, in datacenter: String) {
        self.agent = agent
        self.read = read
        self.datacenter = datacenter
    }

    /// Returns the delay before the next attempt: 1, 2, 4 and 5 seconds, each with 20% jitter.
    func retryDelay(using random: inout SeededRandom) -> Duration {
        let delay = Duration.seconds(min(1 << (attempts - 1), 5))
        return random.duration(in: (delay * 4 / 5)..<(delay * 6 / 5))
    }
}

/// One attempt of a subscription: a gRPC stream from an agent to a server.
final class SubscriptionStream {
    unowned let server: Agent
    let serverIncarnation: Int
    /// Nil once the stream is closed.
    var subscription: Subscription?
    /// The server's query that produces the results.
    var query: ParkedQueryID?
    /// The server's own subscription, if the read is for another datacenter.
    var forwarded: Subscription?
    /// True if the request has not been sent, because the server cannot be reached.
    var isRequestPending = true
    /// True while a server with a gray failure stalls the request indefinitely.
    var isStalled = false
    /// The latest event that could not be sent. Each result is complete, so it replaces earlier ones.
    var pendingEvent: Subscription.Event?
    /// True once the server has ended the stream with an error.
    var hasFailed = false
    /// The arrival time of the latest event. Later events do not overtake it.
    var lastArrival: Instant?
    /// The keep-alive timeout that closes the stream. Set while nothing gets through.
    var keepAlive: (event: EventID, deadline: Instant, silentSince: Instant)?
    /// The server's applied index when its events last got through.
    var deliveredIndex: UInt64 = 0

    init(of subscription: Subscription, to server: Agent) {
        self.subscription = subscription
        self.server = server
        serverIncarnation = server.incarnation
    }

    /// The log index up to which the subscriber has the server's changes.
    var appliedIndex: UInt64 {
        guard subscription != nil, keepAlive == nil, !hasFailed else { return deliveredIndex }
        return server.server?.lastApplied ?? deliveredIndex
    }
}

/// An agent's gRPC connections to servers, which are independent of its RPC connections
/// (`consul agent/grpc-internal/balancer`).
struct StreamConnections {
    /// The servers of each datacenter, in the order of preference.
    var servers: [String: ServerList] = [:]
    /// The open streams, oldest first.
    var streams: [SubscriptionStream] = []
    /// The time of the last message from each server. The keep-alive interval starts at that time.
    var lastReceived: [Int: Instant] = [:]
}

/// The errors of streams. gRPC's status `Unavailable` becomes a 503.
extension ConsulError {
    static let streamEndOfFile = ConsulError(.serviceUnavailable, "error reading from server: EOF")

    static let keepAliveFailed = ConsulError(
        .serviceUnavailable,
        "keepalive ping failed to receive ACK within timeout"
    )

    static let noServerAddresses = ConsulError(
        .serviceUnavailable,
        "resolver error: resolver produced no addresses"
    )

    static let publisherShuttingDown = ConsulError.internal("subscription closed by server, server is shutting down")
    static let subscriberShuttingDown = ConsulError.internal("grpc: the client connection is closing")
    /// The server requires the agent to discard its view and resubscribe.
    static let streamReset = ConsulError.internal("stream reset requested")

    static func streamRefused(by server: AgentIdentity, from agent: AgentIdentity) -> ConsulError {
        let dial = "dial tcp \(agent.address.withPort(0))->\(server.serverAddress): connect: connection refused"
        return ConsulError(
            .serviceUnavailable,
            "connection error: desc = \"transport: Error while dialing: \(dial)\""
        )
    }
}
