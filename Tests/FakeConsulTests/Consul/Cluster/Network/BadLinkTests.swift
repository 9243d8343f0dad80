// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// What clients see behind a bad link. The real values are those of Consul 1.22.7 behind a router that drops packets.
struct BadLinkTests {
    static func cluster(seed: UInt64) throws -> TestWorld {
        let world = try TestWorld(servers: 3, clients: 1, json: #"{"performance":{"raft_multiplier":5}}"#, seed: seed)
        expect(world.put("a", "old", at: "c1"))
        world.advance(by: .seconds(1 + seed * 7 % 30))
        return world
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func leaderThatCannotSend_getsNoEntriesFromItsSuccessor(_ seed: UInt64) throws {
        let world = try Self.cluster(seed: seed)
        let old = try require(world.leader)
        try world.inject(.oneWay(from: [.leader], to: [.followers, .clients]))
        expect(world.wait { !old.isLeader && world.leader?.server?.leadership?.isEstablished == true })

        expect(world.put("a", "new", at: try require(world.leader).name))
        world.advance(by: .seconds(5))
        expectEqual(world.value(of: "a", at: old.name), "old")
    }

    @Test(arguments: [
        #""probe_interval":"2500000h""#, #""suspicion_mult":\#(Int.max)"#, #""suspicion_mult":\#(Int.min)"#,
    ])
    func cluster_recovers_whenAGossipSettingIsExtreme(_ setting: String) throws {
        let world = try TestWorld(servers: 3, clients: 1, json: #"{"gossip_lan":{\#(setting)}}"#)
        try world.inject(.lose("c1", Ratio(7, in: 10)), for: .seconds(20))
        try world.inject(.partition([["c1"]]), for: .seconds(8))
        world.advance(by: .seconds(120))
        expect(world.put("a", "1", at: "c1"))
    }

    @Test func autopilot_getsNoStatistics_whenTheyTakeOverASecond() throws {
        let world = try Self.cluster(seed: 1)
        let leader = try require(world.leader)
        let server = try require(leader.server)
        func reportedIndexes() -> Set<LogIndex> {
            expect(world.put("a", "new", at: leader.name))
            world.advance(by: .seconds(10))
            return Set(world.cluster.autopilotState(of: server).servers.map(\.statistics.lastIndex))
        }

        let before = try require(reportedIndexes().max())
        try world.inject(.slow(.follower, latency: .milliseconds(600)))
        expectEqual(reportedIndexes().min(), before)
    }
}
