// SPDX-License-Identifier: MIT

import FakeConsul

/// Interprets the output of the state command, which can have any format.
enum StateText {
    private static let opposites = [("true", "false"), ("on", "off"), ("yes", "no"), ("enabled", "disabled")]
    private static let logLevels = ["debug", "info", "warn", "warning", "error"]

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

    static func opposite(of word: String) -> String? {
        opposites.first { $0.0 == word }?.1 ?? opposites.first { $0.1 == word }?.0
    }

    /// Returns other words of the same type: `31s` for `30s`, `off` for `on`.
    static func replacements(for word: String) -> [String] {
        if let opposite = opposite(of: word) {
            return [opposite]
        }
        if logLevels.contains(word.lowercased()) {
            return ["info", "error"].map { word == word.uppercased() ? $0.uppercased() : $0 }
        }

        guard let index = word.lastIndex(where: { $0.isASCII && $0.isNumber }), let digit = word[index].wholeNumberValue
        else {
            return word == "null" ? [] : [word + "2"]
        }
        return [digit + 1, digit - 1, digit + 2].filter { (1...9).contains($0) }.map {
            "\(word[..<index])\($0)\(word[index...].dropFirst())"
        }
    }
}

/// The output of a command.
extension String {
    /// The last line that is not blank.
    var lastLine: Substring? { split(separator: "\n").last { $0.contains { !$0.isWhitespace } } }
    var asOneLine: String { split(whereSeparator: \.isNewline).joined(separator: " ") }
}
