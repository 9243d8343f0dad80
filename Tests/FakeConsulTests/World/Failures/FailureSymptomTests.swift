// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A named failure needs a client that has seen its symptom.
struct FailureSymptomTests {
    private func makeWorld() throws -> TestWorld {
        let world = try TestWorld(servers: 3, clients: 1)
        try world.control("POST", "/services", #"{"name":"web","id":"web-1"}"#)
        return world
    }

    private func isInconclusive(_ id: FaultID, in world: TestWorld) -> Bool {
        world.world.faultState(id)?.verdict?.isPass == false
    }

    /// Sends blocking queries for some time, a second apart, and calls a closure once the first one waits.
    private func watch(_ path: String, in world: TestWorld, for time: Duration, _ body: () throws -> Void) throws {
        var index = world.send("GET", path, at: "c1")?.header("X-Consul-Index") ?? "0"
        var query = world.submit("GET", "\(path)?wait=30s&index=\(index)", at: "c1")
        world.advance(by: .seconds(1))
        try body()

        let end = world.now + time
        while world.now < end {
            guard world.wait(end - world.now, until: { !world.isWaiting(query) }) else { return }

            index = world.takeResponse(to: query)?.headers[.consulIndex] ?? index
            world.advance(by: .seconds(1))
            query = world.submit("GET", "\(path)?wait=30s&index=\(index)", at: "c1")
        }
    }

    @Test func failures_reachAHealthWatch_exactlyIfTheReferenceSaysSo() throws {
        // These depend on the server of the watch's stream, or on the client's support for gzip.
        let exceptions: [FailureMode] = [.quorumLoss, .indexGoesBack, .cutGzip]
        for failure in FailureMode.all where !exceptions.contains(failure) {
            let world = try makeWorld()
            var id = FaultID(0)
            try watch("/v1/health/service/web", in: world, for: .seconds(70)) { id = try world.inject(.fail(failure)) }
            expectEqual(!isInconclusive(id, in: world), failure.reachesHealthWatch, failure.name)
        }
    }

    @Test func noLeader_isInconclusive_ifAHealthWatchOnlyGetsAnOrdinaryUpdate() throws {
        let world = try makeWorld()
        var id = FaultID(0)
        try watch("/v1/health/service/web", in: world, for: .seconds(10)) {
            id = try world.inject(.fail(.noLeader), for: .seconds(5))
            world.advance(by: .seconds(15))
            try world.control("POST", "/services", #"{"name":"web","id":"web-2"}"#)
        }

        let reason = world.world.faultState(id)?.verdict?.reason ?? ""
        expect(reason, contains: "showed no client its symptom")
        expect(reason, contains: "/v1/health/service/ can miss it")
    }

    @Test(arguments: [
        ("no-leader", "/v1/agent/services", "/v1/kv/a"),
        ("no-leader", "/v1/agent/services", "/v1/kv/a?stale"),
        ("quorum-loss", "/v1/agent/services", "/v1/status/leader"),
        ("index-goes-back", "/v1/agent/services", "/v1/kv/lock"),
        ("starts-empty", "/v1/kv/lock?index=999", "/v1/kv/lock"),
        ("session-gone", "/v1/kv/a", "/v1/kv/lock"),
        ("checks-critical", "/v1/kv/a", "/v1/health/service/web"),
        ("empty-list", "/v1/status/leader", "/v1/catalog/services"),
        ("index-zero", "/v1/status/leader", "/v1/kv/a"),
    ])
    func failure_isInconclusive_untilARequestShowsItsSymptom(name: String, unrelated: String, telling: String) throws {
        let world = try makeWorld()
        expect(world.put("a", "1", at: "c1"))
        try world.control("POST", "/locks", #"{"key":"lock"}"#)
        _ = world.send("GET", "/v1/kv/lock", at: "c1")

        let id = try world.inject(.fail(FailureMode.find(name)))
        world.advance(by: .seconds(30))
        _ = world.send("GET", unrelated, at: "c1", within: .seconds(1))
        expect(isInconclusive(id, in: world))

        _ = world.send("GET", telling, at: "c1", within: .seconds(1))
        expect(!isInconclusive(id, in: world), world.world.faultState(id)?.verdict?.reason ?? "")
        expectNil(world.world.faultState(id)?.warning)
    }

    /// A shared cluster clears its journal between tests, while the application's watch goes on.
    @Test func watch_isEvidence_evenIfTheJournalHasLostItsRequest() throws {
        let world = try makeWorld()
        expect(world.put("a", "1", at: "c1"))
        var id = FaultID(0)
        try watch("/v1/kv/a", in: world, for: .milliseconds(500)) {
            try world.perform(.clearJournal)
            id = try world.inject(.fail(.watchesAbandoned))
        }
        expect(!isInconclusive(id, in: world))
    }
}
