// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Gives each command that has a single verdict a correct, a buggy and an idle subject.
@Suite(.liveOverlapping)
struct CommandVerdictTests {
    /// Shell scripts in which `$0` is the command. `record SCRIPT` records a program to the file `r`.
    struct Subjects: Sendable {
        let command: String
        let correct: String
        let buggy: String
        let idle: String
    }

    static let table = [
        Subjects(
            command: "replay",
            correct: #"record '"$0" kv put a x'; "$0" replay r"#,
            buggy: #""$0" replay diverging"#,
            idle: #"record true; "$0" replay r $ALLOW"#
        ),
        Subjects(
            command: "run",
            correct: #""$0" run -sim-consul-version 1.16,1.22 -- sh -c '"$0" kv put a x; "$0" sim reset' "$0""#,
            buggy: #""$0" run -sim-consul-version 1.16,1.22 -- "$0" kv put "a " x"#,
            idle: #""$0" run -sim-consul-version 1.16,1.22 -sim-instances web=1 ${ALLOW:+-sim$ALLOW} -- true"#
        ),
    ]

    let folder = TemporaryDirectory()

    private func run(_ script: String) async throws -> BuiltCommand.Outcome {
        let record = #"record() { "$0" run -sim-consul-version 1.16 -sim-record r -- sh -c "$1" "$0"; }; "#
        return try await BuiltCommand.run(
            ["run", "--", "sh", "-c", record + script, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
    }

    func expectRun(_ script: String, verdict: CommandVerdict, prints text: String) async throws {
        let outcome = try await run(script)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: text)
    }

    @Test func runWithSeveralReleases_keepsTheRecordingOfTheFirstFailure() async throws {
        let run = #""$0" run -sim-record r -sim-consul-version 1.16,1.22,2.0 -- "$0" kv put "a " x > /dev/null 2>&1"#
        try await expectRun(run + #"; "$0" replay r"#, verdict: .passed, prints: "500")
    }

    @Test func everyCommandWithAVerdict_hasSubjects() {
        let withoutVerdict = ["agent", "topology"]
        let withSubjectsPerRule = ["sim", "scenario", "exam", "alerts", "lockstep"]
        let known = Self.table.map(\.command) + withoutVerdict + withSubjectsPerRule
        expectEqual(Subcommand.own.map(\.name).sorted(), known.sorted())
    }

    @Test(
        .enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"),
        arguments: [
            ("expr: 'increse(consul_raft_apply[1m]) > 0'", "unknown function"),
            ("expr: up == 0, annotations: {a: '{{ $label.instance }}'}", "undefined variable"),
        ]
    )
    func lint_doesNotPass_whenPrometheusRejectsTheFile(rule: String, reason: String) async throws {
        folder.write(Array("groups: [{name: a, rules: [{alert: A, \(rule)}]}]".utf8), to: "a.yml")
        try await expectRun(#""$0" alerts lint a.yml"#, verdict: .inconclusive, prints: reason)
    }
}
