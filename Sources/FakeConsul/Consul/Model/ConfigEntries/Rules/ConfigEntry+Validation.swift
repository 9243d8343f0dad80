// SPDX-License-Identifier: MIT

extension ConfigEntry {
    /// Throws Consul's error if the normalized entry is invalid (`Validate` of each kind).
    func validate(_ release: ConsulRelease = .defaultRelease) throws(FormatError) {
        switch kind {
        case .serviceDefaults: try validateServiceDefaults(release)
        case .proxyDefaults: try validateProxyDefaults()
        case .serviceRouter: try validateRouter()
        case .serviceSplitter: try validateSplitter()
        case .serviceResolver: try validateResolver()
        case .ingressGateway: try validateIngressGateway(release)
        case .terminatingGateway: try validateTerminatingGateway()
        case .serviceIntentions: try validateIntentions(release)
        case .mesh: try validateMesh()
        case .exportedServices: try validateExportedServices()
        case .samenessGroup: throw FormatError("sameness-groups are an enterprise-only feature")
        case .apiGateway: try validateAPIGateway(release)
        case .boundAPIGateway: try validateBoundAPIGateway(release)
        case .httpRoute: try validateHTTPRoute()
        case .tcpRoute: try validateTCPRoute()
        case .fileSystemCertificate: try validateMeta()
        case .inlineCertificate: try validateInlineCertificate()
        case .jwtProvider: try validateJWTProvider()
        }
    }

    func requireName() throws(FormatError) {
        if name.isEmpty {
            throw FormatError("Name is required")
        }
    }

    func validateMeta() throws(FormatError) {
        try ConfigRule.reject(Metadata.validationErrors(ofEntry: meta))
    }
}

/// The rules that several kinds share.
enum ConfigRule {
    static func require(_ condition: Bool, _ message: @autoclosure () -> String) throws(FormatError) {
        if !condition {
            throw FormatError(message())
        }
    }

    /// Throws the errors as one combined error, if there are any.
    static func reject(_ errors: [String]) throws(FormatError) {
        if !errors.isEmpty {
            throw FormatError(GoMultiError.text(errors))
        }
    }

    static func isHTTPMethod(_ method: String) -> Bool {
        ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "CONNECT", "OPTIONS", "TRACE"].contains(method)
    }

    /// Returns true for L7 protocols, which support request routing.
    static func isHTTPLike(_ name: String) -> Bool {
        ["http", "http2", "grpc"].contains(name)
    }

    static func isPath(_ text: String) -> Bool {
        text.utf8.first == UInt8(ascii: "/")
    }

    /// Throws if a header or query parameter has no name, or not exactly one condition.
    static func validateConditions(
        _ matches: [ConfigRecord],
        _ context: String,
        choices: String = "Present, Exact, Prefix, Suffix, or Regex"
    ) throws(FormatError) {
        for (index, match) in matches.enumerated() {
            try require(match.has("Name"), "\(context)[\(index)] missing required Name field")
            let conditions = [
                "Present", "Exact", "Regex", "Prefix", "Suffix", "Contains",
            ].count { match.has($0) }
            try require(conditions == 1, "\(context)[\(index)] should only contain one of \(choices)")
            try require(
                !match.flag("IgnoreCase") || !match.has("Present") && !match.has("Regex"),
                "\(context)[\(index)] should set one of Exact, Prefix, Suffix, or Contains when using IgnoreCase"
            )
        }
    }

    static let permissiveTLS = "permissive"

    static func validateMutualTLS(_ mode: String) throws(FormatError) {
        try require(
            ["", "strict", permissiveTLS].contains(mode),
            "Invalid MutualTLSMode \(GoQuote.quote(mode)). Must be one of \"\", \"strict\", or \"permissive\"."
        )
    }

    static func validateFailoverPolicy(_ policy: ConfigRecord?) throws(FormatError) {
        try require(
            ["", "sequential", "order-by-locality"].contains(policy?.text("Mode") ?? ""),
            "Failover-policy mode must be one of '', 'sequential', or 'order-by-locality'"
        )
    }

    static func validateLocality(_ locality: ConfigRecord?) throws(FormatError) {
        try require(locality?.isZero ?? true, "Prioritize-by-locality requires Consul Enterprise ")
    }

    /// Returns true for a valid domain name, like `dns.IsDomainName` in miekg/dns.
    static func isDomainName(_ name: String) -> Bool {
        var bytes = Array(name.utf8)
        guard !bytes.isEmpty else { return false }

        if !isFullyQualified(bytes) {
            bytes.append(UInt8(ascii: "."))
        }

        var length = 0
        var begin = 0
        var position = 0
        var wasDot = false

        while position < bytes.count {
            switch bytes[position] {
            case UInt8(ascii: "\\"):
                if length + 1 > 256 {
                    return false
                }
                let digits = bytes[(position + 1)...].prefix(3)
                let skipped = digits.count == 3 && digits.allSatisfy { (0x30...0x39).contains($0) } ? 3 : 1
                position += skipped
                begin += skipped
                wasDot = false
            case UInt8(ascii: "."):
                if (position == 0 && bytes.count > 1) || wasDot {
                    return false
                }

                wasDot = true
                let label = position - begin
                if label >= 64 {
                    return false
                }

                length += 1 + label
                if length > 256 {
                    return false
                }

                begin = position + 1
            default:
                wasDot = false
            }

            position += 1
        }

        return true
    }

    /// Returns true if the name ends with an unescaped dot.
    private static func isFullyQualified(_ name: [UInt8]) -> Bool {
        guard name.last == UInt8(ascii: ".") else { return false }
        let escapes = name.dropLast().reversed().prefix { $0 == UInt8(ascii: "\\") }.count
        return escapes % 2 == 0
    }
}

extension ConfigEntry {
    /// Converts the entry to the form that Consul stores, and sets its hash (`Normalize` of each kind).
    mutating func normalize(_ release: ConsulRelease = .defaultRelease) throws(FormatError) {
        if body.schema.position(of: "Kind") != nil {
            body.set("Kind", kind.rawValue)
        }

        switch kind {
        case .serviceDefaults:
            normalizeServiceDefaults()
        case .proxyDefaults:
            try requireGlobalName()
            body.set("Name", Self.globalName)
            // These releases read the protocol only after they have validated the entry against the other entries.
            let readsProtocolLate = release.has(.lateProtocolIn116) || release.has(.lateProtocolIn117)
            if !readsProtocolLate {
                try computeProtocol()
            }
        case .serviceRouter:
            normalizeRouter()
        case .serviceSplitter:
            body.change("Splits") { $0["Weight"] = .float(Self.normalizedWeight($0.float("Weight"))) }
        case .ingressGateway:
            body.change("Listeners") { listener in
                let named = listener.text("Protocol")
                listener.set("Protocol", named.isEmpty ? "tcp" : named.lowercased())
            }
        case .serviceIntentions:
            normalizeIntentions()
        case .exportedServices:
            body.change("Services") { $0.set("Namespace", "") }
        case .apiGateway:
            normalizeAPIGateway()
        case .httpRoute:
            normalizeHTTPRoute(release)
        case .tcpRoute:
            setDefaultParentKinds()
        case .jwtProvider:
            if body.int("ClockSkewSeconds") == 0 {
                body["ClockSkewSeconds"] = .int(30)
            }
        case .serviceResolver, .terminatingGateway, .mesh, .samenessGroup, .boundAPIGateway, .fileSystemCertificate,
            .inlineCertificate:
            break
        }

        hash = body.structureHash(release).value
    }

    /// Reads the protocol out of the opaque configuration of `proxy-defaults` (`ComputeProtocol`).
    mutating func computeProtocol() throws(FormatError) {
        let read = try LooseObjectReader.read(body.opaque("Config") ?? .null) { $0.string("protocol") }
        body.set("Protocol", read.value)
    }

    /// The only valid name of `proxy-defaults`.
    static let globalName = "global"

    func requireGlobalName() throws(FormatError) {
        if !name.isEmpty && name != Self.globalName {
            throw FormatError("invalid name (\(GoQuote.quote(name))), only \"global\" is supported")
        }
    }

    // MARK: Kinds

    private mutating func normalizeServiceDefaults() {
        body.set("Protocol", body.text("Protocol").lowercased())
        body.changeRecord("UpstreamConfig") { upstreams in
            upstreams.change("Overrides", Self.normalizeUpstream)
            upstreams.changeRecord("Defaults", Self.normalizeUpstream)
        }
    }

    private static func normalizeUpstream(_ upstream: inout ConfigRecord) {
        upstream.set("Protocol", upstream.text("Protocol").lowercased())
        if upstream.int("ConnectTimeoutMs") < 0 {
            upstream["ConnectTimeoutMs"] = .int(0)
        }
    }

    private mutating func normalizeRouter() {
        body.change("Routes") { route in
            route.changeRecord("Match") { $0.changeRecord("HTTP", Self.capitalizeMethods) }
        }
    }

    private static func capitalizeMethods(_ match: inout ConfigRecord) {
        guard case .list = match["Methods"] else { return }
        match["Methods"] = .list(match.strings("Methods").map { .text($0.uppercased()) })
    }

    /// Rounds the weight of a split to hundredths of a percent.
    static func normalizedWeight(_ weight: Float) -> Float {
        Float(scaledWeight(weight)) / 100
    }

    /// Returns a weight in hundredths of a percent. A value that overflows Go's `int` becomes the minimum integer.
    static func scaledWeight(_ weight: Float) -> Int {
        let scaled = Double(weight * 100).rounded(.toNearestOrAwayFromZero)
        return scaled.magnitude < 0x1p63 ? Int(scaled) : .min
    }

    private mutating func normalizeIntentions() {
        let maximum = name == "*" ? 6 : 9
        body.change("Sources") { source in
            if source.text("Type").isEmpty {
                source.set("Type", "consul")
            }

            source["Precedence"] = .int(Int64(source.text("Name") == "*" ? maximum - 1 : maximum))
            source.set("LegacyID", "")
            source["LegacyCreateTime"] = .null
            source["LegacyUpdateTime"] = .null
            source.change("Permissions") { $0.changeRecord("HTTP", Self.capitalizeMethods) }
        }

        sortSources()
    }

    /// Sorts the sources by precedence, highest first. Equal ones keep their order.
    mutating func sortSources() {
        guard case .list = body["Sources"] else { return }

        let sorted = body.records("Sources").enumerated().sorted { a, b in
            let first = a.element.int("Precedence")
            let second = b.element.int("Precedence")
            return first == second ? a.offset < b.offset : first > second
        }

        body["Sources"] = .list(sorted.map { .record($0.element) })
    }

    private mutating func normalizeAPIGateway() {
        body.change("Listeners") { listener in
            listener.set("Protocol", listener.text("Protocol").lowercased())
            listener.changeRecord("TLS") { tls in
                tls.change("Certificates") { certificate in
                    guard certificate.text("Kind").isEmpty else { return }
                    certificate.set("Kind", ConfigKind.inlineCertificate.rawValue)
                }
            }
        }
    }

    private mutating func setDefaultParentKinds() {
        body.change("Parents") { parent in
            if parent.text("Kind").isEmpty {
                parent.set("Kind", ConfigKind.apiGateway.rawValue)
            }
        }
    }

    private mutating func normalizeHTTPRoute(_ release: ConsulRelease) {
        let minimum: Int64 = release.has(.zeroWeights) ? 0 : 1
        setDefaultParentKinds()
        body.change("Rules") { rule in
            rule.change("Matches") { match in
                match.set("Method", match.text("Method").uppercased())
                match.changeRecord("Path") { path in
                    guard path.text("Match").isEmpty else { return }
                    path.set("Match", "prefix")
                    path.set("Value", "/")
                }
            }

            rule.change("Services") { service in
                if service.int("Weight") < minimum {
                    service["Weight"] = .int(1)
                }
            }
        }
    }
}
