// SPDX-License-Identifier: MIT

/// The rules of `service-defaults` and `proxy-defaults` (`consul agent/structs config_entry.go`).
extension ConfigEntry {
    func validateServiceDefaults(_ release: ConsulRelease) throws(FormatError) {
        try requireName()
        try ConfigRule.require(
            name != "*",
            "service-defaults name must be the name of a service, and not a wildcard"
        )

        var errors = Metadata.validationErrors(ofEntry: meta)
        let balance = body.text("BalanceInboundConnections")
        if !Self.isBalance(balance) {
            errors.append("invalid value for balance_inbound_connections: \(balance)")
        }

        let named = body.text("Protocol")
        if release.has(.noUDP) && !(["", "tcp"].contains(named) || ConfigRule.isHTTPLike(named)) {
            errors.append("invalid value for protocol: \(named)")
        }

        let upstreams = body.record("UpstreamConfig")
        let destination = body.record("Destination")
        if upstreams != nil && destination != nil {
            errors.append("UpstreamConfig and Destination are mutually exclusive for service defaults")
            throw FormatError(GoMultiError.text(errors))
        }

        if let upstreams {
            errors += Self.validationErrors(ofUpstreams: upstreams)
        }
        if let destination {
            errors += Self.validationErrors(ofDestination: destination)
        }
        if body.record("RateLimits") != nil {
            errors.append("invalid rate_limits config. Rate limiting is a consul enterprise feature")
        }

        errors += EnvoyExtensionRule.validationErrors(of: body.records("EnvoyExtensions"))
        try ConfigRule.validateMutualTLS(body.text("MutualTLSMode"))
        try ConfigRule.reject(errors)
    }

    private static func isBalance(_ text: String) -> Bool {
        ["", "exact_balance"].contains(text)
    }

    // MARK: Upstreams

    private static func validationErrors(ofUpstreams upstreams: ConfigRecord) -> [String] {
        var validationErrors: [String] = []
        for upstream in upstreams.records("Overrides") {
            if let message = validationError(of: upstream, isNamed: true) {
                let name = upstream.has("Name") ? "\(upstream.text("Name")):\(upstream.text("Peer"))" : ":"
                validationErrors.append("error in upstream override for \(name): \(message)")
            }
        }

        if let defaults = upstreams.record("Defaults"),
            let message = validationError(of: defaults, isNamed: false)
        {
            validationErrors.append("error in upstream defaults: \(message)")
        }

        return validationErrors
    }

    private static func validationError(of upstream: ConfigRecord, isNamed: Bool) -> String? {
        let name = upstream.text("Name")
        if isNamed && name.isEmpty {
            return "Name is required"
        }
        if isNamed && name == "*" {
            return "Wildcard name is not supported"
        }
        if !isNamed && !name.isEmpty {
            return "Name must be empty"
        }

        var errors = [
            upstream.record("PassiveHealthCheck").flatMap(validationError(ofHealthCheck:)),
            upstream.record("Limits").flatMap(validationError(ofLimits:)),
        ].compactMap { $0 }

        let balance = upstream.text("BalanceOutboundConnections")
        if !isBalance(balance) {
            errors.append("invalid value for balance_outbound_connections: \(balance)")
        }

        return errors.isEmpty ? nil : GoMultiError.text(errors)
    }

    private static func validationError(ofHealthCheck check: ConfigRecord) -> String? {
        if check.int("Interval") < 0 {
            return "passive health check interval cannot be negative"
        }

        for (field, name, isPercentage) in [
            ("EnforcingConsecutive5xx", "enforcing_consecutive_5xx", true),
            ("EnforcingConsecutiveGatewayFailure", "enforcing_consecutive_gateway_failure", true),
            ("Consecutive5xx", "consecutive_5xx", false),
            ("ConsecutiveGatewayFailure", "consecutive_gateway_failure", false),
            ("MaxEjectionPercent", "max_ejection_percent", true),
        ] where check[field] != .null && (isPercentage ? check.int(field) > 100 : check.int(field) == 0) {
            let rule = isPercentage ? "a percentage between 0 and 100" : "greater than 0"
            return "passive health check \(name) must be \(rule)"
        }

        if check.int("BaseEjectionTime") < 0 {
            return "passive health check base_ejection_time cannot be negative"
        }

        return nil
    }

    static func validationError(ofLimits limits: ConfigRecord) -> String? {
        if limits.int("MaxConnections") < 0 {
            return "max connections cannot be negative"
        }
        if limits.int("MaxPendingRequests") < 0 {
            return "max pending requests cannot be negative"
        }
        if limits.int("MaxConcurrentRequests") < 0 {
            return "max concurrent requests cannot be negative"
        }

        return nil
    }

    // MARK: Destinations outside the mesh

    private static func validationErrors(ofDestination destination: ConfigRecord) -> [String] {
        var validationErrors: [String] = []
        let addresses = destination.strings("Addresses")
        if addresses.isEmpty {
            validationErrors.append("Destination must contain at least one valid address")
        }

        var seen: Set<[UInt8]> = []
        for address in addresses {
            if !seen.insert(Array(address.utf8)).inserted {
                validationErrors.append("Duplicate address '\(address)' is not allowed")
            } else if !isAddress(address) {
                validationErrors.append(
                    "Destination address '\(address)' is invalid Could not validate address \(address)"
                        + " as an IP or Hostname"
                )
            }
        }

        let port = destination.int("Port")
        if port < 1 || port > 65535 {
            validationErrors.append("Invalid Port number \(port)")
        }

        return validationErrors
    }

    private static func isAddress(_ text: String) -> Bool {
        IPAddress(text) != nil || (ConfigRule.isDomainName(text) && !text.utf8.contains(UInt8(ascii: "*")))
    }

    // MARK: Proxies

    func validateProxyDefaults() throws(FormatError) {
        try requireGlobalName()
        if let logs = body.record("AccessLogs") {
            try Self.validate(accessLogs: logs)
        }

        try validateMeta()
        if let message = body.opaque("Config")?.metricsSocketError {
            throw FormatError(message)
        }

        try ConfigRule.reject(EnvoyExtensionRule.validationErrors(of: body.records("EnvoyExtensions")))
        try ConfigRule.validateFailoverPolicy(body.record("FailoverPolicy"))
        try ConfigRule.validateLocality(body.record("PrioritizeByLocality"))
        try ConfigRule.validateMutualTLS(body.text("MutualTLSMode"))
    }

    private static func validate(accessLogs logs: ConfigRecord) throws(FormatError) {
        let type = logs.text("Type")
        try ConfigRule.require(
            ["", "file", "stderr", "stdout"].contains(type),
            "invalid access log type: \(type)"
        )

        try ConfigRule.require(
            type != "file" || logs.has("Path"),
            "path must be specified when using file type access logs"
        )

        try ConfigRule.require(
            !logs.has("JSONFormat") || !logs.has("TextFormat"),
            "cannot specify both access log JSONFormat and TextFormat"
        )

        try ConfigRule.require(
            type == "file" || !logs.has("Path"),
            "path is only valid for file type access logs"
        )

        guard logs.has("JSONFormat") else { return }

        do {
            _ = try JSONValue(parsing: Array(logs.text("JSONFormat").utf8))
        } catch {
            throw FormatError("invalid access log json for JSON format: \(error.message)")
        }
    }
}

extension JSONValue {
    /// Consul's error if the metrics socket path in a proxy's opaque configuration is too long, or nil.
    var metricsSocketError: String? {
        guard case .string(let folder)? = self["envoy_hcp_metrics_bind_socket_dir"],
            folder.utf8.count > 70
        else {
            return nil
        }
        return "Config: envoy_hcp_metrics_bind_socket_dir length \(folder.utf8.count) exceeds max 70"
    }
}
