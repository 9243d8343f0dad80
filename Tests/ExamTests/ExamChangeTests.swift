// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// Exams of programs that follow a single change, but not one at a bad time.
struct ExamChangeTests {
    @Test(arguments: [true, false])
    func changeDuringAReload_mustNotBeLost(isLost: Bool) throws {
        let report = try examine("no-faults", showsState: true) { program in
            var (reloadEnd, seen) = (program.now, "")
            program.watch("/v1/kv/color?raw") { response in
                if response.text != seen, program.now >= reloadEnd || !isLost {
                    program.show("color=" + response.text)
                    reloadEnd = program.now + .milliseconds(500)
                }
                seen = response.text
            }
        }
        expectOutcome(report, isLost ? "misses updates" : "passed")
    }

    @Test(arguments: [true, false])
    func changeWhileTheProgramIsDown_mustReplaceItsFile(trustsFile: Bool) throws {
        var file: String?
        var script = ScriptedExam(["change-while-down"], showsState: true) { program in
            var seen: String?
            program.state = { file }
            program.watch("/v1/kv/color?raw") { response in
                if file == nil || !trustsFile || seen != nil && response.text != seen {
                    file = "color=" + response.text
                }
                seen = response.text
            }
        }
        script.prepare = { _ in file = nil }
        try expectOutcome(script.run(), trustsFile ? "misses updates" : "passed")
    }

    @Test(arguments: [1, 2])
    func registrations_mustAllBeRestored(checkedCount: Int) throws {
        let report = try examine("partial-registration") { program in
            let names = ["shop", "metrics"]
            program.poll("GET /v1/agent/services") { response in
                guard response.status == 200, names.prefix(checkedCount).contains(where: { response.json[$0] == nil })
                else { return }

                for (position, name) in names.enumerated() {
                    program.after(Double(position)) {
                        program.send("PUT /v1/agent/service/register", #"{"Name": "\#(name)"}"#)
                    }
                }
            }
        }
        expectOutcome(report, checkedCount == 1 ? "registers once" : "passed")
    }
}
