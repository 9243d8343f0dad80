// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulTests

extension ConsulAPIErrorTests {
    @Test(.live.last) func registeredService_staysHealthy_forDays() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            try await consul.register(.init("web"))
            try await consul.advance(by: .seconds(3 * 86_400), heartbeats: .lapse)
            let checks = try await consul.health.checks()
            expectEqual(checks.map(\.status), [.passing, .passing])
        }
    }
}
