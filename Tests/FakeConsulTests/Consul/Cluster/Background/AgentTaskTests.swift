// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Agents' background work without a cluster.
struct AgentTaskTests {
    private let agent: TestAgent

    init() throws {
        agent = try TestAgent()
    }

    @Test func coordinate_isSentOnce_andAgainAfterAFailure() {
        let updates = CoordinateUpdates(of: agent)
        agent.failure = .noClusterLeader
        updates.sendLater()
        agent.advance(by: .seconds(60))
        expect(agent.coordinates.isEmpty)

        agent.failure = nil
        agent.advance(by: .seconds(60))
        expectEqual(agent.coordinates, [.origin])

        updates.sendLater()
        agent.advance(by: .seconds(60))
        expectEqual(agent.coordinates.count, 1)
    }

    @Test func commands_areKilled_whenTheProcessEnds() {
        let work = RemoteExec(of: agent)
        agent.document = Array(#"{"Command":"yes","Wait":2000000000}"#.utf8)
        var event = UserEvent(name: "_rexec")
        event.payload = Array(#"{"Prefix":"_rexec","Session":"s"}"#.utf8)
        work.begin(event)
        expectEqual(agent.orders, [.run(.line("yes"))])
        expectEqual(work.count, 1)

        work.end()
        expectEqual(agent.orders.last, .kill)
        expectEqual(work.count, 0)
    }
}
