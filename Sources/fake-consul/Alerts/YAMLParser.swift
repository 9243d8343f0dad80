// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension LocatedDocument {
    /// Parses the subset of YAML that Prometheus rule files and unit tests use: one document with mappings, lists and
    /// strings in all styles, and anchors. Tags and complex keys are rejected.
    init(parsingYAML text: [UInt8]) throws(Failure) {
        var parser = YAMLParser(text)
        let value = try parser.document()
        self.init(value: value, positions: parser.positions)
    }

    /// Parses a YAML file with any number of documents. Empty documents are omitted.
    static func documents(parsingYAML text: [UInt8]) throws(Failure) -> [LocatedDocument] {
        var parser = YAMLParser(text)
        var documents: [LocatedDocument] = []
        repeat {
            let value = try parser.nextDocument()
            if value != .null {
                documents.append(LocatedDocument(value: value, positions: parser.positions))
            }
        } while !parser.cursor.isAtEnd

        return documents
    }

    /// Parses a YAML document that is embedded in one of this document's strings, as in a Kubernetes ConfigMap.
    ///
    /// If the string is a literal block (`|`), the result has the positions in the outer file. Otherwise every position
    /// is that of the value's key.
    ///
    /// - Parameters:
    ///   - lines: the lines of the outer file.
    ///   - aliasedSize: the size that aliases have repeated in the file's embedded documents, which share one limit.
    func embeddedYAML(
        _ text: String,
        at path: String,
        lines: [ArraySlice<UInt8>],
        aliasedSize: inout Int
    ) throws(Failure) -> LocatedDocument {
        let key = locate(FakeConsulError("", field: path))
        let indentation = Self.indentation(ofBlock: text, in: lines.dropFirst(key.line))
        let outerPosition = { (line: Int, column: Int) -> TextPosition in
            guard let indentation else { return TextPosition(line: key.line, column: key.column) }
            return TextPosition(line: key.line + line, column: indentation + column)
        }

        do throws(Failure) {
            var parser = YAMLParser(Array(text.utf8), aliasedSize: aliasedSize)
            let value = try parser.document()
            aliasedSize = parser.aliasedSize
            let positions = parser.positions.mapValues { outerPosition($0.line, $0.column) }
            return LocatedDocument(value: value, positions: positions)
        } catch {
            let position = outerPosition(error.line, error.column)
            throw Failure(line: position.line, column: position.column, reason: error.reason)
        }
    }

    /// Returns the indentation of the block's first non-empty line in `lines`, or nil if `lines` doesn't start with it.
    private static func indentation(
        ofBlock text: String,
        in lines: ArraySlice<ArraySlice<UInt8>>
    ) -> Int? {
        let inner = Array(text.utf8.drop { $0 == .newline }.prefix { $0 != .newline })
        guard let outer = lines.first(where: { !$0.isEmpty }) else { return nil }
        let indentation = outer.prefix { $0 == .space }.count
        return outer.dropFirst(indentation).starts(with: inner) ? indentation : nil
    }
}

/// Parses block mappings and lists, which are nested by indentation.
struct YAMLParser {
    typealias Failure = LocatedDocument.Failure

    private(set) var positions: [String: TextPosition] = [:]
    var cursor: YAMLCursor
    private(set) var depth = 0
    var anchors: [String: Anchor] = [:]
    /// The total size of the text that aliases have repeated.
    var aliasedSize: Int
    /// The greatest depth since the start of the innermost anchor, including the values of aliases.
    var greatestDepth: Int = 0

    static let maxNesting = 32
    /// The longest key on one line (YAML 1.2 §7.4.2).
    static let maxKeyLength = 1_024

    /// - Parameter aliasedSize: the size that aliases have repeated in other parts of the same file.
    init(_ text: [UInt8], aliasedSize: Int = 0) {
        cursor = YAMLCursor(text)
        self.aliasedSize = aliasedSize
    }

    /// Reads the only document of a file.
    mutating func document() throws(Failure) -> JSONValue {
        let value = try nextDocument()
        guard cursor.isAtEnd else { throw failure("a file can have only one document") }
        return value
    }

    /// Reads up to the next document marker or the end of the file. `positions` then describes this document.
    mutating func nextDocument() throws(Failure) -> JSONValue {
        positions = [:]
        anchors = [:]
        try skipSpace()

        if cursor.isAtMarker {
            cursor.advance(by: 3)
            try skipSpace()
        }

        let value = try block(in: 0, at: "")
        try skipSpace()

        if cursor.isAtMarker, cursor.byte == UInt8(ascii: ".") {
            cursor.advance(by: 3)
            try skipSpace()
        }

        guard cursor.isAtEnd || cursor.isAtMarker else { throw failure("unexpected \(cursor.found)") }
        return value
    }

    func failure(_ reason: String, at position: TextPosition? = nil) -> Failure {
        let position = position ?? cursor.position
        return Failure(line: position.line, column: position.column, reason: reason)
    }

    mutating func enter() throws(Failure) {
        depth += 1
        greatestDepth = max(greatestDepth, depth)
        if depth > Self.maxNesting {
            throw failure(nestedTooDeeply(limit: Self.maxNesting))
        }
    }

    mutating func leave() {
        depth -= 1
    }

    mutating func recordPosition(_ path: String, at position: TextPosition? = nil) {
        if positions[path] == nil {
            positions[path] = position ?? cursor.position
        }
    }

    /// Skips whitespace, empty lines and comments.
    mutating func skipSpace() throws(Failure) {
        var isIndentation = cursor.column == 1
        while let byte = cursor.byte {
            switch byte {
            case .newline:
                isIndentation = true
                cursor.advance()
            case UInt8(ascii: "#"):
                _ = cursor.takeLine()
                isIndentation = true
            case UInt8(ascii: "\t") where isIndentation:
                guard cursor.isAtBlankLine else { throw failure("tabs are not allowed for indentation: use spaces") }
                cursor.skipBlanks()
            case let byte where byte.isBlank:
                cursor.advance()
            default:
                return
            }
        }
    }

    // MARK: Blocks

    /// Reads the value at the cursor if it is indented further than `parent`. Otherwise the value is null.
    private mutating func block(in parent: Int, at path: String) throws(Failure) -> JSONValue {
        guard !cursor.isAtEnd, !cursor.isAtMarker, cursor.column > parent else { return .null }

        recordPosition(path)
        try enter()
        defer { leave() }

        if let name = try anchor() {
            let start = cursor.position
            if !cursor.isAtLineEnd, try key() != nil {
                throw failure(Self.noAnchoredKeys, at: start)
            }
            try skipSpace()
            return try define(name) { parser throws(Failure) in try parser.block(in: parent, at: path) }
        }

        if cursor.isAtDash {
            return try list(at: path)
        }

        let start = cursor.position
        if let key = try key() {
            return try mapping(key, from: start, at: path)
        }

        return try scalar(in: parent, at: path)
    }

    private mutating func list(at path: String) throws(Failure) -> JSONValue {
        let column = cursor.column
        var elements: [JSONValue] = []
        while cursor.isAtDash, cursor.column == column, !cursor.isAtMarker {
            cursor.advance()
            try skipSpace()
            elements.append(try block(in: column, at: path.extendingPath(with: "[\(elements.count)]")))
            try skipSpace()
        }

        try checkIndentation(column)
        return .array(elements)
    }

    private mutating func mapping(
        _ first: String,
        from start: TextPosition,
        at path: String
    ) throws(Failure) -> JSONValue {
        var members: [(name: String, value: JSONValue)] = []
        var names: Set<String> = []
        var key = first
        var position = start

        while true {
            if !names.insert(key).inserted {
                throw failure("duplicate key \(key)", at: position)
            }

            let memberPath = path.extendingPath(withKey: key)
            recordPosition(memberPath, at: position)
            members.append((key, try member(in: start.column, at: memberPath)))
            try skipSpace()
            try checkIndentation(start.column)
            guard !cursor.isAtEnd, !cursor.isAtMarker, cursor.column == start.column else { break }

            position = cursor.position
            if cursor.isAtDash {
                throw failure("expected a key, not a list element")
            }

            guard let next = try self.key() else {
                throw failure("expected a key followed by a colon")
            }

            key = next
        }

        return try merging(members, at: start)
    }

    /// Checks that the next line isn't indented further than the block that it continues.
    private func checkIndentation(_ column: Int) throws(Failure) {
        guard !cursor.isAtEnd, cursor.column > column else { return }
        throw failure("this line is indented too far, or the one above too little")
    }

    /// Reads the value after a key and its colon.
    private mutating func member(in column: Int, at path: String) throws(Failure) -> JSONValue {
        cursor.skipBlanks()
        if let name = try anchor() {
            return try define(name) { parser throws(Failure) in try parser.member(in: column, at: path) }
        }

        if !cursor.isAtLineEnd {
            return try scalar(in: column, at: path)
        }

        try skipSpace()
        // A list may have the same indentation as its key.
        if cursor.column == column, cursor.isAtDash, !cursor.isAtMarker {
            try enter()
            defer { leave() }
            return try list(at: path)
        }

        return try block(in: column, at: path)
    }

    /// Reads a key and its colon. If this line has no colon, returns nil and leaves the cursor unchanged.
    private mutating func key() throws(Failure) -> String? {
        let start = cursor
        let key: String
        var isAnchor = false
        switch cursor.byte {
        case UInt8(ascii: "\""), UInt8(ascii: "'"):
            key = try quoted()
            cursor.skipBlanks()
        case UInt8(ascii: "?") where cursor.isSeparator(1):
            throw failure("keys must be plain strings")
        case UInt8(ascii: "["), UInt8(ascii: "{"), UInt8(ascii: "|"), UInt8(ascii: ">"):
            return nil
        default:
            key = String(decoding: unquoted(upTo: Self.maxKeyLength), as: UTF8.self)
            isAnchor = key.hasPrefix("&") || key.hasPrefix("*")
        }

        guard cursor.byte == UInt8(ascii: ":"), cursor.isSeparator(1), cursor.line == start.line else {
            cursor = start
            return nil
        }

        if isAnchor {
            throw failure(Self.noAnchoredKeys, at: start.position)
        }

        cursor.advance()
        return key
    }

    static let noAnchoredKeys = "anchors and aliases are not supported on keys"
}

/// A read position in YAML input.
struct YAMLCursor {
    private let text: [UInt8]
    private(set) var offset = 0
    private(set) var line = 1
    /// The 1-based column, in characters.
    private(set) var column = 1

    /// Creates a cursor at the start of the input. CRLF becomes LF, and a byte order mark is skipped.
    init(_ text: [UInt8]) {
        var text = text.starts(with: [0xef, 0xbb, 0xbf]) ? Array(text.dropFirst(3)) : text
        if text.contains(.return) {
            let next = text.dropFirst() + [0]
            text = zip(text, next).filter { $0 != .return || $1 != .newline }.map(\.0)
        }
        self.text = text
    }

    var isAtEnd: Bool { offset == text.count }
    var byte: UInt8? { self[0] }
    subscript(distance: Int) -> UInt8? { offset + distance < text.count ? text[offset + distance] : nil }
    var position: TextPosition { TextPosition(line: line, column: column) }

    mutating func advance(by count: Int = 1) {
        for _ in 0..<count where offset < text.count {
            let byte = text[offset]
            offset += 1

            if byte == .newline {
                line += 1
                column = 1
            } else if byte & 0xc0 != 0x80 {
                column += 1
            }
        }
    }

    mutating func skipBlanks() {
        while let byte, byte.isBlank {
            advance()
        }
    }

    mutating func takeLine() -> ArraySlice<UInt8> {
        let start = offset
        while let byte, byte != .newline {
            advance()
        }
        defer { advance() }
        return text[start..<offset]
    }

    var spaces: Int {
        var count = 0
        while self[count] == .space {
            count += 1
        }
        return count
    }

    var isAtBlankLine: Bool {
        var count = 0
        while let byte = self[count], byte.isBlank {
            count += 1
        }
        return self[count] == nil || self[count] == .newline
    }

    /// True if nothing but a comment remains on this line.
    var isAtLineEnd: Bool { byte == nil || byte == .newline || byte == UInt8(ascii: "#") }

    /// True at `- `, which starts a list element.
    var isAtDash: Bool { byte == UInt8(ascii: "-") && isSeparator(1) }

    /// True at a line with `---` or `...`, which separate documents.
    var isAtMarker: Bool {
        guard column == 1,
            let byte,
            byte == UInt8(ascii: "-") || byte == UInt8(ascii: ".")
        else {
            return false
        }

        return self[1] == byte && self[2] == byte && isSeparator(3)
    }

    /// Returns true if there is whitespace, a line break or the end of the input at this distance.
    func isSeparator(_ distance: Int) -> Bool {
        self[distance].map { $0.isBlank || $0 == .newline } ?? true
    }

    var found: String {
        guard let byte else { return "the end of the file" }
        if byte == .newline {
            return "the end of the line"
        }
        let character = text[offset...].prefix(4)
        return String(String(decoding: character, as: UTF8.self).prefix(1))
    }
}

extension UInt8 {
    static let space = UInt8(ascii: " ")
    static let newline = UInt8(ascii: "\n")
    fileprivate static let `return` = UInt8(ascii: "\r")
}

extension [UInt8] {
    mutating func removeTrailingBlanks() {
        while let last, last.isBlank {
            removeLast()
        }
    }
}
