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
}
