// SPDX-License-Identifier: MIT

/// Restarts that take time: a process stops, stays down, and starts again.
extension Cluster {
    /// Stops a process, and starts it again once it has been down for the restart's downtime.
    func beginRestart(of number: Int, _ restart: PendingRestart, graceful: Bool) {
        if graceful, let instance = instances[number] {
            deregister(instance)
        }

        if graceful, number < Instance.first, links[MachineID(number)] == .running {
            restartAfterExit(agents[number], restart)
            return stopGracefully(agents[number])
        }

        if graceful, let process = applications[number], process.state != .dead {
            faults.addRestart(restart, of: number)
            return terminateApplication(number)
        }

        kill(number)
        faults.addRestart(restart, of: number)
        scheduleStart(of: number)
    }

    /// Starts an agent again after its running process has exited and the downtime has passed.
    func restartAfterExit(_ agent: Agent, _ restart: PendingRestart) {
        let number = agent.number
        faults.addRestart(restart, of: number)
        agent.onExit = { cluster in cluster.scheduleStart(of: number) }
    }

    /// Kills the process of an agent, a service instance or an application, like `kill -9`.
    func kill(_ number: Int) {
        if let instance = instances[number] {
            crash(instance)
        } else if applications[number] != nil {
            changeApplication(number, to: .dead)
        } else {
            crash(agents[number])
        }
    }

    /// Starts a new process of an agent, a service instance or an application.
    func startAgain(_ number: Int, _ restart: PendingRestart) {
        if let instance = instances[number] {
            return start(instance)
        }
        if applications[number] != nil {
            return runApplication(number)
        }
        if restart.hasNewAddress {
            agents[number].formerAddresses.insert(agents[number].identity.address)
            agents[number].identity.changeAddress()
        }

        self.restart(agents[number], wipingData: restart.wipesData, replayTime: restart.replayTime)
        if agents[number].faults.isFrozen {
            freeze(agents[number])
        }

        // Instances stay at the old address, so they can no longer rely on the node's.
        if restart.hasNewAddress {
            for instance in instances.all
            where instance.agent == number && instance.isRegistered
                && (instance.source != nil || instance.settings.usesNodeAddress || instance.advertised != nil)
            {
                register(instance)
            }
        }
    }

    /// Removes a pending restart without starting anything. Its fault ends with the last of its restarts.
    func cancelRestart(of number: Int) {
        guard let restart = faults.removeRestart(of: number) else { return }

        if let timer = restart.timer {
            machines.cancel(timer)
        }

        guard let id = restart.fault,
            !faults.restarts.values.contains(where: { $0.fault == id })
        else {
            return
        }

        undo(id)
    }

    /// Starts the processes of a restart that was undone. Those that are still stopping exit first.
    func endDowntime(of fault: ActiveFault) {
        for number in fault.agents {
            guard var restart = faults.restarts[number], restart.fault == fault.id else { continue }

            restart.fault = nil
            restart.downtime = min(restart.downtime, PendingRestart.defaultDowntime)
            faults.addRestart(restart, of: number)

            if restart.timer != nil {
                completeRestart(of: number)
            }
        }
    }

    /// Begins the downtime of a pending restart.
    func scheduleStart(of number: Int) {
        guard let downtime = faults.restarts[number]?.downtime else { return }
        let timer = machines.schedule(at: now + downtime) { cluster in
            cluster.completeRestart(of: number)
        }
        faults.setRestartTimer(timer, of: number)
    }

    /// Starts a process whose crash or leave has ended, unless its restart's downtime lasts longer.
    func completeRestartIfOverdue(of number: Int) {
        if faults.restarts[number]?.isOverdue == true {
            completeRestart(of: number)
        }
    }

    private func completeRestart(of number: Int) {
        guard var restart = faults.restarts[number] else { return }
        guard !faults.state(of: number).isDown else {
            cancelRestart(of: number)
            restart.fault = nil
            restart.isOverdue = true
            return faults.addRestart(restart, of: number)
        }

        // A service may have been scaled down meanwhile.
        if instances[number]?.exists != false {
            startAgain(number, restart)
        }
        cancelRestart(of: number)
    }
}
