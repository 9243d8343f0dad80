// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

/// Injects random faults into clusters of three and five servers while clients are active. No invariant may be
/// violated, no committed entry lost, the clients' history must be linearizable, and the cluster must converge and
/// accept writes after the last fault.
struct ChaosTests {
    /// With the last seed, a former leader serves a read when its successor no longer leads.
    @Test(arguments: Effort.seeds(6) + [1_798_612_084])
    func randomFaults_breakNoLaw(seed: UInt64) {
        let run = ChaosRun(servers: seed % 3 == 2 ? 5 : 3, seed: seed)
        if let report = run.run() {
            Issue.record("\(report)")
        }
        expectGreaterThan(run.clients.responses, 10, "the clients did little: \(run.clients.responses)")
    }

    /// With the last seed, a candidate wins its election after a later one has been decided.
    @Test(arguments: Effort.seeds(6) + [1_798_800_419])
    func replacedServers_breakNoLaw_andBecomeVoters(seed: UInt64) throws {
        let run = ChaosRun(servers: seed % 3 == 2 ? 5 : 3, seed: seed)
        try run.replaceServers()
        if let report = run.run() {
            Issue.record("\(report)")
        }
    }
}
