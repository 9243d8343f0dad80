// SPDX-License-Identifier: MIT

/// Invalidates sessions that their clients do not renew in time (`consul agent/consul/session_ttl.go`).
///
/// The timers run for twice the TTL and restart with each new leader, as in Consul.
final class SessionExpiry: LeaderRoutine {
    private unowned let leader: any Leader
    private(set) var timers: [String: EventID] = [:]
    private var deadlines: [String: Instant] = [:]

    init(of leader: any Leader) {
        self.leader = leader
    }

    var count: Int { timers.count }

    func begin() {
        for id in timers.keys.sorted() {
            stop(id)
        }
        for session in leader.store.sessions.all {
            restart(session)
        }
    }

    func applied(_ command: Command, _ result: CommandResult) {
        switch command {
        case .session(.set(let session)):
            if case .id = result {
                restart(session)
            }
        case .session(.delete(let id)):
            stop(id)
        default:
            break
        }
    }

    /// Starts a session's timer, or restarts it after a renewal.
    func restart(_ session: Session) {
        guard let ttl = session.ttlDuration, ttl > .zero else { return }
        expire(session.id, after: leader.duration(of: ttl * 2))
    }

    /// Restores the sessions' deadlines from a checkpoint.
    func resume(_ savedDeadlines: [String: Instant]) {
        for id in timers.keys.sorted() {
            savedDeadlines[id].map { expire(id, after: $0 - leader.now) }
        }
    }

    private func expire(_ id: String, after delay: Duration) {
        stop(id)
        timers[id] = leader.runAfter(delay, owner: self) { $0.expire(id) }
        deadlines[id] = leader.now + delay
    }

    private func stop(_ id: String) {
        deadlines[id] = nil
        if let timer = timers.removeValue(forKey: id) {
            leader.cancel(timer)
        }
    }

    private func expire(_ id: String) {
        timers[id] = nil
        deadlines[id] = nil
        leader.invalidate(session: id)
    }

    /// A leader that resumes after a freeze fires all overdue timers, even if the first of them ends its leadership.
    func end() {
        for timer in timers.values {
            leader.cancel(timer)
        }

        let now = leader.now
        for id in deadlines.filter({ $0.value <= now }).keys.sorted() {
            expire(id)
        }
    }
}

/// Removes expired ACL tokens (`consul agent/consul/acl_token_exp.go`).
final class TokenExpiry: LeaderRoutine {
    /// The interval at which a leader removes expired tokens, and the maximum number of tokens per batch.
    private static let interval = Duration.seconds(1)
    private static let batchSize = 4096

    private unowned let leader: any Leader
    /// The next removal, and the expiry time for which it is scheduled.
    private var next: (event: EventID, expiry: Instant)?

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        if leader.acl.isEnabled {
            scheduleNext()
        }
    }

    func applied(_ command: Command, _ result: CommandResult) {
        guard leader.acl.isEnabled,
            case .acl(let command) = command,
            let expiry = Self.firstExpiry(of: command.tokens),
            next.map({ expiry < $0.expiry }) ?? true
        else {
            return
        }

        schedule(expiry)
    }

    func end() {
        if let next {
            leader.cancel(next.event)
        }
    }

    private static func firstExpiry(of tokens: [ACLToken]) -> Instant? {
        tokens.compactMap(\.expirationTime).min()
    }

    private func scheduleNext() {
        if let expiry = Self.firstExpiry(of: leader.store.acl.tokens.all) {
            schedule(expiry)
        }
    }

    private func schedule(_ expiry: Instant) {
        if let next {
            leader.cancel(next.event)
        }

        let due = max(expiry, leader.now)
        let elapsed = (due - leader.since).nanoseconds
        let pause = Self.interval - .nanoseconds(elapsed % Self.interval.nanoseconds)
        let event = leader.runAfter(due - leader.now + pause, owner: self) { routine in
            routine.next = nil
            routine.removeExpired()
        }

        next = (event, expiry)
    }

    private func removeExpired() {
        let time = leader.clock
        let expired = leader.store.acl.tokens.all.filter { $0.isExpired(at: time) }
        let batch = expired.filter { leader.acl.isPrimary || $0.isLocal }.prefix(Self.batchSize)
        guard !batch.isEmpty else {
            if expired.isEmpty {
                scheduleNext()
            }
            return
        }

        leader.propose(.acl(ACLCommand(deleted: batch.map(\.accessorID))), owner: self) { routine, outcome in
            if case .success = outcome {
                routine.scheduleNext()
            }
        }
    }
}

/// Removes the tombstones of deleted keys when they expire (`consul agent/consul/state/tombstone_gc.go`).
final class TombstoneRemoval: LeaderRoutine {
    /// The lifetime of a tombstone. Expiry times are rounded up to the granularity, so that many tombstones expire
    /// together (`tombstone_ttl`, `tombstone_granularity`).
    static let lifetime = Duration.seconds(900)
    static let granularity = Duration.seconds(30)

    private unowned let leader: any Leader
    /// The highest index of the tombstones that expire at each time.
    private(set) var expiring: [Instant: LogIndex] = [:]
    private var newest: LogIndex = 0

    init(of leader: any Leader) {
        self.leader = leader
    }

    func begin() {
        schedule(upTo: leader.commitIndex)
    }

    func applied(_ command: Command, _ result: CommandResult) {
        let index = leader.store.kv.tombstonesIndex
        guard index > newest else { return }
        newest = index
        schedule(upTo: index)
    }

    private func schedule(upTo index: LogIndex) {
        guard !leader.store.kv.tombstones.isEmpty else { return }
        let granularity = Self.granularity.nanoseconds
        let due = (leader.now + Self.lifetime).nanoseconds
        remove(upTo: index, at: Instant(nanoseconds: due + granularity - due % granularity))
    }

    /// Restores the tombstones' deadlines from a checkpoint.
    func resume(_ savedDeadlines: [Instant: LogIndex]) {
        for (time, index) in savedDeadlines.sorted(by: { $0.key < $1.key }) {
            remove(upTo: index, at: time)
        }
    }

    private func remove(upTo index: LogIndex, at time: Instant) {
        let isScheduled = expiring.updateValue(index, forKey: time) != nil
        if !isScheduled {
            leader.runAfter(time - leader.now, owner: self) { $0.expire(at: time) }
        }
    }

    private func expire(at time: Instant) {
        guard let index = expiring.removeValue(forKey: time) else { return }
        leader.measure(.leaderReapTombstones, since: leader.now)
        leader.propose(.kv(.reap, KVPair(modifyIndex: index)))
    }
}
