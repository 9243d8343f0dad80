// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Tests that schedules share a start of the program, and that this changes no verdict.
struct ExamStartTests {
    /// Polls until the given number of requests has failed.
    func poll(_ program: ScriptedProgram, untilFailure limit: Int) {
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

    @Test func queryThatOutlastsASchedule_isCounted_andNeedsNoFurtherStart() throws {
        var starts = 0
        let report = try examine("one-rejection", "one-reset") { program in
            starts += 1
            program.timeout = .seconds(330)
            func watch(from index: UInt64) {
                program.send("GET /v1/catalog/nodes?wait=5m&index=\(index)") { response in
                    program.after(5) { watch(from: response.status == 200 ? response.indexOrZero : index) }
                }
            }
            watch(from: 0)
        }
        expectOutcome(report, "passed", saying: "2 requests, 1 affected")
        expectEqual(starts, 2)
    }

    @Test func violation_isConfirmedFromAFreshStart() throws {
        let report = try examine("slow-responses", "connection-refused") { poll($0, untilFailure: 1) }
        expectOutcome(report, "does not recover", saying: "17.000s")
        expectEqual(report.testCases.map { $0.verdict?.name }, ["passed", "failed"])
    }

    @Test func violationThatRepeatsInNoWay_isInconclusive() throws {
        var starts = 0
        let report = try examine("one-rejection", "one-reset") { program in
            starts += 1
            poll(program, untilFailure: starts == 2 ? 2 : .max)
        }
        expectOutcome(report, "inconclusive, warning: does not recover", saying: "did not repeat")
    }

    @Test(arguments: [(2...2, "passed", 3), (2...9, "inconclusive", 4)])
    func runWithABusyThread_isRepeatedOnce(in busyStarts: ClosedRange<Int>, outcome: String, total: Int) throws {
        var starts = 0
        var script = ScriptedExam(busyStarts.count == 1 ? ["rpc-limit"] : ["rpc-limit", "one-reset"]) { program in
            starts += 1
            program.watchKey()
        }
        script.hasGaps = true
        script.remarks = {
            var remarks = RunRemarks(gaps: busyStarts.contains(starts) ? ["a thread never sleeps"] : [])
            remarks.busyThread = remarks.gaps.first
            return remarks
        }
        try expectOutcome(script.run(), outcome, saying: "a thread never sleeps")
        expectEqual(starts, total)
    }

    @Test func longWaitInAnEarlierSchedule_excusesNoLaterSilence() throws {
        let report = try examine("frozen", "untidy-data") { program in
            program.timeout = nil
            program.poll("GET /v1/kv/color") { program.setFrozen(($0.header("X-Consul-Index") ?? "").count > 9) }
        }
        expectOutcome(report, "no timeout, does not recover")
    }

    @Test func timeBudget_limitsOnlyTheSearch_whichSkipsFailedRules() throws {
        var script = ScriptedExam(["one-rejection", "one-reset"]) { poll($0, untilFailure: 1) }
        script.exam.searchSeeds = 1...100
        script.exam.timeBudget = .zero

        let report = try script.run()
        expectOutcome(report, "does not recover", saying: "left out 98 of the search's 100 runs")
        expectEqual(report.findings.first?.testCases, ["one-rejection", "one-reset"])
    }
}
