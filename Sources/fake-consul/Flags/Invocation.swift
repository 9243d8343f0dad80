// SPDX-License-Identifier: MIT

/// A command line, parsed by the rules of Consul's command line library (mitchellh/cli).
enum Invocation: Equatable {
    case command(String, arguments: [String])
    /// Help for a command, or an overview if the name is empty.
    case help(String)
    case version
    /// `-autocomplete-install` or `-autocomplete-uninstall`, which replace any command.
    case autocomplete(isAmbiguous: Bool)
    /// Flags before the command instead of after it.
    case misplacedFlags(before: String)
    /// No command, or an unknown one.
    case unknown

    /// - Parameter commands: the names of all commands. A subcommand's name includes its parent's: `sim crash`.
    init(_ arguments: [String], commands: [String]) {
        if arguments.first == "help" {
            self.init(["-help"] + arguments.drop { $0 == "help" }, commands: commands)
            return
        }

        let considered = arguments.prefix { $0 != "--" }
        let start = considered.firstIndex { !$0.isEmpty && !$0.hasPrefix("-") }
        let leading = considered[..<(start ?? considered.endIndex)]
        if leading.contains(where: { ["-v", "-version", "--version"].contains($0) }) {
            self = .version
            return
        }

        let isHelpRequested = considered.contains(where: Self.isHelp)
        let installs = considered.contains { ["-autocomplete-install", "--autocomplete-install"].contains($0) }
        let uninstalls = considered.contains { ["-autocomplete-uninstall", "--autocomplete-uninstall"].contains($0) }
        if installs || uninstalls, start != nil || !isHelpRequested {
            self = .autocomplete(isAmbiguous: installs && uninstalls)
            return
        }

        guard let start else {
            self = isHelpRequested ? .help("") : .unknown
            return
        }
        guard let name = Self.longestName(in: considered[start...], commands) else {
            self = .unknown
            return
        }

        let end = start + name.split(separator: " ").count
        let isGroup = commands.contains { $0.hasPrefix(name + " ") }
        if isGroup, arguments.dropFirst(end).first == "help" {
            self.init(["-help"] + arguments[..<end] + arguments[(end + 1)...], commands: commands)
        } else if isHelpRequested {
            self = .help(name)
        } else if leading.contains(where: { $0.hasPrefix("-") }) {
            self = .misplacedFlags(before: name)
        } else {
            self = .command(name, arguments: Array(arguments[end...]))
        }
    }

    private static func isHelp(_ argument: String) -> Bool {
        ["-h", "-help", "--help"].contains(argument)
    }

    private static func longestName(in arguments: ArraySlice<String>, _ commands: [String]) -> String? {
        let words = arguments.prefix { !$0.isEmpty && !$0.hasPrefix("-") && !$0.contains(" ") }
        for count in stride(from: words.count, to: 0, by: -1) {
            let name = words.prefix(count).joined(separator: " ")
            if commands.contains(name) {
                return name
            }
        }

        return nil
    }
}
