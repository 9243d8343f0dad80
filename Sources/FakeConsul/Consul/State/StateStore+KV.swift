// SPDX-License-Identifier: MIT

/// Changes to the KV store (`consul agent/consul/state/kvs.go`). Transactions use the same functions.
extension StateStore {
    func apply(_ verb: KVVerb, _ pair: KVPair, index: UInt64) -> CommandResult {
        do throws(StateError) {
            switch verb {
            case .set:
                setPair(pair, index: index)
            case .delete:
                deletePair(pair.key, index: index)
            case .deleteTree:
                deleteTree(pair.key, index: index)
            case .reap:
                kv.reapTombstones(upTo: pair.modifyIndex)
            case .cas:
                return .accepted(compareAndSetPair(pair, index: index) != nil)
            case .lock:
                return .accepted(try lockPair(pair, index: index) != nil)
            case .unlock:
                return .accepted(try unlockPair(pair, index: index) != nil)
            case .deleteCAS:
                return .accepted(deletePair(pair.key, ifModifyIndexIs: pair.modifyIndex, index: index))
            case .get, .getOrEmpty, .getTree, .checkSession, .checkIndex, .checkNotExists, .unknown:
                throw StateError("unknown KV verb \(GoQuote.quote(verb.rawValue))")
            }

            return .done
        } catch {
            return .rejected(error.message)
        }
    }

    /// Sets a pair. The session that holds the key keeps it. Returns the stored pair.
    @discardableResult
    func setPair(_ pair: KVPair, index: UInt64) -> KVPair {
        let existing = kv.pairs[pair.key]
        var pair = pair
        pair.session = existing?.session ?? ""
        return write(pair, insteadOf: existing, index: index)
    }

    /// Sets a pair if its modify index matches that of the key. Returns the stored pair, or nil if the index differs.
    func compareAndSetPair(_ pair: KVPair, index: UInt64) -> KVPair? {
        let existing = kv.pairs[pair.key]
        guard pair.modifyIndex == existing?.modifyIndex ?? 0 else { return nil }
        return setPair(pair, index: index)
    }

    func deletePair(_ key: KVKey, index: UInt64) {
        if kv.remove(key, index: index) != nil {
            touch(.kvKey(key))
        }
    }

    /// Deletes a key if it has the expected modify index. Returns true if the key doesn't exist afterwards.
    func deletePair(_ key: KVKey, ifModifyIndexIs expected: UInt64, index: UInt64) -> Bool {
        guard let existing = kv.pairs[key] else { return true }
        guard existing.modifyIndex == expected else { return false }
        deletePair(key, index: index)
        return true
    }

    func deleteTree(_ prefix: KVKey, index: UInt64) {
        for key in kv.removeAll(withPrefix: prefix, index: index) {
            touch(.kvKey(key))
        }
    }

    /// Sets a pair and acquires the key for the pair's session. Returns the stored pair, or nil if another session
    /// holds the key.
    func lockPair(_ pair: KVPair, index: UInt64) throws(StateError) -> KVPair? {
        guard !pair.session.isEmpty else { throw StateError("missing session") }
        guard tables.sessions[pair.session] != nil else {
            throw StateError("invalid session \(GoQuote.quote(pair.session))")
        }

        let existing = kv.pairs[pair.key]
        let holder = existing?.session ?? ""
        guard holder.isEmpty || holder == pair.session else { return nil }

        var pair = pair
        let acquired = existing?.lockIndex ?? 0
        pair.lockIndex = holder.isEmpty ? acquired &+ 1 : acquired
        return write(pair, insteadOf: existing, index: index)
    }

    /// Sets a pair and releases the key. Returns the stored pair, or nil if the pair's session doesn't hold the key.
    func unlockPair(_ pair: KVPair, index: UInt64) throws(StateError) -> KVPair? {
        guard !pair.session.isEmpty else { throw StateError("missing session") }
        guard let existing = kv.pairs[pair.key], existing.session == pair.session else { return nil }
        var pair = pair
        pair.session = ""
        pair.lockIndex = existing.lockIndex
        return write(pair, insteadOf: existing, index: index)
    }

    /// Releases or deletes the keys of an invalidated session, depending on its behavior, and starts their lock-delay.
    func releaseKeys(from session: Session, index: UInt64) {
        let delay = min(session.lockDelay, Session.maxLockDelay)
        for key in kv.keys(heldBy: session.id) {
            switch session.behavior {
            case .delete:
                deletePair(key, index: index)
            case .release:
                guard let existing = kv.pairs[key] else { continue }
                var pair = existing
                pair.session = ""
                write(pair, insteadOf: existing, index: index)
            }

            if delay > .zero {
                kv.lockDelays.set(delay, for: key, index: index, at: tables.entryTime + applyDelay)
            }
        }
    }

    /// Writes a pair with its session and lock index. An unchanged pair keeps its modify index and wakes no reads.
    @discardableResult
    private func write(_ pair: KVPair, insteadOf existing: KVPair?, index: UInt64) -> KVPair {
        if let existing, existing.hasSameContent(as: pair) {
            return existing
        }

        var pair = pair
        pair.createIndex = existing?.createIndex ?? index
        pair.modifyIndex = index
        kv.put(pair, index: index)
        touch(.kvKey(pair.key))
        return pair
    }
}
