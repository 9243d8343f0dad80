// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsul
import FakeConsulLibC

/// The ways in which the monitors of a run have used a file.
struct FileUse: OptionSet {
    let rawValue: Int

    /// A lock counts as a read, because it observes the other processes.
    static let read = FileUse(rawValue: 1)
    /// A test whether the file exists.
    static let lookup = FileUse(rawValue: 2)
    static let write = FileUse(rawValue: 4)
    static let append = FileUse(rawValue: 8)

    /// True if a monitor can observe what another one has left there. Loggers look their files up, to rotate them.
    var isState: Bool { contains(.write) && !isDisjoint(with: [.read, .lookup]) || isSuperset(of: [.append, .read]) }
}

extension FileUse {
    init(openFlags flags: Int32) {
        if flags & O_ACCMODE == O_RDONLY {
            self = flags & O_CREAT == 0 ? .read : [.read, .write]
        } else if flags & O_APPEND != 0 {
            self = .append
        } else {
            self = flags & O_ACCMODE == O_RDWR && flags & (O_TRUNC | O_EXCL) == 0 ? [.read, .write] : .write
        }
    }
}

/// All runs share the files outside `TMPDIR`. A list of the problems that have paged, a marker or a lock can therefore
/// silence a monitor in another run.
extension Tracee {
    /// These look up their destination only to see whether it is a folder.
    private static let fileTools = ["mv", "cp", "ln", "install"]
    /// A monitor may keep its own state in `.cache`, so only the folders of compilers and package managers are exempt.
    private static let buildCaches: Set<Substring> = [
        "__pycache__", "go-build", "node-compile-cache", "node_modules", "pip", "uv", "deno", "caches",
    ]

    func lookUp(_ file: SystemCall.FileArgument, flags: Int32 = 0) throws -> SystemCall.Action {
        // Libraries inspect the link itself before they replace a file, and the descriptor after they have opened it.
        let emptyPath: Int32 = 0x1000
        guard flags & (AT_SYMLINK_NOFOLLOW | emptyPath) == 0, let path = try? absolutePath(of: file) else {
            return .proceed
        }

        if !Files.isDirectory(path), !Self.fileTools.contains(name) {
            recordUse(.lookup, of: path)
        }
        return .proceed
    }

    func recordUse(_ use: FileUse, of path: String) {
        guard program.launch.isMonitor, !use.isEmpty, !program.owns(path),
            let file = realPath(of: path, unlessIn: Self.buildCaches.contains),
            tracer.filesOfMonitors.count < SharedFiles.maxFiles
        else { return }

        let uses = tracer.filesOfMonitors[file, default: []].union(use)
        tracer.filesOfMonitors[file] = uses
        if uses.isState {
            tracer.settings.sharedFiles?.recordState(in: file)
        }
        // A run that finds the state of another one may never write its own.
        if uses.isState || tracer.settings.sharedFiles?.hasState(in: file) == true {
            tracer.record(
                .sharedFiles,
                "the monitor reads and writes \(file), which all runs share: keep it in $TMPDIR"
            )
        }
    }
}
#endif
