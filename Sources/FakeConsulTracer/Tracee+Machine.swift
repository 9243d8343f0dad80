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

    func openFile(_ file: SystemCall.FileArgument, flags: Int32) throws -> SystemCall.Action {
        guard flags & O_DIRECTORY == 0 else { return .proceed }

        let path = try path(at: self[file.path ?? 0])
        guard flags & (O_ACCMODE | O_CREAT | O_TRUNC) == O_RDONLY else {
            return try change(file, needsSpace: flags & O_CREAT == 0 ? .never : .ifNew)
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
