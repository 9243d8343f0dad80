// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftLogTests {
    private func log(_ terms: Term...) -> RaftLog<String> {
        var log = RaftLog<String>()
        for (offset, term) in terms.enumerated() {
            log.append(
                LogEntry(
                    index: LogIndex(offset + 1),
                    term: term,
                    proposedAt: Instant(nanoseconds: 0),
                    kind: .noop
                )
            )
        }

        return log
    }

    private func mark(_ index: LogIndex, term: Term) -> RaftSnapshotMeta {
        RaftSnapshotMeta(index: index, term: term, configuration: RaftConfiguration(), configurationIndex: 1)
    }

    @Test func emptyLog_endsAtZero() {
        let log = RaftLog<String>()
        expect(log.isEmpty)
        expectEqual(log.lastIndex, 0)
        expectEqual(log.lastTerm, 0)
        expectEqual(log.term(at: 0), 0)
        expectNil(log.term(at: 1))
        expectNil(log[1])
    }

    @Test func lastIndexByATime_countsWhatWasAppendedUntilThen() {
        var log = RaftLog<String>()
        for (index, second) in [1, 2, 2, 5].enumerated() {
            let time = Instant(nanoseconds: 0) + .seconds(second)
            log.append(LogEntry(index: LogIndex(index + 1), term: 1, proposedAt: time, kind: .noop))
        }

        let indexes = [0, 1, 2, 4, 5, 9].map { log.lastIndex(by: Instant(nanoseconds: 0) + .seconds($0)) }
        expectEqual(indexes, [0, 1, 3, 3, 4, 4])
    }

    @Test func truncate_removesFromTheIndexOn() {
        var log = log(1, 1, 2, 2)
        log.truncate(from: 3)
        expectEqual(log.lastIndex, 2)
        expectEqual(log.lastTerm, 1)
        log.truncate(from: 9)
        expectEqual(log.lastIndex, 2)
    }

    @Test func compact_remembersTheTermAtTheSnapshot() {
        var log = log(1, 1, 2, 2)
        log.compact(to: mark(3, term: 2), trailing: 0)
        expectEqual(log.firstIndex, 4)
        expectEqual(log.term(at: 3), 2)
        expectNil(log.term(at: 2))
        expectEqual(log[4...4].count, 1)

        log.compact(to: mark(4, term: 2), trailing: 0)
        expectEqual(log.lastIndex, 4)
        expectEqual(log.lastTerm, 2)
    }

    @Test func install_keepsTheTail_whenTheLogAgrees() {
        var log = log(1, 1, 2, 2)
        log.install(mark(3, term: 2))
        expectEqual(log.lastIndex, 4)
    }

    @Test func install_dropsTheTail_whenTheLogDisagrees() {
        var log = log(1, 1, 2, 2)
        log.install(mark(3, term: 3))
        expectEqual(log.lastIndex, 3)
        expectEqual(log.firstIndex, 4)
        expectEqual(log.lastTerm, 3)
    }
}
