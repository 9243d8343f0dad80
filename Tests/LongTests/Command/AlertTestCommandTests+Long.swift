// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness

extension AlertTestCommandTests {
    private static let critical = #"{alert: Node, expr: 'consul_health_node_status{status="critical"} == 1'}"#
    private static let page = "{alert: Page, expr: sum(up) < 1, labels: {severity: critical}}"
    private static let routed =
        "{alert: Down, expr: up == 0, for: 30s, labels: {page: true}}, {alert: Blip, expr: up == 0}"
    private static let wrongUnit =
        "{alert: Slow, expr: 'rate(consul_kvs_apply_sum[2m]) / rate(consul_kvs_apply_count[2m]) > 0.5'}"
    private static let sixHours = "{alert: Slow, expr: 'avg_over_time(up[6h]) < 0.5'}"
    /// Prometheus accepts this expression, but its offset is too long for us.
    private static let unreadable = "x offset 200y"
    private static let unreadableAlert = down + ", {alert: Deep, expr: \(unreadable) > 0}"
    private static let readerOfUnreadable =
        down + ", {record: deep, expr: \(unreadable)}, {alert: Reader, expr: deep > other}"
    private static let unknownField = down + ", {alert: Other, expr: x > 0, debug: true}"

    @Test(
        arguments: [
            // An alert that fires is not yet a page.
            ("-only dead-server -exporter", critical, .failed, "but group_wait is 30s"),
            ("-only dead-client -exporter -group-wait 0s -interval 5s", critical, .passed, "Node{node="),
            ("-only election -exporter", "{alert: A, expr: consul_raft_peers < 3}", .passed, "no page"),
            (
                "-only dead-server -seed 1 -severity critical", down + ", " + page, .failed,
                #"but with the severity "warning""#
            ),
            ("-only dead-server,election -seed 1 -group-wait 0s -page-if page=true", routed, .passed, "PASS  Down"),
            ("-only dead-server -seed 1 -page-if page=true -page-if team=db", routed, .failed, "without the label"),
            ("-only election -seed 1 -page-if pgae=true", routed, .inconclusive, #"has pgae="true""#),
            // Only some moments are unlucky, and the first seed has one of them.
            ("-only election -group-wait 0s", "{alert: A, expr: up == 0}", .failed, "after 10s"),
            ("-only election -group-wait 0s -seeds 4", "{alert: A, expr: up == 0}", .failed, " of 4 runs"),
            // Late, and missing
            (
                "-only dead-server -seed 1", "{alert: A, expr: up == 0, for: 5m}", .failed,
                "after 5m54s, and the limit is 2m"
            ),
            ("-only dead-server -seed 1 -deadline 6m", "{alert: A, expr: up == 0, for: 5m}", .passed, "after 5m54s"),
            ("-only dead-client -seed 1", down, .failed, "no page within 10m"),
            (
                "-only dead-server -seed 1", "{alert: A, expr: 'avg_over_time(up[15m]) < 0.1'}", .failed,
                "add -deadline 15m"
            ),
            // The cause
            ("-only dead-client -seed 1", "{alert: A, expr: up >= 1}", .failed, "no page within"),
            (
                "-only election -seed 1", down + ", {alert: Watchdog, expr: vector(1)}", .passed,
                "no metric of Consul: Watchdog"
            ),
            // The cluster has traffic.
            ("-only deployment -disable-hostname", wrongUnit, .failed, "healthy cluster  silence  FAIL  Slow{"),
            // Without the exporter, no request of Prometheus needs the lost rights.
            ("-only token-without-rights", down, .passed, "SKIP  doesn't apply"),
            ("-only token-without-rights -exporter", down, .failed, "no page within"),
            // Gaps
            ("-only election -seed 1", down + ", " + sixHours, .inconclusive, "add -skip Slow"),
            ("-only election -seed 1 -skip Slow", down + ", " + sixHours, .passed, "no page"),
            ("-only election -seed 1", unreadableAlert, .inconclusive, "add -skip Deep"),
            ("-only election -seed 1 -skip Deep", unreadableAlert, .passed, "no page"),
            ("-only election -seed 1", readerOfUnreadable, .inconclusive, "can't read the expression of deep"),
            ("-only dead-server -seed 1", unknownField, .inconclusive, "add -skip Other\n"),
            ("-only dead-server -seed 1 -skip Other", unknownField, .passed, "would not load"),
            ("-only dead-client -seed 1", critical, .inconclusive, "-exporter=true or =false"),
            ("-only dead-client -seed 1 -exporter=false", critical, .failed, "comes from consul_exporter"),
            (
                "-only dead-server -seed 1", #"{alert: A, expr: 'up{job="consul-servers"} == 0'}"#, .inconclusive,
                "-prometheus"
            ),
            (
                "-only election -seed 1 -disable-hostname",
                "{alert: A, expr: consul_agent_tls_cert_expiry < 14 * 86400}", .passed,
                "assumed to have certificates"
            ),
            // The outages hit the user's own service.
            (
                "-only deployment -seed 1 -exporter -instances billing=2 -interval 5s -group-wait 5s",
                #"{alert: A, expr: 'consul_health_service_status{status="critical"} == 1'}"#, .failed, "billing"
            ),
            (
                "-only critical-service -seed 1 -exporter -instances api=1,billing=2",
                #"{alert: A, expr: 'consul_catalog_service_node_healthy{service_name="billing"} == 0'}"#, .passed,
                "billing"
            ),
        ] as [(String, String, CommandVerdict, String)]
    )
    func rules_getTheirVerdict(flags: String, rules: String, verdict: CommandVerdict, text: String) async throws {
        let outcome = try await run("a.yml " + flags, rules: rules)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output, contains: text)
    }

    private static let script = """
        receiver "slack" { host = "hooks.slack.com" }
        config { watches = [{ type = "checks"  state = "critical"  args = ["sh", "page.sh"] }] }
        """

    /// It pages when its agent's leader endpoint or the catalog fails, and sends a heartbeat with a random ID.
    private static func poller(token: String = "$CONSUL_HTTP_TOKEN", heartbeat: String = "pager") -> String {
        """
        receiver "pager" {}
        receiver "switch" { pages = false }
        program "monitor" {
          command = <<END
        while sleep 10; do
          curl -s -d "alive $(cat /proc/sys/kernel/random/uuid)" http://\(heartbeat)/
          curl -sm5 -H "X-Consul-Token: \(token)" localhost:8500/v1/catalog/nodes | grep -q s1 || curl -s -d blind http://pager/
        done
        END
        }

        """
    }

    /// It looks at the leader every three minutes, and runs another command every 20 seconds.
    private static func slow(beside command: String = "true") -> String {
        """
        receiver "pager" {}
        program "monitor" {
          command = <<END
        while sleep 20; do \(command) > /dev/null; done &
        while :; do curl -s localhost:8500/v1/status/leader | grep -q 8300 || curl -sd down pager; sleep 180; done
        END
        }

        """
    }

    private static let blocking = """
        receiver "pager" {}
        program "monitor" {
          command = <<END
        while :; do
          curl -si "localhost:8500/v1/catalog/service/web?wait=150s&index=$index" > $TMPDIR/response
          index=$(sed -n 's/X-Consul-Index: \\([0-9]*\\).*/\\1/p' $TMPDIR/response)
          grep -q ServiceID $TMPDIR/response || { curl -sd empty pager; sleep 60; }
        done
        END
        }

        """

    private static let acls =
        #"config { acl { enabled = true  default_policy = "deny"  tokens { initial_management = "root"  agent = "root" } } }"#

    @Test(
        .enabled(if: TestSystem.permitsTracing, "needs Linux on x86-64, with ptrace and seccomp"),
        .enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/curl"), "needs curl"),
        arguments: [
            ("dead-client", script, .passed, "a check is critical to slack after"),
            ("lost-quorum", script, .failed, "no page within 10m"),
            (
                "dead-client", script.replacing(#""sh", "page.sh""#, with: #""./missing""#), .error,
                "a watch's script exited"
            ),
            (
                "dead-client", script.replacing(#"host = "hooks.slack.com""#, with: ""), .inconclusive,
                "give a receiver that host"
            ),
            (
                "rolling-restart", script.replacing(#"host = "hooks.slack.com""#, with: ""), .inconclusive,
                "needs hooks.slack.com"
            ),
            ("dead-client", script.replacing(#""sh", "page.sh""#, with: #""cat", "missing""#), .failed, "No such file"),
            // The pager's name resolves while the monitor's own agent is down.
            ("rolling-restart", poller(heartbeat: "switch"), .failed, "blind to pager"),
            ("dead-client", poller(), .failed, "say which calls are pages"),
            ("lost-quorum,token-without-rights,deleted-token", poller(heartbeat: "switch"), .passed, "blind to pager"),
            // The outage begins at the worst moment, even if a faster loop runs beside the slow one.
            ("lost-quorum", slow(), .failed, "late: down to pager after 3m"),
            ("lost-quorum", slow(beside: "curl -s localhost:8500/v1/agent/self"), .failed, "late: down to pager"),
            ("token-without-rights,deleted-token", slow(), .passed, "2 outages: 2 skipped"),
            // A lost right doesn't wake a blocking query.
            ("token-without-rights", blocking, .failed, "late: empty to pager after 5m"),
            // Its results are only filtered once a check fails.
            ("token-without-rights", script, .failed, "no page within"),
            ("token-without-rights", slow(beside: "getent hosts web.service.consul"), .failed, "no page within"),
            (
                "election",
                #"receiver "pager" {} program "m" { command = "curl consul.example; sleep 99; curl pager; sleep 9999" }"#,
                .inconclusive, "without any step"
            ),
            ("deleted-token", poller(heartbeat: "switch") + #"datacenters = "dc1=3,dc2=1""#, .passed, "blind to pager"),
            (
                "dead-server", script.replacing(#""page.sh""#, with: #""-c", "curl -sd fine slack""#),
                .passed, "same call as before the scenario began"
            ),
            ("deployment", poller(), .failed, "healthy cluster  silence  FAIL  alive"),
            ("deployment", poller(heartbeat: "switch"), .passed, "no page"),
            ("deleted-token", poller(token: "unknown", heartbeat: "switch"), .inconclusive, "denied before the outage"),
            ("deleted-token", poller(token: "root", heartbeat: "switch") + acls, .inconclusive, "token is unknown"),
        ] as [(String, String, CommandVerdict, String)]
    )
    func monitor_getsItsVerdict(outages: String, monitor: String, verdict: CommandVerdict, text: String) async throws {
        let script =
            #"grep -q critical && curl -s -d '{"text":"a check is critical"}' https://hooks.slack.com/services/a"#
        folder.write(Array(script.utf8), to: "page.sh")
        let outcome = try await run("a.hcl -seed 1 -warm-up 1m -only " + outages, monitor: monitor)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: text)
    }

    @Test(
        .enabled(if: TestSystem.permitsNamespaces, "needs namespaces"),
        .enabled(if: ["curl", "perl"].allSatisfy(TestSystem.hasProgram), "needs curl and perl"),
        arguments: [
            "grep -q x seen || { echo x >> seen; $page; }",
            "grep -q x a.log || { echo x >> a.log; $page; }",
            "[ -f /var/tmp/seen ] || { touch /var/tmp/seen; $page; }",
            "grep -q x $TMPDIR/seen || { echo x >> $TMPDIR/seen; $page; }",
            "mkdir seen 2> /dev/null && $page; true",
            "find . -name seen -mmin -30 | grep -q . || { touch seen; $page; }",
            "[ -e m ] && exit; t=$(date +%s); date > m; sleep 5; date >> m; [ $(stat -c %W m) = $t ] && $page",
            "touch m; [ $(($(date +%s) - $(stat -c %Z m))) = 0 ] && "
                + "perl -e 'exit abs(time - (stat $ARGV[0])[10]) > 0' m && $page",
        ],
        [
            #"program "m" { command = "while sleep 10; do curl -s localhost:8500/v1/health/state/any | sh page.sh; done" }"#,
            "",
        ]
    )
    func monitor_remembersNoOtherRun(script: String, program: String) async throws {
        let start = "page='curl -sd down https://hooks.slack.com/a'; grep -q critical || exit 0; "
        folder.write(Array((start + script).utf8), to: "page.sh")
        let monitor = program.isEmpty ? Self.script : #"receiver "slack" { host = "hooks.slack.com" } "# + program
        let outcome = try await run("a.hcl -seed 1 -warm-up 1m -only dead-client,critical-service", monitor: monitor)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
        expect(!outcome.output.contains("Warning"), "\(outcome)")
        expectEqual(try Files.names(in: folder.path), ["a.hcl", "a.yml", "page.sh"])
    }

    @Test(
        .enabled(if: TestSystem.permitsTracing),
        .enabled(if: TestSystem.hasProgram("curl")),
        arguments: [
            (#"command = "./missing""#, "install it, or give its path"),
            (#"command = "./a.yml""#, "make it executable"),
            (#"command = "true""#, "it exits with status 0"),
            (#"command = "sleep 10; echo no route; exit 2""#, "no route"),
            (
                #"command = "curl -s localhost:8500/v1/agent/self > /dev/null; sleep 1; exit 3"  restart = "always""#,
                "status 3"
            ),
        ]
    )
    func monitorThatCannotStart_isAnError(fields: String, cure: String) async throws {
        let monitor = #"receiver "pager" {} program "m" { \#(fields) }"#
        let outcome = try await run("a.hcl -seed 1 -warm-up 1m -only election", monitor: monitor)
        expectEqual(outcome.verdict, .error, "\(outcome)")
        expect(outcome.errors, contains: "m-1 could not start")
        expect(outcome.errors, contains: cure)
    }

    /// Debian's wget ignores `SSL_CERT_FILE`.
    @Test(.enabled(if: TestSystem.permitsTracing), .enabled(if: TestSystem.hasProgram("wget")))
    func wget_reachesAReceiver() async throws {
        folder.write(Array("grep -q critical && wget -qO- --post-data a https://hooks.slack.com/a".utf8), to: "page.sh")
        let outcome = try await run("a.hcl -seed 1 -only dead-client", monitor: Self.script)
        expectEqual(outcome.verdict, .passed, "\(outcome)")
    }

    @Test(.enabled(if: TestSystem.permitsTracing), .enabled(if: TestSystem.hasProgram("curl")))
    func pageThatOnlyComesInTheSecondRun_isNotLate() async throws {
        let script = """
            grep -q critical || exit 0
            [ -e seen-$HOSTNAME ] || touch $TMPDIR/first seen-$HOSTNAME
            [ -e $TMPDIR/first ] || curl -sd down https://hooks.slack.com/a
            """
        folder.write(Array(script.utf8), to: "page.sh")
        let outcome = try await run("a.hcl -seed 1 -only dead-client", monitor: Self.script + #" shared_folders = ".""#)
        expectEqual(outcome.verdict, .inconclusive, "\(outcome)")
        expect(outcome.output, contains: "a second run with the same seed")
    }

    private static func relabeling(_ rule: String) -> String {
        "rule_files: [a.yml], alerting: {alertmanagers: [{}], alert_relabel_configs: [{\(rule)}]}"
    }

    @Test(
        arguments: [
            (relabeling("target_label: severity, replacement: info"), "warning", .failed, #"with the severity "info""#),
            (relabeling("target_label: severity, replacement: critical"), "critical", .passed, "PASS"),
            (relabeling("action: drop"), "warning", .failed, "fired, but alert_relabel_configs drops it"),
            (
                "alerting: {alertmanagers: [{alert_relabel_configs: [{action: drop}]}]}", "warning", .inconclusive,
                "is not simulated"
            ),
            (
                relabeling("source_labels: [env], regex: prod, action: keep")
                    + ", global: {external_labels: {env: '${ENV}'}}",
                "warning", .inconclusive, "write its value"
            ),
            ("global: {rule_query_offset: 5m}", "warning", .failed, "late: Down"),
            ("rule_files: [a.yml]", "warning", .passed, "has no alerting.alertmanagers"),
            ("alerting: {alertmanagers: [{}]}", "warning", .passed, "has no rule_files"),
            ("global: {scrape_timeout: 2m}", "warning", .error, "scrape_timeout: must not exceed"),
        ] as [(String, String, CommandVerdict, String)]
    )
    func prometheusSettings_decideWhoIsPaged(
        settings: String,
        severity: String,
        verdict: CommandVerdict,
        text: String
    ) async throws {
        let job =
            "job_name: consul, scrape_interval: 15s, metrics_path: /v1/agent/metrics, params: {format: [prometheus]}, "
            + "static_configs: [{targets: ['s1:8500', 's2:8500', 's3:8500']}]"
        folder.write(Array("{\(settings), scrape_configs: [{\(job)}]}".utf8), to: "p.yml")
        let outcome = try await run(
            "a.yml -prometheus p.yml -seed 1 -only dead-server -deadline 5m -severity " + severity
        )
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output + outcome.errors, contains: text)
    }

    @Test(arguments: [
        ("dead-server -deadline 90s", 8), ("dead-server", 1), ("election -group-wait 0s", 4), ("election", 1),
    ])
    func resultWithinOnePauseOfChanging_getsFurtherSeeds(flags: String, count: Int) async throws {
        let outcome = try await run("a.yml -json -only " + flags)
        let report = try require(JSONValue.reading(Array(outcome.output.utf8)), "\(outcome)")
        expectEqual(report.list("outages").last?.list("runs").count, count)
    }

    @Test func alertThatAlwaysFires_onlyFailsTheHealthyCluster() async throws {
        let rules = Self.down + ", {alert: Always, expr: up >= 0}"
        let outcome = try await run("a.yml -json -only dead-server,election,deployment", rules: rules)
        let rows = try require(JSONValue.reading(Array(outcome.output.utf8)), "\(outcome)").list("outages")
        expectEqual(rows.map { $0.text("verdict") }, ["failed", "passed", "passed", "passed"])
        expectEqual(rows.first?.text("outage"), "healthy cluster")
        expect(rows[1].text("reason"), contains: "Down{")
    }

    @Test(
        arguments: [
            (#"load "lookups" { resolvers = 1  service = "web"  rate = "1/m" }"#, .passed, "your loads: lookups"),
            // The traffic has a token.
            (acls, .failed, "Slow{"),
        ] as [(String, CommandVerdict, String)]
    )
    func traffic_followsTheMonitorsFile(blocks: String, verdict: CommandVerdict, text: String) async throws {
        let monitor = #"prometheus { rules = ["a.yml"] } "# + blocks
        let outcome = try await run("a.hcl -disable-hostname -only deployment", rules: Self.wrongUnit, monitor: monitor)
        expectEqual(outcome.verdict, verdict, "\(outcome)")
        expect(outcome.output, contains: text)
    }

    @Test func jobWithoutItsMetricsPath_getsAWarning() async throws {
        let jobs = "{job_name: consul, static_configs: [{targets: ['s1:8500']}]}"
        folder.write(Array("scrape_configs: [\(jobs)]".utf8), to: "p.yml")
        let outcome = try await run("a.yml -prometheus p.yml -exporter -seed 1 -only election")
        expect(outcome.output, contains: "metrics_path: /v1/agent/metrics")
    }

    @Test func ruleThatFailsInAnOutage_andMisplacedConfiguration_nameTheirCure() async throws {
        folder.write(Array("scrape_configs: []".utf8), to: "p.yml")
        let rule = "{alert: Twice, expr: up == 0, labels: {instance: consul}}"
        expect(try await run("p.yml").errors, contains: "pass it with -prometheus")
        folder.write(Array("route: {receiver: a}".utf8), to: "m.yml")
        expect(try await run("m.yml").errors, contains: "this is a configuration of Alertmanager")
        expect(
            try await run("a.yml -only all-servers-dead -seed 1", rules: rule).errors,
            contains: "Prometheus can't evaluate the rule Twice"
        )
    }
}
