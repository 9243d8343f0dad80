// SPDX-License-Identifier: MIT

/// Runs the tasks of a simulation on the event loop's thread, one at a time, in an order that depends only on a seed.
///
/// Spawned tasks and their child tasks prefer this executor. Unstructured tasks prefer none, so it also captures the
/// jobs that its thread adds to the global executor.
///
/// The seed picks only among the user's jobs. The library's own jobs run first and in order, so that the run doesn't
/// depend on how many of the library's executor hops the optimizer has removed.
///
/// Only `enqueue`, `takeOver`, `isCurrent` and the locked values may be used from other threads.
final class TaskScheduler: TaskExecutor, @unchecked Sendable {
    private struct UserJob {
        let job: UnownedJob
        /// Nil if the job is not a task.
        var taskID: UInt32?
        /// The task's origin. For any other job, that of the task that has added it.
        var origin: SimulatedTask?

        /// An actor's queue belongs to no process, so that the test can read the actors of a frozen one.
        var process: ProcessIncarnation? { taskID == nil ? nil : origin?.process }
    }

    private enum Job {
        case library(JobQueue.Job)
        case user(UserJob)
    }

    private let loop: EventLoop
    /// Nil if unstructured tasks can't be captured.
    private let runtime: ConcurrencyRuntime?
    private var table: TaskTable?
    let monitor: RunMonitor

    private var orderedJobs: [Job] = []
    private var runnable: [UserJob] = []
    private var runningTaskID: UInt32?
    private var runningOrigin: SimulatedTask?
    private var isRunningActorJob = false
    /// False between the run's slices, when the thread serves callers from outside.
    private var isActive = false
    private var isClosed = false

    /// Called on the loop's thread when a job has been added.
    var onJob: () -> Void = {}
    /// Called on the loop's thread with the origin of a task that has slept on a real clock.
    var onRealSleep: (SimulatedTask?) -> Void = { _ in }
    /// True if a job has arrived from another thread, at a moment that the seed doesn't determine.
    let hasForeignJob = Locked(false)
    let hasEnded = Locked(false)

    private static let maxJobsToClose = 100_000

    init(on loop: EventLoop, runtime: ConcurrencyRuntime?, seed: UInt64) {
        self.loop = loop
        self.runtime = runtime
        table = runtime.map(TaskTable.init)
        monitor = RunMonitor(seed: seed)
    }

    var capturesUnstructuredTasks: Bool { runtime != nil }

    /// Takes over the calling thread's jobs until `close`.
    func open() {
        runtime?.redirectJobs(to: ConcurrencyRuntime.Receiver(capture))
        monitor.start()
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

        var entry = UserJob(job: job, taskID: task?.id)
        if let task {
            table?.add(task, from: task.isNew ? currentOrigin : nil)
            entry.origin = table?.origin(of: task)
            // The task is abandoned, because a loop around a cancelled sleep may never suspend again.
            guard !task.isInRealSleep else { return onRealSleep(entry.origin) }
        } else {
            entry.origin = currentOrigin
        }

        if let task, task.id == runningTaskID {
            // A task without a preference enqueues itself at every async call that the optimizer has left, so nothing
            // else may run in between.
            orderedJobs.insert(.user(entry), at: 0)
        } else if isRunningActorJob || entry.process?.state == .dead {
            orderedJobs.append(.user(entry))
        } else {
            runnable.append(entry)
        }
        onJob()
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
            run(entry)
        case .library(.action(let action)):
            action()
        case .library(.swift(let job)):
            isRunningActorJob = true
            job.runSynchronously(on: loop.asUnownedSerialExecutor())
            isRunningActorJob = false
        }
    }

    private func run(_ entry: UserJob) {
        if let process = entry.process {
            guard process.state != .frozen else { return process.whenNotFrozen { self.runnable.append(entry) } }
            guard process.admitJob() else { return }
        }

        (runningTaskID, runningOrigin) = (entry.taskID, entry.origin)
        monitor.recordProgress(in: entry.origin)
        entry.job.runSynchronously(on: asUnownedTaskExecutor())
        monitor.recordProgress(in: nil)
        (runningTaskID, runningOrigin) = (nil, nil)
    }

    /// Abandons the tasks that are left: they never run again. This is the only way to stop a task that ignores its
    /// cancellation.
    func close() {
        hasEnded { $0 = true }
        onJob = {}
        onRealSleep = { _ in }

        // The queues of actors still run. Otherwise an actor that outlives the run would be blocked for ever.
        whileActive {
            for _ in 0..<(capturesUnstructuredTasks ? Self.maxJobsToClose : 0) {
                guard let job = orderedJobs.popLast() ?? runnable.popLast().map(Job.user) else { break }
                if case .user(let entry) = job, entry.taskID == nil {
                    run(entry)
                }
            }
        }

        runtime?.redirectJobs(to: nil)
        monitor.stop()
        isClosed = true
        orderedJobs = []
        runnable = []
        _ = table.take()
    }
}
