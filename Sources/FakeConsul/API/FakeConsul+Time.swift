// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The virtual time. Read it for your test's own timestamps, because taking ``clock`` means that your code uses it.
    public nonisolated var now: VirtualInstant { ownClock.now }

    /// Lets the clock run, or stops it so that only the test moves it.
    ///
    /// The tasks of a test that has started with ``ClockMode/virtual`` follow the clock in every mode.
    ///
    /// - Throws: ``FakeConsulError`` if the rate is out of range, for `.virtual` unless the test has started with it,
    ///   or inside `simulate`.
    public func setClock(_ mode: ClockMode) throws(FakeConsulError) {
        let host = try hostOutsideSimulation("setClock")
        try mode.check()

        switch mode {
        case .virtual where !testClock.isVirtual:
            throw FakeConsulError(".virtual must be chosen when the test starts", field: "clock")
        case .manual, .virtual:
            host.pause()
        case .running(let rate):
            host.resume(rate: rate)
        }
    }

    /// Advances the clock, whether it is running or manual.
    ///
    /// Everything that falls due happens in order: TTLs expire, blocking queries time out, and clients that sleep on
    /// ``clock`` wake up. After each wake-up, response and probe of a health check, the clock stops until no code in
    /// this process can run. So one long advance equals many short ones, and parallel tests may have to wait for each
    /// other. `Task.sleep` only follows the clock with ``ClockMode/virtual``.
    ///
    /// ```swift
    /// try await consul.advance(by: .seconds(30))                                          // no client sends any
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep)                       // all clients do
    /// try await consul.advance(by: .seconds(30), heartbeats: .keep(except: ["worker-1"])) // all except one
    /// ```
    ///
    /// - Parameters:
    ///   - duration: how far to advance. A negative duration does nothing.
    ///   - heartbeats: the sessions and TTL checks to renew on behalf of their clients while the clock advances.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` if `heartbeats` excludes an unknown client, or inside `simulate`. In both cases,
    ///   the clock does not move. The code is `timedOut` if a thread stays busy for a minute, or a client repeats a
    ///   request in a loop without waiting. If the task is cancelled or the simulation stops, the advance ends early.
    public func advance(
        by duration: Duration,
        heartbeats: Heartbeats = .lapse,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            _ = try hostOutsideSimulation("advance")
            try tasks.checkNoneHasFailed()
            if duration > .zero {
                try await awaitNewClients()
                try await advance(.by(duration), heartbeats, limit: nil)
                try tasks.checkNoneHasFailed()
            }
        }
    }

    /// Advances the clock, and throws as soon as a condition is false.
    ///
    /// ```swift
    /// try await consul.advance(by: .seconds(600), always: "the check passes") {
    ///     try await consul.health.checks().allSatisfy { $0.status == .passing }
    /// }
    /// ```
    ///
    /// The condition is checked at the start, after each event and at least every virtual second, once the clients have
    /// finished reacting.
    ///
    /// - Parameters:
    ///   - duration: how far to advance.
    ///   - description: describes the condition in the error message.
    ///   - allowsSkippedTime: true if no real timer of your clients would have expired in that time.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    ///   - isolation: the actor that `condition` runs on.
    ///   - condition: the condition.
    /// - Throws: ``FakeConsulError`` with the code `verificationFailed`, and the clock then stays at the time of the
    ///   violation; with the code `inconclusive` if a client with real timers may have missed that time; any error of
    ///   `condition`; or an error of the plain `advance`.
    public func advance(
        by duration: Duration,
        always description: String,
        allowsSkippedTime: Bool = false,
        filePath: String = #filePath,
        line: Int = #line,
        isolation: isolated (any Actor)? = #isolation,
        _ condition: () async throws -> Bool
    ) async throws {
        let start = now
        let name = GoQuote.quote(description)
        var limit = start
        repeat {
            try await step(upTo: limit, filePath: filePath, line: line)
            guard try await condition() else {
                let time = GoDuration.format(.milliseconds((now - start).milliseconds))
                let reason = "\(name) was false after \(time) of \(GoDuration.format(duration))"
                let gap = allowsSkippedTime ? nil : await lateSleepGap(since: start)
                let error = gap.map { FakeConsulError.inconclusive("\(reason), but \($0)") }
                throw (error ?? FakeConsulError(.verificationFailed, reason)).called(at: filePath, line)
            }
            limit = min(start + duration, now + .seconds(1))
        } while now < start + duration

        let period = JournalMatch(.all, since: start)
        if !allowsSkippedTime, let gap = await run({ $0.world.journalReader.skippedTimeGap(in: period) }) {
            let reason = "\(name) was always true, but \(gap)\(Self.adviceToAllowSkippedTime)"
            throw FakeConsulError.inconclusive(reason).called(at: filePath, line)
        }
    }

    static let adviceToAllowSkippedTime = ". If no real timer was running, pass allowsSkippedTime: true"

    /// Describes a real sleep that may explain why a condition is false: its task has missed skipped time since the
    /// check began, or is still waiting for a deadline that the clock has skipped.
    func lateSleepGap(since start: Instant) -> String? {
        let overdue = host.clock.lateSleeps.first(where: \.isPending)?.deadline
        return world.journalReader.lateSleepGap(since: min(start, overdue ?? start))
    }

    /// Advances the clock to the next event, but no further than the limit.
    private func step(upTo limit: Instant, filePath: String, line: Int) async throws {
        try await called(at: filePath, line) {
            _ = try hostOutsideSimulation("advance")
            if limit <= now {
                try await awaitNewClients()
            }
            try await advance(.nextEvent(limit: limit), .lapse, limit: World.maxEventsPerAdvance)
            try tasks.checkNoneHasFailed()
        }
    }

    /// Makes the next advance wait for the code that the test has started since the last one.
    ///
    /// A task that is just starting may be about to ask for the clock or an address. So even a test without a client
    /// waits until the process is idle, but only for a moment.
    package func awaitNewClients() async throws {
        host.clock.clients.recordActivity()
        guard !presence.mayHaveClients else { return }

        // A task that was created earlier gets its thread first.
        if !presence.isTestBlocking {
            await Task.detached {}.value
            await withCheckedContinuation { continuation in
                QuiescenceDetector.shared.mainActor.flush(on: loop) { continuation.resume() }
            }
        }
        if try await !advance(.idle, givingUpAfter: newClientTimeout) {
            newClientTimeout = max(newClientTimeout / 2, .milliseconds(1))
        }
    }

    /// Advances the clock to the next event, and runs that event: a timer, a message between agents, or a client waking
    /// up.
    ///
    /// - Returns: the virtual time of the event.
    /// - Throws: ``FakeConsulError`` if there is no next event, or inside `simulate`.
    @discardableResult
    public func advanceToNextEvent(
        heartbeats: Heartbeats = .lapse,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> VirtualInstant {
        try await called(at: filePath, line) {
            let host = try hostOutsideSimulation("advanceToNextEvent")
            // A client that is just starting may schedule the next event.
            try await awaitNewClients()
            try await advance(.nextEvent(limit: now), .lapse, limit: nil)
            try tasks.checkNoneHasFailed()
            guard let next = host.nextEvent else { throw FakeConsulError.noNextEvent }

            try await advance(.nextEvent(limit: next), heartbeats, limit: World.maxEventsPerAdvance)
            try tasks.checkNoneHasFailed()
            return now
        }
    }

    func advance(_ goal: ClockController.Goal, _ heartbeats: Heartbeats, limit: Int?) async throws {
        defer { requestsBeforeLastWait = host.world.cluster.journal.total }
        _ = try await advance(goal, heartbeats, limit: limit, givingUpAfter: nil)
    }

    /// Returns false if the advance was ended, because it needed more than some real time.
    func advance(
        _ goal: ClockController.Goal,
        _ heartbeats: Heartbeats = .lapse,
        limit: Int? = World.maxEventsPerAdvance,
        givingUpAfter timeout: Duration?
    ) async throws -> Bool {
        try await loop.suspend(for: "the clock to advance") { host, resume in
            var id: Int?
            let timer: EventID? = timeout.map { timeout in
                host.loop.schedule(after: timeout) {
                    id.map(host.clock.cancelAdvance)
                    resume(.success(false))
                }
            }
            id = host.clock.advance(goal, heartbeats, limit: limit) { outcome in
                timer.map(host.loop.cancel)
                resume(outcome.map { true }.mapError { $0 })
            }

            return {
                timer.map(host.loop.cancel)
                id.map(host.clock.cancelAdvance)
            }
        }
    }

    /// Waits for some virtual time. Advances the clock if it wouldn't move by itself.
    func letTimePass(_ duration: Duration) async throws {
        if loop.simulation == nil, host.clock.virtual.isPaused {
            try await advance(.by(duration), .lapse, limit: nil)
        } else {
            try await ownClock.sleep(until: now + duration)
        }
    }

    /// The number of clients that are waiting in blocking queries.
    package var blockedQueries: Int { world.cluster.requests.blockedClientCount }

    /// Restarts the simulation with only its seed data, and closes all client connections. The seed, the ports and the
    /// configuration stay the same. The indexes continue, so a running watch gets the new data.
    ///
    /// - Throws: ``FakeConsulError`` inside `simulate`, or if the seed data, which is read again, has become invalid.
    public func reset() throws(FakeConsulError) {
        try hostOutsideSimulation("reset").reset()
        termBeforeFault = nil
    }

    private func hostOutsideSimulation(_ call: String) throws(FakeConsulError) -> Host {
        guard !isSimulating else {
            throw FakeConsulError("\(call) is not available inside simulate; to let time pass, sleep on sim.clock")
        }
        return try runningHost()
    }

    /// The simulation's clock. Pass it to clients that accept a `Clock`, so that they sleep in virtual time.
    ///
    /// ```swift
    /// consul.spawn { try await worker.run(clock: consul.clock) }  // renews its session every 5 seconds
    /// try await consul.advance(by: .seconds(60))                  // it wakes up 12 times, and keeps its lock
    /// ```
    ///
    /// Once any code has taken this clock, the test's clients are trusted to have no real timers, apart from the sleeps
    /// that fake-consul observes.
    public nonisolated var clock: Clock {
        presence.recordClockTaken()
        return ownClock
    }

    nonisolated var ownClock: Clock { Clock(loop: loop, time: time) }

    /// A clock that follows a simulation's virtual time.
    ///
    /// Sleeping tasks wake up in deadline order. Inside `simulate`, the clock moves whenever all tasks wait.
    ///
    /// Elsewhere, tasks wake up as the clock runs, or as `advance(by:)` passes their deadlines. `advance` waits for
    /// all the work that a woken task causes, also in other tasks and threads. So a timeout on this clock only expires
    /// if its request needs that much virtual time.
    ///
    /// Holding the clock does not keep the simulation running. A sleep that begins after the simulation has stopped
    /// takes its duration in real time, and then throws.
    public struct Clock: _Concurrency.Clock {
        let loop: EventLoop
        let time: Locked<VirtualClock>

        /// The virtual time.
        public var now: VirtualInstant {
            if let run = loop.simulation, !loop.isCurrent {
                run.recordEscape("read the clock", at: nil)
            }
            return virtualTime
        }

        private static let maxRealSleep = Duration.seconds(365 * 86_400)

        private var virtualTime: VirtualInstant { time { $0 }.time(at: loop.clock.now) }

        /// One nanosecond.
        public var minimumResolution: Duration { .nanoseconds(1) }

        /// Sleeps until the virtual time reaches the deadline. The tolerance is ignored, because virtual time meets
        /// every deadline exactly.
        ///
        /// - Throws: `CancellationError` if the task is cancelled, or the simulation stops.
        public func sleep(until deadline: VirtualInstant, tolerance: Duration? = nil) async throws {
            try await sleep(until: deadline, at: nil)
        }

        /// Sleeps for some virtual time. The caller's file and line appear in the messages of `simulate`.
        ///
        /// - Throws: `CancellationError` if the task is cancelled, or the simulation stops.
        public func sleep(
            for duration: Duration,
            fileID: StaticString = #fileID,
            line: UInt = #line
        ) async throws {
            try await sleep(until: virtualTime + duration, at: CallSite(fileID, line))
        }

        private func sleep(until deadline: VirtualInstant, at callSite: CallSite?) async throws {
            let duration = deadline - virtualTime
            do {
                try await loop.suspend(for: "a sleep of \(GoDuration.format(duration))", at: callSite) { host, resume in
                    let id =
                        if host.loop.simulation == nil {
                            host.clock.sleep(until: deadline) {
                                resume($0 ? .success(()) : .failure(CancellationError()))
                            }
                        } else {
                            host.clock.schedule(at: deadline) { resume(.success(())) }
                        }
                    host.observers.notify()
                    return { id.map(host.clock.cancel) }
                }
            } catch let error as FakeConsulError where error.code == .stopped {
                // A loop that ignores the error would otherwise spin, and hold up the clocks of all later tests.
                try await Task.sleep(for: min(duration, Self.maxRealSleep))
                throw CancellationError()
            }
        }
    }
}

extension FakeConsulError {
    static func inconclusive(_ reason: String) -> Self {
        FakeConsulError(.inconclusive, Verdict.inconclusive(reason).description)
    }
}

extension FakeConsul.ClockMode {
    var isPaused: Bool { self == .manual || self == .virtual }

    func check() throws(FakeConsulError) {
        if self == .virtual, let obstacle = TestClock.obstacleToVirtualTime {
            throw FakeConsulError(
                ".virtual \(obstacle). Otherwise, use .manual, and pass consul.clock to your client",
                field: "clock"
            )
        }
        if case .running(let rate) = self, !VirtualClock.rates.contains(rate) {
            throw FakeConsulError("must be from 0.001 to 1000000, not \(rate)", field: "rate")
        }
    }
}
