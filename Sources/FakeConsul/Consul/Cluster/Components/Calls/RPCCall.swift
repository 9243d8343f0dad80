// SPDX-License-Identifier: MIT

/// A call from an agent to a server over a pooled connection.
final class RPCCall {
    /// Handles a call on the server. It must report the outcome exactly once.
    typealias Handler = (Cluster, _ reply: @escaping ClusterCompletion<SharedReply>) -> Void

    enum Stage {
        /// Waiting for the connection, or on the way to the server.
        case request
        case working
        /// The outcome is on its way back.
        case outcome
        /// The caller has the outcome, or no longer waits for one.
        case ended
    }

    let caller: Caller
    /// True if the call has an effect even when its caller is gone.
    let isWrite: Bool
    let transport: Transport
    let perform: Handler
    let complete: ClusterCompletion<SharedReply>
    /// The time limit for the response, counted from when the call is sent.
    let timeout: Duration
    var stage = Stage.request
    var sentAt: Instant?
    var deadline: EventID?
    /// True if the server has received the call but is not processing it.
    var isStalled = false

    init(
        for caller: Caller,
        isWrite: Bool,
        transport: Transport,
        timeout: Duration,
        perform: @escaping Handler,
        complete: @escaping ClusterCompletion<SharedReply>
    ) {
        self.caller = caller
        self.isWrite = isWrite
        self.transport = transport
        self.timeout = timeout
        self.perform = perform
        self.complete = complete
    }
}

/// An agent's pooled connection to one server. All its calls share the connection, as in Consul (`consul agent/pool`).
final class RPCConnection {
    let source: Agent
    let target: Agent
    /// The source's end of the connection.
    let socket: TCPSocket
    var calls: [RPCCall] = []
    /// The times at which the pooled streams became idle, the latest last.
    private var idleStreams: [Instant] = []
    /// The time at which the pool would drop this broken connection without another call; nil while it works.
    var evictedAt: Instant?

    /// The number of idle streams that a server's pool keeps. Those of client agents keep half as many.
    private static let maxIdleStreams = 64
    /// The time after which a server's pool closes an unused connection. Client agents wait 7 seconds longer.
    private static let maxIdleTime = Duration.seconds(120)
    /// The interval at which servers poll each other for autopilot.
    private static let statsInterval = Duration.seconds(2)
    /// The mean interval at which a client agent sends its coordinate.
    private static let coordinateInterval = Duration.milliseconds(22_500)

    init(from source: Agent, to target: Agent, over socket: TCPSocket) {
        self.source = source
        self.target = target
        self.socket = socket
    }

    /// The time after which the server closes an idle stream; nil if it never does.
    private var streamTimeout: Duration? {
        guard target.identity.release.has(.idleStreamsClosed) else { return nil }
        let timeout = target.configuration.limits.rpcHandshakeTimeout
        return timeout > .zero ? timeout : nil
    }

    private var poolTimeout: Duration { source.identity.isServer ? Self.maxIdleTime : Self.maxIdleTime + .seconds(7) }

    /// Returns the time until which the pool hands out an idle stream although the connection has just broken; nil if
    /// it notices at once. Real agents notice with their next periodic call, which simulated agents skip.
    func evictionTime(afterFailureAt now: Instant, using random: inout SeededRandom) -> Instant? {
        guard let lastUse = idleStreams.last, !calls.contains(where: { $0.transport == .rpc }) else { return nil }
        guard source.identity.datacenter == target.identity.datacenter else { return lastUse + poolTimeout }
        return now + random.duration(upTo: source.identity.isServer ? Self.statsInterval : Self.coordinateInterval)
    }

    /// Puts the stream of a successful call back into the pool.
    func returnStream(at now: Instant) {
        let limit = source.identity.isServer ? Self.maxIdleStreams : Self.maxIdleStreams / 2
        if idleStreams.count < limit {
            idleStreams.append(now)
        }
    }

    /// Takes the most recently used stream for a call, or opens a new one. Returns false if the server has closed that
    /// stream. The pool then drops all its streams, so the next call succeeds.
    func takeStream(at now: Instant) -> Bool {
        guard let idleSince = idleStreams.popLast(),
            let streamTimeout,
            now - idleSince > streamTimeout
        else {
            return true
        }

        idleStreams = []
        let isReplaced = calls.count == 1 && now - idleSince > poolTimeout
        return isReplaced
    }
}

extension ConsulError {
    /// The error as the caller of a server gets it (`consul agent/pool`).
    var withHopPrefix: ConsulError {
        var error = self
        error.message = "rpc error making call: " + message
        return error
    }

    /// True if the connection was lost during the call, so that a read may be retried (`consul lib/eof.go`).
    var isEndOfFile: Bool {
        message == "EOF" || message.hasSuffix(": EOF") || Self.lostStreams.contains { $0.isFound(in: message) }
    }

    private static let lostStreams = [ByteSearch("stream closed"), ByteSearch("session shutdown")]

    /// True if there was no leader. The request had no effect, so a retry is safe.
    var isNoLeader: Bool { Self.noLeader.isFound(in: message) }
    // With the standard library's search, this check takes a fifth of the CPU time of a scenario in which a hundred
    // clients wait for a leader.
    private static let noLeader = ByteSearch(ConsulError.noClusterLeader.message)

    /// The server's Raft state names a leader that gossip does not see.
    static let leaderNotTracked = ConsulError.internal("Raft leader not found in server lookup mapping")
    /// Servers of the other datacenter are known, but none can be reached.
    static let datacenterNotReachable = ConsulError.internal("Remote DC has no server currently reachable")
}

/// The kind of connection that an agent uses to call a server.
enum Transport: Sendable {
    /// A connection shared by all calls. An error names every hop that it passed (`consul agent/pool`).
    case rpc
    /// gRPC. Errors do not name hops. A read that loses its connection waits for the next leader, and a read that fails
    /// is retried (`consul agent/rpc/peering`).
    case grpc
    /// A connection for a single call, without retries. Errors keep their original message (`/v1/snapshot`).
    case ownConnection

    /// Returns an error as the calling agent reports it.
    func reportedError(_ error: ConsulError) -> ConsulError {
        switch self {
        case .rpc: error
        case .grpc: error.withoutHops
        case .ownConnection: error.withoutRPC
        }
    }
}

extension ConsulError {
    /// The original error, without the prefixes that hops added.
    var withoutHops: ConsulError {
        var error = self
        let hop = "rpc error making call: "
        while error.message.hasPrefix(hop) {
            error.message.removeFirst(hop.count)
        }
        return error
    }

    /// The error without the prefixes that the last call added.
    fileprivate var withoutRPC: ConsulError {
        var error = self
        for prefix in ["rpc error making call: ", "rpc error getting client: ", "failed to get conn: "]
        where error.message.hasPrefix(prefix) {
            error.message.removeFirst(prefix.count)
        }
        return error
    }
}
