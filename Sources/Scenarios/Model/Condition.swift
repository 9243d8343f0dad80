// SPDX-License-Identifier: MIT

import FakeConsul

/// A parsed condition, such as `errors of orders < 5%`.
package struct Condition: Sendable {
    enum Measure: String, CaseIterable, Sendable {
        case leaders, errors, requests, slowest, outage, instances, missing, backends, outdated, holders, elections
        case index, value

        /// The kind of name after `of`.
        var subject: Subject {
            switch self {
            case .leaders, .elections, .index: .none
            case .errors, .slowest, .outage: .optionalLoad
            case .requests: .optionalLoadOrPath
            case .missing, .backends, .outdated, .holders: .load
            case .instances: .service
            case .value: .key
            }
        }

        /// True if the measure accumulates over time, rather than describing the state at one moment.
        var isCumulative: Bool { [.errors, .requests, .slowest, .outage, .elections].contains(self) }

        /// The kinds of clients that the measure applies to; nil for all.
        var clients: [String]? {
            if self == .missing {
                return ["registrars"]
            }

            let kinds = [
                "holders": ["lockers"],
                "backends": ["watchers", "resolvers"],
                "outdated": ["watchers"],
            ]

            return kinds[rawValue].map { $0 + ["like"] }
        }

        fileprivate var units: [Value.Unit] {
            switch self {
            case .errors: [.count, .percent]
            case .requests: [.count, .perSecond]
            case .slowest, .outage: [.duration]
            case .value: [.text]
            default: [.count]
            }
        }
    }

    enum Subject: String, Sendable {
        case none, optionalLoad = "perhapsLoad", optionalLoadOrPath = "perhapsLoadOrPath"
        case load = "a load"
        case service = "a service"
        case key = "a key"
    }

    package enum Comparison: String, CaseIterable, Sendable {
        case less = "<"
        case atMost = "<="
        case equal = "="
        case unequal = "!="
        case atLeast = ">="
        case greater = ">"

        package func holds<Value: Comparable>(_ left: Value, _ right: Value) -> Bool {
            switch self {
            case .less: left < right
            case .atMost: left <= right
            case .equal: left == right
            case .unequal: left != right
            case .atLeast: left >= right
            case .greater: left > right
            }
        }
    }

    enum Value: Sendable {
        enum Unit: String {
            case count = "a number"
            case percent = "a percentage such as 5%"
            case perSecond = "a rate such as 10/s"
            case duration = "a duration such as 200ms"
            case text
        }

        /// Durations are in nanoseconds.
        case number(Double, Unit)
        case text(String)
    }

    let text: String
    let measure: Measure
    /// A load, path, service or key; empty for all.
    let subject: String
    let datacenter: String?
    let comparison: Comparison
    let bound: Value

    init(_ text: String) throws(FakeConsulError) {
        self.text = text
        var words = text.split(separator: " ").map(String.init)
        let operators = Comparison.allCases.map(\.rawValue)
        let operatorIndex = words.firstIndex { operators.contains($0) }
        let right = operatorIndex.map { words[($0 + 1)...].joined(separator: " ") }

        if operatorIndex == nil, let unknownOperator = words.first(where: { $0.allSatisfy("<=>!~".contains) }) {
            throw FakeConsulError(
                "unknown operator \(unknownOperator); use one of " + operators.joined(separator: ", ")
            )
        }

        let sign = operatorIndex.flatMap { Comparison(rawValue: words[$0]) }
        if let operatorIndex {
            words.removeSubrange(operatorIndex...)
        }

        if words.count > 2, words[words.count - 2] == "in" {
            datacenter = words.last
            words.removeLast(2)
        } else {
            datacenter = nil
        }

        if right == nil, words == ["leader", "elected"] || words == ["no", "leader"] {
            measure = .leaders
            subject = ""
            bound = .number(words[0] == "no" ? 0 : 1, .count)
            comparison = words[0] == "no" ? .equal : .atLeast
            return
        }

        guard let first = words.first, let measure = Measure(rawValue: first), measure != .leaders else {
            throw Self.unknown(words.joined(separator: " "))
        }

        self.measure = measure
        subject = words.count > 2 && words[1] == "of" ? words[2...].joined(separator: " ") : ""

        if words.last == "of" {
            throw FakeConsulError("expected a name after \"of\"")
        }

        guard words.count == 1 || !subject.isEmpty, (measure.subject != .none) || subject.isEmpty else {
            throw FakeConsulError("expected a comparison such as < 5 after \(first), not \(words[1])")
        }

        if subject.isEmpty, [.load, .service, .key].contains(measure.subject) {
            throw FakeConsulError("\(first) needs \(measure.subject.rawValue): \(first) of NAME")
        }

        guard let sign, let right else {
            throw FakeConsulError("expected a comparison such as \(text) < 5")
        }

        if right.isEmpty {
            throw FakeConsulError("expected a value after \(sign.rawValue)")
        }

        comparison = sign
        bound = try Self.value(right, for: measure)

        if subject.hasPrefix("/"), case .number(_, .perSecond) = bound {
            throw FakeConsulError("a rate needs a load, not a path; for paths, use journal { at_most_per_second }")
        }
    }

    private static func unknown(_ text: String) -> FakeConsulError {
        let words = ["leader elected", "no leader"] + Measure.allCases.dropFirst().map(\.rawValue)
        let first = text.prefix { $0 != " " }
        if let measure = text.split(separator: " ").dropFirst().first(where: { Measure(rawValue: String($0)) != nil }) {
            return FakeConsulError("unknown condition; did you mean \(measure) of \(first)?")
        }

        let suggestion =
            first == "leader"
            ? words[0]
            : SpellingSuggestion.closest(text, among: words) ?? SpellingSuggestion.closest(String(first), among: words)

        return FakeConsulError(
            "unknown condition; "
                + (suggestion.map { "did you mean \($0)?" } ?? "conditions start with " + words.joined(separator: ", "))
        )
    }

    private static func value(_ text: String, for measure: Measure) throws(FakeConsulError) -> Value {
        for unit in measure.units {
            switch unit {
            case .text:
                let isQuoted = text.utf8.count > 1 && text.first == "\"" && text.last == "\""
                return .text(isQuoted ? String(text.dropFirst().dropLast()) : text)
            case .duration:
                if let time = try? GoDuration.parse(text) {
                    return .number(Double(time.nanoseconds), unit)
                }
            case .count:
                if let number = UInt64(text) {
                    return .number(Double(number), unit)
                }
            case .percent:
                if let number = number(text, before: "%") {
                    return .number(number, unit)
                }
            case .perSecond:
                if let number = number(text, before: "/s") {
                    return .number(number, unit)
                }
            }
        }

        let forms = measure.units.map(\.rawValue).joined(separator: " or ")
        throw FakeConsulError("\(measure.rawValue) must be compared with \(forms), not \(text)")
    }

    private static func number(_ text: String, before unit: String) -> Double? {
        guard text.hasSuffix(unit),
            let number = Double(text.dropLast(unit.count)),
            number.isFinite,
            number >= 0
        else {
            return nil
        }

        return number
    }

    /// Returns the index of the load that the condition refers to; nil if it refers to none or to all.
    func load(in scenario: Scenario) -> Int? {
        switch measure.subject {
        case .load, .optionalLoad, .optionalLoadOrPath: scenario.loads.firstIndex { $0.name == subject }
        case .none, .service, .key: nil
        }
    }

    /// Returns true if the condition always has the expected result, whatever happens: `errors >= 0`.
    func isTrivial(toHold isExpected: Bool, in scenario: Scenario) -> Bool {
        guard case .number(let bound, let unit) = bound, measure != .leaders else { return false }

        let clients = load(in: scenario).map { Double(scenario.loads[$0].clients.count) }
        let countsClients = [.holders, .outdated, .missing].contains(measure)
        let maxCount = countsClients ? clients ?? .infinity : .infinity
        let maximum = unit == .percent ? 100 : maxCount
        let atLeast = bound <= 0
        let above = bound < 0
        let atMost = bound >= maximum
        let below = bound > maximum
        return switch comparison {
        case .less: isExpected ? below : atLeast
        case .atMost: isExpected ? atMost : above
        case .equal: isExpected ? false : below
        case .unequal: isExpected ? below : false
        case .atLeast: isExpected ? atLeast : below
        case .greater: isExpected ? above : atMost
        }
    }
}
