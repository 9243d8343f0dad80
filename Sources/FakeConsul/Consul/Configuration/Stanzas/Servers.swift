// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    package struct ServerMode: Sendable, Equatable {
        var isEnabled = false
        var bootstrap = false
        /// The number of servers to wait for before the first election; 0 for none.
        var bootstrapExpect = 0
        var serverName = ""
        /// The longest time that a server may be offline and still rejoin.
        package var rejoinAgeMax = Duration.seconds(168 * 3600)
        var enableStreaming = false
        var peeringEnabled = true
        var primaryGateways: [String] = []
        var primaryGatewaysInterval = Duration.seconds(30)
    }

    static let serverKeys: [ConfigurationKey<Self>] = [
        .bool("server", \.server.isEnabled),
        .bool("bootstrap", \.server.bootstrap),
        .int("bootstrap_expect", \.server.bootstrapExpect),
        .string("server_name", \.server.serverName, .noSockets),
        .duration("server_rejoin_age_max", \.server.rejoinAgeMax, atLeast: .seconds(6 * 3600)),
        .custom(
            "rpc",
            .table(Stanza { [.bools("enable_streaming")] }),
            \.server.enableStreaming,
            .alwaysStreams
        ) {
            $0.stanza("rpc").read("enable_streaming", into: &$1.server.enableStreaming)
        },
        .custom("peering", .table(.peering), \.server.peeringEnabled) {
            $0.stanza("peering").read("enabled", into: &$1.server.peeringEnabled)
        },
    ]

    /// `autopilot`: the initial settings, which the first leader applies.
    struct Autopilot: Sendable, Equatable, ConfigurationPart {
        var cleanupDeadServers = true
        var lastContactThreshold = Duration.milliseconds(200)
        var maxTrailingLogs = 250
        var minQuorum = 0
        var serverStabilizationTime = Duration.seconds(10)
        var disableUpgradeMigration = false
        var redundancyZoneTag = ""
        var upgradeVersionTag = ""
        var serverHealthInterval = Duration.seconds(2)

        static let keys: [ConfigurationKey<Self>] = [
            .bool("cleanup_dead_servers", \.cleanupDeadServers),
            .bool("disable_upgrade_migration", \.disableUpgradeMigration, .asInConsul),
            .duration("last_contact_threshold", \.lastContactThreshold),
            .int("max_trailing_logs", \.maxTrailingLogs),
            .uint("min_quorum", \.minQuorum),
            .string("redundancy_zone_tag", \.redundancyZoneTag, .asInConsul),
            .duration("server_stabilization_time", \.serverStabilizationTime),
            .string("upgrade_version_tag", \.upgradeVersionTag, .asInConsul),
        ]
    }

    package struct Performance: Sendable, Equatable, ConfigurationPart {
        /// The factor that multiplies Raft's timeouts.
        package var raftMultiplier = Self.defaultRaftMultiplier
        /// The time for which a leaving server keeps serving requests.
        var leaveDrainTime = Duration.seconds(5)
        /// The time for which an RPC waits for a leader before it fails.
        var rpcHoldTimeout = Duration.seconds(7)
        var grpcKeepaliveInterval = Duration.seconds(30)
        var grpcKeepaliveTimeout = Duration.seconds(20)
        var enableXDSLoadBalancing = true

        static let keys: [ConfigurationKey<Self>] = [
            .int("raft_multiplier", \.raftMultiplier),
            .duration("grpc_keepalive_interval", \.grpcKeepaliveInterval, .noGRPC, atLeast: .seconds(1)),
            .duration("grpc_keepalive_timeout", \.grpcKeepaliveTimeout, .noGRPC, atLeast: .seconds(1)),
            .bool("enable_xds_load_balancing", \.enableXDSLoadBalancing, .noGRPC).since(.newSettings),
            .duration("leave_drain_time", \.leaveDrainTime),
            .duration("rpc_hold_timeout", \.rpcHoldTimeout),
        ]

        package static let defaultRaftMultiplier = 5
        static let raftMultipliers = 1...10

        func check() throws(FormatError) {
            if Self.raftMultipliers.contains(raftMultiplier) {
                return
            }
            throw FormatError("performance.raft_multiplier cannot be \(raftMultiplier). Must be between 1 and 10")
        }
    }

    struct Raft: Sendable, Equatable {
        var protocolVersion = 3
        /// The version of Consul's own protocol.
        var rpcProtocolVersion = 2
        /// The timeouts apply to a `performance.raft_multiplier` of 1.
        var heartbeatTimeout = Duration.milliseconds(1000)
        var electionTimeout = Duration.milliseconds(1000)
        var leaderLeaseTimeout = Duration.milliseconds(500)
        var snapshotThreshold = 16384
        var snapshotInterval = Duration.seconds(30)
        var trailingLogs = 10240
        var logStore = LogStore()
        var disablePreVote = false

        /// `raft_logstore`: validated, but without effect on a simulated agent.
        struct LogStore: Sendable, Equatable, ConfigurationPart {
            var backend = "boltdb"
            var verificationInterval = Duration.zero
            var walSegmentMegabytes = 64

            static let keys: [ConfigurationKey<Self>] = [
                .string("backend", \.backend),
                .ignored("disable_log_cache", .bool, .ownLogStore),
                .custom(
                    "verification",
                    .table(Stanza { [.bools("enabled"), .strings("interval")] }),
                    \.verificationInterval,
                    .ownLogStore
                ) { $0.stanza("verification").read("interval", into: &$1.verificationInterval) },
                .ignored("boltdb", .table(Stanza { [.bools("no_freelist_sync")] }), .ownLogStore),
                .custom(
                    "wal",
                    .table(Stanza { [.ints("segment_size_mb")] }),
                    \.walSegmentMegabytes,
                    .ownLogStore
                ) {
                    $0.stanza("wal").read("segment_size_mb", into: &$1.walSegmentMegabytes)
                },
            ]
        }
    }

    static let raftKeys: [ConfigurationKey<Self>] = [
        .int("protocol", \.raft.rpcProtocolVersion),
        .int("raft_protocol", \.raft.protocolVersion),
        .int("raft_snapshot_threshold", \.raft.snapshotThreshold),
        .duration("raft_snapshot_interval", \.raft.snapshotInterval),
        .int("raft_trailing_logs", \.raft.trailingLogs),
        .table("raft_logstore", \.raft.logStore),
        .bool("raft_prevote_disabled", \.raft.disablePreVote).since(.preVote),
        .ignored("raft_boltdb", .record(Stanza { [.bools("NoFreelistSync")] }), .renamed),
    ]
}

extension IgnoreReason {
    fileprivate static let alwaysStreams = unnecessary("Servers always stream, as they do by default")
}

extension Stanza {
    /// `test_allow_peer_registrations` is for Consul's own tests.
    fileprivate static let peering = Stanza { [.bools("enabled", "test_allow_peer_registrations")] }
}

extension IgnoreReason {
    fileprivate static let ownLogStore = notSimulated(
        "Data directories use [fake-consul's own format](clusters.md#data-directories)"
    )
}
