// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// A command with all its descendants, including those that detach.
final class TracedProgram: ProgramHandle {
    unowned let tracer: Tracer
    let launch: ProgramLaunch
    let machine: Machine
    /// The boot of its machine in which it has started; nil until then.
    private(set) var kernel: Kernel?
    /// Its `TMPDIR`.
    private let folder: String?
    var random: SeededRandom
    let launchedAt: Instant

    private(set) var hasStarted = false
    private(set) var isFrozen = false
    private(set) var isKilled = false
    private var mainID: pid_t?
    /// The oldest is first.
    private var processIDs: [pid_t] = []
    private var startTimes: [pid_t: Instant] = [:]
    private var status: Int32?
    /// True once another process has replaced the first one as the main process.
    private var hasDetached = false
    private var hasReportedExit = false
    /// The events that have arrived while it is frozen.
    private var heldEvents: [() -> Void] = []
    fileprivate var output: ProgramOutput
    /// Empty unless standard error has a pipe of its own.
    fileprivate var errors: ProgramOutput
    private weak var outputPipe: OutputChannel?
    private weak var errorPipe: OutputChannel?
    /// The pipe of its latest write.
    private weak var latestPipe: OutputChannel?

    init(_ launch: ProgramLaunch, random: SeededRandom, tracer: Tracer) {
        self.launch = launch
        self.random = random
        self.tracer = tracer
        machine = tracer.machines.machine(for: launch)
        folder = launch["TMPDIR"]
        launchedAt = tracer.testbed.now
        output = ProgramOutput(onLine: launch.onLine)
        errors = ProgramOutput(onLine: launch.onErrorLine)
    }

    var owner: VirtualSocket.Owner { .init(agent: launch.agent, sender: launch.sender, isOwn: launch.role != .program) }
    /// The end of its start, until which it can't listen.
    var listensAt: Instant { launchedAt + launch.startsIn }
    var isFinished: Bool { hasReportedExit && processIDs.isEmpty }

    /// Returns the first process and its wait status; nil if it can't start.
    func spawn(on kernel: Kernel, in inherited: [String]) -> (id: pid_t, status: Int32)? {
        hasStarted = true
        self.kernel = kernel
        let environment = addingJavaOptions(to: launch.environment(inheriting: inherited))
        let arguments = launch.command.map { strdup($0) }
        let variables = environment.map { strdup($0) }
        defer {
            for text in arguments + variables {
                free(text)
            }
        }

        do {
            let path = try ChildProcess.find(launch.command.first, environment)
            var writers: [Int32] = []
            defer { writers.forEach(closeDescriptor) }
            outputPipe = try openPipe(addingWriterTo: &writers)
            if launch.onErrorLine != nil {
                errorPipe = try openPipe(addingWriterTo: &writers)
                errorPipe?.isForErrors = true
            }

            var status: Int32 = 0
            let filter = launch.isMonitor ? SeccompFilter.codeForMonitors : SeccompFilter.code
            let landlock = tracer.machines.readOnlyDisk?.landlock
            let id = ChildProcess.spawnLock { _ in
                tracer_spawn(
                    kernel.namespace?.handle,
                    landlock?.descriptor ?? -1,
                    Tracer.workingFolder,
                    path,
                    arguments + [nil],
                    variables + [nil],
                    writers[0],
                    writers[writers.count - 1],
                    filter,
                    UInt16(filter.count),
                    &status
                )
            }
            guard id > 0 else {
                let error = SystemError(-id)
                tracer.settings.onSystemError(error)
                throw IOError("cannot trace \(path): \(error.message)")
            }

            mainID = id
            return (id, status)
        } catch {
            output.append(Array("\(error)".utf8))
            status = 127
            return nil
        }
    }

    private func openPipe(addingWriterTo writers: inout [Int32]) throws -> OutputChannel {
        let (reader, writer) = try ChildProcess.makePipe()
        writers.append(writer)

        var file = stat()
        fstat(reader, &file)
        let channel = OutputChannel(of: self)
        channel.inode = file.st_ino
        tracer.channels.add(channel, descriptor: reader)
        return channel
    }

    /// Reads one output pipe before the program writes to the other, so that all lines keep their order.
    func willWrite(to file: stat) {
        guard let errorPipe, let pipe = [outputPipe, errorPipe].first(where: { $0?.inode == file.st_ino }),
            pipe !== latestPipe
        else { return }

        latestPipe?.handle(POLLIN)
        latestPipe = pipe
    }

    /// The JVM ignores `TMPDIR`, so seeded names would collide in `/tmp`. Its counters wake it 20 times a second.
    private func addingJavaOptions(to environment: [String]) -> [String] {
        guard let folder else { return environment }

        let name = "JAVA_TOOL_OPTIONS="
        let own = environment.filter { $0.hasPrefix(name) }.map { " " + $0.dropFirst(name.count) }.joined()
        let options = "\(name)-Djava.io.tmpdir=\"\(folder)\" -XX:-UsePerfData\(own)"
        return ProgramLaunch.merge([options], over: environment)
    }

    fileprivate func add(_ id: pid_t) {
        processIDs.append(id)
        startTimes[id] = tracer.testbed.now
        if isKilled {
            ChildProcess.send(SIGKILL, to: id)
        }
    }

    fileprivate func remove(_ id: pid_t, status: Int32) {
        processIDs.removeAll { $0 == id }
        startTimes[id] = nil
        if id == mainID {
            mainID = nil
            self.status = status
        }
    }

    var hasProcesses: Bool { !processIDs.isEmpty }
    var hasChildren: Bool { mainID == nil && !processIDs.isEmpty }

    /// Returns true if a process has just started, and has left our session.
    private func isNewDaemon(_ id: pid_t) -> Bool {
        guard let start = startTimes[id], tracer.testbed.now - start < .seconds(1) else { return false }
        return getsid(id) != getsid(0)
    }

    /// Reports the exit of the main process, once. Its output must have been read.
    func reportExit() {
        guard let status, !hasReportedExit else { return }

        let daemon = hasDetached ? nil : processIDs.first(where: isNewDaemon)
        if !isKilled, let next = daemon ?? processIDs.first, launch.outlivesMainProcess?(status, daemon != nil) == true
        {
            mainID = next
            hasDetached = true
            self.status = nil
            return
        }

        hasReportedExit = true
        launch.onExit(status, output.finish() + errors.finish())
    }

    /// Does something that may wake a thread: now, or at the end of the freeze.
    func whenRunning(_ work: @escaping () -> Void) {
        if isFrozen {
            heldEvents.append(work)
        } else {
            tracer.mayBeBusy = true
            work()
        }
    }

    /// A program that sleeps stays frozen for as long as nothing wakes it.
    func setFrozen(_ isFrozen: Bool) {
        self.isFrozen = isFrozen
        tracer.mayBeBusy = true
        heldEvents.takeAll().forEach(whenRunning)
    }

    func signalMainProcess(_ signal: Int32) {
        guard hasStarted, mainID != nil else { return signal == SIGTERM || signal == SIGKILL ? kill() : () }

        let send = { [self] in
            tracer.recordSignal()
            mainID.map { ChildProcess.send(signal, to: $0) }
        }
        signal == SIGKILL ? send() : whenRunning(send)
    }

    func kill() {
        isKilled = true
        status = hasStarted ? status : 128 + SIGKILL
        hasStarted = true
        for id in processIDs {
            ChildProcess.send(SIGKILL, to: id)
        }
        tracer.recordSignal()
        setFrozen(false)
    }

    func killUnlessExited() {
        if status == nil {
            kill()
        }
    }
}

/// The state that the threads of a process share.
final class TracedProcess {
    let id: pid_t
    let program: TracedProgram
    let kernel: Kernel
    var vdso = 0
    /// The address of the memory for the arguments of injected calls.
    var scratch = 0
    /// The timer of `alarm` and `setitimer`.
    let alarm: ProgramTimer
    var posixTimers: [Int32: ProgramTimer] = [:]

    private var cpuClock: clockid_t?

    static let scratchSize = 64 << 10

    /// Nil if the process is gone.
    var cpuTime: Duration? { cpuClock.map(IdleDetector.time).flatMap { $0 > .zero ? $0 : nil } }

    init(_ id: pid_t, of program: TracedProgram, on kernel: Kernel) {
        self.id = id
        self.program = program
        self.kernel = kernel
        alarm = ProgramTimer(of: program, on: kernel.clock, CLOCK_MONOTONIC) { _ in
            kill(id, SIGALRM)
            program.tracer.recordSignal()
        }
        program.add(id)

        var clock = clockid_t()
        cpuClock = clock_getcpuclockid(id, &clock) == 0 ? clock : nil
    }

    convenience init(_ id: pid_t, forkedFrom parent: TracedProcess) {
        self.init(id, of: parent.program, on: parent.kernel)
        vdso = parent.vdso
        scratch = parent.scratch
    }

    func removePOSIXTimers() {
        for timer in posixTimers.values {
            timer.disarm()
        }
        posixTimers = [:]
    }

    func exited(with status: Int32) {
        alarm.disarm()
        removePOSIXTimers()
        program.remove(id, status: status)
    }
}

/// The pipe for a program's standard output, its standard error, or both.
private final class OutputChannel: Channel {
    var isForErrors = false

    override func received(_ bytes: [UInt8]) {
        isForErrors ? program.errors.append(bytes) : program.output.append(bytes)
    }
}
#endif
