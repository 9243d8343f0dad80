// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct FederationStateEndpointTests {
    @Test func leader_writesItsOwnState_andTracksItsGateways() throws {
        let world = try TestWorld()
        let list = world.text("GET", "/v1/internal/federation-states").text
        expect(list, contains: "\"Datacenter\": \"dc1\"")
        expect(!list.contains("MeshGateways"))
        expectEqual(world.text("GET", "/v1/internal/federation-states/mesh-gateways").text, "{}")

        let service = #"{"Service":"gw","Kind":"mesh-gateway","Port":8443}"#
        let body = #"{"Node":"n","Address":"10.0.0.1","Service":\#(service)}"#
        let before = world.index("/v1/internal/federation-states") ?? 0
        world.write("/v1/catalog/register", body)
        let gateways = (try? world.json("/v1/internal/federation-states/mesh-gateways"))
        expectEqual(gateways?["dc1"]?.elements.first?["Node"]?["Node"]?.text, "n")
        expectGreaterThan(world.index("/v1/internal/federation-states") ?? 0, before)

        // An unchanged state writes no log entry.
        let after = world.index("/v1/internal/federation-states")
        world.write("/v1/catalog/register", #"{"Node":"m","Address":"10.0.0.2"}"#)
        expectEqual(world.index("/v1/internal/federation-states"), after)
    }

    @Test func state_isFoundByItsDatacenter() throws {
        let world = try TestWorld()
        let known = (try? world.json("/v1/internal/federation-state/dc1"))
        expectEqual(known?["State"]?["Datacenter"]?.text, "dc1")
        expectEqual(known?["KnownLeader"]?.canonicalText, "true")

        let unknown = world.send("GET", "/v1/internal/federation-state/dc9")
        expectEqual(unknown.status.code, 404)
        expectNil(unknown.headers[.consulIndex])
        expect(unknown.body.isEmpty)
        expectEqual(world.text("GET", "/v1/internal/federation-state/").text, "Missing datacenter name")
    }

    @Test func secondaryDatacenters_writeInThePrimary_andCopyFromIt() throws {
        let server = #""server":true,"bootstrap_expect":1,"primary_datacenter":"dc1""#
        let harness = TestWorld(
            try .deployed([
                ("s0", server + #","datacenter":"dc1""#),
                ("s1", server + #","datacenter":"dc2""#),
            ])
        )

        harness.advance(by: .seconds(200))
        for name in ["s0", "s1"] {
            let states = harness.send("GET", "/v1/internal/federation-states", at: name)?.text ?? ""
            expect(states, contains: "\"dc1\"", "\(name)")
            expect(states, contains: "\"dc2\"", "\(name)")
        }
    }
}
