// SPDX-License-Identifier: MIT

/// The complete configuration of an agent, including defaults.
///
/// The initial value has Consul's defaults for a client agent, and `AgentConfiguration.load` reads files and flags.
/// Settings that have no effect on a simulated agent are included, and are validated as in Consul. See `IgnoreReason`.
package struct AgentConfiguration: Sendable, ConfigurationPart {
    /// `-dev`: one server, in memory, with short timings.
    package var isDevMode = false
    /// False if the run's logs and metrics are never read. The agent then does not collect them.
    var isObserved = true

    // The large stanzas are boxed, unless every request reads them.
    @Boxed package var identity = Identity()
    @Boxed package var server = ServerMode()
    @Boxed package var addresses = Addresses()
    package var ports = Ports()
    var acl = ACL()
    package var agent = AgentBehavior()
    @Boxed var audit = Audit()
    @Boxed var autopilot = Autopilot()
    @Boxed var autoConfig = AutoConfig()
    @Boxed var autoEncrypt = AutoEncrypt()
    var cache = Cache()
    var checks = Checks()
    var configEntries = ConfigEntries()
    @Boxed var connect = Connect()
    @Boxed var dns = DNS()
    @Boxed package var encryption = Encryption()
    @Boxed var gossipLAN = Gossip()
    @Boxed var gossipWAN = Gossip.wan
    var http = HTTP()
    @Boxed package var join = Join()
    package var leave = Leave()
    var limits = Limits()
    package var log = Log()
    package var performance = Performance()
    var queries = Queries()
    @Boxed var raft = Raft()
    @Boxed var telemetry = Telemetry()
    @Boxed package var tls = TLS()
    @Boxed var ui = UI()
    @Boxed package var simulation = Simulation()

    /// The services in the configuration, in the form of registrations with keys in snake case.
    package internal(set) var services: [JSONValue] = []
    var nodeChecks: [JSONValue] = []
    /// The node that this agent stands in for, if the simulation is a copy of a real datacenter.
    @Boxed var sourceNode: SourceNode? = nil
    /// The watches, as configured. `AgentWatches` runs them.
    package internal(set) var watches: [JSONValue] = []
    /// The number of leading `watches` that are from production files.
    package internal(set) var productionWatchCount = 0

    package var settings = ConfigurationTree()
    var environment = ConfigurationEnvironment(hostName: "", interfaces: NetworkInterfaces(addresses: []))

    init() {}

    /// Uses the same storage for the settings of the simulation, which thousands of agents would otherwise copy.
    mutating func shareSimulation(of other: AgentConfiguration) {
        _simulation = other._simulation
    }

    /// All keys of a configuration file. Where the order affects messages, it is the order in which Consul reads them.
    static let keys: [ConfigurationKey<Self>] = [
        serverKeys, leaveKeys, dnsKeys, addressKeys, tables, meshKeys, joinKeys, uiKeys, identityKeys, httpKeys,
        agentKeys, checkKeys, encryptionKeys, logKeys, queryKeys, raftKeys, otherKeys, renamedKeys,
    ].flatMap { $0 }

    private static let tables: [ConfigurationKey<Self>] = [
        .table("ports", \.ports),
        .table("telemetry", \.telemetry),
        .table("performance", \.performance),
        .table("auto_encrypt", \.autoEncrypt),
        .table("auto_config", \.autoConfig),
        .table("connect", \.connect),
        .table("config_entries", \.configEntries),
        // Consul's own messages have two dots here.
        .table("gossip_lan", \.gossipLAN, prefix: "gossip_lan.."),
        .table("gossip_wan", \.gossipWAN, prefix: "gossip_wan.."),
        .table("acl", \.acl),
        .table("audit", \.audit),
        .table("autopilot", \.autopilot),
        .table("limits", \.limits),
        .table("simulation", \.simulation),
        .table("tls", \.tls),
        .table("cache", \.cache),
        .custom("watches", .objects, \.watches) { $1.watches = $0.tree.objects("watches") },
    ]

    /// Keys that only Consul Enterprise uses, or whose values Consul sets itself.
    private static let otherKeys: [ConfigurationKey<Self>] =
        ignored(
            .string,
            .asInConsul,
            "license_path",
            "license_poll_base_time",
            "license_poll_max_time",
            "license_update_base_time",
            "license_update_max_time",
            "ae_interval",
            "check_deregister_interval_min",
            "check_reap_interval",
            "revision",
            "sync_coordinate_interval_min",
            "version",
            "version_prerelease",
            "version_metadata"
        ) + ignored(.int, .asInConsul, "segment_limit", "segment_name_limit") + [
            .ignored("sync_coordinate_rate_target", .float, .asInConsul),
            .ignored("snapshot_agent", .object, .asInConsul),
            .ignored("reporting", .table(.reporting), .asInConsul),
            .ignored("consul", .table(.internalTimings), .asInConsul),
            .ignored("feature_gates", .any, .notSimulated("There are no feature gates")).since(.featureGates),
        ]

    /// Deprecated key names. `applyDeprecatedKeys` moves their values to the new keys.
    private static let renamedKeys: [ConfigurationKey<Self>] =
        ignored(
            .string,
            .renamed,
            "acl_agent_master_token",
            "acl_agent_token",
            "acl_token",
            "acl_master_token",
            "acl_replication_token",
            "acl_datacenter",
            "acl_default_policy",
            "acl_down_policy",
            "acl_ttl",
            "ca_file",
            "ca_path",
            "cert_file",
            "key_file",
            "tls_cipher_suites",
            "tls_min_version"
        )
        + ignored(
            .bool,
            .renamed,
            "acl_enable_key_list_policy",
            "enable_acl_replication",
            "verify_incoming",
            "verify_incoming_https",
            "verify_incoming_rpc",
            "verify_outgoing",
            "verify_server_hostname",
            "tls_prefer_server_cipher_suites"
        ) + ignored(.strings, .renamed, "start_join", "start_join_wan")

    private static func ignored(
        _ kind: ConfigurationField.Kind,
        _ reason: IgnoreReason,
        _ names: String...
    ) -> [ConfigurationKey<Self>] {
        names.map { .ignored($0, kind, reason) }
    }
}

extension Stanza {
    static let root = Stanza(AgentConfiguration.self)

    fileprivate static let reporting = Stanza {
        [
            .table("license", Stanza { [.bools("enabled")] }),
            .strings("snapshot_retention_time").since(.newSettings),
        ]
    }

    fileprivate static let internalTimings = Stanza {
        [
            .table(
                "coordinate",
                Stanza { [.ints("update_batch_size", "update_max_batches"), .strings("update_period")] }
            ),
            .table(
                "raft",
                Stanza { [.strings("election_timeout", "heartbeat_timeout", "leader_lease_timeout")] }
            ),
            .table("server", Stanza { [.strings("health_interval")] }),
        ]
    }
}

extension IgnoreReason {
    static let noGRPC = notSimulated(noGRPCMessage)
    static let noGRPCMessage = "There is no gRPC server, so Envoy gets no configuration"
    static let noSockets = notSimulated("Agents communicate without sockets")
    static let noUpdateCheck = unnecessary("Nothing is reported to HashiCorp")
}
