// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Tests that schedules share a start of the program, and that this changes no verdict.
struct ExamStartTests {
    /// Polls until the given number of requests has failed.
    private func poll(_ program: ScriptedProgram, untilFailure limit: Int) {
        var failures = 0
        program.poll("GET /v1/kv/color") { response in
            failures += [200, 404].contains(response.status) ? 0 : 1
            program.setFrozen(failures == limit)
        }
    }

    @Test func correctProgram_startsOnceAfterItsCalibration() throws {
        var starts = 0
        let report = try examine("no-leader", "rpc-limit", "index-goes-back", "connection-refused") { program in
            starts += 1
            program.watchKey()
        }
        expectOutcome(report, "passed", saying: "4 passed")
        expectEqual(starts, 2)
    }

    @Test func variations_needNoFurtherStart() throws {
        var starts = 0
        let report = try examine("untidy-data", "no-address", "gone", showsState: true) { program in
            starts += 1
            program.watch("/v1/health/service/web?passing", then: program.showInstances)
        }
        expectOutcome(report, "passed", saying: "3 passed")
        expectEqual(starts, 2)
    }

    @Test func violation_isConfirmedFromAFreshStart() throws {
        let report = try examine("slow-responses", "connection-refused") { poll($0, untilFailure: 1) }
        expectOutcome(report, "recovers slowly", saying: "17.000s")
        expectEqual(report.testCases.map { $0.verdict?.name }, ["passed", "failed"])
    }

    @Test func violationThatNeedsAnEarlierSchedule_hasItsSequenceShrunk() throws {
        var script = ScriptedExam(["one-rejection", "one-reset", "dead-node"]) { program in
            program.every(10) { program.lookUp("web.service.consul") }
            poll(program, untilFailure: 2)
        }
        script.exam.shrinkBudget = 30

        let report = try script.run()
        expectOutcome(report, "recovers slowly")
        let command = try require(report.findings.first?.cause?.command)
        expectEqual(["rate_limit", "reset", "failed_node"].map(command.contains), [true, true, false], command)
    }

    @Test func violationThatRepeatsInNoWay_isInconclusive() throws {
        var starts = 0
        let report = try examine("one-rejection", "one-reset") { program in
            starts += 1
            poll(program, untilFailure: starts == 2 ? 2 : .max)
        }
        expectOutcome(report, "inconclusive, warning: recovers slowly", saying: "did not repeat")
    }

    @Test func longWaitInAnEarlierSchedule_excusesNoLaterSilence() throws {
        let report = try examine("frozen", "untidy-data") { program in
            program.timeout = nil
            program.poll("GET /v1/kv/color") { program.setFrozen(($0.header("X-Consul-Index") ?? "").count > 9) }
        }
        expectOutcome(report, "no timeout, recovers slowly")
    }

    @Test(arguments: [("GET", ["1"]), ("PUT", ["1", "2"])])
    func secondReplica_startsOnlyIfItCanMatter(method: String, expected: [String]) throws {
        var replicas: Set<String> = []
        var script = ScriptedExam(["one-reset"]) { program in
            replicas.insert(program.launch["EXAM_REPLICA"] ?? "")
            program.poll(method + " /v1/kv/color")
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), "passed")
        expectEqual(replicas.sorted(), expected)
    }

    @Test func timeBudget_limitsOnlyTheSearch_whichSkipsFailedRules() throws {
        var script = ScriptedExam(["one-rejection", "one-reset"]) { poll($0, untilFailure: 1) }
        script.exam.searchSeeds = 1...100
        script.exam.timeBudget = .zero

        let report = try script.run()
        expectOutcome(report, "recovers slowly", saying: "left out 98 of the search's 100 runs")
        expectEqual(report.findings.first?.testCases, ["one-rejection", "one-reset"])
    }

    @Test func similarReads_shareTheirFaults() throws {
        let coverages = try [["a"], ["a", "b", "c"]].map { keys in
            var script = ScriptedExam([]) { program in
                for key in keys {
                    program.poll("GET /v1/kv/" + key)
                }
            }
            script.exam.searchSeeds = 1...2
            return try require(script.run().notes.first?.cut(at: " single faults")?.0)
        }
        expectEqual(coverages[0], coverages[1])
    }
}
