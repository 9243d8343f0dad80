// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct AgentDirectoryTests {
    /// Five servers and two clients in dc1, three servers in dc2; s2 and s1.dc2 lead.
    static let world = AgentDirectory(
        members: (1...5).map { member("s\($0)", leads: $0 == 2) } + [member("c1"), member("c2")]
            + (1...3).map { member("s\($0).dc2", in: "dc2", leads: $0 == 1) }
    )

    static func member(
        _ name: String,
        in datacenter: String = "dc1",
        leads: Bool = false,
        runs: Bool = true
    ) -> AgentDirectory.Member {
        AgentDirectory.Member(
            name: name,
            datacenter: datacenter,
            isServer: name.hasPrefix("s"),
            isLeader: leads,
            isRunning: runs
        )
    }

    private func names(_ selector: AgentSelector, seed: UInt64 = 1) throws -> [String] {
        var resolver = SelectorResolver(at: Self.world, random: SeededRandom(seed: seed))
        return try resolver.agents(selector).map { Self.world.members[$0].name }
    }

    @Test func roles_nameTheirAgents() throws {
        try expectEqual(names(.leader), ["s2", "s1.dc2"])
        try expectEqual(names(.leader.in("dc1")), ["s2"])
        try expectEqual(names(.followers.in("dc1")), ["s1", "s3", "s4", "s5"])
        try expectEqual(names(.servers.in("dc2")), ["s1.dc2", "s2.dc2", "s3.dc2"])
        try expectEqual(names(.clients), ["c1", "c2"])
        try expectEqual(names(.all).count, 10)
    }

    @Test func name_isOneAgent() throws {
        try expectEqual(names(.named("s1")), ["s1"])
        try expectEqual(names(.named("s1.dc2")), ["s1.dc2"])
        try expectEqual(names(.named("s1").in("dc2")), ["s1.dc2"])
    }

    @Test(arguments: 0..<20)
    func minorityAndMajority_areTheTwoPartsOfOneDraw(_ seed: UInt64) throws {
        var resolver = SelectorResolver(at: Self.world, random: SeededRandom(seed: seed))
        let minority = try resolver.agents(.minority.in("dc1"))
        let majority = try resolver.agents(.majority.in("dc1"))
        expectEqual(minority.count, 2)
        expectEqual(majority.count, 3)
        expectEqual((minority + majority).sorted(), [0, 1, 2, 3, 4])
        try expect(Set(majority).isSuperset(of: resolver.agents(.leader.in("dc1"))))
    }

    @Test func draws_followTheSeed() throws {
        let draws = try (0..<20).map { try names(.follower.in("dc1"), seed: $0) }
        try expectEqual((0..<20).map { try names(.follower.in("dc1"), seed: $0) }, draws)
        expectGreaterThan(Set(draws).count, 1)
    }

    @Test func client_isOneOfTheClientAgents() throws {
        let draws = try (0..<20).map { try names(.client.in("dc1"), seed: $0) }
        expect(Set(draws.flatMap { $0 }).isSubset(of: try names(.clients.in("dc1"))))
        expect(draws.allSatisfy { $0.count == 1 })
    }

    @Test func follower_isOneThatRuns_andTheSameInAllOfAFault() throws {
        let directory = AgentDirectory(members: [
            Self.member("s1", leads: true),
            Self.member("s2", runs: false),
            Self.member("s3"),
        ])

        for seed in 0..<10 {
            var resolver = SelectorResolver(at: directory, random: SeededRandom(seed: UInt64(seed)))
            try expectEqual(resolver.agents(.follower), [2])
            try expectEqual(resolver.agents(.follower), [2])
        }
    }

    @Test func selectorList_isTheUnionOfItsAgents() throws {
        try expectEqual(names("s1,s2"), ["s1", "s2"])
        try expectEqual(names(["s1", "s1", .clients]), ["s1", "c1", "c2"])
        try expectEqual(names(["leader", "s3"] as AgentSelector), ["s2", "s3", "s1.dc2"])
        #expect(throws: FakeConsulError.self) { try names("s1,s9") }
    }

    @Test func leaderSelector_isRejected_duringAnElection() {
        var resolver = SelectorResolver(
            at: AgentDirectory(members: [Self.member("s1"), Self.member("s2")]),
            random: SeededRandom(seed: 1)
        )
        #expect { try resolver.agents(.leader) } throws: {
            "\($0)" == "there is no leader yet; the agents are s1, s2"
        }
    }

    @Test func error_listsTheAgents() {
        #expect { try names("s9") } throws: {
            "\($0)" == #"no agent matches "s9"; the agents are s1, s2 (leader), s3, s4, s5, c1, c2, "#
                + "s1.dc2 (leader), s2.dc2, s3.dc2"
        }
        #expect { try names("leader@dc3") } throws: {
            "\($0)" == #"unknown datacenter "dc3"; the datacenters are dc1, dc2"#
        }
        #expect(throws: FakeConsulError.self) { try names(.clients.in("dc2")) }
    }

    @Test func metadataError_listsTheValuesOrTheKeys() {
        var members = [Self.member("s1"), Self.member("c1"), Self.member("s1.dc2", in: "dc2")]
        members[0].meta = ["rack": "r2", "zone": "a"]
        members[1].meta = ["rack": "r1"]
        let hints = [
            ("meta:rack=r3", "the values of rack are r1, r2"),
            ("meta:row=1", "the metadata keys are rack, zone"),
            ("meta:rack=r1@dc2", "no agent has node metadata"),
        ]

        for (text, hint) in hints {
            var resolver = SelectorResolver(at: AgentDirectory(members: members), random: SeededRandom(seed: 1))
            #expect { try resolver.agents(AgentSelector(text)) } throws: {
                "\($0)" == "no agent matches \"\(text)\"; \(hint)"
            }
        }
    }

    @Test func minority_isRejected_withFewerThanTwoServers() {
        for members in [[Self.member("s1", leads: true)], [Self.member("c1")]] {
            var resolver = SelectorResolver(at: AgentDirectory(members: members), random: SeededRandom(seed: 1))
            #expect(throws: FakeConsulError.self) { try resolver.agents(.minority) }
        }
    }
}
