// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Behavior that the contract cases in `ui` don't cover.
struct UIEndpointTests {
    let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    private func register(_ body: String) {
        world.write("/v1/catalog/register", body)
    }

    @Test func nodes_haveTheVersionOfTheMemberAtTheirAddress() throws {
        register(#"{"Node":"n1","Address":"127.0.0.1","NodeMeta":{"a":"b"}}"#)
        register(#"{"Node":"n2","Address":"10.0.0.2"}"#)
        let nodes = try world.json("/v1/internal/ui/nodes").elements
        expectEqual(nodes.map { $0["Node"]?.text }, ["n1", "n2", "node1"])
        expectEqual(nodes[0]["Meta"]?.canonicalText, #"{"a":"b","consul-version":"1.22.0"}"#)
        expectEqual(nodes[1]["Meta"]?.isNull, true)
        expectEqual(nodes[1]["Services"]?.elements.isEmpty, true)

        // The added version is not stored.
        try expectEqual(world.json("/v1/catalog/node/n1")["Node"]?["Meta"]?.canonicalText, #"{"a":"b"}"#)
    }

    @Test func nodes_areFiltered() throws {
        register(#"{"Node":"n1","Address":"a","Service":{"Service":"web"}}"#)
        let found = try world.json("/v1/internal/ui/nodes?filter=Services.Service==web".encodedFilter)
        expectEqual(found.elements.map { $0["Node"]?.text }, ["n1"])
        let refused = world.text("GET", "/v1/internal/ui/nodes?filter=No==1".encodedFilter)
        expectEqual(refused.status, 500)
        expect(refused.text, contains: "Selector \"No\" is not valid")
    }

    @Test func node_withoutName_isRejected() {
        let response = world.text("GET", "/v1/internal/ui/node/")
        expectEqual(response.status, 400)
        expectEqual(response.text, "Missing node name")
        expectEqual(world.text("GET", "/v1/internal/ui/node/node1?peer=p").status, 404)
    }

    @Test func serviceSummary_includesTheChecksOfItsProxies() throws {
        register(
            #"""
            {"Node":"n1","Address":"a","Service":{"Service":"side","Kind":"connect-proxy","Port":1,
             "Proxy":{"DestinationServiceName":"web","Mode":"transparent"}},
             "Check":{"CheckID":"c","ServiceID":"side","Status":"critical"}}
            """#
        )

        register(#"{"Node":"n2","Address":"b","Service":{"Service":"nat","Port":1,"Connect":{"Native":true}}}"#)
        let services = try world.json("/v1/internal/ui/services").elements
        expectEqual(services.map { $0["Name"]?.text }, ["consul", "nat", "side", "web"])
        expectEqual(services.dropFirst().first?["ConnectNative"]?.canonicalText, "true")

        let web = try require(services.last)
        expectEqual(web["InstanceCount"]?.integer, 0)
        expectEqual(web["ChecksCritical"]?.integer, 1)
        expectEqual(web["ConnectedWithProxy"]?.canonicalText, "true")
        expectEqual(web["TransparentProxy"]?.canonicalText, "true")
        expectEqual(web["Datacenter"]?.text, "")
        expectEqual(web["Nodes"]?.isNull, true)
    }

    @Test func overview_isRefreshedEveryNineSeconds() throws {
        world.advance(by: .seconds(8))
        expect(world.text("GET", "/v1/internal/ui/catalog-overview").text, contains: "\"Nodes\": null")

        world.advance(by: .seconds(1))
        register(#"{"Node":"n1","Address":"a","Check":{"CheckID":"c","Name":"n","Status":"warning"}}"#)
        try expectEqual(
            world.json("/v1/internal/ui/catalog-overview")["Nodes"]?.elements.first?["Total"]?.integer,
            1
        )

        world.advance(by: .seconds(9))
        let overview = try world.json("/v1/internal/ui/catalog-overview")
        expectEqual(
            overview.canonicalText,
            #"{"Checks":[{"Critical":0,"Name":"Serf Health Status","Passing":1,"Total":1,"Warning":0},"#
                + #"{"Critical":0,"Name":"n","Passing":0,"Total":1,"Warning":1}],"#
                + #""Nodes":[{"Critical":0,"Passing":1,"Total":2,"Warning":1}],"#
                + #""Services":[{"Critical":0,"Name":"consul","Passing":1,"Total":1,"Warning":0}]}"#
        )
    }

    @Test func read_blocksUntilItsIndexChanges() {
        let index = world.index("/v1/internal/ui/services") ?? 0
        let id = world.submit("GET", "/v1/internal/ui/services?index=\(index)&wait=1m")
        expect(world.isWaiting(id))
        register(#"{"Node":"n1","Address":"a","Service":{"Service":"web"}}"#)
        expect(!world.isWaiting(id))
    }
}

extension String {
    /// The request target, with the special characters of its filter percent-encoded.
    fileprivate var encodedFilter: String { replacingOccurrences(of: "==", with: "%3D%3D") }
}
