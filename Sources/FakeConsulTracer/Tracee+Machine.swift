// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC

/// The system calls through which a program sees its simulated machine.
extension Tracee {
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

    /// Without namespaces, a command such as `pkill` also finds the user's processes, and those of other machines.
    ///
    /// - Parameter target: a process, a thread, or a process group as a negative number. 0 is its own group.
    func sendSignal(to target: pid_t) throws -> SystemCall.Action {
        guard kernel.namespace != nil || target == 0 || tracer.hasTarget(target, on: kernel) else {
            throw SystemError(ESRCH)
        }
        return sendSignal()
    }

    func sendSignalThroughDescriptor() throws -> SystemCall.Action {
        guard kernel.namespace == nil else { return sendSignal() }

        // It is either a pidfd, or the process's folder in `/proc`.
        let info = String(decoding: (try? Files.read("/proc/\(id)/fdinfo/\(descriptor)")) ?? [], as: UTF8.self)
        let folder = Files.target(ofLink: "/proc/\(id)/fd/\(descriptor)")
        let text: String? = info.cut(at: "\nPid:\t")?.1 ?? folder?.cut(at: "/proc/")?.1
        guard let target = text.flatMap({ pid_t($0.prefix { !$0.isNewline }) }) else { return sendSignal() }
        return try sendSignal(to: target)
    }

    func openFile(_ file: SystemCall.FileArgument, flags: Int32) throws -> SystemCall.Action {
        guard flags & O_DIRECTORY == 0 else {
            // With `O_TMPFILE`, the call creates a file without a name in that folder.
            if flags & O_ACCMODE != O_RDONLY, flags & 0o20_000_000 != 0 {
                try requirePermission(to: .modify, file)
            }
            return .proceed
        }

        let path = try path(at: self[file.path ?? 0])
        guard flags & (O_ACCMODE | O_CREAT | O_TRUNC) == O_RDONLY else {
            var file = file
            file.followsLink = flags & O_NOFOLLOW == 0
            return try change(file, flags & (O_CREAT | O_EXCL) == O_CREAT | O_EXCL ? .create : .open(flags: flags))
        }
        guard let content = simulatedContent(of: path) else { return .proceed }

        let closesOnExec = flags & O_CLOEXEC == 0 ? 0 : 1
        let descriptor = try inject(SYS_memfd_create, scratch([0]), closesOnExec)
        try inject(SYS_pwrite64, descriptor, scratch(Array(content.utf8)), content.utf8.count)
        return .result(descriptor)
    }

    private func simulatedContent(of path: String) -> String? {
        let agent = program.launch.agent
        switch path {
        case _ where Machine.generatedFiles.contains(path):
            return tracer.machines.generate(path, on: program.machine, at: agent)
        case "/proc/sys/kernel/hostname":
            return tracer.simulation.socketNetwork.machine(of: agent).name + "\n"
        case "/proc/uptime":
            return "\((clock.time - clock.boot).inSeconds) 0.00\n"
        case "/proc/loadavg":
            return "0.00 0.00 0.00 1/1 \(visibleID)\n"
        case "/proc/sys/kernel/random/uuid":
            return program.random.version4UUID() + "\n"
        case "/proc/sys/kernel/random/boot_id":
            var random = SeededRandom(
                seed: tracer.testbed.seed,
                name: "boot \(agent) \(clock.boot - tracer.machines.firstBoot)"
            )
            return random.version4UUID() + "\n"
        default:
            return nil
        }
    }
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
