// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import FakeConsulTesting
import Foundation
import Testing

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

/// `clock: .virtual` with the trait, and with the clocks of Foundation.
@Suite(.liveOverlapping.last, .enabled(if: TestSystem.isLinux))
struct VirtualClockTraitTests {
    @Test(.fakeConsul(servers: 3, clients: 1, clock: .virtual))
    func pollerKeepsItsRateInAnOutage() async throws {
        let consul = try FakeConsul.current
        consul.spawn { try await pollEveryTenSeconds(consul.url) }  // your code, with Task.sleep
        try await consul.inject(.wire(.all, .respond(status: 500)), for: .seconds(120))

        try await consul.advance(by: .seconds(595))
        try await consul.verify(.all, .exactly(60))
    }

    /// The time limit is a sleep too. It would end the test if it followed the clock.
    @Test(.fakeConsul(clock: .virtual), .timeLimit(.minutes(120)), arguments: [3, 4, 5])
    func eachCase_hasItsOwnTime(hours: Int) async throws {
        let consul = try FakeConsul.current
        let start = Date()
        try await Task.sleep(for: .seconds(3_600 * hours))

        expectEqual(Int(Date().timeIntervalSince(start).rounded()), 3_600 * hours)
        expectEqual(Int64(time(nil)), consul.now.seconds)
        expect(!Task.isCancelled)

        let realDate = await Task.detached { Date() }.value
        expectLessThan(realDate, start + 7_200)
    }

    /// With the virtual date as their deadline, these calls would block for two hours.
    @Test(.fakeConsul(clock: .virtual))
    func blockingCalls_timeOutInRealTime() async throws {
        try await FakeConsul.current.advance(by: .seconds(7_200))

        let timeOut = { () -> (DispatchTimeoutResult, Bool) in
            let condition = NSCondition()
            let wasSignalled = condition.withLock { condition.wait(until: Date() + 0.001) }
            return (DispatchSemaphore(value: 0).wait(timeout: .now() + .milliseconds(1)), wasSignalled)
        }
        let (result, wasSignalled) = timeOut()
        expectEqual(result, .timedOut)
        expect(!wasSignalled)
    }
}

private func pollEveryTenSeconds(_ agent: URL) async throws {
    while true {
        _ = try await URLSession.shared.data(from: agent.appending(path: "v1/kv/color"))
        try await Task.sleep(for: .seconds(10))
    }
}
