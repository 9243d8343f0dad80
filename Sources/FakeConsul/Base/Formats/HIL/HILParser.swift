// SPDX-License-Identifier: MIT

/// A parsed template in HashiCorp's interpolation language: text with `${ expressions }`.
struct HILTemplate: Sendable {
    fileprivate struct Name {
        let text: String
        let position: TextPosition
        /// The number of arguments; nil for a variable.
        var argumentCount: Int?
    }

    /// A part of the template, with its type.
    fileprivate struct Part: Sendable {
        let type: HILType
        let value: @Sendable (HILScope) throws(FormatError) -> HILValue

        init(_ type: HILType, _ value: @escaping @Sendable (HILScope) throws(FormatError) -> HILValue) {
            self.type = type
            self.value = value
        }

        init(_ value: HILValue) {
            self.init(value.type) { _ in value }
        }

        func converted(to type: HILType) -> Part {
            if type == self.type {
                return self
            }
            return Part(type) { scope throws(FormatError) in try value(scope).converted(to: type) }
        }
    }

    /// All names in the order in which HIL checks them (`hil check_identifier.go`).
    fileprivate let names: [Name]
    /// The first type error in an operand or argument (`hil check_types.go`). Unknown names are reported before it.
    fileprivate let mismatch: FormatError?
    fileprivate let root: Part
}

/// The variables and functions that a template can use. Functions take an integer and return a string.
struct HILScope {
    var variables: [String: String] = [:]
    var functions: [String: (Int64) -> String] = [:]

    func evaluate(_ template: HILTemplate) throws(FormatError) -> String {
        for name in template.names {
            guard let count = name.argumentCount else {
                if variables[name.text] != nil {
                    continue
                }
                throw FormatError("\(name.position): unknown variable accessed: \(name.text)")
            }

            if functions[name.text] == nil {
                throw FormatError("\(name.position): unknown function called: \(name.text)")
            }
            if count != 1 {
                throw FormatError("\(name.position): \(name.text): expected 1 arguments, got \(count)")
            }
        }

        if let mismatch = template.mismatch {
            throw mismatch
        }

        return try template.root.converted(to: .string).value(self).text
    }
}

/// Parses templates (`hil parser/parser.go`).
///
/// Unlike HIL, it rejects templates that nest deeper than ``maxDepth`` or have more than ``maxOperators`` operators.
struct HILParser {
    static let maxDepth = 100
    static let maxOperators = 400

    private typealias Part = HILTemplate.Part

    private let tokens: [HILToken]
    private var next = 0
    private var depth = 0
    private var operators = 0
    private var names: [HILTemplate.Name] = []
    private var mismatch: FormatError?

    private init(_ text: String) {
        tokens = HILScanner.scan(text)
    }

    static func parse(_ text: String) throws(FormatError) -> HILTemplate {
        var parser = HILParser(text)
        let root = try parser.sequence(isQuoted: false)
        return HILTemplate(names: parser.names, mismatch: parser.mismatch, root: root)
    }

    private var peeked: HILToken { tokens[min(next, tokens.count - 1)] }

    private mutating func read() -> HILToken {
        let token = peeked
        if token.kind != .endOfText {
            next += 1
        }
        return token
    }

    /// Consumes the next token if it is this punctuation. Returns true if it was.
    private mutating func take(_ punctuation: String) -> Bool {
        guard peeked.isPunctuation(punctuation) else { return false }
        next += 1
        return true
    }

    private mutating func require(_ punctuation: String) throws(FormatError) {
        let token = peeked
        if !take(punctuation) {
            throw Self.expected("\"\(punctuation)\"", token)
        }
    }

    private static func expected(_ wanted: String, _ found: HILToken) -> FormatError {
        .parse("expected \(wanted) but found \(found.description)", at: found.position)
    }

    private var tooLarge: FormatError {
        let limits = "the limits are \(Self.maxDepth) levels and \(Self.maxOperators) operators"
        return .parse("expression is too large; " + limits, at: peeked.position)
    }

    private mutating func enter() throws(FormatError) {
        guard depth < Self.maxDepth else { throw tooLarge }
        depth += 1
    }

    /// Reads text and expressions up to the end, or up to the closing quote.
    private mutating func sequence(isQuoted: Bool) throws(FormatError) -> Part {
        if isQuoted {
            _ = read()
        }

        var parts: [Part] = []
        while true {
            let token = read()
            switch token.kind {
            case .closeQuote where isQuoted, .endOfText where !isQuoted:
                return Part(.string) { [parts] scope throws(FormatError) in
                    var text = ""
                    for part in parts {
                        text += try part.value(scope).text
                    }
                    return .string(text)
                }
            case .string where isQuoted, .literal where !isQuoted:
                parts.append(Part(.string(try Self.unescaped(token))))
            case .begin:
                parts.append(try expression().converted(to: .string))
                let end = read()
                guard end.kind == .end else { throw Self.expected("\"}\"", end) }
            default:
                throw Self.expected("\"${\"", token)
            }
        }
    }

    /// Returns a token's string value: `$$` becomes `$`, and escapes in quoted strings are resolved.
    private static func unescaped(_ token: HILToken) throws(FormatError) -> String {
        let raw = Array(token.text.utf8)
        var bytes: [UInt8] = []
        var index = 0
        while index < raw.count {
            var byte = raw[index]
            let following = index + 1 < raw.count ? raw[index + 1] : nil
            if byte == UInt8(ascii: "$"), following == byte {
                index += 1
            } else if byte == UInt8(ascii: "\\"), token.kind == .string {
                guard let escape = following.flatMap({ escapes[$0] }) else {
                    var position = token.position
                    position.column += String(decoding: raw[..<index], as: UTF8.self).unicodeScalars.count
                    let problem = following == nil ? "unfinished" : "invalid"
                    throw .parse("\(problem) backslash escape sequence", at: position)
                }

                byte = escape
                index += 1
            }

            bytes.append(byte)
            index += 1
        }

        return String(decoding: bytes, as: UTF8.self)
    }

    private static let escapes: [UInt8: UInt8] = [0x5c: 0x5c, UInt8(ascii: "n"): 0x0a, 0x22: 0x22]

    // MARK: Expressions

    private mutating func expression() throws(FormatError) -> Part {
        try enter()
        defer { depth -= 1 }
        let start = peeked.position
        let condition = try operations(level: 0)
        guard take("?") else { return condition }

        let then = try expression()
        let colon = read()
        guard colon.isPunctuation(":") else { throw Self.expected(":", colon) }
        return conditional(condition, then, try expression(), at: start)
    }

    /// Reads operators of one precedence level, from left to right.
    private mutating func operations(level: Int) throws(FormatError) -> Part {
        guard level < HILOperator.levels.count else { return try term() }

        let start = peeked.position
        var left = try operations(level: level + 1)
        while peeked.kind == .punctuation,
            let symbol = HILOperator(rawValue: peeked.text),
            HILOperator.levels[level].contains(symbol)
        {
            operators += 1
            guard operators <= Self.maxOperators else { throw tooLarge }
            _ = read()
            left = operation(symbol, left, try operations(level: level + 1), at: start)
        }

        return left
    }

    private mutating func term() throws(FormatError) -> Part {
        let token = peeked
        switch token.kind {
        case .punctuation where take("("):
            let inner = try expression()
            try require(")")
            return inner
        case .openQuote:
            try enter()
            defer { depth -= 1 }
            return try sequence(isQuoted: true)
        case .integer, .float:
            return Part(try number(read()))
        case .bool:
            return Part(.bool(read().text == "true"))
        case .punctuation where take("-") || take("!"):
            try enter()
            defer { depth -= 1 }
            let (symbol, left) = token.text == "-" ? (HILOperator.subtract, HILValue.int(0)) : (.equal, .bool(false))
            return operation(symbol, Part(left), try term(), at: token.position)
        case .identifier:
            return try named()
        default:
            throw Self.expected("expression", token)
        }
    }

    private func number(_ token: HILToken) throws(FormatError) -> HILValue {
        if token.kind == .float {
            do {
                return .float(try GoNumber.float(token.text))
            } catch {
                throw .parse("invalid float: \(error.message)", at: token.position)
            }
        }

        if let value = Int64(token.text) {
            return .int(value)
        }

        let failure = FormatError.range("Atoi", token.text)
        throw .parse("invalid integer: \(failure.message)", at: token.position)
    }

    /// Reads a variable, with an index if there is one, or a call.
    private mutating func named() throws(FormatError) -> Part {
        let name = read()
        if take("(") {
            var arguments: [Part] = []
            while !peeked.isPunctuation(")") {
                arguments.append(try expression())
                guard take(",") else { break }
            }

            try require(")")
            return call(name, arguments)
        }

        names.append(.init(text: name.text, position: name.position))
        let bracket = peeked.position
        if take("[") {
            _ = try expression()
            try require("]")
            recordTypeError("invalid index operation into non-indexable type: TypeString", at: bracket)
        }

        return Part(.string) { .string($0.variables[name.text] ?? "") }
    }

    // MARK: Types

    /// Records the first type error. Evaluating the template then throws it.
    private mutating func recordTypeError(_ message: String, at position: TextPosition) {
        let error = FormatError("at column \(position.column), line \(position.line): \(message)")
        mismatch = mismatch ?? error
    }

    private mutating func call(_ name: HILToken, _ arguments: [Part]) -> Part {
        names.append(.init(text: name.text, position: name.position, argumentCount: arguments.count))
        guard let argument = arguments.first else { return Part(.string("")) }

        if !argument.type.converts(to: .int) {
            recordTypeError(
                "\(name.text): argument 1 should be type int, got \(argument.type.printable)",
                at: name.position
            )
        }

        return Part(.string) { scope throws(FormatError) in
            guard case .int(let number) = try argument.converted(to: .int).value(scope) else {
                return .string("")
            }
            return .string(scope.functions[name.text]?(number) ?? "")
        }
    }

    private mutating func operation(
        _ symbol: HILOperator,
        _ left: Part,
        _ right: Part,
        at position: TextPosition
    ) -> Part {
        let types = [left.type, right.type]
        var common = types.contains(.float) ? HILType.float : .int
        if symbol.isLogical {
            common = .bool
        }
        if symbol.isEquality {
            common = left.type
        }

        for (number, type) in types.enumerated() where !type.converts(to: common) {
            let message =
                symbol.isLogical
                ? "logical operators require boolean operands, not \(type.rawValue)"
                : "operand \(number + 1) should be \(common.rawValue), got \(type.rawValue)"
            recordTypeError(message, at: position)
        }

        if common == .float, symbol == .modulo {
            recordTypeError("modulo cannot be used with floats", at: position)
        }

        return Part(symbol.isComparison ? .bool : common) { [common] scope throws(FormatError) in
            let first = try left.converted(to: common).value(scope)
            return try first.combined(symbol, try right.converted(to: common).value(scope))
        }
    }

    private mutating func conditional(
        _ condition: Part,
        _ then: Part,
        _ otherwise: Part,
        at position: TextPosition
    ) -> Part {
        if !condition.type.converts(to: .bool) {
            recordTypeError("condition must be type bool, not \(condition.type.printable)", at: position)
        }

        // If one branch is a string, the other one determines the type.
        let type = then.type == .string ? otherwise.type : then.type
        if !then.type.converts(to: type) || !otherwise.type.converts(to: type) {
            let types = "\(then.type.printable) and \(otherwise.type.printable)"
            recordTypeError("true and false expression types must match; have \(types)", at: position)
        }

        return Part(type) { scope throws(FormatError) in
            let flag = try condition.converted(to: .bool).value(scope)
            // HIL evaluates both branches, and reports their errors.
            let first = try then.converted(to: type).value(scope)
            let second = try otherwise.converted(to: type).value(scope)
            return flag == .bool(true) ? first : second
        }
    }
}
