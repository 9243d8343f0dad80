// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The changes in the catalog when an existing check is registered again.
struct RepeatedCheckRegistrationTests {
    private static let probe = #""HTTP":"http://127.0.0.9/","Interval":"2s""#
    private static let registrations: [(String, String, Bool)] = [
        ("check", #"{"Name":"db",\#(probe)}"#, true),
        ("check", #"{"Name":"db","Status":"passing",\#(probe)}"#, false),
        ("check", #"{"Name":"db","TTL":"1h"}"#, false),
        ("service", #"{"Name":"web","Check":{"CheckID":"db",\#(probe)}}"#, false),
    ]

    @Test(arguments: registrations)
    func session_ends_whenTheCheckStartsAsCritical(kind: String, body: String, ends: Bool) throws {
        for isDev in [false, true] {
            let world = try isDev ? TestWorld() : TestWorld.deployed(servers: 1, clients: 1)
            let agent = try require(world.cluster.agents.last).name
            world.setTarget(address: "127.0.0.9", status: 200)
            try world.json("PUT", "/v1/agent/\(kind)/register", body, at: agent)
            _ = world.send("PUT", "/v1/agent/check/pass/db", at: agent)
            world.advance(by: .seconds(10))
            try world.json("PUT", "/v1/session/create", #"{"Checks":["db"]}"#, at: agent)

            try world.json("PUT", "/v1/agent/\(kind)/register", body, at: agent)
            try expectEqual(world.json("/v1/session/list").elements.isEmpty, ends && !isDev)
            try expectEqual(world.json("/v1/health/state/critical").elements.count, 0)
        }
    }

    @Test func failingCheck_passesForAMoment_whenItStartsAsPassing() throws {
        let world = try TestWorld.deployed(servers: 1, clients: 1)
        let body = #"{"Name":"db","Status":"passing",\#(Self.probe)}"#
        try world.json("PUT", "/v1/agent/check/register", body, at: "c1")
        world.advance(by: .seconds(10))
        let critical = "/v1/health/state/critical"
        let index = try require(world.index(critical))
        let query = world.submit("GET", critical + "?index=\(index)", at: "s1")

        try world.json("PUT", "/v1/agent/check/register", body, at: "c1")
        try expectEqual(JSONValue.reading(require(world.takeResponse(to: query)).body)?.elements.count, 0)
        try expectEqual(world.json(critical).elements.count, 1)
    }
}
