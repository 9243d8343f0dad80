// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct MemberReconciliationTests {
    private let leader: TestLeader
    private let autopilot: AutopilotRoutine
    private let routine: MemberReconciliation

    init() throws {
        leader = try TestLeader()
        leader.group.servers = [
            RaftServer(
                suffrage: .voter,
                id: ServerID(leader.identity.nodeID),
                address: leader.identity.serverAddress
            )
        ]

        autopilot = AutopilotRoutine(of: leader)
        routine = MemberReconciliation(of: leader, autopilot)
        leader.members = [(leader.identity, .alive)]
    }

    private func member(_ name: String, isServer: Bool = false) -> AgentIdentity {
        var identity = leader.identity
        identity.nodeName = name
        identity.nodeID = "id of " + name
        identity.address = "10.0.0.9"
        identity.isServer = isServer
        identity.bootstrapsAlone = false
        return identity
    }

    @Test func secondServerThatElectedItself_staysOutsideOfTheGroup() {
        var first = leader.identity
        var second = member("s2", isServer: true)
        first.bootstrapsAlone = true
        second.bootstrapsAlone = true
        leader.members = [(first, .alive), (second, .alive)]
        leader.begin(routine)
        routine.memberChanged(second, to: .alive)
        expectEqual(leader.group.servers.count, 1)
        expectEqual(health("s2"), .passing)
    }

    private func health(_ node: String) -> HealthStatus? {
        leader.store.catalog.check(HealthCheck.serfHealthID, onNode: node)?.value.status
    }

    @Test func memberWithTheLeadersNameInAnotherCase_doesNotDeregisterTheLeader() {
        leader.begin(routine)
        routine.memberChanged(member(leader.identity.nodeName.uppercased()), to: .left)
        expectEqual(health(leader.identity.nodeName), .passing)
    }

    @Test func member_isRegistered_thenCritical_thenGone() {
        leader.begin(routine)
        let client = member("c1")
        routine.memberChanged(client, to: .alive)
        expectEqual(health("c1"), .passing)

        routine.memberChanged(client, to: .failed)
        expectEqual(health("c1"), .critical)

        routine.memberChanged(client, to: .left)
        expectNil(leader.store.catalog.node(named: "c1"))
    }

    @Test func knownState_isNotWrittenAgain() {
        leader.begin(routine)
        routine.memberChanged(member("c1"), to: .alive)
        let count = leader.commands.count
        routine.memberChanged(member("c1"), to: .alive)
        expectEqual(leader.commands.count, count)
    }

    @Test func server_joinsTheGroupWithoutAVote_andLeavesIt() {
        leader.begin(routine)
        let server = member("s2", isServer: true)
        leader.knownServers = [leader.identity, server].map { identity in
            AutopilotTracker.KnownServer(
                id: ServerID(identity.nodeID),
                name: identity.nodeName,
                status: .alive,
                version: "",
                meta: nil
            )
        }

        routine.memberChanged(server, to: .alive)
        expectEqual(leader.group.server(ServerID(server.nodeID))?.suffrage, .nonvoter)

        routine.memberChanged(server, to: .left)
        expectEqual(leader.group.servers.count, 1)
    }

    @Test func serverWithANewAddress_keepsItsPlaceInTheGroup() {
        leader.begin(routine)
        var server = member("s2", isServer: true)
        leader.group.servers.append(
            RaftServer(suffrage: .nonvoter, id: ServerID(server.nodeID), address: "10.0.0.8:8300")
        )
        leader.knownServers = [server].map { identity in
            AutopilotTracker.KnownServer(
                id: ServerID(identity.nodeID),
                name: identity.nodeName,
                status: .alive,
                version: "",
                meta: nil
            )
        }

        server.address = "10.0.0.10"
        routine.memberChanged(server, to: .alive)
        expectEqual(leader.group.server(ServerID(server.nodeID))?.address, server.serverAddress)
    }

    @Test func leader_neverRemovesItself() {
        leader.begin(routine)
        routine.memberChanged(leader.identity, to: .left)
        expect(leader.store.catalog.node(named: leader.identity.nodeName) != nil)
        expectEqual(leader.group.servers.count, 1)
    }

    @Test func reapedMember_isDeregistered_atTheNextInterval() {
        leader.begin(routine)
        routine.memberChanged(member("c1"), to: .alive)
        leader.advance(by: .seconds(59))
        expectEqual(health("c1"), .passing)
        leader.advance(by: .seconds(1))
        expectNil(leader.store.catalog.node(named: "c1"))
    }

    @Test func externalNode_isNotRemoved() {
        leader.begin(routine)
        leader.propose(.register(RegisterCommand(node: Node(name: "external"))))
        leader.advance(by: .seconds(120))
        expect(leader.store.catalog.node(named: "external") != nil)
    }
}
