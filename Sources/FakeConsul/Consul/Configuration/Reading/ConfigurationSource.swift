// SPDX-License-Identifier: MIT

package enum ConfigurationFormat: String, Sendable {
    case json, hcl

    package init?(fileName: String) {
        if fileName.hasSuffix(".json") {
            self = .json
        } else if fileName.hasSuffix(".hcl") {
            self = .hcl
        } else {
            return nil
        }
    }

    /// Guesses the format when there is no file name: JSON if the input starts with a brace, otherwise HCL.
    init(guessing text: String) {
        self = text.utf8.first { ![0x20, 0x09, 0x0a, 0x0d].contains($0) } == UInt8(ascii: "{") ? .json : .hcl
    }
}

/// A configuration file or `-hcl` fragment.
struct ConfigurationSource: Sendable {
    let name: String
    let format: ConfigurationFormat
    let text: [UInt8]

    /// The Consul release that the source specifies, or empty. It determines which keys exist, so it is read first.
    var consulVersion: String {
        guard let members = try? members() else { return "" }
        let options = LooseObjectReader.Options(isWeak: false)
        let read = try? LooseObjectReader.read(.object(members), options: options) { root in
            root.struct("simulation") { $0.string("consul_version") }
        }
        return read?.value ?? ""
    }

    /// Parses the source and moves the values of deprecated keys to their new keys. Adds warnings to the report.
    func read(
        _ report: ConfigurationReport,
        _ release: ConsulRelease
    ) throws(FormatError) -> ConfigurationTree {
        do {
            guard !text.isEmpty, !name.isEmpty else { return ConfigurationTree() }

            let options = LooseObjectReader.Options(
                isWeak: false,
                readsIntegers: format == .hcl,
                release: release
            )

            let document = JSONValue.object(try members())
            var (tree, unused) = try LooseObjectReader.read(document, options: options) { $0.tree(of: .root) }
            if report.isStrict, name != ConsulRelease.environmentVariable {
                unused += Self.keysUnknownToConsul.filter { Self.has($0.split(separator: ".")[...], in: document) }
            }

            try rejectUnknown(unused, report)
            tree.warnAboutIgnoredKeys(report)
            tree.applyDeprecatedKeys(report)
            tree.gatherDefinitions()
            return tree
        } catch {
            throw FormatError("failed to parse \(name): \(error.message)")
        }
    }

    /// The keys that only a simulated agent accepts.
    private static let keysUnknownToConsul = ["audit.file_path", "limits.http_max_conns_per_client_tls", "simulation"]

    /// Returns true if a document has a key, even with an empty value. In HCL, a stanza is a list of objects.
    private static func has(_ path: ArraySlice<Substring>, in document: JSONValue) -> Bool {
        guard let key = path.first else { return true }
        let members = document.members + document.elements.flatMap(\.members)
        return members.contains { $0.name.lowercased() == key && has(path.dropFirst(), in: $0.value) }
    }

    private func members() throws(FormatError) -> [(name: String, value: JSONValue)] {
        let value = format == .json ? try JSONParser.parse(text, .whole) : try HCL.decode(GoText.string(text))
        switch value {
        case .object(let members):
            return members
        case .null:
            return []
        default:
            throw FormatError("json: cannot unmarshal \(value.goKind) into Go value of type map[string]interface {}")
        }
    }

    private func rejectUnknown(_ keys: [String], _ report: ConfigurationReport) throws(FormatError) {
        var errors: [String] = []
        // Consul lists them in random order.
        for key in keys.sorted() {
            if key == "acl_enforce_version_8" {
                report.warn("config key \"\(key)\" is deprecated and should be removed")
            } else if key.hasPrefix("audit.sink[") && key.hasSuffix("].name") {
                report.warn("config key audit.sink[].name is deprecated and should be removed")
            } else {
                errors.append("invalid config key " + key)
            }
        }

        try reject(if: !errors.isEmpty, GoMultiError.text(errors))
    }
}

extension ConfigurationTree {
    /// Moves a source's single `check` and `service` into its lists, so that later sources don't overwrite them.
    mutating func gatherDefinitions() {
        for (single, list) in [("check", "checks"), ("service", "services")] {
            guard let definition = record(single) else { continue }
            self[list] = .records(records(list) + [definition])
            self[single] = nil
        }
    }

    /// Warns about keys that have no effect: Consul Enterprise keys, with Consul's messages
    /// (agent/config/builder_ce.go), and two keys that deployment guides recommend although no version of Consul has
    /// them.
    func warnAboutIgnoredKeys(_ report: ConfigurationReport) {
        for key in enterpriseKeys {
            report.warn("\(GoQuote.quote(key)) is a Consul Enterprise configuration and will have no effect")
        }

        if table("limits").has("http_max_conns_per_client_tls") {
            let key = "limits.http_max_conns_per_client_tls"
            report.warnThatConsulRejects("unknown key \"\(key)\". fake-consul ignores it.")
        }

        if table("audit").has("file_path") {
            report.warnThatConsulRejects(
                "unknown key \"audit.file_path\". fake-consul uses it as the path of an audit.sink."
            )
        }
    }

    private var enterpriseKeys: [String] {
        let autopilot = table("autopilot")
        let acl = table("acl")
        let audit = table("audit")
        let found: [(String, Bool)] = [
            ("read_replica (or the deprecated non_voting_server)", has("read_replica")),
            ("segment", string("segment")?.isEmpty == false),
            ("segments", !records("segments").isEmpty),
            ("partition", string("partition")?.isEmpty == false),
            ("autopilot.redundancy_zone_tag", autopilot.string("redundancy_zone_tag")?.isEmpty == false),
            ("autopilot.upgrade_version_tag", autopilot.string("upgrade_version_tag")?.isEmpty == false),
            ("autopilot.disable_upgrade_migration", autopilot.has("disable_upgrade_migration")),
            ("dns_config.prefer_namespace", table("dns_config").has("prefer_namespace")),
            ("acl.msp_disable_bootstrap", acl.has("msp_disable_bootstrap")),
            ("acl.tokens.managed_service_provider", !acl.table("tokens").records("managed_service_provider").isEmpty),
            ("audit", audit.bool("enabled") == true || !audit.recordMap("sink").isEmpty),
            ("license_path", has("license_path")),
            ("reporting.license.enabled", table("reporting").table("license").has("enabled")),
        ]

        return found.filter(\.1).map(\.0)
    }

    /// Moves the values of deprecated keys to their new keys, with Consul's warnings in Consul's order
    /// (agent/config/deprecated.go).
    mutating func applyDeprecatedKeys(_ report: ConfigurationReport) {
        for (old, new) in Self.movedACLKeys {
            move(old, to: new, report)
        }

        appendDeprecatedList("start_join", to: "retry_join", report)
        appendDeprecatedList("start_join_wan", to: "retry_join_wan", report)

        if let boltDB = record("raft_boltdb") {
            fill(
                ["raft_logstore", "boltdb", "no_freelist_sync"],
                with: .bool(boltDB.bool("NoFreelistSync") ?? false)
            )
            report.warn(Self.warning("raft_boltdb", "raft_logstore.boltdb"))
        }

        applyDeprecatedTLSKeys(report)
    }

    private static let movedACLKeys: KeyValuePairs = [
        "acl.tokens.agent_master": "acl.tokens.agent_recovery",
        "acl_agent_master_token": "acl.tokens.agent_recovery",
        "acl_agent_token": "acl.tokens.agent",
        "acl_token": "acl.tokens.default",
        "acl.tokens.master": "acl.tokens.initial_management",
        "acl_master_token": "acl.tokens.initial_management",
        "acl_replication_token": "acl.tokens.replication",
        "enable_acl_replication": "acl.enable_token_replication",
        "acl_datacenter": "primary_datacenter",
        "acl_default_policy": "acl.default_policy",
        "acl_down_policy": "acl.down_policy",
        "acl_ttl": "acl.token_ttl",
        "acl_enable_key_list_policy": "acl.enable_key_list_policy",
    ]

    private static let enabledSettings = [
        "acl_replication_token": "acl.enable_token_replication",
        "acl_datacenter": "acl.enabled",
    ]

    private mutating func move(_ old: String, to new: String, _ report: ConfigurationReport) {
        guard let value = value(at: Self.path(old)) else { return }
        fill(Self.path(new), with: value)
        if let enabled = Self.enabledSettings[old] {
            set(Self.path(enabled), to: .bool(true))
        }
        report.warn(Self.warning(old, new))
    }

    private mutating func appendDeprecatedList(
        _ old: String,
        to new: String,
        _ report: ConfigurationReport
    ) {
        guard let values = strings(old), !values.isEmpty else { return }
        self[new] = .strings((strings(new) ?? []) + values)
        report.warn(Self.warning(old, new))
    }

    private static func warning(_ old: String, _ new: String) -> String {
        "The '\(old)' field is deprecated. Use the '\(new)' field instead."
    }

    private static func path(_ text: String) -> [String] {
        text.split(separator: ".").map(String.init)
    }

    func value(at path: [String]) -> Value? {
        guard let key = path.first else { return nil }
        return path.count == 1 ? self[key] : table(key).value(at: Array(path.dropFirst()))
    }

    private mutating func applyDeprecatedTLSKeys(_ report: ConfigurationReport) {
        for key in ["ca_file", "ca_path", "cert_file", "key_file", "tls_cipher_suites"] {
            move(key, to: "tls.defaults.\(key)", report)
        }

        modernizeTLSVersion(report)
        move("tls_min_version", to: "tls.defaults.tls_min_version", report)

        if has("verify_incoming"), table("tls").table("grpc").bool("verify_incoming") == nil {
            // The top-level key never applied to gRPC, so gRPC must not inherit it.
            set(["tls", "grpc", "verify_incoming"], to: .bool(false))
        }

        move("verify_incoming", to: "tls.defaults.verify_incoming", report)
        move("verify_incoming_https", to: "tls.https.verify_incoming", report)
        move("verify_incoming_rpc", to: "tls.internal_rpc.verify_incoming", report)
        move("verify_outgoing", to: "tls.defaults.verify_outgoing", report)
        move("verify_server_hostname", to: "tls.internal_rpc.verify_server_hostname", report)

        if has("tls_prefer_server_cipher_suites") {
            report.warn("The 'tls_prefer_server_cipher_suites' field is deprecated and will be ignored.")
        }
    }

    private mutating func modernizeTLSVersion(_ report: ConfigurationReport) {
        guard let old = string("tls_min_version"),
            table("tls").table("defaults").string("tls_min_version") == nil,
            let new = [
                "": "TLS_AUTO",
                "tls10": "TLSv1_0",
                "tls11": "TLSv1_1",
                "tls12": "TLSv1_2",
                "tls13": "TLSv1_3",
            ][old]
        else {
            return
        }

        report.warn("'tls_min_version' value '\(old)' is deprecated, please specify '\(new)' instead")
        self["tls_min_version"] = .string(new)
    }
}
