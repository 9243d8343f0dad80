// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import Scenarios
@testable import fake_consul

/// Whether an alert pages, with various Prometheus configurations.
@Suite(.enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
struct AlertVerdictTests {
    typealias Subject = AlertSubject

    private static let down = #"up{job="consul"} == 0"#
    private static let failingCheck = #"step { at = "1s"  mark = "web"  status = "critical" }"#
    private static let underLoad = #"load "a" { writers = 1  rate = "1/s"  keys = "a/" }"# + "\n" + Subject.leaderLoss
    private static let withInstances = #"instances "db" { count = 1 }"# + "\n" + Subject.leaderLoss
    private static let flapping = #"step { at = "1s"  crash = "s1"  for = "20s"  times = 2  every = "1m" }"#
    private static let keepingTag =
        ", relabel_configs: [{source_labels: [__meta_consul_tags], regex: '.*,http,.*', action: keep}]"

    private static let unknowable: [(Subject, String)] = [
        (Subject(expression: down, job: Subject.agents + ", dns_sd_configs: [{names: [a]}]"), "dns_sd_configs"),
        (Subject(expression: down, job: Subject.agents + ", file_sd_configs: [{files: [a]}]"), "cannot read"),
        (Subject(expression: down, job: Subject.listed + ", sample_limit: 5"), "sample_limit"),
        (Subject(expression: down, job: Subject.listed + ", scheme: https"), "https port"),
        (Subject(expression: down, job: Subject.listed + ", relabel_configs: [{action: hashmod}]"), "hashmod"),
        (Subject(expression: down, job: Subject.listed + ", relabel_configs: [{action: drop}]"), "no targets"),
        (Subject(expression: down, job: Subject.agents + ", consul_sd_configs: [{services: [b]}]"), "instance of b"),
        (Subject(expression: down, job: Subject.unrelabeled + keepingTag), "registers the service consul without tags"),
        (
            Subject(
                expression: down,
                job: Subject.agents + ", consul_sd_configs: [{services: [consul], tags: [http]}]"
            ),
            "registers the service consul without tags"
        ),
        (Subject(expression: down, job: Subject.agents + ", consul_sd_configs: [{}]" + keepingTag), "with -from"),
        (Subject(expression: down, settings: "scrape_config_files: [a]"), "scrape_config_files"),
        (Subject(expression: #"time() - process_start_time_seconds{job="consul"} < 60"#), "starts in 1970"),
        (Subject(expression: down, wait: "3h"), "more than 2h"),
        (Subject(expression: down + " unless on() maintenance"), "maintenance is not simulated"),
        (Subject(expression: "consul_serf_snapshot_compact > 100"), "but it is not simulated"),
        (Subject(expression: #"{__name__=~"consul_envoy_ext.+"} > 100"#), "but it is not simulated"),
        (Subject(expression: down + " and on() hour() < 1"), "hour()"),
        (Subject(expression: "consul:up < 3"), "pass all your rule files"),
        (Subject(expression: "sum(up) < 4", job: Subject.listed + "}, {job_name: node"), "job node"),
        (Subject(expression: #"max(consul_members_servers{datacenter="eu"}) < 3"#), "-datacenters eu="),
        (Subject(expression: #"consul_catalog_service_node_healthy{service_name="b"} == 0"#), "-instances b="),
        (Subject(expression: "consul_runtime_alloc_bytes > 1"), "only an estimate"),
        (Subject(expression: "absent(consul_dns_domain_query_count)"), "may lack the data"),
        (Subject(expression: "sum(consul_catalog_service_node_healthy) < 50"), "may lack the data"),
    ]

    private static let broken: [(Subject, String)] = [
        (Subject(expression: down, job: Subject.unrelabeled), "also comes in a control run"),
        (Subject(expression: down, job: Subject.discovered), "was pending for"),
        (Subject(expression: "max(consul_raft_last_index) > 100", wait: "0s", steps: underLoad), "in a control run"),
        (Subject(expression: "increase(consul_raft_state_leader[15s]) > 0", wait: "0s"), "got 0"),
        (Subject(expression: down, groupInterval: "3m"), "got 0"),
        (Subject(expression: down, settings: "alerting: {alert_relabel_configs: [{action: drop}]}"), "got 0"),
    ]

    private static let working: [Subject] = [
        Subject(expression: "changes(up[2m]) > 3", wait: "0s", steps: flapping),
        Subject(expression: down, groupInterval: "15s, partial_response_strategy: warn"),
        Subject(expression: #"{__name__=~"a:.+"} < 3"#, recordings: "{record: 'a:up', expr: sum(up)}"),
        Subject(expression: "sum_over_time(up[1m]) < 3", wait: "0s"),
        Subject(expression: "count(consul_server_isLeader) < 3", steps: withInstances),
        Subject(expression: #"sum(up{job="consul"}) < 3"#, job: Subject.discovered),
        Subject(
            expression: #"sum(consul_server_isLeader{dc="dc1"}) < 1"#,
            job: Subject.discovered,
            steps: Subject.quorumLoss
        ),
        Subject(
            expression: "a:up < a:all",
            recordings: "{record: 'a:up', expr: sum(up)}, {record: 'a:all', expr: count(up)}"
        ),
        Subject(
            expression: #"consul_health_service_status{status="critical"} == 1"#,
            job: Subject.listed + ", sample_limit: 5",
            steps: failingCheck
        ),
        Subject(
            expression: #"count(consul_server_isLeader{team="a"}) < 3"#,
            job: Subject.listed + ", metric_relabel_configs: [{target_label: team, replacement: a}]"
        ),
        Subject(
            expression: "(consul_agent_tls_cert_expiry > 0) < 604800",
            steps: #"step { at = "1s"  skew_clock = "servers"  offset = "87590h" }"#
        ),
    ]

    @Test(arguments: unknowable)
    func alert_isInconclusive_whenAnInputIsMissing(_ subject: Subject, _ reason: String) throws {
        let run = try subject.test()
        expectEqual(run.verdict.name, "inconclusive", "\(run)")
        expect(run.verdict.reason, contains: reason)
    }

    @Test(arguments: broken)
    func brokenAlert_fails(_ subject: Subject, _ reason: String) throws {
        let run = try subject.test()
        expectEqual(run.verdict.name, "failed", "\(run)")
        expect(run.verdict.reason, contains: reason)
    }

    @Test(arguments: working)
    func workingAlert_passes(_ subject: Subject) throws {
        let run = try subject.test()
        expect(run.passed, "\(run)")
    }

    @Test(arguments: [(", bearer_token: b", "passed"), ("", "inconclusive")])
    func agentsWithACLs_needAJobWithAToken(_ credentials: String, _ verdict: String) throws {
        var subject = Subject(expression: Self.down, job: Subject.listed + credentials)
        subject.configuration = #"{"acl": {"enabled": true, "default_policy": "deny", "tokens": {"agent": "a"}}}"#
        try expectEqual(subject.test().verdict.name, verdict)
    }
}
