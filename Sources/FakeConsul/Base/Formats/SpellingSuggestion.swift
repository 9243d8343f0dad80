// SPDX-License-Identifier: MIT

/// Suggests corrections for misspelled words.
package enum SpellingSuggestion {
    /// Returns the candidate with the smallest edit distance, or nil if none is close.
    package static func closest(_ word: String, among candidates: [String]) -> String? {
        let letters = Array(word.utf8.prefix(64))
        var best: (distance: Int, word: String)?
        for candidate in candidates {
            let distance = distance(letters, Array(candidate.utf8))
            if distance <= max(1, candidate.utf8.count / 3), distance < best?.distance ?? .max {
                best = (distance, candidate)
            }
        }

        return best?.word
    }

    /// Returns a suffix for an error message, such as `; did you mean web?`, or nil if the word is no misspelling.
    package static func hint(for word: String, among candidates: [String]) -> String? {
        hint(naming: corrections(of: word, among: candidates))
    }

    /// Returns such a suffix with all the corrections, or nil if there are none or too many to be of help.
    package static func hint(naming corrections: [String]) -> String? {
        guard let last = corrections.last, corrections.count <= 3 else { return nil }

        let others = corrections.dropLast().joined(separator: ", ")
        return "; did you mean \(others.isEmpty ? last : others + " or " + last)?"
    }

    /// Returns the candidates of which the word is the likeliest misspelling. This is stricter than `closest`, because
    /// a wrong suggestion is worse than none.
    package static func corrections(of word: String, among candidates: [String]) -> [String] {
        guard !candidates.contains(word) else { return [] }

        let letters = Array(word.lowercased().utf8.prefix(64))
        var best: [String] = []
        var least = Int.max
        for candidate in candidates {
            guard let count = typos(letters, Array(candidate.lowercased().utf8)), count <= least else { continue }

            if count < least {
                best = []
                least = count
            }
            if !best.contains(candidate) {
                best.append(candidate)
            }
        }

        return compoundMatch(word, among: candidates).map { [$0] } ?? best
    }

    /// Returns the number of typos that turn one word into the other, or nil if they are different words.
    private static func typos(_ a: [UInt8], _ b: [UInt8]) -> Int? {
        let length = min(a.count, b.count)
        let allowed = max(1, length / 4)
        guard length > 0, abs(a.count - b.count) <= allowed else { return nil }

        let count = distance(a, b)
        // Another letter makes a short word another word, as in show and slow. So does a prefix, as in deregister.
        let isOtherShortWord = length <= 4 && a.count == b.count && a.sorted() != b.sorted()
        let hasOtherStart = count > 1 && a[0] != b[0]
        return count > allowed || isOtherShortWord || hasOtherStart ? nil : count
    }

    /// Returns the only candidate whose first or last component is the word: `transfer_leadership` for `transfer`.
    private static func compoundMatch(_ word: String, among candidates: [String]) -> String? {
        let word = word.drop { $0 == "-" }
        guard word.utf8.count > 2 else { return nil }

        let matches = candidates.filter { candidate in
            let parts = candidate.split { "_-".contains($0) }
            return parts.count > 1 && (parts.first == word || parts.last == word)
        }

        return Set(matches).count == 1 ? matches[0] : nil
    }

    /// Returns the edit distance: the number of insertions, deletions, substitutions and adjacent transpositions.
    static func distance(_ a: [UInt8], _ b: [UInt8]) -> Int {
        var rows = [Array(0...b.count)]
        for i in a.indices {
            var row = [i + 1]
            for j in b.indices {
                var least = min(rows[i][j + 1] + 1, row[j] + 1, rows[i][j] + (a[i] == b[j] ? 0 : 1))
                if i > 0, j > 0, a[i] == b[j - 1], a[i - 1] == b[j] {
                    least = min(least, rows[i - 1][j - 1] + 1)
                }
                row.append(least)
            }

            rows.append(row)
        }

        return rows[a.count][b.count]
    }
}
