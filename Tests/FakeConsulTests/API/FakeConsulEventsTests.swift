// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct FakeConsulEventsTests {
    private typealias Kind = FakeConsul.Event.Kind
    private static let manual = FakeConsul.Options(servers: 3, clients: 1, seed: 1, clock: .manual)

    @Test func leaderCrash_isReportedInOrder_whileTheBodyOnlyWaits() async throws {
        try await simulate(.init(servers: 3)) { sim in
            let old = try require(await sim.consul.leader)
            let start = sim.clock.now
            let events = try await sim.consul.events()
            try await sim.consul.inject(.crash(.leader), for: .seconds(60))
            let fault = await sim.consul.faults[0]

            var seen: [FakeConsul.Event] = []
            for try await event in events {
                expectEqual(event.time, sim.clock.now)
                seen.append(event)
                if event.kind == .memberChanged(old, .alive) {
                    break
                }
            }

            let new = try require(await sim.consul.leader)
            let expected: [Kind] = [
                .faultInjected(fault), .processExited(old), .leaderLost(datacenter: "dc1"),
                .leaderChanged(datacenter: "dc1", leader: new), .memberChanged(old, .failed),
                // Autopilot removes the dead server.
                .memberChanged(old, .left),
                .faultEnded(fault), .processStarted(old), .memberChanged(old, .alive),
            ]
            expectEqual(seen.map(\.kind), expected)
            expectEqual(seen.first { $0.kind == .faultEnded(fault) }?.time, start + .seconds(60))
        }
    }

    @Test(.live) func processEvents_coverPausesAndInstances_andEndOnStop() async throws {
        var options = Self.manual
        options.instances = ["web": 1]
        let events = try await withFakeConsul(options) { consul in
            let pause = try await consul.inject(.pause("c1"))
            let events = try await consul.events()
            await pause.undo()
            try await consul.inject(.pause("c1")).undo()
            try await consul.inject(.crash("web-1")).undo()
            try await consul.advance(by: .seconds(30))
            return events
        }

        let expected: [Kind] = [
            .processResumed("c1"), .processPaused("c1"), .processResumed("c1"),
            .processExited("web-1"), .processStarted("web-1"),
        ]
        expectEqual(try await kindsWithoutFaults(events), expected)
    }

    @Test(.live) func waitingReader_continuesAfterAReset() async throws {
        let consul = try await FakeConsul.start(Self.manual)
        let events = try await consul.events()
        async let seen = kindsWithoutFaults(events)

        try await consul.inject(.crash("c1"))
        try await consul.reset()
        try await consul.inject(.crash("c1"))
        await consul.stop()

        expectEqual(try await seen, [.processExited("c1"), .reset, .processExited("c1")])
        await expectEqual(errorCode { try await consul.events() }, .stopped)
    }

    @Test(.live) func subscriptions_endWhenARunBeginsOrEnds() async throws {
        try await withFakeConsul(Self.manual) { consul in
            let before = try await consul.events()
            let inside = Locked<FakeConsul.Events?>(nil)
            try await consul.simulate(allowsInconclusive: true) { sim in
                let events = try await sim.consul.events()
                inside { $0 = events }
                try await sim.consul.inject(.crash("c1"))
            }

            try await consul.healAll()
            expectEqual(try await kindsWithoutFaults(before), [])
            expectEqual(try await kindsWithoutFaults(require(inside { $0 })), [.processExited("c1")])
        }
    }

    @Test func overflow_throwsAfterTheBufferedEvents_forThatSubscriberOnly() async throws {
        try await simulate(Self.manual) { sim in
            var small = try await sim.consul.events(bufferSize: 2).makeAsyncIterator()
            var large = try await sim.consul.events(bufferSize: 4).makeAsyncIterator()
            try await sim.consul.inject(.pause("c1")).undo()

            for _ in 1...2 {
                expectEqual(try await small.next(), try await large.next())
            }
            await expectEqual(errorCode { try await small.next() }, .bufferOverflow)
            _ = try await large.next()
            expectEqual(try await large.next()?.kind, .processResumed("c1"))
            await expectEqual(errorCode { try await sim.consul.events(bufferSize: 0) }, .invalidArgument)
        }
    }

    @Test func cancelledReader_throws_andLosesNoEvent() async throws {
        try await simulate(Self.manual) { sim in
            let events = try await sim.consul.events()
            let reader = Task(executorPreference: sim.executor) { try await events.first { _ in true } }
            try await sim.clock.sleep(for: .seconds(1))
            reader.cancel()
            await #expect(throws: CancellationError.self) { try await reader.value }

            try await sim.consul.inject(.crash("c1"))
            let fault = await sim.consul.faults[0]
            expectEqual(try await events.first { _ in true }?.kind, .faultInjected(fault))
        }
    }

    @Test func waitForAnEventThatNeverComes_failsTheRun() async throws {
        let error = try await simulationError(timeLimit: .seconds(60)) { sim in
            for try await _ in try await sim.consul.events() {}
        }
        expect(error.reason, contains: "waits for a cluster event")
    }

    @Test(.live) func sequence_ends_whenTheSimulationIsReleased() async throws {
        let events = try await FakeConsul.start(Self.manual).events()
        expectEqual(try await kindsWithoutFaults(events), [])
    }

    @Test(.live) func subscription_doesNotKeepAReplacedClusterAlive() async throws {
        try await withFakeConsul(Self.manual) { consul in
            let events = try await consul.events()
            let isReleased = try await consul.run { consul in
                let isAlive = { [weak cluster = consul.host.world.cluster] in cluster != nil }
                try consul.reset()
                return !isAlive()
            }

            expect(isReleased)
            expectEqual(try await events.first { _ in true }?.kind, .reset)
        }
    }

    private func kindsWithoutFaults(_ events: FakeConsul.Events) async throws -> [Kind] {
        try await events.reduce(into: []) { kinds, event in
            switch event.kind {
            case .faultInjected, .faultEnded: break
            default: kinds.append(event.kind)
            }
        }
    }
}
