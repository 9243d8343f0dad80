// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul

/// Runs that could pass by mistake, fail without a reason, or harm the test process.
struct SimulationEdgeCaseTests {
    // MARK: Conditions

    @Test func always_seesWhatTheBodyDoesAfterEventually() async throws {
        for seed in 1...UInt64(8) {
            let error = try await simulationError(seed: seed) { sim in
                var isReady = false
                var isBroken = false
                sim.always("never broken") { () async in !isBroken }
                sim.spawn {
                    try await sim.clock.sleep(for: .seconds(1))
                    isReady = true
                }

                try await sim.eventually(within: .seconds(5)) { isReady }
                isBroken = true
            }
            expect(error.reason, contains: "\"never broken\" was violated")
        }
    }

    @Test func eventually_seesWhatAnotherTaskDoesAfterItsOwnEventually() async throws {
        for seed in 1...UInt64(8) {
            let report = try await simulate(seed: seed) { sim in
                var step = 0
                sim.spawn {
                    try await sim.clock.sleep(for: .seconds(1))
                    step = 1
                }
                sim.spawn {
                    try await sim.eventually(within: .seconds(5)) { step == 1 }
                    step = 2
                }

                try await sim.eventually(within: .seconds(1)) { step == 2 }
            }
            expectEqual(report.duration, .seconds(1))
        }
    }

    @Test(arguments: [true, false])
    func always_seesTheClock_whileAllTasksSleep(isAsync: Bool) async throws {
        let error = try await simulationError { sim in
            let gap = (sim.clock.now + .seconds(12))...(sim.clock.now + .seconds(13))
            if isAsync {
                sim.always("no gap") { () async in !gap.contains(sim.clock.now) }
            } else {
                sim.always("no gap") { !gap.contains(sim.clock.now) }
            }
            try await sim.clock.sleep(for: .seconds(60))
        }
        expect(error.reason, contains: "failed after 12.")
    }

    @Test func eventually_seesTheClock_atItsDeadline() async throws {
        try await simulate { sim in
            let end = sim.clock.now + .seconds(5)
            try await sim.eventually(within: .seconds(5)) { sim.clock.now >= end }
        }
    }

    // MARK: Ending

    @Test func cancellationHandler_canSpawn() async throws {
        let didCleanUp = Locked(false)
        try await simulate { sim in
            sim.spawn {
                try await withTaskCancellationHandler {
                    try await sim.clock.sleep(for: .seconds(9))
                } onCancel: {
                    sim.spawn { didCleanUp { $0 = true } }
                }
            }
        }
        expect(didCleanUp { $0 })
    }

    @Test func taskOnTheExecutor_isCancelledAtTheEnd() async throws {
        let handle = Locked<Task<Void, Never>?>(nil)
        try await simulate { sim in
            let task = Task(executorPreference: sim.executor) {
                while !Task.isCancelled {
                    try? await sim.clock.sleep(for: .seconds(1))
                }
            }
            handle { $0 = task }
        }
        expectEqual(handle { $0 }?.isCancelled, true)
    }

    @Test func longCleanup_isNotMistakenForIgnoredCancellation() async throws {
        let didCleanUp = Locked(false)
        try await simulate { sim in
            sim.spawn {
                try? await sim.clock.sleep(for: .seconds(9))
                for _ in 1...20_000 {
                    await Task.yield()
                }
                didCleanUp { $0 = true }
            }
        }
        expect(didCleanUp { $0 })
    }

    @Test func taskThatWaitsForAStream_isNotMistakenForOneInARealSleep() async throws {
        let report = try await simulate { sim in
            let streams = (1...3).map { _ in AsyncStream<Int>.makeStream() }
            sim.spawn { for await _ in streams[0].stream {} }
            sim.spawn {
                for await _ in streams[1].stream {}
                try await sim.kv.delete("cleanup")
            }
            sim.spawn {
                for await _ in streams[2].stream {}
                try Task.checkCancellation()
            }

            try await sim.clock.sleep(for: .seconds(1))
        }
        expectEqual(report.duration, .seconds(1))
    }

    @Test func stop_insideTheBody_endsTheRun() async throws {
        let error = try await simulationError { await $0.consul.stop() }
        expectEqual(error.code, .stopped)
    }

    // MARK: Misuse

    @Test func secondCall_isRejected_whileTheFirstOneStarts() async throws {
        try await withFakeConsul { consul in
            // Both calls are in the actor's queue before the first one starts.
            let (first, second) = await consul.run { consul in
                (Task { try await consul.simulate { _ in } }, Task { try await consul.simulate { _ in } })
            }

            _ = await first.result
            await expectEqual(errorCode { try await second.value }, .invalidArgument)
        }
    }

    @Test func failureModeFromBefore_isRejected() async throws {
        try await withFakeConsul { consul in
            try await consul.inject(.fail(.indexGoesBack), allowsInconclusive: true)
            await expectEqual(errorCode { try await consul.simulate { _ in } }, .invalidArgument)
        }
    }

    @Test func randomFaults_rejectADurationThatIsNotPositive() async throws {
        for duration in [Duration.zero, .seconds(-1)] {
            let error = try await simulationError { try await $0.randomFaults(for: duration) }
            expect(error.reason, contains: "duration: must be greater than zero")
        }
    }

    @Test func randomFaults_rejectAnUnknownAgent_whileAnotherFaultIsActive() async throws {
        let error = try await simulationError(.init(servers: 3)) { sim in
            try await sim.consul.inject(.slow(.followers, latency: .milliseconds(5)))
            try await sim.randomFaults([.fault(.crash("typo"))], for: .seconds(60))
        }
        expect(error.reason, contains: "typo")
    }

    @Test func sleep_untilTheDistantPast_takesNoTime() async throws {
        let report = try await simulate { try await $0.clock.sleep(until: VirtualInstant(nanoseconds: .min)) }
        expectEqual(report.duration, .zero)
    }

    // MARK: The cluster

    @Test func httpsURL_isNotSentToTheAgent() async throws {
        try await simulate { sim in
            await expectEqual(errorCode { try await sim.send("GET", "https://db/v1/agent/self") }, .connectionRefused)
        }
    }

    @Test func onlyAgent_refusesConnections_afterItHasLeft() async throws {
        try await simulate { sim in
            expectEqual(try await sim.send("PUT", "/v1/agent/leave").status, 200)
            await expectEqual(errorCode { try await sim.send("GET", "/v1/agent/self") }, .connectionRefused)
        }
    }

    @Test func recording_replaysTheRun() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).simrec").path
        defer { try? FileManager.default.removeItem(atPath: file) }

        let options = FakeConsul.Options(servers: 3, clients: 1, instances: ["web": 1], seed: 1, recordingFile: file)
        let hash = try await withFakeConsul(options) { consul in
            try await consul.simulate(disabledRules: [.noTimeout]) { sim in
                sim.spawn {
                    while true {
                        _ = try? await sim.clients[0].send("PUT", "/v1/kv/a")
                        _ = try? await sim.clients[0].send("GET", "/v1/health/service/web?index=9999&wait=5s")
                        try await sim.clock.sleep(for: .seconds(1))
                    }
                }
                try await sim.randomFaults(for: .seconds(200))
            }
            return await consul.trace.hash
        }

        let replay = try Replay(Recording(path: file))
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.traceHash, hash)
    }

    // MARK: Shrinking

    @Test func shrinking_doesNotAcceptAnotherCaseOfTheSameError() async throws {
        enum Problem: Error {
            case refused(String)
            case neverRefused
        }

        let error = try await simulationError { sim in
            sim.spawn { try await sim.randomFaults([.crash], for: .seconds(100)) }
            for _ in 1...100 {
                if await errorCode({ try await sim.send("GET", "/v1/agent/services") }) == .connectionRefused {
                    throw Problem.refused("s1")
                }
                try await sim.clock.sleep(for: .seconds(1))
            }
            throw Problem.neverRefused
        }
        expect(error.reason, contains: "threw Problem: refused")
        expectEqual(error.report?.faults.count, 1)
    }

    @Test func repeatCommand_isOnlyPrinted_ifItsRunFailsInTheSameWay() async throws {
        let runs = Locked(0)
        let error = try await simulationError { sim in
            runs { $0 += 1 }
            try await sim.randomFaults(for: .seconds(100))
            if runs({ $0 }) <= 3 {
                throw CancellationError()
            }
        }
        expect(error.reason, contains: "took a different course")
    }
}
