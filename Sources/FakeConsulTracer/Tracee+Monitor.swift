// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The system calls through which a monitor can remember what it has reported. See `MonitorFiles`.
extension Tracee {
    /// The result of a call, with the index of the argument that points to it.
    enum FileStatus {
        case stat(in: Int)
        case statx
    }

    /// These look a file up only to learn its type or its mode.
    private static let fileTools = ["mv", "cp", "ln", "install", "chmod", "chown"]
    /// A monitor may keep its own state in `.cache`, so only the folders of compilers and package managers are exempt.
    private static let buildCaches: Set<Substring> = [
        "__pycache__", "go-build", "node-compile-cache", "node_modules", "pip", "uv", "deno", ".gradle",
    ]

    func lookUp(
        _ file: SystemCall.FileArgument,
        flags: Int32 = 0,
        into status: FileStatus? = nil
    ) throws -> SystemCall.Action {
        guard let path = try? absolutePath(of: file) else { return .proceed }

        if program.owns(path) {
            return status.map { replaceRealTimes(in: $0, of: path, flags: flags) } ?? .proceed
        }
        if mayDecide(byLookingUp: path, flags: flags), !Files.isDirectory(path) {
            recordUse(.lookup, of: path)
        }
        return .proceed
    }

    /// Libraries inspect the descriptor after they have opened a file, and the link itself before they replace one.
    private func mayDecide(byLookingUp path: String, flags: Int32) -> Bool {
        let (emptyPath, timesOfStatx): (Int32, Int32) = (0x1000, 0x8E0)
        guard flags & emptyPath == 0 else { return false }

        switch name {
        case "stat":
            // A script that only asks for the size rotates a log.
            return callNumber != SYS_statx || int(3) & timesOfStatx != 0
        case "find":
            // A search that doesn't name the file removes old ones.
            let arguments = String(decoding: (try? Files.read("/proc/\(id)/cmdline")) ?? [], as: UTF8.self)
            let file = path.fileName
            return arguments.split(separator: "\0").contains { $0.fileName == file }
        case let name:
            return flags & AT_SYMLINK_NOFOLLOW == 0 && !Self.fileTools.contains(name)
        }
    }

    /// No call can set the times of a file's last change and of its creation, so the results get the virtual ones.
    private func replaceRealTimes(in status: FileStatus, of path: String, flags: Int32) -> SystemCall.Action {
        var file = stat()
        guard fstatat(AT_FDCWD, path, &file, flags & AT_SYMLINK_NOFOLLOW) == 0 else { return .proceed }

        let birth = tracer.monitorFiles.birthTimes[file.st_ino] ?? file.st_mtim
        let (changeInStat, birthInStatx, changeInStatx) = (104, 80, 96)
        let times =
            switch status {
            case .stat(let argument): [(self[argument] &+ changeInStat, file.st_mtim)]
            case .statx: [(self[4] &+ birthInStatx, birth), (self[4] &+ changeInStatx, file.st_mtim)]
            }
        return .then { [self] result in
            for (address, time) in times where result == 0 {
                try write(time, to: address)
            }
            return result
        }
    }

    func recordOpening(of path: String, flags: Int32) {
        guard program.launch.isMonitor else { return }

        let use = FileUse(opening: path, flags: flags)
        recordUse(use, of: path)
        if use == .addition, flags & O_ACCMODE == O_RDWR {
            tracer.monitorFiles.hasReadableLog = true
        }
    }

    /// Call it before each read from a regular file.
    func recordRead() {
        if tracer.monitorFiles.hasReadableLog, let path = try? absolutePath(of: .init(descriptor: 0)) {
            recordUse(.read, of: path)
        }
    }

    func recordUse(_ use: FileUse, of path: String) {
        guard program.launch.isMonitor, !use.isEmpty, !program.owns(path),
            let file = realPath(of: path, unlessIn: Self.buildCaches.contains)
        else { return }

        let user: FileUse = program.launch.role == .program ? .byProgram : .byWatch
        let uses = tracer.monitorFiles.record(use.union(user), of: file, at: tracer.testbed.now)
        if uses.isState {
            tracer.settings.sharedFiles?.recordState(in: file)
        }
        // A run that finds the state of another one may never write its own.
        guard uses.isState || tracer.settings.sharedFiles?.hasState(in: file) == true else { return }

        let cure =
            uses.isSuperset(of: [.byProgram, .byWatch])
            ? "run `consul watch` in the program's command, so that both have the same $TMPDIR, keep it there"
            : "keep it in $TMPDIR"
        tracer.record(
            .sharedFiles,
            "the monitor writes and inspects \(file), which all runs share: \(cure), and delete the old file"
        )
    }
}
#endif
