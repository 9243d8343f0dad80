// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A recording file. It is complete up to the last response that a client received, even if the process is killed.
package final class RecordingFile {
    private let path: String
    private let descriptor: Int32

    fileprivate init(_ path: String) throws(IOError) {
        self.path = path
        try OutputKind.recording.requireOwnFile(at: path)
        try Files.makeDirectories(Files.directory(of: path), mode: 0o755)
        descriptor = try Files.open(path, O_WRONLY | O_CREAT | O_APPEND)
        guard flock(descriptor, LOCK_EX | LOCK_NB) == 0 else {
            closeDescriptor(descriptor)
            throw IOError("Cannot record to \(path): the file is in use by another simulation")
        }
    }

    deinit {
        Files.closeLocked(descriptor)
    }

    /// Opens the configured file. Returns nil if recording is off.
    package static func open(_ settings: AgentConfiguration.Simulation) throws(IOError) -> RecordingTarget? {
        if settings.recording.isEmpty {
            return nil
        }
        let file = try RecordingFile(settings.recording)
        let limit = max(1, min(settings.recordingLimit, 1 << 20)) << 20
        return RecordingTarget(limit: limit, keepsTokens: settings.recordsTokens, write: file.write)
    }

    fileprivate func write(_ bytes: [UInt8], isNew: Bool) -> String? {
        do throws(IOError) {
            if isNew, ftruncate(descriptor, 0) != 0 {
                throw .last("truncate", path)
            }
            try Files.write(descriptor, bytes, path)
            return nil
        } catch {
            return error.message
        }
    }
}

extension RecordingTarget {
    package init(path: String) throws(FakeConsulError) {
        do throws(IOError) {
            self.init(write: try RecordingFile(path).write)
        } catch {
            throw FakeConsulError(error.message)
        }
    }
}

extension Recording {
    /// Reads a recording file. Throws if it is missing or corrupt.
    package init(path: String) throws(FakeConsulError) {
        let bytes: [UInt8]?
        do throws(IOError) {
            bytes = try Files.read(path)
        } catch {
            throw FakeConsulError(error.message)
        }

        guard let bytes else { throw FakeConsulError("\(path): no such file") }
        try self.init(bytes)
    }
}
