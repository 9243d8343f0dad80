// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import Testing

@Test(.fakeConsul(servers: 3, clients: 2, seeds: 1...200))
func onlyOneWorkerLeads() async throws {
    try await FakeConsul.current.simulate { sim in
        let workers = sim.clients.map { LeaderElection(key: "leader", transport: $0.transport, clock: sim.clock) }
        for worker in workers {
            sim.spawn { try await worker.run() }
        }

        sim.always("at most one leader") { workers.count(where: \.isLeader) <= 1 }
        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("a leader", within: .seconds(120)) { workers.contains(where: \.isLeader) }
    }
}
