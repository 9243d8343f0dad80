// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct Base64Tests {
    /// RFC 4648 §10.
    @Test(arguments: [
        ("", ""),
        ("f", "Zg=="),
        ("fo", "Zm8="),
        ("foo", "Zm9v"),
        ("foob", "Zm9vYg=="),
        ("fooba", "Zm9vYmE="),
        ("foobar", "Zm9vYmFy"),
    ])
    func standardAlphabet_roundTrips(_ plain: String, _ encoded: String) throws {
        expectEqual(Base64.standard.encode(Array(plain.utf8)), encoded)
        try expectEqual(Base64.standard.decode(encoded), Array(plain.utf8))
        let raw = String(encoded.prefix { $0 != "=" })
        expectEqual(Base64.rawURL.encode(Array(plain.utf8)), raw)
        try expectEqual(Base64.rawURL.decode(raw), Array(plain.utf8))
    }

    @Test func alphabets_differInTwoLetters() throws {
        let bytes: [UInt8] = [0xfb, 0xff, 0xfe]
        expectEqual(Base64.standard.encode(bytes), "+//+")
        expectEqual(Base64.rawURL.encode(bytes), "-__-")
        try expectEqual(Base64.rawURL.decode("-__-"), bytes)
        #expect(throws: FormatError("illegal base64 data at input byte 0")) {
            try Base64.standard.decode("-__-")
        }
    }

    /// The errors of Go's decoder; the first four come from the recorded cases.
    @Test(arguments: [
        ("not base64!", 3),
        ("notbase64!", 9),
        ("short", 4),
        ("x", 0),
        ("Zg=", 3),
        ("Zg==x", 4),
        ("Zm8=Zm8=", 4),
        ("=", 0),
        ("Z===", 1),
        ("Zg=x", 2),
        ("Zm8", 0),
        ("Zm9vY", 4),
        ("Zm9v!", 4),
        ("Zg\n=", 4),
    ])
    func decode_throwsGoErrors(_ text: String, _ position: Int) {
        #expect(throws: FormatError("illegal base64 data at input byte \(position)")) {
            try Base64.standard.decode(text)
        }
    }

    @Test func decode_ignoresLineEndsAndSpareBits() throws {
        try expectEqual(Base64.standard.decode("Zm9v\r\nYg=\n=\n"), Array("foob".utf8))
        try expectEqual(Base64.standard.decode("Zh=="), Array("f".utf8))
    }

    /// A buffer that grows by exactly what is needed is copied for each value.
    @Test func manyValues_areAppended_withoutACopyForEach() {
        var text: [UInt8] = []
        var capacities: Set<Int> = []
        for _ in 0..<2_000 {
            [UInt8](repeating: 7, count: 100).withUnsafeBufferPointer {
                Base64.standard.append($0, to: &text)
            }
            capacities.insert(text.capacity)
        }

        expectEqual(text.count, 2_000 * 136)
        expectLessThan(capacities.count, 30)
    }
}
