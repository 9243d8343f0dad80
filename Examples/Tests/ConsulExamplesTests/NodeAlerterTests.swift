// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import Testing

@Test(.fakeConsul(servers: 3, clients: 2, seeds: 1...10))
func pagesForADeadNodeOnly() async throws {
    try await checkAlerter(gracePeriod: .seconds(60), on: FakeConsul.current)
}

func checkAlerter(gracePeriod: Duration, on consul: FakeConsul) async throws {
    try await consul.simulate { sim in
        let alerter = NodeAlerter(gracePeriod: gracePeriod, transport: sim.clients[0].transport, clock: sim.clock)
        sim.spawn { try await alerter.run() }

        var isMaintenance = true
        sim.always("no page during a rolling restart") { !isMaintenance || alerter.pages.isEmpty }
        for agent in sim.servers + sim.clients {
            try await sim.consul.inject(.restart(agent, down: .seconds(30)))
            try await sim.clock.sleep(for: .seconds(90))
        }
        isMaintenance = false

        let victim = sim.clients[1]
        try await sim.consul.inject(.crash(victim))
        try await sim.eventually("a page for the dead node", within: .seconds(120)) { alerter.pages == [victim.node] }
    }
}

@Test(arguments: [
    (Duration.zero, #""no page during a rolling restart" was violated"#),
    (.seconds(300), #""a page for the dead node" was still false"#),
])
func noisyOrSilentAlerterFails(gracePeriod: Duration, reason: String) async throws {
    let error = try await #require(throws: FakeConsulError.self) {
        try await withFakeConsul(.init(servers: 3, clients: 2, seed: 1)) {
            try await checkAlerter(gracePeriod: gracePeriod, on: $0)
        }
    }
    #expect(error.reason.contains(reason))
}

@Test(.fakeConsul(servers: 3, clients: 1))
func deadNodeShowsInTheMetrics() async throws {
    let consul = try FakeConsul.current
    try await consul.inject(.crash("c1"))
    try await consul.advance(by: .seconds(60))

    let server = consul.servers[0]
    #expect(try await server.metric("consul_serf_member_failed", labels: ["network": "lan"]) == 1)
    #expect(try await server.metric("consul_autopilot_healthy") == 1)  // it covers only servers
}
