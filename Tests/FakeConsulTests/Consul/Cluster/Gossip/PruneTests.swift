// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// `force-leave -prune`, and what the members remember afterwards.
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

    /// Kills c1, and forces it to leave when it has failed.
    private func removeFailedAgent(in world: TestWorld, query: String = "?prune") throws {
        try world.inject(.crash("c1"))
        expect(world.wait { world.cluster.membership.status(of: world["c1"], seenBy: world["s1"]) == .failed })
        try world.json("PUT", "/v1/agent/force-leave/c1" + query, at: "s1")
    }

    @Test(arguments: [(4, 60, 500), (4, 310, 200), (1, 60, 200)])
    func returningAgent_waitsForTheLeadersRound_whileItsLeaveIsRemembered(clients: Int, down: Int, status: Int) throws {
        let world = try TestWorld.deployed(servers: 1, clients: clients)
        try removeFailedAgent(in: world)
        world.advance(by: .seconds(down))
        try world.inject(.restart("c1"))
        world.advance(by: .seconds(5))
        expectEqual(world.cluster.membership.status(of: world["c1"], seenBy: world["s1"]), .alive)
        expectEqual(world.send("PUT", "/v1/session/create", at: "c1")?.status, status)

        world.advance(by: .seconds(60))
        expectEqual(world.send("PUT", "/v1/session/create", at: "c1")?.status, 200)
    }

    @Test(arguments: ["?prune", ""], [1, 40])
    func newAddress_isIgnored_soonAfterAFailure(query: String, down: Int) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try removeFailedAgent(in: world, query: query)
        world.advance(by: .seconds(down))
        try world.inject(.restart("c1", atNewAddress: true))
        world.advance(by: .seconds(4))
        try expectEqual(world.json("/v1/catalog/nodes").elements.count, 2)

        let isBack = { world.cluster.membership.status(of: world["c1"], seenBy: world["s1"]) == .alive }
        expectEqual(world.wait(.seconds(25), until: isBack), down == 40)
        expect(world.wait(.seconds(40), until: isBack))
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
