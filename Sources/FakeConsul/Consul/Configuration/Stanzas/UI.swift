// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    struct UI: Sendable, Equatable, ConfigurationPart {
        var isEnabled = false
        var directory = ""
        /// With a slash at both ends.
        var contentPath = "/ui/"
        var metricsProvider = ""
        var metricsProviderFiles: [String] = []
        var metricsProviderOptionsJSON = ""
        var metricsProxy = MetricsProxy()
        var dashboardURLTemplates: [String: String] = [:]

        struct MetricsProxy: Sendable, Equatable, ConfigurationPart {
            var baseURL = ""
            var addHeaders: [Header] = []
            var pathAllowlist: [String] = []

            static let keys: [ConfigurationKey<Self>] = [
                .string("base_url", \.baseURL),
                .strings("path_allowlist", \.pathAllowlist),
                .custom("add_headers", .records(Stanza { [.strings("name", "value")] }), \.addHeaders) {
                    $1.addHeaders = $0.tree.records("add_headers").map {
                        AgentConfiguration.UI.Header(
                            name: $0.string("name") ?? "",
                            value: $0.string("value") ?? ""
                        )
                    }
                },
            ]
        }

        struct Header: Sendable, Equatable {
            var name: String
            var value: String
        }

        static let keys: [ConfigurationKey<Self>] = [
            .bool("enabled", \.isEnabled),
            .string("dir", \.directory),
            .string("content_path", \.contentPath),
            .string("metrics_provider", \.metricsProvider, .ownUI),
            .strings("metrics_provider_files", \.metricsProviderFiles, .ownUI),
            .string("metrics_provider_options_json", \.metricsProviderOptionsJSON, .ownUI),
            .map("dashboard_url_templates", \.dashboardURLTemplates, .ownUI),
            .table("metrics_proxy", \.metricsProxy),
        ]

        mutating func complete(_ root: StanzaReader) {
            let stanza = root.stanza("ui_config")
            if !stanza.tree.has("enabled") {
                root.read("ui", into: &isEnabled)
            }
            if !stanza.tree.has("dir") {
                root.read("ui_dir", into: &directory)
            }
            if !stanza.tree.has("content_path") {
                root.read("ui_content_path", into: &contentPath)
            }

            contentPath = Self.path(contentPath)
            if metricsProvider == "prometheus" && metricsProxy.pathAllowlist.isEmpty {
                metricsProxy.pathAllowlist = ["/api/v1/query", "/api/v1/query_range"]
            }

            warnAboutDeprecatedKeys(root)
        }

        private func warnAboutDeprecatedKeys(_ root: StanzaReader) {
            for (old, new) in [("ui", "enabled"), ("ui_dir", "dir"), ("ui_content_path", "content_path")]
            where root.tree.has(old) {
                root.report.warn("The '\(old)' field is deprecated. Use the 'ui_config.\(new)' field instead.")
            }
        }

        private static func path(_ text: String) -> String {
            if text.isEmpty {
                return "/ui/"
            }

            var inner = text[...]
            while inner.first == "/" {
                inner.removeFirst()
            }

            while inner.last == "/" {
                inner.removeLast()
            }

            return "/\(inner)/"
        }
    }

    static let uiKeys: [ConfigurationKey<Self>] = [
        .table("ui_config", \.ui),
        .custom("ui", .bool, \.ui.isEnabled),
        .custom("ui_content_path", .string, \.ui.contentPath),
        .custom("ui_dir", .string, \.ui.directory),
    ]
}

extension IgnoreReason {
    fileprivate static let ownUI = notSimulated(
        "`/ui/` serves [fake-consul's own web UI](web-ui.md#browse-the-catalog), without charts or dashboard links"
    )
}

extension AgentConfiguration.UI {
    static let conflictMessage =
        "Both the ui_config.enabled and ui_config.dir (or -ui and -ui-dir) were specified, please provide only one.\n"
        + "If trying to use your own web UI resources, use ui_config.dir or the -ui-dir flag.\n"
        + "The web UI is included in the binary so use ui_config.enabled or the -ui flag to enable it"

    func validate() throws(FormatError) {
        let path = GoQuote.quote(contentPath)
        if !contentPath.utf8.allSatisfy(Self.isPathByte) {
            throw FormatError("ui-content-path can only contain alphanumeric, -, _, or /. received: \(path)")
        }

        try reject(if: isVersionPath, "ui-content-path cannot have 'v[0-9]'. received: \(path)")
        try AgentConfiguration.checkBasicName(
            "ui_config.metrics_provider",
            metricsProvider,
            mayBeEmpty: true
        )

        try checkProviderOptions()
        try reject(
            if: !metricsProxy.baseURL.isEmpty && !Self.isWebURL(metricsProxy.baseURL),
            "ui_config.metrics_proxy.base_url must be a valid http or https URL. received: "
                + GoQuote.quote(metricsProxy.baseURL)
        )

        for path in metricsProxy.pathAllowlist where !Self.isAbsolutePath(path) {
            throw FormatError(
                "ui_config.metrics_proxy.path_allowlist: path \(GoQuote.quote(path)) is not an absolute path"
            )
        }

        for (name, url) in dashboardURLTemplates.sorted(by: { $0.key < $1.key }) {
            try AgentConfiguration.checkBasicName("ui_config.dashboard_url_templates key names", name)
            if !Self.isWebURL(url) {
                // Consul's message has the proxy's URL here instead of the invalid one.
                throw FormatError(
                    "ui_config.dashboard_url_templates values must be a valid http or https URL. received: "
                        + GoQuote.quote(metricsProxy.baseURL)
                )
            }
        }
    }

    private func checkProviderOptions() throws(FormatError) {
        guard !metricsProviderOptionsJSON.isEmpty else { return }

        if case .object? = try? JSONParser.parse(Array(metricsProviderOptionsJSON.utf8), .whole) {
            return
        }

        throw FormatError(
            "ui_config.metrics_provider_options_json must be empty or a string containing a valid JSON object. "
                + "received: " + GoQuote.quote(metricsProviderOptionsJSON)
        )
    }

    /// True for paths such as `/v1/`, which would hide the API.
    private var isVersionPath: Bool {
        let bytes = Array(contentPath.utf8)
        return bytes.count >= 4 && contentPath.hasPrefix("/v") && bytes.last == UInt8(ascii: "/")
            && bytes[2..<bytes.count - 1].allSatisfy { (0x30...0x39).contains($0) }
    }

    private static func isPathByte(_ byte: UInt8) -> Bool {
        byte.isWordByte || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "/")
    }

    private static func isWebURL(_ text: String) -> Bool {
        let scheme = text.prefix { $0 != ":" }.lowercased()
        return (scheme == "http" || scheme == "https") && text.dropFirst(scheme.count).hasPrefix(":")
            && text.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7f }
    }

    private static func isAbsolutePath(_ text: String) -> Bool {
        text.hasPrefix("/") && !text.hasPrefix("//")
            && !text.utf8.contains { [0x25, 0x3f, 0x23].contains($0) || $0 < 0x20 }
    }
}
