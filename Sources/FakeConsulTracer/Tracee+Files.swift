// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The system calls that change files, or describe them.
///
/// The kernel keeps the files. The tracer gives them virtual times, and makes a full disk reject the changes.
extension Tracee {
    /// The result of a call, with the index of the argument that points to it.
    enum FileStatus {
        case stat(in: Int)
        case statx
    }

    private static let maxBirthTimes = 100_000

    /// Returns the name of a descriptor in a thread's folder in `/proc`.
    private static func link(to descriptor: Int32) -> String {
        descriptor == AT_FDCWD ? "cwd" : "fd/\(descriptor)"
    }

    /// Returns the absolute path of a file, without links in its folder; nil if there is no such folder.
    private func location(of file: SystemCall.FileArgument) throws -> String? {
        let address = file.path.map { self[$0] } ?? 0
        var path = address == 0 ? "" : try path(at: address)
        if !path.hasPrefix("/") {
            let descriptor = file.descriptor.map(int) ?? AT_FDCWD
            let start = Files.target(ofLink: "/proc/\(id)/" + Self.link(to: descriptor))
            guard let start, !path.isEmpty else { return start }
            path = start.appending(name: path)
        }

        guard let name = path.split(separator: "/").last, name != ".", name != ".." else {
            return kernel.realPath(of: path)
        }
        return kernel.realPath(of: Files.directory(of: path))?.appending(name: name)
    }

    func change(_ file: SystemCall.FileArgument, _ change: FileChange) throws -> SystemCall.Action {
        try requirePermission(to: change, file)
        guard let path = try location(of: file), case let place = tracer.machines.place(of: path), place != .other
        else { return .proceed }

        // Renaming needs no space.
        let mayCreate =
            change.mayCreate && change != .replace && (program.machine.isDiskFull || program.launch.isMonitor)
        let isNew = mayCreate && stat(link: kernel.ourPath(of: path)) == nil
        if program.machine.isDiskFull, place == .disk, change == .write || isNew {
            throw SystemError(ENOSPC)
        }
        guard tracer.machines.isOwn(path) else { return .proceed }

        program.machine.hasChangedFiles = true

        // The clock for files lags a little.
        let start = time(nil) - 1
        return .then { [self] result in
            guard result >= 0 else {
                recordLimitation(causing: Int32(-result), at: path)
                return result
            }
            guard change != .attributes else { return result }

            let now = timespec(clock.read() - clock.epoch)
            if let inode = setTime(of: path, to: now, ifChangedSince: start), isNew,
                program.machine.birthTimes.count < Self.maxBirthTimes
            {
                program.machine.birthTimes[inode] = now
            }
            if file.path != nil, tracer.machines.isOwn(Files.directory(of: path)) {
                setTime(of: Files.directory(of: path), to: now, ifChangedSince: start)
            }
            return result
        }
    }

    /// Replaces the real time that a call has just given a file. Returns its inode if the file has had such a time.
    @discardableResult
    private func setTime(of path: String, to now: timespec, ifChangedSince start: time_t) -> ino_t? {
        let file = program.machine.layers.flatMap { tracer.machines.storage?.ourPath(of: path, in: $0) } ?? path
        guard let status = stat(link: file), status.st_mtim.tv_sec >= start, status.st_mtim.tv_sec <= time(nil) + 1
        else { return nil }

        utimensat(AT_FDCWD, file, [now, now], AT_SYMLINK_NOFOLLOW)
        return status.st_ino
    }

    /// Notices that an overlay has refused to rename a folder. See `Limitation.renamedFolders`.
    func rename(_ old: SystemCall.FileArgument, to new: SystemCall.FileArgument) throws -> SystemCall.Action {
        try requirePermission(to: .remove, old)
        let action = try change(new, .replace)
        guard case .observe(let call) = action, tracer.machines.storage != nil, !MountPlan.isPrivileged else {
            return action
        }

        return .then { [self] result in
            if result == -EXDEV, let path = try location(of: old), Files.isDirectory(kernel.ourPath(of: path)) {
                let cure = "let it create that folder itself, or run fake-consul as root"
                tracer.record(.renamedFolders, "\(name) could not rename the folder \(path): \(cure)")
            }
            return try call.finish(result)
        }
    }

    /// Another name for one of the user's files would let the program change it.
    func link(_ old: SystemCall.FileArgument, as new: SystemCall.FileArgument) throws -> SystemCall.Action {
        do {
            try requirePermission(to: .attributes, old)
        } catch let error as SystemError where error.code == EROFS {
            // Many programs then copy the file.
            throw SystemError(EXDEV)
        }
        return try change(new, .create)
    }

    // MARK: Files without an overlay

    /// Throws the error of the call if it would change one of the user's own files.
    func requirePermission(to change: FileChange, _ file: SystemCall.FileArgument) throws {
        // Opening the descriptor has needed the permission.
        guard tracer.machines.readOnlyDisk != nil, change != .write else { return }

        let (address, flags) = (file.path.map { self[$0] } ?? 0, file.flags.map(int) ?? 0)
        let path = address == 0 ? [] : try bytes(ofPathAt: address)
        let descriptor = file.descriptor.map(int) ?? AT_FDCWD
        let allowsEmptyPath: Int32 = 0x1000
        guard !path.isEmpty || address == 0 || flags & allowsEmptyPath != 0 else { throw SystemError(ENOENT) }
        guard descriptor == AT_FDCWD || path.first == UInt8(ascii: "/") || self.file(descriptor) != nil else {
            throw SystemError(EBADF)
        }

        let followsLink = file.followsLink && !change.isOfName && flags & AT_SYMLINK_NOFOLLOW == 0
        try requirePermission(to: change, path, from: descriptor, followsLink: followsLink)
    }

    /// - Parameter descriptor: the folder at which a relative path starts.
    func requirePermission(
        to change: FileChange,
        _ path: [UInt8],
        from descriptor: Int32,
        followsLink: Bool
    ) throws(SystemError) {
        guard let disk = tracer.machines.readOnlyDisk,
            let file = try RealPath(path, from: Self.link(to: descriptor), of: id, followsLink: followsLink)
        else { return }

        switch disk.decide(change, of: file) {
        case .permit:
            break
        case .fail(let error):
            throw SystemError(error)
        case .refuse:
            recordRefusal(at: file.text)
            throw SystemError(EROFS)
        }
    }

    private func recordRefusal(at path: String) {
        // The result of a probe or a step can have the time at which its command has started.
        tracer.refusedChanges.record(
            path,
            at: program.launch.role == .program ? tracer.testbed.now : program.launchedAt
        )
    }

    /// Notices an error that the real computer would not have returned.
    private func recordLimitation(causing error: Int32, at path: String) {
        guard tracer.machines.storage != nil, [ENOSPC, EROFS, EOVERFLOW].contains(error) else { return }

        if error == ENOSPC {
            tracer.record(.diskSize, "a machine has used up its disk of \(Storage.diskSizeInGiB) GiB: write less")
        } else if access(access(path, F_OK) == 0 ? path : Files.directory(of: path), W_OK) == 0 {
            recordRefusal(at: path)
        }
    }

    // MARK: Describing files

    /// Handles `statfs` and `fstatfs`, so that `df` shows a full disk.
    func describeFileSystem(of file: SystemCall.FileArgument) throws -> SystemCall.Action {
        let buffer = self[1]
        guard program.machine.isDiskFull, let path = try location(of: file),
            tracer.machines.place(of: kernel.realPath(of: path) ?? path) == .disk
        else { return .proceed }

        return .then { [self] result in
            guard result == 0 else { return result }

            var status: statfs = try read(at: buffer)
            status.f_bfree = 0
            status.f_bavail = 0
            try write(status, to: buffer)
            return 0
        }
    }

    /// No call can set the times of a file's last change and of its creation. If a file has changed during the run,
    /// the result therefore gets the virtual ones.
    func replaceRealTimes(in status: FileStatus) -> SystemCall.Action {
        // The offsets in `struct stat` and in `struct statx`. Both have the seconds and then the nanoseconds.
        let (buffer, inode, modification, change, birth): (Int, Int, Int, Int, Int?) =
            switch status {
            case .stat(let argument): (self[argument], 8, 88, 104, nil)
            case .statx: (self[4], 32, 112, 96, 80)
            }

        func finish(_ result: Int) throws -> Int {
            guard result == 0, try read(Int.self, at: buffer &+ change) >= tracer.realStart else { return result }

            let modified: timespec = try read(at: buffer &+ modification)
            try write(modified, to: buffer &+ change)
            if let birth, try read(Int.self, at: buffer &+ birth) >= tracer.realStart {
                try write(program.machine.birthTimes[read(at: buffer &+ inode)] ?? modified, to: buffer &+ birth)
            }
            return 0
        }

        // `statx` may leave out the fields that a program hasn't asked for.
        let basicFields = 0x7ff
        return .observe(PendingCall(arguments: birth == nil ? [:] : [3: self[3] | basicFields], finish: finish))
    }
}
#endif
