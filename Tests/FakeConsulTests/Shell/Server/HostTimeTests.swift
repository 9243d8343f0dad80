// SPDX-License-Identifier: MIT

import TestSupport
import Testing

@testable import FakeConsul

struct HostTimeTests {
    /// At a rate of 20, half a second without a processor is ten seconds of a scenario.
    @Test func simulatedClients_doNotNotice_thatTheProcessWasHeldUp() throws {
        let configuration = try AgentConfiguration.development("simulation { servers = 3 clients = 1 }")
        let host = Host(loop: EventLoop(), plan: WorldPlan(configuration, seed: 1))
        defer { host.close() }
        host.pause()
        let testbed = Testbed(host)
        var answers = [testbed.now]
        func write() {
            testbed.send("PUT", "/v1/kv/key", to: 3, within: .seconds(5)) { answer in
                expectEqual(answer.status, 200)
                answers.append(testbed.now)
                testbed.after(.seconds(1), write)
            }
        }
        testbed.after(.seconds(1), write)
        host.clock.advance(by: .milliseconds(10_500), at: host.loop.clock.now)
        host.run()
        let gaps = zip(answers.dropFirst(), answers).map { ($0 - $1).milliseconds / 100 }
        expectEqual(gaps, Array(repeating: 10, count: 10))
    }
}
