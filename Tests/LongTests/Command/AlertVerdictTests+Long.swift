// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import Scenarios
@testable import fake_consul

extension AlertVerdictTests {
    private static let unknowable: [(Subject, String)] = [
        (Subject(expression: down, job: Subject.agents + ", dns_sd_configs: [{names: [a]}]"), "dns_sd_configs"),
        (Subject(expression: down, job: Subject.agents + ", file_sd_configs: [{files: [a]}]"), "cannot read"),
        (Subject(expression: down, job: Subject.listed + ", sample_limit: 5"), "sample_limit"),
        (Subject(expression: down, job: Subject.listed + ", scheme: https"), "https port"),
        (Subject(expression: down, job: Subject.listed + ", relabel_configs: [{action: hashmod}]"), "hashmod"),
        (Subject(expression: down, job: Subject.listed + ", relabel_configs: [{action: drop}]"), "no targets"),
        (Subject(expression: down, job: Subject.agents + ", consul_sd_configs: [{services: [b]}]"), "instance of b"),
        (Subject(expression: down, settings: "scrape_config_files: [a]"), "scrape_config_files"),
        (Subject(expression: down, settings: "alerting: {alert_relabel_configs: [{action: drop}]}"), "Alertmanager"),
        (
            Subject(expression: down, job: Subject.listed + ", relabel_configs: [\(datacenterPerTarget)]"),
            "several datacenters"
        ),
        (Subject(expression: down, job: Subject.single, seeds: 2), "by chance"),
        (Subject(expression: "delta(up[1m]) > 0", wait: "0s"), "only after the recovery"),
        (Subject(expression: "up offset 3m == 0"), "only after the recovery"),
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
        (Subject(expression: "node_load1 > 1"), "no alert uses a metric of Consul"),
    ]

    private static let datacenterPerTarget = "{source_labels: [__address__], target_label: dc}"

    private static let broken: [(Subject, String)] = [
        (Subject(expression: down, job: Subject.unrelabeled), "fires before the fault"),
        (Subject(expression: "rate(consul_kvs_apply_count[1m]) > 0", steps: [underLoad]), "fires before the fault"),
        (Subject(expression: "sum(rate(consul_kvs_apply_count[1m])) == 0", steps: [underLoad]), "only after"),
        (Subject(expression: "increase(consul_raft_state_leader[15s]) > 0", wait: "0s"), "never fires"),
        (Subject(expression: "sum_over_time(up[1m]) < 5"), "fires before the fault"),
        (Subject(expression: "sum_over_time(up[1m:15s]) < 5"), "fires before the fault"),
        (Subject(expression: down, groupInterval: "3m"), "never fires"),
    ]

    private static let working: [Subject] = [
        Subject(expression: "changes(up[2m]) > 3", wait: "0s", steps: [flapping]),
        Subject(expression: down, groupInterval: "15s, partial_response_strategy: warn"),
        Subject(expression: "sum_over_time(up[1m]) < 3", wait: "0s"),
        Subject(expression: "count(consul_server_isLeader) < 3", steps: [withInstances]),
        Subject(
            expression: #"sum(consul_server_isLeader{dc="dc1"}) < 1"#,
            job: Subject.discovered,
            steps: [Subject.quorumLoss]
        ),
        Subject(
            expression: "a:up < a:all",
            recordings: "{record: 'a:up', expr: sum(up)}, {record: 'a:all', expr: count(up)}"
        ),
        Subject(
            expression: #"consul_health_service_status{status="critical"} == 1"#,
            job: Subject.listed + ", sample_limit: 5",
            steps: [failingCheck]
        ),
        Subject(
            expression: #"count(consul_server_isLeader{team="a"}) < 3"#,
            job: Subject.listed + ", metric_relabel_configs: [{target_label: team, replacement: a}]"
        ),
    ]

    private static let withInstances = #"instances "db" { count = 1 }"# + "\n" + Subject.leaderLoss

    private static let flapping = #"step { at = "1s"  crash = "s1"  for = "20s"  times = 2  every = "1m" }"#

    @Test func counterThatAppearsWithItsEvent_needsMoreThanIncrease() throws {
        let restore = #"step { save = "a" } step { restore = "a" } step { wait = "1m"  put = "a" }"#
        var subject = Subject(expression: "increase(consul_raft_restore[1m]) > 0", wait: "0s", steps: [restore])
        try expect(subject.test().alerts[0].verdict.reason, contains: "appears only with its first event")

        subject.expression += " or (consul_raft_restore unless consul_raft_restore offset 1m)"
        try expect(subject.test().description, hasPrefix: "PASS")
    }

    @Test(arguments: AlertJudge.Requirement.allCases)
    func requirement_passesOnlyTheCorrectAlert(_ requirement: AlertJudge.Requirement) throws {
        let row = try require(Self.rows[requirement])
        try expect(row.correct.test().description, hasPrefix: "PASS")

        let buggy = try row.buggy.test()
        expect(buggy.description, hasPrefix: "FAIL")
        expect(buggy.alerts[0].verdict.reason, contains: row.reason)

        var idle = row.correct
        idle.steps = [""]
        try expect(idle.test().description, hasPrefix: "INCONCLUSIVE")
    }

    @Test(arguments: unknowable)
    func alert_isInconclusive_whenAnInputIsMissing(_ subject: Subject, _ reason: String) throws {
        let report = try subject.test()
        expect(report.description, hasPrefix: "INCONCLUSIVE")
        expect(report.description, contains: reason)
        expect(report.junit, contains: "<error")
    }

    @Test(arguments: broken)
    func brokenAlert_fails(_ subject: Subject, _ reason: String) throws {
        let report = try subject.test()
        expect(report.description, hasPrefix: "FAIL")
        expect(report.description, contains: reason)
    }

    @Test(arguments: [(", bearer_token: b", "PASS"), ("", "INCONCLUSIVE")])
    func agentsWithACLs_needAJobWithAToken(_ credentials: String, _ verdict: String) throws {
        var subject = Subject(expression: Self.down, job: Subject.listed + credentials)
        subject.configuration = #"{"acl": {"enabled": true, "default_policy": "deny", "tokens": {"agent": "a"}}}"#
        try expect(subject.test().description, hasPrefix: verdict)
    }

    @Test(arguments: working)
    func workingAlert_passes(_ subject: Subject) throws {
        try expect(subject.test().description, hasPrefix: "PASS")
    }
}
