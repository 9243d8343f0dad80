// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension UnreadableMetricsTests {
    /// Returns the time until a new server reports a leader's gauge. Scrapes are slow, so a first run finds the second.
    private func electionTime(_ release: String, at second: Int) throws -> Duration {
        func leads(_ world: TestWorld) -> Bool {
            world.scrape["consul_mesh_active_root_ca_expiry"]?.isNaN == false
        }

        let rough = try server(release, at: second)
        let skipped = max(.zero, wait(rough, every: .seconds(1)) { leads(rough) } - .seconds(1))
        let exact = try server(release, at: second)
        exact.advance(by: skipped)
        return skipped + wait(exact) { leads(exact) }
    }

    private func waitForMetrics(_ world: TestWorld) -> Duration {
        wait(world) { world.send("GET", "/v1/agent/metrics").status == .ok }
    }

    /// Returns the time until a condition holds, to a multiple of `step`.
    private func wait(
        _ world: TestWorld,
        every step: Duration = .milliseconds(100),
        until condition: () -> Bool
    ) -> Duration {
        let start = world.now
        while !condition(), world.now - start < .seconds(30) {
            world.advance(by: step)
        }
        return world.now - start
    }

    /// A real server is elected after five to ten seconds. If that is in the interval of its start, the NaN is gone at
    /// once, and otherwise when the next interval is over.
    @Test(arguments: ["1.16", "1.22"], [0, 2, 7, 9])
    func metricsOfANewServer_fail_untilItLeads(_ release: String, _ second: Int) throws {
        let world = try server(release, at: second)
        let response = world.send("GET", "/v1/agent/metrics")
        expectEqual(response.status, .internalServerError)
        expectEqual(String(decoding: response.body, as: UTF8.self), "json: unsupported value: NaN")

        let elected = try electionTime(release, at: second)
        expect(elected, isIn: Duration.seconds(5)...Duration.seconds(10), "\(elected)")

        let isSoon = elected < .seconds(10 - second)
        expectEqual(waitForMetrics(world), isSoon ? elected : .seconds(20 - second))
    }

    @Test(arguments: [true, false], [0, 7])
    func metricsOfConsul2_fail_untilTheSecondIntervalIsOver(_ dev: Bool, _ second: Int) throws {
        let world = try server("2.0", dev: dev, at: second)
        expectEqual(world.send("GET", "/v1/agent/metrics").status, .internalServerError)
        // The stream begins, and ends without data.
        let stream = world.submit("GET", "/v1/agent/metrics/stream")
        expectEqual(waitForMetrics(world), .seconds(20 - second))
        expectNil(world.chunks[stream])
    }
}
