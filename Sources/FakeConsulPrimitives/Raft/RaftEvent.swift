// SPDX-License-Identifier: MIT

/// An event that hashicorp/raft logs. It has no effect on the protocol.
package enum RaftEvent: Sendable {
    package enum VoteRejection: Sendable {
        case notInConfiguration
        case hasLeader(ServerID)
        case notVoter
        case lastTermIsGreater(Term)
        case lastIndexIsGreater(LogIndex)
    }

    /// The heartbeat timeout has expired on a server without a vote.
    case electionAborted
    case preVoteWon
    case voteRejected(VoteRequest, from: ServerID, VoteRejection)

    case previousEntryMissing(LogIndex, lastIndex: LogIndex)
    case previousTermDiffers(ours: Term, remote: Term)
    case suffixCleared(ClosedRange<LogIndex>)
    case appendFailed(reason: String)
    case snapshotInstalled

    case configurationChanged(MembershipChange)
    case peerAdded(ServerID)
    case peerRemoved(ServerID)
    case pipelineStarted(ServerID)
    case pipelineAborted(ServerID)
    case entriesRejected(by: ServerID, next: LogIndex)
    case newerTerm(at: ServerID)
    case noContact(with: ServerID, Duration)
    case quorumLost
    case removedSelf
    case commitFailed(reason: String)
}

extension RaftNode {
    mutating func report(_ event: RaftEvent) {
        if reportsEvents {
            effects.append(.report(event))
        }
    }

    /// Reports the voters that have not responded for one to three lease timeouts, once per lease timeout.
    mutating func reportSilentFollowers() {
        guard reportsEvents else { return }

        let lease = timings.leaderLeaseTimeout
        for position in followers.indices where followers[position].hasVote && !followers[position].isQuiescent {
            let silence = now - followers[position].lastContact
            let nextReport = followers[position].nextReport ?? now
            guard silence > lease, silence <= lease * 3, nextReport <= now else { continue }

            followers[position].nextReport = now + lease
            report(.noContact(with: followers[position].id, silence))
        }
    }

    /// Reports why the log does not contain the entry that precedes a request's entries.
    mutating func reportMismatch(with request: AppendEntries<Command>) {
        if let ours = log.term(at: request.previousIndex) {
            report(.previousTermDiffers(ours: ours, remote: request.previousTerm))
        } else {
            report(.previousEntryMissing(request.previousIndex, lastIndex: log.lastIndex))
        }
    }
}
