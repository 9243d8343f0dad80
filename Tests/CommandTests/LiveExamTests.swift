// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// An exam of a real process over real sockets. The program advances the clock, so the machine's speed doesn't matter.
@Suite(.liveOverlapping)
struct LiveExamTests {
    @Test(.enabled(if: TestSystem.hasProgram("curl"), "needs curl"))
    func exam_judgesAProcess() async throws {
        let script = """
            "$0" sim clock pause
            while curl -s $CONSUL_HTTP_ADDR/v1/kv/a; do
                curl -sXPUT $CONSUL_HTTP_ADDR/v1/agent/check/pass/typo
                "$0" sim advance 2s
            done
            """
        let flags = ["-only", "no-faults", "-servers", "1", "-clients", "0"]
        let outcome = try await BuiltCommand.run(
            ["exam", "-real-time"] + flags + ["--", "sh", "-c", script, BuiltCommand.path],
            environment: ["no_proxy": "*"]
        )
        expectEqual(outcome.verdict, .failed, outcome.errors)
        expect(outcome.output, contains: "FAIL: sends failing requests (no-faults)")
    }

    @Test func programThatDoesNotStart_endsTheExam_withItsOutput() async throws {
        let outcome = try await BuiltCommand.run([
            "exam", "-real-time", "-warm-up", "1h", "--", "sh", "-c", "echo no such port; exit 3",
        ])
        expectEqual(outcome.verdict, .error)
        expect(outcome.output, contains: "The program's output:\n  no such port")
    }
}
