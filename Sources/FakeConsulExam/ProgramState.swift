// SPDX-License-Identifier: MIT

import FakeConsul

/// A text in any format as a bag of words, each with its place. It gives no word a meaning.
struct ProgramState {
    struct Feature: Hashable, Sendable {
        /// The path in JSON, without array indexes. In a text, the label before the word, or the name of its line.
        let place: String
        var column = 0
        var word: String
    }

    private(set) var counts: [Feature: Int] = [:]
    private(set) var places: Set<String> = []
    /// The words that are neither field names nor labels, in order.
    private(set) var values: [String] = []
    private let aliases: [String: String]

    /// - Parameter aliases: the replacements for words that differ between runs, such as the addresses of instances.
    init(_ text: String, aliases: [String: String] = [:]) {
        self.aliases = aliases
        if let json = JSONValue.reading(Array(text.utf8)) {
            add(json, at: "")
            return
        }

        var heading = ""
        for line in text.utf8.split(separator: UInt8(ascii: "\n")) {
            let tokens = Token.all(in: line)
            add(line: tokens, startsWithQuote: line.first == UInt8(ascii: "\""), below: heading)
            if let last = tokens.last, last.isLabel {
                heading = last.word
            }
        }
    }

    subscript(feature: Feature) -> Int { counts[feature] ?? 0 }

    func features(of words: some Collection<String>) -> [Feature] {
        counts.keys.filter { words.contains($0.word) }
    }

    /// Returns the words at the places of these features, as in `.backends: web-1 web-2`.
    func excerpt(around features: [Feature]) -> String {
        let places = Dictionary(grouping: features, by: \.place).map { place, features in
            let words = counts.filter { feature, _ in
                feature.place == place && features.contains { $0.column == feature.column }
            }
            .map { $1 > 1 ? "\($0.word) (\($1) times)" : $0.word }
            return "\(place): " + (words.isEmpty ? "nothing" : words.sorted().joined(separator: ", "))
        }
        return places.sorted().joined(separator: "; ")
    }

    private mutating func add(_ word: String, at place: String, column: Int = 0, isValue: Bool = true) {
        counts[Feature(place: place, column: column, word: aliases[word] ?? word), default: 0] += 1
        places.insert(place)
        if isValue {
            values.append(word)
        }
    }

    private mutating func add(_ json: JSONValue, at path: String) {
        switch json {
        case .array(let elements):
            for element in elements {
                add(element, at: path)
            }
        case .object(let members):
            for (name, value) in members {
                let tokens = Token.all(in: name.utf8)
                for token in tokens {
                    add(token.word, at: path, isValue: false)
                }
                add(value, at: path + "." + (tokens.contains(where: \.isIdentifier) ? "*" : name))
            }
        case .string(let text):
            for token in Token.all(in: text.utf8) {
                add(token.word, at: path)
            }
        case .null, .bool, .number:
            add(json.compact, at: path)
        }
    }

    private mutating func add(line tokens: [Token], startsWithQuote: Bool, below heading: String) {
        // In `name{label="a"} 1`, all words belong to the name, and the value also to the labels.
        let metric = tokens.first.flatMap { $0.separator.hasPrefix("{") ? $0.word + " " : nil } ?? ""
        var isQuoted = startsWithQuote
        let cellEnds = tokens.map { token in
            token.separator.utf8.count { byte in
                isQuoted = isQuoted != (byte == UInt8(ascii: "\""))
                return byte == UInt8(ascii: ",") && !isQuoted
            }
        }
        // A later cell can contain any text, such as an error message.
        let firstLabel = tokens.firstIndex(where: \.isLabel)
        let isTable = cellEnds.prefix(firstLabel ?? .max).reduce(0, +) >= (firstLabel == nil ? 1 : 3)
        var place: String?
        var column = 0

        for (index, token) in tokens.enumerated() {
            let namesLine = place == nil && token.isName && (!isTable || column == 0)
            if namesLine || token.isLabel && !isTable {
                add(token.word, at: heading, isValue: !token.isLabel)
                place = metric + token.word
                column = 0
            } else if token.isNumber, !isTable, token.separator == " ", let unit = tokens.dropFirst(index + 1).first,
                unit.isName, !unit.isLabel
            {
                // In a sentence such as `has 3 backends`, the next word is more stable than the position.
                add(token.word, at: (place.map { $0 + " " } ?? "") + unit.word)
            } else {
                // The position of an ID or an address in a list means nothing.
                let hasColumn = token.isNumber || isTable && !token.isIdentifier
                add(token.word, at: place ?? heading, column: hasColumn ? column : 0)
            }

            if isTable {
                column += cellEnds[index]
            } else if token.isNumber {
                column += 1
            }
            if !metric.isEmpty, token.separator.contains("}") {
                place = metric + tokens[1..<index + 1].filter(\.isName).map(\.word).joined(separator: " ")
            }
        }
    }
}

/// A word, such as `web-1` or `10.0.0.1`, with the characters up to the next one.
struct Token {
    let word: String
    let separator: String

    var isNumber: Bool { endsWithDigit && Double(word) != nil }
    var isIdentifier: Bool { endsWithDigit && !isNumber }
    let isName: Bool
    /// True for the first word of `a=1` or `"a": 1`, but not of `http://a`.
    let isLabel: Bool

    private let endsWithDigit: Bool

    init(word: String, separator: String) {
        self.word = word
        self.separator = separator
        endsWithDigit = word.last?.isNumber == true
        isName = !endsWithDigit && word.first?.isLetter == true

        let rest = isName ? separator.drop { $0 == "\"" || $0 == "'" || $0 == " " } : ""
        isLabel = rest.first == "=" || rest.first == ":" && !rest.hasPrefix("://")
    }

    /// Splits UTF-8 text. The characters before the first word are left out.
    static func all(in text: some Sequence<UInt8>) -> [Self] {
        let bytes = Array(text)
        var end = 0
        func take(inWord: Bool) -> ArraySlice<UInt8> {
            let start = end
            while end < bytes.count, wordBytes[Int(bytes[end])] == inWord {
                end += 1
            }
            return bytes[start..<end]
        }

        _ = take(inWord: false)
        var tokens: [Self] = []
        while end < bytes.count {
            let (word, separator) = (take(inWord: true), take(inWord: false))
            tokens.append(
                Self(word: String(decoding: word, as: UTF8.self), separator: String(decoding: separator, as: UTF8.self))
            )
        }
        return tokens
    }

    private static let wordBytes = (UInt8.min...UInt8.max).map { Character(Unicode.Scalar($0)) }
        .map { !$0.isASCII || $0.isLetter || $0.isNumber || "._-".contains($0) }
}
