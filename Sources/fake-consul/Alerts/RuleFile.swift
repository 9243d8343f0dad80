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
        /// `PromQL.unreadable` if there is a `syntaxError`.
        let query: PromQL
        /// The reason why we can't read the expression, with its location. A newer Prometheus may accept it.
        let syntaxError: String?
        /// True if the `syntaxError` is that the expression is too large.
        let exceedsLimit: Bool
        /// A field of the rule or its group that we don't know, with its location.
        let unknownField: String?
        /// The condition; nil for others, such as `absent(...)`.
        let comparison: Comparison?
        /// The rule's `for`: how long the expression has to be true before the alert fires.
        let forDuration: Duration
        /// The rule's `keep_firing_for`: how long the alert keeps firing after the expression becomes false.
        let keepFiringFor: Duration
        /// The evaluation interval of the rule's group; nil for the global one.
        let interval: Duration?
        /// The group's `query_offset`: the age of the samples that an evaluation sees. Nil for the global one.
        let queryOffset: Duration?
        /// The group's `limit`: the number of series above which an evaluation fails; nil if there is none.
        let limit: Int?
        /// Its own labels and those of its group, whose values can be templates.
        let labels: LabelSet
        /// A label whose template contains the value of the expression.
        let labelWithValue: String?
        /// The templates that Prometheus expands with an alert's labels.
        let templates: [Template]
        /// The location of the expression in the file.
        let line: Int
        let column: Int

        /// True if the expression reads no metric, as in a dead man's switch.
        var isConstant: Bool { syntaxError == nil && query.selectors.isEmpty }
        fileprivate var metrics: [String] { query.selectors.compactMap(\.selector.metric) }
    }

    /// A template such as `{{ $labels.node }} is down`.
    struct Template: Sendable {
        let labels: [String]
        let line: Int
        let column: Int
    }

    private static let maxRuleCount: Int = 10_000
    /// Each rule is analyzed with all recording rules behind it, so the cost of a chain grows faster than its length.
    private static let maxDependencyCount: Int = 100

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
    /// - Parameter isForPromtool: true to reject expressions that are too large, which would keep promtool busy.
    /// - Throws: `FakeConsulError` with the location: `rules.yml:9:5: exp: unknown field; did you mean expr?`.
    init(parsing text: [UInt8], name: String, isForPromtool: Bool = true) throws(FakeConsulError) {
        self.name = name
        let sources = try RuleSource.all(in: text, name: name)
        let count: Int = sources.flatMap { $0.content.list("groups") }.reduce(0) { $0 + $1.list("rules").count }
        guard count <= Self.maxRuleCount else {
            throw FakeConsulError("\(name): the file has \(count) rules, and the limit is \(Self.maxRuleCount)")
        }

        var rules: [Rule] = []
        for source in sources {
            do throws(FakeConsulError) {
                rules += try Self.rules(of: source, in: name)
            } catch {
                throw FakeConsulError("\(name):\(source.document.locate(error))")
            }
        }

        if isForPromtool, let error = rules.first(where: \.exceedsLimit)?.syntaxError {
            throw FakeConsulError(error)
        }
        try Self.checkDependencies(of: rules, in: name)

        self.rules = rules
        content = Self.merged(sources.map(\.content))
    }

    private static func checkDependencies(of rules: [Rule], in file: String) throws(FakeConsulError) {
        var inputs: [String: Set<String>] = [:]
        for rule in rules where !rule.isAlert {
            inputs[rule.name, default: []].formUnion(rule.metrics)
        }

        for rule in rules {
            var recorded: Set<String> = []
            var pending = rule.metrics
            while let metric = pending.popLast() {
                guard let next = inputs[metric], recorded.insert(metric).inserted else { continue }
                guard recorded.count <= maxDependencyCount else {
                    throw FakeConsulError(
                        "\(file):\(rule.line):\(rule.column): \(rule.name) depends on too many recorded metrics; "
                            + "the limit is \(maxDependencyCount)"
                    )
                }
                pending += next
            }
        }
    }

    private static func rules(of source: RuleSource, in file: String) throws(FakeConsulError) -> [Rule] {
        guard case .object = source.content else {
            throw FakeConsulError("a rule file must start with groups:", field: source.path)
        }

        let prefix = source.path.isEmpty ? "" : source.path + "."
        try source.content.requireList("groups", at: prefix)

        var rules: [Rule] = []
        for (number, group) in try Root(source.content.withoutUnknownFields, at: source.path).groups.enumerated() {
            let written = source.content.list("groups")[number]
            let path = "\(prefix)groups[\(number)]."
            try written.requireList("rules", at: path)
            let ofGroup = written.unknownFields.map { path + $0 }
            for (index, definition) in group.rules.enumerated() {
                let rulePath = path + "rules[\(index)]."
                let unknownFields = ofGroup + written.list("rules")[index].unknownFields.map { rulePath + $0 }
                rules.append(
                    try Rule(definition, of: group, at: rulePath, in: source.document, of: file, unknownFields.first)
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

    /// The file in JSON, which is YAML too, without the settings that only Thanos and Mimir know.
    var asWritten: JSONValue {
        content.replacing("groups") { $0.keepingMembers { !Group.fieldsWithoutEffect.contains($0) } }
    }

    /// Returns a file with some of the rules, in which each alert has its number as a label. Its groups lack the
    /// settings that we apply ourselves, so it doesn't matter whether promtool knows them.
    func excerpt(of numbers: Set<Int>, rewritingExpressions rewrite: (String) -> String = { $0 }) -> JSONValue {
        var next = 0
        return content.replacing("groups") { group in
            var kept: [JSONValue] = []
            for definition in group.list("rules") {
                defer { next += 1 }
                guard numbers.contains(next) else { continue }

                let rule = rules[next]
                var labels = rule.labels
                // On a recorded metric, the label would change which series an operator matches.
                labels[Self.ruleIDLabel] = rule.isAlert ? "\(next)" : nil
                let pairs = labels.sorted { $0.key < $1.key }.map { (name: $0.key, value: JSONValue.string($0.value)) }
                kept.append(
                    definition.with("expr", .string(rewrite(rule.expression))).with("labels", .object(pairs))
                )
            }
            return group.keepingMembers { $0 == "name" || $0 == "interval" }.with("rules", .array(kept))
        }
    }
}

extension JSONValue {
    /// The fields of groups and rules that we obey, or that have no effect.
    private static let knownFields = (Group.codecs[0].members + RuleDefinition.codecs[0].members).map(\.name)

    /// The fields of a group or a rule that another evaluator, such as vmalert, may know. A field that is only
    /// misspelled or misplaced is not among them, so that it gets an error, and so does an object with too many fields.
    fileprivate var unknownFields: [String] {
        guard members.count <= StrictObject.maxFieldCount else { return [] }
        return members.map(\.name).filter {
            SpellingSuggestion.closest($0, among: Self.knownFields) == nil
                && SpellingSuggestion.corrections(of: $0, among: Self.knownFields).isEmpty
        }
    }

    /// A rule file without the unknown fields of its groups and rules.
    fileprivate var withoutUnknownFields: JSONValue {
        func strip(_ item: JSONValue) -> JSONValue {
            let unknown = Set(item.unknownFields)
            return item.keepingMembers { !unknown.contains($0) }
        }

        return replacing("groups") { strip($0).replacing("rules", strip) }
    }

    fileprivate func keepingMembers(_ isKept: (String) -> Bool) -> JSONValue {
        guard case .object(let members) = self else { return self }
        return .object(members.filter { isKept($0.name) })
    }

    /// Changes each element of a member that is a list.
    fileprivate func replacing(_ name: String, _ change: (JSONValue) -> JSONValue) -> JSONValue {
        guard case .array(let elements)? = self[name] else { return self }
        return with(name, .array(elements.map(change)))
    }

    /// Throws if a member is a single object, which `Field.list` takes for a list but Prometheus doesn't.
    fileprivate func requireList(_ name: String, at prefix: String) throws(FakeConsulError) {
        if case .object? = self[name] {
            throw FakeConsulError("must be a list; start each entry with a dash", field: prefix + name)
        }
    }
}

extension RuleFile.Rule {
    /// Returns false for a template that only chooses a text by the value, such as a severity.
    private static func printsValue(_ template: String) -> Bool {
        template.contains("$value") && !template.contains("if ")
    }

    /// - Parameter unknownField: the path of that field in the document.
    fileprivate init(
        _ definition: RuleDefinition,
        of group: Group,
        at rule: String,
        in document: LocatedDocument,
        of file: String,
        _ unknownField: String?
    ) throws(FakeConsulError) {
        func describe(_ problem: String, at path: String) -> String {
            "\(file):\(document.locate(FakeConsulError(problem, field: path)))"
        }

        let path = rule + "expr"
        let location = document.locate(FakeConsulError("", field: path))
        isAlert = definition.record.isEmpty
        name = isAlert ? definition.alert : definition.record
        expression = definition.expression
        forDuration = definition.forDuration
        keepFiringFor = definition.keepFiringFor
        interval = group.interval > .zero ? max(group.interval, Scraping.limits.lowerBound) : nil
        queryOffset = group.queryOffset
        limit = group.limit > 0 ? group.limit : nil
        self.unknownField = unknownField.map { describe("this field is not simulated; test a file without it", at: $0) }
        line = location.line
        column = location.column
        labels = LabelSet((group.labels.members + definition.labels.members).map { ($0.name, $0.value.text) }) { $1 }
        labelWithValue = labels.filter { Self.printsValue($0.value) }.keys.min()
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

        switch Result(catching: { () throws(PromQLError) in try PromQL(definition.expression) }) {
        case .success(let parsed):
            query = parsed
            syntaxError = nil
            exceedsLimit = false
        case .failure(let error):
            let before = String(decoding: definition.expression.utf8.prefix(error.offset).suffix(24), as: UTF8.self)
            let location = error.offset == 0 ? "at the start" : "after \(GoQuote.quote(before))"
            query = .unreadable
            exceedsLimit = error.exceedsLimit
            syntaxError = describe("\(error.reason), \(location)", at: path)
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
                    let isQuoted = start.hasSuffix("\"")
                    names.append(
                        String(rest.prefix { isQuoted ? $0 != "\"" : $0.isLetter || $0.isNumber || $0 == "_" })
                    )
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
    let queryOffset: Duration?
    let limit: Int
    let labels: JSONValue

    /// The settings of Thanos and Mimir that say where the samples are. We assume that the rules get them.
    static let fieldsWithoutEffect = ["partial_response_strategy", "source_tenants"]

    static let codecs = [
        Codec(
            "group",
            "A group of rules",
            Field.list("rules", upTo: 10_000, "The rules."),
            .value("name", "The group's name."),
            .time("interval"),
            .optional(.time("query_offset")),
            .integer("limit", in: 0...Int.max, else: 0, "The maximum number of series of each rule."),
            .texts("labels"),
            .setting(fieldsWithoutEffect[0]),
            .setting(fieldsWithoutEffect[1]),
            make: { rules, _, interval, queryOffset, limit, labels, _, _ in
                Group(rules: rules, interval: interval, queryOffset: queryOffset, limit: limit, labels: labels)
            }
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

            guard members.count <= StrictObject.maxFieldCount else {
                throw FakeConsulError("must have at most \(StrictObject.maxFieldCount) entries", field: name)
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
