// SPDX-License-Identifier: MIT

extension FakeConsul {
    /// The status of a health check.
    public enum CheckStatus: String, Hashable, Sendable {
        /// The check succeeds.
        case passing
        /// The check reports a problem. DNS still returns the instance, but `?passing` doesn't.
        case warning
        /// The check fails.
        case critical
    }

    /// An instance of a service. When you register it with an agent, it gets a TTL check that `setCheck` controls.
    public struct Service: Hashable, Sendable {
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
        /// The instance's weights, which DNS returns in SRV records.
        public var weights: Weights
        /// The status of the service's check, or the worst status if it has several; nil if it has none.
        public var health: CheckStatus?

        /// Creates a service definition.
        public init(
            _ name: String,
            id: String = "",
            address: String = "",
            port: Int = 8080,
            tags: [String] = [],
            meta: [String: String] = [:],
            weights: Weights = Weights(),
            health: CheckStatus? = .passing
        ) {
            self.name = name
            self.id = id.isEmpty ? name : id
            self.address = address
            self.port = port
            self.tags = tags
            self.meta = meta
            self.weights = weights
            self.health = health
        }

        /// The ID of the service's check, for `setCheck`.
        public var checkID: String { "service:" + id }

        /// An instance's share of the traffic, relative to the other instances of its service.
        public struct Weights: Hashable, Sendable {
            /// The weight while all its checks pass, from 1 to 65,535.
            public var passing: Int
            /// The weight while a check has a warning, from 0 to 65,535.
            public var warning: Int

            /// Creates weights. The defaults are Consul's.
            public init(passing: Int = 1, warning: Int = 1) {
                self.passing = passing
                self.warning = warning
            }
        }
    }
}

/// The services and checks of an agent, which syncs them to the catalog.
///
/// If the receiver names no agent, a call about an existing service or check goes to the agent that has it. It throws
/// `invalidArgument` if several agents have it, and `connectionRefused` if that agent is not running.
extension ConsulAPI {
    /// Registers a service with the agent, or replaces the agent's service that has the same ID. Give each instance
    /// of a service its own ID.
    ///
    /// A second request reports the service's health, so that it survives a restart of the agent.
    /// The call succeeds even if the agent cannot update the catalog yet, as it does in Consul.
    ///
    /// - Throws: `invalidArgument` if a service without an ID of its own would replace one at another address or port.
    ///   Inside `simulate`, it is replaced.
    public func register(_ service: FakeConsul.Service, filePath: String = #filePath, line: Int = #line) async throws {
        try await called(at: filePath, line) {
            try await transport.checkReplacesNoOtherInstance(service)

            let check: JSONMembers? = service.health.map { ["TTL": "87600h", "Status": $0.rawValue] }
            let body = JSONValue.object(
                merging: service.members,
                ["Name": service.name],
                check.map { ["Check": $0] } ?? [:]
            )
            try await transport.updateAgent("/v1/agent/service/register", body)

            // An agent only saves a reported status, and ignores the initial one if it already has the check.
            if let health = service.health {
                try await transport.report(health, ofCheck: service.checkID)
            }
        }
    }

    /// Removes a service and its checks from the agent that has it.
    ///
    /// - Throws: Consul's error with the status 404 if the service is unknown, or `invalidArgument` if the receiver
    ///   names no agent and several have the service.
    public func deregister(service id: String, filePath: String = #filePath, line: Int = #line) async throws {
        try await called(at: filePath, line) {
            try await owner(ofService: id).updateAgent("/v1/agent/service/deregister/" + PercentEncoding.encodePath(id))
        }
    }

    /// Sets the status and the output of any check, on the agent that has it or for an external node.
    ///
    /// A TTL check takes it as a heartbeat. Those from `register` have a TTL of ten years. Any other check ignores its
    /// probes from now on, until it is registered again or its agent restarts. Only gossip changes `serfHealth`, so
    /// crash the agent for that.
    ///
    /// - Throws: Consul's error with the status 404 if the check is unknown, or `invalidArgument` if the receiver
    ///   names no agent and several have the check.
    public func setCheck(
        _ id: String,
        _ status: FakeConsul.CheckStatus,
        output: String = "",
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            let owner = try await transport.toOwner(of: "the check \(GoQuote.quote(id))") { $0.check(id) != nil }
            if owner.agent == nil, let check = try await transport.externalCheck(id) {
                return try await transport.update(check, to: status, output: output)
            }
            try await owner.report(status, ofCheck: id, output: output)
        }
    }

    /// Turns maintenance mode on or off for a service, on the agent that has it. It adds a critical check.
    ///
    /// - Throws: Consul's error with the status 404 if the service is unknown, or `invalidArgument` if the receiver
    ///   names no agent and several have the service.
    public func setMaintenance(
        enabled isEnabled: Bool,
        service id: String,
        reason: String = "",
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            let path = "/v1/agent/service/maintenance/" + PercentEncoding.encodePath(id)
            try await owner(ofService: id).updateAgent(path + maintenanceQuery(isEnabled, reason))
        }
    }

    /// Turns maintenance mode on or off for the agent's node. It adds a critical check, which affects all its services.
    ///
    /// - Throws: `invalidArgument` if the receiver names no agent and the cluster has several.
    public func setNodeMaintenance(
        enabled isEnabled: Bool,
        reason: String = "",
        filePath: String = #filePath,
        line: Int = #line
    ) async throws {
        try await called(at: filePath, line) {
            let owner = try await transport.toOwner(of: "a node") { _ in true }
            try await owner.updateAgent("/v1/agent/maintenance" + maintenanceQuery(isEnabled, reason))
        }
    }

    private func owner(ofService id: String) async throws -> FakeConsul.Transport {
        try await transport.toOwner(of: "the service \(GoQuote.quote(id))") { $0.service(id) != nil }
    }

    private func maintenanceQuery(_ isEnabled: Bool, _ reason: String) -> String {
        "?enable=\(isEnabled)&reason=" + PercentEncoding.encodeQueryPart(reason)
    }
}

extension FakeConsul.Transport {
    /// Consul would silently replace that instance, so the test would have one less than it has registered.
    func checkReplacesNoOtherInstance(_ service: FakeConsul.Service, in datacenter: String? = nil) async throws {
        // Inside `simulate`, a variation may have changed the address or the port.
        guard service.id == service.name, isUsedByTest, consul.loop.simulation == nil else { return }

        let other = await consul.run { [agent] consul in
            let all = consul.host.world.cluster.agents
            let datacenter = datacenter?.lowercased() ?? all[agent ?? 0].identity.datacenter
            let agents = all.filter { $0.identity.datacenter == datacenter && (agent == nil || $0.number == agent) }
            let known = agents.compactMap { $0.local.state.service(service.id) }
            return known.first { $0.port != service.port || $0.address != service.address }?.port
        }
        guard let other else { return }

        throw FakeConsulError(
            "\(service.name) is already registered with another address or port (\(other)): give the second instance "
                + "an id, or deregister the first one"
        )
    }

    /// Returns the catalog's check of a node without an agent.
    fileprivate func externalCheck(_ id: String) async throws -> JSONValue? {
        let agents = Set(consul.agentInfos.map(\.node))
        let checks = try await perform("GET", "/v1/health/state/any").json.elements.filter {
            $0.text("CheckID") == id && !agents.contains($0.text("Node"))
        }
        guard checks.count <= 1 else {
            throw FakeConsulError("several external nodes have the check \(GoQuote.quote(id)); use catalog.register")
        }
        return checks.first
    }

    fileprivate func update(_ check: JSONValue, to status: FakeConsul.CheckStatus, output: String) async throws {
        let changed: [(name: String, value: JSONValue)] = [
            ("Status", .string(status.rawValue)), ("Output", .string(output)),
        ]
        let body = JSONValue.object([
            ("Node", .string(check.text("Node"))),
            ("SkipNodeUpdate", .bool(true)),
            ("Check", .object(check.members.filter { !["Status", "Output"].contains($0.name) } + changed)),
        ])
        try await request("PUT", "/v1/catalog/register", body).requireTrue()
    }

    fileprivate func report(_ status: FakeConsul.CheckStatus, ofCheck id: String, output: String = "") async throws {
        let body: JSONMembers = ["Status": status.rawValue, "Output": output]
        try await updateAgent("/v1/agent/check/update/" + PercentEncoding.encodePath(id), body.document)
    }
}

extension FakeConsul.Service {
    /// The fields that registrations with an agent and in the catalog have in common.
    var members: JSONMembers {
        let weights: JSONMembers = ["Passing": weights.passing, "Warning": weights.warning]
        return ["ID": id, "Address": address, "Port": port, "Tags": tags, "Meta": meta, "Weights": weights]
    }
}
