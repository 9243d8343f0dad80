// SPDX-License-Identifier: MIT

/// A filter for requests. A request must meet all conditions; a filter without conditions matches every request.
///
/// ```swift
/// RequestMatch(method: "GET", path: "/v1/health/service/*", query: [.present("index")])
/// ```
public struct RequestMatch: Hashable, Sendable {
    /// The method, such as `GET`; nil for any.
    package var method: String?
    /// The percent-decoded path, without the query; nil for any.
    package var path: PathPattern?
    /// The conditions for query parameters.
    package var query: [QueryCondition]
    /// The values that headers must have. Their names are case-insensitive.
    package var headers: [String: String]
    /// A text that the body must contain; nil for any body.
    package var body: String?
    /// The receiver of the request: an agent (`s1`, `c2`, `s1.dc2`), a service instance (`web-2`), or all instances of
    /// a service (`web`); nil for any.
    package var agent: String?
    /// The client's address, with or without the port: `127.0.0.1` or `127.0.0.1:50412`; nil for any.
    package var client: String?
    /// The request's ACL token; an empty string matches requests without a token, nil matches any.
    package var token: String?
    /// Excludes requests that would match. Only named failures set it, so it has no JSON form.
    var exception: QueryCondition?

    /// Creates a filter. A condition that is nil matches every request.
    ///
    /// A request must have each of the `headers` with exactly that value, and its body must contain the text `body`.
    public init(
        method: String? = nil,
        path: PathPattern? = nil,
        query: [QueryCondition] = [],
        headers: [String: String] = [:],
        body: String? = nil,
        agent: String? = nil,
        client: String? = nil,
        token: String? = nil
    ) {
        self.method = method
        self.path = path
        self.query = query
        self.headers = headers
        self.body = body
        self.agent = agent
        self.client = client
        self.token = token
    }

    /// A filter that matches every request.
    public static let all = RequestMatch()

    /// Matches `GET` requests for a path, in which `*` stands for any text. Its query parameters must match too.
    public static func get(_ target: String, headers: [String: String] = [:]) -> RequestMatch {
        matching("GET", target, headers, body: nil)
    }

    /// Matches `PUT` requests for a path, in which `*` stands for any text. Its query parameters must match too.
    ///
    /// The request must have the `headers` with exactly these values, and its body must contain the text `body`.
    public static func put(_ target: String, headers: [String: String] = [:], body: String? = nil) -> RequestMatch {
        matching("PUT", target, headers, body: body)
    }

    /// Matches `POST` requests for a path, in which `*` stands for any text. Its query parameters must match too.
    ///
    /// The request must have the `headers` with exactly these values, and its body must contain the text `body`.
    public static func post(_ target: String, headers: [String: String] = [:], body: String? = nil) -> RequestMatch {
        matching("POST", target, headers, body: body)
    }

    /// Matches `DELETE` requests for a path, in which `*` stands for any text. Its query parameters must match too.
    public static func delete(_ target: String, headers: [String: String] = [:]) -> RequestMatch {
        matching("DELETE", target, headers, body: nil)
    }

    private static func matching(_ method: String, _ target: String, _ headers: [String: String], body: String?) -> Self
    {
        let (path, query) = target.cut(at: "?") ?? (target, "")
        let conditions = QueryParameters.parse(query).pairs.map {
            QueryCondition($0.name, $0.value.isEmpty ? .present : .equal($0.value))
        }
        return RequestMatch(method: method, path: PathPattern(path), query: conditions, headers: headers, body: body)
    }

    /// True if the filter looks at more of a request than the journal's record has.
    package var needsContents: Bool { !headers.isEmpty || body != nil }

    func matches(_ context: RequestContext) -> Bool {
        if let method, !method.equalsIgnoringASCIICase(context.method) {
            return false
        }
        if !appliesTo(context.agent) {
            return false
        }
        if let client, !context.isFrom(client) {
            return false
        }
        if let path, !path.matches(context.path) {
            return false
        }
        if let token, !context.token.matches(token) {
            return false
        }
        if let exception, exception.isSatisfied(in: context.query) {
            return false
        }
        if needsContents, context.contents.map(matchesContents) != true {
            return false
        }

        return query.allSatisfy { $0.isSatisfied(in: context.query) }
    }

    private func matchesContents(of request: Request) -> Bool {
        let fields = request.headers.fields
        let hasHeaders = headers.allSatisfy { name, value in
            fields.contains { $0.name.name.equalsIgnoringASCIICase(name) && $0.value == value }
        }
        guard hasHeaders, let body, !body.isEmpty else { return hasHeaders }
        return request.body.firstRange(of: Array(body.utf8)) != nil
    }
}

/// A condition for one query parameter.
public struct QueryCondition: Hashable, Sendable {
    /// The requirement for the parameter.
    package enum Rule: Hashable, Sendable {
        /// The parameter is present, with any value.
        case present
        /// The parameter is absent.
        case absent
        /// The parameter's first value is this one.
        case equal(String)
    }

    /// The parameter's name.
    package let name: String
    /// The requirement for the parameter.
    package let rule: Rule

    /// Creates a condition for the query parameter with this name.
    package init(_ name: String, _ rule: Rule) {
        self.name = name
        self.rule = rule
    }

    /// Matches requests that have the parameter, with any value.
    public static func present(_ name: String) -> QueryCondition {
        QueryCondition(name, .present)
    }

    /// Matches requests that don't have the parameter.
    public static func absent(_ name: String) -> QueryCondition {
        QueryCondition(name, .absent)
    }

    /// Matches requests in which the parameter's first value is this one.
    public static func equal(_ name: String, _ value: String) -> QueryCondition {
        QueryCondition(name, .equal(value))
    }

    func isSatisfied(in query: QueryParameters) -> Bool {
        switch rule {
        case .present: query.has(name)
        case .absent: !query.has(name)
        case .equal(let value): query[name].map { $0.utf8.elementsEqual(value.utf8) } ?? false
        }
    }
}

/// The properties of a request that a filter can check. They come from a new request, or from the journal.
struct RequestContext {
    let method: String
    let path: [UInt8]
    let query: QueryParameters
    let agent: String
    /// `ip:port`, or `@` for a Unix socket.
    let client: String
    let token: SentToken
    /// The request with its headers and its body; nil if the journal doesn't have them.
    let contents: Request?

    fileprivate func isFrom(_ address: String) -> Bool {
        client == address || Request.host(of: client) == address
    }
}

/// The token of a request, or its fingerprint.
enum SentToken {
    case secret(String)
    /// The fingerprint that the journal keeps instead.
    case fingerprint(TokenFingerprint)

    func matches(_ secret: String) -> Bool {
        switch self {
        case .secret(let own): own == secret
        case .fingerprint(let fingerprint): fingerprint == TokenFingerprint(secret)
        }
    }
}

/// A fingerprint that distinguishes tokens: eight bytes of the token's SHA-256, or zero without a token.
struct TokenFingerprint: Equatable, Sendable {
    private let bits: UInt64

    static let none = TokenFingerprint("")

    init(_ secret: String) {
        bits = secret.isEmpty ? 0 : SHA256.hash(Array(secret.utf8)).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    var isNone: Bool { bits == 0 }

    var text: String { Hex.encode(bits.bigEndianBytes) }
}

extension RequestMatch: JSONWritable {
    init(json: JSONValue, at path: String) throws(FakeConsulError) {
        var object = try StrictObject(json, at: path)
        try self.init(taking: &object)
        try object.finish()
    }

    /// Reads the fields of a match from an object that may have other fields.
    init(taking object: inout StrictObject) throws(FakeConsulError) {
        self.init()
        method = try object.text("method", upTo: 64)

        if let value = object.take("path") {
            path = try PathPattern(json: value, at: object.field("path"))
        }
        if let parameters = try object.object("query") {
            query = try Self.conditions(parameters)
        }
        if var fields = try object.object("headers") {
            for name in fields.remainingNames {
                headers[name] = try fields.required(name, fields.text(name, upTo: Self.maxTextLength))
            }
        }

        body = try object.text("body", upTo: Self.maxTextLength)
        agent = try object.text("agent", upTo: 512)
        client = try object.text("client", upTo: 512)
        token = try object.text("token", upTo: 512)
    }

    /// Reads `true` for a parameter that must be present, `false` for an absent one, or a string for its value.
    private static func conditions(_ parameters: StrictObject) throws(FakeConsulError) -> [QueryCondition] {
        var parameters = parameters
        var conditions: [QueryCondition] = []
        for name in parameters.remainingNames {
            switch parameters.take(name) {
            case .bool(let isPresent):
                conditions.append(QueryCondition(name, isPresent ? .present : .absent))
            case .string(let text) where text.utf8.count <= StrictObject.maxStringLength:
                conditions.append(.equal(name, text))
            case let value:
                throw parameters.mismatch(name, "true, false or a string", value ?? .null)
            }
        }

        return conditions
    }

    func write(to json: inout JSONWriter) {
        json.object { writeFields(to: &$0) }
    }

    func writeFields(to json: inout JSONWriter) {
        if let method {
            json.member("method", method)
        }
        if let path {
            json.member("path", path)
        }

        if !query.isEmpty {
            json.object("query") { json in
                for condition in query {
                    json.key(condition.name)
                    switch condition.rule {
                    case .present: json.bool(true)
                    case .absent: json.bool(false)
                    case .equal(let value): json.string(value)
                    }
                }
            }
        }

        if !headers.isEmpty {
            json.object("headers") { json in
                for (name, value) in headers.sorted(by: { $0.key < $1.key }) {
                    json.key(name)
                    json.string(value)
                }
            }
        }

        if let body {
            json.member("body", body)
        }
        if let agent {
            json.member("agent", agent)
        }
        if let client {
            json.member("client", client)
        }
        if let token {
            json.member("token", token)
        }
    }

    private static let maxTextLength = 4_096
    private static let methods = [
        "GET", "PUT", "POST", "DELETE", "HEAD", "PATCH", "OPTIONS", "CONNECT", "TRACE",
    ]

    /// Throws an error if no request can match.
    ///
    /// - Parameter hasDNS: True for the journal, which also has DNS queries.
    func check(hasDNS: Bool = false) throws(FakeConsulError) {
        let methods = Self.methods + (hasDNS ? ["DNS"] : [])
        let isDNS = hasDNS && method?.uppercased() == "DNS"
        if let method, !methods.contains(method.uppercased()) {
            let hint = SpellingSuggestion.hint(for: method.uppercased(), among: methods)
            throw FakeConsulError(
                "unknown method \(GoQuote.quote(method))"
                    + (hint ?? "; valid methods are " + methods.joined(separator: ", "))
            )
        }

        if !isDNS, let path = path?.impossiblePath(allowingDNSNames: hasDNS && method == nil) {
            throw FakeConsulError("the path \(GoQuote.quote(path)) must start with /")
        }

        if let client,
            client != "@",
            IPAddress(client) == nil, IPAddress(String(Request.host(of: client))) == nil
        {
            throw FakeConsulError("the client \(GoQuote.quote(client)) must be an IP address, with or without a port")
        }
    }

    /// Returns true if requests to this receiver can match. A wire rule only applies to service instances that it
    /// names.
    func appliesTo(_ receiver: String, isInstance: Bool = false) -> Bool {
        guard let agent else { return !isInstance }
        return agent == receiver || Self.service(of: receiver).map { $0 == agent } ?? false
    }

    /// Returns the service of an instance, given its name: `web` for `web-2`, and for `web/node-1` in a copy. Nil for
    /// other names.
    static func service(of instance: String) -> Substring? {
        if let slash = instance.utf8.firstIndex(of: UInt8(ascii: "/")) {
            return instance[..<slash]
        }

        guard let dash = instance.utf8.lastIndex(of: UInt8(ascii: "-")),
            instance[dash...].utf8.count > 1
        else {
            return nil
        }
        return instance[dash...].utf8.dropFirst().allSatisfy(\.isASCIIDigit) ? instance[..<dash] : nil
    }

    /// Throws an error if no agent, instance or service has the name in the filter.
    func check(among agents: [String], _ instances: [String] = []) throws(FakeConsulError) {
        guard let agent,
            !agents.contains(agent),
            !instances.contains(agent),
            !instances.contains(where: { Self.service(of: $0).map { $0 == agent } ?? false })
        else {
            return
        }

        let names = agents.joined(separator: ", ")
        throw FakeConsulError("unknown agent \(GoQuote.quote(agent)); the agents are \(names)")
    }
}

extension PathPattern {
    /// The first pattern that cannot match any request path; nil if there is none.
    ///
    /// - Parameter allowingDNSNames: True to also accept names in DNS queries.
    fileprivate func impossiblePath(allowingDNSNames: Bool) -> String? {
        let text: String
        switch self {
        case .exact(let path):
            text = path
        case .prefix(let path), .glob(let path):
            if path.isEmpty || path.utf8.first == UInt8(ascii: "*") {
                return nil
            }
            text = path
        case .anyOf(let patterns):
            return patterns.lazy.compactMap { $0.impossiblePath(allowingDNSNames: allowingDNSNames) }.first
        }

        let isPossible =
            text.utf8.first == UInt8(ascii: "/") || allowingDNSNames && !text.utf8.contains(UInt8(ascii: "/"))
        return isPossible ? nil : text
    }
}
