// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct ConnectionLimiterTests {
    @Test func client_isRejected_whenItHasTooMany() {
        let limiter = ConnectionLimiter(maxPerClient: 2)
        expect(limiter.acquire("a"))
        expect(limiter.acquire("a"))
        expect(!limiter.acquire("a"))
        expect(limiter.acquire("b"))

        limiter.release("a")
        expect(limiter.acquire("a"))
        expect(!limiter.acquire("a"))
    }

    @Test func clients_areAdmitted_withoutALimit() {
        let limiter = ConnectionLimiter(maxPerClient: 0)
        expect((0..<1000).allSatisfy { _ in limiter.acquire("a") })
    }
}
