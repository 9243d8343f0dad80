// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

/// Random faults over clusters of three and five servers, with clients at work: no law is broken, nothing committed is
/// lost, what clients were told is linearizable, and after the last fault all agree.
struct ChaosTests {
    @Test(arguments: Effort.seeds(12))
    func randomFaults_breakNoLaw(seed: UInt64) {
        var run = ChaosRun(servers: seed % 3 == 2 ? 5 : 3, seed: seed)
        if let report = run.run() {
            Issue.record("\(report)")
        }
        expectGreaterThan(run.clients.answers, 10, "the clients did little: \(run.clients.answers)")
    }
}
