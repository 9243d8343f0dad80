// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsulHarness

/// A failed command gets the timeline of a simulation test.
@Suite(.liveOverlapping)
struct CommandTimelineTests {
    private let folder = TemporaryDirectory()
    private static let hasCurl = FileManager.default.isExecutableFile(atPath: "/usr/bin/curl")

    private func run(_ arguments: String, _ script: String? = nil) async throws -> BuiltCommand.Outcome {
        let words = arguments.split(separator: " ").map(String.init) + (script.map { ["--", "sh", "-c", $0] } ?? [])
        return try await BuiltCommand.run(words, in: URL(fileURLWithPath: folder.path))
    }

    private func read(_ name: String) throws -> String {
        try String(contentsOfFile: folder.path + "/" + name, encoding: .utf8)
    }

    @Test(.enabled(if: hasCurl, "needs curl"))
    func runAndReplay_showWhoLostTheLock_andWhy() async throws {
        let script = """
            export CONSUL_HTTP_ADDR=$CONSUL_HTTP_ADDR_C2
            id=$(curl -sX PUT $CONSUL_HTTP_ADDR/v1/session/create | grep -oE '[-0-9a-f]{36}')
            fake-consul kv put -acquire -session $id leader b
            fake-consul sim crash c2 && fake-consul sim advance 30s && exit 7
            """
        let failed = try await run("run -sim-servers 1 -sim-clients 2 -sim-seed 1 -sim-record r", script)
        let replay = try await run("replay r")
        expectEqual(failed.status, 7, "\(failed)")
        expectEqual(replay.verdict, .passed, "\(replay)")
        expect(!replay.output.contains("PASS"))

        for report in [failed.errors, replay.output] {
            expect(report, contains: "the command exited with status 7")
            expect(report, contains: "on c2 loses the lock on leader")
            expect(report, contains: "probably because of crash c2")
        }
    }

    @Test(.enabled(if: hasCurl, "needs curl"))
    func timeline_outlastsResetsAndAClearedJournal() async throws {
        let script = """
            fake-consul kv put a 1; fake-consul sim reset
            fake-consul kv put a 2; curl -fsX DELETE $CONSUL_SIM_ADDR/sim/v1/journal || exit 0
            fake-consul kv put a 3; exit 1
            """
        let report = try await run("run", script).errors
        expectEqual(report.matches(of: /"(\d)" -> 200/).map(\.1), ["1", "2", "3"], report)
    }

    @Test(arguments: [("lose c1 -ratio 0.5", true), ("partition c1", false)])
    func run_warns_ifTheGossipOfALargeClusterIgnoresAFault(fault: String, warns: Bool) async throws {
        let outcome = try await run("run -sim-servers 1 -sim-clients 130", "fake-consul sim " + fault)
        expectEqual(outcome.status, 0, "\(outcome)")
        expectEqual(outcome.errors.contains("test these faults with fewer agents"), warns, outcome.errors)
    }

    @Test func scenarioTimeline_endsAtTheFailure_andHasOnlyTheCommandsRequests() async throws {
        let scenario = """
            servers = 1
            clients = 1
            load "orders" { writers = 1  keys = "orders/" }
            step { at = "0s"  crash = "c1"  for = "1h" }
            """
        folder.write(Array(scenario.utf8), to: "s.hcl")
        let script = "fake-consul kv put -http-addr $CONSUL_HTTP_ADDR_S1 own 1; exit 1"

        for report in try await [run("scenario run s.hcl -record r", script).errors, run("replay r").output] {
            expect(report, contains: "starts: crash c1")
            expect(report, contains: "PUT /v1/kv/own")
            expectNil(report.firstMatch(of: /ends:|healed|orders/)?.output, report)
        }
    }

    @Test func scenario_copiesTheOutputToItsReports_andKeepsTheStreamsApart() async throws {
        folder.write(Array("servers = 1".utf8), to: "s.hcl")
        let outcome = try await run("scenario run s.hcl -report r.xml,r.html", "echo out$?; printf err$? >&2; exit 1")
        expectEqual(outcome.output, "out0\n")
        expect(outcome.errors, contains: "err0")
        for report in try ["r.xml", "r.html"].map(read) {
            expect(report, contains: "out0")
            expect(report, contains: "err0")
        }
    }

    @Test func vary_runsTheCommandWithEachValue_andReportsEach() async throws {
        folder.write(Array("servers = 1".utf8), to: "s.hcl")
        let script = "fake-consul members | grep -q ^s3"
        let outcome = try await run("scenario run s.hcl -vary servers=1,3 -report r.xml,r.html", script)
        expectEqual(outcome.verdict, .failed, "\(outcome)")
        try expect(read("r.xml"), contains: #"tests="2" failures="1""#)
        try expect(read("r.html"), contains: "s.hcl -vary servers=1 -seed 1 -- sh")
        try expect(read("r.html"), contains: "s.hcl servers=3")
    }

    @Test func scenario_stopsAService_andDoesNotFailIt() async throws {
        folder.write(Array(#"servers = 1  convergence_timeout = "1s""#.utf8), to: "s.hcl")
        let service = "fake-consul kv put a 1; fake-consul sim advance 30s; exec sleep 600"
        let outcome = try await run("scenario run s.hcl", service)
        expectEqual(outcome.verdict, .inconclusive, "\(outcome)")
        expect(outcome.errors, contains: "waits for the command to exit")
        expect(outcome.errors, contains: "Declare a service in a program block")
    }

    @Test(
        arguments: ["run", "run -sim-random-faults 1m", "scenario run s.hcl", "exam -real-time -only no-faults"],
        [SIGINT, SIGTERM]
    )
    func interrupt_hasTheSameStatusInAllTools(tool: String, signal: Int32) async throws {
        folder.write(Array("servers = 1".utf8), to: "s.hcl")
        // The exam would end by itself if its program exited.
        let outcome = try await run(tool, "kill -\(signal) $PPID; " + (tool.hasPrefix("exam") ? "sleep 600" : "exit 2"))
        expectEqual(outcome.status, 128 + signal, "\(outcome)")
        expect(!outcome.errors.contains("seed"), outcome.errors)
    }

    @Test(
        .enabled(if: FileManager.default.fileExists(atPath: "/proc/self"), "needs /proc"),
        arguments: ["run", "scenario run s.hcl"],
        ["exit 1", "kill $PPID; wait"]
    )
    func command_leavesNoProcessBehind(tool: String, ending: String) async throws {
        folder.write(Array("servers = 1".utf8), to: "s.hcl")
        let script = "mkfifo up down; (echo > up; read line < down) & read line < up; printf $!; "
        let id = try await require(Int(run(tool, script + ending).output))
        expect(!FileManager.default.fileExists(atPath: "/proc/\(id)/exe"))
    }

    @Test func run_mentionsWatches_andListsItsFlags() async throws {
        folder.write(Array(#"watches = [{ type = "nodes", args = ["true"] }]"#.utf8), to: "w.hcl")
        try await expect(run("run -config-file w.hcl", "true").errors, contains: "has watches")
        let help = try await run("run -h")
        expect(help.output + help.errors, contains: "-sim-ready-file")
    }

    @Test func seeds_runTheCommandUntilItFails() async throws {
        folder.write(Array("servers = 1".utf8), to: "s.hcl")
        let outcome = try await run("scenario run s.hcl -seeds 3", "fake-consul kv put a 1; mkdir once")
        expectEqual(outcome.verdict, .failed, "\(outcome)")
        expect(outcome.errors, contains: "scenario run s.hcl -seed 2 -- ")
    }
}
