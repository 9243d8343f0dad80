// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import Testing

private func runOrders(in process: FakeConsul.Simulation.Process) async {
    let service = ServiceRegistration("orders", port: 8080, transport: process.transport, clock: process.clock)
    process.serveHealthChecks(port: 8080) { service.status(forPath: $0) }
    process.onGracefulStop { service.stop() }
    await service.run()
}

/// The logic runs in virtual time, under many outages.
@Test(.fakeConsul(servers: 3, clients: 1, seeds: 1...60))
func serviceIsListedWhileItRuns() async throws {
    try await FakeConsul.current.simulate { sim in
        sim.process("app", on: sim.clients[0], runOrders)

        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("it is healthy", within: .seconds(300)) {
            sim.committed.instances(of: "orders", passingOnly: true).count == 1
        }
    }
}

@Test(.fakeConsul(servers: 3, clients: 1))
func serviceDeregistersWhenItStops() async throws {
    try await FakeConsul.current.simulate { sim in
        sim.process("app", on: sim.clients[0], runOrders)

        try await sim.eventually(within: .seconds(5)) { sim.committed.instances(of: "orders").count == 1 }
        try await sim.consul.inject(.restart("app", graceful: true, down: .seconds(60)))
        try await sim.eventually(within: .seconds(5)) { sim.committed.instances(of: "orders").isEmpty }
    }
}

/// The production transport runs over a socket. It must keep the promises that the logic relies on.
@Test(.fakeConsul())
func transportReturnsEveryStatus_andThrowsWithoutAResponse() async throws {
    let consul = try FakeConsul.current
    let transport = URLSessionTransport(address: consul.address)
    let read = HTTPRequest(method: "GET", target: "/v1/kv/a?raw")
    #expect(try await transport.execute(read).status == 404)

    _ = try await transport.execute(HTTPRequest(method: "PUT", target: "/v1/kv/a", body: [42]))
    let response = try await transport.execute(read)
    #expect(response.body == [42])
    #expect(response.index != nil)

    try await consul.inject(.crash(.leader))
    await #expect(throws: (any Error).self) { try await transport.execute(read) }
}
