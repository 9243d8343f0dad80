// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The limitations that need no process. `fixtures/scenarios` and `ScenarioProgramTests` have the others.
struct LimitationTests {
    private static let program = #"program "app" { command = "true" } "#

    @Test func limitationsPage_hasEveryLimit() throws {
        var tables: [[String]] = [[], [], [], [], []]
        for limitation in Limitation.all {
            let (table, handling): (Int, String?) =
                switch limitation.handling {
                case .rejected(let cure): (0, cure)
                case .obstacle: (1, nil)
                case .noticed(let effect, _, _): (2, effect)
                case .unnoticed(let cure): (3, cure)
                case .harmless(let reason): (4, reason)
                }
            tables[table].append(
                "| \(limitation.name) | \(limitation.difference) |" + (handling.map { " \($0). |" } ?? "")
            )
        }

        let tests = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        let path = tests.appendingPathComponent("../../../docs/reference/limitations.md").path
        let old = try String(contentsOfFile: path, encoding: .utf8)
        var lines: [String] = []
        var isInTable = false
        for line in old.components(separatedBy: "\n") where !isInTable || !line.hasPrefix("|") {
            isInTable = line.hasPrefix("|---")
            lines += [line] + (isInTable ? tables.removeFirst() : [])
        }

        let page = lines.joined(separator: "\n")
        if ProcessInfo.processInfo.environment["UPDATE_DOCUMENTS"] == "1" {
            try page.write(toFile: path, atomically: true, encoding: .utf8)
        }
        expectEqual(
            page,
            old,
            "docs/reference/limitations.md is old: UPDATE_DOCUMENTS=1 swift test --filter limitationsPage"
        )
    }

    @Test(arguments: [
        (#"step { skew_clock = "machine:app-1"  rate = 2 }"#, "rate would not affect app-1. Select only the agent"),
        (#"step { fill_disk = "app-1" }"#, "its machine is machine:app-1"),
        (#"step { run = "true"  on = "ap-1" }"#, "did you mean"),
        (
            #"config { simulation { instances { web { count = 1 } } } } step { partition = "app" }"#,
            "shares its machine with instances"
        ),
        ("config { limits { rpc_max_conns_per_client = 1 } }", "limits.rpc_max_conns_per_client has no effect"),
        (#"config { services = [{ name = "web" }] }"#, "only apply to the first server"),
        (#"instances "web" { forward = "127.0.0.1:1" }"#, "Declare that server as a program"),
    ])
    func file_isRejected_withTheCure(text: String, message: String) {
        let error = #expect(throws: FakeConsulError.self) { try Scenario(parsing: Self.program + text).check() }
        expect(error?.description ?? "", contains: message)
    }

    @Test(arguments: [
        #"step { skew_clock = "agent:app-1"  rate = 2 }"#,
        #"step { skew_clock = "machine:app-1"  offset = "1h" }"#,
        #"step { fill_disk = "machine:c1" }"#,
        #"instances "web" { count = 1 } step { partition = "leader" }"#,
        #"instances "web" { count = 1 } step { crash = "app" }"#,
        #"instances "web" { count = 1 } step { partition = "app" }"#,
        #"instances "web" { agent = "c1" } step { partition = "app" }"#,
    ])
    func similarFile_isAccepted(text: String) throws {
        try Scenario(parsing: Self.program + text).check()
    }

    @Test(arguments: [
        (#"GRPC = "127.0.0.1:1""#, #"always = "instances of web = 1""#, "inconclusive"),
        (#"GRPC = "127.0.0.1:1""#, #"always = "instances of web = 0""#, "inconclusive"),
        (#"GRPC = "127.0.0.1:1""#, #"always = "leader elected""#, "passed"),
        (#"TCP = "192.0.2.1:1""#, #"always = "instances of web = 1""#, "inconclusive"),
        (#"TCP = "192.0.2.1:1""#, #"always = "leader elected""#, "passed"),
    ])
    func healthCheck_onlyVoidsTheExpectationsThatDependOnIt(target: String, expectation: String, verdict: String) throws
    {
        let text = """
            given {
              request = "PUT /v1/agent/service/register"
              body = { Name = "web", Check = { \(target), Interval = "5s", Status = "passing" } }
            }
            expect { \(expectation) }
            """
        let run = try Scenario(parsing: text).run()
        expectEqual(run.verdict.name, verdict, "\(run)")
        expect(run.description, contains: "(limitation: ")
    }

    @Test(arguments: [
        (Limitation.overload, #"step { crash = "s3"  for = "5s" }"#, "inconclusive"),
        (.flood, #"step { crash = "s3"  for = "5s" }"#, "failed"),
    ])
    func failureOfAProgram_isOnlyWithdrawn_ifTheLimitCanHaveCausedIt(
        limitation: Limitation,
        step: String,
        verdict: String
    ) throws {
        let command = try ScriptedCommand(in: Scenario(parsing: step + #" expect { that = "value of a = 1" }"#))
        command.testbed.driver.send(
            try require(Request(method: "GET", target: "/v1/kv/a", headers: [], body: [])),
            to: 0
        ) { _, _ in }
        command.simulation.advance(by: .seconds(20))
        command.encounters = [LimitationEncounter(limitation, "it has happened", at: command.testbed.now)]
        try expectEqual(command.finish(with: 0).checks[0].verdict.name, verdict)
    }

    @Test func settingWithoutEffect_getsAWarning() throws {
        let run = try Scenario(parsing: #"config { ports { grpc = 8502 } } step { put = "a" }"#).run()
        expect(run.description, contains: "ports.grpc (limitation: other settings without effect)")
    }
}
