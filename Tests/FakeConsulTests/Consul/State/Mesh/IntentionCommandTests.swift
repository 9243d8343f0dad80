// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct IntentionCommandTests {
    @Test func precedence_ordersByNames_whenItIsTheSame() {
        let all = [("b", "db"), ("a", "db"), ("a", "cache")].map { pair in
            var intention = Intention(sourceName: pair.0, destinationName: pair.1)
            intention.precedence = 9
            return intention
        }

        let names = all.sorted(by: Intention.precedes).map { $0.sourceName + ">" + $0.destinationName }
        expectEqual(names, ["a>cache", "a>db", "b>db"])
    }
}
