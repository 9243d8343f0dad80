// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Scenarios
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Processes that share a world, under kills, partitions and broken connections.
struct ReplicationNetworkTests {
    /// Starts processes that join the first one. A name in upper case is a client agent.
    func start(_ names: String, seed: UInt64) -> ReplicationNetwork {
        let network = ReplicationNetwork(seed: seed)
        for name in names {
            network.start(
                String(name),
                isServer: name.isLowercase,
                joining: network.processes.isEmpty ? nil : 0
            )
            network.run(for: .milliseconds(1))
        }

        network.run(for: .seconds(2))
        return network
    }

    @Test func joinRequest_isIgnored_whenALaterOneWasApplied() {
        let network = start("abc", seed: 1)
        let joinID = network.processes[1].core.joinID
        var earlier = network.processes[1].core.localPeer
        earlier.joinStartedAt = earlier.launchedAt
        network.deliver(1, .proposed(.input(.processJoined(process: earlier, []))))
        network.run(for: .seconds(1))
        expectEqual(network.processes[1].core.joinID, joinID)
    }

    @Test func unstoredWrite_fails_whenItsProcessRejoins() {
        let network = start("abc", seed: 1)
        network.deliver(1, .responseReady(RequestID(slot: 0, serial: .max), at: .max, leader: "a"))
        network.deliver(1, .hasNewerData)
        network.deliver(1, .dataPersisted)
        expect(network.lost.contains(.max))
    }

    @Test(arguments: [0, 1])
    func join_isRejected_whenAMemberHasTheSameNodeID(contact: Int) {
        let network = ReplicationNetwork(seed: 1)
        network.writes = false
        network.start("a", nodeID: "1")
        network.start("b", nodeID: "2", joining: 0)
        network.run(for: .seconds(2))
        let clone = network.start("c", nodeID: "1", joining: contact)
        network.run(for: .seconds(2))

        expectEqual(network.rejections[clone]?.first, "Member 'a' has conflicting node ID '1' with this agent's ID")
        expectNil(network.processes[clone].core.joinID)
    }

    /// The world may lag a few events behind the log, and so respond on behalf of a process that has exited.
    @Test func lateResponse_isLost_afterTheEndOfTheLeader() {
        let network = start("abc", seed: 1)
        network.kill(1)
        network.run(for: .seconds(1))
        let last = network.processes[0].core.replicatedLog.applied
        network.deliver(0, .responseReady(RequestID(slot: 0, serial: 7), at: last, leader: "b"))
        expectEqual(network.lost, [7])
    }

    @Test(arguments: ["Ab", "ABc", "Abcd"])
    func clientAgent_losesItsVote_whenAServerJoinsIt(names: String) {
        let network = start(names, seed: 1)
        network.hang(0, for: .seconds(60))
        network.run(for: .seconds(5))

        let leader = network.processes.dropFirst().first { $0.core.isLeader }
        expectEqual(leader?.core.replicatedLog.voters.sorted(), names.filter(\.isLowercase).map { String($0) })
        expectNil(network.violation)
    }
}
