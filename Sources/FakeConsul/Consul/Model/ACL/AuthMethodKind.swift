// SPDX-License-Identifier: MIT

/// An auth method with its parsed and validated configuration (`consul agent/consul/authmethod`).
enum AuthMethodKind: Sendable {
    case jwt(JWTAuthMethod)
    case kubernetes
    case aws(AWSAuthMethod)

    /// The supported types, in Consul's order.
    static let types = ["aws-iam", "jwt", "kubernetes"]

    /// - Throws: Consul's error for an invalid configuration.
    init(_ method: ACLAuthMethod, _ release: ConsulRelease) throws(FormatError) {
        let config = method.config ?? .null
        switch method.type {
        case "jwt":
            self = .jwt(try JWTAuthMethod(config, release))
        case "kubernetes":
            try KubernetesAuthMethod.validate(config, release)
            self = .kubernetes
        case "aws-iam":
            self = .aws(try AWSAuthMethod(config, release))
        default:
            throw FormatError("no auth method registered with type: \(method.type)")
        }
    }

    /// The source of the method's keys; nil if it fetches none.
    var remoteSource: JWTAuthMethod.RemoteSource? {
        guard case .jwt(let method) = self else { return nil }
        return method.remoteSource
    }

    /// An identity with all the fields that this method provides, each of them empty.
    var blankIdentity: VerifiedIdentity {
        switch self {
        case .jwt(let method):
            method.blankIdentity
        case .kubernetes:
            VerifiedIdentity(
                variables: StringMap(
                    ["namespace", "name", "uid"].map {
                        (key: "serviceaccount." + $0, value: "")
                    }
                ),
                fields: KubernetesAccount()
            )
        case .aws(let method):
            method.blankIdentity
        }
    }

    /// Returns the identity that a login token proves.
    ///
    /// - Throws: Consul's error for an invalid token. Kubernetes and AWS always fail, because the simulation cannot
    ///   reach them.
    func identity(of token: String, at now: Instant) throws(FormatError) -> VerifiedIdentity {
        switch self {
        case .jwt(let method): return try method.identity(of: token, at: now)
        case .kubernetes: throw FormatError("Unauthorized")
        case .aws: throw FormatError("failed to validate and parse BearerToken: invalid token")
        }
    }
}

extension LooseObjectReader {
    /// Reads the configuration of a method. Unknown keys are errors (`authmethod.ParseConfig`).
    static func readMethod<Value>(
        _ config: JSONValue,
        _ release: ConsulRelease,
        _ fields: (inout LooseObjectReader) -> Value
    ) throws(FormatError) -> Value {
        do throws(FormatError) {
            let (value, unused) = try read(config, options: Options(release: release), fields)
            if unused.isEmpty {
                return value
            }
            let keys = unused.sorted { $0.precedesInBytes($1) }.joined(separator: ", ")
            throw failure(["'' has invalid keys: \(keys)"], release)
        } catch {
            throw FormatError("error decoding config: \(error.message)")
        }
    }
}

/// The configuration of a `kubernetes` auth method (`consul agent/consul/authmethod/kubeauth`).
enum KubernetesAuthMethod {
    static func validate(_ config: JSONValue, _ release: ConsulRelease) throws(FormatError) {
        let (host, certificate, token) = try LooseObjectReader.readMethod(config, release) { object in
            (object.string("Host"), object.string("CACert"), object.string("ServiceAccountJWT"))
        }
        guard !host.isEmpty else { throw FormatError("Config.Host is required") }
        guard !certificate.isEmpty else { throw FormatError("Config.CACert is required") }
        guard (try? Certificate(pem: certificate)) != nil else {
            throw FormatError(
                "error parsing kubernetes ca cert: data does not contain any valid RSA or ECDSA certificates"
            )
        }
        guard !token.isEmpty else { throw FormatError("Config.ServiceAccountJWT is required") }

        do throws(CryptoError) {
            _ = try JSONWebSignature(token)
        } catch {
            throw FormatError("Config.ServiceAccountJWT is not a valid JWT: \(error.message)")
        }
    }
}

/// The configuration of an `aws-iam` auth method (`consul agent/consul/authmethod/awsauth`).
struct AWSAuthMethod: Sendable {
    private var tags: [String] = []
    private var hasDetails = false

    init(_ config: JSONValue, _ release: ConsulRelease) throws(FormatError) {
        var principals: [String] = []
        var endpoints: [(name: String, url: String)] = []
        try LooseObjectReader.readMethod(config, release) { object in
            principals = object.strings("BoundIAMPrincipalARNs") ?? []
            hasDetails = object.bool("EnableIAMEntityDetails")
            tags = object.strings("IAMEntityTags") ?? []
            _ = object.string("ServerIDHeaderValue")
            _ = object.int("MaxRetries")
            endpoints = ["STSEndpoint", "IAMEndpoint"].map { ($0, object.string($0)) }
            _ = object.strings("AllowedSTSHeaderValues")
        }

        guard !principals.isEmpty else {
            throw FormatError("BoundIAMPrincipalARNs is required and must have at least 1 entry")
        }

        for principal in principals {
            try check(principal)
        }

        if !tags.isEmpty && !hasDetails {
            throw FormatError("Must set EnableIAMEntityDetails=true to use IAMUserTags")
        }

        for (name, url) in endpoints where !url.isEmpty {
            if let reason = Self.validationError(of: url) {
                throw FormatError("\(name) is invalid: \(reason)")
            }
        }
    }

    private func check(_ principal: String) throws(FormatError) {
        if let star = principal.utf8.firstIndex(of: UInt8(ascii: "*")) {
            guard hasDetails else {
                throw FormatError("Must set EnableIAMEntityDetails=true to use wildcards in BoundIAMPrincipalARNs")
            }
            guard principal.utf8.index(after: star) == principal.endIndex else {
                throw FormatError("Only one wildcard is allowed at the end of the bound IAM principal ARN")
            }
        }

        let parts = principal.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        guard parts.count == 6, parts[0] == "arn", ["iam", "sts"].contains(parts[2]) else {
            throw FormatError("Invalid principal ARN: \(GoQuote.quote(principal))")
        }
    }

    private static func validationError(of endpoint: String) -> String? {
        do throws(FormatError) {
            let url = try ClientURL(parsing: endpoint)
            return url.scheme.isEmpty || url.host.isEmpty ? "url is invalid: \(GoQuote.quote(endpoint))" : nil
        } catch {
            return "parse \(GoQuote.quote(endpoint)): \(error.message)"
        }
    }

    var blankIdentity: VerifiedIdentity {
        let names =
            ["entity_name", "entity_id", "account_id"]
            + (hasDetails ? ["entity_path"] + tags.map { "entity_tags." + $0 } : [])
        return VerifiedIdentity(
            variables: StringMap(names.map { (key: $0, value: "") }),
            fields: AWSEntity(tags: StringMap(tags.map { (key: $0, value: "") }))
        )
    }
}

/// The identity of a client that logs in, as verified by the auth method. Binding rules use it in their selectors and
/// names (`consul agent/consul/authmethod Identity`).
struct VerifiedIdentity: Sendable {
    /// The variables for names in binding rules.
    var variables: StringMap
    /// The fields for selectors, which depend on the method's type.
    var fields: any Filterable & Sendable

    /// Returns true if the selector of a binding rule matches the identity. An invalid selector matches none.
    func matches(_ selector: String) -> Bool {
        (try? CompiledFilter(selector, for: type(of: fields).filterSchema))?.matches(fields) ?? false
    }

    /// Throws if the selector is invalid, or uses a field that such identities do not have.
    func validate(selector: String) throws(FormatError) {
        guard !selector.isEmpty else { return }
        _ = try FilterExpression(parsing: selector).bound(to: type(of: fields).filterSchema)
    }
}

/// The claims of a JSON web token, under the names that the auth method maps them to.
struct JWTClaims: Sendable, Filterable {
    var values = StringMap()
    var lists = SortedMap<[String]>()

    static let filterSchema = FilterSchema(("value", .stringMap), ("list", .map(.strings)))

    func filterValue(_ field: String) -> FilterValue? {
        switch field {
        case "value": values.filterValue
        case "list": lists.filterValue
        default: nil
        }
    }
}

/// A Kubernetes service account. Its fields are empty, because Kubernetes logins always fail in the simulation.
struct KubernetesAccount: Sendable, Filterable {
    private static let account = FilterSchema(("namespace", .string), ("name", .string), ("uid", .string))

    static let filterSchema = FilterSchema(("serviceaccount", .record(account)))

    func filterValue(_ field: String) -> FilterValue? {
        field == "serviceaccount" ? .record(self) : .string("")
    }
}

/// An AWS user or role.
struct AWSEntity: Sendable, Filterable {
    var tags = StringMap()

    static let filterSchema = FilterSchema(
        ("entity_name", .string),
        ("entity_id", .string),
        ("account_id", .string),
        ("entity_path", .string),
        ("entity_tags", .stringMap)
    )

    func filterValue(_ field: String) -> FilterValue? {
        field == "entity_tags" ? tags.filterValue : .string("")
    }
}

/// The name in a binding rule, with `${...}` for variables of the identity.
enum BindNameTemplate {
    /// Replaces the variables in a string with their values, lowercased by default.
    ///
    /// - Throws: HIL's error for invalid syntax or an unknown variable.
    static func interpolate(
        _ text: String,
        with variables: StringMap,
        keepsCase: Bool = false
    ) throws(FormatError) -> String {
        let dollar = UInt8(ascii: "$")
        // A string without variables is returned unchanged, even if it contains `$$`.
        guard zip(text.utf8, text.utf8.dropFirst()).contains(where: { $0 == dollar && $1 == UInt8(ascii: "{") }) else {
            return text
        }

        var scope = HILScope()
        for (name, value) in variables.pairs {
            scope.variables[name] = keepsCase ? value : value.lowercased()
        }

        return try scope.evaluate(try HILParser.parse(text))
    }
}
