// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests
@testable import Scenarios

extension RandomFaultsTests {
    @Test(arguments: ["dc1=1", "dc1=3+2,dc2=1"])
    func defaults_drawOnlyFaultsThatApply(datacenters: String) throws {
        let world = try TestWorld(datacenters: datacenters)
        let schedule = try world.world.drawSchedule(of: Injection(.randomFaults(), lifetime: .seconds(3_600)), after: 0)
        expectGreaterThan(schedule.entries.count, 100)
        for entry in schedule.entries {
            try entry.injection.validate()
            try StepValidator(world.world).check(entry.injection.fault)
            expectAtMost(entry.at + (entry.injection.lifetime ?? .zero), .seconds(3_600))
        }
    }

    @Test(arguments: UInt64(1)...10)
    func schedule_endsOnTime_andIsReplayed(seed: UInt64) throws {
        let recorded = try RecordedWorld("simulation { servers = 3  clients = 2 }", seed: seed)
        let log = Log(recorded.world)
        _ = try start(#""kinds":["defaults","no-leader","maintenance"],"for":"5m""#, in: recorded.world)
        recorded.world.advance(by: .seconds(300))
        expect(!log.entries.isEmpty)
        expectEqual(recorded.world.cluster.faultStates, [])

        recorded.world.world.recorder?.end()
        let replay = try Replay(Recording(recorded.bytes))
        while try replay.step() {}
        expectNil(replay.difference)
    }
}
