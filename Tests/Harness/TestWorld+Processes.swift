// SPDX-License-Identifier: MIT

@testable import FakeConsul

extension TestWorld {
    /// Adds agents as if each had a process, and lets them form a cluster.
    ///
    /// - Parameter agents: the name of each agent, and the members of its JSON configuration.
    func joinProcesses(_ agents: [(name: String, settings: String)]) throws {
        for plan in try WorldPlan.deployed(agents).agents {
            try joinProcess(plan)
        }

        advance(by: .seconds(30))
    }

    /// Kills the process of an agent, and starts it at once with other settings and without data.
    func restartProcess(_ name: String, settings: String) throws {
        try change { try $0.apply(.processExited(process: name)) }
        try joinProcess(WorldPlan.deployed(cluster.agents.map { ($0.name, settings) }).agents[self[name].number])
    }

    private func joinProcess(_ plan: AgentPlan) throws {
        var process = PeerHello()
        process.name = plan.name
        process.datacenter = "dc1"
        process.federation = "dc1"
        let agent = TestWorld(WorldPlan(agents: [plan], seed: 1)).cluster.agents[0]
        try change { try $0.apply(.processJoined(process: process, [AgentRecord(withoutDataOf: agent)])) }
    }
}
