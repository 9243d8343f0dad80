// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SimFailureEndpointTests {
    @Test func failures_areLimited_andCanAllExpireAtOnce() throws {
        let world = try TestWorld()
        for _ in 0..<FaultTable.maxActiveFaults {
            try world.inject(.fail(.watchesAbandoned), for: .seconds(1))
        }

        let response = world.text("POST", "/sim/v1/faults", #"{"kind":"fail","name":"watches-abandoned"}"#)
        expect(response.text, contains: "too many active faults")
        world.advance(by: .seconds(1))
        expectEqual(world.cluster.faultStates, [])
    }
}
