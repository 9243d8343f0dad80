// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import fake_consul

/// The expressions and fields that rule files have gained since Prometheus 2.42, and those of other evaluators.
struct RuleSyntaxTests {
    private func file(group: String = "", _ rule: String) throws -> RuleFile {
        try RuleFile(parsing: Array("groups: [{name: a, \(group) rules: [{\(rule)}]}]".utf8), name: "a.yml")
    }

    @Test(arguments: [
        (#"errors{"service.name"="shop"}"#, "errors", #""service.name"="shop""#),
        (#"{"http.errors"}"#, "http.errors", ""),
        (#"{'job'=~"a", "up",}"#, "up", #"job=~"a""#),
        (#"sum by ("a.b") (x) / on ("a.b") group_left ("c.d") y"#, "x", ""),
    ])
    func quotedNames_areRead(expression: String, metric: String, matchers: String) throws {
        let selector = try require(PromQL(expression).selectors.first?.selector)
        expectEqual(selector.metric, metric)
        expectEqual(selector.matchers.map(\.text).joined(), matchers)
    }

    @Test(arguments: [
        ("rate(x[300])", 300), ("x[1.5]", 1.5), ("x[1_000:10]", 1_000), ("x[(1m + 30) * 2:]", 180),
        ("x offset 90", 90), ("x offset -90", 0), ("x offset 1m * 2", 60), ("x offset (1m * 2)", 120),
        ("x offset 1m [5m:1m]", 360),
    ])
    func numbers_areDurations(expression: String, seconds: Double) throws {
        try expectEqual(PromQL(expression).lookback.inSeconds, seconds)
    }

    @Test(arguments: ["x < 14d", "x < 2 * 1w", "x < 1_209_600"])
    func durations_areNumbers(expression: String) throws {
        try expectEqual(Comparison(in: expression, PromQL(expression))?.number, 1_209_600)
    }

    @Test func ranges_areOpened_unlessTheyAreComputed() {
        expectEqual(Promtool.withOpenRanges("a[300] + b[1m:5s] + c[2 * 1m]"), "a[299999ms] + b[59999ms:5s] + c[2 * 1m]")
    }

    @Test(arguments: [
        ("page=true", #"page="true""#), (" team =~ db|infra ", #"team=~"db|infra""#), ("page!=", #"page!="""#),
        (#"a="b", c!~"d,e""#, #"a="b" c!~"d,e""#), (#"{"a.b"='c'}"#, #""a.b"="c""#),
    ])
    func matchersOfARoute_needNoQuotes(text: String, matchers: String) throws {
        try expectEqual(PromQL.Matcher.ofRoute(text).map(\.text).joined(separator: " "), matchers)
    }

    @Test func template_canNameAnyLabel() throws {
        let rule = try file(#"alert: A, expr: x, annotations: {a: '{{ index $labels "a.b" }}'}"#).rules[0]
        expectEqual(rule.templates.flatMap(\.labels), ["a.b"])
    }

    @Test func labelsOfAGroup_yieldToThoseOfItsRule() throws {
        let rule = try file(group: "labels: {a: b, page: true},", "alert: A, expr: x, labels: {a: c}").rules[0]
        expectEqual(rule.labels, ["a": "c", "page": "true"])
    }

    @Test(arguments: [
        "eval_delay", "eval_offset", "eval_alignment", "evaluation_delay", "type", "concurrency", "params", "headers",
        "notifier_headers", "tenant", "debug", "update_entries_limit",
    ])
    func fieldOfAnotherEvaluator_makesLintInconclusive(field: String) throws {
        let rule = "alert: A, expr: up == 0"
        for file in [try file(group: "\(field): 1,", rule), try file("\(rule), \(field): 1")] {
            let verdict = try require(RuleLint.judge(file, Scraping(), among: [file]).first).verdict
            expectEqual(verdict.name, "inconclusive")
            expect(verdict.reason, contains: "\(field): this field is not simulated")
        }
    }
}
