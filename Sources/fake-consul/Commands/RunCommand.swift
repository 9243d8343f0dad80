// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let run: Subcommand = Subcommand(
        "run",
        CommandHelp(of: "run").summary,
        flags: AgentCommand.flags.flags + [RunCommand.allowInconclusive],
        usage: RunCommand.usage,
        run: RunCommand.run
    )
}

enum RunCommand {
    fileprivate static let usage = CommandHelp(of: "run").usage(
        of: "fake-consul run",
        [("Simulation Options", AgentCommand.flags.flags.filter { $0.name.hasPrefix("sim-") } + [allowInconclusive])]
    )

    static let defaultFlags = ["-dev", "-http-port=0"]
    /// The only flag that `agent` doesn't have.
    fileprivate static let allowInconclusive = FlagSet.Flag(
        "sim-allow-inconclusive",
        isSwitch: true,
        "Exit with status 0 instead of 3 if nothing failed, but a check lacks evidence."
    )

    fileprivate static func run(_ arguments: [String]) -> Int32 {
        let command: [String]
        let flags: AgentFlags
        var options = defaultFlags
        var values: [String: String] = [:]
        do throws(FlagSet.ParseError) {
            command = try FlagSet(AgentFlags.table.map(\.flag) + [allowInconclusive]).parse(arguments) { name, value in
                values[name] = value
                if name == allowInconclusive.name {
                    _ = try GoNumber.bool(value)
                } else {
                    options.append("-\(name)=\(value)")
                }
            }
            flags = try AgentFlags(parsing: options)
        } catch {
            Terminal.printError(error == .help ? usage : explain(error))
            return 1
        }

        guard !command.isEmpty else {
            Terminal.printError("No command to run\n\n" + CommandHelp(of: "run").usage(of: "fake-consul run"))
            return 1
        }

        let portConflict = DefaultPort.conflict()
        portConflict.map(UserCommandRun.printNotice)

        let allowsInconclusive = FlagSet.bool(values[allowInconclusive.name] ?? "") == true
        guard let list = values["sim-consul-version"], list.contains(",") else {
            return runOnce(command, flags, isPortTaken: portConflict != nil, allowsInconclusive: allowsInconclusive)
        }

        do {
            let names = list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
            let releases = try names.map { try ClusterOptions.release($0, of: "sim-consul-version") }.sorted()
            let verdict = try runEachRelease(command, options, releases, recordingTo: values["sim-record"] ?? "")
            Terminal.printErrorReport("\n\(verdict)")
            return verdict.exitStatus(allowingInconclusive: allowsInconclusive)
        } catch {
            return report(error, prefix: "fake-consul run: ")
        }
    }

    /// Runs the command against a new simulation. Returns its exit status, unless a success proves nothing.
    ///
    /// - Parameter isPortTaken: true if another process listens at the `DefaultPort`.
    private static func runOnce(
        _ command: [String],
        _ flags: AgentFlags,
        isPortTaken: Bool,
        allowsInconclusive: Bool
    ) -> Int32 {
        do {
            let process = try start(flags)
            let run = try execute(command, in: process)
            var verdict = run.scenarioRun?.verdict
            if isPortTaken, process.host.exposure.requests == 0 {
                let doubt = Verdict.inconclusive(
                    "the command sent no request to the simulation, so it may have used the server at port "
                        + "\(DefaultPort.number): let it read CONSUL_HTTP_ADDR, or stop that server"
                )
                UserCommandRun.printNotice("\(doubt)")
                verdict = verdict?.isFailure == true ? verdict : doubt
            }
            guard let verdict, run.status == 0 else { return run.status ?? 1 }
            return verdict.exitStatus(allowingInconclusive: allowsInconclusive)
        } catch {
            return report(error, prefix: "==> ")
        }
    }

    /// Prints an error, and returns its exit status.
    private static func report(_ error: any Error, prefix: String) -> Int32 {
        let message = AgentCommand.describe(error)
        if !message.isEmpty {
            Terminal.printError(prefix + message)
        }
        return (error as? CommandError)?.status ?? 1
    }

    /// Runs the command, and prints the report of its random faults or its failure.
    private static func execute(_ command: [String], in process: AgentProcess) throws -> UserCommandRun {
        let simulation = process.configuration.simulation
        simulation.copy?.summary.forEach(Terminal.printError)
        let run = UserCommandRun(command, in: process)
        try run.run(randomFaults(of: process))

        run.scenarioRun.map { Terminal.printErrorReport("\($0)") }
        guard let status = run.status, status != 0 else { return run }

        var lines = run.timeline
        if !simulation.recording.isEmpty {
            lines.append("Replay it with: fake-consul replay \(simulation.recording)")
        } else if simulation.seed == nil, run.scenarioRun == nil {
            lines.append("Reproduce it with: -sim-seed \(process.seed)")
        }

        if !lines.isEmpty {
            UserCommandRun.printNotice((["the command exited with status \(status)"] + lines).joined(separator: "\n"))
        }
        return run
    }

    /// Returns the scenario of `-sim-random-faults`.
    private static func randomFaults(of process: AgentProcess) -> Scenario? {
        guard let (fault, duration) = process.randomFaults else { return nil }

        var scenario = Scenario("") { Step(at: .zero, .fault(fault), for: duration) }
        scenario.source.name = "random faults"
        scenario.source.reproduction = "-sim-seed \(process.seed)"
        return scenario
    }

    private static func start(_ flags: AgentFlags) throws -> AgentProcess {
        var flags = flags
        flags.translatesSite = flags.isDevMode
        return try AgentCommand.start(flags, isPrivate: true)
    }

    private static func explain(_ error: FlagSet.ParseError) -> String {
        CommonFlags.explanation(of: error, in: "run", FlagSet(Subcommand.run.flags()))
            ?? AgentCommand.explanation(of: error)
    }

    // MARK: Several releases

    /// Runs the command against each release and prints a table of the results.
    ///
    /// - Parameter path: the file for the recording of the first run that fails, or else of the last; empty for none.
    /// - Returns: the verdict for all runs.
    private static func runEachRelease(
        _ command: [String],
        _ options: [String],
        _ releases: [ConsulRelease],
        recordingTo path: String
    ) throws -> Verdict {
        var verdicts: [Verdict] = []
        var rows = [["Consul", "Time", "Verdict"]]
        for release in releases {
            Terminal.printError("fake-consul run: with Consul \(release)")
            let recording = verdicts.contains(where: \.isFailure) ? "" : path
            let own = ["-sim-consul-version=\(release)", "-sim-record=\(recording)"]
            let start = ContinuousClock.now
            let verdict = try check(command, AgentFlags(parsing: options + own), with: release)

            let time = GoDuration.format(.milliseconds((ContinuousClock.now - start).milliseconds / 100 * 100))
            rows.append(["\(release)", time, verdict.description])
            verdicts.append(verdict)
        }

        Terminal.printErrorReport("\n" + Terminal.table(rows).joined(separator: "\n"))

        return Verdict(
            combining: verdicts,
            evidence: Verdict.Evidence(Set(releases.map(\.description)).count, "release")
        )
    }

    /// Runs the command against one of several releases.
    private static func check(_ command: [String], _ flags: AgentFlags, with release: ConsulRelease) throws -> Verdict {
        let process: AgentProcess
        do {
            process = try start(flags)
        } catch {
            throw CommandError("cannot start Consul \(release): \(AgentCommand.describe(error))")
        }

        let simulation = process.configuration.simulation
        let run = try execute(command, in: process)
        let failure = run.status == 0 ? nil : "the command exited with status \(run.status ?? 1)"
        if let failure, run.wasOverloaded {
            return .inconclusive("\(failure), but the machine was overloaded")
        }

        var gaps: [String] = []
        if simulation.release != release {
            gaps.append("Consul \(simulation.release) ran instead of \(release): remove consul_version from -hcl")
        }
        if try ConfigurationLoader.settings(of: flags).settings["simulation"]?["agent_versions"] != nil {
            gaps.append("the agents in agent_versions keep their releases: remove that setting")
        }
        if let verdict = run.scenarioRun?.verdict, !verdict.isPass {
            gaps.append(verdict.reason)
        }

        return Verdict(
            violation: failure,
            gaps: gaps,
            evidence: Verdict.Evidence(process.host.exposure.requests, "request"),
            otherwise: "the command sent no request: check that it uses CONSUL_HTTP_ADDR"
        )
    }
}
