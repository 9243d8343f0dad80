// SPDX-License-Identifier: MIT

/// Parses filters like go-bexpr's generated PEG parser: it uses ordered choice, and records which tokens were expected
/// at the furthest position to build its error messages. The rules are in `FilterParser+Grammar.swift`.
///
/// Consul's parser reparses a parenthesized group for each alternative around it, so its run time is exponential in the
/// depth. This parser memoizes groups, since another attempt could only repeat the same errors. The depth is limited to
/// ``maximumDepth``; Consul would never finish parsing deeper filters either.
struct FilterParser {
    static let maximumDepth = 64
    /// The maximum number of errors in a message. Only input with many invalid UTF-8 bytes produces more.
    static let maximumErrors = 64

    struct Cursor {
        /// A newline has column 0 of the next line.
        var position = TextPosition(line: 1)
        var scalar = DecodedScalar.end
    }

    let text: [UInt8]
    var cursor = Cursor()
    /// The memoized result of each parenthesized group, keyed by its start offset.
    var groups: [Int: (node: Node?, end: Cursor)] = [:]
    var depth = 0

    private var rule: StaticString?
    private var errors: [String] = []
    private var furthest = TextPosition(line: 1, column: 1)
    private var expected: [String] = []
    /// True within a negative look-ahead, where a failure counts as a success.
    private var isInverted = false

    init(_ text: [UInt8]) {
        self.text = text
        read()
    }

    mutating func parse() throws(FormatError) -> Node {
        let node = input()
        if node == nil && errors.isEmpty {
            recordError("no match found, expected: \(expectations)", at: furthest)
        }
        guard let node, errors.isEmpty else { throw FormatError(errors.joined(separator: "\n")) }
        return node
    }

    private var expectations: String {
        var names = expected.filter { $0 != "!." }.sorted { $0.utf8.lexicographicallyPrecedes($1.utf8) }
        if expected.contains("!.") {
            names.append("EOF")
        }
        guard let last = names.last, names.count > 1 else { return names.first ?? "" }
        return names.dropLast().joined(separator: ", ") + " or " + last
    }

    /// Applies a rule. Errors within it mention its name.
    mutating func rule<T>(_ name: StaticString, _ body: (inout FilterParser) -> T?) -> T? {
        let outer = rule
        rule = name
        defer { rule = outer }
        return attempt(body)
    }

    /// Runs the body, and backtracks if it returns nil.
    mutating func attempt<T>(_ body: (inout FilterParser) -> T?) -> T? {
        let start = cursor
        guard let value = body(&self) else {
            cursor = start
            return nil
        }
        return value
    }

    /// Returns true if the body matches here. The cursor doesn't move.
    mutating func isAhead(_ body: (inout FilterParser) -> Bool) -> Bool {
        let start = cursor
        defer { cursor = start }
        return body(&self)
    }

    /// Returns true if the body doesn't match here. The cursor doesn't move.
    mutating func isNotAhead(_ body: (inout FilterParser) -> Bool) -> Bool {
        isInverted.toggle()
        defer { isInverted.toggle() }
        return !isAhead(body)
    }

    mutating func literal(_ word: String) -> Bool {
        let start = cursor
        for scalar in word.unicodeScalars {
            guard cursor.scalar.value == scalar.value else {
                cursor = start
                recordExpectation(false, at: start.position, GoQuote.quote(word))
                return false
            }
            read()
        }

        recordExpectation(true, at: start.position, GoQuote.quote(word))
        return true
    }

    mutating func character(_ name: String, _ isMember: (UInt8) -> Bool) -> Bool {
        let start = cursor.position
        let isFound = cursor.scalar.value < 0x80 && isMember(UInt8(truncatingIfNeeded: cursor.scalar.value))
        if isFound {
            read()
        }

        recordExpectation(isFound, at: start, name)
        return isFound
    }

    mutating func anyCharacter() -> Bool {
        let start = cursor.position
        let isFound = !cursor.scalar.isEnd
        if isFound {
            read()
        }

        recordExpectation(isFound, at: start, ".")
        return isFound
    }

    /// Reports an error that is not part of the grammar, and fails to match.
    mutating func reject<T>(_ reason: String, at position: TextPosition? = nil) -> T? {
        recordError(reason, at: position ?? cursor.position)
        return nil
    }

    mutating func recordError(_ reason: String, at position: TextPosition) {
        let location = "\(position.line):\(position.column) (\(position.offset))"
        let message = location + (rule.map { ": rule \($0)" } ?? "") + ": " + reason
        if errors.count < Self.maximumErrors && !errors.contains(message) {
            errors.append(message)
        }
    }

    private mutating func recordExpectation(
        _ success: Bool,
        at position: TextPosition,
        _ want: @autoclosure () -> String
    ) {
        guard success == isInverted, position.offset >= furthest.offset else { return }

        if position.offset > furthest.offset {
            furthest = position
            expected = []
        }

        let want = isInverted ? "!" + want() : want()
        if !expected.contains(want) {
            expected.append(want)
        }
    }

    private mutating func read() {
        cursor.position.offset += cursor.scalar.width
        cursor.scalar = text.decodeScalar(at: cursor.position.offset)
        cursor.position.column += 1

        if cursor.scalar.value == 0x0a {
            cursor.position.line += 1
            cursor.position.column = 0
        }

        if cursor.scalar.isInvalid {
            recordError("invalid encoding", at: cursor.position)
        }
    }
}

/// A parsed `?filter=` in the language of go-bexpr v0.1.2, before type checking.
struct FilterExpression: Sendable {
    let root: FilterNode<Match>

    init(parsing text: String) throws(FormatError) {
        var parser = FilterParser(Array(text.utf8))
        root = try parser.parse()
    }

    struct Match: Sendable {
        let selector: [String]
        let comparison: FilterComparison
        let isNegated: Bool
        /// Nil for `is empty`.
        let value: String?
    }
}

/// Comparisons and their combinations. Parts are evaluated from left to right.
indirect enum FilterNode<Match: Sendable>: Sendable {
    case not(FilterNode)
    case all([FilterNode])
    case any([FilterNode])
    case match(Match)

    func map<Other>(_ convert: (Match) throws(FormatError) -> Other) throws(FormatError) -> FilterNode<Other> {
        switch self {
        case .not(let inner):
            return .not(try inner.map(convert))
        case .all(let parts):
            return .all(try parts.map { part throws(FormatError) in try part.map(convert) })
        case .any(let parts):
            return .any(try parts.map { part throws(FormatError) in try part.map(convert) })
        case .match(let match):
            return .match(try convert(match))
        }
    }
}

enum FilterComparison: Sendable {
    case equal
    /// `value in selector`, `selector contains value`: an element of a list, a key of a map, a part of a string.
    case contains
    case isEmpty, matches
}

extension FilterExpression.Match {
    var path: String { selector.joined(separator: ".") }

    /// The operator in error messages, which is the same for all of its spellings.
    var operatorName: String {
        switch comparison {
        case .equal: return isNegated ? "Not Equal" : "Equal"
        case .contains: return isNegated ? "Not In" : "In"
        case .isEmpty: return isNegated ? "Is Not Empty" : "Is Empty"
        case .matches: return isNegated ? "Not Matches" : "Matches"
        }
    }
}
