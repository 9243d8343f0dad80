// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Scenarios
import Testing

@testable import FakeConsulHarness

@Suite(.liveOverlapping)
struct RandomFaultsCommandTests {
    static let run = ["run", "-sim-addr=127.0.0.1:0", "-sim-paused", "-sim-seed=7"]

    func runScenario(_ text: String, _ options: String...) async throws -> BuiltCommand.Outcome {
        let folder = TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        folder.write(Array(text.utf8), to: "test.hcl")
        return try await BuiltCommand.run(["scenario", "run", folder.path + "/test.hcl"] + options)
    }

    @Test func kinds_canBeLeftOut() async throws {
        let command = [BuiltCommand.path, "sim", "random-faults", "crash,fill-disk", "-without=crash", "-for=10m"]
        let printed = try await BuiltCommand.run(Self.run + ["--"] + command + ["-print"]).output
        expect(printed, contains: "fill_disk")
        expect(!printed.contains("crash"), printed)

        let flags = ["-sim-random-faults=1m", "-sim-random-faults-without=defaults", "--", "true"]
        try await expect(BuiltCommand.run(Self.run + flags).errors, contains: "leaves no kind")
    }

    @Test func largeSeed_isNotRounded() async throws {
        let command = [BuiltCommand.path, "sim", "random-faults", "-for=1m", "-seed=1536083917929247875", "-print"]
        let printed = try await BuiltCommand.run(Self.run + ["--"] + command)
        try expectEqual(Scenario(parsing: printed.output).seed, 1_536_083_917_929_247_875)
    }

    @Test func agentThatJoins_rejectsRandomFaults() async throws {
        let flags = ["-sim-random-faults=1m", "-retry-join=127.0.0.1:1", "--", "true"]
        try await expect(BuiltCommand.run(Self.run + flags).errors, contains: "cannot be combined with a join")
    }

    @Test func run_injectsRandomFaults_andExplainsHowToRepeatThem() async throws {
        let run = Self.run + ["-sim-servers=3", "-sim-random-faults=2m", "--", "sh", "-c"]
        let script = "fake-consul sim advance 5m; fake-consul members; fake-consul sim advance 1m; exit 7"
        let failed = try await BuiltCommand.run(run + [script])
        expectEqual(failed.status, 7)
        expect(failed.errors, contains: "failed at 60.0s")
        expect(failed.errors, contains: "starts: ")
        expect(failed.errors, contains: "Reproduce it with: -sim-seed 7")

        let early = try await BuiltCommand.run(run + ["true"])
        expectEqual(early.verdict, .inconclusive)
        expect(early.errors, contains: "it sent no request")
    }

    @Test(arguments: ["heal", "reset", "crash s1"])
    func command_getsAnError_ifItChangesTheFaultsOrResetsTheCluster(_ operation: String) async throws {
        let text = #"servers = 1  duration = "24h"  given { fail = "index-zero" }"#
        let outcome = try await runScenario(
            text,
            "--",
            "sh",
            "-c",
            "fake-consul catalog nodes; fake-consul sim " + operation
        )
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: "only the scenario may do that: run such a test suite with `fake-consul run`")
    }

    @Test func command_reachesAReceiver_andIsProbed() async throws {
        let text = """
            servers = 1
            receiver "pager" { pages = false }
            probe "done" { of = "command"  output = "done" }
            expect { that = "calls of pager containing /v1/kv/a = 1" }
            expect { that = "lines of done = 1" }
            """
        let script = #""$0" members && CONSUL_HTTP_ADDR=$PAGER_ADDR "$0" kv put a b; echo done"#
        let outcome = try await runScenario(text, "--", "sh", "-c", script, BuiltCommand.path)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }
}
