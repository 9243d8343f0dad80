// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

struct ExamReportTests {
    private func poller(
        hasTimeout: Bool = true,
        in testCases: [String] = ["no-faults", "frozen", "session-gone"]
    ) -> ScriptedExam {
        ScriptedExam(testCases) { program in
            program.timeout = hasTimeout ? .seconds(10) : nil
            program.poll("GET /v1/kv/a", every: 20)
        }
    }

    private func compare(_ report: ExamReport, with json: String) throws -> ExamReport {
        var report = report
        report.baseline = try ExamReport.baseline(parsing: Array(json.utf8))
        return report
    }

    @Test func baseline_showsOnlyWhatGotWorse() throws {
        let (good, bad) = try (poller().run(), poller(hasTimeout: false).run())
        expectEqual(bad.testCases.map { $0.verdict?.name }, ["passed", "failed", nil], "\(bad)")
        try expectEqual(compare(good, with: bad.json).verdict.name, "passed")
        try expectEqual(compare(bad, with: bad.json).verdict.name, "passed")
        try expect(compare(bad, with: bad.json).junit, contains: #"failures="0""#)
        try expect(compare(bad, with: good.json).description, contains: "Regression in frozen: no timeout")
        try expectEqual(compare(bad, with: bad.json.replacing("no timeout", with: "exits")).verdict.name, "failed")
        #expect(throws: FakeConsulError.self) { try compare(bad, with: "[]") }
    }

    @Test func testCaseThatNoLongerApplies_isARegression() throws {
        let old = try examine("unknown-service") { $0.register() }
        let new = try compare(poller(in: ["unknown-service"]).run(), with: old.json)
        expect(new.description, contains: "Regression in unknown-service: no longer applies")
    }

    @Test func junit_hasFailures_andSkippedTestCases() throws {
        let junit = try poller(hasTimeout: false).run().junit
        expect(junit, contains: #"tests="3" failures="1""#)
        expect(junit, contains: #"<skipped message="the program uses no locks"/>"#)
    }

    @Test(arguments: [true, false])
    func runWithAGap_isInconclusiveInEveryFormat(hasTimeout: Bool) throws {
        var script = poller(hasTimeout: hasTimeout, in: ["frozen"])
        script.hasGaps = true
        script.remarks = { RunRemarks(gaps: ["the machine was overloaded"]) }

        let report = try script.run()
        expect(report.description, contains: "INCONCLUSIVE: 1 test case, 1 inconclusive")
        expect(report.json, contains: #""verdict":"inconclusive""#)
        expect(report.testCases[0].inconclusiveRun ?? "", contains: #""kind":"pause""#)
        expect(report.junit, contains: #"errors="1""#)
        try expectEqual(compare(report, with: report.json).verdict.name, "inconclusive")
    }

    @Test func gap_voidsOnlyTheFindingsThatItCanCause() throws {
        var script = poller(hasTimeout: false, in: ["frozen"])
        script.hasGaps = true
        script.remarks = {
            var remarks = RunRemarks(gaps: ["a health check did not run"])
            remarks.voidedRules = Set(ClientRule.needingHealthChecks)
            return remarks
        }
        try expectOutcome(script.run(), "no timeout")
    }

    @Test func overloadedRun_isRepeated() throws {
        var runs = 0
        var script = poller(in: ["rpc-limit"])
        script.hasGaps = true
        script.remarks = {
            runs += 1
            var remarks = RunRemarks(gaps: runs == 2 ? ["the machine was overloaded"] : [])
            remarks.needsRepetition = runs == 2
            return remarks
        }
        try expectOutcome(script.run(), "passed")
        expectEqual(runs, 3)
    }

    @Test func exam_isInconclusive_whenEveryTestCaseIsSkipped() throws {
        var report = try poller(in: ["session-gone"]).run()
        expectOutcome(report, "inconclusive")
        try expectOutcome(compare(report, with: report.json), "inconclusive")
        expect(report.junit, contains: #"errors="1""#)

        report.allowsInconclusive = true
        expect(report.junit, contains: #"errors="0""#)
    }

    @Test func scheduleOfAFinding_runsAsATestCase() throws {
        let command = try require(poller(hasTimeout: false).run().findings.first?.cause?.command)
        let schedule = try RunSchedule(parsing: String(command.split(separator: "'")[1]), at: "own.json")
        for hasTimeout in [true, false] {
            var script = poller(hasTimeout: hasTimeout, in: [])
            script.exam.schedules = [("own.json", schedule)]
            try expectOutcome(script.run(), hasTimeout ? "passed" : "no timeout", saying: "own.json")
        }
    }

    @Test func interruptedExam_keepsTheFindingsThatItHasAnnounced() throws {
        let lines = Locked<[String]>([])
        var script = poller(hasTimeout: false, in: ["no-faults", "frozen", "late-agent"])
        script.output.announce = { [isInterrupted = script.isInterrupted] line in
            lines { $0.append(line) }
            isInterrupted { $0 = true }
        }

        let report = try script.run()
        expectEqual(lines { $0.map { $0.hasPrefix("FAIL: no timeout (frozen)") } }, [true])
        expectEqual(report.testCases.map { $0.verdict?.name }, ["passed", "failed", "inconclusive"])
        expectOutcome(report, "no timeout", saying: "the exam was interrupted")
    }

    @Test func exam_isInconclusive_whenItsCalibrationIsInterrupted() throws {
        let script = poller()
        script.isInterrupted { $0 = true }
        try expectOutcome(script.run(), "inconclusive", saying: "the exam was interrupted")
    }

    @Test func findingThatNoLongerNeedsAFault_isARegression() throws {
        let report = try examine("no-faults") { $0.poll("GET /v1/agent/check/pass/a") }
        let findings = try require(JSONValue.reading(Array(report.json.utf8))?["findings"]).compact
        let old = #"{"test_cases": [{"name": "no-faults"}, {"name": "rpc-limit", "findings": \#(findings)}]}"#
        try expectEqual(compare(report, with: report.json).verdict.name, "passed")
        try expect(compare(report, with: old).description, contains: "Regression in no-faults")
    }

    @Test func finding_keepsTheSpellingOfNames_andRanksAnEarlyTimeoutLast() {
        func finding(_ rule: ClientRule, _ message: String, in testCase: String) -> ExamReport.Finding {
            ExamReport.Finding(rule: rule, severity: .violation, message: message, testCases: [testCase], cause: nil)
        }

        let early = finding(.timesOutTooEarly, "the program gives up", in: "no-faults")
        let stuck = finding(.noTimeout, "replica-1 waits", in: "frozen")
        expectEqual([early.sentence, stuck.sentence], ["The program gives up.", "replica-1 waits."])
        expectLessThan(stuck.rank, early.rank)
    }

    @Test func measurement_doesNotReadLikeAViolation() throws {
        let report = try poller(in: ["frozen"]).run().description
        expect(report, contains: "  The program gives up after 10s on GET /v1/kv/a.\n")
        expect(!report.contains("no timeout:"), report)
    }

    @Test func exitAtUnusualData_getsAdviceAboutTheData() throws {
        let report = try examine("no-port") { program in
            program.poll("GET /v1/health/service/web?passing") { response in
                let ports = response.json.elements.compactMap { $0["Service"]?.text("Port") }
                if ports.contains("") || ports.contains("0") {
                    program.exit(1)
                }
            }
        }
        expectOutcome(report, "exits", saying: "skip the entries")
        expect(!report.junit.contains("Retry after an error"), report.junit)
    }

    @Test func stateThatIgnoresAChange_isNotMeasured_whenTheChangeIsUndone() throws {
        let report = try examine("rpc-limit", showsState: true) { program in
            var color: String?
            program.poll("GET /v1/kv/color?raw") { response in
                color = color ?? response.text
                program.show("color=" + (color ?? ""))
            }
        }
        expectEqual(report.measurements.filter { $0.rule == .missesUpdates }.map(\.message), [], report.description)
    }

    @Test func report_endsWithItsBugs_theWorstFirst() throws {
        let report = try examine("no-faults", "frozen") { program in
            program.timeout = nil
            program.poll("GET /v1/kv/a", every: 20)
            program.poll("GET /v1/agent/check/pass/a")
        }
        let rules = report.description.split(separator: "\n").suffix(2).map { $0.prefix { $0 != ":" } }
        expectEqual(rules, ["  sends failing requests", "  no timeout"], report.description)
    }
}
