// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SpellingSuggestionTests {
    private static let names = [
        "crash", "slow", "listen", "recover", "deregister", "skew-clock", "s1", "web-1", "web-2", "node-1", "node-2",
        "node-3", "node-4",
    ]

    @Test(arguments: [
        ("crahs", "crash"), ("CRASH", "crash"), ("solw", "slow"), ("slo", "slow"), ("dergistre", "deregister"),
        ("skew", "skew-clock"), ("web-7", "web-1 or web-2"),
    ])
    func misspelling_getsAHint(word: String, correction: String) {
        expectEqual(SpellingSuggestion.hint(for: word, among: Self.names), "; did you mean \(correction)?")
    }

    @Test(arguments: ["", "crash", "show", "list", "remove", "register", "s9", "node-7"])
    func otherWord_getsNoHint(word: String) {
        expectNil(SpellingSuggestion.hint(for: word, among: Self.names))
    }
}
