// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct RaftNodeRestTests {
    private func rest(_ bench: inout NodeBench, with others: ServerID...) {
        bench.give { node in
            for other in others {
                node.rest(with: other)
            }
        }
    }

    private func restingFollower() -> NodeBench {
        var bench = NodeBench.follower()
        bench.append(["a"], committed: 2)
        rest(&bench, with: NodeBench.s2)
        return bench
    }

    @Test func leader_sendsNoHeartbeats_whileQuiescent() {
        var bench = NodeBench.leader()
        rest(&bench, with: NodeBench.s2, NodeBench.s3)
        expectEqual(bench.summary, ["cancel heartbeat s2", "cancel leaderLease", "cancel heartbeat s3"])

        bench.fire(.replication(to: NodeBench.s2))
        bench.fire(.replication(to: NodeBench.s3))
        expect(bench.summary.isEmpty)
        expectNil(bench.node.deadlines[.replication(to: NodeBench.s2)])
    }

    @Test func leader_keepsItsLease_untilAQuorumIsQuiescent() {
        var bench = NodeBench.leader(of: 5)
        rest(&bench, with: NodeBench.s2)
        expect(bench.node.deadlines[.leaderLease] != nil)
        rest(&bench, with: NodeBench.s3)
        expectNil(bench.node.deadlines[.leaderLease])
    }

    @Test func leader_replicatesWhileQuiescent() {
        var bench = NodeBench.leader()
        rest(&bench, with: NodeBench.s2, NodeBench.s3)
        bench.give { node in _ = try? node.propose("x") }
        expectEqual(bench.summary(of: "send"), ["send entries s2", "send entries s3"])
        bench.acknowledge(from: NodeBench.s2)
        expectEqual(bench.summary(of: "apply"), ["apply 3...3"])
    }

    @Test func leader_heartbeatsAgain_afterQuiescence() {
        var bench = NodeBench.leader()
        rest(&bench, with: NodeBench.s2, NodeBench.s3)
        bench.advance(by: .seconds(86_400))

        for other in [NodeBench.s2, NodeBench.s3] {
            bench.give { node in node.wake(with: other) }
        }

        let wait = bench.node.deadlines[.leaderLease]! - bench.now
        expectEqual(wait, .milliseconds(500))

        bench.fire(.leaderLease)
        expect(bench.node.isLeader)

        bench.fire(.leaderLease)
        expect(!bench.node.isLeader)
    }

    @Test func leader_endsQuiescence_whenItStepsDown() {
        var bench = NodeBench.leader()
        rest(&bench, with: NodeBench.s2)
        bench.heartbeat(term: 3, from: NodeBench.s3)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
    }

    @Test func follower_countsImpliedContacts() {
        var bench = restingFollower()
        expectEqual(bench.summary, ["cancel heartbeatTimeout"])
        bench.advance(by: .seconds(1_000))
        let silence = bench.node.silence(at: bench.now + .milliseconds(30))!
        expectAtLeast(silence, .zero)
        expectLessThan(silence, .milliseconds(75))
    }

    @Test func follower_noticesADeadLeader_afterQuiescence() {
        for seed in UInt64(0)..<50 {
            var bench = NodeBench.follower(seed: seed)
            bench.append(["a"], committed: 2)
            rest(&bench, with: NodeBench.s2)
            bench.advance(by: .seconds(1_000))
            let died = bench.now
            bench.give { node in node.wake(with: NodeBench.s2) }

            while bench.node.role == .follower {
                bench.fire(.heartbeatTimeout)
            }

            expectGreaterThan(bench.now - died, .milliseconds(900))
            expectLessThan(bench.now - died, .seconds(3))
        }
    }

    @Test func follower_endsQuiescence_whenItFollowsAnotherLeader() {
        var bench = restingFollower()
        bench.heartbeat(term: 3, from: NodeBench.s3)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
        expect(bench.node.deadlines[.heartbeatTimeout] != nil)
    }

    @Test func follower_endsQuiescence_whenItStartsAnElection() {
        var bench = restingFollower()
        bench.receive(.timeoutNow(term: 2), from: NodeBench.s2)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
        expectNil(bench.node.deadlines[.heartbeatTimeout])
    }

    @Test func follower_doesNotQuiesce_withAnotherServer() {
        var bench = NodeBench.follower()
        bench.heartbeat()
        rest(&bench, with: NodeBench.s3)
        expect(bench.summary.isEmpty)
    }

    @Test func canQuiesce_onlyWhenNothingIsInProgress() {
        var leader = NodeBench.leader()
        var follower = RaftNode<String>(
            id: NodeBench.s2,
            durable: leader.node.durable,
            timings: .standard,
            random: SeededRandom(seed: 2)
        )
        expect(!leader.node.canRest(with: follower))

        follower.leader = NodeBench.s1
        follower.commitIndex = 2
        expect(leader.node.canRest(with: follower))

        leader.give { node in _ = try? node.propose("x") }
        expect(!leader.node.canRest(with: follower))
    }
}
