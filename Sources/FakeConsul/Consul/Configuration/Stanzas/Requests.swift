// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// `http_config`: the settings of the HTTP interface.
    struct HTTP: Sendable, Equatable, ConfigurationPart {
        /// Path prefixes that get a 403 response.
        var blockEndpoints: [String] = []
        /// The networks that may send writes; empty for all.
        var allowWriteFrom: [IPNetwork] = []
        var responseHeaders: [String: String] = [:]
        var useCache = true
        /// 0 for Go's default, 1 MiB.
        var maxHeaderBytes = 0
        /// The maximum time to write a response; zero for the release's default.
        var writeTimeout = Duration.zero
        /// The maximum time to read a request; zero for the release's default.
        var readTimeout = Duration.zero
        var readHeaderTimeout = Duration.seconds(10)
        /// The time after which an idle connection is closed.
        var idleTimeout = Duration.seconds(120)
        var disableUnprintableFilter = false
        /// True to accept KV keys that Consul rejects since 1.22.
        var disableKVKeyValidation = false

        static let keys: [ConfigurationKey<Self>] = [
            .strings("block_endpoints", \.blockEndpoints),
            .map("response_headers", \.responseHeaders),
            .bool("use_cache", \.useCache),
            .int("max_header_bytes", \.maxHeaderBytes),
            .duration("read_timeout", \.readTimeout, atLeast: .seconds(1)).since(.readTimeouts),
            .duration(
                "read_header_timeout",
                \.readHeaderTimeout,
                atLeast: .seconds(1)
            ).since(.readTimeouts),
            .duration("write_timeout", \.writeTimeout, atLeast: .seconds(1)).since(.writeTimeout),
            .duration("idle_timeout", \.idleTimeout, atLeast: .seconds(10)).since(.readTimeouts),
            .custom("allow_write_http_from", .strings, \.allowWriteFrom) { stanza, http in
                for text in stanza.tree.strings("allow_write_http_from") ?? [] {
                    if let network = IPNetwork(text.trimmingWhitespace()) {
                        http.allowWriteFrom.append(network)
                    } else {
                        stanza.report.fail("allow_write_http_from: invalid cidr: \(text)")
                    }
                }
            },
        ]
    }

    static let httpKeys: [ConfigurationKey<Self>] = [
        .table("http_config", \.http),
        .bool("disable_http_unprintable_char_filter", \.http.disableUnprintableFilter),
        .bool("disable_kv_key_validation", \.http.disableKVKeyValidation).since(.keyChecks),
    ]

    struct Limits: Sendable, Equatable, ConfigurationPart {
        var httpMaxConnectionsPerClient = 200
        /// The maximum size of other request bodies in bytes.
        var httpMaxRequestBodySize = 512 * 1024
        var httpsHandshakeTimeout = Duration.seconds(5)
        var rpcHandshakeTimeout = Duration.seconds(5)
        var rpcClientTimeout = Duration.seconds(60)
        var rpcRate = RateLimit.unlimited
        var rpcMaxBurst = 1000
        var rpcMaxConnectionsPerClient = 100
        var kvMaxValueSize = 512 * 1024
        var txnMaxRequestLength = 512 * 1024
        var requests = Requests()

        struct Requests: Sendable, Equatable, ConfigurationPart {
            /// `disabled`, `permissive` or `enforcing`.
            var mode = "disabled"
            var readRate = RateLimit.unlimited
            var writeRate = RateLimit.unlimited

            static let keys: [ConfigurationKey<Self>] = [
                .custom("mode", .string, \.mode) { stanza, requests in
                    guard let mode = stanza.tree.string("mode"), !mode.isEmpty else { return }
                    requests.mode = mode
                    if ["disabled", "permissive", "enforcing"].contains(mode) {
                        return
                    }
                    stanza.report.fail("limits.request_limits.mode: invalid mode: \(GoQuote.quote(mode))")
                },
                .rate("read_rate", \.readRate),
                .rate("write_rate", \.writeRate),
            ]
        }

        static let keys: [ConfigurationKey<Self>] = [
            .int("http_max_conns_per_client", \.httpMaxConnectionsPerClient),
            .uint("http_max_request_body_size", \.httpMaxRequestBodySize).since(.bodyLimit),
            .duration("https_handshake_timeout", \.httpsHandshakeTimeout),
            .duration("rpc_handshake_timeout", \.rpcHandshakeTimeout),
            .duration("rpc_client_timeout", \.rpcClientTimeout),
            .rate("rpc_rate", \.rpcRate),
            .int("rpc_max_burst", \.rpcMaxBurst),
            .int("rpc_max_conns_per_client", \.rpcMaxConnectionsPerClient, .noSockets),
            .uint("kv_max_value_size", \.kvMaxValueSize),
            .uint("txn_max_req_len", \.txnMaxRequestLength),
            .table("request_limits", \.requests),
            .ignored("grpc_max_conns_per_client", .int, .noGRPC).since(.connectionLimit),
            // No version of Consul has this key, but deployment guides do. Their configurations should work here.
            .ignored("http_max_conns_per_client_tls", .int, .asInConsul),
        ]
    }

    struct Queries: Sendable, Equatable {
        /// The wait time of a blocking query without `wait`.
        var defaultTime = Duration.seconds(300)
        var maxTime = Duration.seconds(600)
        /// The maximum age of data in a follower's response to service discovery; zero for no limit.
        var discoveryMaxStale = Duration.zero
    }

    static let queryKeys: [ConfigurationKey<Self>] = [
        .duration("default_query_time", \.queries.defaultTime),
        .duration("discovery_max_stale", \.queries.discoveryMaxStale),
        .duration("max_query_time", \.queries.maxTime),
    ]

    /// `cache`: the rate limit at which the agent's cache fetches a single entry from the servers.
    struct Cache: Sendable, Equatable, ConfigurationPart {
        var entryFetchRate = RateLimit.unlimited
        var entryFetchMaxBurst = 2

        static let keys: [ConfigurationKey<Self>] = [
            .rate("entry_fetch_rate", \.entryFetchRate),
            .int("entry_fetch_max_burst", \.entryFetchMaxBurst),
        ]

        func check() throws(FormatError) {
            try reject(
                if: entryFetchMaxBurst <= 0,
                "cache.entry_fetch_max_burst must be strictly positive, was: \(entryFetchMaxBurst)"
            )

            if case .perSecond(let rate) = entryFetchRate, rate <= 0 {
                throw FormatError("cache.entry_fetch_rate must be strictly positive, was: \(GoFloat.format(rate))")
            }
        }
    }
}
