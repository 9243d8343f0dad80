// SPDX-License-Identifier: MIT

struct ClockAdvance {
    enum Goal {
        case by(Duration)
        /// To the next event, but no further than the limit.
        case nextEvent(limit: Instant)
    }

    let goal: Goal
    let heartbeats: Heartbeats
    /// The maximum number of events between two stops.
    let limit: Int
    let completion: (Result<Void, FaultError>) -> Void
    /// Set when the advance starts.
    var target: Instant?
}

/// The pending clock advances. They run one after another.
struct ClockAdvanceQueue {
    var queue: [ClockAdvance] = []
    /// The number of ticks left for woken clients to go back to sleep. Nil while the clock is not waiting for them.
    var ticksLeft: Int?
    /// The serial number of the current wait, so that late timers of earlier waits are ignored.
    var wait = 0
}

extension Host {
    var now: Instant { clock.time(at: loop.clock.now) }

    func pause() {
        clock.pause(at: loop.clock.now)
        run()
    }

    func resume(rate: Double) {
        clock.resume(at: loop.clock.now, rate: rate)
        run()
    }

    /// The time of the next event: either a cluster event or a client waking up.
    var nextEvent: Instant? {
        guard let sleeper = sleepers.next else { return world.cluster.machines.nextDeadline }
        return world.cluster.machines.nextDeadline.map { min($0, sleeper) } ?? sleeper
    }

    // MARK: Sleeping clients

    /// Calls `wake` when the virtual time reaches the deadline.
    ///
    /// - Returns: nil if the deadline has already passed. In that case, `wake` is called immediately.
    func sleep(until deadline: Instant, wake: @escaping Sleepers.Wake) -> EventID? {
        guard deadline > now else {
            wake(true)
            return nil
        }

        let id = sleepers.add(until: deadline, wake: wake)
        if sleepers.awake == 0, advances.ticksLeft != nil {
            advances.ticksLeft = nil
            loop.later { [weak self] in self?.continueAdvance() }
        }

        return id
    }

    /// Records that a woken client is running, which starts its time limit for going back to sleep.
    func sleeperDidResume() {
        // Otherwise, a client that never waits could restart the time limit forever.
        guard sleepers.awaitingThread > 0 else { return }
        sleepers.markRunning()
        if advances.ticksLeft != nil, sleepers.awaitingThread == 0 {
            waitForSleepers()
        }
    }

    /// Advances the cluster, and wakes the clients that are due.
    ///
    /// While clients are sleeping, this steps from event to event, so that a busy machine does not look like a slow
    /// cluster to them.
    func catchUp(to time: Instant) {
        for _ in 0..<Self.maxEventsToCatchUp {
            guard sleepers.count > 0, let next = nextEvent, next < time else { break }
            step(to: next)
        }
        step(to: time)
    }

    /// Beyond this limit, clients wake up late. Without it, more clients than the machine can simulate would stall the
    /// loop.
    private static let maxEventsToCatchUp = 20_000

    private func step(to time: Instant) {
        world.cluster.advance(to: time)
        while sleepers.count > 0 {
            performEffects()
            guard let wake = sleepers.takeNext(upTo: time) else { return }
            wake(true)
        }
    }

    /// Ends all sleeps and advances, because the simulation is stopping.
    func endSleepsAndAdvances() {
        while let wake = sleepers.takeNext(upTo: Instant(nanoseconds: .max)) {
            wake(false)
        }

        let left = advances.queue
        advances = ClockAdvanceQueue()

        for advance in left {
            advance.completion(.success(()))
        }

        notifyWatchers()
    }

    // MARK: Changes

    /// Calls `handler` after the next event in the cluster, or after a few milliseconds at the latest, because the
    /// caller may also be waiting for a client's own state.
    func onChange(_ handler: @escaping () -> Void) {
        watchers.append(handler)
        watchedTrace = world.cluster.trace.recorded
        loop.schedule(after: Self.tick * 2) { [weak self] in self?.notifyWatchers() }
    }

    func notifyWatchersIfChanged() {
        if !watchers.isEmpty, watchedTrace != world.cluster.trace.recorded {
            notifyWatchers()
        }
    }

    private func notifyWatchers() {
        for handler in watchers.takeAll() {
            handler()
        }
    }

    // MARK: Advancing the clock

    /// Advances the clock. Everything that falls due happens in order. When a sleeping client wakes up, the clock waits
    /// for it to act and go back to sleep.
    func advanceClock(
        _ goal: ClockAdvance.Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int = World.maxEventsPerAdvance,
        completion: @escaping (Result<Void, FaultError>) -> Void
    ) {
        advances.queue.append(ClockAdvance(goal: goal, heartbeats: heartbeats, limit: limit, completion: completion))
        if advances.queue.count == 1 {
            continueAdvance()
        }
    }

    private func continueAdvance() {
        while let advance = advances.queue.first, advances.ticksLeft == nil {
            if sleepers.awake > 0 {
                return waitForSleepers()
            }

            guard let target = advance.target else {
                begin(advance)
                continue
            }

            do throws(FaultError) {
                try move(to: min(target, sleepers.next ?? target), atMost: advance.limit)
            } catch {
                end(.failure(error))
                continue
            }

            run()
            if now >= target, sleepers.awake == 0 {
                end(.success(()))
            }
        }
    }

    private func begin(_ advance: ClockAdvance) {
        run()
        // Any event may end the simulation, which also empties the queue.
        guard !advances.queue.isEmpty else { return }

        do throws(FaultError) {
            try world.cluster.check(advance.heartbeats)
        } catch {
            return advances.queue.removeFirst().completion(.failure(error))
        }

        advances.queue[0].target = target(of: advance.goal)
        world.startHeartbeats(advance.heartbeats)
    }

    private func end(_ outcome: Result<Void, FaultError>) {
        world.stopHeartbeats()
        run()
        if !advances.queue.isEmpty {
            advances.queue.removeFirst().completion(outcome)
        }
    }

    private func move(to target: Instant, atMost limit: Int) throws(FaultError) {
        defer { syncClockToCluster() }
        try world.advance(to: target, atMost: limit) {
            syncClockToCluster()
            performEffects()
        }
    }

    /// Advances the clock to the time that the cluster has reached.
    private func syncClockToCluster() {
        let ahead = world.cluster.now - now
        if ahead > .zero {
            clock.advance(by: ahead, at: loop.clock.now)
        }
    }

    private func target(of goal: ClockAdvance.Goal) -> Instant {
        switch goal {
        case .by(let duration): now + duration
        case .nextEvent(let limit): min(limit, max(now, nextEvent ?? limit))
        }
    }

    /// The number of ticks that the clock waits for woken clients that are running: 250 ms in total.
    private static let graceTicks = 50
    /// The number of ticks that it waits while a client's task has not been given a thread: 10 s in total.
    private static let graceTicksForThread = 2000
    private static let tick = Duration.milliseconds(5)
    /// The maximum length of a tick.
    private static let maxTick = Duration.milliseconds(600)

    private func waitForSleepers() {
        advances.ticksLeft = sleepers.awaitingThread > 0 ? Self.graceTicksForThread : Self.graceTicks
        advances.wait += 1
        startTick(advances.wait)
    }

    private func startTick(_ wait: Int) {
        guard let left = advances.ticksLeft else { return }
        guard left > 0 else {
            // The client has exited or is busy with something else, so the clock continues without it.
            sleepers.resetAwakeCounts()
            advances.ticksLeft = nil
            return continueAdvance()
        }

        let end: @Sendable () -> Void = { [loop] in
            loop.perform { (loop.core as? Host)?.endTick(wait, left) }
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
        guard advances.wait == wait, advances.ticksLeft == left else { return }
        advances.ticksLeft = left - 1
        startTick(wait)
    }
}

/// The clients that sleep in virtual time.
struct Sleepers {
    /// Called once: with true at the deadline, or with false if the simulation stops first.
    typealias Wake = (Bool) -> Void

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
