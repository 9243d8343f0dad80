// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct SimFailureEndpointTests {
    @Test func failure_isProduced_listed_andEnded() throws {
        let world = try TestWorld()
        let produced = world.text("POST", "/sim/v1/failures", #"{"name":"acl-not-found"}"#)
        expectEqual(produced.status, 200)
        expect(produced.text, contains: "\"acl-not-found\"")
        expectEqual(world.text("GET", "/v1/kv/a").text, "ACL not found")

        let listed = JSONValue.reading(Array(world.text("GET", "/sim/v1/failures").text.utf8))
        guard case .array(let entries)? = listed else {
            Issue.record("no list")
            return
        }

        expectEqual(entries.count, FailureMode.all.count)
        expectEqual(entries.count { $0["active"] == .bool(true) }, 1)
        expectEqual(world.text("DELETE", "/sim/v1/failures/acl-not-found").status, 200)
        expectEqual(world.text("DELETE", "/sim/v1/failures/acl-not-found").status, 404)
        expectEqual(world.text("GET", "/v1/kv/a").status, 404)
    }

    @Test(arguments: [
        ("acl-not-found", "/v1/kv/a", "ACL not found"),
        ("maintenance", "/v1/agent/checks", "_node_maintenance"),
    ])
    func failure_lasts_untilItsLastInjectionEnds(_ name: String, _ path: String, _ symptom: String) throws {
        let world = try TestWorld()
        let ids = try ["120s", "2s", "1h"].map { lifetime in
            let response = world.text("POST", "/sim/v1/failures", #"{"name":"\#(name)","for":"\#(lifetime)"}"#)
            return try require(JSONValue.reading(Array(response.text.utf8))).text("id")
        }

        expectEqual(world.text("DELETE", "/sim/v1/failures/" + ids[2]).status, 200)
        world.advance(by: .seconds(119))
        expectEqual(world.text("DELETE", "/sim/v1/failures/" + ids[1]).status, 404)
        expect(world.text("GET", path).text, contains: symptom)

        world.advance(by: .seconds(2))
        expect(!world.text("GET", path).text.contains(symptom))
    }

    @Test func failures_areLimited_andCanAllExpireAtOnce() throws {
        let world = try TestWorld()
        for _ in 0..<FaultTable.maxActiveFaults {
            _ = try world.world.fail(.watchesAbandoned, for: .seconds(1))
        }

        let response = world.text("POST", "/sim/v1/failures", #"{"name":"watches-abandoned"}"#)
        expect(response.text, contains: "too many active failures")
        world.advance(by: .seconds(1))
        expectEqual(world.world.activeFailures, [])
    }

    @Test func allFailures_areEndedTogether() throws {
        let world = try TestWorld()
        for name in ["index-zero", "slow-responses"] {
            expectEqual(world.text("POST", "/sim/v1/failures", #"{"name":"\#(name)"}"#).status, 200)
        }

        expectEqual(world.world.activeFailures, ["index-zero", "slow-responses"])
        expect(world.text("DELETE", "/sim/v1/failures").text, contains: "slow-responses")
        expect(world.world.wire.isIdle)
    }

    @Test func heal_endsFailuresAndRemovesRules_too() throws {
        let world = try TestWorld()
        expectEqual(world.text("POST", "/sim/v1/failures", #"{"name":"connection-refused"}"#).status, 200)
        expectEqual(world.text("POST", "/sim/v1/wire", #"{"action":"hang"}"#).status, 200)
        expectEqual(world.text("DELETE", "/sim/v1/faults").status, 200)
        expect(world.world.activeFailures.isEmpty)
        expect(world.world.wire.isIdle)
        expectEqual(world.text("GET", "/v1/kv/a").status, 404)
    }

    @Test(arguments: [
        (#"{"name":"no-leader","for":"0s"}"#, 400, "for: must be greater than zero"),
        ("{}", 400, "name: is required"),
        (#"{"name":"nonsense"}"#, 404, "index-goes-back"),
        (#"{"name":"gossip-flap"}"#, 400, "multiple servers"),
        (#"{"name":"no-leader","x":1}"#, 400, "x"),
    ])
    func invalidRequest_isRejected(_ body: String, _ status: Int, _ message: String) throws {
        let world = try TestWorld()
        let response = world.text("POST", "/sim/v1/failures", body)
        expectEqual(response.status, status, "\(response)")
        expect(response.text.contains(message), "\(response)")
        expect(world.world.activeFailures.isEmpty)
    }
}
