// SPDX-License-Identifier: MIT

import FakeConsulLibC
import Synchronization

/// Apart from `SleepRuntime`, the only code that relies on unsupported parts of Swift's runtime: the hook of the global
/// executor, some fields of the jobs that it receives, and the queue of a default actor.
///
/// An instance exists only if a self-test has confirmed all of them.
struct ConcurrencyRuntime: Sendable {
    /// A task at one of its suspension points.
    struct TaskState {
        /// A later task has a higher ID.
        let id: UInt32
        /// True if the task has just been created, by the code that is running now.
        let isNew: Bool
        /// True if the task is in a sleep on one of the standard library's clocks, or is waking from it.
        let isInRealSleep: Bool
        /// Nil for a child task, whose memory may belong to its parent.
        let handle: TaskHandle?
    }

    /// A strong reference to an unstructured task.
    struct TaskHandle {
        fileprivate var object: TaskObject

        /// Returns true if the task has ended, and nothing else refers to it.
        mutating func isLastReference() -> Bool {
            isKnownUniquelyReferenced(&object)
        }

        /// Cancels the task. Returns false if it was already cancelled.
        func cancel() -> Bool {
            let task = unsafeBitCast(object, to: Task<Void, Never>.self)
            defer { task.cancel() }
            return !task.isCancelled
        }
    }

    /// The queue of a default actor that has work. No thread can enter the actor until `drainJob` runs, so the owner of
    /// that job may run the actor's jobs itself.
    struct ActorQueue {
        /// The runtime's job that runs what is left in the queue, and makes the actor idle.
        let drainJob: UnownedJob
        fileprivate let actor: any Actor
        fileprivate let headOffset: Int

        var executor: UnownedSerialExecutor { actor.unownedExecutor }
        private var address: UnsafeMutableRawPointer { Unmanaged<AnyObject>.passUnretained(actor).toOpaque() }

        /// Removes the waiting jobs, oldest first. Must not be called once `drainJob` has run.
        func takeJobs() -> [UnownedJob] {
            let head = (address + headOffset).assumingMemoryBound(to: Atomic<UInt>.self)
            var next = UnsafeRawPointer(bitPattern: head.pointee.exchange(0, ordering: .acquiring))
            var jobs: [UnownedJob] = []
            while let job = next {
                jobs.insert(unsafeBitCast(job, to: UnownedJob.self), at: 0)
                next = JobHeader(job).nextInQueue
            }
            return jobs
        }

        /// Gives a job back to the actor, at any later time.
        func putBack(_ job: UnownedJob) {
            Hook.enqueueOnActor?(JobHeader(job).pointer, address)
        }
    }

    /// Receives the global executor's jobs that are added on one thread.
    final class Receiver {
        /// Returns false to leave the job to the global executor.
        fileprivate let take: (UnownedJob) -> Bool

        init(_ take: @escaping (UnownedJob) -> Bool) {
            self.take = take
        }
    }

    /// The addresses at which a task starts, and at which it continues after a real sleep.
    private var startAddresses: [UInt] = []
    private var sleepAddresses: [UInt] = []
    /// The position of the newest waiting job in a default actor.
    private var actorHeadOffset = 0

    /// Installs the hook if necessary. Returns nil if it doesn't work, or if another library has replaced it since.
    ///
    /// `FAKE_CONSUL_NO_TASK_HOOK=1` turns the hook off, in case a new runtime crashes in the self-test.
    static func load() -> Self? {
        Environment["FAKE_CONSUL_NO_TASK_HOOK"] != "1" && Hook.install() ? tested : nil
    }

    /// Sets or removes the receiver of the calling thread.
    func redirectJobs(to receiver: Receiver?) {
        Hook.receiver.value = receiver
    }

    /// Calls `observer` with the ID of each task that starts on the global executor, on the thread that has created it.
    func observeNewTasks(_ observer: @escaping @Sendable (UInt32) -> Void) {
        let jobObserver = Hook.Observer { [startAddresses] job in
            if job.isTask, startAddresses.contains(job.resumeAddress) {
                observer(job.id)
            }
        }
        Hook.observer { $0 = jobObserver }
    }

    var currentTaskID: UInt32? { withUnsafeCurrentTask { $0.map { JobHeader($0).id } } }

    /// Returns nil unless the job is a task. Other jobs run the queue of an actor, or end a `Task.yield()`.
    func task(of job: UnownedJob) -> TaskState? {
        let header = JobHeader(job)
        return header.isTask ? state(header) : nil
    }

    /// Returns nil unless the job runs the queue of a default actor.
    func actorQueue(of job: UnownedJob) -> ActorQueue? {
        guard let address = JobHeader(job).actor,
            let actor = Unmanaged<AnyObject>.fromOpaque(address).takeUnretainedValue() as? any Actor
        else {
            return nil
        }
        return ActorQueue(drainJob: job, actor: actor, headOffset: actorHeadOffset)
    }

    func isInRealSleep(_ task: TaskHandle) -> Bool {
        sleepAddresses.contains(JobHeader(task.object).resumeAddress)
    }

    var currentTask: TaskState? { withUnsafeCurrentTask { $0.map { state(JobHeader($0)) } } }

    private func state(_ header: JobHeader) -> TaskState {
        TaskState(
            id: header.id,
            isNew: startAddresses.contains(header.resumeAddress),
            isInRealSleep: sleepAddresses.contains(header.resumeAddress),
            handle: header.isChild
                ? nil : TaskHandle(object: Unmanaged.fromOpaque(header.pointer).takeUnretainedValue())
        )
    }

    // MARK: The self-test

    /// The test needs its own thread, because the caller is in the middle of a job.
    private static let tested = Threads.map([()]) { selfTest() }[0]

    private static func selfTest() -> Self? {
        guard MemoryLayout<UnsafeCurrentTask>.size == 8, MemoryLayout<UnownedJob>.size == 8 else { return nil }
        guard MemoryLayout<Task<Void, Never>>.size == 8 else { return nil }

        let executor = ProbeExecutor()
        Hook.receiver.value = Receiver(executor.take)
        defer { Hook.receiver.value = nil }

        let (stream, continuation) = AsyncStream<Void>.makeStream()
        defer { continuation.finish() }

        let sleeps = [
            executor.probe { try await Task.sleep(nanoseconds: 86_400_000_000_000) },
            executor.probe { try await ContinuousClock().sleep(for: .seconds(86_400)) },
            executor.probe { try await SuspendingClock().sleep(for: .seconds(86_400)) },
        ].compactMap { $0?.wait }
        let other = executor.probe {
            await withDiscardingTaskGroup { $0.addTask {} }
            for await _ in stream {}
        }

        guard let other, let childStart = other.childStart, sleeps.count == 3, executor.probeHandle() else {
            return nil
        }

        let starts = [other.start, childStart]
        guard !sleeps.contains(other.wait), Set(starts).isDisjoint(with: sleeps + [other.wait]) else { return nil }
        return executor.probeActor().map { Self(startAddresses: starts, sleepAddresses: sleeps, actorHeadOffset: $0) }
    }
}

/// Stands for a task's heap object, which is reference counted like an instance of any Swift class.
private final class TaskObject {}

/// The start of the runtime's `Job` on 64-bit platforms (`swift/ABI/Task.h`). A task is its own job.
struct JobHeader {
    let pointer: UnsafeRawPointer

    init<Reference>(_ reference: Reference) {
        pointer = unsafeBitCast(reference, to: UnsafeRawPointer.self)
    }

    private var flags: UInt32 { pointer.load(fromByteOffset: 32, as: UInt32.self) }
    var isTask: Bool { flags & 0xff == 0 }
    var isChild: Bool { flags & (1 << 24) != 0 }
    var id: UInt32 { pointer.load(fromByteOffset: 36, as: UInt32.self) }
    var resumeAddress: UInt { pointer.load(fromByteOffset: 56, as: UInt.self) }
    var nextInQueue: UnsafeRawPointer? { pointer.load(fromByteOffset: 16, as: UnsafeRawPointer?.self) }

    /// The default actor whose queue the job runs, if its kind is `DefaultActorSeparate`.
    var actor: UnsafeRawPointer? {
        flags & 0xff == 193 ? pointer.load(fromByteOffset: 64, as: UnsafeRawPointer?.self) : nil
    }
}

private enum Hook {
    typealias Enqueue = @convention(c) (UnsafeRawPointer) -> Void
    typealias Function = @convention(c) (UnsafeRawPointer, Enqueue) -> Void

    /// Wraps the closure, because each access to a bare closure in a `Locked` would add two thunks.
    struct Observer {
        let call: @Sendable (JobHeader) -> Void
    }

    static let receiver = ThreadLocal<ConcurrencyRuntime.Receiver>()
    static let observer = Locked<Observer?>(nil)
    private static let wasInstalled = Locked(false)
    /// Only written while our hook is not installed.
    private nonisolated(unsafe) static var previous: Function?
    private nonisolated(unsafe) static let slot = dlsym(dlopen(nil, RTLD_NOW), "swift_task_enqueueGlobal_hook")?
        .assumingMemoryBound(to: Function?.self)
    static let enqueueOnActor = dlsym(dlopen(nil, RTLD_NOW), "swift_defaultActor_enqueue").map {
        unsafeBitCast($0, to: (@convention(c) (UnsafeRawPointer, UnsafeRawPointer) -> Void).self)
    }

    private static let function: Function = { job, enqueue in
        guard Hook.receiver.value?.take(unsafeBitCast(job, to: UnownedJob.self)) != true else { return }

        Hook.observer { $0 }?.call(JobHeader(job))
        guard let previous = Hook.previous else { return enqueue(job) }
        previous(job, enqueue)
    }

    /// Returns true if our hook is in place. It leaves a later hook alone, because that one may call ours.
    static func install() -> Bool {
        guard let slot else { return false }

        return wasInstalled { wasInstalled in
            if !wasInstalled || slot.pointee == nil {
                previous = slot.pointee
                slot.pointee = function
                wasInstalled = true
            }
            return unsafeBitCast(slot.pointee, to: UInt.self) == unsafeBitCast(function, to: UInt.self)
        }
    }
}

/// Runs the tasks of a self-test.
final class ProbeExecutor: TaskExecutor {
    private let jobs = Locked<[UnownedJob]>([])

    func enqueue(_ job: consuming ExecutorJob) {
        _ = take(UnownedJob(job))
    }

    func take(_ job: UnownedJob) -> Bool {
        jobs { $0.append(job) }
        return true
    }

    /// Runs a detached task until it waits, and cancels it. Returns the addresses at which its jobs began, or nil if
    /// they weren't as expected.
    func probe(_ body: @escaping @Sendable () async throws -> Void) -> (start: UInt, childStart: UInt?, wait: UInt)? {
        let seenID = Locked<UInt32?>(nil)
        let task = Task.detached {
            seenID { $0 = withUnsafeCurrentTask { $0.map { JobHeader($0).id } } }
            try await body()
        }

        let before = runJobs()
        task.cancel()
        guard let wake = runJobs().first, let start = before.first, !start.isChild else { return nil }
        guard start.id == wake.id, start.id == seenID({ $0 }), start.id == JobHeader(task).id else { return nil }
        return (start.address, before.first { $0.isChild && $0.id > start.id }?.address, wake.address)
    }

    /// Returns true if a `TaskHandle` can cancel a task of another type than the one it casts to, and sees it end.
    func probeHandle() -> Bool {
        let wasCancelled = Locked(false)
        _ = Task.detached { () throws -> String in
            wasCancelled { $0 = Task.isCancelled }
            return "result"
        }
        guard let header = jobs({ $0.last }).map({ JobHeader($0) }), header.isTask else { return false }

        var handle = ConcurrencyRuntime.TaskHandle(object: Unmanaged.fromOpaque(header.pointer).takeUnretainedValue())
        let worksBeforeEnd = !handle.isLastReference() && handle.cancel() && !handle.cancel()
        _ = runJobs()
        return worksBeforeEnd && wasCancelled { $0 } && handle.isLastReference()
    }

    /// Lets two tasks wait for an actor, and returns the offset at which the actor refers to the newer one. Returns nil
    /// if its queue doesn't work as expected.
    func probeActor() -> Int? {
        let actor = ProbeActor()
        let address = UnsafeRawPointer(Unmanaged.passUnretained(actor).toOpaque())
        let tasks = [actor, actor].map { actor in Task.detached(executorPreference: self) { await actor.enter() } }
        for job in jobs({ $0.takeAll() }) {
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
        defer { withExtendedLifetime(tasks) { _ = runJobs() } }

        let (older, newer) = (JobHeader(tasks[0]), JobHeader(tasks[1]))
        let offset = stride(from: 16, to: 64, by: 8).first {
            address.load(fromByteOffset: $0, as: UnsafeRawPointer?.self) == newer.pointer
        }
        guard let offset, let drainJob = jobs({ $0.first }), JobHeader(drainJob).actor == address,
            newer.nextInQueue == older.pointer, older.nextInQueue == nil
        else {
            return nil
        }

        let queue = ConcurrencyRuntime.ActorQueue(drainJob: drainJob, actor: actor, headOffset: offset)
        let taken = queue.takeJobs()
        _ = runJobs()
        guard actor.entries({ $0 }) == 0 else { return nil }

        taken.forEach(queue.putBack)
        _ = runJobs()
        return actor.entries { $0 } == tasks.count ? offset : nil
    }

    @discardableResult
    func runJobs() -> [(id: UInt32, isChild: Bool, address: UInt)] {
        var tasks: [(id: UInt32, isChild: Bool, address: UInt)] = []
        while let job = jobs({ $0.popLast() }) {
            let header = JobHeader(job)
            if header.isTask {
                tasks.append((header.id, header.isChild, header.resumeAddress))
            }
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
        return tasks
    }
}

private actor ProbeActor {
    nonisolated let entries = Locked(0)

    func enter() {
        entries { $0 += 1 }
    }
}
