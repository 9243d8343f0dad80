// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

struct GatewayServiceTableTests {
    @Test func records_areOrderedByPort() {
        var table = GatewayServiceTable()
        for port in [8080, 80, 443] {
            table.insert(.sample(port: port), index: 1)
        }

        expectEqual(table.services(of: "GW").map(\.port), [80, 443, 8080])
        table.remove(GatewayService.sample(port: 443).key, index: 9)
        expectEqual(table.gateways(of: "Web").map(\.port), [80, 8080])
        expectEqual(table.index, 9)
        expect(table["gw", "web", 80] != nil)
        expectNil(table["gw", "web", 443])
    }

    @Test func addresses_loseTheirTrailingDots() {
        var record = GatewayService.sample(port: 80)
        expectEqual(record.addresses(defaultHosts: ["web.ingress.consul."]), ["web.ingress.consul:80"])
        record.hosts = ["a.example"]
        expectEqual(record.addresses(defaultHosts: ["x"]), ["a.example:80"])
        record.port = 0
        expect(record.addresses(defaultHosts: ["x"]).isEmpty)
    }

    @Test func json_hasConsulsOrder() {
        var record = GatewayService.sample(port: 8080)
        record.protocolName = "tcp"
        record.indexes = RaftIndexes(create: 1, modify: 2)
        var json = JSONWriter()
        record.write(to: &json)
        expectEqual(
            String(decoding: json.bytes, as: UTF8.self),
            #"{"Gateway":{"Name":"gw"},"Service":{"Name":"web"},"GatewayKind":"ingress-gateway","Port":8080,"#
                + #""Protocol":"tcp","CreateIndex":1,"ModifyIndex":2}"#
        )
    }
}
