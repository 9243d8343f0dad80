// SPDX-License-Identifier: MIT

struct Jump {
    enum Goal {
        case by(Duration)
        /// To the next event, but no further than the limit.
        case nextEvent(limit: Instant)
    }

    let goal: Goal
    let heartbeats: Heartbeats
    /// The maximum number of events between two stops.
    let limit: Int
    let landed: (Result<Void, FaultRefusal>) -> Void
    /// Set when the advance starts.
    var target: Instant?
}

/// The pending clock advances. They run one after another.
struct Jumps {
    var queue: [Jump] = []
    /// The number of ticks left for woken clients to go back to sleep. Nil while the clock is not waiting for them.
    var turnsLeft: Int?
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
        if sleepers.awake == 0, jumps.turnsLeft != nil {
            jumps.turnsLeft = nil
            loop.later { [weak self] in self?.continueJump() }
        }

        return id
    }

    /// Records that a woken client is running, which starts its time limit for going back to sleep.
    func sleeperRuns() {
        // Otherwise, a client that never waits could restart the time limit forever.
        guard sleepers.withoutThread > 0 else { return }
        sleepers.runs()
        if jumps.turnsLeft != nil, sleepers.withoutThread == 0 {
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
            carryOutEffects()
            guard let wake = sleepers.takeNext(upTo: time) else { return }
            wake(true)
        }
    }

    /// Ends all sleeps and advances, because the simulation is stopping.
    func endSleepsAndJumps() {
        while let wake = sleepers.takeNext(upTo: Instant(nanoseconds: .max)) {
            wake(false)
        }

        let left = jumps.queue
        jumps = Jumps()

        for jump in left {
            jump.landed(.success(()))
        }

        tellWatchers()
    }

    // MARK: Changes

    /// Calls `handler` after the next event in the cluster, or after a few milliseconds at the latest, because the
    /// caller may also be waiting for a client's own state.
    func onChange(_ tell: @escaping () -> Void) {
        watchers.append(tell)
        watchedTrace = world.cluster.trace.recorded
        loop.schedule(after: Self.turn * 2) { [weak self] in self?.tellWatchers() }
    }

    func tellWatchersOfChange() {
        if !watchers.isEmpty, watchedTrace != world.cluster.trace.recorded {
            tellWatchers()
        }
    }

    private func tellWatchers() {
        for tell in watchers.takeAll() {
            tell()
        }
    }

    // MARK: Advancing the clock

    /// Advances the clock. Everything that falls due happens in order. When a sleeping client wakes up, the clock waits
    /// for it to act and go back to sleep.
    func jump(
        _ goal: Jump.Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int = World.maxEventsPerMove,
        landed: @escaping (Result<Void, FaultRefusal>) -> Void
    ) {
        jumps.queue.append(Jump(goal: goal, heartbeats: heartbeats, limit: limit, landed: landed))
        if jumps.queue.count == 1 {
            continueJump()
        }
    }

    private func continueJump() {
        while let jump = jumps.queue.first, jumps.turnsLeft == nil {
            if sleepers.awake > 0 {
                return waitForSleepers()
            }

            guard let target = jump.target else {
                begin(jump)
                continue
            }

            do throws(FaultRefusal) {
                try move(to: min(target, sleepers.next ?? target), atMost: jump.limit)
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

    private func begin(_ jump: Jump) {
        run()
        // Any event may end the simulation, which also empties the queue.
        guard !jumps.queue.isEmpty else { return }

        do throws(FaultRefusal) {
            try world.cluster.check(jump.heartbeats)
        } catch {
            return jumps.queue.removeFirst().landed(.failure(error))
        }

        jumps.queue[0].target = target(of: jump.goal)
        world.startHeartbeats(jump.heartbeats)
    }

    private func end(_ outcome: Result<Void, FaultRefusal>) {
        world.stopHeartbeats()
        run()
        if !jumps.queue.isEmpty {
            jumps.queue.removeFirst().landed(outcome)
        }
    }

    private func move(to target: Instant, atMost limit: Int) throws(FaultRefusal) {
        defer { followCluster() }
        try world.move(to: target, atMost: limit) {
            followCluster()
            carryOutEffects()
        }
    }

    /// Advances the clock to the time that the cluster has reached.
    private func followCluster() {
        let ahead = world.cluster.now - now
        if ahead > .zero {
            clock.advance(by: ahead, at: loop.clock.now)
        }
    }

    private func target(of goal: Jump.Goal) -> Instant {
        switch goal {
        case .by(let duration): now + duration
        case .nextEvent(let limit): min(limit, max(now, nextEvent ?? limit))
        }
    }

    /// The number of ticks that the clock waits for woken clients that are running: 250 ms in total.
    private static let turns = 50
    /// The number of ticks that it waits while a client's task has not been given a thread: 10 s in total.
    private static let turnsForThread = 2000
    private static let turn = Duration.milliseconds(5)
    /// The maximum length of a tick.
    private static let slowTurn = Duration.milliseconds(600)

    private func waitForSleepers() {
        jumps.turnsLeft = sleepers.withoutThread > 0 ? Self.turnsForThread : Self.turns
        jumps.wait += 1
        takeTurn(jumps.wait)
    }

    private func takeTurn(_ wait: Int) {
        guard let left = jumps.turnsLeft else { return }
        guard left > 0 else {
            // The client has exited or is busy with something else, so the clock continues without it.
            sleepers.forgetAwake()
            jumps.turnsLeft = nil
            return continueJump()
        }

        let end: @Sendable () -> Void = { [loop] in
            loop.perform { (loop.core as? Host)?.endTurn(wait, left) }
        }
        loop.schedule(after: Self.turn) {
            // In-process clients run on Swift's thread pool, so a tick lasts until the pool has a free thread.
            // Higher-priority tasks have their own queue, which can be busy while the default one is free.
            Task.detached(priority: .userInitiated) { _ = Task.detached(operation: end) }
        }

        loop.schedule(after: Self.slowTurn, end)
    }

    /// Ends a tick, unless it has already ended.
    private func endTurn(_ wait: Int, _ left: Int) {
        guard jumps.wait == wait, jumps.turnsLeft == left else { return }
        jumps.turnsLeft = left - 1
        takeTurn(wait)
    }
}

/// The clients that sleep in virtual time.
struct Sleepers {
    /// Called once: with true at the deadline, or with false if the simulation stops first.
    typealias Wake = (Bool) -> Void

    private struct Sleeper {
        let wake: Wake
        /// True if the client acts within `wake`, so that the clock need not wait for it.
        let actsAtOnce: Bool
    }

    private var queue = EventQueue<Sleeper>()
    /// The number of clients that woke up and have not gone back to sleep yet. They may still be acting at this virtual
    /// time.
    private(set) var awake = 0
    /// The number of woken clients whose tasks have not started running yet.
    private(set) var withoutThread = 0

    var count: Int { queue.count }
    var next: Instant? { queue.next }

    @discardableResult
    mutating func add(
        until deadline: Instant,
        actsAtOnce: Bool = false,
        wake: @escaping Wake
    ) -> EventID {
        if !actsAtOnce {
            awake = max(0, awake - 1)
        }
        return queue.schedule(at: deadline, Sleeper(wake: wake, actsAtOnce: actsAtOnce))
    }

    mutating func remove(_ id: EventID) {
        queue.cancel(id)
    }

    /// Removes the client with the earliest deadline and returns its closure, if that deadline has been reached.
    mutating func takeNext(upTo time: Instant) -> Wake? {
        guard let (_, sleeper) = queue.popNext(upTo: time) else { return nil }
        if !sleeper.actsAtOnce {
            awake += 1
            withoutThread += 1
        }
        return sleeper.wake
    }

    mutating func runs() {
        withoutThread = max(0, withoutThread - 1)
    }

    mutating func forgetAwake() {
        awake = 0
        withoutThread = 0
    }
}
