// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension ReturningAgentTests {
    @Test(arguments: UInt64(1)...10)
    func deadInstance_staysHealthy_whenItsMachineIsReplacedImmediately(seed: UInt64) throws {
        let lab = try Lab(seed: seed)
        try lab.restart(after: .seconds(2), wipingData: true)
        expectEqual(lab.wait(for: "new", within: .seconds(120)), nil)
        expectEqual(lab.healthy, "old")

        // The fix: the agent leaves the cluster before the next one starts.
        let leave = try lab.world.inject(.leave("c1"))
        lab.world.advance(by: .seconds(10))
        lab.world.undo(leave)
        lab.register("new")
        try expectLessThan(require(lab.wait(for: "new")), .seconds(14))
    }

    @Test(arguments: UInt64(1)...10)
    func newInstance_isHealthySoon_whenItsMachineIsReplacedAfterItsFailure(seed: UInt64) throws {
        let lab = try Lab(seed: seed)
        try lab.restart(after: .seconds(20), wipingData: true)
        try expectLessThan(require(lab.wait(for: "new")), .seconds(4))
    }

    /// Measured: 45 to 56 s.
    @Test(arguments: UInt64(1)...15)
    func instanceAtANewAddress_isHealthyAfterAMinute(seed: UInt64) throws {
        let lab = try Lab(seed: seed)
        try lab.restart(after: .seconds(15), wipingData: seed % 2 == 0, atNewAddress: true)
        let time = try require(lab.wait(for: seed % 2 == 0 ? "new" : "old"))
        expect(time, isIn: Duration.seconds(30)...Duration.seconds(61), "\(time)")
    }
}
