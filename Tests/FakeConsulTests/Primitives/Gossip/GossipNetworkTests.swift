// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

/// Gossip over bad links. The comments give the results of Consul 1.22.7 behind a router that drops or delays packets.
struct GossipNetworkTests {
    /// Returns pools of five members, in which the links of member 0 were impaired for a minute.
    private func impaired(seeds: UInt64, loss: Ratio = .never, latency: Duration = .zero) -> [GossipHarness<SerfPool>] {
        (1...seeds).map { seed in
            var pool = GossipHarness(5, seed: seed)
            pool.impair(0) { $0.change($1, id: "f1") { $0 = LinkQuality(latency: latency, loss: loss) } }
            pool.run(.seconds(60))
            return pool
        }
    }

    private func failures(in pools: [GossipHarness<SerfPool>]) -> Int {
        pools.count { !$0.times(of: 0, .failed, by: [1]).isEmpty }
    }

    /// At 30%, in none of four runs.
    @Test(arguments: [Ratio(1, in: 9), Ratio(1, in: 5), Ratio(3, in: 10), Ratio(1, in: 3)])
    func member_rarelyFails_whenLossIsModerate(loss: Ratio) {
        expectAtMost(failures(in: impaired(seeds: 30, loss: loss)), 3)
    }

    /// In one of four runs, and it returned during the fault.
    @Test func member_sometimesFlaps_whenHalfOfItsPacketsAreLost() {
        let pools = impaired(seeds: 50, loss: Ratio(1, in: 2))
        expectAtLeast(failures(in: pools), 5)
        expectAtMost(failures(in: pools), 30)
        expect(pools.contains { !$0.times(of: 0, .alive).isEmpty })
    }

    @Test func pool_convergesAndSchedulesNothing_whenHeavyLossEnds() {
        let pools = impaired(seeds: 20, loss: Ratio(19, in: 20))
        expectEqual(failures(in: pools), 20)

        for var pool in pools {
            pool.split([])
            pool.run(.seconds(120))
            expect(pool.allSeeAllAlive)
            expectNil(pool.pool.nextDeadline)
        }
    }

    @Test func allLossyMembers_fail_althoughTheyAlsoSuspectEachOther() {
        for seed in UInt64(1)...10 {
            var pool = GossipHarness(9, seed: seed)
            let lossy = LinkSet(between: [[0, 1, 2], [3], [4], [5], [6], [7], [8]])
            pool.setLinks { $0.change(lossy, id: "f1") { $0.loss = Ratio(99, in: 100) } }
            pool.run(.seconds(120))
            expectEqual((3..<9).filter { pool.times(of: $0, .failed, by: [0]).isEmpty }, [])
        }
    }

    /// It refuted about 12 suspicions a minute.
    @Test func slowMember_refutesSuspicionsInTime() {
        let pools = impaired(seeds: 20, latency: .milliseconds(1_500))
        let refutations = pools.map { $0.count(.refutedSuspicion, by: 0) }.sorted()[10]
        expectAtMost(failures(in: pools), 1)
        expectAtLeast(refutations, 9)
        expectAtMost(refutations, 15)
        expectEqual(failures(in: impaired(seeds: 5, latency: .seconds(3))), 5)
    }

    /// It had lost all three servers after 36 to 52 seconds.
    @Test func isolatedMember_probesMoreAndMoreSlowly() {
        var last = Sample()
        for seed in UInt64(1)...100 {
            var pool = GossipHarness(5, seed: seed)
            pool.split([[0, 1, 2, 3], [4]])
            pool.run(.seconds(90))
            last.add([(0..<3).flatMap { pool.times(of: $0, .failed) }.sorted()[2]])
        }
        expect(last.median, isIn: 36...52, last.description)
    }

    /// In 7 of 15 cuts.
    @Test func bystander_oftenFailsBriefly_whenAShortPartitionHeals() {
        var affected = 0
        for seed in 1...100 {
            var pool = GossipHarness(9, seed: UInt64(seed))
            pool.split([[0, 1, 2, 3, 4, 5], [6, 7, 8]])
            pool.run(.milliseconds(6_000 + seed % 5 * 500))
            pool.split([])
            pool.run(.seconds(60))
            expect(pool.allSeeAllAlive)

            let changes = pool.seen.filter { $0.observer == 0 && $0.subject < 6 }
            guard let failure = changes.first else { continue }
            affected += 1
            expectLessThan(pool.times(of: failure.subject, .alive, by: [0])[0] - failure.after, 1)
        }

        expectAtLeast(affected, 25)
        expectAtMost(affected, 70)
    }

    @Test(arguments: BlockedTraffic.allCases)
    func member_failsOnlyWithoutTheGossipPort(blocked: BlockedTraffic) {
        var pool = GossipHarness(5)
        pool.impair(0) { $0.cut($1, only: blocked) }
        let cutsGossip = [.gossip, .consul].contains(blocked)

        pool.run(.seconds(45))
        expectEqual(pool.status(0, by: 1), cutsGossip ? .failed : .alive)
        expect(pool.count(.reachedOnlyOverTCP, by: 0), isIn: blocked == .udp ? 44...45 : 0...0)
    }

    @Test func log_doesNotChangeTheRun() {
        let runs = [false, true].map { isLogged in
            var pool = GossipHarness(5, isObserved: isLogged)
            pool.impair(0) { $0.change($1, id: "f1") { $0.loss = Ratio(7, in: 10) } }
            for groups in [[[0, 1], [2, 3, 4]], [], []] {
                pool.run(.seconds(40))
                pool.split(groups)
            }
            return pool.seen
        }
        expectEqual(runs[0], runs[1])
    }
}
