// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A client in another process, whose threads the manual clock can't observe.
@Suite(.liveOverlapping.last)
struct RemoteClientTests {
    @Test func advance_waitsForEachQueryOfAWatch() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.remoteClient = .unlimited }
            let arguments = ["watch", "-http-addr", consul.address, "-type", "key", "-key", "a", "true"]
            let watch = try TestProcess([BuiltCommand.path] + arguments)
            defer { watch.terminate() }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)

            // Each query waits for five minutes, and up to a sixteenth more.
            try await consul.advance(by: .seconds(3_600))
            try await consul.verify(.get("/v1/kv/a?index"), .exactly(12))
        }
    }

    @Test(arguments: [
        ("$0 sim advance 5m", "-at-most 10", 3),
        ("$0 sim advance 5m", "-at-least 60", 3),
        ("$0 sim advance 5m", "-at-least 1", 0),
        ("$0 sim advance 5m", "-exactly 0", 2),
        ("$0 sim advance 5m", "-at-most 10 -allow-skipped-time", 0),
        ("$0 sim advance 5m", "-at-least 60 -allow-skipped-time", 2),
        ("$0 sim advance 5m; $0 sim journal clear; $0 kv get a", "-exactly 1", 0),
        ("$0 sim clock resume -rate 10", "-at-most 10", 3),
        ("$0 sim clock resume -rate 10; $0 sim clock pause", "-at-most 10", 3),
        ("$0 sim clock resume", "-at-most 10", 0),
    ])
    func limit_isInconclusive_ifSkippedTimeCouldChangeIt(steps: String, limit: String, status: Int) async throws {
        let script = "$0 kv get a; \(steps); $0 sim journal \(limit)"
        let outcome = try await BuiltCommand.run(["run", "-sim-paused", "--", "sh", "-c", script, BuiltCommand.path])
        expectEqual(Int(outcome.status), status)
        expectEqual(outcome.errors.contains("pass -allow-skipped-time"), status == 3 && limit == "-at-most 10")
    }
}
