// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests
@testable import Scenarios

extension DatacenterSourceTests {
    @Test func restore_waitsForTheTokens_ofServersThatLostTheirData() throws {
        var scenario = try Scenario(named: "snapshot-restore")
        scenario.copyOf = snapshot
        let run = try scenario.run(seed: 1)
        expect(run.passed, "\(run)")
    }
}
