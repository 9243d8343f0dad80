// SPDX-License-Identifier: MIT

/// An operation on the KV store, alone or in a transaction. The raw value is its name in Consul's API.
enum KVVerb: RawRepresentable, Sendable, BinaryCodable {
    case get, getOrEmpty, getTree
    case checkSession, checkIndex, checkNotExists
    case set, cas, lock, unlock
    case delete, deleteCAS, deleteTree
    /// Removes the tombstones up to the pair's modify index. The leader proposes it when their TTL has expired. In a
    /// transaction, it is an unknown verb.
    case reap
    /// Any other verb that a client sent. Consul's error depends on its release and on the rest of the transaction.
    case unknown(String)

    private static let known: [Self] = [
        .get, .getOrEmpty, .getTree, .checkSession, .checkIndex, .checkNotExists,
        .set, .cas, .lock, .unlock, .delete, .deleteCAS, .deleteTree, .reap,
    ]

    init(rawValue: String) {
        self = Self.known.first { $0.rawValue == rawValue } ?? .unknown(rawValue)
    }

    var rawValue: String {
        switch self {
        case .get: "get"
        case .getOrEmpty: "get-or-empty"
        case .getTree: "get-tree"
        case .checkSession: "check-session"
        case .checkIndex: "check-index"
        case .checkNotExists: "check-not-exists"
        case .set: "set"
        case .cas: "cas"
        case .lock: "lock"
        case .unlock: "unlock"
        case .delete: "delete"
        case .deleteCAS: "delete-cas"
        case .deleteTree: "delete-tree"
        case .reap: "reap"
        case .unknown(let name): name
        }
    }

    /// True if a transaction with this verb needs a log entry.
    var isWrite: Bool {
        switch self {
        case .set, .cas, .lock, .unlock, .delete, .deleteCAS, .deleteTree: true
        case .get, .getOrEmpty, .getTree, .checkSession, .checkIndex, .checkNotExists, .reap, .unknown: false
        }
    }
}

/// An operation on a node, service or check in a transaction. The raw value is its name in Consul's API.
enum CatalogVerb: RawRepresentable, Sendable, BinaryCodable {
    case get, set, cas, delete, deleteCAS
    /// Any other verb that a client sent. Consul's error depends on its release and on the rest of the transaction.
    case unknown(String)

    private static let known: [Self] = [.get, .set, .cas, .delete, .deleteCAS]

    init(rawValue: String) {
        self = Self.known.first { $0.rawValue == rawValue } ?? .unknown(rawValue)
    }

    var rawValue: String {
        switch self {
        case .get: "get"
        case .set: "set"
        case .cas: "cas"
        case .delete: "delete"
        case .deleteCAS: "delete-cas"
        case .unknown(let name): name
        }
    }
}
