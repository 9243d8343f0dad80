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

    /// A wait in real time for clients that may still be acting at the current virtual time.
    private struct Wait {
        /// The real time.
        let start: Instant
        /// The ticks since the last request or response.
        var quietTicks = 0
        var ticksPassed = 0
        var hasEndlessRequests = false
    }

    private struct Advance {
        let id: Int
        let goal: Goal
        let heartbeats: Heartbeats
        /// The number of events between two stops after which the advance fails; nil for no limit.
        let limit: Int?
        let completion: (Result<Void, FakeConsulError>) -> Void
        /// Set when the advance starts.
        var target: Instant?
        var eventsSinceStop = 0
    }

    weak var delegate: (any ClockControllerDelegate)?
    package private(set) var virtual: VirtualClock { didSet { shared { $0 = virtual } } }
    /// A copy of the clock for other threads.
    let shared: Locked<VirtualClock>

    private let loop: EventLoop
    private var sleepers = Sleepers()
    /// The pending advances. They run one after another.
    private var advances: [Advance] = []
    private var lastAdvanceID = 0
    /// Nil while the clock is not waiting for clients.
    private var wait: Wait?
    /// The running handlers of watches that an advance waits for, with the timers that limit the wait.
    private var handlers: [ProbeID: EventID] = [:]
    /// The serial number of the current tick, so that late timers of earlier ticks are ignored.
    private var currentTick = 0
    /// The time of the latest stop of an advance. If clients sleep on the clock, it is kept until the next input.
    private var lastStop: Instant?
    /// A time at which an advance has continued without a client: the first for a loop, or else the latest.
    private(set) var missedClient: (at: Instant, isLoop: Bool)?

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
        lastStop = nil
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

    /// The number of sleeping clients and timers.
    var sleeperCount: Int { sleepers.count }
    var sleepingClientCount: Int { sleepers.sleepCount }
    /// The earliest deadline of a sleeping client.
    var nextWakeUp: Instant? { sleepers.next }

    /// Calls `wake` when the virtual time reaches the deadline.
    ///
    /// - Parameter task: identifies the sleeping task; nil for a client in another process.
    /// - Returns: nil if the deadline has already passed. In that case, `wake` is called immediately.
    func sleep(until deadline: Instant, task: Int? = nil, wake: @escaping Wake) -> EventID? {
        guard deadline > now else {
            wake(true)
            return nil
        }

        let id = sleepers.add(Sleepers.Sleep(task: task, duration: deadline - now), until: deadline, wake: wake)
        prolongWait()
        endWaitIfSettled()
        return id
    }

    /// Calls `work` at the deadline. Unlike after a sleep, an advance continues as soon as `work` returns.
    func schedule(at deadline: Instant, _ work: @escaping () -> Void) -> EventID {
        sleepers.addTimer(at: deadline) { reachedDeadline in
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
        if wait != nil, sleepers.awaitingThread == 0 {
            waitForSleepers()
        }
    }

    /// Records that a woken client needs no thread, because it runs in another process.
    func remoteSleeperDidResume() {
        sleepers.markRunning()
    }

    /// Makes the next advance wait for a client that may be about to start.
    func expectClient() {
        sleepers.expectClient()
    }

    /// Records that a request has arrived.
    func requestDidBegin(_ request: Request, id: RequestID) {
        inputDidArrive()
        guard !request.isOwn else { return }

        sleepers.requestDidBegin(id, isEarlyQuery: !isAdvancing && request.blockingIndex != nil)
        prolongWait()
    }

    /// Records that a request has ended. Does nothing if it is not a client's.
    ///
    /// - Parameter hasResponse: false if the client itself has ended the request.
    func requestDidEnd(_ id: RequestID, hasResponse: Bool) {
        if sleepers.requestDidEnd(id, hasResponse: hasResponse) {
            prolongWait()
        }
    }

    /// Stops the clock and ends all sleeps and advances, because the simulation is stopping.
    func shutDown() {
        pause()
        while let wake = sleepers.takeNext(upTo: Instant(nanoseconds: .max)) {
            wake(false)
        }

        wait = nil
        for advance in advances.takeAll() {
            advance.completion(.failure(.stopped))
        }
    }

    // MARK: Handlers of watches

    /// Makes advances wait for a handler, so that it takes no virtual time and its watch sees every change.
    ///
    /// - Parameter onTimeout: called if an advance continues without the handler.
    func handlerDidStart(_ id: ProbeID, onTimeout: @escaping () -> Void) {
        stopWaiting(forHandler: id)
        handlers[id] = loop.schedule(after: loop.timeouts.watchHandler, owner: self) { controller in
            if controller.isAdvancing {
                onTimeout()
            }
            controller.stopWaiting(forHandler: id)
        }
    }

    func stopWaiting(forHandler id: ProbeID) {
        guard let timer = handlers.removeValue(forKey: id) else { return }

        loop.cancel(timer)
        if handlers.isEmpty, isAdvancing {
            loop.later(owner: self) { $0.continueAdvance() }
        }
    }

    func stopWaitingForHandlers() {
        for id in Array(handlers.keys) {
            stopWaiting(forHandler: id)
        }
    }

    // MARK: Advancing the clock

    /// The number of events after which an advance yields to the event loop, for requests, signals and cancellation.
    private static let eventsPerSlice = 4_096

    /// Enough for a few requests to a healthy cluster.
    private static let maxOvershoot = Duration.milliseconds(100)

    var isAdvancing: Bool { !advances.isEmpty }

    /// The time beyond which a paused clock must not move by itself to complete a request; nil if it may. Otherwise, a
    /// slow request would carry it past the deadlines of other clients, and past the end of the advance.
    var overshootLimit: Instant? { lastStop.map { $0 + Self.maxOvershoot } }

    /// Lifts that limit, unless an advance is under way.
    func inputDidArrive() {
        if !isAdvancing {
            lastStop = nil
        }
    }

    /// Advances the clock. Everything that falls due happens in order. When a sleeping client wakes up, the clock waits
    /// for it to act and go back to sleep.
    ///
    /// - Returns: the ID for `cancelAdvance`.
    @discardableResult
    func advance(
        _ goal: Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int? = World.maxEventsPerAdvance,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) -> Int {
        lastAdvanceID += 1
        let id = lastAdvanceID
        advances.append(Advance(id: id, goal: goal, heartbeats: heartbeats, limit: limit, completion: completion))
        if advances.count == 1 {
            continueAdvance()
        }

        return id
    }

    /// Ends an advance where it is, without calling its completion.
    func cancelAdvance(_ id: Int) {
        guard let index = advances.firstIndex(where: { $0.id == id }) else { return }

        if advances.remove(at: index).target != nil {
            delegate?.world.stopHeartbeats()
        }
        if index == 0 {
            wait = nil
            lastStop = nil
            continueAdvance()
        }
    }

    private func continueAdvance() {
        var budget = Self.eventsPerSlice
        while let simulation = delegate, let advance = advances.first, wait == nil, handlers.isEmpty {
            guard sleepers.areSettled else { return waitForSleepers() }

            guard let target = advance.target else {
                begin(advance, in: simulation)
                continue
            }

            guard budget > 0 else { return loop.later(owner: self) { $0.continueAdvance() } }

            if let limit = advance.limit, advance.eventsSinceStop >= limit {
                endAdvance(in: simulation, with: .failure(.tooManyEvents(limit, stoppedAt: now)))
                continue
            }

            advances[0].eventsSinceStop += budget
            guard let count = try? move(simulation, to: min(target, sleepers.next ?? target), atMost: budget) else {
                budget = 0
                continue
            }

            // A stop counts too, because timers alone can keep an advance busy.
            budget -= count + 1
            if !advances.isEmpty {
                advances[0].eventsSinceStop = 0
            }

            lastStop = virtual.isPaused ? min(now, target) : nil
            simulation.run()
            if advances.first?.id == advance.id, now >= target, sleepers.areSettled, handlers.isEmpty {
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

        // Consecutive advances add up exactly, although a request may have moved the clock a little further.
        let start = max(lastStop ?? now, now - Self.maxOvershoot)
        let target =
            switch advance.goal {
            case .by(let duration): start + duration
            case .nextEvent(let limit): min(limit, max(now, simulation.nextEvent ?? limit))
            }

        if case .by = advance.goal {
            sleepers.expectTimeouts()
        }

        advances[0].target = target
        simulation.world.startHeartbeats(advance.heartbeats)
    }

    private func endAdvance(in simulation: any ClockControllerDelegate, with outcome: Result<Void, FakeConsulError>) {
        // The test may now await a request, which must then complete by itself.
        let isStepOfWait = if case .nextEvent? = advances.first?.goal { true } else { false }
        if isStepOfWait || !sleepers.hasClients {
            lastStop = nil
        }

        simulation.world.stopHeartbeats()
        simulation.run()
        if !advances.isEmpty {
            advances.removeFirst().completion(outcome)
        }
    }

    /// Returns the number of events that ran, and throws if more are due than the limit allows.
    private func move(
        _ simulation: any ClockControllerDelegate,
        to target: Instant,
        atMost limit: Int
    ) throws(FakeConsulError) -> Int {
        defer { skip(by: simulation.world.cluster.now - now) }
        let flush = {
            self.skip(by: simulation.world.cluster.now - self.now)
            simulation.performEffects()
        }

        // Stop at a response, so that its client can react to it.
        sleepers.parkNewRequests()
        var eventCount = 0
        while sleepers.hasParkedRequests, eventCount < limit,
            let next = simulation.world.cluster.machines.nextDeadline, next <= target
        {
            eventCount += 1
            simulation.world.cluster.advance(to: next)
            guard !simulation.world.cluster.effects.hasHandlerCall else { return eventCount }

            flush()
            guard sleepers.areSettled else { return eventCount }
        }

        return try eventCount
            + simulation.world.advance(
                to: max(target, simulation.world.cluster.now),
                atMost: limit - eventCount,
                flush: flush
            )
    }

    // MARK: Waiting for woken clients

    /// The number of ticks without a request or a response after which the clock stops waiting.
    private var graceTicks: Int {
        switch sleepers.reasonToWait {
        case .thread: 2_000
        case .loop: 400
        case .unknown: 50
        case .furtherRequests: 2
        }
    }

    /// The real time for which a wait goes on while a client may just lack a CPU.
    private static let maxWaitForCPU = Duration.seconds(3)
    /// The number of ticks after which requests no longer prolong a wait, because a client may never stop sending them.
    private static let maxProlongedTicks = 250
    private static let tick = Duration.milliseconds(5)
    /// The maximum length of a tick.
    private static let maxTick = Duration.milliseconds(600)

    private func waitForSleepers() {
        wait = Wait(start: loop.clock.now)
        startTick()
    }

    private func startTick() {
        currentTick += 1
        let end: @Sendable () -> Void = { [loop, currentTick] in
            loop.perform { (loop.core as? Host)?.clock.endTick(currentTick) }
        }

        loop.schedule(after: Self.tick, owner: self) { [currentTick] controller in
            guard controller.wait != nil, controller.currentTick == currentTick else { return }

            // In-process clients run on Swift's thread pool, so a tick lasts until the pool has a free thread.
            // Higher-priority tasks have their own queue, which can be busy while the default one is free.
            Task.detached(priority: .userInitiated) { _ = Task.detached(operation: end) }
            controller.loop.schedule(after: Self.maxTick, owner: controller) { $0.endTick(currentTick) }
        }
    }

    /// Ends a tick, unless it has already ended.
    private func endTick(_ tick: Int) {
        guard currentTick == tick, var wait else { return }

        wait.quietTicks += 1
        wait.ticksPassed += 1
        self.wait = wait
        guard wait.quietTicks >= graceTicks else { return startTick() }

        if sleepers.lacksReaction, loop.clock.now - wait.start < Self.maxWaitForCPU, Threads.isAnotherRunnable == true {
            return startTick()
        }

        // The clients have exited, are busy with something else, or wait for virtual time.
        let isLoop = sleepers.reasonToWait == .loop || wait.hasEndlessRequests && sleepers.lacksReaction
        if sleepers.isClientMissing || isLoop, missedClient?.isLoop != true {
            missedClient = (now, isLoop)
        }
        sleepers.giveUpWaiting()
        self.wait = nil
        continueAdvance()
    }

    private func prolongWait() {
        if let current = wait, current.ticksPassed < Self.maxProlongedTicks {
            wait?.quietTicks = 0
        } else {
            wait?.hasEndlessRequests = true
        }
    }

    private func endWaitIfSettled() {
        if wait != nil, sleepers.areSettled {
            wait = nil
            loop.later(owner: self) { $0.continueAdvance() }
        }
    }
}
