// SPDX-License-Identifier: MIT

/// The Raft messages that wait in the sockets of a frozen server, in the order of their arrival.
///
/// The queue stays small no matter how long the server is frozen. A real sender waits for each reply and closes its
/// connection after ten seconds, so only its latest requests can have an effect.
struct UnreadMessages {
    typealias Entry = (message: RaftMessage<Command>, source: ServerID)

    /// The maximum number of unacknowledged messages with entries that a leader sends in a term (hashicorp/raft's
    /// `DefaultMaxRPCsInFlight`).
    private static let maxAppendsInFlight = 2

    private enum Kind: Equatable {
        case entries(Term)
        case heartbeat, voteRequest, timeoutNow, reply
    }

    private var entries: [Entry] = []

    var isEmpty: Bool { entries.isEmpty }
    var count: Int { entries.count }

    mutating func add(_ message: RaftMessage<Command>, from source: ServerID) {
        guard let kind = Self.kind(of: message) else { return }

        let isSameKind = { (entry: Entry) in
            entry.source == source && Self.kind(of: entry.message) == kind
        }
        switch kind {
        case .entries(let term):
            entries.removeAll { entry in
                guard entry.source == source,
                    case .entries(let earlier)? = Self.kind(of: entry.message)
                else {
                    return false
                }
                return earlier < term
            }
            if entries.count(where: isSameKind) >= Self.maxAppendsInFlight {
                return
            }
        case .heartbeat, .voteRequest, .timeoutNow:
            entries.removeAll(where: isSameKind)
        // The frozen server sends no more requests, so the number of replies is bounded.
        case .reply:
            break
        }

        entries.append((message, source))
    }

    mutating func takeAll() -> [Entry] {
        entries.takeAll()
    }

    /// Returns nil for a snapshot, which does not fit in a socket's buffer. The leader sends it again.
    private static func kind(of message: RaftMessage<Command>) -> Kind? {
        switch message {
        case .appendEntries(let request): request.isHeartbeat ? .heartbeat : .entries(request.term)
        case .requestVote: .voteRequest
        case .timeoutNow: .timeoutNow
        case .appendReply, .voteReply, .snapshotReply, .timeoutNowReply: .reply
        case .installSnapshot: nil
        }
    }
}
