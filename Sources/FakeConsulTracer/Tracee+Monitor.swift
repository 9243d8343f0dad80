// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsul
import FakeConsulLibC

/// The system calls through which a monitor can remember what it has reported. See `MonitorFiles`.
extension Tracee {
    /// The layout of the result of `stat` or `statx`, with the index of the argument that points to it.
    struct FileStatus {
        let argument: Int
        let modificationTime: Int
        /// The offsets of the times of the last change and of the creation, which no call can set.
        let realTimes: [Int]

        static func stat(in argument: Int) -> Self { Self(argument: argument, modificationTime: 88, realTimes: [104]) }
        static let statx = Self(argument: 4, modificationTime: 112, realTimes: [80, 96])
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
            return status.map(replaceRealTimes) ?? .proceed
        }
        if mayDecide(byLookupWith: flags), !Files.isDirectory(path) {
            recordUse(.lookup, of: path)
        }
        return .proceed
    }

    /// Libraries inspect the descriptor after they have opened a file, and the link itself before they replace one.
    private func mayDecide(byLookupWith flags: Int32) -> Bool {
        let emptyPath: Int32 = 0x1000
        guard flags & emptyPath == 0 else { return false }

        switch name {
        case "stat":
            return true
        case "find":
            let arguments = ((try? Files.read("/proc/\(id)/cmdline")) ?? []).split(separator: 0)
            return !arguments.contains { $0.elementsEqual("-delete".utf8) || $0.elementsEqual("rm".utf8) }
        case let name:
            return flags & AT_SYMLINK_NOFOLLOW == 0 && !Self.fileTools.contains(name)
        }
    }

    /// Gives a file in `TMPDIR` its virtual modification time in place of the real ones.
    private func replaceRealTimes(in status: FileStatus) -> SystemCall.Action {
        let address = self[status.argument]
        return .then { [self] result in
            for offset in status.realTimes where result == 0 {
                try write(read(timespec.self, at: address &+ status.modificationTime), to: address &+ offset)
            }
            return result
        }
    }

    func recordOpening(of path: String, flags: Int32) {
        let use = FileUse(opening: path, flags: flags)
        recordUse(use, of: path)
        if program.launch.isMonitor, use == .addition, flags & O_ACCMODE == O_RDWR {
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
