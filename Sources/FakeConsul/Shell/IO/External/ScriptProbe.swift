// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// A running command of `consul exec`. It reports its output in chunks, and only reads more after `resume`. This
/// backpressure keeps a command with endless output from filling the memory.
final class CommandTask: ExternalTask, ReadinessHandler {
    let run: TaskRun<RemoteCommandEvent>
    private let command: RemoteCommand
    private var child: ChildProcess?
    private let input: [UInt8]?
    private let variables: [String]
    /// The paths of the files with the script and the input, while they exist.
    private var temporaryFiles: [String] = []
    private var output: [UInt8] = []
    private var outputHasEnded = false
    /// True if the receiver is ready for the next chunk of output.
    private var isReceiverReady = true
    private var timer: EventID?

    /// The size of a chunk in bytes, as in Consul.
    static let chunkSize = 4 << 10

    init(_ command: RemoteCommand, input: [UInt8]? = nil, variables: [String], _ run: TaskRun<RemoteCommandEvent>) {
        self.variables = variables
        self.input = input
        self.command = command
        self.run = run
    }

    func start() {
        do throws(IOError) {
            child = try ChildProcess(try redirection() + arguments(), environment: variables)
        } catch {
            return finish(.failed(error.message))
        }

        // This also keeps the run alive until the child's exit status has been collected.
        if let child, !run.loop.watch(child.output, self) {
            endOutput()
            deliverOutput()
        }
    }

    /// Continues after the receiver has handled the last chunk.
    func resume() {
        isReceiverReady = true
        read()
    }

    func cancel() {
        run.end()
        child?.kill()
        removeFiles()
        // Without this, the output of a waiting command would not be read to its end.
        output = []
        resume()
    }

    private func arguments() throws(IOError) -> [String] {
        let shell = Environment["SHELL"] ?? "/bin/sh"
        switch command {
        case .program(let arguments):
            return arguments
        case .line(let line):
            return [shell, "-c", line]
        case .script(let content):
            return [shell, "-c", try temporaryFile("rexec", content, mode: 0o750)]
        }
    }

    /// Returns the arguments that give a program its input. That is a file, because a pipe would block when it is full.
    private func redirection() throws(IOError) -> [String] {
        guard let input else { return [] }
        return ["/bin/sh", "-c", #"exec "$@" < "$0""#, try temporaryFile("consul-watch-", input, mode: 0o600)]
    }

    private func temporaryFile(_ prefix: String, _ content: [UInt8], mode: mode_t) throws(IOError) -> String {
        let path = "\(Environment["TMPDIR"] ?? "/tmp")/\(prefix)\(UInt64.random(in: 0...UInt64.max))"
        let descriptor = try Files.open(path, O_WRONLY | O_CREAT | O_EXCL, mode: mode)
        temporaryFiles.append(path)
        ExitCleanup.add(.path(path))
        defer { closeDescriptor(descriptor) }
        try Files.write(descriptor, content, path)
        return path
    }

    private func removeFiles() {
        for path in temporaryFiles.takeAll() {
            try? Files.remove(path)
            ExitCleanup.forget(.path(path))
        }
    }

    func ready(_ readiness: Readiness) {
        read()
    }

    private func read() {
        guard let child else { return }

        while !outputHasEnded,
            output.count < Self.chunkSize,
            let bytes = child.read(maxBytes: Self.chunkSize - output.count)
        {
            if bytes.isEmpty {
                endOutput()
            } else {
                stopTimer()
            }

            if !run.hasEnded {
                output += bytes
            }
        }

        deliverOutput()
    }

    private func endOutput() {
        guard let child, !outputHasEnded else { return }
        outputHasEnded = true
        run.loop.close(child.output)
    }

    private func deliverOutput(isOverdue: Bool = false) {
        guard isReceiverReady else { return }
        guard output.isEmpty else {
            if !isOverdue && !outputHasEnded && output.count < Self.chunkSize {
                if timer == nil {
                    let delay = run.loop.timeouts.commandOutput
                    timer = run.loop.schedule(after: delay) { [self] in deliverOutput(isOverdue: true) }
                }
                return
            }

            stopTimer()
            isReceiverReady = false
            run.report(.output(output))
            output = []
            return
        }
        guard outputHasEnded, let child else { return }

        self.child = nil
        child.collect(on: run.loop) { [self] in finish(.exit($0)) }
    }

    private func stopTimer() {
        if let timer = timer.take() {
            run.loop.cancel(timer)
        }
    }

    private func finish(_ event: RemoteCommandEvent) {
        removeFiles()
        run.finish(event)
    }
}

/// Runs the command of a script check (Consul's `CheckMonitor`).
final class ScriptProbe: ExternalTask, ReadinessHandler {
    let run: TaskRun<ProbeResult>
    private let arguments: [String]
    private let variables: [String]
    private(set) var captured: OutputBuffer
    private var child: ChildProcess?
    private var outputHasEnded = false

    init(_ arguments: [String], _ outputMaxSize: Int, variables: [String], _ run: TaskRun<ProbeResult>) {
        self.variables = variables
        self.arguments = arguments
        self.run = run
        captured = OutputBuffer(capacity: outputMaxSize)
    }

    func start() {
        do throws(IOError) {
            let child = try ChildProcess(arguments, environment: variables)
            self.child = child
            run.startTimeout { [self] in timedOut() }

            // This also keeps the probe alive until the child's exit status has been collected, even if it is
            // cancelled.
            if !run.loop.watch(child.output, self) {
                endOutput()
            }
        } catch {
            run.finish(ProbeResult(status: .critical, output: error.message, interruption: .scriptNotStarted))
        }
    }

    func cancel() {
        run.end()
        child?.kill()
    }

    func ready(_ readiness: Readiness) {
        guard let child, !outputHasEnded else { return }

        while let bytes = child.read(maxBytes: 16 << 10) {
            if bytes.isEmpty {
                return endOutput()
            }
            captured.append(bytes)
        }
    }

    private func endOutput() {
        guard let child, !outputHasEnded else { return }

        outputHasEnded = true
        run.loop.close(child.output)
        child.collect(on: run.loop) { [self] status in
            self.child = nil
            run.finish(ProbeResult(ofScriptWithStatus: status, captured))
        }
    }

    private func timedOut() {
        child?.kill()
        run.finish(ProbeResult(ofScriptAfter: run.timeout, captured))
    }
}

extension ProbeResult {
    /// The exit status 0 is passing, 1 is a warning, and anything else is critical.
    init(ofScriptWithStatus status: Int32, _ output: OutputBuffer) {
        switch status {
        case 0: self.init(status: .passing, output: output.summary)
        case 1: self.init(status: .warning, output: output.summary)
        default: self.init(status: .critical, output: output.summary)
        }
    }

    /// The result of a script that was killed at its timeout.
    init(ofScriptAfter timeout: Duration, _ output: OutputBuffer) {
        let message = "Timed out (\(GoDuration.format(timeout))) running check"
        let text = output.summary.isEmpty ? message : "\(message)\n\n\(output.summary)"
        self.init(status: .critical, output: text, interruption: .scriptTimedOut)
    }
}

/// Keeps the last `capacity` bytes of what is written to it, and counts all bytes (armon/circbuf).
struct OutputBuffer {
    let capacity: Int
    /// The number of bytes written, including dropped ones.
    private(set) var total = 0
    private var kept: [UInt8] = []

    /// - Parameter capacity: zero or less selects Consul's default.
    init(capacity: Int) {
        self.capacity = capacity > 0 ? min(capacity, 16 << 20) : ProbeRequest.defaultOutputSize
    }

    mutating func append(_ bytes: some Collection<UInt8>) {
        total += bytes.count
        kept.append(contentsOf: bytes)
        // Trim only at twice the capacity, so that on average each new byte moves only one old byte.
        if kept.count > capacity * 2 {
            kept.removeFirst(kept.count - capacity)
        }
    }

    var text: String { String(decoding: kept.suffix(capacity), as: UTF8.self) }

    /// The text, after Consul's note if some bytes were dropped.
    var summary: String { total <= capacity ? text : "Captured \(capacity) of \(total) bytes\n...\n\(text)" }
}
