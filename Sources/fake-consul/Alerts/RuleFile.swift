// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

struct RuleFile: Sendable {
    /// An alert, or a recording rule.
    struct Rule: Sendable {
        /// The alert's name, or the name of the recorded metric.
        let name: String
        let isAlert: Bool
        let expression: String
        let query: PromQL
        /// The condition; nil for others, such as `absent(...)`.
        let comparison: Comparison?
        /// The rule's `for`: how long the expression has to be true before the alert fires.
        let forDuration: Duration
        /// The rule's `keep_firing_for`: how long the alert keeps firing after the expression becomes false.
        let keepFiringFor: Duration
        /// The evaluation interval of the rule's group; nil for the global one.
        let interval: Duration?
        /// Its own labels, whose values can be templates.
        let labels: LabelSet
        /// A label whose template contains the value of the expression.
        let labelWithValue: String?
        /// The templates that Prometheus expands with an alert's labels.
        let templates: [Template]
        /// The location of the expression in the file.
        let line: Int
        let column: Int
    }

    /// A template such as `{{ $labels.node }} is down`.
    struct Template: Sendable {
        let labels: [String]
        let line: Int
        let column: Int
    }

    let name: String
    let rules: [Rule]
    private let content: JSONValue
    var alerts: [Rule] { rules.filter(\.isAlert) }
    var groupNames: [String] { content.list("groups").map { $0.text("name") } }

    /// Combines files that Prometheus loads together.
    init(merging files: [RuleFile]) {
        name = files.map(\.name).joined(separator: ", ")
        rules = files.flatMap(\.rules)
        content = Self.merged(files.map(\.content))
    }

    /// Reads a rule file, or Kubernetes manifests that contain rules.
    ///
    /// - Throws: `FakeConsulError` with the location: `rules.yml:9:5: exp: unknown field; did you mean expr?`.
    init(parsing text: [UInt8], name: String) throws(FakeConsulError) {
        self.name = name
        let sources = try RuleSource.all(in: text, name: name)
        var rules: [Rule] = []
        for source in sources {
            do throws(FakeConsulError) {
                rules += try Self.rules(of: source)
            } catch {
                throw FakeConsulError("\(name):\(source.document.locate(error))")
            }
        }

        self.rules = rules
        content = Self.merged(sources.map(\.content))
    }

    private static func rules(of source: RuleSource) throws(FakeConsulError) -> [Rule] {
        guard case .object = source.content else {
            throw FakeConsulError("a rule file must start with groups:", field: source.path)
        }

        let prefix = source.path.isEmpty ? "" : source.path + "."
        var rules: [Rule] = []
        for (group, members) in try Root(source.content, at: source.path).groups.enumerated() {
            for (number, definition) in members.rules.enumerated() {
                rules.append(
                    try Rule(
                        definition,
                        every: members.interval,
                        at: "\(prefix)groups[\(group)].rules[\(number)].",
                        in: source.document
                    )
                )
            }
        }

        return rules
    }

    /// Returns one rule file with all groups. Their names get a prefix, because Prometheus rejects duplicates.
    private static func merged(_ sources: [JSONValue]) -> JSONValue {
        if sources.count == 1 {
            return sources[0]
        }

        var groups: [JSONValue] = []
        for (number, source) in sources.enumerated() {
            for group in source.list("groups") {
                let name = JSONValue.string("\(number + 1)/\(group.text("name"))")
                groups.append(.object(group.members.filter { $0.name != "name" } + [("name", name)]))
            }
        }

        return ["groups": .array(groups)]
    }

    /// The label that identifies a rule, because several alerts can share a name.
    static let ruleIDLabel = "fake_consul_rule"

    /// The same file in JSON, which is YAML too, with the number of each alert as a label.
    var forPromtool: JSONValue {
        var number = -1
        return content.replacing("groups") { group in
            // Only Thanos and Mimir know these settings.
            let settings = group.members.filter { !["partial_response_strategy", "source_tenants"].contains($0.name) }
            return JSONValue.object(settings).replacing("rules") { rule in
                number += 1
                let expression = JSONValue.string(Promtool.withOpenRanges(rule.text("expr")))
                let members = rule.members.map { (name: $0.name, value: $0.name == "expr" ? expression : $0.value) }
                // On a recorded metric, the label would change which series an operator matches.
                guard rule["record"] == nil else { return .object(members) }
                var labels = members.first { $0.name == "labels" }?.value.members ?? []
                labels.append((Self.ruleIDLabel, .string("\(number)")))
                return .object(members.filter { $0.name != "labels" } + [("labels", .object(labels))])
            }
        }
    }
}

extension JSONValue {
    fileprivate func replacing(_ name: String, _ change: (JSONValue) -> JSONValue) -> JSONValue {
        .object(
            members.map { member in
                guard member.name == name else { return member }
                if case .object = member.value {
                    return (name, change(member.value))
                }
                return (name, .array(member.value.elements.map(change)))
            }
        )
    }
}

extension RuleFile.Rule {
    /// Returns false for a template that only chooses a text by the value, such as a severity.
    private static func printsValue(_ template: String) -> Bool {
        template.contains("$value") && !template.contains("if ")
    }

    fileprivate init(
        _ definition: RuleDefinition,
        every interval: Duration,
        at rule: String,
        in document: LocatedDocument
    ) throws(FakeConsulError) {
        let path = rule + "expr"
        let location = document.locate(FakeConsulError("", field: path))
        isAlert = definition.record.isEmpty
        name = isAlert ? definition.alert : definition.record
        expression = definition.expression
        forDuration = definition.forDuration
        keepFiringFor = definition.keepFiringFor
        self.interval = interval > .zero ? max(interval, Scraping.limits.lowerBound) : nil
        line = location.line
        column = location.column
        labels = LabelSet(definition.labels.members.map { ($0.name, $0.value.text) }) { $1 }
        labelWithValue = definition.labels.members.first { Self.printsValue($0.value.text) }?.name
        templates = [("labels", definition.labels), ("annotations", definition.annotations)].flatMap { kind, texts in
            texts.members.map { name, text in
                let location = document.locate(FakeConsulError("", field: "\(rule)\(kind).\(name)"))
                return RuleFile.Template(
                    labels: RuleFile.Template.labels(in: text.text),
                    line: location.line,
                    column: location.column
                )
            }
        }

        if definition.expression.isEmpty {
            throw FakeConsulError("must be a PromQL expression", field: path)
        }

        do throws(PromQLError) {
            query = try PromQL(definition.expression)
        } catch {
            let before = String(
                decoding: definition.expression.utf8.prefix(error.offset).suffix(24),
                as: UTF8.self
            )
            let location = error.offset == 0 ? "at the start" : "after \(GoQuote.quote(before))"
            throw FakeConsulError("\(error.reason), \(location)", field: path)
        }

        comparison = Comparison(in: expression, query)
    }
}

extension RuleFile.Template {
    /// Returns the label names in a Go template: `$labels.node`, `.Labels.node` or `index $labels "node"`.
    fileprivate static func labels(in text: String) -> [String] {
        // Inside `range` and `with`, the dot no longer refers to the alert.
        let hasLoop = text.contains("range") || text.contains("with")
        let starts = ["$labels.", "index $labels \""] + (hasLoop ? [] : [" .Labels.", "{.Labels."])
        var names: [String] = []
        for action in text.split(separator: "{{", omittingEmptySubsequences: false).dropFirst() {
            let action = "{" + (action.split(separator: "}}", omittingEmptySubsequences: false).first ?? "")
            for start in starts {
                for rest in action.split(separator: start, omittingEmptySubsequences: false).dropFirst() {
                    names.append(String(rest.prefix { $0.isLetter || $0.isNumber || $0 == "_" }))
                }
            }
        }

        return names
    }
}

// MARK: File schema

private struct Root: CodecRepresentable {
    let groups: [Group]

    static let codecs = [
        Codec(
            "rules",
            "A rule file",
            Field.list("groups", upTo: 1_000, "The groups."),
            make: { Root(groups: $0) }
        )
    ]
}

private struct Group: CodecRepresentable {
    let rules: [RuleDefinition]
    let interval: Duration

    static let codecs = [
        Codec(
            "group",
            "A group of rules",
            Field.list("rules", upTo: 10_000, "The rules."),
            .value("name", "The group's name."),
            .time("interval"),
            .setting("limit"),
            .setting("query_offset"),
            .setting("labels"),
            .setting("partial_response_strategy"),
            .setting("source_tenants"),
            // The other settings matter to Prometheus only.
            make: { rules, _, interval, _, _, _, _, _ in Group(rules: rules, interval: interval) }
        )
    ]
}

private struct RuleDefinition: CodecRepresentable {
    let alert: String
    let record: String
    let expression: String
    let forDuration: Duration
    let keepFiringFor: Duration
    let labels: JSONValue
    let annotations: JSONValue

    static let codecs = [
        Codec(
            "rule",
            "An alert or a recording rule",
            .text("alert", else: "", "The alert's name."),
            .text("record", else: "", "The recorded metric."),
            .expression("expr"),
            .time("for"),
            .time("keep_firing_for"),
            .texts("labels"),
            .texts("annotations"),
            make: { alert, record, expression, forDuration, keepFiringFor, labels, annotations in
                if alert.isEmpty == record.isEmpty {
                    throw FakeConsulError(alert.isEmpty ? "needs alert or record" : "has both alert and record")
                }

                if !record.isEmpty, forDuration + keepFiringFor > .zero {
                    throw FakeConsulError(
                        "only allowed in alerting rules",
                        field: forDuration > .zero ? "for" : "keep_firing_for"
                    )
                }

                return RuleDefinition(
                    alert: alert,
                    record: record,
                    expression: expression,
                    forDuration: forDuration,
                    keepFiringFor: keepFiringFor,
                    labels: labels,
                    annotations: annotations
                )
            }
        )
    ]
}

extension Field<JSONValue> {
    fileprivate static func setting(_ name: String) -> Self {
        .value(name, else: .null, "A setting of the group.")
    }

    fileprivate static func texts(_ name: String) -> Self {
        let value = Field<JSONValue>.value(name, else: .null, "A map of strings.")
        return value.converted { json in
            if case .null = json {
                return json
            }

            guard case .object(let members) = json else {
                throw FakeConsulError("must be a map of strings", field: name)
            }

            for (label, text) in members {
                if case .object = text {
                    throw FakeConsulError("must be a string", field: "\(name).\(label)")
                }
                if case .array = text {
                    throw FakeConsulError("must be a string", field: "\(name).\(label)")
                }
            }

            return json
        }
    }
}

extension Field<String> {
    /// A PromQL expression, which may be a number.
    fileprivate static func expression(_ name: String) -> Self {
        Field<JSONValue>.value(name, else: .null, "A PromQL expression.").converted(\.text)
    }
}

extension Field<Duration> {
    fileprivate static func time(_ name: String) -> Self {
        Field<JSONValue>.value(name, else: .null, "A Prometheus duration.").converted { json in
            if case .null = json {
                return .zero
            }

            guard let duration = PromQLToken.duration(json.text) else {
                let found = json.text.isEmpty ? "" : ", not " + json.text
                throw FakeConsulError("must be a duration such as 5m\(found)", field: name)
            }

            return duration
        }
    }
}

/// The condition of an alert: a value that is compared with a number.
struct Comparison: Sendable {
    let value: String
    let sign: String
    let number: Double

    /// The value, as promtool evaluates it.
    var query: String { Promtool.withOpenRanges(value) }

    /// The first comparison of an expression. If both sides are metrics, the value is their difference.
    init?(in expression: String, _ query: PromQL) {
        guard let (left, sign, right) = query.comparison else { return nil }

        let bytes = Array(expression.utf8)
        let text = { (range: Range<Int>) in String(decoding: bytes[range], as: UTF8.self) }
        switch (left.kind, right.kind) {
        case (.number, .number):
            return nil
        case (_, .number(let number)):
            value = text(left.range)
            self.sign = sign
            self.number = number
        case (.number(let number), _):
            value = text(right.range)
            self.sign = PromQL.mirrored(sign)
            self.number = number
        default:
            // Keep the vector matching clauses after the operator.
            let matching = text(left.range.upperBound..<right.range.lowerBound).split(separator: sign, maxSplits: 1)
            let rest = matching.last.map(String.init) ?? ""
            value = "(\(text(left.range))) -\(rest)(\(text(right.range)))"
            self.sign = sign
            self.number = 0
        }
    }
}
