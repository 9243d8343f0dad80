// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension RetryStormTests {
    @Test(arguments: [("GET", true), ("PUT", false)])
    func acceptedBusyLoop_isSlowedDown_unlessItMakesProgress(method: String, isSlowed: Bool) async throws {
        try await FakeConsul.simulate(.init(seed: 1), disabledRules: [.sendsTooManyRequests]) { sim in
            var count = 0
            sim.process("app", on: sim.servers[0]) { process in
                while count < 650 {
                    _ = try await process.send(method, "/v1/kv/a", body: Array("\(count)".utf8))
                    count += 1
                }
            }
            try await sim.clock.sleep(for: .seconds(8))
            expectEqual(count < 650, isSlowed)
        }
    }

    @Test(arguments: [(1, 1_100), (10, 150), (1_100, 1)])
    func tasksThatBackOff_areNoStorm(tasks: Int, attempts: Int) async throws {
        try await simulate { sim in
            try await sim.consul.inject(.crash("node1"))
            try await Self.send(sim, times: 1)
            for _ in 1...tasks {
                sim.spawn { try await Self.send(sim, times: attempts, pause: .milliseconds(10)) }
            }
            try await sim.clock.sleep(for: .seconds(20))
        }
    }
}
