// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Examines shell scripts in virtual time.
@Suite(
    .liveOverlapping,
    .enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"),
    .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/curl"), "needs curl")
)
struct VirtualExamTests {
    let folder = TemporaryDirectory()

    static let poller = "while :; do curl -sm5 localhost:8500/v1/kv/a; sleep 30; done"

    func exam(
        _ flags: String,
        state: String? = nil,
        _ script: String
    ) async throws -> (verdict: CommandVerdict?, report: JSONValue) {
        let arguments =
            ["exam", "-json"] + flags.split(separator: " ").map(String.init)
            + (state.map { ["-state", $0] } ?? [])
        let outcome = try await BuiltCommand.run(
            arguments + ["--", "sh", "-c", script],
            environment: ["TMPDIR": folder.path, "no_proxy": "*"],
            in: URL(fileURLWithPath: folder.path)
        )
        return (outcome.verdict, try require(JSONValue.reading(Array(outcome.output.utf8)), outcome.errors))
    }

    func reasons(in report: JSONValue) -> String {
        report.list("test_cases").map { $0.text("reason") }.joined(separator: "\n")
    }

    @Test func savedScenario_failsUntilTheFix_andReplacesNoFile() async throws {
        try Files.makeDirectories(folder.path + "/saved", mode: 0o755)
        folder.write(Array("mine".utf8), to: "saved/does-not-recover.hcl")
        // The quotes and the relative path must survive.
        let script =
            #"while :; do curl -sm5 "${NONE:-"localhost"}"':8500/v1/kv/a' || test -e fixed || sleep 9999; sleep 60; done"#
        let (_, report) = try await exam("-only connection-refused -save saved", script)
        let file = "saved/does-not-recover-2.hcl"
        expectEqual(report.list("findings").map { $0["scenario"]?.text("file") }, [file])
        expectEqual(try Files.read(folder.path + "/saved/does-not-recover.hcl"), Array("mine".utf8))

        let command = ["scenario", "run", folder.path + "/" + file]
        let before = try await BuiltCommand.run(command, environment: ["no_proxy": "*"])
        expectEqual(before.verdict, .failed, before.output)
        folder.write([], to: "fixed")
        let after = try await BuiltCommand.run(command, environment: ["no_proxy": "*"])
        expectEqual(after.verdict, .passed, after.output)
    }

    @Test func noProcessSurvives_whenTheExamIsKilled() async throws {
        // The reader ends when the last process that has the pipe is gone.
        let script = """
            mkfifo pipe; { read line; kill -9 $(cat id); echo $line; cat > /dev/null; } < pipe &
            program='setsid tail -f /dev/null & sleep 1; echo started >&3; while :; do :; done'
            sh -c 'echo $$ > id; exec "$0" exam -- sh -c "$1"' "$0" "$program" 3> pipe > /dev/null
            wait
            """
        let outcome = try await TestProcess(
            ["/bin/sh", "-c", script, BuiltCommand.path],
            environment: ["TMPDIR": folder.path],
            in: URL(fileURLWithPath: folder.path)
        ).wait()
        expectEqual(outcome.output, "started\n")
    }

    @Test(arguments: [
        ("-limit exits", "must be RULE=DURATION"), ("-claim leader", "that -state shows"),
        ("-only froze", "did you mean frozen"), ("-real-time -only search", "requires virtual time"),
        ("-state no/state.json", "each copy's own"), ("-traffic localhost", "must begin with http://"),
        ("-replicas 0", "must be from 1 to 10"), ("-real-time -save saved", "-save: requires virtual time"),
        ("-save /dev/null", "cannot write to the folder"),
    ])
    func invalidFlags_areRejected(flags: String, message: String) async throws {
        let outcome = try await BuiltCommand.run("exam \(flags) -- true".split(separator: " ").map(String.init))
        expectEqual(outcome.verdict, .error)
        expect(outcome.errors, contains: message)
    }
}
