// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// Creates an ACL token with these rules, in HCL or JSON, and returns its secret.
    ///
    /// Unlike a token from `PUT /v1/acl/token`, it works at once at every agent, and comes back if the servers lose
    /// their data. If you have changed or deleted the token or its policy, that remains so. The secrets follow from the
    /// seed, so they repeat after a reset.
    ///
    /// - Throws: ``FakeConsulError`` if the rules are invalid, or ACLs are disabled.
    public func createToken(rules: String) throws(FakeConsulError) -> String {
        try runningHost().perform(.addToken(rules: rules, isShared: false)).token
    }

    /// Creates an ACL token that expires, and returns its secret.
    ///
    /// It is an ordinary token of Consul's API, so it doesn't come back if the servers lose their data.
    ///
    /// - Parameters:
    ///   - rules: the token's rules, in HCL or JSON.
    ///   - lifetime: the virtual time after which the token expires. Consul accepts one minute to 24 hours.
    ///   - filePath: the caller's file, for the error.
    ///   - line: the caller's line.
    /// - Throws: ``FakeConsulError`` if the rules or the lifetime are invalid, or ACLs are disabled.
    public func createToken(
        rules: String,
        lifetime: Duration,
        filePath: String = #filePath,
        line: Int = #line
    ) async throws -> String {
        try await called(at: filePath, line) {
            // For Consul, zero means that the token never expires.
            guard lifetime > .zero else { throw FakeConsulError("must be positive", field: "lifetime") }
            try ControlOperation.validate(tokenRules: rules, field: "rules")

            expiringTokenCount += 1
            let policy: JSONMembers = ["Name": "test-expiring-\(expiringTokenCount)", "Rules": rules]
            let id = try await transport.request("PUT", "/v1/acl/policy", policy.document)["ID"].string()

            let link: JSONMembers = ["ID": id]
            let token: JSONMembers = ["Policies": JSONValue.array([link.document]), "ExpirationTTL": lifetime]
            return try await transport.request("PUT", "/v1/acl/token", token.document)["SecretID"].string()
        }
    }

    /// Deletes the ACL token with this secret. As in Consul, a client agent may go on accepting it for its own
    /// endpoints until its cache expires, by default for 30 seconds.
    ///
    /// - Throws: ``FakeConsulError`` with the status 403 if there is no such token.
    public func revoke(_ token: String, filePath: String = #filePath, line: Int = #line) async throws {
        try await called(at: filePath, line) {
            let accessor = try await withToken(token).request("GET", "/v1/acl/token/self")["AccessorID"].string()
            try await transport.request("DELETE", "/v1/acl/token/" + accessor).requireTrue()
        }
    }
}
