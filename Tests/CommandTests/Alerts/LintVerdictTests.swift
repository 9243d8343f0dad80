// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

/// An alert, with the Prometheus configuration and the scenario to test it with.
struct AlertSubject: Sendable {
    static let agents = "job_name: consul, metrics_path: /v1/agent/metrics"
    static let listed = "\(agents), static_configs: [{targets: ['a:8500', 'b:8500', 'c:8500']}]"
    static let single = "\(agents), static_configs: [{targets: ['a:8500']}]"
    static let unrelabeled = "\(agents), consul_sd_configs: [{services: [consul]}]"
    static let discovered = """
        \(unrelabeled), relabel_configs: [
        {source_labels: [__address__], regex: '(.*):8300', replacement: '${1}:8500', target_label: __address__},
        {source_labels: [__meta_consul_dc], target_label: dc}]
        """
    static let leaderLoss = #"step { at = "1s"  crash = "leader" }"#
    static let quorumLoss = #"step { at = "1s"  crash = "majority" }"#

    var expression: String
    var wait = "1m"
    var job = listed
    var steps = leaderLoss
    var settings = ""
    /// The rules of a second file.
    var recordings = ""
    var groupInterval = "15s"
    /// The settings of the agents.
    var configuration: String?

    private func inputs(addsExporter: Bool = true) throws -> (file: RuleFile, scraping: Scraping) {
        let files = try ["{alert: A, expr: '\(expression)', for: \(wait)}", recordings].map {
            let text = "groups: [{name: a, interval: \(groupInterval), rules: [\($0)]}]"
            return try RuleFile(parsing: Array(text.utf8), name: "a.yml")
        }
        let global = "{scrape_interval: 15s, external_labels: {site: a}}"
        let text = "global: \(global)\nscrape_configs: [{\(job)}]\n\(settings)"
        var scraping = try Scraping(parsing: Array(text.utf8), name: "p.yml", addsExporter: addsExporter)
        scraping.hidesHostname = true
        return (RuleFile(merging: files), scraping)
    }

    func lint() throws -> [RuleLint.Check] {
        let (file, scraping) = try inputs()
        return RuleLint.judge(file, scraping, among: [file])
    }

    /// Runs a scenario that expects a page for the steps.
    func test() throws -> ScenarioRun {
        // Scraping the exporter takes about half of the time.
        let usesExporter = ["consul_up", "consul_health_", "consul_catalog_"].contains { expression.contains($0) }
        let (file, scraping) = try inputs(addsExporter: usesExporter)
        var scenario = try Scenario(
            parsing: """
                clients = 1
                duration = "151s"
                prometheus { rules = ["a.yml"] }
                given { register = "web" }
                \(steps)
                expect { that = "pages >= 1"  within = "150s" }
                """
        )
        scenario.configuration = configuration ?? scenario.configuration
        return try LoadedAlertRules(file, LoadedAlertRules.Options(scraping)).added(to: scenario).run()
    }
}

struct LintVerdictTests {
    static let rows: [RuleLint.Warning.Kind: (correct: AlertSubject, buggy: AlertSubject)] = [
        .neverFires: (AlertSubject(expression: "consul_up == 0"), AlertSubject(expression: "consul_upp == 0")),
        .alwaysFires: (
            AlertSubject(expression: #"sum(consul_health_service_status{status="critical"}) > 0"#),
            AlertSubject(expression: #"count(consul_health_service_status{status="critical"}) > 0"#)
        ),
        .mayNotWork: (
            AlertSubject(expression: "increase(consul_raft_state_leader[5m]) > 2"),
            AlertSubject(expression: "consul_raft_state_leader > 2")
        ),
        .missesDeadServer: (
            AlertSubject(expression: "up == 0"), AlertSubject(expression: "up == 0", job: AlertSubject.discovered)
        ),
        .emptyLabel: (
            AlertSubject(expression: "consul_up == 0", wait: "1m, labels: {a: '{{ $labels.instance }}'}"),
            AlertSubject(expression: "consul_up == 0", wait: "1m, labels: {a: '{{ $labels.member }}'}")
        ),
    ]

    @Test(arguments: [
        ("rate(consul_raft_apply[15s]) > 1", "a", "failed"),
        ("rate(consul_raft_apply[30s]) > 1", "a", "passed"),
        ("rate(consul_raft_apply[15s:5s]) > 1", "a", "passed"),
        ("rate(consul_raft_apply[1m]) > 1", "{{ $value }}", "failed"),
        ("sum(rate(consul_raft_apply[1m])) == 0", "{{ $value }}", "passed"),
    ])
    func rate_needsTwoSamples_andStableLabels(_ expression: String, _ label: String, _ verdict: String) throws {
        let subject = AlertSubject(expression: expression, wait: "1m, labels: {a: '\(label)'}")
        try expectEqual(RuleLint.verdict(of: subject.lint()).name, verdict)
    }

    @Test func matcher_isInconclusive_whenItsLabelIsExternal() throws {
        let subject = AlertSubject(expression: #"consul_up{site="a"} == 0"#)
        try expectEqual(RuleLint.verdict(of: subject.lint()).name, "inconclusive")
    }

    @Test(arguments: [
        ("up", "", "FAIL: always fires"),
        ("up == bool 0", "", "FAIL: always fires"),
        ("up < 0", "", "FAIL: never fires"),
        ("count(consul_server_isLeader == 1) == 0", "", "FAIL: never fires"),
        (#"up{instance="d:8500", job="consul"} == 0"#, "", "FAIL: never fires"),
        (#"consul_autopilot_healthy{instance="a"} == 0"#, "", "FAIL: never fires"),
        (#"consul_up{job="consul"} == 0"#, "", "FAIL: never fires"),
        (
            "consul_autopilot_healthy == 0",
            ", metric_relabel_configs: [{source_labels: [__name__], regex: consul_a.*, action: drop}]",
            "FAIL: never fires"
        ),
        ("consul_autopilot_healthy == 0", ", metric_relabel_configs: [{action: drop}]", "INCONCLUSIVE"),
        ("consul:up < 3", "", "INCONCLUSIVE"),
    ])
    func brokenRule_doesNotPass(_ expression: String, _ settings: String, _ verdict: String) throws {
        let checks = try AlertSubject(expression: expression, job: AlertSubject.listed + settings).lint()
        try expect(require(checks.first).verdict.description, hasPrefix: verdict)
    }
}
