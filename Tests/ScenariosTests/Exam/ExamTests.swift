// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import Scenarios

/// Exams of simulated clients with known misbehaviors.
struct ExamTests {
    private func findings(_ clients: Clients, _ misbehavior: Load.Misbehavior? = nil) throws -> [String] {
        // Well-behaved simulated clients never trust an empty list, so they don't notice that a service is gone.
        var testCases = Exam.testCases.filter { $0.requiredFeature != .state }
        for number in testCases.indices {
            testCases[number].given = [Given(.put("color", value: "blue"))]
            // A blocking query gets the lower index only after its wait of five minutes.
            if testCases[number].summary.contains("snapshot"), Effort.isHigh || misbehavior == .ignoresIndex {
                testCases[number].duration = .seconds(700)
            }
        }

        let load = Load("client", clients, misbehavior: misbehavior)
        let report = try ExamReport(examining: load, services: ["web", "api"], in: testCases)
        return report.findings.map(\.rule.name)
    }

    @Test func expectedDuration_dependsOnJobsAndSkippedTestCases() throws {
        var exam = Exam(command: ["true"])
        exam.testCases = try ["baseline", "frozen", "gone"].map { try Scenario(examCase: $0) }
        expectEqual(exam.expectedDuration(), .seconds(127))
        expectEqual(exam.expectedDuration(skipping: ["gone"]), .seconds(92))

        exam.jobs = 1
        expectEqual(exam.expectedDuration(), .seconds(52 + 92 + 127))
    }

    @Test func wellBehavedClients_haveNoFindings() throws {
        try expectEqual(findings(.watchers(1, service: "web")), [])
        try expectEqual(findings(.lockers(1, lock: "jobs/lock", holdTime: .seconds(600))), [])
        try expectEqual(findings(.registrars(1, service: "web")), [])
        try expectEqual(findings(.resolvers(1, service: "web")), [])
    }

    @Test func startsEmpty_findsAClientThatKeepsItsOldIndex() throws {
        var testCase = try Scenario(examCase: "starts-empty")
        testCase.given = [Given(.put("color", value: "blue"))]

        for clients in [Clients.watchers(1, service: "web"), .keyWatchers(1, key: "color")] {
            let careless = Load("client", clients, misbehavior: .ignoresIndex)
            let report = try ExamReport(examining: careless, services: ["web"], in: [testCase])
            expectEqual(report.findings.map(\.rule.name), ["ignores an index that goes back"], "\(report)")
        }
    }

    @Test func startsEmpty_allowsCallsToInstancesThatConsulHasForgotten() throws {
        let start = Instant(nanoseconds: 0)
        var observed = CallRules(start: start, end: start + .seconds(90))
        observed.faultWindow = start...(start + .seconds(30))
        observed.health = [(start, ["web-1"]), (start + .seconds(1), [])]
        expectEqual(observed.unhealthyPeriods.count, 1)

        observed.losesData = true
        expectEqual(observed.unhealthyPeriods.count, 0)
    }

    @Test func agentRestarts_findsAClientThatKeepsItsLostLock() throws {
        let load = Load(
            "client",
            .lockers(1, lock: "jobs/lock", holdTime: .seconds(600)),
            misbehavior: .keepsLostLock
        )

        let report = try ExamReport(examining: load, in: [Scenario(examCase: "agent-restart")])
        expectEqual(
            report.findings.map(\.rule.name),
            ["does not reacquire its lock", "keeps a lost lock"],
            "\(report)"
        )
    }

    @Test func eachMisbehavior_isFound_andNothingElse() throws {
        try expectEqual(findings(.watchers(1, service: "web"), .noBackOff), ["no back-off"])
        try expectEqual(
            findings(.keyWatchers(1, key: "color"), .ignoresIndex),
            ["ignores an index that goes back"]
        )
        try expectEqual(findings(.watchers(1, service: "web"), .trustsEmptyList), [])
        try expectEqual(
            findings(.lockers(1, lock: "jobs/lock", holdTime: .seconds(600)), .keepsLostLock),
            ["does not reacquire its lock", "keeps a lost lock"]
        )
        try expectEqual(findings(.registrars(1, service: "web"), .registersOnce), ["registers once"])
    }
}

struct ExamDocTests {
    @Test func examDoc_describesEveryRule() throws {
        let path = #filePath.replacing("/Tests/ScenariosTests/Exam/ExamTests.swift", with: "/docs/reference/rules.md")
        let page = try String(contentsOfFile: path, encoding: .utf8)
        expectEqual(page.matches(of: /\n\| `([A-Za-z -]+)` \|/).map { String($0.1) }, ClientRule.all.map(\.name))
    }

    /// `docs/reference/exam.md` lists all test cases. With `UPDATE_DOCUMENTS=1` in the environment, this test
    /// writes them.
    @Test func examDoc_listsEveryTestCase() throws {
        let path = #filePath.replacing(
            "/Tests/ScenariosTests/Exam/ExamTests.swift",
            with: "/docs/reference/exam.md"
        )

        let old = try String(contentsOfFile: path, encoding: .utf8)
        var page = String(old[..<(try require(old.range(of: "\n## Test cases\n")).lowerBound)])
        page += "\n## Test cases\n\n| Name | Description | Required feature |\n|---|---|---|\n"

        for name in Scenario.examCaseNames {
            let testCase = try Scenario(examCase: name)
            page += "| `\(name)` | \(testCase.summary) | \(testCase.requiredFeature.map { $0.rawValue + " " } ?? "")|\n"
        }

        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try page.write(toFile: path, atomically: true, encoding: .utf8)
        }

        expectEqual(page, old, "docs/reference/exam.md is out of date: UPDATE_DOCUMENTS=1 swift test --filter examDoc")
    }
}

struct ExamReportTests {
    private func report(_ name: String) throws -> ExamReport {
        let load = try Load(name, .like(ClientKind(named: name), service: "web"))
        let testCases = try ["baseline", "frozen", "session-gone"].map { try Scenario(examCase: $0) }
        return try ExamReport(examining: load, in: testCases)
    }

    @Test func baseline_showsOnlyWhatGotWorse() throws {
        let (good, bad) = try (report("prometheus"), report("traefik"))
        expectEqual(bad.testCases.map { $0.verdict?.name }, ["passed", "failed", nil], "\(bad)")
        try expectEqual(bad.regressions(since: bad.json).map(\.name), [])
        try expectEqual(bad.regressions(since: good.json).map(\.name), ["frozen"])
        try expectEqual(bad.verdict(since: bad.json).description, "PASS: 2 test cases, no regressions")

        let otherFailure = bad.json.replacing("no timeout", with: "another rule")
        try expectEqual(bad.verdict(since: otherFailure), .failed("regressions in frozen"))
        #expect(throws: FakeConsulError.self) { try bad.regressions(since: "[]") }
    }

    @Test func inconclusiveTestCase_passesInNoFormat() throws {
        let testCase = try ExamReport.ExamCase(Scenario(examCase: "frozen"), .overloaded)
        let report = ExamReport(program: "program", testCases: [testCase], duration: .zero)
        expect(report.description, contains: "INCONCLUSIVE: 1 test case, 1 inconclusive")
        expect(report.json, contains: #""verdict":"inconclusive""#)
        expect(report.junit, contains: #"errors="1""#)
        try expectEqual(report.regressions(since: report.json).map(\.name), ["frozen"])
    }

    @Test func exam_isInconclusive_whenEveryTestCaseIsSkipped() throws {
        let load = Load("client", .watchers(1, service: "web"))
        var report = try ExamReport(examining: load, in: [Scenario(examCase: "session-gone")])
        expectEqual(report.verdict.name, "inconclusive")
        try expectEqual(report.verdict(since: report.json).name, "inconclusive")
        expect(report.junit, contains: #"errors="1""#)

        report.allowsInconclusive = true
        expect(report.junit, contains: #"errors="0""#)
    }

    @Test func junit_hasFailures_andSkippedTestCases() throws {
        let junit = try report("traefik").junit
        expect(junit, contains: #"tests="3" failures="1""#, junit)
        expect(junit, contains: #"<skipped message="the program uses no locks"/>"#, junit)
    }
}
