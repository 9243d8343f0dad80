// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Calls a closure on the simulation's thread, with direct control over the simulation.
    ///
    /// - Parameter body: gets the simulation's event loop, and the environment variables with which programs find it.
    ///   It must call `done` exactly once, possibly later. Do not stop the simulation before then.
    /// - Returns: the value passed to `done`, or nil if the simulation has already stopped.
    package func withTestbed<Result: Sendable>(
        _ body:
            @escaping @Sendable (
                Testbed, EventLoop, _ variables: @escaping () -> [String], _ done: @escaping (Result) -> Void
            ) -> Void
    ) async -> Result? {
        guard let host = try? runningHost() else { return nil }

        return await withCheckedContinuation { continuation in
            let testbed = host.makeTestbedForPrograms()
            host.after(.zero) {
                host.isolateScripts()
                body(testbed, host.loop, { host.environmentForPrograms }) { continuation.resume(returning: $0) }
            }
            host.run()
        }
    }

    /// Suspends the current task while work runs on a testbed for the cluster. A manual clock advances meanwhile.
    ///
    /// When the work ends or the task is cancelled, the testbed's timers are cancelled and its connections closed.
    ///
    /// - Parameters:
    ///   - subject: what the task waits for, for error messages.
    ///   - start: starts the work, which calls `done` once. Returns the closure that cleans up after it.
    package nonisolated func withTestbed<Value: Sendable>(
        for subject: String,
        at callSite: CallSite,
        _ start:
            @escaping @Sendable (Testbed, _ done: @escaping (Value) -> Void) throws -> () -> Void
    ) async throws -> Value {
        try await loop.suspend(for: subject, at: callSite) { host, resume in
            let driver = ScopedDriver(host)
            var cleanUp: (() -> Void)?
            var advance: Int?

            func close() {
                advance.take().map(host.clock.cancelAdvance)
                cleanUp.take()?()
                driver.close()
            }

            // The work starts and ends in events of its own, so that the host performs its effects, and nothing of it
            // is on the stack when it is released.
            func finish(_ result: Result<Value, any Error>) {
                driver.after(.zero) {
                    close()
                    resume(result)
                }
            }

            driver.after(.zero) {
                do {
                    cleanUp = try start(Testbed(driver)) { finish(.success($0)) }
                } catch {
                    finish(.failure(error))
                }
            }
            if host.loop.simulation == nil, host.clock.virtual.isPaused {
                advance = host.clock.advance(.by(Field<Duration>.maxDuration), limit: nil) {
                    if case .failure(let error) = $0 {
                        resume(.failure(error))
                    }
                }
            }
            return close
        }
    }
}

extension Host {
    /// Returns a testbed that is told when an application process must start or stop.
    package func makeTestbedForPrograms() -> Testbed {
        let testbed = Testbed(self)
        onApplicationChange = onApplicationChange ?? { [weak testbed] in testbed?.onApplicationChange?($0) }
        return testbed
    }
}
