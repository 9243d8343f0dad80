// SPDX-License-Identifier: MIT

/// The simulation that a `ClockController` advances.
protocol ClockControllerDelegate: AnyObject {
    var world: World { get }
    /// The time of the next event: either a cluster event or a client waking up.
    var nextEvent: Instant? { get }
    /// True while the test waits for a request that may need retries and timeouts.
    var isAutoAdvancing: Bool { get }

    /// Brings the world up to the clock's time, and wakes the clients that are due.
    func run()
    func performEffects()
}

/// Owns a host's virtual clock, the clients that sleep on it, and the pending requests to advance it.
///
/// An advance takes one step at a time: it wakes a client, or runs events until one has an effect. Before the next
/// step, it waits until the `IdleClientDetector` finds the clients idle, and until probes and handlers have ended.
package final class ClockController {
    /// Called once: with true at the deadline, or with false if the simulation stops first.
    typealias Wake = (Bool) -> Void

    enum Goal: Equatable {
        case by(Duration)
        case until(Instant)
        /// To the next event, but no further than the limit.
        case nextEvent(limit: Instant)
        /// Only waits until this process is idle, even if the test has had no client so far.
        case idle
        /// Moves the clock as far as the pending requests need. Any other advance replaces it.
        case responses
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

    private struct Timer {
        let wake: Wake
        /// Nil unless it is a client's sleep. Other timers act within `wake`, so the clock need not wait for them.
        var sleep: (number: Int, isRemote: Bool)?
    }

    weak var delegate: (any ClockControllerDelegate)?
    package private(set) var virtual: VirtualClock {
        didSet {
            shared { $0 = virtual }
            clients.presence?.realSleeps.clockDidMove(to: now)
            if virtual.rate != oldValue.rate {
                clients.journal.skippedTime.recordRate(virtual.rate, at: now)
            }
        }
    }
    /// A copy of the clock for other threads.
    let shared: Locked<VirtualClock>
    let clients: IdleClientDetector
    private(set) lazy var calls = OutgoingCalls(of: self, on: loop)
    /// The earliest deadline of a sleeping client or a timer. It is read several times for each event.
    private(set) var nextWakeUp: Instant?

    private let loop: EventLoop
    private var timers = EventQueue<Timer>() { didSet { nextWakeUp = timers.next } }
    /// The numbers of the sleeps among the timers, and the reverse.
    private var sleepNumbers: [EventID: Int] = [:]
    private var sleepIDs: [Int: EventID] = [:]
    private var lastSleepNumber = 0
    /// The sleeps whose tasks don't report a cancellation, by number.
    private var polledSleeps: [Int: (isCancelled: () -> Bool, wake: Wake)] = [:]
    /// True once a client has slept on the clock.
    var hasHadSleeper: Bool { lastSleepNumber > 0 }
    /// Called when the simulation stops, before the sleeps end.
    var onShutDown: () -> Void = {}
    /// The pending advances. They run one after another.
    private var advances: [Advance] = [] { didSet { clients.isAdvancing = !advances.isEmpty } }
    private var lastAdvanceID = 0
    /// The number of advances, without those that only complete requests.
    private(set) var explicitAdvanceCount = 0
    private var willContinue = false
    /// The target of the latest advance by a duration, until the next input.
    private var lastTarget: Instant?
    /// The time of the latest input; nil once the clock has moved by itself as far as it may.
    private var lastInput: Instant?

    init(_ clock: VirtualClock, on loop: EventLoop, shared: Locked<VirtualClock>?, presence: ClientPresence?) {
        self.loop = loop
        virtual = clock
        self.shared = shared ?? Locked(clock)
        self.shared { $0 = clock }
        clients = IdleClientDetector(presence: presence, on: loop)
        clients.onChange = { [weak self] error in
            if let error {
                self?.failAdvance(error)
            }
            self?.continueAdvance()
        }
    }

    /// Follows the requests to a new world.
    func attach(to journal: Journal) {
        clients.attach(to: journal)
        journal.skippedTime.recordRate(virtual.rate, at: now)
        journal.lateSleeps = { [weak self] in self?.lateSleeps ?? [] }
    }

    /// The real sleeps of the test's tasks that the clock has overtaken.
    var lateSleeps: [LateSleep] { clients.presence?.realSleeps.lateSleeps(at: now) ?? [] }

    // MARK: Reading and setting the time

    var now: Instant { virtual.time(at: loop.clock.now) }

    /// True if the clock is paused, and belongs to a test in this process.
    var isManual: Bool { virtual.isPaused && clients.presence != nil }

    func pause() {
        virtual.pause(at: loop.clock.now)
        inputDidArrive()
    }

    func resume(rate: Double) {
        lastTarget = nil
        virtual.resume(at: loop.clock.now, rate: rate)
    }

    /// Moves the clock forward at once, without waiting for sleeping clients. Ignores a negative duration.
    package func skip(by duration: Duration) {
        if duration > .zero {
            virtual.advance(by: duration, at: loop.clock.now)
        }
    }

    /// Performs a user's advance at once, without waiting for any client.
    package func jump(by duration: Duration) {
        let start = now
        skip(by: duration)
        clients.journal.skippedTime.recordAdvance(from: start, to: now)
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
    var sleeperCount: Int { timers.count }
    var sleepingClientCount: Int { sleepIDs.count - polledSleeps.values.count { $0.isCancelled() } }

    /// True while an advance lets a woken client finish before it wakes the next one, so that their order is fixed.
    var holdsBackSleepers: Bool { isAdvancing && virtual.isPaused && clients.mayBeRunning }

    /// Calls `wake` when the virtual time reaches the deadline.
    ///
    /// - Parameters:
    ///   - isRemote: true if the client uses the control API, and so may be in another process.
    ///   - isCancelled: for a caller that can't call `cancel`. Once it returns true, `wake` is called with false.
    /// - Returns: nil if the deadline has already passed. In that case, `wake` is called immediately.
    func sleep(
        until deadline: Instant,
        isRemote: Bool = false,
        isCancelled: (() -> Bool)? = nil,
        wake: @escaping Wake
    ) -> EventID? {
        guard deadline > now else {
            wake(true)
            return nil
        }

        lastSleepNumber += 1
        let id = timers.schedule(at: deadline, Timer(wake: wake, sleep: (lastSleepNumber, isRemote)))
        sleepNumbers[id] = lastSleepNumber
        sleepIDs[lastSleepNumber] = id
        polledSleeps[lastSleepNumber] = isCancelled.map { ($0, wake) }
        clients.sleepDidBegin(isRemote: isRemote)
        continueLater()
        return id
    }

    /// Calls `work` at the deadline. Unlike after a sleep, an advance continues as soon as `work` returns.
    func schedule(at deadline: Instant, _ work: @escaping () -> Void) -> EventID {
        let timer = Timer { reachedDeadline in
            if reachedDeadline {
                work()
            }
        }
        return timers.schedule(at: deadline, timer)
    }

    func cancel(_ id: EventID) {
        timers.cancel(id)
        if !sleepNumbers.isEmpty, let number = sleepNumbers.removeValue(forKey: id) {
            sleepIDs[number] = nil
            clients.recordActivity()
        }
    }

    /// Removes the polled sleeps that were cancelled, such as timeouts, so that the clock doesn't stop for them.
    private func removeCancelledSleeps() {
        for (number, sleep) in polledSleeps where sleep.isCancelled() {
            polledSleeps[number] = nil
            if let id = sleepIDs.removeValue(forKey: number) {
                sleepNumbers[id] = nil
                timers.cancel(id)
            }
            sleep.wake(false)
        }
    }

    /// Wakes the client with the earliest deadline. Returns false if no client is due at this time.
    func wakeNext(upTo time: Instant) -> Bool {
        guard let nextWakeUp, nextWakeUp <= time, !holdsBackSleepers, let (_, timer) = timers.popNext(upTo: time) else {
            return false
        }

        if let sleep = timer.sleep, let id = sleepIDs.removeValue(forKey: sleep.number) {
            sleepNumbers[id] = nil
            polledSleeps[sleep.number] = nil
            clients.sleepDidEnd(isRemote: sleep.isRemote)
        }
        timer.wake(true)
        return true
    }

    /// Stops the clock and ends all sleeps and advances, because the simulation is stopping.
    func shutDown() {
        pause()
        onShutDown()
        clients.stopWaiting()
        polledSleeps = [:]
        sleepNumbers = [:]
        sleepIDs = [:]
        while let (_, timer) = timers.popNext(upTo: Instant(nanoseconds: .max)) {
            timer.wake(false)
        }

        for advance in advances.takeAll() {
            advance.completion(.failure(.stopped))
        }
    }

    /// How far the clients have got.
    var position: OutgoingCalls.Position {
        OutgoingCalls.Position(sleep: lastSleepNumber, request: delegate?.world.cluster.journal.total ?? 0)
    }

    /// Returns true if a sleep or a request that began after a position waits for virtual time. Watches don't count.
    func hasWait(after position: OutgoingCalls.Position) -> Bool {
        sleepIDs.keys.contains { $0 > position.sleep && polledSleeps[$0]?.isCancelled() != true }
            || clients.openRequests.contains { $0.record.number > position.request && !$0.isWatch }
    }

    // MARK: Completing requests while the clock is paused

    /// Enough for a few requests to a healthy cluster.
    private static let maxOvershoot = IdleClientDetector.maxQuickResponse
    /// The time for which a request can move the clock.
    static let maxResponseTime = Duration.seconds(600)

    /// The time up to which the host may move a paused clock at once, to complete requests; nil for no limit.
    var settleLimit: Instant? {
        guard !isAdvancing else { return now }
        guard !clients.mayBeInProcess else {
            return min((lastTarget ?? lastInput ?? now) + Self.maxOvershoot, (nextWakeUp ?? .latest) - .nanoseconds(1))
        }

        // Otherwise, a slow request of a remote client would carry the clock past the end of a series of advances.
        guard let lastTarget, delegate?.isAutoAdvancing == false else { return nil }
        return sleepingClientCount > 0 || clients.hasRequestFromAdvance ? lastTarget + Self.maxOvershoot : nil
    }

    /// Starts an advance if a request needs more time than `settleLimit`. It moves the clock only while this process is
    /// idle, for example because the test awaits the response.
    func completeSlowRequests() {
        guard !isAdvancing, lastInput != nil, clients.mayBeInProcess, let simulation = delegate,
            nextStepOfRequests(in: simulation, upTo: now + Self.maxResponseTime) != nil
        else { return }

        clients.recordActivity()
        advance(.responses) { _ in }
    }

    private func nextStepOfRequests(in simulation: any ClockControllerDelegate, upTo end: Instant) -> Instant? {
        simulation.world.cluster.nextStepOfRequests(upTo: end, includingDelays: simulation.isAutoAdvancing)
    }

    /// Records that a request or a control operation has arrived.
    func inputDidArrive() {
        clients.recordActivity()
        lastInput = now
        lastTarget = nil
        continueLater()
    }

    // MARK: Advancing the clock

    /// The number of events after which an advance yields to the event loop, for requests, signals and cancellation.
    private static let eventsPerSlice = 4_096

    var isAdvancing: Bool { !advances.isEmpty }

    /// Advances the clock. Everything that falls due happens in order, and the clients finish reacting to each step.
    ///
    /// - Returns: the ID for `cancelAdvance`.
    @discardableResult
    func advance(
        _ goal: Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int? = World.maxEventsPerAdvance,
        completion: @escaping (Result<Void, FakeConsulError>) -> Void
    ) -> Int {
        if let first = advances.first, first.goal == .responses {
            cancelAdvance(first.id)
        }

        lastAdvanceID += 1
        explicitAdvanceCount += goal == .responses ? 0 : 1
        let id = lastAdvanceID
        advances.append(Advance(id: id, goal: goal, heartbeats: heartbeats, limit: limit, completion: completion))
        if advances.count == 1 {
            continueAdvance()
        }

        return id
    }

    /// Advances the clock for a sleep of the test's own task, which no other code would end. A sleep can't throw the
    /// error of an advance, so the clock then skips the rest.
    func advanceForTest(to deadline: Instant, then wake: @escaping () -> Void) {
        clients.recordActivity()
        advance(.until(deadline), limit: nil) { [weak self] outcome in
            if let self, case .failure(let error) = outcome, error.code != .stopped {
                clients.printNote(error.reason)
                jump(by: deadline - now)
            }
            wake()
        }
    }

    /// Ends an advance where it is, without calling its completion.
    func cancelAdvance(_ id: Int) {
        guard let index = advances.firstIndex(where: { $0.id == id }) else { return }

        if advances.remove(at: index).target != nil {
            delegate?.world.stopHeartbeats()
            lastInput = now
        }
        if index == 0 {
            clients.stopWaiting()
            continueAdvance()
        }
    }

    /// Makes a waiting advance check again whether it may move the clock.
    func continueLater() {
        guard isAdvancing, !exchange(&willContinue, with: true) else { return }

        loop.later(owner: self) { controller in
            controller.willContinue = false
            controller.continueAdvance()
        }
    }

    private func continueAdvance() {
        var budget = Self.eventsPerSlice
        while let simulation = delegate, let advance = advances.first {
            guard clients.checkIdle(expectsNewClient: advance.goal == .idle) else { return }
            guard budget > 0 else { return continueLater() }
            removeCancelledSleeps()

            // A stop counts too, because timers alone can keep an advance busy.
            budget -= 1
            guard let target = advance.target else {
                begin(advance, in: simulation)
                continue
            }

            let callStart = calls.startOfAwaitedCall()
            if let limit = advance.limit, advance.eventsSinceStop >= limit {
                failAdvance(.tooManyEvents(limit, stoppedAt: now))
            } else if let stop = nextStop(of: advance.goal, target: callStart ?? target, isHeld: callStart != nil) {
                budget -= move(simulation, to: stop, atMost: budget)
            } else if callStart == nil {
                endAdvance(in: simulation, with: .success(()))
            } else if calls.sendProbes() {
                clients.recordActivity()
            } else {
                return
            }
        }
    }

    private func begin(_ advance: Advance, in simulation: any ClockControllerDelegate) {
        do throws(FakeConsulError) {
            try simulation.world.cluster.check(advance.heartbeats)
        } catch {
            return advances.removeFirst().completion(.failure(error))
        }

        switch advance.goal {
        case .by(let duration):
            // Consecutive advances add up exactly, although a request may have moved the clock a little further.
            advances[0].target = max(lastTarget ?? now, now - Self.maxOvershoot) + duration
        case .until(let deadline):
            advances[0].target = max(now, deadline)
        case .nextEvent(let limit):
            advances[0].target = min(limit, max(now, simulation.nextEvent ?? limit))
        case .responses:
            advances[0].target = now + Self.maxResponseTime
        case .idle:
            return advances.removeFirst().completion(.success(()))
        }

        lastTarget = nil
        calls.resetLimit()
        simulation.run()
        simulation.world.startHeartbeats(advance.heartbeats)
    }

    /// Returns the time up to which the clock may move next; nil if it has arrived.
    ///
    /// - Parameter isHeld: true if the clock waits for a call that has started at the target.
    private func nextStop(of goal: Goal, target: Instant, isHeld: Bool) -> Instant? {
        guard let simulation = delegate else { return nil }

        let now = now
        let stop: Instant?
        if let nextWakeUp, nextWakeUp <= now {
            stop = now
        } else if goal == .responses, !isHeld {
            stop = nextStepOfRequests(in: simulation, upTo: target)
        } else if now < target, !isHeld {
            stop = target
        } else {
            // The requests that are on their way still get their responses. A handler may be waiting for one.
            stop = virtual.isPaused ? nextStepOfRequests(in: simulation, upTo: target + Self.maxOvershoot) : nil
        }
        return stop.map { min($0, nextWakeUp ?? $0) }
    }

    /// Runs the events up to a time, but stops once a client may react. Returns the number of events.
    private func move(_ simulation: any ClockControllerDelegate, to target: Instant, atMost limit: Int) -> Int {
        let cluster = simulation.world.cluster
        let start = now

        // An event's effects stay in the queue until the clock has reached its time.
        let (eventCount, isAtLimit) = simulation.world.runEvents(upTo: max(target, cluster.now), atMost: limit) { _ in
            !cluster.effects.isEmpty && isAffectedByEffects(of: simulation, before: target)
        }

        skip(by: cluster.now - now)
        clients.journal.skippedTime.recordAdvance(from: start, to: now)
        if !advances.isEmpty {
            advances[0].eventsSinceStop = isAtLimit ? advances[0].eventsSinceStop + eventCount : 0
        }
        simulation.run()
        return eventCount
    }

    /// Performs the pending effects. Returns true if the clock must stop for them.
    private func isAffectedByEffects(of simulation: any ClockControllerDelegate, before target: Instant) -> Bool {
        skip(by: simulation.world.cluster.now - now)
        simulation.performEffects()
        return !isAdvancing || clients.mayBeActing || calls.startOfAwaitedCall() != nil
            || (nextWakeUp ?? target) < target
    }

    private func failAdvance(_ error: FakeConsulError) {
        guard let simulation = delegate, let advance = advances.first else { return }

        clients.stopWaiting()
        if advance.goal == .idle {
            return advances.removeFirst().completion(.success(()))
        }
        if advance.goal == .responses {
            // No caller could get this error, and the test may be waiting for a response.
            clients.printNote(error.reason)
            let end = now + Self.maxResponseTime
            simulation.world.cluster.settleRequests(upTo: end, includingDelays: simulation.isAutoAdvancing)
            skip(by: simulation.world.cluster.now - now)
        }
        endAdvance(in: simulation, with: .failure(error))
    }

    private func endAdvance(in simulation: any ClockControllerDelegate, with outcome: Result<Void, FakeConsulError>) {
        let advance = advances.removeFirst()
        let target = advance.target ?? now
        lastTarget = nil
        lastInput = now

        switch advance.goal {
        case .by where virtual.isPaused, .until where virtual.isPaused:
            lastTarget = min(now, target)
        case .responses where simulation.nextEvent.map({ $0 > target }) ?? true:
            lastInput = nil
        default:
            break
        }

        simulation.world.stopHeartbeats()
        simulation.run()
        advance.completion(outcome)
    }
}
