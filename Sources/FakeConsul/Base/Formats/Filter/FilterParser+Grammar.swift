// SPDX-License-Identifier: MIT

/// The rules for expressions. Their names and order match go-bexpr's grammar, because both appear in its error
/// messages. Chains of `and`, `or` and `not` are parsed in loops, because recursion would parse their operands
/// repeatedly.
extension FilterParser {
    typealias Node = FilterNode<FilterExpression.Match>

    mutating func input() -> Node? {
        rule("Input") { $0.whole { $0.parenthesized() } ?? $0.whole { $0.orExpression() } }
    }

    private mutating func whole(_ expression: (inout FilterParser) -> Node?) -> Node? {
        attempt { parser in
            parser.skip()
            guard let node = expression(&parser) else { return nil }
            parser.skip()
            return parser.isAtEnd() ? node : nil
        }
    }

    mutating func orExpression() -> Node? {
        let start = cursor.position.offset
        if let known = groups[start] {
            if known.node != nil {
                cursor = known.end
            }
            return known.node
        }

        depth += 1
        defer { depth -= 1 }
        let isTooDeep = depth > Self.maximumDepth
        let node = isTooDeep ? reject("Expression is " + nestedTooDeeply(limit: Self.maximumDepth)) : alternatives()
        groups[start] = (node, cursor)
        return node
    }

    private mutating func alternatives() -> Node? {
        rule("OrExpression") {
            $0.chain("or", of: { $0.andExpression() }).map { $0.count == 1 ? $0[0] : .any($0) }
        }
    }

    private mutating func andExpression() -> Node? {
        rule("AndExpression") {
            $0.chain("and", of: { $0.notExpression() }).map { $0.count == 1 ? $0[0] : .all($0) }
        }
    }

    private mutating func chain(_ word: String, of part: (inout FilterParser) -> Node?) -> [Node]? {
        guard let first = part(&self) else { return nil }
        var parts = [first]
        while let next = attempt({ $0.space() && $0.literal(word) && $0.space() ? part(&$0) : nil }) {
            parts.append(next)
        }
        return parts
    }

    private mutating func notExpression() -> Node? {
        rule("NotExpression") { parser in
            var starts: [Cursor] = []
            while true {
                starts.append(parser.cursor)
                if parser.attempt({ $0.literal("not") && $0.space() ? true : nil }) == nil {
                    break
                }
            }

            // If nothing follows the last `not`, that word itself may be a selector or a value.
            while let start = starts.popLast() {
                parser.cursor = start
                guard let node = parser.parenthesizedExpression() else { continue }

                if starts.count % 2 == 0 {
                    return node
                }
                if case .not(let inner) = node {
                    return inner
                }

                return .not(node)
            }

            return nil
        }
    }

    private mutating func parenthesizedExpression() -> Node? {
        rule("\"grouping\"") { parser in
            parser.attempt { $0.parenthesized() } ?? parser.matchExpression() ?? parser.unmatchedParenthesis()
        }
    }

    private mutating func parenthesized() -> Node? {
        guard literal("(") else { return nil }
        skip()
        guard let node = orExpression() else { return nil }
        skip()
        return literal(")") ? node : nil
    }

    private mutating func unmatchedParenthesis() -> Node? {
        attempt { parser in
            guard parser.literal("(") else { return nil }
            parser.skip()
            guard parser.orExpression() != nil else { return nil }
            parser.skip()
            guard parser.isNotAhead({ $0.literal(")") }) else { return nil }
            return parser.reject("Unmatched parentheses")
        }
    }
}

/// The rules for comparisons and their operators.
extension FilterParser {
    private typealias Operator = (comparison: FilterComparison, isNegated: Bool)

    mutating func matchExpression() -> Node? {
        rule("\"match\"") {
            $0.selectorOperatorValue() ?? $0.selectorOperator() ?? $0.valueOperatorSelector()
        }
    }

    private mutating func selectorOperatorValue() -> Node? {
        rule("\"match\"") { parser in
            guard let selector = parser.selector() else { return nil }

            let operation =
                parser.equality() ?? parser.keywords("MatchContains", ["contains"], (.contains, false))
                ?? parser.keywords(
                    "MatchNotContains",
                    ["not", "contains"],
                    (.contains, true)
                ) ?? parser.keywords("MatchMatches", ["matches"], (.matches, false))
                ?? parser.keywords("MatchNotMatches", ["not", "matches"], (.matches, true))

            guard let operation, let value = parser.value() else { return nil }
            return parser.match(selector, operation, value)
        }
    }

    private mutating func selectorOperator() -> Node? {
        rule("\"match\"") { parser in
            guard let selector = parser.selector() else { return nil }

            let operation =
                parser.keywords("MatchIsEmpty", ["is", "empty"], (.isEmpty, false), endsInSpace: false)
                ?? parser.keywords(
                    "MatchIsNotEmpty",
                    ["is", "not", "empty"],
                    (.isEmpty, true),
                    endsInSpace: false
                )

            return operation.map { parser.match(selector, $0, nil) }
        }
    }

    private mutating func valueOperatorSelector() -> Node? {
        rule("\"match\"") { parser in
            parser.attempt { parser in
                guard let value = parser.value(), let operation = parser.membership() else { return nil }
                guard let selector = parser.selector() else { return nil }
                return parser.match(selector, operation, value)
            }
                ?? parser.attempt { parser in
                    guard parser.value() != nil, parser.membership() != nil else { return nil }
                    return parser.isNotAhead { $0.selector() != nil } ? parser.reject("Invalid selector") : nil
                }
        }
    }

    private mutating func equality() -> Operator? {
        symbol("MatchEqual", "==", (.equal, false)) ?? symbol("MatchNotEqual", "!=", (.equal, true))
    }

    private mutating func membership() -> Operator? {
        keywords("MatchIn", ["in"], (.contains, false)) ?? keywords("MatchNotIn", ["not", "in"], (.contains, true))
    }

    private func match(_ selector: [String], _ operation: Operator, _ value: String?) -> Node {
        .match(
            .init(
                selector: selector,
                comparison: operation.comparison,
                isNegated: operation.isNegated,
                value: value
            )
        )
    }

    private mutating func symbol(_ name: StaticString, _ text: String, _ meaning: Operator) -> Operator? {
        rule(name) { parser in
            parser.skip()
            guard parser.literal(text) else { return nil }
            parser.skip()
            return meaning
        }
    }

    private mutating func keywords(
        _ name: StaticString,
        _ keywords: [String],
        _ meaning: Operator,
        endsInSpace: Bool = true
    ) -> Operator? {
        rule(name) { parser in
            for word in keywords {
                guard parser.space(), parser.literal(word) else { return nil }
            }
            return !endsInSpace || parser.space() ? meaning : nil
        }
    }
}
