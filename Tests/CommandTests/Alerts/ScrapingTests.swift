// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

struct ScrapingTests {
    private static let agents = "{job_name: a, metrics_path: /v1/agent/metrics"

    private static func job(_ name: String, _ hosts: String...) -> String {
        let targets = hosts.map { "'\($0):8500'" }.joined(separator: ", ")
        return "{job_name: \(name), metrics_path: /v1/agent/metrics, static_configs: [{targets: [\(targets)]}]}"
    }

    private func coverage(_ jobs: [String], _ corrections: [String: String] = [:]) throws -> ScrapeLog.Coverage {
        let scraping = try Scraping(
            parsing: Array("scrape_configs: [\(jobs.joined(separator: ", "))]".utf8),
            name: "p.yml",
            corrections: corrections,
            readFile: { _ in Array(#"[{"targets": ["listed:8500"]}]"#.utf8) }
        )
        let testbed = try EmbeddedTestbed(
            simulation: ["servers": "3", "clients": "3"],
            configuration: #"telemetry { prometheus_retention_time = "1h" }"#,
            seed: 1
        )
        let log = try ScrapeLog(testbed, ScrapeLog.Plan(scraping, metrics: []))
        log.start(after: .zero)
        log.recordHealthyState()
        return log.coverage
    }

    @Test(arguments: [
        ([job("a", "x", "y"), job("b", "p", "q", "r")], "x:8500 = client agent c1"),
        ([job("a", "x", "y", "z"), job("b", "consul-1", "consul-2", "consul-3")], "z:8500 = client agent c3"),
        ([job("a", "client-1", "server-1")], "server-1:8500 = server s1"),
        ([job("a", "x", "y", "z"), job("b", "z")], "job b, every 1m:\n  z:8500 = server s3"),
        (["\(agents), static_configs: [{targets: ['x:9100']}]}"], "always down"),
        ([job("a", "c2.example.com")], "c2.example.com:8500 = client agent c2"),
        (["\(agents), file_sd_configs: [{files: [a.json]}]}"], "listed:8500 = server s1"),
        ([job("a", "x"), "{job_name: b, static_configs: [{targets: ['x:9107']}]}"], "consul_exporter for server s1"),
    ])
    func roles_comeFromTheTargets_inAnyOrder(_ jobs: [String], _ line: String) throws {
        try expect(coverage(jobs).mapping.joined(separator: "\n"), contains: line)
        try expect(coverage(jobs.reversed()).mapping.joined(separator: "\n"), contains: line)
    }

    @Test func unclearRoles_areAGap_untilTheUserStatesThem() throws {
        let jobs = [Self.job("a", "x", "y", "z"), Self.job("b", "p", "q", "r")]
        try expect(coverage(jobs).gaps["b"] ?? "", contains: "-target b=servers")

        let corrected = try coverage(jobs, ["b": "servers", "x:8500": "c3"])
        expectEqual(corrected.gaps, [:])
        expectEqual(
            corrected.mapping.suffix(3),
            ["p:8500 = server s1", "q:8500 = server s2", "r:8500 = server s3"].map { "  " + $0 }[...]
        )
        expectEqual(corrected.mapping[1], "  x:8500 = client agent c3")
        expectNil(try? coverage(jobs, ["unknown": "servers"]))
        expectNil(try? coverage(jobs, ["x:8500": "unknown"]))
    }

    @Test(arguments: [
        ("source_labels: [a, b], target_label: c", "a=x b=Y c=x;Y"),
        ("source_labels: [a], target_label: b, replacement: $1_a", "a=x"),
        ("source_labels: [a], target_label: b, regex: '()(?P<n>.)', replacement: '${n}_$$'", "a=x b=x_$"),
        ("source_labels: [a, b], regex: x, action: keep", "dropped"),
        ("source_labels: [a], regex: x|z, action: drop", "dropped"),
        ("source_labels: [a], target_label: b, action: keepequal", "dropped"),
        ("source_labels: [a], target_label: b, action: dropequal", "a=x b=Y"),
        ("source_labels: [b], target_label: b, action: lowercase", "a=x b=y"),
        ("source_labels: [a], target_label: a, action: uppercase", "a=X b=Y"),
        ("regex: (a), replacement: c$1, action: labelmap", "a=x b=Y ca=x"),
        ("regex: a, action: labeldrop", "b=Y"),
        ("regex: a, action: labelkeep", "a=x"),
    ])
    func relabeling_changesLabels(_ step: String, _ expected: String) throws {
        let json = try LocatedDocument(parsingYAML: Array("{\(step)}".utf8)).value
        let labels = try require(RelabelRule.parse(json, at: "")).apply(to: ["a": "x", "b": "Y"])
        expectEqual(labels?.map { "\($0)=\($1)" }.sorted().joined(separator: " ") ?? "dropped", expected)
    }

    @Test(arguments: [
        ("a: 1", "p.yml:1:1: scrape_configs: no job scrapes Consul's agents"),
        ("scrape_configs: [{job_name: node}]", "p.yml:1:1: scrape_configs: no job scrapes Consul's agents"),
        (
            "scrape_configs: [\(agents), scrape_interval: 1h}]",
            "p.yml:1:82: scrape_interval: must be a duration from 1s to 5m, not 1h"
        ),
        (
            "scrape_configs: [\(agents), static_configs: [{targets: [x], labels: {a-b: c}}]}]",
            "p.yml:1:111: a-b: invalid label name"
        ),
        ("scrape_configs: [\(agents),\nscrape_timeout: 2m}]", "p.yml:2:17: scrape_timeout: must not exceed"),
        (
            "scrape_configs: [\(agents),\nstatic_configs: [{targets: ['http://a']}]}]",
            "p.yml:2:17: static_configs: http://a is not a host and port"
        ),
        ("scrape_configs: [", "p.yml:1:17: missing closing bracket"),
    ])
    func mistake_isExplained(_ file: String, _ explanation: String) {
        let error = #expect(throws: FakeConsulError.self) {
            try Scraping(parsing: Array(file.utf8), name: "p.yml")
        }
        expectEqual(error?.reason.hasPrefix(explanation), true, "\(error?.reason ?? "")")
    }
}
