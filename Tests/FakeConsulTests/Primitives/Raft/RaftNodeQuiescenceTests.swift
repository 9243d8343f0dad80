// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeQuiescenceTests {
    private func quiesce(_ bench: inout NodeHarness, with others: ServerID...) {
        bench.give { node in
            for other in others {
                node.quiesce(with: other)
            }
        }
    }

    private func quiescentFollower() -> NodeHarness {
        var bench = NodeHarness.follower()
        bench.append(["a"], committed: 2)
        quiesce(&bench, with: NodeHarness.s2)
        return bench
    }

    @Test func leader_sendsNoHeartbeats_whileQuiescent() {
        var bench = NodeHarness.leader()
        quiesce(&bench, with: NodeHarness.s2, NodeHarness.s3)
        expectEqual(bench.summary, ["cancel heartbeat s2", "cancel leaderLease", "cancel heartbeat s3"])

        bench.fire(.replication(to: NodeHarness.s2))
        bench.fire(.replication(to: NodeHarness.s3))
        expect(bench.summary.isEmpty)
        expectNil(bench.node.deadlines[.replication(to: NodeHarness.s2)])
    }

    @Test func leader_keepsItsLease_untilAQuorumIsQuiescent() {
        var bench = NodeHarness.leader(of: 5)
        quiesce(&bench, with: NodeHarness.s2)
        expect(bench.node.deadlines[.leaderLease] != nil)
        quiesce(&bench, with: NodeHarness.s3)
        expectNil(bench.node.deadlines[.leaderLease])
    }

    @Test func leader_replicatesWhileQuiescent() {
        var bench = NodeHarness.leader()
        quiesce(&bench, with: NodeHarness.s2, NodeHarness.s3)
        bench.give { node in _ = try? node.propose("x") }
        expectEqual(bench.summary(of: "send"), ["send entries s2", "send entries s3"])
        bench.acknowledge(from: NodeHarness.s2)
        expectEqual(bench.summary(of: "apply"), ["apply 3...3"])
    }

    @Test func leader_heartbeatsAgain_afterQuiescence() {
        var bench = NodeHarness.leader()
        quiesce(&bench, with: NodeHarness.s2, NodeHarness.s3)
        bench.advance(by: .seconds(86_400))

        for other in [NodeHarness.s2, NodeHarness.s3] {
            bench.give { node in node.unquiesce(with: other) }
        }

        let wait = bench.node.deadlines[.leaderLease]! - bench.now
        expectEqual(wait, .milliseconds(500))

        bench.fire(.leaderLease)
        expect(bench.node.isLeader)

        bench.fire(.leaderLease)
        expect(!bench.node.isLeader)
    }

    @Test func leader_endsQuiescence_whenItStepsDown() {
        var bench = NodeHarness.leader()
        quiesce(&bench, with: NodeHarness.s2)
        bench.heartbeat(term: 3, from: NodeHarness.s3)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
    }

    @Test func follower_countsImpliedContacts() {
        var bench = quiescentFollower()
        expectEqual(bench.summary, ["cancel heartbeatTimeout"])
        bench.advance(by: .seconds(1_000))
        let silence = bench.node.timeSinceLastContact(at: bench.now + .milliseconds(30))!
        expectAtLeast(silence, .zero)
        expectLessThan(silence, .milliseconds(75))
    }

    @Test func follower_noticesADeadLeader_afterQuiescence() {
        for seed in UInt64(0)..<50 {
            var bench = NodeHarness.follower(seed: seed)
            bench.append(["a"], committed: 2)
            quiesce(&bench, with: NodeHarness.s2)
            bench.advance(by: .seconds(1_000))
            let died = bench.now
            bench.give { node in node.unquiesce(with: NodeHarness.s2) }

            while bench.node.role == .follower {
                bench.fire(.heartbeatTimeout)
            }

            expectGreaterThan(bench.now - died, .milliseconds(900))
            expectLessThan(bench.now - died, .seconds(3))
        }
    }

    @Test func follower_endsQuiescence_whenItFollowsAnotherLeader() {
        var bench = quiescentFollower()
        bench.heartbeat(term: 3, from: NodeHarness.s3)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
        expect(bench.node.deadlines[.heartbeatTimeout] != nil)
    }

    @Test func follower_endsQuiescence_whenItStartsAnElection() {
        var bench = quiescentFollower()
        bench.receive(.timeoutNow(term: 2), from: NodeHarness.s2)
        expectEqual(bench.summary(of: "end"), ["end rest s2"])
        expectNil(bench.node.deadlines[.heartbeatTimeout])
    }

    @Test func follower_doesNotQuiesce_withAnotherServer() {
        var bench = NodeHarness.follower()
        bench.heartbeat()
        quiesce(&bench, with: NodeHarness.s3)
        expect(bench.summary.isEmpty)
    }

    @Test func canQuiesce_onlyWhenNothingIsInProgress() {
        var leader = NodeHarness.leader()
        var follower = RaftNode<String>(
            id: NodeHarness.s2,
            durable: leader.node.durable,
            timings: .standard,
            random: SeededRandom(seed: 2)
        )
        expect(!leader.node.canQuiesce(with: follower))

        follower.leader = NodeHarness.s1
        follower.commitIndex = 2
        expect(leader.node.canQuiesce(with: follower))

        leader.give { node in _ = try? node.propose("x") }
        expect(!leader.node.canQuiesce(with: follower))
    }
}
