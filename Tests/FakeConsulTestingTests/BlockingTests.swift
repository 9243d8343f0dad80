// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Testing

@Suite(.fakeConsul())
struct BlockingTests {
    /// There are more cases than threads in Swift's pool, so they can block all of them at once.
    @Test(arguments: 1...16)
    func blocking_returnsTheResult_onAThreadOfThePool(number: Int) throws {
        let consul = try FakeConsul.current
        try consul.blocking { try await $0.kv.put("k", "\(number)") }
        try expectEqual(consul.blocking { try await $0.kv.get("k") }?.text, "\(number)")
    }

    @Test(arguments: 1...16)
    func blocking_advancesTheClock_whileThePoolIsBlocked(number: Int) throws {
        let consul = try FakeConsul.current
        let start = consul.now
        try consul.blocking { try await $0.advance(by: .seconds(60)) }
        expectAtLeast(consul.now, start + .seconds(60))
    }

    @Test func blocking_rethrows() throws {
        let consul = try FakeConsul.current
        #expect(throws: CancellationError.self) { try consul.blocking { _ in throw CancellationError() } }
    }

    @Test func blocking_throws_insideSimulate() async throws {
        @Sendable func block(_ consul: FakeConsul) {
            #expect(throws: FakeConsulError.self) { try consul.blocking { await $0.leader } }
        }

        try await FakeConsul.current.simulate(allowsInconclusive: true) { block($0.consul) }
    }
}
