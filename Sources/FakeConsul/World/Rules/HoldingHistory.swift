// SPDX-License-Identifier: MIT

/// The holders of one datacenter's locks. It finds locks that are taken from a live holder, or kept for a dead one.
final class HoldingHistory {
    private final class Holding {
        enum Kind {
            /// A session has acquired the key.
            case lock
            /// A check-and-set has added a session to the key's value, as in a semaphore.
            case slot
            /// A check-and-set has written the key, which may be a lease or a lock without a session.
            case lease
        }

        let kind: Kind
        let client: ObservedClient
        let session: String
        let since: Instant
        /// False once the client has asked to give it up. It stays true if the client loses it unknowingly.
        var isClaimed = true
        /// False once its process has stopped.
        var isAlive = true

        init(_ kind: Kind, of client: ObservedClient, session: String = "") {
            self.kind = kind
            self.client = client
            self.session = session
            since = client.now
        }
    }

    private final class Key {
        let name: KVKey
        /// The latest holding of each client, and the slots that the value still lists, oldest first.
        var holdings: [Holding] = []
        /// The names of the clients that have tried to acquire it.
        var contenders: Set<String> = []
        /// The number of attempts to write it with check-and-set.
        var checkAndSetCount = 0
        /// The most slots that it has had at once.
        var capacity = 0
        /// The number of times that a client has deleted its own lease.
        var turnCount = 0
        /// The finding if a deleted lock is acquired again. Otherwise, the key may have been a finished job.
        var deletion: RuleFinding?

        init(_ name: KVKey) {
            self.name = name
        }

        var activity: ClientActivity { ClientActivity(.lock, name.summary) }
    }

    private unowned let checker: RuleChecker
    private let datacenter: String
    private var keys: [Key] = []
    private var keysByName: [KVKey: Key] = [:]

    private static let maxCount = 200
    /// A holder that has had trouble this recently may look dead to the others.
    private static let suspicionTime = Duration.seconds(60)

    init(of datacenter: String, _ checker: RuleChecker) {
        self.datacenter = datacenter
        self.checker = checker
    }

    private func key(_ name: KVKey) -> Key {
        if let known = keysByName[name] {
            return known
        }

        // The new key may protect a write, so it replaces an old one.
        if keys.count == Self.maxCount {
            let unused = keys.firstIndex { !$0.holdings.contains(where: \.isClaimed) } ?? 0
            keysByName[keys.remove(at: unused).name] = nil
        }
        let key = Key(name)
        keys.append(key)
        keysByName[name] = key
        return key
    }

    private func claim(of client: ObservedClient, on key: Key) -> Holding? {
        key.holdings.last { $0.client === client && $0.isClaimed && $0.isAlive }
    }

    private func holdings(of client: ObservedClient, withSession id: String) -> [Holding] {
        keys.flatMap(\.holdings).filter { $0.client === client && $0.session == id }
    }

    /// Returns true if the client believes that a lock keeps others from changing a key that it has read.
    ///
    /// Without faults, only a lock that others want too can excuse a conflict. With them, any lock may have failed.
    func protects(_ written: KVKey, of client: ObservedClient, since read: Instant) -> Bool {
        keys.contains { key in
            guard let claim = claim(of: client, on: key) else { return false }
            guard checker.hasHadFaults else { return key.contenders.count > 1 && claim.since <= read }
            return claim.kind != .lease || key.name != written && key.checkAndSetCount > 1
        }
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        let client = request.client
        for operation in request.access.operations {
            switch operation {
            case .acquire(let name, _, _):
                key(name).contenders.insert(client.name)
            case .setKey(let name, _) where request.access.has({ $0.isConditional }):
                key(name).checkAndSetCount += 1
            case .destroySession(let id):
                for holding in holdings(of: client, withSession: id) {
                    holding.isClaimed = false
                }
            case .release, .deleteKey, .deleteKeys:
                for key in keys where operation.covers(key.name) {
                    let claim = claim(of: client, on: key)
                    key.turnCount += claim?.kind == .lease ? 1 : 0
                    claim?.isClaimed = false
                    // In Consul's semaphore recipe, a holder without its contender key has given up its slot.
                    guard let claim, claim.kind == .lock, key.name.text.hasSuffix(claim.session) else { continue }
                    for slot in holdings(of: client, withSession: claim.session) where slot.kind == .slot {
                        slot.isClaimed = false
                    }
                }
            default:
                break
            }
        }
    }

    func stopped(_ client: ObservedClient) {
        for holding in keys.flatMap(\.holdings) where holding.client === client {
            holding.isAlive = false
        }
    }

    func committed(_ request: ObservedRequest, from old: KVTable, to store: StateStore) {
        guard store.kv.maxIndex != old.maxIndex else { return }

        if store.kv.holderVersion != old.holderVersion {
            for key in keys {
                if let session = old.pairs[key.name]?.session, store.kv.pairs[key.name]?.session != session,
                    let holding = key.holdings.last(where: { $0.kind == .lock && $0.session == session })
                {
                    check(request, ending: holding, of: key)
                }
            }
        }

        for operation in request.access.operations {
            guard let name = operation.key, let pair = store.kv.pairs[name],
                pair.modifyIndex != old.pairs[name]?.modifyIndex
            else { continue }

            if operation.isAcquire, pair.session != old.pairs[name]?.session {
                add(Holding(.lock, of: request.client, session: pair.session), to: key(name))
                key(name).deletion.take().map(checker.report)
            } else if request.access.has({ $0.isConditional }), case .setKey = operation, pair.session.isEmpty {
                recordCheckAndSet(request, of: pair, on: key(name), in: store)
            }
        }
    }

    private func add(_ holding: Holding, to key: Key) {
        key.holdings.removeAll { $0.client === holding.client && $0.kind != .slot }
        key.holdings.append(holding)
    }

    private func recordCheckAndSet(_ request: ObservedRequest, of pair: KVPair, on key: Key, in store: StateStore) {
        let client = request.client
        // The holder of a lock may store its session's ID as a fencing token.
        let hasLock = keys.contains { $0.contenders.count > 1 && claim(of: client, on: $0) != nil }

        for slot in key.holdings where slot.kind == .slot && !pair.lists(slot.session) {
            key.holdings.removeAll { $0 === slot }
            if !hasLock, key.capacity > 1, store.sessions[slot.session] != nil, isTaken(slot, by: client),
                isHealthy(slot)
            {
                checker.report(finding(of: request, taking: "the slot in", key, from: slot))
            }
        }

        let known = key.holdings.map(\.session)
        let added = store.sessions.all.prefix(Self.maxCount).first { !known.contains($0.id) && pair.lists($0.id) }
        if let added, !hasLock, key.holdings.count < Self.maxCount {
            add(Holding(.slot, of: client, session: added.id), to: key)
            key.capacity = max(key.capacity, key.holdings.count { $0.kind == .slot })
        } else if key.capacity == 0 {
            add(Holding(.lease, of: client), to: key)
        }
    }

    // MARK: Live holders

    private func isTaken(_ holding: Holding, by client: ObservedClient) -> Bool {
        holding.client !== client && holding.isAlive && holding.isClaimed
            && !checker.locks.hasUsed(holding.session, client)
    }

    private func isHealthy(_ holding: Holding) -> Bool {
        guard checker.hasHadFaults else { return true }

        let start = checker.now - Self.suspicionTime
        return holding.client.unhinderedSince < max(start, holding.since)
    }

    private func check(_ request: ObservedRequest, ending holding: Holding, of key: Key) {
        let client = request.client
        let cause = request.access.operations.first {
            $0.freesKeys && $0.covers(key.name) || $0 == .destroySession(holding.session)
        }
        guard let cause, isTaken(holding, by: client), !checker.locks.isOfCache(holding.session) else { return }

        let finding = finding(of: request, taking: "the lock on", key, from: holding)
        switch cause {
        case .deleteKey(_, isConditional: false), .deleteKeys:
            // Outside of a process, the test itself may act as an operator.
            if client.isProcess || key.holdings.contains(where: { $0.client === client }) {
                key.deletion = finding
            }
        case _ where !client.isProcess || !isHealthy(holding):
            // The client has aimed at this holder, and may have had a reason.
            break
        case .deleteKey:
            key.deletion = finding
        default:
            checker.report(finding)
        }
    }

    private func finding(
        of request: ObservedRequest,
        taking what: String,
        _ key: Key,
        from holding: Holding
    ) -> RuleFinding {
        let record = request.record
        let behavior = "takes \(what) \(key.name.summary) away from \(holding.client.name), with \(record.summary)"
        let finding = request.client.finding(.breaksALock, behavior, by: record).about(key.name.text)
        // Code outside of processes can end unnoticed, and can use several agents.
        return request.client.isProcess && holding.client.isProcess ? finding : finding.asWarning
    }

    // MARK: Dead holders

    /// The semaphores, and the keys that are locks without a session, because their creators keep deleting them.
    var ongoing: [ClientActivity] {
        keys.filter { $0.capacity > 0 || $0.turnCount > 1 }.map(\.activity)
    }

    var unmet: [Obligation] {
        guard checker.hasHadFaults, let store = checker.commits.store(of: datacenter) else { return [] }
        return keys.compactMap { obligation(toFree: $0, in: store) }
    }

    /// Returns true if the client has locked a key of its own in the same folder, as in Consul's semaphore recipe.
    /// Otherwise, a value with a single session may only record who has written it.
    private func hasContenderKey(_ client: ObservedClient, beside key: Key) -> Bool {
        keys.contains { other in
            guard let claim = claim(of: client, on: other), claim.kind == .lock else { return false }
            return other.name.folder == key.name.folder && other.name.text.cut(at: claim.session) != nil
        }
    }

    private func obligation(toFree key: Key, in store: StateStore) -> Obligation? {
        guard let latest = key.holdings.last, latest.kind != .lock, let pair = store.kv.pairs[key.name] else {
            return nil
        }

        let slots = key.holdings.filter { $0.kind == .slot && pair.lists($0.session) }
        let live = slots.filter { store.sessions[$0.session] != nil }
        let hasDeadSlot = live.count < slots.count && slots.count == key.capacity
        let hasDeadLease = latest.kind == .lease && !latest.isAlive && checker.isOngoing(key.activity) == true
        guard hasDeadSlot || hasDeadLease else { return nil }

        for client in checker.clients where client.hasRoles && !live.contains(where: { $0.client === client }) {
            let query = client.queries.continuing.first {
                $0.access.datacenter == datacenter && $0.access.has { $0.covers(key.name) }
            }
            guard let query, key.capacity != 1 || hasContenderKey(client, beside: key) else { continue }

            let holder = hasDeadSlot ? "a session that is gone" : "a process that has ended"
            return client.obligation(
                .doesNotReacquireItsLock,
                key.activity,
                "waits for \(key.name.summary), which is still held by \(holder)",
                hasDeadSlot ? .notGivenUp : .silence,
                since: latest.since,
                ownTime: max(query.wait, query.rhythm.interval)
            )
        }
        return nil
    }
}
