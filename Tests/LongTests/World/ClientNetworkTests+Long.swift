// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulTests

extension ClientNetworkTests {
    @Test(arguments: table)
    func swiftAndLockstep_haveEqualOutcomes(fault: Fault, outcomes: [String]) async throws {
        let failures = outcomes.count { $0 != Self.ok }
        let results = Locked([String](repeating: "", count: 4))

        let driver = try lockstep()
        let targets = [driver.host("c1"), driver.host("c2"), "127.64.0.1:7380", "127.64.0.2:7380"].map {
            VirtualAddress($0, defaultPort: 8500)
        }

        try await inSwift { sim in
            try await sim.consul.inject(fault)
            try await sim.clock.sleep(for: .seconds(30))
            sim.process("p", on: sim.clients[0]) { process in
                for (index, target) in targets.enumerated() {
                    let outcome = await Self.outcome(on: process, "http://" + target.text + Self.path)
                    results { $0[index] = outcome }
                }
            }
            try await sim.clock.sleep(for: .seconds(1 + 131 * outcomes.count { $0 == Self.timeout }))
            await expectEqual(sim.consul.journal.entries().count { $0.isError }, failures)
        }
        expectEqual(results { $0 }, outcomes)

        try driver.inject(Injection(fault).json.orderedJSON)
        try driver.skip(.seconds(30))
        expectEqual(try targets.map { try outcome(on: driver, $0) }, outcomes)
        expectEqual(try driver.explanations().count { !$0.isEmpty }, failures)
    }
}
