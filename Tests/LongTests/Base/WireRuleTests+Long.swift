// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension WireRuleTests {
    @Test func mutatedRules_neverTrap() {
        var random = SeededRandom(seed: 1, name: "rules")
        for action in Self.actions {
            var json = JSONWriter()
            WireRule(
                name: "r",
                RequestMatch(path: "/v1/*"),
                action,
                probability: Ratio(1, in: 3),
                count: 2
            ).write(to: &json)

            for _ in 0..<200 {
                var bytes = json.bytes
                for _ in 0...random.below(3) {
                    bytes[Int(random.below(UInt64(bytes.count)))] = UInt8(truncatingIfNeeded: random.next())
                }
                _ = try? WireRule(json: bytes)
            }
        }
    }
}
