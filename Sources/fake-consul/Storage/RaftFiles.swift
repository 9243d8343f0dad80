// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A server's stored state: the folder `raft/` in the data directory, with a write-ahead log and a snapshot.
///
/// All records of an event loop iteration are written together, before the responses that depend on them are sent, so
/// they survive even if the process is killed. They are not synced to disk, so a machine crash may lose the last few
/// seconds. Snapshots, and the new log after a snapshot, are synced.
final class RaftFiles {
    let directory: String
    /// The size in bytes of a torn write that `open` truncated from the end of the log.
    private(set) var truncatedBytes = 0
    private var lock: Int32 = -1
    private var log: Int32 = -1
    private var pending: [UInt8] = []

    private var logPath: String { directory + "/log" }
    private var snapshotPath: String { directory + "/snapshot" }

    static let logHeader = Array("fake-consul raft log \(DurableState.formatVersion)\n".utf8)
    static let snapshotHeader = Array("fake-consul raft snapshot \(DurableState.formatVersion)\n".utf8)

    /// Creates the directory if it does not exist, and locks it for this process.
    init(_ directory: String) throws(IOError) {
        self.directory = directory
        try Files.makeDirectories(directory, mode: 0o755)
        let path = directory + "/lock"
        lock = try Files.open(path, O_RDWR | O_CREAT)
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            let inUse = errno == EWOULDBLOCK
            closeDescriptor(lock)
            lock = -1
            throw inUse ? IOError("\(directory) is in use by another agent") : .last("lock", path)
        }
    }

    deinit {
        close()
    }

    /// Reads the stored state, and opens the log for new records.
    func open() throws(IOError) -> DurableState {
        let snapshot = try readSnapshot()
        guard let file = try Files.read(logPath) else {
            // The log is created before the first snapshot.
            if snapshot != nil {
                throw IOError("\(logPath) is missing")
            }
            try createLog(with: [])
            return .empty
        }

        let state = try read(file, snapshot)
        log = try Files.open(logPath, O_WRONLY | O_APPEND)
        return state
    }

    private func read(_ file: [UInt8], _ snapshot: [UInt8]?) throws(IOError) -> DurableState {
        try require(Self.logHeader, of: file, logPath)
        var builder: DurableStateBuilder
        do throws(FormatError) {
            builder = try DurableStateBuilder(snapshot: snapshot)
        } catch {
            throw corruptionError(snapshotPath, error)
        }

        let end: Int
        let state: DurableState
        do throws(FormatError) {
            end = try LogFrames.read(file, from: Self.logHeader.count) { (record, position) throws(FormatError) in
                do throws(FormatError) {
                    try builder.add(record)
                } catch {
                    throw FormatError("record at byte \(position): \(error.message)")
                }
            }

            state = try builder.finish()
        } catch {
            throw corruptionError(logPath, error)
        }

        truncatedBytes = file.count - end
        if truncatedBytes > 0 {
            guard truncate(logPath, off_t(end)) == 0 else { throw .last("truncate", logPath) }
        }

        return state
    }

    private func readSnapshot() throws(IOError) -> [UInt8]? {
        guard let file = try Files.read(snapshotPath) else { return nil }

        try require(Self.snapshotHeader, of: file, snapshotPath)
        var snapshot: [UInt8]?
        do throws(FormatError) {
            let end = try LogFrames.read(file, from: Self.snapshotHeader.count) { (record, _) in
                snapshot = record
            }
            guard snapshot != nil, end == file.count else { throw FormatError("checksum mismatch") }
        } catch {
            throw corruptionError(snapshotPath, error)
        }

        return snapshot
    }

    private func require(_ header: [UInt8], of file: [UInt8], _ path: String) throws(IOError) {
        guard !file.starts(with: header) else { return }
        throw IOError("\(path) was not written by this version of fake-consul")
    }

    private func corruptionError(_ path: String, _ error: FormatError) -> IOError {
        IOError("\(path) is corrupt: \(error.message)")
    }

    /// Stores a change. Log records are buffered until `flush`; snapshots are written immediately.
    func store(_ change: DurableChange) throws(IOError) {
        switch change {
        case .append(let record):
            LogFrames.append(record, to: &pending)
        case .replace(let snapshot, let records):
            try flush()
            var file = Self.snapshotHeader
            file.reserveCapacity(file.count + snapshot.count + 16)
            LogFrames.append(snapshot, to: &file)
            try Files.replace(snapshotPath, with: file, syncs: true)
            try createLog(with: records)
        }
    }

    func flush() throws(IOError) {
        guard !pending.isEmpty, log >= 0 else { return }

        try Files.write(log, pending, logPath)
        if pending.capacity > 1 << 16 {
            pending = []
        } else {
            pending.removeAll(keepingCapacity: true)
        }
    }

    func wipe() throws(IOError) {
        pending = []
        try createLog(with: [])
        try Files.remove(snapshotPath)
    }

    private func createLog(with records: [[UInt8]]) throws(IOError) {
        var file = Self.logHeader
        for record in records {
            LogFrames.append(record, to: &file)
        }

        try Files.replace(logPath, with: file, syncs: true)
        let new = try Files.open(logPath, O_WRONLY | O_APPEND)
        if log >= 0 {
            closeDescriptor(log)
        }

        log = new
    }

    /// Releases the directory. Buffered records must have been flushed.
    func close() {
        if log >= 0 {
            closeDescriptor(log)
        }
        if lock >= 0 {
            Files.closeLocked(lock)
        }

        log = -1
        lock = -1
    }
}
