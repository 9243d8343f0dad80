// SPDX-License-Identifier: MIT

/// One operation of a transaction. An unknown verb makes it fail.
indirect enum TransactionOperation: Sendable, BinaryCodable {
    /// The pair also contains the modify index or session that some verbs compare with.
    case kv(verb: KVVerb, KVPair)
    case node(verb: CatalogVerb, Node)
    case service(verb: CatalogVerb, NodeService, node: String)
    case check(verb: CatalogVerb, HealthCheck)

    func write(to writer: inout BinaryWriter) {
        switch self {
        case .kv(let verb, let pair): writer.enumCase(1, verb, pair)
        case .node(let verb, let node): writer.enumCase(2, verb, node)
        case .service(let verb, let service, let node): writer.enumCase(3, verb, service, node)
        case .check(let verb, let check): writer.enumCase(4, verb, check)
        }
    }

    init(from reader: inout BinaryReader) throws(FormatError) {
        switch try reader.byte() {
        case 1: self = .kv(verb: try reader.value(), try reader.value())
        case 2: self = .node(verb: try reader.value(), try reader.value())
        case 3: self = .service(verb: try reader.value(), try reader.value(), node: try reader.value())
        case 4: self = .check(verb: try reader.value(), try reader.value())
        case let kind: throw FormatError("unknown transaction operation type \(kind)")
        }
    }
}

/// The result of a transaction: the items if all operations succeeded, otherwise the failures.
struct TransactionResult: Sendable {
    indirect enum Item: Sendable {
        case kv(KVPair)
        case node(Node)
        case service(NodeService)
        case check(HealthCheck)
    }

    struct Failure: Equatable, Sendable {
        /// The operation's position in the transaction, from 0.
        let operation: Int
        let message: String
        /// The permission that the token lacks, for the journal.
        var missingPermission: String?
    }

    /// The results in order. A deletion has none, `get-tree` has one for each pair.
    var items: [Item] = []
    var failures: [Failure] = []
}

/// Transactions (`consul agent/consul/state/txn.go`).
extension StateStore {
    /// Runs the operations in order. If one fails, the others still run, so that the client learns of all failures.
    /// Then everything is rolled back.
    ///
    /// If all operations are reads, nothing changes and the index doesn't matter.
    func transact(_ operations: [TransactionOperation], index: UInt64) -> TransactionResult {
        let before = tables
        var result = TransactionResult()
        for (position, operation) in operations.enumerated() {
            do {
                result.items += try perform(operation, index: index)
            } catch {
                result.failures.append(TransactionResult.Failure(operation: position, message: error.message))
            }
        }

        guard !result.failures.isEmpty else { return result }
        // Consul does not roll back lock-delays.
        let delays = kv.lockDelays
        tables = before
        kv.lockDelays = delays
        result.items = []
        return result
    }

    private func perform(
        _ operation: TransactionOperation,
        index: UInt64
    ) throws(StateError) -> [TransactionResult.Item] {
        switch operation {
        case .kv(let verb, let pair):
            try perform(verb, pair, index: index)
        case .node(let verb, let node):
            try perform(verb, node, index: index).map { [.node($0)] } ?? []
        case .service(let verb, let service, let node):
            try perform(verb, service, onNode: node, index: index).map { [.service($0)] } ?? []
        case .check(let verb, let check):
            try perform(verb, check, index: index).map { [.check($0)] } ?? []
        }
    }

    private func perform(
        _ verb: KVVerb,
        _ pair: KVPair,
        index: UInt64
    ) throws(StateError) -> [TransactionResult.Item] {
        let key = GoQuote.quote(pair.key.text)
        switch verb {
        case .get:
            guard let existing = kv.pairs[pair.key] else {
                throw StateError("key \(key) doesn't exist")
            }
            return [.kv(existing)]
        case .getOrEmpty:
            return [.kv(kv.pairs[pair.key] ?? pair.withoutValue)]
        case .getTree:
            return kv.pairs.entries(withPrefix: pair.key).map { .kv($0.value) }
        case .delete:
            deletePair(pair.key, index: index)
        case .deleteTree:
            deleteTree(pair.key, index: index)
        case .deleteCAS:
            guard deletePair(pair.key, ifModifyIndexIs: pair.modifyIndex, index: index) else {
                throw StateError("failed to delete key \(key), index is stale")
            }
        case .checkNotExists:
            if kv.pairs[pair.key] != nil {
                throw StateError("key \(key) exists")
            }
        default:
            // Only reads return the value, to save space.
            return [.kv(try changeOrCheck(verb, pair, key, index: index).withoutValue)]
        }

        return []
    }

    /// Performs an operation whose result is the pair's new state.
    private func changeOrCheck(
        _ verb: KVVerb,
        _ pair: KVPair,
        _ key: String,
        index: UInt64
    ) throws(StateError) -> KVPair {
        switch verb {
        case .set:
            return setPair(pair, index: index)
        case .cas:
            if let set = compareAndSetPair(pair, index: index) {
                return set
            }
            throw StateError("failed to set key \(key), index is stale")
        case .lock:
            if let locked = try lockPair(pair, index: index) {
                return locked
            }
            throw StateError("failed to lock key \(key), lock is already held")
        case .unlock:
            if let unlocked = try unlockPair(pair, index: index) {
                return unlocked
            }
            throw StateError("failed to unlock key \(key), lock isn't held, or is held by another session")
        case .checkSession:
            return try checkSession(of: pair, key)
        case .checkIndex:
            return try checkIndex(of: pair, key)
        default:
            throw StateError("unknown KV verb \(GoQuote.quote(verb.rawValue))")
        }
    }

    private func checkSession(of pair: KVPair, _ key: String) throws(StateError) -> KVPair {
        guard let existing = kv.pairs[pair.key] else {
            throw StateError("failed to check session, key \(key) doesn't exist")
        }

        if existing.session.utf8.elementsEqual(pair.session.utf8) {
            return existing
        }

        let sessions = "\(GoQuote.quote(existing.session)) != \(GoQuote.quote(pair.session))"
        throw StateError("failed session check for key \(key), current session \(sessions)")
    }

    private func checkIndex(of pair: KVPair, _ key: String) throws(StateError) -> KVPair {
        guard let existing = kv.pairs[pair.key] else {
            throw StateError("failed to check index, key \(key) doesn't exist")
        }

        if existing.modifyIndex == pair.modifyIndex {
            return existing
        }

        let indexes = "\(existing.modifyIndex) != \(pair.modifyIndex)"
        throw StateError("failed index check for key \(key), current modify index \(indexes)")
    }
}

extension KVPair {
    fileprivate var withoutValue: KVPair {
        var pair = self
        pair.value = []
        return pair
    }
}

/// Transaction operations on the catalog (`consul agent/consul/state/txn.go`). Each returns the record after the
/// operation, or nil if it was deleted.
extension StateStore {
    func perform(_ verb: CatalogVerb, _ node: Node, index: UInt64) throws(StateError) -> Node? {
        if verb == .get {
            do throws(FormatError) {
                _ = try UUIDText.prefix(node.id)
            } catch {
                throw StateError("node lookup by ID failed: index error: \(error.message)")
            }
        }

        return try perform(
            verb,
            on: "Node",
            "node \(GoQuote.quote(node.name))",
            stored: catalog.node(named: node.name)?.value.indexes.modify,
            expected: node.indexes.modify,
            // A node is looked up by ID if the client sent one, otherwise by name.
            read: {
                (node.id.isEmpty ? catalog.node(named: node.name) : catalog.node(id: node.id))?.value
            },
            set: { () throws(StateError) in try ensureNode(node, index: index) },
            delete: { deleteNode(node.name, index: index) }
        )
    }

    func perform(
        _ verb: CatalogVerb,
        _ service: NodeService,
        onNode node: String,
        index: UInt64
    ) throws(StateError) -> NodeService? {
        let read = { [self] in catalog.service(service.id, onNode: node)?.value.service }
        return try perform(
            verb,
            on: "Service",
            "service \(GoQuote.quote(service.id)) on node \(GoQuote.quote(node))",
            stored: read()?.indexes.modify,
            expected: service.indexes.modify,
            read: read,
            set: { () throws(StateError) in try ensureService(service, onNode: node, index: index) },
            delete: { deleteService(service.id, onNode: node, index: index) }
        )
    }

    func perform(
        _ verb: CatalogVerb,
        _ check: HealthCheck,
        index: UInt64
    ) throws(StateError) -> HealthCheck? {
        if check.node.isEmpty || check.id.isEmpty, let lookup = Self.failedLookup(verb) {
            throw StateError("\(lookup): \(StateError.missingValue)")
        }

        let read = { [self] in catalog.check(check.id, onNode: check.node)?.value }
        return try perform(
            verb,
            on: "Check",
            "check \(GoQuote.quote(check.id)) on node \(GoQuote.quote(check.node))",
            stored: read()?.indexes.modify,
            expected: check.indexes.modify,
            read: read,
            set: { () throws(StateError) in try ensureCheck(check, index: index) },
            delete: { deleteCheck(check.id, onNode: check.node, index: index) }
        )
    }

    /// Returns the error prefix for a check that has no node or no ID.
    private static func failedLookup(_ verb: CatalogVerb) -> String? {
        switch verb {
        case .get, .cas: "failed check lookup"
        case .set: "failed health check lookup"
        case .delete: "check lookup failed"
        case .deleteCAS: "check lookup failed: failed check lookup"
        case .unknown: nil
        }
    }

    /// - Parameters:
    ///   - stored: the record's modify index, or nil if there is no such record.
    ///   - expected: the modify index that the client expects. For `cas`, 0 means that there must be no record.
    private func perform<Record>(
        _ verb: CatalogVerb,
        on kind: String,
        _ subject: String,
        stored: UInt64?,
        expected: UInt64,
        read: () -> Record?,
        set: () throws(StateError) -> Void,
        delete: () -> Void
    ) throws(StateError) -> Record? {
        switch verb {
        case .get:
            guard let existing = read() else { throw StateError("\(subject) doesn't exist") }
            return existing
        case .cas where stored != (expected == 0 ? nil : expected):
            throw StateError("failed to set \(subject), index is stale")
        case .cas where kind != "Service":
            // Consul discards the error here.
            try? set()
            return read()
        case .set, .cas:
            try set()
            return read()
        case .deleteCAS where stored != expected:
            throw StateError("failed to delete \(subject), index is stale")
        case .delete, .deleteCAS:
            delete()
            return nil
        case .unknown:
            throw StateError("unknown \(kind) verb \(GoQuote.quote(verb.rawValue))")
        }
    }
}
