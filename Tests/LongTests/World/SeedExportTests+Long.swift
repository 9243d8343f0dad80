// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

extension SeedExportTests {
    @Test(arguments: Effort.seeds(12))
    func randomCalls_giveEqualResponsesAfterLoading_orAreNamedAsNotSaved(seed: UInt64) throws {
        let world = try Self.bootstrapped(seed: seed)
        var calls = RandomCalls(seed: seed)
        for _ in 0..<80 {
            let (method, path, body) = calls.next()
            world.send(method, "/v1/" + path, body, at: "node1", as: Self.management)
        }
        // Anti-entropy and the ACL caches need this time to converge.
        world.advance(by: .seconds(600))

        let (loaded, omitted) = try Self.saveAndLoad(world)
        let report = omitted.joined(separator: "\n")
        let (before, after) = (try Self.records(of: world), try Self.records(of: loaded))
        expectGreaterThan(before.count, 15)
        for record in Set(before.keys).union(after.keys) where before[record] != after[record] {
            let values = [before, after].map { $0[record]?.orderedJSON ?? "missing" }.joined(separator: "\n")
            let isNamed = omitted.contains { $0.contains(record.name) || $0.hasSuffix(" more") }
            expect(isNamed, "\(record) differs:\n\(values)\nNot saved:\n\(report)")
        }

        // These depend on the permissions of all tokens, including the agent's default token.
        guard !report.contains("ACL token: t"), !report.contains("ACL tokens") else { return }

        for token in ["", "anonymous"] + (0..<RandomCalls.poolSize).map(RandomCalls.secret) {
            for path in ["/v1/kv/?keys", "/v1/catalog/node/x0"] {
                let responses = [world, loaded].map { $0.send("GET", path, at: "node1", as: token) }
                expectEqual(responses[0].status, responses[1].status, "\(path) with \(token)")
                expectEqual(responses[0].text == "null\n", responses[1].text == "null\n", "\(path) with \(token)")
            }
        }
    }

    private struct Record: Hashable {
        let path: String
        /// The name by which the report must mention it.
        let name: String
        var id = ""
    }

    /// Returns all records that the API shows, without their indexes.
    private static func records(of world: TestWorld) throws -> [Record: JSONValue] {
        var records: [Record: JSONValue] = [:]
        func read(_ path: String) -> JSONValue {
            let target = "/v1/" + path
            let response = world.send("GET", target, at: "node1", as: management)
            expect([200, 404].contains(response.status), "\(path): \(response.text)")
            return JSONValue.reading(response.response?.body ?? [])?.withoutIndexes ?? .null
        }

        let kinds = ["service-defaults", "service-resolver", "service-intentions", "proxy-defaults"]
        let named: [String] = ["session/list", "acl/policies", "acl/roles", "query", "event/list"]
        var lists: [(String, String)] = [("kv/?recurse", "Key"), ("acl/tokens", "Description")]
        lists += (named + kinds.map { "config/" + $0 }).map { ($0, "Name") }
        for (path, field) in lists {
            for value in read(path).elements {
                records[Record(path: path, name: value.text(field), id: value.text("ID"))] = value
            }
        }

        for path in ["agent/services", "agent/checks"] {
            for (id, value) in read(path).members {
                records[Record(path: path, name: id)] = value
            }
        }
        for node in read("catalog/nodes").elements {
            let name = node.text("Node")
            records[Record(path: "catalog/nodes", name: name)] = node
            for (id, value) in read("catalog/node/" + name)["Services"]?.members ?? [] {
                records[Record(path: "catalog/node/" + name, name: id)] = value
            }
            for check in read("health/node/" + name).elements {
                let id = check.text("CheckID")
                records[Record(path: "health/node/" + name, name: name == "node1" ? id : name, id: id)] = check
            }
        }

        records[Record(path: "operator", name: "autopilot")] = read("operator/autopilot/configuration")
        return records
    }
}

/// Draws writes with a few names of each kind, so that they often replace or delete each other's records.
private struct RandomCalls {
    static let poolSize = 3

    private var random: SeededRandom

    init(seed: UInt64) {
        random = SeededRandom(seed: seed, name: "calls")
    }

    static func secret(_ number: Int) -> String {
        "bbbbbbbb-bbbb-4bbb-8bbb-00000000000\(number)"
    }

    private mutating func pick<Value>(_ values: Value...) -> Value {
        values[Int(random.below(UInt64(values.count)))]
    }

    mutating func next() -> (method: String, path: String, body: String) {
        let (n, m) = (pick(0, 1, 2), pick(0, 1, 2))
        let accessor = "cccccccc-cccc-4ccc-8ccc-00000000000\(n)"
        let rules = pick(#"key_prefix \"\" { policy = \"read\" }"#, #"node_prefix \"\" { policy = \"write\" }"#, "")
        let grants = pick(
            #""Policies": [{"Name": "p\#(m)"}]"#,
            #""Roles": [{"Name": "r\#(m)"}]"#,
            #""ServiceIdentities": [{"ServiceName": "s\#(m)"}]"#,
            #""NodeIdentities": [{"NodeName": "node1", "Datacenter": "dc1"}]"#
        )
        let token =
            #""AccessorID": "\#(accessor)", "SecretID": "\#(Self.secret(n))", "Description": "t\#(n)", "# + grants
        let extra = pick(
            #""Tags": ["a", "b"]"#,
            #""Check": {"TTL": "24h", "Status": "passing"}"#,
            #""Check": {"TCP": "127.0.0.1:1", "Interval": "1m"}"#,
            #""Meta": {"a": "b"}, "Weights": {"Passing": 3, "Warning": 1}"#,
            #""Connect": {"SidecarService": {}}"#,
            #""Connect": {"Native": true}, "Address": "192.0.2.7", "EnableTagOverride": true"#
        )
        let agentToken = pick(SeedExportTests.management, SeedExportTests.management, Self.secret(m), "")
        let kind = pick("default", "agent", "agent", "dns", "config_file_service_registration", "agent_recovery")
        let external = #""Service": {"ID": "e\#(m)", "Service": "e"}, "Check": {"Name": "up", "Status": "warning"}"#
        let source = #"{"Name": "s\#(m)", "Action": "allow"}"#

        let calls: [(String, String, String)] = [
            ("PUT", "kv/k\(n)?flags=\(m)", "value \(m)"),
            ("PUT", "kv/folder/k\(n)", ""),
            ("DELETE", "kv/k\(n)", ""),
            ("PUT", "acl/policy", #"{"Name": "p\#(n)", "Rules": "\#(rules)"}"#),
            ("PUT", "acl/policy", #"{"Name": "p\#(m)", "Rules": "\#(rules)", "Datacenters": ["dc1"]}"#),
            ("PUT", "acl/role", #"{"Name": "r\#(n)", "Policies": [{"Name": "p\#(m)"}]}"#),
            ("PUT", "acl/token", "{\(token)}"),
            ("PUT", "acl/token", "{\(token)\(pick("", "", #", "Local": true"#, #", "ExpirationTTL": "2h""#))}"),
            ("PUT", "acl/token/" + accessor, "{\(token)}"),
            ("DELETE", "acl/token/" + accessor, ""),
            ("PUT", "acl/token/" + Authorizer.anonymousID, #"{"Description": "anonymous", \#(grants)}"#),
            ("PUT", "agent/token/" + kind, #"{"Token": "\#(kind == "agent_recovery" ? "recovery" : agentToken)"}"#),
            ("PUT", "agent/service/register", #"{"ID": "s\#(n)", "Name": "s\#(m)", "Port": 80, \#(extra)}"#),
            ("PUT", "agent/service/register", #"{"Name": "s\#(n)", "Port": 81, \#(extra)}"#),
            ("PUT", "agent/service/deregister/s\(n)", ""),
            ("PUT", "agent/service/maintenance/s\(n)?enable=\(m == 0)", ""),
            ("PUT", "agent/check/register", #"{"Name": "c\#(n)", "TTL": "24h", "ServiceID": "\#(pick("", "s0"))"}"#),
            ("PUT", "agent/check/\(pick("pass", "warn"))/\(pick("c", "service:s"))\(n)\(pick("", "?note=a"))", ""),
            ("PUT", "agent/check/deregister/c\(n)", ""),
            ("PUT", "catalog/register", #"{"Node": "x\#(n)", "Address": "192.0.2.\#(n)", \#(external)}"#),
            ("PUT", "catalog/deregister", #"{"Node": "x\#(n)", "ServiceID": "\#(pick("", "e0"))"}"#),
            (
                "PUT", "config",
                #"{"Kind": "service-defaults", "Name": "s\#(n)", "Protocol": "\#(pick("http", "tcp"))"}"#
            ),
            ("PUT", "config", #"{"Kind": "service-resolver", "Name": "s\#(n)", "ConnectTimeout": "\#(m + 1)s"}"#),
            ("PUT", "config", #"{"Kind": "service-intentions", "Name": "s\#(n)", "Sources": [\#(source)]}"#),
            ("PUT", "config", #"{"Kind": "proxy-defaults", "Name": "global", "Config": {"a": \#(n)}}"#),
            ("POST", "connect/intentions", #"{"SourceName": "s\#(m)", "DestinationName": "l\#(n)", "Action": "deny"}"#),
            ("PUT", "session/create", #"{"Name": "session"}"#),
            ("POST", "query", #"{"Name": "q\#(n)", "Service": {"Service": "s\#(m)"}}"#),
            ("PUT", "event/fire/deploy", ""),
            ("PUT", "operator/autopilot/configuration", #"{"MaxTrailingLogs": \#(100 + n)}"#),
        ]
        return calls[Int(random.below(UInt64(calls.count)))]
    }
}

extension JSONValue {
    fileprivate var withoutIndexes: JSONValue {
        switch self {
        case .array(let elements):
            return .array(elements.map(\.withoutIndexes))
        case .object(let members):
            let kept = members.filter { $0.name != "CreateIndex" && $0.name != "ModifyIndex" }
            return .object(kept.map { ($0.name, $0.value.withoutIndexes) })
        default:
            return self
        }
    }
}
