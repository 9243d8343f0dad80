// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// The exam doesn't blame a program for its own setup, and reports one bug once.
struct ExamSetupTests {
    @Test(arguments: [false, true])
    func inventedInstances_acceptAnyPort_unlessTheProgramKnowsTheirs(asksForPorts: Bool) throws {
        var statuses: Set<Int> = []
        _ = try examine("no-address") { program in
            if asksForPorts {
                program.send("GET /v1/health/service/web")
            }
            program.every(10) {
                program.lookUp("web.service.consul") { addresses in
                    for address in addresses ?? [] {
                        program.send("GET /", to: address + ":8080") { statuses.insert($0.status) }
                    }
                }
            }
        }
        expectEqual(statuses, [asksForPorts ? 0 : 200])
    }

    @Test(arguments: [("dc1=1+1", ["c2", "c3", "c4"]), ("dc1=1+6", ["c2", "c3", "c4"])])
    func configuredInstances_areNotOnTheProgramsAgent(datacenters: String, expected: [String]) throws {
        var nodes: Set<String> = []
        var script = ScriptedExam(["no-faults"]) { program in
            program.watch("/v1/health/service/web?passing") {
                expectEqual($0.instanceIDs.count, 3)
                nodes.formUnion($0.json.elements.compactMap { $0["Node"]?.text("Node") })
            }
        }
        script.datacenters = datacenters
        script.configuration = #"simulation { instance_counts = "web=3" }"#
        try expectOutcome(script.run(), "passed")
        expectEqual(nodes.sorted(), expected)
    }

    @Test func lostData_isRestored_evenIfTheProgramHasNotReadIt() throws {
        var hasDatabase = false
        var script = ScriptedExam(["starts-empty"], showsState: true) { program in
            program.poll("GET /v1/kv/current?raw") { pointer in
                hasDatabase = program.testbed.state.isInCatalog("db", in: "dc1")
                guard pointer.status == 200 else { return }

                program.send("GET /v1/kv/releases/\(pointer.text)?raw") { release in
                    if release.status == 200 {
                        program.show("current=\(pointer.text) release=\(release.text)")
                    }
                }
            }
        }
        script.keys = ["current": "v1", "releases/v1": "alpha", "releases/v2": "beta"]
        script.prepare = { testbed in
            let node = #"{"Node": "rds", "Address": "10.0.0.9", "Service": {"Service": "db"}}"#
            testbed.write("PUT", "/v1/catalog/register", node, at: 0)
        }
        try expectOutcome(script.run(), "passed", saying: "follows the value of current")
        expect(hasDatabase)
    }

    @Test func lookupOfItsOwnID_findsNothing_andGetsAWarning() throws {
        let report = try examine("no-faults") { program in
            program.send("PUT /v1/agent/service/register", #"{"ID": "own-1", "Name": "own"}"#) { _ in
                program.poll("GET /v1/health/checks/own-1") { expectEqual($0.json.elements, []) }
            }
        }
        expectOutcome(report, "passed, warning: sends failing requests", saying: "its own service ID own-1")
    }

    @Test func isolatedAgent_leavesTheInstancesReachable() throws {
        try expectOutcome(CallRuleTests().exam(["isolated-agent"], nil).run(), "passed")
        let report = try CallRuleTests().exam(["isolated-agent"], .pausesAtAnError(9_999)).run()
        expectOutcome(report, "stops calling healthy instances")
    }

    @Test(arguments: [(30, "passed"), (60, "passed"), (61, "times out too early"), (64, "passed")])
    func contender_mustNotGiveUpDuringTheJitter(timeout: Int, outcome: String) throws {
        let report = try examine("no-faults") { program in
            func watch(from index: UInt64) {
                program.send("GET /v1/kv/lock?wait=60s&index=\(index)") { watch(from: max(index, $0.indexOrZero)) }
            }
            program.timeout = .seconds(timeout)
            program.send("PUT /v1/session/create") { _ in watch(from: 0) }
        }
        expectOutcome(report, outcome)
    }

    @Test(arguments: [true, false])
    func rejectedRenewals_areOneFinding(isOfCheck: Bool) throws {
        let report = try examine("no-faults", "agent-replaced", "session-gone") { program in
            guard !isOfCheck else {
                program.send("PUT /v1/agent/service/register", #"{"Name": "own", "Check": {"TTL": "10s"}}"#)
                return program.poll("GET /v1/agent/check/pass/service:own", every: 3)
            }
            program.send("PUT /v1/session/create", #"{"TTL": "10s"}"#) {
                program.send("PUT /v1/kv/lock?acquire=" + $0.json.text("ID"))
                program.poll("GET /v1/session/renew/" + $0.json.text("ID"), every: 8)
            }
        }
        expectOutcome(report, "sends failing requests")
    }

    @Test func lookupForTheState_isNotOwed() throws {
        let report = try examine("connection-refused", showsState: true) { program in
            program.work()
            program.state = {
                program.send("GET /v1/health/service/web")
                return "nothing"
            }
        }
        expectEqual(report.findings.map(\.rule), [], report.description)
    }

    /// The key gets its value during the outage, and keeps it.
    @Test(arguments: [("off", "passed"), ("on", "does not recover")])
    func poll_isOwedWhileItsCauseExists(value: String, outcome: String) throws {
        var script = ScriptedExam(["no-leader"]) { program in
            var hasFailed = false
            program.poll("GET /v1/kv/feature?raw") { response in
                hasFailed = hasFailed || response.status != 200
                if hasFailed {
                    program.testbed.write("PUT", "/v1/kv/feature", value, at: 0)
                } else {
                    program.send("GET /v1/health/service/web")
                }
            }
        }
        script.keys = ["feature": "on"]
        try expectOutcome(script.run(), outcome)
    }

    @Test func timeline_collapsesRepeatedOutput() throws {
        let testbed = try EmbeddedTestbed(simulation: [:], configuration: "", seed: 1)
        let recorder = testbed.recordTimeline()
        for number in 8...12 {
            testbed.noteOutput("09:00:\(number) no upstream for \(String(number * 99, radix: 16))", from: "app")
            testbed.noteOutput("09:00:\(number) timeout", from: "app")
        }
        testbed.noteOutput("ready", from: "app")
        expectEqual(recorder.timeline.rows.map { $0.repetitions?.count }, [5, 5, nil])
    }
}
