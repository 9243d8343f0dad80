// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct ClusterPlanTests {
    private func plans(_ flags: [String], json: String = "{}", seed: UInt64 = 1) throws -> [AgentPlan] {
        WorldPlan(try load(flags, json: [json]).configuration, seed: seed).agents
    }

    @Test func loneAgent_isAsConfigured() throws {
        let plan = try require(plans(["-dev", "-node=me", "-sim-servers=1"]).first)
        expectEqual(plan.name, "me")
        expectEqual(plan.identity.nodeName, "me")
        expect(plan.bootstrapsAlone)
        expectEqual(plan.configuration.ports, AgentConfiguration.development.ports)

        let client = try require(plans(["-data-dir=/d", "-node=me"]).first)
        expect(!client.identity.isServer)
        expectEqual(client.expectedServers, 0)
        expectEqual(client.configuration.identity.dataDirectory, "/d")

        // Configured as a cluster of one, it becomes the leader.
        try expect(plans(["-data-dir=/d", "-sim-servers=1"])[0].bootstrapsAlone)
        try expect(!plans(["-data-dir=/d", "-server"])[0].bootstrapsAlone)
    }

    @Test func names_areCountedInEachDatacenter() throws {
        let plans = try plans(["-dev", "-sim-datacenters=dc1=3+2,dc2=2"])
        expectEqual(plans.map(\.name), ["s1", "s2", "s3", "c1", "c2", "s1.dc2", "s2.dc2"])
        expectEqual(plans.map(\.identity.nodeName), ["s1", "s2", "s3", "c1", "c2", "s1", "s2"])
        expectEqual(plans.map(\.identity.datacenter), ["dc1", "dc1", "dc1", "dc1", "dc1", "dc2", "dc2"])
        expectEqual(plans.map(\.identity.isServer), [true, true, true, false, false, true, true])
        expectEqual(plans.map(\.configuration.server.isEnabled), plans.map(\.identity.isServer))
        expectEqual(
            plans.map(\.configuration.identity.primaryDatacenter),
            plans.map(\.identity.datacenter)
        )

        let named = try self.plans(
            ["-dev", "-sim-datacenters=dc1=1,dc2=1"],
            json: #"{"primary_datacenter": "dc1"}"#
        )
        expectEqual(named.map(\.configuration.identity.primaryDatacenter), ["dc1", "dc1"])
    }

    @Test func addressesAndPorts_goByRule() throws {
        let plans = try plans(["-dev", "-sim-servers=3", "-sim-clients=600"])
        expectEqual(plans[0...2].map(\.identity.address), ["127.0.0.1", "127.0.0.2", "127.0.0.3"])
        expectEqual(plans[1].identity.node.taggedAddresses?["lan_ipv4"], "127.0.0.2")
        expectEqual(plans[253].identity.address, "127.0.0.254")
        expectEqual(plans[254].identity.address, "127.0.1.1")
        expectEqual(Set(plans.map(\.identity.address)).count, 603)
        expectEqual(Set(plans.map(\.identity.serverAddress)).count, 603)
        expect(plans.allSatisfy { $0.identity.serfLANPort == 8301 })
        expectEqual(plans[0...2].map(\.configuration.ports.http), [8500, 9500, 10500])
        expectEqual(plans[0...2].map(\.configuration.ports.dns), [8600, 9600, 10600])
        expectEqual(plans[24...26].map(\.configuration.ports.http), [32500, 8510, 9510])
        expectEqual(plans[250].configuration.addresses.http, [.ip(.loopbackV4, port: 0)])
    }

    @Test(arguments: [[8500, 8501, 8600], [18500, 18501, 18600]])
    func ports_stayBelowTheEphemeralRange_andNeverClash(first: [Int]) {
        let ports: [Int] = (0..<1_000).flatMap { number in first.map { ClusterPlan.port($0, of: number) } }
        let fixed = ports.filter { $0 != 0 }
        expect(!ports.prefix(100 * first.count).contains(0))
        expectEqual(fixed.filter { $0 >= 32_768 }, [])
        expectEqual(Set(fixed).count, fixed.count)
    }

    @Test func highPorts_ofTheFirstAgents_areAThousandApart() {
        expectEqual((0..<3).map { ClusterPlan.port(31_500, of: $0) }, [31_500, 32_500, 33_500])
        expectEqual((0..<3).map { ClusterPlan.port(64_500, of: $0) }, [64_500, 65_500, 0])
    }

    @Test func disabledPorts_stayDisabled_andTakenPortsAreReplaced() throws {
        let free = try plans(["-dev", "-sim-servers=3", "-http-port=0", "-dns-port=-1"])
        expectEqual(
            free.map(\.configuration.addresses.http),
            Array(repeating: [.ip(.loopbackV4, port: 0)], count: 3)
        )
        expectEqual(free.map(\.configuration.addresses.dns), [[], [], []])

        let close = try plans(["-dev", "-sim-servers=3", "-http-port=8600", "-dns-port=9600"])
        expectEqual(
            close.map(\.configuration.addresses.http),
            [[.ip(.loopbackV4, port: 8600)], [.ip(.loopbackV4, port: 0)], [.ip(.loopbackV4, port: 0)]]
        )

        let unix = try plans(
            ["-dev", "-sim-servers=2"],
            json: #"{"addresses": {"http": "unix:///tmp/c.sock"}}"#
        )
        expectEqual(
            unix.map(\.configuration.addresses.http),
            [[.unix("/tmp/c.sock")], [.unix("/tmp/c.sock-s2")]]
        )
    }

    @Test func firstAgent_keepsItsAddress() throws {
        let plans = try plans(["-data-dir=/d", "-sim-servers=2", "-bind=127.0.0.2"])
        expectEqual(plans.map(\.identity.address), ["127.0.0.2", "127.0.0.1"])
    }

    @Test func nodeIDs_followFromSeedAndName() throws {
        let three = try plans(["-dev", "-sim-servers=3"])
        let five = try plans(["-dev", "-sim-servers=5", "-sim-clients=1"])
        expectEqual(three.map(\.identity.nodeID), five.prefix(3).map(\.identity.nodeID))
        expectEqual(Set(five.map(\.identity.nodeID)).count, 6)
        try expectNotEqual(
            plans(["-dev", "-sim-servers=3"], seed: 2)[0].identity.nodeID,
            three[0].identity.nodeID
        )
    }

    @Test func servers_waitForEachOther() throws {
        try expectEqual(plans(["-dev", "-sim-servers=3"]).map(\.expectedServers), [3, 3, 3])
        let kept = try plans(["-data-dir=/d", "-sim-datacenters=dc1=3,dc2=1"])
        expectEqual(kept.map(\.expectedServers), [3, 3, 3, 1])
        expectEqual(kept.map(\.configuration.server.bootstrap), [false, false, false, true])
        expectEqual(
            kept.map(\.configuration.identity.dataDirectory),
            ["/d/s1", "/d/s2", "/d/s3", "/d/s1.dc2"]
        )

        // One that never comes about is a case to test, too.
        try expectEqual(
            plans(["-data-dir=/d", "-sim-servers=3", "-bootstrap-expect=5"]).map(\.expectedServers),
            [5, 5, 5]
        )
    }

    @Test func definitions_areTheFirstAgents() throws {
        let json = #"{"services": [{"name": "web"}], "checks": [{"name": "c", "ttl": "1s"}], "node_meta": {"a": "b"}}"#
        let plans = try plans(["-dev", "-sim-servers=2", "-sim-clients=1"], json: json)
        expectEqual(plans.map(\.configuration.services.count), [1, 0, 0])
        expectEqual(plans.map(\.configuration.nodeChecks.count), [1, 0, 0])
        expect(plans.allSatisfy { $0.identity.nodeMeta == ["a": "b"] })
    }

    @Test func clients_haveTheDefaultsOfClientAgents() throws {
        let plans = try plans(["-data-dir=/d", "-sim-clients=1"])
        expectEqual(plans.map(\.configuration.leave.onTerminate), [false, true])
        expectEqual(plans.map(\.configuration.leave.skipOnInterrupt), [true, false])
        expectEqual(plans.map(\.configuration.ports.grpcTLS), [8503, -1])
        expect(!plans[1].configuration.server.bootstrap)
        expectEqual(plans[1].configuration.server.bootstrapExpect, 0)
    }
}
