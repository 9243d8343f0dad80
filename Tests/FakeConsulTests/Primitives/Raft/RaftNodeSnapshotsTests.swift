// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftNodeSnapshotsTests {
    private func bench(of voters: Int, commands: Int, trailing: UInt64 = 0) -> NodeHarness {
        var timings = RaftTimings.standard
        timings.trailingLogs = trailing
        var bench = NodeHarness.leader(of: voters, timings: timings)
        for number in 0..<commands {
            bench.give { node in _ = try? node.propose("\(number)") }
            if voters > 1 {
                bench.acknowledge(from: NodeHarness.s2)
            }
        }

        return bench
    }

    private let mark = RaftSnapshotMeta(
        index: 10,
        term: 2,
        configuration: NodeHarness.configuration(3),
        configurationIndex: 1
    )

    @Test func compact_dropsWhatTheSnapshotCovers() {
        var bench = bench(of: 1, commands: 5)
        bench.give { node in _ = try? node.compact(upTo: 6) }
        expectEqual(bench.summary, ["persist snapshot 6"])
        expectEqual(bench.node.log.firstIndex, 7)
        expectEqual(bench.node.log.lastIndex, 7)
        expectEqual(bench.node.log.snapshot?.configuration, NodeHarness.configuration(1))
    }

    @Test func compact_keepsTrailingEntries() {
        var bench = bench(of: 1, commands: 5, trailing: 4)
        bench.give { node in _ = try? node.compact(upTo: 7) }
        expectEqual(bench.node.log.firstIndex, 4)
    }

    @Test func compact_isRejected_whenThereIsNothingNew() {
        var bench = bench(of: 1, commands: 1)
        for index: LogIndex in [0, 4] {
            #expect(throws: RaftError("nothing new to snapshot")) { try bench.node.compact(upTo: index) }
        }
    }

    @Test func followerThatLagsTooFar_getsTheSnapshot() {
        var bench = bench(of: 3, commands: 5)
        bench.give { node in _ = try? node.compact(upTo: 7) }
        let reply = AppendReply(
            term: 2,
            sequence: 1,
            isHeartbeat: false,
            isAccepted: false,
            index: 7,
            lastIndex: 2,
            commitIndex: 2
        )

        bench.receive(.appendReply(reply), from: NodeHarness.s3)
        expectEqual(bench.summary(of: "send"), ["send snapshot s3"])

        bench.receive(
            .snapshotReply(SnapshotReply(term: 2, sequence: 50, isInstalled: true, index: 7)),
            from: NodeHarness.s3
        )
        expectEqual(bench.node.followers[1].match, 7)
        expectEqual(bench.node.followers[1].next, 8)
    }

    @Test func follower_installsASnapshot() {
        var bench = NodeHarness.follower()
        bench.receive(
            .installSnapshot(InstallSnapshot(term: 2, sequence: 1, mark: mark)),
            from: NodeHarness.s2
        )
        expectEqual(
            bench.summary,
            [
                "persist term 2 vote -", "leader s2", "persist snapshot 10", "restore 10", "send snapshotReply s2",
            ]
        )
        expectEqual(bench.node.commitIndex, 10)
        expectEqual(bench.node.log.lastIndex, 10)

        bench.append(["x"], after: 10, of: 2, committed: 11)
        expectEqual(bench.summary(of: "apply"), ["apply 11...11"])
    }

    @Test func follower_ignoresASnapshotOfWhatItHas() {
        var bench = NodeHarness.follower()
        bench.append((0..<10).map(String.init), committed: 11)
        bench.receive(
            .installSnapshot(InstallSnapshot(term: 2, sequence: 1, mark: mark)),
            from: NodeHarness.s2
        )
        expectEqual(bench.summary, ["send snapshotReply s2"])
        expectEqual(bench.node.commitIndex, 11)
    }

    @Test func follower_keepsEntriesAfterTheSnapshot_whenTheyAgree() {
        var bench = NodeHarness.follower()
        bench.append((0..<11).map(String.init))
        bench.receive(
            .installSnapshot(InstallSnapshot(term: 2, sequence: 1, mark: mark)),
            from: NodeHarness.s2
        )
        expectEqual(bench.node.log.firstIndex, 11)
        expectEqual(bench.node.log.lastIndex, 12)
    }

    @Test func start_restoresTheSnapshot() {
        var bench = bench(of: 1, commands: 5)
        bench.give { node in _ = try? node.compact(upTo: 6) }
        bench.node = RaftNode(
            id: NodeHarness.s1,
            durable: bench.node.durable,
            timings: .standard,
            random: SeededRandom(seed: 1)
        )

        bench.give { node in node.start() }
        expectEqual(bench.summary, ["restore 6", "set heartbeatTimeout"])

        bench.fire(.heartbeatTimeout)
        expectEqual(bench.summary(of: "apply"), ["apply 7...8"])
    }

    @Test func userRestore_skipsAnIndexAndReachesFollowersAsASnapshot() {
        var bench = NodeHarness.leader()
        bench.give { node in _ = try? node.propose("x") }
        bench.give { node in expectEqual(try? node.restoreUserSnapshot(takenAt: 50), 52) }
        expectEqual(
            bench.summary.prefix(3),
            ["fail 3...3: snapshot restored while committing log", "persist snapshot 51", "restore 51"]
        )

        let reply = AppendReply(
            term: 2,
            sequence: 90,
            isHeartbeat: false,
            isAccepted: false,
            index: 51,
            lastIndex: 3,
            commitIndex: 2
        )

        bench.receive(.appendReply(reply), from: NodeHarness.s2)
        bench.fire(.replication(to: NodeHarness.s3))
        expectEqual(bench.summary(of: "send"), ["send snapshot s3"])
    }

    @Test func wantsSnapshot_afterTheThreshold() {
        var timings = RaftTimings.standard
        timings.snapshotThreshold = 4
        var bench = NodeHarness.leader(of: 1, timings: timings)
        expect(!bench.node.wantsSnapshot)
        bench.give { node in _ = try? node.propose(contentsOf: ["a", "b"]) }
        expect(bench.node.wantsSnapshot)
    }
}
