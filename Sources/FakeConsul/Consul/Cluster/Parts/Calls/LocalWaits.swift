// SPDX-License-Identifier: MIT

/// The requests that wait for agents' anti-entropy syncs. They resume in one global order, but only agents that have
/// changed are searched.
struct LocalWaits {
    enum Condition {
        /// The completion of the sync that the request started.
        case sync(ticket: UInt64)
        /// The agent's read lock. As with Go's `RWMutex`, waiting readers acquire it before the next sync does, so they
        /// only wait for the sync that was running when they arrived.
        case readLock(endedSyncs: UInt64)
        /// The agent's write lock.
        case writeLock
    }

    final class Wait {
        let caller: Caller
        let condition: Condition
        let completion: (Cluster) throws(ConsulError) -> Void
        /// The position among all waits: first those for a sync, newest first, then readers and writers, oldest first.
        fileprivate var rank = 0

        init(
            _ caller: Caller,
            for condition: Condition,
            then completion: @escaping (Cluster) throws(ConsulError) -> Void
        ) {
            self.caller = caller
            self.condition = condition
            self.completion = completion
        }

        var isSatisfied: Bool {
            switch condition {
            case .sync(let ticket):
                caller.agent.local.syncs.isDone(ticket)
            case .readLock(let ended):
                !caller.agent.local.isLocked || caller.agent.local.syncs.endedCount != ended
            case .writeLock:
                !caller.agent.local.isLocked
            }
        }

        fileprivate var isWriter: Bool {
            if case .writeLock = condition {
                true
            } else {
                false
            }
        }
    }

    /// Sorted by rank.
    private(set) var byAgent: [Int: [Wait]] = [:]
    private var changedAgents: Set<Int> = []
    private var count = 0

    mutating func add(_ wait: Wait) {
        count += 1
        let agent = wait.caller.agent.number
        var position = byAgent[agent]?.count ?? 0
        switch wait.condition {
        case .sync:
            wait.rank = -count
            position = 0
        case .readLock:
            wait.rank = count
            position = byAgent[agent]?.firstIndex(where: \.isWriter) ?? position
        case .writeLock:
            wait.rank = Int.max / 2 + count
        }

        byAgent[agent, default: []].insert(wait, at: position)
    }

    /// Records that an agent's syncs may have advanced.
    mutating func changed(_ agent: Int) {
        if byAgent[agent] != nil {
            changedAgents.insert(agent)
        }
    }

    /// Removes and returns the first wait whose condition is met.
    mutating func takeNext() -> Wait? {
        var next: Wait?
        for agent in changedAgents {
            // If the first writer cannot continue, none can.
            guard let wait = byAgent[agent]?.first(where: { $0.isWriter || $0.isSatisfied }),
                wait.isSatisfied
            else {
                changedAgents.remove(agent)
                continue
            }

            if wait.rank < next?.rank ?? .max {
                next = wait
            }
        }

        if let next {
            remove(next.caller.id, at: next.caller.agent.number)
        }

        return next
    }

    mutating func remove(_ id: RequestID, at agent: Int) {
        guard let position = byAgent[agent]?.firstIndex(where: { $0.caller.id == id }) else { return }
        byAgent[agent]?.remove(at: position)
        if byAgent[agent]?.isEmpty == true {
            removeAll(at: agent)
        }
    }

    mutating func removeAll(at agent: Int) {
        byAgent[agent] = nil
    }
}
