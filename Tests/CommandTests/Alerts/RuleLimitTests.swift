// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import fake_consul

/// Rule files that are too large are rejected when they are read, which is before promtool starts.
struct RuleLimitTests {
    private func error(_ text: String) -> String {
        let error = #expect(throws: FakeConsulError.self) { try RuleFile(parsing: Array(text.utf8), name: "a.yml") }
        return error?.reason ?? ""
    }

    private func group(_ rules: String) -> String {
        "groups: [{name: a, rules: [\(rules)]}]"
    }

    private func list(_ count: Int, _ element: (Int) -> String) -> String {
        (0..<count).map(element).joined(separator: ", ")
    }

    @Test(
        .largeStack,
        arguments: [
            ("(", 70, "nested too deeply; the limit is 64 levels"),
            ("-", 70, "nested too deeply; the limit is 64 levels"),
            ("x + ", 1_001, "too many operators; the limit is 1000"),
            ("(", 70_000, "longer than 64 KiB"),
            ("max_over_time(x[1h:1ms]) + ", 1, "too many steps; the limit is 1000000"),
        ]
    )
    func largeExpression_isRejected(part: String, count: Int, message: String) {
        let expression = String(repeating: part, count: count) + "x"
        expect(error(group("{alert: A, expr: '\(expression)'}")), contains: message)
    }

    @Test func subqueryOverAYear_isAccepted() throws {
        try expectEqual(PromQL("max_over_time(x[1y:1m])").lookback, .seconds(365 * 86_400))
    }

    @Test func rules_areCounted_afterAliasesHaveRepeatedThem() {
        let rules = "&a {alert: A, expr: x}, " + list(100) { _ in "*a" }
        let text = "groups: [{name: a, rules: &r [\(rules)]}, " + list(100) { "{name: g\($0), rules: *r}" } + "]"
        expectEqual(error(text), "a.yml: the file has 10201 rules, and the limit is 10000")
    }

    @Test func chainOfRecordingRules_isLimited() {
        let rules = list(102) { "{record: r\($0 + 1), expr: r\($0)}" }
        expect(error(group(rules)), contains: "r102 depends on too many recorded metrics; the limit is 100")
    }

    @Test func labelsAndFields_areLimited() {
        let members = list(300) { "k\($0): a" }
        expect(error(group("{alert: A, expr: x, labels: {\(members)}}")), contains: "at most 256 entries")
        expect(error(group("{alert: A, expr: x, \(members)}")), contains: "at most 256 fields")
    }

    @Test func entriesOfAConfigMap_shareTheLimitForAliases() {
        let entry = "groups: []\\na: &a \(String(repeating: "x", count: 10_000))\\nb: [" + list(250) { _ in "*a" } + "]"
        expect(error("kind: ConfigMap\ndata: {a: \"\(entry)\", b: \"\(entry)\"}"), contains: "at most 4 MiB")
    }
}
