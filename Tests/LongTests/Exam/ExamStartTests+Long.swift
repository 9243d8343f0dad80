// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

extension ExamStartTests {
    @Test func variations_needNoFurtherStart() throws {
        var starts = 0
        let report = try examine("untidy-data", "no-address", "gone", showsState: true) { program in
            starts += 1
            program.watch("/v1/health/service/web?passing", then: program.showInstances)
        }
        expectOutcome(report, "passed", saying: "3 passed")
        expectEqual(starts, 2)
    }

    @Test func violationThatNeedsAnEarlierSchedule_hasItsSequenceShrunk() throws {
        var script = ScriptedExam(["one-rejection", "one-reset", "dead-node"]) { program in
            program.every(10) { program.lookUp("web.service.consul") }
            poll(program, untilFailure: 2)
        }
        script.exam.shrinkBudget = 30

        let report = try script.run()
        expectOutcome(report, "does not recover")
        let command = try require(report.findings.first?.cause?.command)
        expectEqual(["rate_limit", "reset", "machine:"].map(command.contains), [true, true, false], command)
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
        expectOutcome(report, "misses updates", saying: "Changes of the data")
        try expectOutcome(script.reproduce(require(report.findings.first)), "misses updates")
    }

    @Test func changesBetweenFaults_causeNoFalseAlarm() throws {
        var script = ScriptedExam([], showsState: true) {
            $0.watch("/v1/health/service/web?passing", then: $0.showInstances)
        }
        let faults: [Fault] = [.crash("c1"), .leave("web-1"), .pause("s1"), .untidy(.failedNode, of: "web-1")]
        let schedule = faults.enumerated().map { ScheduledFault($1, at: .seconds(30 + 90 * $0), for: .seconds(45)) }
        var sequence = RunSchedule(schedule, seed: 1)
        sequence.changes = (0..<12).map {
            ScheduledChange(.deregistration, of: "web-2", in: "dc1", at: .seconds(29 * $0))
        }
        script.exam.schedules = [("schedule", sequence)]
        try expectOutcome(script.run(), "passed")
    }

    @Test func shrunkViolation_hasItsOwnMessage() throws {
        var script = ScriptedExam(["error-at-change"], showsState: true) { program in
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
        try expectEqual(script.reproduce(finding).findings.first?.message, finding.message)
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

    @Test(arguments: [("GET", ["replica-1"]), ("PUT", ["replica-1", "replica-2"])])
    func secondReplica_startsOnlyIfItCanMatter(method: String, expected: [String]) throws {
        var replicas: Set<String> = []
        var script = ScriptedExam(["one-reset"]) { program in
            replicas.insert(program.launch["REPLICA"] ?? "")
            program.poll(method + " /v1/kv/color")
        }
        script.exam.replicas = 2
        try expectOutcome(script.run(), "passed")
        expectEqual(replicas.sorted(), expected)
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

    @Test func defaultSearch_isShort_afterAFailure() throws {
        var script = ScriptedExam(["one-reset"]) { poll($0, untilFailure: 1) }
        script.exam.searchSeeds = 1...100
        script.exam.timeBudget = .seconds(86_400)
        try expectOutcome(script.run(), "does not recover", saying: "left out 80 of the search's 100 runs")
    }
}
