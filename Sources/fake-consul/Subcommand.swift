// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

/// Why a command failed, as a message for the user.
struct CommandError: Error, CustomStringConvertible {
    let message: String
    let status: Int32

    init(_ message: String, status: Int32 = 1) {
        self.message = message
        self.status = status
    }

    var description: String { message }
}

/// A command of `fake-consul`. Its parser, `-help`, shell completion and docs/reference/commands.md are derived from
/// its help text.
///
/// To add a command, write a section in `commands.txt` and a function, and list it in `Subcommand.own`.
struct Subcommand: Sendable {
    /// The command's name, including that of its parent: `sim crash`.
    let name: String
    /// One line for the list of commands.
    let summary: @Sendable () -> String
    let flags: @Sendable () -> [FlagSet.Flag]
    /// The text that `-help` prints.
    let usage: @Sendable () -> String
    /// - Returns: the exit status.
    let run: @Sendable ([String]) -> Int32

    /// The name without that of the parent.
    var lastName: String { String(name.split(separator: " ").last ?? "") }

    /// Describes a command that parses its arguments itself.
    init(
        _ name: String,
        _ summary: @escaping @Sendable @autoclosure () -> String,
        flags: @escaping @Sendable @autoclosure () -> [FlagSet.Flag],
        usage: @escaping @Sendable @autoclosure () -> String,
        run: @escaping @Sendable ([String]) -> Int32
    ) {
        self.name = name
        self.summary = summary
        self.flags = flags
        self.usage = usage
        self.run = run
    }

    /// Describes a command.
    ///
    /// - Parameters:
    ///   - help: the help text; by default the one in `commands.txt`.
    ///   - apiOptions: the HTTP API options of one of Consul's own commands; nil for ours. With them, flags cannot
    ///     follow positional arguments, as in Consul.
    ///   - others: additional flags that are not in the help text.
    ///   - takesCommand: whether a command to run can follow after `--`.
    init(
        _ name: String,
        _ help: CommandHelp? = nil,
        apiOptions: (@Sendable () -> [FlagSet.Flag])? = nil,
        flags others: @escaping @Sendable @autoclosure () -> [FlagSet.Flag] = [],
        takesCommand: Bool = false,
        action: @escaping @Sendable (CommandCall) throws -> Void
    ) {
        let help = { @Sendable in help ?? CommandHelp(of: name) }
        let all = { @Sendable in (apiOptions?() ?? []) + help().flags + others() }
        let usage = { @Sendable in
            let help = help()
            return help.usage(
                of: "\(apiOptions == nil ? "fake-consul" : "consul") \(name)",
                [("HTTP API Options", apiOptions?() ?? []), ("Command Options", help.flags + others())]
            )
        }

        self.init(name, help().summary, flags: all(), usage: usage()) { arguments in
            let set = FlagSet(all())
            let end = takesCommand ? arguments.firstIndex(of: "--") : nil
            var call = CommandCall(command: end.map { Array(arguments[($0 + 1)...]) }, usage: usage)
            do throws(FlagSet.ParseError) {
                try call.read(
                    Array(arguments[..<(end ?? arguments.count)]),
                    set,
                    flagsFirst: apiOptions != nil
                )
            } catch {
                if apiOptions == nil, let message = CommonFlags.explanation(of: error, in: name, set) {
                    Terminal.printError(message)
                    return 1
                }
                return CommandLineTool.reject(error, of: set, usage())
            }

            do {
                try action(call)
                return 0
            } catch let failure as CommandError {
                if !failure.message.isEmpty {
                    Terminal.printErrorReport(failure.message)
                }
                return failure.status
            } catch {
                Terminal.printError("\(error)")
            }

            return 1
        }
    }

    /// Describes a group of commands, which only lists them.
    ///
    /// - Parameter sections: the headings of the list, with the names of their subcommands. A section without names
    ///   gets all remaining subcommands.
    static func group(
        _ name: String,
        of program: String = "fake-consul",
        sections: [(title: String, names: [String])] = [("Subcommands", [])],
        subcommands: @escaping @Sendable @autoclosure () -> [Subcommand]
    ) -> Subcommand {
        let usage = { @Sendable in
            let text = CommandHelp(of: name).text
            let hint =
                text.contains("subcommand help") ? "" : "\n\n  To learn more about a subcommand, run it with -help."
            let all = subcommands()
            let listed = sections.flatMap(\.names)
            let rest = all.filter { !listed.contains($0.lastName) }
            let lists = sections.map { title, names in
                (title, names.isEmpty ? rest : names.compactMap { name in all.first { $0.lastName == name } })
            }

            return """
                Usage: \(program) \(name) <subcommand> [options] [args]

                \(text)\(hint)

                \(CommandLineTool.list(lists))
                """
        }

        return Subcommand(name, CommandHelp(of: name).summary, flags: [], usage: usage()) { arguments in
            // Consul's own groups print their help for an unknown subcommand too.
            let unknown = UnknownCommand.message(for: arguments, of: "\(program) \(name)", subcommands())
            Terminal.printError(program == "fake-consul" ? unknown ?? usage() : usage())
            return 1
        }
    }
}

/// A command's help text, from `commands.txt`.
struct CommandHelp {
    let summary: String
    /// The arguments in the usage line: `SELECTOR [options]`.
    var arguments = "[options]"
    /// The text above the options; empty for the summary.
    var introduction = ""
    var flags: [FlagSet.Flag] = []
    /// The text below the options, such as special cases and exit statuses.
    var details = ""

    /// The text above the options, as `-help` prints it.
    var text: String {
        Self.indented(introduction.isEmpty ? summary + "." : introduction)
    }

    private static func indented(_ text: String) -> String {
        let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
        return lines.map { $0.isEmpty ? "" : "  " + $0 }.joined(separator: "\n")
    }

    /// The text that `-help` prints. Sections without flags are left out.
    func usage(of command: String, _ sections: [(title: String, flags: [FlagSet.Flag])] = []) -> String {
        let options =
            sections
            .filter { !$0.flags.isEmpty }
            .map { "\n\n" + FlagSet($0.flags).section($0.title) }
        let ending = details.isEmpty ? "" : "\n\nDetails\n\n\(Self.indented(details))"
        return "Usage: \(command) \(arguments)\n\n\(text)\(options.joined())\(ending)"
    }
}

extension CommandHelp {
    /// The file as a C string, so that `strstr` can find a section quickly.
    private static let file = (BuiltInFile.named("commands.txt")?.content ?? []) + [0]

    /// Returns the lines of a section, starting with its heading.
    private static func section(_ name: String) -> [String] {
        file.withUnsafeBytes { file in
            let start = file.baseAddress.flatMap {
                strstr($0.assumingMemoryBound(to: CChar.self), "\n## \(name) |")
            }
            guard let start else { return ["", ""] }

            let end = strstr(start + 1, "\n## ")
            let count = end.map { $0 - start - 1 } ?? strlen(start + 1)
            let text = String(
                decoding: UnsafeRawBufferPointer(start: start + 1, count: count),
                as: UTF8.self
            )

            return text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        }
    }

    /// Joins lines, without the empty lines at both ends.
    private static func paragraphs(_ lines: ArraySlice<String>) -> String {
        lines.drop(while: \.isEmpty).reversed().drop(while: \.isEmpty).reversed().joined(separator: "\n")
    }

    /// Reads the section of a command.
    init(of name: String) {
        let lines = Self.section(name)
        let optionsEnd = lines.firstIndex(of: "Details:") ?? lines.count
        let optionsStart = lines[..<optionsEnd].firstIndex { $0.hasPrefix("- ") } ?? optionsEnd
        summary = lines[1]
        arguments = String((lines[0].cut(at: " |")?.1 ?? "").dropFirst())
        introduction = Self.paragraphs(lines[2..<optionsStart])
        details = Self.paragraphs(lines[optionsEnd...].dropFirst())
        var options: [String] = []

        for line in lines[optionsStart..<optionsEnd] where !line.isEmpty {
            // An option's description continues on indented lines.
            if line == "- {cluster}" {
                options += Self.section("cluster options").filter { $0.hasPrefix("- ") }.map { String($0.dropFirst(2)) }
            } else if line.hasPrefix("- ") {
                options.append(String(line.dropFirst(2)))
            } else {
                options[options.count - 1] += line.dropFirst()
            }
        }

        flags = options.compactMap { option in
            guard option.hasPrefix("@"),
                let (mark, rest) = option.cut(at: " ")
            else {
                return Self.flag(option)
            }
            return Change(marked: mark[...]).map(Subcommand.release.has) == true ? Self.flag(rest) : nil
        }
    }

    /// The placeholders that descriptions can contain, with their values.
    private static let values = [
        ("{release}", "\(ConsulRelease.defaultRelease)"),
        ("{address}", ConsulClient.defaultAddress),
    ]

    /// Reads `NAME KIND DEFAULT: TEXT`.
    private static func flag(_ option: String) -> FlagSet.Flag {
        guard let (head, text) = option.cut(at: ": ") else { return shared(option) }

        if head.hasSuffix(" +") {
            var flag = shared(String(head.dropLast(2)))
            flag.help += " " + values.reduce(text) { $0.replacing($1.0, with: $1.1) }
            return flag
        }

        let words = head.split(separator: " ").map(String.init)
        let kind = words.count > 1 ? words[1] : "switch"
        return FlagSet.Flag(
            words[0],
            isSwitch: kind == "switch" || kind == "bool",
            isPair: kind == "pair",
            placeholder: kind == "switch" || kind == "pair" ? "value" : kind,
            defaultValue: words.count > 2 ? words[2] : "",
            text.contains("}.") ? values.reduce(text) { $0.replacing($1.0, with: $1.1) } : text
        )
    }

    private static let sharedFlags = CommandHelp(of: "shared options").flags

    /// Returns one of the options that several commands have.
    static func shared(_ name: String) -> FlagSet.Flag {
        if let flag = sharedFlags.first(where: { $0.name == name }) {
            return flag
        }
        guard var flag = CommonFlags.all.first(where: { $0.name == name || CommonFlags.prefix + $0.name == name })
        else {
            return FlagSet.Flag(name, "")
        }

        flag.name = name
        return flag
    }
}

/// One invocation of a command: its arguments and flags.
struct CommandCall {
    /// The command after `--`.
    let command: [String]?
    fileprivate let usage: @Sendable () -> String
    var arguments: [String] = []
    /// The flags' values by name; the last one if a flag is repeated.
    var values: [String: String] = [:]
    /// All flags, in order.
    private(set) var all: [(flag: String, value: String)] = []

    init(command: [String]? = nil, usage: @escaping @Sendable () -> String = { "" }) {
        self.command = command
        self.usage = usage
    }

    /// Reads a command line.
    ///
    /// - Parameter flagsFirst: whether flag parsing stops at the first positional argument. Otherwise flags and
    ///   arguments may be mixed.
    fileprivate mutating func read(
        _ arguments: [String],
        _ flags: FlagSet,
        flagsFirst: Bool
    ) throws(FlagSet.ParseError) {
        var rest = arguments
        while true {
            // `-1` is a number, not a flag.
            if !flagsFirst, let first = rest.first, Int(first) != nil {
                self.arguments.append(rest.removeFirst())
                continue
            }

            rest = try flags.parse(rest) { name, value in
                // Our own commands check their other values later, with better messages.
                if flagsFirst || flags.flags.contains(where: { $0.name == name && $0.isSwitch }) {
                    try flags.check(value, of: name)
                }
                values[name] = value
                all.append((name, value))
            }

            guard !rest.isEmpty else { return }

            if flagsFirst {
                self.arguments = rest
                return
            }

            self.arguments.append(rest.removeFirst())
        }
    }

    /// The values of a flag that may be repeated.
    func list(_ flag: String) -> [String] {
        all.filter { $0.flag == flag }.map(\.value)
    }

    /// Returns the error for an invalid command line: the message, followed by the help text.
    func usageError(_ message: String, gap: String = "\n\n") -> CommandError {
        CommandError(message + gap + usage())
    }

    func isOn(_ flag: String) -> Bool {
        isOn(flag, byDefault: false)
    }

    /// - Parameter defaultValue: the value if the flag is absent.
    func isOn(_ flag: String, byDefault defaultValue: Bool) -> Bool {
        values[flag].map { FlagSet.bool($0) ?? true } ?? defaultValue
    }

    /// Returns the only argument.
    ///
    /// - Parameter what: the argument's description for the error message, such as `a selector`.
    func requiredArgument(_ what: String) throws -> String {
        guard arguments.count == 1 else { throw CommandError("This command takes one argument: \(what)") }
        return arguments[0]
    }

    /// Returns the only argument, or nil if there is none.
    func optionalArgument(_ what: String) throws -> String? {
        guard arguments.count < 2 else {
            throw CommandError("This command takes at most one argument: \(what)")
        }
        return arguments.first
    }

    func rejectArguments() throws {
        if let first = arguments.first {
            throw CommandError("Unexpected argument: \(first)")
        }
    }

    func number(_ flag: String) throws -> Double? {
        guard let text = values[flag] else { return nil }
        guard let number = Double(text), number.isFinite else {
            throw CommandError("-\(flag): must be a number, not \(text)")
        }
        return number
    }

    func integer(_ flag: String) throws -> Int? {
        guard let text = values[flag] else { return nil }
        guard let number = Int(text) else {
            throw CommandError("-\(flag): must be an integer, not \(text)")
        }
        return number
    }
}
