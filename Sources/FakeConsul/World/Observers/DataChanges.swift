// SPDX-License-Identifier: MIT

/// Describes what a log entry has done to sessions, locks, services and checks.
struct DataChanges {
    struct Change {
        let kind: String
        let text: String
        let relevance: RunTimeline.Relevance
        /// The session that has lost a lock by being invalidated, or by a loss of data.
        var loser: Session?
    }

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

    private typealias State = (title: String, status: String, output: String)

    static let acquisition = "acquires"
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
            let title = failed.map { old.catalog.check($0, onNode: session.node)?.value.title ?? "check " + $0 }
            let reason = title.map { ": \($0) on \(session.node) is critical or gone" } ?? ""
            return end(of: session, kind: "session", "invalidated\(reason)")
        }
    }

    /// Clients often abandon sessions that hold no lock, so the end of one rarely explains a failure.
    private func end(of session: Session, kind: String, _ outcome: String) -> Change {
        let text = "session \(session.id) is \(outcome)"
        let isHolder = old.kv.holders(upTo: Self.maxLockHolders).contains { $0.session == session.id }
        return Change(
            kind: isHolder ? kind : kind + " without a lock",
            text: text,
            relevance: isHolder ? .anomaly : .change
        )
    }

    private var locks: [Change] {
        guard old.kv.holderVersion != new.kv.holderVersion || command == nil else { return [] }

        func locks(in state: StateSnapshot, notIn other: StateSnapshot) -> [(key: KVKey, session: String)] {
            state.kv.holders(upTo: Self.maxLockHolders).filter { other.kv.pairs[$0.key]?.session != $0.session }
        }

        let released = locks(in: old, notIn: new).map { key, session -> Change in
            if command != nil, new.kv.pairs[key] == nil, new.sessions[session] != nil {
                let text = "\(holder(session)) loses the lock on \(key.text): the key is deleted"
                return Change(kind: "deleted", text: text, relevance: .anomaly)
            }

            // A client can also end a session by a write to the catalog, such as a failed check.
            let isRelease = origin == .client && old.catalog.indexes.newest == new.catalog.indexes.newest
            let verb = isRelease ? "releases" : "loses"
            return Change(
                kind: verb,
                text: "\(holder(session)) \(verb) the lock on \(key.text)",
                relevance: isRelease ? .change : .anomaly,
                loser: isRelease ? nil : old.sessions[session]
            )
        }
        let acquired = locks(in: new, notIn: old).map { key, session in
            Change(
                kind: Self.acquisition,
                text: "\(holder(session)) acquires the lock on \(key.text)",
                relevance: .change
            )
        }
        return released + acquired
    }

    private func holder(_ id: String) -> String {
        guard let session = old.sessions[id] ?? new.sessions[id] else { return "session \(id)" }
        let name = session.name.isEmpty ? "" : " (\(session.name.withShortIDs.shortened(to: 40)))"
        return "session \(id)\(name) on \(session.node)"
    }

    private var catalog: [Change] {
        guard old.catalog.indexes.newest != new.catalog.indexes.newest else { return [] }

        let before = states(in: old.catalog)
        let after = states(in: new.catalog)
        return Set(before.keys).union(after.keys).filter { before[$0]?.status != after[$0]?.status }.sorted(by: >).map {
            name in
            let text = "\((after[name] ?? before[name])?.title ?? name) is \(after[name]?.status ?? "deregistered")"
            return Change(kind: text, text: text + (after[name]?.output ?? ""), relevance: .error)
        }
    }

    /// Returns the state of each service and check that the entry may have changed.
    private func states(in catalog: Catalog) -> [String: State] {
        var states: [String: State] = [:]
        func add(_ services: [Stored<ServiceRecord>?], _ checks: [Stored<HealthCheck>?], on node: String) {
            for case let record? in services where record.value.service.name != "consul" {
                let (id, name) = (record.value.service.id, record.value.service.name)
                let title = "service \(id)\(id.mentions(name) ? "" : " (\(name))") on \(node)"
                states["service \(id) on \(node)"] = (title, "registered", "")
            }
            for case let check? in checks {
                let isExplained =
                    check.value.status == .critical && !check.value.type.isEmpty && !check.value.output.isEmpty
                let output = isExplained ? ": " + check.value.output.shortenedInTheMiddle(to: 140) : ""
                states["check \(check.value.id) on \(node)"] = (
                    "\(check.value.title) on \(node)", check.value.status.name, output
                )
            }
        }

        switch command {
        case .register(let command):
            let node = command.node.name
            let service = command.service.flatMap { catalog.service($0.id, onNode: node) }
            add([service], command.checks.map { catalog.check($0.id, onNode: node) }, on: node)
        case .deregister(let command) where !command.serviceID.isEmpty:
            let (id, node) = (command.serviceID, command.node)
            add([catalog.service(id, onNode: node)], catalog.checks(ofService: id, onNode: node), on: node)
        case .deregister(let command):
            add(catalog.services(onNode: command.node), catalog.checks(onNode: command.node), on: command.node)
        default:
            for node in catalog.nodes.map(\.value.value.name) {
                add(catalog.services(onNode: node), catalog.checks(onNode: node), on: node)
            }
        }

        return states
    }
}

extension HealthCheck {
    /// Its ID for a timeline, with its name and its service unless the ID has those: `check c7 ("alive" of web)`.
    var title: String {
        let isNamedByConsul =
            id == Self.serfHealthID || name == "Service '\(serviceName)' check" || name.hasSuffix(" Maintenance Mode")
        var names = isNamedByConsul || id.mentions(name) ? [] : [GoQuote.quote(name.shortened(to: 60))]
        names += id.mentions(serviceName) ? [] : ["of " + serviceName]
        return "check " + id + (names.isEmpty ? "" : " (\(names.joined(separator: " ")))")
    }
}

extension String {
    /// Returns true if an ID has all words of a name. The digits of a hash can spell a short name by chance.
    fileprivate func mentions(_ name: String) -> Bool {
        let isSeparator: (Character) -> Bool = { !$0.isLetter && !$0.isNumber }
        let words = split(whereSeparator: isSeparator)
        return name.split(whereSeparator: isSeparator).allSatisfy { part in
            words.contains { $0.hasPrefix(part) && $0.dropFirst(part.count).allSatisfy(\.isNumber) }
        }
    }
}

extension StateSnapshot {
    /// Returns the index of the newest write to the data that a request reads; zero if that is not known.
    func newestWrite(readBy record: JournalRecord) -> UInt64 {
        let path = String(decoding: PercentEncoding.decodePath(Array(record.path.utf8)) ?? [], as: UTF8.self)
        func rest(after prefix: String) -> String? {
            path.hasPrefix(prefix) ? String(path.dropFirst(prefix.count)) : nil
        }

        if let key = rest(after: "/v1/kv/").map({ KVKey($0) }) {
            let query = QueryParameters.parse(record.query)
            guard query.has("recurse") || query.has("keys") else {
                return kv.pairs[key]?.modifyIndex ?? kv.tombstones[key] ?? deletionOfTree(around: key)
            }
            let changes = max(kv.pairs.maxChangeIndex(withPrefix: key), kv.tombstones.maxChangeIndex(withPrefix: key))
            return max(changes, deletionOfTree(around: key))
        }
        if let service = rest(after: "/v1/health/service/") ?? rest(after: "/v1/catalog/service/")
            ?? rest(after: "/v1/health/checks/")
        {
            return catalog.indexes.service(service) ?? catalog.indexes.serviceExtinction
        }

        let tables = [
            ("/v1/session/", sessions.index),
            ("/v1/catalog/services", catalog.indexes.services),
            ("/v1/catalog/nodes", catalog.indexes.nodes),
            ("/v1/catalog/node", catalog.indexes.newest),
            ("/v1/health/", catalog.indexes.newest),
        ]
        return tables.first { path.hasPrefix($0.0) }?.1 ?? 0
    }

    /// A recursive delete leaves only one tombstone, at its prefix.
    private func deletionOfTree(around key: KVKey) -> UInt64 {
        let ends = key.bytes.indices.prefix(200).filter { key.bytes[$0] == UInt8(ascii: "/") }.flatMap { [$0, $0 + 1] }
        return ends.compactMap { kv.tombstones[KVKey(Array(key.bytes[..<$0]))] }.max() ?? 0
    }
}
