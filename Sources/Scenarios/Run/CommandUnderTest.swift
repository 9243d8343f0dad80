// SPDX-License-Identifier: MIT

import FakeConsul

/// The command after `--`, such as a test suite. It runs in real time, and can control the simulation itself.
package final class CommandUnderTest {
    let arguments: [String]

    /// Called after the warm-up. The scenario's clock starts at the command's first request.
    package var launch: () -> Void = {}
    /// Runs the script of a `run` step, and reports its exit status.
    package var runScript: ((_ script: String, _ completion: @escaping (Int32) -> Void) -> Void)?
    /// Called once if only the command keeps the run from ending.
    package var onWait: () -> Void = {}
    /// Called with the faults that the final healing ends while the command runs.
    package var onHealing: ([String]) -> Void = { _ in }

    /// `doubt` is the reason why a status other than 0 is no failure.
    fileprivate(set) var exit: (status: Int32, doubt: String?)?
    /// The run up to its exit with an error, without the healing that follows at the same instant.
    fileprivate(set) var failure: (at: Duration, timeline: RunTimeline?)?
    /// True if it exited before the steps had ended.
    fileprivate(set) var hasExitedEarly = false
    /// True if it is being terminated because it has outlasted the scenario.
    fileprivate(set) var isStopping = false
    /// Its requests up to its latest reset of the cluster; nil if there was none.
    fileprivate(set) var exposureBeforeReset: Exposure?
    /// The number of resets after which the setup is still being restored.
    fileprivate(set) var pendingResets = 0
    /// The number of its reads that have avoided an outage, as they were meant to.
    fileprivate(set) var readsWithoutLeader = 0
    /// Its action that keeps expectations from being checked, such as `reset the cluster`.
    fileprivate(set) var interference: String?
    /// The number of its requests before the first step; nil until that has run.
    var requestsBeforeSteps: Int?
    fileprivate(set) var log = ProgramLog(keepsHistory: false)
    fileprivate var isAwaited = false

    /// Its name in reports.
    static let name = "the command"
    /// The start of the failure's text if it has exited with an error.
    static let failurePrefix = "the command exited with status"

    var isRunning: Bool { exit == nil }

    package init(_ arguments: [String]) {
        self.arguments = arguments
    }

    func beginWait() {
        isAwaited = true
        onWait()
    }
}

extension RunningScenario {
    /// The exit statuses of a command that `timeout`, SIGINT or SIGTERM has ended.
    private static let stopStatuses: [Int32] = [124, 130, 143]

    /// True if the command exited before all faults were healed.
    var isCutShort: Bool { command?.hasExitedEarly == true }

    func startCommand() {
        observeCommand()

        // If the setup has closed a port, the first request may be unable to arrive.
        let isBlocked = !timeline.faults.isEmpty && testbed.journal.hasClosedPort
        testbed.after(isBlocked || exposure.requests > 0 ? .zero : StepRunner.conditionTimeout) { [self] in begin() }
        command?.launch()
    }

    private func observeCommand() {
        testbed.journal.afterNextRequest { [weak self] in self?.begin() }
        testbed.journal.observeReadsWithoutLeader { [weak command] in command?.readsWithoutLeader += 1 }
    }

    package func recordOutputOfCommand(_ line: String) {
        command?.log.record(line: line, of: CommandUnderTest.name, at: testbed.now)
    }

    func checkFaultsOfCommand() {
        guard let command, actions.hasForeignFaults else { return }

        command.interference = command.interference ?? "injected its own faults"
        for index in checks.indices {
            checks[index].commandInjectedFault()
        }
    }

    /// Heals the scenario's faults while the command runs. Its own last until it exits, and so do those for a few
    /// requests: their end would reset a connection that hangs, and so hide a missing timeout.
    func healBesideCommand() {
        let active = timeline.faults.filter { $0.to == nil }
        let kept = active.filter { $0.state?.fault.hitsFewRequests == true }.map(\.step)
        let ended = active.filter { !kept.contains($0.step) }
        if !ended.isEmpty {
            command?.onHealing(ended.map { $0.summary ?? $0.name })
        }
        kept.isEmpty && !actions.hasForeignFaults ? actions.healAll() : actions.undoAll(except: kept)
    }

    /// Decides the expectations before the command gets SIGTERM, because a service then deregisters.
    package func willStopCommand() {
        command?.isStopping = true
        evaluate()
        for index in checks.indices where checks[index].pending == nil {
            checks[index].close(self)
        }
    }

    /// Handles the exit of the command under test. Steps that have not started yet are skipped.
    package func commandExited(with status: Int32, wasOverloaded: Bool = false) {
        guard let command else { return }

        begin()
        // A service has no result of its own, so the user's expectations on it decide.
        let isService = command.isStopping && !scenario.isBuiltIn && checks.contains(where: \.canJudgeCommand)
        let status = isService && Self.stopStatuses.contains(status) ? 0 : status

        var doubt: String?
        if command.isStopping || Self.stopStatuses.contains(status) {
            doubt = """
                it was stopped, so its result is unknown. Declare a service in a program block of the scenario. \
                For long tests, increase convergence_timeout
                """
        } else if wasOverloaded {
            doubt = "the machine was overloaded; run it again"
        }

        command.exit = (status, doubt)
        command.hasExitedEarly = stepsEndedAt == nil
        if status != 0, doubt == nil {
            command.failure = (now, recorder?.timeline(until: testbed.now))
            recordViolation("\(CommandUnderTest.failurePrefix) \(status)")
        }

        // The command may have left faults of its own.
        if healedAt != nil {
            actions.healAll()
        }
        if command.isAwaited {
            testbed.after(.zero) { [self] in awaitConvergence(since: now) }
        }

        endSteps(isEarly: true)
        // Only the command needs real time. Speed up the clock for the time that the simulated clients still need.
        testbed.controlClock(.resume(rate: 20))
    }
}

extension RunningScenario: ResetDelegate {
    package func worldWillReset() {
        command?.pendingResets += 1
        command?.interference = "reset the cluster"
        command?.exposureBeforeReset = exposure
        timeline.keepExposure(in: testbed.journal)
        actions.suspendFaults()
    }

    package func worldDidReset(completion: @escaping () -> Void) {
        observer.observeCluster()
        faultLog.observeWorld()
        testbed.journal.excludeSimulatedClients()
        testbed.journal.setCapacity(Self.journalCapacity)
        tracker?.observeCluster()
        observeCommand()
        for index in checks.indices {
            checks[index].clusterWasReset()
        }

        actions.restoreSetup { [self] in
            command?.pendingResets -= 1
            observer.changed()
            completion()
        }
    }
}

extension Fault {
    /// True if the fault is used up after a number of requests.
    var hitsFewRequests: Bool {
        switch self {
        case .wire(let rule): rule.count != nil
        case .trigger: true
        default: false
        }
    }
}
