// SPDX-License-Identifier: MIT

import FakeConsul

/// Keeps a service registered, with a token that has only the permissions that its author has seen it use.
struct Advertiser {
    enum Bug: CaseIterable {
        /// A 404 from the same agent is taken for an operator's deregistration, although it may only be reloading.
        case stopsAtFirst404
        /// The token lacks `agent:read`, which the program needs only after a 404.
        case tokenLacksRightForRecovery
    }

    private struct Agent: Decodable {
        let Stats: [String: [String: String]]
    }

    let consul: Consul
    let bug: Bug?

    /// Without a deregistration by the agent, only a reload and a replacement make the check unknown.
    private static let definition = #"{"Name": "api", "Port": 8080, "Check": {"TTL": "15s"}}"#

    func run() async throws {
        var isRegistered = false
        var hasStopped = false
        try await consul.repeating(every: .seconds(5)) {
            guard !hasStopped else { return }
            if !isRegistered {
                try await consul.send("PUT", "/v1/agent/service/register", body: Self.definition)
                isRegistered = true
            }

            guard try await consul.send("PUT", "/v1/agent/check/pass/service:api").status == 404 else { return }
            try await consul.clock.sleep(for: .seconds(1))
            let agent = try await consul.send("GET", "/v1/agent/self").decode(Agent.self)
            let isNewAgent = agent.Stats["agent"]?["services"] == "0"
            hasStopped = bug == .stopsAtFirst404 && !isNewAgent
            isRegistered = false
        }
    }
}

extension Advertiser: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 1, acl: .denyByDefault)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var rules = #"service "api" { policy = "write" }"#
        if bug != .tokenLacksRightForRecovery {
            rules += #" agent_prefix "" { policy = "read" }"#
        }

        sim.process("api-server", on: sim.clients[0], tokenRules: rules) { process in
            try await Advertiser(consul: Consul(process.transport, process.clock), bug: bug).run()
        }
        try await sim.randomFaults(for: .seconds(120))
    }
}
