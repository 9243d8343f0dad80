// SPDX-License-Identifier: MIT

import ConsulExamples
import FakeConsul
import FakeConsulTesting
import XCTest

#if canImport(FoundationNetworking)
import FoundationNetworking
#endif

// The fragments in docs/guides that are not part of a test. They are here so that the compiler checks them.

/// Stands for the reader's own code.
private struct Worker {
    let transport: any ConsulTransport
    let clock: any Clock<Duration>
    let isLeader = false

    func run() async throws {}
    func save(_ order: String) async throws {}
}

private func useCluster(_ consul: FakeConsul, orders: Worker) async throws {
    try await consul.call("POST", "/v1/query", json: ["Name": "web", "Service": ["Service": "web"]])
    let peers = try await consul.call("GET", "/v1/status/peers").decode([String].self)
    _ = peers

    let partition = try await consul.inject(.partition([[.leader]]))
    try await consul.wait(for: .newLeader)
    await partition.undo()

    try await consul.inject(.fail(.rateLimit), for: .seconds(5))

    try await consul.withFault(.crash(.leader)) {
        try await orders.save("order-1")  // your code, which must retry until there is a new leader
    }
}

private func useSimulation(_ sim: FakeConsul.Simulation) async throws {
    var workers: [(process: FakeConsul.Simulation.Process, worker: Worker)] = []
    for agent in sim.clients {
        sim.process("worker-\(agent.name)", on: agent) { process in
            let worker = Worker(transport: process.transport, clock: process.clock)
            workers.append((process, worker))
            try await worker.run()
        }
    }

    sim.always("at most one leader") { workers.count { $0.process.isRunning && $0.worker.isLeader } <= 1 }

    sim.always("the key is never deleted") { sim.committed.kv["config/color"] != nil }

    try await sim.randomFaults(RandomFault.defaults + RandomFault.dataLoss, without: [.lateWrite], for: .seconds(300))

    try await sim.consul.withFault(.pause("worker-c1")) {
        try await sim.clock.sleep(for: .seconds(30))
    }
}

extension XCTestCase {
    private func searchWithoutTheTrait() async throws {
        try await forEachFakeConsul(.init(servers: 3, clients: 1), seeds: 1...20) { consul in
            try await consul.simulate { sim in
                // the same body
            }
        }
    }
}

private func fetchWithATimeout(_ url: URL, clock: some Clock<Duration>) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
        group.addTask { _ = try await URLSession.shared.data(from: url) }
        group.addTask {
            try await clock.sleep(for: .seconds(60))
            throw URLError(.timedOut)
        }
        try await group.next()
        group.cancelAll()
    }
}

private func holdDuringAnAdvance(_ consul: FakeConsul) async throws {
    try await consul.advance(by: .seconds(600), always: "every check passes") {
        try await consul.health.checks().allSatisfy { $0.status == .passing }
    }
}
