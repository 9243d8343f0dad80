// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct LockstepSignalTests {
    private let driver: LockstepDriver

    init() throws {
        driver = try LockstepDriver()
        try driver.call("process", ["name": "worker", "agent": "c2"])
        expectEqual(try driver.next().text("state"), "running")
    }

    private func terminate(_ selector: String = "worker") throws {
        try driver.inject(#"{"kind": "restart", "selector": "\#(selector)", "graceful": true, "down": "5s"}"#)
    }

    private func expectState(_ state: String, at seconds: Int) throws {
        expectEqual(try driver.next().text("state"), state)
        expectEqual(driver.now, .seconds(seconds))
    }

    @Test(arguments: ["worker", "machine:c2"])
    func downtime_beginsAtTheExit(_ selector: String) throws {
        try terminate(selector)
        expectEqual(try driver.next().orderedJSON, #"{"event":"signal","name":"worker","signal":"SIGTERM"}"#)
        try driver.step(by: .seconds(10))
        try driver.call("exit", ["name": "worker", "status": 143])

        try expectState("dead", at: 10)
        try expectState("running", at: 15)
        expectEqual(try driver.read(), "")
    }

    @Test(arguments: ["worker", "machine:c2"])
    func death_tellsWhetherTheMachineHasLostPower(_ selector: String) throws {
        try driver.inject(#"{"kind": "crash", "selector": "\#(selector)"}"#)

        let isMachine = selector != "worker"
        let event = #"{"event":"process","name":"worker","state":"dead","power_loss":\#(isMachine)}"#
        expectEqual(try driver.next().orderedJSON, event)
    }

    @Test func process_isKilled_afterTheGracePeriod() throws {
        try driver.inject(#"{"kind": "pause", "selector": "worker"}"#)
        try driver.inject(#"{"kind": "restart", "selector": "worker", "graceful": true}"#)
        try driver.inject(#"{"kind": "pause", "selector": "worker", "for": "2s"}"#)

        try expectState("frozen", at: 0)
        try expectState("running", at: 0)
        expectEqual(try driver.read(), "signal")
        try expectState("frozen", at: 0)
        try expectState("running", at: 2)
        try expectState("dead", at: 30)
        try expectState("running", at: 31)
    }

    @Test func process_startsAgain_whenItCrashesDuringItsShutdown() throws {
        try terminate()
        try driver.inject(#"{"kind": "crash", "selector": "worker", "for": "8s"}"#)

        expectEqual(try driver.read(), "signal")
        try expectState("dead", at: 0)
        try expectState("running", at: 8)
        expectEqual(try driver.read(), "")
    }
}
