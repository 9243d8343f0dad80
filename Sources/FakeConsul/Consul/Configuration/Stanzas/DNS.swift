// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// `dns_config` and related keys: the settings of the DNS interface.
    struct DNS: Sendable, Equatable, ConfigurationPart {
        /// Ends in a dot if it was configured with one.
        var domain = "consul."
        var alternateDomain = ""
        var recursors: [String] = []
        var allowStale = true
        var maxStale = Duration.seconds(87600 * 3600)
        /// The maximum number of A or AAAA records in a response; 0 for no limit.
        var aRecordLimit = 0
        var udpAnswerLimit = 3
        var disableCompression = false
        var enableTruncate = false
        var onlyPassing = false
        var nodeTTL = Duration.zero
        /// TTLs by service name. A name may end in `*`.
        var serviceTTL: [String: Duration] = [:]
        var nodeMetaTXT = true
        var recursorStrategy = RecursorStrategy.sequential
        var recursorTimeout = Duration.seconds(2)
        var soa = SOA()
        var useCache = false
        var cacheMaxAge = Duration.zero

        enum RecursorStrategy: String, Sendable {
            case sequential, random
        }

        /// The fields of the SOA record, in seconds.
        struct SOA: Sendable, Equatable, ConfigurationPart {
            var refresh = 3600
            var retry = 600
            var expire = 86400
            var minTTL = 0

            static let keys: [ConfigurationKey<Self>] = [
                .uint("refresh", \.refresh),
                .uint("retry", \.retry),
                .uint("expire", \.expire),
                .uint("min_ttl", \.minTTL),
            ]
        }

        static let keys: [ConfigurationKey<Self>] = [
            .custom("service_ttl", .stringMap, \.serviceTTL) { $1.readServiceTTLs($0) },
            .bool("allow_stale", \.allowStale),
            .int("a_record_limit", \.aRecordLimit),
            .bool("disable_compression", \.disableCompression),
            .bool("enable_truncate", \.enableTruncate),
            .duration("max_stale", \.maxStale),
            .duration("node_ttl", \.nodeTTL),
            .bool("only_passing", \.onlyPassing),
            .custom("recursor_strategy", .string, \.recursorStrategy) { $1.readRecursorStrategy($0) },
            .duration("recursor_timeout", \.recursorTimeout, as: "recursor_timeout"),
            .int("udp_answer_limit", \.udpAnswerLimit),
            .bool("enable_additional_node_meta_txt", \.nodeMetaTXT),
            .bool("use_cache", \.useCache),
            .duration("cache_max_age", \.cacheMaxAge),
            .custom("soa", .record(Stanza(SOA.self)), \.soa) { $0.stanza("soa").read(into: &$1.soa) },
            .ignored("prefer_namespace", .bool, .asInConsul),
        ]

        private mutating func readServiceTTLs(_ stanza: StanzaReader) {
            let texts = (stanza.tree.stringMap("service_ttl") ?? [:]).sorted { $0.key < $1.key }
            for (name, text) in texts {
                serviceTTL[name] = stanza.duration(text, "dns_config.service_ttl[\(GoQuote.quote(name))]")
            }
        }

        private mutating func readRecursorStrategy(_ stanza: StanzaReader) {
            guard let name = stanza.tree.string("recursor_strategy"), !name.isEmpty else { return }
            if let strategy = RecursorStrategy(rawValue: name) {
                recursorStrategy = strategy
            } else {
                stanza.report.fail("dns_config.recursor_strategy: invalid strategy: \(GoQuote.quote(name))")
            }
        }
    }

    static let dnsKeys: [ConfigurationKey<Self>] = [
        .string("domain", \.dns.domain),
        .string("alt_domain", \.dns.alternateDomain),
        .custom("recursors", .strings, \.dns.recursors),
        .table("dns_config", \.dns),
    ]
}
