// SPDX-License-Identifier: MIT

import FakeConsul
import Synchronization

/// A contender for one of two slots. A key lists the holders' sessions, and contenders remove those that have ended.
final class Semaphore: Sendable {
    enum Bug: CaseIterable {
        /// The holder keeps its slot although its session has ended. From `Semaphore.acquired()` of consul-lib 0.2.0,
        /// and `lock.acquired` of tooz 8.1.0.
        case outlivesSession
        /// A holder counts as gone if the lookup of its session fails. From `LockMonitor` of consul-lib 0.2.0, which
        /// takes errors for a lost lock.
        case takesErrorForDeadHolder
    }

    static let limit = 2

    private let consul: Consul
    private let bug: Bug?
    private let heldUntil = Mutex<FakeConsul.Clock.Instant?>(nil)

    init(_ consul: Consul, bug: Bug?) {
        self.consul = consul
        self.bug = bug
    }

    var isHeld: Bool { heldUntil.withLock { $0 }.map { consul.clock.now < $0 } ?? false }

    /// Contends in the background until the returned task is cancelled.
    func start() -> Task<Void, any Error> {
        Task {
            var session: String?
            var hasSlot = false

            try await consul.repeating(every: .seconds(7)) {
                let start = consul.clock.now
                let current = try await consul.renewOrCreate(session)
                if current != session, bug != .outlivesSession {
                    hasSlot = false
                }
                session = current

                if !hasSlot {
                    hasSlot = try await takeSlot(for: current)
                }
                heldUntil.withLock { [hasSlot] in $0 = hasSlot ? start.advanced(by: .seconds(10)) : nil }
            }
        }
    }

    private func takeSlot(for session: String) async throws -> Bool {
        let entry = try await consul.get("holders")
        var others: [String] = []
        for holder in try entry?.value(as: [String].self) ?? [] where holder != session {
            if try await isAlive(holder) {
                others.append(holder)
            }
        }

        guard others.count < Self.limit else { return false }
        return try await consul.put("holders", others + [session], replacing: entry)
    }

    private func isAlive(_ holder: String) async throws -> Bool {
        if bug == .takesErrorForDeadHolder {
            return (try? await consul.sessionExists(holder)) ?? false
        }
        return try await consul.sessionExists(holder)
    }
}

extension Semaphore: Subject {
    static let cluster = FakeConsul.Options(servers: 3, clients: 3)
    static let bugsWithTwoHolders: [Bug] = [.outlivesSession, .takesErrorForDeadHolder]

    static func test(_ sim: FakeConsul.Simulation, bug: Bug?) async throws {
        var isHolding: [() -> Bool] = []
        for agent in sim.clients {
            sim.process("contender-\(agent.name)", on: agent) { process in
                let semaphore = Semaphore(Consul(process.transport, process.clock), bug: bug)
                isHolding.append { process.isRunning && semaphore.isHeld }

                let task = semaphore.start()
                try await withTaskCancellationHandler(operation: { try await task.value }, onCancel: { task.cancel() })
            }
        }

        // A semaphore has no lock-delay, so a slot can be taken before its holder has noticed the loss.
        var withinLimitAt = sim.clock.now
        sim.always("the limit is never exceeded for long") {
            if isHolding.count(where: { $0() }) <= limit {
                withinLimitAt = sim.clock.now
            }
            return withinLimitAt.duration(to: sim.clock.now) < .seconds(30)
        }

        try await sim.randomFaults(for: .seconds(120))
        try await sim.eventually("all slots are used", within: .seconds(180)) { isHolding.count { $0() } == limit }
    }
}
