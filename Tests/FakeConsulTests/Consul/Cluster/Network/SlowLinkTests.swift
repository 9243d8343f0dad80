// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The round trips that requests need on a slow link. The experiments `l01` and `l02` have the real values.
struct SlowLinkTests {
    private static let latency = Duration.milliseconds(200)
    private let large = String(repeating: "x", count: 400_000)

    private func world(_ datacenters: String) throws -> TestWorld {
        try TestWorld(datacenters: datacenters, json: #"{"performance":{"raft_multiplier":5}}"#)
    }

    /// Sends a GET, or a PUT if there is a body.
    private func roundTrips(_ world: TestWorld, _ target: String, _ body: String = "", at name: String) throws -> Int {
        let response = try require(world.send(body.isEmpty ? "GET" : "PUT", target, body, at: name))
        expectEqual(response.status, 200)
        return Int((response.seconds / 0.4).rounded())
    }

    @Test(arguments: ["c1", "s1.dc2"], [false, true])
    func largeValue_needsSlowStart_againAfterAPause(name: String, isWrite: Bool) throws {
        let world = try world("dc1=1+1,dc2=1")
        let target = "/v1/kv/large?dc=dc1"
        expectLessThan(try require(world.send("PUT", target, large, at: name)).after, .milliseconds(2))
        try world.inject(.slow("s1", latency: Self.latency))

        let body = isWrite ? large : ""
        expectEqual(try roundTrips(world, "/v1/kv/small?dc=dc1", "x", at: name), 1)
        expectEqual(try roundTrips(world, target, body, at: name), 6)
        expectEqual(try roundTrips(world, target, body, at: name), 2)
        for _ in 0..<15 {
            expect(world.put("small?dc=dc1", "x", at: name))
        }
        expectEqual(try roundTrips(world, target, body, at: name), 2)

        world.advance(by: .seconds(4))
        expectEqual(try roundTrips(world, target, body, at: name), 6)
    }

    @Test func largeService_slowsDownDNS_andTheFirstResultOfAStream() throws {
        let world = try world("dc1=1+1")
        let check = #"{"Name":"c","Status":"passing","Output":"\#(large.prefix(150_000))"}"#
        let node = #"{"Node":"n","Address":"10.0.0.1","Service":{"Service":"web"},"Check":\#(check)}"#
        try world.json("PUT", "/v1/catalog/register", node, at: "c1")
        try world.inject(.slow("c1", latency: Self.latency))

        let start = world.now
        _ = try require(world.embedded.query("web.service.consul", .a, at: 1, within: .seconds(10)))
        expectGreaterThan(world.now - start, Self.latency * 8)
        expectEqual(try roundTrips(world, "/v1/health/service/web?index=1", at: "c1"), 3)
    }

    @Test func slowLeader_replicatesLargeEntriesSlowly_butIsConfirmedWithinARoundTrip() throws {
        let world = try world("dc1=3")
        let leader = try require(world.leader).name
        try world.inject(.slow(.leader, latency: Self.latency))
        expectEqual(try roundTrips(world, "/v1/kv/small", "x", at: leader), 1)
        expectEqual(try roundTrips(world, "/v1/kv/large", large, at: leader), 5)

        var times: [Duration] = []
        for _ in 0..<21 {
            world.advance(by: .seconds(1))
            times.append(try require(world.send("GET", "/v1/kv/small?consistent", at: leader)).after)
        }
        expectGreaterThan(times.sorted()[10], .milliseconds(30))
        expectLessThan(times.sorted()[10], Self.latency)
        expectAtMost(try roundTrips(world, "/v1/kv/later", large, at: leader), 2)

        try world.inject(.partition([[.leader]]))
        expectEqual(world.send("GET", "/v1/kv/small?consistent", at: leader)?.status, 500)
    }

    @Test func singleAgent_delaysDNS_whileItIsSlow() throws {
        let world = try TestWorld()
        func lookUp() throws -> Duration {
            let start = world.now
            _ = try require(world.embedded.query("consul.service.consul", .a, at: 0, within: .seconds(10)))
            return world.now - start
        }

        let fault = try world.inject(.slow(.all, latency: Self.latency))
        expectEqual(try lookUp(), Self.latency)
        world.undo(fault)
        expectEqual(try lookUp(), .zero)
    }
}
