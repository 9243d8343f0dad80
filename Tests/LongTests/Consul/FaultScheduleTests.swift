// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import FakeConsulTests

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

    /// Returns every kind of fault, once for each selector.
    private static func kinds() throws -> [RandomFault] {
        var kinds: [RandomFault] = []
        for (number, text) in faults.enumerated() where !text.contains("random_faults") {
            let example = try require(JSONValue.reading(Array(text.utf8)))
            for index in selectors.indices {
                let members = example.members.map { name, value -> (name: String, value: JSONValue) in
                    switch (name, value) {
                    case ("to", _) where example.text("kind") == "upgrade":
                        (name, .string(["1.16", "1.22", "2.0"][index % 3]))
                    case ("to", .string): (name, .string(selectors[(2 * index + number) % selectors.count].description))
                    case ("selector", _): (name, .string(selectors[index].description))
                    default: (name, value)
                    }
                }
                kinds.append(.fault(try Injection(body: JSONValue.object(members).json).fault))
            }
        }

        return kinds
    }

    /// With the last two seeds, the healing comes just after a server has completed a leave that was undone.
    @Test(arguments: (Array(Effort.seeds(5)) + [1_798_748_337, 1_798_748_348]).unique)
    func nothingIsLeft_onceAllIsHealed(_ seed: UInt64) throws {
        let world = try TestWorld(datacenters: "dc1=3+1,dc2=3", seed: seed)
        var random = SeededRandom(seed: seed, name: "schedule")
        var injected: [FaultID] = []
        let start = world.now
        let schedule = FaultSchedule(
            seed: seed,
            agents: [],
            kinds: try Self.kinds(),
            duration: .seconds(240),
            timing: .init(
                interval: .milliseconds(100) ..< .seconds(8),
                lifetimes: [.milliseconds(100) ..< .seconds(20)]
            )
        )

        for entry in schedule.entries {
            world.embedded.advance(to: start + entry.at)
            let lifetime = random.chance(Ratio(1, in: 2)) ? nil : entry.injection.lifetime
            if let id = try? world.inject(entry.injection.fault, for: lifetime) {
                injected.append(id)
            }
            if random.chance(Ratio(1, in: 4)), let id = random.pick(from: injected) {
                world.undo(id)
            }

            _ = world.submit("PUT", "/v1/kv/k\(random.below(9))", "v", at: "c1")
        }

        expectGreaterThan(injected.count, 10)
        world.embedded.advance(to: start + .seconds(240))

        // An agent that is being upgraded ends first, which can take 15 seconds.
        if try world.perform(.heal).faults.contains(where: { $0.fault.kind == "upgrade" }) {
            world.advance(by: .seconds(16))
        }

        let state = world.cluster.state
        expect(state.faults.isEmpty)
        expect(state.links.isEmpty)
        expect(world.cluster.agents.allSatisfy { $0.faults == AgentFaults() })
        expect(world.cluster.serverAgents.allSatisfy { $0.server?.raft.diskFailure == nil })

        // Nothing stops a leave, so such an agent still exits before it starts again.
        expect(world.wait(.seconds(60)) { world.cluster.faults.restarts.isEmpty })

        // As in Consul, a server that finds a peers.json but no Raft data refuses to start.
        for agent in world.cluster.agents where world.cluster.links[agent.machine] != .running {
            let error = agent.log.entries(from: 0).last?.line.values.first?.text ?? ""
            expect(error, contains: "refused to recover cluster with no initial state")
        }
    }
}
