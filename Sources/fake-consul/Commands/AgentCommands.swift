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
        flags: AgentCommand.flags.flags,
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
            (_, warnings) = try Machine.load(flags, willStart: false)
        } catch {
            throw CommandError("Config validation failed: \(AgentCommand.describe(error))")
        }

        if call.isOn("quiet") {
            return
        }

        for warning in warnings {
            Terminal.printError(warning)
        }

        let isRejected = warnings.contains(where: Machine.isRejectedByConsul)
        Terminal.print(isRejected ? "fake-consul accepts this configuration." : "Configuration is valid!")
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
        let advice = FlagSet.unknownName(in: error).flatMap { CommonFlags.advice(for: $0, in: "agent", flags) }
        return advice.map { "; " + $0 } ?? ""
    }

    fileprivate static func run(_ arguments: [String]) -> Int32 {
        let flags: AgentFlags
        do throws(FlagSet.ParseError) {
            flags = try AgentFlags(parsing: arguments)
        } catch {
            Terminal.printError(explanation(of: error))
            return 1
        }

        do {
            return try start(flags).run()
        } catch {
            Terminal.printError("==> \(describe(error))")
            return 1
        }
    }

    /// Starts the agent or the cluster that the flags and files describe.
    static func start(_ flags: AgentFlags) throws -> AgentProcess {
        let (configuration, warnings) = try Machine.load(flags)
        try configuration.checkBeforeStart()
        // A join replaces this process's world, with its faults.
        if flags.randomFaultsDuration != nil, !(configuration.join.lan + configuration.join.wan).isEmpty {
            throw CommandError("-sim-random-faults: cannot be combined with a join; use `sim random-faults` after it")
        }

        return try AgentProcess(
            configuration,
            warnings: warnings,
            scenarios: .library,
            configurationPaths: flags.configurationPaths,
            randomFaultsDuration: flags.randomFaultsDuration,
            watchStarter: AgentWatches.start
        ) { try Machine.load(flags, copy: configuration.simulation.copy).configuration }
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
    fileprivate static let usage = CommandHelp(of: "run").usage(of: "fake-consul run")

    static let defaultFlags = ["-dev", "-http-port=0"]

    fileprivate static func run(_ arguments: [String]) -> Int32 {
        var command: [String] = []
        let flags: AgentFlags
        do throws(FlagSet.ParseError) {
            flags = try AgentFlags(parsing: defaultFlags + arguments, rest: &command)
        } catch {
            Terminal.printError(error == .help ? usage : explain(error))
            return 1
        }

        guard !command.isEmpty else {
            Terminal.printError("No command to run\n\n\(usage)")
            return 1
        }

        return runEach(command, arguments.dropLast(command.count)) ?? run(command, flags)
    }

    /// Runs the command against a new simulation. Returns its exit status.
    static func run(_ command: [String], _ flags: AgentFlags) -> Int32 {
        do {
            let process = try AgentCommand.start(flags)
            process.configuration.simulation.copy?.summary.forEach(Terminal.printError)
            return process.run(command)
        } catch {
            Terminal.printError("==> \(AgentCommand.describe(error))")
            return 1
        }
    }

    private static func explain(_ error: FlagSet.ParseError) -> String {
        CommonFlags.explanation(of: error, in: "run", AgentCommand.flags) ?? AgentCommand.explanation(of: error)
    }

    // MARK: Several releases

    /// Runs the command against each release in `-sim-consul-version` and returns the exit status; nil if the flag is
    /// not a list.
    private static func runEach(_ command: [String], _ options: [String]) -> Int32? {
        var list = ""
        var recording = ""
        _ = try? AgentCommand.flags.parse(options) { name, value in
            if name == "sim-consul-version" {
                list = value
            }
            if name == "sim-record" {
                recording = value
            }
        }

        guard list.contains(",") else { return nil }

        do {
            let names = list.split(separator: ",").map(String.init)
            let releases = try names.map { try Subcommand.release($0, of: "sim-consul-version") }.sorted()
            return try run(
                command,
                options.last == "--" ? options.dropLast() : options,
                releases,
                recording
            )
        } catch {
            Terminal.printError("fake-consul run: \(error)")
            return 1
        }
    }

    /// Runs the command against each release and prints a table of the results.
    ///
    /// - Parameter path: the file for the recording of the first run; empty for a temporary one.
    /// - Returns: the exit status of the first run that failed, or 0.
    private static func run(
        _ command: [String],
        _ options: [String],
        _ releases: [ConsulRelease],
        _ path: String
    ) throws -> Int32 {
        let recording = path.isEmpty ? "\(Environment["TMPDIR"] ?? "/tmp")/fake-consul-\(getpid()).simrec" : path
        var failures: [(release: ConsulRelease, status: Int32)] = []
        var rows = [["Consul", "Result", "Time"]]
        for release in releases {
            Terminal.printError("fake-consul run: with Consul \(release)")
            let own = [
                "-sim-consul-version=\(release)",
                "-sim-record=" + (rows.count == 1 ? recording : ""),
            ]

            let start = ContinuousClock.now
            let status = run(command, try AgentFlags(parsing: defaultFlags + options + own))
            let time = GoDuration.format(.milliseconds((ContinuousClock.now - start).milliseconds / 100 * 100))
            rows.append(["\(release)", status == 0 ? "passed" : "failed with status \(status)", time])

            if status != 0 {
                failures.append((release, status))
            }

            // Ctrl-C is meant for all runs.
            if status == 128 + SIGINT {
                break
            }
        }

        Terminal.printError("\n" + Terminal.table(rows).joined(separator: "\n"))
        // If even the oldest release fails, the upgrade is not the cause. Keep the recording for a replay.
        if failures.first?.release == releases.first {
            return failures[0].status
        }
        defer {
            if path.isEmpty {
                unlink(recording)
            }
        }

        for (release, _) in failures {
            let report = try? UpgradeReport(Recording(path: recording), to: release)
            if let report {
                Terminal.printError("\n\(report)")
            }
        }

        return failures.first?.status ?? 0
    }
}
