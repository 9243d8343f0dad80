// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeTimersTests {
    @Test func randomTimeout_isBetweenOnceAndTwiceTheBase() {
        var node = NodeHarness().node
        for _ in 0..<200 {
            let duration = node.randomTimeout(.seconds(1))
            expectAtLeast(duration, .seconds(1))
            expectLessThan(duration, .seconds(2))
        }
    }

    /// The mean remaining time of a running interval: E[L²] / 2E[L] = (7/3) / 3.
    @Test func remainingTimeout_hasTheMeanOfARunningInterval() {
        var node = NodeHarness().node
        var sum = Duration.zero
        for _ in 0..<4_000 {
            sum += node.remainingTimeout(of: .seconds(1))
        }

        let mean = sum / 4_000
        expectGreaterThan(mean, .milliseconds(740))
        expectLessThan(mean, .milliseconds(815))
    }

    @Test func backoff_doublesFromTheThirdFailure() {
        expectEqual(
            [0, 1, 2, 3, 4, 12, 99].map { RaftTimings.backoff(after: $0) },
            [
                .zero,
                .milliseconds(10),
                .milliseconds(10),
                .milliseconds(20),
                .milliseconds(40),
                .milliseconds(10_240),
                .milliseconds(10_240),
            ]
        )
        expectEqual(RaftTimings.backoff(after: 99, atMost: .milliseconds(500)), .milliseconds(500))
    }
}
