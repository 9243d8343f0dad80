// SPDX-License-Identifier: MIT

import FakeConsul

/// Interprets the output of the state command, which can have any format.
enum StateText {
    private static let maxExcerptLength = 80

    /// Returns the part that differs, with a little context: `..."leader": true} -> ..."leader": false}`.
    static func difference(from old: String, to new: String) -> String {
        let common = zip(old, new).prefix { $0 == $1 }.count
        let commonEnd = zip(old.dropFirst(common).reversed(), new.dropFirst(common).reversed()).prefix { $0 == $1 }
            .count
        let skipped = max(0, common - 16)

        func excerpt(_ text: String) -> String {
            let rest = text.dropFirst(skipped)
            let shown = String(rest.dropLast(max(0, commonEnd - 8)).prefix(maxExcerptLength))
            return text.isEmpty
                ? "nothing" : (skipped > 0 ? "..." : "") + shown + (shown.count < rest.count ? "..." : "")
        }

        return "\(excerpt(old)) -> \(excerpt(new))"
    }

    /// Returns true if the program reports that it is the leader, as in `"is_leader": true` or `role=primary`.
    static func claimsLock(_ text: String) -> Bool {
        let words = text.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
        let roles = ["leader", "primary", "master", "active"]
        if words.count == 1 {
            return roles.contains(words[0])
        }

        return zip(words, words.dropFirst()).contains { name, value in
            name == "role" && roles.contains(value)
                || ["leader", "isleader"].contains(name) && ["true", "yes"].contains(value)
        }
    }

    // MARK: Words

    /// Splits a text into words, such as `web-1` or `10.0.0.1`, and the separators between them.
    private static func parts(of text: String) -> [(text: String, isWord: Bool)] {
        var parts: [(text: String, isWord: Bool)] = []
        for character in text {
            let isWord = character.isLetter || character.isNumber || "._-".contains(character)
            if parts.last?.isWord == isWord {
                parts[parts.count - 1].text.append(character)
            } else {
                parts.append((String(character), isWord))
            }
        }
        return parts
    }

    /// Returns the words of a state, except for those that say whether the program is the leader.
    static func valueWords(in state: String) -> Set<String> {
        let words = parts(of: state).filter(\.isWord).map(\.text)
        return Set(zip([""] + words, words).filter { !claimsLock($0.0 + " true") }.map(\.1))
    }

    /// Returns the words of a key's value with their field names, as in JSON, YAML or `name=value`.
    ///
    /// - Parameter name: the name for words that follow no field name.
    static func fields(of value: String, named name: String) -> [(name: String, word: String)] {
        let parts = parts(of: value)
        var name = name
        var fields: [(name: String, word: String)] = []
        for (index, part) in parts.enumerated() where part.isWord {
            if index + 2 < parts.count, parts[index + 1].text.contains(where: { $0 == ":" || $0 == "=" }) {
                name = part.text
            } else if part.text.contains(where: { $0.isLetter || $0.isNumber }) {
                fields.append((name, part.text))
            }
        }
        return fields
    }

    static func replacing(word: String, with other: String, in text: String) -> String {
        parts(of: text).map { $0.text == word ? other : $0.text }.joined()
    }
}
