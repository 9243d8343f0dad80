// SPDX-License-Identifier: MIT

/// Consul's view of service instances, which can differ from the state of their processes.
extension Cluster {
    /// The maximum length of the part of a check's output that a reason quotes.
    private static let maxOutputLength = 200

    /// Returns an instance's health in the catalog, and the reason if something is wrong.
    ///
    /// - Parameter catalog: the catalog of the instance's datacenter; nil if it has no servers.
    func health(of instance: Instance, in catalog: Catalog?) -> (status: InstanceState.Health, reason: String) {
        let node = instance.externalNode ?? agents[instance.agent].identity.nodeName
        guard let catalog, let listed = catalog.service(instance.listedID, onNode: node)?.value.service else {
            return (.notRegistered, reasonForAbsence(of: instance))
        }

        let checks =
            catalog.checks(ofService: "", onNode: node) + catalog.checks(ofService: instance.listedID, onNode: node)
        let failing = checks.map(\.value).filter { $0.status != .passing }
        guard let worst = failing.first(where: { $0.status != .warning }) ?? failing.first else {
            let address = listed.address.isEmpty ? catalog.node(named: node)?.value.address ?? "" : listed.address
            let location = address.withPort(listed.defaultPort)
            return (
                .passing, instance.hasPort && !instance.isReached(at: location) ? "Consul lists it at \(location)" : ""
            )
        }

        let output = worst.output.prefix(Self.maxOutputLength).prefix { !$0.isNewline }
        let reason = "check \(worst.id) is \(worst.status.name)" + (output.isEmpty ? "" : ": \(output)")
        return (worst.status == .warning ? .warning : .critical, reason)
    }

    /// Returns the first node or instance of a copy that has not made it into the catalog, or nil if all have. The
    /// user's settings can prevent that, for example with an agent token that the source doesn't have.
    func difference(from copy: DatacenterCopy) -> String? {
        let catalog = newestStore(of: copy.datacenter)?.catalog
        let prefix = "the copy differs from its source, probably because of the agents' settings: "

        // Autopilot may have removed a failed server already, as it is about to in the source.
        func mayBeRemoved(_ agent: Agent) -> Bool {
            agent.identity.isServer && isDownAsInSource(agent)
        }

        // The leader also registers nodes, but only their agents add the tagged addresses.
        let unregistered = agents.first {
            !mayBeRemoved($0) && catalog?.node(named: $0.name)?.value.taggedAddresses == nil
        }
        if let agent = unregistered {
            return prefix + "the agent \(agent.name) could not register its node"
        }

        let missing = instances.all.first { instance in
            let agent = agents[instance.agent]
            return !mayBeRemoved(agent) && catalog?.service(instance.serviceID, onNode: agent.name) == nil
        }
        return missing.map { prefix + "\($0.name) is missing, because \(health(of: $0, in: catalog).reason)" }
    }

    private func reasonForAbsence(of instance: Instance) -> String {
        let agent = agents[instance.agent]
        if !instance.isRegistered {
            return instance.listenError == nil ? "it has deregistered" : "it failed to listen"
        }
        if links[agent.machine] != .running {
            return "its agent \(agent.name) is \(links[agent.machine].rawValue)"
        }
        if let error = instance.registrationError {
            return "its registration failed: \(error)"
        }
        if agent.local.state.service(instance.serviceID) == nil {
            return "its agent \(agent.name) no longer has its registration"
        }

        return "its agent \(agent.name) has not synced it to the catalog yet"
    }
}
