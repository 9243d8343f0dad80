// SPDX-License-Identifier: MIT

extension AgentConfiguration {
    struct Inputs {
        var flags: AgentFlags
        var files: [ConfigurationSource]
        var environment: ConfigurationEnvironment
        var warnings: [String] = []
        /// The datacenter that `simulation.from` names; nil to read it from there.
        var copy: DatacenterCopy?
        /// See `ConfigurationReport.isStrict`.
        var isStrict = false
    }

    /// Loads a configuration, with Consul's warnings and errors. Later sources override earlier ones: Consul's
    /// defaults, those of `-dev`, lists from flags, files in order, other flags, `-hcl` fragments.
    static func load(_ inputs: Inputs) throws(FormatError) -> (configuration: AgentConfiguration, warnings: [String]) {
        let report = ConfigurationReport(warnings: inputs.flags.warnings + inputs.warnings, isStrict: inputs.isStrict)
        let configuredRelease = try release(inputs.files, inputs.flags, inputs.flags.fragmentSources)
        let release = configuredRelease ?? inputs.copy?.release ?? .defaultRelease
        let tree = try inputs.flags.settings(with: inputs.files, release, report)

        // The copy determines the release, and the release how the files are read.
        if inputs.copy == nil, let source = tree.table("simulation").string("from"), !source.isEmpty {
            var inputs = inputs
            inputs.copy = try inputs.environment.readDatacenter(source)
            if tree.table("simulation").bool("keep_tokens") != true {
                try inputs.copy?.replaceTokenSecrets()
            }
            return try load(inputs)
        }

        guard let path = tree.table("simulation").string("seed_data"), !path.isEmpty else {
            return try load(tree, configuredRelease, inputs, report)
        }

        var seedData = try inputs.environment.readSeedData(path).salted(with: tree.salt)
        seedData.inputs = inputs
        let seeded = try seedData.settings(under: tree, release, report)
        do {
            var loaded = try load(seeded, configuredRelease, inputs, report)
            seedData.notes = report.seedNotes
            if !loaded.configuration.acl.isEnabled {
                seedData.items.removeAll { $0.kind?.needsACLs == true }
            }

            loaded.configuration.simulation.seedData = seedData
            (seedData.skipped + seedData.notes).forEach(seedData.printNote)
            return loaded
        } catch {
            throw FormatError(seedData.locate(error.message))
        }
    }

    private static func load(
        _ tree: ConfigurationTree,
        _ configuredRelease: ConsulRelease?,
        _ inputs: Inputs,
        _ report: ConfigurationReport
    ) throws(FormatError) -> (configuration: AgentConfiguration, warnings: [String]) {
        let release = configuredRelease ?? inputs.copy?.release ?? .defaultRelease
        var configuration: AgentConfiguration
        if tree.table("simulation").has("agent_settings") {
            var inputs = inputs
            // The production machine has its own limit.
            inputs.environment.openFileLimit = nil
            configuration = try loadRoles(tree, copy: inputs.copy) { (defaults, settings, shape) throws(FormatError) in
                try defaults.loading(settings, shape, release, inputs, report)
            }
        } else {
            var sized = tree
            if tree.table("simulation").has("default_servers") {
                sized.completeSize()
            }

            let shape = inputs.copy == nil ? try ClusterShape.read(sized) : inputs.copy?.shape
            let defaults = inputs.flags.isDevMode ? AgentConfiguration.development : AgentConfiguration()
            configuration = try defaults.loading(sized, shape, release, inputs, report)
        }

        if configuredRelease == nil {
            configuration.simulation.useReleasesOfSource()
        }
        if inputs.copy != nil, !configuration.simulation.recording.isEmpty {
            report.warn(DatacenterCopy.recordingWarning)
        }

        configuration.simulation.settingsWithoutEffect = report.withoutEffect.unique
        if let warning = configuration.settingsWithoutEffect?.warning {
            report.warn(warning)
        }

        return (configuration, report.warnings)
    }

    /// The settings that are not simulated, and the warning about them; nil if there are none.
    package var settingsWithoutEffect: (names: [String], warning: String)? {
        let names = simulation.settingsWithoutEffect
        return names.isEmpty ? nil : (names, ConfigurationReport.noEffect + names.joined(separator: ", "))
    }

    /// Returns these defaults with the settings of one agent, and validates them.
    private func loading(
        _ settings: ConfigurationTree,
        _ shape: ClusterShape?,
        _ release: ConsulRelease,
        _ inputs: Inputs,
        _ report: ConfigurationReport
    ) throws(FormatError) -> AgentConfiguration {
        var tree = settings
        tree.completeACLs(for: shape, isSite: isSite)
        if let copy = inputs.copy {
            try tree.complete(for: copy, report)
        }
        if let shape {
            tree.complete(for: shape, report)
        }

        var configuration = self
        configuration.settings = settings
        configuration.environment = inputs.environment
        configuration.simulation.release = release
        configuration.simulation.shape = shape
        configuration.simulation.copy = inputs.copy

        if configuration.simulation.isCluster {
            configuration.useProductionTimings()
        }

        var definitions = DefinitionReader(report: report, release: release)
        try configuration.fill(from: StanzaReader(tree, report: report), inputs.environment, &definitions)
        try configuration.checkAgentReleases()
        try configuration.validate(inputs.environment, report, definitions.errors)
        try configuration.addSeedRecords(report)
        return configuration
    }

    /// Returns the release that the configuration names, or nil if it names none.
    private static func release(
        _ files: [ConfigurationSource],
        _ flags: AgentFlags,
        _ fragments: [ConfigurationSource]
    ) throws(FormatError) -> ConsulRelease? {
        let flag = flags.values.table("simulation").string("consul_version") ?? ""
        let names = files.map(\.consulVersion) + [flag] + fragments.map(\.consulVersion)
        guard let name = names.last(where: { !$0.isEmpty }) else { return nil }

        if let release = ConsulRelease(name) {
            return release
        }

        let message = "simulation.consul_version: must be \(ConsulRelease.expectedFormat), not \(GoQuote.quote(name))"
        throw FormatError(GoMultiError.text([message]))
    }

    /// Switches to another release, and applies the defaults that depend on it.
    mutating func run(as release: ConsulRelease) {
        simulation.release = release
        guard !settings.table("raft_logstore").has("backend") else { return }
        raft.logStore.backend = release.has(.logStoreChoice) ? "default" : "boltdb"
    }

    /// Returns the error that a release would report at startup for these settings, or nil if it accepts them.
    func validationError(by release: ConsulRelease) -> String? {
        let source = ConfigurationSource(
            name: "the configuration",
            format: .json,
            text: settings.json.json
        )

        do throws(FormatError) {
            _ = try source.read(ConfigurationReport(), release)
        } catch {
            return error.message
        }

        return nil
    }

    /// The defaults of `-dev`.
    static var development: AgentConfiguration {
        var configuration = AgentConfiguration()
        configuration.isDevMode = true
        configuration.server.isEnabled = true
        configuration.server.enableStreaming = true
        configuration.addresses.bind = .loopbackV4
        configuration.addresses.serfLAN = .loopbackV4
        configuration.addresses.serfWAN = .loopbackV4
        configuration.agent.disableAnonymousSignature = true
        configuration.agent.enableDebug = true
        configuration.autopilot.serverHealthInterval = .milliseconds(10)
        configuration.encryption.disableKeyringFile = true
        configuration.identity.experiments = ["resource-apis"]
        configuration.leave.onTerminate = false
        configuration.leave.skipOnInterrupt = true
        configuration.log.levelName = "DEBUG"
        configuration.performance.raftMultiplier = 1
        configuration.ports.grpc = 8502
        configuration.ports.grpcTLS = 8503
        configuration.addresses.grpc = [.ip(.loopbackV4, port: 8502)]
        configuration.addresses.grpcTLS = [.ip(.loopbackV4, port: 8503)]
        configuration.raft.electionTimeout = .milliseconds(52)
        configuration.raft.heartbeatTimeout = .milliseconds(35)
        configuration.raft.leaderLeaseTimeout = .milliseconds(20)
        configuration.ui.isEnabled = true

        for pool in [\AgentConfiguration.gossipLAN, \AgentConfiguration.gossipWAN] {
            configuration[keyPath: pool].gossipInterval = .milliseconds(100)
            configuration[keyPath: pool].probeInterval = .milliseconds(100)
            configuration[keyPath: pool].probeTimeout = .milliseconds(100)
            configuration[keyPath: pool].suspicionMultiplier = 3
        }

        return configuration
    }

    private mutating func fill(
        from root: StanzaReader,
        _ environment: ConfigurationEnvironment,
        _ definitions: inout DefinitionReader
    ) throws(FormatError) {
        let isServer = root.tree.bool("server") ?? server.isEnabled
        if !isDevMode {
            leave = Leave(isServer: isServer)
        }

        server.enableStreaming = isServer
        if isServer {
            ports.grpcTLS = 8503
        }

        run(as: simulation.release)
        root.read(into: &self)
        nodeChecks = root.tree.records("checks").map { definitions.check($0) }
        services = root.tree.records("services").map { definitions.service($0) }
        try simulation.readInstances(root, &definitions)
        try ports.complete(root.stanza("ports"))
        try addresses.read(root, ports, environment.interfaces, simulation.release)
        try readTemplates(root, environment.interfaces)

        for segment in root.tree.records("segments") where (segment.int("port") ?? 0) <= 0 {
            let name = GoQuote.quote(segment.string("name") ?? "")
            throw FormatError("Port for segment \(name) cannot be <= 0")
        }

        telemetry.readFilter(root.stanza("telemetry"))
        try performance.check()
        autoConfig.complete(root.stanza("auto_config"), environmentToken: environment.introToken)

        if autoEncrypt.allowTLS || autoConfig.isEnabled {
            connect.isEnabled = true
        }

        try connect.checkVirtualRanges()
        try connect.checkFederation()
        try configEntries.check(simulation.release)
        try join.readNetworks(root)
        ui.complete(root)
        identity.complete(root.tree, hostName: environment.hostName)

        if agent.sessionTTLMin == .zero {
            agent.sessionTTLMin = .seconds(10)
        }

        try simulation.checkPort(httpPort: ports.http)
        simulation.completeRoles(root, isDevMode: isDevMode)
        try tls.read(root.stanza("tls"), simulation.release)
        try checkGRPCPorts(root.tree, root.report)
        try cache.check()

        if server.bootstrapExpect == 1 {
            server.bootstrap = true
            server.bootstrapExpect = 0
            root.report.warn("BootstrapExpect is set to 1; this is the same as Bootstrap mode.")
        }
    }

    private mutating func readTemplates(
        _ root: StanzaReader,
        _ interfaces: NetworkInterfaces
    ) throws(FormatError) {
        let expander = AddressExpander(interfaces: interfaces, report: root.report)
        for text in root.tree.strings("recursors") ?? [] {
            for recursor in try expander.recursors(text) where !dns.recursors.contains(recursor) {
                dns.recursors.append(recursor)
            }
        }

        join.lan = expander.expandAll("retry_join", root.tree.strings("retry_join") ?? [])
        join.wan = expander.expandAll("retry_join_wan", root.tree.strings("retry_join_wan") ?? [])
        server.primaryGateways = expander.expandAll(
            "primary_gateways",
            root.tree.strings("primary_gateways") ?? []
        )
    }

    /// Rejects TLS on the plain gRPC port, which has been unsupported since Consul 1.14. Certificates under the
    /// deprecated top-level keys only cause a warning, because older deployment guides use them.
    private func checkGRPCPorts(
        _ tree: ConfigurationTree,
        _ report: ConfigurationReport
    ) throws(FormatError) {
        let hasAutoCert = usesAutoTLS && tls.grpc.useAutoCert
        guard !tls.grpc.certFile.isEmpty || hasAutoCert,
            ports.grpc >= 0,
            !tree.table("ports").has("grpc_tls")
        else {
            return
        }

        let message =
            "the `ports.grpc` listener no longer supports TLS. Use `ports.grpc_tls` instead. This message is appearing "
            + "because GRPC is configured to use TLS, but `ports.grpc_tls` is not defined"
        guard tree.has("cert_file"), !report.isStrict else { throw FormatError(message) }
        report.warnThatConsulRejects(message)
    }

    // MARK: Reload

    /// Adopts the services and checks, and the settings that Consul reloads before them.
    mutating func reloadDefinitions(from new: AgentConfiguration) {
        if new.log.level != nil {
            log.levelName = new.log.levelName
        }

        let initialManagement = acl.tokens.initialManagement
        acl.tokens = new.acl.tokens
        acl.tokens.initialManagement = initialManagement
        acl.enableTokenPersistence = new.acl.enableTokenPersistence
        tls = new.tls
        services = new.services
        nodeChecks = new.nodeChecks
        identity.nodeMeta = new.identity.nodeMeta

        // Other processes start the agent from these settings when it moves to their cluster.
        settings = new.settings
        simulation.sharedSettings = new.simulation.sharedSettings
    }

    /// Adopts the watches, the limit for HTTP connections, and the DNS settings except for the domains.
    mutating func reloadListenerSettings(from new: AgentConfiguration) {
        watches = new.watches
        productionWatchCount = new.productionWatchCount
        limits.httpMaxConnectionsPerClient = new.limits.httpMaxConnectionsPerClient

        let old = dns
        dns = new.dns
        dns.domain = old.domain
        dns.alternateDomain = old.alternateDomain
    }

    /// Adopts the other settings that can change at run time. `http_config` and the size limits are not among them.
    mutating func reloadRemainingSettings(from new: AgentConfiguration) {
        raft.snapshotThreshold = new.raft.snapshotThreshold
        raft.snapshotInterval = new.raft.snapshotInterval
        raft.trailingLogs = new.raft.trailingLogs
        performance.raftMultiplier = new.performance.raftMultiplier

        limits.requests = new.limits.requests
        limits.rpcRate = new.limits.rpcRate
        limits.rpcMaxBurst = new.limits.rpcMaxBurst
        limits.rpcClientTimeout = new.limits.rpcClientTimeout
        limits.rpcMaxConnectionsPerClient = new.limits.rpcMaxConnectionsPerClient

        configEntries = new.configEntries
        cache = new.cache
        telemetry.allowedPrefixes = new.telemetry.allowedPrefixes
        telemetry.blockedPrefixes = new.telemetry.blockedPrefixes
        checks.discardOutput = new.checks.discardOutput
        ui.metricsProxy = new.ui.metricsProxy
        agent.enableDebug = new.agent.enableDebug
        agent.xdsUpdates = new.agent.xdsUpdates
    }
}

/// The properties of the machine that a configuration depends on. The shell collects them.
struct ConfigurationEnvironment: Sendable {
    let hostName: String
    let interfaces: NetworkInterfaces
    /// `CONSUL_INTRO_TOKEN`; empty for none.
    var introToken = ""
    /// The maximum number of files that the process may open; nil if unknown.
    var openFileLimit: UInt64?
    var status: @Sendable (String) -> PathStatus = { _ in .absent }
    /// Reads the datacenter that `simulation.from` names.
    var readDatacenter: DatacenterCopy.Reader = { (_) throws(FormatError) in
        throw FormatError("simulation.from is not available here")
    }
    var readSeedData: SeedData.Reader = { (_) throws(FormatError) in
        throw FormatError("simulation.seed_data is not available here")
    }

    enum PathStatus: Sendable, Equatable {
        case absent, directory, file
        case unknown(String)
    }
}
