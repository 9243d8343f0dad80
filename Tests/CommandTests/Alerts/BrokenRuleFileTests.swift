// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import Scenarios
@testable import fake_consul

/// A hundred errors in rule files. Each is reported with its location.
struct BrokenRuleFileTests {
    @Test(arguments: mistakes)
    func mistake_isExplained(_ file: String, _ explanation: String) {
        let reason: String?
        do {
            reason = try RuleFile(parsing: Array(file.utf8), name: "a.yml").rules.first?.syntaxError
        } catch {
            reason = error.reason
        }
        expect(reason ?? "", hasPrefix: "a.yml:" + explanation)
    }

    private static let mistakes = table.split(separator: "\n").map { line in
        let parts = line.split(separator: " ⇒ ", maxSplits: 1).map(String.init)
        let start = "groups:\n- name: a\n  rules:\n  - "
        let file: String
        switch parts[0].prefix(5) {
        case "RULE ":
            file = start + "{" + parts[0].dropFirst(5) + "}"
        case "EXPR ":
            file = start + "alert: A\n    expr: '" + parts[0].dropFirst(5) + "'"
        default:
            file = parts[0].split(separator: "\\n", omittingEmptySubsequences: false).joined(separator: "\n")
        }

        return (file, parts[1])
    }

    /// The files, and the prefixes of their error messages. `RULE` stands for a file with this rule, and `EXPR` for one
    /// with this expression.
    private static let table = #"""
        groups ⇒ 1:1: a rule file must start with groups:
        groups: 3 ⇒ 1:1: groups: must be a list, not 3
        groups: x ⇒ 1:1: groups: must be a list, not "x"
        - a ⇒ 1:1: a rule file must start with groups:
        group: [] ⇒ 1:1: group: unknown field; did you mean groups?
        Groups: [] ⇒ 1:1: Groups: unknown field; did you mean groups?
        groups: []\ngroups: [] ⇒ 2:1: duplicate key groups
        groups:\n- name a ⇒ 2:3: groups: must be an object, not "name a"
        groups:\n- name: a\n rules: [] ⇒ 3:2: this line is indented too far, or the one above too little
        groups:\n- name: a\n   rules: [] ⇒ 3:9: this line is indented too far
        groups:\n- name: a\n	rules: [] ⇒ 3:1: tabs are not allowed for indentation: use spaces
        groups:\n- rules: [] ⇒ 2:3: name: is required
        groups:\n- {name: a, rules: 3} ⇒ 2:20: rules: must be a list, not 3
        groups:\n- {name: a, rules: [x]} ⇒ 2:21: rules: must be an object, not "x"
        groups:\n- {name: a, rule: []} ⇒ 2:19: rule: unknown field; did you mean rules?
        groups:\n- {name: a, intervall: 1m, rules: []} ⇒ 2:24: intervall: unknown field; did you mean interval?
        groups:\n- {name: a, query_offset: 5, rules: []} ⇒ 2:27: query_offset: must be a duration such as 5m
        groups:\n- {name: a, query_offset: 1s1m, rules: []} ⇒ 2:27: query_offset: must be a duration such as 5m
        groups:\n- {name: a, rules: {alert: A, expr: x}} ⇒ 2:20: rules: must be a list; start each entry with a dash
        groups: {name: a, rules: []} ⇒ 1:1: groups: must be a list; start each entry with a dash
        groups:\n- {name: a, for: 5m, rules: []} ⇒ 2:18: for: unknown field
        groups:\n- name: a\n  name: b ⇒ 3:3: duplicate key name
        RULE expr: x ⇒ 4:5: rules: needs alert or record
        RULE alert: A ⇒ 4:5: expr: must be a PromQL expression
        RULE alert: A, expr:  ⇒ 4:22: expr: must be a PromQL expression
        RULE alert: A, expr: [] ⇒ 4:22: expr: must be a PromQL expression
        RULE alert: A, expr: {a: b} ⇒ 4:22: expr: must be a PromQL expression
        RULE alert: A, exp: x ⇒ 4:21: exp: unknown field; did you mean expr?
        RULE alert: A, record: b, expr: x ⇒ 4:5: rules: has both alert and record
        RULE alert: A, expr: x, for: soon ⇒ 4:30: for: must be a duration such as 5m, not soon
        RULE alert: A, expr: x, for: 5 ⇒ 4:30: for: must be a duration such as 5m, not 5
        RULE alert: A, expr: x, for: 5 m ⇒ 4:30: for: must be a duration such as 5m, not 5 m
        RULE alert: A, expr: x, for: -5m ⇒ 4:30: for: must be a duration such as 5m, not -5m
        RULE alert: A, expr: x, for: 1.5m ⇒ 4:30: for: must be a duration such as 5m, not 1.5m
        RULE alert: A, expr: x, for: [5m] ⇒ 4:30: for: must be a duration such as 5m
        RULE alert: A, expr: x, For: 5m ⇒ 4:30: For: unknown field; did you mean for?
        RULE alert: A, expr: x, keep_firing_for: x ⇒ 4:42: keep_firing_for: must be a duration such as 5m, not x
        RULE record: a, expr: x, for: 5m ⇒ 4:31: for: only allowed in alerting rules
        RULE record: a, expr: x, keep_firing_for: 5m ⇒ 4:43: keep_firing_for: only allowed in alerting rules
        RULE alert: A, expr: x, labels: critical ⇒ 4:33: labels: must be a map of strings
        RULE alert: A, expr: x, labels: [critical] ⇒ 4:33: labels: must be a map of strings
        RULE alert: A, expr: x, labels: {severity: {a: b}} ⇒ 4:44: severity: must be a string
        RULE alert: A, expr: x, label: {a: b} ⇒ 4:32: label: unknown field; did you mean labels?
        RULE alert: A, expr: x, annotation: {a: b} ⇒ 4:37: annotation: unknown field; did you mean annotations?
        RULE alert: A, expr: x, annotations: {summary: [a]} ⇒ 4:48: summary: must be a string
        RULE alert: A, expr: x, annotations: {summary: {{ $value }}} ⇒ 4:49: a string that starts with {{ must be quoted
        RULE alert: A, alert: B, expr: x ⇒ 4:16: duplicate key alert
        RULE alert: [A], expr: x ⇒ 4:13: alert: must be a string, not a list
        EXPR sum(x ⇒ 5:5: expr: expected a comma or ), not the end, after "sum(x"
        EXPR sum(x)) ⇒ 5:5: expr: unexpected ), after "sum(x)"
        EXPR x > ⇒ 5:5: expr: expected a metric or a number, not the end, after "x >"
        EXPR > 3 ⇒ 5:5: expr: expected a metric or a number, not >, at the start
        EXPR x > > 3 ⇒ 5:5: expr: expected a metric or a number, not >, after "x > "
        EXPR x = 3 ⇒ 5:5: expr: unexpected =, after "x "
        EXPR x === 3 ⇒ 5:5: expr: expected a metric or a number, not =, after "x =="
        EXPR x =! 3 ⇒ 5:5: expr: unexpected !, after "x ="
        EXPR x y ⇒ 5:5: expr: unexpected y, after "x "
        EXPR x{ ⇒ 5:5: expr: expected a label, not the end, after "x{"
        EXPR x{a} ⇒ 5:5: expr: expected =, !=, =~ or !~, not }, after "x{a"
        EXPR x{a=} ⇒ 5:5: expr: expected a quoted string, not }, after "x{a="
        EXPR x{a=b} ⇒ 5:5: expr: expected a quoted string, not b, after "x{a="
        EXPR x{a="b" ⇒ 5:5: expr: expected a comma or }, not the end, after "x{a=\"b\""
        EXPR x{a="b" b="c"} ⇒ 5:5: expr: expected a comma or }, not b, after "x{a=\"b\" "
        EXPR x{"a" "b"} ⇒ 5:5: expr: expected =, !=, =~ or !~, not "b", after "x{\"a\" "
        EXPR x{a=="b"} ⇒ 5:5: expr: expected =, !=, =~ or !~, not ==, after "x{a"
        EXPR x{a="b} ⇒ 5:5: expr: unterminated string, after "x{a="
        EXPR x{a="\d"} ⇒ 5:5: expr: "\d" has an unknown escape, after "x{a="
        EXPR x[5m ⇒ 5:5: expr: expected ], not the end, after "x[5m"
        EXPR x[5 * y] ⇒ 5:5: expr: expected a duration such as 5m, not 5, after "x["
        EXPR x[] ⇒ 5:5: expr: expected a duration such as 5m, not ], after "x["
        EXPR x[m] ⇒ 5:5: expr: expected a duration such as 5m, not m, after "x["
        EXPR rate(x[5 minutes]) ⇒ 5:5: expr: expected ], not minutes, after "rate(x[5 "
        EXPR rate(x[5minutes]) > 0 ⇒ 5:5: expr: 5minutes is neither a number nor a duration, after "rate(x["
        EXPR x offset ⇒ 5:5: expr: expected a duration such as 5m, not the end, after "x offset"
        EXPR x offset 1e99 ⇒ 5:5: expr: expected a duration such as 5m, not 1e99, after "x offset "
        EXPR sum by (a b) (x) ⇒ 5:5: expr: expected a comma or ), not b, after "sum by (a "
        EXPR sum by a (x) ⇒ 5:5: expr: expected (, not a, after "sum by "
        EXPR sum by (a (x) ⇒ 5:5: expr: expected a comma or ), not (, after "sum by (a "
        EXPR sum(x,,y) ⇒ 5:5: expr: expected a metric or a number, not ,, after "sum(x,"
        EXPR x and ⇒ 5:5: expr: expected a metric or a number, not the end, after "x and"
        EXPR x && y ⇒ 5:5: expr: unexpected &, after "x "
        EXPR x || y ⇒ 5:5: expr: unexpected |, after "x "
        EXPR !x ⇒ 5:5: expr: unexpected !, at the start
        EXPR x ? 1 : 0 ⇒ 5:5: expr: unexpected ?, after "x "
        EXPR x > 5% ⇒ 5:5: expr: expected a metric or a number, not the end, after "x > 5%"
        EXPR x > 5ms10 ⇒ 5:5: expr: 5ms10 is neither a number nor a duration, after "x > "
        EXPR 3x > 1 ⇒ 5:5: expr: 3x is neither a number nor a duration, at the start
        EXPR $x > 1 ⇒ 5:5: expr: unexpected $, at the start
        EXPR x; y ⇒ 5:5: expr: unexpected ;, after "x"
        EXPR () ⇒ 5:5: expr: expected a metric or a number, not ), after "("
        EXPR {}} ⇒ 5:5: expr: unexpected }, after "{}"
        EXPR x on (a) y ⇒ 5:5: expr: unexpected on, after "x "
        EXPR x * on a y ⇒ 5:5: expr: expected (, not a, after "x * on "
        EXPR x == "critical" == ⇒ 5:5: expr: expected a metric or a number, not the end, after "x == \"critical\" =="
        groups:\n- name: a\n  rules:\n  - alert: A\n    expr: x\n   for: 5m ⇒ 6:4: this line is indented too far, or t
        groups:\n- name: a\n  rules:\n  - alert: A\n    expr: x\n      for: 5m ⇒ 6:10: this line is indented too far
        groups:\n- name: a\n  rules:\n  - alert: A\n    expr: |x\n ⇒ 5:12: unexpected x in a block scalar header
        groups:\n- name: a\n  rules:\n  - alert: A\n    expr: "x\n ⇒ 5:11: unterminated string
        groups:\n- name: a\n  rules:\n  - alert: A\n    expr: 'x' > 3 ⇒ 5:15: unexpected > after the value
        groups:\n- name: a\n  rules:\n  - &a\n    alert: A ⇒ 4:5: expr: must be a PromQL expression
        groups:\n- name: a\n  rules:\n  - <<: *a ⇒ 4:9: unknown anchor a
        groups:\n- name: a\n  rules:\n  alert: A\n  expr: x ⇒ 4:3: alert: unknown field
        groups:\n  name: a\n  rules:\n  - alert: A\n     expr: x ⇒ 5:10: this line is indented too far
        {groups: [{name: a, rules: [{alert: A, expr: x}]} ⇒ 1:50: expected a comma or ], not the end of the file
        [groups] ⇒ 1:1: a rule file must start with groups:
        scrape_configs:\n- job_name: consul ⇒ 1:1: this is a Prometheus configuration
        """#
}
