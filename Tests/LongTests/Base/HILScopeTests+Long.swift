// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension HILScopeTests {
    @Test func mutatedTemplates_neverTrap() {
        var random = SeededRandom(seed: 7, name: "hil")
        let seeds = [
            "${match(1) == \"a${name.full}\" ? 1 : -2.5}-$${x}",
            "${name.*.x[0]}",
            "${\"a\\n\\\"\" && !true}",
        ]

        for round in 0..<Effort.rounds(4_000) {
            var bytes = Array(seeds[round % seeds.count].utf8)
            for _ in 0...random.below(4) {
                let place = Int(random.below(UInt64(bytes.count)))
                switch random.below(3) {
                case 0:
                    bytes[place] = UInt8(truncatingIfNeeded: random.next())
                case 1:
                    bytes.insert(Array("\"${}()*.\\".utf8)[Int(random.below(9))], at: place)
                default:
                    if bytes.count > 1 {
                        bytes.remove(at: place)
                    }
                }
            }

            _ = outcome(String(decoding: bytes, as: UTF8.self))
        }
    }
}
