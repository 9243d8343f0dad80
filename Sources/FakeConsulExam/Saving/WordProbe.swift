// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Finds one feature of a program's state with the means of a scenario's probe: a JSON path and a text.
struct WordProbe {
    private var jsonPath: String?
    /// The text between the word's label and the word, with that label.
    private var label = ""
    /// True if the word is the whole value at the JSON path.
    private var isWholeValue = false
    private var lines: [String]

    /// - Parameters:
    ///   - example: a state with the original data.
    ///   - words: the words that the example may have at the feature's place.
    init(at place: String, in example: String, near words: [String]) {
        lines = example.split(whereSeparator: \.isNewline).map(String.init)
        guard let json = JSONValue.reading(Array(example.utf8)) else {
            label = Self.label(place, before: words, in: lines)
            return
        }

        // A probe's path has no wildcards, and its names have no dots.
        var names = Array(place.split(separator: ".").prefix { $0 != "*" })
        while !names.isEmpty, json.texts(at: names.joined(separator: ".")) == nil {
            names.removeLast()
        }
        guard !names.isEmpty else { return }

        let path = names.joined(separator: ".")
        jsonPath = path
        lines = json.texts(at: path) ?? []
        isWholeValue = lines.count == 1 && words.contains(lines[0])
    }

    private static func label(_ place: String, before words: [String], in lines: [String]) -> String {
        let names = place.split(separator: " ").map(String.init)
        for line in lines {
            let tokens = Token.all(in: line.utf8)
            guard let first = tokens.firstIndex(where: { $0.word == names.first }),
                names.allSatisfy(tokens.map(\.word).contains),
                let last = tokens[first...].firstIndex(where: { words.contains($0.word) })
            else { continue }

            // Numbers and addresses before the word can change.
            if tokens[first..<last].allSatisfy(\.isName) {
                return tokens[first..<last].map { $0.word + $0.separator }.joined()
            }
        }
        return ""
    }

    /// Returns the fields of a probe that passes if the state has the word.
    func fields(containing word: String) -> [(name: String, value: JSONValue)] {
        pathField + [("contains", .string(text(of: word)))]
    }

    /// Adds the character after the word, if the state has a longer word with the same start, such as `10.0.0.10`.
    private func text(of word: String) -> String {
        let tokens = lines.flatMap { Token.all(in: $0.utf8) }
        let isPrefix = tokens.contains { $0.word != word && $0.word.hasPrefix(word) }
        let separator = isPrefix ? tokens.first { $0.word == word }?.separator.prefix(1) : nil
        return label + word + (separator ?? "")
    }

    private var pathField: [(name: String, value: JSONValue)] { jsonPath.map { [("json", .string($0))] } ?? [] }

    /// Returns the fields of the probe `state` for a word.
    func fields(for word: String) -> [(name: String, value: JSONValue)] {
        isWholeValue ? pathField : fields(containing: word)
    }

    /// Returns the condition on that probe under which the state meets an expectation.
    ///
    /// - Parameter original: the word as the example has it.
    func condition(that word: String, is expectation: Occurrence, original: String) -> String {
        guard !isWholeValue else { return "value of state \(expectation.isPresent ? "=" : "!=") \(word)" }

        let originalText = text(of: original)
        let count = lines.count { $0.contains(originalText) }
        return switch expectation {
        case .present: "passing of state = 1"
        case .absent: "passing of state = 0"
        case .moreFrequent: "lines of state > \(count)"
        case .lessFrequent: "lines of state < \(count)"
        case .atLeastAsFrequent: "lines of state >= \(count)"
        case .atMostAsFrequent: "lines of state <= \(count)"
        }
    }
}

extension WordProbe {
    /// How often a state must have a word. The comparisons are with the state that has the original data.
    enum Occurrence {
        case present, absent, moreFrequent, lessFrequent, atLeastAsFrequent, atMostAsFrequent

        /// - Parameters:
        ///   - counts: how often the calibration has seen the word without and with a change.
        ///   - isOn: true if the state must show that change.
        init(counts: (off: Int, on: Int), isOn: Bool) {
            let (wanted, other) = isOn ? (counts.on, counts.off) : (counts.off, counts.on)
            if min(wanted, other) == 0 {
                self = wanted > other ? .present : .absent
            } else if isOn {
                self = wanted > other ? .moreFrequent : .lessFrequent
            } else {
                self = wanted > other ? .atLeastAsFrequent : .atMostAsFrequent
            }
        }

        fileprivate var isPresent: Bool { [.present, .moreFrequent, .atLeastAsFrequent].contains(self) }
    }
}
