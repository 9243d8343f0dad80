// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    /// Returns the available commands. To add one, create a file and list the command here.
    ///
    /// A group's subcommands are only included if the command line names the group, so that agents start faster.
    static func all(for words: [String]) -> [Subcommand] {
        [agent, alerts, exam, impact, keygen, replay, run, scenario, sim, topology, upgrade, validate, version]
            + consul
            + (words.contains("sim") ? simulation : []) + (words.contains("scenario") ? scenarios : [])
            + (words.contains("alerts") ? alertCommands : [])
    }

    // MARK: Files that commands read and write, with errors for the user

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

    static func write(_ text: String, to file: String) throws(CommandError) {
        do throws(IOError) {
            try Files.replace(file, with: Array(text.utf8), syncs: false, mode: 0o644)
        } catch {
            throw CommandError("Failed to write the report: \(error.message)")
        }
    }

    /// Determines the format of each file in `-report` from its extension.
    static func reports<Run>(
        _ files: String,
        _ html: KeyPath<Run, String>,
        _ json: KeyPath<Run, String>,
        _ junit: KeyPath<Run, String>
    ) throws(CommandError) -> [(file: String, content: KeyPath<Run, String>)] {
        let kinds = ["html": html, "json": json, "xml": junit]
        var reports: [(file: String, content: KeyPath<Run, String>)] = []
        for file in files.split(separator: ",").map(String.init) {
            guard let content = kinds[String(file.split(separator: ".").last ?? "")] else {
                throw CommandError("-report: \(file) must end with .html, .json or .xml")
            }
            reports.append((file, content))
        }

        return reports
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
            let usage = usage(of: commands)
            if arguments == ["help"] {
                Terminal.print(usage)
                return 0
            }
            Terminal.printError(usage)
            return 127
        }
    }

    /// Prints a flag error with the message of Go's `flag` package, and returns the exit status.
    static func reject(_ error: FlagSet.ParseError, of flags: FlagSet, _ usage: String) -> Int32 {
        Terminal.printError(error == .help ? usage : String(flags.explanation(of: error).dropLast()))
        return 1
    }

    private static func usage(of commands: [Subcommand]) -> String {
        "Usage: fake-consul [--version] [--help] <command> [<args>]\n\nAvailable commands are:\n"
            + list(commands.filter { !$0.name.contains(" ") }.sorted { $0.name < $1.name }) + "\n"
    }

    /// The commands' names and summaries, one per line.
    static func list(_ commands: [Subcommand]) -> String {
        let rows = commands.map { ["    " + ($0.name.split(separator: " ").last ?? ""), $0.summary()] }
        return Terminal.table(rows, gap: 4).joined(separator: "\n")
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
            for command in commands {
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
