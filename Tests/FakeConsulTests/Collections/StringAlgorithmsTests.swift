// SPDX-License-Identifier: MIT

import FakeConsulCollections
import FakeConsulTestSupport
import Testing

/// Compares the overloads for strings with the standard library's generic algorithms.
struct StringAlgorithmsTests {
    @Test(arguments: ["", "0", "42", "+7", "-0", "-1", "4x", "x", "18446744073709551615", "18446744073709551616"])
    func overloads_matchTheStandardLibrary(_ text: String) {
        let isDigit = { (byte: UInt8) in (0x30...0x39).contains(byte) }
        expectEqual(text.utf8.contains(where: isDigit), text[...].utf8.contains(where: isDigit))
        expectEqual(text.utf8.allSatisfy(isDigit), text[...].utf8.allSatisfy(isDigit))
        expectEqual(UInt64(text), UInt64(text[...]))
    }

    @Test(arguments: ["", ".", "a", "a.b", ".a..b.", "a.\u{301}b.c"], [true, false])
    func searches_matchTheStandardLibrary(_ text: String, omitsEmpty: Bool) {
        func split<Element: Equatable>(_ all: some Collection<Element>, at mark: Element, limit: Int) -> [[Element]] {
            all.split(separator: mark, maxSplits: limit, omittingEmptySubsequences: omitsEmpty).map { Array($0) }
        }

        for limit in [0, 1, .max] {
            let parts = text.split(separator: ".", maxSplits: limit, omittingEmptySubsequences: omitsEmpty)
            expectEqual(parts.map { Array($0) }, split(text, at: ".", limit: limit))
        }

        let dot = UInt8(ascii: ".")
        let parts = text.utf8.split(separator: dot, omittingEmptySubsequences: omitsEmpty)
        expectEqual(parts.map { Array($0) }, split(text.utf8, at: dot, limit: .max))
        expectEqual(text.utf8.contains(dot), text[...].utf8.contains(dot))
        expectEqual(text.utf8.starts(with: "a.".utf8), text[...].utf8.starts(with: "a.".utf8))
        expectEqual(text.utf8.starts(with: [dot]), text[...].utf8.starts(with: [dot]))
    }
}
