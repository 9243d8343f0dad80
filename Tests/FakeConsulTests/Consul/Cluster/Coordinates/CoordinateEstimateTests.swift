// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Coordinates as clients see them. The experiments `l03` to `l05` have the real values.
struct CoordinateEstimateTests {
    private func nearest(_ world: TestWorld, at name: String, _ options: String = "") throws -> [String] {
        try world.json("GET", "/v1/health/service/web?near=_agent" + options, at: name).elements.map {
            $0["Node"]?.text("Node") ?? ""
        }
    }

    private func world(clients: Int) throws -> TestWorld {
        let world = try TestWorld(servers: 1, clients: clients)
        for agent in world.cluster.agents {
            try world.json("PUT", "/v1/agent/service/register", #"{"Name":"web"}"#, at: agent.name)
        }
        world.advance(by: .seconds(45))
        return world
    }

    @Test(arguments: [1, 4])
    func near_mostlyPutsTheOwnNodeFirst_onAFlatNetwork(clients: Int) throws {
        let world = try world(clients: clients)
        let cached = try nearest(world, at: "c1", "&cached")
        var orders: [[String]] = []
        for _ in 0..<100 {
            orders.append(try nearest(world, at: "s1"))
            world.advance(by: .seconds(15))
        }
        expectEqual(try nearest(world, at: "c1", "&cached"), cached)

        let ownFirst = orders.count { $0.first == "s1" }
        guard clients > 1 else { return expectEqual(ownFirst, 100) }

        expectAtLeast(ownFirst, 64)
        expectAtMost(ownFirst, 92)
        expectGreaterThan(zip(orders, orders.dropFirst()).count { $0 != $1 }, 70)
    }

    @Test func distance_onlyFollowsProbesThatAreAnsweredInTime() throws {
        let world = try world(clients: 2)
        func expectDistance(_ milliseconds: Int64, _ comment: String) throws {
            world.advance(by: .seconds(90))
            let nodes = try world.json("GET", "/v1/coordinate/nodes", at: "s1").elements
            let coordinates = nodes.map { Coordinate($0["Coord"] ?? .null) }
            let distance = try require(coordinates[0].distance(to: coordinates[2]))
            expectLessThan(abs(distance / 1_000_000 - milliseconds), 3, "\(comment)")
        }

        let late = try world.inject(.slow("c1", latency: .milliseconds(300)))
        try expectDistance(0, "late probes are not measured")
        world.undo(late)

        let cut = try world.inject(.partition([["c1"]], only: .udp))
        try world.inject(.slow("c1", latency: .milliseconds(100)))
        try expectDistance(0, "probes over TCP are not measured")
        world.undo(cut)
        try expectDistance(200, "probes are in time")
        expectEqual(try nearest(world, at: "c1").first, "c1")

        try world.inject(.slow("c1", latency: .milliseconds(200)))
        try expectDistance(200, "the last estimate stays")
    }

    @Test func datacenters_changeTheirOrder_unlessOneIsFarther() throws {
        let world = try TestWorld(datacenters: "dc1=1,dc2=1,dc3=1,dc4=1")
        try world.inject(.slow("s1.dc2", latency: .milliseconds(300)))
        var orders: Set<String> = []
        for _ in 0..<20 {
            world.advance(by: .seconds(30))
            let names = try world.json("GET", "/v1/catalog/datacenters", at: "s1").elements
            orders.insert(names.map(\.text).joined(separator: " "))
        }
        expectEqual(orders, ["dc1 dc3 dc4 dc2", "dc1 dc4 dc3 dc2"])
    }
}
