// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct SnapshotEndpointTests {
    let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    private func keys() -> [String] {
        let list = JSONValue.reading(world.send("GET", "/v1/kv/?keys").body)?.elements ?? []
        return list.compactMap {
            if case .string(let key) = $0 {
                key
            } else {
                nil
            }
        }
    }

    @Test func restore_bringsTheStateBack_andSessionsEndAfterIt() throws {
        let session = world.session(#"{"TTL":"10s","Behavior":"delete"}"#)
        _ = world.text("PUT", "/v1/kv/lock?acquire=\(session)", "1")
        let archive = world.send("GET", "/v1/snapshot")
        expectEqual(archive.status, .ok)
        expectEqual(archive.headers[.contentType], "application/x-gzip")

        _ = world.text("PUT", "/v1/session/destroy/" + session)
        _ = world.text("PUT", "/v1/kv/later", "2")
        let response = world.send("PUT", "/v1/snapshot", body: archive.body)
        expectEqual(response.status, .ok)
        expect(response.body.isEmpty)
        expectEqual(keys(), ["lock"])

        _ = world.text("PUT", "/v1/kv/after", "3")
        world.advance(by: .seconds(25))
        expectEqual(keys(), ["after"])
    }

    /// The waiting query returns the old state, and the next one blocks until it times out (`consul
    /// agent/blockingquery`).
    @Test func restore_endsBlockingQueries_withTheOldState() throws {
        _ = world.text("PUT", "/v1/kv/a", "1")
        let archive = world.send("GET", "/v1/snapshot")
        _ = world.text("PUT", "/v1/kv/a", "2")
        let index = world.send("GET", "/v1/kv/a").headers[.consulIndex] ?? ""
        let waiting = world.submit("GET", "/v1/kv/a?raw&index=\(index)&wait=60s")
        expect(world.isWaiting(waiting))

        _ = world.send("PUT", "/v1/snapshot", body: archive.body)
        let response = world.takeResponse(to: waiting, within: .seconds(1))
        expectEqual(response.map { $0.0.text }, "2")
        expectEqual(response?.0.headers[.consulIndex], index)

        let start = world.now
        let next = try require(
            world.takeResponse(
                to: world.submit("GET", "/v1/kv/a?raw&index=\(index)&wait=16s"),
                within: .seconds(20)
            )
        )
        expectEqual(next.0.text, "1")
        expectAtLeast(next.1 - start, .seconds(16))
        try expectLessThan(
            require(next.0.headers[.consulIndex].flatMap { UInt64($0) }),
            require(UInt64(index))
        )
    }

    /// The streaming backend resubscribes, and keeps waiting for a change.
    @Test func restore_doesNotEndStreamedQueries() throws {
        let archive = world.send("GET", "/v1/snapshot")
        let index = world.send("GET", "/v1/health/service/consul?index=1").headers[.consulIndex] ?? ""
        let waiting = world.submit("GET", "/v1/health/service/consul?index=\(index)&wait=60s")
        _ = world.send("PUT", "/v1/snapshot", body: archive.body)
        world.advance(by: .seconds(5))
        expect(world.isWaiting(waiting))
    }

    @Test(.largeStack) func deepestDocument_roundTrips() throws {
        let nested = String(repeating: "[", count: 498) + String(repeating: "]", count: 498)
        let entry = #"{"Kind":"proxy-defaults","Name":"global","Config":{"a":\#(nested)}}"#
        world.write("/v1/config", entry)
        let tooDeep = world.text("PUT", "/v1/config", entry.replacing("[]", with: "[[]]"))
        expectEqual(tooDeep.status, 400)
        expect(tooDeep.text, contains: "at most 500 levels")

        let before = world.send("GET", "/v1/config/proxy-defaults/global").body
        expectAtLeast(before.count { $0 == UInt8(ascii: "[") }, 497)
        let archive = world.send("GET", "/v1/snapshot")
        expectEqual(world.text("DELETE", "/v1/config/proxy-defaults/global").status, 200)
        expectEqual(world.send("PUT", "/v1/snapshot", body: archive.body).status, .ok)
        expectEqual(world.send("GET", "/v1/config/proxy-defaults/global").body, before)
    }

    @Test func brokenArchive_changesNothing() throws {
        _ = world.text("PUT", "/v1/kv/a", "1")
        var archive = world.send("GET", "/v1/snapshot").body
        archive[archive.count / 2] ^= 0x55
        expectEqual(world.send("PUT", "/v1/snapshot", body: archive).status, .internalServerError)
        expectEqual(
            world.text("PUT", "/v1/snapshot", "junk").text,
            "failed to decompress snapshot: unexpected EOF"
        )
        expectEqual(world.text("PUT", "/v1/snapshot?stale", "x").text, "stale not allowed for restore")
        expectEqual(keys(), ["a"])
    }

    @Test func restoredNodes_stayInTheCatalog_untilTheLeadersNextRound() throws {
        let old = try TestWorld(json: #"{"node_name":"old"}"#)
        old.write("/v1/agent/service/register", #"{"Name":"web"}"#)
        let new = try TestWorld(json: #"{"node_name":"new","node_id":"11111111-0000-0000-0000-000000000000"}"#)
        func nodesWithChecks() throws -> [String] {
            try new.json("/v1/health/state/any").elements.map { $0.text("Node") }
        }

        new.advance(by: .seconds(20))
        expectEqual(new.send("PUT", "/v1/snapshot", body: old.send("GET", "/v1/snapshot").body).status, .ok)
        new.advance(by: .seconds(20))
        try expectEqual(nodesWithChecks(), ["old"])
        try expectEqual(new.json("/v1/health/service/web?passing").elements.count, 1)
        expectEqual(new.text("PUT", "/v1/session/create").status, 500)

        new.advance(by: .seconds(21))
        try expectEqual(nodesWithChecks(), ["new"])
    }
}

extension SnapshotEndpointTests {
    /// The CA is restored as well, so leaf certificates issued earlier are still trusted.
    @Test func restore_keepsTheCAAndConfigEntries() throws {
        _ = world.text(
            "PUT",
            "/v1/config",
            #"{"Kind":"service-defaults","Name":"web","Protocol":"http","Meta":{"a":"b"}}"#
        )

        let before = ["/v1/agent/connect/ca/roots", "/v1/config/service-defaults/web", "/v1/query"].map {
            world.text("GET", $0).text
        }
        let archive = world.send("GET", "/v1/snapshot").body
        _ = world.text("DELETE", "/v1/config/service-defaults/web")
        expectEqual(world.send("PUT", "/v1/snapshot", body: archive).status, .ok)

        let after = ["/v1/agent/connect/ca/roots", "/v1/config/service-defaults/web", "/v1/query"].map {
            world.text("GET", $0).text
        }
        expectEqual(after, before)
        expect(before[0], contains: "BEGIN CERTIFICATE")
    }
}
