// SPDX-License-Identifier: MIT

/// Checks the agents and instances that a scenario's steps or random faults name, before any of them runs.
package final class StepValidator {
    private let world: World
    private var cluster: Cluster { world.cluster }
    /// The instances that a scenario will add by scaling, so that its other steps can name them.
    private var plannedInstances: [AgentDirectory.ServiceInstance] = []
    private var plannedProcesses = ApplicationProcesses()

    init(_ world: World) {
        self.world = world
    }

    /// Validates a fault against the cluster's agents. It is not yet known which server will lead when it is injected.
    ///
    /// Later validations accept the instances that the fault adds.
    package func check(_ fault: Fault) throws(FakeConsulError) {
        var resolver = makeResolver()
        switch fault {
        case .transferLeadership(let to?):
            _ = try Fault.candidates(to, &resolver)
        case .scale(let name, let count, _):
            let current = try fault.target(&resolver).agents.count
            try planInstances(count - current, of: name, in: resolver.directory)
        case .wire(let rule):
            let instances = cluster.instances.all.map(\.name) + plannedInstances.map(\.name)
            try rule.match.check(among: cluster.agents.map(\.name), instances)
        case .randomFaults(let kinds, _):
            // A schedule skips the faults that are rejected, which would hide a misspelled name.
            for case .fixed(let fault) in kinds.map({ $0.kind }) {
                try check(fault)
                if case .fail(let failure, _) = fault {
                    _ = try world.steps(of: failure)
                }
            }
        default:
            _ = try fault.target(&resolver)
        }
    }

    /// Returns two of these agents whose programs a fault would keep from talking to each other as usual.
    package func link(among agents: [Int], affectedBy fault: Fault) -> (Int, Int)? {
        switch fault {
        case .partition(_, .some, _), .oneWay(_, _, .some, _): return nil
        default: break
        }

        var resolver = makeResolver()
        guard let links = (try? fault.target(&resolver))?.links else { return nil }
        return agents.lazy.flatMap { a in agents.map { (a, $0) } }.first {
            links.contains(MachineID($0), MachineID($1))
        }
    }

    /// Returns the agents whose links a fault changes.
    package func machines(withLinksAffectedBy fault: Fault) -> [Int] {
        var resolver = makeResolver()
        guard let target = try? fault.target(&resolver), target.links != nil else { return [] }
        return target.agents
    }

    /// Returns the agents that a fault of the clock or the disk selects together with their machines.
    package func machines(withClockOrDiskOf fault: Fault) -> [Int] {
        switch fault {
        case .skewClock(let agents, _, _), .fillDisk(let agents), .slowDisk(let agents, _):
            var resolver = makeResolver()
            return (try? resolver.agents(agents.wholeMachines)) ?? []
        default:
            return []
        }
    }

    /// Lets later validations accept a process that has not started yet.
    package func plan(process name: String, at agent: Int) {
        _ = plannedProcesses.add(name, at: agent, restart: .never)
    }

    private func planInstances(_ count: Int, of name: String, in directory: AgentDirectory) throws(FakeConsulError) {
        guard count > 0 else { return }

        let (service, datacenter) = try directory.scaledGroup(name)
        let hosts = cluster.instanceHosts(in: datacenter)
        let known = directory.instances.count { $0.service == service }
        let total = cluster.instances.all.count + plannedInstances.count
        guard total + count <= InstanceSettings.maxInstances else {
            throw FakeConsulError("a simulation can have at most \(InstanceSettings.maxInstances) instances")
        }

        plannedInstances += (0..<count).map {
            AgentDirectory.ServiceInstance(
                number: Instance.first + total + $0,
                name: "\(service)-\(known + $0 + 1)",
                service: service,
                agent: hosts[(total + $0) % hosts.count]
            )
        }
    }

    package func check(_ selector: AgentSelector) throws(FakeConsulError) {
        var resolver = makeResolver()
        _ = try resolver.agents(selector)
    }

    /// Validates a selector for the machines of agents and processes.
    package func check(machines selector: AgentSelector) throws(FakeConsulError) {
        var resolver = makeResolver()
        resolver.applications = .machine
        _ = try resolver.agents(selector)
    }

    private func makeResolver() -> SelectorResolver {
        var directory = cluster.directory
        directory.assumeLeaders()
        for instance in plannedInstances {
            directory.add(instance)
        }
        directory.applications += plannedProcesses.all

        var resolver = SelectorResolver(at: directory, random: SeededRandom(seed: 0))
        resolver.holder = { _, datacenter in directory.members.lastIndex { $0.datacenter == datacenter } }
        return resolver
    }
}
