// SPDX-License-Identifier: MIT

/// A test token and the permissions that its policy grants. They follow Consul's documentation, not our own code.
struct ACLTestToken: Sendable {
    let name: String
    let rules: String
    /// The access level for each kind of resource, for all names.
    let levels: [String: String]

    static let secret = "e95b599e-166e-7d80-08ad-aee76e7ddf19"
    static let unknownSecret = "11111111-0000-0000-0000-000000000009"

    /// Returns the configuration of an agent with ACLs enabled and `secret` as its management token.
    static func configuration(defaultPolicy: String) -> String {
        let tokens = #"{"initial_management":"\#(secret)","agent":"\#(secret)"}"#
        return #"{"acl":{"enabled":true,"default_policy":"\#(defaultPolicy)","tokens":\#(tokens)}}"#
    }

    static let management = ACLTestToken("management", "", [:])
    static let anonymous = ACLTestToken("anonymous", "", [:])

    /// A policy for each kind of resource, and some that combine two kinds.
    static let policies: [ACLTestToken] = [
        named("key", "read"),
        named("key", "list"),
        named("key", "write"),
        named("service", "read"),
        named("service", "write"),
        named("node", "read"),
        named("node", "write"),
        named("agent", "read"),
        named("agent", "write"),
        named("session", "read"),
        named("session", "write"),
        named("event", "read"),
        named("event", "write"),
        named("query", "read"),
        named("query", "write"),
        whole("operator", "read"),
        whole("operator", "write"),
        whole("keyring", "read"),
        whole("keyring", "write"),
        whole("acl", "read"),
        whole("acl", "write"),
        whole("mesh", "write"),
        whole("peering", "read"),
        whole("peering", "write"),
        pair("service", "node", "read"),
        pair("service", "node", "write"),
        ACLTestToken(
            "intention-write",
            #"service_prefix "" { policy = "read" intentions = "write" }"#,
            ["service": "read", "intention": "write"]
        ),
        ACLTestToken("empty", "", [:]),
    ]

    init(_ name: String, _ rules: String, _ levels: [String: String]) {
        self.name = name
        self.rules = rules
        self.levels = levels
    }

    private static func named(_ kind: String, _ level: String) -> ACLTestToken {
        ACLTestToken("\(kind)-\(level)", prefixRule(kind, level), levels(kind, level))
    }

    private static func whole(_ kind: String, _ level: String) -> ACLTestToken {
        ACLTestToken("\(kind)-\(level)", #"\#(kind) = "\#(level)""#, levels(kind, level))
    }

    private static func pair(_ first: String, _ second: String, _ level: String) -> ACLTestToken {
        ACLTestToken(
            "\(first)-\(second)-\(level)",
            prefixRule(first, level) + " " + prefixRule(second, level),
            levels(first, level).merging(levels(second, level)) { $1 }
        )
    }

    private static func prefixRule(_ kind: String, _ level: String) -> String {
        #"\#(kind)_prefix "" { policy = "\#(level)" }"#
    }

    /// Service access implies read access to intentions. Operator access implies the same access to mesh and peering.
    private static func levels(_ kind: String, _ level: String) -> [String: String] {
        switch kind {
        case "service": ["service": level, "intention": "read"]
        case "operator": ["operator": level, "mesh": level, "peering": level]
        default: [kind: level]
        }
    }

    /// Returns true if the token has the permission, such as `key:read`, or any of several, such as
    /// `acl:write|query:read`.
    func has(_ permissions: String, defaultPolicy: String) -> Bool {
        permissions.split(separator: "|").contains { hasOne(String($0), defaultPolicy: defaultPolicy) }
    }

    private func hasOne(_ permission: String, defaultPolicy: String) -> Bool {
        if name == "management" {
            return true
        }

        let parts = permission.split(separator: ":").map(String.init)
        guard let level = levels[parts[0]] else { return defaultPolicy == "allow" && parts[0] != "acl" }

        let order = ["read", "list", "write"]
        guard let has = order.firstIndex(of: level),
            let wants = order.firstIndex(of: parts[1])
        else {
            return false
        }

        return has >= wants
    }
}
