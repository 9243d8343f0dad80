// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The files that the monitors of a run have used.
///
/// All runs share the files outside `TMPDIR`. A list of the problems that have paged, a marker or a lock can therefore
/// silence a monitor in another run. A file that looks like such state makes a run inconclusive, and any other change
/// gets a warning.
struct MonitorFiles {
    /// True once a monitor has opened a file with the mode `a+`, so that only its reads show what the file is.
    var hasReadableLog = false
    /// The virtual times at which the files inside `TMPDIR` were created, by inode.
    var birthTimes: [ino_t: timespec] = [:]

    private var uses: [String: FileUse] = [:]
    /// The last file that an earlier command may have left, with the time of its first use.
    private var leftover: (file: String, at: Instant)?

    /// An older file is probably part of the monitor or of the system. The unit is seconds.
    private static let maxAgeOfLeftover = 7 * 86_400
    private static let suffixesOfInputs = [
        ".conf", ".cfg", ".ini", ".env", ".yml", ".yaml", ".toml", ".hcl", "rc", ".pem", ".crt", ".tmpl", ".sh", ".py",
        ".js", ".rb", ".pl",
    ]
    private static let maxNamedFiles = 3

    /// Returns all uses of the file so far.
    mutating func record(_ use: FileUse, of file: String, at time: Instant) -> FileUse {
        guard uses[file] != nil || uses.count < SharedFiles.maxFiles else { return [] }

        if uses[file] == nil, !use.isChange, Self.mayBeLeftover(file) {
            leftover = (file, time)
        }
        // Loggers also create, rename and truncate their files.
        let use = use.contains(.write) && FileUse.isLog(file) ? use.subtracting(.write).union(.addition) : use
        uses[file, default: []].formUnion(use)
        return uses[file] ?? use
    }

    private static func mayBeLeftover(_ file: String) -> Bool {
        guard !["/etc/", "/usr/"].contains(where: file.hasPrefix), !suffixesOfInputs.contains(where: file.hasSuffix)
        else { return false }

        var status = stat()
        return stat(file, &status) == 0 && status.isRegular && status.st_mode & S_IXUSR == 0
            && time(nil) - status.st_mtim.tv_sec < maxAgeOfLeftover
    }

    private var changedFiles: [String] { uses.filter(\.value.isChange).keys.sorted() }

    /// Returns a shared file that a monitor has changed, and that its last output reports as missing.
    func missingFile(in output: String) -> String? {
        let errors = output.split(separator: "\n").filter { $0.lowercased().contains("no such file") }
        return changedFiles.first { file in
            file.fileName.map { name in errors.contains { $0.contains(name) } } == true
        }
    }

    /// The doubts that remain if no file looks like state. For example, a monitor can list a folder to find a marker.
    var encounters: [LimitEncounter] {
        guard !uses.values.contains(where: \.isState) else { return [] }

        var found: [LimitEncounter] = []
        let changed = changedFiles
        if !changed.isEmpty {
            let names =
                changed.prefix(Self.maxNamedFiles).joined(separator: ", ")
                + (changed.count > Self.maxNamedFiles ? " and more" : "")
            let text = "the monitor writes \(names), which all runs share: keep in $TMPDIR what a page depends on"
            found.append(LimitEncounter(.filesOfMonitors, text))
        }
        if let leftover {
            let text = "the monitor has inspected \(leftover.file), which may be its state from an earlier test"
            found.append(LimitEncounter(.leftoverFiles, text, at: leftover.at))
        }
        return found
    }
}

/// The ways in which the monitors of a run have used a file.
struct FileUse: OptionSet {
    let rawValue: Int

    /// A lock counts as a read, because it observes the other processes.
    static let read = FileUse(rawValue: 1)
    /// A test whether the file exists, or how old it is.
    static let lookup = FileUse(rawValue: 2)
    static let write = FileUse(rawValue: 4)
    /// A line in a log, or a new folder or link. Programs also look those up only to rotate or to create them.
    static let addition = FileUse(rawValue: 8)
    static let byProgram = FileUse(rawValue: 16)
    static let byWatch = FileUse(rawValue: 32)

    var isChange: Bool { !isDisjoint(with: [.write, .addition]) }
    /// True if a monitor observes what another one has left there.
    var isState: Bool { isChange && contains(.read) || isSuperset(of: [.write, .lookup]) }
}

extension FileUse {
    private static let extensionsOfRecords = [".txt", ".csv", ".tsv", ".json", ".jsonl", ".ndjson", ".out", ".err"]

    init(opening path: String, flags: Int32) {
        if flags & O_ACCMODE == O_RDONLY {
            self = flags & O_CREAT == 0 ? .read : [.read, .write]
        } else if flags & O_APPEND != 0, Self.holdsRecords(path) {
            self = .addition
        } else {
            self = flags & O_ACCMODE == O_RDWR && flags & (O_TRUNC | O_EXCL) == 0 ? [.read, .write] : .write
        }
    }

    private static func holdsRecords(_ path: String) -> Bool {
        extensionsOfRecords.contains(where: path.hasSuffix) || isLog(path) || isLog(Files.directory(of: path))
    }

    /// Returns true for a path that ends with a name such as `pager.log`, `pager.log.1` or `logs`.
    fileprivate static func isLog(_ path: String) -> Bool {
        ["log", "logs", "logfile"].contains(path.wordsOfFileName.last)
    }
}
#endif
