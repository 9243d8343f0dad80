// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The inside of a simulation, as the body of
    /// ``FakeConsul/simulate(timeLimit:allowsInconclusive:disabledRules:function:fileID:line:_:)`` sees it.
    ///
    /// All tasks of a simulation share one thread, and alternate only where they suspend. The closures that you pass to
    /// it therefore don't have to be `Sendable`, and can share the body's variables.
    public struct Simulation: ConsulAPI {
        /// The simulated Consul, for injecting faults and inspecting the cluster.
        public let consul: FakeConsul

        /// The clock for your code to sleep on.
        public var clock: Clock { consul.ownClock }
        /// A connection that sends each request to the first agent of the first datacenter that is alive.
        public var transport: Transport { consul.transport }
        /// The servers. Each has its own ``Agent/transport``.
        public var servers: [Agent] { consul.servers }
        /// The client agents. Each has its own ``Agent/transport``.
        public var clients: [Agent] { consul.clients }
        /// The executor of the simulation's tasks. Code that takes a task executor can be given this one.
        public var executor: any TaskExecutor { run.scheduler }

        package let run: SimulationRun

        /// Starts a task, such as your service's main loop.
        ///
        /// The simulation fails if the task throws. When the body returns, the task is cancelled, and must end.
        ///
        /// - Returns: the task. Cancel it to stop it earlier; errors that it throws afterwards are ignored.
        @discardableResult
        public func spawn(
            fileID: StaticString = #fileID,
            line: UInt = #line,
            _ operation: @escaping () async throws -> Void
        ) -> Task<Void, Never> {
            let callSite = CallSite(fileID, line)
            guard run.admitsCurrentTask("called spawn", at: callSite) else { return Task {} }

            let process = run.scheduler.currentOrigin?.process
            return run.spawn("the task spawned at \(callSite)", as: .spawned, in: process, operation)
        }

        /// Fails the simulation as soon as the condition is false. From now on, it is checked whenever a task suspends,
        /// after every event, and at least every second. Up to 10 ms of messages between agents count as one event,
        /// unless they change a role, a member or the data.
        ///
        /// After a violation, the report shows the result of `values`, such as `{ workers.map(\.isLeader) }`.
        ///
        /// With a `tolerance`, the simulation fails only when every check has been false for that much virtual time.
        /// The condition is also checked at that deadline, and a true check resets the period. If the body returns
        /// while the condition is false, the run continues until it is true or the tolerance has passed. A negative
        /// tolerance fails the simulation.
        public func always(
            _ name: String,
            tolerance: Duration = .zero,
            showing values: (() -> Any)? = nil,
            fileID: StaticString = #fileID,
            line: UInt = #line,
            _ condition: @escaping () -> Bool
        ) {
            let callSite = CallSite(fileID, line)
            guard run.admitsCurrentTask("called always", at: callSite) else { return }

            let period = run.addTolerance(tolerance, at: callSite)
            run.evidence.addInvariant("\(GoQuote.quote(name)) (\(callSite))", at: clock.now)
            run.conditions.addInvariant(
                orFail: { Self.violation(of: name, for: tolerance, values?(), at: callSite) },
                tolerance == .zero ? condition : { [host = run.host] in period.accepts(condition(), at: host.now) }
            )
        }

        /// Fails the simulation as soon as the condition is false or throws. Use this form to read the state of actors.
        ///
        /// From now on, the condition is checked after every event and at least every second, once all tasks wait. No
        /// other task runs during the check, unless the condition itself sleeps or sends a request. Such a condition is
        /// checked every 100 ms.
        ///
        /// It is checked once more after the body has returned. The run is inconclusive if that check doesn't complete,
        /// or if one check takes more than 30 seconds or most of the run.
        ///
        /// After a violation, the report shows the result of `values`, such as `{ workers.map(\.isLeader) }`.
        ///
        /// A `tolerance` allows the condition to be false for a shorter time than that, as in the synchronous form. An
        /// error fails the simulation immediately.
        public func always(
            _ name: String,
            tolerance: Duration = .zero,
            showing values: (() async -> Any)? = nil,
            fileID: StaticString = #fileID,
            line: UInt = #line,
            _ condition: @escaping () async throws -> Bool
        ) {
            let callSite = CallSite(fileID, line)
            guard run.admitsCurrentTask("called always", at: callSite) else { return }

            let period = run.addTolerance(tolerance, at: callSite)
            let invariant = run.evidence.addAsyncInvariant("\(GoQuote.quote(name)) (\(callSite))", at: clock.now)
            run.spawn("the invariant at \(callSite)", as: .invariant) {
                var checkedAt = clock.now
                while try await awaitChange(after: checkedAt, until: period.deadline) {
                    checkedAt = clock.now
                    invariant.beginEvaluation(at: checkedAt, isFinal: run.hasBodyReturned)
                    let holds = try await condition()
                    guard period.accepts(holds, at: clock.now) else {
                        // The run must fail now, even if `values` sleeps or sends a request.
                        let failure = Self.violation(of: name, for: tolerance, nil, at: callSite)
                        _ = run.fail(failure, after: .zero)
                        return run.fail(Self.violation(of: name, for: tolerance, await values?(), at: callSite))
                    }
                    invariant.endEvaluation(at: clock.now, holds: holds)
                }
            }
        }

        /// Waits until the condition is true, and fails the simulation if that takes longer than the limit.
        ///
        /// The condition is checked after every event. If it sleeps or sends a request, it is checked every 100 ms.
        /// The run is inconclusive if it ends although the condition was never true.
        ///
        /// - Throws: any error of the condition, or `CancellationError` if the simulation has failed.
        public func eventually(
            _ name: String? = nil,
            within limit: Duration,
            fileID: StaticString = #fileID,
            line: UInt = #line,
            isolation: isolated (any Actor)? = #isolation,
            _ condition: () async throws -> Bool
        ) async throws {
            let callSite = CallSite(fileID, line)
            try run.checkCurrentTask(waitingFor: "a condition", at: callSite)

            let subject = name.map(GoQuote.quote) ?? "the condition"
            let message = "\(subject) was still false after \(GoDuration.format(limit))"
            // A timer, because the condition itself may be waiting when the time is up.
            let cancelTimer = run.fail(.check(message, at: callSite.description), after: limit)
            defer { cancelTimer() }

            let gap = run.evidence.openGap("\(subject) (\(callSite)) was never true: await it in the body")

            var checkedAt = clock.now
            while try await !condition() {
                _ = try await awaitChange(after: checkedAt, until: .latest)
                checkedAt = clock.now
            }
            run.evidence.closeGap(gap)
            run.conditions.recordSuccess()
        }

        /// Adds an event of your own to the timeline of a failed run, such as `becomes the leader`.
        ///
        /// It is listed under the caller's process, and doesn't affect the run.
        public func note(_ text: String, fileID: StaticString = #fileID, line: UInt = #line) {
            if run.admitsCurrentTask("called note", at: CallSite(fileID, line)), run.isRunning {
                run.log.note(text, from: run.scheduler.currentOrigin?.process?.sender.process)
            }
        }

        /// Returns a new generator whose numbers depend only on the seed. Use it for your code's jitter and IDs.
        public func makeRandomNumberGenerator(
            fileID: StaticString = #fileID,
            line: UInt = #line
        ) -> some RandomNumberGenerator & Sendable {
            let isInside = run.admitsCurrentTask("made a random number generator", at: CallSite(fileID, line))
            return SeededGenerator(random: isInside ? run.makeRandom() : SeededRandom(seed: consul.seed))
        }

        /// Waits until a condition that was last checked at a given time is worth checking again.
        ///
        /// - Parameter deadline: nil if the caller only observes, and so doesn't keep the run from being stuck.
        /// - Returns: false if the deadline has already passed.
        func awaitChange(after checkedAt: Instant, until deadline: Instant?) async throws -> Bool {
            let now = clock.now
            guard now < deadline ?? .latest else { return false }

            // The check has caused events of its own, so checking after every event would never let the client rest.
            if now > checkedAt {
                try await clock.sleep(until: min(now + Self.pollInterval, deadline ?? .latest))
            }

            try await consul.loop.suspend(for: "a condition", isPassive: deadline == nil) { [run] _, resume in
                run.conditions.addObserver(until: deadline) { resume(.success(())) }
                return {}
            }
            return true
        }

        private static let pollInterval = Duration.milliseconds(100)

        private static func violation(
            of name: String,
            for tolerance: Duration,
            _ values: Any?,
            at callSite: CallSite
        ) -> SimulationFailure {
            let length = tolerance > .zero ? " for \(GoDuration.format(tolerance))" : ""
            let shown = values.map { ": \($0)".shortened(to: 1_000) } ?? ""
            return .check("\(GoQuote.quote(name)) was violated\(length)\(shown)", at: callSite.description)
        }
    }
}

struct SeededGenerator: RandomNumberGenerator, Sendable {
    var random: SeededRandom

    mutating func next() -> UInt64 {
        random.next()
    }
}
