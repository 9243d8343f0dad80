// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension FlagSet {
    /// Returns Go's output for an error: the message, then all flags. Returns an empty string for a help flag, because
    /// the caller prints the help.
    func explanation(of error: ParseError) -> String {
        guard case .invalid(let message) = error else { return "" }
        return message + "\nUsage:\n" + defaults
    }

    /// Returns the suffix for an unknown-flag error, such as `; did you mean -sim-servers?`, or nil if no flag is
    /// similar.
    func hint(for error: ParseError) -> String? {
        guard let name = Self.unknownName(in: error) else { return nil }

        // The prefix is left out, because it would make all of our flags look similar.
        let bare = CommonFlags.withoutPrefix(name)
        let own = flags.map(\.name).filter { $0.hasPrefix(CommonFlags.prefix) }
        let others = flags.map(\.name).filter { !own.contains($0) }
        let bareNames = own.map(CommonFlags.withoutPrefix)
        var groups: [[String]] = [bareNames + others + own]
        if bare != name {
            groups = [bareNames, others]
        }

        for group in groups {
            let found = group.contains(bare) ? [bare] : SpellingSuggestion.corrections(of: bare, among: group)
            if !found.isEmpty {
                let spellings = found.map { others.contains($0) || own.contains($0) ? $0 : CommonFlags.prefix + $0 }
                return SpellingSuggestion.hint(naming: spellings.unique.map { "-" + $0 })
            }
        }

        return nil
    }

    /// Returns the flag's name if the error is about an unknown flag.
    static func unknownName(in error: ParseError) -> String? {
        guard case .invalid(let message) = error, message.hasPrefix(unknownFlag) else { return nil }
        return String(message.dropFirst(unknownFlag.count))
    }

    /// All flags in the format of Go's `PrintDefaults`.
    var defaults: String {
        flags
            .map { flag in
                let (name, help) = flag.unquoted
                let head = "  -\(flag.name)" + (name.isEmpty ? "" : " " + name)
                let defaultValue = flag.defaultValue.isEmpty ? "" : " (default \(flag.defaultValue))"

                // A short flag has its help on the same line.
                let gap = head.utf8.count <= 4 ? "\t" : "\n    \t"
                let lines = help.split(separator: "\n", omittingEmptySubsequences: false).joined(separator: "\n    \t")
                return head + gap + lines + defaultValue + "\n"
            }
            .joined()
    }

    /// Throws an error if the value does not have the type that the flag's placeholder names.
    func check(_ value: String, of name: String) throws(FormatError) {
        guard let flag = flags.first(where: { $0.name == name }) else { return }

        try reject(
            if: flag.isPair && !value.utf8.contains(UInt8(ascii: "=")),
            "Missing \"=\" value in argument: \(value)"
        )

        if flag.isSwitch, flag.placeholder == "bool" {
            _ = try GoNumber.bool(value)
        }

        let isValid =
            switch flag.placeholder {
            case _ where flag.isSwitch: Self.bool(value) != nil
            case "int": Int(value) != nil
            case "uint": UInt64(value) != nil
            case "duration": Duration(goText: value) != nil
            default: true
            }

        try reject(if: !isValid, "parse error")
    }

    /// Parses a Boolean value like Go; nil if it is invalid.
    static func bool(_ text: String) -> Bool? {
        try? GoNumber.bool(text)
    }

    func section(_ heading: String) -> String {
        let entries = flags.map { flag in
            let name = flag.unquoted.name
            let head = "\n\n  -\(flag.name)" + (name.isEmpty ? "" : "=<\(name)>")
            return head + wrapped(flag.help, width: 67).map { "\n     " + $0 }.joined()
        }
        return heading + entries.joined()
    }
}

extension FlagSet.Flag {
    /// The name of the value, empty for a switch, and the help text without backquotes (Go's `UnquoteUsage`).
    fileprivate var unquoted: (name: String, help: String) {
        let parts = help.split(separator: "`", maxSplits: 2, omittingEmptySubsequences: false)
        if parts.count == 3 {
            return (String(parts[1]), parts.joined())
        }
        return (isSwitch ? "" : placeholder, help)
    }
}
