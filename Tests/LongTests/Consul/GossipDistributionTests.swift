// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives
@testable import FakeConsulTests

/// Each value was measured on a cluster of real agents; the pool's medians and ranges must be those, give or take a
/// quarter.
struct GossipDistributionTests {
    private static let seeds: ClosedRange<UInt64> = 1...200

    private func sample(_ body: (UInt64) -> [Double]) -> Sample {
        var sample = Sample()
        for seed in Self.seeds {
            sample.add(body(seed))
        }
        return sample
    }

    @Test func crashedMember_isSeenAsFailed_afterThisLong() {
        let crash = sample { seed in
            var pool = GossipHarness(6, seed: seed)
            pool.input { $0.stopped(5, at: $1) }
            pool.run(.seconds(30))
            return pool.times(of: 5, .failed)
        }
        expectEqual(crash.count, 5 * Self.seeds.count)
        expect(crash.agrees(with: (5.03, 5.70, 7.31)), crash.description)
    }

    @Test func frozenMember_isSeenAsFailed_andSoonAsAliveAgain() {
        var failed = Sample()
        var alive = Sample()
        for seed in Self.seeds {
            var pool = GossipHarness(6, seed: seed)
            pool.input { $0.froze(5, at: $1) }
            pool.run(.seconds(12))
            failed.add(pool.times(of: 5, .failed))
            pool.mark()
            pool.input { $0.resumed(5, at: $1) }
            pool.run(.seconds(12))
            alive.add(pool.times(of: 5, .alive))
        }

        expect(failed.agrees(with: (5.03, 5.68, 7.31)), failed.description)
        expect(alive.agrees(with: (0.01, 0.02, 0.16)), alive.description)
    }

    @Test func restartedMember_isSeenAsAlive_afterThisLong() {
        let restart = sample { seed in
            var pool = GossipHarness(6, seed: seed)
            pool.input { $0.stopped(5, at: $1) }
            pool.run(.seconds(60))
            pool.mark()
            pool.input { $0.started(5, at: $1) }
            pool.input { $0.join(5, to: 0, at: $1) }
            pool.run(.seconds(5))
            return pool.times(of: 5, .alive)
        }
        expectGreaterThan(restart.count, 5 * Self.seeds.count * 99 / 100)
        expect(
            restart.agrees(with: (0.08, 0.16, 0.39)),
            restart.description
        )
    }

    @Test func majority_seesTheIsolatedOneAsFailed_longBeforeThatOneSeesIt() {
        var majority = Sample()
        var isolated = Sample()
        for seed in Self.seeds {
            var pool = GossipHarness(6, seed: seed)
            pool.split([[0], [1, 2, 3, 4, 5]])
            pool.run(.seconds(60))
            majority.add(pool.times(of: 0, .failed))
            isolated.add(Array((1...5).flatMap { pool.times(of: $0, .failed, by: [0]) }.sorted().prefix(1)))
        }

        expect(
            majority.agrees(with: (5.10, 5.88, 8.5)),
            majority.description
        )
        expect(
            isolated.agrees(with: (25.1, 25.6, 26.1)),
            isolated.description
        )
    }

    @Test func minorityOfTwo_needsOneConfirmation() {
        let minority = sample { seed in
            var pool = GossipHarness(5, seed: seed)
            pool.split([[0, 1], [2, 3, 4]])
            pool.run(.seconds(60))
            // Only the first failure was measured. The others follow later, because the probes slow down.
            return Array((2...4).flatMap { pool.times(of: $0, .failed, by: [0, 1]) }.sorted().prefix(1))
        }
        expect(
            minority.agrees(with: (12.4, 13.3, 13.8)),
            minority.description
        )
    }

    @Test func wanPool_needsMoreThanHalfAMinute() {
        let wan = sample { seed in
            var pool = GossipHarness(3, seed: seed, timings: .wan)
            pool.input { $0.stopped(1, at: $1) }
            pool.run(.seconds(120))
            return pool.times(of: 1, .failed)
        }
        expect(wan.agrees(with: (37, 40, 44.3)), wan.description)
    }

    /// The means are those of 24 runs each with Consul 1.7.3. Their standard error is up to two seconds.
    @Test(arguments: [([4], 20, 11.5), ([3, 4], 20, 3.6), ([4], 35, 8.0)])
    func members_areAlive_soonAfterAPartitionHeals(cutOff: [Int], seconds: Int, mean: Double) {
        let reunion = sample { seed in
            var pool = GossipHarness(5, seed: seed)
            pool.split([cutOff, (0..<5).filter { !cutOff.contains($0) }])
            pool.run(.seconds(seconds))
            pool.mark()
            pool.split([])
            pool.run(.seconds(120))
            expect(pool.allSeeAllAlive)
            return pool.seen.suffix(1).map(\.after)
        }
        expect(reunion.mean, isIn: (mean - 4)...(mean + 4), reunion.description)
    }

    @Test func leavingMember_isSeenToLeave_andToHaveLeft() {
        var leaving = Sample()
        var left = Sample()
        for seed in Self.seeds {
            var pool = GossipHarness(6, seed: seed)
            pool.input { $0.leave(5, at: $1) }
            pool.run(.seconds(3))
            leaving.add(pool.times(of: 5, .leaving))
            left.add(pool.times(of: 5, .left))
        }

        // Gossip misses a member now and then.
        expectGreaterThan(left.count, 5 * Self.seeds.count * 98 / 100)
        expect(
            leaving.agrees(with: (0.08, 0.15, 0.27)),
            leaving.description
        )
        expect(left.agrees(with: (0.24, 0.35, 0.51)), left.description)
    }

    // MARK: Partly broken networks, measured with Consul 1.7.3

    /// In 16 runs of four minutes, the median was 89.5 s.
    @Test func follower_seesTheLeaderAsFailed_whenOnlyTheClientsCannotReachIt() {
        let failed = sample { seed in
            var pool = GossipHarness(8, seed: seed)
            pool.split([[0], Array(3..<8)])
            pool.run(.seconds(240))
            let ends = pool.times(of: 0, .alive, by: [1]) + [240]
            return [zip(pool.times(of: 0, .failed, by: [1]), ends).reduce(0) { $0 + $1.1 - $1.0 }]
        }
        expect(failed.median, isIn: 60...120, failed.description)
    }

    /// Twelve runs of three minutes ended 10 to 19 sessions each. Not every failure ends a session.
    @Test func clients_fail_whenTheyReachOnlyTheServer() {
        let failures = sample { seed in
            var pool = GossipHarness(9, seed: seed)
            pool.split((1..<9).map { [$0] })
            pool.run(.seconds(180))
            return [Double(pool.seen.count { $0.observer == 0 && $0.status == .failed })]
        }
        expect(failures.median, isIn: 10...25, failures.description)
    }

    @Test func crashedMember_isSeenAsFailedMuchLater_withoutUDP() {
        let crash = sample { seed in
            var pool = GossipHarness(5, seed: seed)
            pool.split((0..<5).map { [$0] }, only: .udp)
            pool.input { $0.stopped(4, at: $1) }
            pool.run(.seconds(120))
            return pool.times(of: 4, .failed, by: [0])
        }
        expect(crash.agrees(with: (25, 26.5, 30.5)), crash.description)
    }

    // MARK: Sleep

    /// A two-sample Kolmogorov–Smirnov test, at a level of 0.1%.
    @Test(arguments: [[5], [0, 1], [0, 1, 2]])
    func sleep_doesNotChangeTheDistributionOfDetectionTimes(cutOff: [Int]) {
        let count = 600
        let times = [true, false].map { maySleep in
            (1...count).map { seed in
                var pool = GossipHarness(6, seed: UInt64(seed), maySleep: maySleep, isObserved: false)
                pool.split([cutOff, (0..<6).filter { !cutOff.contains($0) }])
                pool.run(.seconds(60))
                return pool.times(of: cutOff[0], .failed, by: [4])[0]
            }
        }

        let distances = times.joined().map { limit in
            abs(times[0].count { $0 <= limit } - times[1].count { $0 <= limit })
        }
        expectLessThan(Double(distances.max() ?? 0) / Double(count), 1.95 * (2 / Double(count)).squareRoot())
    }
}
