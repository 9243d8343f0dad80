// SPDX-License-Identifier: MIT

/// The values of an agent's command-line flags, as input for its configuration.
package struct AgentFlags: Sendable {
    package var isDevMode = false
    /// True if the files of production agents describe a whole cluster, instead of this agent. See `Site`.
    package var translatesSite = false
    /// True if the agent starts without a leader, unless its files have settings for the simulation.
    package var prefersColdStart = false
    /// The configuration files and directories, in the order of the flags.
    package var configurationPaths: [String] = []
    /// The format of all files; nil to use each file's extension.
    package var format: ConfigurationFormat?
    /// The values of `-hcl`, which are applied after the files.
    package var fragments: [String] = []
    /// True if a fragment can also be JSON. Consul reads all as HCL, which nests some JSON objects differently.
    package var detectsJSON = false
    /// The values of list flags. Lists from files are appended to them.
    package var lists = ConfigurationTree()
    package var values = ConfigurationTree()
    package var warnings: [String] = []
    /// The value of `-config-format`, even if it is invalid.
    package var formatName = ""
    /// The value of `-sim-random-faults`.
    package var randomFaultsDuration: Duration?
    /// The names in `-sim-random-faults-without`.
    package var excludedFaults: [String] = []

    package init() {}

    /// Returns `-dev` and the `-sim-...` flags for these settings of the `simulation` stanza.
    static func development(simulation: [String: ConfigurationTree.Value] = [:]) -> AgentFlags {
        var flags = AgentFlags()
        flags.isDevMode = true
        for (key, value) in simulation {
            flags.values.set(["simulation", key], to: value)
        }
        return flags
    }

    /// True without `-dev` and `-sim-...` flags.
    package var isProductionCommandLine: Bool { !isDevMode && !values.has("simulation") && randomFaultsDuration == nil }

    /// True if a `-sim-...` flag gives the agents of a cluster.
    package var describesCluster: Bool {
        ["servers", "clients", "datacenters", "from"].contains(where: values.table("simulation").has)
    }

    var fragmentSources: [ConfigurationSource] {
        fragments.enumerated().map { index, text in
            let format = detectsJSON ? ConfigurationFormat(guessing: text) : .hcl
            return ConfigurationSource(name: "flags-\(index).hcl", format: format, text: Array(text.utf8))
        }
    }

    /// Merges the lists from flags, the files, the other flags and the `-hcl` fragments, in this order.
    func settings(
        with files: [ConfigurationSource],
        _ release: ConsulRelease,
        _ report: ConfigurationReport
    ) throws(FormatError) -> ConfigurationTree {
        var tree = lists
        for source in files {
            tree.merge(try source.read(report, release))
        }

        values.warnAboutIgnoredKeys(report)
        tree.merge(values)

        for source in fragmentSources {
            tree.merge(try source.read(report, release))
        }

        // These keys don't count, because the user hasn't chosen them. Our container image always sets the release.
        let implied: [String] = ["consul_version", "salt"]
        if prefersColdStart, tree.table("simulation").json.members.allSatisfy({ implied.contains($0.name) }) {
            tree.set(["simulation", "cold_start"], to: .bool(true))
        }

        return tree
    }

    /// Validates `-config-format`. As in Consul, this happens when the files are loaded.
    package func checkFormat() throws(FormatError) {
        guard formatName.isEmpty || format != nil else {
            throw FormatError("config: -config-format must be either 'hcl' or 'json'")
        }
    }
}
