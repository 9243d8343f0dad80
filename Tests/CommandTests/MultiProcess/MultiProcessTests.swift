// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Several processes that form one cluster. Here, each process is simulated by a thread.
///
/// They never give up on a slow peer. `ReplicationNetworkTests` tests the timeouts, in virtual time.
@Suite(.live)
struct MultiProcessTests {
    private final class Member: @unchecked Sendable {
        let process: AgentProcess
        let gossip: String
        private var isStopped = false

        init(_ name: String, at port: UInt16? = nil, joining contact: String?, flags: [String] = []) throws {
            let port = try port ?? freePort()
            gossip = "127.0.0.1:\(port)"
            let all = [
                "-node=\(name)",
                "-bind=127.0.0.1",
                "-http-port=0",
                "-dns-port=-1",
                "-grpc-port=-1",
                "-server-port=\(try freePort())",
                "-serf-lan-port=\(port)",
                "-serf-wan-port=-1",
                "-hcl=performance { raft_multiplier = 1 }",
                "-hcl=log_level = \"error\"",
            ]

            let configuration = try load(all + flags + (contact.map { ["-retry-join=\($0)"] } ?? [])).configuration
            let timeouts = ReplicationTimeouts(
                rpcHold: .unlimited,
                leaderLease: .unlimited,
                isolation: .unlimited,
                hang: .unlimited,
                join: .unlimited,
                peering: .unlimited
            )

            process = try AgentProcess(configuration, replicationTimeouts: timeouts) { configuration }
            try process.loop.startThread()
        }

        func stop() {
            guard !isStopped else { return }
            isStopped = true

            let isClosed = Box<Bool>()
            process.loop.perform { [self] in
                process.host.close()
                isClosed.put(true)
            }

            _ = isClosed.take()
            process.loop.stop()
        }

        var blockingQueryCount: Int? {
            let count = Box<Int>()
            process.loop.perform { [self] in count.put(process.host.world.cluster.parked.waiterCount) }
            return count.take()
        }

        /// Sends a request to the agent, or to the control API.
        func sendRequest(_ line: String, _ body: String = "", isControl: Bool = false) throws -> String {
            let address = isControl ? process.host.listeners.controlAddress : process.host.listeners.addresses(of: 0)[0]
            let client = try TestClient(port: try require(address.split(separator: ":").last.flatMap { UInt16($0) }))
            try client.send(
                "\(line) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
                    + body
            )

            return client.readToEnd().split(separator: "\r\n\r\n").dropFirst().joined()
        }

        func waitFor(_ response: String, to line: String, isThere: Bool = true) throws {
            // A process refuses connections while it is joining another world.
            guard MultiProcessTests.eventually({ (try? sendRequest(line))?.contains(response) == isThere }) else {
                throw IOError("\(line) \(isThere ? "lacks" : "still has") \(response): \(try sendRequest(line))")
            }
        }
    }

    /// Polls until the condition is true.
    private static func eventually(_ condition: () throws -> Bool) rethrows -> Bool {
        let deadline = ContinuousClock.now + .unlimited
        while ContinuousClock.now < deadline {
            if try condition() {
                return true
            }
            usleep(100_000)
        }

        return false
    }

    private func stop(_ members: [Member]) {
        for member in members {
            member.stop()
        }
    }

    private func servers() throws -> [Member] {
        let first = try freePort()
        return try (0..<3).map { number in
            try Member(
                "p\(number)",
                at: number == 0 ? first : nil,
                joining: "127.0.0.1:\(first)",
                flags: ["-server", "-bootstrap-expect=3", "-data-dir=\(TemporaryDirectory().path)"]
            )
        }
    }

    @Test func threeProcesses_areOneCluster_andOutliveTheLossOfOne() throws {
        let members = try servers()
        defer { stop(members) }
        for member in members {
            try member.waitFor("127.0.0.1", to: "GET /v1/status/leader")
        }

        try expectEqual(members[0].sendRequest("PUT /v1/kv/a", "1"), "true")
        try expectEqual(members[2].sendRequest("GET /v1/kv/a?raw"), "1")

        members[0].stop()
        try members[1].waitFor("true", to: "PUT /v1/kv/b")
        try members[2].waitFor("1", to: "GET /v1/kv/a?raw")

        // It is critical only until autopilot removes it.
        try members[2].waitFor("p0", to: "GET /v1/health/state/passing", isThere: false)
        // One of them may be an event behind for a moment.
        let agree = try Self.eventually {
            try Set(
                members[1...].map {
                    try $0.sendRequest("GET /sim/v1/trace?lines=0", isControl: true)
                }
            ).count == 1
        }
        expect(agree)
    }

    @Test func resetAndReload_concernTheWholeCluster() throws {
        let members = try servers()
        defer { stop(members) }
        for member in members {
            try member.waitFor("127.0.0.1", to: "GET /v1/status/leader")
        }

        func index(of key: String) throws -> Int {
            let pairs = JSONValue.reading(Array(try members[0].sendRequest("GET /v1/kv/" + key).utf8))
            return try require(Int(pairs?.elements.first?.text("ModifyIndex") ?? ""))
        }

        for _ in 0..<20 {
            try members[0].waitFor("true", to: "PUT /v1/kv/a?flags=1")
            try members[0].waitFor("true", to: "PUT /v1/kv/a")
        }
        let before = try index(of: "a")
        try expect(members[1].sendRequest("PUT /v1/agent/reload").isEmpty)
        try expect(members[2].sendRequest("POST /sim/v1/reset", isControl: true), contains: "now")

        for member in members {
            // The others restart a moment later.
            try expect(Self.eventually { try member.sendRequest("GET /v1/kv/a?stale").isEmpty })
        }

        try members[1].waitFor("true", to: "PUT /v1/kv/b")
        try members[2].waitFor("\"b\"", to: "GET /v1/kv/?keys")
        try expectGreaterThan(index(of: "b"), before)
    }

    @Test func process_rejectsChanges_whenItHasNoMajority() throws {
        let member = try Member("c", joining: nil, flags: ["-data-dir=\(TemporaryDirectory().path)"])
        defer { member.stop() }
        try expectEqual(member.sendRequest("PUT /v1/agent/service/register", #"{"Name":"old"}"#), "")
        let services = try member.sendRequest("GET /v1/agent/services")
        let reloadError = Box<String>()
        member.process.loop.perform { [member] in
            member.process.host.transport?.detach()
            reloadError.put(member.process.reloadConfiguration() ?? "")
        }

        try expect(require(reloadError.take()), contains: "majority")
        for path in ["agent/service/register", "agent/service/deregister/old", "agent/token/agent", "event/fire/e"] {
            try expect(member.sendRequest("PUT /v1/" + path, #"{"Name":"new"}"#), contains: "majority")
        }

        try expect(member.sendRequest("DELETE /sim/v1/faults", isControl: true), contains: "majority")
        try expectEqual(member.sendRequest("GET /v1/agent/services"), services)
    }

    @Test func agentWithInstances_staysAlone() throws {
        let server = try Member("s", joining: nil, flags: ["-dev"])
        defer { server.stop() }
        let client = try Member(
            "c",
            joining: nil,
            flags: ["-data-dir=\(TemporaryDirectory().path)"]
        )
        defer { client.stop() }

        let scale = #"{"kind":"scale","service":"web","count":1}"#
        try expect(server.sendRequest("POST /sim/v1/faults", scale, isControl: true), contains: "scale")
        try expect(!client.sendRequest("PUT /v1/agent/join/\(server.gossip)").isEmpty)
        try expect(
            server.sendRequest("PUT /v1/agent/join/\(client.gossip)"),
            contains: "an agent with instances cannot join"
        )
        try expect(server.sendRequest("GET /sim/v1/instances", isControl: true), contains: "web-1")
    }

    @Test func loneServer_keepsItsData_whenAClientJoins() throws {
        let server = try Member("s", joining: nil, flags: ["-dev"])
        defer { server.stop() }
        try server.waitFor("true", to: "PUT /v1/kv/a")
        let client = try Member(
            "c",
            joining: nil,
            flags: ["-data-dir=\(TemporaryDirectory().path)"]
        )
        defer { client.stop() }
        try expect(client.sendRequest("PUT /v1/agent/join/127.0.0.1:1"), contains: "connection refused")
        try expect(client.sendRequest("PUT /v1/agent/join/\(server.gossip)").isEmpty)

        // Both know each other once the join request has completed.
        try expect(server.sendRequest("GET /v1/agent/members"), contains: #""c""#)
        try expect(client.sendRequest("GET /v1/agent/members"), contains: #""s""#)

        try client.waitFor("\"a\"", to: "GET /v1/kv/a")
    }

    @Test func retryJoin_continues_inASharedWorld() throws {
        let otherPort = try freePort()
        let wan = [
            "-serf-wan-port=\(try freePort())", "-retry-join-wan=127.0.0.1:\(otherPort)", "-retry-interval-wan=1s",
        ]
        let server = try Member("server", joining: nil, flags: ["-dev"] + wan)
        defer { server.stop() }
        let client = try Member(
            "client",
            joining: server.gossip,
            flags: ["-data-dir=\(TemporaryDirectory().path)"]
        )
        defer { client.stop() }

        try server.waitFor("client", to: "GET /v1/catalog/nodes")
        let other = try Member(
            "other",
            joining: nil,
            flags: ["-dev", "-datacenter=dc2", "-serf-wan-port=\(otherPort)"]
        )
        defer { other.stop() }

        try server.waitFor("dc2", to: "GET /v1/catalog/datacenters")
    }

    @Test func blockingQuery_continues_whenAClientJoins() throws {
        let server = try Member("s", joining: nil, flags: ["-dev"])
        defer { server.stop() }
        try server.waitFor("true", to: "PUT /v1/kv/a")
        let index = try require(server.sendRequest("GET /v1/kv/a").firstMatch(of: /"ModifyIndex": (\d+)/)).1
        let response = Box<String>()
        Thread.detachNewThread {
            response.put((try? server.sendRequest("GET /v1/kv/a?raw&index=\(index)")) ?? "the connection broke")
        }
        expect(Self.eventually { server.blockingQueryCount == 1 })

        let data = "-data-dir=\(TemporaryDirectory().path)"
        let client = try Member("c", joining: server.gossip, flags: [data])
        defer { client.stop() }
        try server.waitFor(#""c""#, to: "GET /v1/agent/members")
        try expect(server.sendRequest("PUT /v1/kv/a", "changed"), hasPrefix: "true")
        expectEqual(response.take(), "changed")
    }

    @Test func command_isRunByItsProcessOnly() throws {
        let server = try Member(
            "s",
            joining: nil,
            flags: ["-dev", "-hcl=disable_remote_exec = false"]
        )
        defer { server.stop() }

        let folder = TemporaryDirectory()
        let client = try Member(
            "c",
            joining: server.gossip,
            flags: ["-data-dir=\(folder.path)"]
        )
        defer { client.stop() }

        try server.waitFor(#""c""#, to: "GET /v1/agent/members")
        let session = try require(server.sendRequest("PUT /v1/session/create").firstMatch(of: /"ID": ?"(.+?)"/)).1
        let key = "/v1/kv/_rexec/\(session)"
        let job = #"{"Command": "echo run >> \#(folder.path)/runs", "Wait": 1000000000}"#
        try expect(server.sendRequest("PUT \(key)/job?acquire=\(session)", job), hasPrefix: "true")

        _ = try server.sendRequest(
            "PUT /v1/event/fire/_rexec",
            #"{"Prefix": "_rexec", "Session": "\#(session)"}"#
        )

        try server.waitFor("0", to: "GET \(key)/s/exit?raw")
        // The other process has received the same command, and would be done by now.
        usleep(300_000)
        expectEqual(folder.content("runs"), Array("run\n".utf8))
    }

    @Test func clustersOfTwoProcesses_canBePeered() throws {
        let flags = { (name: String) throws -> [String] in
            ["-dev", "-datacenter=\(name)", "-grpc-tls-port=\(try freePort())"]
        }
        let first = try Member("a", joining: nil, flags: flags("dc1"))
        defer { first.stop() }
        let second = try Member("b", joining: nil, flags: flags("dc2"))
        defer { second.stop() }
        try first.waitFor("true", to: "PUT /v1/kv/a")
        try second.waitFor("true", to: "PUT /v1/kv/b")
        let token = try first.sendRequest("POST /v1/peering/token", #"{"PeerName": "second"}"#)
        let order = token.replacingOccurrences(of: "{", with: #"{"PeerName": "first", "#)
        try expect(second.sendRequest("POST /v1/peering/establish", order), hasPrefix: "{}")

        try second.waitFor(#""State": "ACTIVE""#, to: "GET /v1/peering/first")
        try first.waitFor(#""State": "ACTIVE""#, to: "GET /v1/peering/second")

        // They share nothing else.
        try expect(!second.sendRequest("GET /v1/catalog/datacenters").contains("dc1"))
        try expect(second.sendRequest("GET /v1/kv/a").isEmpty)
    }

    @Test func agentWithMetrics_canEnterASharedWorld() throws {
        let metrics = "-hcl=telemetry { statsd_address = \"127.0.0.1:9\" }"
        let member = try Member("m", joining: nil, flags: ["-dev", metrics])
        defer { member.stop() }
        let name = Box<String>()
        member.process.loop.perform { [member] in
            let host = member.process.host
            host.transport?.enterWorld(seed: 1, at: host.now)
            host.loop.later { name.put(host.ownAgent(0).identity.nodeName) }
        }
        expectEqual(name.take(), "m")
    }

    @Test func otherGossipKey_isRejected() throws {
        let key = { (byte: String) in "-encrypt=" + String(repeating: byte, count: 42) + "E=" }
        let first = try Member("a", joining: nil, flags: ["-dev", key("A")])
        defer { first.stop() }
        let second = try Member("b", joining: nil, flags: ["-dev", key("B")])
        defer { second.stop() }
        try expect(second.sendRequest("PUT /v1/agent/join/\(first.gossip)"), contains: "different 'encrypt' keys")
    }
}
