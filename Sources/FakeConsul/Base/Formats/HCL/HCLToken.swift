// SPDX-License-Identifier: MIT

/// Errors with the messages of hashicorp/hcl v1.0.0, as Consul reports them.
extension FormatError {
    init(at position: TextPosition, _ reason: String) {
        self.init("At \(position): \(reason)")
    }

    /// The parser reached the end of the input. In most cases this just ends the document and is not reported.
    static let endOfText = FormatError("EOF token found")
}

package struct HCLToken: Sendable {
    package enum Kind: String, Sendable {
        case illegal = "ILLEGAL"
        case end = "EOF"
        case comment = "COMMENT"
        case identifier = "IDENT"
        case number = "NUMBER"
        case float = "FLOAT"
        case bool = "BOOL"
        case string = "STRING"
        case heredoc = "HEREDOC"
        case null = "NULL"
        case leftBracket = "LBRACK"
        case leftBrace = "LBRACE"
        case comma = "COMMA"
        case colon = "COLON"
        case period = "PERIOD"
        case rightBracket = "RBRACK"
        case rightBrace = "RBRACE"
        case assign = "ASSIGN"
        case add = "ADD"
        case subtract = "SUB"
    }

    package var kind: Kind
    package var position = TextPosition()
    var text: [UInt8] = []
    /// True if the token uses JSON's escape sequences.
    var isJSON: Bool

    package init(kind: Kind, isJSON: Bool = false) {
        self.kind = kind
        self.isJSON = isJSON
    }

    package var spelling: String { GoText.string(text) }

    var description: String { "\(position) \(kind.rawValue) \(spelling)" }

    /// Returns the string value of a quoted string, heredoc or identifier.
    package func value() throws(FormatError) -> String {
        switch kind {
        case .string where text.isEmpty:
            return ""
        case .string:
            guard let bytes = isJSON ? GoQuote.unquote(text) : Self.unquote(text) else {
                throw FormatError("unquote \(spelling) err: invalid syntax")
            }
            return GoText.string(bytes)
        case .heredoc:
            return GoText.string(Self.heredocBody(text))
        default:
            return spelling
        }
    }

    /// Returns the bytes of a quoted string. `${}` stays as written, including its quotes and escapes.
    private static func unquote(_ literal: [UInt8]) -> [UInt8]? {
        guard literal.count >= 2,
            literal.first == UInt8(ascii: "\""),
            literal.last == UInt8(ascii: "\"")
        else {
            return nil
        }

        let bytes = Array(literal[1..<literal.count - 1])
        var out: [UInt8] = []
        out.reserveCapacity(bytes.count)
        var offset = 0

        while offset < bytes.count {
            switch bytes[offset] {
            case UInt8(ascii: "$") where offset + 1 < bytes.count && bytes[offset + 1] == UInt8(ascii: "{"):
                guard let end = endOfInterpolation(in: bytes, from: offset + 2) else { return nil }
                out += bytes[offset..<end]
                offset = end
            case UInt8(ascii: "\n"), UInt8(ascii: "\""):
                return nil
            case UInt8(ascii: "\\"):
                let quote = UInt8(ascii: "\"")
                guard let next = GoQuote.appendEscape(in: bytes, at: offset + 1, quote: quote, to: &out) else {
                    return nil
                }
                offset = next
            default:
                let scalar = bytes.decodeScalar(at: offset)
                out.appendScalar(scalar.value)
                offset += scalar.width
            }
        }

        return out
    }

    private static func endOfInterpolation(in bytes: [UInt8], from start: Int) -> Int? {
        var braces = 1
        var offset = start
        while braces > 0 {
            let scalar = bytes.decodeScalar(at: offset)
            guard scalar.value != 0xfffd else { return nil }

            offset += scalar.width
            if scalar.value == 0x7b {
                braces += 1
            }
            if scalar.value == 0x7d {
                braces -= 1
            }
        }

        return offset
    }

    /// Returns a heredoc's body. With `<<-`, the closing anchor's indentation is stripped if every line starts with it.
    private static func heredocBody(_ text: [UInt8]) -> [UInt8] {
        let newline = UInt8(ascii: "\n")
        guard let first = text.firstIndex(of: newline), text.count > 2 else { return [] }

        let plain = slice(text, from: first + 1, to: text.count - first + 1)
        guard text[2] == UInt8(ascii: "-") else { return plain }

        let body = slice(text, from: first + 1, to: text.count - first + 2)
        let lines = body.split(separator: newline, omittingEmptySubsequences: false)
        let indent = lines.last ?? []
        guard lines.allSatisfy({ $0.starts(with: indent) }) else {
            let end = plain.lastIndex { $0 != UInt8(ascii: " ") && $0 != UInt8(ascii: "\t") } ?? -1
            return Array(plain[...end])
        }

        return Array((lines.dropLast().map { $0.dropFirst(indent.count) } + [[]]).joined(separator: [newline]))
    }

    private static func slice(_ bytes: [UInt8], from start: Int, to end: Int) -> [UInt8] {
        start < end && end <= bytes.count ? Array(bytes[start..<end]) : []
    }
}
