// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// A cluster in which client agents only log and count member events once their log or metrics are read.
struct LargeClusterTests {
    @Test func agents_knowTheSizeOfTheirCluster_andAreTrackedWhenQueried() throws {
        let world = try TestWorld(servers: 1, clients: 130)
        let cluster = world.cluster
        expectEqual(cluster.agents[5].local.antiEntropy.clusterSize, 131)
        expect(cluster.agents[0].isTracked)
        expect(!cluster.agents[5].isTracked)

        try world.inject(.crash("c130"))
        world.advance(by: .seconds(60))
        expectEqual(cluster.membership.status(of: cluster.agents[130], seenBy: cluster.agents[5]), .failed)
        expectEqual(world.send("GET", "/v1/agent/metrics", at: "c5")?.status, 200)
        expect(cluster.agents[5].isTracked)
        expect(!cluster.agents[6].isTracked)
        expect(cluster.agents[5].metrics.hasCounted(.serfMember, ["join", "lan"]))
        expect(!cluster.agents[6].metrics.hasCounted(.serfMember, ["failed", "lan"]))
    }

    @Test func server_countsSerfsMessages_andItsDegradedProbes() throws {
        let world = try TestWorld(servers: 1, clients: 130)
        let server = world.cluster.agents[0]
        try world.inject(.crash(AgentSelector(stringLiteral: (71...130).map { "c\($0)" }.joined(separator: ","))))
        expectEqual(world.send("PUT", "/v1/event/fire/deploy", at: "s1")?.status, 200)
        world.advance(by: .seconds(40))

        expectEqual(world.send("GET", "/v1/agent/metrics", at: "s1")?.status, 200)
        expect(server.metrics.hasCounted(.serfMessages, ["sent", "lan"]))
        expect(server.metrics.hasCounted(.serfMessages, ["received", "lan"]))
        expect(server.metrics.hasCounted(.memberlistDegraded, ["probe", "lan"]))
    }

    @Test func clientAgent_seesADeath_noSoonerThanTheServers() throws {
        let world = try TestWorld(servers: 1, clients: 130)
        func failed(at name: String) throws -> [String] {
            let members = try world.json("GET", "/v1/agent/members", at: name).elements
            return members.filter { $0["Status"] == .number(4) }.compactMap { $0["Name"]?.text }
        }

        try world.inject(.crash("c130"))
        world.advance(by: .seconds(2))
        expectEqual(try failed(at: "c5"), [])

        world.advance(by: .seconds(20))
        for name in ["s1", "c5", "c6"] {
            expectEqual(try failed(at: name), ["c130"])
        }
    }

    @Test func equalBodies_shareTheirMemory() {
        let last = LastBody()
        func address(_ bytes: [UInt8]) -> UnsafeRawPointer? {
            bytes.withUnsafeBytes(\.baseAddress)
        }

        let first = last.share([UInt8](repeating: 7, count: 2_003))
        expectEqual(address(last.share([UInt8](repeating: 7, count: 2_003))), address(first))

        for place in [0, 1_000, 2_002] {
            var other = last.share(first)
            other[place] = 8
            expectEqual(last.share(other), other)
        }
    }

    @Test func serverList_isShuffledLessOften_withManyAgentsForEachServer() {
        var servers = ServerList()
        var random = SeededRandom(seed: 1)
        servers.add(0)
        let delays = (0..<50).map { _ in servers.rebalanceDelay(members: 5, using: &random) }
        expect(delays.allSatisfy { $0 >= .seconds(120) && $0 < .seconds(180) })
        expectEqual(servers.rebalanceDelay(members: 19_200, using: &random), .seconds(300))
    }

    @Test func serversOfAGroup_shareTheirState() throws {
        let world = try TestWorld(servers: 3)
        expect(world.put("color", "blue", at: "s1"))

        world.advance(by: .seconds(1))
        let stores = world.cluster.serverAgents.compactMap { $0.server?.store }
        expectEqual(stores.map { $0.kv.pairs.count }, [1, 1, 1])
        expect(stores.allSatisfy(\.wasNeverRestored))
        expectEqual(Set(stores.map(\.digest)).count, 1)
    }

}
