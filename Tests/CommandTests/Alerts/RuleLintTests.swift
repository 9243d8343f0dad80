// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

struct RuleLintTests {
    func lint(_ expression: String, _ scraping: Scraping = Scraping()) throws -> String {
        let rule: JSONValue = ["alert": "A", "expr": .string(expression)]
        let file: JSONValue = ["groups": .array([["name": "a", "rules": .array([rule])]])]
        let rules = try RuleFile(parsing: file.json, name: "a.yml")
        return RuleLint.check(rules, scraping).map { "\($0.kind.rawValue): \($0.reason)" }.joined()
    }

    @Test(arguments: [
        ("consul_agent_tls_cert_expiry < 604800", "always fires: consul_agent_tls_cert_expiry is 0 on agents without"),
        ("(consul_agent_tls_cert_expiry > 0) < 604800", ""),
        ("consul_leader_replication_acl_tokens_status == 0", "always fires: consul_leader_replication_acl_tokens_st"),
        (#"max(consul_leader_replication_acl_tokens_status{dc="dc2"}) == 0"#, ""),
        (
            "consul_session_ttl_active < 1",
            "always fires: consul_session_ttl_active is 0 on agents that have never been leader"
        ),
        (#"consul_agent_tls_cert_expiry{instance="a:8500"} < 604800"#, ""),
    ])
    func gaugesThatSomeAgentsNeverSet(_ expression: String, _ finding: String) throws {
        let found = try lint(expression, Scraping(hidesHostname: true))
        expect(finding.isEmpty ? found.isEmpty : found.hasPrefix(finding), "\(found)")
    }

    @Test(arguments: [
        "increase(consul_raft_restore[5m]) > 0",
        #"consul_serf_snapshot_compact{quantile="0.9"} > 100"#,
        #"consul_raft_replication_installSnapshot{quantile="0.9"} > 100"#,
        "increase(consul_serf_coordinate_rejected[5m]) > 0",
        "increase(consul_serf_events_consul:event:deploy[5m]) > 0",
        "increase(consul_cache_node_services_fetch_error[5m]) > 0",
        "consul_system_licenseExpiration < 720",
    ])
    func metricsOfRareEvents_exist(_ expression: String) throws {
        expectEqual(try lint(expression, Scraping(hidesHostname: true)), "")
    }

    @Test(arguments: [
        (#"consul_health_node_status{status="maintenance"} == 1"#, #"use {check="_node_maintenance","#),
        (#"sum(consul_health_service_status{status=~"maint.*"}) > 0"#, #"use {check=~"_service_maintenance:.+","#),
        (#"consul_up == 0 unless on() consul_health_node_status{status="maintenance"} == 1"#, "may not work"),
        (#"consul_health_node_status{check="_node_maintenance",status="maintenance"} == 1"#, "never fires"),
        (#"consul_health_node_status{check="_node_maintenance",status="warning"} > 0"#, "always critical"),
        (#"consul_health_node_status{check="serfHealth",status="warning"} == 1"#, "always passing or critical"),
        (#"consul_health_service_status{check="serfHealth",status="critical"} == 1"#, "only consul_health_node"),
        (#"consul_health_service_status{check="_service_maintenance"} == 1"#, "ends with the service's ID"),
        (#"consul_health_node_status{check="_node_maintenance",status="critical"} == 1"#, ""),
        (#"consul_health_node_status{check="_node_maintenance",status="passing"} == 0"#, ""),
        (#"count(consul_health_service_status{check=~"_service_maintenance:.+"}) > 0"#, ""),
        (#"consul_health_node_status{status=~"critical|maintenance"} == 1"#, ""),
        (#"consul_health_node_status{check=~"serfHealth|disk",status="warning"} == 1"#, ""),
    ])
    func statusesThatACheckNeverHas(_ expression: String, _ finding: String) throws {
        let found = try lint(expression, Scraping(hasExporter: true))
        expect(finding.isEmpty ? found.isEmpty : found.contains(finding), "\(found)")
    }

    @Test func gaugeOfRateLimitedCertificates_existsSinceConsul2() throws {
        let expression = "consul_leaf_certs_consecutive_rate_limit_errors > 3"
        var scraping = Scraping(hidesHostname: true)
        try expect(lint(expression, scraping), contains: "does not exist in Consul 1.22.0")
        scraping.release = .v2_0
        expectEqual(try lint(expression, scraping), "")
    }

    /// The alerts of the deployment guide, of which none can work.
    @Test func deploymentGuideAlerts_haveThreeFindings() throws {
        let rules = try RuleFile(parsing: Fixtures.rules("deployment-guide"), name: "guide.yml")
        let findings = RuleLint.check(rules, Scraping()).map {
            "\($0.line):\($0.column) \($0.rule) \($0.kind.rawValue): \($0.reason)"
        }
        expectEqual(
            findings,
            [
                "6:5 ConsulServiceDown never fires: consul_up comes from consul_exporter, not from the scraped agents",
                "15:5 ConsulNodeHealthCritical never fires: consul_node_health_critical does not exist; "
                    + "use consul_health_node_status{status=\"critical\"} from consul_exporter",
                "24:5 ConsulLeaderElectionTimeout always fires: consul_autopilot_healthy is always 0 "
                    + "without telemetry.disable_hostname: agents add their hostname to gauge names",
            ]
        )
    }

    @Test(arguments: [
        ("nodes", "consul-servers", ""),
        ("consul", "consul-servers", "never fires: Prometheus has no job \"consul\""),
        ("consul-servers", "consul-servers", ""),
        ("nodes", "", ""),
        ("consul", "", ""),
    ])
    func jobs_haveToExist(_ asked: String, _ job: String, _ finding: String) throws {
        let found = try lint(#"up{job="\#(asked)"} == 0"#, Scraping(job: job.isEmpty ? nil : job))
        expect(finding.isEmpty ? found.isEmpty : found.hasPrefix(finding), "\(found)")
    }

    @Test(arguments: [
        ("sum(consul_server_isLeader) != 1", "always fires: consul_server_isLeader is always 0"),
        ("sum(consul_server_isLeader) > 1", "never fires: consul_server_isLeader is always 0"),
        ("0 < max by (dc) (consul_server_isLeader)", "never fires"),
        ("consul_db1_server_isLeader == 0", ""),
        ("rate(consul_raft_state_leader[1m]) > 0", ""),
        ("consul_raft_leader != 1", "never fires: consul_raft_leader comes"),
        // The series of a dead agent go stale, whatever their values were.
        ("absent(consul_server_isLeader)", ""),
        ("count(consul_server_isLeader) < 3", ""),
        ("absent(consul_server_isLeader == 1)", "always fires: consul_server_isLeader is always 0"),
        ("count(consul_server_isLeader == 1) < 1", "never fires: consul_server_isLeader is always 0"),
        ("absent_over_time(consul_server_isLeader[5m])", ""),
        (#"up{job="consul-servers"} == 0"#, ""),
    ])
    func expressions_withTheHostname(_ expression: String, _ finding: String) throws {
        let found = try lint(expression)
        expect(finding.isEmpty ? found.isEmpty : found.hasPrefix(finding), "\(found)")
    }
}
