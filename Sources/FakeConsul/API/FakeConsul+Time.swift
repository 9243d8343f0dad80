// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The virtual time.
    public var now: Instant { host?.now ?? Instant(nanoseconds: 0) }

    /// Pauses the clock, so that only `advance(by:)` moves it. Agents still answer requests, unless the answer depends
    /// on time, like that of a blocking query.
    public func pause() {
        host?.pause()
    }

    /// Resumes the clock.
    ///
    /// - Parameter rate: virtual seconds per real second, limited to 0.001 … 1,000,000.
    public func resume(rate: Double = 1) {
        host?.resume(rate: rate)
    }

    /// Moves the clock forward, whether it runs or is paused.
    ///
    /// Everything that is due until then happens in order: TTLs expire, blocking queries time out, and clients that
    /// sleep on `clock` wake up. A health check that probes a real service runs only once during the jump.
    ///
    /// ```swift
    /// await consul.advance(by: .seconds(30))          // no client sends heartbeats
    /// ```
    ///
    /// - Parameter duration: the length of the jump. A negative duration does nothing.
    public func advance(by duration: Duration) async {
        _ = await jump(by: duration, .lapse)
    }

    /// Moves the clock forward, while clients send heartbeats.
    ///
    /// ```swift
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep)                       // all clients do
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep(except: ["worker-1"])) // all except one
    /// ```
    ///
    /// - Parameter heartbeats: the sessions and TTL checks to renew during the jump.
    /// - Throws: `FaultRefusal` if a dead client is unknown. Then the clock has not moved.
    public func advance(by duration: Duration, heartbeats: Heartbeats) async throws(FaultRefusal) {
        try await jump(by: duration, heartbeats).get()
    }

    private func jump(
        by duration: Duration,
        _ heartbeats: Heartbeats
    ) async -> Result<Void, FaultRefusal> {
        guard let host, duration > .zero else { return .success(()) }
        return await withCheckedContinuation { continuation in
            host.jump(.by(duration), heartbeats, limit: .max) { continuation.resume(returning: $0) }
        }
    }

    /// Moves the clock forward to the next event, and runs it. An event is a timer, a message between agents, or a
    /// client that wakes up.
    ///
    /// - Returns: the virtual time of the event.
    /// - Throws: `FaultRefusal` if there is no next event.
    @discardableResult
    public func advanceToNextEvent(heartbeats: Heartbeats = .lapse) async throws(FaultRefusal) -> Instant {
        guard let host else { throw FaultRefusal("the simulation was stopped") }
        guard let next = host.nextEvent else { throw .noNextEvent }

        let outcome = await withCheckedContinuation { continuation in
            host.jump(.nextEvent(limit: next), heartbeats) { continuation.resume(returning: $0) }
        }
        try outcome.get()
        return now
    }

    /// The number of clients that wait in blocking queries.
    public var blockedQueries: Int { host?.world.cluster.blockedClientCount ?? 0 }

    /// Restarts the simulation without data or faults. The seed, the ports and the configuration stay the same.
    /// Clients' connections are closed.
    public func reset() {
        host?.reset()
    }

    /// The simulation's clock, for clients that take one: they then sleep in virtual time.
    ///
    /// ```swift
    /// let worker = Worker(consul.url, clock: consul.clock)     // renews its session every 5 seconds
    /// await consul.advance(by: .seconds(60))                   // it wakes up 12 times, and keeps its lock
    /// ```
    public nonisolated var clock: Clock { Clock(loop: loop, time: time) }

    /// The virtual time of a simulation.
    ///
    /// Sleepers wake up in the order of their deadlines, as the clock runs or as `advance(by:)` passes them. `advance`
    /// stops at each deadline until the client that woke up sleeps again. If it runs for a quarter of a second without
    /// doing so, time goes on without it.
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
        /// - Parameter tolerance: ignored: virtual time hits every deadline exactly.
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

            loop.perform { (loop.core as? Host)?.sleeperRuns() }
        }
    }

    /// One call of `Clock.sleep`. Lives on the loop.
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
            id = host.sleep(until: deadline) { self.end(throwing: $0 ? nil : CancellationError()) }
        }

        func cancel(on host: Host?) {
            isCancelled = true
            if let id {
                host?.sleepers.remove(id)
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
