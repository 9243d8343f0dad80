// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

/// The commands that are no replicas: those of steps, of watches and of expectations.
extension ProgramSet {
    /// The machine on which a script runs.
    enum ScriptPlace {
        /// It only uses the network of an agent that no fault affects.
        case noMachine
        case machine(of: Int)
    }

    private static let commandTimeout = Duration.seconds(600)

    /// Runs a watch's script on the machine of its agent.
    func start(_ script: WatchScript) {
        guard !run.isOver else { return }

        watchScriptCount += 1
        let input: (path: String, ourPath: String)
        do {
            input = try writeInput(Array(script.input.utf8), named: "watch-\(watchScriptCount).json")
        } catch {
            return run.abort(because: error.message)
        }

        let arguments = script.arguments.map(ShellCommand.quoted).joined(separator: " ")
        runScript(
            scenario.script(for: "exec \(arguments) <\(ShellCommand.quoted(input.path))"),
            with: ["CONSUL_INDEX=\(script.index)"],
            on: .machine(of: script.agent),
            isMonitor: !scenario.receivers.isEmpty
        ) { [self] status, output in
            unlink(input.ourPath)
            let summary = "a watch's script " + ShellCommand.summary(status: status, output: output)
            if ShellCommand.launchFailures.contains(status) {
                return run.abort(because: summary)
            }
            // Consul only logs this. A script may well fail if `grep` finds nothing.
            if status != 0, !output.isEmpty {
                watchScriptError = summary
            }
            script.finish(status, output)
        }
    }

    /// Writes a file that a script can read on any machine, even if that machine's disk is full.
    func writeInput(_ bytes: [UInt8], named name: String) throws(IOError) -> (path: String, ourPath: String) {
        guard let folder = inputFolder else { throw IOError("the run has no folder for " + name) }

        try Files.replace(folder.ourPath + "/" + name, with: bytes, syncs: false)
        return (folder.path + "/" + name, folder.ourPath + "/" + name)
    }

    /// Runs the command of a step on each machine that a selector names, one after the other, until it fails.
    ///
    /// - Parameter selector: nil to run it once, without a machine.
    /// - Throws: `FakeConsulError` if the selector names nothing, or a machine that is not running.
    func runCommand(
        _ command: String,
        on selector: AgentSelector?,
        completion: @escaping (Int32, String) -> Void
    ) throws(FakeConsulError) {
        let script = scenario.script(for: command)
        guard let selector else { return runScript(script, on: .noMachine, completion: completion) }

        let agents = try testbed.machines(for: selector)
        if let stopped = agents.first(where: { !testbed.isMachineRunning(of: $0) }) {
            let name = testbed.agents[stopped].name
            throw FakeConsulError(
                "the machine of \(name) is down or frozen; run the command before or after that fault"
            )
        }

        let names = (try? testbed.targets(of: .pause(selector))) ?? []
        func runOnFirst(of agents: ArraySlice<Int>) {
            guard let agent = agents.first else { return completion(0, "") }

            let replica = replicas.first { $0.agent == agent && names.contains($0.name) }
            runScript(script, with: replica?.variables ?? [], on: .machine(of: agent)) { [run] status, output in
                status == 0 && !run.isOver ? runOnFirst(of: agents.dropFirst()) : completion(status, output)
            }
        }
        runOnFirst(of: agents[...])
    }

    /// Runs one of the scenario's own scripts.
    func runScript(
        _ script: String,
        with own: [String] = [],
        on place: ScriptPlace,
        isMonitor: Bool = false,
        completion: @escaping (Int32, String) -> Void
    ) {
        // In real time, the agent of a replica would attribute the script's requests to that.
        let (agent, hasMachine) =
            switch place {
            case .machine(let agent): (agent, true)
            case .noMachine: (run.unaffectedAgent(avoiding: isVirtual ? [] : replicas.map(\.agent)), false)
            }

        let finish = synchronized(completion)
        let deadline = testbed.now + Self.commandTimeout
        var launch = ProgramLaunch(["/bin/sh", "-c", script], as: .setup, agent: agent) { [testbed] status, output in
            let note = testbed.now < deadline ? "" : "\n(killed after \(GoDuration.format(Self.commandTimeout)))"
            finish((status, output + note))
        }
        launch.variables = ProgramLaunch.merge(own, over: ownVariables)
        launch.hasMachine = hasMachine
        launch.limit = Self.commandTimeout
        launch.isMonitor = isMonitor
        context.host.start(launch)
    }
}
