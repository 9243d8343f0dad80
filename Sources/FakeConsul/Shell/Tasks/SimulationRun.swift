// SPDX-License-Identifier: MIT

/// One run of the user's tasks inside a simulation.
///
/// It runs jobs until every task waits, and then moves the clock to the next event. It ends when the body returns or
/// something fails. Then it cancels the remaining tasks, and waits for them.
///
/// Must only be used on the event loop's thread, unless a member says otherwise.
package final class SimulationRun: EventLoop.Scheduler, @unchecked Sendable {
    /// Something that a task is waiting for.
    struct Wait: Sendable {
        let task: String
        let process: ProcessIncarnation?
        let subject: @Sendable () -> String
        let isPassive: Bool
        let cancel: @Sendable () -> Void
    }

    private enum Phase {
        case running
        /// The tasks have been cancelled.
        case ending(RunEnding)
        case ended
    }

    let host: Host
    let scheduler: TaskScheduler
    let network: ClientNetwork
    private let probes: VirtualProbes
    package let log: RunLog
    package var evidence: SimulationEvidence { log.evidence }
    let settings: RunSettings
    /// The longest permitted run, in virtual time.
    var timeLimit: Duration
    private let start: Instant
    private let systemClocks = SystemClocks.current.get()
    private var loop: EventLoop { host.loop }

    private var phase = Phase.running

    /// The first use of the simulation from outside. It supersedes any other failure, which may be its consequence.
    private let escape = Locked<SimulationFailure?>(nil)
    private var completion: ((SimulationOutcome) -> Void)?
    private var isSliceScheduled = false
    private var bodyReturnedAt: Instant?
    var hasBodyReturned: Bool { bodyReturnedAt != nil }

    private var lastID = 0
    /// The spawned tasks that are still running, except those of killed processes.
    private var tasks: [Int: (origin: SimulatedTask, handle: Task<Void, Never>)] = [:]
    /// The spawned tasks that are still running, or have started tasks that are.
    private var lifetimes: [Int: SimulatedTask] = [:]
    private var processes: [SimulatedProcess] = []
    private var waits: [Int: Wait] = [:]
    private var activeWaitCount = 0
    let conditions = RunConditions()
    private var jobsLeft = SimulationRun.maxJobsPerInstant

    /// The stream restarts at every instant, so that a change at one instant doesn't shift all later choices.
    private var orderRandom: SeededRandom
    private let checkPhase: Duration
    private var streamCount = 0

    /// The number of jobs that may run while the clock stands still, before the run fails as a busy loop.
    private static let maxJobsPerInstant = 500_000
    /// The same limit for each task that is cancelled after a failure. It is lower, because shrinking needs many runs.
    private static let maxJobsToStop = 2_000
    /// The same limit for all unstructured tasks that are left when the spawned ones have ended.
    private static let maxJobsForLeftovers = 20_000
    /// The number of instants after which the event loop gets a turn, so that it notices a cancellation.
    private static let instantsPerSlice = 256
    /// The cluster's internal events within this time count as one, so conditions are not checked between them.
    private static let maxBatchTime = Duration.milliseconds(10)
    /// Tests replace this, to run as if the self-test had failed.
    static let loadRuntime = TaskLocal<@Sendable () -> ConcurrencyRuntime?>(wrappedValue: ConcurrencyRuntime.load)

    init(on host: Host, _ settings: RunSettings, timeLimit: Duration, disabledRules: Set<ClientRule>) {
        self.host = host
        self.settings = settings
        self.timeLimit = timeLimit
        scheduler = TaskScheduler(on: host.loop, runtime: Self.loadRuntime.get()(), schedule: settings.schedule)
        start = host.now
        log = RunLog(on: host, settings, options: .init(disabledRules: disabledRules))
        orderRandom = SeededRandom(seed: host.plan.seed, name: "task order")
        var random = SeededRandom(seed: host.plan.seed, name: "periodic checks")
        checkPhase = random.duration(in: .zero ..< .seconds(1))
        network = ClientNetwork(on: host, hasLatency: true)
        network.throttleFloods(provenBy: log.rules)
        let advice = "call process.serveHealthChecks with that port, and check localhost or the node's address"
        probes = VirtualProbes(on: network, evidence: log.evidence, advice: advice)
    }

    package var isRunning: Bool {
        if case .running = phase { true } else { false }
    }

    private var hasEnded: Bool {
        if case .ended = phase { true } else { false }
    }

    /// Starts the run, and calls `completion` when it has ended.
    func begin(
        _ body: @escaping @Sendable () async throws -> Void,
        at callSite: CallSite,
        completion: @escaping (SimulationOutcome) -> Void
    ) {
        if systemClocks == .overridden {
            // Not every test prints a summary.
            ConfigurationLoader.printOnce(SystemClocks.warning)
        }

        self.completion = completion
        host.completesRequestsEarly = false
        scheduler.onJob = { self.scheduleSlice() }
        scheduler.onRealSleep = { self.recordEscape(.realSleep(in: $0?.name)) }
        scheduler.onUnknownTask = { self.checkStoppedProcesses() }
        scheduler.open()
        host.onApplicationChange = { change in
            self.processes.first { $0.name == change.name }?.follow(change, in: self)
            if !self.scheduler.capturesUnstructuredTasks {
                self.checkStoppedProcesses()
            }
        }
        loop.scheduler { $0 = self }

        host.performOnNetwork = { [probes, http = network.http] in probes.perform($0) || http.perform($0) }
        for (id, request) in host.waitingProbes.sorted(by: { $0.key.number < $1.key.number }) {
            host.perform(.probe(id, request))
        }
        for effect in host.world.watches.pendingCalls {
            host.perform(effect)
        }

        spawn("the body at \(callSite)", as: .body) {
            try await body()
            self.loop.perform { self.bodyReturnedAt = self.host.now }
        }
    }

    func takeOver(_ job: JobQueue.Job) -> Bool {
        scheduler.takeOver(job)
    }

    // MARK: Tasks

    /// Starts a task. The run fails if the task throws before it is cancelled.
    @discardableResult
    func spawn(
        _ name: String,
        as role: SimulatedTask.Role,
        in process: ProcessIncarnation? = nil,
        _ operation: @escaping () async throws -> Void
    ) -> Task<Void, Never> {
        let id = nextID()
        // All tasks share one thread, and alternate only where they suspend, as on an actor.
        nonisolated(unsafe) let operation = operation

        let origin = SimulatedTask(name, role: role, in: process, on: scheduler)
        let handle = origin.start(on: scheduler) { [weak self, loop] in
            let lifetime = TaskLifetime { [weak self] in loop.perform { [weak self] in self?.lifetimeEnded(id) } }
            do {
                try await TaskLifetime.current.withValue(lifetime, operation: operation)
            } catch {
                if !Task.isCancelled, process?.state != .dead {
                    loop.perform { [self] in self?.fail(.thrown(error, by: name)) }
                }
            }
            loop.perform { [self] in self?.taskEnded(id) }
        }

        lifetimes[id] = origin
        if process?.state != .dead {
            tasks[id] = (origin, handle)
        }
        if !isRunning || process?.state == .dead {
            handle.cancel()
        }
        return handle
    }

    private func taskEnded(_ id: Int) {
        tasks[id] = nil
        scheduleSlice()
    }

    private func lifetimeEnded(_ id: Int) {
        // For the rules, a process without tasks has exited.
        if let process = lifetimes.removeValue(forKey: id)?.process, process.state == .running, isRunning,
            !lifetimes.values.contains(where: { $0.process === process })
        {
            log.rules.stop(log.rules.client(ofProcess: process.sender.process), by: .init(status: 0), restarts: false)
        }
        scheduleSlice()
    }

    /// Adds a process to the world, which starts it.
    func declare(_ process: SimulatedProcess, at agent: Int, restart: RestartPolicy, _ callSite: CallSite) {
        processes.append(process)
        do throws(FakeConsulError) {
            _ = try host.perform(.addApplication(process.name, agent: agent, restart: restart))
        } catch {
            fail(.check(error.reason, at: callSite.description))
        }
    }

    /// Ends the requests and sleeps of a dead process. Its tasks are only cancelled after the run, because that calls
    /// their handlers. The run doesn't wait for them.
    func cancelWaits(of process: ProcessIncarnation) {
        for id in tasks.keys.sorted() where tasks[id]?.origin.process === process {
            let task = tasks.removeValue(forKey: id)
            if !scheduler.capturesUnstructuredTasks {
                task?.handle.cancel()
            }
        }

        for (_, wait) in waits.sorted(by: { $0.key < $1.key }) where wait.process === process {
            wait.cancel()
        }
    }

    /// Makes the run inconclusive if a task that the scheduler can't hold may belong to a frozen or dead process.
    private func checkStoppedProcesses() {
        guard let process = processes.first(where: \.holdsTasks) else { return }

        let cause =
            scheduler.capturesUnstructuredTasks
            ? "a task of unknown origin ran: start it with Task { }, inside the body"
            : "the Swift runtime's enqueue hook doesn't work, is turned off, or another library has replaced it"
        evidence.recordLimitation(
            "the process \(GoQuote.quote(process.name)) may have worked while stopped, because \(cause)"
        )
    }

    func nextID() -> Int {
        lastID += 1
        return lastID
    }

    /// Registers a wait, and returns the closure that removes it. Cancels the wait if its run or process has ended.
    func add(_ wait: Wait) -> (() -> Void)? {
        guard isRunning, wait.process?.state != .dead else {
            wait.cancel()
            return nil
        }

        let id = nextID()
        let weight = wait.isPassive ? 0 : 1
        waits[id] = wait
        activeWaitCount += weight
        return { [self] in
            waits[id] = nil
            activeWaitCount -= weight
        }
    }

    /// Fails the run and throws, unless the caller is one of the run's tasks. May be called from any thread.
    func checkCurrentTask(waitingFor subject: @autoclosure () -> String, at callSite: CallSite?) throws {
        if !scheduler.isCurrent {
            throw recordEscape("waited for \(subject())", at: callSite)
        }
    }

    /// Fails the run and returns false, unless the caller is part of the run. May be called from any thread.
    func admitsCurrentTask(_ action: String, at callSite: CallSite?) -> Bool {
        // The run calls cancellation handlers and invariants without a task.
        let isInside =
            loop.isCurrent && (conditions.isChecking || scheduler.isCurrent || withUnsafeCurrentTask { $0 == nil })
        if !isInside {
            recordEscape(action, at: callSite)
        }
        return isInside
    }

    /// Fails the run because a task outside it has used it. May be called from any thread.
    @discardableResult
    func recordEscape(_ action: String, at callSite: CallSite?) -> FakeConsulError {
        recordEscape(.escaped(action, at: callSite, from: SimulatedTask.current.get()?.name))
    }

    @discardableResult
    private func recordEscape(_ failure: SimulationFailure) -> FakeConsulError {
        escape { $0 = $0 ?? failure }
        loop.perform { self.fail(failure) }
        return FakeConsulError(.outsideSimulation, failure.message)
    }

    // MARK: Checks

    /// Returns the tolerance for a new invariant. The clock stops at its deadlines. A negative limit fails the run.
    func addTolerance(_ limit: Duration, at callSite: CallSite) -> InvariantTolerance {
        if limit < .zero {
            fail(.check("the tolerance must not be negative", at: callSite.description))
        }
        return conditions.addTolerance(limit)
    }

    /// The time until which invariants may take for their final evaluation; nil until the body has returned.
    private var finalDeadline: Instant? {
        bodyReturnedAt.map { $0 + SimulationEvidence.maxEvaluationTime + conditions.maxTolerance }
    }

    /// True if the body has returned, and no check is pending. Violations that began later don't count, because two
    /// conditions that alternate would keep the run from ending.
    private var isComplete: Bool {
        guard let bodyReturnedAt, !evidence.awaitsFinalEvaluation else { return false }
        return !conditions.toleratesViolation(since: bodyReturnedAt)
    }

    private func checkInvariants() {
        conditions.whileChecking {
            if isRunning, let violation = conditions.firstViolation() {
                fail(violation)
            }
            evidence.checkConditions()
        }
    }

    /// Ends the run. Only the first failure counts.
    func fail(_ failure: SimulationFailure) {
        if isRunning {
            scheduler.whileActive { cancelTasks(after: failure) }
        }
    }

    /// Ends the run if more than the given time passes before the returned closure is called, or the caller is killed.
    func fail(_ failure: SimulationFailure, after limit: Duration) -> () -> Void {
        let process = scheduler.currentOrigin?.process
        let lastCheck = host.clock.schedule(at: host.now + limit) {}
        let timer = host.clock.schedule(at: host.now + limit + .nanoseconds(1)) { [weak self] in
            if process?.state != .dead {
                self?.fail(failure)
            }
        }

        return { [host] in
            host.clock.cancel(lastCheck)
            host.clock.cancel(timer)
        }
    }

    // MARK: Randomness

    /// Returns a random stream that is independent of all others.
    func makeRandom() -> SeededRandom {
        streamCount += 1
        return SeededRandom(seed: host.plan.seed, name: "simulation \(streamCount)")
    }

    // MARK: Running

    private func scheduleSlice() {
        if !isSliceScheduled, !hasEnded {
            isSliceScheduled = true
            loop.later(runSlice)
        }
    }

    private func runSlice() {
        scheduler.stallDetector.recordProgress(in: nil)
        systemClocks.setTime(host.now)
        scheduler.whileActive { runInstants() }
        systemClocks.setTime(nil)
    }

    private func runInstants() {
        for _ in 0..<Self.instantsPerSlice {
            runJobs()
            conditions.wakeObservers(runJobs: runJobs)

            guard isRunning else {
                isSliceScheduled = false
                return finishIfTasksEnded()
            }

            if let flood = log.flood {
                cancelTasks(after: SimulationFailure(kind: .rule(flood.rule), message: flood.message))
            } else if scheduler.hasForeignJob({ $0 }) || isComplete {
                cancelTasks()
            } else {
                advanceClock()
            }
        }

        // The event loop may run the host before the next slice, which must not change the order of jobs.
        runJobs()
        loop.later(runSlice)
    }

    private func runJobs() {
        while !hasEnded {
            // Jobs use the run, so the stream can't be borrowed from it.
            var random = orderRandom
            guard scheduler.runNextJob(using: &random) else { return }
            orderRandom = random
            checkInvariants()

            // Nothing obliges an unstructured task to end, so the run doesn't spend much time on those.
            jobsLeft = (!isRunning && tasks.isEmpty ? min(jobsLeft, Self.maxJobsForLeftovers) : jobsLeft) - 1
            if jobsLeft > 0 {
                continue
            }

            if isRunning {
                fail(.busyLoop(jobs: Self.maxJobsPerInstant))
            } else {
                finish(unlessFailed: tasks.isEmpty ? nil : .ignoredCancellation(of: taskNames))
            }
        }
    }

    private func advanceClock() {
        let wakeUp = min(host.clock.nextWakeUp ?? .latest, conditions.nextDeadline(after: host.now))
        var next = min(wakeUp, host.world.cluster.machines.nextDeadline ?? wakeUp)
        if let finalDeadline {
            guard next <= finalDeadline else { return cancelTasks() }
        } else {
            // A process that is frozen or dead may run again.
            let canWake = activeWaitCount > 0 || processes.contains { $0.incarnation?.state != .running }
            guard canWake, next < .latest else { return fail(.deadlock(waitSummary)) }
            guard next <= start + timeLimit else { return fail(.timeLimit(timeLimit, waitSummary)) }
        }

        if next > host.now + .seconds(1), !conditions.isEmpty || evidence.hasConditions {
            next = nextPeriodicCheck
        }

        if next > host.now {
            let end = finalDeadline ?? start + timeLimit
            let now = host.skip(to: next, andOverInternalEventsBefore: min(wakeUp, min(end, next + Self.maxBatchTime)))

            systemClocks.setTime(now)
            let key = host.plan.seed &+ UInt64(truncatingIfNeeded: now.nanoseconds)
            orderRandom = SeededRandom(seed: key)
            jobsLeft = Self.maxJobsPerInstant
        }

        host.run()
        checkInvariants()
    }

    /// A condition may depend only on the time, as that of a lease does, so it is also checked once a second. The seed
    /// picks the moment, which lets a range of seeds find shorter violations.
    private var nextPeriodicCheck: Instant {
        let second = Duration.seconds(1).nanoseconds
        return host.now + .nanoseconds(second - ((host.now - start).nanoseconds + checkPhase.nanoseconds) % second)
    }

    private var taskNames: [String] { tasks.sorted { $0.key < $1.key }.map(\.value.origin.name) }
    private var lifetimeNames: [String] { lifetimes.sorted { $0.key < $1.key }.map(\.value.name).unique }

    private var tasksWithoutWait: [String] {
        let waiting = Set(waits.values.map(\.task))
        return taskNames.filter { !waiting.contains($0) }
    }

    /// One line for each wait, and for each task that waits for something that the run doesn't know.
    private var waitSummary: [String] {
        let known = waits.sorted { $0.key < $1.key }.map(\.value).filter { !$0.isPassive }
        return known.map { "\($0.task) waits for \($0.subject())" }
            + tasksWithoutWait.map { "\($0) waits for another task, or for something outside the simulation" }
    }

    // MARK: Ending

    private func cancelTasks(after failure: SimulationFailure? = nil) {
        assert(isRunning)
        let ending = RunEnding(failure, tasksOutside: tasksWithoutWait)
        phase = .ending(ending)
        jobsLeft = Self.maxJobsToStop * (1 + tasks.count + waits.count) + (failure == nil ? Self.maxJobsPerInstant : 0)

        probes.close()
        network.http.closeAll()
        host.performOnNetwork = nil

        ending.outcome = log.finish()

        host.onApplicationChange = nil
        for process in processes.takeAll() {
            process.stop(in: self)
        }

        for (_, task) in tasks.sorted(by: { $0.key < $1.key }) {
            task.handle.cancel()
        }

        scheduler.cancelTasks { $0 != nil }
        for (_, wait) in waits.sorted(by: { $0.key < $1.key }) {
            wait.cancel()
        }
        scheduleSlice()
    }

    private func finishIfTasksEnded() {
        guard case .ending(let ending) = phase else { return }

        // A task of unknown origin may be another test's, so it is only cancelled while tasks of this run are missing.
        if scheduler.cancelTasks(where: { $0 != nil || !lifetimes.isEmpty }) {
            return scheduleSlice()
        }

        // A leftover task that the scheduler has never seen is outside the simulation, such as on the main actor.
        let haveEnded = tasks.isEmpty && scheduler.knowsTasks(from: Array(lifetimes.values))
        if haveEnded || escape({ $0 }) != nil || ending.isCancellation {
            return finish(unlessFailed: nil)
        }

        // Real time only decides how well the failure is explained: a task outside may be about to use the simulation.
        ending.graceTimer =
            ending.graceTimer
            ?? loop.schedule(after: settings.isRerun ? .zero : loop.timeouts.escapedTasks) { [self] in
                finish(unlessFailed: .stillRunning(tasks.isEmpty ? lifetimeNames : taskNames))
            }
    }

    private func finish(unlessFailed lateFailure: SimulationFailure?) {
        guard case .ending(let ending) = phase, var outcome = ending.outcome else { return }

        phase = .ended
        if let graceTimer = ending.graceTimer {
            loop.cancel(graceTimer)
        }

        let own = ending.failure(
            escape: escape { $0 },
            hasForeignJob: scheduler.hasForeignJob { $0 },
            late: lateFailure,
            unfinished: lifetimeNames
        )
        outcome.conclude(with: own) { "disabledRules: [.\($0.memberName)]" }
        outcome.summary.note = systemClocks.note
        if !scheduler.capturesUnstructuredTasks {
            outcome.failure = outcome.failure?.explainingUncapturedTasks
        }

        scheduler.close()
        loop.scheduler { $0 = nil }
        host.completesRequestsEarly = true
        tasks = [:]
        lifetimes = [:]
        conditions.removeAll()
        completion.take()?(outcome)
    }
}
