// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

/// Wrong labels are found anywhere in a rule.
struct RuleLabelsTests {
    private static let scraping = Scraping(hasExporter: true, hidesHostname: true)

    @Test func wrongLabels_areAllFound_withTheRightOnes() throws {
        let file = try RuleFile(parsing: Fixtures.rules("labels/wrong"), name: "wrong.yml")
        let findings = RuleLint.check(file, Self.scraping)
        expectEqual(findings.map(\.rule), file.alerts.map(\.name))
        expectEqual(findings.count, 20)
        expectEqual(
            findings.map { $0.reason.split(separator: "; ").last.map(String.init) ?? "" },
            [
                "use method",
                "use member",
                "use service_name",
                "use status",
                "use service_name",
                "use service_name",
                "use node",
                "use path",
                "use member",
                "use version",
                "use check",
                "use role",
                "use member",
                "use service_name",
                "it has service_id, node and service_name",
                "add by (node)",
                "use datacenter",
                "it only has target labels, such as instance",
                "use network",
                "it only has the labels that its selector matches with =",
            ]
        )
    }

    /// Metrics, targets, aggregations, functions, operators and recording rules all add labels.
    @Test func rightLabels_haveNoFindings() throws {
        let file = try RuleFile(parsing: Fixtures.rules("labels/right"), name: "right.yml")
        expectGreaterThan(file.rules.count, 20)
        expectEqual(RuleLint.check(file, Self.scraping).map { "\($0.rule) \($0.text)" }, [])
    }

    /// A wrong label in a template is reported at the template's location.
    @Test func template_hasItsOwnLocation() throws {
        let text = """
            groups:
            - name: a
              rules:
              - alert: A
                expr: consul_serf_lan_member_status == 4
                annotations:
                  summary: "{{ $value }}"
                  description: '{{ index $labels "node" }} {{ .Labels.host }}'
            """

        let findings = RuleLint.check(
            try RuleFile(parsing: Array(text.utf8), name: "a.yml"),
            Self.scraping
        )
        expectEqual(findings.map(\.kind), [.emptyLabel, .emptyLabel])
        expectEqual(findings.map(\.line), [8, 8])
        expectEqual(
            findings.first?.text,
            "has an empty label in a template: consul_serf_lan_member_status has no label node; use member"
        )
    }

    @Test func misspelledQuantile_hasTheRightLabel() throws {
        let rule: JSONValue = [
            "alert": "A",
            "expr": #"consul_raft_leader_lastContact{quantil="0.9"} > 200"#,
        ]

        let file: JSONValue = ["groups": .array([["name": "a", "rules": .array([rule])]])]
        let findings = RuleLint.check(try RuleFile(parsing: file.json, name: "a.yml"), Self.scraping)
        expectEqual(
            findings.map(\.reason),
            ["consul_raft_leader_lastContact has no label quantil; use quantile"]
        )
    }

    /// With Prometheus' configuration, its labels are known.
    @Test func configuredLabels_areTheOnlyOnesOfTargets() throws {
        let configuration = """
            global: {external_labels: {cluster: a}}
            scrape_configs:
              - job_name: consul
                metrics_path: /v1/agent/metrics
                static_configs: [{targets: ["a:8500"], labels: {rack: r1}}]
                relabel_configs: [{source_labels: [__address__], target_label: machine}]
            """

        var scraping = try Scraping(parsing: Array(configuration.utf8), name: "prometheus.yml")
        scraping.hidesHostname = true

        func findings(_ label: String, _ scraping: Scraping) throws -> [String] {
            let rule: JSONValue = [
                "alert": "A",
                "expr": .string("max by (\(label)) (consul_raft_last_index) > 9"),
            ]
            let file: JSONValue = ["groups": .array([["name": "a", "rules": .array([rule])]])]
            return RuleLint.check(try RuleFile(parsing: file.json, name: "a.yml"), scraping).map(\.reason)
        }

        for label in ["rack", "machine", "cluster", "instance"] {
            try expectEqual(findings(label, scraping), [], label)
        }

        try expectEqual(findings("pod", scraping).count, 1)
        try expectEqual(findings("pod", Self.scraping), [])
        try expectEqual(findings("rack", Self.scraping).count, 1)
    }

    /// The format of the servers' Raft logs depends on the release that they were first started with.
    @Test(arguments: [
        ("1.16", "consul_raft_boltdb_storeLogs_count", "consul_raft_wal_log_appends"),
        ("1.22", "consul_raft_wal_log_appends", "consul_raft_boltdb_storeLogs_count"),
    ])
    func release_hasItsOwnMetrics(_ release: String, _ known: String, _ unknown: String) throws {
        var scraping = Self.scraping
        scraping.release = ConsulRelease(release)
        let rules = [known, unknown].map { name -> JSONValue in
            ["alert": .string(name), "expr": .string("increase(\(name)[5m]) > 9")]
        }
        let file: JSONValue = ["groups": .array([["name": "a", "rules": .array(rules)]])]
        let findings = RuleLint.check(try RuleFile(parsing: file.json, name: "a.yml"), scraping)
        expectEqual(findings.map(\.rule), [unknown])
        expectEqual(findings.first?.reason.contains("does not exist in Consul \(release)"), true)
    }
}
