// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension BodyCacheTests {
    @Test func memory_isLimited() {
        var cache = BodyCache()
        let last = LastBody()
        for number in 0..<20 {
            _ = cache.rendered(reply(1, size: 1 << 20 - 100), for: caller("/\(number)"), after: last)
        }

        _ = cache.rendered(reply(1, size: 1 << 20 - 100), for: caller("/0"), after: last)
        expectEqual(counter.writes, 21)
    }
}
