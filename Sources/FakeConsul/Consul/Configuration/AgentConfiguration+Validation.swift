// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// Rejects invalid settings with Consul's errors, in its order (agent/config/builder.go `validate`).
    func validate(
        _ environment: ConfigurationEnvironment,
        _ report: ConfigurationReport,
        _ definitionErrors: [String]
    ) throws(FormatError) {
        try reject(
            if: raft.protocolVersion != 3,
            "raft_protocol version \(raft.protocolVersion) is not supported by this version of Consul"
        )

        try Self.checkBasicName("datacenter", identity.datacenter)
        let isLabel = ConfigEntry.isLabel(identity.datacenter) && identity.datacenter.utf8.count < 64
        if simulation.release.has(.datacenterWarning) && !isLabel {
            report.warn(
                "Datacenter : \(GoQuote.quote(identity.datacenter)) will not be PKI X.509 compatible due to invalid "
                    + "characters. Valid characters include lowercase alphanumeric characters with dashes in between."
            )
        }

        try reject(if: identity.dataDirectory.isEmpty && usesDataDirectory, "data_dir cannot be empty")
        try ui.validate()
        try checkDataDirectory(environment)
        try checkNodeName(report)
        try checkInstances()
        try checkAddresses()
        try server.check(isDevMode: isDevMode)
        try checkSettings()
        try checkMeshGateways()
        try checkServerFiles(environment)
        try checkUniqueAddresses()
        try report.check()

        if let message = definitionErrors.first {
            throw FormatError(message)
        }

        try connect.checkProvider()
        try checkRoles()
        warn(report)
        try checkOpenFiles(environment)
        try checkAutoConfig(report)

        if checks.enableScripts && !acl.isEnabled && http.allowWriteFrom.isEmpty {
            report.warn(Self.scriptWarning)
        }
    }

    static func checkBasicName(
        _ field: String,
        _ name: String,
        mayBeEmpty: Bool = false
    ) throws(FormatError) {
        if name.isEmpty {
            if mayBeEmpty {
                return
            }
            throw FormatError("\(field) cannot be empty")
        }

        let isBasic = name.utf8.allSatisfy { byte in
            (0x61...0x7a).contains(byte) || (0x30...0x39).contains(byte) || byte == UInt8(ascii: "_")
                || byte == UInt8(ascii: "-")
        }

        try reject(
            if: !isBasic,
            "\(field) can only contain lowercase alphanumeric, - or _ characters. received: \(GoQuote.quote(name))"
        )
    }

    private func checkDataDirectory(_ environment: ConfigurationEnvironment) throws(FormatError) {
        guard usesDataDirectory else { return }

        switch environment.status(identity.dataDirectory) {
        case .absent, .directory:
            return
        case .file:
            throw FormatError("data_dir \(GoQuote.quote(identity.dataDirectory)) is not a directory")
        case .unknown(let reason):
            throw FormatError("Error getting info on data_dir: \(reason)")
        }
    }

    private func checkNodeName(_ report: ConfigurationReport) throws(FormatError) {
        let name = identity.nodeName
        try reject(if: name.isEmpty, "node_name cannot be empty")
        let quoted = GoQuote.quote(name)
        if !name.utf8.allSatisfy(\.isHostNameByte) {
            report.warn(
                "Node name \(quoted) will not be discoverable via DNS due to invalid characters. Valid characters "
                    + "include all alpha-numerics and dashes."
            )
        } else if name.utf8.count > 63 {
            report.warn(
                "Node name \(quoted) will not be discoverable via DNS due to it being too long. Valid lengths are "
                    + "between 1 and 63 bytes."
            )
        }
    }

    static let segmentsError = "Network segments are not supported in this version of Consul"

    private func checkAddresses() throws(FormatError) {
        try reject(
            if: addresses.advertiseLAN.isUnspecified,
            "Advertise address cannot be 0.0.0.0, :: or [::]"
        )

        try reject(
            if: addresses.advertiseWAN.isUnspecified,
            "Advertise WAN address cannot be 0.0.0.0, :: or [::]"
        )

        try reject(if: identity.hasSegments, Self.segmentsError)
        try reject(if: addresses.dns.contains(where: \.isUnix), "DNS address cannot be a unix socket")

        if dns.recursors.contains(where: ["0.0.0.0", "::", "[::]"].contains) {
            throw FormatError("DNS recursor address cannot be 0.0.0.0, :: or [::]")
        }

        let reserved = ["service", "connect", "node", "query", "addr", identity.datacenter]
        try reject(
            if: reserved.contains(where: { dns.alternateDomain.hasPrefix($0 + ".") }),
            "alt_domain cannot start with {service,connect,node,query,addr,\(identity.datacenter)}"
        )
    }

    private func checkSettings() throws(FormatError) {
        try reject(
            if: checks.outputMaxSize < 1,
            "check_output_max_size must be positive, to discard check output use the discard_check_output flag"
        )

        try Self.checkNotNegative("autopilot.max_trailing_logs", autopilot.maxTrailingLogs)
        try Self.checkBasicName("primary_datacenter", identity.primaryDatacenter, mayBeEmpty: true)
        try reject(if: !isDevMode && ui.isEnabled && !ui.directory.isEmpty, UI.conflictMessage)
        try Self.checkNotNegative("dns_config.udp_answer_limit", dns.udpAnswerLimit)
        try Self.checkNotNegative("dns_config.a_record_limit", dns.aRecordLimit)

        if let message = Metadata.validationError(ofNode: StringMap(identity.nodeMeta)) {
            throw FormatError("node_meta invalid: \(message)")
        }

        _ = try attempt(Base64.standard.decode(encryption.key), failure: "encrypt has invalid key")
    }

    private static func checkNotNegative(_ name: String, _ value: Int) throws(FormatError) {
        try reject(if: value < 0, "\(name) cannot be \(value). Must be greater than or equal to zero")
    }

    private func checkMeshGateways() throws(FormatError) {
        let setting = "'connect.enable_mesh_gateway_wan_federation = true'"
        if connect.meshGatewayWANFederation {
            try reject(if: !server.isEnabled, "\(setting) requires 'server = true'")
            if identity.nodeName.utf8.contains(UInt8(ascii: "/")) {
                throw FormatError("\(setting) requires that 'node_name' not contain '/' characters")
            }
            try reject(if: !join.wan.isEmpty, "'retry_join_wan' is incompatible with \(setting)")
        }

        guard !server.primaryGateways.isEmpty else { return }

        try reject(if: !server.isEnabled, "'primary_gateways' requires 'server = true'")
        if identity.isInPrimaryDatacenter {
            throw FormatError("'primary_gateways' should only be configured in a secondary datacenter")
        }
    }

    private func checkServerFiles(_ environment: ConfigurationEnvironment) throws(FormatError) {
        guard server.isEnabled else { return }

        let hasDefault = simulation.release.has(.logStoreChoice)
        if !(["boltdb", "wal"] + (hasDefault ? ["default"] : [])).contains(raft.logStore.backend) {
            throw FormatError("raft_logstore.backend must be one of 'boltdb' or 'wal'")
        }

        try reject(
            if: raft.logStore.walSegmentMegabytes < 1,
            "raft_logstore.wal.segment_size_mb cannot be less than 1MB"
        )

        if raft.logStore.walSegmentMegabytes > 1024 {
            throw FormatError("raft_logstore.wal.segment_size_mb cannot be greater than 1024 (1GiB)")
        }
    }

    private func checkUniqueAddresses() throws(FormatError) {
        var owners: [ConfiguredAddress: String] = [:]
        func claim(_ name: String, _ address: ConfiguredAddress) throws(FormatError) {
            // Port 0 stands for any free port, so it cannot conflict.
            if case .ip(_, port: 0) = address {
                return
            }
            if let owner = owners[address] {
                throw FormatError("\(name) address \(address) already configured for \(owner)")
            }

            owners[address] = name
        }

        for address in addresses.dns {
            try claim("DNS", address)
        }

        for address in addresses.http {
            try claim("HTTP", address)
        }

        for address in addresses.https {
            try claim("HTTPS", address)
        }

        try claim("RPC Advertise", .ip(addresses.advertiseLAN, port: ports.server))
        try claim("Serf Advertise LAN", .ip(addresses.advertiseLAN, port: ports.serfLAN))

        if ports.serfWAN >= 0 {
            try claim("Serf Advertise WAN", .ip(addresses.advertiseWAN, port: ports.serfWAN))
        }
    }

    private func checkRoles() throws(FormatError) {
        try reject(
            if: server.isEnabled && autoEncrypt.tls,
            "auto_encrypt.tls can only be used on a client."
        )

        try reject(
            if: !server.isEnabled && autoEncrypt.allowTLS,
            "auto_encrypt.allow_tls can only be used on a server."
        )

        if server.isEnabled && leave.advertisedReconnectTimeout != .zero {
            throw FormatError("advertise_reconnect_timeout can only be used on a client")
        }
    }

    private func checkOpenFiles(_ environment: ConfigurationEnvironment) throws(FormatError) {
        let wanted = limits.httpMaxConnectionsPerClient
        guard wanted > 0, let limit = environment.openFileLimit, limit < UInt64(wanted) &+ 20 else { return }
        throw FormatError(
            "system allows a max of \(limit) file descriptors, but limits.http_max_conns_per_client: \(wanted) "
                + "needs at least \(UInt64(wanted) &+ 20)"
        )
    }

    private func checkAutoConfig(_ report: ConfigurationReport) throws(FormatError) {
        if autoConfig.isEnabled && autoEncrypt.tls {
            throw FormatError("both auto_encrypt.tls and auto_config.enabled cannot be set to true.")
        }

        if autoConfig.authorizerEnabled {
            try reject(
                if: !server.isEnabled,
                "auto_config.authorization.enabled cannot be set to true for client agents"
            )

            try reject(
                if: tls.internalRPC.certFile.isEmpty,
                "auto_config.authorization.enabled cannot be set without providing a TLS certificate for the server"
            )
        }

        guard autoConfig.isEnabled else { return }

        try reject(
            if: !tls.internalRPC.verifyOutgoing,
            "auto_config.enabled cannot be set without configuring TLS for server communications"
        )

        try reject(if: server.isEnabled, "auto_config.enabled cannot be set to true for server agents.")
        switch (autoConfig.introToken.isEmpty, autoConfig.introTokenFile.isEmpty) {
        case (false, false):
            report.warn(
                "Both an intro token and intro token file are set. The intro token will be used instead of the file"
            )
        case (true, true):
            throw FormatError(
                "One of auto_config.intro_token, auto_config.intro_token_file or the CONSUL_INTRO_TOKEN environment "
                    + "variable must be set to enable auto_config"
            )
        default:
            break
        }

        try reject(
            if: autoConfig.serverAddresses.isEmpty,
            "auto_config.enabled is set without providing a list of addresses"
        )
    }

    // MARK: Warnings

    static let scriptWarning =
        "using enable-script-checks without ACLs and without allow_write_http_from is DANGEROUS, "
        + "use enable-local-script-checks instead, "
        + "see https://www.hashicorp.com/blog/protecting-consul-from-rce-risk-in-specific-configurations/"

    private var quorumPage: String {
        let site = simulation.release.has(.developerLinks) ? "developer.hashicorp.com" : "www.consul.io"
        return "See https://\(site)/docs/internals/consensus.html#deployment-table"
    }

    func warn(_ report: ConfigurationReport) {
        let expected = server.bootstrapExpect
        if server.isEnabled && !server.bootstrap {
            if !isDevMode && expected == 2 {
                report.warn(
                    "bootstrap_expect = 2: A cluster with 2 servers will provide no failure tolerance. "
                        + "\(quorumPage)"
                )
            }

            if expected > 2 && expected % 2 == 0 {
                report.warn(
                    "bootstrap_expect is even number: A cluster with an even number of servers does not achieve "
                        + "optimum fault tolerance. \(quorumPage)"
                )
            }
        }

        if server.isEnabled && server.bootstrap && expected == 0 {
            report.warn("bootstrap = true: do not enable unless necessary")
        }
        if server.isEnabled && !isDevMode && !server.bootstrap && expected > 1 {
            report.warn("bootstrap_expect > 0: expecting \(expected) servers")
        }

        warnAboutStreaming(report)
        if autoEncrypt.allowTLS && !tls.internalRPC.verifyIncoming {
            report.warn(
                "if auto_encrypt.allow_tls is turned on, tls.internal_rpc.verify_incoming should be enabled "
                    + "(either explicitly or via tls.defaults.verify_incoming). It is necessary to turn it off during "
                    + "a migration to TLS, but it should definitely be turned on afterwards."
            )
        }
    }

    /// True if a real agent would get its certificate from the servers.
    var usesAutoTLS: Bool { autoEncrypt.tls || autoConfig.isEnabled }

    /// True if a server's HTTPS listener presents its certificate for peering, for lack of a configured one. Consul
    /// also issues that certificate without such a listener, but then no client can see it.
    var servesPeeringCertificate: Bool {
        server.isEnabled && connect.isEnabled && server.peeringEnabled && ports.https >= 0
            && tls.https.certFile.isEmpty && !tls.https.verifyIncoming
    }

    private func warnAboutStreaming(_ report: ConfigurationReport) {
        if server.isEnabled && agent.useStreamingBackend && !server.enableStreaming {
            report.warn("use_streaming_backend = true requires rpc.enable_streaming on servers to work properly")
        }
        if !server.isEnabled && server.enableStreaming {
            report.warn("rpc.enable_streaming = true has no effect when not running in server mode")
        }
    }
}

extension AgentConfiguration.ServerMode {
    func check(isDevMode: Bool) throws(FormatError) {
        try reject(
            if: bootstrap && !isEnabled,
            "'bootstrap = true' requires 'server = true'"
        )

        let expected = bootstrapExpect
        try reject(
            if: expected < 0,
            "bootstrap_expect cannot be \(expected). Must be greater than or equal to zero"
        )

        guard expected > 0 else { return }

        try reject(if: !isEnabled, "'bootstrap_expect > 0' requires 'server = true'")
        try reject(if: isDevMode, "'bootstrap_expect > 0' not allowed in dev mode")
        try reject(
            if: bootstrap,
            "'bootstrap_expect > 0' and 'bootstrap = true' are mutually exclusive"
        )
    }
}
