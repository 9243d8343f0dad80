// SPDX-License-Identifier: MIT

/// A node of the datacenter that a simulation copies, without the records that Consul's leader maintains for it.
struct SourceNode: BinaryRecord, Sendable {
    enum Role: String, BinaryCodable, Sendable {
        case server, client
        /// A node without an agent, which was registered through the catalog API.
        case external
    }

    var node = Node()
    var role = Role.external
    /// True if the other agents consider this one failed.
    var hasFailed = false
    /// The agent's Consul version, such as `1.22.7`; empty if it is unknown.
    var version = ""
    /// A server's RPC port; nil if it is unknown.
    var serverPort: Int?
    var services: [SourceService] = []
    /// The checks of the node itself.
    var checks: [HealthCheck] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&node, &role, &hasFailed)
        io(&version, &serverPort)
        io(&services, &checks)
    }

    /// The version without a suffix such as `-dev`.
    var versionNumber: String { String(version.prefix { $0 != "-" && $0 != "+" }) }

    /// The supported release that is closest to `version`; nil if that is unknown.
    var release: ConsulRelease? { ConsulRelease(closestTo: versionNumber) }

    /// True for a node that is not a machine. consul-k8s registers the pods of its service mesh on such nodes, and its
    /// catalog sync puts the pods of all machines on one.
    var isSynthetic: Bool {
        guard role == .external else { return false }

        let metadata: [StringMap?] = [node.meta] + services.map(\.service.meta)
        return node.name == "k8s-sync" || node.meta?["synthetic-node"] == "true"
            || metadata.contains { $0?["external-source"] == "kubernetes" }
    }
}

/// A service instance of the datacenter that a simulation copies.
struct SourceService: BinaryRecord, Sendable {
    var service = NodeService()
    var checks: [HealthCheck] = []

    mutating func fields(_ io: inout some BinaryFields) {
        io(&service, &checks)
    }
}

extension SourceNode {
    /// Reads a node from a catalog. Agents have the check `serfHealth`. The catalog doesn't say which are servers.
    init(_ node: Node, in catalog: Catalog) {
        self.node = node
        checks = catalog.checks(ofService: "", onNode: node.name).map(\.value)
        services = catalog.services(onNode: node.name).map(\.value.service).map { service in
            SourceService(
                service: service,
                checks: catalog.checks(ofService: service.id, onNode: node.name).map(\.value)
            )
        }

        guard let serfHealth = checks.firstIndex(where: { $0.id == HealthCheck.serfHealthID }) else { return }

        role = .client
        hasFailed = checks.remove(at: serfHealth).status == .critical
        version = node.meta?["consul-version"] ?? ""

        // The simulated agent adds its own.
        self.node.meta?["consul-version"] = nil
        self.node.meta?["consul-network-segment"] = nil
    }

    /// Throws unless an agent, or the catalog for an external node, would accept all records.
    func validate() throws(FormatError) {
        func reject(_ message: String?) throws(FormatError) {
            if let message {
                throw FormatError(message)
            }
        }

        try reject(version.contains("+ent") ? "it runs Consul Enterprise, which can't be simulated" : nil)
        try reject(CatalogRules.validationError(ofNode: node.name, id: node.id))
        try reject(role == .external && hasFailed ? "an external node has no agent that could have failed" : nil)

        var serviceIDs: Set<String> = role == .server ? ["consul"] : []
        for service in services.map(\.service) {
            let message =
                validationError(of: service)
                ?? (serviceIDs.insert(service.id.lowercased()).inserted ? nil : "duplicate or reserved ID")
            try reject(message.map { "service \(GoQuote.quote(service.id)): \($0)" })
        }

        var checkIDs: Set<String> = role == .external ? [""] : ["", HealthCheck.serfHealthID.lowercased()]
        for check in checks + services.flatMap(\.checks) {
            let message =
                (checkIDs.insert(check.id.lowercased()).inserted ? nil : "missing, duplicate or reserved ID")
                ?? (role == .external || check.status.isValid ? nil : "status must be passing, warning or critical")
            try reject(message.map { "check \(GoQuote.quote(check.id)): \($0)" })
        }
    }

    /// Returns the reason why a copy can't have a service on this node, or nil if it can.
    func validationError(of service: NodeService) -> String? {
        if service.name.isEmpty {
            return "it has no name"
        }
        if let message = Metadata.validationError(ofService: service.meta, kind: service.kind) {
            return message
        }

        // The records of external nodes go directly into the state store.
        guard role != .external else { return nil }
        guard (0...65_535).contains(service.defaultPort) else { return "invalid port" }

        var service = service
        return CatalogRules.normalizeAndValidate(&service, release ?? .newest) ?? service.weights?.validationError
    }

    /// The services, grouped by process. Those with the same address and port belong to one.
    var processes: [[SourceService]] {
        var groups: [[SourceService]] = []
        var indexes: [String: Int] = [:]
        for source in services {
            let service = source.service
            let location = (service.address.isEmpty ? node.address : service.address).withPort(service.defaultPort)
            if service.defaultPort != 0, let index = indexes[location] {
                groups[index].append(source)
            } else {
                indexes[location] = groups.count
                groups.append([source])
            }
        }
        return groups
    }

    /// Returns the commands that put an external node into a catalog.
    func registrations(in datacenter: String) -> [RegisterCommand] {
        var node = node
        node.datacenter = datacenter
        return [RegisterCommand(node: node, checks: checks)]
            + services.map { RegisterCommand(node: node, service: $0.service, checks: $0.checks) }
    }
}

extension SourceService {
    /// The interval of a check whose interval is not in the catalog, such as a TTL check.
    private static let defaultInterval = Duration.seconds(10)

    /// The same instance with passing checks, as after a deployment.
    var healthy: SourceService {
        var copy = SourceService(service: service, checks: checks.filter { !$0.isMaintenance })
        for index in copy.checks.indices {
            copy.checks[index].status = .passing
            copy.checks[index].output = ""
        }
        return copy
    }

    /// Returns another instance of the same service, which is healthy.
    func replica(id: String) -> SourceService {
        var replica = healthy
        replica.service.id = id

        // A sidecar's replica is on another node than its service, so an alias check would not find that.
        replica.checks.removeAll { $0.type == "alias" }
        for index in replica.checks.indices {
            replica.checks[index].id = "service:\(id):\(index + 1)"
            replica.checks[index].serviceID = id
        }
        return replica
    }

    /// Returns the service with the address and port of its simulated instance.
    func service(at address: IPAddress, port: Int) -> NodeService {
        var copy = service
        copy.address = address.description

        if let index = copy.ports?.firstIndex(where: \.isDefault) {
            copy.ports?[index].port = port
        } else if copy.port != 0 {
            copy.port = port
        }

        // Servers assign the virtual IPs, and instances have no IPv6 addresses.
        for (name, tagged) in service.taggedAddresses?.pairs ?? [] {
            let isKept = !name.hasPrefix("consul-") && !name.hasSuffix("_ipv6")
            let port = tagged.port == service.defaultPort ? port : tagged.port
            copy.taggedAddresses?[name] = isKept ? ServiceAddress(address: copy.address, port: port) : nil
        }

        return copy
    }

    /// Returns the probe that replaces a check's own, which may be a script or contact a real host. It probes the
    /// simulated instance, so that the check fails along with it. Returns nil for a maintenance check.
    ///
    /// - Parameter location: the instance's `host:port`.
    func probe(for check: HealthCheck, at location: String) -> CheckType? {
        guard !check.isMaintenance else { return nil }

        var type = CheckType(checkID: check.id, name: check.name, notes: check.notes)
        if check.type == "alias", !service.proxy.destinationServiceID.isEmpty {
            type.aliasService = service.proxy.destinationServiceID
            return type
        }

        let interval = (try? GoDuration.parse(check.interval)) ?? .zero
        type.interval = interval > .zero ? interval : Self.defaultInterval
        type.timeout = (try? GoDuration.parse(check.timeout)) ?? .zero
        if check.type == "tcp" {
            type.tcp = location
        } else {
            type.http = "http://\(location)/health"
        }

        return type
    }
}
