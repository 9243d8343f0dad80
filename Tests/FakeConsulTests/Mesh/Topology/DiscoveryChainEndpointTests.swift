// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Discovery chain behavior that the recorded cases do not cover.
struct DiscoveryChainEndpointTests {
    let world: TestWorld

    init() throws {
        world = try TestWorld()
    }

    func put(_ body: String) -> String {
        let response = world.text("PUT", "/v1/config", body)
        return response.status == 200 ? "ok" : response.text
    }

    func http(_ services: String...) {
        for service in services {
            _ = put(#"{"Kind":"service-defaults","Name":"\#(service)","Protocol":"http"}"#)
        }
    }

    private func chain(_ name: String) throws -> JSONValue {
        try world.json("/v1/discovery-chain/" + name)["Chain"] ?? .null
    }

    @Test func chainedSplitters_areFlattened() throws {
        http("a", "b", "c")
        expectEqual(
            put(#"{"Kind":"service-splitter","Name":"b","Splits":[{"Weight":40},{"Weight":60,"Service":"c"}]}"#),
            "ok"
        )
        expectEqual(
            put(#"{"Kind":"service-splitter","Name":"a","Splits":[{"Weight":50},{"Weight":50,"Service":"b"}]}"#),
            "ok"
        )

        let splits = try chain("a")["Nodes"]?["splitter:a.default.default"]?["Splits"]?.elements ?? []
        expectEqual(splits.map { $0["Weight"]?.shown }, ["50", "20", "30"])
        try expectNil(chain("a")["Nodes"]?["splitter:b.default.default"])
    }

    @Test func circularRedirects_areRejected() {
        expectEqual(put(#"{"Kind":"service-resolver","Name":"a","Redirect":{"Service":"b"}}"#), "ok")
        expectEqual(
            put(#"{"Kind":"service-resolver","Name":"b","Redirect":{"Service":"a"}}"#),
            "detected circular resolver redirect: [a.default.default.dc1 -> b.default.default.dc1 -> "
                + "a.default.default.dc1]"
        )
    }

    @Test func circularSplitters_areRejected() {
        http("a", "b")
        expectEqual(
            put(#"{"Kind":"service-splitter","Name":"a","Splits":[{"Weight":100,"Service":"b"}]}"#),
            "ok"
        )
        expectEqual(
            put(#"{"Kind":"service-splitter","Name":"b","Splits":[{"Weight":100,"Service":"a"}]}"#),
            "detected circular reference: [splitter:a.default.default -> splitter:b.default.default -> "
                + "splitter:a.default.default]"
        )
    }

    @Test func failoverAndRedirect_leadToOtherDatacenters() throws {
        expectEqual(
            put(#"{"Kind":"service-resolver","Name":"a","Failover":{"*":{"Datacenters":["dc2","dc1","dc3"]}}}"#),
            "ok"
        )

        let failover = try chain("a")["Nodes"]?["resolver:a.default.default.dc1"]?["Resolver"]?["Failover"]
        expectEqual(
            failover?["Targets"]?.elements.map(\.shown),
            ["a.default.default.dc2", "a.default.default.dc3"]
        )
        expectEqual(
            put(#"{"Kind":"service-resolver","Name":"b","Redirect":{"Service":"a","Datacenter":"dc2"}}"#),
            "ok"
        )
        try expectEqual(chain("b")["StartNode"]?.shown, "resolver:a.default.default.dc2")
    }

    @Test func externalServices_haveTheirOwnName() throws {
        expectEqual(put(#"{"Kind":"service-defaults","Name":"a","ExternalSNI":"x.example"}"#), "ok")
        let target = try chain("a")["Targets"]?["a.default.default.dc1"]
        expectEqual(target?["SNI"]?.shown, "x.example")
        expectEqual(target?["External"], .bool(true))
        expectEqual(
            put(#"{"Kind":"service-resolver","Name":"a","Subsets":{"v1":{}}}"#),
            #"service "a" has an external SNI set; cannot define subsets for external services"#
        )
    }

    @Test func l7Intentions_needAnL7Protocol() {
        let body =
            #"{"Kind":"service-intentions","Name":"a","Sources":[{"Name":"b","Permissions":[{"Action":"allow","HTTP":{"PathPrefix":"/"}}]}]}"#
        expectEqual(
            put(body),
            #"service "a" has protocol "tcp", which is incompatible with L7 intentions permissions"#
        )

        http("a")
        expectEqual(put(body), "ok")
    }

    @Test func ingressListeners_useTheProtocolOfTheirServices() {
        expectEqual(
            put(
                #"{"Kind":"ingress-gateway","Name":"g","Listeners":[{"Port":1,"Protocol":"http","Services":[{"Name":"a"}]}]}"#
            ),
            #"service "a" has protocol "tcp", which does not match defined listener protocol "http""#
        )
    }

    @Test func referencedJWTProvider_mustExist_andCannotBeDeleted() {
        let body =
            #"{"Kind":"service-intentions","Name":"a","JWT":{"Providers":[{"Name":"p"}]},"Sources":[{"Name":"b","Action":"allow"}]}"#
        expect(put(body), contains: "Referenced JWT Provider does not exist. Provider Name: p")
        expectEqual(
            put(#"{"Kind":"jwt-provider","Name":"p","JSONWebKeySet":{"Local":{"Filename":"x"}}}"#),
            "ok"
        )
        expectEqual(put(body), "ok")
        expectEqual(
            world.text("DELETE", "/v1/config/jwt-provider/p").text,
            "cannot delete jwt provider config entry referenced by an intention. Provider name: p, intention "
                + "name: a"
        )
    }

    @Test func blockingRead_wakes_whenAnEntryOfTheChainChanges() throws {
        _ = put(#"{"Kind":"service-resolver","Name":"a","Redirect":{"Service":"b"}}"#)
        let index = world.index("/v1/discovery-chain/a") ?? 0
        let waiting = world.submit("GET", "/v1/discovery-chain/a?index=\(index)&wait=10s")
        _ = put(#"{"Kind":"service-resolver","Name":"c"}"#)
        expectNil(world.takeResponse(to: waiting, within: .milliseconds(100)))

        _ = put(#"{"Kind":"service-resolver","Name":"b","ConnectTimeout":"9s"}"#)
        let response = world.takeResponse(to: waiting, within: .milliseconds(100))
        let body = String(decoding: response?.0.body ?? [], as: UTF8.self)
        expect(body, contains: "9s")
    }
}
