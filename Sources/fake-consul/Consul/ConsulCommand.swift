// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC

extension Subcommand {
    /// Consul's own commands for a running cluster.
    static let consul: [Subcommand] =
        kv + acl + login + catalog + services + config + connect + members + `operator` + snapshots + tls + watching
        + since(.resourceCommands, resources)

    /// The Consul release whose commands are offered. `CommandLineTool.run` has already rejected unknown releases.
    static let release = Environment[ConsulRelease.environmentVariable].flatMap { ConsulRelease($0) } ?? .defaultRelease

    /// Returns the commands or flags that a change introduced, or none if the release lacks the change.
    static func since<Element>(_ change: Change, _ elements: [Element]) -> [Element] {
        release.has(change) ? elements : []
    }

    /// The set of HTTP API options that one of Consul's own commands accepts.
    enum APIOptions {
        /// The address, the token and the certificates.
        case agent
        /// Also the datacenter and `-stale`.
        case servers
        /// Also the namespace and the partition, which only Consul Enterprise has.
        case namespace
        /// The command does not contact an agent.
        case none
    }

    /// Describes one of Consul's own commands. It speaks plain HTTP, so it works with real agents, too.
    static func consul(
        _ name: String,
        apiOptions: APIOptions = .namespace,
        action: @escaping @Sendable (CommandCall) throws -> Void
    ) -> Subcommand {
        let options = { @Sendable in
            switch apiOptions {
            case .none:
                [FlagSet.Flag]()
            case .agent:
                CommandHelp(of: "agent options").flags
            case .servers, .namespace:
                ["agent", "server"].flatMap { CommandHelp(of: $0 + " options").flags }
            }
        }

        let tenancy = { @Sendable in
            apiOptions == .namespace ? ["namespace", "partition"].map(CommandHelp.shared) : []
        }
        return Subcommand(name, apiOptions: options, flags: tenancy(), action: action)
    }

    /// Returns a group of Consul's own commands, followed by its subcommands, which can be groups themselves.
    static func consulGroup(_ name: String, _ subcommands: [Subcommand]) -> [Subcommand] {
        let depth = name.count { $0 == " " } + 1
        let direct =
            subcommands
            .filter { $0.name.count { $0 == " " } == depth }
            .sorted { $0.name < $1.name }
        return [group(name, of: "consul", subcommands: direct)] + subcommands
    }

    /// Returns a copy of the command that rejects invalid flags as some of Consul's do: with a different exit status,
    /// or with the error repeated at the end.
    func rejectingInvalidFlags(
        with status: Int32 = 1,
        repeatedAs prefix: String? = "Failed to parse args: "
    ) -> Subcommand {
        Subcommand(name, summary(), flags: flags(), usage: usage()) { [self] arguments in
            let set = FlagSet(flags())
            do throws(FlagSet.ParseError) {
                _ = try set.parse(arguments) { name, value in try set.check(value, of: name) }
                return run(arguments)
            } catch {
                _ = run(arguments)
                if case .invalid(let reason) = error, let prefix {
                    Terminal.printError(prefix + reason)
                }
                return status
            }
        }
    }
}

/// Loads the data that the arguments of Consul's commands refer to.
enum ArgumentData {
    /// Reads an argument: `@FILE`, `-` for standard input, or a literal value.
    static func load(_ argument: String) throws(CommandError) -> [UInt8] {
        if argument == "-" {
            return standardInput()
        }
        guard argument.hasPrefix("@") else { return Array(argument.utf8) }
        return try content(of: String(argument.dropFirst()))
    }

    /// Like `load`, for data and tokens. Its errors start with `Error!`.
    static func data(_ argument: String) throws(CommandError) -> [UInt8] {
        do throws(CommandError) {
            return try load(argument)
        } catch {
            throw CommandError("Error! \(error.message)")
        }
    }

    /// Reads the file that an argument names, or standard input for `-`.
    static func read(_ argument: String) throws(CommandError) -> [UInt8] {
        if argument.isEmpty {
            throw CommandError("Failed to load data: must specify a file path or '-' for stdin")
        }
        return try content(of: argument)
    }

    private static func content(of file: String) throws(CommandError) -> [UInt8] {
        if file == "-" {
            return standardInput()
        }

        do throws(CommandError) {
            return try Subcommand.read(file)
        } catch {
            throw CommandError("Failed to read file: \(error.message)")
        }
    }

    private static func standardInput() -> [UInt8] {
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count = FakeConsulLibC.read(STDIN_FILENO, &buffer, buffer.count)
            if count > 0 {
                bytes += buffer[..<count]
            } else if count == 0 || errno != EINTR {
                return bytes
            }
        }
    }
}

extension String {
    /// The string without leading and trailing whitespace.
    var trimmed: String {
        let isSpace = { (byte: UInt8) in byte == 0x20 || (0x09...0x0d).contains(byte) }
        let rest = utf8.drop(while: isSpace).reversed().drop(while: isSpace).reversed()
        return String(decoding: Array(rest), as: UTF8.self)
    }

    /// The string percent-encoded for a path.
    var escaped: String { PercentEncoding.encodePath(self) }

    /// A time of the HTTP API as Go prints it: `2026-11-24 10:00:00.123 +0000 UTC`.
    var goTime: String {
        let parts = split(separator: "T")
        guard parts.count == 2 else { return self }

        if hasSuffix("Z") {
            return "\(parts[0]) \(parts[1].dropLast()) +0000 UTC"
        }

        let zone = parts[1].suffix(6).filter { $0 != ":" }
        return "\(parts[0]) \(parts[1].dropLast(6)) \(zone) \(zone)"
    }
}

/// Flags and arguments, as Consul's own commands read them.
extension CommandCall {
    /// The value of a flag; empty without the flag.
    func text(_ flag: String) -> String {
        values[flag] ?? ""
    }

    /// The flag's value; nil if it is empty or absent.
    func nonEmptyValue(_ flag: String) -> String? {
        lacks(flag) ? nil : text(flag)
    }

    /// Returns true if all of the flags are missing or empty.
    func lacks(_ flags: String...) -> Bool {
        flags.allSatisfy { text($0).isEmpty }
    }

    /// The flag's value, or that of the environment variable; nil if both are empty.
    func setting(_ flag: String, _ variable: String) -> String? {
        [values[flag], Environment[variable]].compactMap { $0 }.first { !$0.isEmpty }
    }

    /// The parameter for `-stale`, if it is set. Most of Consul's commands accept the flag, but only a few send it.
    var staleQuery: ConsulClient.Query { isOn("stale") ? [("stale", "")] : [] }

    /// The value of the `stale` parameter for `fetch`; nil without the flag.
    var staleValue: String? { isOn("stale") ? "" : nil }

    func duration(_ flag: String) -> Duration? {
        values[flag].flatMap { Duration(goText: $0) }
    }

    /// Returns the values of a repeatable `key=value` flag, sorted by key. The last value for a key wins.
    func pairs(_ flag: String) -> [(name: String, value: JSONValue)] {
        var pairs: [String: String] = [:]
        for (key, value) in list(flag).compactMap({ $0.cut(at: "=") }) {
            pairs[key] = value
        }
        return pairs.sorted { $0.key < $1.key }.map { ($0.key, .string($0.value)) }
    }

    func checkArgumentCount(upTo maxCount: Int) throws(CommandError) {
        if arguments.count <= maxCount {
            return
        }
        throw CommandError("Too many arguments (expected \(maxCount), got \(arguments.count))")
    }

    /// Rejects all positional arguments, with the message of `login`, `logout` and `connect proxy`.
    func requireNoArguments() throws(CommandError) {
        if !arguments.isEmpty {
            throw CommandError("Should have no non-flag arguments.")
        }
    }

    /// Connects to the agent that the flags and the environment name. Flags win.
    ///
    /// - Parameter text: the prefix of the error message, which differs among Consul's commands.
    func consul(errorPrefix text: String = "Error connecting to Consul agent") throws(CommandError) -> ConsulClient {
        do {
            return try ConsulClient(self)
        } catch {
            throw CommandError("\(text): \(error)")
        }
    }

    /// Runs the closure, and prefixes the message of any error that it throws: `Error! Did not write: ...`.
    @discardableResult
    func withErrorPrefix<Result>(_ text: String, _ work: () throws -> Result) throws -> Result {
        do {
            return try work()
        } catch {
            throw CommandError("\(text): \(error)", status: (error as? CommandError)?.status ?? 1)
        }
    }

    /// Sends a GET request to an agent. Parameters without a value are omitted.
    ///
    /// - Parameter text: the prefix of the error message.
    func fetch(
        _ path: String,
        _ query: KeyValuePairs<String, String?> = [:],
        of consul: ConsulClient? = nil,
        or text: String
    ) throws -> JSONValue {
        let consul = try consul ?? self.consul()
        let query = query.compactMap { name, value in value.map { (name: name, value: $0) } }
        return try withErrorPrefix(text) { try consul.get(path, query) }
    }

    /// Prints a result in the format that `-format` names.
    func show(json: JSONValue, text: String, indentation: StaticString = "    ") throws(CommandError) {
        switch values["format"] ?? "pretty" {
        case "pretty":
            if !text.isEmpty {
                Terminal.print(text)
            }
        case "json":
            Terminal.print(json.pretty(indentation: indentation))
        case let format:
            throw CommandError("Unknown format: \(format)")
        }
    }
}

/// JSON helpers for Consul's own commands.
extension JSONValue {
    /// The members of an object, sorted by name, as Go prints its maps.
    var sortedMembers: [(name: String, value: JSONValue)] { members.sorted { $0.name < $1.name } }

    /// Returns the entries of the object `name` as sorted `key=value` strings.
    func pairs(_ name: String) -> [String] {
        self[name]?.sortedMembers.map { "\($0.name)=\($0.value.text)" } ?? []
    }

    /// Decodes a base64 member.
    func bytes(_ name: String) -> [UInt8] {
        (try? Base64.standard.decode(text(name))) ?? []
    }

    /// Returns an object or null unchanged. For other values, it throws Go's error for unmarshaling them into `type`.
    func object(as type: String) throws(CommandError) -> JSONValue {
        let kind: String
        switch self {
        case .object, .null: return self
        case .array: kind = "array"
        case .string: kind = "string"
        case .number: kind = "number"
        case .bool: kind = "bool"
        }

        throw CommandError("json: cannot unmarshal \(kind) into Go value of type \(type)")
    }

    /// Returns the object with one member replaced or added.
    func setting(_ name: String, to value: JSONValue) -> JSONValue {
        .object(members.filter { $0.name != name } + [(name, value)])
    }

    /// An object of those members that are neither nil nor empty, as Consul's client sends it.
    static func some(_ members: (name: String, value: JSONValue?)...) -> JSONValue {
        .object(
            members.compactMap { name, value in
                value.flatMap { [.string(""), .array([]), .object([])].contains($0) ? nil : (name, $0) }
            }
        )
    }
}
