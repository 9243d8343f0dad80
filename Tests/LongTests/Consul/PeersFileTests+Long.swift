// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension PeersFileTests {
    private static let production = #"{"performance":{"raft_multiplier":5}}"#

    private func peers(at name: String, in world: TestWorld) throws -> [String] {
        let group = try world.json("GET", "/v1/operator/raft/configuration", at: name)
        return (group["Servers"]?.elements ?? []).compactMap { $0["Node"]?.text }
    }

    private func session(at name: String, in world: TestWorld) throws -> String {
        try require(world.json("PUT", "/v1/session/create", "{}", at: name)["ID"]?.text)
    }

    @Test(arguments: UInt64(1)...15)
    func survivor_leadsAlone_withItsData(seed: UInt64) throws {
        let world = try TestWorld(servers: 3, clients: 1, json: Self.production, seed: seed)
        let kept = try session(at: "c1", in: world)
        let lost = try session(at: "s2", in: world)
        expect(world.put("lock?acquire=\(kept)", "x", at: "c1"))

        world.advance(by: .seconds(1))
        try world.inject(.crash(["s2", "s3"]))
        world.advance(by: .seconds(40))
        expectEqual(world.send("PUT", "/v1/kv/a", "x", at: "s1")?.text, "No cluster leader")

        try world.inject(.recover("s1"))
        let election = try require(world.advance(upTo: .seconds(10)) { world.leader != nil })
        expectAtLeast(election, .seconds(5), "\(election)")
        // The read replaces c1's broken connection, on which a write would fail.
        expectEqual(world.send("GET", "/v1/kv/a", at: "c1")?.status, 404)
        expect(world.put("a", "x", at: "c1"))

        world.advance(by: .seconds(70))
        try expectEqual(peers(at: "s1", in: world), ["s1"])
        try expectEqual(world.json("GET", "/v1/kv/lock", at: "s1").elements.first?["Session"]?.text, kept)
        try expect(world.json("GET", "/v1/session/info/\(lost)", at: "s1").elements.isEmpty)
        try expectEqual(world.json("GET", "/v1/catalog/nodes", at: "s1").elements.count, 2)
        expectEqual(world.cluster.membership.status(of: world["s2"], seenBy: world["s1"]), Member.Status.none)
        expectEqual(world.cluster.membership.status(of: world["s2"], seenBy: world["c1"]), .failed)
    }

    @Test(arguments: UInt64(1)...15)
    func severalSurvivors_formOneGroup(seed: UInt64) throws {
        let world = try TestWorld(servers: 5, seed: seed)
        try world.inject(.crash("s2"))
        expect(world.wait { world.put("a", "1", at: "s1") })

        world.advance(by: .seconds(1))
        try world.inject(.crash(["s3", "s4", "s5"]))
        try world.inject(.recover(["s1", "s2"]))
        expect(world.wait { world.leader != nil })
        expect(world.put("b", "2", at: "s2"))

        world.advance(by: .seconds(1))
        try expectEqual(peers(at: "s2", in: world), ["s1", "s2"])
        expectEqual(world.value(of: "a", at: "s2"), "1")
    }
}
