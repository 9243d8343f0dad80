// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct PeriodicWorkTests {
    private let world: TestWorld

    init() throws {
        world = try TestWorld(servers: 3, clients: 2, json: #"{"performance": {"raft_multiplier": 5}}"#)
        world.advance(by: .seconds(120))
    }

    private func leaderMetric(_ name: String, quantile: String? = nil) throws -> Double {
        let labels = quantile.map { ["quantile": $0] } ?? [:]
        return try world.cluster.metricValue(named: "consul." + name, labels: labels, of: require(world.leader))
    }

    @Test(
        arguments: [
            (.slowDisk("servers", latency: .milliseconds(500)), 1_000),
            (.slowDisk("leader", latency: .milliseconds(500)), 500),
            (.slowDisk("follower", latency: .milliseconds(500)), 0),
            (.slow(.leader, latency: .milliseconds(300)), 600),
        ] as [(Fault, Double)]
    )
    func idleCluster_hasTheCommitTimeOfAWrite(_ fault: Fault, milliseconds: Double) throws {
        let expected = milliseconds...milliseconds + 20
        try world.inject(fault)
        world.advance(by: .seconds(120))
        for _ in 0..<5 {
            world.advance(by: .seconds(15))
            expect(try leaderMetric("raft.commitTime", quantile: "0.5"), isIn: expected)
        }

        let start = world.now
        expect(world.put("color", "blue", at: try require(world.leader).name))
        expect((world.now - start) / .milliseconds(1), isIn: expected)
    }

    /// With Consul 1.7.3, the median at a slow leader was 603 to 618 ms. A blocked port keeps the pool awake.
    @Test(arguments: [false, true])
    func probes_takeARoundTrip_andAreCountedOnce(isAwake: Bool) throws {
        func probes(_ suffix: String, _ labels: [String: String] = [:]) throws -> Double {
            let labels = labels.merging(["network": "lan"]) { $1 }
            return try world.cluster.metricValue(
                named: "consul.memberlist.probeNode" + suffix,
                labels: labels,
                of: world["c1"]
            )
        }

        try world.inject(.slow("c1", latency: .milliseconds(300)))
        if isAwake {
            try world.inject(.oneWay(from: ["s1"], to: ["s2"], only: .udp))
        }

        let before = try probes("_count")
        world.advance(by: .seconds(60))
        expectEqual(world.cluster.membership.nextDeadline != nil, isAwake)
        expect(try probes("", ["quantile": "0.5"]), isIn: 600...603)
        expect(try probes("_count") - before, isIn: 58...62)
    }

    @Test func idleCluster_countsCommits_withoutEntries() throws {
        let index = try leaderMetric("raft.last_index")
        let commits = try leaderMetric("raft.commitTime_count")
        world.advance(by: .seconds(700))

        expect(try leaderMetric("raft.commitTime_count") - commits, isIn: 95...105)
        expectEqual(try leaderMetric("raft.last_index"), index)
    }

    @Test func serverWithoutQuorum_countsNoCommits() throws {
        let leader = try require(world.leader)
        try world.inject(.crash("followers"))

        let counts = try (0..<2).map { _ in
            world.advance(by: .seconds(30))
            return try world.cluster.metricValue(named: "consul.raft.apply", labels: [:], of: leader)
        }
        expectEqual(counts[0], counts[1])
    }

    @Test func leaderThatWasElectedAlone_measuresItsLaterFollowers() throws {
        try world.inject(.crash("s2,s3"), for: .seconds(60))
        try world.inject(.recover("s1"))
        world.advance(by: .seconds(60))
        try world.inject(.restart("s2,s3", wipingData: true))
        world.advance(by: .seconds(120))

        expectEqual(world.leader?.name, "s1")
        expectGreaterThan(try leaderMetric("raft.leader.lastContact_count"), 100)
    }

    @Test func unreachableFollower_getsNoHeartbeats() throws {
        let leader = try require(world.leader)
        let follower = try require(world.cluster.serverAgents.first { $0 !== leader })
        let heartbeats = {
            let labels = ["peer_id": follower.identity.nodeID]
            return try world.cluster.metricValue(
                named: "consul.raft.replication.heartbeat_count",
                labels: labels,
                of: leader
            )
        }

        let before = try heartbeats()
        try world.inject(.pause(.named(follower.name)), for: .seconds(3))
        world.advance(by: .milliseconds(4_500))
        expect(try heartbeats() - before, isIn: 9...11)
    }

    @Test func slowDisk_betweenTwoScrapes_isInTheCommitTime() throws {
        let before = try leaderMetric("raft.commitTime_sum")
        try world.inject(.slowDisk("leader", latency: .milliseconds(500)), for: .seconds(70))
        world.advance(by: .seconds(140))
        expect(try leaderMetric("raft.commitTime_sum") - before, isIn: 4_000...6_500)
    }

    @Test func frozenAgent_doesNoPeriodicWork() throws {
        let counts = try (0..<2).map { _ in
            try world.inject(.pause("c1"), for: .seconds(30))
            world.advance(by: .seconds(31))
            return try world.cluster.metricValue(named: "consul.memberlist.gossip_count", labels: [:], of: world["c1"])
        }
        expectEqual(counts[1] - counts[0], 5)
    }

    /// The milliseconds are those of Vault 2.0.1, with hashicorp/raft 1.7.3: see `cluster-behaviour.md`.
    @Test(
        arguments: [(0, 35, 73), (50, 44, 92), (100, 85, 161), (300, 322, 477), (500, 322, 372)]
            as [(Int, Double, Double)]
    )
    func lastContact_isAsMeasured(latency: Int, median: Double, ninetieth: Double) throws {
        if latency > 0 {
            try world.inject(.slow(.leader, latency: .milliseconds(latency)))
        }

        for (quantile, measured) in [("0.5", median), ("0.9", ninetieth)] {
            var mean = 0.0
            for _ in 0..<8 {
                world.advance(by: .seconds(15))
                mean += try leaderMetric("raft.leader.lastContact", quantile: quantile) / 8
            }
            expect(mean / measured, isIn: 0.67...1.5, "quantile \(quantile): \(mean)")
        }
    }

    @Test func lastContact_grows_whileAFollowerIsDead() throws {
        try world.inject(.crash(.follower))
        world.advance(by: .seconds(4))
        expect(try leaderMetric("raft.leader.lastContact", quantile: "0.99"), isIn: 3_000...5_000)
    }
}
