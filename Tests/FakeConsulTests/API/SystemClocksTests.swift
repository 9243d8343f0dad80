// SPDX-License-Identifier: MIT

import Dispatch
import FakeConsulTestSupport
import Foundation
import Testing

@_spi(Benchmarks) @testable import FakeConsul
@testable import FakeConsulHarness

/// These tests link the product `FakeConsulSystemClocks`. `Examples` has a test without it.
@Suite(.liveOverlapping)
struct SystemClocksTests {
    @Test func selfTest_passes_onLinux() {
        expectEqual(SystemClocks.current.get(), TestSystem.isLinux ? .virtual : .real)
    }

    /// A sanitizer's `clock_gettime` takes precedence over ours, so setting the time has no effect.
    @Test func selfTest_fails_whenTheTimeIsNotReadBack() {
        expectEqual(SystemClocks.selfTest { _ in true }, .overridden)
        expectEqual(SystemClocks.selfTest { _ in false }, .real)
    }

    @Test(arguments: [
        (SystemClocks.real, "0 faults; Date() is real here"),
        (.overridden, "0 faults; warning: Date() is real here, because a sanitizer"),
    ])
    func summary_saysThatDateIsReal(clocks: SystemClocks, text: String) async throws {
        let before = Date() - 86_400
        let summary = try await SystemClocks.current.withValue(clocks) {
            try await FakeConsul.search(.init(), seeds: 1...2, parallel: false) { consul in
                try await consul.simulate { sim in
                    try await sim.send("GET", "/v1/kv/a")
                    expectGreaterThan(Date(), before)
                }
            }
        }
        expect(summary, contains: text)
    }

    @Test(.enabled(if: TestSystem.isLinux, "needs Linux"))
    func wallClocks_agreeWithDate() async throws {
        try await simulate { sim in
            try await sim.clock.sleep(for: .milliseconds(100_500))
            let seconds = Int(Date().timeIntervalSince1970)
            expectEqual([Int(NSDate().timeIntervalSince1970), time(nil)], [seconds, seconds])
        }
    }

    @Test func semaphore_waitsForItsTimeoutInRealTime() async throws {
        @Sendable func wait() {
            let start = DispatchTime.now()
            _ = DispatchSemaphore(value: 0).wait(timeout: start + .milliseconds(20))
            expect(DispatchTime.now() > start + .milliseconds(19))
        }
        try await simulate { _ in wait() }
    }

    @Test(.enabled(if: TestSystem.isLinux, "needs Linux"))
    func deadlineFromDate_expires_forAnInvariantToo() async throws {
        let error = try await simulationError { sim in
            let expiry = Date() + 600
            sim.always("the lease is valid") { Date() < expiry }
            try await sim.clock.sleep(for: .seconds(700))
        }
        expectEqual(error.report?.duration.components.seconds, 600)
    }

    @Test func date_isRealAgain_afterTheRun() async throws {
        let before = Date()
        try await withFakeConsul { consul in
            try await consul.simulate { try await $0.send("GET", "/v1/kv/a") }
            await expectAtLeast(consul.run { _ in Date() }, before)
        }
    }
}
