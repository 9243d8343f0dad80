// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import Scenarios
@testable import fake_consul

extension RuleLintTests {
    /// Alerts on metrics that other rules record.
    @Test(arguments: [
        (
            "consul:leader:sum < 1",
            "may not work: no rule in these files records consul:leader:sum; did you mean consul:leaders:sum?"
        ),
        ("consul:leaders:sum < 1", ""),
        ("consul:applied:rate1m > 1", ""),
        ("other:metric > 1", ""),
        ("rate(consul:leaders:sum[5m]) > 0", "may not work: rate needs a counter"),
        ("consul:applies:max > 9", "may not work: consul_raft_apply is a counter"),
        ("increase(consul:applies:max[5m]) > 9", ""),
        ("consul:applied:rate5m > 9", ""),
        ("consul:servers < 3", "always fires: consul_members_servers has an extra series"),
        (#"consul:servers{datacenter="dc1"} < 3"#, ""),
        ("consul:nope > 1", "never fires: consul_nope does not exist"),
    ])
    func alertsOnRecordedMetrics(_ expression: String, _ finding: String) throws {
        let records = [
            ("consul:leaders:sum", "sum(consul_server_isLeader)"),
            ("consul:applies:max", "max(consul_raft_apply)"),
            ("consul:applied:rate5m", "rate(consul_raft_apply[5m])"),
            ("consul:servers", "consul_members_servers"),
            ("consul:nope", "consul_nope"),
        ].map { name, expression -> JSONValue in ["record": .string(name), "expr": .string(expression)] }

        let alert: JSONValue = ["alert": "A", "expr": .string(expression)]
        let file: JSONValue = ["groups": .array([["name": "a", "rules": .array(records + [alert])]])]
        let findings = RuleLint.check(
            try RuleFile(parsing: file.json, name: "a.yml"),
            Scraping(hidesHostname: true)
        )

        let found = findings.first { $0.rule == "A" }?.text ?? ""
        expect(finding.isEmpty ? found.isEmpty : found.hasPrefix(finding), "\(found)")
    }

    @Test(arguments: [
        ("consul_up == 0", ""),
        ("consul_raft_peers < 3", ""),
        ("sum(consul_raft_leader) == 0", ""),
        (#"consul_health_node_status{status="critical"} == 1"#, ""),
        (#"consul_health_node_status{status="failed"} == 1"#, "never fires: the label status"),
        (
            #"consul_health_node_status{chek="x"} == 1"#,
            "never fires: consul_health_node_status has no label chek; use check"
        ),
        (#"consul_health_node_status{cluster="x", job="y"} == 1"#, ""),
        (
            "histogram_quantile(0.99, consul_rpc_request_time) > 1",
            "never fires: consul_rpc_request_time does not exist"
        ),
        ("histogram_quantile(0.99, rate(consul_api_http[5m])) > 1", "never fires: histogram_quantile needs buckets"),
        (
            #"consul_api_http{quantile="0.95"} > 200"#,
            "never fires: the label quantile of consul_api_http is 0.5, 0.9 or 0.99"
        ),
        (
            "rate(consul_http_request_count[5m]) > 1",
            "never fires: consul_http_request_count does not exist; use consul_api_http"
        ),
        ("consul_raft_leadr == 0", "never fires: consul_raft_leadr does not exist; use consul_raft_leader from"),
        ("absent(consul_node_health_critical)", "always fires: consul_node_health_critical does not exist"),
        ("absent(consul_up)", ""),
        ("consul_nope > 0 or consul_up == 0", "may not work: consul_nope does not exist"),
        ("consul_nope > 0 and consul_up == 0", "never fires: consul_nope"),
        ("up unless consul_nope", "may not work"),
        ("1", "always fires: the expression uses no metric"),
        ("node_load1 > 3", ""),
        ("consul_server_isLeader == 0", ""),
        ("rate(consul_raft_apply[5m]) == 0", ""),
        ("max(consul_raft_state_leader) == 0", "may not work: consul_raft_state_leader is a counter"),
        ("3 < consul_kvs_apply_count", "may not work: consul_kvs_apply_count is a counter"),
        ("consul_raft_apply - consul_raft_apply offset 5m > 0", ""),
        ("count(consul_raft_apply) < 3", ""),
        (
            "consul_members_servers < 3",
            "always fires: consul_members_servers has an extra series without the"
        ),
        ("3 > min(consul_state_nodes)", "always fires: consul_state_nodes has an extra series"),
        (#"consul_members_servers{datacenter!=""} < 3"#, ""),
        (#"consul_members_servers{datacenter="dc1"} < 3"#, ""),
        ("sum(consul_members_servers) < 3", ""),
        ("consul_members_servers > 3", ""),
        ("consul_raft_peers == 0", ""),
        (#"consul_members_servers{quantile="0.9"} > 3"#, "never fires: consul_members_servers has no quantiles"),
        (#"consul_kvs_apply_count{quantile="0.9"} > 3"#, "never fires: consul_kvs_apply_count has no quantiles"),
        ("histogram_quantile(0.9, consul_members_servers) > 3", "never fires: histogram_quantile needs buckets, but"),
        ("consul_kvs_apply_sum / consul_kvs_apply_count > 9", ""),
        ("consul_kvs_apply{quantile=\"0.99\"} > 9", ""),
    ])
    func expressions_withExporterAndWithoutHostname(_ expression: String, _ finding: String) throws {
        let found = try lint(expression, Scraping(hasExporter: true, hidesHostname: true))
        expect(finding.isEmpty ? found.isEmpty : found.hasPrefix(finding), "\(found)")
    }
}
