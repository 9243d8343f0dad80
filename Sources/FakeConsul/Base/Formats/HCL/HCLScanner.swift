// SPDX-License-Identifier: MIT

/// Splits the input into tokens. As in hashicorp/hcl, reading past the end still advances the column.
package struct HCLScanner {
    /// The end of the input. A null character has the same value.
    static let end: UInt32 = 0

    let text: [UInt8]
    package let isJSON: Bool
    package private(set) var error: FormatError?
    /// The position after the last character read.
    private(set) var position = TextPosition(line: 1)
    /// The size of that character in bytes.
    private(set) var lastWidth = 0
    private var previous = TextPosition()
    private var lastLineLength = 0

    package init(_ text: [UInt8], isJSON: Bool) {
        self.text = text
        self.isJSON = isJSON
    }

    mutating func next() -> UInt32 {
        let scalar = text.decodeScalar(at: position.offset)
        if !scalar.isEnd {
            previous = position
        }

        position.column += 1
        position.offset += scalar.width
        lastWidth = scalar.width

        if scalar.isEnd {
            return Self.end
        }

        switch scalar.value {
        case 0x0a:
            position.line += 1
            lastLineLength = position.column
            position.column = 0
        case 0xfffd where scalar.isInvalid:
            recordError("illegal UTF-8 encoding")
        case 0 where !isJSON:
            recordError("unexpected null character (0x00)")
        case 0xe123 where !isJSON:
            recordError("unicode code point U+E123 reserved for internal use")
            return 0xfffd
        default:
            break
        }

        return scalar.value
    }

    mutating func unread() {
        position = previous
    }

    func peek() -> UInt32 {
        let scalar = text.decodeScalar(at: position.offset)
        return scalar.isEnd ? Self.end : scalar.value
    }

    func character(is ascii: Unicode.Scalar) -> Bool {
        peek() == ascii.value
    }

    mutating func recordError(_ reason: String) {
        let location = lastPosition
        error = isJSON ? FormatError("\(location): \(reason)") : FormatError(at: location, reason)
    }

    private var lastPosition: TextPosition {
        let offset = position.offset - lastWidth
        if position.column > 0 {
            return TextPosition(line: position.line, column: position.column, offset: offset)
        }
        if lastLineLength > 0 {
            return TextPosition(line: position.line - 1, column: lastLineLength, offset: offset)
        }

        return TextPosition(line: 1, column: 1, offset: offset)
    }

    package mutating func scan() -> HCLToken {
        var character = next()
        while [0x20, 0x09, 0x0a, 0x0d].contains(character) {
            character = next()
        }

        var token = HCLToken(kind: .illegal, isJSON: isJSON)
        let start = position.offset - lastWidth
        token.position = lastPosition
        token.kind = scanToken(character)

        if start < position.offset {
            token.text = Array(text[start..<position.offset])
        }

        return token
    }

    static func isLetter(_ character: UInt32) -> Bool {
        if character < 0x80 {
            return (0x61...0x7a).contains(character | 0x20) || character == 0x5f
        }

        switch Unicode.Scalar(character)?.properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter:
            return true
        default:
            return false
        }
    }

    static func isDigit(_ character: UInt32) -> Bool {
        if character < 0x80 {
            return isDecimal(character)
        }
        return Unicode.Scalar(character)?.properties.generalCategory == .decimalNumber
    }

    static func isDecimal(_ character: UInt32) -> Bool {
        (0x30...0x39).contains(character)
    }

    /// Returns the value of a hexadecimal digit, or 16 for other characters.
    static func digit(_ character: UInt32) -> UInt32 {
        if isDecimal(character) {
            return character - 0x30
        }
        return (0x61...0x66).contains(character | 0x20) ? (character | 0x20) - 0x61 + 10 : 16
    }
}

/// Quoted strings and heredocs.
extension HCLScanner {
    /// Reads up to the closing quote. In HCL, `${}` can contain quotes and newlines.
    mutating func scanString() -> HCLToken.Kind {
        var braces = 0
        while true {
            let character = next()
            let isOpen = braces > 0 && !isJSON
            if character == Self.end || (character == 0x0a && !isOpen) {
                recordError("literal not terminated")
                return .string
            }

            if character == 0x22 && !isOpen {
                return .string
            }

            if braces == 0, character == 0x24, self.character(is: "{") {
                braces += 1
                _ = next()
            } else if braces > 0, character == 0x7b {
                braces += 1
            }

            if braces > 0, character == 0x7d {
                braces -= 1
            }
            if character == 0x5c {
                scanEscape()
            }
        }
    }

    private mutating func scanEscape() {
        let letter = next()
        switch Unicode.Scalar(letter) {
        case "a", "b", "f", "n", "r", "t", "v", "\\", "\"": return
        case "0", "1", "2", "3", "4", "5", "6", "7": scanDigits(letter, base: 8, count: 3)
        case "x": scanDigits(next(), base: 16, count: 2)
        case "u": scanDigits(next(), base: 16, count: 4)
        case "U": scanDigits(next(), base: 16, count: 8)
        default: recordError("illegal char escape")
        }
    }

    private mutating func scanDigits(_ first: UInt32, base: UInt32, count: Int) {
        var character = first
        var missing = count
        while missing > 0 && Self.digit(character) < base {
            character = next()
            if character == Self.end && !isJSON {
                break
            }
            missing -= 1
        }

        if missing > 0 {
            recordError("illegal char escape")
        }
        if isJSON || missing != count, character != Self.end {
            unread()
        }
    }

    mutating func scanHeredoc() -> HCLToken.Kind {
        guard next() == 0x3c else {
            recordError("heredoc expected second '<', didn't see it")
            return .heredoc
        }
        guard let anchor = scanAnchor() else { return .heredoc }

        let isIndented = anchor.first == UInt8(ascii: "-")
        let word = isIndented ? anchor.dropFirst() : anchor[...]
        var lineStart = position.offset
        while true {
            let character = next()
            if character == 0x0a {
                let line = text[lineStart..<position.offset - lastWidth]
                if line.count >= anchor.count, Self.isAnchor(line, word) {
                    return .heredoc
                }
                lineStart = position.offset
            } else if character == Self.end {
                recordError("heredoc not terminated")
                return .heredoc
            }
        }
    }

    /// Reads the word after `<<`, with its `-` if there is one. Returns nil if it is invalid.
    private mutating func scanAnchor() -> [UInt8]? {
        let start = position.offset
        var character = next()
        if character == 0x2d {
            character = next()
        }

        while Self.isLetter(character) || Self.isDigit(character) {
            character = next()
        }

        if character == Self.end {
            recordError("heredoc not terminated")
            return nil
        }

        if character == 0x0d, self.character(is: "\n") {
            character = next()
        }

        guard character == 0x0a else {
            recordError("invalid characters in heredoc anchor")
            return nil
        }

        let anchor = Array(text[start..<position.offset - lastWidth])
        guard !anchor.isEmpty, anchor != [UInt8(ascii: "-")] else {
            recordError("zero-length heredoc anchor")
            return nil
        }

        return anchor
    }

    /// Returns true if the line consists of the word, with optional leading whitespace and trailing carriage returns.
    private static func isAnchor(_ line: ArraySlice<UInt8>, _ word: ArraySlice<UInt8>) -> Bool {
        let rest = line.drop { (9...13).contains($0) || $0 == 0x20 }
        return rest.starts(with: word) && rest.dropFirst(word.count).allSatisfy { $0 == 0x0d }
    }
}
