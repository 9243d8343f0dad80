// SPDX-License-Identifier: MIT

import FakeConsul

/// A worker that takes a lock to update a file outside Consul. The lock's `LockIndex` is its fencing token.
final class FencedLock {
    enum Bug: CaseIterable {
        /// The worker relies on the lock alone, although it may be paused while it holds it. From HBase, as described
        /// in Martin Kleppmann's "How to do distributed locking".
        case noFencingToken
        /// After an error, the worker waits for a lock that its own session holds, and keeps renewing that session.
        /// From docker/libkv#120, and kombu 5.7.0, whose queue stalls after a failed release.
        case waitsForOwnLock
    }

    /// A storage service that rejects a write once it has seen a higher token.
    final class Storage {
        private(set) var lines: [String] = []
        private(set) var writes = 0
        private var highestToken: UInt64 = 0

        func read(token: UInt64?) -> [String] {
            highestToken = max(highestToken, token ?? 0)
            return lines
        }

        func write(_ lines: [String], token: UInt64?) {
            guard token == nil || token == highestToken else { return }

            self.lines = lines
            writes += 1
        }
    }

    private let consul: Consul
    private let storage: Storage
    private let bug: Bug?
    private var session: String?

    init(_ consul: Consul, storage: Storage, bug: Bug?) {
        self.consul = consul
        self.storage = storage
        self.bug = bug
    }

    /// Appends a line to the file, unless another worker has the lock.
    func append(_ line: String) async throws {
        let session = try await consul.renewOrCreate(session)
        self.session = session

        if let holder = try await consul.get("lock")?.Session, holder != session || bug == .waitsForOwnLock {
            return
        }
        guard try await consul.acquire("lock", session: session) else { return }
        guard let lock = try await consul.get("lock"), lock.Session == session else { return }

        let token = bug == .noFencingToken ? nil : lock.LockIndex
        let lines = storage.read(token: token)
        try await consul.clock.sleep(for: .seconds(2))
        storage.write(lines + [line], token: token)

        try await consul.release("lock", session: session)
    }
}

extension FencedLock: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 2)
    static let bugsWithTwoHolders: [Bug] = [.noFencingToken]

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        let storage = Storage()
        for agent in sim.clients {
            sim.process("worker-\(agent.name)", on: agent) { process in
                let consul = Consul(process.transport, process.clock)
                let worker = FencedLock(consul, storage: storage, bug: bug)
                try await consul.repeating(every: .seconds(8)) { try await worker.append(process.name) }
            }
        }

        sim.always("no line is lost") { storage.lines.count == storage.writes }
        try await sim.randomFaults(for: .seconds(120))

        let writes = storage.writes
        try await sim.eventually("the work goes on", within: .seconds(180)) { storage.writes > writes + 1 }
    }
}
