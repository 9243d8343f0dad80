// SPDX-License-Identifier: MIT

final class Leadership {
    unowned let cluster: Cluster
    unowned let agent: Agent
    unowned let server: Server
    let since: Instant
    /// True once all entries of earlier terms are applied. Consistent reads must wait for this.
    private(set) var isEstablished = false
    private(set) var isOver = false
    var remoteKeys = RemoteKeyCache()
    private var duties: [any LeaderDuty] = []

    init(
        of agent: Agent,
        _ server: Server,
        in cluster: Cluster,
        since: Instant,
        duties: (Leadership) -> [any LeaderDuty]
    ) {
        self.cluster = cluster
        self.agent = agent
        self.server = server
        self.since = since
        self.duties = duties(self)
    }

    /// Starts the leader routines. At this point, the leader has applied all entries of earlier terms.
    func begin() {
        isEstablished = true
        forEachDuty { $0.begin() }
    }

    func end() {
        for duty in duties {
            duty.end()
        }
        isOver = true
    }

    func forEachDuty(_ body: (any LeaderDuty) -> Void) {
        whileLeading {
            for duty in duties where !isOver {
                body(duty)
            }
        }
    }

    /// Runs `body` if the routines have started. The leadership may end while it runs, for example because a full disk
    /// makes the server step down.
    private func whileLeading(_ body: () -> Void) {
        if isEstablished, !isOver {
            withExtendedLifetime(self, body)
        }
    }

    /// Returns a callback that does nothing once the leadership has ended.
    func ifStillLeading<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        { [weak self] value in self?.whileLeading { body(value) } }
    }

    var sessions: SessionExpiry? { duty() }
    var tombstones: TombstoneRemoval? { duty() }
    var aclReplicator: ACLReplicator? { duty() }

    func duty<Duty: LeaderDuty>() -> Duty? {
        for duty in duties {
            if let found = duty as? Duty {
                return found
            }
        }
        return nil
    }
}
