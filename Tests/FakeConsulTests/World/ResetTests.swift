// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ResetTests {
    private static let paths = [
        "kv/color", "kv/?recurse", "health/service/web", "catalog/services", "catalog/node/unknown", "session/list",
        "query", "config/service-defaults", "connect/intentions",
    ]

    private func index(of path: String, at agent: String, in world: TestWorld) throws -> UInt64 {
        try require(world.send("GET", "/v1/" + path, at: agent)?.header("X-Consul-Index").flatMap { UInt64($0) })
    }

    @Test(arguments: [("dc1=1", "s1"), ("dc1=3+1", "c1"), ("dc1=1,dc2=1", "s1.dc2")])
    func blockingQuery_returnsAHigherIndexAtOnce_afterEachReset(datacenters: String, name: String) throws {
        let world = try TestWorld(datacenters: datacenters)
        let agent = world.cluster.agents.count == 1 ? world.cluster.agents[0].name : name
        for _ in 0..<2 {
            for number in 0..<30 {
                expect(world.put("color", "\(number)", at: agent))
            }
            try world.json("PUT", "/v1/agent/service/register", #"{"Name": "web"}"#, at: agent)
            try world.json("PUT", "/v1/session/create", "{}", at: agent)
            let before = try Self.paths.map { try index(of: $0, at: agent, in: world) }

            try world.json("POST", "/sim/v1/reset", at: agent)
            for (path, old) in zip(Self.paths, before) {
                let start = world.now
                let blocking = path + (path.contains("?") ? "&" : "?") + "index=\(old)"
                expectGreaterThan(try index(of: blocking, at: agent, in: world), old, path)
                expectLessThan(world.now - start, .seconds(1), path)
            }
        }
    }

    @Test func blockingQuery_waitsForTheNextChange_afterAReset() throws {
        let world = try TestWorld(servers: 3)
        try world.json("POST", "/sim/v1/reset", at: "s1")
        let current = try index(of: "kv/color", at: "s1", in: world)
        let query = world.submit("GET", "/v1/kv/color?raw&index=\(current)", at: "s1")
        world.advance(by: .seconds(10))
        expect(world.isWaiting(query))

        expect(world.put("color", "red", at: "s1"))
        expectEqual(world.takeResponse(to: query, within: .seconds(1))?.response.text, "red")
    }
}
