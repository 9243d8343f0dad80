// SPDX-License-Identifier: MIT

/// Checks the sessions and locks of all clients. A lock is judged by its key: some contender must get it again.
final class LockObserver {
    private final class SessionUse {
        let id: String
        let datacenter: String
        /// Nil once its process has stopped.
        var client: ObservedClient?
        /// The names of all clients that have renewed it, or have tried to acquire a lock with it.
        var users: Set<String> = []
        var ttl: Duration?
        /// The latest renewal, or else the first use.
        var renewedAt: Instant
        var isRenewed = false
        var deletesKeys = false
        var lastSuccess: Instant?
        /// The requests in a row to which Consul has responded that the session is gone.
        var rejections: Rhythm?

        init(_ id: String, in datacenter: String, at now: Instant) {
            self.id = id
            self.datacenter = datacenter
            renewedAt = now
        }
    }

    private final class Lock {
        /// The key, with `*` in place of a session's ID.
        let name: String
        let datacenter: String
        /// The key and the session of each contender's latest attempt.
        var attempts: [(client: ObservedClient, key: String, session: SessionUse)] = []
        var rhythm: Rhythm
        /// The latest request that concerns the lock, or one of those sessions.
        var lastUse: Instant
        var acquisition: (session: SessionUse, at: Instant, isReleased: Bool)?
        /// The longest time in which Consul hands the lock over.
        var handoverTime = Duration.zero
        /// True once a client has held it together with another lock.
        var isHeldWithOthers = false

        init(_ name: String, in datacenter: String, at now: Instant) {
            self.name = name
            self.datacenter = datacenter
            rhythm = Rhythm(at: now)
            lastUse = now
        }

        var activity: ClientActivity { ClientActivity(.lock, name) }
    }

    private unowned let checker: RuleChecker
    private var locks: [Lock] = []
    /// The sessions that the clients have used, newest last.
    private var sessions: [SessionUse] = []
    private var creationCount = 0
    /// True once a client has released its lock, other than by deleting the key.
    private var hasSeenUnlock = false
    private var possibleLeak: Obligation?

    private static let maxCount = 200
    private static let maxIdleSessions = 10
    /// A run doesn't wait for the first renewal of a longer TTL.
    private static let maxAwaitedTTL = Duration.seconds(60)

    init(_ checker: RuleChecker) {
        self.checker = checker
    }

    private var now: Instant { checker.now }
    var isEmpty: Bool { locks.isEmpty }

    /// Returns true if a request is about a lock, or a prefix of one.
    func isOnLock(_ access: RequestAccess) -> Bool {
        access.has { operation in
            guard let key = operation.key?.text else { return false }
            return locks.contains { $0.datacenter == access.datacenter && $0.name.hasPrefix(key) }
        }
    }

    func hasUsed(_ session: String, _ client: ObservedClient) -> Bool {
        sessions.contains { $0.id == session && $0.users.contains(client.name) }
    }

    /// Returns true if a session only makes a key expire. Consul has no TTL for keys, so caches lock them instead.
    func isOfCache(_ id: String) -> Bool {
        sessions.contains { $0.id == id && $0.deletesKeys && $0.ttl != nil && !$0.isRenewed } && locks.count > 1
            && !hasSeenUnlock
    }

    private func stored(_ session: SessionUse) -> Session? {
        checker.commits.store(of: session.datacenter)?.sessions[session.id]
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        if !request.access.isRead {
            checkExpiries()
        }
    }

    func ended(_ request: ObservedRequest) {
        let record = request.record
        for operation in request.access.operations {
            switch operation {
            case .createSession:
                checkForLeaks(after: request)
            case .renewSession(let id):
                let session = use(id, by: request)
                if record.hasSucceeded {
                    session.isRenewed = session.isRenewed || now - session.renewedAt > .milliseconds(500)
                    session.renewedAt = now
                }
                for lock in locks where lock.attempts.contains(where: { $0.session === session }) {
                    lock.lastUse = now
                }
            case .acquire(let key, let id, _):
                recordAttempt(on: key.text, with: use(id, by: request), request)
            case .destroySession(let id):
                hasSeenUnlock =
                    hasSeenUnlock || hasUsed(id, request.client) && locks.contains { $0.acquisition?.session.id == id }
                locks.filter { $0.acquisition?.session.id == id }.forEach(release)
            case .release:
                hasSeenUnlock = true
                fallthrough
            case .deleteKey, .deleteKeys:
                locks.filter {
                    $0.attempts.contains { operation.covers(KVKey($0.key)) && $0.client === request.client }
                }
                .filter { $0.acquisition?.session.client === request.client }.forEach(release)
            default:
                break
            }
        }
    }

    func stopped(_ client: ObservedClient) {
        for session in sessions where session.client === client {
            session.client = nil
        }
        for lock in locks {
            lock.attempts.removeAll { $0.client === client }
        }
    }

    private func use(_ id: String, by request: ObservedRequest) -> SessionUse {
        let record = request.record
        let session =
            sessions.lastIndex { $0.id == id }.map { sessions.remove(at: $0) }
            ?? SessionUse(id, in: request.access.datacenter, at: now)
        if sessions.count == Self.maxCount {
            sessions.removeFirst()
        }
        sessions.append(session)

        session.client = request.client
        session.users.insert(request.client.name)
        if record.hasSucceeded {
            if session.lastSuccess == nil, let stored = stored(session) {
                session.ttl = stored.ttlDuration
                session.deletesKeys = stored.behavior == .delete
            }
            session.lastSuccess = now
        } else if record.status >= 400, record.rule.isEmpty, stored(session) == nil {
            session.rejections = session.rejections ?? Rhythm(at: now)
            session.rejections?.record(at: now, lastFailure: nil)
        }
        return session
    }

    private func recordAttempt(on key: String, with session: SessionUse, _ request: ObservedRequest) {
        var name = key
        if key.utf8.count >= 36, !session.id.isEmpty, let (before, after) = key.cut(at: session.id) {
            name = before + "*" + after
        }

        var found = locks.last { $0.name == name && $0.datacenter == session.datacenter }
        if found == nil, locks.count < Self.maxCount {
            locks.append(Lock(name, in: session.datacenter, at: now))
            found = locks.last
        }
        guard let lock = found else { return }

        if !lock.attempts.contains(where: { $0.session === session }) {
            lock.attempts.removeAll { $0.client === request.client }
            lock.attempts.append((request.client, key, session))
            if let stored = stored(session) {
                let time = (stored.ttlDuration ?? .zero) * 2 + min(stored.lockDelay, Session.maxLockDelay)
                lock.handoverTime = max(lock.handoverTime, time)
            }
        }

        lock.rhythm.record(at: now, lastFailure: request.client.lastFailure)
        lock.lastUse = now
        if request.record.hasSucceeded, !request.record.isDeclined {
            if lock.acquisition?.session !== session {
                recordOtherLocks(of: request.client, besides: lock)
            }
            lock.acquisition = (session, now, false)
        }
    }

    private func recordOtherLocks(of client: ObservedClient, besides lock: Lock) {
        for other in locks where other !== lock {
            if let (session, _, isReleased) = other.acquisition, !isReleased, session.client === client,
                stored(session) != nil
            {
                other.isHeldWithOthers = true
                lock.isHeldWithOthers = true
            }
        }
    }

    private func release(_ lock: Lock) {
        lock.acquisition?.isReleased = true
        lock.lastUse = now
    }

    // MARK: Mistakes that need no fault

    /// The locks that a process believes to hold, with a session that has a TTL.
    private var leases: [(lock: Lock, session: SessionUse, client: ObservedClient, ttl: Duration)] {
        guard !checker.hasHadFaults else { return [] }

        return locks.compactMap { lock in
            guard let (session, _, isReleased) = lock.acquisition, !isReleased, let client = session.client,
                client.isProcess, let ttl = session.ttl
            else { return nil }

            // Consul has no TTL for keys, so caches lock each key with such a session.
            return session.deletesKeys && locks.count > 1 ? nil : (lock, session, client, ttl)
        }
    }

    /// Consul waits for twice the TTL. A session that the test has destroyed gets a 404 before that.
    private func checkExpiries() {
        for (lock, session, client, ttl) in leases where stored(session) == nil {
            if now - session.renewedAt > ttl * 3 / 2, session.rejections == nil, !client.rejections.blameForExpiry() {
                let behavior = "loses \(lock.name) without any fault, because its TTL of \(ttl.roughText) expires"
                checker.report(client.finding(.missesRenewals, behavior).about(lock.name))
            }
            lock.acquisition = nil
        }
    }

    private func checkForLeaks(after request: ObservedRequest) {
        creationCount += 1
        guard creationCount < Self.maxCount, !checker.hasHadFaults,
            request.client.isProcess,
            let store = checker.commits.store(of: request.access.datacenter)
        else { return }

        // A process with many workers creates their sessions at about the same time.
        let idle = sessions.filter {
            $0.client === request.client && $0.ttl == nil && stored($0) != nil && store.kv.keys(heldBy: $0.id).isEmpty
        }
        if Set(idle.map { ($0.renewedAt - checker.start).milliseconds / 1_000 }).count >= Self.maxIdleSessions {
            request.client.report(
                .leaksSessions,
                "has left \(idle.count) sessions without a TTL behind",
                by: request.record
            )
        } else if idle.count > 2 {
            let problem = "has \(idle.count) idle sessions"
            possibleLeak = request.client.observation(for: .leaksSessions, problem, until: now + .seconds(30))
        }
    }

    // MARK: Obligations

    private func holders(of lock: Lock) -> [String] {
        let store = checker.commits.store(of: lock.datacenter)
        return lock.attempts.compactMap { store?.kv.pairs[KVKey($0.key)]?.session }.filter { !$0.isEmpty }
    }

    /// A lock that was first taken late in the run belongs to a single job. One without renewals is meant to expire.
    var ongoing: [ClientActivity] {
        locks.filter { lock in
            let isOld = checker.hasBegunEarly(lock.rhythm)
            let isKept = lock.acquisition.map { $0.session.isRenewed || $0.session.ttl == nil } ?? true
            return !lock.attempts.isEmpty
                && (lock.rhythm.continues(at: now) || isOld && isKept && !holders(of: lock).isEmpty)
        }.map(\.activity)
    }

    var unmet: [Obligation] {
        checkExpiries()
        let unrenewed = leases.filter { !$0.session.isRenewed && $0.ttl <= Self.maxAwaitedTTL }.map { lease in
            let problem = "has not renewed the session of \(lease.lock.name)"
            let end = lease.lock.rhythm.first + lease.ttl * 2 + .seconds(2)
            return lease.client.observation(for: .missesRenewals, problem, until: end)
        }
        return unrenewed + (possibleLeak.map { [$0] } ?? []) + checker.clients.compactMap(obligation)
            + locks.compactMap(obligation)
    }

    private func obligation(toReplaceSessionOf client: ObservedClient) -> Obligation? {
        let own = sessions.filter { $0.client === client }
        guard let session = own.last, let rejections = session.rejections, rejections.continues(at: now),
            !client.rejections.explainsSessions
        else {
            return nil
        }

        let successesOfOthers = own.dropLast().compactMap(\.lastSuccess)
        guard !successesOfOthers.contains(where: { $0 > rejections.first }) else { return nil }

        let problem = "keeps using the session \(session.id.withShortIDs.shortened(to: 40)), which is gone"
        return client.obligation(.doesNotReacquireItsLock, nil, problem, .certain, since: rejections.first)
    }

    private func obligation(toTake lock: Lock) -> Obligation? {
        guard checker.hasHadFaults, lock.attempts.contains(where: { !$0.client.rejections.explainsSessions }) else {
            return nil
        }

        let holders = holders(of: lock)
        if holders.contains(where: { isInUse($0, for: lock) }) {
            return nil
        }

        // A holder that has lost its session releases the lock too, so only a job without any trouble counts.
        if holders.isEmpty, let (session, at, isReleased) = lock.acquisition, isReleased,
            session.client?.hasFailed(since: at) != true, at > checker.healthySince
        {
            return nil
        }

        guard !holders.isEmpty || !mayBeUnneeded(lock) && !isReplaced(lock) else { return nil }

        let isOfProcess = lock.attempts.contains(where: \.client.isProcess)
        let isBlocked = !holders.isEmpty && lock.rhythm.continues(at: now)
        return Obligation(
            rule: .doesNotReacquireItsLock,
            activity: lock.activity,
            problem: holders.isEmpty
                ? "no contender acquires \(lock.name) again"
                : "the key \(lock.name) stays locked by a session that is no longer used",
            proof: isBlocked && isOfProcess ? .notGivenUp : .silence,
            since: isOfProcess || isBlocked ? lock.acquisition?.at ?? lock.rhythm.first : lock.lastUse,
            ownTime: lock.handoverTime + lock.rhythm.interval,
            isOfLiveProcess: isOfProcess,
            clients: lock.attempts.map(\.client.name)
        )
    }

    /// Returns true if a contender takes the lock whenever it has work, and still looks for work.
    private func mayBeUnneeded(_ lock: Lock) -> Bool {
        lock.attempts.contains { client, _, _ in
            let hasSession = sessions.contains { $0.client === client && $0.isRenewed && stored($0) != nil }
            return client.queries.continuing.contains { $0.access.has(\.readsKeys) && !isOnLock($0.access) }
                && (hasSession || checker.mayLackWork(after: lock.rhythm.last, interval: lock.rhythm.interval))
        }
    }

    /// Returns true if its holder has since taken another key of the same folder instead, such as any free worker ID.
    private func isReplaced(_ lock: Lock) -> Bool {
        guard let (session, time, _) = lock.acquisition else { return false }

        return locks.contains { other in
            guard let new = other.acquisition, new.at > time, !new.session.users.isDisjoint(with: session.users) else {
                return false
            }
            let isAlternative = !lock.isHeldWithOthers || checker.isOngoing(other.activity) == false
            return KVKey(other.name).folder == KVKey(lock.name).folder && isAlternative
                && new.session.isRenewed && holders(of: other).contains(new.session.id)
        }
    }

    /// Returns false if a lock is only left over. A session that no client has used is the test's own.
    private func isInUse(_ id: String, for lock: Lock) -> Bool {
        guard let session = sessions.last(where: { $0.id == id }) else { return true }
        guard let client = session.client else { return false }

        if session.ttl != nil {
            return !client.hasFailed(since: session.renewedAt)
        }
        let isReleased = lock.acquisition?.session === session && lock.acquisition?.isReleased == true
        return !client.isProcess || !isReleased && lock.attempts.contains { $0.session === session }
    }
}
