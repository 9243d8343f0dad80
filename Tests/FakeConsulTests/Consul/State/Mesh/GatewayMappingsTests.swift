// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// The services behind gateways, as services and configuration entries are added and removed.
struct GatewayMappingsTests {
    let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    private func register(_ service: String) {
        world.write("/v1/catalog/register", #"{"Node":"n","Address":"10.0.0.9","Service":\#(service)}"#)
    }

    private func mappings(_ gateway: String) throws -> [String] {
        let found = try world.json("/v1/catalog/gateway-services/\(gateway)")
        return found.elements.map { mapping in
            let parts = [
                mapping["Service"]?["Name"]?.text,
                mapping["ServiceKind"]?.text,
                mapping["FromWildcard"] == nil ? nil : "wildcard",
            ]
            return parts.compactMap { $0 }.joined(separator: " ")
        }
    }

    @Test func terminatingWildcard_matchesServicesOutsideTheMesh() throws {
        register(#"{"Service":"web"}"#)
        register(#"{"Service":"nat","Port":1,"Connect":{"Native":true}}"#)
        world.write(
            "/v1/config",
            #"{"Kind":"terminating-gateway","Name":"tgw","Services":[{"Name":"*"},{"Name":"db"}]}"#
        )
        try expectEqual(mappings("tgw"), ["db", "web wildcard"])

        register(#"{"Service":"late"}"#)
        try expectEqual(mappings("tgw"), ["db", "late service wildcard", "web wildcard"])

        world.write("/v1/catalog/deregister", #"{"Node":"n","ServiceID":"late"}"#)
        try expectEqual(mappings("tgw"), ["db", "web wildcard"])

        register(#"{"Service":"db"}"#)
        try expectEqual(mappings("tgw").first, "db service wildcard")
    }

    @Test func ingressWildcard_matchesMeshServices_withItsProtocol() throws {
        world.write(
            "/v1/config",
            #"{"Kind":"ingress-gateway","Name":"igw","#
                + #""Listeners":[{"Port":80,"Protocol":"http","Services":[{"Name":"*"}]}]}"#
        )

        register(#"{"Service":"web"}"#)
        try expect(mappings("igw").isEmpty)

        register(#"{"Service":"side","Kind":"connect-proxy","Port":1,"Proxy":{"DestinationServiceName":"web"}}"#)
        // It does not speak HTTP.
        try expect(mappings("igw").isEmpty)

        world.write("/v1/config", #"{"Kind":"service-defaults","Name":"web","Protocol":"http"}"#)
        try expectEqual(mappings("igw"), ["web service wildcard"])

        world.write("/v1/catalog/deregister", #"{"Node":"n","ServiceID":"side"}"#)
        try expect(mappings("igw").isEmpty)
    }

    @Test func destination_isOfItsOwnKind() throws {
        world.write(
            "/v1/config",
            #"{"Kind":"terminating-gateway","Name":"tgw","Services":[{"Name":"out"}]}"#
        )
        try expectEqual(mappings("tgw"), ["out"])

        world.write(
            "/v1/config",
            #"{"Kind":"service-defaults","Name":"out","Protocol":"tcp","#
                + #""Destination":{"Addresses":["example.com"],"Port":443}}"#
        )
        try expectEqual(mappings("tgw"), ["out destination"])

        _ = world.text("DELETE", "/v1/config/service-defaults/out")
        try expectEqual(mappings("tgw"), ["out"])

        _ = world.text("DELETE", "/v1/config/terminating-gateway/tgw")
        try expect(mappings("tgw").isEmpty)
    }

    @Test func terminatingGateway_isAmongTheConnectInstances() throws {
        register(#"{"Service":"tgw","Kind":"terminating-gateway","Port":8443}"#)
        register(#"{"Service":"db","Port":5432}"#)
        world.write(
            "/v1/config",
            #"{"Kind":"terminating-gateway","Name":"tgw","Services":[{"Name":"db"}]}"#
        )

        for target in ["/v1/health/connect/db", "/v1/catalog/connect/db"] {
            let found = try world.json(target).elements
            expectEqual(found.count, 1)
        }

        let gateway = try world.json("/v1/health/connect/db").elements.first
        let addresses = gateway?["Service"]?["TaggedAddresses"]?.canonicalText
        expectEqual(addresses, #"{"consul-virtual:db":{"Address":"240.0.0.1","Port":0}}"# as String?)

        world.write("/v1/config", #"{"Kind":"terminating-gateway","Name":"tgw","Services":[]}"#)
        try expect(world.json("/v1/health/connect/db").elements.isEmpty)
    }

    @Test func healthOfConnect_wakesWhenAGatewayGetsTheService() {
        register(#"{"Service":"tgw","Kind":"terminating-gateway","Port":8443}"#)
        let target = "/v1/health/connect/db"
        let id = world.submit("GET", "\(target)?index=\(world.index(target) ?? 0)&wait=1m&near=_agent")
        world.write(
            "/v1/config",
            #"{"Kind":"terminating-gateway","Name":"tgw","Services":[{"Name":"db"}]}"#
        )
        expect(!world.isWaiting(id))
    }
}
