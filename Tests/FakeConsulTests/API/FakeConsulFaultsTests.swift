// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The control API, from Swift.
@Suite(.live.last)
struct FakeConsulFaultsTests {
    private struct Stop: Error {}

    @Test func fault_isInjectedAndUndone() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        try await consul.setClock(.manual)
        let crash = try await consul.inject(.crash(.leader), for: .seconds(30))
        await expectEqual(consul.cluster.agents.map(\.process), [.dead])
        await expectEqual(consul.faults.map(\.id), [crash.id])
        expectEqual(crash.agents.count, 1)

        await crash.undo()
        await expectEqual(consul.cluster.agents.map(\.process), [.running])
        await crash.undo()
        await expect(consul.faults.isEmpty)

        try await consul.inject(.crash(.all), for: .seconds(30))
        try await consul.advance(by: .seconds(30))
        await expect(consul.faults.isEmpty)

        await consul.stop()
    }

    @Test func withFault_undoesItEvenWhenTheBodyThrows() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        await #expect(throws: Stop.self) {
            try await consul.withFault(.pause(.leader)) {
                await expectEqual(consul.cluster.agents.map(\.process), [.frozen])
                throw Stop()
            }
        }
        await expectEqual(consul.cluster.agents.map(\.process), [.running])

        let count = try await consul.withFault(.fillDisk(.servers)) { await consul.faults.count }
        expectEqual(count, 1)
        await expect(consul.faults.isEmpty)

        await consul.stop()
    }

    @Test func errors_areThrown_andNothingChanges() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        await expectError(.invalidArgument) { try await consul.inject(.crash("s9")) }
        await expectError(.invalidArgument) {
            try await consul.inject(.lag(.leader, by: .entries(0)))
        }
        await expect(consul.faults.isEmpty)

        try await consul.healAll()
        await consul.stop()
        await expectError(.stopped) { try await consul.inject(.crash(.leader)) }
    }

    @Test func clock_goesToTheNextEvent() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1, clock: .manual))
        let before = consul.now
        let after = try await consul.advanceToNextEvent()
        let now = consul.now
        expectGreaterThan(after, before)
        expectEqual(now, after)
        await expectEqual(consul.trace.hash.count, 16)

        try await consul.setClock(.running())
        try await expectGreaterThan(consul.advanceToNextEvent(), after)

        await consul.stop()
    }
}
