// SPDX-License-Identifier: MIT

extension FakeConsul.Simulation {
    /// A process of your application, which faults can freeze, kill and restart.
    ///
    /// The value that the process's closure receives stands for one incarnation, from a start until its death. The
    /// value that ``FakeConsul/Simulation/process(_:on:fileID:line:_:)`` returns stands for whichever is the latest.
    public struct Process: ConsulAPI {
        /// A connection to the agent on the process's machine.
        public fileprivate(set) var transport: FakeConsul.Transport
        fileprivate let process: SimulatedProcess
        fileprivate let run: SimulationRun

        /// The name by which faults select the process, and reports mention it.
        public var name: String { process.name }
        /// The clock for the process to sleep on. It keeps running while the process is frozen.
        public var clock: FakeConsul.Clock { transport.consul.clock }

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
    /// frozen, its tasks don't run, and they see their timers and responses late. When it is killed, they are
    /// cancelled, and nothing that they send reaches Consul any more. The end of the run kills it, too.
    ///
    /// The simulation fails if `main` throws before the process is killed, or if the name is invalid or taken.
    ///
    /// - Parameters:
    ///   - name: the name for faults and reports. No other process, agent or service may have it.
    ///   - agent: the agent on the same machine.
    ///   - fileID: the caller's file, for error messages.
    ///   - line: the caller's line, for error messages.
    ///   - main: the process's code. It runs again after each restart, so create the process's state inside it.
    /// - Returns: the process.
    @discardableResult
    public func process(
        _ name: String,
        on agent: FakeConsul.Agent,
        fileID: StaticString = #fileID,
        line: UInt = #line,
        _ main: @escaping (Process) async throws -> Void
    ) -> Process {
        let callSite = CallSite(fileID, line)
        let handle = Process(transport: agent.transport, process: SimulatedProcess(name), run: run)
        guard run.admitsCurrentTask("declared a process", at: callSite), run.isRunning else { return handle }

        handle.process.supervise(in: run) { incarnation in
            var process = handle
            process.transport.process = incarnation
            try await main(process)
        }
        run.declare(handle.process, at: agent.transport.agent ?? 0, callSite)
        return handle
    }
}
