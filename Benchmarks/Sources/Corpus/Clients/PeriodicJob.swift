// SPDX-License-Identifier: MIT

import FakeConsul

/// A job that several machines take turns to run, under a lock. Each turn has its own session, which only expires.
final class PeriodicJob {
    enum Bug: CaseIterable {
        /// After a free lock was refused, the runner waits five minutes for the key to change. But the end of a
        /// lock-delay changes nothing. From `acquire` of consul-lib 0.2.0.
        case sleepsThroughLockDelay
        /// The runner unlocks by deleting the key, which may be another runner's lock by then. From kombu 5.7.0.
        case unlocksByDeleting
    }

    private let consul: Consul
    private let bug: Bug?
    private var session: String?
    private var deadline: FakeConsul.Clock.Instant?

    init(_ consul: Consul, bug: Bug?) {
        self.consul = consul
        self.bug = bug
    }

    var isWorking: Bool { deadline.map { consul.clock.now < $0 } ?? false }

    func run(onFinish: () -> Void) async throws {
        try await consul.repeating(every: .seconds(2)) {
            let start = consul.clock.now
            let session = try await consul.renewOrCreate(session, settings: #"{"TTL": "20s", "NodeChecks": []}"#)
            self.session = session
            guard try await lockOrWait(session) else { return }

            deadline = start.advanced(by: .seconds(15))
            try await consul.clock.sleep(for: .seconds(8))
            deadline = nil
            onFinish()

            self.session = nil
            while (try? await unlock(session)) == nil {
                try await consul.clock.sleep(for: .seconds(2))
            }
        }
    }

    private func lockOrWait(_ session: String) async throws -> Bool {
        let response = try await consul.send("GET", "/v1/kv/job?consistent")
        let holder = try response.entries.first?.Session
        if holder == nil || holder == session, try await consul.acquire("job", session: session) {
            return true
        }

        let wait = holder == nil && bug == .sleepsThroughLockDelay ? 300 : 10
        let target = "/v1/kv/job?index=\(response.index ?? 0)&wait=\(wait)s"
        try await consul.send("GET", target, timeout: .seconds(wait + wait / 16 + 5))
        return false
    }

    private func unlock(_ session: String) async throws {
        if bug == .unlocksByDeleting {
            try await consul.send("DELETE", "/v1/kv/job")
        } else {
            try await consul.release("job", session: session)
        }
    }
}

extension PeriodicJob: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)
    static let bugsWithTwoHolders: [Bug] = [.unlocksByDeleting]

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var isWorking: [() -> Bool] = []
        var turns = 0
        for agent in sim.clients {
            sim.process("runner-\(agent.name)", on: agent) { process in
                let job = PeriodicJob(Consul(process.transport, process.clock), bug: bug)
                isWorking.append { process.isRunning && job.isWorking }
                try await job.run { turns += 1 }
            }
        }

        sim.always("at most one runner works") { isWorking.count { $0() } <= 1 }
        try await sim.randomFaults(for: .seconds(120))

        let before = turns
        try await sim.eventually("the job runs again", within: .seconds(180)) { turns > before + 1 }
    }
}
