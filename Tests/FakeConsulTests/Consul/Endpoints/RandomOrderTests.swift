// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The lists that Consul builds from a Go map.
struct RandomOrderTests {
    private static let accessor = "10000000-0000-0000-0000-000000000001"
    private static let identities =
        #""ServiceIdentities":[{"ServiceName":"web"},{"ServiceName":"api"},{"ServiceName":"db"}]"#

    private func start() throws -> TestWorld {
        let world = try TestWorld.withACLs("dc1=3")
        func put(_ path: String, _ body: String) {
            expectEqual(world.send("PUT", "/v1/" + path, body, at: "s1", as: ACLToken.simulationSecret).status, 200)
        }

        for name in ["a", "b", "c"] {
            let listeners = #""Listeners":[{"Port":80,"Services":[{"Name":"web"}]}]"#
            put("config", #"{"Kind":"ingress-gateway","Name":"\#(name)",\#(listeners)}"#)
            put("agent/service/register", #"{"Kind":"ingress-gateway","Name":"\#(name)"}"#)
            put("agent/service/register", #"{"ID":"web-\#(name)","Name":"web","Tags":["\#(name)"]}"#)
            put("agent/check/register", #"{"Name":"\#(name)","TTL":"1h","Status":"passing"}"#)
            put("acl/role", #"{"Name":"\#(name)"}"#)
        }

        let roles = #""Roles":[{"Name":"a"},{"Name":"b"},{"Name":"c"}]"#
        put("acl/token", #"{"AccessorID":"\#(Self.accessor)",\#(roles),\#(Self.identities)}"#)
        world.advance(by: .seconds(5))
        return world
    }

    /// Returns the texts at a path of member names, which also leads through lists.
    private func texts(in value: JSONValue, at path: ArraySlice<Substring>) -> [String] {
        if case .array(let elements) = value {
            return elements.flatMap { texts(in: $0, at: path) }
        }
        guard let name = path.first else { return [value.text] }
        return texts(in: value[String(name)] ?? .null, at: path.dropFirst())
    }

    @Test func lists_varyBetweenResponses_onlyIfConsulUsesAMap() throws {
        let lists: [(target: String, path: String, orders: Int)] = [
            ("catalog/services", "web", 3),
            ("catalog/services?cached", "web", 1),
            ("catalog/service/web", "ServiceID", 1),
            ("health/service/web", "Service.ID", 1),
            ("health/ingress/web", "Service.ID", 3),
            ("agent/members", "Name", 3),
            ("agent/members?wan=1", "Name", 3),
            ("agent/health/service/name/web", "Service.ID", 3),
            ("agent/health/service/id/web-a", "Checks.CheckID", 3),
            ("acl/token/\(Self.accessor)?expanded", "ExpandedPolicies.ID", 3),
            ("acl/token/\(Self.accessor)?expanded", "ExpandedRoles.Name", 3),
            ("acl/token/\(Self.accessor)", "ServiceIdentities.ServiceName", 1),
            ("operator/autopilot/health", "Servers.Name", 3),
            ("coordinate/datacenters", "Coordinates.Node", 3),
        ]

        let world = try start()
        for list in lists {
            var orders: Set<[String]> = []
            for _ in 0..<50 {
                let text = world.send("GET", "/v1/" + list.target, at: "s1", as: ACLToken.simulationSecret).text
                orders.insert(
                    texts(in: try JSONParser.parse(Array(text.utf8)), at: list.path.split(separator: ".")[...])
                )
            }

            expectEqual(orders.count, list.orders, list.target)
            expectEqual(Set(orders.map { Set($0) }).map(\.count), [3], list.target)
        }
    }

    @Test(arguments: ["token", "role"])
    func serviceIdentities_areRotated_atEachWrite(kind: String) throws {
        let world = try TestWorld.withACLs("dc1=1+1")
        var orders: Set<String> = []
        for number in 0..<50 {
            let name = kind == "role" ? #""Name":"r\#(number)","# : ""
            let stored = try world.manage("/v1/acl/" + kind, "{\(name)\(Self.identities)}")
            orders.insert(stored.list("ServiceIdentities").map { $0.text("ServiceName") }.joined(separator: " "))
        }
        expectEqual(orders, ["web api db", "api db web", "db web api"])
    }

    /// With Consul, the handler ran 8 and 14 times.
    @Test func watchOfServices_callsItsHandler_whenOnlyTheOrderOfTagsChanges() throws {
        func inputs(seed: UInt64) throws -> [String] {
            let world = try TestWorld(json: #"{"watches":[{"type":"services","args":["true"]}]}"#, seed: seed)
            world.write("/v1/agent/service/register", #"{"Name":"web","Tags":["a","b","c","d"]}"#)
            world.write("/v1/agent/service/register", #"{"Name":"db"}"#)
            let log = HandlerLog(world)
            let earlier = log.calls.count
            for port in 1...20 {
                world.write("/v1/agent/service/register", #"{"Name":"db","Port":\#(port)}"#)
                world.advance(by: .seconds(1))
            }
            return log.calls.dropFirst(earlier).map { $0.input }
        }

        let first = try inputs(seed: 1)
        expectAtLeast(first.count, 5)
        expectAtMost(first.count, 17)
        try expectEqual(inputs(seed: 1), first)
        try expectNotEqual(inputs(seed: 2), first)
    }

    @Test func repeatedReads_ofALargeMap_allDiffer() throws {
        let world = try TestWorld()
        world.write("/v1/agent/service/register", #"{"Name":"web","Tags":\#((1...12).map { "t\($0)" })}"#)
        expectEqual(Set((0..<20).map { _ in world.text("GET", "/v1/catalog/services").text }).count, 20)
    }
}
