// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct LockDelaysTests {
    private func key(_ number: Int) -> KVKey {
        KVKey("k\(number)")
    }

    @Test func delay_expires_andANewOneReplacesIt() {
        var delays = LockDelays()
        let start = Instant(nanoseconds: 0)
        delays.set(.seconds(15), for: "k", index: 1, at: start)
        expectEqual(delays.end(for: "k", at: start + .seconds(14)), start + .seconds(15))
        expectNil(delays.end(for: "k", at: start + .seconds(15)))

        delays.set(.seconds(5), for: "k", index: 1, at: start + .seconds(1))
        expectNil(delays.end(for: "k", at: start + .seconds(6)))
    }

    @Test func cleanup_removesOnlyExpiredDelays() {
        var delays = LockDelays()
        for number in 0..<1_000 {
            delays.set(.seconds(10), for: key(number), index: 1, at: Instant(nanoseconds: 0) + .seconds(number))
        }

        let now = Instant(nanoseconds: 0) + .seconds(1_000)
        for number in 0..<1_000 {
            expectEqual(delays.end(for: key(number), at: now) != nil, number > 990)
        }
    }
}
