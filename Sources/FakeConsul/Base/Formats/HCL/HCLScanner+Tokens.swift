// SPDX-License-Identifier: MIT

/// Scans tokens by their first character. hashicorp/hcl treats input that starts with a brace as JSON.
extension HCLScanner {
    mutating func scanToken(_ first: UInt32) -> HCLToken.Kind {
        if Self.isLetter(first) {
            return scanWord()
        }
        if Self.isDecimal(first) {
            return scanNumber(first)
        }

        switch Unicode.Scalar(first) {
        case "\0":
            return .end
        case "\"":
            return scanString()
        case ".":
            return scanPeriod()
        case "[":
            return .leftBracket
        case "]":
            return .rightBracket
        case "{":
            return .leftBrace
        case "}":
            return .rightBrace
        case ",":
            return .comma
        case "-" where Self.isDecimal(peek()):
            return scanNumber(next())
        case ":" where isJSON:
            return .colon
        case "#" where !isJSON, "/" where !isJSON:
            return scanComment(first)
        case "<" where !isJSON:
            return scanHeredoc()
        case "=" where !isJSON:
            return .assign
        case "+" where !isJSON:
            return .add
        case "-" where !isJSON:
            return .subtract
        case let other:
            let shown = other.map { String(Character($0)) } ?? "\u{fffd}"
            recordError(isJSON && other != "-" ? "illegal char: \(shown)" : "illegal char")
            return .illegal
        }
    }

    private mutating func scanWord() -> HCLToken.Kind {
        switch String(decoding: scanName(), as: UTF8.self) {
        case "true", "false":
            return .bool
        case "null" where isJSON:
            return .null
        case _ where !isJSON:
            return .identifier
        default:
            recordError("illegal char")
            return .illegal
        }
    }

    /// Reads the rest of a word, which can contain hyphens and, in HCL, dots.
    private mutating func scanName() -> ArraySlice<UInt8> {
        let start = position.offset - lastWidth
        var character = next()
        while Self.isLetter(character) || Self.isDigit(character) || character == 0x2d || character == 0x2e && !isJSON {
            character = next()
        }

        if character != Self.end {
            unread()
        }

        return text[start..<position.offset]
    }

    private mutating func scanComment(_ first: UInt32) -> HCLToken.Kind {
        if first == 0x2f, character(is: "*") {
            _ = next()
            scanBlockComment()
            return .comment
        }

        if first == 0x2f, !character(is: "/") {
            recordError("expected '/' for comment")
            return .comment
        }

        var character = next()
        while character != 0x0a && character != Self.end {
            character = next()
        }

        if character != Self.end {
            unread()
        }

        return .comment
    }

    private mutating func scanBlockComment() {
        var character = next()
        while character != Self.end {
            let before = character
            character = next()
            if before == 0x2a && character == 0x2f {
                return
            }
        }

        recordError("comment not terminated")
    }

    mutating func scanPeriod() -> HCLToken.Kind {
        guard Self.isDecimal(peek()) else { return .period }
        scanExponent(scanMantissa(peek()))
        return .float
    }

    private mutating func scanNumber(_ first: UInt32) -> HCLToken.Kind {
        guard first == 0x30, !isJSON else {
            let start = position.offset
            _ = scanMantissa(first)
            let kind = scanRest(next())
            if first == 0x30, kind == .number, position.offset != start {
                recordError("numbers cannot start with 0")
            }

            return kind
        }

        var character = next()
        if character | 0x20 == 0x78 {
            return scanHexadecimal()
        }

        var isIllegalOctal = false
        while Self.isDecimal(character) {
            character = next()
            // 0159 is illegal, but 0159.23 is not.
            if character == 0x38 || character == 0x39 {
                isIllegalOctal = true
            }
        }

        return scanRest(character, isIllegalOctal: isIllegalOctal)
    }

    private mutating func scanHexadecimal() -> HCLToken.Kind {
        var character = next()
        let isMissing = Self.digit(character) == 16
        while Self.digit(character) < 16 {
            character = next()
        }

        if isMissing {
            recordError("illegal hexadecimal number")
        }
        if character != Self.end {
            unread()
        }

        return .number
    }

    /// Reads what follows the digits of a number: nothing, a fraction or an exponent.
    private mutating func scanRest(_ character: UInt32, isIllegalOctal: Bool = false) -> HCLToken.Kind {
        if character | 0x20 == 0x65 {
            scanExponent(character)
            return .float
        }

        if character == 0x2e {
            if scanMantissa(peek()) | 0x20 == 0x65 {
                scanExponent(next())
            }
            return .float
        }

        if isIllegalOctal {
            recordError("illegal octal number")
        }
        if character != Self.end {
            unread()
        }

        return .number
    }

    /// Reads digits. The first one has been read already, or only peeked at. Returns the character after them.
    mutating func scanMantissa(_ first: UInt32) -> UInt32 {
        var character = first
        guard Self.isDecimal(character) else { return character }

        while Self.isDecimal(character) {
            character = next()
        }

        if character != Self.end {
            unread()
        }

        return character
    }

    private mutating func scanExponent(_ first: UInt32) {
        guard first | 0x20 == 0x65 else { return }
        var character = next()
        if character == 0x2d || character == 0x2b {
            character = next()
        }
        _ = scanMantissa(character)
    }
}
