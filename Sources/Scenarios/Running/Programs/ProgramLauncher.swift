// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Starts and stops programs that find a simulation through environment variables. `run`, scenarios and the
/// exam all use it.
package final class ProgramLauncher {
    private let loop: EventLoop
    private let environment: () -> [String]
    private let inheritsStreams: Bool
    private var programs: [RunningProgram] = []
    /// It marks the processes of all programs, including the daemons that a finished one has left.
    private let tag = ProcessTag()
    private var startCount: UInt = 0

    /// How long programs get to exit after SIGTERM.
    static let gracePeriod = Duration.seconds(10)

    /// The signals that end a run early. Its exit status is then 128 plus the signal's number.
    package static let interrupts = [SIGINT, SIGTERM, SIGHUP, SIGQUIT]

    /// - Parameter inheritsStreams: true to give programs our input, output and terminal, and not capture their output.
    package init(on loop: EventLoop, inheritsStreams: Bool = false, environment: @escaping () -> [String]) {
        self.inheritsStreams = inheritsStreams
        self.loop = loop
        self.environment = environment
    }

    /// - Parameters:
    ///   - variables: additional environment variables, as `NAME=value`.
    ///   - limit: the time after which the program is killed; nil for none.
    ///   - onLine: gets each line of output. With inherited streams, the output then reaches them through pipes.
    ///   - onErrorLine: see `ProgramLaunch.onErrorLine`. It doesn't apply to inherited streams.
    ///   - onExit: called with the exit status as a shell reports it, and the tail of the captured output or the reason
    ///     why the program could not start. Child processes may still be running.
    @discardableResult
    package func start(
        _ command: [String],
        with variables: [String] = [],
        limit: Duration? = nil,
        onLine: ((String) -> Void)? = nil,
        onErrorLine: ((String) -> Void)? = nil,
        onExit: @escaping (_ status: Int32, _ output: String) -> Void
    ) -> any ProgramHandle {
        ExitCleanup.add(.marked(tag.number))
        startCount += 1
        let ownTag = ProcessTag(startCount, of: tag)
        let program = RunningProgram(on: loop, tag: ownTag, onLine: onLine, onErrorLine: onErrorLine, onExit)
        programs.removeAll(where: \.isFinished)
        programs.append(program)
        program.start(command, ProgramLaunch.merge(variables, over: environment()), inheritsStreams: inheritsStreams)

        if let limit {
            loop.schedule(after: limit) {
                if !program.hasExited {
                    program.kill()
                }
            }
        }
        return program
    }

    /// The process IDs of the programs that are running.
    var processIDs: [String] { programs.compactMap(\.processID) }

    /// Notices exits at once, and not at the next poll. Call it on SIGCHLD.
    package func collectExits() {
        for program in programs {
            program.collect()
        }
    }

    /// Returns true if a signal probably comes from the keyboard, so that the programs have received it, too.
    package func isFromTerminal(_ signal: Int32) -> Bool {
        inheritsStreams && [SIGINT, SIGQUIT].contains(signal) && terminalForegroundGroup() == getpgrp()
    }

    /// Sends a signal to the programs, but not to their children.
    package func forward(_ signal: Int32) {
        for id in processIDs.compactMap({ pid_t($0) }) {
            ChildProcess.send(signal, to: id)
        }
    }

    /// Terminates all programs and their children, and kills those that don't exit in time. Then calls `done`.
    package func terminateAll(_ done: @escaping () -> Void) {
        stopAll(with: SIGTERM, done)
    }

    /// Like `terminateAll`, with any signal.
    package func stopAll(with signal: Int32, _ done: @escaping () -> Void) {
        for program in programs {
            program.send(signal)
        }
        waitForExit(until: loop.clock.now + Self.gracePeriod, done)
    }

    private func waitForExit(until deadline: Instant, _ done: @escaping () -> Void) {
        if programs.contains(where: \.hasProcesses), loop.clock.now < deadline {
            loop.schedule(after: .milliseconds(10)) { [self] in waitForExit(until: deadline, done) }
            return
        }

        for program in programs.takeAll() {
            program.kill()
        }
        if !inheritsStreams, startCount > 0 {
            tag.killProcesses()
        }
        ExitCleanup.forget(.marked(tag.number))

        done()
    }

    // MARK: Ports

    /// The last port that was handed out. The system's ephemeral ports are above this range.
    private static let lastPort = Locked(Int.random(in: 20_000..<30_000))

    /// Returns the first of `count` consecutive free ports. Each call returns a different range.
    package static func freePorts(_ count: Int) -> Int {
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
        defer { closeBoundSocket(descriptor) }
        return (try? Sockets.bind(descriptor, to: address)) != nil
    }
}
