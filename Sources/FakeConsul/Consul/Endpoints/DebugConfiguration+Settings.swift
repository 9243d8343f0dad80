// SPDX-License-Identifier: MIT

/// The listeners, TLS, the mesh, rate limits, and the values that users cannot set.
extension DebugConfiguration {
    // MARK: Listeners

    var listeners: JSONMembers {
        let addresses = configuration.addresses
        let ports = configuration.ports
        let open = identity.listeners
        let dns = Self.inUse(open.dns, addresses.dns)
        let http = Self.inUse(open.http, addresses.http)
        let https = Self.inUse(open.https, addresses.https)
        return [
            "DNSAddrs": dns.map { "tcp://" + $0 } + dns.map { "udp://" + $0 },
            "DNSPort": Self.port(ports.dns, dns),
            "HTTPAddrs": http.map(Self.withScheme),
            "HTTPPort": Self.port(ports.http, http),
            "HTTPSAddrs": https.map(Self.withScheme),
            "HTTPSPort": Self.port(ports.https, https),
            "GRPCAddrs": addresses.grpc.map { Self.withScheme($0.description) },
            "GRPCTLSAddrs": addresses.grpcTLS.map { Self.withScheme($0.description) },
            "GRPCKeepaliveInterval": configuration.performance.grpcKeepaliveInterval,
            "GRPCKeepaliveTimeout": configuration.performance.grpcKeepaliveTimeout,
            "SerfAllowedCIDRsLAN": (configuration.join.lanAllowed ?? []).map(\.description),
            "SerfAllowedCIDRsWAN": (configuration.join.wanAllowed ?? []).map(\.description),
        ]
    }

    /// Returns the bound addresses, or the configured ones in a world without sockets.
    private static func inUse(_ open: [String], _ configured: [ConfiguredAddress]) -> [String] {
        open.isEmpty ? configured.map(\.description) : open
    }

    private static func isUnixSocket(_ address: String) -> Bool {
        address.contains("/") || !address.contains(":")
    }

    private static func withScheme(_ address: String) -> String {
        (isUnixSocket(address) ? "unix://" : "tcp://") + address
    }

    /// Returns the port of the first address that has one, or else the configured port.
    private static func port(_ configured: Int, _ addresses: [String]) -> Int {
        let digits = addresses.first { !isUnixSocket($0) }.flatMap(HostPort.splitAtLastColon)?.port
        return digits.flatMap { Int($0) } ?? configured
    }

    // MARK: TLS

    var security: JSONMembers {
        let tls = configuration.tls
        let autoEncrypt = configuration.autoEncrypt
        return [
            "TLS": [
                "AutoTLS": configuration.usesAutoTLS,
                "Domain": configuration.dns.domain,
                "EnableAgentTLSForChecks": configuration.agent.enableAgentTLSForChecks,
                "GRPC": Self.members(tls.grpc),
                "HTTPS": Self.members(tls.https),
                "InternalRPC": Self.members(tls.internalRPC, isRPC: true),
                "NodeName": identity.nodeName,
                "ServerMode": identity.isServer,
                "ServerName": configuration.server.serverName,
            ] as JSONMembers,
            "StaticRuntimeConfig": [
                "EncryptVerifyIncoming": configuration.encryption.verifyIncoming,
                "EncryptVerifyOutgoing": configuration.encryption.verifyOutgoing,
            ] as JSONMembers,
            "AutoEncryptTLS": autoEncrypt.tls,
            "AutoEncryptAllowTLS": autoEncrypt.allowTLS,
            "AutoEncryptDNSSAN": autoEncrypt.dnsSAN,
            "AutoEncryptIPSAN": autoEncrypt.ipSAN.map(Self.bytes),
            "AutoConfig": autoConfig,
        ]
    }

    private static func members(
        _ listener: AgentConfiguration.TLS.Listener,
        isRPC: Bool = false
    ) -> JSONMembers {
        [
            "CAFile": listener.caFile,
            "CAPath": listener.caPath,
            "CertFile": listener.certFile,
            "KeyFile": "hidden",
            "CipherSuites": listener.cipherSuites,
            "TLSMinVersion": listener.minVersion,
            "UseAutoCert": listener.useAutoCert,
            "VerifyIncoming": listener.verifyIncoming,
            "VerifyOutgoing": listener.verifyOutgoing,
            "VerifyServerHostname": isRPC && listener.verifyServerHostname,
        ]
    }

    /// Returns the 16 bytes of an address, which is how Consul shows a `net.IP` here.
    private static func bytes(_ address: IPAddress) -> [Int] {
        let prefix: [UInt8] = address.v4 == nil ? [] : [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255]
        return (prefix + address.bytes).map { Int($0) }
    }

    private var autoConfig: JSONMembers {
        let autoConfig = configuration.autoConfig
        let settings = configuration.settings.table("auto_config").table("authorization").table("static")
        let text = { (key: String) in settings.string(key) ?? "" }
        let config: JSONMembers = [
            "JWTSupportedAlgs": settings.strings("jwt_supported_algs"),
            "BoundAudiences": settings.strings("bound_audiences"),
            "ClaimMappings": settings.stringMap("claim_mappings"),
            "ListClaimMappings": settings.stringMap("list_claim_mappings"),
            "OIDCDiscoveryURL": text("oidc_discovery_url"),
            "OIDCDiscoveryCACert": text("oidc_discovery_ca_cert"),
            "JWKSURL": text("jwks_url"),
            "JWKSCACert": text("jwks_ca_cert"),
            "JWTValidationPubKeys": settings.strings("jwt_validation_pub_keys"),
            "BoundIssuer": text("bound_issuer"),
            "ExpirationLeeway": settings.duration("expiration_leeway").nanoseconds,
            "NotBeforeLeeway": settings.duration("not_before_leeway").nanoseconds,
            "ClockSkewLeeway": settings.duration("clock_skew_leeway").nanoseconds,
        ]

        let method = JSONValue.object(
            merging: [
                "ACLAuthMethodEnterpriseFields": JSONValue.object([]),
                "Config": config,
                "Description": "",
                "DisplayName": "",
                "EnterpriseMeta": JSONValue.object([]),
                "MaxTokenTTL": Duration.zero,
                "Name": "Auto Config Authorizer",
                "RaftIndex": ["CreateIndex": 0, "ModifyIndex": 0] as JSONMembers,
                "TokenLocality": "",
                "Type": "jwt",
            ],
            identity.release.with(.tokenNames, ["TokenNameFormat": "hidden"])
        )

        return [
            "Authorizer": [
                "AllowReuse": settings.bool("allow_reuse") ?? false,
                "AuthMethod": method,
                "ClaimAssertions": settings.strings("claim_assertions") ?? [],
                "Enabled": autoConfig.authorizerEnabled,
            ] as JSONMembers,
            "DNSSANs": autoConfig.dnsSANs,
            "IPSANs": autoConfig.ipSANs.map(Self.bytes),
            "Enabled": autoConfig.isEnabled,
            "IntroToken": "hidden",
            "IntroTokenFile": autoConfig.introTokenFile,
            "ServerAddresses": autoConfig.serverAddresses,
        ]
    }

    // MARK: The mesh and rate limits

    var mesh: JSONMembers {
        let connect = configuration.connect
        let server = configuration.server
        let locality = configuration.settings.record("locality").map { locality -> JSONMembers in
            ["Region": locality.string("region"), "Zone": locality.string("zone")]
        }
        return [
            "ConnectCAConfig": JSONValue.object(connect.caConfig),
            "ConnectMeshGatewayWANFederationEnabled": connect.meshGatewayWANFederation,
            "PrimaryGateways": server.primaryGateways,
            "PrimaryGatewaysInterval": server.primaryGatewaysInterval,
            "Locality": locality,
            "ReadReplica": configuration.settings.bool("read_replica") ?? false,
            "RPCConfig": ["EnableStreaming": server.enableStreaming] as JSONMembers,
        ]
    }

    var rates: JSONMembers {
        let limits = configuration.limits
        return [
            "RPCRateLimit": Self.number(limits.rpcRate),
            "RequestLimitsReadRate": Self.number(limits.requests.readRate),
            "RequestLimitsWriteRate": Self.number(limits.requests.writeRate),
            "XDSUpdateRateLimit": Self.number(configuration.agent.xdsUpdates),
            "SyncCoordinateRateTarget": configuration.agent.coordinateUpdatesPerSecond,
            "Cache": [
                "EntryFetchMaxBurst": configuration.cache.entryFetchMaxBurst,
                "EntryFetchRate": Self.number(configuration.cache.entryFetchRate),
                "Logger": JSONValue.null,
            ] as JSONMembers,
        ]
    }

    private static func number(_ limit: RateLimit) -> Double {
        guard case .perSecond(let rate) = limit, rate.isFinite else { return .greatestFiniteMagnitude }
        return rate
    }

    /// The values that users cannot set.
    var fixed: JSONMembers {
        let buildDate = (try? Timestamp.parseRFC3339(identity.release.build.date)) ?? 0
        return [
            "BuildDate": Timestamp.goString(nanoseconds: buildDate),
            "AutoReloadConfigCoalesceInterval": Duration.seconds(1),
            "LocalProxyConfigResyncInterval": Duration.seconds(30),
            "ConnectTestCALeafRootChangeSpread": Duration.zero,
            "ConsulCoordinateUpdateBatchSize": 128,
            "ConsulCoordinateUpdateMaxBatches": 5,
            "ConsulCoordinateUpdatePeriod": configuration.isDevMode ? Duration.milliseconds(100) : Duration.seconds(5),
            "EnterpriseRuntimeConfig": JSONValue.object([]),
            "PeeringTestAllowPeerRegistrations": false,
            "SegmentLimit": 64,
            "SegmentNameLimit": 64,
            "Segments": JSONValue.array([]),
        ]
    }

    // MARK: Nested settings

    var cloud: JSONMembers {
        let cloud = configuration.settings.table("cloud")
        let text = { (key: String) in cloud.string(key) ?? "" }
        return [
            "AuthURL": text("auth_url"),
            "ClientID": text("client_id"),
            "ClientSecret": "hidden",
            "Hostname": text("hostname"),
            "ManagementToken": "hidden",
            "NodeID": identity.nodeID,
            "NodeName": identity.nodeName,
            "ResourceID": text("resource_id"),
            "ScadaAddress": text("scada_address"),
            "TLSConfig": JSONValue.null,
        ]
    }

    var logStore: JSONMembers {
        let store = configuration.raft.logStore
        let settings = configuration.settings.table("raft_logstore")
        return [
            "Backend": store.backend,
            "DisableLogCache": settings.bool("disable_log_cache") ?? false,
            "BoltDB": [
                "NoFreelistSync": settings.table("boltdb").bool("no_freelist_sync") ?? false
            ] as JSONMembers,
            "Verification": [
                "Enabled": settings.table("verification").bool("enabled") ?? false,
                "Interval": store.verificationInterval,
            ] as JSONMembers,
            "WAL": ["SegmentSize": store.walSegmentMegabytes << 20] as JSONMembers,
        ]
    }

    var metricsProxy: JSONMembers {
        let proxy = configuration.ui.metricsProxy
        let headers = proxy.addHeaders.map { header -> JSONMembers in
            ["Name": header.name, "Value": "hidden"]
        }
        return ["AddHeaders": headers, "BaseURL": proxy.baseURL, "PathAllowlist": proxy.pathAllowlist]
    }

    var prometheus: JSONMembers {
        [
            "Expiration": configuration.telemetry.prometheusRetentionTime,
            "Name": configuration.telemetry.metricsPrefix,
            "CounterDefinitions": JSONValue.array([]),
            "GaugeDefinitions": JSONValue.array([]),
            "SummaryDefinitions": JSONValue.array([]),
            "Registerer": JSONValue.null,
        ]
    }

    var circonus: JSONMembers {
        let telemetry = configuration.settings.table("telemetry")
        let text = { (key: String) in telemetry.string("circonus_" + key) ?? "" }
        return [
            "CirconusAPIApp": text("api_app"),
            "CirconusAPIToken": "hidden",
            "CirconusAPIURL": text("api_url"),
            "CirconusBrokerID": text("broker_id"),
            "CirconusBrokerSelectTag": text("broker_select_tag"),
            "CirconusCheckDisplayName": text("check_display_name"),
            "CirconusCheckForceMetricActivation": text("check_force_metric_activation"),
            "CirconusCheckID": text("check_id"),
            "CirconusCheckInstanceID": text("check_instance_id"),
            "CirconusCheckSearchTag": text("check_search_tag"),
            "CirconusCheckTags": text("check_tags"),
            "CirconusSubmissionInterval": text("submission_interval"),
            "CirconusSubmissionURL": text("submission_url"),
        ]
    }

    // MARK: Secrets

    /// Returns true if Consul redacts values with this name.
    fileprivate static func isSecret(_ name: some StringProtocol) -> Bool {
        let lowercased = name.lowercased()
        return name != "TokenLocality" && name != "IntroTokenFile"
            && ["key", "token", "secret"].contains { lowercased.firstRange(of: $0) != nil }
    }

    /// Redacts the credentials in a `retry_join` entry for cloud auto-join.
    static func redactingCredentials(_ entry: String) -> String {
        let fields = entry.split(whereSeparator: \.isWhitespace).map { field in
            isSecret(field) ? String(field.prefix { $0 != "=" }) + "=hidden" : String(field)
        }
        return fields.joined(separator: " ")
    }
}

extension JSONValue {
    /// A copy of this map of strings or string lists, with the values redacted whose keys suggest a secret.
    var redactingSecrets: JSONValue {
        .object(
            members.map { member in
                guard DebugConfiguration.isSecret(member.name) else { return member }
                guard case .array(let values) = member.value else {
                    return (member.name, .string("hidden"))
                }
                return (member.name, .array(values.map { _ in .string("hidden") }))
            }
        )
    }
}

extension ConfigurationTree {
    /// Returns a duration as it was configured; zero if it is missing.
    func duration(_ key: String) -> Duration {
        string(key).flatMap { try? GoDuration.parse($0) } ?? .zero
    }
}
