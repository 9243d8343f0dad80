// SPDX-License-Identifier: MIT

extension ConsulAPI {
    /// The sessions, which hold the locks in ``kv``.
    public var sessions: FakeConsul.Sessions { FakeConsul.Sessions(transport: transport) }
}

extension FakeConsul {
    /// A session, which holds locks for a client.
    public struct Session: Hashable, Sendable {
        /// The effect of a session's end on its locked keys.
        public enum Behavior: String, Hashable, Sendable {
            /// The locks are released.
            case release
            /// The keys are deleted.
            case delete
        }

        /// The session's ID.
        public var id: String
        /// The name that the client gave it; may be empty.
        public var name: String
        /// The name of the node that the session belongs to.
        public var node: String
        /// The time within which the client must renew the session; nil for no limit.
        public var ttl: Duration?
        /// The effect of the session's end on its locked keys.
        public var behavior: Behavior
        /// The time after the session's end during which its locks cannot be acquired.
        public var lockDelay: Duration
        /// The IDs of the checks that end the session if they become critical.
        public var checks: [String]

        fileprivate init(_ json: ResponseValue) throws {
            id = try json["ID"].string()
            name = try json["Name"].string()
            node = try json["Node"].string()
            let ttl = try json["TTL"].string(as: "a duration") { $0.isEmpty ? .zero : try? GoDuration.parse($0) }
            self.ttl = ttl == .zero ? nil : ttl
            behavior = try json["Behavior"].string(as: "a behavior", Behavior.init)
            lockDelay = .nanoseconds(try json["LockDelay"].integer() as Int64)
            checks = try json.optional("Checks")?.strings() ?? []
            checks += try json.optional("NodeChecks")?.strings() ?? []
            checks += try json.optional("ServiceChecks")?.elements().map { try $0["ID"].string() } ?? []
        }
    }

    /// Typed access to sessions.
    ///
    /// ```swift
    /// let session = try await consul.sessions.create(name: "rival", ttl: .seconds(15))
    /// #expect(try await consul.kv.acquire("service/leader", session: session))
    /// ```
    ///
    /// See ``ConsulAPI`` for the errors that every call can throw.
    public struct Sessions: Sendable {
        let transport: Transport

        /// Creates a session. The defaults are Consul's.
        ///
        /// - Parameters:
        ///   - name: a name for humans.
        ///   - node: the node that the session belongs to; nil for that of the agent that gets the request.
        ///   - ttl: the time within which the session must be renewed, from 10 seconds to 24 hours; nil for no limit.
        ///     Consul ends the session after twice this time.
        ///   - behavior: what happens to the locked keys when the session ends.
        ///   - lockDelay: the time after the session's end during which its locks cannot be acquired.
        ///   - checks: the IDs of the node's checks that end the session if they become critical.
        ///   - filePath: the caller's file, for the error.
        ///   - line: the caller's line.
        /// - Returns: the session's ID.
        public func create(
            name: String = "",
            node: String? = nil,
            ttl: Duration? = nil,
            behavior: Session.Behavior = .release,
            lockDelay: Duration = .seconds(15),
            checks: [String] = ["serfHealth"],
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> String {
            try await called(at: filePath, line) {
                let body: JSONMembers = [
                    "Name": name,
                    "Node": node,
                    "TTL": ttl,
                    "Behavior": behavior.rawValue,
                    "LockDelay": lockDelay,
                    "NodeChecks": checks,
                ]
                return try await transport.request("PUT", "/v1/session/create", body.document)["ID"].string()
            }
        }

        /// Restarts a session's TTL.
        ///
        /// - Throws: Consul's error with the status 404 if the session has ended.
        public func renew(_ id: String, filePath: String = #filePath, line: Int = #line) async throws {
            try await called(at: filePath, line) {
                _ = try await Session(transport.request("PUT", target("renew", id)).single())
            }
        }

        /// Ends a session, which releases or deletes its keys. Does nothing if it has already ended.
        public func destroy(_ id: String, filePath: String = #filePath, line: Int = #line) async throws {
            try await called(at: filePath, line) {
                try await transport.request("PUT", target("destroy", id)).requireTrue()
            }
        }

        /// Returns a session, or nil if it does not exist.
        public func info(_ id: String, filePath: String = #filePath, line: Int = #line) async throws -> Session? {
            try await called(at: filePath, line) {
                let list = try await transport.list(target("info", id)) { store, authorizer, _ in
                    store.sessions[id]?.isVisible(to: authorizer) == false
                }
                return try list.elements().isEmpty ? nil : Session(list.single())
            }
        }

        /// Returns all sessions of the datacenter.
        public func list(filePath: String = #filePath, line: Int = #line) async throws -> [Session] {
            try await called(at: filePath, line) {
                let list = try await transport.list("/v1/session/list") { store, authorizer, watch in
                    authorizer.visible(store.sessions.list(watch: &watch)).isFiltered
                }
                return try list.elements().map(Session.init)
            }
        }

        private func target(_ verb: String, _ id: String) -> String {
            "/v1/session/\(verb)/" + PercentEncoding.encodePath(id)
        }
    }
}
