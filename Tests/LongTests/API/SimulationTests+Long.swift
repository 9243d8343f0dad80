// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulTestSupport
import Testing

@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SimulationTests {
    @Test func taskThatIgnoresCancellation_failsTheRun() async throws {
        let error = try await simulationError { sim in
            sim.spawn {
                while true {
                    try? await sim.clock.sleep(for: .seconds(1))
                }
            }
        }
        expect(error.reason, contains: "kept running after they were cancelled")
    }

    @Test func busyLoop_failsTheRun() async throws {
        let error = try await simulationError { _ in
            while !Task.isCancelled {
                await Task.yield()
            }
        }
        expect(error.reason, contains: "so no time can pass")
    }
}
