// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// Runs scenarios with conditions on alerts through the command. `fixtures/scenarios` has the other cases.
@Suite(.liveOverlapping, .enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
struct AlertConditionTests {
    let folder = TemporaryDirectory()

    static let down = "{alert: Down, expr: up == 0, for: 30s, labels: {severity: page}}"

    func run(
        _ scenario: String,
        flags: [String] = ["-seed", "1"],
        environment: [String: String] = [:]
    ) async throws -> BuiltCommand.Outcome {
        write(#"prometheus { rules = ["a.yml"] }"# + "\n" + scenario, Self.down)
        return try await BuiltCommand.run(
            ["scenario", "run", folder.path + "/a.hcl"] + flags,
            environment: environment
        )
    }

    func write(_ scenario: String, _ rules: String) {
        folder.write(Array(scenario.utf8), to: "a.hcl")
        folder.write(Array("groups: [{name: a, rules: [\(rules)]}]".utf8), to: "a.yml")
    }

    @Test func correctRule_meetsAllFormsOfExpectation() async throws {
        let scenario = """
            step "blip" { at = "5s"  crash = "s2"  for = "10s" }
            step "loss" { at = "1m"  crash = "s3"  for = "2m" }

            expect { during = "blip"  never = "alerts > 0" }
            expect { during = "loss"  that = "alerts of Down{instance='s3:8500'} = 1"  within = "61s" }
            expect { during = "loss"  that = "alerts of {severity = 'page', instance =~ 's.*'} = 1" }
            expect { after = "loss"   that = "alerts = 0"  within = "31s" }
            expect { never = "alerts of Down{instance='s2:8500'} > 0" }
            expect { that = "alerts = 0" }
            """
        let outcome = try await run(scenario)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test func missingPromtool_isAnError() async throws {
        let outcome = try await run(#"expect { never = "alerts > 0" }"#, environment: ["PATH": folder.path])
        expectEqual(outcome.verdict, .error)
        expect("\(outcome)", contains: "apt-get install prometheus")
    }
}
