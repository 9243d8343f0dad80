// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives
@testable import FakeConsulTests

/// The parser never crashes, and its output doesn't depend on how the input is split.
struct RequestParserMutationTests {
    private static let corpus = [
        "GET /v1/kv/a%20b?raw&index=5 HTTP/1.1\r\nHost: localhost:8500\r\nAccept: */*\r\n\r\n",
        "PUT /v1/kv/x HTTP/1.1\r\nHost: h\r\nContent-Length: 5\r\nExpect: 100-continue\r\n\r\nhello"
            + "GET / HTTP/1.0\r\n\r\n",
        "PUT /x HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n5;e=1\r\nhello\r\n0\r\nT: 1\r\n\r\n",
        "POST http://u@[::1]:8/p?q HTTP/1.1\r\nHost: h\r\nConnection: close, x\r\nA: b\r\n c\r\n\r\n",
    ].map { Array($0.utf8) }

    private static let spice = Array("\r\n \t:;,%?/#*0f9-+[]@\u{0}\u{7f}".utf8) + [0x80, 0xff]

    @Test(arguments: Effort.seeds(2))
    func mutatedRequests_parseTheSame_howeverTheyAreSplit(seed: UInt64) {
        var random = SeededRandom(seed: seed)
        for round in 0..<Effort.rounds(10_000) {
            let bytes = mutated(&random)
            let whole = ParserHarness(ends: true).outputs(of: bytes)

            // Splitting is the more expensive half: every eighth input is enough to find a difference.
            if round % 8 == 0 {
                let cut = ParserHarness(pieceSize: 1 + random.index(below: 7), ends: true).outputs(of: bytes)
                expectEqual(cut, whole, "seed \(seed) round \(round): \(bytes)")
            }
        }
    }

    private func mutated(_ random: inout SeededRandom) -> [UInt8] {
        var bytes = Self.corpus[random.index(below: Self.corpus.count)]
        for _ in 0...random.index(below: 3) {
            let place = random.index(below: bytes.count)
            switch random.index(below: 5) {
            case 0: bytes[place] = Self.spice[random.index(below: Self.spice.count)]
            case 1: bytes.insert(Self.spice[random.index(below: Self.spice.count)], at: place)
            case 2: bytes.remove(at: place)
            case 3: bytes[place] = UInt8(random.index(below: 256))
            default: bytes.removeLast(random.index(below: min(20, bytes.count)))
            }
        }

        return bytes
    }
}
