// SPDX-License-Identifier: MIT

@testable import FakeConsul

extension TestWorld {
    static let applicationRules = """
        key_prefix "" { policy = "write" } service_prefix "" { policy = "write" } node_prefix "" { policy = "read" }
        """

    static func policy(named name: String) -> String {
        #"{"Name": "\#(name)", "Rules": \#(GoQuote.quote(applicationRules))}"#
    }

    /// Starts clusters that deny by default. `acl` has further members of that stanza, in JSON.
    static func withACLs(_ datacenters: String, acl: String = "") throws -> TestWorld {
        try TestWorld(datacenters: datacenters, json: #"{"simulation": {"acl": "deny"}, "acl": {\#(acl)}}"#)
    }

    /// Sends a request with a token, and advances the clock until it completes.
    @discardableResult
    func send(
        _ method: String,
        _ target: String,
        _ body: String = "",
        at name: String,
        as token: String
    ) -> TimedResponse {
        let target = target + (target.contains("?") ? "&" : "?") + "token=" + token
        return send(method, target, body, at: name, within: .seconds(200)) ?? TimedResponse(nil, after: .zero)
    }

    /// Sends a PUT with the management token, which must be successful.
    @discardableResult
    func manage(_ path: String, _ body: String, at name: String = "s1") throws -> JSONValue {
        try json("PUT", path + "?token=" + ACLToken.simulationSecret, body, at: name)
    }

    /// Creates a policy and a token over HTTP, and returns the secret. Other servers may not have them yet.
    func createToken(_ name: String = "app") throws -> String {
        try manage("/v1/acl/policy", Self.policy(named: name))
        return try manage("/v1/acl/token", #"{"Policies": [{"Name": "\#(name)"}]}"#).text("SecretID")
    }
}
