// SPDX-License-Identifier: MIT

/// A pattern for request paths. A string literal is a glob if it has a `*`, otherwise an exact path.
public enum PathPattern: Hashable, Sendable, ExpressibleByStringLiteral {
    /// Matches one path.
    case exact(String)
    /// Matches all paths with this prefix.
    case prefix(String)
    /// Matches a glob in which each `*` stands for any string, including an empty one or one with slashes.
    case glob(String)
    /// Matches all paths that one of these patterns matches.
    case anyOf([PathPattern])

    /// Creates a glob if the literal contains a `*`, otherwise an exact path.
    public init(stringLiteral text: String) {
        self.init(text)
    }

    /// Creates a glob if the string contains a `*`, otherwise an exact path.
    public init(_ text: String) {
        self = text.utf8.contains(UInt8(ascii: "*")) ? .glob(text) : .exact(text)
    }

    /// - Parameter path: the path with its percent escapes decoded.
    func matches(_ path: [UInt8]) -> Bool {
        switch self {
        case .exact(let text): path.elementsEqual(text.utf8)
        case .prefix(let text): path.starts(with: text.utf8)
        case .glob(let text): Self.glob(Array(text.utf8), matches: path)
        case .anyOf(let patterns): patterns.contains { $0.matches(path) }
        }
    }

    /// Matches the first and the last piece at the ends of the path, and each piece between them at its first
    /// occurrence.
    private static func glob(_ pattern: [UInt8], matches path: [UInt8]) -> Bool {
        let pieces = pattern.split(separator: UInt8(ascii: "*"), omittingEmptySubsequences: false)
        guard let first = pieces.first,
            let last = pieces.last,
            pieces.count > 1
        else {
            return pattern == path
        }
        guard path.count >= first.count + last.count,
            path.starts(with: first),
            path.suffix(last.count) == last
        else {
            return false
        }

        var rest = path[first.count..<path.count - last.count]
        for piece in pieces.dropFirst().dropLast() where !piece.isEmpty {
            guard let end = ByteSearch(Array(piece)).end(in: rest) else { return false }
            rest = rest[end...]
        }

        return true
    }
}

extension PathPattern: JSONWritable {
    private static let maxPatterns = 64

    /// Reads a string, an object that names the kind of pattern, such as `{"prefix": "/v1/kv/"}`, or a list of those.
    init(json: JSONValue, at path: String) throws(FakeConsulError) {
        guard case .array(let elements) = json else {
            self = try Self(single: json, at: path)
            return
        }
        guard (1...Self.maxPatterns).contains(elements.count) else {
            throw FakeConsulError("must have 1 to \(Self.maxPatterns) paths", field: path)
        }

        self = .anyOf(
            try elements.enumerated().map { (number, element) throws(FakeConsulError) in
                try Self(single: element, at: "\(path)[\(number)]")
            }
        )
    }

    private init(single json: JSONValue, at path: String) throws(FakeConsulError) {
        if case .string(let text) = json {
            self.init(try Self.bounded(text, at: path))
            return
        }

        guard case .object = json else {
            throw FakeConsulError("must be a string or an object, not \(json.errorSummary)", field: path)
        }

        var object = try StrictObject(json, at: path)
        let exact = try object.text("exact")
        let prefix = try object.text("prefix")
        let glob = try object.text("glob")
        try object.finish()
        let given = [
            exact.map(Self.exact),
            prefix.map(Self.prefix),
            glob.map(Self.glob),
        ].compactMap { $0 }

        guard given.count == 1, let pattern = given.first else {
            throw FakeConsulError("pass exactly one of exact, prefix and glob", field: path)
        }

        self = pattern
        _ = try Self.bounded(exact ?? prefix ?? glob ?? "", at: path)
    }

    private static func bounded(_ text: String, at path: String) throws(FakeConsulError) -> String {
        guard text.utf8.count <= 1024 else {
            throw FakeConsulError("must be at most 1024 bytes long", field: path)
        }
        return text
    }

    func write(to json: inout JSONWriter) {
        switch self {
        case .exact(let text): write("exact", text, to: &json)
        case .prefix(let text): write("prefix", text, to: &json)
        case .glob(let text): write("glob", text, to: &json)
        case .anyOf(let patterns): patterns.write(to: &json)
        }
    }

    private func write(_ kind: StaticString, _ text: String, to json: inout JSONWriter) {
        if PathPattern(text) == self {
            return json.string(text)
        }
        json.object { $0.member(kind, text) }
    }
}
