// SPDX-License-Identifier: MIT

extension ConsulAPI {
    /// The ACL policies and tokens.
    public var acl: FakeConsul.ACL { FakeConsul.ACL(transport: transport) }
}

extension FakeConsul {
    /// Returns the secret of an ACL token with these rules, in HCL or JSON. Equal rules share one token.
    ///
    /// Unlike a token from ``ACL/createToken(policies:description:ttl:)``, it works at once at every agent, and comes
    /// back if the servers lose their data.
    ///
    /// - Throws: ``FakeConsulError`` if the rules are invalid, or ACLs are disabled.
    public func token(for rules: String) throws(FakeConsulError) -> String {
        try runningHost().perform(.addToken(rules: rules)).token
    }

    /// Typed access to ACL policies and tokens.
    ///
    /// ```swift
    /// let acl = consul.acl
    /// try await acl.createPolicy("app", rules: #"key_prefix "app/" { policy = "write" }"#)
    /// let token = try await acl.createToken(policies: ["app"])
    /// try await consul.withToken(token.secretID).kv.put("app/color", "blue")
    /// ```
    ///
    /// See ``ConsulAPI`` for the errors that every call can throw.
    public struct ACL: Sendable {
        let transport: Transport

        /// A named set of rules.
        public struct Policy: Hashable, Sendable {
            /// The policy's ID.
            public var id: String
            /// The policy's unique name.
            public var name: String
            /// The rules, in HCL or JSON.
            public var rules: String

            fileprivate init(_ json: ResponseValue) throws {
                id = try json["ID"].string()
                name = try json["Name"].string()
                rules = try json["Rules"].string()
            }
        }

        /// An ACL token.
        public struct Token: Hashable, Sendable {
            /// The token's public ID.
            public var accessorID: String
            /// The secret that clients send. Consul replaces it with `<hidden>` for callers that may only read ACLs.
            public var secretID: String
            /// The token's description; may be empty.
            public var description: String
            /// The names of the token's policies.
            public var policies: [String]

            fileprivate init(_ json: ResponseValue) throws {
                accessorID = try json["AccessorID"].string()
                secretID = try json["SecretID"].string()
                description = try json["Description"].string()
                policies = try json.optional("Policies")?.elements().map { try $0["Name"].string() } ?? []
            }
        }

        // MARK: Policies

        /// Creates a policy from rules in HCL or JSON.
        ///
        /// - Throws: Consul's error if the rules are invalid, or the name is in use.
        @discardableResult
        public func createPolicy(_ name: String, rules: String) async throws -> Policy {
            try await Policy(
                transport.request("PUT", "/v1/acl/policy", .object(merging: ["Name": name, "Rules": rules]))
            )
        }

        /// Returns a policy, or nil if it does not exist.
        public func policy(named name: String) async throws -> Policy? {
            try await transport.find(target("policy/name", name)).map(Policy.init)
        }

        /// Returns the sorted names of all policies, including the built-in ones.
        public func policyNames() async throws -> [String] {
            try await transport.request("GET", "/v1/acl/policies").elements().map { try $0["Name"].string() }.sorted()
        }

        /// Deletes a policy, so that its tokens lose its permissions.
        ///
        /// - Throws: Consul's error if the policy does not exist.
        public func deletePolicy(id: String) async throws {
            try await transport.request("DELETE", target("policy", id)).requireTrue()
        }

        // MARK: Tokens

        /// Creates a token.
        ///
        /// - Parameters:
        ///   - policies: the names of existing policies.
        ///   - description: a description for humans.
        ///   - ttl: the time after which the token expires, by default from 1 minute to 24 hours; nil for never.
        public func createToken(
            policies: [String],
            description: String = "",
            ttl: Duration? = nil
        ) async throws -> Token {
            let body = JSONValue.object(
                merging: ["Description": description, "Policies": policies.map { ["Name": $0] }],
                ttl.map { ["ExpirationTTL": $0] } ?? [:]
            )
            return try await Token(transport.request("PUT", "/v1/acl/token", body))
        }

        /// Returns a token.
        ///
        /// - Throws: Consul's error with the status 403 if the token does not exist or has expired.
        public func token(accessorID: String) async throws -> Token {
            try await Token(transport.request("GET", target("token", accessorID)))
        }

        /// Returns all tokens that haven't expired, including the anonymous token and the management token.
        public func tokens() async throws -> [Token] {
            try await transport.request("GET", "/v1/acl/tokens").elements().map(Token.init)
        }

        /// Deletes a token. Client agents accept it until their cache expires, by default for up to 30 seconds.
        ///
        /// - Throws: Consul's error if the token does not exist.
        public func deleteToken(accessorID: String) async throws {
            try await transport.request("DELETE", target("token", accessorID)).requireTrue()
        }

        private func target(_ kind: String, _ name: String) -> String {
            "/v1/acl/\(kind)/" + PercentEncoding.encodePath(name)
        }
    }
}
