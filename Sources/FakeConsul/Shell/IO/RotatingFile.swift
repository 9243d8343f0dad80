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
        /// True if the name of the current file contains the time at which it was created.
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
    private let stem: String
    private let suffix: String
    private let limits: Limits
    private let now: () -> Instant
    private var descriptor: Int32 = -1
    private var openedAt = Instant(nanoseconds: 0)
    private var written = 0

    /// Opens the file, and removes old ones.
    ///
    /// - Parameters:
    ///   - path: a path that ends in a slash is a directory; a name without an extension gets `.log`.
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
        suffix = dot.map { String(name[$0...]) } ?? (limits.hasTimestampInName ? ".log" : "")
        try Files.makeDirectories(folder.isEmpty ? "." : folder, mode: 0o755)
        try prune()
        try openNewFile()
    }

    deinit {
        if descriptor >= 0 {
            closeDescriptor(descriptor)
        }
    }

    /// Writes lines. No line is split between two files.
    package func write(_ lines: [[UInt8]]) throws(IOError) {
        var waiting: [UInt8] = []
        for line in lines {
            if needsRotation(after: waiting.count) {
                try put(waiting)
                waiting = []
                closeDescriptor(descriptor)
                descriptor = -1
                try prune()
                try openNewFile()
            }

            waiting += line
        }

        try put(waiting)
    }

    private func put(_ bytes: [UInt8]) throws(IOError) {
        if bytes.isEmpty {
            return
        }
        try Files.write(descriptor, bytes, folder + stem + suffix)
        written += bytes.count
    }

    private func needsRotation(after more: Int) -> Bool {
        if limits.bytes > 0 && written + more >= limits.bytes {
            return true
        }
        return limits.age > .zero && now() - openedAt >= limits.age
    }

    private func openNewFile() throws(IOError) {
        openedAt = now()
        written = 0
        let path = folder + stem + (limits.hasTimestampInName ? "-\(openedAt.nanoseconds)" : "") + suffix
        let flags = O_WRONLY | O_CREAT | (limits.hasTimestampInName ? O_TRUNC : O_APPEND)
        descriptor = try Files.open(path, flags, mode: limits.mode)
    }

    private func prune() throws(IOError) {
        guard limits.files != 0, limits.hasTimestampInName else { return }

        let found = try Files.names(in: folder.isEmpty ? "." : folder).filter {
            $0.utf8.count > stem.utf8.count + suffix.utf8.count && $0.hasPrefix(stem + "-") && $0.hasSuffix(suffix)
        }
        for name in found.prefix(limits.files < 0 ? found.count : max(0, found.count - limits.files)) {
            try Files.remove(folder + name)
        }
    }
}
