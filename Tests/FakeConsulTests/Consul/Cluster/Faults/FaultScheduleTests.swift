// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul

/// Random faults in random order: whatever held, nothing of it is left once all is healed.
struct FaultScheduleTests {
    private static let selectors: [AgentSelector] = [
        .leader,
        .followers,
        .follower,
        .servers,
        .clients,
        .all,
        .minority,
        .majority,
        .leader.in("dc2"),
        "s1",
        "c1",
    ]

    private static let faults = FaultJSONTests.forms.map(\.0) + FaultJSONTests.examples

    /// Returns a fault of any kind that hits random agents.
    private static func fault(_ random: inout SeededRandom) throws -> Fault {
        let members = JSONValue.reading(Array((random.pick(from: faults) ?? "").utf8))?.members ?? []
        let isUpgrade = JSONValue.object(members).text("kind") == "upgrade"
        let aimed: [(name: String, value: JSONValue)] = members.map { name, value in
            if isUpgrade, name == "to" {
                return (name, .string(random.pick(from: ["1.16", "1.22", "2.0"]) ?? ""))
            }
            guard ["selector", "to"].contains(name), case .string = value else { return (name, value) }
            return (name, .string((random.pick(from: selectors) ?? .all).description))
        }

        return try Injection(body: JSONValue.object(aimed).json).fault
    }

    @Test(arguments: Effort.seeds(5))
    func nothingIsLeft_onceAllIsHealed(_ seed: UInt64) throws {
        let world = try TestWorld(datacenters: "dc1=3+1,dc2=3", seed: seed)
        var random = SeededRandom(seed: seed, name: "schedule")
        var injected: [FaultID] = []
        for _ in 0..<60 {
            let lifetime: Duration? = random.chance(Ratio(1, in: 2)) ? nil : random.duration(upTo: .seconds(20))
            let fault = try Self.fault(&random)
            if let id = try? world.inject(fault, for: fault.isInstantaneous ? nil : lifetime) {
                injected.append(id)
            }
            if random.chance(Ratio(1, in: 4)), let id = random.pick(from: injected) {
                world.undo(id)
            }

            _ = world.submit("PUT", "/v1/kv/k\(random.below(9))", "v", at: "c1")
            world.advance(by: random.duration(upTo: .seconds(8)))
        }

        // An agent that is being upgraded ends first, which can take 15 seconds.
        if try world.perform(.heal).faults.contains(where: { $0.fault.kind == "upgrade" }) {
            world.advance(by: .seconds(16))
        }

        let state = world.cluster.state
        expect(state.faults.isEmpty)
        expect(state.links.isEmpty)
        expect(world.cluster.agents.allSatisfy { $0.faults == AgentFaults() })
        expect(world.cluster.serverAgents.allSatisfy { $0.server?.raft.diskFailure == nil })
        expect(state.agents.allSatisfy { $0.process == .running })
    }
}
