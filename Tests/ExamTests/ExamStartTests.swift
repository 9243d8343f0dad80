// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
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

    /// Runs the schedule in a finding's command.
    private func reproduce(_ finding: ExamReport.Finding, with script: ScriptedExam) throws -> ExamReport {
        let text = try require(finding.cause).command.split(separator: "'")[1]
        var script = script
        script.exam.testCases = []
        script.exam.schedules = [("schedule", try RunSchedule(parsing: String(text), at: ""))]
        script.exam.shrinkBudget = 0
        return try script.run()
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

    @Test func violationThatNeedsEarlierChanges_isReproducedByItsCommand() throws {
        let testCases = ["rpc-limit", "one-rejection", "one-reset", "acl-not-found", "slow-responses", "reset-in-body"]
        let script = ScriptedExam(testCases, showsState: true) { program in
            var values: [String] = []
            program.watchKey { value in
                values += value == values.last ? [] : [value]
                return values.count < 14
            }
        }
        let report = try script.run()
        expectOutcome(report, "misses updates", saying: "earlier changes of the data")
        try expectOutcome(reproduce(require(report.findings.first), with: script), "misses updates")
    }

    @Test func changesBetweenFaults_causeNoFalseAlarm() throws {
        var script = ScriptedExam([], showsState: true) {
            $0.watch("/v1/health/service/web?passing", then: $0.showInstances)
        }
        let faults: [Fault] = [.crash("c1"), .leave("web-1"), .pause("s1"), .vary(.failedNode, of: "web-1")]
        let schedule = faults.enumerated().map { ScheduledFault($1, at: .seconds(30 + 90 * $0), for: .seconds(45)) }
        script.exam.schedules = [("schedule", RunSchedule(schedule, seed: 1))]
        try expectOutcome(script.run(), "passed")
    }

    @Test func shrunkViolation_hasItsOwnMessage() throws {
        var script = ScriptedExam(["scale-down"], showsState: true) { program in
            var hasFailed = false
            program.watch("/v1/health/service/web?passing") { response in
                hasFailed = hasFailed || response.status != 200
                if !hasFailed {
                    program.showInstances(in: response)
                }
            }
        }
        script.exam.shrinkBudget = 30
        let finding = try require(script.run().findings.first)
        try expectEqual(reproduce(finding, with: script).findings.first?.message, finding.message)
    }

    @Test(arguments: [[], ["no-faults"]])
    func violationThatDoesNotRepeat_isNotConfirmedByAnotherTestCase(after earlier: [String]) throws {
        var hasFailedOnce = false
        var script = ScriptedExam(earlier + ["rpc-limit", "acl-not-found"]) { program in
            program.poll("GET /v1/kv/color") { response in
                program.setFrozen(response.status == 403 || response.status == 429 && !hasFailedOnce)
                hasFailedOnce = hasFailedOnce || response.status == 429
            }
        }
        script.exam.shrinkBudget = 1

        let report = try script.run()
        expectEqual(report.testCases.suffix(2).map { $0.verdict?.name }, ["inconclusive", "failed"])
        try expect(require(report.findings.first?.cause?.command), contains: "acl_not_found")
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
