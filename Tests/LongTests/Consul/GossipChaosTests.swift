// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulPrimitives
@testable import FakeConsulTests

struct GossipChaosTests {
    @Test func membersAgreeAndSettle_afterRandomFaults() {
        for seed in Effort.seeds(150) {
            var random = SeededRandom(seed: seed, name: "faults")
            var pool = GossipHarness(2 + Int(random.below(14)), seed: seed, isObserved: false)
            for _ in 0..<30 {
                injectFault(into: &pool, using: &random)
                pool.run(random.duration(upTo: random.chance(Ratio(1, in: 4)) ? .seconds(90) : .seconds(3)))
            }

            // Members that have restarted or left may have forgotten each other, so an operator joins them.
            pool.split([])
            for member in 0..<pool.size {
                revive(member, in: &pool)
            }
            for member in 1..<pool.size {
                pool.input { $0.join(member, to: 0, at: $1) }
            }

            pool.run(.seconds(1))
            pool.input { $0.fire("last", from: 0, at: $1) }
            pool.run(.seconds(900))
            expectNil(pool.pool.nextDeadline.flatMap { $0 - pool.now < .seconds(3_600) ? $0 : nil }, "seed \(seed)")
            expect(pool.pool.isSettled, "seed \(seed)")
            for member in 0..<pool.size {
                // A late exchange of state can make serf list a live member as leaving for good.
                let gone = (0..<pool.size).filter { ![.alive, .leaving].contains(pool.status($0, by: member)) }
                expectEqual(gone, [], "seed \(seed), member \(member)")
                expectEqual(pool.events[member]?.count { $0 == "last" }, 1, "seed \(seed), member \(member)")
            }
        }
    }

    private func injectFault(into pool: inout GossipHarness<SerfPool>, using random: inout SeededRandom) {
        let member = Int(random.below(UInt64(pool.size)))
        let other = Int(random.below(UInt64(pool.size)))
        let isRunning = pool.pool.processes[member]?.condition == .running
        switch random.below(12) {
        case 0:
            pool.input { $0.stopped(member, at: $1) }
        case 1:
            pool.input { $0.froze(member, at: $1) }
        case 2 where isRunning:
            pool.input { $0.leave(member, at: $1) }
        case 3 where isRunning:
            pool.input { $0.forceLeave(other, by: member, prune: false, at: $1) }
        case 4 where isRunning:
            pool.input { $0.fire("event", from: member, at: $1) }
        case 5:
            pool.split([Array(0...min(member, other)), Array(max(member, other) + 1..<pool.size)])
        case 6:
            pool.impair(member) { $0.cut($1, only: other % 2 == 0 ? .udp : nil, rejects: other % 3 == 0) }
        case 7:
            let quality = LinkQuality(
                latency: random.duration(upTo: .seconds(3)),
                loss: Ratio(random.below(10), in: 10)
            )
            pool.impair(member) { $0.change($1, id: "f1") { $0 = quality } }
        case 8:
            pool.split([])
        default:
            revive(member, in: &pool)
            pool.input { $0.join(member, to: other, at: $1) }
        }
    }

    private func revive(_ member: Int, in pool: inout GossipHarness<SerfPool>) {
        let process = pool.pool.processes[member]
        let needsRestart = process?.condition == .dead || process?.node.isLeaving == true
        pool.input { needsRestart ? $0.started(member, at: $1) : $0.resumed(member, at: $1) }
    }
}
