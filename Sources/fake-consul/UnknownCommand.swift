// SPDX-License-Identifier: MIT

import FakeConsul

/// Explains a command line that names no command.
enum UnknownCommand {
    /// The words that other tools have for the commands of `sim`, if they mean nothing else.
    private static let synonyms = ["kill": "crash", "freeze": "pause", "latency": "slow", "isolate": "partition"]

    /// Returns one line about an unknown command, with a suggestion; nil if the arguments name none.
    ///
    /// - Parameters:
    ///   - commands: the commands of the parent.
    ///   - nested: the commands of a group, whose name the user may have left out.
    static func message(
        for arguments: [String],
        of parent: String,
        _ commands: [Subcommand],
        nested: [Subcommand] = []
    ) -> String? {
        let words = arguments.prefix { $0 != "--" }
        guard let index = words.firstIndex(where: { !$0.isEmpty && !$0.hasPrefix("-") && $0 != "help" }) else {
            return nil
        }

        let names = commands.map(\.lastName)
        if words[..<index].contains(where: { $0.hasPrefix("-") }), let name = words.first(where: names.contains) {
            return "\(parent): put the flags after the command, as in `\(parent) \(name) [options]`"
        }

        let word = words[index]
        let exact = names.filter { $0 == synonyms[word] } + nested.filter { $0.lastName == word }.map(\.name)
        let hint = SpellingSuggestion.hint(naming: exact) ?? SpellingSuggestion.hint(for: word, among: names)
        return "\(parent): unknown command \(GoQuote.quote(word))" + (hint ?? ". `\(parent) -help` lists the commands")
    }
}
