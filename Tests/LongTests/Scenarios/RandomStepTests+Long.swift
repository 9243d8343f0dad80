// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import ScenariosTests

extension RandomStepTests {
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func plainSteps_giveTheSameRun(seed: UInt64) throws {
        let scenario = Scenario("Other parts wait for the random faults.", clients: 2) {
            Load("orders", .writers(1, keys: "orders/", rate: .perSecond(1)))
            Step(named: "chaos", at: .seconds(3), .fault(.randomFaults()), for: .seconds(120))
            Step(wait: .seconds(30), .put("color", value: "blue"))
            Expect("leader elected", within: .seconds(120), after: "chaos")
        }

        let run = try scenario.run(seed: seed)
        let plain = try Scenario(parsing: run.scenarioWithPlainSteps.text)
        expect(!plain.text.contains("random_faults"))
        expectEqual(plain.expectations[0].at, .seconds(123))
        try expectEqual(plain.run(seed: seed).traceHash, run.traceHash)
    }
}
