// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension FakeConsulCancellationTests {
    @Test func advanceOverHTTP_letsOtherRequestsThrough_andEndsWhenItsClientDisconnects() async throws {
        try await withFakeConsul(.init(servers: 3, clients: 1, seed: 1, clock: .manual)) { consul in
            let port = try TestClient.port(of: consul.simAddress)
            let start = consul.now
            let client = try TestClient(port: port)
            try client.sendRequest("POST /sim/v1/clock/advance", #"{"by":"8760h"}"#)
            while consul.now == start {
                await Task.yield()
            }

            try expect(TestClient.exchange("GET /sim/v1/clock", at: port), contains: "paused")
            await expect(pending(in: consul).isAdvancing)

            // This advance has to wait for the first one.
            client.endOutput()
            try await consul.advance(by: .seconds(1))
            expectLessThan(consul.now - start, .seconds(365 * 86_400))
        }
    }

    @Test func advance_endsEarly_whenItIsCancelledAndNothingSleeps() async throws {
        try await withFakeConsul(.init(servers: 3, seed: 1, clock: .manual)) { consul in
            let start = consul.now
            let advance = Task { try await consul.advance(by: .seconds(30_000_000)) }
            while consul.now == start {
                await Task.yield()
            }

            advance.cancel()
            await #expect(throws: CancellationError.self) { try await advance.value }
            await expectEqual(pending(in: consul), Pending())
        }
    }
}
