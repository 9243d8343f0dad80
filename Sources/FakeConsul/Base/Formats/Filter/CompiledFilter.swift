// SPDX-License-Identifier: MIT

/// A type-checked filter: its selectors exist, its operators suit their types, and its operands are converted.
struct CompiledFilter: Sendable {
    let root: FilterNode<FilterMatch>

    /// Compiles a `?filter=` (`bexpr.CreateFilter`). An empty string matches everything.
    init(_ text: String, for schema: FilterSchema) throws(FormatError) {
        guard !text.isEmpty else {
            root = .all([])
            return
        }

        do throws(FormatError) {
            self = try FilterExpression(parsing: text).bound(to: schema)
        } catch {
            throw error.prefixed
        }
    }

    fileprivate init(root: FilterNode<FilterMatch>) {
        self.root = root
    }

    func matches(_ value: some Filterable) -> Bool {
        Self.evaluate(root, for: value)
    }

    private static func evaluate(_ node: FilterNode<FilterMatch>, for value: some Filterable) -> Bool {
        switch node {
        case .not(let inner): return !evaluate(inner, for: value)
        case .all(let parts): return parts.allSatisfy { evaluate($0, for: value) }
        case .any(let parts): return parts.contains { evaluate($0, for: value) }
        case .match(let match): return match.evaluate(for: .record(value), from: 0)
        }
    }
}

extension FormatError {
    /// The error as `bexpr.CreateFilter` reports it.
    var prefixed: FormatError { FormatError("Failed to create boolean expression evaluator: \(message)") }
}

extension FilterExpression {
    /// Parses a filter like `bexpr.CreateFilter` does without a type. Consul binds such a filter when it first applies
    /// it to a value, and reports binding errors without the prefix (`/v1/agent/checks`).
    static func unbound(_ text: String) throws(FormatError) -> FilterExpression? {
        guard !text.isEmpty else { return nil }
        do throws(FormatError) {
            return try FilterExpression(parsing: text)
        } catch {
            throw error.prefixed
        }
    }

    func bound(to schema: FilterSchema) throws(FormatError) -> CompiledFilter {
        CompiledFilter(
            root: try root.map { match throws(FormatError) in
                try FilterMatch(match, for: schema)
            }
        )
    }
}

/// One comparison of a compiled filter.
struct FilterMatch: Sendable {
    private let match: FilterExpression.Match
    private let operand: FilterOperand

    init(_ match: FilterExpression.Match, for schema: FilterSchema) throws(FormatError) {
        let kind = try Self.kind(at: match.selector, in: schema)
        guard kind.supports(match.comparison) else {
            let name = GoQuote.quote(match.operatorName)
            throw FormatError("Invalid match operator \(name) for selector \(GoQuote.quote(match.path))")
        }

        self.match = match
        operand =
            try match.value.map { raw throws(FormatError) in
                try Self.operand(raw, of: match, for: kind)
            } ?? .none
    }

    private static func kind(
        at selector: [String],
        in schema: FilterSchema
    ) throws(FormatError) -> FilterKind {
        var kind = FilterKind.record(schema)
        for (depth, name) in selector.enumerated() {
            guard let next = kind.member(name) else {
                let path = selector[...depth].joined(separator: ".")
                throw FormatError("Selector \(GoQuote.quote(path)) is not valid")
            }
            kind = next
        }

        return kind
    }

    private static func operand(
        _ raw: String,
        of match: FilterExpression.Match,
        for kind: FilterKind
    ) throws(FormatError) -> FilterOperand {
        if match.comparison == .matches {
            do throws(FormatError) {
                return .pattern(try RegularExpression(raw))
            } catch {
                throw FormatError("Failed to compile regular expression \(GoQuote.quote(raw)): \(error.message)")
            }
        }

        if match.comparison == .contains, case .string = kind {
            return .part(ByteSearch(raw))
        }

        do throws(FormatError) {
            return try kind.operand(raw)
        } catch {
            let value = GoQuote.quote(raw)
            let path = GoQuote.quote(match.path)
            throw FormatError("Failed to coerce value \(value) for selector \(path): \(error.message)")
        }
    }

    /// Returns true if a value satisfies the comparison. The selector's components before `depth` are already resolved.
    func evaluate(for value: FilterValue?, from depth: Int) -> Bool {
        guard let value else { return matchesMissingValue }
        guard depth < match.selector.count else { return match.isNegated != compare(value) }

        switch value {
        case .record(let record):
            return evaluate(for: record.filterValue(match.selector[depth]), from: depth + 1)
        case .list(let elements):
            return elements.contains { evaluate(for: $0, from: depth) }
        case .lookup(_, let lookUp):
            return evaluate(for: lookUp(match.selector[depth]), from: depth + 1)
        case .string, .bool, .int, .uint, .float:
            return false
        }
    }

    /// The result for a missing map key. The missing value is empty, and neither equal to nor contained in anything. As
    /// in Consul, both `matches` and `not matches` are true.
    private var matchesMissingValue: Bool {
        switch match.comparison {
        case .equal, .contains: return match.isNegated
        case .isEmpty: return !match.isNegated
        case .matches: return true
        }
    }

    private func compare(_ value: FilterValue) -> Bool {
        switch match.comparison {
        case .equal: return operand.equals(value)
        case .contains: return operand.isContained(in: value)
        case .matches: return operand.matches(value)
        case .isEmpty: return value.isEmpty
        }
    }
}

extension FilterValue {
    fileprivate var isEmpty: Bool {
        switch self {
        case .list(let elements): return elements.isEmpty
        case .lookup(let count, _): return count == 0
        case .string, .bool, .int, .uint, .float, .record: return false
        }
    }
}

/// The value in an expression, converted for comparisons with fields.
enum FilterOperand: Sendable {
    case none
    case string(String)
    case bool(Bool)
    case int(Int64)
    case uint(UInt64)
    case float(Double)
    case part(ByteSearch)
    case pattern(RegularExpression)

    func equals(_ value: FilterValue) -> Bool {
        switch (self, value) {
        case (.string(let wanted), .string(let found)): return wanted.hasSameBytes(as: found)
        case (.bool(let wanted), .bool(let found)): return wanted == found
        case (.int(let wanted), .int(let found)): return wanted == found
        case (.uint(let wanted), .uint(let found)): return wanted == found
        case (.float(let wanted), .float(let found)): return wanted == found
        default: return false
        }
    }

    func isContained(in value: FilterValue) -> Bool {
        switch (self, value) {
        case (.part(let search), .string(let text)): return search.isFound(in: text)
        case (.string(let key), .lookup(_, let value)): return value(key) != nil
        case (_, .list(let elements)): return elements.contains { equals($0) }
        default: return false
        }
    }

    func matches(_ value: FilterValue) -> Bool {
        guard case .pattern(let pattern) = self, case .string(let text) = value else { return false }
        return pattern.isMatch(text)
    }
}
