// SPDX-License-Identifier: MIT

/// Backslash escapes.
extension RegexParser {
    mutating func parseBackslash() throws(FormatError) {
        let assertions: [UInt8: RegexProgram.Assertion] = [
            UInt8(ascii: "A"): .textStart,
            UInt8(ascii: "z"): .textEnd,
            UInt8(ascii: "b"): .wordBoundary,
            UInt8(ascii: "B"): .noWordBoundary,
        ]

        if let letter = peek(1), let assertion = assertions[letter] {
            offset += 2
            return try push(builder.emit(.check(assertion), isNullable: true))
        }

        if peek(1) == UInt8(ascii: "C") {
            throw FormatError("invalid escape sequence", in: text(offset, to: offset + 2))
        }
        if peek(1) == UInt8(ascii: "Q") {
            return try parseQuotation()
        }
        if let item = try parseClassEscape() {
            return try push(builder.emit(CharacterClass([item])))
        }

        try pushLiteral(try parseEscape())
    }

    /// Reads `\Q`, after which everything up to `\E` is literal.
    private mutating func parseQuotation() throws(FormatError) {
        offset += 2
        while offset < pattern.count {
            if peek() == UInt8(ascii: "\\"), peek(1) == UInt8(ascii: "E") {
                offset += 2
                return
            }
            try pushLiteral(nextScalar())
            guard !builder.isTooLarge else { throw tooLarge }
        }
    }

    /// Reads a Perl or Unicode class (`\d`, `\pL`, `\P{Lu}`). Returns nil if there is none.
    mutating func parseClassEscape() throws(FormatError) -> CharacterClass.Item? {
        guard peek() == UInt8(ascii: "\\"), let letter = peek(1) else { return nil }

        if letter == UInt8(ascii: "p") || letter == UInt8(ascii: "P") {
            return try parseUnicodeClass(isNegated: letter == UInt8(ascii: "P"))
        }

        guard let ranges = CharacterClass.perl(letter | 0x20) else { return nil }

        offset += 2
        return .init(.ranges(ranges), isNegated: letter & 0x20 == 0, foldsCase: flags.foldsCase)
    }

    private mutating func parseUnicodeClass(isNegated: Bool) throws(FormatError) -> CharacterClass.Item {
        let start = offset
        offset += 2
        var name = ""
        if peek() == UInt8(ascii: "{") {
            guard let end = find(UInt8(ascii: "}"), from: offset) else {
                throw FormatError("invalid character class range", in: text(start))
            }
            name = text(offset + 1, to: end)
            offset = end + 1
        } else {
            let first = offset
            _ = nextScalar()
            name = text(first, to: offset)
        }

        var isNegated = isNegated
        if name.utf8.first == UInt8(ascii: "^") {
            isNegated.toggle()
            name = String(name.unicodeScalars.dropFirst())
        }

        guard let categories = UnicodeCategories(named: name) else {
            throw FormatError("invalid character class range", in: text(start, to: offset))
        }

        return .init(.categories(categories), isNegated: isNegated, foldsCase: flags.foldsCase)
    }

    /// Reads an escape for a single scalar.
    mutating func parseEscape() throws(FormatError) -> UInt32 {
        let start = offset
        offset += 1
        guard offset < pattern.count else {
            throw FormatError("trailing backslash at end of expression", in: "")
        }

        let scalar = nextScalar()
        guard scalar < 0x80 else { throw invalidEscape(from: start) }

        let letter = UInt8(scalar)
        if let control = Self.controls[letter] {
            return control
        }

        switch letter {
        case UInt8(ascii: "0")...UInt8(ascii: "7"):
            guard letter == UInt8(ascii: "0") || peek().map(Self.isOctal) == true else {
                throw invalidEscape(from: start)
            }
            return octal(from: letter)
        case UInt8(ascii: "x"):
            return try hexadecimal(from: start)
        default:
            guard !letter.isASCIILetter, !letter.isASCIIDigit else { throw invalidEscape(from: start) }
            return scalar
        }
    }

    private static let controls: [UInt8: UInt32] = [
        UInt8(ascii: "a"): 7,
        UInt8(ascii: "f"): 12,
        UInt8(ascii: "n"): 10,
        UInt8(ascii: "r"): 13,
        UInt8(ascii: "t"): 9,
        UInt8(ascii: "v"): 11,
    ]

    private func invalidEscape(from start: Int) -> FormatError {
        FormatError("invalid escape sequence", in: text(start, to: offset))
    }

    private static func isOctal(_ byte: UInt8) -> Bool {
        (0x30...0x37).contains(byte)
    }

    private mutating func octal(from first: UInt8) -> UInt32 {
        var value = UInt32(first - 0x30)
        for _ in 0..<2 {
            guard let digit = peek(), Self.isOctal(digit) else { break }
            value = value * 8 + UInt32(digit - 0x30)
            offset += 1
        }

        return value
    }

    /// Reads `\x7f`, or `\x{10ffff}` with any number of digits.
    private mutating func hexadecimal(from start: Int) throws(FormatError) -> UInt32 {
        guard offset < pattern.count else { throw invalidEscape(from: start) }

        let first = nextScalar()
        if first != 0x7b {
            let second = nextScalar()
            guard let high = Self.digit(first),
                let low = Self.digit(second)
            else {
                throw invalidEscape(from: start)
            }

            return high * 16 + low
        }

        var value: UInt32 = 0
        var count = 0
        while offset < pattern.count {
            let scalar = nextScalar()
            if scalar == 0x7d, count > 0 {
                return value
            }

            guard let digit = Self.digit(scalar) else { break }

            value = value * 16 + digit
            count += 1

            if value > 0x10ffff {
                break
            }
        }

        throw invalidEscape(from: start)
    }

    private static func digit(_ scalar: UInt32) -> UInt32? {
        UInt8(exactly: scalar)?.hexDigit.map(UInt32.init)
    }
}

extension RegexParser {
    mutating func parseClass() throws(FormatError) -> CharacterClass {
        let start = offset
        offset += 1
        let isNegated = peek() == UInt8(ascii: "^")
        if isNegated {
            offset += 1
        }

        var items: [CharacterClass.Item] = []
        var ranges: [ClosedRange<UInt32>] = []
        var isFirst = true
        while isFirst || peek() != UInt8(ascii: "]") {
            isFirst = false
            if let item = try parsePOSIXClass() {
                items.append(item)
            } else if let item = try parseClassEscape() {
                items.append(item)
            } else {
                ranges.append(try parseRange(in: start))
            }
        }

        offset += 1
        if !ranges.isEmpty {
            items.append(.init(.ranges(ranges), foldsCase: flags.foldsCase))
        }

        return CharacterClass(items, isNegated: isNegated)
    }

    private mutating func parseRange(in start: Int) throws(FormatError) -> ClosedRange<UInt32> {
        let first = offset
        let low = try parseMember(in: start)
        guard peek() == UInt8(ascii: "-"),
            let after = peek(1),
            after != UInt8(ascii: "]")
        else {
            return low...low
        }

        offset += 1
        let high = try parseMember(in: start)
        guard high >= low else {
            throw FormatError("invalid character class range", in: text(first, to: offset))
        }

        return low...high
    }

    private mutating func parseMember(in start: Int) throws(FormatError) -> UInt32 {
        guard let byte = peek() else { throw FormatError("missing closing ]", in: text(start)) }
        return byte == UInt8(ascii: "\\") ? try parseEscape() : nextScalar()
    }

    /// Reads `[:alpha:]` or `[:^alpha:]`. Returns nil if there is none.
    private mutating func parsePOSIXClass() throws(FormatError) -> CharacterClass.Item? {
        guard peek() == UInt8(ascii: "["),
            peek(1) == UInt8(ascii: ":"),
            let end = endOfPOSIXClass()
        else {
            return nil
        }

        var name = text(offset + 2, to: end)
        let isNegated = name.utf8.first == UInt8(ascii: "^")
        if isNegated {
            name.unicodeScalars.removeFirst()
        }

        guard let ranges = CharacterClass.posix[name] else {
            throw FormatError("invalid character class range", in: text(offset, to: end + 2))
        }

        offset = end + 2
        return .init(.ranges(ranges), isNegated: isNegated, foldsCase: flags.foldsCase)
    }

    private mutating func endOfPOSIXClass() -> Int? {
        guard !hasNoPOSIXEnd else { return nil }

        var end = offset + 2
        while end + 1 < pattern.count {
            if pattern[end] == UInt8(ascii: ":"), pattern[end + 1] == UInt8(ascii: "]") {
                return end
            }
            end += 1
        }

        hasNoPOSIXEnd = true
        return nil
    }
}
