// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

/// Fuzzes snapshots that contain an object of every kind. The seeded mutations target the whole file, the state with
/// valid checksums, and individual records, where corruption is most likely to land.
struct SnapshotFuzzTests {
    /// The number of mutated archives.
    private static let count = Effort.rounds(100)

    private let every: CompleteStateFixture
    private let file: [UInt8]

    init() throws {
        every = try CompleteStateFixture()
        file = CompleteStateFixture.get("/v1/snapshot", from: every.world).body
    }

    private typealias Tables = [(name: String, bytes: [UInt8])]

    private func tables() -> Tables {
        WholeSnapshotTests.tables(of: every.store.snapshot)
    }

    /// Returns the names of the tables that have changed.
    private func changes(since before: Tables) -> [String] {
        zip(before, tables()).filter { $0.bytes != $1.bytes }.map(\.0.name)
    }

    /// A corrupted archive changes nothing: it is either rejected or restores the same state.
    @Test func brokenArchives_changeNothing() throws {
        var before = tables()
        var index = every.store.appliedIndex
        var mutator = Mutator(seed: 11, alphabet: Array(0...255))
        for _ in 0..<Self.count {
            let broken = mutator.mutate(file)
            let response = CompleteStateFixture.restore(broken, in: every.world)
            if response.status == .internalServerError {
                guard every.store.appliedIndex == index else {
                    Issue.record("a refused archive changed something")
                    return
                }
            } else {
                // The time in the file header has no checksum. The state is restored, and the leader restarts its
                // routines, which generates a new server secret.
                try expectEqual(SnapshotArchive.read(broken), SnapshotArchive.read(file))
                index = every.store.appliedIndex
                expectEqual(changes(since: before), ["acl"])
                before = tables()
            }
        }

        expectEqual(changes(since: before), [])
    }

    /// With valid checksums, the records themselves must be either accepted or rejected before anything changes.
    @Test func mutatedStates_areRejectedOrAccepted() throws {
        var archive = try SnapshotArchive.read(file)
        let state = archive.state
        var mutator = Mutator(seed: 12, alphabet: Array(0...255))
        var rejected = 0
        var taken = 0

        for _ in 0..<max(20, Self.count / 100) {
            let before = (tables: tables(), index: every.store.appliedIndex)
            archive.state = mutator.mutate(state)
            let response = CompleteStateFixture.restore(archive.bytes(modified: 0), in: every.world)
            if response.status == .ok {
                taken += 1
            } else {
                rejected += 1
                expectEqual(every.store.appliedIndex, before.index)
                expectEqual(changes(since: before.tables), [])
            }
        }

        expectGreaterThan(rejected, taken)
    }

    @Test func mutatedRecords_areRejectedOrAccepted() throws {
        let records = try self.records()
        var mutator = Mutator(seed: 13, alphabet: Array(0...255))
        let header = StateRecordWriter(lastIndex: 9).bytes
        var rejected = 0
        var taken = 0

        for round in 0..<Self.count * 2 {
            let record = records[round / 2 % records.count]
            var writer = StateRecordWriter(lastIndex: 9)

            // Every other round mutates the bytes inside the record, if the record consists of bytes.
            if round % 2 == 0, case .bytes(let inner) = record.value {
                writer.add(record.kind, .bytes(mutator.mutate(inner)))
            } else {
                writer.add(record.kind, record.value)
            }

            var bytes = writer.bytes
            if round % 2 == 1 {
                bytes = header + mutator.mutate(Array(bytes.dropFirst(header.count)))
            }

            guard let state = try? StateSnapshot(records: bytes, index: 9, at: Instant(nanoseconds: 0)) else {
                rejected += 1
                continue
            }

            taken += 1
            // An accepted state can be written and read again.
            #expect(throws: Never.self) {
                try StateSnapshot(records: state.records, index: 9, at: Instant(nanoseconds: 0))
            }
        }

        expectGreaterThan(rejected, Self.count / 5)
        expectGreaterThan(taken, Self.count / 20)
    }

    private func records() throws -> [StateRecord] {
        var reader = try StateRecordReader(try SnapshotArchive.read(file).state)
        var records: [StateRecord] = []
        while let record = try reader.next() {
            records.append(record)
        }
        return records
    }
}
