// SPDX-License-Identifier: MIT

/// The work that waits for an agent's services and checks.
///
/// Consul guards them with two locks. A sync holds the read-write lock of the state during all its calls. A change also
/// holds a mutex, which it keeps between its steps (`consul agent/local/state.go`, `agent/agent.go stateLock`).
struct LocalWaits {
    typealias Work = (Cluster) -> Void

    enum Condition {
        case readLock
        /// The mutex and the write lock.
        case change
        /// The write lock, for the change that already holds the mutex. It also waits for stopped probes.
        case nextStep
        /// The end of the sync that a request has started.
        case sync(ticket: UInt64)

        func isMet(by local: borrowing LocalAgent) -> Bool {
            switch self {
            case .readLock: !local.isSyncing
            case .nextStep: !local.isSyncing && !local.runners.isAwaitingProbe
            case .change: !local.isLocked
            case .sync(let ticket): local.syncs.isDone(ticket)
            }
        }
    }

    private var readers: [Work] = []
    private var changes: [Work] = []
    private var nextStep: Work?
    private var syncs: [(ticket: UInt64, work: Work)] = []

    mutating func add(_ work: @escaping Work, for condition: Condition) {
        switch condition {
        case .readLock:
            readers.append(work)
        case .change:
            changes.append(work)
        case .nextStep:
            precondition(nextStep == nil, "two changes hold the mutex")
            nextStep = work
        case .sync(let ticket):
            syncs.append((ticket, work))
        }
    }

    mutating func takeReaders() -> [Work] {
        readers.takeAll()
    }

    /// Removes and returns the oldest work whose sync has ended.
    mutating func takeSynced(in queue: LocalSyncQueue) -> Work? {
        guard let first = syncs.first, queue.isDone(first.ticket) else { return nil }
        return syncs.removeFirst().work
    }

    /// Removes and returns the work that gets the write lock next.
    mutating func takeWriter(isMutexHeld: Bool) -> Work? {
        guard !isMutexHeld else { return nextStep.take() }
        return changes.isEmpty ? nil : changes.removeFirst()
    }
}
