// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The virtual time.
    public var now: Instant { host?.now ?? Instant(nanoseconds: 0) }

    /// Pauses the clock, so that only `advance(by:)` moves it. Agents still respond to requests, except those that wait
    /// for time to pass, such as blocking queries.
    public func pause() {
        host?.pause()
    }

    /// Resumes the clock.
    ///
    /// - Parameter rate: virtual seconds per real second, clamped to 0.001 … 1,000,000.
    public func resume(rate: Double = 1) {
        host?.resume(rate: rate)
    }

    /// Advances the clock, whether it is running or paused.
    ///
    /// Everything that falls due happens in order: TTLs expire, blocking queries time out, and clients that sleep on
    /// `clock` wake up. A health check that probes a real service runs only once per call.
    ///
    /// ```swift
    /// await consul.advance(by: .seconds(30))          // no client sends heartbeats
    /// ```
    ///
    /// - Parameter duration: how far to advance. A negative duration does nothing.
    public func advance(by duration: Duration) async {
        _ = await performAdvance(by: duration, .lapse)
    }

    /// Advances the clock, and sends heartbeats on behalf of clients in the meantime.
    ///
    /// ```swift
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep)                       // all clients do
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep(except: ["worker-1"])) // all except one
    /// ```
    ///
    /// - Parameter heartbeats: the sessions and TTL checks to renew while the clock advances.
    /// - Throws: `FaultError` if `heartbeats` excludes an unknown client. In that case, the clock does not move.
    public func advance(by duration: Duration, heartbeats: Heartbeats) async throws(FaultError) {
        try await performAdvance(by: duration, heartbeats).get()
    }

    private func performAdvance(
        by duration: Duration,
        _ heartbeats: Heartbeats
    ) async -> Result<Void, FaultError> {
        guard let host, duration > .zero else { return .success(()) }
        return await withCheckedContinuation { continuation in
            host.clock.advance(.by(duration), heartbeats, limit: .max) { continuation.resume(returning: $0) }
        }
    }

    /// Advances the clock to the next event, and runs that event: a timer, a message between agents, or a client waking
    /// up.
    ///
    /// - Returns: the virtual time of the event.
    /// - Throws: `FaultError` if there is no next event.
    @discardableResult
    public func advanceToNextEvent(heartbeats: Heartbeats = .lapse) async throws(FaultError) -> Instant {
        guard let host else { throw FaultError("the simulation was stopped") }
        guard let next = host.nextEvent else { throw .noNextEvent }

        let outcome = await withCheckedContinuation { continuation in
            host.clock.advance(.nextEvent(limit: next), heartbeats) { continuation.resume(returning: $0) }
        }
        try outcome.get()
        return now
    }

    /// The number of clients that are waiting in blocking queries.
    public var blockedQueries: Int { host?.world.cluster.requests.blockedClientCount ?? 0 }

    /// Restarts the simulation without data or faults, and closes all client connections. The seed, the ports and the
    /// configuration stay the same.
    public func reset() {
        host?.reset()
    }

    /// The simulation's clock. Pass it to clients that accept a `Clock`, so that they sleep in virtual time.
    ///
    /// ```swift
    /// let worker = Worker(consul.url, clock: consul.clock)     // renews its session every 5 seconds
    /// await consul.advance(by: .seconds(60))                   // it wakes up 12 times, and keeps its lock
    /// ```
    public nonisolated var clock: Clock { Clock(loop: loop, time: time) }

    /// A clock that follows a simulation's virtual time.
    ///
    /// Sleeping tasks wake up in deadline order, as the clock runs or as `advance(by:)` passes their deadlines.
    /// `advance` stops at each deadline until the woken task sleeps again. If the task runs for 250 ms without
    /// sleeping, the clock continues without it.
    ///
    /// Holding the clock does not keep the simulation running.
    public struct Clock: _Concurrency.Clock {
        let loop: EventLoop
        let time: Locked<VirtualClock>

        /// The virtual time.
        public var now: Instant { time { $0 }.time(at: loop.clock.now) }
        public var minimumResolution: Duration { .nanoseconds(1) }

        /// Sleeps until the virtual time reaches the deadline.
        ///
        /// - Parameter tolerance: ignored, because virtual time meets every deadline exactly.
        /// - Throws: `CancellationError` if the task is cancelled, or the simulation stops.
        public func sleep(until deadline: Instant, tolerance: Duration? = nil) async throws {
            try Task.checkCancellation()
            let sleep = Sleep()
            try await withTaskCancellationHandler {
                try await withCheckedThrowingContinuation { continuation in
                    loop.perform { sleep.begin(until: deadline, on: loop.core as? Host, continuation) }
                }
            } onCancel: {
                loop.perform { sleep.cancel(on: loop.core as? Host) }
            }

            loop.perform { (loop.core as? Host)?.clock.sleeperDidResume() }
        }
    }

    /// The state of one call to `Clock.sleep`. Only accessed on the event loop.
    private final class Sleep: @unchecked Sendable {
        private var continuation: CheckedContinuation<Void, any Error>?
        private var id: EventID?
        private var isCancelled = false

        func begin(
            until deadline: Instant,
            on host: Host?,
            _ continuation: CheckedContinuation<Void, any Error>
        ) {
            self.continuation = continuation
            guard let host, !isCancelled else { return end(throwing: CancellationError()) }
            id = host.clock.sleep(until: deadline) { self.end(throwing: $0 ? nil : CancellationError()) }
        }

        func cancel(on host: Host?) {
            isCancelled = true
            if let id {
                host?.clock.cancel(id)
            }
            end(throwing: CancellationError())
        }

        private func end(throwing error: (any Error)?) {
            if let error {
                continuation?.resume(throwing: error)
            } else {
                continuation?.resume()
            }
            continuation = nil
        }
    }
}
