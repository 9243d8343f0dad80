// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Foundation
import Testing

@testable import Scenarios
@testable import ScenariosTests

extension ScenarioRunTests {
    @Test func run_isTheSame_withoutLogsAndMetrics() throws {
        let scenario = Self.loss(errors: "50%")
        let runs = try [true, false].map {
            try ScenarioRun(scenario.run(on: scenario.makeTestbed(seed: 1, isObserved: $0)))
        }
        expectEqual(runs[0].json, runs[1].json)
    }

    @Test(arguments: [Fault.partition([["c1"]], only: .rpc), .lose("c1", to: .servers, Ratio(1, in: 1))])
    func minimizedScenario_doesNotWidenAFault(_ fault: Fault) throws {
        let scenario = Scenario("The client agent cannot reach its server.", servers: 1, clients: 1) {
            Load("orders", .writers(1, keys: "orders/", rate: .perSecond(1)))
            Step(at: .seconds(1), .fault(fault), for: .seconds(60))
            Expect("errors of orders < 1")
        }

        let short = try scenario.minimized(seed: 1)
        expectEqual(short.seed, 1)
        let kept: Fault? = if case .fault(let fault)? = short.steps.first?.action { fault } else { nil }
        expectEqual(kept, fault)
    }

    @Test func minimizedScenario_failsTheSameExpectation() throws {
        let scenario = Scenario(
            "The holder is stopped, and works on afterwards.",
            servers: 3,
            clients: 1
        ) {
            Load("jobs", .lockers(3, lock: "jobs", holdTime: .seconds(300)), misbehavior: .keepsLostLock)
            Step(at: .seconds(10), .stop("jobs", clients: 1), for: .seconds(60))
            Expect("holders of jobs = 1", within: .seconds(70))
            Expect(always: "holders of jobs <= 1")
        }

        let run = try scenario.run()
        let short = try scenario.minimized(seed: 1).run()
        expectEqual(run.failures.first?.contains("holders of jobs <= 1"), true, "\(run)")
        expectEqual(short.failures.first, run.failures.first, "\(short)")
    }
}
