// SPDX-License-Identifier: MIT

import FakeConsul

/// The command after `--`. It is a job whose first request starts the scenario, and whose exit ends it.
extension ProgramSet {
    /// The start of the failure's text if the command has exited with an error.
    static let commandFailure = "the command exited with status"
    /// The exit statuses of a command that `timeout`, SIGINT or SIGTERM has ended.
    private static let stopStatuses: [Int32] = [124, 130, 143]

    /// It comes after the programs of the file.
    var command: Replica? { run.scenario.command == nil ? nil : replicas.last }
    var isCommandRunning: Bool { command?.runningSince != nil }

    /// Starts the command, and the scenario's clock when that is due.
    func startCommand(_ command: Replica) {
        // The first request may be unable to arrive, or be that of another program.
        let isBlocked = !run.timeline.faults.isEmpty && testbed.journal.hasClosedPort
        let startsNow = isBlocked || replicas.count > 1 || testbed.journal.exposure.requests > 0
        run.after(startsNow ? .zero : StepRunner.conditionTimeout) { [run] in run.begin() }
        testbed.journal.afterNextRequest { [weak run] in run?.begin() }
        testbed.journal.observeReadsWithoutLeader { [weak self] in self?.readsWithoutLeader += 1 }

        // Otherwise, its faults would change what the expectations measure.
        testbed.guardControl { [weak self] isReset in
            guard let run = self?.run, !run.isOver, isReset || run.actions.runningCommands == 0 else { return nil }

            let reason =
                "the command tried to \(isReset ? "reset the cluster" : "change the faults"), but only the scenario may "
                + "do that: run such a test suite with `fake-consul run`, without random faults"
            run.after(.zero) { run.abort(because: reason) }
            return reason
        }

        command.startUnsupervised()
        record(.running, of: replicas.count - 1)
    }

    func commandExited(with status: Int32) {
        run.begin()
        record(status == 0 ? .gone : .down, of: replicas.count - 1)
        clientRules?.stopOtherClients()
        if Self.stopStatuses.contains(status) {
            run.recordDoubt(
                "the exit status",
                "\(Self.commandFailure) \(status), but it was stopped, so its result is unknown"
            )
        } else if status != 0 {
            run.recordViolation("\(Self.commandFailure) \(status)", dependingOn: .programs)
        }

        run.setEnd(run.now.roundedDown(to: .milliseconds(1)) + .milliseconds(1), because: .commandExit)
        // Only programs need real time. The simulated clients can have the rest of theirs faster.
        if replicas.count == 1 {
            testbed.controlClock(.resume(rate: 20))
        }
    }
}
