// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension JSONParserTests {
    /// The parser returns a value or throws, whatever the input.
    @Test func mutatedInput_neverTraps() {
        let seedText = #"{"Node":"n\u00e9","Tags":["a","b\n"],"Port":-80.5e2,"ok":true,"no":null,"m":{"k":{"x":[[]]}}}"#
        let original = Array(seedText.utf8)
        var state: UInt64 = 42
        func draw(_ bound: Int) -> Int {
            state = state &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
            return Int((state >> 33) % UInt64(bound))
        }

        for _ in 0..<Effort.rounds(4_000) {
            var bytes = original
            for _ in 0...draw(4) where !bytes.isEmpty {
                let index = draw(bytes.count)
                switch draw(4) {
                case 0: bytes[index] = UInt8(draw(256))
                case 1: bytes.remove(at: index)
                case 2: bytes.insert(bytes[draw(bytes.count)], at: index)
                default: bytes.removeSubrange(index...)
                }
            }

            let whole = try? JSONParser.parse(bytes, .whole)
            let stream = try? JSONParser.parse(bytes, .stream)
            if whole != nil {
                expectEqual(stream, whole)
            }
        }
    }
}
