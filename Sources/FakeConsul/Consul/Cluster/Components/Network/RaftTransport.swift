// SPDX-License-Identifier: MIT

/// A connection on which a server sends Raft requests to one peer (`hashicorp/raft net_transport.go`).
final class RaftConnection {
    /// Each purpose has its own connection, so that entries don't hold up heartbeats.
    enum Purpose {
        case heartbeat, replication, election
    }

    /// The time within which a request must get its reply (`consul agent/consul/server.go`).
    static let timeout = Duration.seconds(10)
    /// A snapshot gets one timeout for this many bytes (`DefaultTimeoutScale`).
    private static let timeoutScale = 256 << 10

    let socket: TCPSocket
    let purpose: Purpose
    /// The member that is called. Replies count as its own, even if they come from a server with another ID.
    let peerID: ServerID
    /// The agent that is called, with the address that was dialed.
    let peer: AgentIdentity
    /// The latest request.
    var request: RaftMessage<Command>?
    /// The time of the first request since the last reply; nil if there was none.
    var busySince: Instant?
    /// The timeout. It is only scheduled while the connection is unhealthy.
    var deadline: EventID?
    /// The requests to send after the next reply. The timeout limits their number.
    var waiting: [RaftMessage<Command>] = []
    /// True once the peer has logged that the connection was reset.
    var hasLoggedReset = false
    /// The indexes of the entries that were last sent over a slow link. Those of a snapshot start at zero.
    private var lastPayload: ClosedRange<LogIndex>?
    /// The timeout for that payload.
    private(set) var timeout = RaftConnection.timeout

    init(_ socket: TCPSocket, for purpose: Purpose, peerID: ServerID, peer: AgentIdentity) {
        self.socket = socket
        self.purpose = purpose
        self.peerID = peerID
        self.peer = peer
    }

    /// Records a request on a slow link, and returns its size. `RaftNode` repeats a request while it has no reply. A
    /// real leader waits instead, so repeated data doesn't count.
    func recordPayload(of request: RaftMessage<Command>, snapshot: StateSnapshot?) -> Int {
        switch request {
        case .appendEntries(let append):
            guard let first = append.entries.first, let last = append.entries.last else { return 0 }
            let new = append.entries.filter { lastPayload?.contains($0.index) != true }
            lastPayload = first.index...last.index
            timeout = Self.timeout
            return new.reduce(0) { $0 + $1.binaryEncoding.count }
        case .installSnapshot(let install):
            let indexes: ClosedRange<LogIndex> = 0...install.mark.index
            guard lastPayload != indexes, let size = snapshot?.binaryEncoding.count else { return 0 }
            lastPayload = indexes
            timeout = Self.timeout * max(1, size / Self.timeoutScale)
            return size
        default:
            return 0
        }
    }
}

/// A server's Raft connections to and from one peer.
final class RaftPeer {
    /// A connection for each purpose.
    struct Connections {
        private var heartbeat: RaftConnection?
        private var replication: RaftConnection?
        private var election: RaftConnection?

        subscript(purpose: RaftConnection.Purpose) -> RaftConnection? {
            get {
                switch purpose {
                case .heartbeat: heartbeat
                case .replication: replication
                case .election: election
                }
            }
            set {
                switch purpose {
                case .heartbeat: heartbeat = newValue
                case .replication: replication = newValue
                case .election: election = newValue
                }
            }
        }
    }

    /// The connections by the ID that is called. A Raft group can list both the old and the new ID of an agent.
    var outgoing: [ServerID: Connections] = [:]
    /// The connections on which the latest requests have arrived. The replies take the same way back.
    var incoming = Connections()
}

/// A server's end of the Raft connections.
final class RaftTransport {
    /// A request in the socket of a frozen server.
    struct UnreadRequest {
        let message: RaftMessage<Command>
        let source: ServerID
        let connection: RaftConnection
    }

    /// hashicorp/raft's `DefaultMaxRPCsInFlight`.
    private static let maxRequestsInFlight = 2

    /// The peers by agent number.
    private var peers: [Int: RaftPeer] = [:]
    /// The requests that have arrived while the process was frozen, in order.
    private(set) var unread: [UnreadRequest] = []

    subscript(agent: Int) -> RaftPeer {
        if let peer = peers[agent] {
            return peer
        }

        let peer = RaftPeer()
        peers[agent] = peer
        return peer
    }

    /// The list stays short however long the server is frozen, because a new connection repeats what an old one had.
    func addUnread(_ request: UnreadRequest) {
        // A snapshot does not fit in a socket's buffer. The leader sends it again.
        if case .installSnapshot = request.message {
            return
        }

        let connection = request.connection
        unread.removeAll {
            $0.source == request.source && $0.connection.purpose == connection.purpose && $0.connection !== connection
        }
        if unread.count(where: { $0.connection === connection }) < Self.maxRequestsInFlight {
            unread.append(request)
        }
    }

    func takeUnread() -> [UnreadRequest] {
        unread.takeAll()
    }
}
