// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RatioTextTests {
    @Test func decimals_andFractions_areRead() {
        expectEqual(Ratio("0.25"), Ratio(25, in: 100))
        expectEqual(Ratio("1/3"), Ratio(1, in: 3))
        expectEqual(Ratio("1")?.number, 1)
        expectEqual(Ratio("1/4")?.number, 0.25)
        expectNil(Ratio("1/3")?.number)
    }

    @Test(arguments: [
        "", "-0.1", "1.1", "nan", "inf", "1/0", "2/1", "1/2/3", "x", "1/", "99999999999999999999/1",
    ])
    func invalidInput_isRejected(_ text: String) {
        expectNil(Ratio(text))
    }
}
