// SPDX-License-Identifier: MIT

/// A summary of all instances of a service (`consul agent/ui_endpoint.go ServiceSummary`).
struct ServiceSummary: JSONWritable, Sendable {
    var name: String
    var kind = ServiceKind.typical
    var datacenter = ""
    var tags: [String] = []
    var nodes: [String] = []
    /// The external systems that registered the instances.
    var externalSources: [String] = []
    var instanceCount = 0
    var passing = 0
    var warning = 0
    var critical = 0
    /// The number of services behind the gateway.
    var associatedServiceCount = 0
    var addresses: [String] = []
    var isTransparent = false
    var isConnectNative = false
    /// The peer that exported the service; empty for local services.
    var peerName = ""

    /// The metadata key for the external system that registered a service.
    static let externalSourceKey = "external-source"

    func writeMembers(to json: inout JSONWriter) {
        json.member("Kind", unlessEmpty: kind.name)
        json.member("Name", name)
        json.member("Datacenter", datacenter)
        json.member("Tags", tags.isEmpty ? nil : tags)
        json.member("Nodes", nodes.isEmpty ? nil : nodes)
        json.member("ExternalSources", externalSources.isEmpty ? nil : externalSources)
        json.member("InstanceCount", instanceCount)
        json.member("ChecksPassing", passing)
        json.member("ChecksWarning", warning)
        json.member("ChecksCritical", critical)
        json.object("GatewayConfig") { json in
            json.member("AssociatedServiceCount", unlessZero: associatedServiceCount)
            json.member("Addresses", unlessEmpty: addresses)
        }

        json.member("TransparentProxy", isTransparent)
        json.member("ConnectNative", isConnectNative)
        json.member("PeerName", unlessEmpty: peerName)
    }

    func write(to json: inout JSONWriter) {
        json.object { writeMembers(to: &$0) }
    }
}

struct ServiceListing: JSONWritable, Sendable {
    var summary: ServiceSummary
    var isConnectedWithProxy = false
    var isConnectedWithGateway = false

    func write(to json: inout JSONWriter) {
        json.object { json in
            summary.writeMembers(to: &json)
            json.member("ConnectedWithProxy", isConnectedWithProxy)
            json.member("ConnectedWithGateway", isConnectedWithGateway)
        }
    }
}

/// Health counts for all nodes, services and checks (`consul agent/structs CatalogSummary`).
struct CatalogSummary: JSONWritable, Sendable {
    /// The counts for one name. Each item is counted under its worst status.
    struct Health: JSONWritable, Sendable {
        var name = ""
        var total = 0
        var passing = 0
        var warning = 0
        var critical = 0

        mutating func add(_ status: HealthStatus) {
            total += 1
            switch status {
            case .passing: passing += 1
            case .warning: warning += 1
            case .critical: critical += 1
            default: break
            }
        }

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.member("Name", unlessEmpty: name)
                json.member("Total", total)
                json.member("Passing", passing)
                json.member("Warning", warning)
                json.member("Critical", critical)
            }
        }
    }

    var nodes: [Health] = []
    var services: [Health] = []
    var checks: [Health] = []

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("Nodes", nodes.isEmpty ? nil : nodes)
            json.member("Services", services.isEmpty ? nil : services)
            json.member("Checks", checks.isEmpty ? nil : checks)
        }
    }
}

/// A node with its services and checks, as the web UI lists it (`consul agent/structs NodeInfo`).
struct NodeInfo: Filterable, JSONWritable, Sendable {
    var node: Node
    var services: [NodeService]
    var checks: [HealthCheck]

    static let versionKey = "consul-version"

    /// Adds the version to the metadata, unless it is already there.
    mutating func add(version: String?) {
        guard let version, node.meta?[Self.versionKey] == nil else { return }
        node.meta = node.meta ?? [:]
        node.meta?[Self.versionKey] = version
    }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("ID", node.id)
            json.member("Node", node.name)
            json.member("PeerName", unlessEmpty: node.peerName)
            json.member("Address", node.address)
            json.member("TaggedAddresses", node.taggedAddresses)
            json.member("Meta", node.meta)
            json.array("Services") { json in
                for service in services {
                    service.writeAsStored(to: &json)
                }
            }

            json.array("Checks") { json in
                for check in checks {
                    check.writeAsStored(to: &json)
                }
            }
        }
    }

    static let filterSchema = FilterSchema(
        ("ID", .string),
        ("Node", .string),
        ("Partition", .string),
        ("PeerName", .string),
        ("Address", .string),
        ("TaggedAddresses", .stringMap),
        ("Meta", .stringMap),
        ("Services", .list(.record(NodeService.filterSchema))),
        ("Checks", .list(.record(HealthCheck.filterSchema)))
    )

    func filterValue(_ field: String) -> FilterValue? {
        switch field {
        case "Services": services.filterValue
        case "Checks": checks.filterValue
        default: node.filterValue(field)
        }
    }
}
