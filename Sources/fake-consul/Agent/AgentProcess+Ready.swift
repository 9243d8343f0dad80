// SPDX-License-Identifier: MIT

import FakeConsul

/// Writes the ready file (`-sim-ready-file`), which lists the agents' addresses.
extension AgentProcess {
    /// The interval between two checks for a leader.
    private static let pollInterval = Duration.milliseconds(20)

    /// Calls the closure when every datacenter that can elect a leader has one. Does not wait if the simulation starts
    /// paused or cold.
    func whenReady(_ body: @escaping (AgentProcess) -> Void) {
        let settings = configuration.simulation
        if settings.startsPaused || settings.startsCold || host.hasLeaders {
            return body(self)
        }
        loop.schedule(after: Self.pollInterval, owner: self) { $0.whenReady(body) }
    }

    /// Notifies systemd that the agents are ready, and writes the ready file.
    func announceReady() {
        isReady = true
        // The startup log may have pushed the banner off the screen.
        writeLog(.info, "Web UI started", ["url": "http://\(host.listeners.controlAddress)"])
        startRandomFaults()
        notifier?.notify(.ready)
        writeReadyFile()
    }

    func writeReadyFile() {
        let path = configuration.simulation.readyFile
        if path.isEmpty {
            return
        }

        do throws(IOError) {
            try OutputKind.readyFile.write(host.readyFile + [0x0a], to: path)
        } catch {
            writeLog(.error, Self.errorMessage(ofReadyFile: error))
            stop(with: 1)
        }
    }

    /// Throws if the ready file cannot be written, because a script that waits for it would hang forever.
    static func checkReadyFile(of configuration: AgentConfiguration) throws(FakeConsulError) {
        let path = configuration.simulation.readyFile
        guard !path.isEmpty else { return }

        do throws(IOError) {
            try OutputKind.readyFile.requireWritable(path)
        } catch {
            throw FakeConsulError(.startFailed, errorMessage(ofReadyFile: error))
        }
    }

    private static func errorMessage(ofReadyFile error: IOError) -> String {
        "Failed to write the ready file: \(error.message)"
    }
}

extension Host {
    var hasLeaders: Bool {
        Set(plan.electableServers.map(\.identity.datacenter)).allSatisfy(hasReadyLeader)
    }

    /// Returns the startup banner: one line per agent, without a trailing newline.
    func banner(seed: UInt64) -> String {
        var lines = [("Version", "'\(plan.agents[0].identity.release)'"), ("Seed", "\(seed)")]
        let groups = world.cluster.overview.groups
        for (agent, plan) in plan.agents.enumerated() where groups.isEmpty || plan.identity.isServer {
            let identity = plan.identity
            let http = listeners.addresses(of: agent).joined(separator: " ")
            let https = listeners.addresses(of: agent, for: .https).joined(separator: " ")
            let dns = listeners.addresses(of: agent, for: .dns).map { ", DNS: " + $0 }.joined()
            let location =
                "\(identity.isServer ? "server" : "client") in '\(identity.datacenter)' at \(identity.address)"
            let ports = "HTTP: \(http.isEmpty ? "none" : http)\(https.isEmpty ? "" : ", HTTPS: " + https)\(dns)"
            lines.append((plan.name, "\(location) (\(ports))"))
        }

        for group in groups {
            let first = group.agents.prefix { !" ,".contains($0) }
            let hint =
                group.http.isEmpty ? "no ports yet: `fake-consul sim listen \(first)`" : "HTTP: \(group.http) ..."
            lines.append((group.agents, "\(counted(group.count, "client")) in '\(group.datacenter)' (\(hint))"))
        }

        let body =
            lines
            .map { "    " + AgentConfiguration.aligned($0.0) + ": " + $0.1 }
            .joined(separator: "\n")

        return "==> Starting a simulated Consul cluster...\n" + body + "\n" + bannerFooter
    }

    /// A line for each service that has instances: `web: 5 instances, 127.64.0.1:7380 to 127.64.0.5:7380`.
    private var instanceLines: String {
        plan.agents[0].configuration.simulation.instances
            .map { group in
                let own = world.instanceLocations(of: group)
                let locations = own.count > 1 ? "\(own[0]) to \(own[own.count - 1])" : own[0]
                let message = "\(counted(own.count, "instance")), \(locations)"
                return "    " + AgentConfiguration.aligned(group.label) + ": " + message + "\n"
            }
            .joined()
    }

    /// The description of the datacenter that the simulation copies; empty if there is none.
    private var copyLines: String {
        guard var lines = plan.copy?.summary else { return "" }

        lines += copyWarnings
        return "==> Copy of " + lines.joined(separator: "\n    ") + "\n"
    }

    private var tokenLines: String {
        guard let token = plan.agents[0].configuration.createdManagementToken else { return "" }
        return "==> ACLs are enabled. For full access, set:\nexport CONSUL_HTTP_TOKEN=\(token)\n"
    }

    /// The line that shows the `raft_multiplier`. Empty for a single client agent, which holds no elections.
    private var timingLine: String {
        guard let server = plan.agents.first(where: \.identity.isServer) else { return "" }
        let multiplier = server.configuration.performance.raftMultiplier
        let isDefault = multiplier == AgentConfiguration.Performance.defaultRaftMultiplier
        let timing = "raft_multiplier \(multiplier)" + (isDefault ? " (Consul's default)" : "")
        return "    " + AgentConfiguration.aligned("Timing") + ": " + timing + "\n"
    }

    /// The end of the banner: the timing, the instances, the web UI's address, a line to paste into a shell, and
    /// Consul's last line before the log.
    var bannerFooter: String {
        let port = AgentConfiguration.controlPorts.lowerBound
        let shell =
            listeners.isControlPortTaken
            ? "Port \(port) is in use, possibly by another simulation. "
                + "To use `fake-consul sim` with this one, set:"
            : "To use `fake-consul sim` from another shell, set:"

        return timingLine + instanceLines + copyLines + tokenLines + """
            ==>\u{20}
            ==> Web UI (inspect the cluster, inject faults): http://\(listeners.controlAddress)
            ==> \(shell)
            export CONSUL_SIM_ADDR=\(listeners.controlAddress)
            ==> Log data will now stream in as it occurs:

            """
    }
}
