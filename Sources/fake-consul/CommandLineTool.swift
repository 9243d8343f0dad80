// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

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
            let commands = Subcommand.all(for: line.split(separator: " ").map(String.init))
            completions(of: line, commands).forEach(Terminal.print)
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
            Terminal.printError(unknownCommand(in: arguments, of: "fake-consul", topLevel) ?? usage(of: commands))
            return 127
        }
    }

    /// The words that other tools have for the commands of `sim`.
    private static let synonyms = [
        "kill": "crash", "stop": "leave", "freeze": "pause", "delay": "slow", "latency": "slow", "isolate": "partition",
    ]

    /// Returns one line about an unknown command, with a suggestion; nil if the arguments name none.
    static func unknownCommand(in arguments: [String], of parent: String, _ commands: [Subcommand]) -> String? {
        guard let word = arguments.first(where: { !$0.isEmpty && !$0.hasPrefix("-") && $0 != "help" }) else {
            return nil
        }

        let hint = SpellingSuggestion.hint(for: synonyms[word] ?? word, among: commands.map(\.lastName))
        return "\(parent): unknown command \(GoQuote.quote(word))" + (hint ?? ". `\(parent) -help` lists the commands")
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

extension CommandLineTool {
    /// Returns the completions for a command line, as bash's `complete -C` expects: the shell runs the command with the
    /// unfinished line in `COMP_LINE`, and takes each line of the output as a suggestion.
    static func completions(of line: String, _ commands: [Subcommand]) -> [String] {
        var given = line.split(separator: " ", omittingEmptySubsequences: true).dropFirst().map(String.init)
        let last = line.hasSuffix(" ") ? "" : given.popLast() ?? ""
        let path = given.prefix { !$0.hasPrefix("-") }
        var candidates: [String] = []

        if last.hasPrefix("-") {
            let command = commands.last {
                path.starts(with: $0.name.split(separator: " ").map(String.init))
            }
            candidates = (command?.flags() ?? []).map { "-" + $0.name } + ["-help"]
        } else {
            for command in commands where command.name != Subcommand.lockstep.name {
                let name = command.name.split(separator: " ").map(String.init)
                if name.count == path.count + 1, name.starts(with: path) {
                    candidates.append(name[path.count])
                }
            }
        }

        return candidates.filter { $0.hasPrefix(last) }.sorted()
    }
}

enum Terminal {
    static func print(_ text: String) {
        print(Array(text.utf8))
    }

    /// Prints bytes that need not be UTF-8.
    static func print(_ bytes: [UInt8]) {
        write(bytes + [UInt8(ascii: "\n")], to: STDOUT_FILENO)
    }

    static func printError(_ text: String) {
        write(Array(text.utf8) + [UInt8(ascii: "\n")], to: STDERR_FILENO)
    }

    private static func write(_ bytes: [UInt8], to descriptor: Int32) {
        var bytes = bytes[...]
        while !bytes.isEmpty {
            let count = bytes.withUnsafeBytes { FakeConsulLibC.write(descriptor, $0.baseAddress, $0.count) }
            // The reader is gone, so there is nowhere to report the error.
            guard count > 0 else { return }
            bytes = bytes.dropFirst(count)
        }
    }

    /// Formats rows as Consul's tables: aligned columns, two spaces apart or more.
    static func table(_ rows: [[String]], gap: Int = 2) -> [String] {
        let count = rows.map(\.count).max() ?? 0
        let widths = (0..<count).map { column in
            rows.map { $0.count > column ? $0[column].count : 0 }.max() ?? 0
        }
        return rows.map { row in
            row.enumerated()
                .map { column, cell in
                    column == row.count - 1 ? cell : cell + String(repeating: " ", count: widths[column] - cell.count)
                }
                .joined(separator: String(repeating: " ", count: gap))
        }
    }
}
