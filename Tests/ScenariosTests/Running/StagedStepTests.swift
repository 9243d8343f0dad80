// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

struct StagedStepTests {
    @Test(arguments: [#"restart = "servers"  down = "20s""#, #"crash = "machine:servers"  for = "20s""#])
    func rollingStep_hitsOneServerAtATime_andTheLeaderLast(_ fault: String) throws {
        let text = #"step { \#(fault)  rolling = "3s" } expect { that = "elections = 1" }"#
        let run = try Scenario(parsing: text).run()
        expect(run.passed, "\(run)")

        let faults = run.timeline.faults
        expectEqual(faults.map { $0.agents.joined() }.sorted(), ["s1", "s2", "s3"])
        for (earlier, later) in zip(faults, faults.dropFirst()) {
            try expectAtLeast(later.from - require(earlier.to), .seconds(3))
        }
    }

    @Test func rollingStep_stops_whenItIsHealed() throws {
        let text = #"step "a" { pause = "servers"  for = "5s"  rolling = true } step { at = "2s"  heal = "a" }"#
        try expectEqual(Scenario(parsing: text).run().timeline.faults.count, 1)
    }

    @Test func ramp_raisesTheLatencyOfTheSameAgent_inEqualStages() throws {
        let text = #"step { slow = "follower"  latency = "40ms"  ramp = 4  for = "8s" }"#
        let faults = try Scenario(parsing: text).run().timeline.faults
        let agent = AgentSelector.named(try require(faults.first?.agents.first))
        expectEqual(faults.map(\.from), [0, 2, 4, 6].map { .seconds($0) })
        expectEqual(faults.map(\.state?.fault), [10, 20, 30, 40].map { .slow(agent, latency: .milliseconds($0)) })
    }

    @Test func holder_isTheAgentOfTheSession_withoutPrograms() throws {
        let text = """
            clients = 3
            load "jobs" { lockers = 1  lock = "a"  hold_time = "5m"  via = "c2" }
            step { partition = "holder:a"  for = "1s" }
            """
        try expectEqual(Scenario(parsing: text).run().timeline.faults.map(\.agents), [["c2"]])
    }
}
