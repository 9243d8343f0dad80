// SPDX-License-Identifier: MIT

#if os(Linux) && arch(x86_64)
import CFakeConsulTracer
import FakeConsul
import FakeConsulLibC
import Scenarios

/// Alternates between the programs of one run and its simulation. The clock moves only while all threads sleep.
///
/// It is confined to its thread, as ptrace requires.
final class Tracer: ProgramHost {
    /// The reason why `waitpid` has reported a thread.
    enum Event {
        case exit(status: Int32)
        /// The filter has stopped a system call.
        case call
        /// The kernel is about to perform a call, or has performed it.
        case callBoundary
        case signal(Int32)
        case newThread(isVfork: Bool)
        case vforkDone, exec, groupStop, other
    }

    struct ThreadGone: Error {}

    let settings: TracedRun
    let simulation: EmbeddedTestbed
    let channels = ChannelTable()
    /// The real time at which the run has started, in seconds since 1970.
    let realStart = time(nil)
    /// The timers that are armed.
    var timers: [ProgramTimer] = []
    /// True if a thread may have been woken since all were last asleep.
    var mayBeBusy = false
    private(set) lazy var network = ProgramNetwork(self)
    private(set) lazy var machines = MachineSet(for: self)
    var refusedChanges = RefusedChanges()

    private var idleDetector: IdleDetector
    private var programs: [TracedProgram] = []
    private var programCounts: [String: Int] = [:]
    private var threads: [Tracee] = []
    private var threadsByID: [pid_t: Tracee] = [:]
    private var events: [(id: pid_t, event: Event)] = []
    /// The events of new threads that their parents have not reported yet.
    private var earlyEvents: [pid_t: Event] = [:]
    /// The processes that have exited, and that their parents may never reap.
    private var zombies: [pid_t] = []
    private var hasNewZombie = false
    private var result = RunRemarks()
    /// The end of the first start of each replica with `starts_in`; `.latest` once it has tried to listen.
    private var slowStarts: [String: Instant] = [:]
    private var ownEncounters: [LimitationEncounter] = []
    private let logFile: Int32?
    private var isStopped = false
    /// The CPU time since the programs have last slept, and the real time and the CPU clocks at its last update.
    private var busy: (time: Duration, checkedAt: Duration, clocks: Duration?)?
    /// The program that was last found running in that time.
    private var busyProgram: TracedProgram?
    private lazy var inherited = simulation.environmentForPrograms

    /// The folder in which programs start.
    static var workingFolder: String { Files.realPath(of: ".") ?? "/" }
    private static let maxThreads = 4_000
    private static let maxRemarks = 5
    /// The CPU time within one instant from which a run takes it into account.
    private static let longComputation = Duration.seconds(1)
    private static let slowStart = Duration.seconds(3)
    /// `__WALL` and `__WNOTHREAD`: all threads that this one traces, but not those of other runs.
    private static let ownThreads: Int32 = 0x6000_0000

    init(_ settings: TracedRun, on testbed: EmbeddedTestbed) throws(SystemError) {
        self.settings = settings
        simulation = testbed
        idleDetector = try IdleDetector(processor: settings.processor)
        logFile = settings.logPath.map { FakeConsulLibC.open($0, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o600) }
        guard logFile != -1 else { throw .last }

        // Each thread needs two descriptors.
        var limit = rlimit()
        getrlimit(Int32(RLIMIT_NOFILE.rawValue), &limit)
        limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, 65_536))
        setrlimit(Int32(RLIMIT_NOFILE.rawValue), &limit)
    }

    deinit {
        logFile.map(closeDescriptor)
    }

    var testbed: Testbed { simulation }
    var disks: any MachineDisks { machines }
    var hasGaps: Bool { !(result.gaps + network.gaps + testbed.healthCheckGaps + testbed.watchGaps).isEmpty }

    var encounters: [LimitationEncounter] {
        let withoutPort = slowStarts.filter { $0.value < testbed.now }.keys.sorted().map {
            LimitationEncounter(
                .startWithoutPort,
                "\($0) never listened, so starts_in had no effect: let its command sleep first"
            )
        }
        let refusals = refusedChange.map { [$0] } ?? []
        return refusals + ownEncounters + network.encounters + withoutPort
    }

    private var refusedChange: LimitationEncounter? {
        refusedChanges.encounter(hasNamespaces: machines.lackOfNamespaces == nil)
    }

    func log(_ event: @autoclosure () -> String) {
        guard let logFile else { return }

        let line = "job \(settings.processor) at \(GoDuration.format(testbed.now - .simulationStart)): \(event())\n"
        write(logFile, line, line.utf8.count)
    }

    static func prepareProcess() {
        // The first process of a container may not reap orphans.
        let setChildSubreaper = 36
        systemCall(SYS_prctl, setChildSubreaper, 1)
        // Otherwise, most stops of a traced thread would wake the main thread.
        _ = IdleDetector.blockChildSignal()
    }

    /// Prepares the machines, and the files with which programs trust the agents.
    func open() throws {
        try machines.open()
        if let reason = machines.lackOfNamespaces {
            let text = "the machines share your processes, so a seed may not repeat: namespaces don't work here"
            record(.sharedProcesses, "\(text) (\(reason))")
        }
        inherited = ProgramLaunch.merge(try settings.installFiles(machines), over: inherited)
    }

    // MARK: Programs

    func environment(at agent: Int) -> [String] {
        ProgramLaunch.merge(["HOSTNAME=" + simulation.socketNetwork.machine(of: agent).name], over: inherited)
    }

    @discardableResult
    func start(_ launch: ProgramLaunch) -> any ProgramHandle {
        let name = "\(launch.role) \(launch.agent)"
        programCounts[name, default: 0] += 1
        let random = SeededRandom(seed: testbed.seed, name: "\(name) \(programCounts[name, default: 0])")

        var launch = launch
        launch.variables += ["HOSTNAME=" + simulation.socketNetwork.machine(of: launch.agent).name]
        let program = TracedProgram(launch, random: random, tracer: self)
        programs.append(program)
        if launch.startsIn > .zero, let replica = launch["REPLICA"], slowStarts[replica] == nil {
            slowStarts[replica] = program.listensAt
        }
        if let limit = launch.limit {
            testbed.after(limit) { [weak program] in program?.killUnlessExited() }
        }

        mayBeBusy = true
        return program
    }

    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        simulation.fetch(request, at: agent, completion: completion)
    }

    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String {
        try simulation.serve(at: host, handler)
    }

    func redirect(_ address: VirtualAddress, to redirection: Redirection) {
        network.redirections[address] = redirection
    }

    func terminateAll(_ done: @escaping () -> Void) {
        for program in programs {
            program.kill()
        }
        done()
    }

    func stop() {
        isStopped = true
    }

    /// - Parameter rules: those whose violations it can cause.
    func recordGap(_ gap: String, voiding rules: [ClientRule] = ClientRule.all) {
        result.voidedRules.formUnion(rules)
        result.gaps = Array((result.gaps + [gap]).unique.prefix(Self.maxRemarks))
    }

    func recordNote(_ note: String) {
        result.notes = Array((result.notes + [note]).unique.prefix(Self.maxRemarks))
    }

    /// Records that a program has met a limitation now.
    func record(_ limitation: Limitation, _ detail: String, lostTime: Duration? = nil) {
        var encounter = LimitationEncounter(limitation, detail, at: testbed.now)
        encounter.lostTime = lostTime
        ownEncounters.record(encounter)
    }

    func recordListening(of program: TracedProgram) {
        if program.launch.role == .program, let replica = program.launch["REPLICA"] {
            slowStarts[replica] = .latest
        }
    }

    func recordMissingServer(_ gap: String) {
        recordGap(gap, voiding: ClientRule.needingOtherServers)
        record(.outsideServer, gap)
    }

    /// Records a long computation, now that the clock is about to move.
    private func recordComputation(of time: Duration) {
        guard let program = busyProgram.take(), program.launch.role == .program, time >= Self.longComputation else {
            return
        }

        let launch = program.launch
        let name = launch["REPLICA"] ?? "a program"
        let text = "\(name) computed for \(time.roughText) of CPU time within one virtual instant"
        guard testbed.now >= program.listensAt else {
            if time - launch.startsIn >= Self.longComputation {
                record(.computing, text + ", which is more than its starts_in", lostTime: time - launch.startsIn)
            }
            return
        }

        if testbed.state.hasPassingService(at: launch.agent) {
            record(.computingInService, text + ", while its service was passing: check that with -real-time")
        }
        record(.computing, text + ": if that was its start, set its starts_in", lostTime: time)
    }

    /// Ends a run that can't continue.
    func abort(_ reason: String) {
        if !isStopped {
            result.abortReason = reason
            recordGap(reason)
        }
        stop()
    }

    /// A signal can wake any thread.
    func recordSignal() {
        mayBeBusy = true
        for thread in threads {
            thread.isParked = false
        }
    }

    /// - Parameter futex: nil for an operation that may also move waiters to another one.
    func recordWakeUp(at futex: Int?) {
        for thread in threads where futex == nil || thread.futex == futex {
            thread.isParked = false
            thread.futex = futex
        }
    }

    // MARK: Machines

    /// Returns the real ID of a thread that a process has named.
    func realID(ofThread visibleID: pid_t, in process: TracedProcess) -> pid_t? {
        threads.first { $0.process === process && $0.visibleID == visibleID }?.id
    }

    /// Returns true if a real ID is that of a machine's thread or zombie, or as a negative number, that of its group.
    func hasTarget(_ id: pid_t, on kernel: Kernel) -> Bool {
        guard id < 0 else { return threadsByID[id]?.kernel === kernel || zombies.contains(id) }
        return id != -1 && threads.contains { $0.kernel === kernel && getpgid($0.id) == 0 &- id }
    }

    func hasProcesses(on machine: Machine) -> Bool {
        programs.contains { $0.machine === machine && $0.hasProcesses }
    }

    func hasReplicas(on machine: Machine) -> Bool {
        programs.contains { $0.machine === machine && $0.hasProcesses && $0.launch.role == .program }
    }

    /// Waits until its first process has exited. The main loop handles the exits of the programs afterwards.
    func killProcesses(of kernel: Kernel) {
        for program in programs where program.kernel === kernel {
            program.kill()
        }
        guard let namespace = kernel.namespace else { return }

        namespace.kill()
        while earlyEvents[namespace.process] == nil, !events.contains(where: { $0.id == namespace.process }),
            fetchEvent(0)
        {}
        events.removeAll { $0.id == namespace.process }
    }

    /// Moves the deadlines that are dates, after a wall clock has jumped ahead by this time.
    func moveWallDeadlines(of clock: SharedClock, by jump: Duration) {
        for thread in threads where thread.clock === clock {
            thread.followWallClock(by: jump)
        }
        for timer in timers where timer.clock === clock {
            timer.followWallClock(by: jump)
        }
    }

    // MARK: The main loop

    func run() -> RunRemarks {
        while !isStopped {
            if mayBeBusy {
                settle()
            } else {
                advance()
            }
        }

        for gap in network.gaps {
            recordGap(gap, voiding: ClientRule.needingOtherServers)
        }
        for gap in testbed.healthCheckGaps + testbed.watchGaps {
            recordGap(gap, voiding: ClientRule.needingHealthChecks)
        }
        result.refusedChange = refusedChange?.text
        result.closedPorts = network.notes
        result.closedPorts.forEach(recordNote)
        killAll()
        return result
    }

    /// Runs the threads until all sleep. Then takes their output, or starts a program, which may wake them again.
    private func settle() {
        while !isStopped {
            checkLimitations()
            if events.isEmpty {
                idleDetector.yield()
            }
            if !events.isEmpty || fetchEvent(WNOHANG) {
                let (id, event) = events.removeFirst()
                // An error means that the thread is gone, or that the run has ended.
                try? handle(event, of: id)
            } else if !idleDetector.isIdle(threads) {
                idleDetector.wait()
            } else if !fetchEvent(WNOHANG) {
                break
            }
        }

        mayBeBusy = false
        reapOrphans()
        channels.poll()
        guard !mayBeBusy, !isStopped else { return }

        for program in programs {
            program.reportExit()
        }
        programs.removeAll(where: \.isFinished)

        do {
            try machines.completeRestarts()
            try startNextProgram()
        } catch {
            abort("a machine cannot start (\(error.message)): use fewer replicas, or pass -real-time")
        }
    }

    private func startNextProgram() throws(IOError) {
        let next = programs.first { !$0.hasStarted && !$0.isFrozen && machines.canStart($0) }
        guard !mayBeBusy, let program = next else { return }

        mayBeBusy = true
        let kernel = try machines.kernel(of: program.machine, at: program.launch.agent)
        if let (id, status) = program.spawn(on: kernel, in: inherited) {
            add(id, to: TracedProcess(id, of: program, on: kernel))
            events.append((id, Event(status)))
        }
    }

    /// Fires one timer that is due, or else moves the clock to the next deadline or event.
    private func advance() {
        let thread = threads.lazy.compactMap { thread in thread.deadline.map { (thread, $0) } }.min { $0.1 < $1.1 }?.0
        let timer = timers.min { $0.dueTime < $1.dueTime }
        let now = testbed.now

        if let thread, let deadline = thread.deadline, deadline <= now {
            thread.expire()
            idleDetector.recordActivity(of: thread)
            mayBeBusy = true
        } else if let timer, timer.dueTime <= now {
            timer.expire()
            mayBeBusy = true
        } else {
            let next = max(
                now,
                min(thread?.deadline ?? .latest, timer?.dueTime ?? .latest, simulation.nextEvent ?? .latest)
            )
            guard next < .latest, !settings.isCancelled() else { return abort(ScenarioRunner.interruption) }

            if next > now, busy != nil, !threads.contains(where: { $0.pending?.isSpinning == true }) {
                recordComputation(of: busy.take()?.time ?? .zero)
            }
            log("the clock moves by \(GoDuration.format(next - now))")
            for machine in machines.all {
                machine.kernel?.clock.advance(to: next)
            }
            simulation.advance(by: next - now)
        }
    }

    /// Ends the run if it is cancelled, or if the programs never sleep. Only CPU time counts, so load has no effect.
    private func checkLimitations() {
        let now = IdleDetector.time(of: CLOCK_MONOTONIC)
        guard let (time, checkedAt, earlierClocks) = busy else {
            busy = (.zero, now, nil)
            return
        }
        guard now - checkedAt > .milliseconds(100) else { return }

        // The tracer does most of the work of a program that makes many system calls.
        let tracingTime = IdleDetector.time(of: CLOCK_THREAD_CPUTIME_ID) - idleDetector.pollingTime
        let clocks = IdleDetector.cpuTime(of: threads) + tracingTime
        busy = (time + max(.zero, clocks - (earlierClocks ?? clocks)), now, clocks)
        busyProgram = idleDetector.suspect?.program ?? busyProgram
        if time.milliseconds / 100 != (busy?.time ?? time).milliseconds / 100 {
            releaseClockReaders()
        }

        if time > Self.slowStart, let thread = idleDetector.suspect, thread.isDefaultJVM {
            recordNote("the JVM starts slowly: -XX:TieredStopAtLevel=1 -XX:+UseSerialGC about halves that time")
        }
        if settings.isCancelled() {
            abort(ScenarioRunner.interruption)
        } else if time > settings.maxBusyTime {
            let culprit = idleDetector.suspect?.summary ?? "the program"
            let problem = "\(culprit) has used \(settings.maxBusyTime.roughText) of CPU time without sleeping"
            result.busyThread = problem
            abort(
                problem + ", so the clock can't move: "
                    + "let its loops sleep, or use -real-time. An exam allows a slower start with a longer -warm-up"
            )
        }
    }

    /// Resumes the threads that wait to read the clock. Another one may be spinning for them, as in Erlang.
    private func releaseClockReaders() {
        for thread in threads where thread.pending?.isSpinning == true && thread.deadline != nil {
            thread.clock.advance(to: thread.clock.time)
            thread.expire()
        }
    }

    // MARK: Events

    /// Appends the next event to `events`. Returns false if there is none.
    private func fetchEvent(_ options: Int32) -> Bool {
        var status: Int32 = 0
        var id: pid_t
        repeat {
            id = waitpid(-1, &status, Self.ownThreads | options)
        } while id < 0 && errno == EINTR

        if id > 0 {
            events.append((id, Event(status)))
        }
        return id > 0
    }

    /// Waits for one thread. It collects the events of all, because the exit of a main thread comes after theirs.
    func nextStop(of thread: Tracee) throws -> Event {
        while !events.contains(where: { $0.id == thread.id }), fetchEvent(0) {}

        guard let index = events.firstIndex(where: { $0.id == thread.id }) else { throw ThreadGone() }
        switch events[index].event {
        case .exit, .exec: throw ThreadGone()
        default: return events.remove(at: index).event
        }
    }

    private func handle(_ event: Event, of id: pid_t) throws {
        guard let thread = threadsByID[id] else {
            earlyEvents[id] = event
            return
        }

        idleDetector.recordActivity(of: thread)
        thread.futex = nil
        thread.isParked = false
        switch event {
        case .exit, .exec, .signal, .groupStop: recordSignal()
        default: break
        }

        switch event {
        case .call:
            try thread.beginCall()
        case .callBoundary:
            try thread.endCall()
        case .signal(let signal):
            try thread.deliver(signal)
        case .groupStop:
            try thread.awaitContinue()
        case .newThread(let isVfork):
            let child = try thread.eventThread()
            let isSibling = systemCall(SYS_tgkill, Int(thread.process.id), Int(child)) != -ESRCH
            add(child, to: isSibling ? thread.process : TracedProcess(child, forkedFrom: thread.process))
            thread.awaitsChild = isVfork
            try thread.resume()
        case .vforkDone, .other:
            thread.awaitsChild = false
            try thread.resume()
        case .exec:
            if case let former = try thread.eventThread(), former != id {
                remove(former)
            }
            try thread.prepareAfterExec()
        case .exit(let status):
            remove(id)
            if id == thread.process.id {
                thread.process.exited(with: status)
                zombies.append(id)
                hasNewZombie = true
            }
        }
    }

    private func add(_ id: pid_t, to process: TracedProcess) {
        let thread = Tracee(id, of: process)
        threads.append(thread)
        threadsByID[id] = thread
        if id == process.id {
            process.kernel.processIDs.insert(thread.visibleID)
        }
        if let event = earlyEvents.removeValue(forKey: id) {
            events.insert((id, event), at: 0)
        }

        if let error = thread.status.error {
            abort(
                "the tracer cannot read \(thread.status.folder) (\(error.message)): raise `ulimit -n`, or run fake-consul as the program's user"
            )
        } else if threads.count > Self.maxThreads {
            abort("the programs have more than \(Self.maxThreads) threads: use fewer replicas, or pass -real-time")
        }
    }

    private func remove(_ id: pid_t) {
        threadsByID.removeValue(forKey: id)?.exited()
        threads.removeAll { $0.id == id }
        if idleDetector.suspect?.id == id {
            idleDetector.suspect = nil
        }
    }

    // MARK: Ending

    /// A zombie would make a restarted database believe that its predecessor still runs.
    private func reapOrphans() {
        guard hasNewZombie else { return }

        hasNewZombie = false
        zombies.removeAll { id in
            let status = ThreadStatus(id)
            guard status.state == "Z", status.field("TracerPid") == "0" else { return true }
            return waitpid(id, nil, WNOHANG) == id
        }
    }

    private func killAll() {
        terminateAll {}
        machines.kill()
        events += earlyEvents.map { ($0, $1) }
        while !events.isEmpty || fetchEvent(0) {
            let (id, event) = events.removeFirst()
            if case .exit = event {
                zombies.append(id)
            } else {
                kill(id, SIGKILL)
            }
        }

        hasNewZombie = true
        reapOrphans()
        channels.closeAll()
        threads.map(\.id).forEach(remove)
        // The programs' closures keep their run alive, and with it the tracer.
        programs = []
        simulation.startCheckScripts(with: nil)
        machines.close()
        busyProgram = nil
        timers = []
    }
}

extension Tracer.Event {
    /// Decodes a wait status, as ptrace(2) describes it.
    fileprivate init(_ status: Int32) {
        let signal = status >> 8 & 0xff
        guard status & 0xff == 0x7f else {
            self = .exit(status: status & 0x7f == 0 ? signal : 128 + (status & 0x7f))
            return
        }

        self =
            switch __ptrace_eventcodes(UInt32(status >> 16)) {
            case PTRACE_EVENT_SECCOMP: .call
            case PTRACE_EVENT_CLONE, PTRACE_EVENT_FORK: .newThread(isVfork: false)
            case PTRACE_EVENT_VFORK: .newThread(isVfork: true)
            case PTRACE_EVENT_VFORK_DONE: .vforkDone
            case PTRACE_EVENT_EXEC: .exec
            case PTRACE_EVENT_STOP: signal == SIGTRAP ? .other : .groupStop
            default: signal == SIGTRAP | 0x80 ? .callBoundary : .signal(signal)
            }
    }
}
#endif
