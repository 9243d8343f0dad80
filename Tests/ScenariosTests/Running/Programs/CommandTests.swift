// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// The command after `--` is a job that may outlast the steps.
struct ScenarioCommandTests {
    private static let blip = #"step { slow = "s3"  latency = "1ms"  for = "5s" } "#
    private static let errors = #"step { at = "19s"  wire = { match = {}  action = "reset" }  for = "10s" }"#

    /// Starts a command, which writes a key every two seconds for a minute.
    private func start(_ text: String) throws -> ScriptedCommand {
        let command = try ScriptedCommand(in: Scenario(parsing: text))
        var request = try require(Request(method: "PUT", target: "/v1/kv/a", headers: [], body: Array("up".utf8)))
        request.remoteAddress = "127.0.0.1:50000"
        for _ in 0..<30 {
            command.simulation.advance(by: .seconds(2))
            command.testbed.driver.send(request, to: 0) { _, _ in }
        }
        command.simulation.advance(by: .seconds(1))
        return command
    }

    @Test(arguments: [
        (blip + #"expect { at = "3s"  always = "value of a = up" }"#, "passed"),
        (blip + #"expect { that = "value of a != up" }"#, "failed"),
        (blip + #"expect { that = "requests of command = 30" }"#, "passed"),
        (blip + #"expect { that = "requests of /v1/kv/a < 20" }"#, "failed"),
        (blip + "expect { rules = true }", "passed"),
        (#"step { crash = "s3" } expect { that = "requests of /v1/kv/a >= 30" }"#, "passed"),
        (#"step { crash = "s3" } expect { journal = { match = { path = "/v1/kv/a" }  at_most = 20 } }"#, "failed"),
        (blip + #"duration = "19s"  expect { that = "requests of /v1/kv/a = 10" }"#, "passed"),
    ])
    func expectations_lastUntilItExits_unlessTheScenarioHasADuration(text: String, verdict: String) throws {
        let result = try start(text).finish(with: 0)
        expectEqual(result.verdict.name, verdict, "\(result)")
    }

    @Test func loopThatFallsSilent_isInconclusive_becauseThereIsNoControlRun() throws {
        let text = #"duration = "8m"  expect { rules = true } "# + Self.errors
        let command = try ScriptedCommand(in: Scenario(parsing: text))
        var request = try require(Request(method: "GET", target: "/v1/kv/a", headers: [], body: []))
        request.remoteAddress = "127.0.0.1:50000"
        for _ in 0..<12 {
            command.simulation.advance(by: .seconds(2))
            command.testbed.driver.send(request, to: 0) { _, _ in }
        }
        command.simulation.advance(by: .seconds(480))

        let result = try command.finish(with: 0)
        expectEqual(result.verdict.name, "inconclusive", "\(result)")
        expect(result.verdict.reason, contains: "no run without faults shows whether it would have gone on")
    }

    @Test func command_isInconclusive_ifItOutlastsTheConvergenceTimeout() throws {
        let result = try start(Self.blip).finish(with: nil)
        expectEqual(result.verdict.name, "inconclusive")
        expect(result.verdict.reason, contains: "the command was stopped after 2m0s")
    }

    @Test func command_getsTheVariablesOfAProgram() throws {
        let command = try start(#"receiver "pager" { pages = false }"#)
        let names = command.launch?.variables.compactMap { $0.cut(at: "=")?.0 } ?? []
        expect(Set(names).isSuperset(of: ["REPLICA", "HOST", "PORT", "TMPDIR", "PAGER_ADDR"]), "\(names)")
        _ = try command.finish(with: 0)
    }

    @Test func finalHealing_keepsAHangingRequest_andNamesTheOtherFaults() throws {
        let steps = #"step { wire = { match = {}  action = "hang"  count = 1 } } step { crash = "s3" }"#
        let command = try start(#"duration = "10s" "# + steps)
        expectEqual(command.testbed.journal.requests(after: 0).count { $0.duration == nil }, 1)
        expect(command.notices.first ?? "", contains: "remaining faults: crash s3.")
        _ = try command.finish(with: 0)
    }
}
