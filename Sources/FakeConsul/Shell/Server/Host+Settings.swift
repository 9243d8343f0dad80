// SPDX-License-Identifier: MIT

import FakeConsulLibC

/// Applies the settings that concern the shell: certificates and connection limits.
extension Host {
    /// Loads the certificates for HTTPS, if the configuration has HTTPS listeners.
    ///
    /// - Parameter certificates: those to present instead of a certificate from the Connect CA.
    package func openTLS(
        _ configuration: AgentConfiguration,
        _ certificates: LoopbackCertificates? = nil
    ) throws(IOError) {
        guard configuration.ports.https >= 0, !configuration.addresses.https.isEmpty else { return }

        // The agents of one process share their certificates.
        let fixed = certificates.map { AutoTLSCertificate(chain: $0.certificate, key: $0.key, roots: $0.authority) }
        let isIssued = fixed != nil || configuration.usesAutoTLS || configuration.servesPeeringCertificate
        let autoTLS = { [weak self] in fixed ?? self?.ownAgents.lazy.compactMap(\.autoTLSCertificate).first }
        listeners.tls = try TLSAcceptor(
            configuration.tls.https,
            timeout: configuration.limits.httpsHandshakeTimeout,
            autoTLS: isIssued ? autoTLS : nil
        )
    }

    /// Reloads an agent that has no configuration files. Only its certificates can have changed.
    ///
    /// - Returns: the error, which is also logged, or nil.
    func reload(_ agent: Int) -> String? {
        let old = ownAgent(agent).configuration
        var new = old
        new.tls.certificateExpiry = TLSMaterial.certificateExpiry(old.tls.internalRPC)
        world.reload(
            ownAgent(agent).number,
            with: new.tls.certificateExpiry == old.tls.certificateExpiry ? nil : new
        )

        let agent = ownAgent(agent)
        probeTLS.removeAll()

        do throws(IOError) {
            try listeners.tls?.reload(agent.configuration.tls.https)
            return nil
        } catch {
            let message = "Failed reloading tls configuration: \(error.message)"
            world.cluster.log(
                .error,
                AgentLog.Line("agent", "Reload config failed", ["error": message]),
                of: agent
            )

            return message
        }
    }

    /// Gives an agent a new configuration, and rereads its data directory, which an operator may have changed. Health
    /// checks reload their certificates.
    package func reload(_ agent: Int, with new: AgentConfiguration) throws(IOError) {
        if isJoiningWorld {
            throw IOError("the agent is joining another cluster; try again")
        }
        if replication?.isDetached == true {
            throw IOError("the agent cannot reach a majority of the server processes; try again")
        }

        world.reload(ownAgent(agent).number, with: new, try storage[agent]?.registrations())
        probeTLS.removeAll()
        listeners.limitConnections(of: agent, with: new)
    }

    package var isClockPaused: Bool { clock.virtual.isPaused }

    // MARK: Programs that use the simulation

    /// Tells test fixtures that they run inside a simulation. `CONSUL_SIM_ADDR` can't, because users also export it.
    static let enclosingVariable = "FAKE_CONSUL_ENCLOSING"

    /// This process's environment, with Consul's client variables pointing to the simulation.
    package var environmentForPrograms: [String] {
        let configuration = plan.agents[0].configuration
        var settings: [(name: String, value: String?)] = [
            ("CONSUL_SIM_ADDR", listeners.controlAddress),
            ("CONSUL_SIM_TOKEN", configuration.simulation.token),
            (Self.enclosingVariable, listeners.controlAddress),
        ]
        settings += addressVariables(of: plan.defaultAgent, suffix: "")
        for (number, member) in plan.agents.enumerated().prefix(Self.maxExportedAgents) {
            // A single agent has the host's name.
            let name = plan.agents.count == 1 ? "s1" : member.name
            settings += addressVariables(of: number, suffix: Self.variableSuffix(ofAgent: name))
        }

        // On the real network, an inherited address can lead to a real Consul.
        let inherited = Environment.all.filter { !Environment.namesConsul($0) }
        return Self.environment(for: configuration, setting: settings, over: inherited)
    }

    /// Lets script checks, watches and `consul exec` find this simulation, and no other Consul. They get no token.
    package func isolateScripts() {
        externalTasks.scriptVariables = { [weak self] in
            self?.environmentForPrograms.filter { !$0.hasPrefix("CONSUL_HTTP_TOKEN=") } ?? []
        }
    }

    /// Returns this process's environment with these addresses, and without the settings for any other Consul.
    static func environment(
        for configuration: AgentConfiguration,
        setting addresses: [(name: String, value: String?)],
        over inherited: [String] = Environment.all
    ) -> [String] {
        let release = configuration.simulation.release
        let settings: [(name: String, value: String?)] =
            addresses + [
                ("CONSUL_HTTP_TOKEN", configuration.acl.isEnabled ? configuration.acl.tokens.initialManagement : nil),
                (ConsulRelease.environmentVariable, release == .defaultRelease ? nil : release.description),
                ("PATH", Self.searchPath),
            ]

        let isNested = Environment[Self.enclosingVariable] != nil
        let others = inherited.filter { variable in
            let name = variable.prefix { $0 != "=" }
            if isNested, name.hasPrefix("CONSUL_HTTP_ADDR_") || name.hasPrefix("CONSUL_DNS_ADDR_") {
                return false
            }
            return !Self.clientVariables.contains(String(name)) && !settings.contains { $0.name == name }
        }

        return others
            + settings.compactMap { name, value in
                value.flatMap {
                    $0.isEmpty ? nil : "\(name)=\($0)"
                }
            }
    }

    /// Returns the end of the names of an agent's own variables, such as `_C1`.
    package static func variableSuffix(ofAgent name: String) -> String {
        "_" + name.uppercased().map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }
    }

    /// The system limits the size of an environment.
    private static let maxExportedAgents = 1_000

    private func addressVariables(of agent: Int, suffix: String) -> [(name: String, value: String?)] {
        let http = listeners.addresses(of: agent).first.map { $0.contains("/") ? "unix://" + $0 : $0 }
        let dns = listeners.addresses(of: agent, for: .dns).first
        return [("CONSUL_HTTP_ADDR" + suffix, http), ("CONSUL_DNS_ADDR" + suffix, dns)]
    }

    /// This process's PATH with the executable's directory appended, so that the command can call `fake-consul`.
    private static var searchPath: String? {
        let path = Environment["PATH"]
        let program = CommandLine.arguments[0]

        // A program that was called without a path is on the PATH already.
        guard let path, program.contains("/"), let location = Files.realPath(of: program) else { return path }
        let folder = Files.directory(of: location)
        let isOnPath = path.split(separator: ":").contains { $0 == folder }
        return isOnPath || folder.contains(":") ? path : path + ":" + folder
    }

    /// The variables that Consul clients would use to reach a different Consul.
    private static let clientVariables: Set<String> = [
        "CONSUL_SIM_MANAGEMENT_TOKEN", "CONSUL_HTTP_TOKEN", "CONSUL_HTTP_TOKEN_FILE", "CONSUL_HTTP_AUTH",
        "CONSUL_HTTP_SSL", "CONSUL_HTTP_SSL_VERIFY",
        "CONSUL_CACERT", "CONSUL_CAPATH", "CONSUL_CLIENT_CERT", "CONSUL_CLIENT_KEY", "CONSUL_TLS_SERVER_NAME",
        "CONSUL_GRPC_ADDR", "CONSUL_GRPC_CACERT", "CONSUL_GRPC_CAPATH", "CONSUL_NAMESPACE", "CONSUL_PARTITION",
    ]
}
