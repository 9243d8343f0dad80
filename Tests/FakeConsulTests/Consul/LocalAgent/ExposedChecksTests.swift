// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// `Proxy.Expose.Checks`
struct ExposedChecksTests {
    private let world = try! TestWorld(json: #"{"ports":{"expose_min_port":21500,"expose_max_port":21502}}"#)

    private func register(_ json: String) {
        world.write("/v1/agent/service/register", json)
    }

    private func registerProxy(exposes: Bool) {
        register(
            #"{"Name":"proxy","Kind":"connect-proxy","Address":"10.0.0.1","Port":1,"#
                + #""Proxy":{"DestinationServiceName":"web","DestinationServiceID":"web","#
                + #""Expose":{"Checks":\#(exposes)}}}"#
        )
    }

    private var ports: [Int] { world.world.cluster.agents[0].local.state.allChecks.map(\.exposedPort) }

    private var targets: [String] {
        world.world.cluster.agents[0].local.runners.all.map(\.probedType).map { $0.http + $0.grpc + $0.tcp }
    }

    @Test func proxy_getsThePortsOfItsServicesChecks() {
        register(
            #"{"Name":"web","Checks":[{"HTTP":"http://web:80/a?b","Interval":"9s"},"#
                + #"{"GRPC":"web:81/s","Interval":"9s"},{"TCP":"web:82","Interval":"9s"}]}"#
        )
        expectEqual(ports, [0, 0, 0])

        registerProxy(exposes: true)
        expectEqual(ports, [21500, 21501, 0])
        expectEqual(targets, ["http://10.0.0.1:21500/a?b", "10.0.0.1:21501/s", "web:82"])

        // Consul reuses the last port.
        let check = #"{"ID":"x","Name":"x","ServiceID":"web","HTTP":"http://w","Interval":"9s"}"#
        _ = world.text("PUT", "/v1/agent/check/register", check)
        expectEqual(ports, [21500, 21501, 0, 21501])

        registerProxy(exposes: false)
        expectEqual(ports, [0, 0, 0, 0])
        expectEqual(targets, ["http://web:80/a?b", "web:81/s", "web:82", "http://w"])

        registerProxy(exposes: true)
        _ = world.text("PUT", "/v1/agent/service/deregister/proxy")
        expectEqual(ports, [0, 0, 0, 0])
    }

    @Test(arguments: [
        ("http://web", "10.0.0.1", "http://10.0.0.1:9"),
        ("https://[::1]:80/x", "::2", "https://[::2]:9/x"),
        ("http://a.b-c_d:80?q=:1", "", "http://:9?q=:1"),
        ("http://", "x", "http://"),
        ("web:80", "x", "web:80"),
        ("http://web:/x", "x", "http://x:9:/x"),
    ])
    func target_isTheProxys(url: String, address: String, target: String) {
        expectEqual(ProxyTarget.url(url, at: address, port: 9), target)
    }

    @Test(arguments: [
        ("a:1/b", "x:9/b"),
        ("[::1]:50/b", "x:9/b"),
        ("a", "a"),
        ("a:b", "a:b"),
        ("a:1/b:2c", "x:9c"),
    ])
    func grpcTarget_isTheProxys(old: String, new: String) {
        expectEqual(ProxyTarget.grpc(old, at: "x", port: 9), new)
    }
}
