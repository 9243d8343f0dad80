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
}
