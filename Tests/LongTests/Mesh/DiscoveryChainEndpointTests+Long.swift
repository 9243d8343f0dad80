// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension DiscoveryChainEndpointTests {
    @Test func splitter_isRejected_whenTheChainHasTooManySplits() {
        http(
            "s0",
            "s1",
            "s2",
            "s3",
            "s4",
            "s5",
            "s6",
            "s7",
            "s8",
            "s9",
            "s10",
            "s11",
            "s12",
            "s13",
            "s14",
            "s15"
        )

        let answers = (0..<15).reversed().map { step in
            let next = "s\(step + 1)"
            return put(
                #"{"Kind":"service-splitter","Name":"s\#(step)","Splits":[{"Weight":50,"Service":"\#(next)"},{"Weight":50,"Service":"\#(next)","RequestHeaders":{"Remove":["x"]}}]}"#
            )
        }
        expectEqual(answers.first { $0 != "ok" }, "discovery chain has too many splits")
    }
}
