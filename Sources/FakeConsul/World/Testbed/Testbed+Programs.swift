// SPDX-License-Identifier: MIT

/// The surroundings of a program under test.
extension Testbed {
    /// Adds a line of a program's output to the timeline, if there is one.
    package func noteOutput(_ line: String, from source: String) {
        driver.world.timeline?.noteOutput(line, from: source)
    }

    /// Lets the instances of these services accept connections at any port. Real sockets are not affected.
    package func setServicesAtAnyPort(_ services: [String]) {
        cluster.instances.servicesAtAnyPort = services
    }

    /// Moves the instances of these agents to the other client agents, or else to the leader. Copied instances stay,
    /// and so do those that have their node's address.
    package func moveInstances(awayFrom agents: [Int]) {
        let movable = cluster.instances.all.filter { $0.source == nil && !$0.settings.usesNodeAddress }
        for (turn, instance) in movable.filter({ agents.contains($0.agent) }).enumerated() {
            let datacenter = cluster.group(of: instance).datacenter
            let others = cluster.instanceHosts(in: datacenter).filter { !agents.contains($0) }
            guard let host = others.isEmpty ? state.leader(of: datacenter) : others[turn % others.count],
                !agents.contains(host)
            else { continue }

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
