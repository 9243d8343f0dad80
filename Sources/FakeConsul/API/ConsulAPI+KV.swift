// SPDX-License-Identifier: MIT

extension ConsulAPI {
    /// The KV store and its locks.
    public var kv: FakeConsul.KV { FakeConsul.KV(transport: transport) }
}

extension FakeConsul {
    /// Typed access to the KV store. Writes behave like those of any client, so they also wake blocking queries.
    ///
    /// See ``ConsulAPI`` for the errors that every call can throw.
    public struct KV: Sendable {
        let transport: Transport

        /// A key with its value and metadata.
        public struct Pair: Hashable, Sendable {
            /// The key.
            public var key: String
            /// The value's bytes.
            public var value: [UInt8]
            /// The opaque flags that the client stored with the value.
            public var flags: UInt64
            /// The ID of the session that holds the lock, or nil.
            public var session: String?
            /// The index at which the key was created.
            public var createIndex: UInt64
            /// The index of the last change.
            public var modifyIndex: UInt64
            /// The number of times that the lock was acquired.
            public var lockIndex: UInt64

            /// The value as a string. Invalid UTF-8 is replaced.
            public var text: String { String(decoding: value, as: UTF8.self) }

            init(_ json: ResponseValue) throws {
                key = try json["Key"].string()
                value =
                    try json["Value"].isNull
                    ? [] : json["Value"].string(as: "Base64") { try? Base64.standard.decode($0) }
                flags = try json["Flags"].integer()
                session = try json.optional("Session")?.string()
                createIndex = try json["CreateIndex"].integer()
                modifyIndex = try json["ModifyIndex"].integer()
                lockIndex = try json["LockIndex"].integer()
            }
        }

        // MARK: Reading

        /// Returns the key's value and metadata, or nil if the key does not exist.
        public func get(_ key: String, filePath: String = #filePath, line: Int = #line) async throws -> Pair? {
            try await called(at: filePath, line) {
                try await transport.find(target(key)).map { try Pair($0.single()) }
            }
        }

        /// Returns all pairs whose keys begin with the prefix, sorted by key.
        public func list(
            _ prefix: String = "",
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> [Pair] {
            try await called(at: filePath, line) {
                try await elements(prefix, "recurse").map(Pair.init)
            }
        }

        /// Returns all keys that begin with the prefix, sorted.
        ///
        /// - Parameters:
        ///   - prefix: the beginning of the keys.
        ///   - separator: if not empty, each key is cut after the first separator that follows the prefix, as in a
        ///     directory listing.
        ///   - filePath: the caller's file, for the error.
        ///   - line: the caller's line.
        public func keys(
            _ prefix: String = "",
            separator: String = "",
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> [String] {
            try await called(at: filePath, line) {
                let query = separator.isEmpty ? "keys" : "keys&separator=" + PercentEncoding.encodeQueryPart(separator)
                return try await elements(prefix, query).map { try $0.string() }
            }
        }

        private func elements(_ prefix: String, _ query: String) async throws -> [ResponseValue] {
            let list = try await transport.list(target(prefix, query), isOptional: true) { store, authorizer, _ in
                authorizer.visible(store.kv.pairs.entries(withPrefix: KVKey(prefix)).map(\.value)).isFiltered
            }
            return try list.isNull ? [] : list.elements()
        }

        // MARK: Writing

        /// Sets a key.
        public func put(
            _ key: String,
            _ value: String,
            flags: UInt64 = 0,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws {
            try await put(key, bytes: Array(value.utf8), flags: flags, filePath: filePath, line: line)
        }

        /// Sets a key to a binary value.
        public func put(
            _ key: String,
            bytes: [UInt8],
            flags: UInt64 = 0,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws {
            try await called(at: filePath, line) {
                try await transport.write("PUT", target(key, "flags=\(flags)"), bytes: bytes).requireTrue()
            }
        }

        /// Sets a key only if it hasn't changed (check-and-set). An index of 0 requires that the key doesn't exist.
        ///
        /// - Returns: false if the key has another ``Pair/modifyIndex``. In that case, nothing changes.
        public func put(
            _ key: String,
            _ value: String,
            flags: UInt64 = 0,
            ifModifyIndex index: UInt64,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> Bool {
            try await put(
                key,
                bytes: Array(value.utf8),
                flags: flags,
                ifModifyIndex: index,
                filePath: filePath,
                line: line
            )
        }

        /// Sets a key to a binary value only if it hasn't changed. An index of 0 requires that the key doesn't exist.
        ///
        /// - Returns: false if the key has another ``Pair/modifyIndex``. In that case, nothing changes.
        public func put(
            _ key: String,
            bytes: [UInt8],
            flags: UInt64 = 0,
            ifModifyIndex index: UInt64,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> Bool {
            try await called(at: filePath, line) {
                try await transport.write("PUT", target(key, "flags=\(flags)&cas=\(index)"), bytes: bytes).bool()
            }
        }

        /// Deletes a key. Does nothing if it does not exist.
        public func delete(_ key: String, filePath: String = #filePath, line: Int = #line) async throws {
            try await called(at: filePath, line) {
                try await transport.request("DELETE", target(key)).requireTrue()
            }
        }

        /// Deletes a key only if it hasn't changed.
        ///
        /// - Returns: false if the key exists with another ``Pair/modifyIndex``. In that case, nothing changes.
        public func delete(
            _ key: String,
            ifModifyIndex index: UInt64,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> Bool {
            try await called(at: filePath, line) {
                try await transport.request("DELETE", target(key, "cas=\(index)")).bool()
            }
        }

        /// Deletes all keys that begin with the prefix.
        public func deleteTree(_ prefix: String, filePath: String = #filePath, line: Int = #line) async throws {
            try await called(at: filePath, line) {
                try await transport.request("DELETE", target(prefix, "recurse")).requireTrue()
            }
        }

        // MARK: Locks

        /// Acquires the lock on a key for the session with this ID, and sets the key's value and flags.
        ///
        /// - Returns: false if another session holds the lock, or its lock delay hasn't passed yet.
        /// - Throws: Consul's error if the session doesn't exist.
        public func acquire(
            _ key: String,
            session: String,
            value: String = "",
            flags: UInt64 = 0,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> Bool {
            try await called(at: filePath, line) {
                try await lock("acquire", key, session, value, flags)
            }
        }

        /// Releases the lock on a key. As in Consul, this also sets the key's value and flags.
        ///
        /// - Returns: false if the session with this ID doesn't hold the lock.
        public func release(
            _ key: String,
            session: String,
            value: String = "",
            flags: UInt64 = 0,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> Bool {
            try await called(at: filePath, line) {
                try await lock("release", key, session, value, flags)
            }
        }

        /// Returns the session that holds the lock on a key; nil if the key isn't locked or doesn't exist.
        public func holder(of key: String, filePath: String = #filePath, line: Int = #line) async throws -> Session? {
            try await called(at: filePath, line) {
                var id = try await get(key)?.session
                while let current = id {
                    if let session = try await transport.sessions.info(current) {
                        return session
                    }

                    // The session has ended between the two requests, so another one may hold the lock by now.
                    id = try await get(key)?.session
                    guard id != current else {
                        throw FakeConsulError(.invalidResponse, "\(key) is locked by the unknown session \(current)")
                    }
                }
                return nil
            }
        }

        private func lock(
            _ verb: String,
            _ key: String,
            _ session: String,
            _ value: String,
            _ flags: UInt64
        ) async throws -> Bool {
            let query = "flags=\(flags)&\(verb)=" + PercentEncoding.encodeQueryPart(session)
            return try await transport.write("PUT", target(key, query), bytes: Array(value.utf8)).bool()
        }

        private func target(_ key: String, _ query: String = "") -> String {
            "/v1/kv/" + PercentEncoding.encodePath(key) + (query.isEmpty ? "" : "?" + query)
        }
    }
}
