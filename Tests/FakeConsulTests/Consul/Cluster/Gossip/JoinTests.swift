// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// `/v1/agent/join/` and `retry_join`; texts are memberlist's.
struct JoinTests {
    private static let multi = "1 error occurred:\n\t* "

    @Test(arguments: [
        ("127.0.0.1", ""),
        ("localhost", ""),
        ("n1", ""),
        ("127.0.0.1:SERF", ""),
        ("127.0.0.9", "Failed to join 127.0.0.9:SERF: dial tcp 127.0.0.9:SERF: connect: connection refused"),
        ("n1:1", "Failed to join 127.0.0.1:1: dial tcp 127.0.0.1:1: connect: connection refused"),
        ("999.1.1.1", "Failed to resolve 999.1.1.1: lookup 999.1.1.1: no such host"),
        ("db.example:8301", "Failed to resolve db.example:8301: lookup db.example: no such host"),
        ("[::9]", "Failed to join [::9]:SERF: dial tcp [::9]:SERF: connect: connection refused"),
        ("[::1]:x", #"Failed to resolve [::1]:x: strconv.ParseUint: parsing "x": invalid syntax"#),
        ("[::1", "Failed to resolve [::1: address [::1: missing ']' in address"),
        ("a:b:c", "Failed to resolve a:b:c: lookup a:b:c: no such host"),
    ])
    func join_takesNamesAndAddresses(_ address: String, _ failure: String) throws {
        let world = try TestWorld(flags: ["-dev"], json: #"{"node_name":"n1"}"#)
        let port = String(world.world.cluster.agents[0].identity.serfLANPort)
        let address = address.replacing("SERF", with: port)
        let failure = failure.replacing("SERF", with: port)
        let response = world.text("PUT", "/v1/agent/join/\(address)")

        if failure.isEmpty {
            expectEqual(response.status, 200)
            expect(response.text.isEmpty)
        } else {
            expectEqual(response.status, 500)
            expectEqual(response.text, Self.multi + failure + "\n\n")
        }
    }

    @Test func agentWithAnIPv6Address_canBeJoined() throws {
        let world = try TestWorld(flags: ["-dev"], json: #"{"bind_addr":"::1"}"#)
        let identity = world.cluster.agents[0].identity
        for address in ["::1", "[::1]", "[0::1]:\(identity.serfLANPort)", "::1?wan=1"] {
            expectEqual(world.text("PUT", "/v1/agent/join/\(address)").status, 200, address)
        }

        // The other processes of a cluster connect to this address.
        expectEqual(PeerHello(identity, startingAt: world.now).address, "[::1]:\(identity.serfLANPort)")
    }

    private static func lines(_ cluster: Cluster) -> [String] {
        cluster.agents[0].log.entries(from: 0).map(\.text).filter {
            $0.contains("oin") && !$0.contains("serf: ")
        }
    }

    @Test func retryJoin_logsEachAttempt_andGivesUp() throws {
        let world = try TestWorld(json: #"{"retry_join":["other"],"retry_interval":"30s","retry_max":2}"#)
        world.advance(by: .seconds(200))
        let lines = Self.lines(world.world.cluster)
        expectEqual(lines.first?.hasSuffix("[INFO]  agent: Joining cluster...: cluster=LAN"), true)
        expectEqual(lines.count { $0.contains("[WARN]  agent: Join cluster failed, will retry") }, 2)
        expectEqual(lines.count { $0.contains("[WARN]  agent: (LAN) couldn't join: number_of_nodes=0") }, 3)

        let end = #"[ERROR] agent: Retry join failed: error="agent: max join LAN retry exhausted, exiting""#
        expectEqual(lines.last?.contains(end), true, "\(lines)")
    }

    @Test func retryJoin_succeeds_inACluster() throws {
        let world = try TestWorld(servers: 3, clients: 1, json: #"{"retry_join":["other"]}"#)
        world.advance(by: .seconds(5))
        let lines = Self.lines(world.world.cluster)
        let message = "[INFO]  agent: Join cluster completed. Synced with initial agents: cluster=LAN num_agents=3"
        expect(lines.contains { $0.hasSuffix(message) }, "\(lines)")
    }

    /// An agent outside of the allowed networks still finds the others, but they ignore it.
    @Test func allowedNetworks_keepMembersOut() throws {
        let world = try TestWorld(
            servers: 3,
            clients: 1,
            json: #"{"serf_lan_allowed_cidrs":["127.0.0.0/30"]}"#
        )

        world.advance(by: .seconds(60))
        let cluster = world.cluster
        let message = "memberlist: Rejected node c1 (127.0.0.4): 127.0.0.4 is not allowed"
        expectEqual(cluster.agents.map { cluster.membership.members(seenBy: $0).count }, [3, 3, 3, 4])
        expect(cluster.agents[0].log.entries(from: 0).contains { $0.text.contains(message) })
    }
}
