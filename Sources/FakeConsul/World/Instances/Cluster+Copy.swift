// SPDX-License-Identifier: MIT

/// The service instances of a copied datacenter.
extension Cluster {
    /// The time that agents get to sync their instances before the simulation is ready.
    static let syncTime = Duration.seconds(5)
    /// The time that the cluster gets to detect the agents that have failed in the source.
    static let failureDetectionTime = Duration.seconds(120)

    /// Runs a new cluster until its catalog is that of the source, which is at `end`.
    func populate(from copy: DatacenterCopy, until end: Instant) {
        instances.reservedNames = Set(agents.map(\.name))
        let failed = zip(agents, copy.agents).filter { $1.hasFailed }
        if !failed.isEmpty {
            advance(to: end - Self.failureDetectionTime)
            let instances = addInstances(of: failed)
            advance(to: now + Self.syncTime)

            for (agent, _) in failed {
                crash(agent)
            }
            for instance in instances {
                crash(instance)
            }
        }

        advance(to: end - Self.syncTime)
        _ = addInstances(of: zip(agents, copy.agents).filter { !$1.hasFailed })
    }

    /// Returns true if an agent is down because it is in the source. No fault holds it, so healing doesn't start it.
    func isDownAsInSource(_ agent: Agent) -> Bool {
        links[agent.machine] == .dead && agent.configuration.sourceNode?.hasFailed == true
    }

    /// Removes those agents and their instances from a fault's target, unless it has no others. Otherwise, the crash of
    /// their rack would be rejected, and a deployment would wait for them forever.
    func withoutMachinesDownAsInSource(_ numbers: [Int]) -> [Int] {
        let others = numbers.filter { !isDownAsInSource(agents[instances[$0]?.agent ?? applications[$0]?.agent ?? $0]) }
        return others.isEmpty ? numbers : others
    }

    /// The simulated addresses of a copy's nodes, and of its instances as `host:port`. If several instances have the
    /// same real address, such as one on loopback, only the first is listed.
    var copiedAddresses: [(real: String, simulated: String)] {
        let nodes = agents.compactMap { agent in
            agent.configuration.sourceNode.map { (real: $0.node.address, simulated: agent.identity.address) }
        }

        let services = instances.all.compactMap { instance -> (real: String, simulated: String)? in
            guard let service = instance.source?.service, instance.hasPort else { return nil }
            let nodeAddress = agents[instance.agent].configuration.sourceNode?.node.address ?? ""
            let host = service.address.isEmpty ? nodeAddress : service.address
            return host.isEmpty ? nil : (host.withPort(service.defaultPort), instance.location)
        }

        var seen: Set<String> = [""]
        return (nodes + services).filter { seen.insert($0.real).inserted }
    }

    private func addInstances(of nodes: [(Agent, SourceNode)]) -> [Instance] {
        var defaults: [String: InstanceSettings] = [:]
        let addresses = instances.addressRange
        var added: [Instance] = []
        for (agent, node) in nodes {
            // Unlike the node's other checks, this one is not from the configuration, so that it can be removed.
            if let check = node.checks.first(where: \.isMaintenance) {
                let token = registrationToken(configured: "", at: agent)
                withLocal(of: agent) { $0.setMaintenance(true, reason: check.notes, token: token, at: now) }
            }

            // Instances that share an address in the source, such as a service and its sidecar, also do so here.
            var hosts: [String: IPAddress] = [:]
            hosts[""] = addresses.address(ofNode: agent.number)
            hosts[node.node.address] = hosts[""]

            let counts = Dictionary(node.services.map { ($0.service.name, 1) }, uniquingKeysWith: +)
            let name = { (service: NodeService) in
                "\(service.name)/\(agent.name)" + (counts[service.name] == 1 ? "" : "/" + service.id)
            }

            for sources in node.processes {
                let service = sources[0].service
                var settings = defaults[service.name] ?? InstanceSettings(service.name)
                defaults[service.name] = settings
                settings.port = addresses.replacedPorts[service.defaultPort] ?? service.defaultPort

                let instance = instances.add(
                    settings,
                    name: name(service),
                    serviceID: service.id,
                    agent: agent.number,
                    preferring: hosts[service.address],
                    now: now
                )
                links.place(instance.machine, on: MachineID(instance.agent))

                if addresses.port == 0, hosts[service.address] == nil {
                    hosts[service.address] = instance.address
                }

                instance.source = sources[0]
                for source in sources.dropFirst() {
                    instances.add(source, named: name(source.service), to: instance)
                }

                markReady(instance)
                register(instance, status: "passing")
                added.append(instance)
            }

            // In a large cluster, anti-entropy may still be waiting for its turn.
            withLocal(of: agent) { $0.restartSync(after: .milliseconds(1), at: now) }
        }

        return added
    }
}

extension LocalAgent {
    /// Registers a copied instance. Its checks look like the source's, but probe the instance.
    ///
    /// - Parameter keepsStatus: false for a new process, whose checks start as critical.
    mutating func add(
        _ source: SourceService,
        as instance: Instance,
        token: String,
        keepsStatus: Bool,
        at now: Instant
    ) throws(ConsulError) {
        var service = source.service(at: instance.address, port: instance.port)
        // Without an address, clients have to use the node's, as they do in production.
        if source.service.address.isEmpty, service.address == node.address {
            service.address = ""
        }

        service.tags = instance.tags ?? service.tags
        try add(ServiceRegistration(service: service, token: token), at: now)

        for var check in source.checks {
            let probe = source.probe(for: check, at: instance.location)
            check.status = keepsStatus ? check.status : .critical
            try add(CheckRegistration(check: check, type: probe, token: token), at: now)
        }
    }
}
