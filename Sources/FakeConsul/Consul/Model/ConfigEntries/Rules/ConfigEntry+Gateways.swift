// SPDX-License-Identifier: MIT

/// The rules of `ingress-gateway` and `terminating-gateway` (`consul agent/structs config_entry_gateways.go`).
extension ConfigEntry {
    func validateIngressGateway(_ release: ConsulRelease) throws(FormatError) {
        try validateMeta()
        let tls = body.record("TLS") ?? ConfigSchema["GatewayTLSConfig"].zero
        try TLSRule.validate(tls)

        if release.has(.gatewaySDS) {
            try TLSRule.requireCluster(tls, context: "gateway")
        }

        var ports: Set<Int64> = []
        for listener in body.records("Listeners") {
            let port = listener.int("Port")
            try ConfigRule.require(ports.insert(port).inserted, "port \(port) declared on two listeners")
            try Self.validate(listener: listener, port: port)

            if release.has(.gatewaySDS) {
                try TLSRule.requireCluster(
                    listener.record("TLS"),
                    or: tls,
                    context: "listener on port \(port)"
                )
            }

            try Self.validate(servicesOf: listener, port: port, gatewayTLS: tls)
        }
    }

    private static func validate(listener: ConfigRecord, port: Int64) throws(FormatError) {
        let named = listener.text("Protocol")
        try ConfigRule.require(
            named == "tcp" || ConfigRule.isHTTPLike(named),
            "protocol must be 'tcp', 'http', 'http2', or 'grpc'. '\(named)' is an unsupported protocol"
        )

        let services = listener.records("Services")
        try ConfigRule.require(!services.isEmpty, "No service declared for listener with port \(port)")
        try ConfigRule.require(
            ConfigRule.isHTTPLike(named) || services.count == 1,
            "Multiple services per listener are only supported for L7 protocols, 'http', 'grpc' and 'http2' "
                + "(listener on port \(port))"
        )

        if let tls = listener.record("TLS") {
            try TLSRule.validate(tls)
        }
    }

    private static func validate(
        servicesOf listener: ConfigRecord,
        port: Int64,
        gatewayTLS: ConfigRecord
    ) throws(FormatError) {
        let context = "(listener on port \(port))"
        var hosts: Set<[UInt8]> = []
        var names: Set<[UInt8]> = []
        for service in listener.records("Services") {
            try validate(ingressService: service, protocol: listener.text("Protocol"), port: port)
            try ConfigRule.require(
                names.insert(Array(service.text("Name").utf8)).inserted,
                "Service \(service.text("Name")) cannot be added multiple times \(context)"
            )

            try IngressCertificates(gateway: gatewayTLS, listener: listener, port: port).validate(service)
            for host in service.strings("Hosts") {
                try ConfigRule.require(
                    hosts.insert(Array(host.utf8)).inserted,
                    "Hosts must be unique within a specific listener \(context)"
                )
                try validate(host: host, isSecure: gatewayTLS.flag("Enabled"))
            }
        }
    }

    private static func validate(
        ingressService service: ConfigRecord,
        protocol named: String,
        port: Int64
    ) throws(FormatError) {
        let context = "(listener on port \(port))"
        let name = service.text("Name")
        for (field, what) in [("RequestHeaders", "request"), ("ResponseHeaders", "response")] {
            let isSet = ["Add", "Set", "Remove"].contains { service.record(field)?.has($0) ?? false }
            try ConfigRule.require(
                !isSet || ConfigRule.isHTTPLike(named),
                "\(what) headers only valid for http, http2 and grpc protocols "
                    + "(service \(GoQuote.quote(name)) on listener on port \(port))"
            )
        }

        if named == "tcp" {
            try ConfigRule.require(
                name != "*",
                "Wildcard service name is only valid for protocol = 'http' \(context)"
            )

            try ConfigRule.require(
                !service.has("Hosts"),
                "Associating hosts to a service is not supported for the \(named) protocol \(context)"
            )
        }

        try ConfigRule.require(!name.isEmpty, "Service name cannot be blank \(context)")
        try ConfigRule.require(
            name != "*" || !service.has("Hosts"),
            "Associating hosts to a wildcard service is not supported \(context)"
        )
    }

    private static func validate(host: String, isSecure: Bool) throws(FormatError) {
        if host == "*" {
            return try ConfigRule.require(
                !isSecure,
                "Host '*' is not allowed when TLS is enabled, all hosts must be valid DNS records to add as a DNSSAN"
            )
        }

        let quoted = GoQuote.quote(host)
        try ConfigRule.require(
            ConfigRule.isDomainName(host),
            "Host \(quoted) must be a valid DNS hostname"
        )

        try ConfigRule.require(
            !hasInnerWildcard(host),
            "Host \(quoted) is not valid, a wildcard specifier is only allowed as the leftmost label"
        )
    }

    /// Returns true if the host has a `*` other than in a leading `*.`.
    static func hasInnerWildcard(_ host: String) -> Bool {
        let name = Array(host.utf8)
        return (name.starts(with: "*.".utf8) ? name[2...] : name[...]).contains(UInt8(ascii: "*"))
    }

    // MARK: Terminating gateways

    func validateTerminatingGateway() throws(FormatError) {
        try validateMeta()
        var seen: Set<[UInt8]> = []
        for service in body.records("Services") {
            let name = service.text("Name")
            try ConfigRule.require(!name.isEmpty, "Service name cannot be blank.")
            let quoted = GoQuote.quote(name)
            try ConfigRule.require(
                seen.insert(Array(name.utf8)).inserted,
                "Service \(quoted) was specified more than once within a namespace"
            )

            let files = ["CertFile", "KeyFile", "CAFile"].map { service.has($0) }
            try ConfigRule.require(
                !(files[0] || files[1]) || files == [true, true, true],
                "Service \(quoted) must have a CertFile, CAFile, and KeyFile specified for TLS origination"
            )
        }
    }
}

/// Certificates from a secret discovery service (SDS). Gateways, listeners and services can name them; a lower level
/// inherits missing settings from those above (`validateServiceSDS`).
private struct IngressCertificates {
    let gateway: ConfigRecord?
    let listener: ConfigRecord?
    let port: Int64

    init(gateway: ConfigRecord, listener: ConfigRecord, port: Int64) {
        self.gateway = gateway.record("SDS")
        self.listener = listener.record("TLS")?.record("SDS")
        self.port = port
    }

    private static func hasCluster(_ sds: ConfigRecord?) -> Bool {
        sds?.has("ClusterName") ?? false
    }

    private static func hasCertificate(_ sds: ConfigRecord?) -> Bool {
        sds?.has("CertResource") ?? false
    }

    func validate(_ service: ConfigRecord) throws(FormatError) {
        let gatewayCluster = Self.hasCluster(gateway)
        let cluster = Self.hasCluster(listener)
        let certificate = Self.hasCertificate(listener)
        try ConfigRule.require(
            gatewayCluster || !Self.hasCertificate(gateway),
            "TLS.SDS.ClusterName is required if CertResource is set"
        )

        try ConfigRule.require(
            !gatewayCluster || Self.hasCertificate(gateway) || certificate,
            "TLS.SDS.CertResource is required if ClusterName is set for gateway (listener on port \(port))"
        )

        try ConfigRule.require(
            !cluster || certificate,
            "TLS.SDS.CertResource is required if ClusterName is set for listener (listener on port \(port))"
        )

        try ConfigRule.require(
            !certificate || cluster || gatewayCluster,
            "TLS.SDS.ClusterName is required if CertResource is set (listener on port \(port))"
        )

        let own = service.record("TLS")?.record("SDS")
        guard Self.hasCertificate(own) else { return }

        let context = "(service \(GoQuote.quote(service.text("Name"))) on listener on port \(port))"
        try ConfigRule.require(
            service.has("Hosts"),
            "A service specifying TLS.SDS.CertResource must have at least one item in Hosts \(context)"
        )

        try ConfigRule.require(
            Self.hasCluster(own) || cluster || gatewayCluster,
            "TLS.SDS.ClusterName is required if CertResource is set \(context)"
        )
    }
}

/// The rules for TLS versions and cipher suites (`consul types/tls.go`, `validateTLSConfig`).
enum TLSRule {
    /// From the oldest to the newest.
    private static let versions = ["TLSv1_0", "TLSv1_1", "TLSv1_2", "TLSv1_3"]

    static func validate(minimum: String, maximum: String, suites: [String]) throws(FormatError) {
        try validate(version: minimum)
        try validate(version: maximum)

        if let low = versions.firstIndex(of: minimum),
            let high = versions.firstIndex(of: maximum),
            high < low
        {
            throw FormatError(
                "configuring max version \(maximum) less than the configured min version \(minimum) is invalid"
            )
        }

        guard !suites.isEmpty else { return }

        try ConfigRule.require(
            minimum != "TLSv1_3",
            "configuring CipherSuites is only applicable to connections negotiated with TLS 1.2 or earlier, "
                + "TLSMinVersion is set to \(minimum)"
        )

        let unknown = suites.filter { !envoySuites.contains($0) }
        try ConfigRule.require(
            unknown.isEmpty,
            "no matching Envoy TLS cipher suite found for \(unknown.joined(separator: ","))"
        )
    }

    private static func validate(version: String) throws(FormatError) {
        try ConfigRule.require(
            version.isEmpty || version == "TLS_AUTO" || versions.contains(version),
            "no matching TLS version found for \(version), please specify one of "
                + "[TLS_AUTO, \(versions.joined(separator: ", "))]"
        )
    }

    private static let envoySuites: Set<String> = [
        "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256",
        "TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA",
        "TLS_RSA_WITH_AES_128_GCM_SHA256",
        "TLS_RSA_WITH_AES_128_CBC_SHA",
        "TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA",
        "TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA",
        "TLS_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_RSA_WITH_AES_256_CBC_SHA",
    ]

    /// Throws if the TLS settings specify an SDS certificate, but neither they nor the gateway specify the SDS cluster.
    static func requireCluster(
        _ tls: ConfigRecord?,
        or gateway: ConfigRecord? = nil,
        context: String
    ) throws(FormatError) {
        guard let sds = tls?.record("SDS"), sds.has("CertResource") else { return }
        try ConfigRule.require(
            sds.has("ClusterName") || gateway?.record("SDS")?.has("ClusterName") == true,
            "TLS.SDS.ClusterName is required if CertResource is set (\(context))"
        )
    }

    /// Validates a struct whose fields have names like `TLSMinVersion`.
    static func validate(_ record: ConfigRecord) throws(FormatError) {
        try validate(
            minimum: record.text("TLSMinVersion"),
            maximum: record.text("TLSMaxVersion"),
            suites: record.strings("CipherSuites")
        )
    }
}
