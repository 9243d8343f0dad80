// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamEvidenceTests {
    @Test(arguments: [true, false])
    func everyTestCase_reachesACorrectProgram(isVirtual: Bool) throws {
        // `CallRuleTests` and `ExamLockTests` have these.
        var skipped = ["returned-instance", "silent-instance", "refusing-instance", "session-gone", "handover"]
        skipped.append("key-lifecycle")
        skipped += isVirtual ? [] : ["long-outage", "no-address"]

        var script = ScriptedExam(TestCase.all.map(\.name), showsState: true) { program in
            program.poll("GET /v1/health/service/api?passing", every: 15)
            program.watch("/v1/health/service/web?passing", then: program.showInstances)
            program.register()
            program.every(15) { program.send("PUT /v1/agent/service/register", #"{"Name": "metrics"}"#) }
            program.every(15) { program.lookUp("api.service.consul") }
        }
        script.exam.isVirtual = isVirtual
        script.datacenters = "dc1=3+1"

        let report = try script.run()
        expectOutcome(report, "passed")
        expectEqual(Set(report.testCases.filter { $0.verdict == nil }.map(\.name)), Set(skipped), report.description)
    }

    @Test func idleProgram_passesNoOutage() throws {
        let outages = TestCase.all.map(\.name).filter {
            !["no-faults", "frozen", "late-agent", "start-with-errors"].contains($0)
        }
        let report = try ScriptedExam(outages) { program in
            program.send("GET /v1/health/service/web?passing")
            program.send("PUT /v1/kv/a")
            program.lookUp("web.service.consul")
        }.run()
        expectEqual(report.testCases.filter { $0.verdict != nil }.map(\.name), [])
        expectOutcome(report, "inconclusive", saying: "no fault has reached the program")
    }

    @Test func faultThatCannotAffectTheProgram_isSkipped_butIsNoEvidence() throws {
        var script = ScriptedExam(["no-faults", "quorum-loss"]) { $0.poll("GET /v1/agent/services") }
        script.datacenters = "dc1=3+1"
        try expectOutcome(script.run(), "inconclusive")

        script.exam.testCases.append("rpc-limit")
        try expectOutcome(script.run(), "passed", saying: "2 passed, 1 skipped")
    }

    @Test func changeOfTheData_isNoFault() throws {
        let script = ScriptedExam(["key-lifecycle", "dns-fails"]) { program in
            program.lookUp("web.service.consul")
            program.poll("GET /v1/kv/color")
        }
        try expectOutcome(script.run(), "inconclusive", saying: "no fault has reached the program")
    }

    @Test(arguments: [true, false])
    func freeze_reachesAProgramThatSendsOnlyAtItsStart(hasTimeout: Bool) throws {
        let report = try examine("frozen") { program in
            program.timeout = hasTimeout ? .seconds(10) : nil
            program.send("GET /v1/kv/color")
        }
        expectOutcome(report, hasTimeout ? "passed" : "no timeout")
    }

    @Test func knownDeadlock_leavesTheSearchConclusive() throws {
        var script = ScriptedExam(["rpc-limit"], showsState: true) { program in
            var isBlocked = false
            program.watch("/v1/kv/color?raw") { response in
                isBlocked = isBlocked || response.status != 200
                program.state = { isBlocked ? nil : "color=" + response.text }
            }
        }
        script.exam.searchSeeds = 1...3
        try expectEqual(script.run().testCases.map { $0.verdict?.name }, ["failed", "passed"])
    }
}
