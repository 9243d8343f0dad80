// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct RuntimeGaugesTests {
    private static func gauges(_ objects: Int, _ requests: Int, _ age: Duration) -> RuntimeGauges {
        let start = Instant(nanoseconds: 0)
        return RuntimeGauges(objects: objects, openRequests: requests, startedAt: start, now: start + age)
    }

    @Test(
        arguments: [
            \.allocatedBytes, \.heapObjects, \.mallocs, \.frees, \.systemBytes, \.goroutines, \.collections,
        ] as [KeyPath<RuntimeGauges, Int> & Sendable]
    )
    func gauge_followsStateRequestsAndTime(_ gauge: KeyPath<RuntimeGauges, Int> & Sendable) {
        expectLessThan(
            Self.gauges(0, 0, .zero)[keyPath: gauge],
            Self.gauges(100_000, 50, .seconds(1200))[keyPath: gauge]
        )
    }

    @Test func collections_comeEveryTwoMinutes() {
        let busy = Self.gauges(100_000, 50, .seconds(1230))
        expectEqual(busy.collections, 14)
        expectEqual(busy.lastCollection, Instant(nanoseconds: 0) + .seconds(1200))
        expectGreaterThan(busy.mallocs, busy.frees)
    }
}
