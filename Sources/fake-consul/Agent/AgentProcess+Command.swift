// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// Implements `fake-consul run`, which runs a simulation for the lifetime of one command.
extension AgentProcess {
    /// Runs a command that finds the simulation through environment variables. The command owns the terminal, so the
    /// agents write only to the log file.
    ///
    /// - Parameters:
    ///   - onExit: called with the command's exit status, as a shell reports it. If nil, the run exits with that
    ///     status.
    ///   - onReady: called when the agents are ready. It must call `start` to launch the command.
    func run(
        _ command: [String],
        onExit: ((Int32) -> Void)? = nil,
        onReady: @escaping (Testbed, _ start: @escaping () -> Void) -> Void = { $1() }
    ) -> Int32 {
        if let errorMessage = self.startBackgroundWork() {
            printError(errorMessage)
            host.close()
            return 1
        }

        host.copyWarnings.forEach(printError)
        if configuration.simulation.copy != nil, !configuration.simulation.recording.isEmpty {
            printError(DatacenterCopy.recordingWarning)
        }

        log.writesToOutput = false
        loop.add(log)

        // An agent that leaves its cluster does not end the run.
        host.onStop = nil
        var child: ChildProcess?
        var recorder: TimelineRecorder?
        let signals = SignalSource(
            [SIGCHLD, SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2],
            on: loop
        ) { signal in
            guard let running = child else {
                // The shell of a scenario's step can exit before the command starts, or after it has exited.
                if signal != SIGCHLD {
                    self.stop(with: 128 + signal)
                }
                return
            }

            if signal != SIGCHLD {
                self.wasInterrupted = self.wasInterrupted || ![SIGUSR1, SIGUSR2].contains(signal)
                return running.forward(signal)
            }

            guard let status = running.collectStatus() else { return }

            child = nil
            self.host.world.endRecording(afterExitWith: status)
            if status != 0, let recorder {
                self.reportFailure(status, recorder.timeline)
            }

            if let onExit {
                onExit(status)
            } else {
                self.stop(with: status)
            }
        }

        host.onFailure = { [weak self] reason in
            self?.printError(reason)
            child?.forward(SIGTERM)
            self?.stop(with: 1)
        }

        whenReady { process in
            // A scenario has its own report.
            recorder = onExit == nil ? process.host.world.recordTimeline(listsInProcessClients: false) : nil
            process.startRandomFaults()
            process.writeReadyFile()
            onReady(process.makeTestbed()) { [weak process] in child = process?.launch(command) }
        }

        let status = run(until: signals)
        if let advice = randomFaultsAdvice(status: status) {
            printError(advice)
        }

        return status
    }

    private func reportFailure(_ status: Int32, _ timeline: RunTimeline) {
        let simulation = configuration.simulation
        var lines = timeline.lines
        if !simulation.recording.isEmpty {
            lines.append("Replay it with: fake-consul replay \(simulation.recording)")
        } else if simulation.seed == nil {
            lines.append("Reproduce it with: -sim-seed \(seed)")
        }

        if !lines.isEmpty {
            printError((["the command exited with status \(status)"] + lines).joined(separator: "\n"))
        }
    }

    /// Starts the command. If that fails, ends the run and returns nil.
    private func launch(_ command: [String]) -> ChildProcess? {
        do throws(IOError) {
            return try ChildProcess(inForeground: command, environment: host.environmentForPrograms)
        } catch {
            printError(error.message)
            stop(with: 127)
            return nil
        }
    }

    private func makeTestbed() -> Testbed {
        let testbed = Testbed(host)
        testbed.run = { [host] command, done in
            let shell: ChildProcess
            do throws(IOError) {
                shell = try ChildProcess(
                    inForeground: ["/bin/sh", "-c", command],
                    environment: host.environmentForPrograms
                )
            } catch {
                return done(error.message)
            }

            shell.collect(on: host.loop) { status in
                host.after(.zero) { done(status == 0 ? nil : "the command exited with status \(status)") }
            }
        }

        return testbed
    }

    private func printError(_ message: String) {
        _ = try? Files.write(STDERR_FILENO, Array("fake-consul run: \(message)\n".utf8), "stderr")
    }
}

extension ChildProcess {
    /// Forwards a signal, unless the command has already received it: a terminal sends Ctrl-C to the whole process
    /// group.
    fileprivate func forward(_ signal: Int32) {
        let isFromTerminal = [SIGINT, SIGQUIT, SIGHUP].contains(signal) && tcgetpgrp(STDIN_FILENO) == getpgrp()
        if !isFromTerminal {
            Self.send(signal, to: id)
        }
    }
}

extension Replay {
    /// Serves the replay's current state on the agents' ports, with a paused clock, until SIGINT or SIGTERM.
    ///
    /// - Parameters:
    ///   - port: the port of the first agent's HTTP API, as in `FakeConsul.start`.
    ///   - ready: called with the agents and the address of the control API.
    func serve(
        port: Int,
        ready: ([FakeConsul.AgentInfo], _ simAddress: String) -> Void
    ) throws(IOError) {
        let loop = try EventLoop()
        let host = Host(loop: loop, plan: plan, world: world)
        defer { host.close() }
        let agents = try FakeConsul.listen(host, port: port)
        host.closeListenersOfUnavailableAgents()

        let signals = SignalSource([SIGINT, SIGTERM], on: loop) { _ in loop.stop() }
        ready(agents, host.listeners.controlAddress)
        loop.run()
        signals.close()
    }
}
