// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// A test case passes only if its fault has reached the program. `EvidenceTableTests` covers the other tools.
struct ExamEvidenceTests {
    @Test func lostServices_returnForAProgramThatListsThem() throws {
        let report = try examine("starts-empty") { program in
            program.watch("/v1/catalog/services?stale") { response in
                if response.json["web"] != nil {
                    program.send("GET /v1/health/service/web")
                }
            }
        }
        expectOutcome(report, "passed")
    }

    @Test func silentProgram_isInconclusive() throws {
        try expectOutcome(examine("rpc-limit") { _ in }, "inconclusive", saying: "sent no request")
    }

    @Test(arguments: [("/v1/kv/a", 403), ("/v1/v1/kv/a", 404)])
    func programWithoutASuccess_isInconclusive_whateverTheSetupDoes(path: String, status: Int) throws {
        var script = ScriptedExam(["rpc-limit"]) { $0.poll("PUT " + path) }
        script.datacenters = "dc1=1"
        script.configuration = status == 403 ? #"acl { enabled = true  default_policy = "deny" }"# : ""
        script.exam.disabledRules = [.sendsFailingRequests, .lacksAPermission]
        script.exam.setupCommand = "setup"
        script.setup = { command in command.send("GET /v1/status/leader") { _ in command.exit(0) } }
        try expectOutcome(script.run(), "inconclusive", saying: "none succeeded: PUT \(path) got \(status)")
    }

    @Test func faults_waitForASlowStart() throws {
        let report = try examine("rpc-limit") { program in program.after(40) { program.poll("PUT /v1/kv/a") } }
        expectOutcome(report, "passed")
    }

    @Test func freeze_waitsForARarePoll() throws {
        let report = try examine("frozen") { program in
            program.timeout = nil
            program.poll("GET /v1/kv/color", every: 300)
        }
        expectOutcome(report, "no timeout")
    }

    @Test func missingTimeout_isNotChecked_inRealTime() throws {
        var script = ScriptedExam(["frozen"]) { program in
            program.timeout = nil
            program.poll("GET /v1/kv/color")
        }
        script.exam.isVirtual = false
        try expectOutcome(script.run(), "passed", saying: "not checked: no timeout")
    }

    @Test func ttlThatOutlastsTheWarmUp_isAwaited() throws {
        try expectOutcome(examine("no-faults") { $0.register(ttl: 60, heartbeat: 90) }, "misses heartbeats")
    }

    @Test func pass_saysThatRetriesAtAClosedPortAreNotChecked() throws {
        var script = ScriptedExam(["connection-refused"]) { $0.poll("GET /v1/kv/color") }
        script.prepare = { $0.cluster.journal.hasAllRefusals = false }
        try expectEqual(script.run().verdict.description, "PASS: 1 test case, 1 passed; not checked: no back-off")
    }
}
