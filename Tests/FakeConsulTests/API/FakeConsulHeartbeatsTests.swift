// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Clients that run in real time while the clock is advanced.
@Suite(.live.last)
struct FakeConsulHeartbeatsTests {
    /// Creates a session with a TTL of 10 seconds that holds a lock.
    private func lock(
        _ key: String,
        for name: String,
        at agent: FakeConsul.Agent
    ) async throws -> String {
        let body = Array(#"{"Name": "\#(name)", "TTL": "10s", "LockDelay": "0s"}"#.utf8)
        let response = try await agent.send("PUT", "/v1/session/create", body: body)
        let session = try require(JSONValue.reading(response.body)?["ID"]?.text)
        try await expect(agent.send("PUT", "/v1/kv/\(key)?acquire=\(session)").text, hasPrefix: "true")
        return session
    }

    private func renew(_ session: String, at agent: FakeConsul.Agent) async throws {
        try await expectEqual(agent.send("PUT", "/v1/session/renew/" + session).status, 200)
    }

    @Test(arguments: [1, 3])
    func lockOfAHealthyClient_outlivesAnAdvance_thatOfADeadOneDoesNot(servers: Int) async throws {
        try await withFakeConsul(.init(servers: servers, seed: 7, clock: .manual)) { consul in
            let healthy = try await lock("healthy", for: "worker-1", at: consul.servers[0])
            let dead = try await lock("dead", for: "worker-2", at: consul.servers[0])
            for session in [healthy, dead] {
                try await renew(session, at: consul.servers[0])
            }

            let error = await expectError(.invalidArgument) {
                try await consul.advance(by: .seconds(60), heartbeats: .keep(except: ["worker2"]))
            }
            expectEqual(error?.reason, #"dead: no session or TTL check is named "worker2"; did you mean worker-2?"#)
            try await consul.advance(by: .seconds(60), heartbeats: .keep(except: ["worker-2"]))
            try await expectEqual(consul.kv.get("healthy")?.session, healthy)
            try await expectNil(consul.kv.get("dead")?.session)

            // The healthy client has its whole TTL left, and loses the lock without further heartbeats.
            try await consul.advance(by: .seconds(15))
            try await expectEqual(consul.kv.get("healthy")?.session, healthy)

            try await consul.advance(by: .seconds(30))
            try await expectNil(consul.kv.get("healthy")?.session)
        }
    }

    @Test func neverRenewedSession_survivesAnAdvance_onlyWithHeartbeatsAll() async throws {
        let isHeld = [(Heartbeats.lapse, false), (.keep, false), (.all, true), (.all(except: []), true)]
        for (heartbeats, isHeld) in isHeld {
            try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
                let session = try await lock("lock", for: "worker", at: consul.servers[0])
                try await consul.advance(by: .seconds(60), heartbeats: heartbeats)
                try await expectEqual(consul.kv.get("lock")?.session, isHeld ? session : nil)
            }
        }
    }

    @Test func checksThatClientsUpdate_stayAsTheyAre() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            for name in ["web", "db", "new"] {
                let body = #"{"Name": "\#(name)", "Check": {"TTL": "10s", "Status": "passing"}}"#
                try await consul.send("PUT", "/v1/agent/service/register", body: Array(body.utf8))
            }

            for name in ["web", "db"] {
                try await consul.setCheck("service:" + name, .warning)
            }

            // A running clock can be advanced, too. At this rate, the TTL lasts for hours of real time.
            try await consul.setClock(.running(rate: 0.001))
            try await consul.advance(by: .seconds(60), heartbeats: .keep(except: ["service:db"]))
            try await consul.setClock(.manual)
            let checks = JSONValue.reading(try await consul.send("GET", "/v1/agent/checks").body)
            expectEqual(checks?["service:web"]?["Status"]?.text, "warning")
            expectEqual(checks?["service:db"]?["Status"]?.text, "critical")
            expectEqual(checks?["service:new"]?["Status"]?.text, "critical")
        }
    }

    @Test func heartbeats_needAResponsiveAgent() async throws {
        try await withFakeConsul(.init(servers: 3, clients: 2, seed: 3, clock: .manual)) { consul in
            let c1 = try consul.agent("c1")
            let c2 = try consul.agent("c2")
            let session = try await lock("lock", for: "worker", at: c1)
            let other = try await lock("other", for: "worker", at: c2)
            try await renew(session, at: c1)
            try await renew(other, at: c2)

            // The servers need longer than the TTL to notice that an agent is gone, so only the heartbeats count.
            try await consul.inject(.pause("c1"))
            try await consul.advance(by: .seconds(25), heartbeats: .keep)
            try await expectNil(consul.kv.get("lock")?.session)
            try await expectEqual(consul.kv.get("other")?.session, other)
        }
    }

    // MARK: Over HTTP

    private func sleepers(of consul: isolated FakeConsul) -> Int {
        consul.host.clock.sleeperCount
    }

    /// Returns a client that is sleeping for ten seconds of virtual time.
    private func sleepingClient(in consul: FakeConsul) async throws -> TestClient {
        let client = try TestClient(port: TestClient.port(of: consul.simAddress))
        try client.sendRequest("POST /sim/v1/clock/sleep", #"{"for":"10s"}"#)
        try await consul.wait(for: .sleepers(1), within: .unlimited)
        return client
    }

    /// Returns the time in the response to a sleeping client.
    private func wakeTime(of client: TestClient) -> String? {
        let body = client.readToEnd().split(separator: "\r\n\r\n").last ?? ""
        return JSONValue.reading(Array(body.utf8))?["now"]?.text
    }

    @Test func sleepingClient_getsAResponseAtItsTime_whileAnotherAdvancesTheClock() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            let start = consul.now
            let client = try await sleepingClient(in: consul)
            try await consul.advance(by: .seconds(30))
            expectEqual(
                wakeTime(of: client),
                Timestamp.rfc3339(nanoseconds: (start + .seconds(10)).nanoseconds)
            )
        }
    }

    @Test func sleepingClient_keepsSleeping_afterAReset() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            let client = try await sleepingClient(in: consul)
            try await consul.reset()
            await expectEqual(sleepers(of: consul), 1)
            try await consul.advance(by: .seconds(10))
            expectNotEqual(wakeTime(of: client), nil)
        }
    }

    @Test func sleeper_isRemoved_whenItsClientHangsUp() async throws {
        try await withFakeConsul(.init(clock: .manual)) { consul in
            _ = try await sleepingClient(in: consul)
            try await consul.wait(within: .unlimited) { await sleepers(of: consul) == 0 }
        }
    }
}
