// SPDX-License-Identifier: MIT

/// Runs the tasks of a simulation on the event loop's thread, one at a time, in an order that depends only on a seed.
///
/// The seed picks only among the user's jobs. The library's own jobs run first and in order, so that the run doesn't
/// depend on how many of the library's executor hops the optimizer has removed.
///
/// Only `enqueue`, `takeOver` and `isCurrent` may be used from other threads.
final class TaskScheduler: TaskExecutor, @unchecked Sendable {
    private enum Job {
        case library(JobQueue.Job)
        case task(UnownedJob)
    }

    private let loop: EventLoop
    private var orderedJobs: [Job] = []
    private var runnable: [UnownedJob] = []
    private var isRunningActorJob = false
    private var isClosed = false
    /// Called on the loop's thread when a job has been added.
    var onJob: () -> Void = {}
    /// True if a job has arrived from another thread, at a moment that the seed doesn't determine.
    let hasForeignJob = Locked(false)

    init(on loop: EventLoop) {
        self.loop = loop
    }

    /// True if the caller is one of this scheduler's tasks. A default actor can run another task's job on this thread,
    /// so the thread alone doesn't tell.
    var isCurrent: Bool {
        loop.isCurrent && withUnsafeCurrentTask { $0?.unownedTaskExecutor == asUnownedTaskExecutor() }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        if loop.isCurrent {
            return add(job)
        }

        hasForeignJob { $0 = true }
        loop.perform { self.add(job) }
    }

    private func add(_ job: UnownedJob) {
        if isClosed {
            return
        }

        if isRunningActorJob {
            orderedJobs.append(.task(job))
        } else {
            runnable.append(job)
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

    /// Runs one job. Returns false if there is none.
    func runNextJob(using random: inout SeededRandom) -> Bool {
        if !orderedJobs.isEmpty {
            run(orderedJobs.removeFirst())
            return true
        }

        guard !runnable.isEmpty else { return false }

        let index = runnable.count == 1 ? 0 : Int(random.below(UInt64(runnable.count)))
        runnable.swapAt(index, runnable.count - 1)
        run(.task(runnable.removeLast()))
        return true
    }

    private func run(_ job: Job) {
        switch job {
        case .task(let job):
            job.runSynchronously(on: asUnownedTaskExecutor())
        case .library(.action(let action)):
            action()
        case .library(.swift(let job)):
            isRunningActorJob = true
            job.runSynchronously(on: loop.asUnownedSerialExecutor())
            isRunningActorJob = false
        }
    }

    /// Abandons the tasks that are left: they never run again. This is the only way to stop a task that ignores its
    /// cancellation.
    func close() {
        isClosed = true
        orderedJobs = []
        runnable = []
        onJob = {}
    }
}
