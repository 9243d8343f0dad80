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
}

enum AgentCommand {
    fileprivate static let help = CommandHelp(of: "agent")
    static let flags = FlagSet(help.flags)
    fileprivate static let usage = help.usage(
        of: "fake-consul agent",
        [
            ("Simulation Options", help.flags.filter { $0.name.hasPrefix(CommonFlags.prefix) }),
            ("Command Options", help.flags.filter { !$0.name.hasPrefix(CommonFlags.prefix) }),
        ]
    )

    /// Returns the message for invalid flags, or the help text if the user requested it.
    static func explanation(of error: FlagSet.ParseError) -> String {
        switch error {
        case .help:
            usage
        case .invalid(let message):
            "==> error parsing flags: \(message)" + CommonFlags.hint(for: error, in: "agent", flags)
        case .extra(let arguments):
            "==> Unexpected extra arguments: [\(arguments.joined(separator: " "))]"
        }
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
        flags.prefersColdStart = flags.isProductionCommandLine
        do {
            let process = try start(flags)
            if flags.prefersColdStart {
                process.host.warmUpAtResets()
            }
            return process.run()
        } catch {
            Terminal.printError("==> \(describe(error))")
            return 1
        }
    }

    /// Starts the agent or the cluster that the flags and files describe.
    static func start(_ flags: AgentFlags, isPrivate: Bool = false) throws -> AgentProcess {
        var flags = flags
        let (configuration, warnings) = try ConfigurationLoader.loadForListening(&flags)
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
            isPrivate: isPrivate
        ) { [flags] in try ConfigurationLoader.load(flags, copy: configuration.simulation.copy).configuration }

        process.randomFaults = flags.randomFaultsDuration.map { (.randomFaults(kinds, seed: process.seed), $0) }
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
