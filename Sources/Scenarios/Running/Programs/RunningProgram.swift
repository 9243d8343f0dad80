// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Returns the process group that may read from our terminal; nil if we have no terminal.
func terminalForegroundGroup() -> pid_t? {
    let terminal = open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)
    guard terminal >= 0 else { return nil }
    defer { closeDescriptor(terminal) }
    return tcgetpgrp(terminal)
}

/// A program and its children.
///
/// They have their own process group, unless they share our terminal: its input and Ctrl-C reach only one group.
final class RunningProgram: ProgramHandle {
    private let loop: EventLoop
    private var onExit: ((Int32, String) -> Void)?
    private var child: ChildProcess?
    private let onLine: ((String) -> Void)?
    private let onErrorLine: ((String) -> Void)?
    private var pipes: [OutputPipe] = []
    private(set) var hasExited = false
    private var isInOurGroup = false
    private var inheritsStreams = false
    private let tag: ProcessTag
    /// Returns the IDs of all processes, or none without `/proc`. Tests replace it.
    var listProcesses: () -> [pid_t] = { ProcessTag.allIDs }

    var hasProcesses: Bool { !hasExited || hasMembers }
    var isFinished: Bool { !pipes.contains(where: \.isOpen) && !hasProcesses }

    var processID: String? { hasExited ? nil : child.map { String($0.id) } }

    init(
        on loop: EventLoop,
        tag: ProcessTag,
        onLine: ((String) -> Void)?,
        onErrorLine: ((String) -> Void)?,
        _ onExit: @escaping (Int32, String) -> Void
    ) {
        self.onLine = onLine
        self.onErrorLine = onErrorLine
        self.loop = loop
        self.tag = tag
        self.onExit = onExit
    }

    func start(_ command: [String], _ environment: [String], inheritsStreams: Bool) {
        self.inheritsStreams = inheritsStreams
        let variables = environment + [tag.variable]
        do throws(IOError) {
            if inheritsStreams {
                isInOurGroup = terminalForegroundGroup() != nil
                var outputs: [Int32] = []
                defer { outputs.forEach(closeDescriptor) }
                for stream in onLine == nil ? [] : [STDOUT_FILENO, STDERR_FILENO] {
                    let (reader, writer) = try ChildProcess.makePipe()
                    outputs.append(writer)
                    pipes.append(OutputPipe(reader, on: loop, copyingTo: stream, onLine: onLine))
                }
                child = try tag.marking { () throws(IOError) in
                    try ChildProcess(
                        inForeground: command,
                        environment: variables,
                        outputs: outputs,
                        hasOwnGroup: !isInOurGroup,
                        endsWithUs: true
                    )
                }
            } else {
                let errors = onErrorLine == nil ? nil : try ChildProcess.makePipe()
                defer { errors.map { closeDescriptor($0.writer) } }
                pipes = errors.map { [OutputPipe($0.reader, on: loop, onLine: onErrorLine)] } ?? []

                let child = try tag.marking { () throws(IOError) in
                    try ChildProcess(command, environment: variables, errors: errors?.writer)
                }
                self.child = child
                pipes.insert(OutputPipe(child.output, on: loop, onLine: onLine), at: 0)
            }

            poll(after: .milliseconds(1))
        } catch {
            loop.later { [self] in
                onLine?(error.message)
                finish(127, output: error.message)
            }
        }
    }

    private func poll(after delay: Duration) {
        guard !hasExited else { return }

        loop.schedule(after: delay) { [self] in
            collect()
            poll(after: min(delay * 2, .milliseconds(50)))
        }
    }

    func collect() {
        guard !hasExited, let status = child?.collectStatus() else { return }

        // Children may keep the output open for longer.
        finish(status, output: pipes.map { $0.finish() }.joined())
    }

    private func finish(_ status: Int32, output: String) {
        hasExited = true
        onExit.take()?(status, output)
    }

    private var hasMembers: Bool {
        guard let child, !isInOurGroup, killpg(child.id, 0) == 0 else { return isInOurGroup && !members.isEmpty }
        // Linux also finds a group that only has zombies. macOS doesn't, but has no list of processes.
        return !members.isEmpty || listProcesses().isEmpty
    }

    /// The running processes of the program. Only Linux lists them.
    private var members: [pid_t] {
        guard let child else { return [] }

        let group = isInOurGroup ? getpgrp() : child.id
        guard killpg(group, 0) == 0 else { return [] }

        // A zombie has no environment.
        return listProcesses().filter { id in
            getpgid(id) == group && (isInOurGroup ? tag.isInEnvironment(of: id) : Self.hasEnvironment(id))
        }
    }

    private static func hasEnvironment(_ id: pid_t) -> Bool {
        (try? Files.read("/proc/\(id)/environ"))?.isEmpty == false
    }

    func send(_ signal: Int32) {
        guard let child else { return }

        let running = hasExited ? [] : [child.id]
        for id in isInOurGroup ? Set(members + running).sorted() : [-child.id] {
            ChildProcess.send(signal, to: id)
        }
    }

    var hasChildren: Bool { hasExited && hasMembers }

    func setFrozen(_ isFrozen: Bool) {
        send(isFrozen ? SIGSTOP : SIGCONT)
    }

    func signalMainProcess(_ signal: Int32) {
        if let child, !hasExited {
            ChildProcess.send(signal, to: child.id)
        }
    }

    func kill() {
        send(SIGKILL)
        // The user's own command may leave a daemon behind on purpose, as Gradle does.
        if !inheritsStreams {
            tag.killProcesses()
        }
        pipes.forEach { $0.close() }
    }
}

/// Reads the output of a program.
private final class OutputPipe: ReadinessHandler {
    private(set) var isOpen = false
    private let descriptor: Int32
    private let loop: EventLoop
    /// The stream of ours that gets a copy, if any.
    private let stream: Int32?
    private var output: ProgramOutput

    init(_ descriptor: Int32, on loop: EventLoop, copyingTo stream: Int32? = nil, onLine: ((String) -> Void)?) {
        self.descriptor = descriptor
        self.loop = loop
        self.stream = stream
        output = ProgramOutput(onLine: onLine)
        isOpen = loop.watch(descriptor, self)
    }

    /// Reads what the program has written so far, and returns its tail, unless the user has seen that.
    func finish() -> String {
        read()
        let tail = output.finish()
        return stream == nil ? tail : ""
    }

    func ready(_ readiness: Readiness) {
        read()
    }

    private func read() {
        for _ in 0..<16 {
            guard isOpen, let bytes = ChildProcess.read(descriptor, maxBytes: 16 << 10) else { return }
            if bytes.isEmpty {
                return close()
            }

            output.append(bytes)
            if let stream {
                try? Files.write(stream, bytes, "the output")
            }
        }

        // A program that prints continuously must not starve the simulation.
        loop.later { [self] in read() }
    }

    func close() {
        guard isOpen else { return }

        isOpen = false
        loop.close(descriptor)
    }
}
