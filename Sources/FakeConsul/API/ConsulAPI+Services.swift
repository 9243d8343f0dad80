// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The state of a health check.
    public enum Health: String, Sendable {
        case passing, warning, critical
    }

    /// A service to register. It has a TTL check, whose state the test controls with `setCheck`.
    public struct Service: Sendable {
        /// The service's name.
        public var name: String
        /// The service ID. Defaults to the name.
        public var id: String
        /// The service's address; if it is empty, clients use the node's address.
        public var address: String
        /// The service's port.
        public var port: Int
        /// The service's tags.
        public var tags: [String]
        /// The service's metadata.
        public var meta: [String: String]
        /// The initial state of the check; nil for a service without a check.
        public var health: Health?

        /// Creates a service definition.
        public init(
            _ name: String,
            id: String = "",
            address: String = "",
            port: Int = 0,
            tags: [String] = [],
            meta: [String: String] = [:],
            health: Health? = .passing
        ) {
            self.name = name
            self.id = id.isEmpty ? name : id
            self.address = address
            self.port = port
            self.tags = tags
            self.meta = meta
            self.health = health
        }

        /// The ID of the service's check, for `setCheck`.
        public var checkID: String { "service:" + id }
    }
}

extension ConsulAPI {
    /// Registers a service with the agent.
    ///
    /// - Throws: ``FakeConsulError`` with Consul's message if the agent rejects the service.
    public func register(_ service: FakeConsul.Service) async throws {
        try await put("/v1/agent/service/register", service.json)
    }

    /// Removes a service and its checks from the agent.
    public func deregister(service id: String) async throws {
        try await put("/v1/agent/service/deregister/" + PercentEncoding.encodePath(id), nil)
    }

    /// Sets the status of a TTL check on the agent. Checks created by `register` have a TTL of 24 hours.
    public func setCheck(
        _ id: String,
        _ health: FakeConsul.Health,
        output: String = ""
    ) async throws {
        let body: JSONMembers = ["Status": health.rawValue, "Output": output]
        try await put("/v1/agent/check/update/" + PercentEncoding.encodePath(id), body.document)
    }

    private func put(_ target: String, _ body: JSONValue?) async throws {
        try await transport.call("PUT", target, body: Array((body?.orderedJSON ?? "").utf8))
    }
}

extension FakeConsul.Service {
    fileprivate var json: JSONValue {
        let service: JSONMembers = [
            "ID": id,
            "Name": name,
            "Address": address,
            "Port": port,
            "Tags": tags,
            "Meta": meta,
        ]

        guard let health else { return service.document }

        let check: JSONMembers = ["TTL": "24h", "Status": health.rawValue]
        return .object(service.document.members + [("Check", check.document)])
    }
}
