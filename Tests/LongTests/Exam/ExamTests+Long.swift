// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamTests {
    @Test(arguments: ["/v1/kv/settings", "/v1/catalog/service/own"])
    func queriesOfASlowStartup_needNotRecur(path: String) throws {
        let report = try examine("no-leader") { program in
            program.register()
            program.watchKey()
            for seconds in [1.0, 2, 4, 9, 14] {
                program.after(seconds) { program.send("GET " + path) }
            }
        }
        expectOutcome(report, "passed")
    }

    @Test(arguments: [
        ("2.2.0.192.in-addr.arpa", "passed"), ("db.example.com", "passed"), ("db.service.consul", "does not recover"),
    ])
    func failedLookup_mustBeRepeated_onlyForAService(name: String, outcome: String) throws {
        let report = try examine("dns-silence") { program in
            program.every(10) { program.lookUp("web.service.consul") }
            var hasFailed = false
            program.every(10) {
                if !hasFailed {
                    program.lookUp(name) { [start = program.now] _ in hasFailed = program.now - start > .seconds(1) }
                }
            }
        }
        expectOutcome(report, outcome)
    }

    @Test(arguments: [true, false])
    func checkThatTheProgramFails_mustPassAgain(recovers: Bool) throws {
        let report = try examine("no-leader") { program in
            var isHealthy = true
            program.send("PUT /v1/agent/service/register", #"{"Name": "own", "Check": {"TTL": "30s"}}"#)
            program.poll("GET /v1/kv/color", every: 10) { response in
                isHealthy = response.status == 200 && (isHealthy || recovers)
                program.send(
                    "PUT /v1/agent/check/update/service:own",
                    #"{"Status": "\#(isHealthy ? "passing" : "critical")"}"#
                )
            }
        }
        expectOutcome(report, (recovers ? "passed" : "does not restore its checks") + ", warning: fails with Consul")
    }

    @Test(arguments: [(nil, "passed"), (120, "passed"), (30, "no timeout")])
    func longTimeout_failsOnlyAboveALimit(limit: Int?, outcome: String) throws {
        var script = ScriptedExam(["frozen"]) { program in
            program.timeout = .seconds(100)
            program.poll("GET /v1/kv/color")
        }
        script.exam.limits[.noTimeout] = limit.map { .seconds($0) }
        try expectOutcome(script.run(), outcome, saying: "gives up after")
    }
}
