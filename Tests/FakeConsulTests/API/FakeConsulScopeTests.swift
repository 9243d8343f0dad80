// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// How a simulation ends: with the scope that it was started for, by `stop`, or when it is dropped.
@Suite(.live.last)
struct FakeConsulScopeTests {
    private struct Stop: Error {}

    private struct Weak {
        weak var loop: EventLoop?
    }

    @Test func scope_returnsWhatTheBodyReturns_andStopsTheSimulation() async throws {
        let (consul, value) = try await withFakeConsul(.init(servers: 3, seed: 7)) { consul in
            try await consul.kv.put("k", "v")
            return (consul, try await consul.kv.get("k")?.text)
        }
        expectEqual(value, "v")
        expectEqual(consul.seed, 7)
        expectEqual(consul.agents.count, 3)
        await expectError(.stopped) { try await consul.send("GET", "/v1/kv/k") }
    }

    @Test func scope_stopsTheSimulation_evenWhenTheBodyThrows() async throws {
        var consul: FakeConsul?
        await #expect(throws: Stop.self) {
            try await withFakeConsul {
                consul = $0
                throw Stop()
            }
        }
        await expectError(.stopped) { try await consul?.send("GET", "/v1/kv/k") }

        await #expect(throws: FakeConsulError.self) {
            try await withFakeConsul(.init(servers: 0)) { _ in
                Issue.record("the body ran without a simulation")
            }
        }
    }

    /// The body may capture values that are not `Sendable`.
    @MainActor @Test func scope_worksOnTheMainActor() async throws {
        final class Records {
            var texts: [String] = []
        }
        let notes = Records()
        try await withFakeConsul { consul in
            MainActor.assertIsolated()
            notes.texts.append(await consul.leader?.name ?? "")
            try await consul.withFault(.crash(.leader)) {
                notes.texts.append(await consul.leader?.name ?? "none")
            }
        }
        expectEqual(notes.texts, ["node1", "none"])
    }

    @Test func bodies_needNoTypeAnnotation() async throws {
        try await withFakeConsul { consul in
            try await consul.withFault(.crash(.leader)) { await expectNil(consul.leader) }
            try await consul.withFault(.crash(.leader)) { try await expectNil(leader(of: consul)) }
            try await consul.withFault(.crash(.leader)) {
                let leader = try await leader(of: consul)
                expectNil(leader)
            }

            try await consul.withFault(.wire(.all, .reset()), allowsInconclusive: true) {
                try await expect(leader(of: consul) != nil)
            }
        }

        try await withFakeConsul { try await expectEqual(leader(of: $0), "node1") }
    }

    private func leader(of consul: FakeConsul) async throws -> String? {
        await consul.leader?.name
    }

    @Test func droppedSimulation_closesItsPorts_whileAClientIsBlocked() async throws {
        for _ in 0..<50 {
            var consul: FakeConsul? = try await FakeConsul.start(.init(clock: .manual))
            try await consul?.kv.put("k", "v")
            let index = try require(await consul?.send("GET", "/v1/kv/k").header("X-Consul-Index"))
            let port = try TestClient.port(of: consul?.address)
            let client = try TestClient(port: port)
            try client.sendRequest("GET /v1/kv/k?wait=5m&index=" + index)
            try await consul?.wait(for: .blockedQueries(1), within: .unlimited)
            let loop = Weak(loop: consul?.clock.loop)
            consul = nil
            expectEqual(client.readToEnd(), "")

            while loop.loop != nil {
                await Task.yield()
            }

            #expect(throws: SystemError.self) { try TestClient.exchange("GET /v1/kv/k", at: port) }
        }
    }
}
