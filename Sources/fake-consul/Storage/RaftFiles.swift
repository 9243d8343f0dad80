// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// A server's stored state: the folder `raft/` in the data directory, with a write-ahead log and a snapshot.
///
/// All records of an event loop iteration are written together, before the responses that depend on them are sent, so
/// they survive even if the process is killed. They are not synced to disk, so a machine crash may lose the last few
/// seconds. Snapshots, and the new log after a snapshot, are synced.
///
/// Files of an earlier `BinaryVersion` are converted when they are opened. Each file has its own version and is
/// replaced atomically, so an interrupted conversion continues at the next start.
final class RaftFiles {
    let directory: String
    /// The number of bytes that `open` has found torn or missing at the end of the log.
    private(set) var droppedBytes = 0
    private var lock: Int32 = -1
    /// True if an agent of ours has used the directory before.
    private let wasUsed: Bool
    private var log: Int32 = -1
    private var extent = LogExtent()
    private var pending: [UInt8] = []

    private var logPath: String { directory + "/log" }
    private var snapshotPath: String { directory + "/snapshot" }
    /// An operator creates this file to start once from a log that has lost records.
    private var acceptLossPath: String { directory + "/accept-loss" }

    private static let logHeader: [UInt8] = VersionedFormat.raftLog.header

    /// Returns the version of a directory's log, or nil if it has none. Doesn't create or change any file.
    ///
    /// - Throws: if the log or the snapshot has a format that we can't read.
    static func version(of directory: String) throws(IOError) -> BinaryVersion? {
        _ = try version(of: directory + "/snapshot", .raftSnapshot)
        return try version(of: directory + "/log", .raftLog)
    }

    private static func version(of path: String, _ format: VersionedFormat) throws(IOError) -> BinaryVersion? {
        guard access(path, R_OK) == 0 else { return nil }

        let descriptor = try Files.open(path, O_RDONLY)
        defer { closeDescriptor(descriptor) }
        var start = [UInt8](repeating: 0, count: VersionedFormat.maxHeaderLength)
        let count = read(descriptor, &start, VersionedFormat.maxHeaderLength)
        guard count >= 0 else { throw .last("read", path) }
        return try readHeader(of: Array(start[..<count]), format, path).version
    }

    /// Creates the directory if it does not exist, and locks it for this process.
    init(_ directory: String) throws(IOError) {
        self.directory = directory
        try Files.makeDirectories(directory, mode: 0o755)
        let path = directory + "/lock"
        wasUsed = access(path, F_OK) == 0 && access(directory + "/peers.info", F_OK) == 0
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
    ///
    /// - Throws: if the files are damaged, or have lost more than the last write. In that case, they are unchanged.
    func open() throws(IOError) -> DurableState {
        let snapshot = try readSnapshot()
        let stored = try readLog()
        let hasSnapshot = snapshot != nil
        if stored?.extent?.followsSnapshot == true, !hasSnapshot {
            throw IOError("\(snapshotPath) is missing")
        }

        let records = stored?.records ?? []
        let state = try state(of: snapshot?.bytes, records)
        if access(acceptLossPath, F_OK) != 0, let loss = loss(of: stored, hasSnapshot: hasSnapshot) {
            throw IOError(
                "\(loss). Restore the directory from a backup, or create the empty file \(acceptLossPath) to start "
                    + "with the remaining data"
            )
        }

        if let stored {
            droppedBytes = max(stored.size, stored.extent?.lastWrite.upperBound ?? 0) - stored.end
        }

        if let snapshot, snapshot.version != .current {
            try writeSnapshot(snapshot.bytes)
        }

        // An intact log needs no free space on the disk.
        if let stored, let extent = stored.extent, stored.version == .current, droppedBytes == 0,
            extent.lastWrite.upperBound == stored.end, extent.followsSnapshot == hasSnapshot
        {
            try openLog(extent)
        } else {
            try createLog(with: records.map(\.bytes), followsSnapshot: hasSnapshot)
        }

        try Files.remove(acceptLossPath)
        return state
    }

    /// The content of a log, converted to the current version.
    private struct StoredLog {
        let version: BinaryVersion
        var records: [(bytes: [UInt8], position: Int)] = []
        /// Nil before version 6.
        var extent: LogExtent?
        /// The size of the file, and the end of its last valid record.
        var size: Int = 0, end: Int = 0
    }

    /// Describes what the log has lost, apart from its last write. Returns nil if it has lost nothing else.
    private func loss(of stored: StoredLog?, hasSnapshot: Bool) -> String? {
        // The log is created before the first snapshot.
        guard let stored else { return hasSnapshot || wasUsed ? "\(logPath) is missing" : nil }
        guard let lastWrite = stored.extent?.lastWrite, stored.end < lastWrite.lowerBound else { return nil }
        return "\(logPath) has lost data: only \(stored.end) of its \(lastWrite.upperBound) bytes are left"
    }

    private func state(
        of snapshot: [UInt8]?,
        _ records: [(bytes: [UInt8], position: Int)]
    ) throws(IOError) -> DurableState {
        var builder: DurableStateBuilder
        do throws(FormatError) {
            builder = try DurableStateBuilder(snapshot: snapshot)
        } catch {
            throw corruptionError(snapshotPath, error)
        }

        for (bytes, position) in records {
            do throws(FormatError) {
                try builder.add(bytes)
            } catch {
                throw corruptionError(logPath, FormatError("record at byte \(position): \(error.message)"))
            }
        }

        do throws(FormatError) {
            return try builder.finish()
        } catch {
            throw corruptionError(logPath, error)
        }
    }

    private func readLog() throws(IOError) -> StoredLog? {
        guard let file = try Files.read(logPath) else { return nil }

        let (start, version) = try Self.readHeader(of: file, .raftLog, logPath)
        var stored = StoredLog(version: version, size: file.count)
        do throws(FormatError) {
            let end = try LogFrames.read(file, from: start) { (record, position) throws(FormatError) in
                if version >= .v6, position == start {
                    stored.extent = try LogExtent(record: record)
                } else {
                    stored.records.append((try DurableState.migrate(record: record, from: version), position))
                }
            }

            stored.end = end
            guard version < .v6 || stored.extent != nil else { throw FormatError("it ends before its first record") }
        } catch {
            throw corruptionError(logPath, error)
        }

        return stored
    }

    /// Returns the snapshot in the current version, with the version of its file.
    private func readSnapshot() throws(IOError) -> (bytes: [UInt8], version: BinaryVersion)? {
        guard let file = try Files.read(snapshotPath) else { return nil }

        let (start, version) = try Self.readHeader(of: file, .raftSnapshot, snapshotPath)
        var snapshot: [UInt8]?
        do throws(FormatError) {
            let end = try LogFrames.read(file, from: start) { (record, _) in
                snapshot = record
            }
            guard let snapshot, end == file.count else { throw FormatError("checksum mismatch") }
            return (try DurableState.migrate(snapshot: snapshot, from: version), version)
        } catch {
            throw corruptionError(snapshotPath, error)
        }
    }

    private static func readHeader(
        of file: [UInt8],
        _ format: VersionedFormat,
        _ path: String
    ) throws(IOError) -> (length: Int, version: BinaryVersion) {
        if format.header.dropLast().starts(with: file) {
            throw IOError("\(path) has lost all its data. Restore it from a backup, or delete it")
        }

        do throws(FormatError) {
            let header = try format.readHeader(of: file)
            return (header.length, header.versions.upperBound)
        } catch {
            throw IOError("\(path): \(error.message)")
        }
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
            try writeSnapshot(snapshot)
            try createLog(with: records, followsSnapshot: true)
        }
    }

    func flush() throws(IOError) {
        guard !pending.isEmpty, log >= 0 else { return }

        try Files.write(log, pending, logPath)
        extent.lastWrite = extent.lastWrite.upperBound..<extent.lastWrite.upperBound + pending.count
        let frame = extent.frame
        guard pwrite(log, frame, frame.count, off_t(Self.logHeader.count)) == frame.count else {
            throw .last("write", logPath)
        }

        if pending.capacity > 1 << 16 {
            pending = []
        } else {
            pending.removeAll(keepingCapacity: true)
        }
    }

    func wipe() throws(IOError) {
        pending = []
        try createLog(with: [], followsSnapshot: false)
        try Files.remove(snapshotPath)
    }

    private func writeSnapshot(_ snapshot: [UInt8]) throws(IOError) {
        var file = VersionedFormat.raftSnapshot.header
        file.reserveCapacity(file.count + snapshot.count + 16)
        LogFrames.append(snapshot, to: &file)
        try Files.replace(snapshotPath, with: file, syncs: true)
    }

    private func createLog(with records: [[UInt8]], followsSnapshot: Bool) throws(IOError) {
        var frames: [UInt8] = []
        for record in records {
            LogFrames.append(record, to: &frames)
        }

        let size = Self.logHeader.count + extent.frame.count + frames.count
        let extent = LogExtent(lastWrite: size..<size, followsSnapshot: followsSnapshot)
        try Files.replace(logPath, with: Self.logHeader + extent.frame + frames, syncs: true)
        try openLog(extent)
    }

    private func openLog(_ extent: LogExtent) throws(IOError) {
        // With `O_APPEND`, Linux would also append the extent.
        let new = try Files.open(logPath, O_WRONLY)
        lseek(new, 0, SEEK_END)
        self.extent = extent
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
