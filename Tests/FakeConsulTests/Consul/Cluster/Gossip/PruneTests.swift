// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// `force-leave -prune` of a member that counts as alive.
struct PruneTests {
    private func members(at name: String, in world: TestWorld, query: String = "") throws -> [String] {
        try world.json("GET", "/v1/agent/members" + query, at: name).elements.map { $0.text("Name") }.sorted()
    }

    @Test(arguments: [true, false])
    func member_isErased_afterEightSeconds(isKilled: Bool) throws {
        let world = try TestWorld.deployed(servers: 1, clients: 2)
        try world.json("PUT", "/v1/session/create", at: "c1")
        if isKilled {
            try world.inject(.crash("c1"))
        }

        let response = try require(world.send("PUT", "/v1/agent/force-leave/c1?prune", at: "s1"))
        expect(response.seconds, isIn: 8..<9)
        try expectEqual(members(at: "s1", in: world), ["c2", "s1"])
        try expectEqual(world.json("/v1/session/list").elements.count, 0)

        world.advance(by: .seconds(10))
        try expectEqual(members(at: "c2", in: world), ["c2", "s1"])
    }

    @Test func runningAgent_hasNoSerfHealth_untilItHasFailedAndReturned() throws {
        let world = try TestWorld.deployed(servers: 1, clients: 2)
        func checkCounts() throws -> [Int] {
            world.advance(by: .seconds(150))
            return try world.json("/v1/health/service/web?passing").elements.map { $0.list("Checks").count }
        }

        try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, at: "c1")
        try world.json("PUT", "/v1/agent/force-leave/c1?prune", at: "c2")
        try expectEqual(checkCounts(), [0])
        try expectEqual(members(at: "c1", in: world), ["c1", "c2", "s1"])

        let crash = try world.inject(.crash("c1"))
        try expectEqual(checkCounts(), [0])
        try expectEqual(members(at: "s1", in: world), ["c2", "s1"])

        world.undo(crash)
        try expectEqual(checkCounts(), [1])
    }

    @Test func runningFollower_staysOutOfTheRaftGroup_evenAfterACheckpoint() throws {
        let world = TestWorld(WorldPlan(agents: [], seed: 3, isMultiProcess: true))
        try world.joinProcesses(["s1", "s2", "s3"].map { ($0, #""server":true,"bootstrap_expect":3"#) })
        let leader = try require(world.leader).name
        try world.json("PUT", "/v1/agent/force-leave/\(world.follower.name)?prune", at: leader)
        world.advance(by: .seconds(30))
        try world.change { try $0.apply(.checkpoint(nil)) }
        world.advance(by: .seconds(100))

        try expectEqual(world.json("GET", "/v1/status/peers", at: leader).elements.count, 2)
        try expectEqual(members(at: leader, in: world, query: "?wan=1").count, 2)
    }
}
