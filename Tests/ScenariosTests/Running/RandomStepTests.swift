// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios

struct RandomStepTests {
    @Test func search_aimsAtTheHolder_andPrintsTheSchedule() throws {
        let scenario = try Scenario(
            parsing: """
                clients = 2
                load "jobs" { lockers = 2  lock = "jobs"  hold_time = "10m"  misbehavior = "keeps a lost lock" }
                step { random_faults = true  for = "100s" }
                expect { always = "holders of jobs <= 1" }
                """
        )

        let run = try SearchVariables.current.withValue(.none) { try scenario.run(seeds: 1...2) }
        expect(run.description, contains: "the holder's agent c")
        expect(run.command, hasPrefix: "FAKE_CONSUL_SCHEDULE='{")
        try expectEqual(scenario.run(run.settings).traceHash, run.traceHash)
        try expectEqual(Scenario(parsing: run.scenarioWithPlainSteps.text).run(seed: run.seed).failures, run.failures)
    }

    @Test(arguments: [
        Fault.trigger(.reject, on: .lock, matching: "PUT /v1/kv/*?acquire", agent: "c1"),
        .fail(.sessionGone, agent: "c1"),
    ])
    func aimedFault_isAStepInAFile(fault: Fault) throws {
        let scenario = Scenario("", clients: 1) { Step(.fault(fault)) }
        try expectEqual(Scenario(parsing: scenario.text).json, scenario.json)
    }

    @Test func heal_stopsTheSchedule() throws {
        let run = try Scenario("", clients: 1) {
            Step(named: "chaos", .fault(.randomFaults([.pause])), for: .seconds(600))
            Step(at: .seconds(100), .heal("chaos"))
        }.run()

        let ends = run.timeline.faults.compactMap(\.to)
        try expectAtMost(require(ends.max()), .seconds(100))
        try expectEqual(run.scenarioWithPlainSteps.run().timeline.faults.compactMap(\.to), ends)
    }

    @Test func impossibleFault_isSkipped_onlyIfItIsOptional() throws {
        var scenario = Scenario("") {
            Step(.fault(.crash("s1")))
            Step(.fault(.pause("s1")))
        }
        try expect(scenario.run().isAborted)

        scenario.steps[1].isOptional = true
        try expect(scenario.run().passed)
    }

    @Test(arguments: [
        ("step { random_faults = true }", "is required for random faults"),
        ("given { random_faults = true }", "must be in a step"),
        (#"step { random_faults = true  for = "24h"  times = 8  every = "1s" }"#, "at most 7 days"),
        (#"step { random_faults = [{ kind = "crash", selector = "typo" }]  for = "1m" }"#, "no agent matches"),
        (#"step { put = "a"  optional = true }"#, "only applies to faults"),
    ])
    func invalidStep_isRejected(_ text: String, _ message: String) throws {
        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: text).check() }
        try expect(require(error).reason, contains: message)
    }
}
