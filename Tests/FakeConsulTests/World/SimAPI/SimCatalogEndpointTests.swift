// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct SimCatalogEndpointTests {
    private func register(_ node: String, checks: String, in world: TestWorld) throws {
        let body = #"{"Node":"\#(node)","Address":"192.0.2.1","Service":{"Service":"db"},"Checks":[\#(checks)]}"#
        try world.json("PUT", "/v1/catalog/register", body, at: "s1")
    }

    private func lines(of world: TestWorld) throws -> [String] {
        try world.json("GET", "/sim/v1/catalog", at: "s1").list("instances").map { instance in
            ["id", "node", "status", "reason"].map { instance.text($0) }.joined(separator: ",")
        }
    }

    @Test func instances_haveTheirWorstCheck_alsoWithoutALeader() throws {
        let world = try TestWorld(servers: 3, clients: 0)
        try register("a", checks: "", in: world)
        try register("b", checks: #"{"Name":"load","ServiceID":"db","Status":"warning"}"#, in: world)
        try register("c", checks: #"{"Name":"disk","Status":"critical","Output":"full"}"#, in: world)
        let expected = ["db,a,passing,", "db,b,warning,load", "db,c,critical,disk: full"]
        expectEqual(try lines(of: world), expected)

        _ = try world.inject(.partition([["s1"], ["s2"], ["s3"]]))
        expectEqual(try lines(of: world), expected)
    }

    @Test func instances_areLeftOut_untilTheyChange() throws {
        let world = try TestWorld(servers: 3, clients: 0)
        let version = try world.json("GET", "/sim/v1/catalog", at: "s1").text("version")
        let target = "/sim/v1/catalog?unless=" + PercentEncoding.encodeQueryPart(version)
        expectNil(try world.json("GET", target, at: "s1")["instances"])

        try register("a", checks: "", in: world)
        expectEqual(try world.json("GET", target, at: "s1").list("instances").count, 1)
    }
}
