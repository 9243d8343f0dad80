// SPDX-License-Identifier: MIT

import FakeConsul

/// The syntax tree of a PromQL expression, in as much detail as the linter needs. Prometheus does the evaluation.
struct PromQL: Sendable {
    indirect enum Kind: Sendable {
        case number(Double)
        case text(String)
        case selector(VectorSelector)
        /// A function or an aggregation.
        case call(String, [PromQL])
        case binary(String, PromQL, PromQL)
    }

    struct VectorSelector: Sendable {
        /// The metric name; nil if the selector has only matchers.
        let metric: String?
        let matchers: [Matcher]

        var job: String? { matchers.first { $0.label == "job" && $0.sign == "=" }?.value }
    }

    struct Matcher: Sendable {
        let label: String
        /// One of `signs`.
        let sign: String
        let value: String

        static let signs = ["!=", "=~", "!~", "="]
    }

    /// The labels that an aggregation or an operator names.
    struct Clause: Sendable {
        enum Keyword: String, Sendable {
            case by, without, on, ignoring
            case groupLeft = "group_left"
            case groupRight = "group_right"
        }

        let word: Keyword
        let labels: [String]
    }

    let kind: Kind
    private(set) var clauses: [Clause] = []
    /// The node's byte range in the expression.
    let range: Range<Int>
    /// How far the node looks back in time, including its subexpressions.
    let lookback: Duration

    init(_ expression: String) throws(PromQLError) {
        var parser = Parser(tokens: try PromQLToken.scan(expression))
        self = try parser.expression()
        if parser.token.kind != .end {
            throw parser.unexpected()
        }
    }

    fileprivate init(
        _ kind: Kind,
        _ range: Range<Int>,
        lookback: Duration = .zero,
        _ clauses: [Clause] = []
    ) {
        self.kind = kind
        self.clauses = clauses
        self.range = range
        self.lookback = lookback
    }

    /// Stands for an expression that can't be parsed. Nothing follows from it about metrics, labels or values.
    static let unreadable = PromQL(.text(""), 0..<0)

    var text: String? {
        if case .text(let text) = kind {
            text
        } else {
            nil
        }
    }

    var selectors: [(selector: VectorSelector, range: Range<Int>)] {
        switch kind {
        case .number, .text: []
        case .selector(let selector): [(selector, range)]
        case .call(_, let arguments): arguments.flatMap(\.selectors)
        case .binary(_, let left, let right): left.selectors + right.selectors
        }
    }

    static let comparisons: Set<String> = ["==", "!=", ">", "<", ">=", "<="]

    static let aggregations: Set<String> = selections.union([
        "sum", "min", "max", "avg", "group", "stddev", "stdvar", "count", "count_values", "quantile",
    ])

    /// The aggregations that return a subset of their input series unchanged.
    static let selections: Set<String> = ["bottomk", "topk", "limitk", "limit_ratio"]

    var comparison: (left: PromQL, sign: String, right: PromQL)? {
        switch kind {
        case .number, .text, .selector:
            nil
        case .call(_, let arguments):
            arguments.lazy.compactMap(\.comparison).first
        case .binary(let sign, let left, let right):
            Self.comparisons.contains(sign) ? (left, sign, right) : left.comparison ?? right.comparison
        }
    }

    /// Returns the operator for the same comparison with its operands swapped.
    static func mirrored(_ sign: String) -> String {
        switch sign {
        case ">": "<"
        case "<": ">"
        case ">=": "<="
        case "<=": ">="
        default: sign
        }
    }
}

private struct Parser {
    let tokens: [PromQLToken]
    private var next = 0
    private var depth = 0
    private var operations = 0

    private static let maxNesting = 64
    private static let maxOperations = 1_000
    private static let maxSubquerySteps: Int = 1_000_000

    /// Binary operators, from the lowest precedence to the highest.
    private static let levels: [Set<String>] = [
        ["or"],
        ["and", "unless"],
        PromQL.comparisons,
        ["+", "-"],
        ["*", "/", "%", "atan2"],
        ["^"],
    ]

    init(tokens: [PromQLToken]) {
        self.tokens = tokens
    }

    var token: PromQLToken { tokens[next] }

    func unexpected(_ wanted: String = "") -> PromQLError {
        let found = "unexpected \(token.spelling)"
        return PromQLError(
            reason: wanted.isEmpty ? found : "expected \(wanted), not \(token.spelling)",
            offset: token.range.lowerBound
        )
    }

    private func limitError(_ reason: String) -> PromQLError {
        PromQLError(reason: reason, offset: token.range.lowerBound, exceedsLimit: true)
    }

    private mutating func take(_ symbol: String) -> Bool {
        guard token.isSymbol(symbol) else { return false }
        next += 1
        return true
    }

    private mutating func expect(_ symbol: String) throws(PromQLError) {
        if !take(symbol) {
            throw unexpected(symbol)
        }
    }

    // MARK: Operators

    mutating func expression() throws(PromQLError) -> PromQL {
        try operation(0)
    }

    private mutating func operation(_ level: Int) throws(PromQLError) -> PromQL {
        guard level < Self.levels.count else { return try signed() }

        var left = try operation(level + 1)
        while Self.levels[level].contains(token.spelling.lowercased()),
            token.kind == .name || token.kind == .symbol
        {
            let sign = token.spelling.lowercased()
            operations += 1

            if operations > Self.maxOperations {
                throw limitError("the expression has too many operators; the limit is \(Self.maxOperations)")
            }

            next += 1
            let isBool = token.isWord("bool")
            if isBool {
                next += 1
            }

            let clauses = try matching()
            let right = try operation(level + 1)
            left = PromQL(
                isBool ? .call("bool", [left, right]) : Self.folded(sign, left, right),
                left.range.lowerBound..<right.range.upperBound,
                lookback: max(left.lookback, right.lookback),
                clauses
            )
        }

        return left
    }

    /// Computes constants such as `86400 * 7`, so that they are checked like any other threshold.
    private static func folded(_ sign: String, _ left: PromQL, _ right: PromQL) -> PromQL.Kind {
        guard case .number(let a) = left.kind, case .number(let b) = right.kind else {
            return .binary(sign, left, right)
        }

        let results: [String: Double] = ["+": a + b, "-": a - b, "*": a * b, "/": a / b]
        guard let result = results[sign], result.isFinite else { return .binary(sign, left, right) }
        return .number(result)
    }

    /// Parses vector matching clauses such as `on (…)` and `group_left (…)`.
    private mutating func matching() throws(PromQLError) -> [PromQL.Clause] {
        guard let matching = try clause(.on, .ignoring) else { return [] }
        guard let group = try clause(.groupLeft, .groupRight) else { return [matching] }
        return [matching, group]
    }

    /// Parses one of the keywords and the labels after it. Returns nil if the next token is none of them.
    private mutating func clause(_ words: PromQL.Clause.Keyword...) throws(PromQLError) -> PromQL.Clause? {
        guard let word = words.first(where: { token.isWord($0.rawValue) }) else { return nil }
        next += 1
        let needsLabels = word != .groupLeft && word != .groupRight
        return PromQL.Clause(word: word, labels: needsLabels || token.isSymbol("(") ? try labels() : [])
    }

    private mutating func labels() throws(PromQLError) -> [String] {
        var labels: [String] = []
        try expect("(")

        while !take(")") {
            guard let label = token.label else { throw unexpected("a label") }
            labels.append(label)
            next += 1
            if !take(","), !token.isSymbol(")") {
                throw unexpected("a comma or )")
            }
        }

        return labels
    }

    private mutating func signed() throws(PromQLError) -> PromQL {
        depth += 1
        defer { depth -= 1 }

        if depth > Self.maxNesting {
            throw limitError("the expression is " + nestedTooDeeply(limit: Self.maxNesting))
        }

        let start = token.range.lowerBound
        guard token.isSymbol("-") || token.isSymbol("+") else { return try postfix(primary()) }

        let isNegative = token.isSymbol("-")
        next += 1
        let query = try signed()
        let range = start..<query.range.upperBound

        if case .number(let number) = query.kind {
            return PromQL(.number(isNegative ? -number : number), range)
        }

        return PromQL(.call("-", [query]), range, lookback: query.lookback)
    }

    /// Reads a range, `offset` and `@` after a value.
    private mutating func postfix(_ query: PromQL) throws(PromQLError) -> PromQL {
        var query = query
        while true {
            var lookback = query.lookback
            if take("[") {
                let range = try duration { parser throws(PromQLError) in try parser.expression() }
                lookback += range
                if token.startsSubqueryStep {
                    try skipStep(ofSubqueryOver: range)
                }

                try expect("]")
            } else if token.isWord("offset") {
                next += 1
                let isNegative = !take("+") && take("-")
                let offset = try duration { parser throws(PromQLError) in try parser.primary() }
                lookback += isNegative ? .zero : offset
            } else if take("@") {
                _ = take("-")
                next += token.kind == .end ? 0 : 1
                if take("(") {
                    try expect(")")
                }
            } else {
                return query
            }

            let range = query.range.lowerBound..<tokens[next - 1].range.upperBound
            query = PromQL(query.kind, range, lookback: lookback, query.clauses)
        }
    }

    /// The step of a subquery only matters here if it is so short that promtool would keep computing.
    private mutating func skipStep(ofSubqueryOver range: Duration) throws(PromQLError) {
        var spelling = ""
        while !token.isSymbol("]"), token.kind != .end {
            spelling += token.spelling
            next += 1
        }

        let seconds = (try? PromQLToken.scan(String(spelling.dropFirst())))?.first?.seconds
        if let seconds, seconds > 0, range.inSeconds / seconds > Double(Self.maxSubquerySteps) {
            throw limitError("the subquery has too many steps; the limit is \(Self.maxSubquerySteps)")
        }
    }

    /// Reads a duration, which can also be a number of seconds, or arithmetic on both.
    private mutating func duration(
        _ read: (inout Parser) throws(PromQLError) -> PromQL
    ) throws(PromQLError) -> Duration {
        let error = unexpected("a duration such as 5m")
        guard token.seconds != nil || token.isSymbol("("), case .number(let seconds) = try read(&self).kind,
            let duration = PromQLToken.duration(seconds: seconds)
        else { throw error }
        return duration
    }

    // MARK: Values

    private mutating func primary() throws(PromQLError) -> PromQL {
        let first = token
        switch first.kind {
        case .number(let number):
            next += 1
            return PromQL(.number(number), first.range)
        case .duration(let duration):
            next += 1
            return PromQL(.number(duration.inSeconds), first.range)
        case .text(let text):
            next += 1
            return PromQL(.text(text), first.range)
        case .name:
            next += 1
            let isAggregation = PromQL.aggregations.contains(first.spelling.lowercased())
            let grouping = isAggregation ? try clause(.by, .without) : nil
            return token.isSymbol("(") ? try call(first, isAggregation, grouping) : try selector(first)
        case .symbol where first.spelling == "(":
            next += 1
            let query = try expression()
            try expect(")")
            let range = first.range.lowerBound..<tokens[next - 1].range.upperBound
            return PromQL(query.kind, range, lookback: query.lookback, query.clauses)
        case .symbol where first.spelling == "{":
            return try selector(nil)
        case .symbol, .end:
            throw unexpected("a metric or a number")
        }
    }

    private mutating func call(
        _ name: PromQLToken,
        _ isAggregation: Bool,
        _ grouping: PromQL.Clause?
    ) throws(PromQLError) -> PromQL {
        try expect("(")
        var arguments: [PromQL] = []
        while !take(")") {
            arguments.append(try expression())
            if !take(","), !token.isSymbol(")") {
                throw unexpected("a comma or )")
            }
        }

        var grouping = grouping
        if isAggregation, grouping == nil {
            grouping = try clause(.by, .without)
        }

        let range = name.range.lowerBound..<tokens[next - 1].range.upperBound
        let lookback = arguments.map(\.lookback).max() ?? .zero
        return PromQL(
            .call(name.spelling.lowercased(), arguments),
            range,
            lookback: lookback,
            grouping.map { [$0] } ?? []
        )
    }

    private mutating func selector(_ name: PromQLToken?) throws(PromQLError) -> PromQL {
        let start = name?.range.lowerBound ?? token.range.lowerBound
        var metric = name?.spelling
        var matchers: [PromQL.Matcher] = []
        if take("{") {
            while !take("}") {
                let matcher = try matcher()
                if matcher.label == "__name__", matcher.sign == "=" {
                    metric = matcher.value
                } else {
                    matchers.append(matcher)
                }

                if !take(","), !token.isSymbol("}") {
                    throw unexpected("a comma or }")
                }
            }
        }

        return PromQL(
            .selector(PromQL.VectorSelector(metric: metric, matchers: matchers)),
            start..<tokens[next - 1].range.upperBound
        )
    }

    /// Reads `label="value"`, or the quoted name of a metric.
    private mutating func matcher() throws(PromQLError) -> PromQL.Matcher {
        let isQuoted = !token.isName
        guard let label = token.label else { throw unexpected("a label") }

        next += 1
        if isQuoted, token.isSymbol(",") || token.isSymbol("}") {
            return PromQL.Matcher(label: "__name__", sign: "=", value: label)
        }

        let sign = token.spelling
        guard token.kind == .symbol, PromQL.Matcher.signs.contains(sign) else { throw unexpected("=, !=, =~ or !~") }

        next += 1
        guard case .text(let value) = token.kind else { throw unexpected("a quoted string") }

        next += 1
        return PromQL.Matcher(label: label, sign: sign, value: value)
    }
}
