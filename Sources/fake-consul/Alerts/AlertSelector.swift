// SPDX-License-Identifier: MIT

import FakeConsul

/// The subject of a condition on alerts, such as `NodeDown{node='c2'}`. Either part can be missing.
struct AlertSelector {
    private let name: String
    private let matchers: [PromQL.Matcher]

    init(_ text: String) throws(FakeConsulError) {
        // Unlike a metric's name, that of an alert can have any character.
        let head = text.prefix { $0 != "{" }
        name = head.split { " '\"".contains($0) }.joined(separator: " ")

        let labels = text.dropFirst(head.count)
        guard labels.isEmpty || labels.last == "}", let query = try? PromQL("ALERTS" + labels),
            case .selector = query.kind, let selector = query.selectors.first?.selector, selector.metric == "ALERTS"
        else {
            throw FakeConsulError("expected labels as in PromQL, such as {node='c2'}, not \(labels)")
        }
        matchers = selector.matchers
        for matcher in matchers {
            try matcher.checkRegularExpression()
        }
    }

    func matches(_ labels: LabelSet) -> Bool {
        (name.isEmpty || name == labels["alertname"]) && matchers.allSatisfy { $0.matches(labels[$0.label] ?? "") }
    }

    /// Returns false if the rule's name or its constant labels exclude all its alerts.
    func canMatch(_ rule: RuleFile.Rule) -> Bool {
        let constants = rule.labels.filter { !$0.value.contains("{{") }.merging(["alertname": rule.name]) { $1 }
        return (name.isEmpty || name == rule.name)
            && matchers.allSatisfy { constants[$0.label].map($0.matches) ?? true }
    }

    /// Throws unless it can match an alert under test.
    func check(against test: LoadedAlertRules) throws(FakeConsulError) {
        guard !test.alerts.contains(where: { canMatch($0.rule) }) else { return }

        if !name.isEmpty {
            try test.file.requireAlert(name)
        }
        if let rule = test.file.alerts.first(where: canMatch) {
            let reason = test.others.contains(rule.name) ? "it uses no metric of Consul" : "it is skipped"
            throw FakeConsulError("\(rule.name) is not evaluated, because \(reason)")
        }

        let labels = matchers.isEmpty ? "" : " with " + matchers.map(\.text).joined(separator: " and ")
        throw FakeConsulError("\(test.file.name) has no alert\(name.isEmpty ? "" : " " + name)\(labels)")
    }

    /// Returns a matcher that needs a label which none of these alerts has, as after an aggregation.
    func matcher(missingFrom alerts: [LabelSet]) -> PromQL.Matcher? {
        matchers.first { matcher in
            !alerts.isEmpty && !matcher.matches("") && alerts.allSatisfy { $0[matcher.label] == nil }
        }
    }

    /// Returns a matcher for a label that neither the rule nor one of its input series provides.
    func impossibleMatcher(for rule: RuleFile.Rule, in file: RuleFile, inputs: [LabelSet]) -> PromQL.Matcher? {
        let sources = [rule] + file.rules.filter { !$0.isAlert }
        return matchers.first { matcher in
            // Functions such as `label_replace` and `absent` take labels from the expression.
            let isSet = sources.contains {
                $0.labels[matcher.label] != nil || $0.expression.contains(GoQuote.quote(matcher.label))
                    || $0.expression.contains(matcher.text)
            }
            return !isSet && matcher.label != "alertname" && !matcher.matches("")
                && !inputs.contains { matcher.matches($0[matcher.label] ?? "") }
        }
    }
}

extension PromQL.Matcher {
    init(label: String, oneOf values: [String]) {
        let patterns = values.map { $0.map { #"\.+*?()|[]{}^$"#.contains($0) ? "\\\($0)" : "\($0)" }.joined() }
        self.init(label: label, sign: "=~", value: patterns.joined(separator: "|"))
    }

    /// Parses an entry of a route's `matchers` in Alertmanager: `page=true`, or `{page="true", team=~"db|infra"}`.
    static func ofRoute(_ text: String) throws(FakeConsulError) -> [Self] {
        let list = text.trimmingASCIISpaces()
        var matchers: [Self] = []
        if case .selector(let selector)? = try? PromQL(list.hasPrefix("{") ? list : "{\(list)}").kind {
            matchers = selector.metric == nil ? selector.matchers : []
        } else if let matcher = Self(unquoted: list) {
            matchers = [matcher]
        }

        guard !matchers.isEmpty else {
            throw FakeConsulError("expected a label matcher such as page=true, not \(GoQuote.quote(text))")
        }
        for matcher in matchers {
            try matcher.checkRegularExpression()
        }
        return matchers
    }

    /// Parses a single matcher whose value has no quotes, because a shell removes them.
    private init?(unquoted text: String) {
        let label = text.prefix { !"=!".contains($0) }
        let rest = text[label.endIndex...]
        guard let sign = Self.signs.first(where: rest.hasPrefix) else { return nil }

        let value = String(rest.dropFirst(sign.count)).trimmingASCIISpaces()
        self.init(label: String(label).trimmingASCIISpaces(), sign: sign, value: value)
        guard self.label.isLabelName, !value.contains(where: "\"',=".contains) else { return nil }
    }

    fileprivate func checkRegularExpression() throws(FakeConsulError) {
        if sign.hasSuffix("~"), RegularExpression.anchored(value) == nil {
            throw FakeConsulError("invalid regular expression in \(text)")
        }
    }
}

extension RuleFile {
    func requireAlert(_ alert: String) throws(FakeConsulError) {
        let names = alerts.map(\.name).unique
        guard !names.contains(alert) else { return }

        let list = names.isEmpty ? "" : "; its alerts are " + names.prefix(20).joined(separator: ", ")
        let hint = SpellingSuggestion.hint(for: alert, among: names) ?? list
        throw FakeConsulError("\(name) has no alert \(GoQuote.quote(alert))\(hint)")
    }
}
