// SPDX-License-Identifier: MIT

extension ConsulAPI {
    /// The catalog of nodes and services.
    public var catalog: FakeConsul.Catalog { FakeConsul.Catalog(transport: transport) }
    /// The health of service instances and nodes, according to the catalog.
    public var health: FakeConsul.Health { FakeConsul.Health(transport: transport) }
}

extension FakeConsul {
    /// A node in the catalog.
    public struct Node: Hashable, Sendable {
        /// The node's name.
        public var name: String
        /// The node's IP address or host name.
        public var address: String
        /// The node's metadata.
        public var meta: [String: String]

        /// Creates a node definition.
        public init(_ name: String, address: String, meta: [String: String] = [:]) {
            self.name = name
            self.address = address
            self.meta = meta
        }

        fileprivate init(json: ResponseValue) throws {
            name = try json["Node"].string()
            address = try json["Address"].string()
            meta = try json.optional("Meta")?.dictionary { try $0.string() } ?? [:]
        }
    }

    /// A health check in the catalog.
    public struct Check: Hashable, Sendable {
        /// The check's ID, which is unique on its node.
        public var id: String
        /// The name of the check's node.
        public var node: String
        /// The ID of the service that it checks; nil if it checks the whole node.
        public var serviceID: String?
        /// The check's status.
        public var status: CheckStatus
        /// The output of the last run. Agents delay the sync of an output unless the status changes, too.
        public var output: String
        /// The check's notes, such as the reason for maintenance.
        public var notes: String

        fileprivate init(_ json: ResponseValue) throws {
            id = try json["CheckID"].string()
            node = try json["Node"].string()
            let service = try json["ServiceID"].string()
            serviceID = service.isEmpty ? nil : service
            status = try json["Status"].string(as: "a check status", CheckStatus.init)
            output = try json["Output"].string()
            notes = try json["Notes"].string()
        }
    }

    /// An instance of a service, with its node and its checks.
    public struct ServiceEntry: Hashable, Sendable {
        /// The node that the instance runs on.
        public var node: Node
        /// The instance. Its ``Service/health`` ignores the node's checks.
        public var service: Service
        /// The checks of the node and of the instance.
        public var checks: [Check]

        /// The worst status of all checks; passing if there are none.
        public var status: CheckStatus { Self.worstStatus(of: checks) ?? .passing }

        fileprivate init(_ json: ResponseValue) throws {
            node = try Node(json: json["Node"])
            checks = try json["Checks"].elements().map(Check.init)

            let fields = try json["Service"]
            service = try Service(
                fields["Service"].string(),
                id: fields["ID"].string(),
                address: fields["Address"].string(),
                port: fields.optional("Port")?.integer() ?? 0,
                tags: fields.optional("Tags")?.strings() ?? [],
                meta: fields.optional("Meta")?.dictionary { try $0.string() } ?? [:],
                weights: fields.optional("Weights").map {
                    try Service.Weights(passing: $0["Passing"].integer(), warning: $0["Warning"].integer())
                } ?? Service.Weights(),
                health: Self.worstStatus(of: checks.filter { $0.serviceID != nil })
            )
        }

        static func worstStatus(of checks: [Check]) -> CheckStatus? {
            [.critical, .warning, .passing].first { status in checks.contains { $0.status == status } }
        }
    }

    /// Typed access to the catalog.
    ///
    /// Its writes are for external nodes, which have no agent. An agent reverts changes to its own node, so use
    /// ``ConsulAPI/register(_:filePath:line:)`` for those. See ``ConsulAPI`` for the errors that every call can throw.
    public struct Catalog: Sendable {
        let transport: Transport

        /// Returns the names of the known datacenters, the nearest first.
        public func datacenters(filePath: String = #filePath, line: Int = #line) async throws -> [String] {
            try await called(at: filePath, line) {
                try await transport.request("GET", "/v1/catalog/datacenters").strings()
            }
        }

        /// Returns all nodes of the datacenter, sorted by name.
        public func nodes(filePath: String = #filePath, line: Int = #line) async throws -> [Node] {
            try await called(at: filePath, line) {
                let list = try await transport.list("/v1/catalog/nodes") { store, authorizer, watch in
                    authorizer.visible(store.catalog.listNodes(watch: &watch).value).isFiltered
                }
                return try list.elements().map(Node.init(json:))
            }
        }

        /// Returns the names of all services of the datacenter, each with the sorted tags of its instances.
        public func services(filePath: String = #filePath, line: Int = #line) async throws -> [String: [String]] {
            try await called(at: filePath, line) {
                let list = try await transport.list("/v1/catalog/services") { store, authorizer, watch in
                    let needsNode = store.release.has(.readableNodesOnly)
                    return store.catalog.listServices(watch: &watch).value.contains {
                        !ListedService(record: $0, needsNode: needsNode).isVisible(to: authorizer)
                    }
                }
                return try list.dictionary { try $0.strings().sorted() }
            }
        }

        /// Adds or updates an external node, and optionally a service on it.
        ///
        /// The service's check keeps its status until you call
        /// ``ConsulAPI/setCheck(_:_:output:filePath:line:)``.
        public func register(
            _ node: Node,
            service: Service? = nil,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws {
            try await called(at: filePath, line) {
                var body: [String: JSONValue] = [
                    "Node": node.name.document, "Address": node.address.document, "NodeMeta": node.meta.document,
                ]

                if let service {
                    body["Service"] = .object(merging: service.members, ["Service": service.name])
                    body["Check"] = service.health.map {
                        .object(merging: ["Name": service.checkID, "ServiceID": service.id, "Status": $0.rawValue])
                    }
                }

                try await transport.request("PUT", "/v1/catalog/register", body.document).requireTrue()
            }
        }

        /// Removes a node with its services, checks and sessions. Does nothing if it does not exist.
        public func deregister(node: String, filePath: String = #filePath, line: Int = #line) async throws {
            try await called(at: filePath, line) {
                try await deregister(["Node": node])
            }
        }

        /// Removes a service and its checks from a node.
        public func deregister(
            service id: String,
            node: String,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws {
            try await called(at: filePath, line) {
                // Consul would remove the whole node.
                guard !id.isEmpty else { throw FakeConsulError("must not be empty", field: "service") }
                try await deregister(["Node": node, "ServiceID": id])
            }
        }

        private func deregister(_ body: JSONMembers) async throws {
            try await transport.request("PUT", "/v1/catalog/deregister", body.document).requireTrue()
        }
    }

    /// Typed access to the health of service instances and nodes.
    ///
    /// ```swift
    /// let ports = try await consul.health.instances(of: "web", passingOnly: true).map(\.service.port)
    /// ```
    ///
    /// See ``ConsulAPI`` for the errors that every call can throw.
    public struct Health: Sendable {
        let transport: Transport

        /// Returns the instances of a service, in Consul's order.
        ///
        /// - Parameters:
        ///   - service: the service's name.
        ///   - tag: a tag that the instances must have; nil for all instances.
        ///   - passingOnly: true to omit instances with a check that isn't passing, including their node's checks.
        ///   - filePath: the caller's file, for the error.
        ///   - line: the caller's line.
        public func instances(
            of service: String,
            tag: String? = nil,
            passingOnly: Bool = false,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> [ServiceEntry] {
            try await called(at: filePath, line) {
                let query =
                    "?passing=\(passingOnly)" + (tag.map { "&tag=" + PercentEncoding.encodeQueryPart($0) } ?? "")
                let target = "/v1/health/service/" + PercentEncoding.encodePath(service) + query
                let list = try await transport.list(target) { store, authorizer, watch in
                    let all = store.checkServiceNodes(service, ofPeer: "", tags: tag.map { [$0] }, watch: &watch)
                    return authorizer.visible(all.value).isFiltered
                }
                return try list.elements().map(ServiceEntry.init)
            }
        }

        /// Returns the checks of a node and of its services, or of all nodes if `node` is nil.
        public func checks(
            node: String? = nil,
            filePath: String = #filePath,
            line: Int = #line
        ) async throws -> [Check] {
            try await called(at: filePath, line) {
                let target = "/v1/health/" + (node.map { "node/" + PercentEncoding.encodePath($0) } ?? "state/any")
                let list = try await transport.list(target) { store, authorizer, watch in
                    let all =
                        node.map { store.catalog.nodeChecks($0, watch: &watch) }
                        ?? store.catalog.checks(inState: "any", watch: &watch)
                    return authorizer.visible(all.value).isFiltered
                }
                return try list.elements().map(Check.init)
            }
        }
    }
}
