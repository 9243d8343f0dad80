// SPDX-License-Identifier: MIT

/// One end of a TCP connection between two agents. `TCPNetwork` operates it.
final class TCPSocket {
    /// The reason why a connection could not be opened, or has ended.
    enum Failure {
        /// The dial was answered with a reset: no process listens, or a firewall rejects it.
        case refused
        /// The dial got no answer.
        case dialTimeout
        /// The peer has closed the connection, or its process has exited.
        case endOfFile
        /// The peer no longer knows the connection, or a firewall rejects it.
        case reset
        /// The peer did not answer a ping in time, or the kernel has stopped retransmitting.
        case timeout

        /// Returns the error of Go's network library.
        func message(from source: AgentIdentity, to target: AgentIdentity, localPort: Int) -> String {
            let dial = "dial tcp \(source.address.withPort(0))->\(target.serverAddress)"
            let read = "read tcp \(source.address.withPort(localPort))->\(target.serverAddress)"
            return switch self {
            case .refused: dial + ": connect: connection refused"
            case .dialTimeout: dial + ": i/o timeout"
            case .endOfFile: "EOF"
            case .reset: read + ": read: connection reset by peer"
            case .timeout: read + ": i/o timeout"
            }
        }
    }

    /// The pings of the protocol on top of TCP. The peer's process must answer them, not only its kernel.
    enum KeepAlive {
        /// Both ends ping, an interval after the previous answer (`yamux session.go`).
        case yamux
        /// The client pings when it connects, and after an interval without messages (`grpc-go http2_client.go`).
        case grpc

        /// yamux's defaults. Consul gives gRPC the same values (`consul agent/grpc-internal/client.go`).
        static let interval = Duration.seconds(30)
        static let timeout = Duration.seconds(10)
    }

    enum Delivery {
        /// To the peer's process. A client's request may be waiting for the message.
        case awaited
        /// Like `awaited`, but a frozen process still reads the message if the sender has closed the socket since.
        case buffered
        /// To the peer's process, with no request waiting.
        case background
        /// To the peer's kernel, which receives the message even while the process is frozen.
        case kernel
    }

    struct Message {
        let delivery: Delivery
        /// The size in bytes; zero if it is too small to matter, or if the link is fast.
        var size = 0
        let arrived: (Cluster) -> Void
    }

    /// A message whose arrival is scheduled, although its last byte still waits for the congestion window.
    final class Transfer {
        let departure: Instant
        /// Nil once the message has arrived, or a cut has returned it to the queue.
        var message: Message?

        init(_ message: Message, departure: Instant) {
            self.message = message
            self.departure = departure
        }
    }

    enum State {
        case dialing
        case open
        /// The process has closed the socket, and the kernel still retransmits.
        case closing
        case closed
    }

    /// Orders the sockets by their creation.
    let number: Int
    let machine: MachineID
    let remote: MachineID
    let keepAlive: KeepAlive?
    var state: State
    /// Nil while dialing, and once closed.
    var peer: TCPSocket?
    var onOpen: ((Cluster) -> Void)?
    var onFailure: ((Cluster, Failure) -> Void)?

    /// The messages that have not reached the peer, in order.
    var sendQueue: [Message] = []
    /// True if the peer has received earlier messages, but its acknowledgement was lost.
    var awaitsAcknowledgement = false
    /// The number of consecutive transmissions that were not acknowledged.
    var losses = 0
    /// True while the socket waits for a retry or a dial timeout that doesn't count as a message in transit.
    var isStalled = false
    /// The arrival time of the latest message. Later messages don't overtake it.
    var lastArrival: Instant
    var window = CongestionWindow()
    /// The latest messages that had to wait for the window, in order.
    var transfers: [Transfer] = []

    /// True if the peer has closed the connection in order, after its last message.
    var hasReceivedEnd = false
    /// True if the socket is gone, but its peer was never notified.
    var isAbandoned = false

    /// The time from which the keep-alive intervals count.
    var keepAliveStart: Instant
    /// The next ping, or the timeout of the current one. Pings on a healthy connection are implied.
    var keepAliveTimer: EventID?

    init(number: Int, on machine: MachineID, to remote: MachineID, keepAlive: KeepAlive?, state: State, at now: Instant)
    {
        self.number = number
        self.machine = machine
        self.remote = remote
        self.keepAlive = keepAlive
        self.state = state
        lastArrival = now
        keepAliveStart = now
    }

    /// A port from Linux's `ip_local_port_range`, for error messages.
    var localPort: Int { 32_768 + number * 2 % 28_232 }

    /// True until the process has closed the socket, or has been told of a failure.
    var isUsable: Bool { state == .open || state == .dialing }

    /// True if either end waits for a retransmission.
    var isRetransmitting: Bool { losses > 0 || (peer?.losses ?? 0) > 0 }

    /// Drops the references that can form retain cycles.
    func invalidate() {
        state = .closed
        peer = nil
        onOpen = nil
        onFailure = nil
        sendQueue = []
        transfers = []
    }
}
