// SPDX-License-Identifier: MIT

import FakeConsulLibC
import Synchronization

/// Passes the sleeps of tasks to the clocks of their tests. Like `ConcurrencyRuntime`, it relies on unsupported parts
/// of Swift's runtime: the calls that start a sleep's timer, and the layout of the job that ends the sleep.
///
/// An instance exists only if a self-test has confirmed them.
struct SleepRuntime: Sendable {
    /// The functions that the runtime gives to Dispatch for a sleep.
    private var timerFunctions: Set<UInt> = []
    /// The functions with which the jobs of cancellable sleeps begin.
    private var jobFunctions: Set<UInt> = []
    /// True if Swift's clocks have returned the virtual time of a task.
    private(set) var hasVirtualClocks = true

    /// Nil if the program lacks `CFakeConsulSleeps`, the self-test has failed, or `FAKE_CONSUL_NO_TASK_HOOK=1` is set.
    static let shared: Self? = {
        guard SleepHooks.isSupported, Environment["FAKE_CONSUL_NO_TASK_HOOK"] != "1" else { return nil }

        // The first lookup allocates memory, which a hook must not do while an allocator reads the clock.
        _ = (Probe.current.get(), TestClock.current.get())
        SleepHooks(claims: claims, take: take, taskTime: taskTime).install()
        // The test needs its own thread, because the caller is in the middle of a job.
        return Threads.map([()]) { selfTest() }[0]
    }()

    // MARK: The hooks

    private static func claims(_ function: UInt) -> Bool {
        if let probe = Probe.current.get() {
            probe.timerFunction = function
            return true
        }
        // A task only has a clock once `shared` has its value.
        return TestClock.ofCurrentTask != nil && shared?.timerFunctions.contains(function) == true
    }

    private static func take(_ timer: SleepTimer) {
        if let probe = Probe.current.get() {
            return probe.take(timer)
        }

        let sleep = TaskSleep(timer, token: shared?.token(of: timer.job))
        guard let (clock, isDetached) = TestClock.ofCurrentTask else { return sleep.end(after: nil) }
        clock.begin(sleep, isDetached: isDetached)
    }

    private static func taskTime() -> Instant? {
        TestClock.current.get()?.taskTime ?? Probe.current.get()?.time
    }

    // MARK: The job of a sleep

    /// The job is a new task. Its function and its closure precede its first context, and the closure holds the token.
    private enum Layout {
        static let context: UInt = 64
        static let functionBeforeContext: UInt = 24
        static let closureBeforeContext: UInt = 16
        static let token: UInt = 16
        /// Before the sleep is cancelled, the token has the address of the sleeping task.
        static let cancelled: UInt = 2
    }

    private static func parts(of job: UInt, read: (UInt) -> UInt) -> (function: UInt, tokenField: UInt) {
        let context = read(job &+ Layout.context)
        let closure = read(context &- Layout.closureBeforeContext)
        return (read(context &- Layout.functionBeforeContext), closure &+ Layout.token)
    }

    private func token(of job: UnsafeRawPointer) -> TaskSleep.Token? {
        guard JobHeader(job).isTask else { return nil }

        let parts = Self.parts(of: UInt(bitPattern: job), read: Self.load)
        guard jobFunctions.contains(parts.function) else { return nil }

        let token = Self.load(parts.tokenField)
        return TaskSleep.Token { Self.load(token) == Layout.cancelled }
    }

    private static func load(_ address: UInt) -> UInt {
        UnsafePointer<Atomic<UInt>>(bitPattern: address)?.pointee.load(ordering: .acquiring) ?? 0
    }

    // MARK: The self-test

    /// Receives the sleep of one task. Only the self-test's thread uses it.
    private final class Probe: @unchecked Sendable {
        static let current = TaskLocal<Probe?>(wrappedValue: nil)

        var time = WallClock().now + .seconds(86_400)
        var timerFunction: UInt = 0
        var timer: SleepTimer?
        var task: UInt = 0
        var elapsed: [Duration] = []

        func take(_ timer: SleepTimer) {
            self.timer = timer
            task = withUnsafeCurrentTask { $0.map { UInt(bitPattern: JobHeader($0).pointer) } } ?? 0
        }
    }

    private static func selfTest() -> Self? {
        guard MemoryLayout<UnsafeCurrentTask>.size == 8, let pipe = try? Sockets.pipe() else { return nil }
        defer { [pipe.reader, pipe.writer].forEach { close($0) } }

        // The kernel reports a wrong address as an error, where reading it would crash.
        let readSafely = { (address: UInt) -> UInt in
            var value: UInt = 0
            guard let pointer = UnsafeRawPointer(bitPattern: address), write(pipe.writer, pointer, 8) == 8 else {
                return 0
            }
            return read(pipe.reader, &value, 8) == 8 ? value : 0
        }

        let forms: [@Sendable () async throws -> Void] = [
            { try await Task.sleep(nanoseconds: 60_000_000_000) },
            { try await ContinuousClock().sleep(for: .seconds(60)) },
            { try await SuspendingClock().sleep(for: .seconds(60)) },
            { try await ContinuousClock().sleep(for: .seconds(60), tolerance: .seconds(1)) },
        ]
        var runtime = Self()
        return forms.allSatisfy { runtime.learn($0, read: readSafely) } ? runtime : nil
    }

    /// Starts a sleep of a minute, and cancels it. Returns false if it doesn't work as expected.
    private mutating func learn(_ sleep: @escaping @Sendable () async throws -> Void, read: (UInt) -> UInt) -> Bool {
        let (executor, probe, minute) = (ProbeExecutor(), Probe(), Duration.seconds(60))
        let task = Probe.current.withValue(probe) {
            Task(executorPreference: executor) {
                let start = (continuous: ContinuousClock.now, suspending: SuspendingClock.now)
                try? await sleep()
                probe.elapsed = [ContinuousClock.now - start.continuous, SuspendingClock.now - start.suspending]
            }
        }
        executor.runJobs()

        let parts = probe.timer.map { Self.parts(of: UInt(bitPattern: $0.job), read: read) }
        let token = parts.map { read($0.tokenField) } ?? 0
        let stateBefore = read(token)
        probe.time = probe.time + minute
        task.cancel()
        executor.runJobs()

        guard let timer = probe.timer, let parts else { return false }
        defer { timer.start(after: .zero) }

        timerFunctions.insert(probe.timerFunction)
        jobFunctions.insert(parts.function)
        hasVirtualClocks = hasVirtualClocks && timer.duration == minute && probe.elapsed == [minute, minute]
        return stateBefore == probe.task && read(token) == Layout.cancelled && JobHeader(timer.job).isTask
            && timer.duration <= minute
    }
}
