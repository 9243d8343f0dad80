// SPDX-License-Identifier: MIT

extension ConsulAPI {
    /// The KV store.
    public var kv: FakeConsul.KV { FakeConsul.KV(transport: transport) }
}

extension FakeConsul {
    /// Typed access to the KV store. Writes behave like those of any client, so they also wake blocking queries.
    ///
    /// Every call throws a ``FakeConsulError`` if Consul responds with an error, or not at all.
    public struct KV: Sendable {
        let transport: Transport

        /// A key with its value and metadata.
        public struct Pair: Sendable, Equatable {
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
        }

        /// Sets a key.
        public func put(_ key: String, _ value: String, flags: UInt64 = 0) async throws {
            try await put(key, bytes: Array(value.utf8), flags: flags)
        }

        /// Sets a key to a binary value.
        public func put(_ key: String, bytes: [UInt8], flags: UInt64 = 0) async throws {
            try await transport.call("PUT", target(key, "flags=\(flags)"), body: bytes)
        }

        /// Returns the key's value and metadata, or nil if the key does not exist.
        public func get(_ key: String) async throws -> Pair? {
            try await pairs(target(key)).first
        }

        /// Returns all pairs whose keys begin with the prefix, sorted by key.
        public func list(_ prefix: String = "") async throws -> [Pair] {
            try await pairs(target(prefix, "recurse"))
        }

        /// Deletes a key. Does nothing if it does not exist.
        public func delete(_ key: String) async throws {
            try await transport.call("DELETE", target(key))
        }

        /// Deletes all keys that begin with the prefix.
        public func deleteTree(_ prefix: String) async throws {
            try await transport.call("DELETE", target(prefix, "recurse"))
        }

        private func target(_ key: String, _ query: String = "") -> String {
            "/v1/kv/" + PercentEncoding.encodePath(key) + (query.isEmpty ? "" : "?" + query)
        }

        private func pairs(_ target: String) async throws -> [Pair] {
            let response = try await transport.call("GET", target, isOptional: true)
            return response.status == 404 ? [] : response.json.elements.compactMap(Pair.init)
        }
    }
}

extension FakeConsul.KV.Pair {
    init?(_ json: JSONValue) {
        let number = { UInt64(json.text($0)) ?? 0 }
        guard case .string(let key)? = json["Key"] else { return nil }

        self.key = key
        value = (try? Base64.standard.decode(json.text("Value"))) ?? []
        flags = number("Flags")
        session = json["Session"]?.text
        createIndex = number("CreateIndex")
        modifyIndex = number("ModifyIndex")
        lockIndex = number("LockIndex")
    }
}
