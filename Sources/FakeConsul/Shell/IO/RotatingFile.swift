// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A log file that is replaced by a new one at a certain size or age. Some older files are kept
/// (`consul logging/logfile.go`).
package final class RotatingFile {
    package struct Limits {
        /// The maximum size. Zero or less for no limit.
        var bytes: Int
        /// The maximum age. Zero for no limit.
        var age: Duration
        /// The number of older files to keep. Zero for all, negative for none.
        var files: Int
        /// True if the name of the current file contains the time at which it was created. Otherwise, a file
        /// gets a timestamp when it is rotated.
        var hasTimestampInName: Bool
        var mode: mode_t

        package init(
            bytes: Int = 0,
            age: Duration = .zero,
            files: Int = 0,
            hasTimestampInName: Bool = true,
            mode: mode_t = 0o640
        ) {
            self.bytes = bytes
            self.age = age
            self.files = files
            self.hasTimestampInName = hasTimestampInName
            self.mode = mode
        }
    }

    private let folder: String
    private let plainPath: String
    private let stem: String
    private let suffix: String
    private let limits: Limits
    private let now: () -> Instant
    private var descriptor: Int32 = -1
    private var openedAt = Instant(nanoseconds: 0)
    private var written = 0
    private var isFailing = false
    private var lastTimestamp: Int64 = 0

    /// Opens the file, and removes old ones. Its directory must exist.
    ///
    /// - Parameters:
    ///   - path: a path that ends in a slash is a directory. A name without an extension gets `.log` after a timestamp.
    ///   - defaultName: the file name to use in such a directory.
    package init(
        _ path: String,
        defaultName: String = "consul.log",
        _ limits: Limits,
        now: @escaping () -> Instant
    ) throws(IOError) {
        self.limits = limits
        self.now = now
        let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")).map { path.utf8.index(after: $0) }
        folder = slash.map { String(path[..<$0]) } ?? ""
        var name = slash.map { String(path[$0...]) } ?? path

        if name.isEmpty {
            name = defaultName
        }

        let dot = name.lastIndex(of: ".")
        stem = dot.map { String(name[..<$0]) } ?? name
        suffix = dot.map { String(name[$0...]) } ?? ".log"
        plainPath = folder + name
        try prune()
        try openNewFile()
    }

    deinit {
        if descriptor >= 0 {
            closeDescriptor(descriptor)
        }
    }

    /// Writes lines. No line is split between two files. After an error, the next call tries again.
    package func write(_ lines: [[UInt8]]) throws(IOError) {
        if descriptor < 0 {
            try openNewFile()
        }

        var waiting: [UInt8] = []
        for line in lines {
            if needsRotation(after: waiting.count) {
                try put(waiting)
                waiting = []
                try rotate()
            }

            waiting += line
        }

        try put(waiting)
    }

    /// Writes lines, or drops them if that fails. Returns the error, unless the previous call has failed too.
    package func writeOrDrop(_ lines: [[UInt8]]) -> IOError? {
        do {
            try write(lines)
            isFailing = false
            return nil
        } catch {
            defer { isFailing = true }
            return isFailing ? nil : error
        }
    }

    private func put(_ bytes: [UInt8]) throws(IOError) {
        if bytes.isEmpty {
            return
        }
        try Files.write(descriptor, bytes, plainPath)
        written += bytes.count
    }

    private func needsRotation(after more: Int) -> Bool {
        if limits.bytes > 0 && written + more >= limits.bytes {
            return true
        }
        return limits.age > .zero && now() - openedAt >= limits.age
    }

    private func rotate() throws(IOError) {
        closeDescriptor(descriptor)
        descriptor = -1
        if !limits.hasTimestampInName {
            try Files.rename(plainPath, to: nextTimestampedPath())
        }

        try prune()
        try openNewFile()
    }

    private func nextTimestampedPath() -> String {
        // Two rotations can happen within one tick of the clock.
        lastTimestamp = max(now().nanoseconds, lastTimestamp + 1)
        return "\(folder)\(stem)-\(lastTimestamp)\(suffix)"
    }

    private func openNewFile() throws(IOError) {
        openedAt = now()
        written = 0
        let path = limits.hasTimestampInName ? nextTimestampedPath() : plainPath
        let flags = O_WRONLY | O_CREAT | (limits.hasTimestampInName ? O_TRUNC : O_APPEND)
        descriptor = try Files.open(path, flags, mode: limits.mode)

        // After a restart, Consul counts a file's age from its last change, and its size from zero.
        var status = stat()
        if fstat(descriptor, &status) == 0, status.st_size > 0 {
            let changed = Platform.modificationTime(of: status)
            if (0...Int(openedAt.nanoseconds / 1_000_000_000)).contains(changed.tv_sec) {
                openedAt = Instant(nanoseconds: Int64(changed.tv_sec) * 1_000_000_000 + Int64(changed.tv_nsec))
            }
        }
    }

    private func prune() throws(IOError) {
        guard limits.files != 0, let names = try? Files.names(in: folder.isEmpty ? "." : folder) else { return }

        let found = names.filter {
            $0.utf8.count > stem.utf8.count + suffix.utf8.count && $0.hasPrefix(stem + "-") && $0.hasSuffix(suffix)
        }
        for name in found.prefix(limits.files < 0 ? found.count : max(0, found.count - limits.files)) {
            try Files.remove(folder + name)
        }
    }
}
