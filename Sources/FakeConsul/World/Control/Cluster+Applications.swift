// SPDX-License-Identifier: MIT

/// The lifecycle of application processes. Their state follows from the fault table.
extension Cluster {
    /// Declares a process and starts it. On a machine that is frozen or has no power, it runs when that fault ends.
    func addApplication(_ name: String, at agent: Int) throws(FakeConsulError) {
        guard agents.indices.contains(agent) else { throw FakeConsulError("unknown agent \(agent)") }
        guard applications.all.count < ApplicationProcess.maxCount else {
            throw FakeConsulError("a simulation can have at most \(ApplicationProcess.maxCount) processes")
        }
        guard (try? AgentSelector(name)) == .named(name) else {
            throw FakeConsulError("\(GoQuote.quote(name)) is not a valid process name: a selector could not name it")
        }
        guard applications.named(name) == nil, instances.named(name) == nil, instances.of(name).isEmpty,
            !agents.contains(where: { $0.name == name })
        else {
            throw FakeConsulError("\(GoQuote.quote(name)) is already the name of a process, an agent or a service")
        }

        let number = applications.add(name, at: agent)
        links[MachineID(number)] = .dead
        for fault in faults.active where fault.wholeMachines.contains(agent) {
            faults[fault.id]?.setAgents(fault.agents + [number])
        }
        applyFaults(toApplication: number)
    }

    func applyFaults(toApplication number: Int) {
        if faults.state(of: number).isDown {
            changeApplication(number, to: .dead)
        } else if faults.restarts[number] != nil {
            completeRestartIfOverdue(of: number)
        } else {
            runApplication(number)
        }
    }

    /// Starts a process unless it is alive, and freezes or resumes it as its faults demand.
    func runApplication(_ number: Int) {
        if applications[number]?.state == .dead {
            changeApplication(number, to: .running)
        }
        changeApplication(number, to: faults.state(of: number).isFrozen ? .frozen : .running)
    }

    func changeApplication(_ number: Int, to state: MachineCondition) {
        guard let process = applications.change(number, to: state) else { return }

        links[MachineID(number)] = state
        effects.append(.adjustApplication(process))
        record(.process(agent: number, state))
    }
}
