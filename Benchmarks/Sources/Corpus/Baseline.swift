// SPDX-License-Identifier: MIT

// The baseline is commit 1e6ec6a3, which has no application processes. This file lets the same tests compile with it.
#if BASELINE
import FakeConsul

extension FakeConsul.Simulation {
    /// A process that no fault can reach.
    struct Process: ConsulAPI {
        let name: String
        let transport: FakeConsul.Transport
        let clock: FakeConsul.Clock
        let isRunning = true
    }

    func process(_ name: String, on agent: FakeConsul.Agent, _ main: @escaping (Process) async throws -> Void) {
        spawn { try await main(Process(name: name, transport: agent.transport, clock: clock)) }
    }
}
#endif
