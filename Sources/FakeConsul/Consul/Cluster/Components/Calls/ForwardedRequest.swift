// SPDX-License-Identifier: MIT

/// A read or a write that an agent forwards to another agent, with retries.
///
/// A client agent forwards to a server. A server forwards to its leader, or to a server in another datacenter. Each hop
/// retries independently (`consul agent/consul/client.go RPC`, `rpc.go forwardRPC`).
final class ForwardedRequest {
    let operation: Operation
    let replyTarget: ReplyTarget
    /// The forwarding agent and the incarnation of its process. The attempts stop when that process exits.
    let agent: Agent
    let incarnation: Int
    let startedAt: Instant
    var attempts = 1
    var previousWait = Duration.zero
    /// The error of the latest attempt.
    var lastError: ConsulError?
    /// True if the agent has shut down while the request waited for a retry.
    var isCancelled = false

    init(_ operation: Operation, at agent: Agent, for replyTarget: ReplyTarget, now: Instant) {
        self.operation = operation
        self.replyTarget = replyTarget
        self.agent = agent
        incarnation = agent.incarnation
        startedAt = now
    }

    /// True while the process that started the attempts is running.
    var isCurrent: Bool { agent.incarnation == incarnation && !isCancelled }

    /// The longest time that a server may block the read. See `Operation.blockingTime`.
    var blockingTime: Duration { operation.blockingTime(agent.configuration.queries) }

    /// The name of the RPC, such as `KVS.Get`.
    var method: String { RPCSpec(operation, for: replyTarget.caller).name }
}

extension Agent {
    /// A sixteenth of the hold timeout, but at least a millisecond, so that time passes between retries.
    var firstRetryDelay: Duration { max(configuration.performance.rpcHoldTimeout / 16, .milliseconds(1)) }
}

extension Operation {
    var isRead: Bool {
        if case .read = self { true } else { false }
    }

    var isRetriedAfterEOF: Bool {
        if case .write(let write) = self { write.isRetriedLikeRead } else { isRead }
    }

    var datacenter: String? {
        switch self {
        case .read(let read): read.options.datacenter
        case .write(let write): write.datacenter
        default: nil
        }
    }

    var transport: Transport {
        switch self {
        case .read(let read): read.transport
        case .write(let write): write.transport
        default: .rpc
        }
    }

    /// The longest time that a server may block the read, including jitter; zero for a read that does not block
    /// (`QueryOptions.BlockingTimeout`).
    func blockingTime(_ settings: AgentConfiguration.Queries) -> Duration {
        guard case .read(let read) = self, read.options.blocks else { return .zero }
        let wait = settings.waitTime(read.options.maxWait)
        return wait + wait / 16
    }
}

/// The servers of a datacenter, in the order in which a client agent or a remote server tries them. If the first fails,
/// the next one takes its place (`consul agent/router/manager.go`).
struct ServerList: Sendable, BinaryRecord {
    /// The servers' agent numbers, starting with the server to try first.
    private(set) var order: [Int] = []
    /// True if no server responded at the last rebalance. Used only between datacenters, where a lost server stays in
    /// the list.
    var isOffline = false
    /// The time at which the order is shuffled again to spread the load; nil before the first request.
    var rebalanceAt: Instant?

    /// The time until the first shuffle, and the minimum between later ones.
    static let minRebalanceDelay = Duration.seconds(120)

    /// Returns the time until the next shuffle: two to three minutes, or longer if a server would get more than 64 new
    /// connections a second (`consul agent/router/manager.go delayer`).
    func rebalanceDelay(members: Int, using random: inout SeededRandom) -> Duration {
        max(
            random.duration(in: Self.minRebalanceDelay..<(.seconds(180))),
            .seconds(members) / (64 * max(1, order.count))
        )
    }

    mutating func fields(_ io: inout some BinaryFields) {
        io(&order, &isOffline, &rebalanceAt)
    }

    /// True if no server is known, reachable or not.
    var isEmpty: Bool { order.isEmpty }

    /// The server to call; nil if none is reachable.
    var first: Int? { isOffline ? nil : order.first }

    /// Adds a server that came up. A new server goes to the end.
    mutating func add(_ server: Int) {
        isOffline = false
        if !order.contains(server) {
            order.append(server)
        }
    }

    mutating func remove(_ server: Int) {
        order.removeAll { $0 == server }
    }

    /// Moves a server to the front, if it is in the list.
    mutating func prefer(_ server: Int) {
        guard let position = order.firstIndex(of: server) else { return }
        order.insert(order.remove(at: position), at: 0)
    }

    /// Handles a failed call to a server. If it was the first in the list, it moves to the end.
    mutating func failed(_ server: Int) {
        guard order.count > 1, order.first == server else { return }
        order.append(order.removeFirst())
    }

    mutating func shuffle(using random: inout SeededRandom) {
        random.shuffle(&order)
    }
}
