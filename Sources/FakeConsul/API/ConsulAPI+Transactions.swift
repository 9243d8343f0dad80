// SPDX-License-Identifier: MIT

extension FakeConsul.KV {
    /// Performs up to 128 operations atomically, so that clients see all changes at the same index.
    ///
    /// ```swift
    /// try await consul.kv.transaction([.put("db/host", "db-2"), .put("db/port", "5433"), .delete("db/draining")])
    /// ```
    ///
    /// - Returns: a pair for each operation that is not a deletion, in order. Only those of `get` have their values.
    /// - Throws: ``FakeConsulError`` with the status 409 and Consul's reasons if an operation fails. In that case,
    ///   nothing changes. The status is 403 if ACLs hide a result.
    @discardableResult
    public func transaction(
        _ operations: [Operation],
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> [Pair] {
        try await called(at: filePath, line) {
            let body = JSONValue.array(operations.map { .object([("KV", $0.json)]) })
            let response = try await transport.request("PUT", "/v1/txn?consistent", body)
            let pairs = try response.optional("Results")?.elements().map { try Pair($0["KV"]) } ?? []

            guard pairs.count == operations.count(where: { !$0.verb.hasPrefix("delete") }) else {
                let reason =
                    "Permission denied: ACLs hide results of /v1/txn; use withToken with a token that may read them"
                throw FakeConsulError(.errorResponse, reason, status: 403)
            }
            return pairs
        }
    }

    /// A step of a transaction. For other verbs, send `PUT /v1/txn` with
    /// ``ConsulAPI/call(_:_:json:headers:filePath:line:)``.
    public struct Operation: Hashable, Sendable {
        fileprivate let verb: String
        private let key: String
        private let value: [UInt8]
        private let flags: UInt64
        private let index: UInt64?

        /// Reads a key. The transaction fails if the key doesn't exist.
        public static func get(_ key: String) -> Self {
            Self(verb: "get", key: key)
        }

        /// Sets a key. With an index, the transaction fails if the key has changed, or for 0, if it exists.
        public static func put(
            _ key: String,
            _ value: String,
            flags: UInt64 = 0,
            ifModifyIndex index: UInt64? = nil
        ) -> Self {
            put(key, bytes: Array(value.utf8), flags: flags, ifModifyIndex: index)
        }

        /// Sets a key to a binary value. With an index, the transaction fails if the key has changed, or for 0, if it
        /// exists.
        public static func put(
            _ key: String,
            bytes: [UInt8],
            flags: UInt64 = 0,
            ifModifyIndex index: UInt64? = nil
        ) -> Self {
            Self(verb: index == nil ? "set" : "cas", key: key, value: bytes, flags: flags, index: index)
        }

        /// Deletes a key. With an index, the transaction fails if the key exists with another one.
        public static func delete(_ key: String, ifModifyIndex index: UInt64? = nil) -> Self {
            Self(verb: index == nil ? "delete" : "delete-cas", key: key, index: index)
        }

        /// Deletes all keys that begin with the prefix.
        public static func deleteTree(_ prefix: String) -> Self {
            Self(verb: "delete-tree", key: prefix)
        }

        private init(verb: String, key: String, value: [UInt8] = [], flags: UInt64 = 0, index: UInt64? = nil) {
            self.verb = verb
            self.key = key
            self.value = value
            self.flags = flags
            self.index = index
        }

        fileprivate var json: JSONValue {
            .object([
                ("Verb", .string(verb)),
                ("Key", .string(key)),
                ("Value", value.isEmpty ? .null : .string(Base64.standard.encode(value))),
                ("Flags", .number(String(flags))),
                ("Index", .number(String(index ?? 0))),
            ])
        }
    }
}
