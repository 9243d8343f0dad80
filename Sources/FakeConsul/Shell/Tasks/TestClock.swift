// SPDX-License-Identifier: MIT

/// Connects the tasks of one test to its simulation's clock. They find it as a task-local value.
///
/// With `clock: .virtual`, they sleep on that clock, and read their time from it. Otherwise, their sleeps are only
/// observed. May be used from any thread.
final class TestClock: Sendable {
    static let current = TaskLocal<TestClock?>(wrappedValue: nil)

    let isVirtual: Bool
    private let loop: EventLoop
    private let time: Locked<VirtualClock>
    private let presence: ClientPresence
    /// The hash value of the task that runs the test's body, while it does.
    private let testTask = Locked<Int?>(nil)
    /// The clock of the tasks that outlive the simulation. It follows real time.
    private let timeAfterStop = Locked<VirtualClock?>(nil)

    init(isVirtual: Bool, on loop: EventLoop, time: Locked<VirtualClock>, presence: ClientPresence) {
        self.isVirtual = isVirtual
        self.loop = loop
        self.time = time
        self.presence = presence
        if isVirtual {
            presence.recordClockTaken()
        }
    }

    /// The reason why tasks can't follow a virtual clock in this process; nil if they can.
    static var obstacleToVirtualTime: String? {
        obstacle(
            isSupported: SleepHooks.isSupported,
            clocks: SystemClocks.current.get(),
            hasPassedSelfTest: SleepRuntime.shared?.hasVirtualClocks == true
        )
    }

    static func obstacle(isSupported: Bool, clocks: SystemClocks, hasPassedSelfTest: Bool) -> String? {
        guard isSupported else {
            return "only works on Linux, because other systems don't let a program replace their clocks and timers"
        }

        switch clocks {
        case .real:
            return "needs the product FakeConsulSystemClocks, so add it to the dependencies of your test target"
        case .overridden:
            return "doesn't work, because a sanitizer or another library overrides FakeConsulSystemClocks"
        case .virtual where !hasPassedSelfTest:
            return "can't take over Task.sleep: FAKE_CONSUL_NO_TASK_HOOK is set, another library overrides the timers "
                + "of Dispatch, or this Swift runtime has failed the self-test"
        case .virtual:
            return nil
        }
    }

    /// Makes this the clock of `body`, and of the tasks that it starts. The first caller is the test itself.
    func bind<Result>(
        isolation: isolated (any Actor)? = #isolation,
        _ body: () async throws -> Result
    ) async rethrows -> Result {
        guard SleepRuntime.shared != nil else { return try await body() }

        if isVirtual {
            DetachedTasks.startTracking()
        }
        let isTest = testTask { task in
            defer { task = task ?? Self.currentTask }
            return task == nil
        }
        defer { testTask { $0 = isTest ? nil : $0 } }

        return try await Self.current.withValue(self, operation: body, isolation: isolation)
    }

    private static var currentTask: Int? { withUnsafeCurrentTask { $0?.hashValue } }

    /// The clock of the calling task's test; nil if it has none, or if that clock leaves the task's sleeps alone.
    static var ofCurrentTask: (clock: TestClock, isDetached: Bool)? {
        let own = current.get()
        // `simulate` has its own rules for real sleeps.
        guard let clock = own ?? DetachedTasks.clockOfCurrentTask, clock.loop.simulation == nil else { return nil }
        return (clock, own == nil)
    }

    /// Lets the remaining tasks continue in real time. Must be called when the simulation stops.
    func stop() {
        let (realTime, virtualTime) = (loop.clock.now, now)
        timeAfterStop { $0 = $0 ?? VirtualClock(realTime: realTime, virtualTime: virtualTime) }
        if isVirtual {
            DetachedTasks.forget(self)
        }
    }

    var hasStopped: Bool { timeAfterStop { $0 != nil } }

    private var now: Instant { (timeAfterStop { $0 } ?? time { $0 }).time(at: loop.clock.now) }

    /// The time that the system's clocks show to the test's tasks; nil for the real time.
    var taskTime: Instant? { isVirtual ? now : nil }

    /// Takes over a sleep of the calling task.
    func begin(_ sleep: TaskSleep, isDetached: Bool) {
        let followsClock = isVirtual && !isDetached
        guard !hasStopped else { return sleep.end(after: followsClock ? sleep.duration : nil) }
        guard followsClock else {
            return presence.realSleeps.observe(sleep, isDetached: isDetached) { [time, wallClock = loop.clock] in
                time { $0 }.time(at: wallClock.now)
            }
        }

        let deadline = now + sleep.duration
        let isTest = testTask { $0 } == Self.currentTask
        loop.perform { [self] in
            guard let host = loop.core as? Host, !hasStopped else { return sleep.end(after: deadline - now) }

            // After the stop, the rest of the sleep takes real time.
            let wake = { [self] in sleep.end(after: deadline - now) }
            if isTest, host.clock.virtual.isPaused {
                host.clock.advanceForTest(to: deadline, then: wake)
            } else {
                _ = host.clock.sleep(until: deadline, isCancelled: { sleep.isCancelled }) { _ in
                    sleep.isCancelled ? sleep.end(after: .zero) : wake()
                }
                host.observers.notify()
            }
        }
    }
}

/// Finds the tests of detached tasks, which have no task-local values. They stay in real time, so a test with a virtual
/// clock must know about their sleeps.
private enum DetachedTasks {
    /// The clocks of all tasks that such tests have started, by the task's ID.
    private static let clocks = Locked<[UInt32: TestClock]>([:])
    private static let runtime = Locked<ConcurrencyRuntime?>(nil)
    private static let tracking: Void = {
        guard let loaded = ConcurrencyRuntime.load() else { return }

        runtime { $0 = loaded }
        loaded.observeNewTasks { id in
            if let clock = TestClock.current.get() ?? clockOfCurrentTask, clock.isVirtual, !clock.hasStopped {
                clocks { $0[id] = clock }
            }
        }
    }()

    static func startTracking() {
        tracking
    }

    static var clockOfCurrentTask: TestClock? {
        runtime { $0 }?.currentTaskID.flatMap { id in clocks { $0[id] } }
    }

    static func forget(_ clock: TestClock) {
        clocks { $0 = $0.filter { $0.value !== clock } }
    }
}
