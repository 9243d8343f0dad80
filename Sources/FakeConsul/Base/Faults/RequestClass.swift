// SPDX-License-Identifier: MIT

/// The requests that probably come from one place in a program, such as `PUT /v1/kv/jobs/*?acquire`. It is a pattern
/// for aiming faults. `RequestAccess` says what the requests do.
struct RequestClass: Hashable, Sendable {
    let method: String
    /// The decoded path, in which `*` stands for any string.
    private(set) var path: String
    /// The parameter that decides what the request does; nil if it has none of `operations`.
    let operation: String?

    private static let operations = ["acquire", "release", "cas", "index"]
    /// The first byte of the character that replaces invalid UTF-8, with which a path would match nothing.
    private static let invalidMarker: UInt8 = 0xEF
    private static let maxPathLength = 200

    /// Creates the class of a request. Segments with digits become wildcards, because most are IDs or numbered names.
    init(method: HTTPMethod, rawPath: String, query: QueryParameters) {
        let decoded = String(decoding: PercentEncoding.decodePath(Array(rawPath.utf8)) ?? [], as: UTF8.self)
        let segments = decoded.split(separator: "/", omittingEmptySubsequences: false).enumerated().map {
            $0 > 1 && $1.utf8.contains { $0.isASCIIDigit || $0 == Self.invalidMarker || $0 == UInt8(ascii: "?") }
                ? "*" : $1
        }

        self.method = method.name
        path = segments.joined(separator: "/")
        operation = Self.operation(in: query)
        if path.utf8.count > Self.maxPathLength {
            path = String(path.unicodeScalars.prefix(Self.maxPathLength)) + "*"
        }
    }

    /// Parses the `text` of a class.
    init(_ text: String) throws(FakeConsulError) {
        let (method, target) = text.cut(at: " ") ?? ("", "")
        self.method = method.uppercased()
        path = target.cut(at: "?")?.0 ?? target
        operation = target.cut(at: "?")?.1

        guard !method.isEmpty, path.hasPrefix("/"), operation.map(Self.operations.contains) ?? true else {
            let form = "must be like PUT /v1/kv/*, optionally with ?acquire, ?release, ?cas or ?index"
            throw FakeConsulError(form, field: "matching")
        }
    }

    private static func operation(in query: QueryParameters) -> String? {
        // A query with the index 0 doesn't block.
        let index = query["index"].flatMap { UInt64($0) } ?? 0
        return operations.first { $0 == "index" ? index > 0 : query.has($0) }
    }

    var text: String { "\(method) \(path)" + (operation.map { "?" + $0 } ?? "") }
    /// True if a fault for this class also applies to queries that are already parked.
    var isBlocking: Bool { moment == .read && operation == "index" }

    /// The moment with which a trigger matches this class.
    var moment: Fault.Moment {
        if method == HTTPMethod.get.name {
            return .read
        } else if operation == "acquire" {
            return .lock
        }
        return Fault.Moment.isRenewal(path) ? .renewal : .write
    }

    /// The class of the same requests for any key or name.
    var generalized: RequestClass {
        let segments = path.split(separator: "/")
        let fixedCount = path.hasPrefix("/v1/kv/") ? 2 : max(3, segments.count - 1)
        var general = self
        if segments.count > fixedCount {
            general.path = "/" + segments.prefix(fixedCount).joined(separator: "/") + "/*"
        }
        return general
    }

    func contains(_ request: Request) -> Bool {
        request.method.name == method && Self.operation(in: request.query) == operation
            && PathPattern(path).matches(request.path)
    }

    /// Returns a filter for a wire rule. Without an operation, it also matches requests that have one.
    func match(at agent: String?) -> RequestMatch {
        RequestMatch(
            method: method,
            path: PathPattern(path),
            query: operation.map { [.present($0)] } ?? [],
            agent: agent
        )
    }
}
