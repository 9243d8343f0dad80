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

    /// Returns a suffix for an error message, such as `; did you mean web?`, or nil if no candidate is close.
    package static func hint(for word: String, among candidates: [String]) -> String? {
        (compoundMatch(word, among: candidates) ?? closest(word, among: candidates)).map { "; did you mean \($0)?" }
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
