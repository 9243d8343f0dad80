// SPDX-License-Identifier: MIT

/// Header fields in insertion order. Names are case-insensitive.
///
/// The fields of a received request are stored as ranges into the original bytes. Most are never read, and creating a
/// `String` for each would cost more than the rest of the parsing.
package struct HTTPHeaders: Sendable {
    struct Span: Sendable {
        let name: Range<Int32>
        let value: Range<Int32>
    }

    private var bytes: [UInt8] = []
    private var spans: [Span] = []
    private var added: [(name: HTTPHeader, value: String)] = []

    init() {}

    init(_ fields: [(name: HTTPHeader, value: String)]) {
        added = fields
    }

    init(bytes: [UInt8], spans: [Span]) {
        self.bytes = bytes
        self.spans = spans
    }

    var fields: [(name: HTTPHeader, value: String)] {
        spans.isEmpty ? added : spans.map { (HTTPHeader(canonicalizing: slice($0.name)), text($0.value)) } + added
    }

    /// The first value of the field, or nil. Setting a value replaces all fields with that name, and nil removes them.
    package subscript(_ name: HTTPHeader) -> String? {
        get {
            if let span = spans.first(where: { matches($0, name) }) {
                return text(span.value)
            }
            return added.first { $0.name.name.equalsIgnoringASCIICase(name.name) }?.value
        }
        set {
            if !spans.isEmpty {
                spans = spans.filter { !matches($0, name) }
            }

            added.removeAll { $0.name.name.equalsIgnoringASCIICase(name.name) }
            if let newValue {
                add(name, newValue)
            }
        }
    }

    /// Adds a field and keeps existing ones with the same name.
    mutating func add(_ name: HTTPHeader, _ value: String) {
        if added.isEmpty {
            added.reserveCapacity(8)
        }
        added.append((name, value))
    }

    func all(_ name: HTTPHeader) -> [String] {
        spans.filter { matches($0, name) }.map { text($0.value) }
            + added.filter { $0.name.name.equalsIgnoringASCIICase(name.name) }.map(\.value)
    }

    /// Calls `body` with the name and value of each field, in order. Fields that were added one by one are not copied.
    func forEach(_ body: (String, String) -> Void) {
        for span in spans {
            body(HTTPHeader(canonicalizing: slice(span.name)).name, text(span.value))
        }
        for field in added {
            body(field.name.name, field.value)
        }
    }

    private func slice(_ range: Range<Int32>) -> ArraySlice<UInt8> {
        bytes[Int(range.lowerBound)..<Int(range.upperBound)]
    }

    private func text(_ range: Range<Int32>) -> String {
        String(decoding: slice(range), as: UTF8.self)
    }

    private func matches(_ span: Span, _ name: HTTPHeader) -> Bool {
        guard span.name.count == name.name.utf8.count else { return false }
        return zip(slice(span.name), name.name.utf8).allSatisfy {
            $0.lowercasedASCII == $1.lowercasedASCII
        }
    }
}

/// The name of a header field, in the canonical case that Go writes (`X-Consul-Index`).
package struct HTTPHeader: Sendable {
    let name: String

    init(_ name: String) {
        self.name = name
    }

    static let accept = HTTPHeader("Accept")
    static let acceptEncoding = HTTPHeader("Accept-Encoding")
    static let age = HTTPHeader("Age")
    static let allow = HTTPHeader("Allow")
    static let authorization = HTTPHeader("Authorization")
    static let cacheControl = HTTPHeader("Cache-Control")
    static let connection = HTTPHeader("Connection")
    static let contentEncoding = HTTPHeader("Content-Encoding")
    static let contentLength = HTTPHeader("Content-Length")
    static let contentSecurityPolicy = HTTPHeader("Content-Security-Policy")
    static let contentType = HTTPHeader("Content-Type")
    static let contentTypeOptions = HTTPHeader("X-Content-Type-Options")
    static let date = HTTPHeader("Date")
    static let forwardedFor = HTTPHeader("X-Forwarded-For")
    static let host = HTTPHeader("Host")
    static let location = HTTPHeader("Location")
    static let userAgent = HTTPHeader("User-Agent")
    static let vary = HTTPHeader("Vary")

    /// Canonicalizes a received name: each word's first letter in upper case, the others in lower case.
    init(canonicalizing name: some Sequence<UInt8>) {
        var isFirst = true
        let bytes = name.map { byte -> UInt8 in
            defer { isFirst = byte == UInt8(ascii: "-") }
            return isFirst ? byte.uppercasedASCII : byte.lowercasedASCII
        }
        self.name = String(decoding: bytes, as: UTF8.self)
    }
}

/// Consul's own headers, in the case that Go writes.
extension HTTPHeader {
    static let cache = HTTPHeader("X-Cache")
    static let consulContentHash = HTTPHeader("X-Consul-Contenthash")
    static let consulDefaultACLPolicy = HTTPHeader("X-Consul-Default-Acl-Policy")
    static let consulEffectiveConsistency = HTTPHeader("X-Consul-Effective-Consistency")
    package static let consulIndex = HTTPHeader("X-Consul-Index")
    static let consulKVWarning = HTTPHeader("X-Consul-Kv-Warning")
    static let consulKnownLeader = HTTPHeader("X-Consul-Knownleader")
    static let consulLastContact = HTTPHeader("X-Consul-Lastcontact")
    static let consulQueryBackend = HTTPHeader("X-Consul-Query-Backend")
    static let consulReason = HTTPHeader("X-Consul-Reason")
    static let consulResultsFilteredByACLs = HTTPHeader("X-Consul-Results-Filtered-By-Acls")
    static let consulToken = HTTPHeader("X-Consul-Token")
    static let consulTranslateAddresses = HTTPHeader("X-Consul-Translate-Addresses")
}
