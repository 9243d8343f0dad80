// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness

/// Runs scenarios with conditions on alerts through the command.
@Suite(.liveOverlapping, .enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
struct AlertConditionTests {
    let folder = TemporaryDirectory()

    static let down = "{alert: Down, expr: up == 0, for: 30s, labels: {severity: page}}"
    static let steps = """
        step "blip" { at = "5s"  crash = "s2"  for = "10s" }
        step "loss" { at = "1m"  crash = "s3"  for = "2m" }

        """

    func run(
        _ scenario: String,
        rules: String = down,
        flags: [String] = ["-seed", "1"],
        environment: [String: String] = [:]
    ) async throws -> BuiltCommand.Outcome {
        write(#"prometheus { rules = ["a.yml"] }"# + "\n" + scenario, rules)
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
        let expectations = """
            expect { during = "blip"  never = "alerts > 0" }
            expect { during = "loss"  that = "alerts of Down{instance='s3:8500'} = 1"  within = "61s" }
            expect { during = "loss"  that = "alerts of {severity = 'page', instance =~ 's.*'} = 1" }
            expect { after = "loss"   that = "alerts = 0"  within = "31s" }
            expect { never = "alerts of Down{instance='s2:8500'} > 0" }
            expect { that = "alerts = 0" }
            """
        let outcome = try await run(Self.steps + expectations)
        expectEqual(outcome.status, 0, "\(outcome)")
    }

    @Test(arguments: [
        ("Dwon", down, "did you mean"),
        ("Down{severity='pgae'}", down, "has no alert Down with severity"),
        ("Down{node=~'('}", down, "invalid regular expression"),
        ("Down{severity}", down, "expected labels as in PromQL"),
        ("Down", "{alert: Down, expr: 'up =='}", "a.yml:1:"),
        ("Down", "{alert: Down, expr: 'abs(up, up)'}", "promtool rejects it"),
        ("Disk", down + ", {alert: Disk, expr: node_free == 0}", "uses no metric of Consul"),
    ])
    func mistake_isAnError(_ selector: String, _ rules: String, _ message: String) async throws {
        let outcome = try await run(Self.steps + "expect { never = \"alerts of \(selector) > 0\" }", rules: rules)
        expectEqual(outcome.status, 1)
        expect("\(outcome)", contains: message)
    }

    @Test func faultInTheSetup_doesNotHideAGap() async throws {
        let config = """
            scrape_configs:
            - job_name: consul
              metrics_path: /v1/agent/metrics
              params: {format: [prometheus]}
              static_configs:
              - {targets: ['a:8500'], labels: {datacenter: east}}
              - {targets: ['b:8500'], labels: {datacenter: west}}
            """
        folder.write(Array(config.utf8), to: "p.yml")
        let scenario = """
            prometheus { rules = ["a.yml"]  config = "p.yml" }
            datacenters = "east=3+1,north=1"
            duration = "30s"
            given { crash = "c1" }
            expect { never = "alerts > 0" }
            """
        write(scenario, "{alert: Down, expr: consul_raft_peers < 1 or up == 0, for: 5m}")
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl"])
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "b:8500 is in west, but the datacenters are east, north")
    }

    @Test func faultInTheSetup_doesNotHideDeniedScrapes() async throws {
        let scenario = """
            prometheus { rules = ["a.yml"]  token = "unknown" }
            config { acl { enabled = true  default_policy = "deny" } }
            duration = "30s"
            given { crash = "s2,s3" }
            expect { never = "alerts > 0" }
            """
        write(scenario, "{alert: NoLeader, expr: 'max_over_time(consul_server_isLeader[10m]) < 1 or up > 1'}")
        let outcome = try await BuiltCommand.run(["scenario", "run", folder.path + "/a.hcl"])
        expectEqual(outcome.status, 3, "\(outcome)")
        expect(outcome.output, contains: "no scrape has succeeded")
    }

    @Test func conditionOnAlerts_doesNotChangeTheEvidenceOfOthers() async throws {
        let outcome = try await run(
            #"duration = "40s"  step { put = "a" } expect { always = "index >= 1" } expect { never = "alerts > 0" }"#
        )
        expect(outcome.output, contains: "always index >= 1  40 seconds")
    }

    @Test func missingPromtool_isAnError() async throws {
        let outcome = try await run(#"expect { never = "alerts > 0" }"#, environment: ["PATH": folder.path])
        expectEqual(outcome.status, 1)
        expect("\(outcome)", contains: "apt-get install prometheus")
    }
}
