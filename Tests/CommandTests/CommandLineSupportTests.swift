// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import fake_consul

struct CommandLineSupportTests {
    @Test func durations_areReadAsGoWritesThem() {
        expectEqual(Duration(goText: "1m30s"), .seconds(90))
        expectNil(Duration(goText: "30"))
    }
}
