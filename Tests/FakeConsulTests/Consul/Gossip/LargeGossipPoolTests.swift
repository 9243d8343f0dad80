// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

/// Pools so large that only the views of some members are simulated.
struct LargeGossipPoolTests {
    private static let followed = 3

    /// Starts members that all join the first one, as in a new cluster.
    private func pool(_ count: Int) -> (harness: GossipHarness<LargeGossipPool>, news: Int) {
        var harness = GossipHarness(pool: LargeGossipPool(timings: .lan, random: SeededRandom(seed: 1)), size: count)
        harness.input { pool, now in
            for member in 0..<count {
                pool.started(member, aggregated: member >= Self.followed, at: now)
                if member > 0 {
                    pool.join(member, to: 0, at: now)
                }
            }
        }

        harness.run(.seconds(5))
        let events = harness.seen.count
        harness.mark()
        return (harness, events)
    }

    @Test func onlyCleanPartitions_areWithinTheModel() {
        var harness = pool(200).harness
        harness.split([Array(0..<50), Array(50..<199), [199]])
        expect(!harness.pool.ignoresFault)
        harness.impair(7) { $0.change($1, id: "f1") { $0.latency = .milliseconds(300) } }
        expect(!harness.pool.ignoresFault)

        harness.split([[0], Array(3..<200)])
        expect(harness.pool.ignoresFault)
        harness.impair(7) { $0.cut($1, only: .udp) }
        expect(harness.pool.ignoresFault)
        harness.impair(7) { $0.change($1, id: "f1") { $0.loss = Ratio(1, in: 10) } }
        expect(harness.pool.ignoresFault)
    }

    @Test func event_reachesEachMemberOnce_evenAcrossAPartition() {
        var harness = pool(200).harness
        harness.split([Array(0..<150), Array(150..<200)])
        harness.input { $0.fire("deploy", from: 0, at: $1) }
        harness.run(.seconds(60))
        expectEqual(harness.events.count, 150)

        harness.split([])
        harness.run(.seconds(180))
        expectEqual(harness.events.values.count { $0 == ["deploy"] }, 200)
    }

    @Test func restartedMember_getsEachEventOnce_howeverOftenItJoins() {
        var harness = pool(200).harness
        harness.input { $0.stopped(1, at: $1) }
        harness.input { $0.fire("before", from: 0, at: $1) }
        harness.run(.seconds(2))
        harness.input { $0.started(1, at: $1) }
        harness.input { $0.fire("after", from: 0, at: $1) }
        harness.run(.seconds(2))

        for contact in [0, 2] {
            harness.input { $0.join(1, to: contact, ignoringOldEvents: false, request: 0, at: $1) }
        }
        harness.run(.seconds(180))
        expectEqual(harness.events[1]?.sorted(), ["after", "before"])
    }

    @Test func seriesOfDeaths_doesNotHideTheFirst() {
        var harness = pool(60).harness
        for member in (10..<60).reversed() {
            harness.input { $0.stopped(member, at: $1) }
            harness.run(.milliseconds(500))
        }
        expectEqual(harness.status(59, by: 0), .failed)
    }

    @Test func memberEvents_growLinearlyWithTheNumberOfMembers() {
        let few = pool(500)
        let many = pool(1_000)
        expectGreaterThan(few.news, 0)
        expectLessThan(many.news, few.news * 21 / 10)

        for member in [0, 2, 3, 999] {
            expectEqual(many.harness.pool.knownCount(by: member), 1_000)
            expect(many.harness.pool.seesAll(member))
        }
    }

    @Test func dead_areSeenInTime_byThoseThatAreFollowed() {
        var (harness, _) = pool(200)
        harness.input {
            $0.stopped(1, at: $1)
            $0.stopped(150, at: $1)
        }
        expectEqual(harness.status(150, by: 0), .alive)
        expectEqual(harness.status(1, by: 100), .alive)

        // The aggregated clients' views of each other are not simulated.
        expectEqual(harness.status(150, by: 100), .failed)
        harness.run(.seconds(60))
        expectEqual(harness.status(150, by: 0), .failed)
        expectEqual(harness.status(1, by: 100), .failed)
        expectEqual(harness.times(of: 1, .failed).count, 198)

        let times = harness.times(of: 150, .failed)
        expectEqual(times.count, 2)
        expect(times.allSatisfy { (5...15).contains($0) })
    }

    @Test func follower_seesTheDead_fromThenOn() {
        var (harness, _) = pool(50)
        harness.input { $0.stopped(40, at: $1) }
        harness.run(.seconds(60))
        harness.input { $0.track(20, at: $1) }
        expectEqual(harness.status(40, by: 20), .failed)

        harness.input { $0.stopped(41, at: $1) }
        expectEqual(harness.status(41, by: 20), .alive)

        harness.input { $0.started(40, at: $1) }
        harness.input { $0.join(40, to: 0, at: $1) }
        harness.run(.seconds(60))
        expectEqual(harness.status(41, by: 20), .failed)
        expectEqual(harness.status(40, by: 20), .alive)
    }

    @Test func follower_learnsOfARecentDeath_withTheOthers() {
        var (harness, _) = pool(200)
        harness.input { $0.stopped(40, at: $1) }
        harness.run(.seconds(1))
        harness.input { $0.track(20, at: $1) }
        expectEqual(harness.status(40, by: 20), .alive)

        harness.run(.seconds(60))
        let times = harness.times(of: 40, .failed, by: [0, 20])
        expectEqual(times.count, 2)
        expectAtMost(times[1] - times[0], 0.35)
        expectEqual(harness.status(40, by: 20), .failed)

        harness.run(.seconds(73 * 3600))
        expectEqual(harness.status(40, by: 20), Member.Status.none)
    }

    @Test func follower_isSeenByAggregatedClients_asByTheServers() {
        var (harness, _) = pool(50)
        harness.split([[20], Array(0..<20) + Array(21..<50)])
        harness.run(.seconds(60))
        harness.input { $0.track(20, at: $1) }
        expectEqual([harness.status(20, by: 30), harness.status(30, by: 20)], [.failed, .failed])

        harness.input { $0.leave(21, at: $1) }
        harness.run(.milliseconds(250))
        harness.input { $0.track(21, at: $1) }
        harness.run(.seconds(60))
        expectEqual(harness.status(21, by: 30), .left)
    }

    @Test func forceLeave_countsRightAfterACrash() {
        var (harness, _) = pool(50)
        harness.input { $0.stopped(20, at: $1) }
        harness.input { $0.forceLeave(20, by: 0, prune: false, at: $1) }
        harness.run(.seconds(60))
        expectEqual(harness.status(20, by: 1), .left)
    }

    @Test func newAddress_isAccepted_longAfterAFailure() {
        var (harness, _) = pool(50)
        harness.input { $0.stopped(20, at: $1) }
        harness.run(.seconds(120))
        harness.input { pool, now in
            for member in [20, 21] {
                pool.started(member, atNewAddress: true, at: now)
                pool.join(member, to: 0, at: now)
            }
        }

        harness.run(.seconds(1))
        expectEqual(harness.status(20, by: 0), .alive)

        // The other member is rejected, but still sees the aggregated clients.
        harness.input { $0.track(21, at: $1) }
        expect(harness.pool.participants[21].isRejected)
        expectEqual(harness.status(30, by: 21), .alive)
    }

    @Test(arguments: [false, true])
    func massOutage_needsAsFewPasses_atAnySize(isPause: Bool) {
        let passes = [200, 800].map { count in
            var (harness, _) = pool(count)
            let victims = count / 2..<count
            harness.input { pool, now in
                for member in victims {
                    isPause ? pool.froze(member, at: now) : pool.stopped(member, at: now)
                }
            }

            harness.run(.seconds(60))
            expect(victims.allSatisfy { harness.status($0, by: 1) == .failed })

            harness.input { pool, now in
                for member in victims where isPause {
                    pool.resumed(member, at: now)
                }

                for member in victims where !isPause {
                    pool.started(member, at: now)
                    pool.join(member, to: 0, at: now)
                }
            }

            harness.run(.seconds(2))
            for member in [0, 1, 3, count - 1] {
                expect(harness.pool.seesAll(member))
            }

            return harness.pool.fullScanCount
        }
        expect(passes.allSatisfy { $0 < 10 })
    }

    /// Whatever has happened to whom, a pool without faults becomes whole again.
    @Test(arguments: 1...10 as ClosedRange<UInt64>)
    func randomInputs_leaveNoWrongView(seed: UInt64) {
        var (harness, _) = pool(40)
        var random = SeededRandom(seed: seed)
        func revive(_ member: Int) {
            harness.input { pool, now in
                guard pool.participants[member].condition == .dead else {
                    return pool.resumed(member, at: now)
                }

                pool.started(member, at: now)
                let contact = (0..<40).first { $0 != member && pool.isGossiping($0) }
                if let contact {
                    pool.join(member, to: contact, at: now)
                }
            }
        }

        for _ in 0..<200 {
            let member = Int(random.below(40))
            switch random.below(10) {
            case 0, 1:
                harness.input { $0.stopped(member, at: $1) }
            case 2:
                harness.input { $0.froze(member, at: $1) }
            case 3:
                harness.input {
                    if member % 4 == 0 {
                        $0.track(member, at: $1)
                    }
                }
            case 4:
                harness.split(member % 2 == 0 ? [] : [Array(0..<member), Array(member..<40)])
            default:
                revive(member)
            }

            harness.run(random.duration(upTo: member < 30 ? .milliseconds(100) : .seconds(20)))
        }

        harness.split([])
        for member in 0..<40 {
            revive(member)
        }

        harness.run(.seconds(120))
        expectEqual((0..<40).filter { !harness.pool.seesAll($0) }, [])
    }

    @Test func halves_meetAgain() {
        var (harness, _) = pool(300)
        harness.split([Array(0..<150), Array(150..<300)])
        harness.run(.seconds(60))
        expectEqual(harness.status(200, by: 0), .failed)
        expectEqual(harness.status(0, by: 200), .failed)

        harness.split([])
        harness.run(.seconds(120))

        for member in [0, 100, 200] {
            expect(harness.pool.seesAll(member))
        }
    }
}
