// SPDX-License-Identifier: MIT

/// A change that a rule makes to a request, its response or its connection.
///
/// A rule may combine several actions if they do not conflict, such as a delay and an error.
public enum WireAction: Hashable, Sendable {
    /// Delays the response by a random time. Consul executes the request at once.
    case delay(WireDelay)
    /// Holds the request before Consul executes it, until the rule ends or some virtual time has passed. Another write
    /// can come first meanwhile. If the client hangs up, the request is never executed.
    case hold(atMost: Duration? = nil)
    /// Sends the body slowly, a number of bytes at a time.
    case drip(bytes: Int, every: Duration)

    /// Sends this response, with Consul's usual headers.
    case respond(status: Int, body: String = "", headers: [WireHeader] = [])
    /// Sends an HTML error page, like a proxy between client and agent.
    case htmlPage(status: Int = 502)
    /// Sends `403 ACL not found`.
    case aclNotFound
    /// Rejects requests above a rate, per client address. A rate of zero rejects all requests.
    case rateLimit(perSecond: Int, WireRateLimit = .server)

    /// Ends blocking queries after this time, even if nothing has changed.
    case respondEarly(after: Duration = .milliseconds(1))
    /// Makes the token of a blocking query invalid after this time.
    case invalidateToken(after: Duration, WireInvalidTokenResponse = .forbidden)

    /// Responds to reads as if the client's token could read no nodes, services, keys, sessions, events or queries:
    /// most lists are empty, and access to single keys is denied.
    case aclFilter
    /// Repeats the first response to the same request. Blocking queries return immediately.
    case staleResponse
    /// Empties lists. Key reads return 404, as if the keys did not exist. Responses that are not lists are unchanged.
    case emptyList
    /// Sets `X-Consul-Index` to 0, like old versions of Consul.
    case indexZero
    /// Lowers `X-Consul-Index` by this number, but not below 1. Blocking queries return immediately, with a lower index
    /// than the client sent.
    case indexBack(by: UInt64)
    /// Removes headers by name.
    case dropHeaders([String])
    /// Adds or replaces headers.
    case setHeaders([WireHeader])
    /// Truncates the body after a number of bytes, by default in the middle. The response is still valid HTTP.
    case truncateBody(afterBytes: Int? = nil)
    /// Truncates the compressed body for clients that accept gzip. Other clients get the complete response.
    case cutGzip

    /// Makes `Content-Length` too large by this number, or too small if it is negative. Then closes the connection.
    case wrongLength(by: Int)
    /// Resets the connection before the response, or after a number of bytes of its body, but before its end.
    case reset(afterBytes: Int? = nil)
    /// Closes the connection without a response.
    case emptyReply
    /// Sends random bytes instead of HTTP, then closes the connection.
    case garbage(bytes: Int = 64)
    /// Never responds. When the rule ends, the waiting connections are reset.
    case hang
    /// Closes the agent's ports and resets its connections until the rule ends. Such a rule can only match by agent,
    /// because a refused connection sends no request.
    case refuse
}

/// An HTTP header.
public struct WireHeader: Hashable, Sendable {
    /// The header's name.
    package let name: String
    /// The header's value.
    package let value: String

    /// Creates a header.
    public init(_ name: String, _ value: String) {
        self.name = name
        self.value = value
    }
}

/// One of Consul's rate limits (`consul agent/consul/rate`, `agent/structs/errors.go`).
public enum WireRateLimit: String, Hashable, Sendable, CaseIterable {
    /// A server's limit: `429`. Another server may still accept the request.
    case server
    /// The leader's limit, for requests that only the leader can handle: `503`.
    case leader
    /// A client agent's limit on its RPCs to servers: `429`.
    case rpc

    var status: HTTPStatus { self == .leader ? .serviceUnavailable : .tooManyRequests }

    var message: String {
        switch self {
        case .server:
            "rate limit exceeded, try again later or against a different server"
        case .leader:
            "rate limit exceeded for operation that can only be performed by the leader, try again later"
        case .rpc:
            "RPC rate limit exceeded"
        }
    }
}

/// The response to a blocking query whose token has become invalid.
public enum WireInvalidTokenResponse: String, Hashable, Sendable, CaseIterable {
    /// `403 ACL not found`.
    case forbidden
    /// `200` and an empty list, because the token can no longer see anything (consul#20876, #22540).
    case emptyList = "empty_list"
}

/// The JSON form: `"hang"`, or with options `{"reset": {"after_bytes": 10}}`.
extension WireAction: JSONWritable {
    var name: String { kindName }

    init(json: JSONValue, at path: String) throws(FakeConsulError) {
        switch json {
        case .string(let name) where name != "respond":
            try self.init(name, .object([]), at: path)
        case .string("respond"),
            .object where json["status"] != nil:
            throw FakeConsulError(
                #"status is an option of the action respond: write {"respond": {"status": 500}}"#,
                field: path
            )
        case .object(let members) where members.count == 1:
            try self.init(
                members[0].name,
                members[0].value.isNull ? .object([]) : members[0].value,
                at: path
            )
        default:
            throw FakeConsulError(
                #"must be the name of an action, or an object such as {"delay": {"fixed": "2s"}}"#,
                field: path
            )
        }
    }

    private init(_ name: String, _ options: JSONValue, at path: String) throws(FakeConsulError) {
        let fields = Self.codecs.filter { $0.name == name }.flatMap { $0.members.map(\.name) }.unique
        if !fields.isEmpty, !options.text.isEmpty {
            throw FakeConsulError(
                "must be an object, not \(options.errorSummary); its fields are " + fields.joined(separator: ", "),
                field: path.isEmpty ? name : path + "." + name
            )
        }

        // An unknown name is the more useful error.
        let options = Self.names.contains(name) ? options : .object([])
        var object = try StrictObject(options, at: path.isEmpty ? name : path + "." + name)
        guard let action = try WireAction(name, reading: &object) else {
            throw FakeConsulError(
                "unknown action \(JSONValue.string(name).errorSummary); valid actions are "
                    + Self.names.joined(separator: ", "),
                field: path
            )
        }

        self = action
        try object.finish()
    }

    func write(to json: inout JSONWriter) {
        var options = JSONWriter()
        options.object { writeFields(to: &$0) }

        if options.bytes.count == 2 {
            return json.string(name)
        }

        json.object { json in
            json.key(name)
            json.raw(options.bytes)
        }
    }

    /// Throws if the value has no valid JSON form.
    func check(at path: String) throws(FakeConsulError) {
        _ = try WireAction(json: JSONWriter.document(write), at: path)
    }

    static let schema = Schema.oneOf(
        [.text(codecs.filter { !$0.members.contains(where: \.isRequired) }.map(\.name))]
            + codecs.filter { !$0.members.isEmpty }.map { codec in
                .object([.init(codec.name, .object(codec.members), codec.summary + ".")])
            }
    )
}

// MARK: Headers

extension Field<[String]> {
    static let headerNames = Self(
        "names",
        .list(.text()),
        "The header names.",
        else: nil,
        write: { $0.write(to: &$1) }
    ) { object in
        let names = try object.texts("names", upTo: 64)
        for name in names ?? [] {
            try WireHeader(name, "").check(in: object)
        }
        return names
    }
}

extension Field<[WireHeader]> {
    static func headers(else standard: [WireHeader]?) -> Self {
        let write = { @Sendable (headers: [WireHeader], json: inout JSONWriter) in
            json.object { json in
                for header in headers {
                    json.key(header.name)
                    json.string(header.value)
                }
            }
        }

        return Self(
            "headers",
            .any,
            "An object with header names and values.",
            else: standard,
            write: write
        ) { object in
            guard var headers = try object.object("headers") else { return nil }
            guard headers.remainingNames.count <= 64 else {
                throw object.error("headers", "must have at most 64 headers")
            }

            return try headers.remainingNames.map { name in
                let field = WireHeader(name, try headers.text(name) ?? "")
                try field.check(in: object)
                return field
            }
        }
    }
}

extension WireHeader {
    /// Rejects a header that would make the HTTP message malformed.
    fileprivate func check(in object: StrictObject) throws(FakeConsulError) {
        guard (1...256).contains(name.utf8.count), name.utf8.allSatisfy(\.isTokenByte) else {
            throw FakeConsulError(
                "\(JSONValue.string(name).errorSummary) is not a valid header name",
                field: object.path
            )
        }
        guard value.utf8.allSatisfy(\.isHeaderValueByte) else {
            throw FakeConsulError("the value of \(name) is not a valid header value", field: object.path)
        }

        for owned in ["Content-Length", "Transfer-Encoding"] where name.equalsIgnoringASCIICase(owned) {
            throw FakeConsulError(
                "\(owned) cannot be changed; use wrong_length for a wrong Content-Length",
                field: object.path
            )
        }
    }
}

extension WireAction {
    /// Delays the response by a fixed virtual time.
    public static func delay(_ duration: Duration) -> WireAction {
        .delay(WireDelay(kind: .fixed(duration)))
    }
}

/// A random delay in virtual time.
public struct WireDelay: Hashable, Sendable {
    enum Kind: Hashable {
        case fixed(Duration)
        case uniform(Range<Duration>)
        case normal(mean: Duration, deviation: Duration)
    }

    let kind: Kind

    /// A delay from the range.
    public static func uniform(_ range: Range<Duration>) -> WireDelay {
        WireDelay(kind: .uniform(range))
    }

    /// A delay with a normal distribution, but never below zero.
    public static func normal(mean: Duration, deviation: Duration) -> WireDelay {
        WireDelay(kind: .normal(mean: mean, deviation: deviation))
    }

    func sample(from random: inout SeededRandom) -> Duration {
        switch kind {
        case .fixed(let duration):
            return max(.zero, duration)
        case .uniform(let range):
            return max(.zero, random.duration(in: range))
        case .normal(let mean, let deviation):
            // The sum of twelve uniform samples approximates a normal distribution. Integer arithmetic gives the same
            // result on every platform.
            let unit: Int64 = 1 << 20
            var sum = -6 * unit
            for _ in 0..<12 {
                sum += Int64(random.below(UInt64(unit)))
            }
            let (high, low) = deviation.nanoseconds.multipliedFullWidth(by: sum)
            let offset = high << 44 | Int64(bitPattern: UInt64(low >> 20))
            return max(.zero, mean + .nanoseconds(offset))
        }
    }

    static let maximum = Duration.seconds(86_400)
}
