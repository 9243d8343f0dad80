// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct GzipTests {
    private static let limit = 1 << 24

    /// Compressed files written by other programs.
    static let compressedJSON = file(
        """
        H4sIAAAAAAAA/53SOwrDMAyA4btozmDLkh85RCn0BKE1JUtS4rRLyN3rsdgFgSYh0L986IDL+sgwwlKHgQFuefvM93xdtx1GU/d92t+l
        HrymUublCedw/Da2bVyQI2yjQHLk2shaK1fUVRTlirsqslz5tkJEuerUkZPCHZNXwDvnFPIuGIU8maCQJyKFPEWrkGcbFfLMrJDnhAp5
        j0kh771XyAfz/ze+8Vn/VjQEAAA=
        """
    )

    /// 100,000 zeros.
    static let compressedZeros = file(
        """
        H4sIAAAAAAAA/+3BMQEAAADCoPVPbQ0PoAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
        AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAIBXA32VEdSghgEA
        """
    )

    /// An `x`, 32,767 zeros, and both again as far back as a match can reach.
    private static let farMatch = file(
        """
        H4sIAAAAAAAA/6tgGAWjYBSMglEwCkbBKBgFo2AUjIJRMApGwSgYBaNgFIyCUTAKRsEoGAWjYBSMglEwCkbBKBgFo2AUjIJRMApGwSgY
        BaNgFIyCUTAKRsEoGAWjYBSMglEwCkbBKBgFo2AUjIJRMApGwSgYBaNgFIyCUTAKRsEoGAWjYBSMglEwCkbBKBgFo2AUjIJRMApGwSgY
        BaNgFIyCUTAKRsEoGAWjYBSMglEwCkbBKBgFo2AUjIJRMApGwSgYBaNgFIyCUTAKRsEoGAWjYBSMglEwCkYB8P5/AHTCqRMDgAAA
        """
    )

    static func file(_ base64: String) -> [UInt8] {
        (try? Base64.standard.decode(base64)) ?? []
    }

    static func noise(_ count: Int, alphabet: Int = 256) -> [UInt8] {
        var mutator = Mutator(seed: 7, alphabet: [0])
        return (0..<count).map { _ in UInt8(mutator.below(alphabet)) }
    }

    private static func json(_ count: Int) -> [UInt8] {
        (0..<count).flatMap {
            Array("{\"Node\":\"node\($0 % 7)\",\"ServicePort\":\($0 * 37),\"Status\":\"passing\"},".utf8)
        }
    }

    @Test func header_matchesGo() {
        expect(Gzip.store([]).prefix(10).elementsEqual([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]))
    }

    @Test func compressedData_isRead() throws {
        try expectEqual(Gzip.decompress(Self.compressedJSON, limit: Self.limit), Self.json(20))
        let zeros = [UInt8](repeating: 0, count: 100_000)
        try expectEqual(Gzip.decompress(Self.compressedZeros, limit: Self.limit), zeros)
        let start = [UInt8(ascii: "x")] + zeros.prefix(32_767)
        try expectEqual(Gzip.decompress(Self.farMatch, limit: Self.limit), start + start.prefix(3))
    }

    /// Written by zlib: the second with an extra field, a name, a comment and a header checksum.
    @Test(arguments: [
        ("H4sIAAAAAAACA8tIzcnJ11HIQKHK84tyUrgAw3CjwhsAAAA=", "hello, hello, hello, world\n"),
        ("H4sIHgAAAAAA/wMAYWJjbmFtZQBjb21tZW50AHgYK88syVBIVMhITUxJLQIASh1+fw0AAAA=", "with a header"),
    ])
    func files_fromOtherProgramsAreRead(_ file: String, _ text: String) throws {
        try expectEqual(
            Gzip.decompress(Base64.standard.decode(file), limit: Self.limit),
            Array(text.utf8)
        )
    }

    @Test func members_areReadOneAfterTheOther() throws {
        let file = Gzip.store(Array("one ".utf8)) + Gzip.store(Array("two".utf8))
        try expectEqual(Gzip.decompress(file, limit: 7), Array("one two".utf8))
        #expect(throws: FormatError("gzip: invalid header")) {
            try Gzip.decompress(file + [UInt8](repeating: 0, count: 10), limit: 7)
        }
    }

    func errorMessage(_ file: [UInt8], limit: Int = GzipTests.limit) -> String? {
        do {
            _ = try Gzip.decompress(file, limit: limit)
            return nil
        } catch {
            return error.message
        }
    }

    @Test func corruptFiles_throwGoErrors() {
        let good = Self.compressedJSON
        expectEqual(errorMessage([]), "EOF")
        expectEqual(errorMessage([0x1f]), "unexpected EOF")
        expectEqual(errorMessage(Array("no gzip at all".utf8)), "gzip: invalid header")
        expectEqual(errorMessage(Array(good.dropLast())), "unexpected EOF")
        expectEqual(errorMessage(Array(good.prefix(30))), "unexpected EOF")

        var wrongSum = good
        wrongSum[good.count - 6] ^= 1
        expectEqual(errorMessage(wrongSum), "gzip: invalid checksum")

        var wrongBlock = good
        wrongBlock[10] = 0x07
        expectEqual(errorMessage(wrongBlock), "flate: corrupt input before offset 1")
    }

    @Test func output_isLimited() throws {
        let bomb = Self.compressedZeros
        expectEqual(errorMessage(bomb, limit: 99_999), "decompressed data exceeds 99999 bytes")
        try expectEqual(Gzip.decompress(bomb, limit: 100_000).count, 100_000)
    }

    @Test func storedFiles_areReadBack() throws {
        for count in [0, 1, 65_535, 65_536, 200_000] {
            let bytes = Self.noise(count)
            let file = Gzip.store(bytes)
            try expectEqual(Gzip.decompress(file, limit: count), bytes)
            expectAtMost(file.count, count + 5 * (count / 65_535 + 1) + 18)
        }
    }

    @Test func watcher_stopsOrRejects() throws {
        let bomb = Self.compressedZeros
        var sizes: [Int] = []
        let start = try Gzip.decompress(bomb, limit: 100_000) { output in
            sizes.append(output.count)
            return output.count < 1000 ? 1000 : nil
        }
        expectLessThan(start.count, 2000)
        expectEqual(sizes.count, 2)
        #expect(throws: FormatError("enough")) {
            try Gzip.decompress(bomb, limit: 100_000) { _ throws(FormatError) in
                throw FormatError("enough")
            }
        }
    }

    @Test func compressedFile_hasTheSameBytes_unlessItExceedsTheLimit() throws {
        let noise = Self.noise(300)
        let repeats = (0...300).flatMap { noise.prefix($0) }
        for bytes in [[], [7], noise, repeats] {
            let file = try require(Gzip.compress(bytes, limit: 2048))
            try expectEqual(Gzip.decompress(file, limit: 1 << 20), bytes)
            expectNil(Gzip.compress(bytes, limit: file.count - 1))
        }
    }
}
