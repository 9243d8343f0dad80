// SPDX-License-Identifier: MIT

/// The flags of a command. Parses them like Go's `flag` package: `-name value` or `-name=value`, with one or
/// two hyphens. Switches take a value only after `=`.
package struct FlagSet: Sendable {
    package struct Flag: Sendable {
        package var name: String
        package var help: String
        package let isSwitch: Bool
        /// The name of the value. A name in backquotes in the help text overrides it, as in Go. Switches that Consul
        /// parses itself have the name `bool`, and report a detailed error for an invalid value.
        package let placeholder: String
        /// The default value in Go's format; empty to print none.
        package let defaultValue: String
        /// True if the value is `key=value`.
        package let isPair: Bool

        package init(
            _ name: String,
            isSwitch: Bool = false,
            isPair: Bool = false,
            placeholder: String = "value",
            defaultValue: String = "",
            _ help: String
        ) {
            self.name = name
            self.help = help
            self.isSwitch = isSwitch
            self.isPair = isPair
            self.placeholder = placeholder
            self.defaultValue = defaultValue
        }
    }

    /// A command-line error, with Go's message.
    package enum ParseError: Error, Equatable {
        case help
        case invalid(String)
        case extra([String])
    }

    package static let unknownFlag = "flag provided but not defined: -"

    /// Sorted by name.
    package let flags: [Flag]

    package init(_ flags: [Flag]) {
        self.flags = flags.sorted { $0.name.precedesInBytes($1.name) }
    }

    /// Calls `set` for every flag with its value, in order. `set` throws an error to reject a value.
    ///
    /// - Returns: the arguments after the flags.
    package func parse(
        _ arguments: [String],
        set: (_ name: String, _ value: String) throws -> Void
    ) throws(ParseError) -> [String] {
        var rest = arguments[...]
        while let argument = rest.first {
            guard argument.utf8.count > 1, argument.hasPrefix("-") else { break }

            rest.removeFirst()
            if argument == "--" {
                break
            }

            let (name, value) = try Self.split(argument)
            guard let flag = flags.first(where: { $0.name == name }) else {
                if name == "h" || name == "help" {
                    throw .help
                }
                throw .invalid(Self.unknownFlag + name)
            }

            try apply(flag, value, &rest, set)
        }

        return Array(rest)
    }

    private static func split(_ argument: String) throws(ParseError) -> (name: String, value: String?) {
        let body = argument.dropFirst(argument.hasPrefix("--") ? 2 : 1)
        guard let first = body.first,
            first != "-",
            first != "="
        else {
            throw .invalid("bad flag syntax: \(argument)")
        }
        guard let equals = body.firstIndex(of: "=") else { return (String(body), nil) }
        return (String(body[..<equals]), String(body[body.index(after: equals)...]))
    }

    private func apply(
        _ flag: Flag,
        _ given: String?,
        _ rest: inout ArraySlice<String>,
        _ set: (String, String) throws -> Void
    ) throws(ParseError) {
        guard let value = given ?? (flag.isSwitch ? "true" : rest.popFirst()) else {
            throw .invalid("flag needs an argument: -\(flag.name)")
        }

        do {
            try set(flag.name, value)
        } catch {
            let text = GoQuote.quote(value)
            let subject = flag.isSwitch ? "boolean value \(text) for" : "value \(text) for flag"
            throw .invalid("invalid \(subject) -\(flag.name): \((error as? FormatError)?.message ?? "parse error")")
        }
    }
}
