// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Recovery from the loss of a quorum. The values are those of Consul 1.22.7.
struct PeersFileTests {
    private static let prefix = "Failed to start Consul server: Failed to start Raft: "

    private func messages(of agent: Agent) -> [String] {
        agent.log.entries(from: 0).map(\.line.message)
    }

    @Test func uncommittedWrite_takesEffect() throws {
        let world = try TestWorld(servers: 3)
        let leader = try require(world.leader).name
        try world.inject(.crash(.followers))
        expect(!world.put("a", "1", at: leader))
        expectEqual(world.value(of: "a", at: leader), nil)

        try world.inject(.recover(AgentSelector(stringLiteral: leader)))
        expectEqual(world.value(of: "a", at: leader), "1")
    }

    @Test func lostServers_joinAgain_whenTheyStartWithoutData() throws {
        let world = try TestWorld(servers: 3)
        try world.inject(.crash(["s2", "s3"]))
        try world.inject(.recover("s1"))
        expect(world.put("a", "1", at: "s1"))

        try world.inject(.restart(["s2", "s3"], wipingData: true))
        expect(world.wait { world["s1"].server?.raft.membership.latest.quorum == 2 })
        expectEqual(world.value(of: "a", at: "s3"), "1")
    }

    @Test func recover_isRejected_withoutRaftData() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        expectEqual(world.errorMessage(.recover("c1")), "recover: only works on servers, not on c1")
        try world.inject(.crash(["s2", "s3"]))
        try world.inject(.restart("s1", wipingData: true))
        expectEqual(world.errorMessage(.recover("s1")), "s1 cannot be recovered: it has no Raft data")
    }

    @Test(arguments: [
        ("", "EOF"),
        ("[{", "unexpected EOF"),
        (#"["10.1.0.1:8300"]"#, "json: cannot unmarshal string into Go value of type raft.configEntry"),
        (#"{"id":"a"}"#, "json: cannot unmarshal object into Go value of type []raft.configEntry"),
        (
            #"[{"id":"a","address":"b","non_voter":"false"}]"#,
            "json: cannot unmarshal string into Go struct field configEntry.non_voter of type bool"
        ),
        ("[]", "need at least one voter in configuration: {[]}"),
        (#"[{"address":"b"}]"#, "empty ID in configuration: {[{Voter  b}]}"),
        (#"[{"id":"a"}]"#, "empty address in configuration: {Voter a }"),
        (#"[{"id":"a","address":"b"},{"id":"a","address":"c"}]"#, "found duplicate ID in configuration: a"),
        (
            #"[{"id":"a","address":"b","non_voter":true}]"#,
            "need at least one voter in configuration: {[{Nonvoter a b}]}"
        ),
    ])
    func invalidFile_hasConsulsError(file: String, reason: String) throws {
        var plan = try AgentPlan.development()
        #expect(throws: FormatError(Self.prefix + "recovery failed to parse peers.json: " + reason)) {
            try plan.recover(from: Array(file.utf8))
        }
    }

    // MARK: Data directories

    /// Returns a cluster of three servers, of which only s1 is left. That one finds a file in its data directory.
    private func survivor(finding file: @escaping (Agent) -> String) throws -> TestWorld {
        var plan = try WorldPlan.deployed(
            (1...3).map {
                ("s\($0)", #""server":true,"bootstrap_expect":3"#)
            }
        )

        for number in plan.agents.indices {
            plan.agents[number].durable = DurableState()
        }

        let world = TestWorld(plan)
        try world.inject(.crash(["s2", "s3"]))
        let content = Array(file(world["s1"]).utf8)
        world.cluster.readDataFile = { _, name in name == "raft/peers.json" ? content : nil }
        try world.inject(.restart("s1"))
        return world
    }

    @Test func restart_ingestsTheFile_andDeletesIt() throws {
        let world = try survivor {
            #"[{"ID":"\#($0.identity.nodeID)","address":"127.0.0.1:28300","x":1}]"#
        }
        expect(world.put("a", "1", at: "s1"))
        expect(world.files.contains(.remove(.data, id: "raft/peers.json")))
        expect(
            messages(of: world["s1"]),
            contains: "found peers.json file, recovering Raft configuration..."
        )
        expect(messages(of: world["s1"]), contains: "deleted peers.json file after successful recovery")
    }

    @Test func server_neverLeads_whenTheFileHasAnotherID() throws {
        let world = try survivor { _ in #"[{"id":"typo","address":"127.0.0.1:28300"}]"# }
        expect(!world.wait { world.leader != nil })
    }

    @Test func server_staysDown_whenTheFileIsInvalid() throws {
        let world = try survivor { _ in "[]" }
        expectEqual(world.cluster.links[world["s1"].machine], .dead)
        expectEqual(messages(of: world["s1"]).last, "Error starting agent")
        expect(!world.files.contains(.remove(.data, id: "raft/peers.json")))
    }
}
