// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import Scenarios

/// A command that outlasts its scenario.
struct CommandUnderTestTests {
    private let command = CommandUnderTest(["service"])

    /// Runs a command that writes a key for a minute, and then calls `end`.
    private func run(_ text: String, end: (RunningScenario, EmbeddedTestbed) -> Void) throws -> ScenarioRun {
        let scenario = try Scenario(parsing: text)
        let testbed = try scenario.makeTestbed(seed: 1)
        defer { testbed.cancelTimers() }

        var result: ScenarioRun?
        let running = try scenario.start(on: testbed, for: command) { result = $0 }
        var request = try require(Request(method: "PUT", target: "/v1/kv/a", headers: [], body: Array("up".utf8)))
        request.remoteAddress = "127.0.0.1:50000"
        for _ in 0..<30 {
            testbed.advance(by: .seconds(2))
            testbed.driver.send(request, to: 0) { _, _ in }
        }

        end(running, testbed)
        _ = withExtendedLifetime(running) { testbed.advance(within: .seconds(600)) { result != nil } }
        return try require(result)
    }

    @Test(arguments: [
        (#"expect { at = "3s"  always = "value of a = up" }"#, Int32(0), "passed"),
        (#"expect { at = "3s"  always = "value of a = up" }"#, 143, "passed"),
        (#"expect { that = "value of a != up" }"#, 143, "failed"),
        ("", 143, "inconclusive"),
    ])
    func expectations_areDecidedBeforeItIsStopped(text: String, status: Int32, verdict: String) throws {
        let result = try run(#"step { slow = "s3"  latency = "1ms"  for = "5s" } "# + text) { running, testbed in
            running.willStopCommand()
            testbed.write("DELETE", "/v1/kv/a", at: 0)
            testbed.advance(by: .seconds(1))
            running.commandExited(with: status)
        }
        expectEqual(result.verdict.name, verdict, "\(result)")
    }

    @Test func finalHealing_keepsAHangingRequest_andNamesTheOtherFaults() throws {
        var healed: [String] = []
        command.onHealing = { healed = $0 }
        let text = #"step { wire = { match = {}  action = "hang"  count = 1 } } step { crash = "s3" }"#
        _ = try run(text) { running, testbed in
            testbed.advance(by: .seconds(1))
            expectEqual(testbed.journal.requests(after: 0).count { $0.duration == nil }, 1)
            running.commandExited(with: 0)
        }
        expectEqual(healed, ["crash s3"])
    }
}
