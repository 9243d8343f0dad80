// SPDX-License-Identifier: MIT

import FakeConsul

/// Identifies a connection to another process.
typealias PeerConnectionID = UInt64

/// An input to `ProcessReplication`.
enum ReplicationInput {
    /// A connection was opened. If this process opened it to a known peer, the input has that peer's name.
    case opened(PeerConnectionID, expectedPeer: String?)
    case received(PeerMessage, over: PeerConnectionID)
    /// A connection was closed, or could not be opened.
    case closed(PeerConnectionID)
    /// `ProcessReplication.nextDeadline` has been reached.
    case deadlineReached
    /// A periodic tick, with the state of each process's agents in this copy of the world. The transport sends it every
    /// `ProcessReplication.tickInterval`.
    case tick([String: ProcessState])
    /// This process proposes an event for the replicated log.
    case proposed(ReplicatedEvent)
    /// An event scheduled in the world is due.
    case worldDeadlineReached
    /// After a resync, this process still has data that the shared world lacks.
    case hasNewerData
    /// The event at this index changed a server's persistent data, or this process's server acknowledged another
    /// server's write in it. The peers wait for this process to report it as stored.
    case dataChanged(LogIndex)
    /// The world has taken the checkpoint requested by `ReplicationEffect.save`.
    case saved(ReplicationSnapshot)
    /// This process has persisted all of its agents' data.
    case dataPersisted
    /// The event at this index produced the response to a client's write, which may have to be held until the peers
    /// have the event. `leader` is the process of the current Consul leader, if any.
    case responseReady(RequestID, at: LogIndex, leader: String?)
}

/// An action that `ReplicationTransport` performs for `ProcessReplication`.
enum ReplicationEffect {
    /// Open a connection to a process of the same world, unless its agents have left.
    case connect(to: PeerHello)
    /// Send a hello, including the purpose of the connection.
    case sendHello(PeerHello, over: PeerConnectionID)
    case send(PeerMessage, over: PeerConnectionID)
    case close(PeerConnectionID)
    /// The two processes cannot share a world, for this reason. The hello is nil if the peer rejected this process.
    case rejected(PeerHello?, String, over: PeerConnectionID)

    /// Remove this process's agents from the current world. Hold client requests until the next one is ready.
    case leaveWorld
    /// Propose `Input.processJoined` with this process's agents.
    case proposeJoin
    /// Create a world without agents.
    case begin(seed: UInt64, at: Instant)
    /// Reset the world, keeping the agents of these processes but none of their data.
    case reset([PeerHello], seed: UInt64, at: Instant)
    case apply(ReplicatedEvent, at: Instant, index: LogIndex)
    /// Try to take a checkpoint. On success, add it to the snapshot and report `saved`.
    case save(ReplicationSnapshot)
    /// Restore the world from the checkpoint in the snapshot.
    case load(ReplicationSnapshot)
    /// Start serving clients: this process's agents have been admitted to the world.
    case serve
    /// An event was skipped because it could not be decoded.
    case skipped(String)
    /// Send a tick immediately.
    case tickNow

    /// Continue standalone, as if a network partition separated this process's agents from the others.
    case detach
    /// All events are about to be replayed. Perform none of their effects until `endResync`.
    case beginResync
    case endResync

    /// Send the response that was being held.
    case release(RequestID)
    /// Respond to the client with `No cluster leader`.
    case fail(RequestID)
    /// Fail the request because the leader's process exited before it could respond.
    case failWithLeaderLost(RequestID)
    /// Respond with `No cluster leader` to all requests that are waiting for the next world.
    case failPendingRequests
}
