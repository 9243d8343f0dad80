// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The ways in which the monitors of a run have used a file.
struct FileUse: OptionSet {
    let rawValue: Int

    /// A lock counts as a read, because it observes the other processes.
    static let read = FileUse(rawValue: 1)
    /// A test whether the file exists.
    static let lookup = FileUse(rawValue: 2)
    static let write = FileUse(rawValue: 4)
    /// A line in a log, or a new folder or link. Programs also look those up only to rotate or to create them.
    static let addition = FileUse(rawValue: 8)

    var isChange: Bool { !isDisjoint(with: [.write, .addition]) }
    /// True if a monitor observes what another one has left there.
    var isState: Bool { isChange && contains(.read) || isSuperset(of: [.write, .lookup]) }
}

extension FileUse {
    init(opening path: String, flags: Int32) {
        let mayRead = flags & O_ACCMODE == O_RDWR && flags & (O_TRUNC | O_EXCL) == 0
        if flags & O_ACCMODE == O_RDONLY {
            self = flags & O_CREAT == 0 ? .read : [.read, .write]
        } else if flags & O_APPEND != 0, Self.isLog(path) {
            self = .addition
        } else {
            self = mayRead ? [.read, .write] : .write
        }
    }

    /// Returns true for names such as `pager.log`, `log-1.txt` and `logs/pager`.
    private static func isLog(_ path: String) -> Bool {
        let words = path.split(separator: "/").suffix(2).flatMap { $0.lowercased().split { !$0.isLetter } }
        return words.contains { ["log", "logs", "logfile"].contains($0) } || path.hasSuffix(".out")
    }
}

/// All runs share the files outside `TMPDIR`. A list of the problems that have paged, a marker or a lock can therefore
/// silence a monitor in another run.
extension Tracee {
    /// These look up their destination only to see whether it is a folder.
    private static let fileTools = ["mv", "cp", "ln", "install"]
    /// These inspect a link itself by default. Libraries mostly do that before they replace or delete a file.
    private static let listingTools = ["find", "stat", "ls"]
    /// A monitor may keep its own state in `.cache`, so only the folders of compilers and package managers are exempt.
    private static let buildCaches: Set<Substring> = [
        "__pycache__", "go-build", "node-compile-cache", "node_modules", "pip", "uv", "deno", "caches",
    ]

    func lookUp(_ file: SystemCall.FileArgument, flags: Int32 = 0) throws -> SystemCall.Action {
        // Libraries inspect the descriptor after they have opened a file.
        let emptyPath: Int32 = 0x1000
        guard flags & emptyPath == 0, flags & AT_SYMLINK_NOFOLLOW == 0 || Self.listingTools.contains(name),
            let path = try? absolutePath(of: file)
        else { return .proceed }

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

extension Tracer {
    /// A monitor can observe a file in more ways than `FileUse` knows, such as by listing its folder.
    var warningOfMonitorsFiles: LimitEncounter? {
        guard !filesOfMonitors.values.contains(where: \.isState),
            let file = filesOfMonitors.filter(\.value.isChange).keys.min()
        else { return nil }

        let text = "the monitor writes \(file), which all runs share: if a page depends on it, keep it in $TMPDIR"
        return LimitEncounter(.filesOfMonitors, text)
    }
}
#endif
