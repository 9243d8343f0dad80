// SPDX-License-Identifier: MIT

/// Quotes and unquotes strings like Go's `strconv`.
package enum GoQuote {
    /// Quotes a string like `strconv.Quote`: in double quotes, with escapes for unprintable characters.
    package static func quote(_ text: String) -> String {
        var result = "\""
        for scalar in text.unicodeScalars {
            result += escaped(scalar, quote: "\"")
        }
        return result + "\""
    }

    /// Escapes a scalar like `strconv` does within quotes of this kind.
    package static func escaped(_ scalar: Unicode.Scalar, quote: Unicode.Scalar) -> String {
        switch scalar {
        case quote, "\\": return "\\" + String(Character(scalar))
        case "\u{07}": return "\\a"
        case "\u{08}": return "\\b"
        case "\u{0c}": return "\\f"
        case "\n": return "\\n"
        case "\r": return "\\r"
        case "\t": return "\\t"
        case "\u{0b}": return "\\v"
        case " "..."~": return String(Character(scalar))
        default: break
        }

        if isPrintable(scalar) {
            return String(Character(scalar))
        }
        if scalar.value < 0x80 {
            return "\\x" + hexadecimal(scalar.value, digits: 2)
        }

        return scalar.value < 0x10000
            ? "\\u" + hexadecimal(scalar.value, digits: 4)
            : "\\U" + hexadecimal(scalar.value, digits: 8)
    }

    /// Works like Go's `unicode.IsPrint`, except for the space: false for control characters, spaces and so on.
    package static func isPrintable(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator,
            .spaceSeparator:
            return false
        default:
            return true
        }
    }

    /// Returns true if Go's `unicode.IsPrint` is true for every character, as Consul requires of paths
    /// (`disable_http_unprintable_char_filter`). Invalid UTF-8 counts as U+FFFD, which is printable.
    package static func isPrintable(_ bytes: [UInt8]) -> Bool {
        if bytes.allSatisfy({ (0x20..<0x7f).contains($0) }) {
            return true
        }
        return String(decoding: bytes, as: UTF8.self).unicodeScalars.allSatisfy { $0 == " " || isPrintable($0) }
    }

    /// Returns the literal at the start of the input, including its quotes, or nil if it is unterminated.
    package static func literal<Text: Collection<UInt8>>(startOf text: Text) -> Text.SubSequence? {
        guard let quote = text.first else { return nil }

        var isEscaped = false
        for index in text.indices.dropFirst() {
            if isEscaped {
                isEscaped = false
            } else if text[index] == quote {
                return text[...index]
            } else {
                isEscaped = text[index] == UInt8(ascii: "\\") && quote != UInt8(ascii: "`")
            }
        }

        return nil
    }

    /// Returns the value of a literal in double quotes, backticks or, as in PromQL, single quotes; nil if malformed.
    package static func text(of literal: String) -> String? {
        let bytes = Array(literal.utf8)
        let quote = UInt8(ascii: "'")
        let isSingle = bytes.count >= 2 && bytes.first == quote && bytes.last == quote
        let text = isSingle ? unescape(Array(bytes[1..<bytes.count - 1]), quote: quote) : unquote(bytes)
        return text.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the bytes of a literal in double quotes or backticks (`strconv.Unquote`); nil if malformed.
    package static func unquote(_ literal: some RandomAccessCollection<UInt8>) -> [UInt8]? {
        let bytes = Array(literal)
        guard bytes.count >= 2, let quote = bytes.first, quote == bytes.last else { return nil }

        let inner = Array(bytes[1..<bytes.count - 1])
        switch quote {
        case UInt8(ascii: "`"):
            return inner.contains(quote) ? nil : inner.filter { $0 != UInt8(ascii: "\r") }
        case UInt8(ascii: "\""):
            return inner.contains(UInt8(ascii: "\n")) ? nil : unescape(inner, quote: quote)
        default:
            return nil
        }
    }

    private static func unescape(_ bytes: [UInt8], quote: UInt8) -> [UInt8]? {
        var out: [UInt8] = []
        out.reserveCapacity(bytes.count)
        var offset = 0
        while offset < bytes.count {
            let byte = bytes[offset]
            if byte == quote {
                return nil
            }

            if byte == UInt8(ascii: "\\") {
                guard let next = appendEscape(in: bytes, at: offset + 1, quote: quote, to: &out) else {
                    return nil
                }
                offset = next
            } else if byte < 0x80 {
                out.append(byte)
                offset += 1
            } else {
                let scalar = bytes.decodeScalar(at: offset)
                out.appendScalar(scalar.value)
                offset += scalar.width
            }
        }

        return out
    }

    /// Appends the value of the escape whose letter is at `offset`. Returns the offset after it, or nil if invalid.
    package static func appendEscape(
        in bytes: [UInt8],
        at offset: Int,
        quote: UInt8,
        to out: inout [UInt8]
    ) -> Int? {
        guard offset < bytes.count else { return nil }

        let letter = bytes[offset]
        let simple: [UInt8: UInt8] = [
            0x61: 0x07,
            0x62: 0x08,
            0x66: 0x0c,
            0x6e: 0x0a,
            0x72: 0x0d,
            0x74: 0x09,
            0x76: 0x0b,
            0x5c: 0x5c,
        ]

        if let byte = simple[letter] ?? (letter == quote ? quote : nil) {
            out.append(byte)
            return offset + 1
        }

        switch letter {
        case UInt8(ascii: "x"), UInt8(ascii: "u"), UInt8(ascii: "U"):
            let digits =
                switch letter {
                case UInt8(ascii: "x"): 2
                case UInt8(ascii: "u"): 4
                default: 8
                }
            guard let value = number(in: bytes, at: offset + 1, digits: digits, radix: 16) else {
                return nil
            }
            if digits == 2 {
                out.append(UInt8(truncatingIfNeeded: value))
            } else {
                guard Unicode.Scalar(value) != nil else { return nil }
                out.appendScalar(value)
            }
            return offset + 1 + digits
        case UInt8(ascii: "0")...UInt8(ascii: "7"):
            guard let value = number(in: bytes, at: offset, digits: 3, radix: 8),
                value <= 255
            else {
                return nil
            }
            out.append(UInt8(truncatingIfNeeded: value))
            return offset + 3
        default:
            return nil
        }
    }

    private static func number(in bytes: [UInt8], at offset: Int, digits: Int, radix: Int) -> UInt32? {
        guard offset + digits <= bytes.count else { return nil }
        let text = bytes[offset..<offset + digits]
        guard text.allSatisfy({ $0.hexDigit != nil }) else { return nil }
        return UInt32(String(decoding: text, as: UTF8.self), radix: radix)
    }
}
