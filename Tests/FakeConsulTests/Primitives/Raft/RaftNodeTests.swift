// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeTests {
    @Test func bootstrap_writesTheConfigurationFirst() {
        let bench = NodeHarness.follower()
        expectEqual(bench.summary, ["set heartbeatTimeout", "persist term 1 vote -", "persist 1...1"])
        expectEqual(bench.node.log.lastIndex, 1)
        expectEqual(bench.node.membership.latest, NodeHarness.configuration(3))
    }

    @Test func bootstrap_isRejected_whenThereIsState() {
        var bench = NodeHarness.follower()
        #expect(throws: RaftError("bootstrap only works on new clusters")) {
            try bench.node.bootstrap(NodeHarness.configuration(3))
        }
    }

    @Test func bootstrap_isRejected_withoutAVote() {
        var bench = NodeHarness()
        #expect(throws: RaftError("node is not a voter")) {
            try bench.node.bootstrap(RaftConfiguration())
        }
    }

    /// The initial log of every Consul cluster: the configuration at 1, and the first leader's noop at 2, in term 2.
    @Test func loneServer_leadsAndCommits_whenItsTimerFires() {
        var bench = NodeHarness.follower(of: 1)
        bench.fire(.heartbeatTimeout)
        expectEqual(
            bench.summary,
            [
                "set heartbeatTimeout",
                "cancel heartbeatTimeout",
                "persist term 2 vote s1",
                "became candidate 2",
                "became leader 2",
                "leader s1",
                "persist 2...2",
                "apply 1...2",
            ]
        )
        expectAtLeast(bench.now, Instant(nanoseconds: 0) + .seconds(1))
        expectLessThan(bench.now, Instant(nanoseconds: 0) + .seconds(2))
    }

    @Test func restart_restoresWhatIsDurable() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.propose("x") }
        let restarted = RaftNode(
            id: NodeHarness.s1,
            durable: bench.node.durable,
            timings: .standard,
            random: SeededRandom(seed: 2)
        )
        expectEqual(restarted.term, 2)
        expectEqual(restarted.votedFor, NodeHarness.s1)
        expectEqual(restarted.log.lastIndex, 3)
        expectEqual(restarted.commitIndex, 0)
        expectEqual(restarted.membership.latest, NodeHarness.configuration(3))
        expectEqual(restarted.role, .follower)
        expectNil(restarted.timeSinceLastContact(at: bench.now))
    }

    @Test func timer_isIgnored_whenItWasResetOrCancelled() {
        var bench = NodeHarness.follower()
        bench.give { node in node.timerFired(.heartbeatTimeout) }
        expect(bench.summary.isEmpty)
        bench.give { node in node.timerFired(.leaderLease) }
        bench.give { node in node.timerFired(.heartbeat(to: NodeHarness.s2)) }
        expect(bench.summary.isEmpty)
    }
}
