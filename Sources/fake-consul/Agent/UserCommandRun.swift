// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Runs a simulation for the lifetime of one command, with or without a scenario.
final class UserCommandRun {
    /// The command's exit status, as a shell reports it; nil until it has exited.
    private(set) var status: Int32?
    private(set) var wasOverloaded = false
    /// The run up to the command's failure; empty with a scenario, which has its own report.
    private(set) var timeline: [String] = []
    private(set) var scenarioRun: ScenarioRun?
    /// The real time for which the command may outlast the scenario before it is terminated; nil for no limit.
    var exitTimeout: Duration?
    /// True to copy the command's output into the scenario's report. It then writes to pipes, and not to a terminal.
    var keepsOutput = false

    private let command: [String]
    private let process: AgentProcess
    private let launcher: ProgramLauncher
    private var scenario: RunningScenario?
    private var overload: OverloadMonitor?
    private var isRunning = false
    private var isEnding = false
    private var error: (any Error)?

    init(_ command: [String], in process: AgentProcess) {
        self.command = command
        self.process = process
        launcher = ProgramLauncher(on: process.loop, inheritsStreams: true) { process.host.environmentForPrograms }
    }

    /// Returns when the command and the scenario have ended, and none of the command's processes is left.
    ///
    /// - Throws: if either could not start, or after an interrupt.
    func run(_ scenario: Scenario?, _ settings: RunSettings? = nil) throws {
        let host = process.host
        if let message = process.startBackgroundWork() {
            host.close()
            throw CommandError(message)
        }
        printNotices()

        // The command owns the terminal, so the agents write only to the log file.
        process.log.writesToOutput = false
        process.loop.add(process.log)

        // An agent that leaves its cluster does not end the run.
        host.onStop = nil
        host.onFailure = { [weak self] in self?.end(with: CommandError($0)) }
        let handled = ProgramLauncher.interrupts + [SIGCHLD, SIGUSR1, SIGUSR2]
        let signals = SignalSource(handled, on: process.loop, received)

        process.whenReady { [self] process in
            process.writeReadyFile()
            guard let scenario else { return launch() }
            start(scenario, settings)
        }

        _ = process.run(until: signals)
        self.scenario = nil
        if let error = error ?? (isEnding ? nil : CommandError("the simulation has stopped")) {
            throw error
        }

        if wasOverloaded, status != 0 || scenario != nil {
            Self.printNotice(
                "the machine was overloaded during this run, which can cause timeouts in a correct command"
            )
        }
    }

    private func printNotices() {
        let configuration = process.configuration
        process.host.copyWarnings.forEach(Self.printNotice)
        if configuration.simulation.copy != nil, !configuration.simulation.recording.isEmpty {
            Self.printNotice(DatacenterCopy.recordingWarning)
        }
        if configuration.watches.count > configuration.productionWatchCount {
            Self.printNotice("the configuration has watches, whose handlers run on this machine")
        }
    }

    private func start(_ plan: Scenario, _ settings: RunSettings?) {
        let subject = CommandUnderTest(command)
        subject.launch = launch
        subject.onWait = { [weak self] in self?.limitRemainingTime() }
        subject.runScript = { [launcher, host = process.host] script, done in
            launcher.start(["/bin/sh", "-c", script]) { status, _ in host.after(.zero) { done(status) } }
        }
        subject.onHealing = { faults in
            let names = faults.joined(separator: "; ")
            Terminal.printError(
                "The scenario heals its remaining faults: \(names). To keep them for longer, set duration."
            )
        }

        do {
            scenario = try plan.start(on: Testbed(process.host), settings, for: subject) { [self] in
                scenarioRun = $0
                end()
            }
        } catch {
            return end(with: error)
        }

        process.host.resetDelegate = scenario
    }

    private func launch() {
        guard !isEnding, process.exitStatus == 0 else { return }

        let host = process.host
        let recorder = scenario == nil ? host.world.recordTimeline(listsInProcessClients: false) : nil
        if Environment["FAKE_CONSUL_IGNORE_OVERLOAD"] == nil {
            overload = OverloadMonitor(of: launcher, on: process.loop) { host.exposure.requests > 0 }
        }

        isRunning = true
        let record: (String) -> Void = { [weak self] in self?.scenario?.recordOutputOfCommand($0) }
        launcher.start(command, onLine: keepsOutput ? record : nil) { [self] status, startError in
            isRunning = false
            self.status = status
            wasOverloaded = overload.take()?.measure() ?? false
            guard startError.isEmpty else { return end(with: CommandError(startError, status: status)) }
            guard error == nil, !isEnding else { return end() }

            host.world.endRecording(afterExitWith: status)
            timeline = status == 0 ? [] : recorder?.timeline.lines ?? []
            guard let scenario else { return end() }
            scenario.commandExited(with: status, wasOverloaded: wasOverloaded)
        }
    }

    private func limitRemainingTime() {
        guard let exitTimeout else { return }

        Terminal.printError(
            "The scenario has run all its steps, and waits for the command to exit. "
                + "It sends SIGTERM in \(GoDuration.format(exitTimeout)) (convergence_timeout). "
                + "A service in a program block needs no such wait."
        )
        process.loop.schedule(after: exitTimeout, owner: self) { run in
            if run.isRunning {
                run.scenario?.willStopCommand()
                run.launcher.terminateAll {}
            }
        }
    }

    private func received(_ signal: Int32) {
        guard signal != SIGCHLD else { return launcher.collectExits() }
        guard ProgramLauncher.interrupts.contains(signal) else { return launcher.forward(signal) }

        error = error ?? CommandError.interrupted(by: signal)
        // An interactive command, such as a debugger, may continue after Ctrl-C.
        if !isRunning || !launcher.isFromTerminal(signal) {
            end(sending: isRunning ? signal : SIGTERM)
        }
    }

    /// Stops the remaining processes before the simulation, so that they can still deregister.
    private func end(with error: (any Error)? = nil, sending signal: Int32 = SIGTERM) {
        self.error = self.error ?? error
        guard !isEnding else { return }

        isEnding = true
        scenario?.abort(because: error.map { "\($0)" } ?? ScenarioRunner.interruption)
        launcher.stopAll(with: signal) { [process] in process.stop(with: 0) }
    }

    static func printNotice(_ message: String) {
        Terminal.printError("fake-consul run: \(message)")
    }
}

extension CommandError {
    static func interrupted(by signal: Int32) -> CommandError {
        CommandError("", status: 128 + signal)
    }
}
