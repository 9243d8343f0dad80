// SPDX-License-Identifier: MIT

import FakeConsul

/// A parsed condition, such as `errors of orders < 5%`.
package struct Condition: Sendable {
    enum Measure: String, CaseIterable, Sendable {
        case leaders, errors, requests, slowest, outage, instances, missing, backends, outdated, holders, elections
        case index, value, passing, lines, calls, alerts, pages
        /// Any percentile of the latency.
        case percentile = "p95"

        /// The kind of name after `of`.
        var subject: Subject {
            switch self {
            case .leaders, .elections, .index, .pages: .none
            case .errors, .slowest, .percentile, .outage: .optionalLoad
            case .requests: .optionalLoadOrPath
            case .missing, .backends, .outdated, .holders: .load
            case .instances: .service
            case .value: .key
            case .passing, .lines: .probe
            case .calls: .receiver
            case .alerts: .optionalAlert
            }
        }

        static let ofRequests: [Self] = [.errors, .requests, .slowest, .percentile, .outage]

        /// True if it measures the output of alert logic.
        var isAboutPages: Bool { self == .calls || self == .alerts || self == .pages }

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

        fileprivate var units: [Threshold.Unit] {
            switch self {
            case .errors: [.count, .percent]
            case .requests: [.count, .perSecond]
            case .slowest, .percentile, .outage: [.duration]
            case .value: [.text]
            default: [.count]
            }
        }
    }

    enum Subject: String, Sendable {
        case none, optionalAlert, optionalLoad = "perhapsLoad", optionalLoadOrPath = "perhapsLoadOrPath"
        case load = "a load"
        case service = "a service"
        case key = "a key"
        case probe = "a probe"
        case receiver = "a receiver"
    }

    /// The part of the scenario that the subject names, by its index.
    enum Origin: Sendable {
        /// None: the condition is about Consul, or about all loads.
        case cluster
        case load(Int)
        case probe(Int)
        case replicas(Range<Int>)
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

    let text: String
    let measure: Measure
    /// A load, probe, program, path, service, key, receiver or selector of alerts; empty for all.
    let subject: String
    let datacenter: String?
    let threshold: Threshold
    /// The texts that a call must all contain to count.
    private(set) var requiredTexts: [String] = []
    /// The fields that a call's JSON body must all have.
    private(set) var requiredFields: [FieldMatcher] = []
    private(set) var percentile = 100.0
    private(set) var origin = Origin.cluster
    /// True if the measure accumulates over time, rather than describing the state at one moment.
    private(set) var isCumulative = false

    init(_ text: String) throws(FakeConsulError) {
        self.text = text
        var words = try Self.words(of: text)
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
            threshold =
                words[0] == "no"
                ? Threshold(comparison: .equal, bound: .number(0, .count))
                : Threshold(comparison: .atLeast, bound: .number(1, .count))
            return
        }

        let rank = words.first.flatMap(Self.percentile(in:))
        guard let first = words.first, let measure = rank == nil ? Measure(rawValue: first) : .percentile,
            measure != .leaders
        else {
            throw Self.unknown(words.joined(separator: " "))
        }

        self.measure = measure
        percentile = rank ?? 100
        isCumulative = Measure.ofRequests.contains(measure) || [.elections, .calls, .pages].contains(measure)
        if measure == .calls, let index = words.indices.dropFirst(2).prefix(2).first(where: { words[$0].last == "}" }),
            let (name, fields) = String(words[index].dropLast()).cut(at: "{")
        {
            requiredFields = try FieldMatcher.all(in: fields)
            words.replaceSubrange(index...index, with: name.isEmpty ? [] : [name])
        }
        if measure == .calls, words.count > 3 {
            requiredTexts = try Self.requiredTexts(in: words[3...])
            words.removeSubrange(3...)
        }
        if datacenter != nil, measure.isAboutPages {
            throw FakeConsulError("\(first) belong to no datacenter; select them by a text or a label")
        }
        subject = words.count > 2 && words[1] == "of" ? words[2...].joined(separator: " ") : ""

        if words.last == "of" {
            throw FakeConsulError("expected a name after \"of\"")
        }

        guard words.count == 1 || !subject.isEmpty, (measure.subject != .none) || subject.isEmpty else {
            throw FakeConsulError("expected a comparison such as < 5 after \(first), not \(words[1])")
        }

        if subject.isEmpty, [.load, .service, .key, .probe, .receiver].contains(measure.subject) {
            throw FakeConsulError("\(first) needs \(measure.subject.rawValue): \(first) of NAME")
        }

        guard let sign, let right else {
            throw FakeConsulError("expected a comparison such as \(text) < 5")
        }

        if right.isEmpty {
            throw FakeConsulError("expected a value after \(sign.rawValue)")
        }

        threshold = Threshold(comparison: sign, bound: try Self.value(right, for: measure))
        if subject.hasPrefix("/"), threshold.unit == .perSecond {
            throw FakeConsulError("a rate needs a load, not a path; for paths, use journal { at_most_per_second }")
        }
    }

    /// Splits a condition at its spaces. In those on calls and alerts, quotes and braces keep a word together.
    private static func words(of text: String) throws(FakeConsulError) -> [String] {
        let plainWords = text.split(separator: " ").map(String.init)
        guard plainWords.first.flatMap(Measure.init)?.isAboutPages == true else { return plainWords }

        var words = [""]
        var quote: Character?
        var isInBraces = false
        for character in text {
            switch character {
            case " " where quote == nil && !isInBraces:
                words.append("")
                continue
            case quote: quote = nil
            case _ where quote != nil: break
            case "'", "\"": quote = character
            case "{", "}": isInBraces = character == "{"
            default: break
            }
            words[words.count - 1].append(character)
        }

        guard quote == nil, !isInBraces else { throw FakeConsulError("the closing \(quote ?? "}") is missing") }
        return words.filter { !$0.isEmpty }
    }

    /// Parses `containing TEXT and TEXT`.
    private static func requiredTexts(in words: ArraySlice<String>) throws(FakeConsulError) -> [String] {
        var words = words
        var texts: [String] = []
        while let keyword = words.popFirst() {
            guard keyword == (texts.isEmpty ? "containing" : "and"), let word = words.popFirst() else {
                throw FakeConsulError("expected a form such as: calls of pager containing c2 and 'is down' >= 1")
            }

            // The quotes of a JSON member such as "Node":"c2" belong to the text.
            let inner = word.dropFirst().dropLast()
            let isQuoted = "'\"".contains { word.first == $0 && word.last == $0 && !inner.contains($0) }
            texts.append(isQuoted ? String(inner) : word)
        }
        return texts
    }

    /// Parses a word such as `p99.9`.
    private static func percentile(in word: String) -> Double? {
        guard word.first == "p", let rank = Double(word.dropFirst()), rank > 0, rank <= 100 else { return nil }
        return rank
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

    private static func value(_ text: String, for measure: Measure) throws(FakeConsulError) -> Threshold.Value {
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

    /// Finds the load, probe or program that the subject names. For `value`, a probe takes precedence over a key.
    mutating func resolve(in scenario: Scenario) {
        let isOfRequests = Measure.ofRequests.contains(measure)
        if isOfRequests || measure.subject == .load, let load = scenario.loads.firstIndex(where: { $0.name == subject })
        {
            origin = .load(load)
        } else if isOfRequests || [.probe, .key].contains(measure.subject),
            let probe = scenario.probes.firstIndex(where: { $0.name == subject })
        {
            origin = .probe(probe)
            isCumulative = isCumulative || measure == .lines && scenario.probes[probe].readsOutput
        } else if isOfRequests, let replicas = scenario.replicas(named: subject) {
            origin = .replicas(replicas)
        }
    }

    /// The index of its load; nil if it refers to none or to all.
    var load: Int? { if case .load(let index) = origin { index } else { nil } }
    var probe: Int? { if case .probe(let index) = origin { index } else { nil } }
    var unit: Threshold.Unit { threshold.unit }
    /// True for `leader elected`, which needs an election if it is a trigger.
    var needsLeader: Bool { measure == .leaders && threshold.holds(for: 1) }
    var isAboutPath: Bool { measure == .requests && subject.hasPrefix("/") }
    var isAboutLatency: Bool { measure == .slowest || measure == .percentile }
    /// True if it is computed from `RequestStats`.
    var countsRequests: Bool { Measure.ofRequests.contains(measure) && !isAboutPath }

    var isAboutPrograms: Bool {
        switch origin {
        case .probe, .replicas: true
        case .cluster, .load: false
        }
    }
}
