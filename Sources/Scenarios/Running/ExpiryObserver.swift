// SPDX-License-Identifier: MIT

import FakeConsul

/// Notices whether a session, a check or a lock-delay of some agents expires after a scenario's end.
struct ExpiryObserver {
    private let testbed: Testbed
    private let agents: [Int]
    private let lastRequestBeforeEnd: UInt64
    private var sessions: Set<String> = []
    /// The sessions that have ended, with the number of the newest request at that moment.
    private var endedSessions: [(id: String, lastRequest: UInt64)] = []
    private var checks: [ClusterInspector.CheckKey: HealthStatus]
    /// True once a check has expired or a lock-delay has run. The end of a session may have another cause.
    private var isCertain = false

    init(of agents: [Int], on testbed: Testbed) {
        self.testbed = testbed
        self.agents = agents
        lastRequestBeforeEnd = testbed.journal.newestRequest
        checks = testbed.state.checkStatuses(of: agents)
        sample()
    }

    /// A session that its program has destroyed in time doesn't count.
    var hasSeenExpiry: Bool {
        guard !isCertain else { return true }

        let writes = testbed.journal.requests(after: lastRequestBeforeEnd).filter {
            $0.method == "PUT" && $0.status == 200
        }
        let firstWrites = Dictionary(writes.map { ($0.path, $0.number) }, uniquingKeysWith: min)
        return endedSessions.contains { id, lastRequest in
            guard let destroyRequest = firstWrites["/v1/session/destroy/" + id] else { return true }
            return destroyRequest > lastRequest
        }
    }

    /// Call it after each change of Consul's data.
    mutating func sample() {
        guard !isCertain else { return }

        let current = Set(agents.flatMap(testbed.state.sessions))
        let ended = exchange(&sessions, with: current).subtracting(current)
        endedSessions += ended.sorted().map { [testbed] in ($0, testbed.journal.newestRequest) }

        let (old, new) = (checks, testbed.state.checkStatuses(of: agents))
        let hasFailed = new.contains { key, status in status != .passing && status != old[key] }
        // Consul can deregister a service whose check has been critical for too long.
        let isRemoved = old.contains { key, status in status == .critical && new[key] == nil }
        isCertain = hasFailed || isRemoved || agents.contains(where: testbed.state.hasLockDelay)
        checks = new
    }
}
