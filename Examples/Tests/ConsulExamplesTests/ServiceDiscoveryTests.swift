// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import Testing

let discoveryCluster = FakeConsul.Options(servers: 3, clients: 2, instances: ["web": 2])

@Test(.fakeConsul(discoveryCluster, seeds: 1...200))
func poolFollowsTheService() async throws {
    try await FakeConsul.current.simulate { sim in
        let discovery = ServiceDiscovery(
            service: "web",
            transport: sim.clients[0].transport,
            clock: sim.clock,
            random: sim.makeRandomNumberGenerator()
        )

        var pool: Set<String> = []
        sim.spawn {
            try await discovery.run { instances in pool = Set(instances.map { "\($0.address):\($0.port)" }) }
        }

        try await sim.eventually("the pool is filled", within: .seconds(30)) { !pool.isEmpty }
        sim.always("the pool is never empty") { !pool.isEmpty }

        let failureModes: [FailureMode] = [.rateLimit, .emptyList, .indexGoesBack, .startsEmpty]
        try await sim.randomFaults(RandomFault.defaults + failureModes.map { .fault(.fail($0)) }, for: .seconds(120))

        try await sim.consul.inject(.scale("web", to: 3))
        let addresses = await Set(sim.consul.instances.map(\.address))
        try await sim.eventually("the pool has all three instances", within: .seconds(180)) { pool == addresses }
    }
}
