// SPDX-License-Identifier: MIT

/// The rules of `api-gateway` and `bound-api-gateway` (`consul agent/structs config_entry_gateways.go`).
extension ConfigEntry {
    func validateAPIGateway(_ release: ConsulRelease) throws(FormatError) {
        try validateMeta()
        let tls = body.record("TLS")
        if let tls {
            try TLSRule.validate(tls)
        }

        try TLSRule.requireCluster(tls, context: "gateway")
        if let message = body.record("Defaults").flatMap(Self.validationError(ofLimits:)) {
            throw FormatError(message)
        }

        let listeners = body.records("Listeners")
        try ConfigRule.require(!listeners.isEmpty, "api gateway must have at least one listener")
        try Self.validate(namesOf: listeners)
        try Self.rejectConflicts(listeners)

        for listener in listeners {
            try Self.validate(apiListener: listener, gatewayTLS: tls, release)
        }
    }

    private static func validate(namesOf listeners: [ConfigRecord]) throws(FormatError) {
        var names: Set<[UInt8]> = []
        for name in listeners.map({ $0.text("Name") }) {
            let quoted = GoQuote.quote(name)
            let labels = name.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            try ConfigRule.require(
                labels.allSatisfy { isLabel(String(decoding: $0, as: UTF8.self)) },
                "listener name \(quoted) is invalid, must be at least 1 character and contain only letters, numbers, "
                    + "or dashes"
            )

            try ConfigRule.require(
                names.insert(Array(name.utf8)).inserted,
                "found multiple listeners with the name \(quoted)"
            )
        }
    }

    /// Throws if two listeners on the same port have different hostnames or protocols.
    private static func rejectConflicts(_ listeners: [ConfigRecord]) throws(FormatError) {
        var byPort: [Int64: ConfigRecord] = [:]
        for listener in listeners {
            if let merged = byPort[listener.int("Port")],
                ["Hostname", "Protocol"].contains(where: { merged[$0] != listener[$0] })
            {
                let names = [merged, listener].map { GoQuote.quote($0.text("Name")) }
                throw FormatError("listeners \(names[0]) and \(names[1]) cannot be merged")
            }

            byPort[listener.int("Port")] = listener
        }
    }

    private static func validate(
        apiListener listener: ConfigRecord,
        gatewayTLS: ConfigRecord?,
        _ release: ConsulRelease
    ) throws(FormatError) {
        let named = listener.text("Protocol")
        let host = listener.text("Hostname")
        let port = listener.int("Port")
        try ConfigRule.require(
            ["http", "tcp"].contains(named),
            "unsupported listener protocol \(GoQuote.quote(named)), must be one of 'tcp', or 'http'"
        )

        try ConfigRule.require(
            named != "tcp" || host.isEmpty,
            "hostname specification is not supported when using TCP"
        )

        try ConfigRule.require(
            (1...65535).contains(port),
            "listener port \(port) not in the range 1-65535"
        )

        try ConfigRule.require(
            !hasInnerWildcard(host),
            "host \(GoQuote.quote(host)) is not valid, a wildcard specifier is only allowed as the left-most label"
        )

        guard let tls = listener.record("TLS") else { return }

        try validate(certificates: tls.records("Certificates"), release)
        if let sds = tls.record("SDS") {
            let context = "listener \(GoQuote.quote(listener.text("Name")))"
            try TLSRule.requireCluster(tls, or: gatewayTLS, context: context)
            try ConfigRule.require(
                !sds.has("ClusterName") || sds.has("CertResource"),
                "TLS.SDS.CertResource is required if ClusterName is set (\(context))"
            )

            try ConfigRule.require(
                tls.list("Certificates").isEmpty,
                "\(context) cannot specify both TLS.Certificates and TLS.SDS"
            )
        }

        try TLSRule.validate(
            minimum: tls.text("MinVersion"),
            maximum: tls.text("MaxVersion"),
            suites: tls.strings("CipherSuites")
        )
    }

    private static func validate(
        certificates: [ConfigRecord],
        _ release: ConsulRelease
    ) throws(FormatError) {
        let kinds = ConfigKind.all(release).filter(\.isCertificate).map(\.rawValue)
        for certificate in certificates {
            let kind = certificate.text("Kind")
            let choices = kinds.map { "'\($0)'" }.joined(separator: " or ")
            try ConfigRule.require(
                kinds.contains(kind),
                "unsupported certificate kind: \(GoQuote.quote(kind)), must be \(choices)"
            )

            try ConfigRule.require(certificate.has("Name"), "certificate reference must have a name")
        }
    }

    func validateBoundAPIGateway(_ release: ConsulRelease) throws(FormatError) {
        for listener in body.records("Listeners") {
            try Self.validate(certificates: listener.records("Certificates"), release)
            for route in listener.records("Routes") {
                let kind = route.text("Kind")
                try ConfigRule.require(
                    [ConfigKind.httpRoute.rawValue, ConfigKind.tcpRoute.rawValue].contains(kind),
                    "unsupported route kind: \(GoQuote.quote(kind)), must be one of 'http-route', or 'tcp-route'"
                )
                try ConfigRule.require(route.has("Name"), "route reference must have a name")
            }
        }
    }

    // MARK: The rules of `http-route` and `tcp-route` (`consul agent/structs config_entry_routes.go`)

    func validateTCPRoute() throws(FormatError) {
        try ConfigRule.require(
            body.list("Services").count <= 1,
            "tcp-route currently only supports one service"
        )

        let service = body.records("Services").first
        if let message = service.flatMap({ Self.validationError(ofCertificateOf: $0) }) {
            throw FormatError("Service[0], \(message)")
        }

        try validateParents()
        try validateMeta()

        if let message = service?.record("Limits").flatMap(Self.validationError(ofLimits:)) {
            throw FormatError("Service[0], \(message)")
        }
    }

    func validateHTTPRoute() throws(FormatError) {
        for host in body.strings("Hostnames") {
            let quoted = GoQuote.quote(host)
            try ConfigRule.require(
                ConfigRule.isDomainName(host),
                "host \(quoted) must be a valid DNS hostname"
            )

            try ConfigRule.require(
                !host.utf8.contains(UInt8(ascii: "*")),
                "host \(quoted) must not be a wildcard"
            )
        }

        try validateParents()
        try validateMeta()

        for (index, rule) in body.records("Rules").enumerated() {
            if let message = validationError(ofRule: rule) {
                throw FormatError("Rule[\(index)], \(message)")
            }
        }
    }

    private func validateParents() throws(FormatError) {
        let parents = body.records("Parents")
        for kind in parents.map({ $0.text("Kind") }) {
            try ConfigRule.require(
                kind == ConfigKind.apiGateway.rawValue,
                "unsupported parent kind: \(GoQuote.quote(kind)), must be 'api-gateway'"
            )
        }

        let names = Set(parents.map { [Array($0.text("Name").utf8), Array($0.text("SectionName").utf8)] })
        try ConfigRule.require(names.count == parents.count, "route parents must be unique")
    }

    private func validationError(ofRule rule: ConfigRecord) -> String? {
        for (index, match) in rule.records("Matches").enumerated() {
            if let validationError = Self.validationError(ofMatch: match) {
                return "Match[\(index)], \(validationError)"
            }
        }

        for (index, service) in rule.records("Services").enumerated() {
            let validationError =
                Self.validationError(ofCertificateOf: service, lacksHosts: body.list("Hostnames").isEmpty)
                ?? service.record("Limits").flatMap(Self.validationError(ofLimits:))
            if let validationError {
                return "Service[\(index)], \(validationError)"
            }
        }

        return nil
    }

    private static func validationError(
        ofCertificateOf service: ConfigRecord,
        lacksHosts: Bool = false
    ) -> String? {
        guard let sds = service.record("TLS")?.record("SDS") else { return nil }
        if !sds.has("CertResource") {
            return "TLS.SDS.CertResource is required when service TLS.SDS is configured"
        }
        return lacksHosts ? "service TLS.SDS requires route hostnames to be set" : nil
    }

    private static func validationError(ofMatch match: ConfigRecord) -> String? {
        let method = match.text("Method")
        if !method.isEmpty && !ConfigRule.isHTTPMethod(method) {
            return "Method contains an invalid method \(GoQuote.quote(method))"
        }

        for (index, query) in match.records("Query").enumerated() {
            if !query.has("Name") {
                return "Query[\(index)], missing required Name field"
            }
            if !["present", "exact", "regex"].contains(query.text("Match")) {
                return "Query[\(index)], match type should be one of present, exact, or regex"
            }
        }

        for (index, header) in match.records("Headers").enumerated() {
            if !header.has("Name") {
                return "Headers[\(index)], missing required Name field"
            }
            if !["exact", "prefix", "regex", "suffix", "present"].contains(header.text("Match")) {
                return "Headers[\(index)], match type should be one of present, exact, prefix, suffix, or regex"
            }
        }

        return match.record("Path").flatMap(validationError(ofPath:)).map { "Path, \($0)" }
    }

    private static func validationError(ofPath path: ConfigRecord) -> String? {
        switch path.text("Match") {
        case "exact", "prefix":
            guard !ConfigRule.isPath(path.text("Value")) else { return nil }
            let value = GoQuote.quote(path.text("Value"))
            return "\(path.text("Match")) type match doesn't start with '/': \(value)"
        case "regex":
            return nil
        default:
            return "match type should be one of exact, prefix, or regex"
        }
    }

    // MARK: The rules of `inline-certificate` (`consul agent/structs config_entry_inline_certificate.go`)

    /// The minimum size of an RSA key in bits.
    private static let minimumKeyBits = 2048

    func validateInlineCertificate() throws(FormatError) {
        try validateMeta()
        guard let keyBlock = PEMBlock.first(in: body.text("PrivateKey")) else {
            throw FormatError("failed to parse private key PEM")
        }

        let key = try? PrivateKey(pem: body.text("PrivateKey"))
        if keyBlock.type == "RSA PRIVATE KEY" {
            guard case .rsa(let publicKey)? = key?.publicKey else {
                throw FormatError(
                    "x509: failed to parse private key (use ParsePKCS8PrivateKey instead for this key format)"
                )
            }

            try ConfigRule.require(
                publicKey.bitCount >= Self.minimumKeyBits,
                "key length must be at least \(Self.minimumKeyBits) bits"
            )
        }

        try validate(certificate: body.text("Certificate"), key: key)
    }

    private func validate(certificate text: String, key: PrivateKey?) throws(FormatError) {
        guard let block = PEMBlock.first(in: text) else {
            throw FormatError("failed to parse certificate PEM")
        }

        let certificate: Certificate
        do {
            certificate = try Certificate(der: block.bytes)
        } catch {
            throw FormatError("failed to parse certificate: \(error.message)")
        }

        guard let key else { throw FormatError("tls: failed to parse private key") }

        try ConfigRule.require(
            key.publicKey == certificate.publicKey,
            "tls: private key does not match public key"
        )

        let names = certificate.alternativeNames
        let hosts = [certificate.subject.commonName] + names.dnsNames + names.ipAddresses.map(\.description)
        for host in hosts where !ConfigRule.isDomainName(host) {
            throw FormatError("host \(GoQuote.quote(host)) must be a valid DNS hostname")
        }
    }
}
