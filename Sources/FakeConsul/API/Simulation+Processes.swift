// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// A process of your application, which faults can freeze, kill and restart.
    ///
    /// The value that the process's closure receives stands for one incarnation, from a start until its death. The
    /// value that ``FakeConsul/Simulation/process(_:on:restart:tokenRules:fileID:line:_:)`` returns stands for the
    /// latest one.
    public struct Process: ConsulAPI {
        /// A connection to the agent on the process's machine.
        public fileprivate(set) var transport: FakeConsul.Transport
        fileprivate let process: SimulatedProcess
        fileprivate let run: SimulationRun
        fileprivate let mayExit: Bool

        /// The name by which faults select the process, and reports mention it.
        public var name: String { process.name }
        /// The clock for the process to sleep on. It keeps running while the process is frozen.
        public var clock: FakeConsul.Clock { transport.consul.ownClock }

        /// False while the process is frozen or dead. An incarnation that was killed never runs again, so invariants
        /// can use this to skip the state that it has left behind.
        public var isRunning: Bool {
            run.admitsCurrentTask("read isRunning", at: nil)
                && (transport.process ?? process.incarnation)?.state == .running
        }

        /// Returns a new generator whose numbers depend only on the seed, the process's name, and the number of
        /// generators that the process has made before.
        public func makeRandomNumberGenerator(
            fileID: StaticString = #fileID,
            line: UInt = #line
        ) -> some RandomNumberGenerator & Sendable {
            let seed = transport.consul.seed
            let isInside = run.admitsCurrentTask("made a random number generator", at: CallSite(fileID, line))
            return SeededGenerator(random: isInside ? process.makeRandom(seed: seed) : SeededRandom(seed: seed))
        }

        /// Ends the process with all its tasks, like the C function `exit`. Call it from one of those tasks.
        ///
        /// The simulation fails unless the process has a ``RestartPolicy``, or has been asked to stop.
        ///
        /// - Throws: `CancellationError`, after the run has ended.
        public func exit(_ status: Int, fileID: StaticString = #fileID, line: UInt = #line) async throws -> Never {
            let callSite = CallSite(fileID, line)
            try run.checkCurrentTask(waitingFor: "an exit", at: callSite)
            if !mayExit, transport.process?.stop.hasBegun != true {
                let message = "the process \(GoQuote.quote(name)) exited. To allow that, pass restart: to sim.process"
                run.fail(.check(message, at: callSite.description))
            }

            try end(status: status)
            // The scheduler holds a task of a dead process where it suspends.
            try await clock.sleep(for: .nanoseconds(1))
            throw CancellationError()
        }

        /// Answers the agents' HTTP and TCP checks at a port of the process's machine, until the process dies.
        ///
        /// ```swift
        /// process.serveHealthChecks(port: 8080) { path in await service.isReady ? 200 : 503 }
        /// ```
        ///
        /// Call it inside the process. Each request runs in a task of the process, so it times out during a freeze.
        /// The simulation fails if the port is in use on that machine.
        ///
        /// - Parameters:
        ///   - port: the port in the check's definition. Its host can be `localhost`, or the node's address.
        ///   - fileID: the caller's file, for error messages.
        ///   - line: the caller's line, for error messages.
        ///   - handler: gets the path without the query, and returns the HTTP status. An error becomes a 500.
        public func serveHealthChecks(
            port: Int,
            fileID: StaticString = #fileID,
            line: UInt = #line,
            _ handler: @escaping (_ path: String) async throws -> Int
        ) {
            let callSite = CallSite(fileID, line)
            guard let incarnation = incarnation(calling: "serveHealthChecks", at: callSite) else { return }

            let server: HealthCheckServer
            do throws(FakeConsulError) {
                let owner = VirtualSocket.Owner(agent: incarnation.agent, sender: incarnation.sender)
                server = try HealthCheckServer(id: run.nextID(), port: port, of: owner, on: run.network)
            } catch {
                return run.fail(.check(error.reason, at: callSite.description))
            }

            incarnation.servers.append(server)
            run.spawn("the server at \(callSite)", as: .spawned, in: incarnation) { [loop = run.host.loop] in
                while true {
                    let call: HealthCheckServer.Call = try await loop.suspend(for: "a health check") { _, resume in
                        server.nextCall { resume(.success($0)) }
                        return {}
                    }

                    run.spawn("the health check at \(callSite)", as: .spawned, in: incarnation) {
                        do {
                            server.respond(to: call, with: Response(status: HTTPStatus(try await handler(call.path))))
                        } catch let error where !isFailureOfTest(error) {
                            server.respond(to: call, with: .text("\(error)", HTTPStatus(500)))
                        }
                    }
                }
            }
        }

        /// Calls the handler when the process is asked to stop, as by SIGTERM. Graceful restarts do that.
        ///
        /// ```swift
        /// process.onGracefulStop { await serviceGroup.triggerGracefulShutdown() }
        /// try await serviceGroup.run()
        /// ```
        ///
        /// Call it inside the process. The process exits when its closure returns, as a program does, or when the
        /// handler throws. If the closure had returned before the stop, it exits when the handler returns. After 30
        /// seconds, it is killed. A process without a handler is killed at once.
        public func onGracefulStop(
            fileID: StaticString = #fileID,
            line: UInt = #line,
            _ handler: @escaping () async throws -> Void
        ) {
            let callSite = CallSite(fileID, line)
            guard let incarnation = incarnation(calling: "onGracefulStop", at: callSite) else { return }

            incarnation.stop.addHandler()
            run.spawn("the stop handler at \(callSite)", as: .spawned, in: incarnation) {
                try await transport.consul.loop.suspend(for: "a graceful stop", isPassive: true) { _, resume in
                    incarnation.stop.wait { resume(.success(())) }
                    return {}
                }
                try await exitingOnError(handler)
                incarnation.stop.finishHandler()
            }
        }

        /// Returns nil if the incarnation has died, or if the call is a mistake, which fails the run.
        private func incarnation(calling method: String, at callSite: CallSite) -> ProcessIncarnation? {
            guard run.admitsCurrentTask("called " + method, at: callSite) else { return nil }
            guard let incarnation = transport.process else {
                let message = "call \(method) inside the process's closure, so that it also applies after a restart"
                run.fail(.check(message, at: callSite.description))
                return nil
            }
            return incarnation.state == .dead ? nil : incarnation
        }

        /// Turns an error into the status 1, if the process may exit or has been asked to.
        fileprivate func exitingOnError(_ body: () async throws -> Void) async throws {
            do {
                try await body()
            } catch let error where (mayExit || transport.process?.stop.hasBegun == true) && !isFailureOfTest(error) {
                try end(status: 1, reason: "\(error)")
            }
        }

        fileprivate func end(status: Int, reason: String = "") throws(FakeConsulError) {
            if isRunning {
                try run.host.perform(.exitApplication(name, status: status, reason: reason))
            }
        }
    }

    /// Starts a process of your application on the machine of an agent.
    ///
    /// ```swift
    /// sim.process("worker-1", on: sim.clients[0]) { process in
    ///     try await Worker(transport: process.transport, clock: process.clock).run()
    /// }
    /// try await sim.consul.inject(.pause("worker-1"), for: .seconds(30))
    /// ```
    ///
    /// Every task that `main` starts belongs to the process, even after `main` has returned. While the process is
    /// frozen, its tasks don't run, and they see their timers and responses late. When it is killed, they stop
    /// where they are. They are only cancelled after the run, so their cleanup has no effect on it.
    ///
    /// With a restart policy, the process exits when `main` ends: with status 0 if it returns, and 1 if it throws. A
    /// failed expectation still fails the simulation.
    ///
    /// The simulation fails if `main` throws without such a policy, if the name is invalid or taken, or if the token
    /// can't be created.
    ///
    /// - Parameters:
    ///   - name: the name for faults and reports. No other process, agent or service may have it.
    ///   - agent: the agent on the same machine.
    ///   - restart: when to start the process again after it has exited by itself; nil if it must not exit.
    ///   - tokenRules: the ACL rules of the token that its transport sends, in HCL or JSON; nil for no token.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    ///   - main: the process's code. It runs again after each restart, so create the process's state inside it.
    /// - Returns: the process.
    @discardableResult
    public func process(
        _ name: String,
        on agent: FakeConsul.Agent,
        restart: RestartPolicy? = nil,
        tokenRules: String? = nil,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ main: @escaping (Process) async throws -> Void
    ) -> Process {
        let callSite = CallSite(fileID, line)
        var handle = Process(
            transport: agent.transport,
            process: SimulatedProcess(name),
            run: run,
            mayExit: restart != nil
        )
        guard run.admitsCurrentTask("declared a process", at: callSite), run.isRunning else { return handle }

        do throws(FakeConsulError) {
            if let tokenRules {
                handle.transport.token = try run.host.perform(.addToken(rules: tokenRules)).token
            }
        } catch {
            run.fail(.check(error.reason, at: callSite.description))
            return handle
        }

        handle.process.supervise(in: run) { [handle] incarnation in
            var process = handle
            process.transport.process = incarnation
            try await process.exitingOnError { try await main(process) }
            guard process.mayExit else { return incarnation.stop.finishMain() }
            try process.end(status: 0)
        }

        run.declare(handle.process, at: agent.transport.agent ?? 0, restart: restart ?? .never, callSite)
        return handle
    }
}

/// Returns true for an error of a test framework or of a misused simulation, which no real process could get.
private func isFailureOfTest(_ error: any Error) -> Bool {
    if let error = error as? FakeConsulError {
        return [.invalidArgument, .inconclusive, .simulationFailed].contains(error.code)
    }
    return ["Testing.", "XCTest"].contains(where: String(reflecting: type(of: error)).hasPrefix)
}
