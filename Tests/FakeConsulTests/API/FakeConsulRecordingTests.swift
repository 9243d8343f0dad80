// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Simulations inside a test that are recorded.
@Suite(.live.last)
struct FakeConsulRecordingTests {
    @Test func callsFromSwift_replay() async throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("\(UUID()).simrec").path
        defer { try? FileManager.default.removeItem(atPath: file) }
        let consul = try await FakeConsul.start(
            .init(servers: 3, clients: 1, seed: 7, clock: .manual, recordingFile: file)
        )
        try await consul.kv.put("lost", "with the reset")
        try await consul.reset()
        try await consul.register(.init("web", port: 80))
        try await consul.inject(.crash(.leader), for: .seconds(40))
        try await consul.advance(by: .seconds(60), heartbeats: .keep)
        try await consul.inject(.pause(.leader)).undo()
        try await consul.inject(.crash("s1"))
        try await consul.healAll()
        _ = try await consul.forceElection()
        let gone = try await consul.inject(.wire(name: "gone", RequestMatch(method: "DELETE"), .reset()))
        let keys = RequestMatch(path: "/v1/kv/*")
        try await consul.inject(.wire(name: "cut", keys, .reset(), probability: Ratio(1, in: 2)))
        await gone.undo()

        try await consul.inject(.fail(.indexZero))
        try await consul.journal.clear()
        try await consul.setClock(.running(rate: 50))

        for number in 0..<20 {
            // The rule "cut" resets about half of these.
            _ = try? await consul.kv.put("\(number)", "x")
        }

        try await consul.wait(for: .leader, within: .unlimited)
        try await consul.inject(.slow(.followers, latency: .milliseconds(50)))
        try await consul.setClock(.manual)
        let hash = await consul.trace.hash
        let seen = await consul.journal.entries().count
        await consul.stop()

        let replay = try Replay(Recording(path: file))
        while try replay.step() {}
        expectNil(replay.difference)
        expectEqual(replay.traceHash, hash)

        let world = replay.world
        expectEqual(world.cluster.faultStates.map(\.fault.kind), ["wire", "fail", "slow"])
        expectEqual(world.journalReader.entries(.all).count, seen)

        let rules = world.cluster.faults.rules.entries.map(\.rule.name)
        expect(rules, contains: "cut")
        expect(!rules.contains("gone"))
    }

    @Test func fileThatCannotBeWritten_isRejectedAtTheStart() async throws {
        let error = await expectError(.startFailed) {
            try await FakeConsul.start(.init(recordingFile: "/dev/null/run.simrec"))
        }
        expect(error?.description.contains("/dev/null") ?? false)
    }
}
