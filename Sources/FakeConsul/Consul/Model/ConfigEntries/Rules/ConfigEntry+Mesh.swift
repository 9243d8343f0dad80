// SPDX-License-Identifier: MIT

/// The rules of `mesh` and `exported-services` (`consul agent/structs config_entry_mesh.go`,
/// `config_entry_exports.go`).
extension ConfigEntry {
    func validateMesh() throws(FormatError) {
        try validateMeta()
        for (field, name) in [("Incoming", "incoming"), ("Outgoing", "outgoing")] {
            guard let direction = body.record("TLS")?.record(field) else { continue }
            do {
                try TLSRule.validate(direction)
            } catch {
                throw FormatError("error in \(name) TLS configuration: \(error.message)")
            }
        }

        let rules = body.record("HTTP")?.record("Incoming")?.record("RequestNormalization")
        for (field, choices) in Self.normalizationChoices {
            guard let choice = rules?.text(field),
                !choice.isEmpty,
                !choices.contains(choice)
            else {
                continue
            }

            throw FormatError(
                "error in HTTP incoming request normalization configuration: no matching \(field) value found for "
                    + "\(choice), please specify one of [\(choices.joined(separator: ", "))]"
            )
        }
    }

    private static let normalizationChoices = [
        (
            "PathWithEscapedSlashesAction",
            [
                "IMPLEMENTATION_SPECIFIC_DEFAULT",
                "KEEP_UNCHANGED",
                "REJECT_REQUEST",
                "UNESCAPE_AND_REDIRECT",
                "UNESCAPE_AND_FORWARD",
            ]
        ),
        ("HeadersWithUnderscoresAction", ["ALLOW", "REJECT_REQUEST", "DROP_HEADER"]),
    ]

    func validateExportedServices() throws(FormatError) {
        try ConfigRule.require(name == "default", "exported-services Name must be \"default\"")
        try validateMeta()
        let services = body.records("Services")
        for (index, service) in services.enumerated() {
            for (number, consumer) in service.records("Consumers").enumerated() where consumer.has("SamenessGroup") {
                throw FormatError(
                    "Services[\(index)].Consumers[\(number)]: sameness-groups are an enterprise-only feature"
                )
            }
        }

        for (index, service) in services.enumerated() {
            try Self.validate(exported: service, context: "Services[\(index)]")
        }
    }

    private static func validate(exported service: ConfigRecord, context: String) throws(FormatError) {
        try ConfigRule.require(service.has("Name"), "\(context): service name cannot be empty")
        try ConfigRule.require(service.has("Consumers"), "\(context): must have at least one consumer")

        for (index, consumer) in service.records("Consumers").enumerated() {
            let context = "\(context).Consumers[\(index)]"
            try ConfigRule.require(
                !consumer.has("Peer") || !consumer.has("Partition"),
                "\(context): must define at most one of Peer, Partition, or SamenessGroup"
            )

            try ConfigRule.require(
                consumer.text("Partition") != "*",
                "\(context): exporting to all partitions (wildcard) is not supported"
            )

            try ConfigRule.require(
                consumer.text("Peer") != "*",
                "\(context): exporting to all peers (wildcard) is not supported"
            )
        }
    }

    // MARK: The rules of `service-intentions` (`consul agent/structs config_entry_intentions.go`)

    func validateIntentions(_ release: ConsulRelease) throws(FormatError) {
        try requireName()
        if let message = Self.wildcardError(name: name, peer: "") {
            throw FormatError(message)
        }

        try Self.validate(requirement: body.record("JWT"))
        try validateMeta()
        let sources = body.records("Sources")
        try ConfigRule.require(!sources.isEmpty, "At least one source is required")
        var seen: Set<[[UInt8]]> = []

        for (index, source) in sources.enumerated() {
            let context = "Sources[\(index)]"
            try validate(source: source, context: context)

            for (number, permission) in source.records("Permissions").enumerated() {
                try Self.validate(
                    permission: permission,
                    context: "\(context).Permissions[\(number)]",
                    release
                )
            }

            let name = source.text("Name")
            let peer = source.text("Peer")
            if seen.insert([name, peer].map { Array($0.utf8) }).inserted {
                continue
            }

            let of = peer.isEmpty ? "" : "peer(\(GoQuote.quote(peer))) "
            throw FormatError("\(context) defines \(of)\(GoQuote.quote(name)) more than once")
        }
    }

    static func wildcardError(name: String, peer: String) -> String? {
        let star = UInt8(ascii: "*")
        if name != "*" && name.utf8.contains(star) {
            return "Name: wildcard character '*' cannot be used with partial values"
        }
        return peer.utf8.contains(star) ? "Peer: cannot use wildcard '*' in peer" : nil
    }

    private func validate(source: ConfigRecord, context: String) throws(FormatError) {
        try ConfigRule.require(source.has("Name"), "\(context).Name is required")
        try ConfigRule.require(
            !source.has("SamenessGroup"),
            "\(context).SamenessGroup: Sameness groups are a Consul Enterprise feature. "
        )

        if let message = Self.wildcardError(name: source.text("Name"), peer: source.text("Peer")) {
            throw FormatError("\(context).\(message)")
        }

        try ConfigRule.require(
            source.text("Description").utf8.count <= Metadata.maxValueLength,
            "\(context).Description exceeds maximum length \(Metadata.maxValueLength)"
        )

        try ConfigRule.require(!source.has("LegacyMeta"), "\(context).LegacyMeta must be omitted")
        let action = source.text("Action")
        let hasPermissions = source.has("Permissions")
        try ConfigRule.require(
            hasPermissions || Self.isAction(action),
            "\(context).Action must be set to 'allow' or 'deny'"
        )

        try ConfigRule.require(
            !hasPermissions || action.isEmpty,
            "\(context).Action must be omitted if Permissions are specified"
        )

        try ConfigRule.require(
            !hasPermissions || name != "*",
            "\(context).Permissions cannot be specified on intentions with wildcarded destinations"
        )

        try ConfigRule.require(source.text("Type") == "consul", "\(context).Type must be set to 'consul'")
    }

    private static func isAction(_ text: String) -> Bool {
        ["allow", "deny"].contains(text)
    }

    private static func validate(
        permission: ConfigRecord,
        context: String,
        _ release: ConsulRelease
    ) throws(FormatError) {
        try ConfigRule.require(
            isAction(permission.text("Action")),
            "\(context).Action must be set to 'allow' or 'deny'"
        )

        guard let match = permission.record("HTTP") else {
            throw FormatError("\(context).HTTP is required")
        }

        let context = "\(context).HTTP"
        let paths = try validatePath(match, prefix: context + ".", subject: context)
        let contains = release.has(.requestNormalization) ? "Contains, " : ""
        try ConfigRule.validateConditions(
            match.records("Header"),
            "\(context).Header",
            choices: "Present, Exact, Prefix, Suffix, \(contains)or Regex"
        )

        try validateMethods(match.strings("Methods"), "\(context).Methods")
        try ConfigRule.require(
            paths > 0 || match.has("Header") || match.has("Methods"),
            "\(context) should not be empty"
        )

        try validate(requirement: permission.record("JWT"))
    }

    private static func validate(requirement: ConfigRecord?) throws(FormatError) {
        let unnamed = (requirement?.records("Providers") ?? []).filter { !$0.has("Name") }
        try ConfigRule.reject(unnamed.map { _ in "JWT provider name is required" })
    }

    /// The names of the JWT providers that the intentions refer to, without duplicates.
    var referencedProviders: [String] {
        let permissions = body.records("Sources").flatMap { $0.records("Permissions") }
        let requirements = [body.record("JWT")] + permissions.map { $0.record("JWT") }
        let names =
            requirements
            .compactMap { $0 }
            .flatMap { $0.records("Providers") }
            .map { $0.text("Name") }

        return names.sortedWithoutDuplicates
    }

    var hasPermissions: Bool { body.records("Sources").contains { $0.has("Permissions") } }

    // MARK: The rules of `jwt-provider` (`consul agent/structs config_entry_jwt_provider.go`)

    func validateJWTProvider() throws(FormatError) {
        try requireName()
        try validateMeta()
        guard let keys = body.record("JSONWebKeySet") else {
            throw FormatError("JSONWebKeySet is required")
        }

        try Self.validate(keys: keys)
        try ConfigRule.reject(body.records("Locations").compactMap(Self.validationError(ofLocation:)))

        if let forwarding = body.record("Forwarding") {
            try ConfigRule.require(
                forwarding.has("HeaderName"),
                "Header name required for forwarding config"
            )
        }
    }

    private static func validate(keys: ConfigRecord) throws(FormatError) {
        switch (keys.record("Local"), keys.record("Remote")) {
        case (nil, let remote?):
            try validate(remote: remote)
        case (let local?, nil):
            try ConfigRule.require(
                local.has("Filename") != local.has("JWKS"),
                "must specify exactly one of String or filename for local keyset"
            )
            try ConfigRule.require(
                (try? Base64.standard.decode(local.text("JWKS"))) != nil,
                "JWKS must be valid base64 encoded string"
            )
        default:
            throw FormatError("must specify exactly one of Local or Remote JSON Web key set")
        }
    }

    private static func validationError(ofLocation location: ConfigRecord) -> String? {
        let places = [
            ("Header", "header"),
            ("Cookie", "cookie"),
            ("QueryParam", "query param"),
        ].compactMap { context in location.record(context.0).map { (name: context.1, record: $0) } }

        guard places.count == 1 else {
            return "must set exactly one of: JWT location header, query param or cookie"
        }

        return places[0].record.has("Name") ? nil : "JWT location \(places[0].name) name must be specified"
    }

    private static func validate(remote: ConfigRecord) throws(FormatError) {
        let address = remote.text("URI")
        try ConfigRule.require(!address.isEmpty, "Remote JWKS URI is required")

        if let message = ClientURL.validationError(ofRequestURI: address) {
            let quoted = GoQuote.quote(address)
            throw FormatError("Remote JWKS URI is invalid: parse \(quoted): \(message), uri: \(address)")
        }

        if let backOff = remote.record("RetryPolicy")?.record("RetryPolicyBackOff") {
            let maximum = backOff.int("MaxInterval")
            try ConfigRule.require(
                maximum == 0 || backOff.int("BaseInterval") <= maximum,
                "retry policy backoff's MaxInterval should be greater or equal to BaseInterval"
            )
        }

        if let cluster = remote.record("JWKSCluster") {
            try validate(cluster: cluster)
        }
    }

    private static func validate(cluster: ConfigRecord) throws(FormatError) {
        let type = cluster.text("DiscoveryType")
        try ConfigRule.require(
            ["", "STATIC", "STRICT_DNS", "LOGICAL_DNS", "EDS", "ORIGINAL_DST"].contains(type),
            "unsupported jwks cluster discovery type: \(GoQuote.quote(type))"
        )

        guard let certificates = cluster.record("TLSCertificates") else { return }

        let trusted = certificates.record("TrustedCA")
        try ConfigRule.require(
            (certificates.record("CaCertificateProviderInstance") != nil) != (trusted != nil),
            "must specify exactly one of: CaCertificateProviderInstance or TrustedCA for JKWS' TLSCertificates"
        )

        guard let trusted else { return }

        let ways = [
            "Filename", "EnvironmentVariable", "InlineString", "InlineBytes",
        ].count { trusted.has($0) }
        try ConfigRule.require(
            ways == 1,
            "must specify exactly one of: Filename, EnvironmentVariable, InlineString or InlineBytes for JWKS' "
                + "TrustedCA"
        )
    }
}
