// SPDX-License-Identifier: MIT

extension Host {
    /// The settings that the shell applies only once.
    private static let startupSettings = [
        "addresses", "advertise_addr", "audit", "bind_addr", "client_addr", "enable_syslog", "log_file", "log_json",
        "log_level", "pid_file", "ports", "simulation", "tls", "unix_sockets",
    ]

    /// Reads the seed data again, and returns a plan with it. Returns nil if no file has changed.
    ///
    /// - Throws: `FakeConsulError` if a file is invalid, or a change needs a restart.
    package func planWithNewSeedData() throws(FakeConsulError) -> WorldPlan? {
        guard let old = plan.agents.first?.configuration.simulation.seedData, let inputs = old.inputs else {
            return nil
        }

        do throws(FormatError) {
            let current = try inputs.environment.readSeedData(old.path)
            guard current.files != old.files || current.skipped != old.skipped else { return nil }

            let new = try makePlan(for: AgentConfiguration.load(inputs).configuration)

            // Only an agent finds some errors, such as a check for an unknown service.
            var trial = new
            trial.recording = nil
            if let error = World(trial, now: now, keepsHistory: false).startError {
                throw FormatError(error)
            }

            return new
        } catch {
            throw FakeConsulError("nothing was reset: " + error.message)
        }
    }

    /// Returns the current plan with another configuration for the same agents and listeners.
    private func makePlan(for configuration: AgentConfiguration) throws(FormatError) -> WorldPlan {
        let before = plan.agents[0].configuration.settingsWithoutSeedData
        let after = configuration.settingsWithoutSeedData
        if let key = Self.startupSettings.first(where: { before[$0] != after[$0] }) {
            throw FormatError("the seed data changes the setting \(key), which needs a restart")
        }

        var fresh = WorldPlan(configuration, seed: plan.seed, nodeIDs: plan.agents.map(\.identity.nodeID))
        fresh.instanceAddresses = plan.instanceAddresses

        var new = plan
        for (number, old) in plan.agents.enumerated() {
            var agent = fresh.agents[number]
            try reject(
                if: agent.name != old.name || agent.identity.datacenter != old.identity.datacenter,
                "the seed data changes the name of the datacenter or the node, which needs a restart"
            )
            agent.durable = old.durable
            agent.configuration.tls = old.configuration.tls
            agent.identity.listeners = old.identity.listeners
            agent.identity.httpAddress = old.identity.httpAddress
            new.agents[number] = agent
        }
        return new
    }
}

extension AgentConfiguration {
    fileprivate var settingsWithoutSeedData: JSONValue {
        var tree = simulation.sharedSettings ?? settings
        for key in ["seed_keys", "seed_records", "seed_services", "seed_checks"] {
            tree.remove("simulation." + key)
        }
        return tree.json
    }
}
