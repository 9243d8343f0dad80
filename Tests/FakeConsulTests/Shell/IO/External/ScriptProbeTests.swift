// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

@Suite(.live)
struct ScriptProbeTests {
    private func result(_ arguments: [String], size: Int = 0) throws -> ProbeResult? {
        try ProbeBench().result(
            of: ProbeRequest(kind: .script(arguments: arguments), outputMaxSize: size)
        )
    }

    @Test(arguments: [(0, HealthStatus.passing), (1, .warning), (2, .critical), (255, .critical)])
    func status_followsTheExit(_ code: Int, _ status: HealthStatus) throws {
        try expectEqual(
            result(["sh", "-c", "echo out; echo err >&2; exit \(code)"]),
            ProbeResult(status: status, output: "out\nerr\n")
        )
    }

    @Test func signal_isCritical() throws {
        try expectEqual(result(["sh", "-c", "kill -9 $$"]), ProbeResult(status: .critical, output: ""))
    }

    @Test func longOutput_losesItsBeginning() throws {
        let result = try result(["sh", "-c", "printf 0123456789; printf abc"], size: 5)
        expectEqual(result?.output, "Captured 5 of 13 bytes\n...\n89abc")
    }

    @Test func script_isKilledWithItsChildren_onTimeout() throws {
        let bench = try ProbeBench()
        bench.timesOutWhen = { ($0 as? ScriptProbe)?.captured.text == "begun\n" }
        let result = bench.result(
            of: ProbeRequest(kind: .script(arguments: ["sh", "-c", "echo begun; sleep 600 & wait"]))
        )
        let output = "Timed out (1h0m0s) running check\n\nbegun\n"
        expectEqual(result, ProbeResult(status: .critical, output: output, interruption: .scriptTimedOut))
    }

    @Test func script_isAwaited_whenItClosesItsOutputEarly() throws {
        try expectEqual(
            result(["sh", "-c", "exec >/dev/null 2>&1; sleep 0.02; exit 1"])?.status,
            .warning
        )
    }

    @Test(arguments: [
        (["/no/such"], "fork/exec /no/such: no such file or directory"),
        (["no-such-command"], "exec: \"no-such-command\": executable file not found in $PATH"),
        ([], "need an executable to run"),
    ])
    func failure_hasGosMessage(_ arguments: [String], _ message: String) throws {
        try expectEqual(
            result(arguments),
            ProbeResult(status: .critical, output: message, interruption: .scriptNotStarted)
        )
    }
}
