// SPDX-License-Identifier: MIT

import FakeConsul

/// A change that the calibration tries, and the words by which a state could show it.
struct Experiment {
    let change: DataChange
    /// The words of the original data, or of its siblings if the change adds something.
    var oldWords: [String] = []
    var newWords: [String] = []
    /// The number of keys or instances without and with the change.
    var count: (off: Int, on: Int)?

    private static let maxMadeUpValues = 6

    /// Returns the values to try for a key, the most promising first.
    ///
    /// - Parameter named: the value that the user has named.
    static func values(of key: ProgramUsage.Key, named: String?, shownIn state: ProgramState) -> [Self] {
        let words = ProgramState(key.value ?? "").values.unique
        if let named {
            let others = ProgramState(named).values
            let change = DataChange(source: key.source, kind: .value(from: key.value, to: named))
            return [
                Self(
                    change: change,
                    oldWords: words.filter { !others.contains($0) },
                    newWords: others.filter { !words.contains($0) }
                )
            ]
        }
        guard key.value != nil else { return [] }

        // Another number is more likely to be valid than another name.
        let ranked = words.filter { $0.contains(where: \.isNumber) } + words
        let shown = ranked.unique.filter { !state.features(of: [$0]).isEmpty }
        return (shown.isEmpty ? ranked.prefix(1) : shown.prefix(maxMadeUpValues)).map { word in
            Self(replacing: word, with: replacement(for: word), in: key)
        }
    }

    /// Returns another word of the same type, such as `31s` for `30s`.
    private static func replacement(for word: String) -> String {
        if let flag = Bool(word) {
            return "\(!flag)"
        }
        // A round number is often the maximum.
        if let number = Int(word), number > 2 {
            return "\(number - 1)"
        }
        guard let index = word.lastIndex(where: \.isNumber), let digit = word[index].wholeNumberValue else {
            return word + "2"
        }
        return "\(word[..<index])\(digit < 9 ? digit + 1 : 8)\(word[index...].dropFirst())"
    }

    /// The new key has the folder and the value of another one, so that the program can parse it.
    static func newKey(in folder: DataSource, among keys: [ProgramUsage.Key]) -> Self? {
        let siblings = keys.filter { $0.source.name.hasPrefix(folder.name) && $0.value?.isEmpty == false }
        guard let sibling = siblings.first, sibling.isReadAgain else { return nil }

        let leaf = sibling.source.name.dropFirst(folder.name.count).split(separator: "/").last ?? ""
        // A word that ends with a digit is never a label, so it would get another place in the state.
        let newKeyName = leaf.last?.isNumber == true ? "exam1" : "examkey"
        let source = DataSource(
            name: sibling.source.name.dropLast(leaf.count) + newKeyName,
            datacenter: folder.datacenter
        )
        return Self(
            change: DataChange(source: source, kind: .value(from: nil, to: sibling.value)),
            oldWords: [String(leaf)],
            newWords: [newKeyName],
            count: (siblings.count, siblings.count + 1)
        )
    }

    /// - Parameter healthy: the names of the service's healthy instances.
    static func instances(_ kind: DataChange.Kind, of service: DataSource, healthy: [String]) -> Self {
        let change = DataChange(source: service, kind: kind)
        let names = change.instance.map { [$0] } ?? healthy
        let count = (healthy.count, healthy.count + (kind == .addition ? 1 : -1))
        return Self(change: change, oldWords: names.flatMap(DataSwitch.markers), count: count)
    }

    static func port(of instance: DataSwitch.Instance, in service: DataSource) -> Self {
        let change = DataChange(source: service, kind: .port(of: instance.name, from: instance.port))
        return Self(
            change: change,
            oldWords: ["\(instance.port)"],
            newWords: ["\(DataChange.otherPort)"]
        )
    }

    func isVisible(in state: ProgramState) -> Bool {
        !state.features(of: oldWords + (count.map { ["\($0.off)"] } ?? [])).isEmpty
    }

    /// Returns the features whose words are the changed data itself.
    func markers(in signature: Signature) -> Signature? {
        // A further instance can displace any other, as in a DNS answer with three addresses. All share a port.
        let words = change.source.isService && change.instance == nil ? newWords : oldWords + newWords
        let all = signature.filter { words.contains($0.word) }
        // A history gains the old data when that is replaced, so it says nothing about the current data.
        let current = all?.filter { newWords.contains($0.word) == (all?.vanishing?.counts[$0] == nil) }
        var markers = current ?? all
        markers?.hasMarkers = true
        return markers
    }

    /// Returns the feature that has shown the number of instances, with and without one of them.
    func instanceCount(in signature: Signature) -> ProgramState.Feature? {
        guard let count, change.instance != nil, let vanishing = signature.vanishing else { return nil }

        let candidates = vanishing.counts.keys.filter { old in
            let new = ProgramState.Feature(place: old.place, column: old.column, word: "\(count.on)")
            return old.word == "\(count.off)" && signature.counts[new] != nil
        }
        return candidates.min { ($0.place, $0.column) < ($1.place, $1.column) }
    }

    /// Returns the features in which the new data has taken the place of the old. Unlike an error message with the new
    /// data, or the effects of a restart, they show that the program has accepted it.
    func replacements(in signature: Signature, of original: ProgramState) -> Signature? {
        func replacing(_ old: [String], with new: [String]) -> Signature? {
            let places = original.features(of: old).map(\.place)
            let taken = signature.filter { (new.isEmpty ? old : new).contains($0.word) && places.contains($0.place) }
            return signature.filter { (old + new).contains($0.word) && taken?.places.contains($0.place) == true }
        }

        return replacing(oldWords, with: newWords).flatMap(markers)
            ?? count.flatMap { replacing(["\($0.off)"], with: ["\($0.on)"]) }
    }
}

extension Experiment {
    private init(replacing word: String, with new: String, in key: ProgramUsage.Key) {
        let value = key.value ?? ""
        let tokens = Token.all(in: value.utf8)
        let head = value.utf8.dropLast(tokens.reduce(0) { $0 + $1.word.utf8.count + $1.separator.utf8.count })
        let tail = tokens.map { ($0.word == word && !$0.isLabel ? new : $0.word) + $0.separator }
        let kind = DataChange.Kind.value(from: value, to: String(decoding: head, as: UTF8.self) + tail.joined())
        self.init(
            change: DataChange(source: key.source, kind: kind),
            oldWords: [word],
            newWords: [new]
        )
    }
}
