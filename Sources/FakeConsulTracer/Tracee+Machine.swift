// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// The system calls through which a program sees its simulated machine.
extension Tracee {
    private static let maxHosts = 200
    /// Every JVM reads the counters of all others.
    private static let systemFolders = ["/proc/", "/sys/", "/dev/", "/tmp/hsperfdata_"]

    func getHostName() -> SystemCall.Action {
        let buffer = self[0]
        return .then { [self] result in
            let name = tracer.simulation.socketNetwork.machine(of: program.launch.agent).name
            try write(
                bytes: name.utf8.prefix(64) + [0],
                to: buffer &+ (MemoryLayout<utsname>.offset(of: \.nodename) ?? 0)
            )
            return result
        }
    }

    @discardableResult
    func writeRandomBytes(_ count: Int, to address: Int) throws -> Int {
        let bytes = program.random.bytes(min(max(0, count), 1 << 20))
        try write(bytes: bytes, to: address)
        return bytes.count
    }

    /// Ignores a request to hide the process's memory from the tracer.
    func controlProcess() -> SystemCall.Action {
        let (option, value) = (int(0), self[1])
        let setDumpable = 4
        return option == setDumpable && value == 0 ? .result(0) : .proceed
    }

    func openFile(in folder: Int32, path address: Int, flags: Int32) throws -> SystemCall.Action {
        guard flags & O_DIRECTORY == 0 else { return .proceed }

        let path = try path(at: address)
        guard flags & O_ACCMODE == O_RDONLY, let content = simulatedContent(of: path) else {
            let path = absolutePath(of: path, in: folder)
            if flags & O_ACCMODE != O_WRONLY || flags & O_EXCL != 0 {
                checkSharing(of: path)
            }
            recordOpening(of: path, flags: flags)
            if flags & O_TRUNC == 0, program.launch.role == .program, !program.owns(path) {
                try tracer.checkPIDFile(path)
            }
            // O_RDWR allows writes through `mmap`, which the tracer doesn't see.
            return flags & (O_TRUNC | O_CREAT | O_RDWR) != 0 ? try modify(path) : .proceed
        }

        let closesOnExec = flags & O_CLOEXEC == 0 ? 0 : 1
        let descriptor = try inject(SYS_memfd_create, scratch([0]), closesOnExec)
        try inject(SYS_pwrite64, descriptor, scratch(Array(content.utf8)), content.utf8.count)
        return .result(descriptor)
    }

    private func simulatedContent(of path: String) -> String? {
        switch path {
        case "/etc/resolv.conf":
            // By default, resolvers search the domain of the host's name. Only a name with a domain gets `search .`,
            // because that line hides DNS errors in Go 1.19.
            let hasDomain = tracer.simulation.socketNetwork.machine(of: program.launch.agent).name.contains(".")
            return "nameserver 127.0.0.1\n" + (hasDomain ? "search .\n" : "")
        case "/etc/hostname", "/proc/sys/kernel/hostname":
            return tracer.simulation.socketNetwork.machine(of: program.launch.agent).name + "\n"
        case "/etc/hosts":
            let agents = ([program.launch.agent] + tracer.testbed.agents.indices.prefix(Self.maxHosts)).unique
            // As on a real machine, these names don't depend on the local agent.
            let hosts =
                agents.map(tracer.simulation.socketNetwork.machine) + tracer.simulation.socketNetwork.declaredHosts
            let lines = hosts.map { "\($0.address) \($0.name)\n" }
            let real = (try? Files.read(path, limit: 16 << 10)) ?? Array("127.0.0.1 localhost\n".utf8)
            return lines.joined() + String(decoding: real, as: UTF8.self)
        case "/proc/uptime":
            return "\((tracer.clock.time - tracer.clock.boot).inSeconds) 0.00\n"
        case "/proc/loadavg":
            return "0.00 0.00 0.00 1/1 \(visibleID)\n"
        case "/proc/sys/kernel/random/uuid":
            return program.random.version4UUID() + "\n"
        case "/proc/sys/kernel/random/boot_id":
            var random = SeededRandom(seed: tracer.testbed.seed, name: "boot \(program.launch.agent)")
            return random.version4UUID() + "\n"
        default:
            return nil
        }
    }

    // MARK: Files

    private func absolutePath(of name: String, in descriptor: Int32) -> String {
        guard !name.hasPrefix("/") else { return name }

        var target = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = readlink(
            "/proc/\(id)/" + (descriptor == AT_FDCWD ? "cwd" : "fd/\(descriptor)"),
            &target,
            target.count
        )
        return String(decoding: target.prefix(max(0, count)), as: UTF8.self) + (name.isEmpty ? "" : "/" + name)
    }

    func absolutePath(of file: SystemCall.FileArgument) throws -> String {
        let address = file.path.map { self[$0] } ?? 0
        return absolutePath(of: address == 0 ? "" : try path(at: address), in: file.descriptor.map(int) ?? AT_FDCWD)
    }

    func change(_ file: SystemCall.FileArgument) throws -> SystemCall.Action {
        let path = try absolutePath(of: file)
        // The flags with which a descriptor was opened say more.
        recordUse(file.path == nil ? [] : .write, of: path)
        return try modify(path)
    }

    /// Handles a call that fails if the name exists. That makes a lock, but `mkdir -p` does the same harmlessly.
    func create(_ file: SystemCall.FileArgument) throws -> SystemCall.Action {
        let path = try absolutePath(of: file)
        let isLock = path.wordsOfFileName.contains { ["lock", "lockdir", "lockfile"].contains($0) }
        recordUse(isLock ? [.read, .write] : [], of: path)
        var status = stat()
        guard lstat(path, &status) == 0 else {
            recordUse(.addition, of: path)
            return try modify(path)
        }

        if let shared = fileOfAnotherMachine(at: path) {
            let text = "programs on different machines create \(shared): if that is a lock, keep it in $TMPDIR"
            isLock ? tracer.record(.sharedFiles, text) : tracer.recordNote(text)
            program.lastConflict = text
            process.conflict = ["mkdir", "ln", "link"].contains(name) ? text : nil
        }
        if !program.owns(path) {
            try tracer.checkUniqueness(of: path)
        }
        return .proceed
    }

    /// Other programs can observe an exclusive lock, as they can a write.
    func lockFile(isExclusive: Bool) -> SystemCall.Action {
        let path = absolutePath(of: "", in: descriptor)
        checkSharing(of: path)
        recordUse(.read, of: path)
        if isExclusive {
            recordWriter(of: path)
        }
        return .proceed
    }

    private func recordWriter(of path: String) {
        if let file = sharedPath(of: path), tracer.writersByFile.count < SharedFiles.maxFiles {
            tracer.writersByFile[file, default: []].insert(program.launch.agent)
        }
    }

    /// Performs a call, and replaces the real time that it gives a file or its folder. The user's own files keep it.
    private func modify(_ path: String) throws -> SystemCall.Action {
        guard let root = program.folder, program.owns(path) else {
            try tracer.checkUniqueness(of: path)
            tracer.settings.sharedFiles?.recordWrite(to: path)
            recordWriter(of: path)
            return .proceed
        }

        // The clock for files lags a little.
        let start = time(nil) - 1
        let recordsBirth = program.launch.isMonitor && access(path, F_OK) != 0
        return .then { [tracer] result in
            guard result >= 0, let folder = Files.realPath(of: Files.directory(of: path)) else { return result }
            guard (folder + "/").hasPrefix(root + "/") else { return result }

            let now = tracer.clock.read()
            let virtual = timespec(tv_sec: Int(now.seconds), tv_nsec: Int(now.nanoseconds % 1_000_000_000))
            for name in [path, folder] {
                var file = stat()
                if lstat(name, &file) == 0, file.st_mtim.tv_sec >= start, file.st_mtim.tv_sec <= time(nil) + 1 {
                    utimensat(AT_FDCWD, name, [virtual, virtual], AT_SYMLINK_NOFOLLOW)
                    if recordsBirth, name == path, tracer.monitorFiles.birthTimes.count < SharedFiles.maxFiles {
                        tracer.monitorFiles.birthTimes[file.st_ino] = virtual
                    }
                }
            }
            return result
        }
    }

    /// Returns the real path of a file through which programs could affect each other; nil for any other.
    private func sharedPath(of path: String) -> String? {
        program.launch.role == .program ? realPath(of: path, unlessIn: Self.isCache) : nil
    }

    /// Returns nil for a device, for compiled Python code, and for a file in a cache.
    func realPath(of path: String, unlessIn isCache: (Substring) -> Bool) -> String? {
        guard path.hasPrefix("/dev/shm/") || !Self.systemFolders.contains(where: path.hasPrefix),
            !path.split(separator: "/").contains(where: isCache), !path.hasSuffix(".pyc")
        else { return nil }
        return SharedFiles.realPath(of: path)
    }

    /// Returns true for the name of a tool's cache, such as `__pycache__`, but not for a project `cache-service`.
    private static func isCache(_ name: Substring) -> Bool {
        let isHidden = name.hasPrefix(".") || name.hasPrefix("_")
        return ["caches", "node-compile-cache"].contains(name) || isHidden && name.contains("cache")
            || name.hasSuffix("cache") && !name.contains("-")
    }

    /// Returns the real path of a file that a program on another machine has written; nil for any other file.
    private func fileOfAnotherMachine(at path: String) -> String? {
        guard !tracer.writersByFile.isEmpty, let file = sharedPath(of: path), let writers = tracer.writersByFile[file]
        else { return nil }
        return writers == [program.launch.agent] ? nil : file
    }

    private func checkSharing(of path: String) {
        let launch = program.launch
        if let file = fileOfAnotherMachine(at: path), Files.realPath(of: file) != nil {
            tracer.record(.sharedFiles, "programs on different machines share the file \(file): keep it in $TMPDIR")
        }

        guard let files = tracer.settings.sharedFiles, launch.role != .setup, !path.hasSuffix(".pyc") else { return }

        // The copies with the same folder have run one after the other.
        guard !Self.systemFolders.contains(where: path.hasPrefix),
            let reader = program.folder,
            files.record(path, readBy: reader)
        else { return }

        let problem =
            "several copies of the program share the file \(path): keep it in $TMPDIR, which is each one's own"
        launch.role == .state
            ? tracer.recordGap(problem, voiding: ClientRule.ofExams + [.doesNotReacquireItsLock])
            : tracer.recordNote(problem)
    }
}

extension StringProtocol {
    /// The last component of a path.
    var fileName: SubSequence? { split(separator: "/").last }
    /// Its runs of letters, in lower case.
    var wordsOfFileName: [Substring] { fileName?.lowercased().split { !$0.isLetter } ?? [] }
}

extension SeededRandom {
    /// Unlike Consul's UUIDs, those of the kernel have a version and a variant.
    fileprivate mutating func version4UUID() -> String {
        var characters = Array(uuid())
        characters[14] = "4"
        characters[19] = "8"
        return String(characters)
    }
}
#endif
