// SPDX-License-Identifier: MIT

/// The state of a server that survives a crash.
package struct RaftDurableState<Command: Sendable>: Sendable {
    package var term: Term = 0
    package var votedFor: ServerID?
    package var log = RaftLog<Command>()

    package init() {}
}

/// One server of a Raft group, as a state machine that takes inputs and emits effects.
///
/// It is a value without timers, network or disk. Its owner sets the time and calls a method for each input (a message
/// arrived, a timer fired, a client proposes a command). Then the owner takes the effects and performs them. The rules
/// and timings are those of hashicorp/raft: no votes while a leader is known, a leader lease, one membership change at
/// a time, leadership transfer, and pre-votes if `preVote` enables them.
///
/// There are a few deviations, all on the safe side:
/// - A follower commits only entries that a message has shown to agree with the leader's log.
/// - A reply counts for `verifyLeader` only if its request was sent afterwards.
/// - A membership change is rejected, not queued, while another one is in progress.
/// - The quorum for a membership change is that of the new configuration.
///
/// The files: `+Elections` (followers, candidates, votes), `+Following` (entries and snapshots from the leader),
/// `+Leading` (lease, commit, transfer, stepping down), `+Replication` (entries to followers), `+Proposals`,
/// `+Quiescence`, `+Timers`.
package struct RaftNode<Command: Sendable>: Sendable {
    package let id: ServerID
    package var timings: RaftTimings
    package var preVote = PreVote.unsupported
    /// True if the node emits `RaftEffect.report`.
    package var reportsEvents = false
    /// True if `RaftEvent.electionAborted` was reported since the node became a follower.
    var hasAbortedElection = false

    // Durable. Every change also emits an effect to store it.
    package var term: Term
    package var votedFor: ServerID?
    package var log: RaftLog<Command>

    package var role = RaftRole.follower
    package var leader: ServerID?
    /// The last entry known to be committed. An `apply` effect has been emitted for all entries up to it.
    package var commitIndex: LogIndex
    package var membership = RaftMembership()
    /// The time of the last successful contact from a leader; nil if there was none since the start.
    package var lastContact: Instant?
    var random: SeededRandom

    // State of a follower: the time since which the leader's heartbeats are implied.
    var quiescentSince: Instant?

    // State of a candidate.
    var votes: [ServerID] = []
    package var isTransferCandidate = false
    /// True during a pre-vote, while the node checks whether it would win an election in the next term.
    var isPreVoting = false

    // State of a leader.
    package var followers: [FollowerProgress] = []
    /// The first entry of this leader's own term. Nothing is committed before it (raft §5.4.2).
    package var firstOwnIndex: LogIndex = 0
    var sequence: UInt64 = 0
    package var transfer: LeadershipTransfer?
    var verifications: [PendingVerification] = []
    var lastVerification: UInt64 = 0
    /// True if this node is the only member. An entry is then committed as soon as it is written.
    var isAlone = false

    /// The reason why the log cannot be written; nil if it can. The term and the vote are still written, because the
    /// file has room for them.
    package var diskFailure: String?

    /// The deadlines of the running timers.
    package var deadlines: [RaftTimer: Instant] = [:]
    /// The current time. The owner sets it before each call.
    package var now = Instant(nanoseconds: 0)
    /// The pending effects. The owner takes and performs them after each call.
    package var effects: [RaftEffect<Command>] = []

    package init(
        id: ServerID,
        durable: RaftDurableState<Command> = RaftDurableState(),
        timings: RaftTimings,
        random: SeededRandom
    ) {
        self.id = id
        self.timings = timings
        self.random = random
        term = durable.term
        votedFor = durable.votedFor
        log = durable.log
        commitIndex = durable.log.snapshotIndex
        membership = RaftMembership(of: log)
    }

    package var isLeader: Bool { role == .leader }

    package var durable: RaftDurableState<Command> {
        var state = RaftDurableState<Command>()
        state.term = term
        state.votedFor = votedFor
        state.log = log
        return state
    }

    /// Removes and returns the pending effects.
    package mutating func takeEffects() -> [RaftEffect<Command>] {
        effects.takeAll()
    }

    /// Takes back the array of performed effects, so that the next input doesn't have to allocate one.
    package mutating func recycle(_ performed: inout [RaftEffect<Command>]) {
        guard effects.isEmpty, !performed.isEmpty else { return }
        performed.removeAll(keepingCapacity: true)
        swap(&effects, &performed)
    }

    package mutating func start() {
        if let meta = log.snapshot {
            effects.append(.restore(meta))
        }
        arm(.heartbeatTimeout, after: randomTimeout(timings.heartbeatTimeout))
    }

    package mutating func receive(_ message: RaftMessage<Command>, from sender: ServerID) {
        switch message {
        case .appendEntries(let request): received(request, from: sender)
        case .appendReply(let reply): received(reply, from: sender)
        case .requestVote(let request): received(request, from: sender)
        case .voteReply(let reply): received(reply, from: sender)
        case .installSnapshot(let request): received(request, from: sender)
        case .snapshotReply(let reply): received(reply, from: sender)
        case .timeoutNow(let term): receivedTimeoutNow(in: term, from: sender)
        case .timeoutNowReply(let term): receivedTimeoutNowReply(in: term, from: sender)
        }
    }

    /// Handles a request whose connection was refused, has broken or has timed out.
    ///
    /// - Parameter reason: The error from Go's network library. It becomes part of an error message.
    package mutating func sendFailed(_ message: RaftMessage<Command>, to target: ServerID, reason: String) {
        guard isLeader else { return }

        switch message {
        case .appendEntries(let request):
            guard request.term == term else { return }
            appendFailed(to: target, isHeartbeat: request.isHeartbeat)
        case .installSnapshot(let request):
            guard request.term == term else { return }
            appendFailed(to: target, isHeartbeat: false)
        case .timeoutNow:
            timeoutNowFailed(to: target, reason: reason)
        case .requestVote, .appendReply, .voteReply, .snapshotReply, .timeoutNowReply:
            break
        }
    }

    /// Gives a new cluster its first members. Each of them gets the same configuration as its first log entry, in term
    /// 1.
    package mutating func bootstrap(_ configuration: RaftConfiguration) throws(RaftError) {
        guard log.isEmpty, term == 0 else { throw .cannotBootstrap }
        guard configuration.hasVote(id) else { throw .notVoter }

        try configuration.validate()
        setTerm(1, votedFor: nil)
        let entry = LogEntry<Command>(
            index: 1,
            term: 1,
            proposedAt: now,
            kind: .configuration(configuration)
        )

        log.append(entry)
        membership.appended(configuration, at: 1)
        effects.append(.persistEntries(1...1))
    }
}
