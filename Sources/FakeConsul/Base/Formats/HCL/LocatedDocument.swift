// SPDX-License-Identifier: MIT

/// An HCL, JSON or YAML document with the source position of each value, so errors can report line and column.
///
/// An HCL block becomes an object, and its label becomes the member `name`.
package struct LocatedDocument: Sendable {
    package let value: JSONValue
    /// The positions of values by their paths: `step[2].at`.
    package let positions: [String: TextPosition]

    package init(value: JSONValue, positions: [String: TextPosition]) {
        self.value = value
        self.positions = positions
    }

    /// An error with its source position.
    package struct Failure: Error, Equatable, CustomStringConvertible {
        package let line: Int
        package let column: Int
        package let reason: String

        package init(line: Int, column: Int, reason: String) {
            self.line = line
            self.column = column
            self.reason = reason
        }

        package var description: String { "\(line):\(column): \(reason)" }
    }

    /// - Parameter lists: the blocks that may be repeated; each is a list, even if there is only one.
    package init(parsing text: [UInt8], lists: Set<String>) throws(Failure) {
        var parser = Parser(text, lists: lists)
        self.init(value: try parser.document(), positions: parser.positions)
    }

    /// Adds the source position of the invalid field to an error.
    package func locate(_ error: FakeConsulError) -> Failure {
        var path = error.field[...]
        while positions[String(path)] == nil, let end = path.lastIndex(where: { $0 == "." || $0 == "[" }) {
            path = path[..<end]
        }

        let position = positions[String(path)] ?? TextPosition(line: 1, column: 1)
        let name = error.field.split(separator: ".").last.map { String($0.prefix { $0 != "[" }) } ?? ""
        return Failure(
            line: position.line,
            column: position.column,
            reason: name.isEmpty ? error.reason : "\(name): \(error.reason)"
        )
    }
}

private struct Parser {
    private(set) var positions: [String: TextPosition] = [:]
    private let lists: Set<String>
    private var scanner: HCLScanner
    private var token: HCLToken
    private var depth = 0

    private static let maxNesting = 32

    init(_ text: [UInt8], lists: Set<String>) {
        self.lists = lists
        let first = text.first { ![0x20, 0x09, 0x0a, 0x0d].contains($0) }
        scanner = HCLScanner(text, isJSON: first == UInt8(ascii: "{") || first == UInt8(ascii: "["))
        token = HCLToken(kind: .comment)
    }

    mutating func document() throws(LocatedDocument.Failure) -> JSONValue {
        try next()
        guard scanner.isJSON else { return try members(until: .end, at: "") }
        let value = try value(at: "")
        guard token.kind == .end else { throw failure("expected the end of the file, not \(found)") }
        return value
    }

    private mutating func next() throws(LocatedDocument.Failure) {
        repeat {
            token = scanner.scan()
        } while token.kind == .comment
        if let error = scanner.error {
            throw failure(error.message.split(separator: ": ").last.map(String.init) ?? "")
        }
    }

    private func failure(_ reason: String, at position: TextPosition? = nil) -> LocatedDocument.Failure {
        let position = position ?? token.position
        return LocatedDocument.Failure(
            line: max(1, position.line),
            column: max(1, position.column),
            reason: reason
        )
    }

    private var found: String {
        guard token.kind != .end else { return "the end of the file" }
        return token.spelling.utf8.count > 32 ? "this" : token.spelling
    }

    private mutating func value(at path: String) throws(LocatedDocument.Failure) -> JSONValue {
        if positions[path] == nil {
            positions[path] = token.position
        }

        let value: JSONValue
        switch token.kind {
        case .leftBrace:
            return try object(at: path)
        case .leftBracket:
            return try elements(at: path)
        case .bool:
            value = .bool(token.spelling == "true")
        case .null:
            value = .null
        case .number, .float:
            value = .number(token.spelling)
        case .string, .heredoc:
            do throws(FormatError) {
                value = .string(try token.value())
            } catch {
                throw failure("invalid string")
            }
        case .identifier:
            throw failure("strings must be quoted: \"\(found)\"")
        default:
            throw failure("expected a value, not \(found)")
        }

        try next()
        return value
    }

    private mutating func elements(at path: String) throws(LocatedDocument.Failure) -> JSONValue {
        try enter()
        defer { depth -= 1 }
        let start = token.position
        try next()
        var elements: [JSONValue] = []

        while token.kind != .rightBracket {
            if token.kind == .end {
                throw failure("missing closing ]", at: start)
            }

            elements.append(try value(at: path.extendingPath(with: "[\(elements.count)]")))
            if token.kind == .comma {
                try next()
            } else if token.kind != .rightBracket, token.kind != .end {
                throw failure("expected a comma or ], not \(found)")
            }
        }

        try next()
        return .array(elements)
    }

    private mutating func enter() throws(LocatedDocument.Failure) {
        depth += 1
        if depth > Self.maxNesting {
            throw failure(nestedTooDeeply(limit: Self.maxNesting))
        }
    }

    private mutating func object(at path: String) throws(LocatedDocument.Failure) -> JSONValue {
        let start = token.position
        try next()
        return try members(until: .rightBrace, at: path, since: start)
    }

    private mutating func members(
        until end: HCLToken.Kind,
        at path: String,
        since start: TextPosition? = nil
    ) throws(LocatedDocument.Failure) -> JSONValue {
        try enter()
        defer { depth -= 1 }
        var members: [(name: String, value: JSONValue)] = []
        var names: Set<String> = []
        var lists: [String: [JSONValue]] = [:]

        while token.kind != end {
            if token.kind == .end {
                throw failure("missing closing }", at: start)
            }

            let start = token.position
            let name = try key()
            let memberPath = path.extendingPath(withKey: name)
            let isNew = names.insert(name).inserted
            let isBlock = token.kind != .assign && token.kind != .colon

            if isBlock, self.lists.contains(name) {
                let count = lists[name]?.count ?? 0
                positions["\(memberPath)[\(count)]"] = start
                lists[name, default: []].append(try block(at: "\(memberPath)[\(count)]"))
                if count == 0 {
                    members.append((name, .null))
                }
            } else {
                if !isNew {
                    throw failure("duplicate key \(name)", at: start)
                }

                positions[memberPath] = start
                if isBlock {
                    members.append((name, try block(at: memberPath)))
                } else {
                    try next()
                    members.append((name, try value(at: memberPath)))
                }
            }

            if token.kind == .comma {
                try next()
            }
        }

        if end != .end {
            try next()
        }

        return .object(members.map { name, value in (name, lists[name].map(JSONValue.array) ?? value) })
    }

    private mutating func key() throws(LocatedDocument.Failure) -> String {
        guard token.kind == .identifier || token.kind == .string else {
            throw failure("expected a name, not \(found)")
        }

        let name: String
        do throws(FormatError) {
            name = try token.value()
        } catch {
            throw failure("not a valid name")
        }

        try next()
        return name
    }

    private mutating func block(at path: String) throws(LocatedDocument.Failure) -> JSONValue {
        var label: [(name: String, value: JSONValue)] = []
        if token.kind == .string {
            positions[path + ".name"] = token.position
            label = [("name", .string(try key()))]
        }

        guard token.kind == .leftBrace else { throw failure("expected = or {, not \(found)") }
        guard case .object(let members) = try object(at: path) else { return .null }

        if !label.isEmpty, members.contains(where: { $0.name == "name" }) {
            throw failure("duplicate key name", at: positions[path + ".name"])
        }

        return .object(label + members)
    }
}
