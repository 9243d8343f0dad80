// SPDX-License-Identifier: MIT

/// A message between processes that share a world, or want to.
enum PeerMessage {
    /// The first message in each direction.
    case hello(PeerHello)
    /// The sender rejects the receiver as a peer, for this reason.
    case rejection(String)
    /// An event to append to the replicated log of the receiver's world.
    case proposal(ReplicatedEntry)
    case raft(RaftMessage<ReplicatedEntry>)
    /// The payload for the `installSnapshot` message that follows.
    case snapshot(ReplicationSnapshot)
    /// The sender has applied all events up to this index, and has persisted its server's data.
    case stored(LogIndex)
}

extension PeerMessage: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .hello(let hello): writer.enumCase(0, hello)
        case .rejection(let reason): writer.enumCase(1, reason)
        case .proposal(let event): writer.enumCase(2, event)
        case .raft(let message): writer.enumCase(3, message)
        case .stored(let event): writer.enumCase(4, event)
        case .snapshot(let snapshot): writer.enumCase(5, snapshot)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0: self = .hello(try reader.value())
        case 1: self = .rejection(try reader.value())
        case 2: self = .proposal(try reader.value())
        case 3: self = .raft(try reader.value())
        case 4: self = .stored(try reader.value())
        case 5: self = .snapshot(try reader.value())
        case let kind: throw reader.decodingError("unknown message type \(kind)")
        }
    }
}

extension RaftMessage: BinaryCodable where Command: BinaryCodable {
    func write(to writer: inout BinaryWriter) {
        switch self {
        case .appendEntries(let append):
            writer.enumCase(
                0,
                append.term,
                append.sequence,
                append.isHeartbeat,
                append.previousIndex,
                append.previousTerm,
                append.entries,
                append.commitIndex
            )
        case .appendReply(let reply):
            writer.enumCase(
                1,
                reply.term,
                reply.sequence,
                reply.isHeartbeat,
                reply.isAccepted,
                reply.index,
                reply.lastIndex,
                reply.commitIndex
            )
        case .requestVote(let vote):
            writer.enumCase(2, vote.term, vote.lastIndex, vote.lastTerm, vote.isTransfer, vote.isPreVote)
        case .voteReply(let reply):
            writer.enumCase(3, reply.term, reply.isGranted, reply.isPreVote)
        case .installSnapshot(let install):
            writer.enumCase(4, install.term, install.sequence, install.mark)
        case .snapshotReply(let reply):
            writer.enumCase(5, reply.term, reply.sequence, reply.isInstalled, reply.index)
        case .timeoutNow(let term):
            writer.enumCase(6, term)
        case .timeoutNowReply(let term):
            writer.enumCase(7, term)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0:
            self = .appendEntries(
                AppendEntries(
                    term: try reader.value(),
                    sequence: try reader.value(),
                    isHeartbeat: try reader.value(),
                    previousIndex: try reader.value(),
                    previousTerm: try reader.value(),
                    entries: try reader.value(),
                    commitIndex: try reader.value()
                )
            )
        case 1:
            self = .appendReply(
                AppendReply(
                    term: try reader.value(),
                    sequence: try reader.value(),
                    isHeartbeat: try reader.value(),
                    isAccepted: try reader.value(),
                    index: try reader.value(),
                    lastIndex: try reader.value(),
                    commitIndex: try reader.value()
                )
            )
        case 2:
            self = .requestVote(
                VoteRequest(
                    term: try reader.value(),
                    lastIndex: try reader.value(),
                    lastTerm: try reader.value(),
                    isTransfer: try reader.value(),
                    isPreVote: try reader.value()
                )
            )
        case 3:
            self = .voteReply(
                VoteReply(
                    term: try reader.value(),
                    isGranted: try reader.value(),
                    isPreVote: try reader.value()
                )
            )
        case 4:
            self = .installSnapshot(
                InstallSnapshot(
                    term: try reader.value(),
                    sequence: try reader.value(),
                    mark: try reader.value()
                )
            )
        case 5:
            self = .snapshotReply(
                SnapshotReply(
                    term: try reader.value(),
                    sequence: try reader.value(),
                    isInstalled: try reader.value(),
                    index: try reader.value()
                )
            )
        case 6:
            self = .timeoutNow(term: try reader.value())
        case 7:
            self = .timeoutNowReply(term: try reader.value())
        case let kind:
            throw reader.decodingError("unknown Raft message type \(kind)")
        }
    }
}

/// The handshake message in which a process describes itself to a peer.
struct PeerHello: BinaryRecord, Equatable {
    /// Identifies the process across restarts, by its agent's node name, datacenter and address. The node name alone is
    /// not unique: it can be reused in another datacenter, or by mistake.
    var name = ""
    var nodeName = ""
    /// The address at which peers reach the process, as `ip:port`.
    var address = ""
    /// The wall-clock time at which the process last started joining a world.
    var joinStartedAt = Instant(nanoseconds: 0)
    /// The wall-clock time at which the operating system launched the process.
    var launchedAt = Instant(nanoseconds: 0)
    var version = ProjectVersion.number
    var datacenter = ""
    /// Any datacenter in the same federation as the process's own.
    var federation = ""
    var purpose = JoinPurpose.lan
    /// A hash of the gossip key, so that the key itself never leaves the process.
    var gossipKeyHash: [UInt8] = []
    /// The number of processes in the sender's world, and the start time of that world's first process, which
    /// identifies the world. The count is zero while the sender is joining or partitioned.
    var memberCount = 1
    var worldStartedAt = Instant(nanoseconds: 0)

    mutating func fields(_ io: inout some BinaryFields) {
        io(&name, &address, &joinStartedAt)
        io(&version, &datacenter, &federation)
        io(&purpose, &nodeName, &launchedAt)
        io(&gossipKeyHash, &memberCount, &worldStartedAt)
    }

    /// Returns true if the other process should join this one's world, rather than the reverse.
    func outranks(_ other: PeerHello) -> Bool {
        memberCount > 0
            && (memberCount, -worldStartedAt.nanoseconds, other.name) > (
                other.memberCount, -other.worldStartedAt.nanoseconds, name
            )
    }
}

extension PeerHello {
    /// Describes a new process, which has a world of its own.
    init(_ identity: AgentIdentity, startingAt now: Instant) {
        nodeName = identity.nodeName
        address = "\(identity.address):\(identity.serfLANPort)"
        name = "\(nodeName).\(identity.datacenter)@\(address)"
        datacenter = identity.datacenter
        federation = identity.datacenter
        joinStartedAt = now
        launchedAt = now
        worldStartedAt = now
    }
}

extension JoinPurpose: BinaryCodable {}
extension AgentIdentity.NameClaim: BinaryCodable {}

/// An agent that a process adds to a shared world, with the data from its previous run.
struct AgentRecord: BinaryRecord {
    var configuration = ConfigurationRecord()
    private(set) var nodeID = ""
    private var httpAddress = ""
    private var listeners = ListenerAddresses()
    private var nameClaim = AgentIdentity.NameClaim.holds
    var data = AgentData()

    mutating func fields(_ io: inout some BinaryFields) {
        io(&configuration, &nodeID, &httpAddress)
        io(&listeners, &nameClaim, &data)
    }

    /// The agent's plan, as on the first start of its process.
    func plan() throws(FormatError) -> AgentPlan {
        let configuration = try configuration.load()
        var plan = AgentPlan(configuration, drawnNodeID: nodeID)
        plan.name = plan.identity.nodeName
        plan.identity.httpAddress = httpAddress
        plan.identity.listeners = listeners
        plan.identity.nameClaim = nameClaim
        plan.registrations = data.files

        if plan.identity.isServer {
            plan.durable = try data.durable()
        }

        return plan
    }
}

extension AgentRecord {
    init(withoutDataOf agent: Agent) {
        configuration = ConfigurationRecord(agent.configuration)
        nodeID = agent.identity.nodeID
        httpAddress = agent.identity.httpAddress
        listeners = agent.identity.listeners
        nameClaim = agent.identity.nameClaim
    }

    /// Captures the state that the agent would find after a restart.
    init(_ agent: Agent) {
        self.init(withoutDataOf: agent)
        data = AgentData(agent)
    }
}
