// SPDX-License-Identifier: MIT

import FakeConsul

/// The flags that are the same in all of fake-consul's own commands.
enum CommonFlags {
    /// `agent` and `run` share their flags with Consul, so ours have a prefix there.
    static let prefix = "sim-"

    static let all = CommandHelp(of: "common options").flags

    static func contains(_ name: String) -> Bool {
        all.contains { $0.name == name }
    }

    static func withoutPrefix(_ name: String) -> String {
        name.hasPrefix(prefix) ? String(name.dropFirst(prefix.count)) : name
    }

    /// Returns what to type instead of a flag that a command doesn't have; nil if no other command suggests it.
    static func advice(for name: String, _ flags: FlagSet) -> String? {
        func spelling(_ name: String) -> String? {
            flags.flags.first { $0.name == name || $0.name == prefix + name }.map { "-" + $0.name }
        }

        let bare = withoutPrefix(name)
        if contains(bare), let spelling = spelling(bare) {
            return "use \(spelling)"
        }
        if bare == "seeds", let seed = spelling("seed") {
            return "use \(seed), because this command runs with one seed"
        }
        if bare == "html" || bare == "junit", spelling("report") != nil {
            return "use -report FILE.\(bare == "html" ? "html" : "xml")"
        }

        guard contains(bare) else { return nil }

        let names = ownCommands.flatMap { other in
            other.flags.filter { $0.name == bare || $0.name == prefix + bare }.map { "`\(other.name) -\($0.name)`" }
        }
        return "it doesn't apply to this command, but you can use " + names.joined(separator: ", ")
    }

    private static let ownCommands = (Subcommand.own + Subcommand.scenarios + Subcommand.alertCommands).map {
        (name: $0.name, flags: $0.flags())
    }

    /// Returns the message for an invalid flag of one of fake-consul's own commands.
    static func explanation(of error: FlagSet.ParseError, in command: String, _ flags: FlagSet) -> String? {
        guard case .invalid(let message) = error else { return nil }
        return "fake-consul \(command): \(message)" + hint(for: error, in: command == "run" ? "agent" : command, flags)
    }

    /// Returns the end of such a message: what to type instead, or else where to look.
    static func hint(for error: FlagSet.ParseError, in command: String, _ flags: FlagSet) -> String {
        let help = ". `fake-consul \(command) -help` lists the options"
        guard let name = FlagSet.unknownName(in: error) else { return help }
        // These are no misspellings. For example, -token is an ACL token, which -sim-token is not.
        guard !CommandHelp(of: "agent options").flags.contains(where: { $0.name == name }) else { return help }

        let advice: String? = advice(for: name, flags).map { "; " + $0 }
        return advice ?? flags.hint(for: error) ?? help
    }
}

extension CommandCall {
    var allowsInconclusive: Bool { isOn("allow-inconclusive") }

    /// Reads a flag that takes a list, and can be repeated.
    func names(_ flag: String) -> [String]? {
        values[flag] == nil ? nil : list(flag).flatMap { $0.split(separator: ",").map(String.init) }
    }

    /// Reads `-seeds`: a range such as `5..10`, or a count, which stands for the seeds from 1.
    func seeds() throws -> ClosedRange<UInt64>? {
        guard let text = values["seeds"] else { return nil }
        guard values["seed"] == nil else { throw CommandError("-seed: cannot be combined with -seeds") }

        let (start, end) = text.cut(at: "..") ?? ("1", text)
        guard let first = UInt64(start), let last = UInt64(end), first <= last, last < Int.max / 2 else {
            throw CommandError("-seeds: must be a count such as 100, or a range such as 1..100, not \(text)")
        }
        return first...last
    }

    /// Rejects the flags that ask for other runs, if `FAKE_CONSUL_SCHEDULE` is set. It may be left over in the shell.
    func rejectWithSchedule(_ flags: [String]) throws {
        if Environment["FAKE_CONSUL_SCHEDULE"] != nil, let flag = flags.first(where: { values[$0] != nil }) {
            throw CommandError("-\(flag): cannot be combined with FAKE_CONSUL_SCHEDULE, which selects a single run")
        }
    }

    /// Ends the command with the verdict's exit status, unless that is 0.
    func requirePass(_ verdict: Verdict) throws {
        let status = verdict.exitStatus(allowingInconclusive: allowsInconclusive)
        if status != 0 {
            throw CommandError("", status: status)
        }
    }

    /// Rejects the arguments of a command that reads a datacenter, which are probably meant as its source.
    func rejectSourceArgument() throws {
        if let first = arguments.first {
            throw CommandError("Unexpected argument: \(first). To read a datacenter, use -from \(first)")
        }
    }
}
