// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Values that start on the same line as their key: strings in all styles, numbers, and flow collections.
extension YAMLParser {
    /// - Parameter parent: the column of the enclosing block. Lines that are indented further continue the value.
    mutating func scalar(in parent: Int, at path: String) throws(Failure) -> JSONValue {
        let value: JSONValue
        switch cursor.byte {
        case UInt8(ascii: "["), UInt8(ascii: "{"): value = try flow(at: path)
        case UInt8(ascii: "*"): value = try alias()
        case UInt8(ascii: "\""), UInt8(ascii: "'"): value = .string(try quoted())
        case UInt8(ascii: "|"), UInt8(ascii: ">"): return .string(try literal(in: parent))
        default: return Self.typed(try plain(in: parent))
        }

        cursor.skipBlanks()
        guard cursor.isAtLineEnd else { throw failure("unexpected \(cursor.found) after the value") }
        return value
    }

    private func checkStart() throws(Failure) {
        switch cursor.byte {
        case UInt8(ascii: "&"), UInt8(ascii: "*"):
            throw failure(Self.noAnchoredKeys)
        case UInt8(ascii: "!"):
            throw failure("tags are not supported")
        case UInt8(ascii: "@"), UInt8(ascii: "`"), UInt8(ascii: "%"), UInt8(ascii: "|"), UInt8(ascii: ">"),
            UInt8(ascii: "}"), UInt8(ascii: "]"), UInt8(ascii: ","):
            throw failure("a string that starts with \(cursor.found) must be quoted")
        default:
            break
        }
    }

    // MARK: Plain scalars

    private mutating func plain(in parent: Int) throws(Failure) -> String {
        try checkStart()
        if cursor.isAtDash {
            throw failure("a list must start on a new line")
        }

        var text = try plainLine()
        while cursor.byte == .newline {
            let end = cursor
            let gap = skipBreaks()
            guard cursor.column > parent, !cursor.isAtLineEnd, !cursor.isAtMarker else {
                cursor = end
                break
            }

            text += gap
            text += try plainLine(colonError: "this line is indented too far")
        }

        return String(decoding: text, as: UTF8.self)
    }

    /// - Parameter colonError: the error to report if the line contains a colon followed by a space.
    private mutating func plainLine(
        colonError: String = "a string that contains \": \" must be quoted"
    ) throws(Failure) -> [UInt8] {
        let text = unquoted()
        if cursor.byte == UInt8(ascii: ":") {
            throw failure(colonError)
        }
        return text
    }

    /// Reads a plain scalar up to `: `, a comment, one of the `delimiters` or the end of the line.
    mutating func unquoted(before delimiters: String = "", upTo limit: Int = .max) -> [UInt8] {
        var text: [UInt8] = []
        while let byte = cursor.byte, byte != .newline, !delimiters.utf8.contains(byte), text.count <= limit {
            if byte == UInt8(ascii: ":"), cursor.isSeparator(1) {
                break
            }
            if byte == UInt8(ascii: "#"), text.last?.isBlank ?? true {
                break
            }

            text.append(byte)
            cursor.advance()
        }

        text.removeTrailingBlanks()
        return text
    }

    /// Skips the line breaks between two lines of a string. Returns their folded form: a space for a single break, and
    /// line feeds for more.
    private mutating func skipBreaks() -> [UInt8] {
        var breaks = 0
        while let byte = cursor.byte, byte == .newline || byte.isBlank {
            if byte == .newline {
                breaks += 1
            }
            cursor.advance()
        }

        return breaks == 1 ? [.space] : [UInt8](repeating: .newline, count: breaks - 1)
    }

    private static func typed(_ text: String) -> JSONValue {
        switch text {
        case "", "~", "null", "Null", "NULL":
            return .null
        case "true", "True", "TRUE":
            return .bool(true)
        case "false", "False", "FALSE":
            return .bool(false)
        default:
            if case .number? = JSONValue.reading(Array(text.utf8)) {
                return .number(text)
            }
            return .string(text)
        }
    }

    // MARK: Block scalars

    /// Reads the lines after `|` or `>`.
    private mutating func literal(in parent: Int) throws(Failure) -> String {
        let isFolded = cursor.byte == UInt8(ascii: ">")
        cursor.advance()
        var chomping: UInt8?
        var indentation: Int?

        while let byte = cursor.byte, !byte.isBlank, byte != .newline {
            if byte == UInt8(ascii: "-") || byte == UInt8(ascii: "+"), chomping == nil {
                chomping = byte
            } else if (UInt8(ascii: "1")...UInt8(ascii: "9")).contains(byte), indentation == nil {
                indentation = max(0, parent - 1) + Int(byte & 15)
            } else {
                throw failure("unexpected \(cursor.found) in a block scalar header")
            }

            cursor.advance()
        }

        cursor.skipBlanks()
        guard cursor.isAtLineEnd else { throw failure("a block scalar must start on the next line") }

        _ = cursor.takeLine()
        var lines = literalLines(in: parent, indentation)
        var trailing = 0
        while lines.last?.isEmpty ?? false {
            lines.removeLast()
            trailing += 1
        }

        var text = isFolded ? Self.folded(lines) : Array(lines.joined(separator: [.newline]))
        if chomping != UInt8(ascii: "-"), !lines.isEmpty {
            text.append(.newline)
        }
        if chomping == UInt8(ascii: "+") {
            text += [UInt8](repeating: .newline, count: trailing)
        }

        return String(decoding: text, as: UTF8.self)
    }

    private mutating func literalLines(in parent: Int, _ indentation: Int?) -> [ArraySlice<UInt8>] {
        var indentation = indentation
        var lines: [ArraySlice<UInt8>] = []
        while !cursor.isAtEnd, !cursor.isAtMarker {
            let spaces = cursor.spaces
            if cursor.isAtBlankLine {
                lines.append(cursor.takeLine().dropFirst(indentation ?? .max))
                continue
            }

            if indentation == nil, spaces >= parent {
                indentation = spaces
            }

            guard let indentation, spaces >= indentation else { break }

            cursor.advance(by: indentation)
            lines.append(cursor.takeLine())
        }

        return lines
    }

    /// Joins lines with spaces. Empty lines and lines that are indented further keep their breaks.
    private static func folded(_ lines: [ArraySlice<UInt8>]) -> [UInt8] {
        var text: [UInt8] = []
        var breaks = 0
        var wasPlain = false
        for line in lines {
            guard let first = line.first else {
                breaks += 1
                continue
            }

            let isPlain = !first.isBlank
            if wasPlain, isPlain, breaks == 0 {
                text.append(.space)
            }

            let kept = breaks + (text.isEmpty || wasPlain && isPlain ? 0 : 1)
            text += [UInt8](repeating: .newline, count: kept)
            text += line
            breaks = 0
            wasPlain = isPlain
        }

        return text
    }

    // MARK: Quoted scalars

    /// Reads a quoted string. Line breaks in it become spaces.
    mutating func quoted() throws(Failure) -> String {
        let start = cursor.position
        let quote = cursor.byte
        cursor.advance()
        var text: [UInt8] = []

        while let byte = cursor.byte {
            switch byte {
            case UInt8(ascii: "'") where quote == byte && cursor[1] == byte:
                text.append(byte)
                cursor.advance(by: 2)
            case quote:
                cursor.advance()
                return String(decoding: text, as: UTF8.self)
            case UInt8(ascii: "\\") where quote == UInt8(ascii: "\""):
                try escape(&text)
            case .newline:
                text.removeTrailingBlanks()
                text += skipBreaks()
            default:
                text.append(byte)
                cursor.advance()
            }
        }

        throw failure("unterminated string", at: start)
    }

    private static let escapes: [UInt8: UInt32] = [
        UInt8(ascii: "n"): 0x0a,
        UInt8(ascii: "t"): 0x09,
        UInt8(ascii: "\""): 0x22,
        UInt8(ascii: "\\"): 0x5c,
        UInt8(ascii: "/"): 0x2f,
        UInt8(ascii: "0"): 0,
        UInt8(ascii: "a"): 7,
        UInt8(ascii: "b"): 8,
        UInt8(ascii: "e"): 0x1b,
        UInt8(ascii: "f"): 0x0c,
        UInt8(ascii: "r"): 0x0d,
        UInt8(ascii: "v"): 0x0b,
        .space: 0x20,
        UInt8(ascii: "\t"): 9,
        UInt8(ascii: "_"): 0xa0,
        UInt8(ascii: "N"): 0x85,
        UInt8(ascii: "L"): 0x2028,
        UInt8(ascii: "P"): 0x2029,
    ]

    private mutating func escape(_ text: inout [UInt8]) throws(Failure) {
        let start = cursor.position
        let byte = cursor[1]
        cursor.advance(by: 2)

        if byte == .newline {
            return cursor.skipBlanks()
        }

        let digits: [UInt8?: Int] = [UInt8(ascii: "x"): 2, UInt8(ascii: "u"): 4, UInt8(ascii: "U"): 8]
        var code = byte.flatMap { Self.escapes[$0] }
        if let count = digits[byte] {
            code = 0
            for _ in 0..<count {
                guard let digit = cursor.byte?.hexDigit else {
                    throw failure("expected \(count) hexadecimal digits")
                }
                code = (code ?? 0) << 4 | UInt32(digit)
                cursor.advance()
            }
        }

        guard let code, let scalar = Unicode.Scalar(code) else {
            throw failure("unknown escape: write \\\\ for a backslash, or use single quotes", at: start)
        }

        text += Array(String(Character(scalar)).utf8)
    }

    // MARK: Flow collections

    private mutating func flow(at path: String) throws(Failure) -> JSONValue {
        recordPosition(path)
        try enter()
        defer { leave() }
        let isList = cursor.byte == UInt8(ascii: "[")
        let end = isList ? UInt8(ascii: "]") : UInt8(ascii: "}")
        let start = cursor.position
        cursor.advance()
        var members: [(name: String, value: JSONValue)] = []
        var names: Set<String> = []

        while true {
            try skipSpace()
            if cursor.isAtEnd {
                throw failure("missing closing bracket", at: start)
            }
            if cursor.byte == end {
                break
            }

            var name = "\(members.count)"
            if !isList {
                let location = cursor.position
                name = try flowKey()
                if !names.insert(name).inserted {
                    throw failure("duplicate key \(name)", at: location)
                }
            }

            let location = isList ? path.extendingPath(with: "[\(name)]") : path.extendingPath(withKey: name)
            members.append((name, try flowValue(at: location)))
            try skipSpace()

            if cursor.byte == UInt8(ascii: ",") {
                cursor.advance()
            } else if cursor.byte != end {
                throw failure("expected a comma or \(isList ? "]" : "}"), not \(cursor.found)")
            }
        }

        cursor.advance()
        return isList ? .array(members.map(\.value)) : try merging(members, at: start)
    }

    private mutating func flowKey() throws(Failure) -> String {
        if cursor.byte == UInt8(ascii: "{") {
            throw failure("a string that starts with {{ must be quoted")
        }

        let isQuoted = cursor.byte == UInt8(ascii: "\"") || cursor.byte == UInt8(ascii: "'")
        let key = isQuoted ? try quoted() : try flowText()
        try skipSpace()
        guard cursor.byte == UInt8(ascii: ":") else {
            throw failure("expected a colon, not \(cursor.found)")
        }

        cursor.advance()
        return key
    }

    private mutating func flowValue(at path: String) throws(Failure) -> JSONValue {
        try skipSpace()
        recordPosition(path)
        if let name = try anchor() {
            try enter()
            defer { leave() }
            return try define(name) { parser throws(Failure) in try parser.flowValue(at: path) }
        }

        switch cursor.byte {
        case UInt8(ascii: "*"): return try alias()
        case UInt8(ascii: "["), UInt8(ascii: "{"): return try flow(at: path)
        case UInt8(ascii: "\""), UInt8(ascii: "'"): return .string(try quoted())
        default: return Self.typed(try flowText())
        }
    }

    private mutating func flowText() throws(Failure) -> String {
        if cursor.byte != UInt8(ascii: ","), cursor.byte != UInt8(ascii: "}") {
            try checkStart()
        }
        return String(decoding: unquoted(before: ",[]{}"), as: UTF8.self)
    }
}
