// SPDX-License-Identifier: MIT

import FakeConsul

/// A token of a PromQL expression.
struct PromQLToken: Equatable {
    enum Kind: Equatable {
        /// A metric, function, label or keyword.
        case name
        case number(Double)
        case duration(Duration)
        case text(String)
        /// A bracket, comma or operator.
        case symbol
        case end
    }

    let kind: Kind
    let spelling: String
    /// The token's byte range in the expression.
    let range: Range<Int>

    var isName: Bool { kind == .name }

    /// The label that the token names. Since Prometheus 3, a quoted name can have any character.
    var label: String? {
        switch kind {
        case .name: spelling
        case .text(let text): text
        case .number, .duration, .symbol, .end: nil
        }
    }

    /// The value of a number or a duration. Since Prometheus 3, each can stand for the other.
    var seconds: Double? {
        switch kind {
        case .number(let number): number
        case .duration(let duration): duration.inSeconds
        case .name, .text, .symbol, .end: nil
        }
    }

    /// True for the colon in `[5m:1m]`, which is scanned like the start of a name.
    var startsSubqueryStep: Bool { isName && spelling.hasPrefix(":") }

    func isSymbol(_ symbol: String) -> Bool {
        kind == .symbol && spelling == symbol
    }

    /// Keywords and functions are case-insensitive.
    func isWord(_ word: String) -> Bool {
        kind == .name && spelling.lowercased() == word
    }
}

/// A syntax error in a PromQL expression.
struct PromQLError: Error, Equatable {
    let reason: String
    /// The error's byte offset in the expression.
    let offset: Int
    /// True if the expression is too large. promtool has no limits, and its time grows with the square of the size.
    var exceedsLimit: Bool = false
}

extension PromQLToken {
    private static let symbols = ["==", "!=", ">=", "<=", "=~", "!~"]
    private static let longest = 64 << 10

    /// Splits an expression into tokens, skipping comments and whitespace. The last token is `.end`.
    static func scan(_ expression: String) throws(PromQLError) -> [PromQLToken] {
        let text = Array(expression.utf8)
        if text.count > longest {
            throw PromQLError(reason: "the expression is longer than 64 KiB", offset: 0, exceedsLimit: true)
        }

        var tokens: [PromQLToken] = []
        var offset = 0
        while offset < text.count {
            let byte = text[offset]
            if byte == UInt8(ascii: "#") {
                offset = text[offset...].firstIndex(of: UInt8(ascii: "\n")) ?? text.count
            } else if [0x20, 0x09, 0x0a, 0x0d].contains(byte) {
                offset += 1
            } else {
                let token = try token(in: text, at: offset)
                tokens.append(token)
                offset = token.range.upperBound
            }
        }

        return tokens + [PromQLToken(kind: .end, spelling: "the end", range: offset..<offset)]
    }

    private static func token(in text: [UInt8], at start: Int) throws(PromQLError) -> PromQLToken {
        let byte = text[start]
        let word = text[start...].prefix { $0.isWord }
        let spelling = { (end: Int) in String(decoding: text[start..<end], as: UTF8.self) }
        if byte.isDigit || byte == UInt8(ascii: ".") {
            return try number(in: text, at: start)
        }

        if !word.isEmpty {
            let isNumber = ["inf", "nan"].contains(spelling(word.endIndex).lowercased())
            let kind: Kind = isNumber ? .number(Double(spelling(word.endIndex)) ?? .nan) : .name
            return PromQLToken(
                kind: kind,
                spelling: spelling(word.endIndex),
                range: start..<word.endIndex
            )
        }

        if "\"'`".utf8.contains(byte) {
            return try quoted(in: text, at: start)
        }

        let symbol = symbols.first { text[start...].starts(with: $0.utf8) } ?? "\(Character(Unicode.Scalar(byte)))"
        guard symbols.contains(symbol) || "+-*/%^()[]{},=<>@:".contains(symbol) else {
            throw PromQLError(reason: "unexpected \(spelling(min(start + 1, text.count)))", offset: start)
        }

        return PromQLToken(kind: .symbol, spelling: symbol, range: start..<start + symbol.utf8.count)
    }

    /// Reads a number, or a duration such as `1h30m`.
    private static func number(in text: [UInt8], at start: Int) throws(PromQLError) -> PromQLToken {
        var end = start
        while end < text.count {
            let isSign = "+-".utf8.contains(text[end]) && (text[end - 1] | 0x20) == UInt8(ascii: "e") && end > start
            guard text[end].isWord && text[end] != UInt8(ascii: ":") || text[end] == UInt8(ascii: ".") || isSign else {
                break
            }
            end += 1
        }

        let spelling = String(decoding: text[start..<end], as: UTF8.self)
        let range = start..<end
        if let number = Double(spelling.filter { $0 != "_" }), number.isFinite {
            return PromQLToken(kind: .number(number), spelling: spelling, range: range)
        }

        guard let duration = duration(spelling) else {
            throw PromQLError(reason: "\(spelling) is neither a number nor a duration", offset: start)
        }

        return PromQLToken(kind: .duration(duration), spelling: spelling, range: range)
    }

    private static func quoted(in text: [UInt8], at start: Int) throws(PromQLError) -> PromQLToken {
        guard let literal = GoQuote.literal(startOf: text[start...]) else {
            throw PromQLError(reason: "unterminated string", offset: start)
        }

        let spelling = String(decoding: literal, as: UTF8.self)
        guard let value = GoQuote.text(of: spelling) else {
            throw PromQLError(reason: "\(spelling) has an unknown escape", offset: start)
        }

        return PromQLToken(kind: .text(value), spelling: spelling, range: literal.indices)
    }

    private static let units: [(name: String, length: Duration)] = [
        ("ms", .milliseconds(1)),
        ("s", .seconds(1)),
        ("m", .seconds(60)),
        ("h", .seconds(3_600)),
        ("d", .seconds(86_400)),
        ("w", .seconds(604_800)),
        ("y", .seconds(31_536_000)),
    ]

    private static let maxMilliseconds: Int64 = 3_153_600_000_000

    /// Returns nil for a time that is negative or longer than a hundred years.
    static func duration(seconds: Double) -> Duration? {
        let milliseconds = (seconds * 1_000).rounded()
        return (0...Double(maxMilliseconds)).contains(milliseconds) ? .milliseconds(Int64(milliseconds)) : nil
    }

    /// Parses a Prometheus duration, such as `1d` or `1h30m`; nil if it is invalid or longer than a hundred years.
    static func duration(_ text: String) -> Duration? {
        var rest = text[...]
        var total = Duration.zero
        // Each unit must be shorter than the one before it.
        var allowedUnits = units[...]
        repeat {
            let digits = rest.prefix { $0.isNumber }
            let unit = rest.dropFirst(digits.count).prefix { $0.isLetter }
            guard let count = Int64(digits),
                count < 1 << 40,
                let length = allowedUnits.first(where: { $0.name == unit })?.length,
                count <= maxMilliseconds / length.milliseconds
            else {
                return text == "0" ? .zero : nil
            }

            allowedUnits = allowedUnits.prefix { $0.length < length }
            total += length * Int(count)
            rest = rest.dropFirst(digits.count + unit.count)
        } while !rest.isEmpty

        return total <= .milliseconds(maxMilliseconds) ? total : nil
    }
}

extension UInt8 {
    fileprivate var isDigit: Bool { self &- 0x30 < 10 }
    fileprivate var isWord: Bool { isDigit || (self | 0x20) &- 0x61 < 26 || self == 0x5f || self == 0x3a }
}
