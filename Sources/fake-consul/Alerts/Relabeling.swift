// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// The labels of a target or a series. An empty value is the same as no label.
typealias LabelSet = [String: String]

extension LabelSet {
    /// Returns the labels in Prometheus' notation, such as `up{job="consul"}`. The value of `nameLabel` is the name.
    func text(namedBy nameLabel: String) -> String {
        let others = filter { $0.key != nameLabel }.sorted { $0.key < $1.key }
        let pairs = others.map { "\($0.key.asLabelInPromQL)=\(GoQuote.quote($0.value))" }.joined(separator: ",")
        let name = self[nameLabel] ?? ""
        return pairs.isEmpty ? name : "\(name){\(pairs)}"
    }
}

/// One step of Prometheus' `relabel_configs`.
struct RelabelRule: Sendable {
    enum Action: String, Sendable {
        case replace, keep, drop, keepequal, dropequal, lowercase, uppercase, labelmap, labeldrop, labelkeep
    }

    let action: Action
    let sources: [String]
    let target: String
    let replacement: String
    private let separator: String
    private let regex: RegularExpression
    /// The names of the capture groups by number; empty for those without a name.
    private let groupNames: [String]

    /// Returns nil if the action is not simulated, as `hashmod`.
    static func parse(_ json: JSONValue, at location: String) throws(FakeConsulError) -> RelabelRule? {
        let fields = ["action", "source_labels", "target_label", "replacement", "separator", "regex", "modulus"]
        for (name, _) in json.members where !fields.contains(name) {
            throw FakeConsulError("unknown field", field: "\(location).\(name)")
        }
        guard let action = Action(rawValue: json["action"]?.text.lowercased() ?? "replace") else { return nil }

        let pattern = json["regex"]?.text ?? "(.*)"
        guard let regex = RegularExpression.anchored(pattern) else {
            throw FakeConsulError("invalid regular expression", field: location + ".regex")
        }

        return RelabelRule(
            action: action,
            sources: json.list("source_labels").map(\.text),
            target: json.text("target_label"),
            replacement: json["replacement"]?.text ?? "$1",
            separator: json["separator"]?.text ?? ";",
            regex: regex,
            groupNames: groupNames(in: pattern)
        )
    }

    /// Returns nil if the rule drops the target or series.
    func apply(to labels: LabelSet) -> LabelSet? {
        let value = sources.map { labels[$0] ?? "" }.joined(separator: separator)
        var result = labels
        switch action {
        case .keep, .drop:
            return regex.isMatch(value) == (action == .keep) ? labels : nil
        case .keepequal, .dropequal:
            return (value == labels[target, default: ""]) == (action == .keepequal) ? labels : nil
        case .labelkeep, .labeldrop:
            return labels.filter { regex.isMatch($0.key) == (action == .labelkeep) }
        case .lowercase:
            result[target] = value.lowercased()
        case .uppercase:
            result[target] = value.uppercased()
        case .replace:
            if let groups = regex.firstMatch(in: value) {
                result[expand(target, groups)] = expand(replacement, groups)
            }
        case .labelmap:
            for name in labels.keys.sorted() {
                if let groups = regex.firstMatch(in: name) {
                    result[expand(replacement, groups)] = labels[name]
                }
            }
        }

        return result.filter { !$0.value.isEmpty && $0.key.isLabelName }
    }

    func canChange(_ label: String) -> Bool {
        switch action {
        case .keep, .drop, .keepequal, .dropequal: false
        case .labelkeep, .labeldrop: regex.isMatch(label) == (action == .labeldrop)
        case .replace, .lowercase, .uppercase: target == label || target.contains("$")
        case .labelmap: true
        }
    }

    /// Replaces `$1`, `${1}` and `$name`. As in Go, `$1_a` refers to the group `1_a`.
    private func expand(_ template: String, _ groups: [String]) -> String {
        var result = ""
        var rest = template[...]
        while let character = rest.popFirst() {
            let hasBraces = rest.first == "{"
            let name = rest.dropFirst(hasBraces ? 1 : 0).prefix(while: \.isLabelCharacter)
            if character == "$", rest.first == "$" {
                result.append(rest.removeFirst())
            } else if character == "$", !name.isEmpty, !hasBraces || rest[name.endIndex...].first == "}" {
                if let number = Int(name) ?? groupNames.firstIndex(of: String(name)), number < groups.count {
                    result += groups[number]
                }
                rest = rest[name.endIndex...].dropFirst(hasBraces ? 1 : 0)
            } else {
                result.append(character)
            }
        }

        return result
    }

    private static func groupNames(in pattern: String) -> [String] {
        var names = [""]
        var rest = pattern[...]
        var isInClass = false
        while let character = rest.popFirst() {
            if character == "\\" {
                rest = rest.dropFirst()
            } else if character == "[" || character == "]" {
                isInClass = character == "["
            } else if character == "(", !isInClass, rest.hasPrefix("?P<") {
                names.append(String(rest.dropFirst(3).prefix(while: \.isLabelCharacter)))
            } else if character == "(", !isInClass, rest.first != "?" {
                names.append("")
            }
        }

        return names
    }
}

extension [RelabelRule] {
    /// Returns nil if a rule drops the target or series.
    func apply(to labels: LabelSet) -> LabelSet? {
        var labels = labels.filter { !$0.value.isEmpty }
        for rule in self {
            guard let next = rule.apply(to: labels) else { return nil }
            labels = next
        }
        return labels
    }

    /// Returns the rule that drops a target; nil if the target is kept.
    func rule(dropping labels: LabelSet) -> RelabelRule? {
        indices.first { Array(self[...$0]).apply(to: labels) == nil }.map { self[$0] }
    }
}

extension RegularExpression {
    /// Returns an expression that must match a whole string, as all do in Prometheus; nil if it is invalid.
    static func anchored(_ pattern: String) -> RegularExpression? {
        try? RegularExpression("^(?:\(pattern))$")
    }
}

extension PromQL.Matcher {
    var text: String { label.asLabelInPromQL + sign + GoQuote.quote(value) }

    func matches(_ text: String) -> Bool {
        let isEqual = sign.hasSuffix("~") ? RegularExpression.anchored(value)?.isMatch(text) == true : text == value
        return isEqual != sign.hasPrefix("!")
    }
}

extension Character {
    var isLabelCharacter: Bool { isASCII && (isLetter || isNumber || self == "_") }
}

extension String {
    var isLabelName: Bool { first?.isNumber == false && allSatisfy(\.isLabelCharacter) }

    /// The name of a label, with quotes if it needs them.
    fileprivate var asLabelInPromQL: String { isLabelName ? self : GoQuote.quote(self) }
}
