// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import Scenarios
@testable import fake_consul

extension AlertTestTests {
    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func silentAlert_fails_onlyIfTheRunCanProduceItsInput() throws {
        let rows = [
            ("increase(consul_rpc_rate_limit_exceeded[1m]) > 0", "none of these scenarios moves"),
            (#"consul_dns_domain_query{quantile="0.99"} > 100"#, "none of these scenarios moves"),
            ("rate(consul_kvs_apply_count[1m]) > 100", "none of these scenarios moves"),
            ("consul_s1_mesh_active_root_ca_expiry < 86400", "none of these scenarios moves"),
            ("consul_s1_runtime_alloc_bytes > 4e9", "only an estimate"),
            ("rate(consul_client_rpc[1m]) > 5000", "INCONCLUSIVE"),
            ("absent(consul_dns_domain_query_count)", "may lack the data"),
            (#"consul_api_http{path="v1_txn"} > 100"#, "a -scenario that produces it"),
            (#"up{instance="db1:8500"} == 0"#, "add -prometheus"),
            ("consul_consul_server_0_autopilot_healthy < 1", "other host names"),
            (#"{__name__=~"consul_consul_server_[0-9]+_autopilot_failure_tolerance"} < 1"#, "other host names"),
            (#"{__name__=~"consul_.+_autopilot_failure_tolerance"} < 1"#, "PASS"),
            (#"{__name__=~"consul_.+_autopilot_failure_tolerance"} > 5"#, "FAIL"),
            (#"{__name__=~"consul_.+_autopilot_tolerance"} < 1"#, "FAIL"),
            ("consul_rpc_server_call > 100", "telemetry.prefix_filter"),
            (#"consul_api_http{path="/v1/txn"} > 100"#, "FAIL"),
            ("rate(consul_session_ttl_invalidate[1m]) > 0.1", "FAIL"),
        ]
        let file = RuleFile(merging: try rows.map { try Self.rules(("A", $0.0, "0s")) })
        var scraping = Scraping()
        scraping.jobs[0].interval = .seconds(30)
        let report = try Self.run(file, in: "leader-loss", seeds: 1, outage: .seconds(60), scraping)
        for (alert, row) in zip(report.alerts, rows) {
            expect(alert.verdict.description, contains: row.1, "\(row.0): \(alert.verdict)")
        }
    }

    /// The counter is 0 only on servers that have never led, so it depends on the seed which one survives.
    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func silentSeeds_failTheAlert() throws {
        let file = try Self.rules(("NoLeader", "max(consul_raft_state_leader) == 0", "0s"))
        let report = try Self.run(file, in: "quorum-loss", seeds: 10, outage: .seconds(30))
        let summary = report.alerts[0].scenarios[0]
        expect(summary.fired, isIn: 1...9)
        expect(report.alerts[0].verdict.reason, hasPrefix: "fires in only \(summary.fired) of 10 runs of quorum-loss")
        expect(report.verdict.isFailure)
        expect(report.junit, contains: #"failures="1""#)
        expect(report.description, contains: "e.g. with seed \(summary.silentSeeds[0])")

        let lenient = try Self.run(file, in: "quorum-loss", seeds: 10, share: summary.fired * 10, outage: .seconds(30))
        expect(lenient.verdict.isPass)
        expect(lenient.description, contains: "may not work")
    }

    /// Real configurations have other names, and rules use them.
    @Test(.enabled(if: hasPromtool, "needs promtool"))
    func configuredJobs_areScraped() throws {
        let configuration = """
            global: {scrape_interval: 30s, evaluation_interval: 10s}
            scrape_configs:
              - job_name: node
                static_configs: [{targets: ["consul-1:9100"]}]
              - job_name: consul-servers
                metrics_path: /v1/agent/metrics
                static_configs:
                  - targets: ["consul-1:8500", "consul-2:8500", "consul-3:8500", "consul-4:8500", "consul-5:8500"]
                    labels: {env: prod, datacenter: "ber\\"lin"}
            """

        var scraping = try Scraping(parsing: Array(configuration.utf8), name: "prometheus.yml")
        scraping.hidesHostname = true
        let file = try Self.rules(
            ("Down", #"up{job="consul-servers", instance=~"consul-.:8500", env="prod"} == 0"#, "0s"),
            ("Missing", "count(consul_server_isLeader) < 5", "0s"),
            ("Members", #"max(consul_members_servers{exported_datacenter="dc1"}) < 5"#, "0s"),
            ("NodeDown", #"up{job="node"} == 0"#, "0s")
        )

        let report = try Self.run(file, in: "leader-loss", seeds: 1, scraping)
        expectEqual(report.alerts.map(\.verdict.isPass), [true, true, true], "\(report)")
        expectEqual(report.test.others, ["NodeDown"])
    }
}
