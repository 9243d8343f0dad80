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
    /// True to copy the command's output into the scenario's report. It then writes to pipes, and not to a terminal.
    var keepsOutput = false
    /// True to stop the command if it outlasts the scenario by its `convergence_timeout`.
    var hasTimeLimit = false

    private let command: [String]
    private let process: AgentProcess
    private let launcher: ProgramLauncher
    private var scenario: RunningScenario?
    private var overload: OverloadWatchdog?
    private var isRunning = false
    private var isEnding = false
    /// True until the scenario's other programs have exited.
    private var hasPrograms = false
    private var hasStoppedCommand = false
    private var error: (any Error)?

    init(_ command: [String], in process: AgentProcess) {
        self.command = command
        self.process = process
        process.host.isolateScripts()
        launcher = ProgramLauncher(on: process.loop, inheritsStreams: true) {
            // A client reads CONSUL_HTTP_TOKEN by itself, so code that lacks a token would have all permissions.
            process.host.environmentForPrograms.map { variable in
                guard let (name, value) = variable.cut(at: "="), name == "CONSUL_HTTP_TOKEN" else { return variable }
                return "CONSUL_SIM_MANAGEMENT_TOKEN=" + value
            }
        }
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
            guard !isEnding, process.exitStatus == 0 else { return }
            guard let scenario else { return launchAlone() }
            start(scenario.adding(command: command, hasTimeLimit: hasTimeLimit), settings)
        }

        _ = process.run(until: signals)
        self.scenario = nil
        if let error = error ?? (isEnding ? nil : CommandError("the simulation has stopped")) {
            throw error
        }

        process.host.gossipWarning.map(Self.printNotice)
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
        let host = RealTimeHost(on: process.host.makeTestbedForPrograms(), process.loop) { [process] in
            process.host.environmentForPrograms
        }
        host.startCommand = { [unowned self, unowned host] command, environment in
            let readsOutput = keepsOutput || plan.readsOutput
            let variables = ProgramLaunch.merge(environment, over: process.host.environmentForPrograms)
            return launch(with: variables, onLine: readsOutput ? command.onLine : nil) { [self] status in
                if wasOverloaded {
                    host.encounters.append(LimitationEncounter(.overload, "the machine was overloaded; run it again"))
                }
                command.onExit(status, "")
            }
        }

        do {
            hasPrograms = true
            scenario = try plan.start(settings, on: host, notify: Terminal.printError) { [self] in
                scenarioRun = $0
                end()
            } done: { [self] in
                hasPrograms = false
                stopIfDone()
            }
        } catch {
            hasPrograms = false
            end(with: error)
        }
    }

    /// Starts the command without a scenario.
    private func launchAlone() {
        let recorder = process.host.world.recordTimeline(listsInProcessClients: false)
        let own = ProgramLaunch.variables(ofReplica: Program.commandName + "-1", at: ProgramLaunch.localAddress)
        launch(with: own + (Environment["TMPDIR"] == nil ? ["TMPDIR=/tmp"] : []), onLine: nil) { [self] status in
            timeline = status == 0 ? [] : recorder.timeline.lines
            end()
        }
    }

    @discardableResult
    private func launch(
        with variables: [String],
        onLine: ((String) -> Void)?,
        onExit: @escaping (Int32) -> Void
    ) -> any ProgramHandle {
        let host = process.host
        if Environment["FAKE_CONSUL_IGNORE_OVERLOAD"] == nil {
            overload = OverloadWatchdog(of: launcher, on: process.loop) { host.exposure.requests > 0 }
        }

        // There is only one copy of a command, so it can keep the user's own address. Compilers also read HOST.
        let inherited = ["HOST", "PORT"].compactMap { name in Environment[name].map { "\(name)=\($0)" } }
        isRunning = true
        return launcher.start(command, with: ProgramLaunch.merge(inherited, over: variables), onLine: onLine) {
            [self] status, startError in
            isRunning = false
            self.status = status
            wasOverloaded = overload.take()?.measure() ?? false
            guard startError.isEmpty else { return end(with: CommandError(startError, status: status)) }
            guard error == nil, !isEnding else { return end() }

            host.world.endRecording(afterExitWith: status)
            onExit(status)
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
        launcher.stopAll(with: signal) { [self] in
            hasStoppedCommand = true
            stopIfDone()
        }
    }

    private func stopIfDone() {
        if hasStoppedCommand, !hasPrograms {
            process.stop(with: 0)
        }
    }

    static func printNotice(_ message: String) {
        Terminal.printErrorReport(message, after: "fake-consul run: ")
    }
}

extension CommandError {
    static func interrupted(by signal: Int32) -> CommandError {
        CommandError("", status: 128 + signal)
    }
}
