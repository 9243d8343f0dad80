// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import fake_consul

/// Several agents over sockets: where they listen, and what happens to their connections when their process exits.
@Suite(.live)
struct HostListeningTests {
    /// A host whose loop runs on its own thread. Calls to it block until they complete.
    private final class RunningHost: @unchecked Sendable {
        let host: Host
        var ports: [UInt16] = []

        init(_ flags: [String], port: Int = 0) throws {
            let configuration = try load(["-dev"] + flags).configuration
            host = Host(loop: makeEventLoop(), plan: WorldPlan(configuration, seed: 1))
            try host.listen(configuration.simulation, httpPort: configuration.ports.http) { _, _ in
                AgentListeners.Addresses(http: [.tcp(ip: "127.0.0.1", port: UInt16(port))])
            }
            ports = try host.plan.agents.indices.flatMap { host.listeners.addresses(of: $0) }.map(TestClient.port)
            try host.loop.startThread()
        }

        func onLoop<Result: Sendable>(_ body: @escaping @Sendable (Host) -> Result) -> Result? {
            let box = Box<Result>()
            host.loop.perform { box.put(body(self.host)) }
            return box.take()
        }

        func stop() {
            _ = onLoop { $0.close() }
            host.loop.stop()
        }
    }

    private func isRefused(_ port: UInt16) -> Bool {
        guard let client = try? TestClient(port: port) else { return true }
        return (try? client.send("GET /v1/agent/self HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n")) == nil
            || client.readToEnd().isEmpty
    }

    @Test func everyAgent_respondsAtItsOwnPort() throws {
        let served = try RunningHost(["-sim-servers=2", "-sim-clients=1"])
        expectEqual(Set(served.ports).count, 3)

        for (port, name) in zip(served.ports, ["s1", "s2", "c1"]) {
            try expect(
                TestClient.exchange("GET /v1/agent/self", at: port),
                contains: #""NodeName": "\#(name)""#
            )
        }

        served.stop()
    }

    @Test func deadProcess_refusesAndResets_untilItListensAgain() throws {
        let served = try RunningHost(["-sim-servers=3"])
        let port = served.ports[1]
        let client = try TestClient(port: port)
        try client.send("GET /v1/agent/self HTTP/1.1\r\nHost: x\r\n\r\n")
        _ = client.readSome()
        _ = served.onLoop { $0.refuseConnections(to: 1, because: .process) }
        expect(isRefused(port))
        try expect(TestClient.exchange("GET /v1/agent/self", at: served.ports[0]), contains: "200 OK")

        // A listener that was closed for two reasons reopens when both are gone.
        _ = served.onLoop { $0.refuseConnections(to: 1, because: .wire) }
        _ = served.onLoop { $0.listeners.reopen(1, clearing: .process) }
        expect(isRefused(port))

        _ = served.onLoop { $0.listeners.reopen(1, clearing: .wire) }
        try expect(TestClient.exchange("GET /v1/agent/self", at: port), contains: #""NodeName": "s2""#)

        served.stop()
    }

    /// On a busy machine, the response to a leave and the exit of the process fall into the same loop iteration.
    @Test func responseToALeave_isSentBeforeTheProcessExits() throws {
        let served = try RunningHost([])
        _ = served.onLoop { $0.pause() }
        let client = try TestClient(port: served.ports[0])
        try client.send("PUT /v1/agent/leave HTTP/1.1\r\nHost: x\r\nContent-Length: 0\r\n\r\n")
        while served.onLoop({ $0.world.cluster.requests.open.isEmpty }) == true {}
        _ = served.onLoop { $0.clock.advance(.by(.seconds(60))) { _ in } }
        expect(client.readToEnd(), hasPrefix: "HTTP/1.1 200 OK")

        served.stop()
    }

    @Test func deadProcess_failsInProcessRequestsToo() throws {
        let served = try RunningHost(["-sim-servers=1", "-sim-clients=1"])
        let answers = served.onLoop { host in
            var answers: [String] = []
            let request = Request(
                method: "GET",
                target: "/v1/kv/a?index=99999&wait=60s",
                headers: [],
                body: []
            )

            guard let request else { return answers }

            host.send(request, to: 0) { answers.append($0 == nil ? "none" : "some") }
            host.refuseConnections(to: 0, because: .process)
            host.send(request, to: 0) { answers.append($0 == nil ? "none" : "some") }
            return answers
        }
        expectEqual(answers, ["none", "none"])

        served.stop()
    }

    @Test func takenPort_isTriedAgain_untilItIsFree() throws {
        let served = try RunningHost(["-sim-servers=2"])
        _ = served.onLoop { $0.refuseConnections(to: 1, because: .process) }
        let thief = try TestHTTPServer(address: .tcp(ip: "127.0.0.1", port: served.ports[1]))
        _ = served.onLoop { $0.listeners.reopen(1, clearing: .process) }
        let log = served.onLoop { $0.world.cluster.agents[1].log.entries(from: 0).map(\.text).joined() }
        expectEqual(log?.contains("failed to reopen listener"), true)

        thief.stop()
        // The host retries automatically.
        while isRefused(served.ports[1]) {}
        try expect(
            TestClient.exchange("GET /v1/agent/self", at: served.ports[1]),
            contains: #""NodeName": "s2""#
        )

        served.stop()
    }

    @Test func killedAgent_isGoneFromItsPort_untilItIsRestarted() throws {
        let served = try RunningHost(["-sim-servers=3"])
        let port = served.ports[2]
        _ = served.onLoop { host in
            host.world.cluster.crash(host.world.cluster.agents[2])
            _ = host.run(upTo: host.loop.clock.now)
        }
        expect(isRefused(port))

        _ = served.onLoop { host in
            host.world.cluster.restart(host.world.cluster.agents[2])
            _ = host.run(upTo: host.loop.clock.now)
        }
        try expect(TestClient.exchange("GET /v1/agent/self", at: port), contains: #""NodeName": "s3""#)

        served.stop()
    }

    @Test func reset_opensWhatWasClosed() throws {
        let served = try RunningHost(["-sim-servers=2"])
        _ = served.onLoop { $0.refuseConnections(to: 1, because: .process) }
        try served.onLoop { host in Result { try host.reset() } }?.get()
        try expect(
            TestClient.exchange("GET /v1/agent/self", at: served.ports[1]),
            contains: #""NodeName": "s2""#
        )

        served.stop()
    }

    // MARK: Catalog addresses

    /// Returns the response to `/v1/agent/self` at an address and the first agent's port; empty if it is refused.
    private func response(at ip: String, of served: RunningHost) throws -> String {
        let address = try require(SocketAddress(ip: ip, port: served.ports[0]))
        guard let client = try? TestClient(to: address), (try? client.sendRequest("GET /v1/agent/self")) != nil else {
            return ""
        }
        return client.readToEnd()
    }

    @Test(.enabled(if: TestSystem.hasSeveralLoopbackAddresses))
    func catalogAddress_followsItsOwnAgent() throws {
        let served = try RunningHost(["-sim-servers=3"])
        defer { served.stop() }
        _ = served.onLoop { try? $0.perform(.inject(Injection(.crash("s1")))) }

        for reason in [AgentListeners.CloseReason.process, .wire] {
            _ = served.onLoop { $0.refuseConnections(to: 1, because: reason) }
            try expectEqual(response(at: "127.0.0.2", of: served), "")
            try expect(response(at: "127.0.0.3", of: served), contains: #""NodeName": "s3""#)

            _ = served.onLoop { $0.listeners.reopen(1, clearing: reason) }
            try expect(response(at: "127.0.0.2", of: served), contains: #""NodeName": "s2""#)
        }
    }

    @Test(.enabled(if: TestSystem.hasSeveralLoopbackAddresses))
    func catalogAddress_opensOnDemand_unlessItIsTaken() throws {
        let served = try RunningHost(["-http-port=0", "-sim-clients=60"])
        defer { served.stop() }
        let taken = try ListenAddress.tcp(ip: "127.0.0.60", port: served.ports[0]).open()
        defer { closeDescriptor(taken) }
        try expectEqual(response(at: "127.0.0.61", of: served), "")

        expectEqual(served.onLoop { $0.listen(onDemand: [59, 60]).status.code }, 200)
        try expect(response(at: "127.0.0.61", of: served), contains: #""NodeName": "c60""#)
    }

    @Test func manySimulations_getTheirOwnAddressesForInstances() throws {
        let plan = try WorldPlan(load(["-dev"]).configuration, seed: 1)
        let reserved = (0..<20).map { _ in InstanceAddressRange.reserve(for: plan) }
        defer { reserved.map(\.lock).filter { $0 >= 0 }.forEach { closeDescriptor($0) } }
        expectEqual(Set(reserved.map { "\($0.0.block):\($0.0.port)" }).count, 20)
    }

    @Test func foreignHostHeader_isRejectedByEveryAgent_whenALocalOneIsRequired() throws {
        let served = try RunningHost(["-sim-servers=2"])
        defer { served.stop() }
        _ = served.onLoop { $0.listeners.requiresLocalHost = true }

        for port in served.ports {
            let client = try TestClient(port: port)
            try client.send("GET /v1/agent/self HTTP/1.1\r\nHost: example.com\r\nConnection: close\r\n\r\n")
            expect(client.readToEnd(), hasPrefix: "HTTP/1.1 403")
        }
    }

    // MARK: The control API's address

    @Test func control_outlivesFaultsAndResets() throws {
        let served = try RunningHost(["-http-port=0"])
        let address = try require(served.onLoop { $0.listeners.controlAddress })
        let client = try TestClient(port: UInt16(address.split(separator: ":")[1]) ?? 0)
        for (method, path) in [
            ("DELETE", "/sim/v1/faults"),
            ("POST", "/sim/v1/reset"),
            ("GET", "/sim/v1/cluster"),
        ] {
            _ = served.onLoop { try? $0.perform(.inject(Injection(.crash(.all), lifetime: nil))) }
            try client.send("\(method) \(path) HTTP/1.1\r\nHost: \(address)\r\n\r\n")
            let response = client.readSome().map { String(decoding: $0, as: UTF8.self) }
            expectEqual(response?.hasPrefix("HTTP/1.1 200"), true)
        }

        served.stop()
    }

    @Test func control_usesTheConfiguredAddress_orReportsAnError() throws {
        let first = try RunningHost(["-http-port=0", "-sim-addr=[::1]:0"])
        let address = try require(first.onLoop { $0.listeners.controlAddress })
        expect(address, hasPrefix: "[::1]:")
        expectNotEqual(address, "[::1]:0")
        #expect { try RunningHost(["-http-port=0", "-sim-addr=\(address)"]) } throws: {
            ($0 as? IOError)?.message == "listen tcp \(address): bind: address already in use"
        }

        first.stop()
    }

    @Test func control_takesAFreePort_ifTheStandardOneIsTaken() throws {
        let served = try (0..<2).map { _ in try RunningHost([]) }
        let addresses = served.compactMap { $0.onLoop { $0.listeners.controlAddress } }
        expectEqual(Set(addresses).count, 2)
        expect(!addresses.contains(""))

        // Another test can have the port while the first one starts, and free it for the second.
        let other = try require(addresses.firstIndex { !$0.hasSuffix(":8400") })
        let banner = try require(served[other].onLoop { $0.bannerFooter })
        expect(banner, contains: "Port 8400 is in use")
        expect(banner, contains: "CONSUL_SIM_ADDR=\(addresses[other])")

        for one in served {
            one.stop()
        }
    }

    @Test func largeCluster_listensOnDemand() throws {
        let served = try RunningHost(["-http-port=0", "-sim-clients=60"])
        expectEqual(served.ports.count, 51)

        let control = try TestClient.port(of: try require(served.onLoop { $0.listeners.controlAddress }))
        let ready = { served.onLoop { JSONValue.reading($0.readyFile)?.list("agents").count } }
        expectEqual(ready(), 51)

        let banner = try require(served.onLoop { $0.banner(seed: 7) })
        expect(
            banner,
            contains: "c1 to c50: 50 clients in 'dc1' (HTTP: 127.0.0.1:\(served.ports[1]) ...)"
        )
        expect(
            banner,
            contains: "c51 to c60: 10 clients in 'dc1' (no ports yet: `fake-consul sim listen c51`)"
        )

        // A dead agent's port refuses connections.
        _ = served.onLoop { _ = try? $0.perform(.inject(Injection(.crash("c59")))) }
        let names = #"{"agents":["c1","c59","c60"]}"#
        let response = try TestClient.exchange("POST /sim/v1/listeners", names, at: control)
        let agents = JSONValue.reading(Array((response.components(separatedBy: "\r\n\r\n").last ?? "").utf8))
        let ports = try (agents?.elements ?? []).map { try TestClient.port(of: $0.list("http")[0].text) }
        expectEqual(ports.count, 3)
        expectEqual(ports[0], served.ports[1])
        expect(isRefused(ports[1]))
        try expect(
            TestClient.exchange("GET /v1/agent/self", at: ports[2]),
            contains: #""NodeName": "c60""#
        )
        expectEqual(ready(), 53)

        served.stop()
    }

    @Test func readyFile_listsEveryAgent() throws {
        let served = try RunningHost(["-http-port=0", "-sim-datacenters=dc1=1+1,dc2=1"])
        let text = served.onLoop { String(decoding: $0.readyFile, as: UTF8.self) }
        let banner = try require(served.onLoop { $0.banner(seed: 7) })
        let ports = served.ports
        let control = try require(served.onLoop { $0.listeners.controlAddress })
        expectEqual(
            text,
            #"{"agents":[{"name":"s1","node":"s1","datacenter":"dc1","server":true,"address":"127.0.0.1","#
                + #""http":["127.0.0.1:\#(ports[0])"],"https":[],"dns":[]},"#
                + #"{"name":"c1","node":"c1","datacenter":"dc1","server":false,"address":"127.0.0.2","#
                + #""http":["127.0.0.1:\#(ports[1])"],"https":[],"dns":[]},"#
                + #"{"name":"s1.dc2","node":"s1","datacenter":"dc2","server":true,"address":"127.0.0.3","#
                + #""http":["127.0.0.1:\#(ports[2])"],"https":[],"dns":[]}],"instances":[],"addresses":{},"notes":[],"#
                + #""sim_addr":"\#(control)","leader":"127.0.0.1:8300","#
                + #""leaders":{"dc1":"127.0.0.1:8300","dc2":"127.0.0.3:8300"}}"#
        )
        expectEqual(
            banner.split(separator: "\n").map(String.init),
            [
                "==> Starting a simulated Consul cluster...",
                "               Version: '1.22.0'",
                "                  Seed: 7",
                "                    s1: server in 'dc1' at 127.0.0.1 (HTTP: 127.0.0.1:\(ports[0]))",
                "                    c1: client in 'dc1' at 127.0.0.2 (HTTP: 127.0.0.1:\(ports[1]))",
                "                s1.dc2: server in 'dc2' at 127.0.0.3 (HTTP: 127.0.0.1:\(ports[2]))",
                "                Timing: raft_multiplier 5 (Consul's default)",
                "==> ",
                "==> Web UI (inspect the cluster, inject faults): http://\(control)",
                "==> To use `fake-consul sim` from another shell, set:",
                "export CONSUL_SIM_ADDR=\(control)",
                "==> Log data will now stream in as it occurs:",
            ]
        )

        served.stop()
    }
}
