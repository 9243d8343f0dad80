// SPDX-License-Identifier: MIT

/// The lifecycle of application processes. Their state follows from the fault table and their own exits.
extension Cluster {
    /// Declares a process and starts it. On a machine that is frozen or has no power, it runs when that fault ends.
    func addApplication(_ name: String, at agent: Int, restart: RestartPolicy) throws(FakeConsulError) {
        guard agents.indices.contains(agent) else { throw FakeConsulError("unknown agent \(agent)") }
        guard applications.all.count < ApplicationProcess.maxCount else {
            throw FakeConsulError("a simulation can have at most \(ApplicationProcess.maxCount) processes")
        }
        guard (try? AgentSelector(name)) == .named(name) else {
            throw FakeConsulError(
                "\(GoQuote.quote(name)) is not a valid process name, because faults reserve it for selecting agents, "
                    + "or can't parse it. Choose a plain word, such as \"app\""
            )
        }
        guard applications.named(name) == nil, instances.named(name) == nil, instances.of(name).isEmpty,
            !agents.contains(where: { $0.name == name })
        else {
            throw FakeConsulError("\(GoQuote.quote(name)) is already the name of a process, an agent or a service")
        }

        let number = applications.add(name, at: agent, restart: restart)
        links[MachineID(number)] = .dead
        for fault in faults.active where fault.stoppedMachines.contains(agent) {
            faults[fault.id]?.setAgents(fault.agents + [number])
        }
        applyFaults(toApplication: number)
    }

    /// Ends a process at its own request, and schedules its next start if its policy has one.
    func exitApplication(_ name: String, status: Int, reason: String) throws(FakeConsulError) {
        guard let process = applications.named(name), process.state != .dead else {
            throw FakeConsulError("no process \(GoQuote.quote(name)) is running")
        }

        var exit = ApplicationProcess.Exit(status: status, reason: String(reason.prefix(4_000)))
        if process.isTerminating, status == ApplicationProcess.terminatedStatus {
            exit.isTermination = true
            exit.reason = reason.isEmpty ? "killed by SIGTERM" : exit.reason
        }
        applications.setExit(exit, of: process.number)

        if !process.isTerminating, process.restart.restarts(afterStatus: status) {
            beginRestart(of: process.number, PendingRestart(downtime: process.restart.delay), graceful: false)
        } else {
            kill(process.number)
        }
    }

    /// Sends SIGTERM to a live process, and kills it unless it exits within the grace period.
    func terminateApplication(_ number: Int) {
        // systemd also sends SIGCONT.
        runApplication(number)
        guard let process = applications.terminate(number) else { return }

        effects.append(.adjustApplication(process))
        _ = machines.schedule(at: now + ApplicationProcess.gracePeriod) { cluster in
            if let latest = cluster.applications[number], latest.incarnation == process.incarnation,
                latest.isTerminating
            {
                cluster.applications.setExit(.forced, of: number)
                cluster.kill(number)
            }
        }
    }

    func applyFaults(toApplication number: Int) {
        let state = faults.state(of: number)
        if state.hasLeft, !state.isCrashed, applications[number]?.state != .dead {
            terminateApplication(number)
        } else if state.isDown {
            // A machine that boots also starts the processes that had exited.
            applications.setExit(nil, of: number)
            changeApplication(number, to: .dead)
        } else if faults.restarts[number] != nil, applications[number]?.isTerminating == false {
            completeRestartIfOverdue(of: number)
        } else if applications[number]?.exit == nil {
            // If its leave has ended while it is still stopping, it exits first.
            if applications[number]?.isTerminating == true, faults.restarts[number] == nil {
                faults.addRestart(PendingRestart(), of: number)
            }
            runApplication(number)
        }
    }

    /// Starts a process unless it is alive, and freezes or resumes it as its faults demand.
    func runApplication(_ number: Int) {
        if applications[number]?.state == .dead {
            applications.setExit(nil, of: number)
            changeApplication(number, to: .running)
        }
        changeApplication(number, to: faults.state(of: number).isFrozen ? .frozen : .running)
    }

    func changeApplication(_ number: Int, to state: MachineCondition) {
        let wasTerminating = applications[number]?.isTerminating == true
        guard let process = applications.change(number, to: state) else { return }

        links[MachineID(number)] = state
        effects.append(.adjustApplication(process))
        record(.process(agent: number, state))
        if wasTerminating, state == .dead {
            if faults.state(of: number).isDown {
                applications.setExit(nil, of: number)
            }
            scheduleStart(of: number)
        }
    }

    /// Returns a resolver that also knows the holders of locks.
    func makeResolver(random: SeededRandom) -> SelectorResolver {
        var resolver = SelectorResolver(at: directory, random: random)
        resolver.holder = holder
        return resolver
    }

    /// Returns the number of the process that holds a lock, or else that of its session's agent.
    func holder(of key: String, in datacenter: String) -> Int? {
        guard let store = newestStore(of: datacenter), let id = store.kv.pairs[KVKey(key)]?.session, !id.isEmpty,
            let node = store.sessions[id]?.node,
            let agent = agents.first(where: { $0.identity.nodeName == node && $0.identity.datacenter == datacenter })
        else { return nil }

        let newestFirst = (journal.dropped..<journal.total).reversed().lazy.map { self.journal.record($0 + 1) }
        if case let acquisition?? = newestFirst.first(where: { $0?.query.contains("acquire=" + id) == true }) {
            return acquisition.process.flatMap(applications.named)?.number ?? agent.number
        }

        // It was acquired long ago, or in a transaction.
        let local = applications.all.filter { $0.agent == agent.number }
        return local.count == 1 ? local[0].number : agent.number
    }
}
