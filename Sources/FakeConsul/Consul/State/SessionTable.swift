// SPDX-License-Identifier: MIT

/// The sessions by ID, by node and by the checks that they depend on (`consul agent/consul/state/session.go`).
typealias SessionTable = RecordTable<Session>

extension Session: TableRecord {
    var key: KVKey { .folded(id) }

    var secondaryKeys: [KVKey] {
        [CatalogKey.of("node", node, id)] + checkIDs.map { CatalogKey.of("check", node, $0, id) }
    }
}

extension SessionTable {
    subscript(id: String) -> Session? { self[KVKey.folded(id)] }

    func get(_ id: String, watch: inout WatchSet) -> Session? {
        watch.insert(.session(id.lowercased()))
        return self[id]
    }

    func list(watch: inout WatchSet) -> [Session] {
        watch.insert(.table(.sessions))
        return all
    }

    /// Returns a node's sessions, sorted by ID. If there are none, any change to the table wakes the read, as in
    /// Consul.
    func list(onNode node: String, watch: inout WatchSet) -> [Session] {
        let found = onNode(node)
        watch.insert(found.isEmpty ? .table(.sessions) : .nodeSessions(node.lowercased()))
        return found
    }

    func onNode(_ node: String) -> [Session] {
        all(withSecondaryPrefix: CatalogKey.of("node", node))
    }

    func dependents(ofCheck check: String, onNode node: String) -> [Session] {
        all(withSecondaryPrefix: CatalogKey.of("check", node, check))
    }
}

/// Changes to the sessions (`consul agent/consul/state/session.go`).
extension StateStore {
    func apply(_ change: RecordChange<Session>, index: UInt64) -> CommandResult {
        switch change {
        case .set(let session):
            do {
                try createSession(session, index: index)
            } catch {
                return .rejected(error.message)
            }
            return .id(session.id)
        case .delete(let id):
            deleteSession(id, index: index)
            return .done
        }
    }

    private func createSession(_ session: Session, index: UInt64) throws(StateError) {
        guard !session.id.isEmpty else { throw StateError("Missing session ID") }
        guard catalog.node(named: session.node) != nil else {
            throw StateError("Missing node registration")
        }

        for check in session.checkIDs {
            if check.isEmpty {
                throw StateError("failed check lookup: \(StateError.missingValue)")
            }

            guard let stored = catalog.check(check, onNode: session.node)?.value else {
                throw StateError("Missing check '\(check)' registration")
            }

            // A check that tracks a session is critical until that session exists.
            let followsSession = stored.type == "session" && release.has(.checksFollowSessions)
            if stored.status == .critical && !followsSession {
                throw StateError("Check '\(check)' is in critical state")
            }
        }

        var session = session
        session.createIndex = index
        session.modifyIndex = index
        tables.sessions.insert(session, index: index)
        touch(session)
        updateChecks(tracking: session, .passing, index: index)
    }

    /// Deletes a session, and releases or deletes its keys. Its prepared queries are deleted, too. The checks that
    /// track it become critical, which can invalidate further sessions.
    func deleteSession(_ id: String, index: UInt64) {
        var ended = [id]
        while let id = ended.popLast() {
            guard let session = tables.sessions.remove(.folded(id), index: index) else { continue }

            touch(session)
            releaseKeys(from: session, index: index)
            deleteQueries(ofSession: session.id, index: index)

            for check in updateChecks(tracking: session, .critical, index: index) {
                ended += tables.sessions.dependents(ofCheck: check.id, onNode: check.node).map(\.id)
            }
        }
    }

    func invalidateSessions(onNode node: String, index: UInt64) {
        for session in tables.sessions.onNode(node) {
            deleteSession(session.id, index: index)
        }
    }

    /// Deletes the sessions that depend on a check that was deleted or became critical.
    func invalidateSessions(ofCheck check: String, onNode node: String, index: UInt64) {
        for session in tables.sessions.dependents(ofCheck: check, onNode: node) {
            deleteSession(session.id, index: index)
        }
    }

    private func touch(_ session: Session) {
        touch(.session(session.id.lowercased()))
        touch(.nodeSessions(session.node.lowercased()))
        touch(.table(.sessions))
    }
}
