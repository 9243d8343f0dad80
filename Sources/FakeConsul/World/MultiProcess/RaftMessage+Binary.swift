// SPDX-License-Identifier: MIT

extension RaftMessage: BinaryCodable where Command: BinaryCodable {
    package func write(to writer: inout BinaryWriter) {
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

    package init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 0:
            let request = AppendEntries<Command>(
                term: try reader.value(),
                sequence: try reader.value(),
                isHeartbeat: try reader.value(),
                previousIndex: try reader.value(),
                previousTerm: try reader.value(),
                entries: try reader.value(),
                commitIndex: try reader.value()
            )

            // Any program can connect, and `RaftNode` has preconditions that rely on this.
            guard request.hasConsecutiveEntries else { throw FormatError("the entries are not consecutive") }
            self = .appendEntries(request)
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

extension AppendEntries {
    fileprivate var hasConsecutiveEntries: Bool {
        entries.indices.allSatisfy { entries[$0].index == previousIndex &+ LogIndex($0 + 1) }
    }
}
