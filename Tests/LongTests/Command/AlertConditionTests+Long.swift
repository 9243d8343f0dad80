// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

extension AlertConditionTests {
    private static let due = #"expect { during = "loss"  that = "alerts > 0"  within = "70s" }"#
    private static let silence = #"expect { never = "alerts > 0" }"#

    @Test(arguments: [
        (due, "{alert: A, expr: up == 0, for: 75s}", 2, "failed at 130.0s"),
        (due, "{alert: A, expr: up == 0 and up offset 15s == 1}", 0, "time until it was true"),
        (due, "{alert: A, expr: up >= 0, for: 1m}", 3, "was already firing"),
        (due, "{alert: A, expr: 'min_over_time(up{instance=~\"s2.+\"}[1m]) == 0'}", 2, "got 0"),
        (#"expect { that = "alerts > 0" }"#, "{alert: A, expr: up >= 0}", 3, "fired from the start"),
        (silence + #" duration = "85s""#, down, 0, "was pending at"),
        (#"expect { never = "alerts of A > 0" }"#, down + ", {alert: A, expr: count(ALERTS) > 0}", 2, "firing: A"),
        (#"expect { never = "alerts of A{job='consul'} > 0" }"#, "{alert: A, expr: min(up) == 0}", 3, "has job"),
        (due, "{alert: A, expr: consul_up == 0}", 2, "consul_exporter"),
        (due, "{alert: A, expr: up == 0 and on() hour() > 8}", 3, "hour()"),
        (silence, down, 2, "firing: Down"),
        (silence, "{alert: A, expr: consul_missing > 0}", 3, "A never fires"),
        (#"expect { never = "alerts of Down{node='s3'} > 0" }"#, down, 3, "no series of Down has node"),
    ])
    func verdict_hasEvidence(_ expectation: String, _ rules: String, _ status: Int, _ text: String) async throws {
        let outcome = try await run(Self.steps + expectation, rules: rules)
        expectEqual(Int(outcome.status), status, "\(outcome)")
        expect("\(outcome)", contains: text)
    }

    @Test(arguments: [#"step { crash = "s2" }"#, #"given { crash = "s2"  for = "1m" }"#])
    func run_lastsUntilTheRulesHaveReacted(_ fault: String) async throws {
        let outcome = try await run(fault + "\n" + Self.silence)
        expectEqual(outcome.status, 2, "\(outcome)")
    }

    @Test func step_canWaitForAnAlert() async throws {
        let outcome = try await run(
            """
            step "loss"   { pause = "s2" }
            step "repair" { after = "alerts of Down > 0"  heal = "loss" }
            expect { after = "repair"  that = "alerts = 0"  within = "31s" }
            """
        )
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test func alertsTest_keepsTheDurationsOfAFile() async throws {
        let blip = #"step { crash = "s2"  for = "10s" }"# + "\n"
        expectEqual(try await alertsTest(blip).status, 2)
        expectEqual(try await alertsTest(blip + Self.silence).status, 0)
        expect("\(try await alertsTest(blip, "-outage", "2m"))", contains: "Shorter faults were extended to 2m")
    }

    @Test func alertsTest_fails_whenAnotherExpectationDoes() async throws {
        expectEqual(try await alertsTest(Self.steps).status, 0)

        let outcome = try await alertsTest(Self.steps + #"expect { that = "no leader" }"#)
        expectEqual(outcome.status, 2)
        expect("\(outcome)", contains: "with seed 1: no leader")
    }
}
