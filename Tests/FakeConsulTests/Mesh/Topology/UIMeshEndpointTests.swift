// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Gateways and topology as the web UI reads them.
struct UIMeshEndpointTests {
    let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    private func register(_ service: String) {
        world.write("/v1/catalog/register", #"{"Node":"n","Address":"10.0.0.9","Service":\#(service)}"#)
    }

    private func sidecar(_ name: String, upstreams: [String] = [], mode: String = "") {
        register(#"{"Service":"\#(name)"}"#)
        let list = upstreams.enumerated()
            .map { number, name in #"{"DestinationName":"\#(name)","LocalBindPort":\#(9000 + number)}"# }
            .joined(separator: ",")
        register(
            #"{"Service":"\#(name)-proxy","Kind":"connect-proxy","Port":1,"#
                + #""Proxy":{"DestinationServiceName":"\#(name)","Mode":"\#(mode)","Upstreams":[\#(list)]}}"#
        )
    }

    private func neighbours(_ service: String, _ side: String, kind: String = "") throws -> [String] {
        let found = try world.json("/v1/internal/ui/service-topology/\(service)?kind=\(kind)")
        return (found[side]?.elements ?? []).map { neighbour in
            let allowed = neighbour["Intention"]?["Allowed"]?.canonicalText ?? ""
            return "\(neighbour["Name"]?.text ?? "") \(neighbour["Source"]?.text ?? "") \(allowed)"
        }
    }

    @Test func topology_followsRegistrations() throws {
        sidecar("web", upstreams: ["db", "none"])
        sidecar("db")
        world.write("/v1/connect/intentions/exact?source=web&destination=db", #"{"Action":"deny"}"#)
        try expectEqual(neighbours("web", "Upstreams"), ["db proxy-registration false"])
        try expectEqual(neighbours("db", "Downstreams"), ["web proxy-registration false"])
        try expect(neighbours("db", "Upstreams").isEmpty)
    }

    @Test func topology_ofTransparentProxies_followsIntentions() throws {
        sidecar("web", mode: "transparent")
        sidecar("db", mode: "transparent")
        sidecar("plain")
        try expectEqual(
            neighbours("web", "Upstreams"),
            ["db default-allow true", "plain default-allow true"]
        )
        try expectEqual(neighbours("db", "Downstreams"), ["web default-allow true"])

        world.write("/v1/connect/intentions/exact?source=*&destination=*", #"{"Action":"deny"}"#)
        world.write("/v1/connect/intentions/exact?source=web&destination=db", #"{"Action":"allow"}"#)
        try expectEqual(neighbours("web", "Upstreams"), ["db specific-intention true"])

        let found = try world.json("/v1/internal/ui/service-topology/web?kind=")
        expectEqual(found["TransparentProxy"]?.canonicalText, "true")
        expectEqual(found["Protocol"]?.text, "tcp")
    }

    @Test func upstream_withoutInstances_isShownForItsEntries() throws {
        sidecar("web", upstreams: ["ghost"])
        world.write("/v1/config", #"{"Kind":"service-resolver","Name":"ghost","ConnectTimeout":"1s"}"#)
        try expectEqual(neighbours("web", "Upstreams"), ["ghost routing-config true"])
    }

    @Test func gateway_isADownstreamOfItsServices() throws {
        sidecar("web")
        register(#"{"Service":"igw","Kind":"ingress-gateway","Port":8443}"#)
        world.write(
            "/v1/config",
            #"{"Kind":"ingress-gateway","Name":"igw","Listeners":[{"Port":80,"Services":[{"Name":"web"}]}]}"#
        )
        try expectEqual(neighbours("web", "Downstreams"), ["igw proxy-registration true"])
        try expectEqual(
            neighbours("igw", "Upstreams", kind: "ingress-gateway"),
            ["web proxy-registration true"]
        )

        let services = try world.json("/v1/internal/ui/services").elements
        expectEqual(
            services.first { $0["Name"]?.text == "web" }?["ConnectedWithGateway"]?.canonicalText,
            "true"
        )

        let gateway = services.first { $0["Name"]?.text == "igw" }
        expectEqual(gateway?["GatewayConfig"]?.canonicalText, #"{"AssociatedServiceCount":1}"#)

        let behind = try world.json("/v1/internal/ui/gateway-services-nodes/igw").elements
        expectEqual(behind.map { $0["Name"]?.text }, ["web"])
        expectEqual(
            behind.first?["GatewayConfig"]?.canonicalText,
            #"{"Addresses":["web.ingress.dc1.consul:80"]}"# as String?
        )

        world.write("/v1/connect/intentions/exact?source=a&destination=web", #"{"Action":"allow"}"#)
        try expectEqual(
            world.json("/v1/internal/ui/gateway-intentions/igw").elements.map { $0["SourceName"]?.text },
            ["a"]
        )
    }

    @Test(arguments: [
        ("/service-topology/", "Missing service name"),
        ("/service-topology/web", "Missing service kind"),
        ("/service-topology/web?kind=mesh-gateway", "Unsupported service kind \"mesh-gateway\""),
        ("/gateway-services-nodes/", "Missing gateway name"),
        ("/gateway-intentions/", "Missing gateway name"),
    ])
    func read_isRejected(_ target: String, _ message: String) {
        let response = world.text("GET", "/v1/internal/ui" + target)
        expectEqual(response.status, 400)
        expectEqual(response.text, message)
    }

    @Test func apiGateway_withoutAnEntry_isAnError() {
        let response = world.text("GET", "/v1/internal/ui/service-topology/gw?kind=api-gateway")
        expectEqual(response.status, 500)
        expectEqual(response.text, "not an APIGateway")
    }
}
