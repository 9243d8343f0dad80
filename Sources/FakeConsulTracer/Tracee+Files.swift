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
    /// The condition under which a call fails on a full disk.
    enum SpaceNeed {
        case always, ifNew, never
    }

    /// The result of a call, with the index of the argument that points to it.
    enum FileStatus {
        case stat(in: Int)
        case statx
    }

    private static let maxBirthTimes = 100_000

    /// Returns the absolute path of a file, without links in its folder; nil if there is no such folder.
    private func location(of file: SystemCall.FileArgument) throws -> String? {
        let address = file.path.map { self[$0] } ?? 0
        var path = address == 0 ? "" : try path(at: address)
        if !path.hasPrefix("/") {
            let descriptor = file.descriptor.map(int) ?? AT_FDCWD
            let start = Files.target(ofLink: "/proc/\(id)/" + (descriptor == AT_FDCWD ? "cwd" : "fd/\(descriptor)"))
            guard let start, !path.isEmpty else { return start }
            path = start.appending(name: path)
        }

        guard let name = path.split(separator: "/").last, name != ".", name != ".." else {
            return kernel.realPath(of: path)
        }
        return kernel.realPath(of: Files.directory(of: path))?.appending(name: name)
    }

    func change(_ file: SystemCall.FileArgument, needsSpace: SpaceNeed) throws -> SystemCall.Action {
        guard let path = try location(of: file), case let place = tracer.machines.place(of: path), place != .other
        else { return .proceed }

        let mayCreate = needsSpace == .ifNew && (program.machine.isDiskFull || program.launch.isMonitor)
        let isNew = mayCreate && stat(link: kernel.ourPath(of: path)) == nil
        if program.machine.isDiskFull, place == .disk, needsSpace == .always || isNew {
            throw SystemError(ENOSPC)
        }
        guard tracer.machines.storage != nil || program.owns(path) else { return changeOfUserDisk(at: path) }

        // The clock for files lags a little.
        let start = time(nil) - 1
        return .then { [self] result in
            guard result >= 0 else {
                recordLimitation(causing: Int32(-result), at: path)
                return result
            }

            let now = timespec(clock.read() - clock.epoch)
            if let inode = setTime(of: path, to: now, ifChangedSince: start), isNew,
                program.machine.birthTimes.count < Self.maxBirthTimes
            {
                program.machine.birthTimes[inode] = now
            }
            if file.path != nil, tracer.machines.storage != nil || path != program.folder {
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
        let action = try change(new, needsSpace: .never)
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

    /// Warns about the first change outside `TMPDIR`, where all machines share the user's disk.
    private func changeOfUserDisk(at path: String) -> SystemCall.Action {
        // A link such as /var/log/nginx/error.log can lead to a device.
        guard !tracer.hasChangedUserDisk, tracer.machines.place(of: Files.realPath(of: path) ?? path) != .other else {
            return .proceed
        }

        return .then { [self] result in
            if result >= 0 {
                tracer.recordChangeOfUserDisk(at: path)
            }
            return result
        }
    }

    /// Notices an error that the real computer would not have returned.
    private func recordLimitation(causing error: Int32, at path: String) {
        guard tracer.machines.storage != nil, [ENOSPC, EROFS, EOVERFLOW].contains(error) else { return }

        let (folder, cure) = (Files.directory(of: path), "name that folder in shared_folders")
        if error == ENOSPC {
            tracer.record(.diskSize, "a machine has used up its disk of \(Storage.diskSizeInGiB) GiB: write less")
        } else if access(access(path, F_OK) == 0 ? path : folder, W_OK) == 0 {
            tracer.record(.readOnlyFiles, "\(name) can't write in \(folder), which has no overlay: \(cure)")
        }
    }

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
