// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Exams of programs whose state shows keys or instances.
struct ExamStateTests {
    @Test func report_listsWhatTheStateShows_andWhatItDoesNot() throws {
        let report = try examine("no-faults", showsState: true) { program in
            program.watch("/v1/kv/color?raw")
            program.watch("/v1/health/service/web?passing") {
                program.show(#"{"backends": \#($0.json.elements.count)}"#)
            }
        }
        expectOutcome(report, "passed", saying: ".backends follows the instances of web")
        expect(report.description, contains: "not shown in the state:\n  the value of color")
    }

    @Test func stateThatFollowsNothing_isInconclusive() throws {
        let report = try examine("rpc-limit", showsState: true) { program in
            program.watch("/v1/kv/color?raw") { program.show("up for \(program.now.seconds)s at \($0.indexOrZero)") }
        }
        expectOutcome(report, "inconclusive", saying: "the state follows nothing")
    }

    @Test func lookupWithoutAState_isNotChecked() throws {
        let report = try examine("dead-instance", "rpc-limit") { $0.watch("/v1/health/service/web?passing") }
        expectOutcome(report, "passed", saying: "not checked: ignores health checks")
    }

    @Test func serviceThatIsGone_mustBeDropped() throws {
        let report = try examine("gone", showsState: true) { program in
            program.watch("/v1/health/service/web?passing") { response in
                if !response.json.elements.isEmpty {
                    program.showInstances(in: response)
                }
            }
        }
        expectOutcome(report, "trusts dead instances")
    }

    @Test func changeDuringAnOutage_mustNotBeSkipped() throws {
        let report = try examine("connection-refused", showsState: true) { program in
            var (index, hasFailed) = (UInt64(0), false)
            program.watch("/v1/kv/color?raw") { response in
                if response.status == 200, response.indexOrZero != index, !hasFailed {
                    program.show(response.text)
                }
                index = response.indexOrZero
                hasFailed = index == 0
            }
        }
        expectOutcome(report, "misses updates", saying: "color has a new value")
    }

    @Test func startDuringErrors_mustReachTheUsualState() throws {
        let report = try examine("start-with-errors", showsState: true) { program in
            program.register()
            program.send("GET /v1/kv/color?raw") { program.show("color=" + ($0.status == 200 ? $0.text : "default")) }
        }
        expect(report.outcome, contains: "misses updates", report.description)
    }

    @Test func programThatRejectsAMadeUpValue_needsAValidOne() throws {
        var script = ScriptedExam(["rpc-limit"], showsState: true) { $0.watchKey(accepting: ["blue", "red"].contains) }
        try expectOutcome(script.run(), "inconclusive", saying: "-value color=VALUE")

        script.exam.secondValues = ["color": "red"]
        try expectOutcome(script.run(), "passed")
    }

    /// Prometheus and Consul's own watches do this.
    @Test func responseWithTheSameIndex_mayBeSkipped() throws {
        let report = try examine("empty-list", showsState: true) { program in
            var index = UInt64.zero
            program.watch("/v1/health/service/web?passing") { response in
                if response.indexOrZero != index {
                    program.showInstances(in: response)
                }
                index = response.indexOrZero
            }
        }
        expectOutcome(report, "passed")
    }

    @Test func previousValue_isNotOutdated() throws {
        let report = try examine("no-faults", showsState: true) { program in
            var (current, index) = ("none", UInt64.zero)
            program.watch("/v1/kv/color?raw") { response in
                guard !response.text.isEmpty, response.indexOrZero != index else { return }

                program.show("current=\(response.text) previous=\(current)")
                (current, index) = (response.text, response.indexOrZero)
            }
        }
        expectOutcome(report, "passed")
    }
}
