// SPDX-License-Identifier: MIT

/// The arguments of `builtin/ext-authz` (`consul agent/envoyextensions/builtin/ext-authz`).
enum EnvoyAuthorizationRule {
    private static let localHosts = ["localhost", "127.0.0.1", "::1"]

    static func check(_ arguments: JSONValue) throws(FormatError) {
        let record = try EnvoyExtensionRule.read(arguments, as: "ExtAuthz", prefix: "")
        let proxy = record.text("ProxyType")
        var errors: [String] = []
        if !EnvoyExtensionRule.isConnectProxy(proxy) {
            errors.append(#"unsupported ProxyType \#(GoQuote.quote(proxy)), only "connect-proxy" is supported"#)
        }

        try ConfigRule.reject(errors + (record.record("Config").map(self.validationErrors(of:)) ?? []))
    }

    private static func validationErrors(of config: ConfigRecord) -> [String] {
        var validationErrors: [String] = []
        let grpc = config.record("GrpcService")
        let http = config.record("HttpService")
        if (grpc == nil) == (http == nil) {
            validationErrors.append("exactly one of GrpcService or HttpService must be set")
        }

        let name = http == nil ? "GrpcService" : "HttpService"
        if let service = http ?? grpc {
            let found = self.validationErrors(of: service, name)
            if !found.isEmpty {
                validationErrors.append("failed to validate Config.\(name): \(GoMultiError.text(found))")
            }
        }

        if let status = config.optionalInt("StatusOnError"),
            !statuses.contains(where: { $0.contains(status) })
        {
            validationErrors.append(
                "failed to validate Config.StatusOnError:status code \(status) is not supported by Envoy, "
                    + "please refer to the Envoy documentation for supported status codes"
            )
        }

        return validationErrors
    }

    private static let statuses: [ClosedRange<Int64>] = [
        0...0, 100...100, 200...208, 226...226, 300...305, 307...308, 400...417, 421...424, 426...426, 428...429,
        431...431, 500...508, 510...511,
    ]

    // MARK: Services

    /// The lists of string matchers in each part of a service.
    private static let matcherLists = [
        ("AuthorizationRequest", ["AllowedHeaders"]),
        (
            "AuthorizationResponse",
            [
                "AllowedUpstreamHeaders",
                "AllowedUpstreamHeadersToAppend",
                "AllowedClientHeaders",
                "AllowedClientHeadersOnSuccess",
                "DynamicMetadataFromHeaders",
            ]
        ),
    ]

    private static func validationErrors(of service: ConfigRecord, _ name: String) -> [String] {
        var validationErrors =
            service.record("Target").map(validationErrors(ofTarget:)) ?? ["\(name).Target must be set"]
        for (part, lists) in matcherLists {
            for list in lists {
                let found = self.validationErrors(ofMatchers: service.record(part)?.records(list) ?? [])
                if found.isEmpty {
                    continue
                }
                validationErrors.append("validation failed for \(part).\(list): \(GoMultiError.text(found))")
            }
        }

        return validationErrors
    }

    /// Each matcher must have exactly one pattern.
    private static func validationErrors(ofMatchers matchers: [ConfigRecord]) -> [String] {
        matchers.enumerated().compactMap { index, matcher in
            let patterns = ["Contains", "Exact", "Prefix", "SafeRegex", "Suffix"].count { matcher.has($0) }
            if patterns == 1 {
                return nil
            }
            return "validation failed for matcher at index \(index): "
                + "exactly one of Contains, Exact, Prefix, SafeRegex or Suffix must be set"
        }
    }

    // MARK: Targets

    private static func validationErrors(ofTarget target: ConfigRecord) -> [String] {
        var validationErrors: [String] = []
        let uri = target.text("URI")
        let timeout = target.text("Timeout")
        if uri.isEmpty == !(target.record("Service")?.has("Name") ?? false) {
            validationErrors.append("exactly one of Target.Service or Target.URI must be set")
        }

        if !uri.isEmpty {
            let quoted = GoQuote.quote(uri)
            if let host = host(of: uri) {
                if !localHosts.contains(host) {
                    validationErrors.append(
                        "invalid host for Target.URI \(quoted): " + #"expected "localhost", "127.0.0.1", or "::1""#
                    )
                }
            } else {
                validationErrors.append("invalid format for Target.URI \(quoted): expected host:port")
            }
        }

        guard !timeout.isEmpty else { return validationErrors }

        do throws(FormatError) {
            _ = try GoDuration.parse(timeout)
        } catch {
            let quoted = GoQuote.quote(timeout)
            validationErrors.append("failed to parse Target.Timeout \(quoted) as a duration: \(error.message)")
        }

        return validationErrors
    }

    /// Returns the host in `host:port`, with or without a scheme; nil without a port. An empty host means `localhost`.
    private static func host(of uri: String) -> String? {
        let address = uri.cut(at: "://")?.1 ?? uri
        guard let (host, port) = HostPort.splitAtLastColon(address), Int(port) != nil else { return nil }
        return host.isEmpty ? "localhost" : host
    }
}
