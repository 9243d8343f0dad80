// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Foundation
import Testing

@testable import Scenarios
@testable import fake_consul

/// The alerts and the dashboard in `docs/alerts` use only what exists.
struct DocumentedAlertsTests {
    private static let scraping = Scraping(hasExporter: true, hidesHostname: true)

    @Test func alerts_haveNoFindings() throws {
        let file = try RuleFile(
            parsing: Fixtures.file("docs/alerts/consul-alerts.yml"),
            name: "consul-alerts.yml"
        )
        expectAtLeast(file.alerts.count, 5)
        expect(RuleLint.check(file, Self.scraping).isEmpty)
    }

    @Test func recommendedExpressions_passLint() throws {
        let page = String(decoding: try Fixtures.file("docs/reference/alerts.md"), as: UTF8.self)
        let rows = page.split(separator: "\n").drop { !$0.contains("Write instead") }.dropFirst(2)
        let expressions = rows.compactMap { $0.split(separator: "`").dropLast().last }.filter { !$0.hasSuffix("*") }
        expectAtLeast(expressions.count, 4)
        for expression in expressions {
            try expectEqual(AlertSubject(expression: String(expression)).lint().map(\.verdict.name), ["passed"])
        }
    }

    @Test func dashboard_showsMetricsThatExist() throws {
        let dashboard = try require(JSONValue.reading(try Fixtures.file("docs/alerts/grafana-dashboard.json")))
        let queries =
            dashboard["panels"]?.elements.flatMap { $0["targets"]?.elements ?? [] }.compactMap { $0["expr"]?.text }
            ?? []
        expectAtLeast(queries.count, 20)

        for query in queries {
            let expression = query.replacingOccurrences(of: "$__rate_interval", with: "1m")
            let rule: JSONValue = ["record": "a:b", "expr": .string(expression)]
            let file: JSONValue = ["groups": .array([["name": "a", "rules": .array([rule])]])]
            let findings = RuleLint.check(try RuleFile(parsing: file.json, name: "a.yml"), Self.scraping)
            expect(findings.isEmpty, "\(query): \(findings.first?.reason ?? "")")
        }
    }

    /// The published rules, as far as they can work, have no findings with the right sources.
    @Test(arguments: ["awesome-prometheus-alerts", "consul-mixin", "consul-documentation"])
    func publishedRules_useMetricsThatExist(_ name: String) throws {
        let file = try RuleFile(parsing: Fixtures.rules(name), name: name)
        expectEqual(RuleLint.check(file, Self.scraping).map(\.reason), [])
    }

    /// Every other published rule works, except those that compare a counter with a number.
    @Test func otherRules_workUnlessTheyCompareACounterWithANumber() throws {
        let file = try RuleFile(parsing: Fixtures.rules("everything-else"), name: "else")
        let findings = RuleLint.check(file, Self.scraping)
        expectEqual(findings.map(\.rule), ["NeverLed", "Candidates", "CallsFailed", "RequestsSlow"])
        expect(findings.allSatisfy { $0.kind == .mayNotWork && $0.reason.contains("; compare increase(") })
    }

    /// With the configuration for the simulation, the documented alerts have the right jobs.
    @Test func configuration_fitsTheAlerts() throws {
        let text = try Fixtures.file("docs/alerts/prometheus.yml")
        var scraping = try Scraping(parsing: text, name: "prometheus.yml")
        scraping.hidesHostname = true
        expect(scraping.hasAgents)
        expect(scraping.hasExporter)

        let file = try RuleFile(
            parsing: Fixtures.file("docs/alerts/consul-alerts.yml"),
            name: "consul-alerts.yml"
        )
        expectEqual(RuleLint.check(file, scraping).map(\.reason), [])
    }

    @Test func wildRules_useTwoMetricsThatDoNotExist() throws {
        let file = try RuleFile(parsing: Fixtures.rules("found-in-the-wild"), name: "wild")
        let findings = RuleLint.check(file, Self.scraping)
        expectEqual(findings.map(\.rule), ["SlowRequests", "NodeCritical"])
        expect(findings.allSatisfy { $0.kind == .neverFires })
    }
}
