// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct SerfPoolTests {
    @Test func healthyPool_hasNothingToDo() {
        var pool = GossipHarness(100)
        expectNil(pool.pool.nextDeadline)
        pool.run(.seconds(86_400))
        expect(pool.seen.isEmpty)
        expectEqual(pool.members(seenBy: 99).count, 100)
    }

    @Test func sameSeed_givesTheSameRun() {
        func run() -> [GossipHarness<SerfPool>.Seen] {
            var pool = GossipHarness(9, seed: 5)
            pool.input { $0.stopped(3, at: $1) }
            pool.split([[0, 1], [2, 4, 5, 6, 7, 8]])
            pool.run(.seconds(40))
            pool.split([])
            pool.run(.seconds(60))
            return pool.seen
        }

        expectEqual(run(), run())
    }

    @Test func suspicion_isRefuted_whenContactIsBack() {
        var pool = GossipHarness(5)
        pool.split([[0], [1, 2, 3, 4]])
        pool.run(.seconds(2))
        pool.split([])
        pool.run(.seconds(120))
        expect(pool.seen.isEmpty)
        expectNil(pool.pool.nextDeadline)
    }

    @Test func indirectProbes_hideACutLink_inASmallPool() {
        var pool = GossipHarness(4)
        pool.split([[0], [3]])
        pool.run(.seconds(120))
        expectEqual(pool.seen, [])
        expect(!pool.pool.isSettled)
    }

    @Test(arguments: [[], [[0, 1], [2, 3, 4]], [[0], [1, 2, 3, 4]]])
    func pool_schedulesNothingBeforeReaping_withADeadMemberOrACleanPartition(groups: [[Int]]) throws {
        var pool = GossipHarness(5)
        pool.input { $0.stopped(4, at: $1) }
        pool.split(groups)
        pool.run(.seconds(600))
        expectGreaterThan(try require(pool.pool.nextDeadline) - pool.now, .seconds(71 * 3600))
        expectGreaterThan((0..<4).reduce(0) { $0 + pool.count(.reconnecting, by: $1) }, 8)
    }

    @Test func fewEvents_keepTheirOrder_butTheNewestOfABurstComeFirst() {
        for count in [3, 300] {
            var pool = GossipHarness(2)
            let names = (0..<count).map(String.init)
            for name in names {
                pool.input { $0.fire(name, from: 0, at: $1) }
            }

            pool.run(.seconds(30))
            expectEqual(pool.events[1]?.count, count)
            expectEqual(pool.events[1]?.prefix(12), names.suffix(12))
        }
    }

    @Test func eventsOfBothSides_reachAll_whenAPartitionHeals() {
        var pool = GossipHarness(4)
        pool.split([[0, 1], [2, 3]])
        pool.run(.seconds(120))
        pool.input { $0.fire("left", from: 0, at: $1) }
        pool.input { $0.fire("right", from: 3, at: $1) }
        pool.run(.seconds(120))
        pool.split([])
        pool.run(.seconds(180))
        expectEqual(
            (0..<4).map { pool.events[$0] },
            [["left", "right"], ["left", "right"], ["right", "left"], ["right", "left"]]
        )
    }

    /// The others still see its old address as alive, so it loses their vote.
    @Test func memberAtANewAddress_shutsDown_ifItReturnsAtOnce() {
        var pool = GossipHarness(4)
        pool.input { $0.started(3, atNewAddress: true, at: $1) }
        pool.input { $0.join(3, to: 0, at: $1) }
        pool.run(.seconds(300))
        expectEqual(pool.status(3, by: 0), .failed)
        expect(pool.pool.rejects(3))
        expect(pool.pool.isSettled)
    }

    @Test func shutdown_endsALeaveThatIsUnderWay() {
        var pool = GossipHarness(4)
        pool.input { $0.started(3, atNewAddress: true, at: $1) }
        pool.input { $0.join(3, to: 0, at: $1) }
        pool.run(.seconds(3))
        pool.input { $0.leave(3, at: $1) }
        pool.run(.seconds(1))
        expectEqual(pool.completedCount, 2)
    }

    @Test func memberAtANewAddress_isAcceptedLater_ifItsOldOneHasJustFailed() {
        var pool = GossipHarness(4)
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(12))
        pool.input { $0.started(3, atNewAddress: true, at: $1) }
        pool.input { $0.join(3, to: 0, at: $1) }
        pool.run(.seconds(20))
        expect(pool.pool.rejects(3))

        pool.run(.seconds(60))
        expect(pool.allSeeAllAlive)
    }

    @Test(arguments: [Duration.zero, .nanoseconds(1), .seconds(-1), .nanoseconds(Int64.max)])
    func extremeSettings_neitherHangNorOverflow(interval: Duration) {
        var timings = GossipTimings.lan
        timings.probeInterval = interval
        timings.probeTimeout = interval
        timings.gossipInterval = interval
        timings.gossipNodes = .max
        timings.retransmitMultiplier = .max
        timings.suspicionMultiplier = .max
        timings.reconnectTimeout = .nanoseconds(Int64.max)

        var pool = GossipHarness(3, timings: timings, isObserved: false)
        pool.input { $0.stopped(2, at: $1) }
        pool.input { $0.forceLeave(2, by: 0, prune: false, at: $1) }
        pool.run(.seconds(10))
        expectEqual(pool.status(2, by: 0), .leaving)
    }

    @Test func frozenObserver_changesNothing_andCatchesUpImmediately() {
        var pool = GossipHarness(4)
        pool.input { $0.froze(0, at: $1) }
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(20))
        expectEqual(pool.status(3, by: 0), .alive)
        expectEqual(pool.status(3, by: 1), .failed)
        expectEqual(pool.status(0, by: 1), .failed)

        pool.input { $0.resumed(0, at: $1) }
        pool.run(.seconds(1))
        expectEqual(pool.status(3, by: 0), .failed)
        expectEqual(pool.status(0, by: 1), .alive)
    }

    @Test func fastRestart_isNotNoticed() {
        var pool = GossipHarness(4)
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(1))
        pool.input { $0.started(3, at: $1) }
        expectEqual(pool.members(seenBy: 3), [3])

        pool.input { $0.join(3, to: 1, at: $1) }
        pool.run(.seconds(60))
        expect(pool.times(of: 3, .failed).isEmpty)
        expectEqual(pool.members(seenBy: 3), [0, 1, 2, 3])
    }

    @Test func restartedMember_isFound_evenWithoutJoining() {
        var pool = GossipHarness(4)
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(60))
        pool.input { $0.started(3, at: $1) }
        pool.run(.seconds(300))
        expectEqual(pool.status(3, by: 0), .alive)
        expectEqual(pool.status(0, by: 3), .alive)
    }

    @Test func newMember_isSeenByAll_andSeesOnlyTheLiving() {
        var pool = GossipHarness(4)
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(20))
        pool.input { $0.started(4, at: $1) }
        expectEqual(pool.status(4, by: 0), .none)

        pool.input { $0.join(4, to: 2, at: $1) }
        pool.run(.seconds(1))
        expect([0, 1, 2].allSatisfy { pool.status(4, by: $0) == .alive })
        expectEqual(pool.members(seenBy: 4), [0, 1, 2, 4])
        expectEqual(pool.status(3, by: 0), .failed)
    }

    @Test func twoPools_becomeOne_whenAMemberOfOneJoinsTheOther() {
        var pool = GossipHarness(2)
        for member in [2, 3] {
            pool.input { $0.started(member, at: $1) }
        }

        pool.input { $0.join(3, to: 2, at: $1) }
        pool.run(.seconds(1))
        expectEqual(pool.members(seenBy: 0), [0, 1])
        expectEqual(pool.members(seenBy: 2), [2, 3])

        pool.input { $0.join(3, to: 0, at: $1) }
        pool.run(.seconds(1))

        for member in 0..<4 {
            expectEqual(pool.members(seenBy: member), [0, 1, 2, 3])
        }
    }

    @Test func restartedPool_reassembles() {
        var pool = GossipHarness(5)
        for member in 0..<5 {
            pool.input { $0.stopped(member, at: $1) }
        }

        pool.run(.seconds(100))
        expect(pool.seen.isEmpty)

        for member in 0..<5 {
            pool.input { $0.started(member, at: $1) }
        }

        for member in 1..<5 {
            pool.input { $0.join(member, to: 0, at: $1) }
        }

        pool.run(.seconds(2))
        for member in 0..<5 {
            expectEqual(pool.members(seenBy: member), [0, 1, 2, 3, 4])
        }
    }

    @Test func leftMember_isForgottenAfterADay_failedOneAfterThree() {
        var pool = GossipHarness(4)
        pool.input { $0.leave(3, at: $1) }
        pool.run(.seconds(1))
        pool.input { $0.stopped(3, at: $1) }
        pool.input { $0.stopped(2, at: $1) }
        pool.run(.seconds(86_380))
        expectEqual(pool.status(3, by: 0), .left)

        pool.run(.seconds(60))
        expectEqual(pool.status(3, by: 0), .none)
        expectEqual(pool.status(2, by: 0), .failed)

        pool.run(.seconds(2 * 86_400))
        expectEqual(pool.status(2, by: 0), .none)
        expectNil(pool.pool.nextDeadline)
    }

    @Test func leftMember_comesBack_whenItStartsAgain() {
        var pool = GossipHarness(4)
        pool.input { $0.leave(3, at: $1) }
        pool.run(.seconds(5))
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(50))
        expect(pool.times(of: 3, .failed).isEmpty)

        pool.input { $0.started(3, at: $1) }
        pool.input { $0.join(3, to: 0, at: $1) }
        pool.run(.seconds(1))
        expect((0..<3).allSatisfy { pool.status(3, by: $0) == .alive })
    }

    @Test func forcedLeave_makesAFailedMemberLeft_orForgotten() {
        for prune in [false, true] {
            var pool = GossipHarness(4)
            pool.input { $0.stopped(3, at: $1) }
            pool.run(.seconds(20))
            pool.mark()
            pool.input { $0.forceLeave(3, by: 1, prune: prune, at: $1) }
            pool.run(.seconds(1))
            let times = pool.times(of: 3, prune ? .none : .left)
            expectEqual(times.count, 3)
            expect(times.allSatisfy { $0 <= 0.41 })
        }
    }

    @Test func forcedLeave_isRefuted_byOneThatLives() {
        var pool = GossipHarness(4)
        pool.input { $0.forceLeave(3, by: 1, prune: false, at: $1) }
        pool.run(.seconds(60))
        expect(pool.seen.allSatisfy { $0.status == .leaving })
        expect(pool.allSeeAllAlive)
    }

    @Test func forcedLeave_makesAStoppedMemberLeft_insteadOfFailed() {
        var pool = GossipHarness(4)
        pool.input { $0.stopped(3, at: $1) }
        pool.run(.seconds(1))
        pool.input { $0.forceLeave(3, by: 1, prune: false, at: $1) }
        expectEqual(pool.status(3, by: 1), .leaving)

        pool.run(.seconds(60))
        expectEqual(pool.status(3, by: 0), .left)
    }

    @Test func forcedLeave_isTakenBack_whenTheMemberIsReachedAgain() {
        var pool = GossipHarness(5)
        pool.split([[0], [1, 2, 3, 4]])
        pool.run(.seconds(10))
        pool.input { $0.forceLeave(0, by: 1, prune: false, at: $1) }
        pool.run(.seconds(2))
        expectEqual(pool.status(0, by: 2), .left)

        pool.split([])
        pool.run(.seconds(40))
        expect((1..<5).allSatisfy { pool.status(0, by: $0) == .alive })
    }

    @Test func memberThatLeft_isKnownToAll_whenAPartitionHeals() {
        var pool = GossipHarness(5)
        pool.split([[0, 1], [2, 3, 4]])
        pool.run(.seconds(40))
        pool.input { $0.leave(4, at: $1) }
        pool.run(.seconds(2))
        pool.input { $0.stopped(4, at: $1) }
        expectEqual(pool.status(4, by: 0), .failed)

        pool.split([])
        pool.run(.seconds(120))
        expect((0..<4).allSatisfy { pool.status(4, by: $0) == .left })
    }

    @Test func unknownMember_hasNoStatus() {
        let pool = GossipHarness(2)
        expectEqual(pool.status(7, by: 0), .none)
        expectEqual(pool.status(0, by: -1), .none)
    }
}
