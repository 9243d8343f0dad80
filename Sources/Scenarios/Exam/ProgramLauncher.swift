// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Starts and stops programs that find a simulation through environment variables.
final class ProgramLauncher {
    private let loop: EventLoop
    private let environment: () -> [String]
    private var programs: [RunningProgram] = []

    /// How long programs get to exit after SIGTERM.
    private static let gracePeriod = Duration.seconds(10)

    init(on loop: EventLoop, environment: @escaping () -> [String]) {
        self.loop = loop
        self.environment = environment
    }

    /// Runs a shell command, and calls `done` with an error message if it fails.
    func runShell(_ command: String, _ done: @escaping (String?) -> Void) {
        start(["/bin/sh", "-c", command]) { status, _ in
            done(status == 0 ? nil : "the command exited with status \(status)")
        }
    }

    /// - Parameters:
    ///   - variables: additional environment variables, as `NAME=value`.
    ///   - limit: the time after which the program is killed; nil for none.
    ///   - onExit: called with the exit status (-1 after a signal) and the tail of the output. Child processes may
    ///     still be running.
    func start(
        _ command: [String],
        with variables: [String] = [],
        limit: Duration? = nil,
        onExit: @escaping (_ status: Int32, _ output: String) -> Void
    ) {
        let program = RunningProgram(on: loop, onExit)
        programs.removeAll(where: \.isFinished)
        programs.append(program)
        program.start(command, variables + environment())

        if let limit {
            loop.schedule(after: limit) {
                if !program.hasExited {
                    program.kill()
                }
            }
        }
    }

    /// The process IDs of the programs that are running.
    var processIDs: [String] { programs.compactMap(\.processID) }

    /// Terminates all programs and their children, and kills those that don't exit in time. Then calls `done`.
    func terminateAll(_ done: @escaping () -> Void) {
        for program in programs {
            program.terminate()
        }
        waitForExit(until: loop.clock.now + Self.gracePeriod, done)
    }

    private func waitForExit(until deadline: Instant, _ done: @escaping () -> Void) {
        if programs.contains(where: { !$0.hasExited }), loop.clock.now < deadline {
            loop.schedule(after: .milliseconds(50)) { [self] in waitForExit(until: deadline, done) }
            return
        }

        for program in programs.takeAll() {
            program.kill()
        }

        done()
    }

    /// Wraps a closure so that any thread can call it. The closure runs on the simulation's thread.
    func callback(_ onExit: @escaping (Int32, String) -> Void) -> @Sendable (Int32, String) -> Void {
        nonisolated(unsafe) let onExit = onExit
        return { [loop] status, output in loop.perform { onExit(status, output) } }
    }

    // MARK: Ports

    /// The last port that was handed out. The system's ephemeral ports are above this range.
    private static let lastPort = Locked(Int.random(in: 20_000..<30_000))

    /// Returns the first of `count` consecutive free ports. Each call returns a different range.
    static func freePorts(_ count: Int) -> Int {
        lastPort { last in
            var first = last + 1
            for port in last + 1..<32_000 where port - first < count {
                if !isFree(port) {
                    first = port + 1
                }
            }

            last = first + count < 32_000 ? first + count : 20_000
            return first
        }
    }

    private static func isFree(_ port: Int) -> Bool {
        guard let address = SocketAddress(ip: "127.0.0.1", port: UInt16(port)),
            let descriptor = try? Sockets.open(address.family, .stream)
        else {
            return false
        }
        defer { closeDescriptor(descriptor) }
        return (try? Sockets.bind(descriptor, to: address)) != nil
    }
}

/// A program that runs in its own process group.
private final class RunningProgram: ReadinessHandler {
    private let loop: EventLoop
    private var onExit: ((Int32, String) -> Void)?
    private var child: ChildProcess?
    private var isOutputOpen = false
    private var output: [UInt8] = []
    private(set) var hasExited = false
    /// True once the program has exited and none of its children holds its output open.
    var isFinished: Bool { hasExited && !isOutputOpen }

    var processID: String? { hasExited ? nil : child.map { String($0.id) } }

    private static let maxOutputSize = 64 << 10

    init(on loop: EventLoop, _ onExit: @escaping (Int32, String) -> Void) {
        self.loop = loop
        self.onExit = onExit
    }

    func start(_ command: [String], _ environment: [String]) {
        do throws(IOError) {
            let child = try ChildProcess(command, environment: environment)
            self.child = child
            isOutputOpen = loop.watch(child.output, self)

            // Children may keep the output open for longer.
            child.collect(on: loop) { [self] status in
                read()
                finish(status)
            }
        } catch {
            output = Array(error.message.utf8)
            loop.later { [self] in finish(127) }
        }
    }

    private func finish(_ status: Int32) {
        hasExited = true
        onExit.take()?(status, String(decoding: output, as: UTF8.self))
    }

    func ready(_ readiness: Readiness) {
        read()
    }

    private func read() {
        for _ in 0..<16 {
            guard isOutputOpen, let bytes = child?.read(maxBytes: 16 << 10) else { return }
            if bytes.isEmpty {
                return closeOutput()
            }
            output = (output + bytes).suffix(Self.maxOutputSize)
        }

        // A program that prints continuously must not starve the simulation.
        loop.later { [self] in read() }
    }

    private func closeOutput() {
        guard isOutputOpen, let child else { return }
        isOutputOpen = false
        loop.close(child.output)
    }

    func terminate() {
        child.map { ChildProcess.send(SIGTERM, to: -$0.id) }
    }

    func kill() {
        child?.kill()
        closeOutput()
    }
}
