// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let agent: Subcommand = Subcommand(
        "agent",
        AgentCommand.help.summary,
        flags: AgentCommand.flags.flags,
        usage: AgentCommand.usage,
        run: AgentCommand.run
    )

    static let run: Subcommand = Subcommand(
        "run",
        CommandHelp(of: "run").summary,
        flags: AgentCommand.flags.flags + [RunCommand.allowInconclusive],
        usage: RunCommand.usage,
        run: RunCommand.run
    )

    static let validate: Subcommand = consul("validate", apiOptions: .none, action: validate).rejectingInvalidFlags(
        repeatedAs: ""
    )

    private static func validate(_ call: CommandCall) throws {
        guard !call.arguments.isEmpty else {
            throw CommandError("Must specify at least one config file or directory")
        }

        let format = call.values["config-format"] ?? ""
        guard format.isEmpty || ConfigurationFormat(rawValue: format) != nil else {
            throw CommandError("-config-format must be either 'hcl' or 'json")
        }

        let warnings: [String]
        do {
            let files = call.arguments.map { "-config-file=\($0)" }
            let flags = try AgentFlags(parsing: format.isEmpty ? files : files + ["-config-format=\(format)"])
            warnings = try ConfigurationLoader.validate(flags)
        } catch {
            throw CommandError("Config validation failed: \(AgentCommand.describe(error))")
        }

        if call.isOn("quiet") {
            return
        }

        for warning in warnings {
            Terminal.printError(warning)
        }

        Terminal.print("Configuration is valid!")
    }

    /// `version`: prints the Consul version, which some clients parse (`consul command/version`).
    static let version: Subcommand = consul("version", apiOptions: .none) { call in
        switch call.values["format"] ?? "pretty" {
        case "pretty": Terminal.print(release.versionText)
        case "json": Terminal.print(release.versionJSON)
        case let format: throw CommandError("Unknown format: \(format)")
        }
    }

    static let keygen: Subcommand = consul("keygen", apiOptions: .none) { _ in
        Terminal.print(Base64.standard.encode((0..<32).map { _ in .random(in: 0...255) }))
    }
}

enum AgentCommand {
    fileprivate static let help = CommandHelp(of: "agent")
    fileprivate static let flags = FlagSet(help.flags)
    fileprivate static let usage = help.usage(of: "fake-consul agent", [("Command Options", help.flags)])

    /// Returns the message for invalid flags, or the help text if the user requested it.
    static func explanation(of error: FlagSet.ParseError) -> String {
        switch error {
        case .help:
            usage
        case .invalid(let message):
            flags.explanation(of: error) + "==> error parsing flags: \(message)" + advice(for: error)
        case .extra(let arguments):
            "==> Unexpected extra arguments: [\(arguments.joined(separator: " "))]"
        }
    }

    private static func advice(for error: FlagSet.ParseError) -> String {
        let advice = FlagSet.unknownName(in: error).flatMap { CommonFlags.advice(for: $0, flags) }
        return advice.map { "; " + $0 } ?? ""
    }

    fileprivate static func run(_ arguments: [String]) -> Int32 {
        var flags: AgentFlags
        do throws(FlagSet.ParseError) {
            flags = try AgentFlags(parsing: arguments)
        } catch {
            Terminal.printError(explanation(of: error))
            return 1
        }

        flags.translatesSite = flags.isDevMode && flags.describesCluster && !flags.configurationPaths.isEmpty
        do {
            return try start(flags).run()
        } catch {
            Terminal.printError("==> \(describe(error))")
            return 1
        }
    }

    /// Starts the agent or the cluster that the flags and files describe.
    static func start(_ flags: AgentFlags) throws -> AgentProcess {
        let (configuration, warnings) = try ConfigurationLoader.load(flags)
        try configuration.checkBeforeStart()
        if flags.randomFaultsDuration == nil, !flags.excludedFaults.isEmpty {
            throw CommandError("-sim-random-faults-without: requires -sim-random-faults")
        }
        // A join replaces this process's world, with its faults.
        if flags.randomFaultsDuration != nil, !(configuration.join.lan + configuration.join.wan).isEmpty {
            throw CommandError("-sim-random-faults: cannot be combined with a join; use `sim random-faults` after it")
        }

        let kinds = try randomFaultKinds(without: flags.excludedFaults)
        let process = try AgentProcess(
            configuration,
            warnings: warnings + ConfigurationLoader.bindWarnings(for: configuration),
            scenarios: .library,
            configurationPaths: flags.configurationPaths,
            watchStarter: AgentWatches.start
        ) { try ConfigurationLoader.load(flags, copy: configuration.simulation.copy).configuration }

        process.randomFaults = flags.randomFaultsDuration.map { duration in
            var scenario = Scenario("") {
                Step(at: .zero, .fault(.randomFaults(kinds, seed: process.seed)), for: duration)
            }
            scenario.source.name = "random faults"
            scenario.source.reproduction = "-sim-seed \(process.seed)"
            return scenario
        }
        return process
    }

    private static func randomFaultKinds(without names: [String]) throws -> [RandomFault] {
        do {
            let excluded = try names.flatMap { try RandomFault.read(.string($0), at: "") }
            return try RandomFault.select(RandomFault.defaults, without: excluded)
        } catch let error as FakeConsulError {
            throw FakeConsulError(error.reason, field: "-sim-random-faults-without")
        }
    }

    static func describe(_ error: any Error) -> String {
        switch error {
        case let error as FormatError: error.message
        case let error as FakeConsulError: error.description
        default: "\(error)"
        }
    }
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

        let allowsInconclusive = FlagSet.bool(values[allowInconclusive.name] ?? "") == true
        guard let list = values["sim-consul-version"], list.contains(",") else {
            return run(command, flags, allowsInconclusive: allowsInconclusive)
        }

        do {
            let names = list.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
            let releases = try names.map { try ClusterOptions.release($0, of: "sim-consul-version") }.sorted()
            let verdict = try run(command, options, releases, recordingTo: values["sim-record"] ?? "")
            Terminal.printError("\n\(verdict)")
            return verdict.exitStatus(allowingInconclusive: allowsInconclusive)
        } catch {
            return report(error, prefix: "fake-consul run: ")
        }
    }

    /// Runs the command against a new simulation. Returns its exit status, unless random faults haven't tested it.
    static func run(_ command: [String], _ flags: AgentFlags, allowsInconclusive: Bool = false) -> Int32 {
        do {
            let run = try run(command, in: start(flags))
            guard let verdict = run.scenarioRun?.verdict, run.status == 0 else { return run.status ?? 1 }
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
    private static func run(_ command: [String], in process: AgentProcess) throws -> UserCommandRun {
        let simulation = process.configuration.simulation
        simulation.copy?.summary.forEach(Terminal.printError)
        let run = UserCommandRun(command, in: process)
        try run.run(process.randomFaults)

        run.scenarioRun.map { Terminal.printError("\($0)") }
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

    private static func start(_ flags: AgentFlags) throws -> AgentProcess {
        var flags = flags
        flags.translatesSite = flags.isDevMode
        return try AgentCommand.start(flags)
    }

    private static func explain(_ error: FlagSet.ParseError) -> String {
        CommonFlags.explanation(of: error, in: "run", AgentCommand.flags) ?? AgentCommand.explanation(of: error)
    }

    // MARK: Several releases

    /// Runs the command against each release and prints a table of the results.
    ///
    /// - Parameter path: the file for the recording of the first run that fails, or else of the last; empty for none.
    /// - Returns: the verdict for all runs.
    private static func run(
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

        Terminal.printError("\n" + Terminal.table(rows).joined(separator: "\n"))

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
        let run = try run(command, in: process)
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
