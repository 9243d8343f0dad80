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
    static let leaderLoss = #"step { at = "1s"  crash = "leader"  for = "30s" }"#
    static let quorumLoss = #"step { at = "1s"  crash = "majority"  for = "30s" }"#

    var expression: String
    var wait = "1m"
    var job = listed
    var steps = [leaderLoss]
    var seeds: UInt64 = 1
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

    func test() throws -> AlertReport {
        // Scraping the exporter takes about half of the time.
        let usesExporter = ["consul_up", "consul_health_", "consul_catalog_"].contains { expression.contains($0) }
        let (file, scraping) = try inputs(addsExporter: usesExporter)
        var options = AlertTest.Options(scraping)
        options.checksEachScenario = true
        options.outage = .seconds(150)
        let setup = "clients = 1\ngiven { register = \"web\" }\n"
        var scenarios = try steps.enumerated().map { try Scenario(parsing: setup + $1, name: "\($0).hcl") }
        scenarios[0].configuration = configuration ?? scenarios[0].configuration
        return try AlertTest(file, options).run(scenarios, seeds: 1...seeds)
    }
}

@Suite(.enabled(if: TestSystem.hasProgram("promtool"), "needs promtool"))
struct AlertVerdictTests {
    typealias Subject = AlertSubject

    @Test func alertThatAlreadyFires_hasNoTimeUntilItFires() throws {
        let report = try Subject(expression: "consul_server_isLeader == 0", steps: [Self.totalOutage]).test()
        expectEqual(report.alerts[0].scenarios[0].fired, 1)
        expectNil(report.alerts[0].scenarios[0].firesAfter)
    }

    @Test func builtInLoad_failsOnlyBrokenAlerts() throws {
        let sound = [
            #"consul_health_service_status{status="warning"} == 1"#,
            #"count(consul_health_service_status{status="warning"} == 1) > 0"#,
            #"sum(consul_health_service_status{status="critical"}) > 50"#,
            #"consul_health_node_status{check!="serfHealth",status="critical"} == 1"#,
            "sum by (service_name) (consul_catalog_service_node_healthy) < 5",
            "absent(consul_health_service_status)",
            "delta(consul_catalog_services[1m]) < -5",
            "rate(consul_raft_apply[1m]) > 0.01",
        ]
        let broken = [
            #"consul_health_service_status{status="passing"} == 1"#,
            "sum(consul_catalog_service_node_healthy) > 0",
            "consul_up == 1",
        ]
        let rules = (sound + broken).enumerated().map { "{alert: A\($0), expr: '\($1)'}" }.joined(separator: ", ")
        let file = try RuleFile(parsing: Array("groups: [{name: a, rules: [\(rules)]}]".utf8), name: "a.yml")
        var options = AlertTest.Options(Scraping(hasExporter: true))
        options.outage = .seconds(30)

        let scenarios = try ["acl-not-found", "agent-restart-with-locks"].map { try Scenario(named: $0) }
        let report = try AlertTest(file, options).run(scenarios, seeds: 1...1)
        expectEqual(zip(sound + broken, report.alerts).filter { $1.verdict.isFailure }.map(\.0), broken)
    }

    private static let totalOutage = #"step { at = "1s"  crash = "servers"  for = "30s" }"#
    static let down = #"up{job="consul"} == 0"#
    private static let missing = #"sum(up{job="consul"}) < 3"#
    private static let bothLosses = [Subject.quorumLoss, Subject.leaderLoss]
    static let failingCheck = #"step { at = "1s"  mark = "web"  status = "critical" }"#
    static let underLoad = #"load "a" { writers = 1  rate = "1/s"  keys = "a/" }"# + "\n" + Subject.leaderLoss

    static let rows: [AlertJudge.Requirement: (correct: Subject, buggy: Subject, reason: String)] = [
        .silentBeforeFault: (
            Subject(expression: #"sum(consul_health_service_status{status="critical"}) > 0"#, steps: [failingCheck]),
            Subject(expression: #"count(consul_health_service_status{status="critical"}) > 0"#),
            "fires before the fault"
        ),
        .silentWithoutFault: (
            Subject(expression: #"sum(increase(consul_raft_state_leader[2m])) > 0"#),
            Subject(expression: "max(consul_raft_last_index) > 200", steps: [underLoad]),
            "runs without its faults"
        ),
        .fires: (
            Subject(expression: missing, job: Subject.discovered),
            Subject(expression: down, job: Subject.discovered),
            "never fires: closest in 0.hcl, where it was pending"
        ),
        .firesReliably: (
            Subject(expression: down, seeds: 3),
            Subject(expression: down, job: Subject.single, seeds: 6),
            "; Prometheus does not scrape s2, s3"
        ),
        .survivesDiscovery: (
            Subject(expression: #"sum(up{job="consul"}) < 2"#, job: Subject.discovered, steps: bothLosses),
            Subject(
                expression: "min(up) == 0 or consul_up == 2",
                wait: "90s",
                job: Subject.discovered,
                steps: bothLosses
            ),
            "misses a dead agent in 1.hcl"
        ),
        .passesLint: (
            Subject(expression: down + " or consul_up == 0"),
            Subject(expression: down + " or consul_upp == 0"),
            "may not work"
        ),
    ]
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
