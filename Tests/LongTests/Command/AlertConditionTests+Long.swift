// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsulHarness

/// The cases that can't be files in `fixtures/scenarios`: they run `alerts test`, or pass a file in a flag.
extension AlertConditionTests {
    @Test(
        .enabled(if: TestSystem.permitsTracing),
        arguments: [
            ("for i in $(seq 30); do curl -sf -XPUT localhost:8500/v1/kv/web || exit; sleep 1; done", .passed),
            ("sleep 999", .error),
        ] as [(String, CommandVerdict)]
    )
    func job_ofAMonitor_isItsSetup(command: String, verdict: CommandVerdict) async throws {
        write(#"prometheus { rules = ["a.yml"] } program "job" { command = "\#(command)"  job = true }"#, Self.down)
        let flags = ["-only", "lost-quorum", "-seed", "1"]
        let outcome = try await BuiltCommand.run(["alerts", "test", folder.path + "/a.hcl"] + flags)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expectEqual("\(outcome)".contains("without job = true"), verdict == .error, "\(outcome)")
    }

    @Test(arguments: [("dc1=3", false), ("dc1=3,dc2=3", true)])
    func defaultJob_saysWhichDatacenterItScrapes(datacenters: String, isWarned: Bool) async throws {
        let scenario = """
            datacenters = "\(datacenters)"
            prometheus { rules = ["a.yml"] }
            expect { never = "pages > 0" }
            """
        write(scenario, Self.down)
        let file = ["scenario", "run", folder.path + "/a.hcl"]
        let rules = ["alerts", "test", folder.path + "/a.yml", "-only", "election", "-datacenters", datacenters]
        for command in [file, rules] {
            let outcome = try await BuiltCommand.run(command + ["-seed", "1"])
            expectEqual(outcome.output.contains("only scrapes dc1"), isWarned, "\(outcome)")
        }
    }

    @Test(arguments: [
        (#"datacenters = "east=3,west=3""#, "s2.west", "f", []), ("", "s2", "b", []),
        (#"datacenters = "east=3,west=3""#, "s1", "c", ["-target", "c:8500=s1.east"]),
    ])
    func targets_followTheirDatacenterLabel(cluster: String, agent: String, host: String, flags: [String]) async throws
    {
        let config = """
            global: {scrape_interval: 15s, evaluation_interval: 15s}
            scrape_configs:
            - job_name: consul
              metrics_path: /v1/agent/metrics
              static_configs:
              - {targets: ['a:8500', 'b:8500', 'c:8500'], labels: {dc: east}}
              - {targets: ['e:8500', 'f:8500', 'g:8500'], labels: {dc: west}}
            """
        folder.write(Array(config.utf8), to: "p.yml")
        let scenario = """
            \(cluster)
            step "loss" { crash = "\(agent)"  for = "90s" }
            expect { during = "loss"  that = "alerts of {instance='\(host):8500'} = 1" }
            """
        let outcome = try await run(scenario, flags: ["-seed", "1", "-prometheus", folder.path + "/p.yml"] + flags)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }
}
