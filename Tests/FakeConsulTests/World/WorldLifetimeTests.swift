// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Scheduled work must not keep a world alive, and must not run for an object that is gone.
struct WorldLifetimeTests {
    private final class Owner {}

    private struct WeakReference {
        let name: String
        weak var object: AnyObject?
    }

    @Test func world_isDeallocated_withWorkInFlight() throws {
        var references: [WeakReference] = []

        do {
            let world = try TestWorld(datacenters: "dc1=1+1,dc2=1", json: #"{"recursors": ["10.9.9.1"]}"#)
            let server = world.cluster.agents[0]
            let secondary = try require(world.cluster.leader(of: "dc2"))
            let client = try require(world.cluster.agents.first { !$0.identity.isServer })
            try peer(server, with: secondary, in: world)

            // A blocking query for a leaf waits for its renewal, and watches the roots.
            let leaf = "/v1/agent/connect/ca/leaf/web"
            let index = try require(world.send("GET", leaf, at: server.name)?.header("X-Consul-Index"))
            _ = world.submit("GET", "\(leaf)?index=\(index)", at: server.name)

            // A recursor never responds, a rule delays a response, and a frozen agent holds a request and a query.
            let question = try Self.question("example.com")
            expectNil(world.sendDNS(question))
            try world.add(WireRule(RequestMatch(path: "/v1/kv/*"), .delay(.seconds(9))), for: .seconds(9))
            _ = world.submit("GET", "/v1/kv/delayed", at: server.name)
            try world.inject(.pause(.named(client.name)))
            _ = world.submit("GET", "/v1/agent/self", at: client.name)
            world.embedded.sendDNS(question, at: client.number) { _ in }
            world.advance(by: .seconds(1))
            expectEqual(world.resolverCalls.count, 1)
            expectEqual(world.world.wire.interceptions.count, 1)

            // A DNS lookup and a signing request are on their way to another datacenter.
            expectNil(world.sendDNS(try Self.question("consul.service.dc2.consul")))
            _ = world.submit("GET", "/v1/agent/connect/ca/leaf/db?dc=dc2", at: server.name)

            let objects: KeyValuePairs<String, AnyObject?> = [
                "driver": world.embedded,
                "world": world.world,
                "cluster": world.cluster,
                "server": server,
                "client": client,
                "DNS responder": world.world.dns,
                "peering streams": secondary.peerings,
                "secondary CA": secondary.authority,
                "leaf certificates": server.leaves,
            ]
            references = objects.map { WeakReference(name: $0.key, object: $0.value) }
            expectEqual(references.filter { $0.object == nil }.map(\.name), [])
        }

        expectEqual(references.filter { $0.object != nil }.map(\.name), [])
    }

    @Test func scheduledWork_isSkipped_whenItsOwnerIsGone() throws {
        let world = try TestWorld()
        let kept = Owner()
        var calls: [Bool] = []
        for owner in [Owner(), kept] {
            world.cluster.schedule(after: .seconds(1), owner: owner) { calls.append($0 === kept) }
        }

        world.advance(by: .seconds(1))
        expectEqual(calls, [true])
    }

    private static func question(_ name: String) throws -> [UInt8] {
        try require(DNSEncoder.encode(DNSMessage(id: 1, querying: DNSName(name), .a), compresses: false))
    }

    private func peer(_ acceptor: Agent, with dialer: Agent, in world: TestWorld) throws {
        let response = try world.json("POST", "/v1/peering/token", #"{"PeerName":"two"}"#, at: acceptor.name)
        let body = #"{"PeerName":"one","PeeringToken":"\#(response.text("PeeringToken"))"}"#
        _ = try world.json("POST", "/v1/peering/establish", body, at: dialer.name)
        world.advance(by: .seconds(1))
        expectEqual(dialer.peerings?.streams.count, 1)
    }
}
