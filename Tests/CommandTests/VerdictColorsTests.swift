// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness
@testable import fake_consul

struct VerdictColorsTests {
    @Test(arguments: [
        ("PASS: 2 requests", "<1;32mPASS<0m: 2 requests"),
        ("FAIL a (seed 1)\n  INCONCLUSIVE  b", "<1;31mFAIL<0m a (seed 1)\n  <1;33mINCONCLUSIVE<0m  b"),
        ("election  12s  FAIL  got  PASS", "election  12s  <1;31mFAIL<0m  got  PASS"),
        ("the key is PASS\n    FAIL: output\nPASSING", "the key is PASS\n    FAIL: output\nPASSING"),
    ])
    func labels_areColored_andNothingElse(report: String, expected: String) {
        expectEqual(VerdictColors(isEnabled: true).applied(to: report).replacing("\u{1b}[", with: "<"), expected)
    }

    @Test(
        .liveOverlapping,
        .enabled(if: TestSystem.isLinux && TestSystem.hasProgram("python3"), "needs python3 on Linux"),
        arguments: [("", true), ("| cat", false), ("-json", false), ("NO_COLOR=1", false), ("TERM=dumb", false)]
    )
    func verdict_hasAColor_onlyInATerminal(change: String, hasColor: Bool) async throws {
        let (before, after) = change.contains("=") ? (change, "") : ("", change)
        let script = #"\#(before) "$0" run -- "$0" sim journal -at-least 1 \#(after)"#
        let inTerminal = "import pty, sys; pty.spawn(sys.argv[1:])"
        let process = try TestProcess(
            ["python3", "-c", inTerminal, "sh", "-c", script, BuiltCommand.path],
            environment: ["TERM": "xterm", "NO_COLOR": ""]
        )

        let output = try await process.wait().output
        expect(output.lowercased(), contains: "fail")
        expectEqual(output.contains("\u{1b}[1;31mFAIL"), hasColor, output)
    }
}
