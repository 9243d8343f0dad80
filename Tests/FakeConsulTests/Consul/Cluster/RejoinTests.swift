// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness

/// Whatever has restarted during a partition, no pool stays split.
struct RejoinTests {
    @Test func clients_joinAServer_whenTheyHaveOnlyFoundEachOther() throws {
        let world = try TestWorld(servers: 3, clients: 2)
        try world.inject(.crash(.all), for: .seconds(1))
        try world.inject(.partition([[.clients]]), for: .seconds(35))
        world.advance(by: .seconds(70))
        expectEqual(disagreements(in: world), [])
        expect(world.put("key", "value", at: "c1"))
    }

    @Test(arguments: ["dc1=5+2", "dc1=3+1,dc2=2+1", "dc1=5+130"])
    func servers_findEachOther_whenBothSidesOfAPartitionHaveRestarted(shape: String) throws {
        let world = try TestWorld(datacenters: shape)
        try world.inject(.partition([world.cluster.serverAgents.suffix(2).map { .named($0.name) }]), for: .seconds(90))
        try world.inject(.crash(.all), for: .seconds(1))
        world.advance(by: .seconds(300))
        expectEqual(disagreements(in: world), [])
    }

    @Test(arguments: 1...12 as ClosedRange<UInt64>)
    func allAgentsAgree_afterRandomFaultsHaveHealed(seed: UInt64) throws {
        try checkAgreement(seed: seed)
    }

    func checkAgreement(seed: UInt64) throws {
        var random = SeededRandom(seed: seed, name: "rejoin")
        let shape = random.pick(from: ["dc1=1+3", "dc1=3+2", "dc1=3+4", "dc1=5+3", "dc1=3+1,dc2=3+1"]) ?? ""
        let world = try TestWorld(datacenters: shape, seed: seed)
        func someAgents() -> [AgentSelector] {
            let share = Ratio(1 + random.below(4), in: 4)
            return world.cluster.agents.filter { _ in random.chance(share) }.map { .named($0.name) }
        }

        let clients = world.cluster.agents.filter { !$0.identity.isServer }.map { AgentSelector.named($0.name) }
        var history: [String] = []
        for _ in 0..<8 {
            let (agents, lifetime) = (someAgents(), random.duration(in: .seconds(1) ..< .seconds(90)))
            let faults: [Fault] =
                switch random.below(5) {
                case 0, 1: [.partition([agents])]
                case 2: agents.map { .crash($0) }
                case 3: agents.map { .restart($0) }
                default: clients.filter(agents.contains).map { .leave($0) }
                }
            for fault in faults {
                // Some faults are impossible, such as a restart of an agent that is down.
                let isRestart = if case .restart = fault { true } else { false }
                if (try? world.inject(fault, for: isRestart ? nil : lifetime)) != nil {
                    history.append("\(world.now - TestWorld.startTime): \(fault) for \(lifetime)")
                }
            }
            world.advance(by: random.duration(upTo: .seconds(20)))
        }

        world.advance(by: .seconds(900))
        expectGreaterThan(history.count, 0)
        expectEqual(disagreements(in: world), [], "seed \(seed), \(shape):\n" + history.joined(separator: "\n"))
    }

    private func disagreements(in world: TestWorld) -> [String] {
        let cluster = world.cluster
        var found: [String] = []
        for observer in cluster.agents {
            for member in cluster.agents {
                let isLocal = member.identity.datacenter == observer.identity.datacenter
                let sharesPool = isLocal || member.identity.isServer && observer.identity.isServer
                if sharesPool, !cluster.membership.isReached(member, by: observer) {
                    found.append("\(observer.name) does not see \(member.name)")
                }
            }

            let leader = cluster.leader(of: observer.identity.datacenter)?.server?.id
            if observer.identity.isServer, leader == nil || observer.server?.raft.leader != leader {
                found.append("\(observer.name) follows no leader")
            }
        }
        return found
    }
}
