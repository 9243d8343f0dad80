// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// `connect`: the service mesh.
    struct Connect: Sendable, ConfigurationPart {
        var isEnabled = true
        /// `consul`, `vault` or `aws-pca`; empty for Consul's own.
        var caProvider = ""
        /// The provider's settings under their names in the API.
        var caConfig: [(name: String, value: JSONValue)] = []
        var meshGatewayWANFederation = false
        /// The policy for connections without an intention: `allow` or `deny`. If it is empty, ACLs decide.
        var defaultIntentionPolicy = ""
        /// The ranges of virtual IPs in CIDR notation; empty for the defaults.
        var virtualRangeV4 = "", virtualRangeV6 = ""
        /// The minimum time between two updates of the datacenter's federation state; zero or less for 5 seconds.
        var federationInterval = Duration.zero

        static let keys: [ConfigurationKey<Self>] = [
            .bool("enabled", \.isEnabled),
            .string("ca_provider", \.caProvider),
            .bool("enable_mesh_gateway_wan_federation", \.meshGatewayWANFederation, .noGateways),
            .custom("ca_config", .object, \.caConfig) {
                $1.caConfig = renamed($0.tree.object("ca_config") ?? [])
            },
            .ignored("test_ca_leaf_root_change_spread", .string, .asInConsul),
            .string("virtual_ip_cidr_v4", \.virtualRangeV4).since(.virtualRanges),
            .string(
                "virtual_ip_cidr_v6",
                \.virtualRangeV6,
                .notSimulated("Virtual IPs are always IPv4")
            ).since(.virtualRanges),
        ]

        func checkVirtualRanges() throws(FormatError) {
            for (version, bits, text) in [(4, 32, virtualRangeV4), (6, 128, virtualRangeV6)] where !text.isEmpty {
                let prefix = "invalid virtual_ip_cidr_v\(version): "
                guard let range = IPNetwork(text) else {
                    throw FormatError(prefix + "invalid CIDR address: \(text)")
                }

                let subject = prefix + "cidr \(GoQuote.quote(text)) must "
                // Consul's message has the number of bits instead of the IP version.
                try reject(if: range.isV4 != (version == 4), subject + "be IPv\(bits)")
                try reject(if: bits - range.prefixLength < 2, subject + "allow at least four addresses")
            }
        }

        func checkFederation() throws(FormatError) {
            try reject(
                if: meshGatewayWANFederation && !isEnabled,
                "'connect.enable_mesh_gateway_wan_federation=true' requires 'connect.enabled=true'"
            )
        }

        func checkProvider() throws(FormatError) {
            if !["", "consul", "vault", "aws-pca"].contains(caProvider) {
                throw FormatError("\(caProvider) is not a valid CA provider")
            }

            if isEnabled, let id = caConfig.last(where: { $0.name == "cluster_id" })?.value {
                guard case .string(let text) = id else {
                    throw FormatError("cluster_id was supplied but was not a string")
                }

                try reject(
                    if: !UUIDText.isValid(text),
                    "cluster_id was supplied but was not a valid UUID"
                )
            }

            let config = JSONValue.canonicalObject(caConfig)
            switch caProvider {
            case "":
                break
            case "consul":
                _ = try CAProviderSettings.forConsul(config)
            default:
                try CAProviderSettings.forExternalProvider(CAConfiguration(provider: caProvider, config: config))
            }
        }

        private static func renamed(
            _ members: [(name: String, value: JSONValue)]
        ) -> [(name: String, value: JSONValue)] {
            let names = BuiltInFile.lines(of: "ca-settings.txt")
            return members.map { member in
                let name = names.first { $0.name == member.name.lowercased() }?.text
                return (name: name ?? member.name, value: member.value)
            }
        }
    }

    /// `config_entries`: entries that the first leader creates if they do not exist.
    struct ConfigEntries: Sendable, ConfigurationPart {
        /// The entries, in the form of requests to `/v1/config`.
        var bootstrap: [JSONValue] = []

        static let keys: [ConfigurationKey<Self>] = [
            .custom("bootstrap", .objects, \.bootstrap) { $1.bootstrap = $0.tree.objects("bootstrap") }
        ]

        func check(_ release: ConsulRelease) throws(FormatError) {
            for (index, document) in bootstrap.enumerated() {
                _ = try attempt(
                    ConfigEntry.bootstrap(document, release),
                    failure: "config_entries.bootstrap[\(index)]"
                )
            }
        }
    }

    static let meshKeys: [ConfigurationKey<Self>] = [
        .string("default_intention_policy", \.connect.defaultIntentionPolicy).since(.intentionPolicy),
        .duration(
            "federation_state_anti_entropy_sync_interval",
            \.connect.federationInterval
        ).since(.federationPause),
        .custom("primary_gateways", .strings, \.server.primaryGateways, .noGateways),
        .duration("primary_gateways_interval", \.server.primaryGatewaysInterval, .noGateways),
    ]

    /// `auto_config`: a client agent gets a certificate from the servers, but no settings.
    struct AutoConfig: Sendable, Equatable, ConfigurationPart {
        var isEnabled = false
        var introToken = ""
        var introTokenFile = ""
        var serverAddresses: [String] = []
        var authorizerEnabled = false
        var dnsSANs: [String] = []
        var ipSANs: [IPAddress] = []

        static let keys: [ConfigurationKey<Self>] = [
            .bool("enabled", \.isEnabled),
            .string("intro_token", \.introToken, .onlyCertificates),
            .string("intro_token_file", \.introTokenFile, .onlyCertificates),
            .strings("server_addresses", \.serverAddresses, .onlyCertificates),
            .strings("dns_sans", \.dnsSANs),
            .custom("ip_sans", .strings, \.ipSANs),
            .custom("authorization", .table(.authorization), \.authorizerEnabled, .onlyCertificates) {
                $0.stanza("authorization").read("enabled", into: &$1.authorizerEnabled)
            },
        ]

        /// - Parameter environmentToken: the value of `CONSUL_INTRO_TOKEN`; empty for none.
        mutating func complete(_ stanza: StanzaReader, environmentToken: String) {
            if !environmentToken.isEmpty {
                if !introToken.isEmpty {
                    stanza.report.warn(
                        "Both auto_config.intro_token and the CONSUL_INTRO_TOKEN environment variable are set. "
                            + "Using the value from the environment variable"
                    )
                }

                introToken = environmentToken
            }

            ipSANs = parseAddresses(stanza, "ip_sans", named: "auto_config.ip_sans")
        }
    }

    /// `auto_encrypt`: a client agent gets a certificate from the servers, and presents it on its HTTPS port.
    struct AutoEncrypt: Sendable, Equatable, ConfigurationPart {
        var tls = false
        var allowTLS = false
        var dnsSAN: [String] = []
        var ipSAN: [IPAddress] = []

        static let keys: [ConfigurationKey<Self>] = [
            .bool("tls", \.tls),
            .bool("allow_tls", \.allowTLS),
            .strings("dns_san", \.dnsSAN),
            .custom("ip_san", .strings, \.ipSAN) {
                $1.ipSAN = parseAddresses($0, "ip_san", named: "AutoEncrypt.IPSAN")
            },
        ]
    }
}

extension IgnoreReason {
    fileprivate static let noGateways = notSimulated("There are no mesh gateways")
}

extension IgnoreReason {
    fileprivate static let onlyCertificates = notSimulated(
        "`auto_config` only provides a certificate. Servers neither check the intro token nor send settings"
    )
}

extension Stanza {
    fileprivate static let authorization = Stanza {
        [.bools("enabled"), .table("static", .autoConfigAuthorizer)]
    }

    fileprivate static let autoConfigAuthorizer = Stanza {
        [
            .lists(
                "claim_assertions",
                "jwt_supported_algs",
                "bound_audiences",
                "jwt_validation_pub_keys"
            ),
            .bools("allow_reuse"),
            .maps("claim_mappings", "list_claim_mappings"),
            .strings(
                "oidc_discovery_url",
                "oidc_discovery_ca_cert",
                "jwks_url",
                "jwks_ca_cert",
                "bound_issuer",
                "expiration_leeway",
                "not_before_leeway",
                "clock_skew_leeway"
            ),
        ]
    }
}

private func parseAddresses(_ stanza: StanzaReader, _ key: String, named name: String) -> [IPAddress] {
    (stanza.tree.strings(key) ?? []).compactMap { text in
        let address = IPAddress(text)
        if address == nil {
            stanza.report.warn("Cannot parse ip \(GoQuote.quote(text)) from \(name)")
        }
        return address
    }
}
