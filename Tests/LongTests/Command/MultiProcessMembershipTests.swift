// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import CommandTests
@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Agents with a process each, whose names or addresses repeat, or most of which end.
struct MultiProcessMembershipTests {
    private static let client = #""server":false"#

    private static func server(of count: Int, in datacenter: String = "dc1") -> String {
        #""server":true,"bootstrap_expect":\#(count),"datacenter":"\#(datacenter)""#
    }

    /// Starts a process at the address 127.0.0.`machine`, and gives it time to join.
    @discardableResult
    private func start(
        _ name: String,
        _ settings: String,
        at machine: Int,
        joining contact: Int? = 0,
        in network: ReplicationNetwork
    ) throws -> Int {
        let json = """
            {"node_name": "\(name)", "data_dir": "/none", "bind_addr": "127.0.0.\(machine)",
             "performance": {"raft_multiplier": 1}, \(settings)}
            """

        let configuration = try load([], json: [json], environment: .bareMachine).configuration
        let plan = AgentPlan(configuration, generatedNodeID: network.random.uuid())
        let host = ReplicatedHost(plan, now: network.now)
        let number = network.start(name, isServer: plan.identity.isServer, joining: contact, host: host)
        network.run(for: .milliseconds(200))
        return number
    }

    /// Starts the servers s1, s2 and so on, and after them the client agent c1.
    private func cluster(servers: Int, seed: UInt64 = 1) throws -> ReplicationNetwork {
        let network = ReplicationNetwork(seed: seed)
        network.writes = false
        network.hasFaults = false

        for number in 1...servers {
            try start(
                "s\(number)",
                Self.server(of: servers),
                at: number,
                joining: number == 1 ? nil : 0,
                in: network
            )
        }

        try start("c1", Self.client, at: servers + 1, in: network)
        network.run(for: .seconds(8))
        return network
    }

    /// Returns the members that a process's agent sees, as `name address status`.
    private func members(at number: Int, in network: ReplicationNetwork) throws -> [String] {
        let host = try require(network.processes[number].host)
        return host.world.cluster.membership.members(seenBy: host.agent)
            .map { "\($0.name) \($0.address) \($0.status)" }
            .sorted()
    }

    private func catalog(at number: Int, in network: ReplicationNetwork) throws -> Catalog {
        try require(network.processes[number].host?.agent.server).store.catalog
    }

    private func expectWritesEverywhere(in network: ReplicationNetwork, at line: Int = #line) {
        expectEqual(network.unresponsiveAgents(), [], network.summary, at: line)
        expectEqual(network.violation, nil, at: line)
    }

    // MARK: Addresses and names

    @Test func agent_works_atTheAddressOfADeadOne() throws {
        let network = try cluster(servers: 1)
        network.kill(1)
        try start("b", Self.client, at: 2, in: network)
        expectEqual(network.unresponsiveAgents(within: .seconds(1)), [])

        network.run(for: .seconds(15))
        try expectEqual(
            members(at: 0, in: network),
            ["b 127.0.0.2 alive", "c1 127.0.0.2 failed", "s1 127.0.0.1 alive"]
        )
        expectAtMost(network.processes[0].core.connections.count, 3)
    }

    @Test func server_replacesADeadOne_atItsAddress() throws {
        let network = try cluster(servers: 3)
        network.kill(2)
        let new = try start("new", Self.server(of: 3), at: 3, in: network)

        // While gossip takes both for alive, each displaces the other. The leader's next reconciliation settles that.
        network.run(for: .seconds(90))
        let host = try require(network.processes[new].host)
        let group = host.world.cluster.groupMembers(seenBy: try require(host.agent.server))
        expectEqual(group.document.elements.compactMap { $0["Node"]?.text }.sorted(), ["new", "s1", "s2"])

        network.kill(0)
        expectWritesEverywhere(in: network)
    }

    @Test func servers_keepTheirQuorum_whenEachGetsANewAddress() throws {
        let network = try cluster(servers: 3)
        for number in 0..<3 {
            network.kill(number)
            try start("s\(number + 1)", Self.server(of: 3), at: 10 + number, joining: 3, in: network)
            network.run(for: .seconds(40))
        }

        expectWritesEverywhere(in: network)
        expectEqual(network.processes[3].core.replicatedLog.voters.count, 3)
    }

    @Test(arguments: [client, server(of: 1)])
    func original_staysAMember_whenItsNameIsTaken(settings: String) throws {
        let network = try cluster(servers: 1)
        let before = try members(at: 0, in: network)
        let clone = try start("c1", settings, at: 9, in: network)
        let log = try require(network.processes[clone].host).agent.log.entries(from: 0).map(\.line.message)
        expect(
            log.contains {
                $0.hasPrefix("serf: Node name conflicts with another node at 127.0.0.2:8301")
            }
        )

        network.run(for: .seconds(70))
        try expectEqual(members(at: 0, in: network), before)
        try expectEqual(members(at: 1, in: network), before)
        try expectEqual(members(at: clone, in: network), ["c1 127.0.0.9 alive", "s1 127.0.0.1 alive"])
        try expectEqual(catalog(at: 0, in: network).node(named: "c1")?.value.address, "127.0.0.2")
        try expectEqual(
            catalog(at: 0, in: network).check("serfHealth", onNode: "c1")?.value.status,
            .passing
        )
        expectEqual(network.processes[0].core.replicatedLog.voters.count, 1)
        expectWritesEverywhere(in: network)
    }

    @Test func duplicateServer_getsTheName_afterTheOriginalHasFailed() throws {
        let network = try cluster(servers: 3)
        let clone = try start("s3", Self.server(of: 3), at: 9, in: network)
        network.run(for: .seconds(5))
        try expect(members(at: 0, in: network), contains: "s3 127.0.0.3 alive")

        network.kill(2)
        network.run(for: .seconds(100))
        try expectEqual(members(at: 0, in: network).filter { $0.hasPrefix("s3") }, ["s3 127.0.0.9 alive"])
        try expectEqual(catalog(at: clone, in: network).node(named: "s3")?.value.address, "127.0.0.9")

        network.kill(0)
        expectWritesEverywhere(in: network)
    }

    // MARK: Federations

    @Test func federation_forms_withTheSameNamesInBothDatacenters() throws {
        let network = try cluster(servers: 1)
        let server = try start("s1", Self.server(of: 1, in: "dc2"), at: 5, in: network)
        let client = try start(
            "c1",
            Self.client + #","datacenter":"dc2""#,
            at: 6,
            joining: server,
            in: network
        )

        network.run(for: .seconds(5))
        expectWritesEverywhere(in: network)
        try expectEqual(members(at: client, in: network), ["c1 127.0.0.6 alive", "s1 127.0.0.5 alive"])

        let host = try require(network.processes[server].host)
        expectEqual(host.world.cluster.membership.wanMembers(seenBy: host.agent)?.map(\.name), ["s1.dc1", "s1.dc2"])
        expectEqual(host.world.cluster.agents.map(\.name), ["s1", "c1", "s1.dc2", "c1.dc2"])
    }

    @Test(arguments: Effort.seeds(1))
    func datacenter_continues_whenTheOtherHalfEnds(seed: UInt64) throws {
        let network = try cluster(servers: 3, seed: seed)
        for number in 1...3 {
            let settings = Self.server(of: 3, in: "dc2")
            try start("s\(number)", settings, at: 10 + number, joining: number == 1 ? 0 : 4, in: network)
        }

        network.run(for: .seconds(8))
        for number in 4...6 {
            network.kill(number)
        }

        network.run(for: .seconds(10))
        expect(!network.processes.contains { $0.isRunning && $0.isAlone }, network.summary)
        expectWritesEverywhere(in: network)
    }

    // MARK: The end of most servers

    @Test(arguments: 0..<3)
    func lastServer_continuesUndisturbed_whenTwoLeave(last: Int) throws {
        let network = try cluster(servers: 3)
        let world = network.processes[last].core.localPeer.worldStartedAt
        let leaving = (0..<3).filter { $0 != last }
        for number in leaving {
            network.deliver(number, .proposed(.input(.processLeaving(process: network.processes[number].name))))
        }

        network.run(for: .seconds(13))
        for number in leaving {
            network.kill(number)
        }

        network.run(for: .seconds(3))
        expectEqual(network.processes[last].core.replicatedLog.voters, [network.processes[last].name])
        expectEqual(network.processes[last].core.localPeer.worldStartedAt, world)
    }

    @Test(arguments: Effort.seeds(1))
    func survivor_isRecovered_andTheClientAgentKeepsItsMemory(seed: UInt64) throws {
        let network = try cluster(servers: 3, seed: seed)
        expectWritesEverywhere(in: network)

        let started = network.processes[3].host?.agent.startedAt
        network.kill(1)
        network.kill(2)
        network.run(for: .seconds(20))
        network.kill(0)
        network.run(for: .seconds(2))
        let survivor = try require(network.processes[0].host).agent.identity
        network.restart(0, joining: 3, peersFile: PeersFile.listing([survivor]))
        network.run(for: .seconds(5))
        expectWritesEverywhere(in: network)
        expectEqual(network.processes[3].host?.agent.startedAt, started)
        try expectEqual(members(at: 0, in: network), ["c1 127.0.0.4 alive", "s1 127.0.0.1 alive"])

        network.run(for: .seconds(30))
        try expectEqual(
            members(at: 3, in: network).filter { $0.hasPrefix("s2") },
            ["s2 127.0.0.2 failed"]
        )
    }

    @Test(arguments: Effort.seeds(1))
    func twoSurvivorsOfFive_areRecovered_withTheSameFile(seed: UInt64) throws {
        let network = try cluster(servers: 5, seed: seed)
        let file = PeersFile.listing(network.processes[0...1].compactMap { $0.host?.agent.identity })
        for number in 2...4 {
            network.kill(number)
        }

        network.run(for: .seconds(10))
        for number in 0...1 {
            network.kill(number)
        }

        network.run(for: .seconds(2))
        for number in 0...1 {
            network.restart(number, joining: 5, peersFile: file)
        }

        network.run(for: .seconds(5))
        expectWritesEverywhere(in: network)
    }
}
