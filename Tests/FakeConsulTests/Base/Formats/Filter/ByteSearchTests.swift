// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ByteSearchTests {
    @Test(arguments: [
        ("", ""),
        ("", "a"),
        ("a", "a"),
        ("aab", "aaaab"),
        ("abab", "abaabab"),
        ("é", "café"),
        ("nan", "banana"),
    ])
    func pattern_isFound(_ needle: String, text: String) {
        expect(ByteSearch(needle).isFound(in: text))
    }

    @Test(arguments: [("a", ""), ("ab", "a"), ("aab", "abab"), ("ac", "abc"), ("é", "cafe\u{301}")])
    func otherPattern_isNotFound(_ needle: String, text: String) {
        expect(!ByteSearch(needle).isFound(in: text))
    }

    @Test func search_readsEachByteOnce() {
        var reads = 0
        let text = (0..<2_000).lazy.map { _ in
            reads += 1
            return UInt8(ascii: "a")
        }

        expectNil(ByteSearch(String(repeating: "a", count: 1_000) + "b").end(in: text))
        expectEqual(reads, 2_000)
    }
}
