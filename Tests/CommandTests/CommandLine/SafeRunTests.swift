// SPDX-License-Identifier: MIT

import FakeConsulLibC
import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

extension BuiltCommand {
    /// A system call that a container can deny, with its number on x86-64.
    enum DeniedCall: Int {
        /// There is no virtual time without it.
        case ptrace = 101
        /// The machines have no namespaces without it.
        case mount = 165
    }

    /// Runs the command on a system that denies a call.
    static func run(
        _ arguments: [String],
        denying call: DeniedCall,
        environment: [String: String] = [:],
        in folder: URL
    ) async throws -> Outcome {
        let launcher = [Files.directory(of: path) + "/TracerProbe", "deny", "\(call.rawValue)", path]
        return try await TestProcess(launcher + arguments, environment: environment, in: folder).wait()
    }
}

/// A run in virtual time leaves the user's disk alone, also where the system denies what it needs.
@Suite(.liveOverlapping, .enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"))
struct ProtectedDiskTests {
    private let folder = TemporaryDirectory()

    private func run(
        _ arguments: [String],
        _ scenario: String = "",
        denying call: BuiltCommand.DeniedCall = .mount
    ) async throws -> (verdict: CommandVerdict?, text: String) {
        folder.write(Array(scenario.utf8), to: "s.hcl")
        folder.write(Array("mine".utf8), to: "precious")
        let outcome = try await BuiltCommand.run(
            arguments,
            denying: call,
            environment: ["TMPDIR": folder.path, "no_proxy": "*"],
            in: URL(fileURLWithPath: folder.path)
        )
        expectEqual(folder.content("precious"), Array("mine".utf8))
        return (outcome.verdict, outcome.output + outcome.errors)
    }

    private static let idle: String = #"program "app" { command = "echo up; exec sleep 9999" } "#

    @Test(
        arguments: [
            (#"program "app" { command = "rm precious; exec sleep 9999" }"#, .passed),
            (#"program "app" { command = "sleep 10; rm precious && exec sleep 9999" }"#, .inconclusive),
            (#"program "app" { command = "rm precious && exec sleep 9999" }"#, .inconclusive),
            (
                """
                program "app" { command = "echo new > precious; sleep 60; exit 1" }
                step { at = "10s"  put = "a" }
                duration = "2m"
                """, .inconclusive
            ),
            (idle + #"given { run = "rm precious" }"#, .inconclusive),
            (idle + #"step { run = "rm precious" }"#, .inconclusive),
            (idle + #"expect { command = "rm precious" }"#, .inconclusive),
            (
                idle + #"probe "p" { of = "app"  command = "sleep 0.1; touch precious" }"#
                    + #" expect { always = "passing of p = 1" }"#, .inconclusive
            ),
            (idle + #"config { watches = [{ type = "nodes", args = ["rm", "precious"] }] }"#, .passed),
            (
                idle + #"step { at = "10s"  run = "rm precious; true" }"# + #" expect { always = "value of a = 1" }"#,
                .failed
            ),
        ] as [(String, CommandVerdict)]
    )
    func refusedWrite_onlyWithdrawsALaterFailure(scenario: String, verdict: CommandVerdict) async throws {
        let outcome = try await run(["scenario", "run", "s.hcl"], scenario)
        expectEqual(outcome.verdict, verdict, outcome.text)
        for part in ["/precious, because", "$TMPDIR", "shared_folders", "apparmor_restrict_unprivileged_userns=0"] {
            expect(outcome.text, contains: part)
        }
    }

    @Test func sharedFolder_isWritable() async throws {
        let scenario = #"shared_folders = ["out"]  step { run = "echo new > $TMPDIR/a; mv $TMPDIR/a out" }"#
        let outcome = try await run(["scenario", "run", "s.hcl"], scenario)
        expectEqual(outcome.verdict, .passed, outcome.text)
        expectEqual(folder.content("out/a"), Array("new\n".utf8))
    }

    @Test func wipedMachine_isInconclusive_ifItKeepsFiles() async throws {
        let scenario = """
            program "app" { command = "touch $TMPDIR/state; exec sleep 9999" }
            probe "state" { of = "app"  command = "test -e $TMPDIR/state" }
            step { restart = "machine:app-1"  wipe_data = true }
            expect { that = "passing of state = 1" }
            """
        let outcome = try await run(["scenario", "run", "s.hcl"], scenario)
        expectEqual(outcome.verdict, .inconclusive, outcome.text)
        expect(outcome.text, contains: "(limitation: kept files)")
    }

    @Test(
        .enabled(if: TestSystem.hasProgram("curl"), "needs curl"),
        arguments: [
            ("no-faults", "rm precious; " + VirtualExamTests.poller, .passed),
            ("no-faults", "rm precious && " + VirtualExamTests.poller, .inconclusive),
            (
                "connection-refused",
                "while :; do curl -sm5 localhost:8500/v1/kv/a || touch precious || sleep 9999; sleep 30; done",
                .inconclusive
            ),
        ] as [(String, String, CommandVerdict)]
    )
    func exam_withdrawsAFailure(testCase: String, script: String, verdict: CommandVerdict) async throws {
        let outcome = try await run(["exam", "-only", testCase, "--", "sh", "-c", script])
        expectEqual(outcome.verdict, verdict, outcome.text)
        expect(outcome.text, contains: "/precious,")
    }

    @Test func alertTest_isInconclusive_ifItsMonitorCannotStart() async throws {
        let monitor = #"receiver "pager" {}  program "monitor" { command = "rm precious && exec sleep 9999" }"#
        let outcome = try await run(["alerts", "test", "s.hcl"], monitor)
        expectEqual(outcome.verdict, .inconclusive, outcome.text)
        expect(outcome.text, contains: "/precious,")
    }

    @Test(arguments: [["scenario", "run", "s.hcl"], ["exam", "--", "rm", "precious"]])
    func lackOfVirtualTime_stopsTheRun(arguments: [String]) async throws {
        let outcome = try await run(arguments, #"step { run = "rm precious" }"#, denying: .ptrace)
        expectEqual(outcome.verdict, .error, outcome.text)
        expect(outcome.text, contains: "pass -real-time")
    }
}

/// A run in real time doesn't reach another Consul, and leaves nothing behind.
@Suite(.liveOverlapping)
struct RealTimeSafetyTests {
    private let folder = TemporaryDirectory()

    private func run(
        _ tool: String,
        _ script: String? = nil,
        environment: [String: String]
    ) async throws -> BuiltCommand.Outcome {
        let words = tool.split(separator: " ").map(String.init) + (script.map { ["--", "sh", "-c", $0] } ?? [])
        return try await BuiltCommand.run(words, environment: environment, in: URL(fileURLWithPath: folder.path))
    }

    /// Runs a tool while a listener has the port that stands for 8500.
    private func run(_ tool: String, _ script: String?, besideServerAt ip: String) async throws -> BuiltCommand.Outcome
    {
        let address = try require(SocketAddress(ip: ip, port: 0))
        let server = try Sockets.open(address.family, .stream)
        defer { closeBoundSocket(server) }
        Sockets.set(server, SOL_SOCKET, SO_REUSEADDR)
        try Sockets.bind(server, to: address)
        listen(server, 1)

        let port = try require(SocketAddress(boundTo: server)).port
        let outcome = try await run(tool, script, environment: ["FAKE_CONSUL_DEFAULT_PORT": "\(port)"])
        expectEqual(accept(server, nil, nil), -1)
        return outcome
    }

    @Test(
        arguments: [
            ("scenario run s.hcl -real-time", nil), ("scenario run leader-loss", "touch started"),
            ("exam -real-time", "touch started"),
        ] as [(tool: String, script: String?)],
        TestSystem.hasSeveralLoopbackAddresses ? ["127.0.0.1", "127.0.0.2", "0.0.0.0"] : ["127.0.0.1", "0.0.0.0"]
    )
    func takenPort_keepsTheProgramsFromStarting(call: (tool: String, script: String?), ip: String) async throws {
        folder.write(Array(#"step { run = "touch started" }"#.utf8), to: "s.hcl")
        let outcome = try await run(call.tool, call.script, besideServerAt: ip)
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: "another process listens at port")
        expectNil(folder.permissions(of: "started"))
    }

    @Test(
        arguments: [
            ("run", "true", 3), ("run", "fake-consul kv put a 1", 0), ("run", "exit 7", 7),
            ("run", "fake-consul kv put a 1; fake-consul sim reset", 0), ("run -sim-allow-inconclusive", "true", 0),
        ] as [(String, String, Int32)]
    )
    func takenPort_makesARunWithoutRequestsInconclusive(tool: String, script: String, status: Int32) async throws {
        let outcome = try await run(tool, script, besideServerAt: "127.0.0.1")
        expectEqual(outcome.status, status, "\(outcome)")
        expectEqual(outcome.errors.contains("sent no request"), !script.contains("kv put"), outcome.errors)
    }

    @Test(arguments: ["run -config-file watch.hcl", "scenario run s.hcl -real-time"])
    func variablesOfAnotherConsul_areHidden(tool: String) async throws {
        let watch = #"watches = [{ type = "nodes", args = ["sh", "-c", "env > fifo"] }]"#
        folder.write(Array(watch.utf8), to: "watch.hcl")
        folder.write(Array(#"duration = "1s"  given { run = "env > seen" }"#.utf8), to: "s.hcl")
        mkfifo(folder.path + "/fifo", 0o600)

        var environment: [String: String] = ["CONSUL_VERSION": "kept", "CONSULTANT_URL": "kept"]
        for name in ["CONSUL_ADDR", "CONSUL_TOKEN", "CONSUL_HTTP_ADDR", "PATRONI_CONSUL_HOST", "TF_VAR_consul_token"] {
            environment[name] = "of-production"
        }
        let script: String? = tool.hasPrefix("run") ? "{ env; cat fifo; } > seen" : nil
        let outcome = try await run(tool, script, environment: environment)

        let seen = String(decoding: folder.content("seen"), as: UTF8.self).split(separator: "\n")
        expectEqual(seen.filter { $0.hasSuffix("=of-production") }, [], "\(outcome)")
        expectEqual(seen.count { $0.hasSuffix("=kept") }, script == nil ? 2 : 4, "\(outcome)")
    }

    /// Each process keeps the pipe `alive` open, so the test's shell ends when all have. The cleanup comes last.
    @Test(
        .enabled(if: TestSystem.isLinux, "needs /proc"),
        arguments: [
            "run -- ./program", "scenario run s.hcl -real-time", "scenario run leader-loss -- ./program",
            "exam -real-time -- ./program", "alerts test rules.yml",
        ]
    )
    func sigkill_leavesNoProcess_andNoFolder(tool: String) async throws {
        let program = """
            #!/bin/sh
            exec > alive
            (setsid sh -c 'echo; exec sleep 9999' &)
            env -i /bin/sh -c 'echo; exec sleep 9999' &
            exec sleep 9999
            """
        for name in ["program", "promtool"] {
            try Files.replace(folder.path + "/" + name, with: Array(program.utf8), syncs: false, mode: 0o755)
        }
        let rules = "groups: [{name: a, rules: [{alert: A, expr: consul_raft_peers < 3}]}]"
        folder.write(Array(rules.utf8), to: "rules.yml")
        folder.write(Array(#"duration = "1h"  program "app" { command = "./program" }"#.utf8), to: "s.hcl")

        // The name of the folder must survive its way through a shell.
        let script = """
            export TMPDIR="$PWD/a b\\\\c'" PATH="$PWD:$PATH"
            mkdir "$TMPDIR"; mkfifo alive
            "$0" \(tool) &
            { read first; read second; kill -9 $!; cat; } < alive
            until rmdir "$TMPDIR"; do sleep 0.01; done
            """
        let shell = try TestProcess(
            ["/bin/sh", "-c", script, BuiltCommand.path],
            in: URL(fileURLWithPath: folder.path)
        )
        let outcome = try await shell.wait()
        expectEqual(outcome.status, 0, "\(outcome)")
    }
}
