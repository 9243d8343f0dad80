// SPDX-License-Identifier: MIT

/// The surroundings of a program under test.
extension Testbed {
    /// Adds a line of a program's output to the timeline, if there is one.
    package func noteOutput(_ line: String, from source: String) {
        driver.world.timeline?.noteOutput(line, from: source)
    }

    /// Calls a closure when a fault that selects an agent's whole machine starts or ends. An instantaneous fault only
    /// starts. The closure must not change the simulation.
    package func observeMachineFaults(_ observe: @escaping (Fault, _ agent: Int, _ isOver: Bool) -> Void) {
        cluster.addObserver { cluster, observation in
            guard case .fault(let fault, let isOver) = observation else { return }

            for agent in fault.wholeMachines.sorted() where cluster.agents.indices.contains(agent) {
                observe(fault.fault, agent, isOver)
            }
        }
    }

    /// Returns true unless an agent's machine has lost power or is frozen.
    package func isMachineRunning(of agent: Int) -> Bool {
        !cluster.faults.active.contains { $0.stoppedMachines.contains(agent) }
    }

    /// Throws Consul's error if a configuration file could not have this service.
    package static func check(service: JSONValue) throws(FakeConsulError) {
        _ = try definitions(of: service)
    }

    private static func definitions(of service: JSONValue) throws(FakeConsulError) -> [JSONValue] {
        do {
            return try AgentConfiguration.development(JSONValue.object([("service", service)]).orderedJSON).services
        } catch {
            throw FakeConsulError(error.message)
        }
    }

    /// Adds a service to an agent's configuration, so that the agent registers it now, and at each start.
    ///
    /// - Parameter service: as in a configuration file. Without a token, it gets one with all permissions.
    package func configure(service: JSONValue, at number: Int) throws(FakeConsulError) {
        let agent = cluster.agents[number]
        let token = cluster.registrationToken(configured: service.text("token"), at: agent)
        let members = service.members.filter { $0.name != "token" } + [("token", .string(token))]
        let definitions = try Self.definitions(of: .object(members))
        agent.configuration.services += definitions
        guard cluster.links[agent.machine] != .dead else { return }

        cluster.withLocal(of: agent) { local in
            for definition in definitions {
                local.load(.service(definition), at: now)
            }
            local.drainSignals(at: now)
        }
        driver.perform()
        if let error = agent.local.definitionError {
            throw FakeConsulError(error)
        }
    }

    /// Lets the instances of these services accept connections at any port. Real sockets are not affected.
    package func setServicesAtAnyPort(_ services: [String]) {
        cluster.instances.servicesAtAnyPort = services
    }

    /// Returns the port at which a program has called such a service; nil if it has only used the registered one.
    package func substitutedPort(of service: String) -> Int? {
        cluster.instances.substitutedPorts[service]
    }

    /// Moves the instances of these agents to the other client agents, or else to the leader. Copied instances stay,
    /// and so do those that have their node's address.
    package func moveInstances(awayFrom agents: [Int]) {
        let movable = cluster.instances.all.filter { $0.source == nil && !$0.settings.usesNodeAddress }
        var counts = [Int](repeating: 0, count: cluster.agents.count)
        for instance in cluster.instances.all {
            counts[instance.agent] += 1
        }

        for instance in movable where agents.contains(instance.agent) {
            let datacenter = cluster.group(of: instance).datacenter
            let others = cluster.instanceHosts(in: datacenter).filter { !agents.contains($0) }
            let emptiest = others.min { counts[$0] < counts[$1] }
            guard let host = emptiest ?? state.leader(of: datacenter), !agents.contains(host) else { continue }

            counts[host] += 1
            cluster.withLocal(of: cluster.agents[instance.agent]) { local in
                local.remove(service: instance.serviceID)
                local.drainSignals(at: now)
            }
            cluster.instances.changeAgent(of: instance, to: host)
            cluster.links.place(instance.machine, on: MachineID(host))
            cluster.register(instance, status: "passing")
        }
        driver.perform()
    }
}
