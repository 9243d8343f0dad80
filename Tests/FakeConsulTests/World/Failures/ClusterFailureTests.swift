// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// The rows of the catalogue whose cause a cluster can have, as its clients see them.
struct ClusterFailureTests {
    @Test func noLeader_isALostQuorum() throws {
        let world = try TestWorld(servers: 3)
        let setup = try world.world.produce(.noLeader)
        world.advance(by: .seconds(15))
        let response = try require(world.send("GET", "/v1/kv/a", at: world.follower.name))
        expectEqual(response.status, 500)
        expectEqual(response.text, "No cluster leader")

        world.world.end(setup)
        expect(world.wait { world.leader != nil })

        // Gossip may take half a minute to notify all members that the servers are back.
        world.advance(by: .seconds(35))
        let written = world.send("PUT", "/v1/kv/a", "one", at: "s1")
        expectEqual(written?.text.hasPrefix("true"), true, "\(String(describing: written))")
    }

    @Test func wrappedError_isALeaderThatEndsItsCalls() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let setup = try world.world.produce(.wrappedError)
        let response = try require(world.send("PUT", "/v1/kv/a", at: world.follower.name))
        expectEqual(response.status, 500)
        expectEqual(response.text, "rpc error making call: EOF")

        world.world.end(setup)
        expect(world.put("a", "one", at: world.follower.name))
    }

    @Test func leadershipLost_isALeaderThatIsCutOff() throws {
        let world = try TestWorld(servers: 3)
        let leader = try require(world.leader?.name)
        let setup = try world.world.produce(.leadershipLost)
        let response = try require(world.send("PUT", "/v1/kv/a", at: leader))
        expectEqual(response.status, 500)
        expectEqual(response.text, "raft apply failed: leadership lost while committing log")

        world.world.end(setup)
        expect(world.wait { world.leader != nil })
    }

    @Test func noLeaderInStatus_isTheSameCause() throws {
        let world = try TestWorld(servers: 3)
        _ = try world.world.produce(.noLeaderInStatus)
        world.advance(by: .seconds(15))
        let response = try require(world.send("GET", "/v1/status/leader", at: world.follower.name))
        expectEqual(response.status, 200)
        expect(response.text, hasPrefix: "\"\"")
    }

    @Test func noServers_isAClientAgentAlone() throws {
        let world = try TestWorld(servers: 3, clients: 1)
        let setup = try world.world.produce(.noServers)
        world.advance(by: .seconds(60))
        let response = try require(world.send("GET", "/v1/kv/a", at: "c1"))
        expectEqual(response.status, 500)
        expectEqual(response.text, "No known Consul servers")

        world.world.end(setup)
        expect(world.cluster.faults.active.isEmpty)
    }

    @Test func staleFollower_lags() throws {
        let world = try TestWorld(servers: 3)
        expect(world.put("a", "one", at: "s1"))

        world.advance(by: .seconds(1))
        _ = try world.world.produce(.staleFollower)
        let follower = world.follower.name
        expect(world.put("a", "two", at: "s1"))

        world.advance(by: .seconds(5))
        expectEqual(world.value(of: "a", at: follower), "one")

        world.advance(by: .seconds(30))
        expectEqual(world.value(of: "a", at: follower), "two")
    }

    @Test func oldLeader_isCutOff_andAnotherLeads() throws {
        let world = try TestWorld(servers: 3)
        let old = try require(world.leader)
        let setup = try world.world.produce(.oldLeader)
        expect(world.wait { world.leader.map { $0 !== old } ?? false })
        world.world.end(setup)
        expect(world.wait { !old.isLeading })
    }

    @Test func grayServer_returnsErrors_andTheOthersDoNot() throws {
        let world = try TestWorld(servers: 3)
        _ = try world.world.produce(.grayServer)
        let statuses = ["s1", "s2", "s3"].compactMap {
            world.send("GET", "/v1/catalog/nodes", at: $0)?.status
        }
        expectEqual(statuses.count { $0 == 500 }, 1)
        expectEqual(statuses.count, 3)
    }

    @Test(arguments: [0, 1])
    func gossipFlap_makesSerfHealthFlap_untilItEnds(_ clients: Int) throws {
        let world = try TestWorld(servers: 3, clients: clients)
        let setup = try world.world.produce(.gossipFlap)
        let isCritical = {
            world.leader.flatMap { world.send("GET", "/v1/health/state/critical", at: $0.name) }?.text.contains(
                "serfHealth"
            ) ?? false
        }

        for _ in 0..<3 {
            expect(world.wait(until: isCritical))
            expect(world.wait { !isCritical() })
        }

        expect(world.wait(until: isCritical))
        world.world.end(setup)
        expect(world.wait { !isCritical() })
        expect(!world.wait(until: isCritical))
    }

    @Test func sessionsLast_throughAnElection() throws {
        let world = try TestWorld(servers: 3)
        let old = try require(world.leader)
        _ = try world.world.produce(.sessionsLast)
        expect(world.wait { world.leader.map { $0 !== old } ?? false })
    }

    /// Services register with client agents, and ACLs do not stop the simulation itself.
    @Test func agentsThatForget_areThoseOfTheClients() throws {
        let acl = #"{"acl":{"enabled":true,"default_policy":"deny","tokens":{"initial_management":"root"}}}"#
        let world = try TestWorld(servers: 3, clients: 1, json: acl)
        func request(_ method: String, _ target: String, _ body: String = "") -> String {
            let id = world.submit(method, target + "?token=root", body, at: "c1")
            let response = world.takeResponse(to: id, within: .seconds(10))
            return String(decoding: response?.response.body ?? [], as: UTF8.self)
        }

        _ = request(
            "PUT",
            "/v1/agent/service/register",
            #"{"Name":"web","Check":{"TTL":"1h","Status":"passing"}}"#
        )

        let session = request("PUT", "/v1/session/create")
        expect(session, contains: "ID", "\(session)")

        for (failure, target, text) in [
            (FailureMode.checksCritical, "/v1/agent/checks", "TTL expired"),
            (.maintenance, "/v1/agent/checks", "_node_maintenance"),
            (.sessionGone, "/v1/session/list", "[]"),
            (.unknownService, "/v1/agent/services", "{}"),
        ] {
            try world.world.fail(failure)
            world.advance(by: .seconds(1))
            expect(request("GET", target).contains(text), "\(failure.name)")
        }
    }

    @Test func datacenterCut_isAPartitionOfDatacenters() throws {
        let world = try TestWorld(datacenters: "dc1=1,dc2=1")
        try expectEqual(require(world.send("GET", "/v1/catalog/nodes?dc=dc2", at: "s1")).status, 200)

        _ = try world.world.produce(.datacenterCut)
        world.advance(by: .seconds(120))
        let response = try require(world.send("GET", "/v1/catalog/nodes?dc=dc2", at: "s1"))
        expectEqual(response.status, 500)
        expect(
            [
                "Remote DC has no server currently reachable",
                "No path to datacenter",
            ].contains(response.text),
            "\(response.text)"
        )
    }

    @Test func fake_failsByName_andEnds() async throws {
        let consul = try await FakeConsul.start(.init(seed: 1))
        let failure = try await consul.inject(.aclNotFound)
        try await expectEqual(consul.send("GET", "/v1/kv/a").text, "ACL not found")
        await failure.undo()
        try await expectEqual(consul.send("GET", "/v1/kv/a").status, 404)
        await consul.stop()
    }
}

extension Agent {
    fileprivate var isLeading: Bool { server?.isLeader ?? false }
}
