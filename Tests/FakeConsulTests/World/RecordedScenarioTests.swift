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
        expect(run.passed, "\(run)\n\(scenario.text)")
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
            expect(run.passed, "\(run)\n\(scenario.text)")
        }

        expect(scenario.text, contains: "leader elected")
    }

    /// Returns the scenario of a recording, as its file is read.
    private func scenario(of recorded: RecordedWorld) throws -> Scenario {
        try Scenario(parsing: Scenario(Recording(recorded.bytes)).text)
    }

    @Test func scenario_keepsInstances_andTheNamesOfTheNodeAndTheDatacenter() throws {
        let settings = """
            node_name = "laptop"  datacenter = "east"
            simulation { instance_counts = "web=2"  instances "db" { tags = ["a"]  check { ttl = "5s" } } }
            """
        let recorded = try RecordedWorld(settings, seed: 2)
        for fault in [
            #"{"kind":"scale","service":"web","count":3}"#,
            #"{"kind":"scale","service":"cache","count":1,"create":true}"#,
            #"{"kind":"crash","selector":"web-3,db@east,cache-1","for":"5s"}"#,
            #"{"kind":"pause","selector":"laptop","for":"1s"}"#,
        ] {
            expectEqual(recorded.send("POST", "/sim/v1/faults", fault)?.status, .ok, fault)
        }

        let scenario = try scenario(of: recorded)
        expectEqual(scenario.steps.count, 4, scenario.text)

        let run = try scenario.run()
        expect(run.passed, "\(run)")
        expectEqual(run.instances.map(\.name), ["db-1", "web-1", "web-2", "web-3", "cache-1"])
    }

    @Test func steps_healWhatTheRecordingUndid() throws {
        let rule = #"{"match":{"path":"/v1/kv/*"},"action":{"delay":{"fixed":"300ms"}}}"#
        recorded.send("POST", "/sim/v1/faults", #"{"kind":"fail","name":"no-leader"}"#)
        let slow = recorded.send("POST", "/sim/v1/faults", #"{"kind":"slow","selector":"s1","latency":"1ms"}"#)
        let id = try require(JSONValue.reading(slow?.body ?? [])).text("id")
        expectEqual(id, "f2")

        recorded.send("POST", "/sim/v1/faults", #"{"kind":"wire","rule":\#(rule)}"#)
        for id in ["f3", "f1", "f2"] {
            recorded.send("DELETE", "/sim/v1/faults/" + id)
        }

        let steps = try scenario(of: recorded).steps
        expectEqual(steps.prefix(3).map(\.name), ["f1", "f2", "f3"])
        expectEqual(steps.dropFirst(3).map { $0.json.text("heal") }, ["f3", "f1", "f2"])
    }

    @Test func step_thatFailsInTheScenario_isOmitted_andListed() throws {
        let session = try require(JSONValue.reading(recorded.send("PUT", "/v1/session/create")?.body ?? []))
        let lock = #"[{"KV":{"Verb":"lock","Key":"a","Session":"\#(session.text("ID"))"}}]"#
        expectEqual(recorded.send("PUT", "/v1/txn", lock)?.status, .ok)
        recorded.send("PUT", "/v1/kv/b", "1")

        let scenario = try scenario(of: recorded)
        expectEqual(scenario.steps.map(\.action.kindName), ["put"])
        expect(scenario.summary, contains: "Omitted 1 step that failed in a trial run: request at 1s")
    }

    private static let clusters = [
        #"node_name = "laptop"  simulation { instance_counts = "web=2,db=1" }"#,
        #"simulation { servers = 3  clients = 2  instance_counts = "web=3" }"#,
        #"simulation { datacenters = "east=1+1,dc2=1"  instances "web" { datacenter = "dc2" } }"#,
        """
        acl { enabled = true  default_policy = "allow"  tokens { initial_management = "root" } }
        simulation { servers = 1  clients = 1 }
        """,
    ]

    private static func faults(of agents: AgentSelector) -> [Fault] {
        [
            .crash(agents), .pause(agents), .resume(agents), .leave(agents), .restart(agents),
            .restart(agents, graceful: true), .restart(agents, wipingData: true), .gray(agents, .error("broken")),
            .deploy(agents, .init(tags: ["v2"])), .upgrade(agents, to: .v2_0),
        ]
    }

    private static let selectors: [AgentSelector] = [
        "leader", "follower", "client", "laptop", "s1", "machine:c1", "all@dc2", "web", "web-1", "web-4", "web@dc2",
        "db",
    ]

    @Test(arguments: clusters, Effort.seeds(1))
    func anyRecording_becomesAScenario_thatRuns(cluster: String, seed: UInt64) throws {
        let recorded = try RecordedWorld(cluster, seed: seed)
        var random = SeededRandom(seed: seed)
        let scales = ["web", "db", "web@dc2"].flatMap { name in (0..<5).map { Fault.scale(name, to: $0, creates: true) }
        }
        let lists = [scales, Self.selectors.flatMap(Self.faults), FailureMode.all.map { Fault.fail($0) }].map {
            recorded.drawFaults(12, of: $0.map(RandomFault.fault), seed: random.next())
        }

        for round in 0..<12 as Range<UInt64> {
            for list in lists {
                let injection = list[Int(round)]
                _ = try? recorded.world.inject(injection.fault, for: round % 2 == 0 ? nil : injection.lifetime)
                recorded.runRandomActions(3, seed: random.next())
            }

            recorded.send("DELETE", "/sim/v1/faults/f\(random.below(2 * round + 1) + 1)")
            if random.chance(Ratio(1, in: 2)) {
                recorded.send("DELETE", "/sim/v1/faults")
            }
        }

        let scenario = try scenario(of: recorded)
        let run = try scenario.run()
        expect(!run.isAborted, "\(run)\n\(scenario.text)")
        expectGreaterThan(scenario.steps.count, 20, scenario.text)
    }
}
