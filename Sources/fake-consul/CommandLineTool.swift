// SPDX-License-Identifier: MIT

import FakeConsul

extension Subcommand {
    /// fake-consul's own commands, in the order of the help. To add one, create a file and list the command here.
    static var own: [Subcommand] {
        [run, agent, sim, scenario, alerts, exam, topology, replay, lockstep]
    }

    /// Returns the available commands.
    ///
    /// A group's subcommands are only included if the command line names the group, so that agents start faster.
    static func all(for words: [String]) -> [Subcommand] {
        own + [keygen, validate, version] + consul
            + (words.contains("sim") ? simulation : []) + (words.contains("scenario") ? scenarios : [])
            + (words.contains("alerts") ? alertCommands : [])
    }

    // MARK: Files that commands read, with errors for the user

    static func read(_ file: String) throws(CommandError) -> [UInt8] {
        do throws(IOError) {
            if let bytes = try Files.read(file) {
                return bytes
            }
        } catch {
            throw CommandError(error.message)
        }

        throw CommandError("open \(file): no such file or directory")
    }
}

enum CommandLineTool {
    /// Runs the command that the arguments name. The exit status for an unknown one is 127, like Consul's.
    static func run(_ arguments: [String]) -> Int32 {
        if let name = Environment[ConsulRelease.environmentVariable], ConsulRelease(name) == nil {
            Terminal.printError(
                "\(ConsulRelease.environmentVariable): must be \(ConsulRelease.expectedFormat), not \(GoQuote.quote(name))"
            )
            return 1
        }

        if let line = Environment["COMP_LINE"] {
            // Bash also passes the command's name, the end of the word that it will replace, and the previous word.
            let cursor = Environment["COMP_POINT"].flatMap { UInt16($0) }.map { Int($0) } ?? line.count
            let completion = Completion(line: String(line.prefix(cursor)))
            completion.words(replacing: arguments.count == 3 ? arguments[1] : nil).forEach(Terminal.print)
            return 0
        }

        DatacenterSource.liveReader { $0 = LiveDatacenter.reader(ofURLsIn: arguments) }
        let commands = Subcommand.all(for: arguments)
        let command = { name in commands.first { $0.name == name } }
        switch Invocation(arguments, commands: commands.map(\.name)) {
        case .version:
            return Subcommand.version.run([])
        case .help(let name):
            Terminal.print(command(name)?.usage() ?? usage(of: commands))
            return 0
        case .command(let name, let arguments):
            return command(name)?.run(arguments) ?? 127
        case .autocomplete(isAmbiguous: false):
            // Install scripts only need the status. A test tool leaves the user's shell profile alone.
            return 0
        case .autocomplete(isAmbiguous: true):
            Terminal.printError(
                "Error executing CLI: Either the autocomplete install or uninstall flag may be specified, but not both."
            )
            return 1
        case .misplacedFlags(let name):
            Terminal.printError(
                """
                Invalid flags before the subcommand. If these flags are for
                the subcommand, please put them after the subcommand.

                \(command(name)?.usage() ?? usage(of: commands))
                """
            )
            return 1
        case .unknown:
            let topLevel = commands.filter { !$0.name.contains(" ") }
            let message = UnknownCommand.message(
                for: arguments,
                of: "fake-consul",
                topLevel,
                nested: Subcommand.simulation
            )
            Terminal.printError(message ?? usage(of: commands))
            return 127
        }
    }

    /// Prints a flag error with the message of Go's `flag` package, and returns the exit status.
    static func reject(_ error: FlagSet.ParseError, of flags: FlagSet, _ usage: String) -> Int32 {
        Terminal.printError(error == .help ? usage : String(flags.explanation(of: error).dropLast()))
        return 1
    }

    /// The README and docs/README.md list the same tools, in the same words.
    private static let introduction = """
        fake-consul is a Consul simulator for tests. It starts in milliseconds, and
        fails on demand. Choose the tool that you need:

          A test fixture
            Use it when a test needs its own Consul, with faults that you choose.
            $ fake-consul run -- TEST_COMMAND

          A local agent
            Use it when you develop an application that needs Consul and its data.
            $ fake-consul agent -dev

          A chaos scenario
            Use it to check that whole programs do what you expect in an outage.
            $ fake-consul scenario run outage.hcl

          An alert test
            Use it to find out which outages page you, and how soon.
            $ fake-consul alerts test rules.yml

          The exam
            Use it to search any program for bugs, without writing a test.
            $ fake-consul exam -- PROGRAM

          A simulation test
            Use it to search Swift, Python or Go code for bugs, with your assertions.
            See docs/tutorials.

        `fake-consul help COMMAND` describes a command, with examples.

        Usage: fake-consul [--version] [--help] <command> [<args>]
        """

    static func usage(of commands: [Subcommand]) -> String {
        let own = Subcommand.own.map(\.name)
        let others = commands.filter { !$0.name.contains(" ") && !own.contains($0.name) }.sorted { $0.name < $1.name }
        // Only the drivers of simulation tests call `lockstep`.
        let listed = Subcommand.own.filter { $0.name != Subcommand.lockstep.name }
        return introduction + "\n\n"
            + list([("Simulation commands", listed), ("Consul's commands", others)]) + "\n"
    }

    /// Returns the commands' names and summaries, one per line, below their headings.
    static func list(_ sections: [(title: String, commands: [Subcommand])]) -> String {
        let rows = sections.flatMap(\.commands).map { ["    " + $0.lastName, $0.summary()] }
        var lines = Terminal.table(rows, gap: 4)[...]
        var parts: [String] = []
        for (title, commands) in sections {
            parts.append("\(title):\n" + lines.prefix(commands.count).joined(separator: "\n"))
            lines = lines.dropFirst(commands.count)
        }

        return parts.joined(separator: "\n\n")
    }
}
