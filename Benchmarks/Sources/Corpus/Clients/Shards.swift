// SPDX-License-Identifier: MIT

import FakeConsul

/// Registers a service for each shard while it serves that, and deregisters it afterwards.
struct Shards {
    enum Bug: CaseIterable {
        /// A 404 ends the deregistration, although the agent may be reloading, or the registration may still follow.
        case takes404ForSuccess
    }

    let consul: Consul
    let bug: Bug?

    func run(shards: Int) async throws {
        var stale: [String] = []
        for id in (1...shards).map({ "shard-\($0)" }) {
            _ = try? await consul.send("PUT", "/v1/agent/service/register", body: #"{"Name": "shard", "ID": "\#(id)"}"#)
            try await consul.clock.sleep(for: .seconds(20))
            stale = await deregister(stale + [id])
        }

        try await consul.repeating(every: .seconds(20)) { stale = await deregister(stale) }
    }

    /// Returns the services that may still exist, now or later.
    private func deregister(_ ids: [String]) async -> [String] {
        var remaining: [String] = []
        for id in ids {
            let status = try? await consul.send("PUT", "/v1/agent/service/deregister/" + id).status
            if status != 200, status != 404 || bug != .takes404ForSuccess {
                remaining.append(id)
            }
        }
        return remaining
    }
}

extension Shards: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 1)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        sim.spawn { try await Shards(consul: Consul(sim.clients[0].transport, sim.clock), bug: bug).run(shards: 5) }
        try await sim.randomFaults(for: .seconds(120))

        // The catalog can lack a service of the agent until the next full sync.
        try await sim.clock.sleep(for: .seconds(150))
        try await sim.eventually("no shard is registered", within: .seconds(240)) {
            sim.committed.instances(of: "shard").isEmpty
        }
    }
}
