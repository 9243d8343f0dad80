// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A client in another process, whose threads the manual clock can't observe.
@Suite(.liveOverlapping.last)
struct RemoteClientTests {
    @Test(.enabled(if: FileManager.default.isExecutableFile(atPath: "/usr/bin/curl"), "needs curl"))
    func advance_waitsForEachQueryOfAWatch() async throws {
        try await withFakeConsul(.init(seed: 1, clock: .manual)) { consul in
            await consul.run { $0.loop.timeouts.remoteClient = .unlimited }
            // The timeout of `consul watch` would repeat a query while other tests hold up the clock.
            let queries = "http://\(consul.address)/v1/kv/a?index=999&number=[1-20]"
            let watch = try TestProcess(["/usr/bin/curl", "--silent", "--noproxy", "*", queries])
            defer { watch.terminate() }
            try await consul.wait(for: .blockedQueries(1), within: .unlimited)

            // Each query waits for five minutes, and up to a sixteenth more.
            try await consul.advance(by: .seconds(3_600))
            try await consul.verify(.get("/v1/kv/a?index"), .exactly(12), allowsSkippedTime: true)
        }
    }

    @Test func run_givesItsCommandNoRights_unlessItTakesTheManagementToken() async throws {
        let script = #"$0 kv put a 1; echo "status $?"; $0 kv put -token "$CONSUL_SIM_MANAGEMENT_TOKEN" a 1"#
        let outcome = try await BuiltCommand.run(["run", "-sim-acl=deny", "--", "sh", "-c", script, BuiltCommand.path])
        expect(outcome.output, contains: "status 1")
        expectEqual(outcome.status, 0)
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
