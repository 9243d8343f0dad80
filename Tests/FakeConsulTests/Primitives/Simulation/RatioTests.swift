// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RatioTests {
    @Test func ratio_isAtMostOne() {
        expectEqual(Ratio(7, in: 5), Ratio(5, in: 5))
        expectEqual(Ratio(1, in: 50).numerator, 1)
    }
}
