// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Agents that all restart during a partition forget the other side.
struct SplitPoolTests {
    @Test(arguments: [false, true])
    func pool_becomesWholeAgain_whetherOrNotFaultsAreRandom(isRandom: Bool) throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let faults = [
            Injection(.partition([["s2", "s3"]]), lifetime: .seconds(20)),
            Injection(.crash("all"), lifetime: .seconds(1)),
        ]
        if isRandom {
            let schedule = FaultSchedule(seed: 1, entries: faults.map { .init(at: .zero, $0) })
            try world.perform(.injectSchedule(Injection(.randomFaults(), lifetime: .seconds(20)), schedule))
        } else {
            for fault in faults {
                try world.perform(.inject(fault))
            }
        }

        world.advance(by: .seconds(120))
        expect(world.put("a", "1", at: "c1"))
    }
}
