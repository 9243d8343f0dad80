// SPDX-License-Identifier: MIT

import FakeConsul

/// A change of the keys that a program watches and shows in its state. It tests whether updates still arrive.
struct ValueChange: Sendable {
    /// The replacement of one word in a value. The rest stays, so that the program can still parse the value.
    struct Edit: Sendable, CustomStringConvertible {
        let key: String
        let flags: UInt64
        let value: String
        let oldWord: String
        let newWord: String

        var newValue: String { StateText.replacing(word: oldWord, with: newWord, in: value) }
        var description: String { "\(key) from \(oldWord) to \(newWord)" }
    }

    let edits: [Edit]
    let at: Instant
    /// The reason why a value could not be written.
    var error: String?
    /// The edits that the latest state doesn't show.
    private(set) var unseen: [Edit]
    /// The time at which the state first showed all edits.
    private(set) var shownAt: Instant?

    private static let maxKeys = 100
    private static let maxValueSize = 16_384
    private static let opposites = [("true", "false"), ("on", "off"), ("yes", "no"), ("enabled", "disabled")]
    private static let logLevels = ["debug", "info", "warn", "warning", "error"]

    init(_ edits: [Edit], at time: Instant) {
        self.edits = edits
        at = time
        unseen = edits
    }

    /// Records a state, and returns it with the old values, so that other rules don't see the change.
    mutating func record(_ state: String, at time: Instant) -> String {
        let words = StateText.valueWords(in: state)
        unseen = edits.filter { !words.contains($0.newWord) }
        if unseen.isEmpty {
            shownAt = shownAt ?? time
        }
        return edits.reduce(state) { StateText.replacing(word: $1.newWord, with: $1.oldWord, in: $0) }
    }

    /// Returns an edit for each key that a program keeps reading, and whose value is in its state.
    static func edits(
        for requests: [JournalEntry],
        state: String,
        in cluster: ClusterInspector,
        datacenter: String
    ) -> [Edit] {
        guard let start = requests.first?.at else { return [] }

        let isLate = { (request: JournalEntry) in request.at > start + Observations.startupTime }
        let reads = requests.filter { $0.isRead && $0.key != nil && !$0.query.contains("keys") }
        let watches = Dictionary(grouping: reads, by: \.queryKey).values
            .filter { $0.contains { $0.longestWait > .zero } || $0.dropFirst().contains(where: isLate) }
            .map { $0[0] }
        let keys = Set(watches.compactMap(\.key))
        let prefixes = watches.filter { $0.query.contains("recurse") }.compactMap(\.key)
        // At its startup, a program may write a default to a key that it watches.
        let own = Set(requests.filter { !$0.isRead && (isLate($0) || !keys.contains($0.key ?? "")) }.compactMap(\.key))

        let watched = cluster.plainKeys(in: datacenter).filter { key, _ in
            !own.contains(key) && (keys.contains(key) || prefixes.contains { key.hasPrefix($0) })
        }
        let shown = StateText.valueWords(in: state)
        let showsOnlyKeys = requests.allSatisfy { $0.key != nil } && shown.count <= 2 * watched.count
        let services = Set(requests.compactMap { $0.lookup?.service })

        return watched.prefix(maxKeys).compactMap { key, flags in
            guard let value = cluster.value(of: key, in: datacenter), value.utf8.count <= maxValueSize,
                !value.unicodeScalars.contains("\u{FFFD}")
            else { return nil }

            let name = String(key.split(separator: "/").last ?? "")
            for (name, word) in StateText.fields(of: value, named: name)
            where shown.contains(word) && !services.contains(word) {
                // A flag or a small number can be in the state for another reason.
                let isCommon = word.count <= 2 && Int(word) != nil || opposite(of: word) != nil
                guard !isCommon || showsOnlyKeys || shown.contains(name) || shown.contains("value"),
                    let new = replacements(for: word).first(where: { !shown.contains($0) })
                else { continue }

                return Edit(key: key, flags: flags, value: value, oldWord: word, newWord: new)
            }
            return nil
        }
    }

    private static func opposite(of word: String) -> String? {
        opposites.first { $0.0 == word }?.1 ?? opposites.first { $0.1 == word }?.0
    }

    /// Returns other words of the same type: `31s` for `30s`, `off` for `on`.
    private static func replacements(for word: String) -> [String] {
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
