// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    /// Settings of the agent that belong to no stanza.
    package struct AgentBehavior: Sendable, Equatable, ConfigurationPart {
        package var autoReload = false
        var disableAnonymousSignature = false
        var disableCoordinates = false
        var disableRemoteExec = true
        var disableUpdateCheck = false
        var enableAgentTLSForChecks = false
        var enableCentralServiceConfig = true
        var enableDebug = false
        package var enableSyslog = false
        package var syslogFacility = "LOCAL0"
        var sessionTTLMin = Duration.seconds(10)
        var useStreamingBackend = true
        var xdsUpdates = RateLimit.perSecond(250)
        /// The time between two full anti-entropy syncs. Large clusters use a longer one.
        var antiEntropyInterval = Duration.seconds(60)
        /// The target number of coordinate updates per second, regardless of cluster size.
        var coordinateUpdatesPerSecond = 64.0
        var coordinateIntervalMin = Duration.seconds(15)

        static let keys: [ConfigurationKey<Self>] = [.rate("update_max_per_second", \.xdsUpdates, .noGRPC)]
    }

    static let agentKeys: [ConfigurationKey<Self>] = [
        .bool("auto_reload_config", \.agent.autoReload),
        .bool("disable_anonymous_signature", \.agent.disableAnonymousSignature, .noUpdateCheck),
        .bool("disable_coordinates", \.agent.disableCoordinates),
        .bool("disable_remote_exec", \.agent.disableRemoteExec),
        .bool("disable_update_check", \.agent.disableUpdateCheck, .noUpdateCheck),
        .bool("enable_agent_tls_for_checks", \.agent.enableAgentTLSForChecks),
        .bool("enable_central_service_config", \.agent.enableCentralServiceConfig),
        .bool("enable_debug", \.agent.enableDebug),
        .bool("enable_syslog", \.agent.enableSyslog),
        .string("syslog_facility", \.agent.syslogFacility),
        .duration("session_ttl_min", \.agent.sessionTTLMin),
        .bool("use_streaming_backend", \.agent.useStreamingBackend),
        .table("xds", \.agent),
        .ignored("cloud", .record(.cloud), .notSimulated("There is no link to HashiCorp's cloud")),
    ]

    struct Checks: Sendable, Equatable {
        /// The delay before the catalog gets a change that affects only a check's output; zero for none.
        var updateInterval = Duration.seconds(300)
        /// The maximum number of output bytes to keep from one run.
        var outputMaxSize = 4096
        var discardOutput = false
        /// True to allow script checks from configuration files and over HTTP.
        var enableScripts = false
        /// True to allow script checks from configuration files.
        var enableLocalScripts = false
        var deregisterIntervalMin = Duration.seconds(60)
        var reapInterval = Duration.seconds(30)
    }

    static let checkKeys: [ConfigurationKey<Self>] = [
        .duration("check_update_interval", \.checks.updateInterval),
        .int("check_output_max_size", \.checks.outputMaxSize),
        .bool("discard_check_output", \.checks.discardOutput),
        .custom("enable_script_checks", .bool, \.checks.enableScripts) {
            $0.read("enable_script_checks", into: &$1.checks.enableScripts)
            $1.checks.enableLocalScripts = $1.checks.enableScripts
        },
        .bool("enable_local_script_checks", \.checks.enableLocalScripts),
        .custom("check", .record(.check), \.nodeChecks),
        .custom("checks", .records(.check), \.nodeChecks),
        .custom("service", .record(.service), \.services),
        .custom("services", .records(.service), \.services),
    ]

    package struct Log: Sendable, Equatable {
        /// The level as configured. An unknown level is an error at startup, but only a warning on reload.
        var levelName = "INFO"
        package var json = false
        /// A file, or a directory if it ends in a slash; empty for none.
        package var file = ""
        package var rotateDuration = Duration.zero
        package var rotateBytes = 0
        package var rotateMaxFiles = 0

        package var level: LogLevel? { LogLevel(name: levelName) }
    }

    static let logKeys: [ConfigurationKey<Self>] = [
        .string("log_level", \.log.levelName),
        .bool("log_json", \.log.json),
        .string("log_file", \.log.file),
        .duration("log_rotate_duration", \.log.rotateDuration),
        .int("log_rotate_bytes", \.log.rotateBytes),
        .int("log_rotate_max_files", \.log.rotateMaxFiles),
    ]

    /// `telemetry`: the metrics that the agent serves over HTTP and sends to statsd, statsite and DogStatsD.
    struct Telemetry: Sendable, Equatable, ConfigurationPart {
        var metricsPrefix = "consul"
        var disableHostname = false
        var enableHostMetrics = false
        var disablePerTenancyUsageMetrics = false
        /// The retention time of Prometheus metrics; zero to disable them.
        var prometheusRetentionTime = Duration.zero
        var filterDefault = true
        var allowedPrefixes: [String] = []
        var blockedPrefixes: [String] = []
        var retryFailedConnection = true
        var dogstatsdAddress = ""
        var dogstatsdTags: [String] = []
        var statsdAddress = ""
        var statsiteAddress = ""
        var certificate = Certificates()

        /// `telemetry.certificate`: the expiry gauges for the CA's and the agent's certificates.
        struct Certificates: Sendable, Equatable, ConfigurationPart {
            var isEnabled = true
            var cacheDuration = Duration.seconds(300)
            var criticalDays = 7
            var warningDays = 30
            var infoDays = 90
            var excludesRenewable = false

            private static let noWarnings = IgnoreReason.notSimulated(
                "No warnings are logged for expiring certificates"
            )

            static let keys: [ConfigurationKey<Self>] = [
                .bool("enabled", \.isEnabled),
                .duration("cache_duration", \.cacheDuration, .asInConsul),
                .int("critical_threshold_days", \.criticalDays, noWarnings),
                .int("warning_threshold_days", \.warningDays, noWarnings),
                .int("info_threshold_days", \.infoDays, .asInConsul),
                .bool("exclude_auto_renewable", \.excludesRenewable, .asInConsul),
            ]
        }

        /// The metrics that Consul 1.16 hides by default, by their name after the prefix.
        static let hiddenByDefault = "rpc.server.call"

        static let keys: [ConfigurationKey<Self>] =
            [
                .string("metrics_prefix", \.metricsPrefix),
                .bool("disable_hostname", \.disableHostname),
                .bool("enable_host_metrics", \.enableHostMetrics),
                .bool("filter_default", \.filterDefault),
                .bool(
                    "retry_failed_connection",
                    \.retryFailedConnection,
                    .unnecessary("Failed connections to metrics sinks are always retried")
                ),
                .string("dogstatsd_addr", \.dogstatsdAddress),
                .strings("dogstatsd_tags", \.dogstatsdTags),
                .string("statsd_address", \.statsdAddress),
                .string("statsite_address", \.statsiteAddress),
                .bool(
                    "disable_per_tenancy_usage_metrics",
                    \.disablePerTenancyUsageMetrics,
                    .asInConsul
                ).since(.tenancyMetricsSetting),
                .duration(
                    "prometheus_retention_time",
                    \.prometheusRetentionTime,
                    as: "prometheus_retention_time"
                ),
                .custom("prefix_filter", .strings, \.allowedPrefixes),
                .table("certificate", \.certificate).since(.certificateMetrics),
            ] + circonusKeys

        private static var circonusKeys: [ConfigurationKey<Self>] {
            [
                "api_app",
                "api_token",
                "api_url",
                "broker_id",
                "broker_select_tag",
                "check_display_name",
                "check_force_metric_activation",
                "check_id",
                "check_instance_id",
                "check_search_tag",
                "check_tags",
                "submission_interval",
                "submission_url",
            ].map { .ignored("circonus_" + $0, .string, .notSimulated("Metrics are not sent to Circonus")) }
        }

        mutating func readFilter(_ stanza: StanzaReader) {
            let hidden = metricsPrefix + "." + Self.hiddenByDefault
            for rule in stanza.tree.strings("prefix_filter") ?? [] {
                switch rule.utf8.first {
                case UInt8(ascii: "+")?:
                    allowedPrefixes.append(String(rule.dropFirst()))
                case UInt8(ascii: "-")?:
                    blockedPrefixes.append(String(rule.dropFirst()))
                case nil:
                    stanza.report.warn("Cannot have empty filter rule in prefix_filter")
                default:
                    stanza.report.warn("Filter rule must begin with either '+' or '-': \(GoQuote.quote(rule))")
                }
            }

            if !allowedPrefixes.contains(hidden) && !blockedPrefixes.contains(hidden) {
                blockedPrefixes.append(hidden)
            }
        }
    }
}

extension Stanza {
    fileprivate static let cloud = Stanza {
        [.strings("resource_id", "client_id", "client_secret", "hostname", "auth_url", "scada_address")]
    }
}
