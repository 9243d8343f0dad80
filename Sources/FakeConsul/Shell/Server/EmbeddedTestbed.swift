// SPDX-License-Identifier: MIT

/// A testbed that has its own cluster without sockets, and moves its clock.
package final class EmbeddedTestbed: Testbed {
    private let embedded: EmbeddedWorld
    /// The network of health checks, and of programs in virtual time.
    package let socketNetwork: ClientNetwork
    private let probes: VirtualProbes
    private var outsideServers: [VirtualHandlerServer] = []
    /// The exporters that programs have connected to, by their agents.
    private var exporters: [Int: VirtualHandlerServer] = [:]

    package override var healthCheckGaps: [String] { probes.gaps }
    package override var skippedHealthCheck: String? { probes.skippedCheck ?? super.skippedHealthCheck }
    package override var watchGaps: [String] { probes.watchGaps }

    /// Starts a cluster without sockets, whose clock moves only on request. When this returns, the cluster has leaders.
    ///
    /// - Parameters:
    ///   - simulation: the settings of the stanza `simulation`, such as `servers`.
    ///   - configuration: settings from Consul's configuration files, in HCL or JSON.
    ///   - recording: the target of a recording, which `endRecording` completes.
    ///   - isObserved: false if the agents' logs and metrics will not be read.
    ///   - startTime: nil for `Instant.simulationStart`.
    ///   - readDatacenter: reads the source of a copy.
    package convenience init(
        simulation: JSONValue,
        configuration: String,
        seed: UInt64,
        recording: RecordingTarget? = nil,
        isObserved: Bool = true,
        startTime: Instant? = nil,
        readDatacenter: DatacenterCopy.Reader? = nil
    ) throws(FakeConsulError) {
        let loaded = try Self.configuration(configuration, simulation: simulation, readDatacenter: readDatacenter)
        self.init(loaded, seed: seed, recording: recording, isObserved: isObserved, startTime: startTime)
    }

    /// Loads a configuration, from which any number of clusters can start.
    package static func configuration(
        _ configuration: String,
        simulation: JSONValue,
        readDatacenter: DatacenterCopy.Reader? = nil
    ) throws(FakeConsulError) -> AgentConfiguration {
        var settings: [String: ConfigurationTree.Value] = [:]
        if case .object(let members) = simulation {
            for (name, value) in members {
                settings[name] =
                    (["from", "seed_data"].contains(name) ? nil : Int(value.text)).map { .int($0) }
                    ?? .string(value.text)
            }
        }

        func load(_ text: String) throws(FormatError) -> AgentConfiguration {
            // A caller that may not read a copy's source may read no files at all.
            let reader = readDatacenter == nil ? nil : ConfigurationLoader.seedData
            return try .development(text, simulation: settings, readDatacenter: readDatacenter, readSeedData: reader)
        }

        do throws(FormatError) {
            return try load(configuration)
        } catch {
            let bare = try? load("")
            let shapeField = ["from", "seed_data"].first { settings[$0] != nil } ?? "datacenters"
            throw FakeConsulError(error.message, field: bare == nil ? shapeField : "config")
        }
    }

    /// Starts a cluster for real programs, whose sockets the caller connects to `socketNetwork`.
    package static func forPrograms(
        _ configuration: AgentConfiguration,
        seed: UInt64,
        startTime: Instant? = nil
    ) -> EmbeddedTestbed {
        var configuration = configuration
        // Programs skip loopback addresses when they look for their own.
        configuration.vacateLocalhost(for: .firstPrivateMachine)

        let testbed = EmbeddedTestbed(configuration, seed: seed, startTime: startTime)
        testbed.journal.assumeNoSockets()
        testbed.socketNetwork.dateShift = startTime.map { $0 - .simulationStart } ?? .zero
        testbed.socketNetwork.startDNS()
        testbed.cluster.faults.hasOnlyVirtualClients = true
        testbed.socketNetwork.defaultListener = { [weak testbed] port, agent in
            port == exporterPort ? testbed?.exporterListener(of: agent) : nil
        }
        testbed.probes.advice = "let the program listen there, or start that server in the same command"
        testbed.probes.runsHTTP2Checks = true
        // A program may register a check at the address of a real interface.
        for address in interfaceAddresses {
            testbed.socketNetwork.hosts[address] = "localhost"
        }
        return testbed
    }

    /// The addresses of the real machine, without those for loopback.
    package static let interfaceAddresses = ConfigurationLoader.interfaceAddresses.map(\.address)
        .filter { !$0.isLoopback }.map(\.description)

    /// This process's environment, with Consul's client variables pointing to the agent on a program's own machine.
    package var environmentForPrograms: [String] {
        Host.environment(
            for: cluster.agents[0].configuration,
            setting: [
                ("CONSUL_HTTP_ADDR", VirtualAddress.localhost.withPort(socketNetwork.agentPort)),
                ("CONSUL_DNS_ADDR", socketNetwork.dnsPort.map { VirtualAddress.localhost.withPort($0) }),
            ]
        )
    }

    /// Starts a cluster from a loaded configuration.
    package init(
        _ configuration: AgentConfiguration,
        seed: UInt64,
        recording: RecordingTarget? = nil,
        isObserved: Bool = true,
        startTime: Instant? = nil
    ) {
        var settled = configuration
        settled.isObserved = isObserved || configuration.telemetry.sendsMetrics
        var plan = WorldPlan(settled, seed: seed)

        // The agents' logs are never read here.
        for agent in plan.agents.indices {
            plan.agents[agent].configuration.log.levelName = "ERROR"
        }

        // Scenarios start with leaders, even if the configuration requests a cold start.
        plan.startsCold = false
        plan.recording = recording
        embedded = EmbeddedWorld(plan, now: startTime ?? .simulationStart)
        socketNetwork = ClientNetwork(on: embedded, hasLatency: true)
        probes = VirtualProbes(
            on: socketNetwork,
            evidence: nil,
            advice: "use simulated service instances, or a TTL check"
        )
        super.init(embedded)
        embedded.onEffect = { [weak self] in self?.perform($0) }
        embedded.perform()
    }

    deinit {
        probes.close()
        for server in outsideServers + exporters.values {
            server.closeAll()
        }
        socketNetwork.http.closeAll()
        socketNetwork.dns?.closeAll()
        embedded.cancelAll()
    }

    private func perform(_ effect: Effect) {
        if case .stop(let agent, _) = effect {
            embedded.world.recorder?.end()
            cluster.crash(cluster.agents[agent])
        } else if case .adjustApplication(let process) = effect {
            onApplicationChange?(process)
        } else if !probes.perform(effect) {
            socketNetwork.perform(effect)
        }
    }

    /// Lets a closure start the scripts of health checks; nil to leave those checks out.
    package func startCheckScripts(with start: CheckScript.Starter?) {
        probes.startScript = start
    }

    /// Sends a request from an agent's machine, whether that agent runs or not.
    package func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        probes.fetch(request, at: agent, completion: completion)
    }

    /// Serves HTTP at port 80 of a new host, which no fault affects, and returns its address. There can be 254.
    package func serve(at host: String, _ handler: @escaping RequestHandler) throws(FakeConsulError) -> String {
        let address = VirtualAddress(host: "127.0.254.\(outsideServers.count + 1)", port: 80)
        try socketNetwork.declareHost(host, as: address.host)

        let server = VirtualHandlerServer(on: socketNetwork, handler: handler)
        outsideServers.append(server)
        socketNetwork.add(server.listener(at: address, as: .init(isOwn: true)))
        return address.text
    }

    /// Returns the host to which `serve(at:_:)` has given an address; nil for any other address.
    package func servedHost(at address: String) -> String? {
        address.hasPrefix("127.0.254.") ? socketNetwork.hosts.first { $0.value == address }?.key : nil
    }

    private func exporterListener(of agent: Int) -> ClientNetwork.Listener {
        let server = exporters[agent] ?? VirtualHandlerServer(on: socketNetwork, handler: exporter(of: agent))
        exporters[agent] = server

        let address = VirtualAddress(host: VirtualAddress.anyHost, port: Self.exporterPort)
        return server.listener(at: address, as: .init(agent: agent, isOwn: true))
    }

    /// Writes out the rest of the recording, if there is one.
    package func endRecording() {
        driver.world.recorder?.end(because: "the scenario finished")
    }

    /// Cancels all timers. They hold the scenario, which holds the testbed, so neither would be freed.
    package func cancelTimers() {
        embedded.cancelAll()
    }

    /// Moves the clock from event to event until the condition holds. Returns false if it does not hold in time.
    package func advance(within limit: Duration, until condition: () -> Bool) -> Bool {
        embedded.advance(within: limit, until: condition)
    }

    /// The time of the next event; nil if there is none.
    package var nextEvent: Instant? { embedded.nextEvent }

    package func advance(by duration: Duration) {
        embedded.advance(by: duration)
    }

    /// Returns the paths of Consul's settings with this name, such as `["performance", "raft_multiplier"]`.
    package static func settings(named name: String) -> [[String]] {
        Stanza.root.paths(of: name)
    }
}
