// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension LockstepRunTests {
    @Test func step_returnsEarly_whenTheDeadlineIsDistant() throws {
        let driver = try LockstepDriver()
        try driver.step(by: .seconds(300_000_000))
        expectLessThan(driver.now, .seconds(300_000_000))
    }
}
