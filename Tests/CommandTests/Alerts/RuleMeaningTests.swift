// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import fake_consul

/// The checks of `alerts lint` for the range, unit and source of a metric.
struct RuleMeaningTests {
    private static let failures = "rate(consul_client_rpc_failed[5m]) > 0"

    private func check(_ subject: AlertSubject, _ finding: String) throws {
        let found = try require(subject.lint().first).verdict.description
        expect(found, contains: finding)
    }

    @Test(arguments: [
        (failures, "consul-servers", "never fires: only client agents set"),
        (failures, "consul-clients", "PASS"),
        (failures, "consul-servers consul-clients", "PASS"),
        (failures, "consul-servers web-servers", "PASS"),
        (failures, "consul", "add -target consul=servers or =clients"),
        (#"rate(consul_client_rpc_failed{job="servers"}[5m]) > 0"#, "servers clients", "never fires: only client"),
        ("absent(consul_client_rpc_failed)", "servers", "PASS"),
        ("rate(consul_client_rpc_exceeded[5m]) > 0", "servers", "PASS"),
        ("consul_autopilot_healthy == 0", "clients", "never fires: only servers set"),
        ("consul_autopilot_healthy == 0", "servers clients", "PASS"),
        ("max(consul_raft_commitTime) > 50", "clients", "never fires: only servers set"),
        ("sum(consul_server_isLeader) == 0", "clients", "always fires: only servers set"),
        ("consul_xds_server_streams > 100", "clients", "PASS"),
        ("consul_raft_peers < 3", "clients", "PASS"),
        ("consul_server_isLeader == 0", "servers", "always fires: only the leader raises"),
        (#"consul_server_isLeader{instance="h0a:8500"} == 0"#, "servers", "PASS"),
        ("rate(consul_raft_apply[5m]) == 0", "servers", "always fires: only the leader raises"),
        ("sum(rate(consul_raft_apply[5m])) == 0", "servers", "PASS"),
        ("delta(consul_raft_last_index[5m]) == 0", "servers clients", "is always 0 on client agents"),
        (#"delta(consul_raft_last_index{job="servers"}[5m]) == 0"#, "servers clients", "PASS"),
    ])
    func metric_mustBeSetByTheScrapedAgents(_ expression: String, _ names: String, _ finding: String) throws {
        let jobs = names.split(separator: " ").enumerated().map { number, name in
            let targets = ["a", "b", "c"].map { "'h\(number)\($0):8500'" }.joined(separator: ", ")
            return "job_name: \(name), metrics_path: /v1/agent/metrics, static_configs: [{targets: [\(targets)]}]"
        }
        try check(AlertSubject(expression: expression, job: jobs.joined(separator: "}, {")), finding)
    }

    @Test func discoveryOfTheConsulService_findsOnlyServers() throws {
        try check(AlertSubject(expression: Self.failures, job: AlertSubject.discovered), "never fires: only client")
    }

    @Test(arguments: [
        ("max(consul_memberlist_health_score) >= 8", "never fires"),
        ("consul_memberlist_health_score >= 7", "PASS"),
        ("50 < consul_raft_thread_main_saturation and up == 1", "never fires"),
        ("consul_raft_thread_main_saturation * 100 > 50", "PASS"),
        ("consul_autopilot_failure_tolerance < 0", "never fires"),
        ("consul_autopilot_failure_tolerance >= 0 and up == 0", "PASS"),
        ("avg(consul_autopilot_healthy) < 100", "always fires"),
        ("avg(consul_autopilot_healthy) == 0.5", "PASS"),
        ("consul_serf_lan_member_status == 0", "never fires"),
        ("consul_serf_lan_member_status != 1", "PASS"),
        ("consul_raft_leader_lastContact > 0.2", "is in milliseconds"),
        ("consul_raft_leader_lastContact > 200", "PASS"),
        ("consul_mesh_active_root_ca_expiry - time() < 86400 * 7", "not a timestamp"),
        ("consul_mesh_active_root_ca_expiry < 0", "PASS"),
        ("consul_mesh_active_root_ca_expiry < 30", "is in seconds"),
        ("avg(consul_mesh_active_root_ca_expiry) < 86400", "is NaN"),
        ("rate(consul_session_ttl_invalidate[5m]) > 0.1", "use consul_session_ttl_invalidate_count"),
        ("rate(consul_session_ttl_invalidate_count[5m]) > 0.1", "PASS"),
        ("increase(consul_catalog_services[5m]) > 9", "is a gauge"),
        ("rate(consul_runtime_total_gc_pause_ns[5m]) > 9", "PASS"),
        ("delta(consul_raft_state_leader[5m]) > 1", "is a counter"),
        ("rate(sum(consul_rpc_request)[5m:]) > 9", "before sum"),
        ("consul_rpc_request > 2 * 60", "is a counter"),
        ("sum(rate(consul_rpc_request[5m])) < 0", "never negative"),
        ("avg(consul_raft_commitTime) > 50", "is NaN"),
        ("avg(consul_raft_commitTime > 0) > 50", "PASS"),
        ("avg by (instance) (consul_raft_commitTime) > 50", "PASS"),
        ("consul_kvs_apply == 0", "is NaN"),
        ("consul_service_tag == 0", "always 1"),
        ("consul_fsm_acl > 50", "never sets it"),
        (#"consul_memberlist_node_instances{node_state=~"failed|down"} > 0"#, "is alive, suspect, dead or left"),
        (#"consul_memberlist_node_instances{node_state="dead"} > 0"#, "only for about a minute"),
        (#"max_over_time(consul_memberlist_node_instances{node_state="dead"}[5m]) > 0"#, "PASS"),
    ])
    func threshold_mustFitTheValues(_ expression: String, _ finding: String) throws {
        try check(AlertSubject(expression: expression, wait: "3m"), finding)
    }
}
