// SPDX-License-Identifier: MIT

/// Something that a request does with Consul's data, whichever endpoint it uses.
package enum DataOperation: Hashable, Sendable {
    case readKey(KVKey)
    case readKeys(prefix: KVKey, withValues: Bool)
    /// A transaction's condition on a key's index, session or absence.
    case checkKey(KVKey)
    case setKey(KVKey, isConditional: Bool)
    case deleteKey(KVKey, isConditional: Bool)
    case deleteKeys(prefix: KVKey)
    case acquire(KVKey, session: String, flags: UInt64)
    case release(KVKey, session: String)

    case createSession
    case renewSession(String)
    case destroySession(String)
    case readSessions

    /// Reads the instances or the checks of a service in the catalog.
    case readService(String, tags: [String])
    case readServices
    case readNode(String)
    case readNodes
    /// If the prepared query exists, a `readService` follows.
    case executeQuery(String)
    /// Changes a node, or its services or checks, without its agent.
    case writeNode(String)

    // The rest concerns the local state of the agent.
    case registerService(id: String, name: String)
    case deregisterService(id: String)
    case setMaintenance(serviceID: String)
    case registerCheck
    case deregisterCheck(id: String)
    case updateCheck(id: String, isCritical: Bool)
    case readRegistrations
    /// The status of the response is the health of a service, so 429 and 503 are no errors.
    case readLocalHealth

    case readEvents
}

extension DataOperation {
    /// The key or the prefix; nil outside the KV store.
    package var key: KVKey? {
        switch self {
        case .readKey(let key), .readKeys(let key, _), .checkKey(let key), .setKey(let key, _), .deleteKey(let key, _),
            .deleteKeys(let key), .acquire(let key, _, _), .release(let key, _):
            key
        default:
            nil
        }
    }

    /// The service that it looks up.
    package var service: String? {
        if case .readService(let name, _) = self { name } else { nil }
    }

    /// Returns true if it reads or writes this key, alone or among others.
    package func covers(_ other: KVKey) -> Bool {
        switch self {
        case .readKeys(let prefix, _), .deleteKeys(let prefix): other.hasPrefix(prefix)
        default: key == other
        }
    }

    package var readsKeys: Bool {
        switch self {
        case .readKey, .readKeys: true
        default: false
        }
    }

    package var writesKeys: Bool {
        switch self {
        case .setKey, .deleteKey, .deleteKeys, .acquire, .release: true
        default: false
        }
    }

    package var isAcquire: Bool {
        if case .acquire = self { true } else { false }
    }

    /// True if it unlocks or deletes a key.
    var freesKeys: Bool {
        switch self {
        case .release, .deleteKey, .deleteKeys: true
        default: false
        }
    }

    /// True for a check-and-set, or a condition of a transaction.
    var isConditional: Bool {
        switch self {
        case .checkKey, .setKey(_, isConditional: true), .deleteKey(_, isConditional: true): true
        default: false
        }
    }

    package var isOnSessions: Bool {
        switch self {
        case .createSession, .renewSession, .destroySession, .readSessions: true
        default: false
        }
    }

    /// True if it keeps a session or a TTL check alive.
    var isRenewal: Bool {
        switch self {
        case .renewSession, .updateCheck: true
        default: false
        }
    }

    package var isHeartbeat: Bool {
        if case .updateCheck = self { true } else { false }
    }

    package var registersWithAgent: Bool {
        switch self {
        case .registerService, .registerCheck: true
        default: false
        }
    }

    var deregisters: Bool {
        switch self {
        case .deregisterService, .deregisterCheck: true
        default: false
        }
    }

    /// True if the response depends on the agent having a service or a check.
    var needsRegistration: Bool {
        switch self {
        case .deregisterService, .setMaintenance, .registerCheck, .deregisterCheck, .updateCheck, .readRegistrations,
            .readLocalHealth:
            true
        default:
            false
        }
    }
}

extension PathPattern {
    /// Returns true if the pattern matches the path of a key that an operation changes, such as `/v1/kv/color`.
    func covers(_ change: DataOperation) -> Bool {
        guard let key = change.key else { return false }

        let path = Array("/v1/kv/".utf8) + key.bytes
        guard case .deleteKeys = change else { return matches(path) }

        switch self {
        case .exact(let text), .prefix(let text), .glob(let text): return matches(path) || text.utf8.starts(with: path)
        case .anyOf(let patterns): return patterns.contains { $0.covers(change) }
        }
    }
}
