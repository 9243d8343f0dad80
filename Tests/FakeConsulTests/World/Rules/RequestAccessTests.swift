// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

struct RequestAccessTests {
    private let lab: TestWorld

    init() throws {
        lab = try TestWorld(datacenters: "dc1=1,dc2=1")
        let query = #"{"Name": "backends", "Service": {"Service": "web", "Tags": ["v2", "!canary"]}}"#
        lab.world.sendInternal(try Self.request("POST /v1/query", query), at: 0)
        lab.advance(by: .seconds(1))
    }

    private static func request(_ line: String, _ body: String = "") throws -> Request {
        let (method, target) = try require(line.cut(at: " "))
        return try require(Request(method: method, target: target, headers: [], body: Array(body.utf8)))
    }

    private func access(_ line: String, _ body: String = "") throws -> RequestAccess {
        lab.world.access(of: try Self.request(line, body), at: 0)
    }

    @Test func endpoints_declareTheirOperations() throws {
        let cases: [(String, DataOperation)] = [
            ("GET /v1/kv/a%2Fb", .readKey("a/b")),
            ("GET /v1/kv/a?recurse=false", .readKeys(prefix: "a", withValues: true)),
            ("GET /v1/kv/a?keys", .readKeys(prefix: "a", withValues: false)),
            ("PUT /v1/kv/a?cas=0", .setKey("a", isConditional: true)),
            ("PUT /v1/kv/a?acquire=s&flags=7", .acquire("a", session: "s", flags: 7)),
            ("DELETE /v1/kv/a?recurse", .deleteKeys(prefix: "a")),
            ("PUT /v1/session/renew/s", .renewSession("s")),
            ("GET /v1/catalog/service/web?tag=v2", .readService("web", tags: ["v2"])),
            ("GET /v1/health/checks/web", .readService("web", tags: [])),
            ("GET /v1/health/state/any", .readServices),
            ("GET /v1/health/node/s1", .readNode("s1")),
            ("GET /v1/query/backends/execute", .readService("web", tags: ["v2"])),
            ("PUT /v1/agent/check/fail/c", .updateCheck(id: "c", isCritical: true)),
        ]
        for (line, operation) in cases {
            try expectEqual(access(line).operations.last, operation, line)
        }
    }

    @Test(arguments: [("get", true), ("set", false)])
    func transaction_isARead_unlessItWrites(verb: String, isRead: Bool) throws {
        let body = #"[{"kv": {"verb": "check-index", "key": "a"}}, {"KV": {"Verb": "\#(verb)", "Key": "b"}}]"#
        let access = try access("PUT /v1/txn", body)
        expectEqual(access.isRead, isRead)
        expectEqual(access.operations, [.checkKey("a"), isRead ? .readKey("b") : .setKey("b", isConditional: false)])
    }

    @Test func datacenter_isTheOneThatConsulUses() throws {
        try expectEqual(access("GET /v1/kv/a?datacenter=dc2").datacenter, "dc2")
        try expectEqual(access("GET /v1/agent/services?dc=dc2").datacenter, "dc1")
        try expectEqual(access("PUT /v1/catalog/register", #"{"Node": "n", "Datacenter": "dc2"}"#).datacenter, "dc2")
    }

    @Test func index_blocksOnlyWhereConsulSupportsIt() throws {
        try expectEqual(access("GET /v1/kv/a?index=3&wait=16s").wait, .seconds(17))
        try expectEqual(access("GET /v1/kv/a?index=0&wait=16s").wait, .zero)
        try expectEqual(access("GET /v1/query/backends/execute?index=3").wait, .zero)
    }

    @Test(
        arguments: [
            ("v2.web.service.consul", "web", "dc1"), ("_web._tcp.service.dc2.consul", "web", "dc2"),
            ("backends.query.consul", "web", "dc1"), ("web.service.example.com", nil, "dc1"),
            ("2.2.0.192.in-addr.arpa", nil, "dc1"),
        ] as [(String, String?, String)]
    )
    func dnsQuery_namesItsService(name: String, service: String?, datacenter: String) throws {
        let message = DNSMessage(id: 1, querying: DNSName(name), .srv)
        let packet = try require(DNSEncoder.encode(message, compresses: false))
        let access = try require(lab.world.dns.access(of: packet, at: 0))
        expectEqual(access.operations.last?.service, service)
        expectEqual(access.datacenter, datacenter)
    }

    @Test func describingARequest_changesNothing() throws {
        let cluster = lab.world.cluster
        let before = cluster.trace.hash
        for route in World.routes {
            for method in ["GET", "PUT", "POST", "DELETE"] {
                _ = try access(
                    "\(method) \(route.pattern)" + (route.pattern.hasSuffix("/") ? "a" : ""),
                    #"{"Name": "a"}"#
                )
            }
        }
        expectEqual(cluster.trace.hash, before)
        expect(cluster.effects.isEmpty)
    }

    @Test(arguments: [true, false])
    func journal_hasTheRecord_onlyOnDemand(isDemanded: Bool) throws {
        if isDemanded {
            lab.world.recordAccesses()
        }
        lab.world.received(try Self.request("GET /v1/kv/a"), id: RequestID(.driver, serial: 99), at: 0)

        let record = try require(lab.world.cluster.journal.inOrder.last)
        expectEqual(record.access?.operations, isDemanded ? [.readKey("a")] : nil)
        expectEqual(record.readIndex > 0, isDemanded)
    }
}
