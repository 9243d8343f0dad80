// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct FaultOverlapTests {
    @Test func restart_revivesOnlyACrashWithoutALifetime() throws {
        let world = try TestWorld(servers: 3)
        try world.inject(.crash("s1"), for: .seconds(60))
        try world.inject(.crash("s2"))
        expectEqual(world.errorMessage(.restart("s1")), "s1 cannot restart during crash f1: undo that first")
        expectEqual(
            world.errorMessage(.restart("s2", down: .seconds(5))),
            "s2 cannot restart during crash f2: undo that first"
        )

        try world.inject(.restart("s2"))
        expectEqual(world.cluster.faultStates.map(\.summary), ["crash s1"])
    }

    @Test func duplicates_end_whenTheyExpireWithoutALeader() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.inject(.fail(.duplicates), for: .seconds(10))
        world.advance(by: .seconds(2))
        expectEqual(world.send("GET", "/v1/catalog/services", at: "c1")?.text.contains("duplicate"), true)

        try world.inject(.fail(.noLeader), for: .seconds(60))
        world.advance(by: .seconds(180))
        expectEqual(world.send("GET", "/v1/catalog/services", at: "c1")?.text.contains("duplicate"), false)
    }

    @Test(arguments: [Fault.resume("s1"), .restart("s1"), .upgrade("s1", to: .v2_0)])
    func schedule_repairsNoOtherFault(_ repair: Fault) throws {
        let world = try TestWorld(servers: 3)
        let pause = try world.inject(.pause("s1"))
        try world.inject(.randomFaults([.fault(repair)]), for: .seconds(60))
        world.advance(by: .seconds(61))
        expectEqual(world.cluster.faultStates.map(\.id), [pause])
    }

    @Test func maintenance_ends_whenAFrozenAgentStillHoldsItsStart() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.inject(.pause("c1"), for: .seconds(5))
        try world.inject(.fail(.maintenance), for: .seconds(5))
        world.advance(by: .seconds(30))
        expectEqual(world.send("GET", "/v1/agent/checks", at: "c1")?.text.contains("_node_maintenance"), false)
    }

    @Test func maintenance_ends_whenItExpiresWhileItsAgentIsDown() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        try world.inject(.fail(.maintenance), for: .seconds(5))
        world.advance(by: .seconds(1))
        expectEqual(world.send("GET", "/v1/agent/checks", at: "c1")?.text.contains("_node_maintenance"), true)

        try world.inject(.crash("c1"), for: .seconds(10))
        world.advance(by: .seconds(20))
        expectEqual(world.send("GET", "/v1/agent/checks", at: "c1")?.text.contains("_node_maintenance"), false)
    }
}
