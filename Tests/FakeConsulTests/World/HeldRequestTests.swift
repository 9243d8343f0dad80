// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct HeldRequestTests {
    private func hold(_ actions: String = #""hold""#, in world: TestWorld) throws -> String {
        let rule = #"{"match":{"method":"PUT","path":"/v1/kv/*"},"actions":[\#(actions)],"count":1}"#
        return try world.control("POST", "/faults", #"{"kind":"wire","rule":\#(rule)}"#).text("id")
    }

    @Test func rivalsWrite_comesFirst_whileARequestIsHeld() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let fault = try hold(in: world)
        expectEqual(try world.control("GET", "/faults/" + fault).text("held"), "0")

        let write = world.submit("PUT", "/v1/kv/a?cas=0", "mine", at: "c1")
        world.advance(by: .seconds(60))
        expectEqual(try world.control("GET", "/faults/" + fault).text("held"), "1")
        expectNil(world.value(of: "a", at: "c1"))

        expect(world.put("a", "rival", at: "c1"))
        try world.control("DELETE", "/faults/" + fault)
        expectEqual(world.takeResponse(to: write, within: .seconds(1))?.response.text.hasPrefix("false"), true)
        expectEqual(try world.control("GET", "/faults/" + fault).text("verdict"), "passed")
    }

    @Test func heldRequest_continuesWithTheOtherActions_afterItsLimit() throws {
        let world = try TestWorld(servers: 1, clients: 1)
        _ = try hold(#"{"hold":{"at_most":"5s"}},{"delay":{"fixed":"2s"}}"#, in: world)
        let write = world.submit("PUT", "/v1/kv/a", "1", at: "c1")

        world.advance(by: .seconds(4))
        expectNil(world.value(of: "a", at: "c1"))
        world.advance(by: .seconds(2))
        expectEqual(world.value(of: "a", at: "c1"), "1")
        expect(world.isWaiting(write))
        expectEqual(world.takeResponse(to: write, within: .seconds(2))?.response.status, .ok)
    }

    @Test(arguments: [false, true])
    func heldRequest_isNeverExecuted_ifItsConnectionEnds(agentCrashes: Bool) throws {
        let world = try TestWorld(servers: 1, clients: 1)
        let fault = try hold(in: world)
        let write = world.submit("PUT", "/v1/kv/a", "1", at: "c1")
        if agentCrashes {
            try world.inject(.crash("c1"))
        } else {
            world.hangUp(write)
        }

        expectEqual(try world.control("GET", "/faults/" + fault).text("held"), "0")
        try world.control("DELETE", "/faults")
        world.advance(by: .seconds(30))
        expectNil(world.value(of: "a", at: "s1"))
    }
}
