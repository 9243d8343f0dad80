// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct SimFailureEndpointTests {
    @Test func catalog_listsAllFailures() throws {
        let catalog = JSONValue.reading(Array(try TestWorld().text("GET", "/sim/v1/failures").text.utf8))
        expectEqual(catalog?.elements.map { $0.text("name") }, FailureMode.all.map(\.name))
    }

    @Test func partOfAFailure_cannotBeUndoneAlone() throws {
        let world = try TestWorld()
        try world.inject(.fail(.aclNotFound))
        expectEqual(world.cluster.faults.active.map(\.id.description), ["f1.1", "f1"])
        expectEqual(world.text("DELETE", "/sim/v1/faults/f1.1").status, 404)
        expectEqual(world.text("GET", "/v1/kv/a").text, "ACL not found")
    }

    @Test(arguments: [
        ("acl-not-found", "/v1/kv/a", "ACL not found"),
        ("maintenance", "/v1/agent/checks", "_node_maintenance"),
    ])
    func failure_lasts_untilItsLastInjectionEnds(_ name: String, _ path: String, _ symptom: String) throws {
        let world = try TestWorld()
        let ids = try ["120s", "2s", "1h"].map { lifetime in
            let response = world.text(
                "POST",
                "/sim/v1/faults",
                #"{"kind":"fail","name":"\#(name)","for":"\#(lifetime)"}"#
            )
            return try require(JSONValue.reading(Array(response.text.utf8))).text("id")
        }

        expectEqual(world.text("DELETE", "/sim/v1/faults/" + ids[2]).status, 200)
        world.advance(by: .seconds(119))
        expectEqual(world.text("DELETE", "/sim/v1/faults/" + ids[1]).status, 404)
        expect(world.text("GET", path).text, contains: symptom)

        world.advance(by: .seconds(2))
        expect(!world.text("GET", path).text.contains(symptom))
    }

    @Test func heal_endsFailuresAndRemovesRules_too() throws {
        let world = try TestWorld()
        expectEqual(world.text("POST", "/sim/v1/faults", #"{"kind":"fail","name":"connection-refused"}"#).status, 200)
        try world.add(WireRule(.all, .hang))
        expectEqual(world.text("DELETE", "/sim/v1/faults").status, 200)
        expect(world.cluster.faultStates.isEmpty)
        expect(world.world.isWireIdle)
        expectEqual(world.text("GET", "/v1/kv/a").status, 404)
    }

    @Test(arguments: [
        (#"{"kind":"fail","name":"no-leader","for":"0s"}"#, "for: must be greater than zero"),
        (#"{"kind":"fail"}"#, "name: is required"),
        (#"{"kind":"fail","name":"nonsense"}"#, "index-goes-back"),
        (#"{"kind":"fail","name":"gossip-flap"}"#, "multiple servers"),
        (#"{"kind":"fail","name":"no-leader","x":1}"#, "x"),
    ])
    func invalidRequest_isRejected(_ body: String, _ message: String) throws {
        let world = try TestWorld()
        let response = world.text("POST", "/sim/v1/faults", body)
        expectEqual(response.status, 400, "\(response)")
        expect(response.text.contains(message), "\(response)")
        expect(world.cluster.faultStates.isEmpty)
    }
}
