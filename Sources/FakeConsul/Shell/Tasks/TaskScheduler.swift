// SPDX-License-Identifier: MIT

/// Runs the tasks of a simulation on the event loop's thread, one at a time, in an order that depends only on a seed.
///
/// Spawned tasks and their child tasks prefer this executor. Unstructured tasks prefer none, so it also captures the
/// jobs that its thread adds to the global executor. It takes the jobs out of the queues of default actors, too. So it
/// sees every step of every task, and can hold those of a process that is frozen or dead.
///
/// The seed picks only among the user's jobs. The library's own jobs run first and in order, so that the run doesn't
/// depend on how many of the library's executor hops the optimizer has removed.
///
/// Only `enqueue`, `takeOver`, `isCurrent` and the locked values may be used from other threads.
final class TaskScheduler: TaskExecutor, @unchecked Sendable {
    private struct UserJob {
        let job: UnownedJob
        /// Nil if the job is not a task.
        let task: ConcurrencyRuntime.TaskState?
        /// The task's origin. For any other job, that of the task that has added it.
        let origin: SimulatedTask?

        var process: ProcessIncarnation? { task == nil ? nil : origin?.process }
    }

    /// A default actor that has jobs. It belongs to no process, so the test can read the actors of a frozen one.
    private final class BusyActor {
        let queue: ConcurrencyRuntime.ActorQueue
        var jobs: [UserJob] = []

        init(_ queue: ConcurrencyRuntime.ActorQueue) {
            self.queue = queue
        }
    }

    private enum Job {
        case library(JobQueue.Job)
        case user(UserJob)
        case actor(BusyActor)
    }

    private let loop: EventLoop
    /// Nil if unstructured tasks can't be captured.
    private let runtime: ConcurrencyRuntime?
    private var table: TaskTable?
    let stallDetector: StallDetector

    private var orderedJobs: [Job] = []
    private var runnable: [Job] = []
    private var busyActors: [BusyActor] = []
    /// Nil while a task runs on an actor: leaving the actor is a suspension, at which other tasks can run.
    private var runningTaskID: UInt32?
    private var runningOrigin: SimulatedTask?
    private var isRunningLibraryJob = false
    /// False between the run's slices, when the thread serves callers from outside.
    private var isActive = false
    private var isClosed = false

    /// Called on the loop's thread when a job has been added.
    var onJob: () -> Void = {}
    /// Called on the loop's thread with the origin of a task that has slept on a real clock.
    var onRealSleep: (SimulatedTask?) -> Void = { _ in }
    /// Called on the loop's thread when a task continues whose origin is unknown, so that it can't be held.
    var onUnknownTask: () -> Void = {}
    /// True if a job has arrived from another thread, at a moment that the seed doesn't determine.
    let hasForeignJob = Locked(false)
    let hasEnded = Locked(false)

    private static let maxJobsToClose = 100_000

    init(on loop: EventLoop, runtime: ConcurrencyRuntime?, schedule: RunSchedule) {
        self.loop = loop
        self.runtime = runtime
        table = runtime.map(TaskTable.init)
        stallDetector = StallDetector(schedule)
    }

    var capturesUnstructuredTasks: Bool { runtime != nil }

    /// Takes over the calling thread's jobs until `close`.
    func open() {
        runtime?.redirectJobs(to: ConcurrencyRuntime.Receiver(capture))
        stallDetector.start()
    }

    /// Calls a closure that may run the user's code. The tasks that it creates or resumes are part of the run.
    func whileActive<Result>(as origin: SimulatedTask? = nil, _ body: () -> Result) -> Result {
        let before = (isActive, runningOrigin)
        (isActive, runningOrigin) = (true, origin)
        defer { (isActive, runningOrigin) = before }
        return body()
    }

    // MARK: Tasks

    /// True if the caller is one of this scheduler's tasks. A default actor can run another task's job on this thread,
    /// so the thread alone doesn't tell.
    var isCurrent: Bool {
        guard loop.isCurrent else { return false }

        if let table, let task = runtime?.currentTask {
            return isActive && !table.predates(task)
        }
        return withUnsafeCurrentTask { $0?.unownedTaskExecutor == asUnownedTaskExecutor() }
    }

    /// The origin of the calling code. Detached tasks and the run's own calls have no task-local value.
    var currentOrigin: SimulatedTask? {
        SimulatedTask.current.get() ?? runtime?.currentTask.flatMap { table?.origin(of: $0) } ?? runningOrigin
    }

    /// Makes sure that the calling task is known, and returns its origin.
    func registerCurrentTask() -> SimulatedTask? {
        let origin = currentOrigin
        if let task = runtime?.currentTask {
            table?.add(task, from: origin)
        }
        return origin
    }

    /// Cancels the unstructured tasks whose origin matches. Returns false if all of them were already cancelled.
    @discardableResult
    func cancelTasks(where matches: (SimulatedTask?) -> Bool) -> Bool {
        table?.cancel(where: matches) ?? false
    }

    /// Returns true if each of the origins has a known unstructured task that may not have ended.
    func knowsTasks(from origins: [SimulatedTask]) -> Bool {
        origins.isEmpty || table?.hasTasks(from: origins, onRealSleep: onRealSleep) == true
    }

    // MARK: Adding jobs

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        if loop.isCurrent {
            return add(job, of: runtime?.task(of: job))
        }

        hasForeignJob { $0 = true }
        loop.perform { self.add(job, of: self.runtime?.task(of: job)) }
    }

    /// Takes a job of the global executor, unless it belongs to a task outside the run.
    private func capture(_ job: UnownedJob) -> Bool {
        guard let table else { return false }

        let task = runtime?.task(of: job)
        let isKnown = task.flatMap(table.origin) != nil
        guard isKnown || isActive && task.map(table.predates) != true else { return false }

        add(job, of: task)
        return true
    }

    private func add(_ job: UnownedJob, of task: ConcurrencyRuntime.TaskState?) {
        guard !isClosed else { return }

        let entry: Job
        if task == nil, let queue = runtime?.actorQueue(of: job) {
            let actor = BusyActor(queue)
            busyActors.append(actor)
            entry = .actor(actor)
        } else {
            guard let job = register(job, of: task) else { return }
            entry = .user(job)
        }

        if let task, task.id == runningTaskID {
            // A task without a preference enqueues itself at every async call that the optimizer has left, so nothing
            // else may run in between.
            orderedJobs.insert(entry, at: 0)
        } else if isRunningLibraryJob {
            orderedJobs.append(entry)
        } else {
            runnable.append(entry)
        }
        onJob()
    }

    /// Finds the origin of a job that the running code has added. Returns nil if the job must never run.
    private func register(_ job: UnownedJob, of task: ConcurrencyRuntime.TaskState?) -> UserJob? {
        guard let task, let table else { return UserJob(job: job, task: nil, origin: currentOrigin) }
        guard !table.predates(task) else { return UserJob(job: job, task: nil, origin: nil) }

        var origin = table.origin(of: task)
        if origin == nil, table.isFromCurrentJob(task) {
            origin = currentOrigin
        } else if origin == nil, !table.contains(task) {
            onUnknownTask()
        }
        table.add(task, from: origin)

        // The task is abandoned, because a loop around a cancelled sleep may never suspend again.
        guard !task.isInRealSleep else {
            onRealSleep(origin)
            return nil
        }
        return UserJob(job: job, task: task, origin: origin)
    }

    private func collectJobs(of actor: BusyActor) {
        for job in actor.queue.takeJobs() {
            if let entry = register(job, of: runtime?.task(of: job)) {
                actor.jobs.append(entry)
            }
        }
    }

    /// Takes a job of the event loop, if it was added on the loop's thread.
    func takeOver(_ job: JobQueue.Job) -> Bool {
        guard loop.isCurrent else {
            if case .swift = job {
                hasForeignJob { $0 = true }
            }
            return false
        }

        orderedJobs.append(.library(job))
        onJob()
        return true
    }

    // MARK: Running jobs

    /// Runs one job. Returns false if there is none.
    func runNextJob(using random: inout SeededRandom) -> Bool {
        if orderedJobs.isEmpty, runnable.isEmpty {
            table?.scan(onRealSleep: onRealSleep)
        }

        if !orderedJobs.isEmpty {
            run(orderedJobs.removeFirst())
            return true
        }

        guard !runnable.isEmpty else { return false }

        let index = runnable.count == 1 ? 0 : Int(random.below(UInt64(runnable.count)))
        runnable.swapAt(index, runnable.count - 1)
        run(runnable.removeLast())
        return true
    }

    private func run(_ job: Job) {
        switch job {
        case .user(let entry):
            if !hold(entry, until: { self.runnable.append(job) }) {
                run(entry, on: nil)
            }
        case .actor(let actor):
            runNextJob(of: actor)
        case .library(.action(let action)):
            action()
        case .library(.swift(let job)):
            isRunningLibraryJob = true
            job.runSynchronously(on: loop.asUnownedSerialExecutor())
            isRunningLibraryJob = false
        }
    }

    private func runNextJob(of actor: BusyActor) {
        collectJobs(of: actor)
        if !actor.jobs.isEmpty {
            let entry = actor.jobs.removeFirst()
            if !hold(entry, until: { actor.queue.putBack(entry.job) }) {
                run(entry, on: actor)
            }

            // A task that has only enqueued itself again continues immediately, as in `add`.
            if let id = entry.task?.id, actor.jobs.last?.task?.id == id {
                actor.jobs.insert(actor.jobs.removeLast(), at: 0)
                return orderedJobs.insert(.actor(actor), at: 0)
            }
        }
        guard actor.jobs.isEmpty else { return runnable.append(.actor(actor)) }

        busyActors.removeAll { $0 === actor }
        withExtendedLifetime(actor) { actor.queue.drainJob.runSynchronously(on: asUnownedTaskExecutor()) }
    }

    /// Returns true if the job's process keeps it from running now. Calls `release` if that changes.
    private func hold(_ entry: UserJob, until release: @escaping () -> Void) -> Bool {
        guard let process = entry.process else { return false }
        guard process.holdsTasks else { return !process.admitJob() }

        process.whenReleased(release)
        return true
    }

    private func run(_ entry: UserJob, on actor: BusyActor?) {
        runningOrigin = entry.origin
        table?.beginJob()
        stallDetector.recordProgress(in: entry.origin)
        if let actor {
            entry.job.runSynchronously(isolatedTo: actor.queue.executor, taskExecutor: asUnownedTaskExecutor())
        } else {
            runningTaskID = entry.task?.id
            entry.job.runSynchronously(on: asUnownedTaskExecutor())
        }
        stallDetector.recordProgress(in: nil)

        // A short sleep would be over before the next scan.
        if let handle = entry.task?.handle, runtime?.isInRealSleep(handle) == true {
            onRealSleep(entry.origin)
        }

        // The tasks that the job has started on actors get its origin.
        if !busyActors.isEmpty {
            busyActors.forEach(collectJobs)
        }
        (runningTaskID, runningOrigin) = (nil, nil)
    }

    /// Abandons the tasks that are left: they never run again. This is the only way to stop a task that ignores its
    /// cancellation.
    func close() {
        hasEnded { $0 = true }
        onJob = {}
        onRealSleep = { _ in }
        onUnknownTask = {}

        // An actor may outlive the run, and would block forever unless it becomes idle.
        whileActive {
            for _ in 0..<(capturesUnstructuredTasks ? Self.maxJobsToClose : 0) {
                guard let job = orderedJobs.popLast() ?? runnable.popLast() else { break }
                if case .actor(let actor) = job {
                    collectJobs(of: actor)
                    actor.jobs.removeAll { $0.origin != nil }
                    runNextJob(of: actor)
                } else if case .user(let entry) = job, entry.task == nil {
                    run(entry, on: nil)
                }
            }
        }

        runtime?.redirectJobs(to: nil)
        stallDetector.stop()
        isClosed = true
        orderedJobs = []
        runnable = []
        _ = table.take()
    }
}
