// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// The process behind `fake-consul agent`, which runs a single agent or a whole simulated cluster.
final class AgentProcess {
    let loop: EventLoop
    let host: Host
    var configuration: AgentConfiguration
    private let cluster: ClusterPlan
    let seed: UInt64
    private let reload: () throws -> AgentConfiguration
    /// The configuration files and directories that `auto_reload_config` watches.
    let configurationPaths: [String]
    private(set) var exitStatus: Int32 = 0
    /// True once a signal has made the agent leave its cluster.
    private var isLeaving = false
    let log: ProcessLog
    var notifier = ServiceNotifier(socket: Environment["NOTIFY_SOCKET"])
    var isReady = false
    private let registration = SimulationRegistry.Registration()
    /// The faults of `-sim-random-faults`.
    var randomFaults: (fault: Fault, duration: Duration)?

    /// Starts the agents and opens their listeners. They serve requests once `run` is called.
    ///
    /// - Parameters:
    ///   - warnings: warnings about the configuration, for the log.
    ///   - scenarios: the scenarios that the web UI offers.
    ///   - configurationPaths: the configuration files and directories.
    ///   - isPrivate: true if the simulation belongs to one command, so that other agents must not join it.
    ///   - replicationTimeouts: how long to wait for the other processes of the cluster.
    ///   - reload: reads the configuration again, for SIGHUP.
    init(
        _ configuration: AgentConfiguration,
        warnings: [String] = [],
        scenarios: ScenarioLibrary? = nil,
        configurationPaths: [String] = [],
        isPrivate: Bool = false,
        replicationTimeouts: ReplicationTimeouts = .init(),
        reload: @escaping () throws -> AgentConfiguration
    ) throws(FakeConsulError) {
        try Self.checkReadyFile(of: configuration)
        try Self.checkPIDFile(of: configuration)
        try FakeConsul.checkMemory(for: configuration)
        self.configuration = configuration
        self.reload = reload
        self.configurationPaths = configurationPaths
        // `-sim-seed` must accept the seed that the process prints, and takes only 63 bits.
        seed = configuration.simulation.seed ?? SystemRandomNumberGenerator.seed() >> 1
        cluster = ClusterPlan(configuration, seed: seed)

        do throws(IOError) {
            loop = try EventLoop()
            host = try Self.makeHost(configuration, cluster, seed: seed, scenarios: scenarios, on: loop)
            log = try ProcessLog(of: host, configuration)
            try host.openTLS(configuration)
        } catch {
            throw FakeConsulError(.startFailed, error.message)
        }

        // Consul reports an invalid watch after its banner.
        if let error = host.world.startError, error != configuration.watchError {
            throw FakeConsulError(.startFailed, error)
        }

        do throws(IOError) {
            try listen()
            try host.startReplication(
                configuration,
                opensDefaultPorts: !isPrivate && configuration.ports.http != 0,
                timeouts: replicationTimeouts
            )
        } catch {
            let hint = error.isAddressInUse ? "\nTo choose free ports, pass -http-port 0." : ""
            throw FakeConsulError(.startFailed, "Failed to start listeners: \(error.message)\(hint)")
        }

        host.startAudit(configuration)
        host.onFailure = { [weak self] reason in
            self?.writeLog(.error, reason)
            self?.stop(with: 1)
        }

        host.onReload = { [weak self] in self?.reloadConfiguration(of: $0) }
        // If a client made the agent leave, send the response before the process exits.
        host.onStop = { [weak self] status in self?.loop.later { self?.stop(with: status) } }

        for warning in warnings {
            writeLog(.warn, warning)
        }

        host.world.seedDataSummary.forEach(ConfigurationLoader.printSeedNote)
        warnAboutRealConsulFiles()
        warnAboutDroppedRecords()
        host.onListen = { [weak self] in self?.register() }
        register()
    }

    private func register() {
        let directory = host.storage.isEmpty ? "" : configuration.identity.dataDirectory
        registration.publish(SimulationRegistry.Entry(host, dataDirectory: directory))
    }

    private static func makeHost(
        _ configuration: AgentConfiguration,
        _ cluster: ClusterPlan,
        seed: UInt64,
        scenarios: ScenarioLibrary?,
        on loop: EventLoop
    ) throws(IOError) -> Host {
        var nodeIDs: [String] = []
        let paths = cluster.members.map { cluster.configuration(of: $0, from: configuration).identity.dataDirectory }
        let numbers = paths.indices.filter { !configuration.isDevMode && !paths[$0].isEmpty }
        let directories = Dictionary(
            uniqueKeysWithValues: zip(numbers, try DataDirectory.open(numbers.map { paths[$0] }))
        )
        for member in cluster.members {
            let hostID =
                cluster.isSingleAgent && !configuration.identity.disableHostNodeID ? ConfigurationLoader.nodeID : nil
            let newID = hostID ?? cluster.generatedNodeID(of: member)
            nodeIDs.append(try directories[member.number]?.nodeID(orNew: { newID }) ?? newID)
        }

        var plan = WorldPlan(configuration, seed: seed, nodeIDs: nodeIDs)
        for index in plan.agents.indices {
            guard let directory = directories[index] else { continue }

            if plan.agents[index].identity.isServer {
                try directory.checkLastSeen(configuration.server, now: loop.clock.now)
                plan.agents[index].durable = try directory.openRaft()
            }

            plan.agents[index].registrations = try directory.registrations()
            if plan.agents[index].identity.isServer {
                try directory.ingestPeersFile(into: &plan.agents[index])
            }
        }

        plan.isMultiProcess = plan.agents.count == 1 && !plan.hasInstances
        plan.keepsRequestContents = true
        plan.recording = try RecordingFile.open(configuration.simulation)

        // With `-dev`, Consul looks for operator-provided files in the working directory.
        return Host(loop: loop, plan: plan, storage: directories, operatorDirectory: ".", scenarios: scenarios)
    }

    /// Warns about files from a real Consul, because a user who replaces a real agent may expect its data to be loaded.
    private func warnAboutRealConsulFiles() {
        for agent in host.plan.agents.indices {
            let files = host.directory(of: agent)?.realConsulFiles ?? []
            if files.isEmpty {
                continue
            }
            let message = "Ignoring state from a real Consul agent in the data directory; it is left unchanged"
            writeLog(.warn, message, ["files": files.joined(separator: " ")], at: agent)
        }
    }

    private func warnAboutDroppedRecords() {
        for agent in host.plan.agents.indices {
            guard let directory = host.directory(of: agent), directory.droppedLogBytes > 0 else { continue }

            let message = "The end of the Raft log was incomplete, and its writes are lost"
            let size = String(directory.droppedLogBytes)
            writeLog(.warn, message, ["path": directory.path + "/raft/log", "dropped_bytes": size], at: agent)
        }
    }

    private func listen() throws(IOError) {
        let sockets = configuration.addresses.unixSocket
        let permissions = UnixSocketPermissions(
            user: sockets.user,
            group: sockets.group,
            mode: sockets.mode
        )

        func usable(_ list: [ConfiguredAddress]) -> [ListenAddress] {
            list.compactMap { ListenAddress($0, sockets: permissions) }
        }

        try host.listen(configuration.simulation, httpPort: configuration.ports.http) { _, configuration in
            AgentListeners.Addresses(
                http: usable(configuration.addresses.http),
                https: usable(configuration.addresses.https),
                dns: usable(configuration.addresses.dns)
            )
        }

        configuration.identity.nodeID = host.plan.agents[0].identity.nodeID
        Self.resolvePort(&configuration.ports.http, by: host.listeners.addresses(of: 0))
        Self.resolvePort(&configuration.ports.https, by: host.listeners.addresses(of: 0, for: .https))
        Self.resolvePort(&configuration.ports.dns, by: host.listeners.addresses(of: 0, for: .dns))
    }

    /// Replaces port 0 with the port that the system chose.
    private static func resolvePort(_ port: inout Int, by addresses: [String]) {
        guard port == 0,
            let boundPort = addresses.first.flatMap(HostPort.splitAtLastColon).flatMap({ Int($0.port) })
        else {
            return
        }
        port = boundPort
    }

    /// Prints Consul's banner and serves requests until a signal or a client stops the agent.
    ///
    /// - Returns: the exit status for the process.
    func run() -> Int32 {
        // The agent of a copy takes its name and ID from the source, not from this configuration.
        let isPlainAgent = cluster.isSingleAgent && configuration.simulation.copy == nil
        Terminal.print(isPlainAgent ? configuration.banner(ending: host.bannerFooter) : host.banner(seed: seed))

        if let errorMessage = startBackgroundWork() {
            log.skipPending()
            writeLog(.error, "Error starting agent", ["error": errorMessage])
            log.flush()
            host.close()
            return 1
        }

        // A script may send a signal as soon as it has seen a line of the log.
        let handled = [SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2]
        let signals = SignalSource(handled, on: loop) { [weak self] in self?.received($0) }

        loop.add(log)
        log.flush()
        dataDirectoryHint.map(ConfigurationLoader.printOnce)

        whenReady { $0.announceReady() }
        return run(until: signals)
    }

    /// Advice for a user who may expect the data directory to keep a cluster's data, although it won't.
    private var dataDirectoryHint: String? {
        let path = configuration.identity.dataDirectory
        guard !path.isEmpty else { return nil }

        let cure = "To keep data, run: fake-consul agent -data-dir \(ShellCommand.quoted(path)) -sim-servers 1"
        if configuration.isDevMode {
            return "as in Consul, -dev keeps no data in -data-dir. " + cure
        }
        if cluster.isSingleAgent, !host.plan.agents[0].identity.isServer, configuration.join.lan.isEmpty {
            return "this is a client agent, which has no leader until it joins a server. " + cure
        }

        // A cluster has a folder for each agent.
        guard Files.isDirectory(path + (cluster.isSingleAgent ? "/s1" : "/raft")) else { return nil }
        let owner = cluster.isSingleAgent ? "a cluster" : "a single agent"
        return "\(path) also has the data of \(owner), which is not loaded. To move it, use snapshot save and restore"
    }

    /// Starts the random faults of `agent` at the first request.
    func startRandomFaults() {
        guard let (fault, duration) = randomFaults else { return }

        // A reset would remove the faults, so that the remaining tests passed without them.
        let testbed = Testbed(host)
        testbed.guardControl { isReset in
            isReset ? "-sim-random-faults can't be combined with a reset; use `sim random-faults` after each one" : nil
        }
        testbed.journal.afterNextRequest { [weak self] in
            do {
                try testbed.perform(.inject(Injection(fault, lifetime: duration)))
                testbed.after(duration) { testbed.guardControl(nil) }
            } catch {
                Terminal.printError("-sim-random-faults: \(error)")
                self?.stop(with: 1)
            }
        }
    }

    /// Starts the file handling. Returns an error message if the configuration is invalid.
    func startBackgroundWork() -> String? {
        if let errorMessage = configuration.startupError ?? host.ownAgents.first?.local.definitionError {
            return errorMessage
        }

        do {
            try Self.checkWatches(of: configuration)
            try startFileHandling()
            return nil
        } catch {
            return Self.errorMessage(of: error)
        }
    }

    private static func checkWatches(of configuration: AgentConfiguration) throws(FormatError) {
        if !configuration.watches.isEmpty, configuration.addresses.http.isEmpty, configuration.addresses.https.isEmpty {
            throw FormatError("watch plans require an HTTP or HTTPS endpoint")
        }
        if let error = configuration.watchError {
            throw FormatError(error)
        }
    }

    private static func errorMessage(of error: any Error) -> String {
        (error as? FormatError)?.message ?? "\(error)"
    }

    func run(until signals: SignalSource) -> Int32 {
        loop.run()
        registration.remove()
        if !configuration.identity.pidFile.isEmpty {
            try? Files.remove(configuration.identity.pidFile)
        }

        log.flush()
        signals.close()
        host.close()
        return exitStatus
    }

    func writeLog(
        _ level: LogLevel,
        _ message: String,
        _ values: AgentLog.Values = [:],
        at agent: Int = 0
    ) {
        host.writeLog(level, message, values, at: agent)
    }

    // MARK: Shutdown

    private func received(_ signal: Int32) {
        // Go programs ignore SIGUSR2.
        if signal == SIGUSR1 || signal == SIGUSR2 {
            return signal == SIGUSR1 ? printMetrics() : ()
        }

        writeLog(.info, "Caught", ["signal": Self.logValue(of: signal)])
        if signal == SIGHUP {
            _ = reloadConfiguration()
            return
        }

        if isLeaving {
            writeLog(.info, "Caught second signal, Exiting", ["signal": Self.logValue(of: signal)])
            return shutDown(status: 1)
        }

        let leave = configuration.leave
        let isGraceful = signal == SIGINT ? !leave.skipOnInterrupt : leave.onTerminate
        writeLog(
            .info,
            isGraceful ? "Gracefully shutting down agent..." : "Graceful shutdown disabled. Exiting"
        )

        if isGraceful, host.leaveCluster() {
            isLeaving = true
            loop.schedule(after: Cluster.gracefulTimeout, owner: self) { process in
                process.writeLog(.info, "Timeout on graceful leave. Exiting")
                process.shutDown(status: 1)
            }
            return
        }

        if isGraceful {
            writeLog(.info, "Graceful exit completed")
        }

        shutDown(status: isGraceful ? 0 : 1)
    }

    /// Responds to pending requests, and exits.
    private func shutDown(status: Int32) {
        if host.terminateInCluster() {
            loop.schedule(after: .milliseconds(500), owner: self) { $0.stop(with: status) }
            return
        }
        host.shutDownOwnAgents()
        stop(with: status)
    }

    private func printMetrics() {
        var lines: [String] = []
        for agent in host.ownAgents {
            let name = host.plan.agents.count > 1 ? "[\(agent.name)] " : ""
            let summary = host.world.cluster.metricsSummary(of: agent)
            lines += summary.lines(since: agent.startedAt).map { name + $0 + "\n" }
        }

        _ = try? Files.write(STDERR_FILENO, Array(lines.joined().utf8), "stderr")
    }

    /// Stops the loop, so that `run` returns the status.
    func stop(with status: Int32) {
        if isLeaving, status == 0 {
            writeLog(.info, "Graceful exit completed")
        }
        if isReady {
            notifier?.notify(.stopping)
        }
        exitStatus = status
        loop.stop()
    }

    private static func logValue(of signal: Int32) -> FormattedLogValue {
        let name =
            switch signal {
            case SIGINT: "interrupt"
            case SIGTERM: "terminated"
            default: "hangup"
            }
        return FormattedLogValue(name, json: .number(String(signal)))
    }

    // MARK: Reloading

    /// Reloads the configuration of one agent, or of all running agents. An error is logged and returned.
    func reloadConfiguration(of agent: Int? = nil) -> String? {
        if isReady {
            notifier?.notify(.reloading)
        }
        defer {
            if isReady {
                notifier?.notify(.ready)
            }
        }

        let members = cluster.members.filter {
            agent.map { [number = $0.number] in $0 == number } ?? !host.listeners.refusesConnections(to: $0.number)
        }
        for member in members {
            writeLog(.info, "Reloading configuration...", at: member.number)
        }

        do {
            let new = try reload()
            do throws(IOError) {
                try host.listeners.tls?.reload(new.tls.https)
            } catch {
                throw FormatError("Failed reloading tls configuration: \(error.message)")
            }

            for member in members {
                let memberConfiguration = cluster.configuration(of: member, from: new)
                do throws(IOError) {
                    try host.reload(member.number, with: memberConfiguration)
                } catch {
                    throw FormatError("Failed reloading services: \(error.message)")
                }

                let reloaded = host.ownAgent(member.number)
                if let errorMessage = reloaded.definitionError(reloading: memberConfiguration, at: host.world.now) {
                    let step = errorMessage.hasPrefix("Failed to register check") ? "checks" : "services"
                    throw FormatError("Failed reloading \(step): \(errorMessage)")
                }
            }

            do {
                for member in members {
                    try Self.checkWatches(of: cluster.configuration(of: member, from: new))
                }
            } catch {
                throw FormatError("Failed reloading watches: \(Self.errorMessage(of: error))")
            }

            for member in members {
                let settings = cluster.configuration(of: member, from: new)
                let agent = host.ownAgent(member.number)
                if let errorMessage = agent.raftError(reloading: settings) ?? agent.bootstrapError(reloading: settings)
                {
                    throw FormatError(errorMessage)
                }
            }

            return nil
        } catch {
            let message = Self.errorMessage(of: error)
            for member in members {
                writeLog(.error, "Reload config failed", ["error": message], at: member.number)
            }
            return message
        }
    }
}
