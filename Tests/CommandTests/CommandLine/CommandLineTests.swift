// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// The built command as its users run it.
@Suite(.liveOverlapping)
struct CommandLineTests {
    private typealias Outcome = BuiltCommand.Outcome

    private func run(_ arguments: [String], completing line: String? = nil) async throws -> Outcome {
        // Variables for Consul's own commands, which the others must not follow.
        let environment = [
            "CONSUL_HTTP_TOKEN": "another",
            "CONSUL_HTTP_SSL": "true",
            "COMP_LINE": line ?? "",
        ]
        return try await BuiltCommand.run(arguments, environment: environment)
    }

    /// Runs a shell script against a simulation of its own, in which `$0` is the command.
    private func script(_ script: String, _ options: String...) async throws -> Outcome {
        try await run(["run"] + options + ["--", "sh", "-c", script, BuiltCommand.path])
    }

    // MARK: Help

    private func completions(of line: String) async throws -> [String] {
        try await run([], completing: line).output.split(separator: "\n").map(String.init)
    }

    @Test func completion_suggestsCommandsAndFlags() async throws {
        try await expectEqual(
            completions(of: "fake-consul r"),
            ["reload", "replay", "resource", "rtt", "run"]
        )
        try await expectEqual(completions(of: "fake-consul loc"), ["lock"])
        try await expectEqual(completions(of: "fake-consul sim cr"), ["crash"])
        try await expectEqual(completions(of: "fake-consul sim slow leader -la"), ["-latency"])
        try await expectEqual(
            completions(of: "fake-consul agent -sim-se"),
            ["-sim-seed", "-sim-seed-data", "-sim-servers"]
        )
    }

    /// With `UPDATE_DOCUMENTS=1` in the environment, the document is regenerated.
    @Test func commandReference_matchesTheHelp() async throws {
        let path = SourceFile.root + "/docs/reference/commands.md"
        let old = try String(contentsOfFile: path, encoding: .utf8)
        let introduction = try require(old.range(of: "\n## ")).lowerBound
        var page = String(old[..<introduction])

        // The page has the order of the help, and each command is followed by its subcommands.
        let sections = try await run(["-help"]).output.components(separatedBy: "\n\n")
        let list = try require(sections.first { $0.hasPrefix("Simulation commands:") })
        var commands: [String] = []
        for line in list.split(separator: "\n").dropFirst() {
            let name = String(line.split(separator: " ")[0])
            commands.append(name)
            commands += try await completions(of: "fake-consul \(name) ").map { "\(name) \($0)" }
        }

        for command in commands {
            let help = try await run(command.split(separator: " ").map(String.init) + ["-help"]).output
            let heading = command.contains(" ") ? "###" : "##"
            page += "\n\(heading) \(command)\n\n```\n\(help)```\n"
        }

        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try page.write(toFile: path, atomically: true, encoding: .utf8)
        }

        expectEqual(
            page,
            old,
            "docs/reference/commands.md is old: UPDATE_DOCUMENTS=1 swift test --filter commandReference"
        )
    }

    /// The schema of scenario files, which editors read.
    @Test func scenarioSchema_isWhatTheCommandPrints() async throws {
        let path = SourceFile.root + "/docs/scenario.schema.json"
        let schema = try await run(["scenario", "schema"]).output
        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try schema.write(toFile: path, atomically: true, encoding: .utf8)
        }

        let old = try String(contentsOfFile: path, encoding: .utf8)
        expectEqual(
            schema,
            old,
            "docs/scenario.schema.json is old: UPDATE_DOCUMENTS=1 swift test --filter schema"
        )
    }

    @Test func scenarioShow_printsTheScenario() async throws {
        let scenario = try await run(["scenario", "show", "quorum-loss"])
        expect(scenario.output, contains: "Two of three servers")
    }

    // MARK: Running

    @Test func simUpgrade_printsASummary_whenItFinishes() async throws {
        let outcome = try await script(
            "$0 sim clock resume -rate 100 && $0 sim upgrade leader -to 2.0",
            "-sim-servers=3"
        )

        expect(outcome.output, contains: "upgrade finished: 1 agent on 2.0.0, longest time without a leader ")
        // Without a leadership transfer, the followers wait for their election timeout.
        expect(!outcome.output.contains("without a leader 0."), outcome.output)
    }

    @Test func run_passesOnTheTokenThatSimNeeds() async throws {
        let outcome = try await script("$0 sim seed; CONSUL_SIM_TOKEN= $0 sim seed", "-sim-token=secret", "-sim-seed=7")
        expectEqual(outcome.output, "7\n")
        expect(outcome.errors, contains: "this simulation requires a token")
    }

    @Test func run_endsWithTheStatusOfItsCommand() async throws {
        try await expectEqual(script("exit 0").status, 0)
        let failed = try await script("exit 7")
        expectEqual(failed.status, 7)
        expect(failed.errors, contains: "-sim-seed")
        try await expectEqual(script("kill -TERM $$").status, 143)

        let unknown = try await run(["run", "--", "no-such-command"])
        expectEqual(unknown.status, 127)
        expect(unknown.errors, contains: "executable file not found")
        try await expectEqual(run(["run"]).status, 1)
    }

    @Test func run_withSeveralReleases_printsTheResultOfEach() async throws {
        let outcome = try await script(#""$0" kv put 'red ' x"#, "-sim-consul-version=1.22,1.16")
        expectEqual(outcome.verdict, .failed, "\(outcome)")

        for message in ["PASS: 1 request\n1.22.0 ", "FAIL: the command exited with status 1"] {
            expect(outcome.errors.contains(message), "\(outcome)")
        }
    }

    @Test func scenario_livesAsLongAsItsCommand() async throws {
        let folder = TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        func runScenario(_ steps: String, _ script: String) async throws -> Outcome {
            folder.write(Array("servers = 1\n\(steps)".utf8), to: "test.hcl")
            return try await run(["scenario", "run", folder.path + "/test.hcl", "--", "sh", "-c", script])
        }

        let lateStep = #"step { at = "1h"  register = "web" }"#
        let early = try await runScenario(lateStep, "fake-consul members")
        expectEqual(early.verdict, .inconclusive, "\(early)")
        expect(early.errors, contains: "not run, because the command exited", "\(early)")

        // The command exits as soon as the step has run.
        let pipe = folder.path + "/pipe"
        expectEqual(mkfifo(pipe, 0o600), 0)
        let steps = #"step { at = "0s"  run = "echo > \#(pipe)" }"#
        let passed = try await runScenario(steps, "fake-consul members; cat \(pipe); fake-consul kv put a b")
        expectEqual(passed.verdict, .passed, "\(passed)")

        let idle = try await runScenario(
            steps + "\n" + #"load "dns" { resolvers = 1  service = "consul" }"#,
            "true"
        )
        expectEqual(idle.verdict, .inconclusive, "\(idle)")
        expect(idle.errors, contains: "it sent no request")

        let failed = try await runScenario(steps, "exit 7")
        expectEqual(failed.verdict, .failed, "\(failed)")
        expect(failed.errors, contains: "-seed 1 -- sh -c 'exit 7'", "\(failed)")
    }

    @Test func run_setsTheAddresses_forItsCommand() async throws {
        let outcome = try await script(
            "env | grep ^CONSUL_ | grep -v _ADDR_ | sort",
            "-sim-servers=3",
            "-sim-token=secret"
        )

        let names = outcome.output.split(separator: "\n").map { $0.prefix { $0 != "=" } }
        expectEqual(names, ["CONSUL_DNS_ADDR", "CONSUL_HTTP_ADDR", "CONSUL_SIM_ADDR", "CONSUL_SIM_TOKEN"])
        expectEqual(outcome.status, 0)
        expect(outcome.errors.isEmpty)
    }

    @Test(arguments: ["dc1=3,dc2=3+2", "dc1=1+1,dc2=1+1"])
    func run_givesItsCommandAnAgentWithTheSeedData(datacenters: String) async throws {
        let isFirst = #""$0" catalog nodes -detailed | grep -q ' dc1 '"#
        let outcome = try await script(isFirst, "-sim-datacenters=" + datacenters)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func run_givesItsCommandTheVariablesOfAProgram() async throws {
        let outcome = try await script(#"echo "$REPLICA ${HOST:+host} ${PORT:+port} ${TMPDIR:+folder}""#)
        expectEqual(outcome.output, "command-1 host port folder\n")
    }

    @Test func run_hasItselfOnThePathOfItsCommand_once() async throws {
        let nested = #""$0" run -- fake-consul sim seed && "$0" run -- printenv PATH && echo "$PATH""#
        let outcome = try await script(nested)
        let lines = outcome.output.split(separator: "\n")
        expectEqual(outcome.status, 0, "\(outcome)")
        expectEqual(lines.count, 3, "\(outcome)")
        expectEqual(lines.last, lines.dropLast().last, "\(outcome)")
    }

    @Test func run_letsItsCommandTalkToAClientAgent() async throws {
        let isClient = #""$0" sim status -json | grep -B3 "$CONSUL_HTTP_ADDR" | grep -q '"role": "client"'"#
        try await expectEqual(script(isClient, "-sim-clients=1").status, 0)
    }

    /// `kill -USR1` prints metrics, `-USR2` does nothing. The log has the lines that scripts wait for.
    @Test func agent_handlesSignals_andLogsItsState() async throws {
        let story = """
            mkdir -p d/raft && touch d/raft/raft.db
            "$0" agent -server -bootstrap -bind 127.0.0.1 -data-dir d -sim-addr 127.0.0.1:0 -http-port 0 -dns-port -1 \\
              -hcl 'telemetry { prometheus_retention_time = "1h" }' > log 2> metrics &
            until grep -qs 'cluster leadership acquired' log; do kill -0 $! || exit; sleep 0.1; done
            kill -USR2 $!
            until grep -q "consul.$(uname -n).server.isLeader': 1.000" metrics; do
                kill -USR1 $! || exit
                sleep 0.1
            done
            echo metrics
            kill -INT $! && wait $!; cat log
            """

        let folder = TemporaryDirectory()
        defer { withExtendedLifetime(folder) {} }
        let outcome = try await BuiltCommand.run(
            ["run", "--", "sh", "-c", story, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        expect(
            outcome.output,
            contains: "it is left unchanged: files=d/raft/raft.db",
            "\(outcome)"
        )
        expect(outcome.output, hasPrefix: "metrics\n")
        expect(outcome.output, contains: "Caught: signal=interrupt")
    }

    @Test func recordingOfAKilledProcess_replays() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).simrec").path
        defer { try? FileManager.default.removeItem(atPath: file) }
        let story = #""$0" sim crash leader && "$0" sim advance 30s && "$0" sim heal && kill -9 $PPID"#
        _ = try await script(story, "-sim-servers=3", "-sim-record=\(file)")
        let replay = try await run(["replay", file])
        expectEqual(replay.verdict, .inconclusive, "\(replay)")
        expect(replay.output, contains: "INCONCLUSIVE: the recording has no end", "\(replay)")

        let part = try await run(["replay", "-until-trace", "process", "-until=1h", file])
        expectEqual(part.verdict, .passed, "\(part)")
        try await expect(run(["replay", BuiltCommand.path]).errors, contains: "not a fake-consul recording")
    }

    @Test func sim_works_whenTheLeaderIsDown() async throws {
        let outcome = try await script(
            #""$0" sim crash leader && "$0" sim restart all && "$0" sim heal && "$0" sim status"#
        )
        expectEqual(outcome.status, 0, "\(outcome)")
        expect(outcome.output, contains: "running", "\(outcome)")
        let notes = outcome.errors.split(separator: "\n")
        expectEqual(notes.map { $0.hasPrefix("fake-consul: using the simulation at ") }, [true, true, true, true])
    }

    @Test func simStatus_showsReleasesAndVoters_andAnUpgradeIsNoFault() async throws {
        let outcome = try await script(
            #""$0" sim upgrade c1 -to 2.0 -json > /dev/null && "$0" sim status"#,
            "-sim-clients=1",
            "-sim-paused",
            "-sim-consul-version=1.22"
        )
        let rows = outcome.output.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }
        expect(rows.joined(separator: "\n"), contains: "\ns1 dc1 server 1.22.0 running leader yes ", "\(outcome)")
        expect(rows.last ?? "", hasPrefix: "In progress: f1 upgrade c1", "\(outcome)")
    }

    @Test func sim_doesNotGuessBetweenSimulations() async throws {
        // One simulation inside the other. With `-http-port=0`, they would not be at the standard ports.
        let options = ["-sim-servers=2", "-http-port=-1", "-dns-port=-1"]
        let crash = #"unset CONSUL_SIM_ADDR; "$0" sim crash leader"#
        let inner = #""$0" run \#(options.joined(separator: " ")) -- sh -c '\#(crash)' "$0""#
        let outcome = try await script(inner, options[0], options[1], options[2])
        expectEqual(outcome.status, 1, "\(outcome)")
        expect(outcome.errors, contains: "Several simulations are running", "\(outcome)")
        expectAtLeast(outcome.errors.ranges(of: "127.0.0.1:840").count, 2, "\(outcome)")
    }

    @Test func sim_failsWithTheReason() async throws {
        let refusals = [
            ("resume all", "nothing to resume"),
            ("gray all -error a -stall forever", "either error or stall"),
            ("fail nonsense", "index-goes-back"),
            ("crash s7", "the agents are"),
            ("status -sim-addr $CONSUL_HTTP_ADDR", "is an agent, not the simulation"),
            ("status -sim-addr 127.0.0.1:1", "CONSUL_SIM_ADDR"),
        ]

        for (arguments, message) in refusals {
            let outcome = try await script("\"$0\" sim \(arguments)")
            expectEqual(outcome.status, 1, "\(arguments): \(outcome)")
            expect(outcome.errors.contains(message), "\(arguments): \(outcome)")
        }
    }

    /// The command links the library, but not `FakeConsulSystemClocks`.
    @Test func library_definesNoFunctionOfTheCLibrary() throws {
        let command = try Data(contentsOf: URL(fileURLWithPath: BuiltCommand.path))
        expectNil(command.range(of: Data("sem_timedwait".utf8)))
    }
}
