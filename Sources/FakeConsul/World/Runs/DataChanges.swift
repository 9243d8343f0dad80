// SPDX-License-Identifier: MIT

/// Describes what a log entry has done to sessions, locks, services and checks.
struct DataChanges {
    typealias Change = (kind: String, text: String, relevance: RunTimeline.Relevance)

    enum Origin {
        case client
        /// A request that the timeline doesn't list, such as that of a fault.
        case otherRequest
        case leader
    }

    let old: StateSnapshot
    let new: StateSnapshot
    /// Nil for Raft's own entries, which follow a restore or a loss of data.
    let command: Command?
    let origin: Origin

    private static let maxLockHolders = 200

    var all: [Change] { catalog + sessions + locks }

    /// False for a write that the store has rejected, such as a lost CAS, or that has left the data as it was.
    var hasEffect: Bool {
        switch command {
        case .kv, .session, .transaction, .register, .deregister:
            [new.kv.maxIndex, new.sessions.index, new.catalog.indexes.newest].contains(new.appliedIndex)
        default:
            true
        }
    }

    private var sessions: [Change] {
        guard old.sessions.index != new.sessions.index else { return [] }

        if case .session(let change) = command {
            guard case .delete(let id) = change, origin != .client, let session = old.sessions[id] else { return [] }
            guard origin == .leader else { return [end(of: session, kind: "destroyed", "destroyed")] }
            return [end(of: session, kind: "TTL", "invalidated: its TTL of \(session.ttl) expired")]
        }

        return old.sessions.all.filter { new.sessions[$0.id] == nil }.map { session in
            let healthy = new.catalog.checks(onNode: session.node).filter { $0.value.status != .critical }
            let failed = session.checkIDs.first { id in !healthy.contains { $0.value.id == id } }
            let reason = failed.map { ": check \($0) on \(session.node) is critical or gone" } ?? ""
            return end(of: session, kind: "session", "invalidated\(reason)")
        }
    }

    /// Clients often abandon sessions that hold no lock, so the end of one rarely explains a failure.
    private func end(of session: Session, kind: String, _ outcome: String) -> Change {
        let text = "session \(session.id) is \(outcome)"
        let isHolder = old.kv.holders(upTo: Self.maxLockHolders).contains { $0.session == session.id }
        return isHolder ? (kind, text, .anomaly) : (kind + " without a lock", text, .change)
    }

    private var locks: [Change] {
        guard old.kv.holderVersion != new.kv.holderVersion || command == nil else { return [] }

        func locks(in state: StateSnapshot, notIn other: StateSnapshot) -> [(key: KVKey, session: String)] {
            state.kv.holders(upTo: Self.maxLockHolders).filter { other.kv.pairs[$0.key]?.session != $0.session }
        }

        let released = locks(in: old, notIn: new).map { key, session -> Change in
            if command != nil, new.kv.pairs[key] == nil, new.sessions[session] != nil {
                return ("deleted", "session \(session) loses the lock on \(key.text): the key is deleted", .anomaly)
            }

            let verb = origin == .client ? "releases" : "loses"
            return (verb, "session \(session) \(verb) the lock on \(key.text)", origin == .client ? .change : .anomaly)
        }
        let acquired = locks(in: new, notIn: old).map { key, session -> Change in
            ("acquires", "session \(session) acquires the lock on \(key.text)", .change)
        }
        return released + acquired
    }

    private var catalog: [Change] {
        guard old.catalog.indexes.newest != new.catalog.indexes.newest else { return [] }

        let before = states(in: old.catalog)
        let after = states(in: new.catalog)
        return Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }.sorted(by: >).map { name in
            let text = "\(name) is \(after[name] ?? "deregistered")"
            return (text, text, .error)
        }
    }

    /// Returns the state of each service and check that the entry may have changed.
    private func states(in catalog: Catalog) -> [String: String] {
        let nodes =
            switch command {
            case .register(let command): [command.node.name]
            case .deregister(let command): [command.node]
            default: catalog.nodes.map(\.value.value.name)
            }

        var states: [String: String] = [:]
        for node in nodes {
            for record in catalog.services(onNode: node) where record.value.service.name != "consul" {
                states["service \(record.value.service.id) on \(node)"] = "registered"
            }
            for check in catalog.checks(onNode: node) {
                states["check \(check.value.id) on \(node)"] = check.value.status.name
            }
        }

        return states
    }
}
