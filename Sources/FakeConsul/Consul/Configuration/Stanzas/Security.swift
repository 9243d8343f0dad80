// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    struct ACL: Sendable, Equatable, ConfigurationPart {
        var isEnabled = false
        /// `allow` or `deny`.
        var defaultPolicy = "allow"
        /// The policy while no server can be reached: `allow`, `deny`, `extend-cache` or `async-cache`.
        var downPolicy = "extend-cache"
        var policyTTL = Duration.seconds(30)
        var tokenTTL = Duration.seconds(30)
        var roleTTL = Duration.zero
        var enableKeyListPolicy = false
        var enableTokenReplication = false
        var enableTokenPersistence = false
        var tokens = AgentTokens()

        static let keys: [ConfigurationKey<Self>] = [
            .bool("enabled", \.isEnabled),
            .duration("policy_ttl", \.policyTTL),
            .duration("token_ttl", \.tokenTTL),
            .duration("role_ttl", \.roleTTL),
            .string("down_policy", \.downPolicy),
            .string("default_policy", \.defaultPolicy),
            .bool("enable_key_list_policy", \.enableKeyListPolicy),
            .bool("enable_token_replication", \.enableTokenReplication),
            .bool("enable_token_persistence", \.enableTokenPersistence),
            .table("tokens", \.tokens),
            .ignored("msp_disable_bootstrap", .bool, .asInConsul),
        ]
    }

    /// `audit`: a log of the requests to the HTTP API. In Consul, only the Enterprise edition writes it. fake-consul
    /// writes it, too, but prints the warning of the Community Edition.
    struct Audit: Sendable, Equatable, ConfigurationPart {
        var isEnabled = false
        /// Sorted by name.
        var sinks: [Sink] = []

        struct Sink: Sendable, Equatable {
            var name = ""
            var path = ""
            var rotateBytes = 0
            var rotateDuration = Duration.zero
            var rotateMaxFiles = 0
            var mode = 0o600
        }

        static let keys: [ConfigurationKey<Self>] = [
            .bool("enabled", \.isEnabled),
            .ignored("rpc_enabled", .bool, .asInConsul),
            .custom("sink", .recordMap(Stanza(Sink.self)), \.sinks) { $1.readSinks($0) },
            // No version of Consul has this key, but deployment guides do. Their configurations should work here.
            .custom("file_path", .string, \.sinks) { stanza, audit in
                guard let path = stanza.tree.string("file_path"), !path.isEmpty else { return }
                audit.sinks.append(Sink(name: "file_path", path: path))
            },
        ]

        private mutating func readSinks(_ stanza: StanzaReader) {
            for (name, tree) in stanza.tree.recordMap("sink") {
                let reader = StanzaReader(tree, prefix: "audit.sink[\(name)].", report: stanza.report)
                if let sink = Sink(name: name, reading: reader) {
                    sinks.append(sink)
                }
            }
        }
    }

    package struct Encryption: Sendable, Equatable {
        /// In base64; empty for no encryption.
        package var key = ""
        var verifyIncoming = true
        var verifyOutgoing = true
        var disableKeyringFile = false
    }

    static let encryptionKeys: [ConfigurationKey<Self>] = [
        .string("encrypt", \.encryption.key),
        .bool("encrypt_verify_incoming", \.encryption.verifyIncoming, .notEncrypted),
        .bool("encrypt_verify_outgoing", \.encryption.verifyOutgoing, .notEncrypted),
        .bool("disable_keyring_file", \.encryption.disableKeyringFile),
    ]

    /// `tls`. The settings are validated, but the files need not exist unless an HTTPS port is open.
    package struct TLS: Sendable, Equatable, ConfigurationPart {
        package var internalRPC = Listener()
        package var https = Listener()
        package var grpc = Listener()
        /// The expiry time of the agent's internal RPC certificate, in seconds since the Unix epoch. Nil if there is
        /// none.
        var certificateExpiry: Int64?

        /// The settings of one kind of connection, including those inherited from `tls.defaults`.
        package struct Listener: Sendable, Equatable {
            package var caFile = ""
            package var caPath = ""
            package var certFile = ""
            package var keyFile = ""
            var minVersion = "TLSv1_2"
            var cipherSuites: [String] = []
            var verifyIncoming = false
            var verifyOutgoing = false
            var verifyServerHostname = false
            var useAutoCert = false

            package init() {}
        }

        /// `read` fills the listeners, as they inherit from `defaults`.
        static let keys: [ConfigurationKey<Self>] = [
            .custom("defaults", .table(Stanza(Listener.self)), \.https),
            .custom("internal_rpc", .table(Stanza(Listener.self)), \.internalRPC),
            .custom("https", .table(Stanza(Listener.self)), \.https),
            .custom("grpc", .table(Stanza(Listener.self)), \.grpc, .unnecessary(IgnoreReason.noGRPCMessage)),
        ]

        mutating func read(_ stanza: StanzaReader, _ release: ConsulRelease) throws(FormatError) {
            let defaults = stanza.tree.table("defaults")
            let internalRPC = stanza.tree.table("internal_rpc")
            let https = stanza.tree.table("https")
            let grpc = stanza.tree.table("grpc")
            try reject(
                if: grpc.has("verify_outgoing"),
                "verify_outgoing is not valid in the tls.grpc stanza"
            )

            let hasDefault = release.has(.defaultsVerifyServerHostname)
            let others = hasDefault ? [grpc, https] : [defaults, grpc, https]
            if others.contains(where: { $0.has("verify_server_hostname") }) {
                let stanzas = hasDefault ? "tls.defaults and tls.internal_rpc stanzas" : "tls.internal_rpc stanza"
                throw FormatError("verify_server_hostname is only valid in the \(stanzas)")
            }

            if [defaults, https, internalRPC].contains(where: { $0.has("use_auto_cert") }) {
                throw FormatError("use_auto_cert is only valid in the tls.grpc stanza")
            }

            let inherited = Listener(reading: stanza.stanza("defaults"), inheriting: Listener())
            self.internalRPC = Listener(reading: stanza.stanza("internal_rpc"), inheriting: inherited)
            // These keys do have an effect on HTTPS, so their declarations cannot mark them as ignored.
            if self.internalRPC.verifyIncoming {
                stanza.report.withoutEffect.append("tls.internal_rpc.verify_incoming")
            }
            if self.internalRPC.verifyOutgoing {
                stanza.report.withoutEffect.append("tls.internal_rpc.verify_outgoing")
            }

            self.internalRPC.verifyOutgoing = self.internalRPC.verifyOutgoing || self.internalRPC.verifyServerHostname
            self.https = Listener(reading: stanza.stanza("https"), inheriting: inherited)
            var forGRPC = inherited
            forGRPC.verifyOutgoing = false
            self.grpc = Listener(reading: stanza.stanza("grpc"), inheriting: forGRPC)
        }
    }
}

/// `acl.tokens` and `/v1/agent/token/`: the tokens for the agent's own requests. An empty string means no token.
package struct AgentTokens: Sendable, Equatable, ConfigurationPart {
    /// The secret ID of the first management token, which the first leader creates.
    var initialManagement = ""
    /// Used for requests without a token.
    var user = ""
    var agent = ""
    var agentRecovery = ""
    var replication = ""
    var configFileRegistration = ""
    /// The token for DNS requests. Without it, `user` applies.
    var forDNS = ""
    /// The tokens that were set over the API. They survive a restart if token persistence is enabled.
    var setOverAPI: Set<Kind> = []

    enum Kind: String, Sendable, CaseIterable {
        case user = "default"
        case agent
        case agentRecovery = "agent_recovery"
        case replication
        case configFileRegistration = "config_file_service_registration"
        case dns
    }

    static let keys: [ConfigurationKey<Self>] = [
        .string("initial_management", \.initialManagement),
        .string("agent_recovery", \.agentRecovery),
        .string("replication", \.replication),
        .string("default", \.user),
        .string("agent", \.agent),
        .string("config_file_service_registration", \.configFileRegistration),
        .string("dns", \.forDNS).since(.dnsToken),
        .ignored("master", .string, .renamed),
        .ignored("agent_master", .string, .renamed),
        .ignored(
            "managed_service_provider",
            .records(Stanza { [.strings("accessor_id", "secret_id")] }),
            .asInConsul
        ),
    ]
}

extension AgentConfiguration.Audit.Sink: ConfigurationPart {
    static let keys: [ConfigurationKey<Self>] = [
        .string("path", \.path),
        .int("rotate_bytes", \.rotateBytes),
        .duration("rotate_duration", \.rotateDuration),
        .int("rotate_max_files", \.rotateMaxFiles),
        .custom("mode", .string, \.mode) { stanza, sink in
            guard let mode = stanza.tree.string("mode").flatMap({ Int($0, radix: 8) }),
                (0...0o777).contains(mode)
            else {
                return
            }
            sink.mode = mode
        },
        .custom("type", .string, \.path),
        .custom("format", .string, \.path),
        .ignored("delivery_guarantee", .string, .unnecessary("Audit events are always written on a best-effort basis")),
    ]

    /// Returns nil, with a warning, if the sink is not supported.
    fileprivate init?(name: String, reading stanza: StanzaReader) {
        self.name = name
        stanza.read(into: &self)
        let type = stanza.tree.string("type") ?? "file"
        let format = stanza.tree.string("format") ?? "json"

        if type == "file" && format == "json" && !path.isEmpty {
            return
        }

        stanza.report.warn(
            "audit.sink \(GoQuote.quote(name)) is ignored: it requires type \"file\", format \"json\" and a path"
        )
        return nil
    }
}

extension IgnoreReason {
    fileprivate static let notEncrypted = notSimulated("Gossip is not encrypted: there are no sockets between agents")
}

extension AgentConfiguration.TLS.Listener: ConfigurationPart {
    static let keys: [ConfigurationKey<Self>] = [
        .string("ca_file", \.caFile),
        .string("ca_path", \.caPath),
        .string("cert_file", \.certFile),
        .string("key_file", \.keyFile),
        .bool("verify_incoming", \.verifyIncoming),
        .bool("verify_outgoing", \.verifyOutgoing),
        .bool("verify_server_hostname", \.verifyServerHostname, .noSockets),
        .bool("use_auto_cert", \.useAutoCert, .noGRPC),
        .custom("tls_min_version", .string, \.minVersion),
        .custom("tls_cipher_suites", .string, \.cipherSuites),
    ]

    fileprivate init(reading stanza: StanzaReader, inheriting defaults: Self) {
        self = defaults
        stanza.read(into: &self)
        readVersion(stanza)
        readCipherSuites(stanza)
    }

    private static var versions: [String] { ["TLS_AUTO", "TLSv1_0", "TLSv1_1", "TLSv1_2", "TLSv1_3"] }

    private mutating func readVersion(_ stanza: StanzaReader) {
        guard let text = stanza.tree.string("tls_min_version") else { return }

        minVersion = text.isEmpty ? "TLS_AUTO" : text
        guard !Self.versions.contains(minVersion) else { return }

        stanza.report.fail(
            "\(stanza.prefix)tls_min_version: invalid TLS version: no matching TLS version found for \(text), "
                + "please specify one of [\(Self.versions.joined(separator: ", "))]"
        )
    }

    private static var knownCipherSuites: [String] {
        ["ECDSA", "RSA"].flatMap { key in
            [
                "CHACHA20_POLY1305_SHA256",
                "AES_128_CBC_SHA",
                "AES_128_GCM_SHA256",
                "AES_256_CBC_SHA",
                "AES_256_GCM_SHA384",
            ].map { "TLS_ECDHE_\(key)_WITH_\($0)" }
        }
    }

    private mutating func readCipherSuites(_ stanza: StanzaReader) {
        guard let text = stanza.tree.string("tls_cipher_suites") else {
            if minVersion == "TLSv1_3" {
                cipherSuites = []
            }
            return
        }

        let name = stanza.prefix + "tls_cipher_suites"
        cipherSuites = []
        guard minVersion != "TLSv1_3" else {
            stanza.report.fail("\(name): TLS 1.3 cipher suites are not configurable")
            return
        }

        let suites = text.trimmingWhitespace().split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        if suites == [""] {
            return
        }

        let unknown = suites.filter { !Self.knownCipherSuites.contains($0) }
        if unknown.isEmpty {
            cipherSuites = suites
        } else {
            stanza.report.fail(
                "\(name): invalid TLS cipher suites: no matching Consul Agent TLS cipher suite found for "
                    + unknown.joined(separator: ",")
            )
        }
    }
}
