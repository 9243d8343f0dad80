// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Waits for descriptors, timers and jobs on one thread, and runs their handlers there. Objects that are only used on
/// the loop need no locks.
///
/// A loop has its own thread (`startThread`) or uses the caller's (`run`). It is a serial executor, so actors can run
/// on it. Only `enqueue`, `perform` and `stop` may be called from other threads.
package final class EventLoop: @unchecked Sendable {
    /// The simulation core. It runs in every iteration: before descriptors are handled, and after jobs and timers.
    protocol Core: AnyObject {
        /// Advances the core to `now` and performs its effects. Returns the time of the next call, or nil if none is
        /// needed.
        func run(upTo now: Instant) -> Instant?
    }

    /// A server or another object that takes part in every iteration, after the core.
    package protocol Participant: AnyObject {
        /// Passes waiting requests to the core. Returns true if there were any, so that the core runs again.
        func dispatchRequests() -> Bool
        /// Sends or writes the output of this iteration.
        func flush()
    }

    /// Decides when jobs run, in place of the loop.
    protocol Scheduler: AnyObject, Sendable {
        /// Returns true if the scheduler will run the job. Called on the thread that adds the job.
        func takeOver(_ job: JobQueue.Job) -> Bool
    }

    /// The real-time limits of work on the loop that have no setting in Consul. Tests raise them, so that they don't
    /// expire on a busy machine.
    struct Timeouts {
        /// How long a closing HTTP connection waits for its client (Go's `rstAvoidanceDelay`).
        var linger = Duration.milliseconds(500)
        /// How long a DNS connection waits for its first message, or for a client that does not read (miekg/dns).
        var dnsRead = DNSOverTCP.readTimeout
        /// How long a DNS connection waits for later messages.
        var dnsIdle = DNSOverTCP.idleTimeout
        /// How long a partial chunk of a command's output waits for more.
        var commandOutput = Duration.milliseconds(500)
        /// How long an advance of the clock waits for a watch's handler.
        var watchHandler = Duration.seconds(15)
        /// How long an advance waits, in total, for the probes of slow services.
        var slowProbes = Duration.seconds(30)
        /// How long an advance waits for this process to become idle.
        var busyProcess = QuiescenceDetector.defaultLimit { $0 }
        /// How long an advance waits for the rest of a request. Nagle's algorithm holds that back until the first part
        /// is acknowledged, which can take 200 ms.
        var partialRequest = Duration.milliseconds(250)
        /// How long an advance waits for a client in another process to react to a response.
        var remoteClient = Duration.milliseconds(500)
        /// How long a wait goes on after the virtual limit, for the short real delays of clients that use the clock.
        var waitAfterLimit = Duration.seconds(2)
        /// How long a request waits for a manual clock before a note says so.
        var stalledRequest = Duration.seconds(3)
        /// How long a finished run of `simulate` waits for tasks that are outside its executor.
        var escapedTasks = Duration.seconds(2)
    }

    var timeouts = Timeouts()
    package let clock = WallClock()
    /// The time at which the current iteration started.
    private(set) var now: Instant
    weak var core: (any Core)?
    let scheduler = Locked<(any Scheduler)?>(nil)

    /// A buffer for everything that reads on the loop. Its contents are only valid until the reader returns.
    let scratch: UnsafeMutableRawBufferPointer
    private let poller: Poller
    private let wakeUp: WakeUp
    private let jobs = JobQueue()
    private var timers = EventQueue<() -> Void>()
    /// The time up to which the core has run.
    private var coreTime = Instant(nanoseconds: 0)
    private var coreDeadline: Instant?
    private var handlers: [Registration?] = []
    private var generation: UInt32 = 0
    private var participants: [any Participant] = []
    private var deferredActions: [() -> Void] = []
    private var hasStopped = false

    private struct Registration {
        let handler: any ReadinessHandler
        let generation: UInt32
    }

    /// The maximum number of times that the core runs in one iteration before output is sent.
    private static let maxCoreRunsPerIteration = 64
    /// How far the core's time may lag when a request arrives. It is less than the request's network latency, so that
    /// no wait looks too short to the client.
    private static let maxCoreDelay = Duration.microseconds(100)

    /// - Throws: If the process has run out of descriptors.
    package init() throws(IOError) {
        let poller = try Poller()
        let wakeUp = try WakeUp()
        guard poller.add(wakeUp.descriptor, token: Self.wakeUpToken) else {
            throw IOError("cannot watch a pipe: \(SystemError.last.message)")
        }

        self.poller = poller
        self.wakeUp = wakeUp
        scratch = .allocate(byteCount: 1 << 16, alignment: 16)
        now = clock.now
    }

    deinit {
        scratch.deallocate()
    }

    // MARK: Descriptors

    private static let wakeUpToken = UInt64.max

    /// Watches a descriptor until `unwatch`. Returns false on failure.
    package func watch(_ descriptor: Int32, _ handler: any ReadinessHandler) -> Bool {
        generation &+= 1
        let index = Int(descriptor)
        while handlers.count <= index {
            handlers.append(nil)
        }

        handlers[index] = Registration(handler: handler, generation: generation)
        return poller.add(
            descriptor,
            token: UInt64(generation) << 32 | UInt64(UInt32(bitPattern: descriptor))
        )
    }

    /// A descriptor that was opened at about the same time as one of the loop's own is below this number.
    var descriptorLimit: Int32 { Int32(handlers.count) + 1_024 }

    /// Stops watching a descriptor. Must be called before the descriptor is closed.
    package func unwatch(_ descriptor: Int32) {
        poller.remove(descriptor)
        if handlers.indices.contains(Int(descriptor)) {
            handlers[Int(descriptor)] = nil
        }
    }

    package func close(_ descriptor: Int32) {
        unwatch(descriptor)
        closeDescriptor(descriptor)
    }

    /// Closes the descriptor that a handler keeps, and sets it to -1. Does nothing if it already is.
    func closeOnce(_ descriptor: inout Int32) {
        if descriptor >= 0 {
            close(descriptor)
        }
        descriptor = -1
    }

    /// Passes an event to its handler, unless the descriptor was closed in this iteration. If its number has been
    /// reused, the generation differs.
    private func dispatch(_ event: (token: UInt64, readiness: Readiness)) {
        if event.token == Self.wakeUpToken {
            return wakeUp.clear()
        }

        let index = Int(UInt32(truncatingIfNeeded: event.token))
        guard index < handlers.count, let registration = handlers[index] else { return }

        if registration.generation == UInt32(event.token >> 32) {
            registration.handler.ready(event.readiness)
        }
    }

    // MARK: Timers and work

    /// Calls `action` on the loop at or soon after the deadline.
    @discardableResult
    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> EventID {
        timers.schedule(at: deadline, action)
    }

    @discardableResult
    package func schedule(after delay: Duration, _ action: @escaping () -> Void) -> EventID {
        schedule(at: clock.now + delay, action)
    }

    /// Calls `action` with `owner` after the delay. The owner is held weakly: if it is gone by then, nothing happens.
    @discardableResult
    package func schedule<Owner: AnyObject>(
        after delay: Duration,
        owner: Owner,
        _ action: @escaping (Owner) -> Void
    ) -> EventID {
        schedule(after: delay) { [weak owner] in owner.map(action) }
    }

    package func cancel(_ timer: EventID) {
        timers.cancel(timer)
    }

    /// Removes the timers that are due at a time, and returns their actions. Tests use it to make a timeout expire.
    func takeTimers(upTo time: Instant) -> [() -> Void] {
        var actions: [() -> Void] = []
        while let (_, action) = timers.popNext(upTo: time) {
            actions.append(action)
        }
        return actions
    }

    /// Calls `action` in the next iteration, which then starts without waiting. Use it for work that yields to other
    /// work.
    package func later(_ action: @escaping () -> Void) {
        deferredActions.append(action)
    }

    /// Calls `action` with `owner` in the next iteration, unless the owner is gone by then.
    func later<Owner: AnyObject>(owner: Owner, _ action: @escaping (Owner) -> Void) {
        later { [weak owner] in owner.map(action) }
    }

    /// Calls `action` on the loop; may be called from any thread.
    package func perform(_ action: @escaping @Sendable () -> Void) {
        add(.action(action))
    }

    package func add(_ participant: any Participant) {
        participants.append(participant)
    }

    func remove(_ participant: any Participant) {
        participants.removeAll { $0 === participant }
    }

    // MARK: Running

    /// Runs the loop on a new thread, until `stop` is called.
    func startThread() throws(IOError) {
        try Threads.startOrThrow { self.run() }
    }

    package func run() {
        jobs.thread = pthread_self()
        // The core has not run yet, so the first iteration must not wait.
        later {}

        while !hasStopped {
            runIteration()
        }

        // These closures and objects may hold the loop.
        participants = []
        deferredActions = []
        timers = EventQueue()

        // Callers may be waiting for jobs that were added before the loop stopped, so run them.
        if jobs.end() {
            jobs.drain(run)
        }
    }

    /// Makes `run` return. May be called from any thread.
    package func stop() {
        perform { self.hasStopped = true }
    }

    var isCurrent: Bool { jobs.isCurrent }

    private func runIteration() {
        let events = poller.wait(nanoseconds: sleepTime())
        jobs.wokeUp()
        now = clock.now

        // After a sleep the core's time is stale, so update it before requests are handled.
        if events > 0, now - coreTime >= Self.maxCoreDelay {
            runCore()
        }

        for index in 0..<events {
            dispatch(poller.event(index))
        }

        for action in deferredActions.takeAll() {
            action()
        }

        for job in jobs.takeAll() {
            run(job)
        }

        while let (_, action) = timers.popNext(upTo: now) {
            action()
        }

        var coreHasWork = true
        for _ in 0..<Self.maxCoreRunsPerIteration where coreHasWork {
            runCore()
            coreHasWork = false
            for participant in participants where participant.dispatchRequests() {
                coreHasWork = true
            }
        }

        // The core has not run since the last requests were dispatched, so the next iteration must not wait.
        if coreHasWork {
            later {}
        }

        for participant in participants {
            participant.flush()
        }
    }

    private func runCore() {
        coreTime = clock.now
        coreDeadline = core?.run(upTo: coreTime)
    }

    /// Returns how long to wait for events: zero if there is work to do, nil (no timeout) if nothing is scheduled.
    private func sleepTime() -> Int64? {
        if !deferredActions.isEmpty || !jobs.mayFallAsleep() {
            return 0
        }
        guard let deadline = timers.next ?? coreDeadline else { return nil }
        return max(0, (min(deadline, coreDeadline ?? deadline) - clock.now).nanoseconds)
    }

    private func run(_ job: JobQueue.Job) {
        switch job {
        case .action(let action): action()
        case .swift(let job): job.runSynchronously(on: asUnownedSerialExecutor())
        }
    }

    /// Adds a job from any thread. Actors may outlive the loop, so once it has stopped, jobs run serially on a new
    /// thread.
    private func add(_ job: JobQueue.Job) {
        if scheduler({ $0 })?.takeOver(job) == true {
            return
        }

        switch jobs.add(job) {
        case .awake, .draining: break
        case .asleep: wakeUp.signal()
        case .ended: Threads.start { self.jobs.drain(self.run) }
        }
    }
}

/// Wakes a sleeping event loop from another thread.
struct WakeUp: ~Copyable {
    let descriptor: Int32
    private let writingEnd: Int32

    init() throws(IOError) {
        let ends: (reader: Int32, writer: Int32)
        do throws(SystemError) {
            ends = try Sockets.pipe()
        } catch {
            throw IOError("pipe: \(error.message)")
        }

        descriptor = ends.reader
        writingEnd = ends.writer
    }

    deinit {
        close(descriptor)
        close(writingEnd)
    }

    func signal() {
        var one: UInt8 = 1
        _ = write(writingEnd, &one, 1)
    }

    func clear() {
        var bytes: (UInt64, UInt64) = (0, 0)
        while read(descriptor, &bytes, 16) == 16 {}
    }
}

extension EventLoop.Participant {
    package func dispatchRequests() -> Bool {
        false
    }
}

extension EventLoop: SerialExecutor {
    package func enqueue(_ job: consuming ExecutorJob) {
        add(.swift(UnownedJob(job)))
    }

    package func asUnownedSerialExecutor() -> UnownedSerialExecutor {
        UnownedSerialExecutor(ordinary: self)
    }

    package func checkIsolated() {
        precondition(isCurrent, "not on the event loop's thread")
    }
}

/// The events of a descriptor. They are edge-triggered: a handler must read or write until the system would block.
package struct Readiness: Sendable {
    var isReadable = false
    var isWritable = false
    /// True if the peer will send nothing more. There may still be data to read.
    var hasInputEnded = false
    /// True if the connection is dead in both directions.
    var hasFailed = false
}

/// The owner of a descriptor that the event loop watches.
package protocol ReadinessHandler: AnyObject {
    func ready(_ readiness: Readiness)
}

/// The real time. It starts at the system time and then follows the monotonic clock, so it never goes back, even if the
/// system time is changed.
package struct WallClock: Sendable {
    private let base: Int64

    package init() {
        base = Self.read(CLOCK_REALTIME) &- Self.read(CLOCK_MONOTONIC)
    }

    package var now: Instant { Instant(nanoseconds: base &+ Self.read(CLOCK_MONOTONIC)) }

    /// The monotonic clock of the machine, in microseconds.
    package static var monotonicMicroseconds: Int64 { read(CLOCK_MONOTONIC) / 1000 }

    /// The CPU time of all threads of this process.
    static var processCPUTime: Duration { .nanoseconds(read(CLOCK_PROCESS_CPUTIME_ID)) }

    private static func read(_ clock: clockid_t) -> Int64 {
        var time = timespec()
        clock_gettime(clock, &time)
        return Int64(time.tv_sec) &* 1_000_000_000 &+ Int64(time.tv_nsec)
    }
}
