// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct LogEntryBinaryTests {
    typealias Entry = LogEntry<Command>

    static let configuration = RaftConfiguration(servers: [
        RaftServer(suffrage: .voter, id: ServerID("a"), address: "10.0.0.1:8300"),
        RaftServer(suffrage: .nonvoter, id: ServerID("b"), address: "10.0.0.2:8300"),
        RaftServer(suffrage: .staging, id: ServerID("c"), address: "[::1]:8300"),
    ])

    static let kinds: [Entry.Kind] =
        [.noop, .barrier, .configuration(configuration)] + CommandBinaryTests.commands.map { .command($0) }

    static func entry(_ index: LogIndex, term: Term = 1, _ kind: Entry.Kind = .noop) -> Entry {
        Entry(index: index, term: term, proposedAt: Instant(nanoseconds: -5), kind: kind)
    }

    @Test func everyKind_roundTrips() throws {
        for kind in Self.kinds {
            let entry = Self.entry(300, term: 7, kind)
            let (copy, before, after) = try Samples.roundTrip(entry)
            expectEqual(before, after)
            expectEqual("\(copy)", "\(entry)")
        }
    }

    @Test func records_roundTrip() throws {
        let records: [DurableRecord] = [
            .vote(term: 3, votedFor: ServerID("a")),
            .vote(term: 0, votedFor: nil),
            .truncate(from: 9),
            .entry(Self.entry(1)),
        ]

        for record in records {
            let (copy, before, after) = try Samples.roundTrip(record)
            expectEqual(before, after)
            expectEqual("\(copy)", "\(record)")
        }
    }

    @Test func indexesAndTermsNearTheLimit_areRejected() {
        for index: LogIndex in [0, 1 << 62, .max] {
            let bytes = DurableRecord.entry(Self.entry(index)).binaryEncoding
            #expect(throws: FormatError.self) { try DurableRecord(binaryEncoding: bytes) }
        }
        let bytes = DurableRecord.vote(term: .max, votedFor: nil).binaryEncoding
        #expect(throws: FormatError.self) { try DurableRecord(binaryEncoding: bytes) }
    }
}
