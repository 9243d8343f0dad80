// SPDX-License-Identifier: MIT

import FakeConsul

/// A candidate in a leader election. Each confirmation of its lock is a lease that is shorter than the lock-delay.
final class Election {
    enum Bug: CaseIterable {
        /// The leader steps down only when Consul tells it to. From `consul lock`: hashicorp/consul#1843 and #9788.
        case leadsWhileCutOff
        /// The session has no TTL, so it outlives a killed process. From darkcrux/consul-skipper#2.
        case sessionWithoutTTL
    }

    private let consul: Consul
    private let bug: Bug?
    private var session: String?
    private var confirmedAt: FakeConsul.Clock.Instant?

    init(_ consul: Consul, bug: Bug?) {
        self.consul = consul
        self.bug = bug
    }

    var isLeader: Bool {
        guard let confirmedAt else { return false }
        return bug == .leadsWhileCutOff || confirmedAt.duration(to: consul.clock.now) < .seconds(7)
    }

    func run() async throws {
        try await consul.repeating(every: .seconds(5)) {
            let settings = bug == .sessionWithoutTTL ? "{}" : #"{"TTL": "15s"}"#
            let session = try await consul.renewOrCreate(session, settings: settings)
            self.session = session

            let start = consul.clock.now
            let holder = try await consul.get("leader")?.Session
            let holdsLock = holder == nil ? try await consul.acquire("leader", session: session) : holder == session
            confirmedAt = holdsLock ? start : nil
        }
    }
}

extension Election: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)
    static let bugsWithTwoHolders: [Bug] = [.leadsWhileCutOff]

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var isLeading: [() -> Bool] = []
        for agent in sim.clients {
            sim.process("candidate-\(agent.name)", on: agent) { process in
                let election = Election(Consul(process.transport, process.clock), bug: bug)
                isLeading.append { process.isRunning && election.isLeader }
                try await election.run()
            }
        }

        sim.always("at most one leader") { isLeading.count { $0() } <= 1 }
        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("a leader", within: .seconds(180)) { isLeading.contains { $0() } }
    }
}
