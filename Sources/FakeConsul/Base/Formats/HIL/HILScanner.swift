// SPDX-License-Identifier: MIT

/// Splits a template into tokens (`hil scanner/scanner.go`). It alternates between literal text and expressions: `${`
/// opens an expression, `}` closes it, and quotes enclose a string within it.
struct HILScanner {
    private let text: [UInt8]
    private var offset = 0
    private var position = TextPosition(line: 1, column: 1)
    /// The number of open `${`.
    private var nesting = 0
    private var tokens: [HILToken] = []

    private init(_ text: String) {
        self.text = Array(text.utf8)
    }

    /// Returns all tokens of the template. The last one is `.endOfText`.
    static func scan(_ text: String) -> [HILToken] {
        var scanner = HILScanner(text)
        scanner.scan()
        return scanner.tokens
    }

    private mutating func scan() {
        while scanText() {
            guard scanExpression() else { return }
        }
    }

    /// Scans literal text up to the next expression, closing quote or end of input.
    ///
    /// - Returns: true if an expression follows.
    private mutating func scanText() -> Bool {
        let start = (offset: offset, position: position)
        let isQuoted = nesting > 0
        while true {
            guard offset < text.count else {
                if isQuoted || offset > start.offset {
                    add(isQuoted ? .invalid : .literal, from: start.offset, at: start.position)
                }
                add(.endOfText, from: offset, at: position)
                return false
            }

            let byte = text[offset]
            let next = offset + 1 < text.count ? text[offset + 1] : nil
            if byte == UInt8(ascii: "$"), let next {
                if next == UInt8(ascii: "{") {
                    end(text: start, isQuoted, by: .begin, length: 2)
                    nesting += 1
                    return true
                }

                if next == UInt8(ascii: "$") {
                    advance(by: 2)
                    continue
                }
            }

            if isQuoted, byte == UInt8(ascii: "\"") {
                end(text: start, isQuoted, by: .closeQuote, length: 1)
                return true
            }

            let isEscape =
                isQuoted && byte == UInt8(ascii: "\\") && (next == UInt8(ascii: "\"") || next == UInt8(ascii: "\\"))
            if isEscape {
                advance(by: 2)
            } else {
                advanceCharacter()
            }
        }
    }

    private mutating func end(
        text start: (offset: Int, position: TextPosition),
        _ isQuoted: Bool,
        by kind: HILToken.Kind,
        length: Int
    ) {
        if offset > start.offset {
            add(isQuoted ? .string : .literal, from: start.offset, at: start.position)
        }
        take(kind, length)
    }

    /// Reads an expression up to its end, or to a quote.
    ///
    /// - Returns: true if text follows.
    private mutating func scanExpression() -> Bool {
        while true {
            skipSpaces()
            guard offset < text.count else {
                add(.endOfText, from: offset, at: position)
                return false
            }

            switch scanToken() {
            case .end:
                nesting = max(0, nesting - 1)
                return true
            case .openQuote:
                return true
            case .invalid:
                add(.endOfText, from: offset, at: position)
                return false
            default:
                break
            }
        }
    }

    private mutating func skipSpaces() {
        while offset < text.count, [0x20, 0x09, 0x0d, 0x0a].contains(text[offset]) {
            advanceCharacter()
        }
    }

    private mutating func scanToken() -> HILToken.Kind {
        let byte = text[offset]
        let pair = offset + 1 < text.count ? String(decoding: text[offset...offset + 1], as: UTF8.self) : ""
        switch byte {
        case UInt8(ascii: "}"):
            return take(.end, 1)
        case UInt8(ascii: "\""):
            return take(.openQuote, 1)
        case UInt8(ascii: "="), UInt8(ascii: "&"), UInt8(ascii: "|"):
            return ["==", "&&", "||"].contains(pair) ? take(.punctuation, 2) : take(.invalid, 1)
        case UInt8(ascii: "!"), UInt8(ascii: "<"), UInt8(ascii: ">"):
            return take(.punctuation, ["!=", "<=", ">="].contains(pair) ? 2 : 1)
        case _ where Self.punctuationBytes.contains(byte):
            return take(.punctuation, 1)
        case 0x30...0x39:
            return scanNumber()
        default:
            return scanIdentifier()
        }
    }

    private static let punctuationBytes = Set("()[],.+-*/%?:".utf8)

    @discardableResult
    private mutating func take(_ kind: HILToken.Kind, _ length: Int) -> HILToken.Kind {
        let start = offset
        offset += length
        add(kind, from: start, at: position)
        position.column += length
        return kind
    }

    /// Scans digits with at most one decimal point. A trailing point is only part of the number at the end of the
    /// input.
    private mutating func scanNumber() -> HILToken.Kind {
        let whole = text[offset...].prefix(while: \.isASCIIDigit)
        let rest = text[whole.endIndex...]
        let fraction = rest.dropFirst().prefix(while: \.isASCIIDigit)
        guard rest.first == UInt8(ascii: "."), !fraction.isEmpty || rest.count == 1 else {
            return take(.integer, whole.count)
        }

        return take(.float, whole.count + 1 + fraction.count)
    }

    private mutating func scanIdentifier() -> HILToken.Kind {
        let first = text.decodeScalar(at: offset)
        guard HCLScanner.isLetter(first.value) else {
            let start = offset
            offset += max(1, first.width)
            add(.invalid, from: start, at: position)
            position.column += 1
            return .invalid
        }

        let start = offset
        let at = position
        while offset < text.count {
            let scalar = text.decodeScalar(at: offset)
            let isStar = text[offset] == UInt8(ascii: "*")
            guard isStar || Self.belongsToName(scalar.value) else { break }

            if isStar, text[offset - 1] != UInt8(ascii: ".") {
                break
            }

            if offset > start, text[offset - 1] == UInt8(ascii: "*"), text[offset] != UInt8(ascii: ".") {
                // A star is only allowed between dots.
                offset -= text[offset - 2] == UInt8(ascii: ".") ? 2 : 1
                break
            }

            offset += max(1, scalar.width)
            position.column += 1
        }

        let name = String(decoding: text[start..<offset], as: UTF8.self)
        let kind = name == "true" || name == "false" ? HILToken.Kind.bool : .identifier
        add(kind, from: start, at: at)
        return kind
    }

    private static func belongsToName(_ scalar: UInt32) -> Bool {
        if scalar == 0x2d || scalar == 0x2e || HCLScanner.isLetter(scalar) {
            return true
        }

        switch Unicode.Scalar(scalar)?.properties.generalCategory {
        case .decimalNumber, .letterNumber, .otherNumber, .nonspacingMark, .spacingMark, .enclosingMark:
            return true
        default:
            return false
        }
    }

    private mutating func add(_ kind: HILToken.Kind, from start: Int, at position: TextPosition) {
        let text = kind == .endOfText ? "" : String(decoding: text[start..<offset], as: UTF8.self)
        tokens.append(HILToken(kind: kind, text: text, position: position))
    }

    private mutating func advance(by count: Int) {
        offset += count
        position.column += count
    }

    private mutating func advanceCharacter() {
        if text[offset] == 0x0a {
            position.line += 1
            position.column = 1
            offset += 1
        } else {
            position.column += 1
            offset += max(1, text.decodeScalar(at: offset).width)
        }
    }
}

/// A token of a template: text, `${`, or a part of an expression (`hil scanner/token.go`).
struct HILToken: Sendable {
    enum Kind: Sendable {
        /// Text outside `${ }`, and a quoted string inside it. Both still contain their escapes.
        case literal, string
        case integer, float, bool, identifier
        /// `${` and `}`.
        case begin, end
        case openQuote, closeQuote
        /// A punctuation mark or an operator.
        case punctuation
        case endOfText
        case invalid
    }

    let kind: Kind
    let text: String
    let position: TextPosition

    func isPunctuation(_ punctuation: String) -> Bool {
        kind == .punctuation && text == punctuation
    }

    var description: String {
        switch kind {
        case .endOfText: "end of string"
        case .invalid: "invalid sequence \(GoQuote.quote(text))"
        case .integer: "integer \(text)"
        case .float: "float \(text)"
        case .string: "string \(GoQuote.quote(text))"
        case .literal: "literal \(GoQuote.quote(text))"
        case .openQuote: "opening quote"
        case .closeQuote: "closing quote"
        case .punctuation where text.utf8.count == 2: text
        case .punctuation, .bool, .identifier, .begin, .end: GoQuote.quote(text)
        }
    }
}

extension FormatError {
    /// HIL's error for an invalid template.
    static func parse(_ message: String, at position: TextPosition) -> FormatError {
        FormatError("parse error at \(position): \(message)")
    }
}
