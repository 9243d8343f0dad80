// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension FrozenServerTests {
    /// Freezes the leader and a follower for 25 s, past the end of a session, and sends a write meanwhile.
    ///
    /// - Parameter idle: the time between the session's creation and the freeze. It is zero with a paused clock.
    private static func wakeLeader(
        seed: UInt64,
        idle: Duration
    ) throws -> (isSessionLost: Bool, write: String) {
        let world = try cluster(seed: seed)
        let session = try world.json(
            "PUT",
            "/v1/session/create",
            #"{"TTL":"10s","NodeChecks":[]}"#,
            at: "c1"
        )

        let id = try require(session["ID"]?.text)
        world.advance(by: idle)
        try world.inject(.pause("leader,follower"), for: .seconds(25))
        world.advance(by: .seconds(1))
        let write = world.submit("PUT", "/v1/kv/x", "1", at: "c1")
        world.advance(by: .seconds(39))
        let info = try require(world.send("GET", "/v1/session/info/\(id)?stale", at: "c1"))
        expectEqual(info.status, 200)

        return (!info.text.contains(id), world.takeResponse(to: write)?.text ?? "")
    }

    /// Real servers lost the session in 4 of 16 runs, and responded with "leadership lost" in 0 of 15.
    @Test(arguments: [Duration.zero, .milliseconds(400)])
    func wakingLeader_sometimesEndsAnOverdueSession(_ idle: Duration) throws {
        let runs = try (1...240).map { try Self.wakeLeader(seed: $0, idle: idle) }
        let lost = runs.count { $0.isSessionLost }

        expectAtLeast(lost, runs.count / 16, "\(lost) of \(runs.count)")
        expectAtMost(lost, runs.count / 2, "\(lost) of \(runs.count)")
        expectEqual(runs.count { $0.write.contains("leadership lost") }, 0)
    }
}
