// SPDX-License-Identifier: MIT

/// The parameters of a query string, parsed like Go's `url.ParseQuery`. A `+` is a space, and a name without `=` has an
/// empty value. Pairs with an invalid escape or a semicolon are dropped. If a name occurs several times, `[name]`
/// returns the first value.
package struct QueryParameters: Sendable {
    package private(set) var pairs: [(name: String, value: String)] = []
    /// True if an invalid pair was dropped. Go's `ParseQuery` then returns an error together with the valid pairs.
    package private(set) var isMalformed = false

    package init() {}

    package init(pairs: [(name: String, value: String)]) {
        self.pairs = pairs
    }

    /// Reads a query string, without its `?`.
    package static func parse(_ query: String) -> QueryParameters {
        var query = query
        return query.withUTF8(QueryParameters.init)
    }

    init(_ query: UnsafeBufferPointer<UInt8>) {
        guard !query.isEmpty else { return }

        for part in query.split(separator: UInt8(ascii: "&")) {
            let equals = part.firstIndex(of: UInt8(ascii: "="))
            let value = equals.map { part[part.index(after: $0)...] } ?? part[part.endIndex...]
            guard !part.contains(UInt8(ascii: ";")),
                let name = PercentEncoding.decodeQueryPart(Array(part[..<(equals ?? part.endIndex)])),
                let value = PercentEncoding.decodeQueryPart(Array(value))
            else {
                isMalformed = true
                continue
            }

            pairs.append((name, value))
        }
    }

    package subscript(_ name: String) -> String? { pairs.first { $0.name == name }?.value }

    package func has(_ name: String) -> Bool {
        pairs.contains { $0.name == name }
    }

    package func all(_ name: String) -> [String] {
        pairs.filter { $0.name == name }.map(\.value)
    }
}

/// Redacts the secrets in a request's URL, for logs and the journal (`consul agent/http.go`).
package enum Redaction {
    private static let hidden = "<hidden>"

    package static func url(path: String, query: String) -> String {
        self.path(path) + (query.isEmpty ? "" : "?" + self.query(query))
    }

    /// Returns the query with the values of `token` redacted. A semicolon also counts as a separator here.
    ///
    /// - Parameter showsEmpty: true to leave an empty token as it is. Consul's log hides that too.
    package static func query(_ query: String, showsEmpty: Bool = false) -> String {
        guard query.utf8.contains(where: { $0 | 0x20 == UInt8(ascii: "t") || $0 == escape }) else {
            return query
        }

        let isSeparator: (UInt8) -> Bool = { $0 == UInt8(ascii: "&") || $0 == UInt8(ascii: ";") }
        var shown: [UInt8] = []
        var rest = Array(query.utf8)[...]
        while true {
            let part = rest.prefix { !isSeparator($0) }
            let name = part.prefix { $0 != UInt8(ascii: "=") }
            let isToken = PercentEncoding.decodeQueryPart(Array(name))?.lowercased() == "token"
            let isShown = showsEmpty && part.count <= name.count + 1
            shown += isToken && !isShown ? name + Array("=\(hidden)".utf8) : part
            guard part.endIndex < rest.endIndex else { return String(decoding: shown, as: UTF8.self) }

            shown.append(rest[part.endIndex])
            rest = rest[(part.endIndex + 1)...]
        }
    }

    /// Returns the path with the token of a legacy ACL endpoint redacted (`/v1/acl/info/TOKEN`).
    package static func path(_ path: String) -> String {
        guard mayHaveToken(path) else { return path }

        let decoded = PercentEncoding.decodePath(Array(path.utf8)) ?? Array(path.utf8)
        for spelling in [decoded, GoPath.clean(decoded)] {
            let parts = spelling.split(separator: UInt8(ascii: "/")).prefix(4).map {
                String(decoding: $0, as: UTF8.self)
            }
            if parts.count == 4, parts[0] == "v1", parts[1] == "acl", verbs.contains(parts[2]) {
                return "/v1/acl/\(parts[2])/\(hidden)"
            }
        }

        return path
    }

    /// A cheap pre-check that rules out most paths, because redaction runs for every request.
    private static func mayHaveToken(_ path: String) -> Bool {
        var last: (UInt8, UInt8) = (0, 0)
        for byte in path.utf8 {
            if byte == escape {
                return true
            }
            if byte == UInt8(ascii: "l"), last == (UInt8(ascii: "a"), UInt8(ascii: "c")) {
                return true
            }

            last = (last.1, byte)
        }

        return false
    }

    private static let escape = UInt8(ascii: "%")

    private static let verbs = ["clone", "create", "destroy", "info", "list", "update"]
}
