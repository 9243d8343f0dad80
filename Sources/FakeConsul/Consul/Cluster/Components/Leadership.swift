// SPDX-License-Identifier: MIT

final class Leadership {
    unowned let cluster: Cluster
    unowned let agent: Agent
    unowned let server: Server
    let since: Instant
    var restoredAt: Instant?
    /// True once the routines have begun. Consistent reads must wait for this.
    private(set) var isEstablished = false
    private(set) var hasEnded = false
    var remoteKeys = RemoteKeyCache()
    private var routines: [any LeaderRoutine] = []

    init(
        of agent: Agent,
        _ server: Server,
        in cluster: Cluster,
        since: Instant,
        routines: (Leadership) -> [any LeaderRoutine]
    ) {
        self.cluster = cluster
        self.agent = agent
        self.server = server
        self.since = since
        self.routines = routines(self)
    }

    /// Starts the leader routines. At this point, the leader has applied all entries of earlier terms.
    func begin() {
        isEstablished = true
        forEachRoutine { $0.begin() }
    }

    func end() {
        for routine in routines {
            routine.end()
        }
        hasEnded = true
    }

    func forEachRoutine(_ body: (any LeaderRoutine) -> Void) {
        whileLeading {
            for routine in routines where !hasEnded {
                body(routine)
            }
        }
    }

    /// Runs `body` if the routines have started. The leadership may end while it runs, for example because a full disk
    /// makes the server step down.
    private func whileLeading(_ body: () -> Void) {
        if isEstablished, !hasEnded {
            withExtendedLifetime(self, body)
        }
    }

    /// Returns a callback that does nothing once the leadership has ended.
    func ifStillLeading<Value>(_ body: @escaping (Value) -> Void) -> (Value) -> Void {
        { [weak self] value in self?.whileLeading { body(value) } }
    }

    var sessions: SessionExpiry? { routine() }
    var tombstones: TombstoneRemoval? { routine() }
    var aclReplicator: ACLReplicator? { routine() }

    func routine<Routine: LeaderRoutine>() -> Routine? {
        for routine in routines {
            if let result = routine as? Routine {
                return result
            }
        }
        return nil
    }
}
