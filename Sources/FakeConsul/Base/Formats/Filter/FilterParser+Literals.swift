// SPDX-License-Identifier: MIT

/// The rules for selectors, values and whitespace.
extension FilterParser {
    mutating func selector() -> [String]? {
        rule("\"selector\"") { parser in
            guard let first = parser.identifier() else { return nil }
            var names = [first]
            while let next = parser.selectorOrIndex() {
                names.append(next)
            }
            return names
        }
    }

    private mutating func identifier() -> String? {
        rule("Identifier") { parser in
            let start = parser.cursor.position.offset
            guard parser.character("[a-zA-Z]", \.isASCIILetter) else { return nil }
            while parser.character("[a-zA-Z0-9_]", \.isWordByte) {}
            return parser.read(from: start)
        }
    }

    private mutating func selectorOrIndex() -> String? {
        rule("SelectorOrIndex") { parser in
            parser.attempt { $0.literal(".") ? $0.identifier() : nil } ?? parser.index()
        }
    }

    private mutating func index() -> String? {
        rule("\"index\"") { parser in
            parser.inBracket { parser in
                guard let name = parser.string() else { return nil }
                parser.skip()
                return parser.literal("]") ? name : nil
            } ?? parser.inBracket { $0.isNotAhead { $0.string() != nil } ? $0.reject("Invalid index") : nil }
                ?? parser.inBracket { parser in
                    guard parser.string() != nil else { return nil }
                    parser.skip()
                    return parser.isNotAhead { $0.literal("]") } ? parser.reject("Unclosed index expression") : nil
                }
        }
    }

    private mutating func inBracket(_ body: (inout FilterParser) -> String?) -> String? {
        attempt { parser in
            guard parser.literal("[") else { return nil }
            parser.skip()
            return body(&parser)
        }
    }

    mutating func value() -> String? {
        rule("\"value\"") { $0.selector()?.joined(separator: ".") ?? $0.number() ?? $0.string() }
    }

    private mutating func number() -> String? {
        rule("\"number\"") { parser in
            parser.attempt { parser in
                let start = parser.cursor.position.offset
                guard parser.signedNumber(), parser.isAhead({ $0.isAfterNumber() }) else { return nil }
                return parser.read(from: start)
            }
                ?? parser.attempt { parser in
                    guard parser.signedNumber(),
                        parser.isNotAhead({ $0.isAfterNumber() })
                    else {
                        return nil
                    }
                    return parser.reject("Invalid number literal")
                }
        }
    }

    private mutating func signedNumber() -> Bool {
        _ = literal("-")
        let number: Void? = rule("IntegerOrFloat") { parser in
            if !parser.literal("0") {
                guard parser.character("[1-9]", { $0.isASCIIDigit && $0 != UInt8(ascii: "0") }) else {
                    return nil
                }
                while parser.character("[0-9]", \.isASCIIDigit) {}
            }

            _ = parser.attempt { parser in
                guard parser.literal("."),
                    parser.character("[0-9]", \.isASCIIDigit)
                else {
                    return nil as Void?
                }

                while parser.character("[0-9]", \.isASCIIDigit) {}
                return ()
            }

            return ()
        }

        return number != nil
    }

    private mutating func isAfterNumber() -> Bool {
        isAhead { parser in
            parser.rule("AfterNumbers") { $0.space() || $0.isAtEnd() || $0.literal(")") ? true : nil } ?? false
        }
    }

    mutating func string() -> String? {
        rule("\"string\"") { parser in
            let start = parser.cursor.position
            if parser.quoted(isClosed: true) {
                let literal = parser.text[start.offset..<parser.cursor.position.offset]
                guard let bytes = GoQuote.unquote(literal) else {
                    parser.recordError("invalid syntax", at: start)
                    return ""
                }
                return GoText.string(bytes)
            }

            return parser.quoted(isClosed: false) && parser.isAtEnd()
                ? parser.reject("Unterminated string literal")
                : nil
        }
    }

    private mutating func quoted(isClosed: Bool) -> Bool {
        quoted("`", "RawStringChar", isClosed: isClosed) || quoted("\"", "DoubleStringChar", isClosed: isClosed)
    }

    private mutating func quoted(_ quote: String, _ name: StaticString, isClosed: Bool) -> Bool {
        let literal: Void? = attempt { parser in
            guard parser.literal(quote) else { return nil }
            while parser.rule(name, { $0.isNotAhead { $0.literal(quote) } && $0.anyCharacter() ? true : nil }) != nil {}
            return !isClosed || parser.literal(quote) ? () : nil
        }
        return literal != nil
    }

    mutating func space() -> Bool {
        rule("\"whitespace\"") { parser in
            var isFound = false
            while parser.character(#"[ \t\r\n]"#, { " \t\r\n".utf8.contains($0) }) {
                isFound = true
            }
            return isFound ? true : nil
        } ?? false
    }

    mutating func skip() {
        _ = space()
    }

    mutating func isAtEnd() -> Bool {
        rule("EOF") { $0.isNotAhead { $0.anyCharacter() } ? true : nil } ?? false
    }

    private func read(from start: Int) -> String {
        String(decoding: text[start..<cursor.position.offset], as: UTF8.self)
    }
}
