// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

struct RaftFilesTests {
    private let folder = TemporaryDirectory()

    /// The offset of the first record after the log's header and extent.
    private static let firstRecord: Int = VersionedFormat.raftLog.header.count + LogExtent().frame.count

    private func entry(_ index: LogIndex) -> DurableChange {
        let command = Command.kv(.set, KVPair(key: KVKey("k\(index)"), value: [1]))
        let entry = LogEntry(index: index, term: 1, proposedAt: Instant(nanoseconds: 0), kind: .command(command))
        return .append(DurableRecord.entry(entry).binaryEncoding)
    }

    private func snapshot(at index: LogIndex) -> [UInt8] {
        let mark = RaftSnapshotMeta(
            index: index,
            term: 1,
            configuration: RaftConfiguration(servers: [
                RaftServer(suffrage: .voter, id: ServerID("a"), address: "a:8300")
            ]),
            configurationIndex: 1
        )

        let test = TestStore()
        test.set("in-snapshot", at: index)
        return DurableSnapshot(mark: mark, state: test.store.snapshot).binaryEncoding
    }

    private func open() throws -> (RaftFiles, DurableState) {
        let files = try RaftFiles(folder.path)
        return (files, try files.open())
    }

    /// A log of three entries.
    private func fill() throws {
        let (files, _) = try open()
        for index in 1...3 as ClosedRange<LogIndex> {
            try files.store(entry(index))
        }
        try files.flush()
        files.close()
    }

    private func errorMessage() -> String? {
        do {
            _ = try open()
            return nil
        } catch {
            return (error as? IOError)?.message
        }
    }

    @Test func newDirectory_isEmpty_andWhatIsWrittenComesBack() throws {
        let (files, state) = try open()
        expect(state.isEmpty)

        try files.store(.append(DurableRecord.vote(term: 4, votedFor: ServerID("x")).binaryEncoding))
        try files.store(entry(1))
        expectEqual(folder.content("log").count, Self.firstRecord)

        try files.flush()
        files.close()
        let (again, kept) = try open()
        expectEqual(kept.raft.term, 4)
        expectEqual(kept.raft.votedFor, ServerID("x"))
        expectEqual(kept.raft.log.lastIndex, 1)

        try again.store(entry(2))
        try again.flush()
        again.close()
        try expectEqual(open().1.raft.log.lastIndex, 2)
        expectEqual(folder.permissions(of: "log"), 0o600)
    }

    @Test func tornTail_isCut_andWritingContinues() throws {
        try fill()
        folder.write(folder.content("log").dropLast(5), to: "log")
        let (files, state) = try open()
        expectEqual(state.raft.log.lastIndex, 2)
        expectGreaterThan(files.droppedBytes, 0)

        try files.store(entry(3))
        try files.flush()
        files.close()
        let (again, whole) = try open()
        expectEqual(whole.raft.log.lastIndex, 3)
        expectEqual(again.droppedBytes, 0)
    }

    @Test func damagedLog_isRejected_andLeftAsItIs() throws {
        try fill()
        var log = folder.content("log")
        log[Self.firstRecord + 14] ^= 1
        folder.write(log, to: "log")
        let path = folder.path + "/log"
        expectEqual(errorMessage(), "\(path) is corrupt: no valid record at byte \(Self.firstRecord)")
        expectEqual(folder.content("log"), log)
    }

    @Test func foreignFile_isRejected() throws {
        folder.write(Array("notes\n".utf8), to: "log")
        expectEqual(errorMessage(), "\(folder.path)/log: not a fake-consul raft log")
    }

    /// Writes three entries, one at a time, and returns the size of the log after each.
    private func fillInSteps() throws -> [Int] {
        let (files, _) = try open()
        defer { files.close() }
        return try (1...3 as ClosedRange<LogIndex>).map { index in
            try files.store(entry(index))
            try files.flush()
            return folder.content("log").count
        }
    }

    @Test func cutLog_isRejectedUnchanged_unlessOnlyItsLastWriteIsLost() throws {
        let sizes = try fillInSteps()
        let whole = folder.content("log")
        for size in 0..<sizes[1] {
            folder.write(Array(whole[..<size]), to: "log")
            expect(errorMessage() ?? "", hasPrefix: folder.path + "/log", "\(size) bytes")
            expectEqual(folder.content("log"), Array(whole[..<size]))
        }

        for size in [sizes[1], sizes[1] + 1, sizes[2] - 1] {
            folder.write(Array(whole[..<size]), to: "log")
            let (files, state) = try open()
            expectEqual(state.raft.log.lastIndex, 2)
            expectEqual(files.droppedBytes, sizes[2] - sizes[1])
            files.close()
        }
    }

    @Test func cutLog_opensOnce_whenTheLossIsAccepted() throws {
        let sizes = try fillInSteps()
        folder.write(Array(folder.content("log")[..<sizes[0]]), to: "log")
        expect(errorMessage() ?? "", contains: "has lost data: only \(sizes[0]) of its \(sizes[2]) bytes are left")
        expect(errorMessage() ?? "", contains: "create the empty file \(folder.path)/accept-loss")

        folder.write([], to: "accept-loss")
        try expectEqual(open().1.raft.log.lastIndex, 1)
        try expectEqual(Files.names(in: folder.path), ["lock", "log"])
        try expectEqual(open().0.droppedBytes, 0)
    }

    @Test func missingLog_isRejected_afterAServerHasStarted() throws {
        try fill()
        folder.write([], to: "peers.info")
        try Files.remove(folder.path + "/log")
        expect(errorMessage() ?? "", hasPrefix: "\(folder.path)/log is missing. ")
    }

    @Test func missingSnapshot_isRejected_evenIfNoEntryFollowsIt() throws {
        let (files, _) = try open()
        try files.store(.replace(snapshot: snapshot(at: 9), records: []))
        files.close()
        try Files.remove(folder.path + "/snapshot")
        expectEqual(errorMessage(), "\(folder.path)/snapshot is missing")
    }

    @Test func snapshot_takesThePlaceOfTheLog() throws {
        try fill()
        let (files, _) = try open()
        guard case .append(let record) = entry(4) else { return expect(false, "the change is not an append") }

        try files.store(.replace(snapshot: snapshot(at: 3), records: [record]))
        try files.store(entry(5))
        try files.flush()
        files.close()
        let state = try open().1
        expectEqual(state.raft.log.snapshotIndex, 3)
        expectEqual(state.raft.log.firstIndex, 4)
        expectEqual(state.raft.log.lastIndex, 5)
        expect(state.state?.kv.pairs["in-snapshot"] != nil)
        try expectEqual(Files.names(in: folder.path), ["lock", "log", "snapshot"])
    }

    @Test func process_mayEndBetweenSnapshotAndLog() throws {
        try fill()
        let older = folder.content("log")
        let (files, _) = try open()
        try files.store(.replace(snapshot: snapshot(at: 2), records: []))
        files.close()
        folder.write(older, to: "log")
        let state = try open().1
        expectEqual(state.raft.log.snapshotIndex, 2)
        expectEqual(state.raft.log.firstIndex, 3)
        expectEqual(state.raft.log.lastIndex, 3)
    }

    @Test func damagedSnapshot_andMissingFiles_areRejected() throws {
        let (files, _) = try open()
        try files.store(.replace(snapshot: snapshot(at: 9), records: []))
        try files.store(entry(10))
        try files.flush()
        files.close()
        let good = folder.content("snapshot")
        folder.write(good.dropLast(3), to: "snapshot")
        expectEqual(errorMessage(), "\(folder.path)/snapshot is corrupt: checksum mismatch")

        try Files.remove(folder.path + "/snapshot")
        expectEqual(errorMessage(), "\(folder.path)/snapshot is missing")

        folder.write(good, to: "snapshot")
        try Files.remove(folder.path + "/log")
        expect(errorMessage() ?? "", hasPrefix: "\(folder.path)/log is missing. ")
    }

    @Test func directory_isForOneAtATime() throws {
        let (files, _) = try open()
        expectEqual(errorMessage(), "\(folder.path) is in use by another agent")
        files.close()
        expectNil(errorMessage())
    }

    /// A child process has all open files until it runs its command.
    @Test func directory_isFree_evenIfAChildProcessIsStarting() throws {
        let (files, _) = try open()
        var lock = stat()
        var other = stat()
        try require(stat(folder.path + "/lock", &lock) == 0)
        let descriptors = (0..<Int32(1 << 16)).filter {
            fstat($0, &other) == 0 && other.st_ino == lock.st_ino
        }
        let inherited = dup(try require(descriptors.first))
        defer { closeDescriptor(inherited) }
        files.close()
        expectNil(errorMessage())
    }

    @Test func wiped_isEmpty() throws {
        try fill()
        let (files, _) = try open()
        try files.store(.replace(snapshot: snapshot(at: 3), records: []))
        try files.wipe()
        try files.store(entry(1))
        try files.flush()
        files.close()
        let state = try open().1
        expectEqual(state.raft.log.lastIndex, 1)
        expectNil(state.state)
    }
}
