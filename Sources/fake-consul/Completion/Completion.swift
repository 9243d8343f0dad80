// SPDX-License-Identifier: MIT

import FakeConsul

/// Completes a command line, as bash's `complete -C` expects: the shell runs the command with the unfinished line in
/// `COMP_LINE`, and takes each line of the output as a suggestion.
struct Completion {
    /// The finished words after the program's name.
    private let given: [String]
    /// The word at the cursor.
    private let last: String
    private let commands: [Subcommand]

    /// - Parameter line: the command line up to the cursor.
    init(line: String) {
        var words = line.split(separator: " ").dropFirst().map(String.init)
        last = line.hasSuffix(" ") ? "" : words.popLast() ?? ""
        given = words
        commands = Subcommand.all(for: words)
    }

    /// Returns the suggestions, in alphabetical order.
    ///
    /// - Parameter end: the end of the last word, if the shell only replaces that. Bash splits words at `=` and `:`.
    func words(replacing end: String? = nil) -> [String] {
        let kept = end.map { last.hasSuffix($0) ? last.count - $0.count : 0 } ?? 0
        // The shell inserts a suggestion as it is, and any client of the simulation can choose a service's name.
        let plain = candidates.filter { $0.hasPrefix(last) && $0.allSatisfy(Self.needsNoQuotes) }
        return plain.map { String($0.dropFirst(kept)) }.sorted().unique
    }

    private static func needsNoQuotes(_ character: Character) -> Bool {
        character.isLetter || character.isNumber || "-_.,:=@/+".contains(character)
    }

    private static func path(of command: Subcommand) -> [String] {
        command.name.split(separator: " ").map(String.init)
    }

    private var candidates: [String] {
        // The rest of the line belongs to another program.
        guard !given.contains("--") else { return [] }

        let children = commands.filter { Array(Self.path(of: $0).dropLast()) == given }
        if !children.isEmpty, !last.hasPrefix("-") {
            return children.map(\.lastName).filter { $0 != Subcommand.lockstep.name }
        }

        let named = commands.filter { given.starts(with: Self.path(of: $0)) }
        guard let command = named.max(by: { $0.name.count < $1.name.count }) else { return ["-help"] }
        return candidates(for: command, after: given.dropFirst(Self.path(of: command).count))
    }

    private func candidates(for command: Subcommand, after words: ArraySlice<String>) -> [String] {
        let flags = command.flags()
        var call = CommandCall()
        // The flag whose value is the next word.
        var pending: String?
        for word in words {
            if let flag = pending.take() {
                call.values[flag] = word
            } else if !word.hasPrefix("-") {
                call.arguments.append(word)
            } else if let (flag, value) = Self.flagName(word).cut(at: "=") {
                call.values[flag] = value
            } else {
                pending = flags.first { $0.name == Self.flagName(word) && !$0.isSwitch }?.name
            }
        }

        let values = CompletionValues(command: command.name, call: call)
        if let pending {
            return afterComma(in: last, values.values(ofFlag: pending))
        }
        guard last.hasPrefix("-") else { return afterComma(in: last, values.nextArguments) }

        if let (flag, value) = last.cut(at: "=") {
            return afterComma(in: value, values.values(ofFlag: Self.flagName(flag))).map { flag + "=" + $0 }
        }
        let hyphens = last.hasPrefix("--") ? "--" : "-"
        return (flags.map(\.name) + ["help"]).map { hyphens + $0 }
    }

    private static func flagName(_ word: String) -> String {
        String(word.drop { $0 == "-" })
    }

    /// Appends each value to the finished elements of a list, such as `s1,`.
    private func afterComma(in word: String, _ values: [String]) -> [String] {
        let start = word.lastIndex(of: ",").map { String(word[...$0]) } ?? ""
        return values.map { start + $0 }
    }
}
