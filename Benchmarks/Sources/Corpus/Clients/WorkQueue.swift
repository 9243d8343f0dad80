// SPDX-License-Identifier: MIT

import FakeConsul

/// The consumer of a queue that delivers each job at least once. A job is a key, and a lock keeps other consumers out.
final class WorkQueue {
    enum Bug: CaseIterable {
        /// The job is deleted before it is handled. From `_get` in kombu's Consul transport.
        case deletesBeforeHandling
        /// The consumer keeps renewing a session that has ended. From `_get_or_create_session` in the same transport.
        case keepsDeadSession
    }

    private let consul: Consul
    private let bug: Bug?
    private var session: String?

    init(_ consul: Consul, bug: Bug?) {
        self.consul = consul
        self.bug = bug
    }

    func run(handle: (String) async throws -> Void) async throws {
        try await consul.repeating(every: .seconds(6)) {
            if let session, bug == .keepsDeadSession {
                try await consul.send("PUT", "/v1/session/renew/\(session)")
            } else {
                session = try await consul.renewOrCreate(session)
            }

            let jobs = try await consul.list("jobs/")
            guard !jobs.isEmpty, let session, try await consul.acquire("consumer", session: session) else { return }

            for job in jobs.prefix(5) {
                if bug == .deletesBeforeHandling {
                    try await consul.send("DELETE", "/v1/kv/\(job.Key)")
                    try await handle(job.Key)
                } else {
                    try await handle(job.Key)
                    try await consul.send("DELETE", "/v1/kv/\(job.Key)")
                }
            }
        }
    }
}

extension WorkQueue: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var accepted: Set<String> = []
        let producer = sim.spawn {
            let consul = Consul(sim.clients[1].transport, sim.clock)
            try await consul.repeating(every: .seconds(10)) {
                let job = "jobs/\(accepted.count)"
                try await consul.send("PUT", "/v1/kv/\(job)")
                accepted.insert(job)
            }
        }

        var done: Set<String> = []
        sim.process("consumer", on: sim.clients[0]) { process in
            try await WorkQueue(Consul(process.transport, process.clock), bug: bug).run { job in
                try await process.clock.sleep(for: .milliseconds(500))
                done.insert(job)
            }
        }

        try await sim.randomFaults(for: .seconds(120))
        producer.cancel()
        try await sim.eventually("every job is done", within: .seconds(180)) { accepted.isSubset(of: done) }
    }
}
