// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// The system's file calls, for Linux and macOS. Child processes do not inherit descriptors.
package enum Files {
    package static func makeDirectories(_ path: String, mode: mode_t) throws(IOError) {
        var status = stat()
        if stat(path, &status) == 0 {
            if status.st_mode & S_IFMT == S_IFDIR {
                return
            }
            throw IOError("mkdir \(path): \(SystemError(ENOTDIR).message)")
        }

        let parent = directory(of: path)
        if parent != path && parent != "." {
            try makeDirectories(parent, mode: mode)
        }

        guard mkdir(path, mode) != 0 else { return }
        // `isDirectory` changes `errno`.
        let error = IOError.last("mkdir", path)
        guard isDirectory(path) else { throw error }
    }

    package static func isDirectory(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    /// Returns the absolute path without symbolic links; nil if it can't be resolved.
    package static func realPath(of path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Returns true if two paths lead to one file, or would do so once it exists.
    package static func areSame(_ first: String, _ second: String) -> Bool {
        var (a, b): (stat, stat) = (stat(), stat())
        guard stat(first, &a) != 0 || stat(second, &b) != 0 else { return (a.st_dev, a.st_ino) == (b.st_dev, b.st_ino) }
        return first.split(separator: "/").last == second.split(separator: "/").last
            && realPath(of: directory(of: first)) == realPath(of: directory(of: second))
    }

    /// Returns the path of the parent directory; `.` for a name without a slash.
    package static func directory(of path: String) -> String {
        let end = path.lastIndex { $0 != "/" } ?? path.startIndex
        guard let slash = path[...end].lastIndex(of: "/") else { return path.first == "/" ? "/" : "." }
        return slash == path.startIndex ? "/" : String(path[..<slash])
    }

    package static func open(_ path: String, _ flags: Int32, mode: mode_t = 0o600) throws(IOError) -> Int32 {
        while true {
            let descriptor = FakeConsulLibC.open(path, flags | O_CLOEXEC, mode)
            if descriptor >= 0 {
                return descriptor
            }
            guard errno == EINTR else { throw .last("open", path) }
        }
    }

    /// Closes a file that `flock` has locked. A plain `close` is not enough: a child process that is just starting
    /// shares the descriptor, and would keep the lock for a moment.
    package static func closeLocked(_ descriptor: Int32) {
        flock(descriptor, LOCK_UN)
        closeDescriptor(descriptor)
    }

    /// Returns the whole content, or nil if there is no such file.
    ///
    /// - Parameter limit: the maximum size in bytes.
    package static func read(_ path: String, limit: Int = .max) throws(IOError) -> [UInt8]? {
        var status = stat()
        guard stat(path, &status) == 0 else {
            if errno == ENOENT {
                return nil
            }
            throw .last("open", path)
        }

        let descriptor = try open(path, O_RDONLY)
        defer { closeDescriptor(descriptor) }

        // Large enough for the whole file, so that one read is usually enough.
        let chunk = max(1 << 12, min(Int(clamping: status.st_size) &+ 1, limit))
        var bytes: [UInt8] = []
        do throws(SystemError) {
            while true {
                let part = try Sockets.bytes(maxBytes: chunk) {
                    FakeConsulLibC.read(descriptor, $0.baseAddress, $0.count)
                }
                if part.isEmpty {
                    return bytes
                }

                if bytes.isEmpty {
                    bytes = part
                } else {
                    bytes += part
                }

                if bytes.count > limit {
                    throw SystemError(EFBIG)
                }
            }
        } catch {
            throw IOError("read \(path): \(error.message)")
        }
    }

    /// Returns a string that changes whenever the file does.
    package static func fingerprint(of path: String) -> String {
        var status = stat()
        guard stat(path, &status) == 0 else { return path }
        let time = Platform.modificationTime(of: status)
        return "\(path) \(status.st_ino) \(status.st_size) \(time.tv_sec).\(time.tv_nsec)"
    }

    /// Writes all bytes. If it throws, some of them may have been written.
    package static func write(_ descriptor: Int32, _ bytes: [UInt8], _ path: String) throws(IOError) {
        var written = 0
        while written < bytes.count {
            let count = bytes.withUnsafeBytes { buffer in
                FakeConsulLibC.write(descriptor, buffer.baseAddress! + written, buffer.count - written)
            }
            if count > 0 {
                written += count
            }
            if count < 0 && errno != EINTR {
                throw .last("write", path)
            }
        }
    }

    /// Replaces a file atomically: after a crash, it has either the old or the new content.
    ///
    /// - Parameters:
    ///   - syncs: true to sync to disk, so that this also holds after a machine crash.
    ///   - draft: the path of the temporary file; nil to add `.tmp`.
    package static func replace(
        _ path: String,
        with bytes: [UInt8],
        syncs: Bool,
        mode: mode_t = 0o600,
        using draft: String? = nil
    ) throws(IOError) {
        let temporary = draft ?? path + ".tmp"
        let descriptor = try open(temporary, O_WRONLY | O_CREAT | O_TRUNC, mode: mode)
        defer { closeDescriptor(descriptor) }

        do throws(IOError) {
            try write(descriptor, bytes, temporary)
            if syncs {
                try sync(descriptor, temporary)
            }
            try rename(temporary, to: path)
        } catch {
            unlink(temporary)
            throw error
        }

        if syncs {
            try syncDirectory(of: path)
        }
    }

    /// Throws the error that `replace` would throw now, as far as that is known without writing to the file.
    package static func requireReplaceable(_ path: String, using temporary: String) throws(IOError) {
        if isDirectory(path) {
            throw IOError("open \(path): \(SystemError(EISDIR).message)")
        }
        let descriptor = FakeConsulLibC.open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .last("open", path) }

        closeDescriptor(descriptor)
        try remove(temporary)
    }

    package static func rename(_ path: String, to newPath: String) throws(IOError) {
        let result = FakeConsulLibC.rename(path, newPath)
        guard result == 0 else { throw .last("rename", "\(path) \(newPath)") }
    }

    /// Removes a file. Does nothing if it does not exist.
    package static func remove(_ path: String) throws(IOError) {
        guard unlink(path) == 0 || errno == ENOENT else { throw .last("remove", path) }
    }

    static func sync(_ descriptor: Int32, _ path: String) throws(IOError) {
        guard fsync(descriptor) == 0 else { throw .last("sync", path) }
    }

    /// Syncs the directory of a file, so that the file's new name survives a crash of the machine.
    static func syncDirectory(of path: String) throws(IOError) {
        let directory = directory(of: path)
        let descriptor = try open(directory, O_RDONLY)
        defer { closeDescriptor(descriptor) }
        try sync(descriptor, directory)
    }

    /// Returns the names in a directory, sorted by bytes. Returns an empty array if the directory does not exist.
    package static func names(in directory: String) throws(IOError) -> [String] {
        guard let stream = opendir(directory) else {
            if errno == ENOENT {
                return []
            }
            throw .last("open", directory)
        }
        defer { closedir(stream) }
        var names: [String] = []

        while let entry = readdir(stream) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: Int(NAME_MAX) + 1) { String(cString: $0) }
            }
            if name != "." && name != ".." {
                names.append(name)
            }
        }

        return names.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
    }
}
