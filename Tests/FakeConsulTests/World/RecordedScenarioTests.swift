// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios
@testable import fake_consul

/// Recordings become scenarios.
struct RecordedScenarioTests {
    private let recorded: RecordedWorld

    init() throws {
        recorded = try RecordedWorld(
            #"{"simulation":{"servers":3},"performance":{"raft_multiplier":2},"node_name":"x"}"#,
            seed: 1
        )
    }

    @Test func recording_becomesAScenario_thatPlays() throws {
        recorded.world.advance(by: .seconds(90))
        recorded.send("GET", "/v1/status/leader")
        recorded.send("PUT", "/v1/kv/config/a%20color", "blue")
        recorded.send("PUT", "/v1/agent/service/register", #"{"Name":"web","Check":{"TTL":"1h"}}"#)

        for status in ["pass", "pass", "pass", "fail", "pass", "pass"] {
            recorded.send("PUT", "/v1/agent/check/\(status)/service:web")
            recorded.world.advance(by: .seconds(4))
        }

        recorded.send("PUT", "/v1/kv/once?cas=0", "1")
        recorded.send("PUT", "/v1/kv/once?cas=0", "2")
        recorded.send("PUT", "/v1/agent/check/pass/typo")
        recorded.send("POST", "/sim/v1/faults", #"{"kind":"pause","selector":"leader"}"#)
        recorded.send(
            "POST",
            "/sim/v1/faults",
            #"{"kind":"lag","selector":"followers","time":"2s","for":"8s"}"#
        )

        recorded.world.advance(by: .seconds(20))
        recorded.send("DELETE", "/sim/v1/faults/f1")
        let session = recorded.send("PUT", "/v1/session/create")?.body ?? []
        let id = JSONValue.reading(session)?["ID"]?.text ?? ""
        recorded.send("PUT", "/v1/kv/lock?acquire=" + id)

        let scenario = try Scenario(Recording(recorded.bytes))
        let lines = scenario.text.split(separator: "\n").filter { $0.hasPrefix("step") }
        expectEqual(lines.count, 9, "\(scenario.text)")

        let heartbeats = scenario.steps.filter { $0.times > 1 }
        expectEqual(heartbeats.map(\.times), [3, 2])
        expectEqual(heartbeats.map(\.every), [.seconds(4), .seconds(4)])
        expectEqual(lines[0], #"step { at = "1s"  put = "config/a color"  value = "blue" }"#)
        expectEqual(scenario.servers, 3)
        expectEqual(scenario.configuration, #"{"performance":{"raft_multiplier":2}}"#)
        expectEqual(scenario.steps.map(\.name), ["", "", "", "", "", "", "f1", "", ""])

        let run = try scenario.run()
        expectEqual(run.outcome, .passed, "\(run)\n\(scenario.text)")
    }

    @Test func recordedUpgrade_keepsItsReleases_andLastsUntilItIsOver() throws {
        let settings = #"simulation { servers = 3  consul_version = "1.16"  agent_versions = "s1=1.20" }"#
        let recorded = try RecordedWorld(settings, seed: 1)
        recorded.send("POST", "/sim/v1/faults", #"{"kind":"upgrade","selector":"all","to":"1.22"}"#)
        let recording = try Recording(recorded.bytes)
        let scenario = try Scenario(recording)
        expectEqual(scenario.consulVersion, .v1_16, scenario.text)
        expect(scenario.configuration, contains: "s1=1.20", scenario.text)

        let run = try scenario.run()
        expect(run.passed, "\(run)")
        expectGreaterThan(run.duration, .seconds(60), "\(run)")
        expectNil(try? UpgradeReport(recording, to: .v1_22))
    }

    /// The servers of the recording have no leader for half a minute.
    @Test func recordingWithALongOutage_becomesAScenario_thatPasses() throws {
        recorded.send("POST", "/sim/v1/faults", #"{"kind":"crash","selector":"majority","for":"30s"}"#)
        recorded.world.advance(by: .seconds(60))
        let scenario = try Scenario(Recording(recorded.bytes))
        for seed in 1...3 as ClosedRange<UInt64> {
            let run = try scenario.run(seed: seed)
            expectEqual(run.outcome, .passed, "\(run)\n\(scenario.text)")
        }

        expect(scenario.text, contains: "leader elected")
    }

    @Test func anyRecording_becomesAScenario_thatCanBeRead() throws {
        recorded.runRandomActions(400, seed: 5)
        let scenario = try Scenario(Recording(recorded.bytes))
        let read = try Scenario(parsing: scenario.text)
        expectEqual(read.steps.count, scenario.steps.count)
        expectGreaterThan(scenario.steps.count, 50)
    }
}
