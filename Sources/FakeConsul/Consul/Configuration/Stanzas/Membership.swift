// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    package struct Identity: Sendable, Equatable {
        var nodeName = ""
        /// A UUID in lower case; empty for a random one.
        package var nodeID = ""
        var nodeMeta: [String: String] = [:]
        var datacenter = "dc1"
        /// The datacenter that the others replicate from. Their CAs are signed by its root.
        var primaryDatacenter = "dc1"
        /// True if the configuration sets the primary datacenter. Otherwise, every datacenter is its own primary.
        var setsPrimaryDatacenter = false
        package var dataDirectory = ""
        package var pidFile = ""
        package var disableHostNodeID = true
        var locality: Locality?
        var experiments: [String] = []
        var hasSegments = false

        var isInPrimaryDatacenter: Bool { datacenter == primaryDatacenter }

        mutating func complete(_ tree: ConfigurationTree, hostName: String) {
            nodeName = (nodeName.isEmpty ? hostName : nodeName).trimmingWhitespace()
            primaryDatacenter = tree.string("primary_datacenter")?.lowercased() ?? ""
            setsPrimaryDatacenter = !primaryDatacenter.isEmpty

            if primaryDatacenter.isEmpty {
                primaryDatacenter = datacenter
            }

            hasSegments = !(tree.string("segment") ?? "").isEmpty || !tree.records("segments").isEmpty
        }
    }

    static let identityKeys: [ConfigurationKey<Self>] = [
        .string("node_name", \.identity.nodeName),
        .custom("node_id", .string, \.identity.nodeID) {
            $1.identity.nodeID = $0.tree.string("node_id")?.lowercased() ?? ""
        },
        .map("node_meta", \.identity.nodeMeta),
        .custom("datacenter", .string, \.identity.datacenter) {
            $1.identity.datacenter = $0.tree.string("datacenter")?.lowercased() ?? ""
        },
        .custom("primary_datacenter", .string, \.identity.primaryDatacenter),
        .string("data_dir", \.identity.dataDirectory),
        .string("pid_file", \.identity.pidFile),
        .bool("disable_host_node_id", \.identity.disableHostNodeID),
        .strings("experiments", \.identity.experiments, .noGRPC),
        .custom(
            "locality",
            .record(Stanza { [.strings("region", "zone")] }),
            \.identity.locality
        ) { root, settings in
            let tree = root.tree.table("locality")
            settings.identity.locality = Locality(
                region: tree.string("region") ?? "",
                zone: tree.string("zone") ?? ""
            )
        },
        .ignored("read_replica", .bool, .asInConsul, aliases: "non_voting_server"),
        .custom("segment", .string, \.identity.hasSegments),
        .custom("segments", .records(.segment), \.identity.hasSegments),
        .ignored("partition", .string, .asInConsul),
    ]

    package struct Join: Sendable, Equatable {
        package var lan: [String] = []
        package var wan: [String] = []
        var lanInterval = Duration.seconds(30)
        var wanInterval = Duration.seconds(30)
        /// 0 for no limit.
        var lanMaxAttempts = 0
        var wanMaxAttempts = 0
        var rejoinAfterLeave = false
        /// The networks whose agents may join; nil for all.
        var lanAllowed: [IPNetwork]?
        var wanAllowed: [IPNetwork]?

        mutating func readNetworks(_ root: StanzaReader) throws(FormatError) {
            lanAllowed = try networks(root, "serf_lan_allowed_cidrs")
            wanAllowed = try networks(root, "serf_wan_allowed_cidrs")
        }

        private func networks(_ root: StanzaReader, _ key: String) throws(FormatError) -> [IPNetwork]? {
            guard let texts = root.tree.strings(key) else { return nil }

            var errors: [String] = []
            var networks: [IPNetwork] = []
            for text in texts {
                if let network = IPNetwork(text.trimmingWhitespace()) {
                    networks.append(network)
                } else {
                    errors.append("invalid cidr: \(text)")
                }
            }

            try reject(if: !errors.isEmpty, "\(key): " + GoMultiError.text(errors))
            return networks
        }
    }

    /// The addresses can be templates, which the loader expands.
    static let joinKeys: [ConfigurationKey<Self>] = [
        .custom("retry_join", .strings, \.join.lan),
        .custom("retry_join_wan", .strings, \.join.wan),
        .duration("retry_interval", \.join.lanInterval),
        .duration("retry_interval_wan", \.join.wanInterval),
        .int("retry_max", \.join.lanMaxAttempts),
        .int("retry_max_wan", \.join.wanMaxAttempts),
        .bool("rejoin_after_leave", \.join.rejoinAfterLeave),
        .custom("serf_lan_allowed_cidrs", .strings, \.join.lanAllowed),
        .custom("serf_wan_allowed_cidrs", .strings, \.join.wanAllowed),
    ]

    package struct Leave: Sendable, Equatable {
        /// True to leave the cluster on SIGTERM, false to exit without leaving.
        package var onTerminate = true
        /// True to exit without leaving on SIGINT, false to leave the cluster.
        package var skipOnInterrupt = false
        /// The time until a failed member is reaped; zero for serf's default of 72 hours.
        var reconnectTimeoutLAN = Duration.zero
        var reconnectTimeoutWAN = Duration.zero
        /// The reconnect timeout that a client agent advertises for other agents to apply to it.
        var advertisedReconnectTimeout = Duration.zero
    }

    static let leaveKeys: [ConfigurationKey<Self>] = [
        .bool("leave_on_terminate", \.leave.onTerminate),
        .bool("skip_leave_on_interrupt", \.leave.skipOnInterrupt),
        .duration("advertise_reconnect_timeout", \.leave.advertisedReconnectTimeout),
        .duration("reconnect_timeout", \.leave.reconnectTimeoutLAN),
        .duration("reconnect_timeout_wan", \.leave.reconnectTimeoutWAN),
    ]

    /// `gossip_lan` and `gossip_wan`: memberlist's timings.
    struct Gossip: Sendable, Equatable, ConfigurationPart {
        var gossipNodes = 3
        var gossipInterval = Duration.milliseconds(200)
        var probeInterval = Duration.seconds(1)
        var probeTimeout = Duration.milliseconds(500)
        var suspicionMultiplier = 4
        var retransmitMultiplier = 4

        static let wan = Self(
            gossipInterval: .milliseconds(500),
            probeInterval: .seconds(5),
            probeTimeout: .seconds(3),
            suspicionMultiplier: 6
        )

        static let keys: [ConfigurationKey<Self>] = [
            .int("gossip_nodes", \.gossipNodes),
            .duration("gossip_interval", \.gossipInterval),
            .duration("probe_interval", \.probeInterval),
            .duration("probe_timeout", \.probeTimeout),
            .int("suspicion_mult", \.suspicionMultiplier),
            .int("retransmit_mult", \.retransmitMultiplier),
        ]
    }
}

extension Stanza {
    fileprivate static let segment = Stanza {
        [.strings("advertise", "bind", "name"), .ints("port"), .bools("rpc_listener")]
    }
}

extension String {
    /// Returns the string without leading and trailing white space, like Go's `strings.TrimSpace`.
    package func trimmingWhitespace() -> String {
        let scalars = unicodeScalars
        guard let first = scalars.firstIndex(where: { !$0.properties.isWhitespace }),
            let last = scalars.lastIndex(where: { !$0.properties.isWhitespace })
        else {
            return ""
        }

        return String(scalars[first...last])
    }
}

extension AgentConfiguration.Leave {
    /// Servers stay members of the cluster when they stop.
    init(isServer: Bool) {
        onTerminate = !isServer
        skipOnInterrupt = isServer
    }
}
