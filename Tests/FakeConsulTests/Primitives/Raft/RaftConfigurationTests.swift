// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulPrimitives

struct RaftConfigurationTests {
    private let three = NodeHarness.configuration(3)
    private let s4 = ServerID("s4")

    @Test func quorum_isTheMajorityOfVoters() throws {
        expectEqual((1...5).map { NodeHarness.configuration($0).quorum }, [1, 2, 2, 3, 3])
        try expectEqual(three.applying(.addNonvoter(s4, address: "a:1")).quorum, 2)
    }

    @Test func addVoter_promotesOrMoves() throws {
        let added = try three.applying(.addNonvoter(s4, address: "a:1"))
        expectEqual(added.server(s4)?.suffrage, .nonvoter)
        try expectEqual(
            added.applying(.addVoter(s4, address: "b:1")).server(s4),
            RaftServer(suffrage: .voter, id: s4, address: "b:1")
        )
        try expectEqual(
            three.applying(.addVoter(NodeHarness.s2, address: "b:1")).server(NodeHarness.s2)?.address,
            "b:1"
        )
    }

    @Test func addNonvoter_keepsAnExistingVote() throws {
        let moved = try three.applying(.addNonvoter(NodeHarness.s2, address: "b:1"))
        expectEqual(
            moved.server(NodeHarness.s2),
            RaftServer(suffrage: .voter, id: NodeHarness.s2, address: "b:1")
        )
    }

    @Test func demoteAndRemove_ignoreUnknownServers() throws {
        try expectEqual(three.applying(.demoteVoter(s4)), three)
        try expectEqual(three.applying(.remove(s4)), three)
        try expectEqual(three.applying(.demoteVoter(NodeHarness.s2)).hasVote(NodeHarness.s2), false)
        try expectEqual(three.applying(.remove(NodeHarness.s2)).contains(NodeHarness.s2), false)
    }

    @Test func invalidConfigurations_areRejectedWithGosMessages() {
        let one = NodeHarness.configuration(1)
        #expect(throws: RaftError("need at least one voter in configuration: {[{Nonvoter s1 10.0.0.1:8300}]}")) {
            try one.applying(.demoteVoter(NodeHarness.s1))
        }
        #expect(throws: RaftError("need at least one voter in configuration: {[]}")) {
            try one.applying(.remove(NodeHarness.s1))
        }
        #expect(throws: RaftError("found duplicate address in configuration: 10.0.0.1:8300")) {
            try one.applying(.addVoter(s4, address: "10.0.0.1:8300"))
        }
        #expect(throws: RaftError("empty address in configuration: {Voter s4 }")) {
            try one.applying(.addVoter(s4, address: ""))
        }
        #expect(throws: RaftError("empty ID in configuration: {[{Voter s1 10.0.0.1:8300} {Voter  a:1}]}")) {
            try one.applying(.addVoter(ServerID(""), address: "a:1"))
        }
    }
}
