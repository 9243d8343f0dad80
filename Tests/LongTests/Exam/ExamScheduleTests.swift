// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import ExamTests
@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// A schedule lists its changes of the data, and each of its entries has a result.
struct ExamScheduleTests {
    /// Watches keys, and drops the first response about one of them after an error.
    private func watcher(of keys: [String], buggy: String?, in testCase: String = "rpc-limit") -> ScriptedExam {
        var script = ScriptedExam([testCase], showsState: true) { program in
            var values: [String: String] = [:]
            program.state = { keys.map { "\($0)=\(values[$0] ?? "")" }.joined(separator: "\n") }
            for key in keys {
                var lastIndex: UInt64?
                program.watch("/v1/kv/\(key)?raw") { response in
                    if response.status == 200, response.indexOrZero != lastIndex, lastIndex != 0 || key != buggy {
                        values[key] = response.text
                    }
                    lastIndex = response.indexOrZero
                }
            }
        }
        script.keys = ["age": "ten", "color": "blue", "size": "big"]
        return script
    }

    @Test(arguments: ["age", "color"])
    func savedSchedule_keepsItsKey_whenTheProgramWatchesMore(key: String) throws {
        let finding = try require(watcher(of: [key], buggy: key).run().findings.first)
        let all = ["age", "color", "size"]
        try expectOutcome(watcher(of: all, buggy: key).reproduce(finding), "misses updates")
        try expectOutcome(watcher(of: all, buggy: nil).reproduce(finding), "passed")
        try expectOutcome(
            watcher(of: ["size"], buggy: nil).reproduce(finding),
            "inconclusive",
            saying: "changes " + key
        )
    }

    @Test func baseline_acceptsNoFindingAboutAnotherKey() throws {
        var report = try watcher(of: ["age"], buggy: "age").run()
        for (key, verdict) in [("age", "passed"), ("color", "failed")] {
            report.baseline = try ExamReport.baseline(parsing: Array(watcher(of: [key], buggy: key).run().json.utf8))
            expectEqual(report.verdict.name, verdict)
        }
    }

    @Test func writeWithoutALeader_isImpossible() throws {
        var script = watcher(of: ["color"], buggy: nil, in: "quorum-loss")
        script.datacenters = "dc1=3+1"
        let report = try script.run()
        expectOutcome(report, "passed")
        expectEqual(report.testCases[0].steps.map(\.delivery), [.received, .impossible, .received])
    }

    @Test func programThatNeverUpdates_failsBecauseOfOneChange() throws {
        var script = ScriptedExam(["one-reset"], showsState: true) { program in
            program.send("GET /v1/kv/color?raw") { program.show("color=" + $0.text) }
            program.watch("/v1/kv/color?raw")
        }
        script.exam.shrinkBudget = 30

        let report = try script.run()
        expectOutcome(report, "misses updates", saying: "It also fails without faults")
        expect(report.description, contains: #""faults":[],"changes":[{"kind":"new_value","of":"color","dc":"dc1"}]"#)
    }

    @Test(arguments: ["catalog", "health"], [true, false])
    func errorAtChange_aimsAtTheOwnLookup(endpoint: String, retries: Bool) throws {
        let report = try examine("error-at-change", showsState: true) { program in
            func lookUp() {
                program.send("GET /v1/\(endpoint)/service/web") { response in
                    if response.status == 200 {
                        let ids = response.instanceIDs + response.json.elements.map { $0.text("ServiceID") }
                        program.show(ids.joined(separator: " "))
                    } else if retries {
                        program.after(5, lookUp)
                    }
                }
            }
            program.onChange(of: "/v1/health/state/any?stale", lookUp)
        }
        expectOutcome(report, retries ? "passed" : "misses updates")
    }

    @Test(arguments: [true, false])
    func oneService_reachesLookupsThatOnlyFollowAChange(stops: Bool) throws {
        let report = try examine("one-service", showsState: true) { program in
            program.onChange(of: "/v1/health/state/any?stale") {
                program.send("GET /v1/health/service/web?passing") { response in
                    if response.status == 200 || !stops {
                        program.send("GET /v1/health/service/db?passing", then: program.showInstances)
                    }
                }
            }
        }
        expectOutcome(report, stops ? "stops at one failure" : "passed")
    }

    @Test func testCase_isSkipped_whenOnlyItsPreparationIsReceived() throws {
        var starts = 0
        let report = try examine("error-at-change", showsState: true) { program in
            starts += 1
            program.watch("/v1/health/service/\(starts == 1 ? "web" : "WEB")?passing", then: program.showInstances)
        }
        expect(report.testCases[0].skipReason ?? "", contains: "not received", report.description)
    }

    @Test func repetition_endsAtItsViolation() throws {
        var requests: [Int] = []
        var script = ScriptedExam(["no-leader"], showsState: true) { program in
            requests.append(0)
            program.poll("GET /v1/kv/color?raw") { response in
                requests[requests.count - 1] += 1
                program.show("color=" + response.text)
            }
        }
        script.exam.shrinkBudget = 30
        try expectOutcome(script.run(), "forgets its state")
        expectLessThan(requests[2] * 5, requests[1])
    }

    @Test func stoppedExam_listsTheUnconfirmedViolation() throws {
        var script = watcher(of: ["color"], buggy: "color")
        script.exam.shrinkBudget = 30
        script.output.progress = { [isInterrupted = script.isInterrupted] _, run in
            isInterrupted { $0 = $0 || run.hasPrefix("repeating") }
        }
        let text = try script.run().description
        expect(text, contains: "\n  misses updates (not confirmed): ")
        expect(text, contains: "Repeat it with: FAKE_CONSUL_SCHEDULE")
    }

    @Test func run_endsAtTwoLeaders_andSaysSoAtOnce() throws {
        var longestRun = Duration.zero
        var script = ScriptedExam(["frozen"], showsState: true) { program in
            program.work(bug: .neverStepsDown)
            if program.launch["EXAM_CASE"] == "frozen" {
                program.every(10) { [start = program.now] in longestRun = max(longestRun, program.now - start) }
            }
        }
        let lines = Locked<[String]>([])
        script.output.notify = { line in lines { $0.append(line) } }
        script.exam.replicas = 2
        script.exam.claim = "leader=true"
        try expectOutcome(script.run(), "two leaders")
        expectLessThan(longestRun, .seconds(200))
        expect(lines { $0.joined() }, contains: "Not confirmed yet: two leaders (frozen)")
    }

    @Test func stateThatFollowsNothing_isAnnouncedBeforeTheTestCases() throws {
        var script = ScriptedExam(["no-faults"], showsState: true) { program in
            program.lockBriefly(every: 60)
            for folder in ["a", "b", "c", "d"] {
                program.send("GET /v1/kv/\(folder)/?keys")
            }
        }
        script.output.notify = { [isInterrupted = script.isInterrupted] _ in isInterrupted { $0 = true } }
        let report = try script.run()
        expect(!report.testCases[0].hasRun)
        expect(report.description, contains: "/ and 1 more: if a key is a setting")
    }

    @Test func instancesThatNeverChange_areOneBug() throws {
        var report = try examine("no-faults", "dead-node", "gone", "deployment", showsState: true) { program in
            program.send("GET /v1/health/service/web?passing", then: program.showInstances)
            program.watch("/v1/health/service/web?passing")
        }
        expectOutcome(report, "trusts dead instances", saying: "fails in the same way without faults")
        expect(report.description, contains: "It also violates: ")

        report.baseline = try ExamReport.baseline(parsing: Array(report.json.utf8))
        expectEqual(report.verdict.name, "passed")
    }
}

extension ScriptedProgram {
    fileprivate func onChange(of target: String, _ work: @escaping () -> Void) {
        var index = UInt64.zero
        watch(target) { response in
            if response.indexOrZero != index {
                work()
            }
            index = response.indexOrZero
        }
    }
}
