// SPDX-License-Identifier: MIT

import FakeConsulCollections
import FakeConsulTestSupport
import Testing

/// Compares the overloads for strings with the standard library's algorithms, which substrings use.
struct StringAlgorithmsTests {
    @Test(arguments: ["", "0", "42", "+7", "-0", "-1", "4x", "x", "18446744073709551615", "18446744073709551616"])
    func overloads_matchTheStandardLibrary(_ text: String) {
        let isDigit = { (byte: UInt8) in (0x30...0x39).contains(byte) }
        expectEqual(text.utf8.contains(where: isDigit), text[...].utf8.contains(where: isDigit))
        expectEqual(text.utf8.allSatisfy(isDigit), text[...].utf8.allSatisfy(isDigit))
        expectEqual(UInt64(text), UInt64(text[...]))
    }
}
