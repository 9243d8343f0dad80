// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Agents that restart with another value of `server`.
struct ChangedRoleTests {
    private let world = TestWorld(WorldPlan(agents: [], seed: 3, isMultiProcess: true))
    private let server = #""server":true,"bootstrap_expect":3"#
    private let client = #""server":false"#

    init() throws {
        try world.joinProcesses([("s1", server), ("s2", server), ("s3", server), ("c1", client), ("c2", client)])
    }

    private func voters() throws -> [String] {
        let servers = try world.json("GET", "/v1/operator/raft/configuration?stale", at: "c2").list("Servers")
        return servers.filter { $0["Voter"] == .bool(true) }.map { $0.text("Node") }.sorted()
    }

    @Test(arguments: [false, true])
    func server_losesItsVote_whenItReturnsAsAClient(isLeader: Bool) throws {
        let name = try require(isLeader ? world.leader : world.follower).name
        let others = ["s1", "s2", "s3"].filter { $0 != name }
        try world.restartProcess(name, settings: client)
        try expectEqual(voters(), ["(unknown)"] + others)

        world.advance(by: .seconds(20))
        try expectEqual(voters(), others)
        expectEqual(world.send("GET", "/v1/operator/autopilot/health", at: name)?.status, 200)
    }

    @Test func client_getsAVote_whenItReturnsAsAServer() throws {
        try world.restartProcess("c1", settings: server)
        world.advance(by: .seconds(30))
        try expectEqual(voters(), ["c1", "s1", "s2", "s3"])
        expectEqual(world["c1"].server?.isDurable, world["s1"].server?.isDurable)
        expect(world["c2"].servers.order.contains(world["c1"].number))
    }
}
