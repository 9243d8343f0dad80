// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A test's own sleeps follow a virtual clock, and are observed with the other clocks.
@Suite(.liveOverlapping.last, .enabled(if: TestSystem.isLinux))
struct FakeConsulTaskSleepTests {
    /// The ways to sleep for an hour.
    enum Form: CaseIterable {
        case duration, nanoseconds, deadline, suspending, tolerance, inGroup, inAsyncLet, onMainActor

        func sleep() async throws {
            switch self {
            case .duration: try await Task.sleep(for: .unlimited)
            case .nanoseconds: try await Task.sleep(nanoseconds: UInt64(Duration.unlimited.nanoseconds))
            case .deadline: try await Task.sleep(until: .now + .unlimited)
            case .suspending: try await SuspendingClock().sleep(for: .unlimited)
            case .tolerance: try await Task.sleep(for: .unlimited, tolerance: .seconds(1))
            case .inGroup:
                try await withThrowingDiscardingTaskGroup { $0.addTask { try await Task.sleep(for: .unlimited) } }
            case .inAsyncLet:
                async let child: Void = Task.sleep(for: .unlimited)
                try await child
            case .onMainActor: try await Self.sleepOnMainActor()
            }
        }

        @MainActor private static func sleepOnMainActor() async throws {
            try await Task.sleep(for: .unlimited)
        }
    }

    private static let virtual = FakeConsul.Options(seed: 1, clock: .virtual)

    /// Returns once all tasks wait.
    private func settle(_ consul: FakeConsul) async throws {
        try await consul.advance(by: .nanoseconds(1))
    }

    // MARK: The virtual clock

    @Test(arguments: Form.allCases)
    func sleep_endsExactlyAtItsVirtualDeadline(form: Form) async throws {
        try await withFakeConsul(Self.virtual) { consul in
            let times = Locked<[[Duration]]>([])
            consul.spawn {
                let start = (consul.now, ContinuousClock.now, SuspendingClock.now)
                while true {
                    try await form.sleep()
                    let system: [Duration] = [start.1.duration(to: .now), start.2.duration(to: .now)]
                    times { $0.append([consul.now - start.0] + system) }
                }
            }

            try await consul.advance(by: .unlimited * 3 - .nanoseconds(1))
            let expected: [Duration] = [.unlimited, .unlimited * 2]
            expectEqual(times { $0 }, expected.map { [$0, $0, $0] })
        }
    }

    @Test(arguments: Form.allCases)
    func cancelledSleep_leavesTheClock(form: Form) async throws {
        try await withFakeConsul(Self.virtual) { consul in
            let task = Task { try await form.sleep() }
            try await consul.wait(for: .sleepers(1), within: .unlimited)
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }

            await expectEqual(consul.run { $0.host.clock.sleepingClientCount }, 0)
            try await settle(consul)
            await expectNil(consul.run { $0.host.clock.nextWakeUp })
        }
    }

    @Test func sleepOfTheTest_advancesTheClock() async throws {
        try await withFakeConsul(Self.virtual) { consul in
            let (start, count) = (consul.now, Locked(0))
            consul.spawn {
                while true {
                    try await Task.sleep(for: .seconds(600))
                    count { $0 += 1 }
                }
            }

            try await Task.sleep(for: .unlimited)
            expectEqual(consul.now, start + .unlimited)
            expectEqual(count { $0 }, 6)
        }
    }

    @Test func taskThatOutlivesItsTest_continuesInRealTime() async throws {
        let (short, long): (Task<Duration, any Error>, Task<Void, any Error>)
        (short, long) = try await withFakeConsul(Self.virtual) { consul in
            let short = Task {
                try await ContinuousClock().measure {
                    try await Task.sleep(for: .milliseconds(2))
                    try await Task.sleep(for: .milliseconds(2))
                }
            }
            let long = Task { try await Task.sleep(for: .unlimited) }
            try await consul.wait(for: .sleepers(2), within: .unlimited)
            return (short, long)
        }

        try await expectAtLeast(short.value, .milliseconds(4))
        long.cancel()
        await #expect(throws: CancellationError.self) { try await long.value }
    }

    @Test func detachedSleep_staysReal_andMakesACheckInconclusive() async throws {
        try await withFakeConsul(Self.virtual) { consul in
            try await consul.send("GET", "/v1/kv/a")
            let task = Task.detached { try await Form.inGroup.sleep() }
            defer { task.cancel() }

            try await consul.advance(by: .unlimited * 2)
            let error = await expectError(.inconclusive) { try await consul.verify(.all, .atMost(1)) }
            expect(error?.reason ?? "", contains: "Task.detached doesn't inherit the clock")
        }
    }

    @Test func sleepOfAnotherTest_isLeftAlone() async throws {
        let other = Task { try await Task.sleep(for: .unlimited) }
        try await withFakeConsul(Self.virtual) { consul in
            try await consul.send("GET", "/v1/kv/a")
            try await consul.advance(by: .unlimited * 2)
            try await consul.verify(.all, .exactly(1))
        }

        other.cancel()
        await #expect(throws: CancellationError.self) { try await other.value }
    }

    @Test func virtualClock_isAnError_whereTasksCannotInheritIt() async throws {
        let error = await #expect(throws: FakeConsulError.self) { try await FakeConsul.start(Self.virtual) }
        expect(error?.reason ?? "", contains: "Use withFakeConsul(clock: .virtual)")

        try await withFakeConsul(.init(clock: .manual)) { consul in
            let error = await #expect(throws: FakeConsulError.self) { try await consul.setClock(.virtual) }
            expect(error?.reason ?? "", contains: "must be chosen when the test starts")
        }
    }

    @Test(arguments: [(SystemClocks.real, "needs the product FakeConsulSystemClocks"), (.overridden, "a sanitizer")])
    func virtualClock_isAnError_withoutTheSystemClocks(clocks: SystemClocks, reason: String) async throws {
        let error = await #expect(throws: FakeConsulError.self) {
            try await SystemClocks.current.withValue(clocks) { try await withFakeConsul(Self.virtual) { _ in } }
        }
        expect(error?.reason ?? "", contains: reason)
    }

    @Test func obstacle_namesThePlatformOrTheSelfTest() {
        let platform = TestClock.obstacle(isSupported: false, clocks: .real, hasPassedSelfTest: false)
        expect(platform ?? "", hasPrefix: "only works on Linux")
        let selfTest = TestClock.obstacle(isSupported: true, clocks: .virtual, hasPassedSelfTest: false)
        expect(selfTest ?? "", contains: "has failed the self-test")
    }

    // MARK: The other clocks

    @Test(arguments: Form.allCases, [FakeConsul.ClockMode.manual, .running()])
    func forgottenSleep_makesTheChecksOfItsPeriodInconclusive(form: Form, clock: FakeConsul.ClockMode) async throws {
        let consul = try await withFakeConsul(.init(seed: 1, clock: clock)) { consul in
            _ = consul.clock
            try await consul.send("GET", "/v1/kv/a")
            let task = Task { try await form.sleep() }
            try await consul.advance(by: .unlimited / 2)
            let beforeDeadline = consul.now
            try await consul.verify(.all, .exactly(1))

            try await consul.advance(by: .unlimited)
            await expectError(.inconclusive) { try await consul.advance(by: .seconds(2), always: "true") { true } }
            await expectError(.inconclusive) { try await consul.advance(by: .seconds(2), always: "false") { false } }

            // The cancellation comes too late: the task would have woken before it.
            task.cancel()
            _ = await task.result
            let error = await expectError(.inconclusive) { try await consul.verify(.all, .atMost(10)) }
            expect(error?.reason ?? "", contains: "would have ended in that time. Use clock: .virtual")
            await expectError(.inconclusive) { try await consul.verify(.all, .atLeast(2)) }

            try await consul.verify(.all, .exactly(1), until: beforeDeadline)
            try await consul.verify(.all, .exactly(1), allowsSkippedTime: true)
            try await consul.advance(by: .seconds(2), always: "true") { true }
            return consul
        }
        expectEqual(consul.warnings { $0 }.count { $0.contains("a real Task.sleep") }, clock == .manual ? 1 : 0)
    }

    @Test(arguments: Form.allCases)
    func cancelledSleep_doesNotCount(form: Form) async throws {
        let consul = try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            _ = consul.clock
            try await consul.send("GET", "/v1/kv/a")
            let timeout = Task { try await form.sleep() }
            try await settle(consul)
            timeout.cancel()

            try await consul.advance(by: .unlimited * 2)
            try await consul.verify(.all, .exactly(1))
            return consul
        }
        expectEqual(consul.warnings { $0 }, [])
    }

    @Test func observedSleep_endsInRealTime() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            let start = consul.now
            let time = try await ContinuousClock().measure {
                try await Task.sleep(for: .milliseconds(2))
                try await Task.sleep(for: .milliseconds(2), tolerance: .milliseconds(1))
            }
            expectAtLeast(time, .milliseconds(4))
            expectEqual(consul.now, start)
        }
    }

    @Test func wait_isInconclusive_ifASleepIsOverdue() async throws {
        try await withFakeConsul(.init(seed: 1)) { consul in
            consul.spawn { try await Task.sleep(for: .unlimited) }
            try await consul.advance(by: .unlimited * 2)
            await expectError(.inconclusive) { try await consul.wait(within: .milliseconds(1)) { false } }
        }
    }

    @Test(arguments: [FakeConsul.ClockMode.manual, .virtual])
    func diagnostics_sayThatDateIsReal_unlessItIsVirtual(clock: FakeConsul.ClockMode) async throws {
        try await withFakeConsul(.init(seed: 1, clock: clock)) { consul in
            try await consul.send("GET", "/v1/kv/a")
            consul.spawn { try await consul.clock.sleep(for: .seconds(5)) }
            try await consul.advance(by: .seconds(60))

            let hasNote = await consul.diagnostics?.contains("which Date() and ContinuousClock.now don't show") == true
            expectEqual(hasNote, clock == .manual)
        }
    }
}
