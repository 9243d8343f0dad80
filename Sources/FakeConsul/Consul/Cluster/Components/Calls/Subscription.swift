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
    /// The subscriber's end of the connection; nil if a server subscribes to itself.
    let socket: TCPSocket?
    /// Nil once the stream is closed.
    var subscription: Subscription?
    /// The server's query that produces the results.
    var query: ParkedQueryID?
    /// The `ReadView.visibleIndexes` of the last result that was sent.
    var visibleIndexes: [UInt64]?
    /// The server's own subscription, if the read is for another datacenter.
    var forwarded: Subscription?
    /// True while a server with a gray failure stalls the request indefinitely.
    var isStalled = false
    /// The latest event that waits for a retransmission, or for a frozen subscriber.
    /// Each result is complete, so it replaces earlier ones.
    var pendingEvent: Subscription.Event?
    /// True once the server has ended the stream with an error, or has exited.
    var hasFailed = false
    /// The number of events that were sent, but have not arrived.
    var eventsInTransit = 0
    /// The server's applied index when its events last got through.
    var deliveredIndex: UInt64 = 0

    init(of subscription: Subscription, to server: Agent, over socket: TCPSocket?) {
        self.subscription = subscription
        self.server = server
        self.socket = socket
    }

    /// The log index up to which the subscriber has the server's changes.
    var appliedIndex: UInt64 {
        guard subscription != nil, eventsInTransit == 0, !hasFailed else { return deliveredIndex }
        return server.server?.lastApplied ?? deliveredIndex
    }
}

/// An agent's gRPC connections to servers, which are independent of its RPC connections
/// (`consul agent/grpc-internal/balancer`).
struct StreamConnections {
    /// The servers of each datacenter, in the order of preference.
    var servers: [String: ServerList] = [:]
    /// The open streams, oldest first. Those to the same server share a socket.
    var streams: [SubscriptionStream] = []
}

/// The errors of streams. gRPC's status `Unavailable` becomes a 503.
extension ConsulError {
    static let noServerAddresses = ConsulError(
        .serviceUnavailable,
        "resolver error: resolver produced no addresses"
    )

    static let publisherShuttingDown = ConsulError.internal("subscription closed by server, server is shutting down")
    static let subscriberShuttingDown = ConsulError.internal("grpc: the client connection is closing")
    /// The server requires the agent to discard its view and resubscribe.
    static let streamReset = ConsulError.internal("stream reset requested")

    /// - Parameter reason: the error of Go's network library.
    static func stream(_ failure: TCPSocket.Failure, reason: String) -> ConsulError {
        let message =
            switch failure {
            case .refused, .dialTimeout: "connection error: desc = \"transport: Error while dialing: \(reason)\""
            case .endOfFile, .reset: "error reading from server: " + reason
            case .timeout: "keepalive ping failed to receive ACK within timeout"
            }
        return ConsulError(.serviceUnavailable, message)
    }
}
