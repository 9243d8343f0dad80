// SPDX-License-Identifier: MIT

/// The simulation that a `ClockController` advances.
protocol ClockControllerDelegate: AnyObject {
    var world: World { get }
    /// The time of the next event: either a cluster event or a client waking up.
    var nextEvent: Instant? { get }

    /// Brings the world up to the clock's time, and wakes the clients that are due.
    func run()
    func performEffects()
}

/// Owns a host's virtual clock, the clients that sleep on it, and the pending requests to advance it.
package final class ClockController {
    /// Called once: with true at the deadline, or with false if the simulation stops first.
    typealias Wake = (Bool) -> Void

    enum Goal {
        case by(Duration)
        /// To the next event, but no further than the limit.
        case nextEvent(limit: Instant)
    }

    private struct Advance {
        let goal: Goal
        let heartbeats: Heartbeats
        /// The maximum number of events between two stops.
        let limit: Int
        let completion: (Result<Void, FakeConsulError>) -> Void
        /// Set when the advance starts.
        var target: Instant?
    }

    weak var delegate: (any ClockControllerDelegate)?
    package private(set) var virtual: VirtualClock { didSet { shared { $0 = virtual } } }
    /// A copy of the clock for other threads.
    let shared: Locked<VirtualClock>

    private let loop: EventLoop
    private var sleepers = Sleepers()
    /// The pending advances. They run one after another.
    private var advances: [Advance] = []
    /// The number of ticks left for woken clients to go back to sleep. Nil while the clock is not waiting for them.
    private var ticksLeft: Int?
    /// The serial number of the current wait, so that late timers of earlier waits are ignored.
    private var currentWait = 0

    init(_ clock: VirtualClock, on loop: EventLoop, shared: Locked<VirtualClock>? = nil) {
        self.loop = loop
        virtual = clock
        self.shared = shared ?? Locked(clock)
        self.shared { $0 = clock }
    }

    // MARK: Reading and setting the time

    var now: Instant { virtual.time(at: loop.clock.now) }

    func pause() {
        virtual.pause(at: loop.clock.now)
    }

    func resume(rate: Double) {
        virtual.resume(at: loop.clock.now, rate: rate)
    }

    /// Moves the clock forward at once, without waiting for sleeping clients. Ignores a negative duration.
    package func skip(by duration: Duration) {
        if duration > .zero {
            virtual.advance(by: duration, at: loop.clock.now)
        }
    }

    /// Moves the clock forward if the cluster is too far ahead of it. A paused clock would never catch up by itself.
    func catchUp(with clusterTime: Instant, at realTime: Instant) {
        let lead = virtual.isPaused ? .zero : Cluster.maxClockLead
        let excess = clusterTime - virtual.time(at: realTime) - lead
        if excess > .zero {
            virtual.advance(by: excess, at: realTime)
        }
    }

    /// Replaces the clock, for example with that of another process.
    package func replace(with clock: VirtualClock) {
        virtual = clock
    }

    // MARK: Sleeping clients

    var sleeperCount: Int { sleepers.count }
    /// The earliest deadline of a sleeping client.
    var nextWakeUp: Instant? { sleepers.next }

    /// Calls `wake` when the virtual time reaches the deadline.
    ///
    /// - Returns: nil if the deadline has already passed. In that case, `wake` is called immediately.
    func sleep(until deadline: Instant, wake: @escaping Wake) -> EventID? {
        guard deadline > now else {
            wake(true)
            return nil
        }

        let id = sleepers.add(until: deadline, wake: wake)
        if sleepers.awake == 0, ticksLeft != nil {
            ticksLeft = nil
            loop.later(owner: self) { $0.continueAdvance() }
        }

        return id
    }

    /// Calls `work` at the deadline. Unlike after a sleep, an advance continues as soon as `work` returns.
    func schedule(at deadline: Instant, _ work: @escaping () -> Void) -> EventID {
        sleepers.add(until: deadline, isSynchronous: true) { reachedDeadline in
            if reachedDeadline {
                work()
            }
        }
    }

    func cancel(_ id: EventID) {
        sleepers.remove(id)
    }

    /// Wakes the client with the earliest deadline. Returns false if no client is due at this time.
    func wakeNext(upTo time: Instant) -> Bool {
        guard let wake = sleepers.takeNext(upTo: time) else { return false }
        wake(true)
        return true
    }

    /// Records that a woken client's task is running, which starts its time limit for going back to sleep.
    func sleeperDidResume() {
        // Otherwise, a client that never waits could restart the time limit forever.
        guard sleepers.awaitingThread > 0 else { return }
        sleepers.markRunning()
        if ticksLeft != nil, sleepers.awaitingThread == 0 {
            waitForSleepers()
        }
    }

    /// Records that a woken client needs no thread, because it runs in another process.
    func remoteSleeperDidResume() {
        sleepers.markRunning()
    }

    /// Ends all sleeps and advances, because the simulation is stopping.
    func shutDown() {
        while let wake = sleepers.takeNext(upTo: Instant(nanoseconds: .max)) {
            wake(false)
        }

        ticksLeft = nil
        for advance in advances.takeAll() {
            advance.completion(.success(()))
        }
    }

    // MARK: Advancing the clock

    /// Advances the clock. Everything that falls due happens in order. When a sleeping client wakes up, the clock waits
    /// for it to act and go back to sleep.
    func advance(
        _ goal: Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int = World.maxEventsPerAdvance,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) {
        advances.append(Advance(goal: goal, heartbeats: heartbeats, limit: limit, completion: completion))
        if advances.count == 1 {
            continueAdvance()
        }
    }

    private func continueAdvance() {
        while let simulation = delegate, let advance = advances.first, ticksLeft == nil {
            if sleepers.awake > 0 {
                return waitForSleepers()
            }

            guard let target = advance.target else {
                begin(advance, in: simulation)
                continue
            }

            do throws(FakeConsulError) {
                try move(simulation, to: min(target, sleepers.next ?? target), atMost: advance.limit)
            } catch {
                endAdvance(in: simulation, with: .failure(error))
                continue
            }

            simulation.run()
            if now >= target, sleepers.awake == 0 {
                endAdvance(in: simulation, with: .success(()))
            }
        }
    }

    private func begin(_ advance: Advance, in simulation: any ClockControllerDelegate) {
        simulation.run()
        // Any event may end the simulation, which also empties the queue.
        guard !advances.isEmpty else { return }

        do throws(FakeConsulError) {
            try simulation.world.cluster.check(advance.heartbeats)
        } catch {
            return advances.removeFirst().completion(.failure(error))
        }

        let target =
            switch advance.goal {
            case .by(let duration): now + duration
            case .nextEvent(let limit): min(limit, max(now, simulation.nextEvent ?? limit))
            }

        advances[0].target = target
        simulation.world.startHeartbeats(advance.heartbeats)
    }

    private func endAdvance(in simulation: any ClockControllerDelegate, with outcome: Result<Void, FakeConsulError>) {
        simulation.world.stopHeartbeats()
        simulation.run()
        if !advances.isEmpty {
            advances.removeFirst().completion(outcome)
        }
    }

    private func move(
        _ simulation: any ClockControllerDelegate,
        to target: Instant,
        atMost limit: Int
    ) throws(FakeConsulError) {
        defer { skip(by: simulation.world.cluster.now - now) }
        try simulation.world.advance(to: target, atMost: limit) {
            skip(by: simulation.world.cluster.now - now)
            simulation.performEffects()
        }
    }

    // MARK: Waiting for woken clients

    /// The number of ticks that the clock waits for woken clients that are running: 250 ms in total.
    private static let graceTicks = 50
    /// The number of ticks that it waits while a client's task has not been given a thread: 10 s in total.
    private static let graceTicksForThread = 2000
    private static let tick = Duration.milliseconds(5)
    /// The maximum length of a tick.
    private static let maxTick = Duration.milliseconds(600)

    private func waitForSleepers() {
        ticksLeft = sleepers.awaitingThread > 0 ? Self.graceTicksForThread : Self.graceTicks
        currentWait += 1
        startTick(currentWait)
    }

    private func startTick(_ wait: Int) {
        guard let left = ticksLeft else { return }
        guard left > 0 else {
            // The client has exited or is busy with something else, so the clock continues without it.
            sleepers.resetAwakeCounts()
            ticksLeft = nil
            return continueAdvance()
        }

        let end: @Sendable () -> Void = { [loop] in
            loop.perform { (loop.core as? Host)?.clock.endTick(wait, left) }
        }
        loop.schedule(after: Self.tick) {
            // In-process clients run on Swift's thread pool, so a tick lasts until the pool has a free thread.
            // Higher-priority tasks have their own queue, which can be busy while the default one is free.
            Task.detached(priority: .userInitiated) { _ = Task.detached(operation: end) }
        }

        loop.schedule(after: Self.maxTick, end)
    }

    /// Ends a tick, unless it has already ended.
    private func endTick(_ wait: Int, _ left: Int) {
        guard currentWait == wait, ticksLeft == left else { return }
        ticksLeft = left - 1
        startTick(wait)
    }
}

/// The clients that sleep in virtual time.
private struct Sleepers {
    typealias Wake = ClockController.Wake

    private struct Sleeper {
        let wake: Wake
        /// True if the client acts within `wake`, so that the clock need not wait for it.
        let isSynchronous: Bool
    }

    private var queue = EventQueue<Sleeper>()
    /// The number of clients that woke up and have not gone back to sleep yet. They may still be acting at this virtual
    /// time.
    private(set) var awake = 0
    /// The number of woken clients whose tasks have not started running yet.
    private(set) var awaitingThread = 0

    var count: Int { queue.count }
    var next: Instant? { queue.next }

    @discardableResult
    mutating func add(
        until deadline: Instant,
        isSynchronous: Bool = false,
        wake: @escaping Wake
    ) -> EventID {
        if !isSynchronous {
            awake = max(0, awake - 1)
        }
        return queue.schedule(at: deadline, Sleeper(wake: wake, isSynchronous: isSynchronous))
    }

    mutating func remove(_ id: EventID) {
        queue.cancel(id)
    }

    /// Removes the client with the earliest deadline and returns its closure, if that deadline has been reached.
    mutating func takeNext(upTo time: Instant) -> Wake? {
        guard let (_, sleeper) = queue.popNext(upTo: time) else { return nil }
        if !sleeper.isSynchronous {
            awake += 1
            awaitingThread += 1
        }
        return sleeper.wake
    }

    mutating func markRunning() {
        awaitingThread = max(0, awaitingThread - 1)
    }

    mutating func resetAwakeCounts() {
        awake = 0
        awaitingThread = 0
    }
}
