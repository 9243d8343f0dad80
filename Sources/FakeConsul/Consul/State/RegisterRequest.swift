// SPDX-License-Identifier: MIT

/// The body of `/v1/catalog/register`.
struct RegisterRequest {
    var datacenter: String
    private(set) var node: Node
    private var service: NodeService?
    private var checks: [HealthCheck]
    private var skipNodeUpdate: Bool
    private var namesPeer = false
    /// True if a field is null where Consul's decoder can't handle null. Consul's handler then panics.
    let panics: Bool

    static let shape = JSONStruct.plain("structs.RegisterRequest")

    init(_ object: inout JSONObjectReader) {
        datacenter = object.string("Datacenter")
        node = Node(id: object.string("ID", type: "types.NodeID"), name: object.string("Node"))
        node.address = object.string("Address")
        node.taggedAddresses = object.sortedStringMap("TaggedAddresses")
        node.meta = object.sortedStringMap("NodeMeta")
        node.locality = object.struct("Locality", Locality.shape) { Locality(&$0) }
        var peers = [object.string("PeerName")]
        var panics = false
        service = object.struct("Service", NodeService.shape) { object in
            peers.append(object.string("PeerName"))
            panics = panics || object.hasNull("Proxy")
            return NodeService(&object)
        }

        let readCheck = { (object: inout JSONObjectReader) in
            peers.append(object.string("PeerName"))
            panics = panics || object.hasNull("Definition")
            return HealthCheck(&object)
        }

        let single = object.struct("Check", HealthCheck.shape, readCheck)
        checks =
            object.structs(
                "Checks",
                type: "structs.HealthChecks",
                of: HealthCheck.shape,
                readCheck
            ) ?? []

        self.panics = panics
        if let single {
            checks.append(single)
        }

        skipNodeUpdate = object.bool("SkipNodeUpdate")
        _ = (object.string("Token"), RaftIndexes(&object))
        namesPeer = peers.contains { !$0.isEmpty }
    }

    func command(
        datacenter: String,
        by authorizer: Authorizer,
        _ release: ConsulRelease
    ) throws(ConsulError) -> RegisterCommand {
        if namesPeer {
            throw .internal("cannot register requests with PeerName in them")
        }
        if let message = CatalogRules.validationError(ofNode: node.name, id: node.id) {
            throw .internal(message)
        }

        try reject(
            if: node.address.isEmpty && !skipNodeUpdate,
            .internal("Must provide address if SkipNodeUpdate is not set")
        )

        var command = RegisterCommand(node: node, skipNodeUpdate: skipNodeUpdate)
        command.node.datacenter = datacenter

        if var service {
            if let message = CatalogRules.normalizeAndValidate(&service, release) {
                throw .internal(message)
            }
            try authorizer.vet(service)
            command.service = service
        }

        command.checks = checks.map(completed)
        return command
    }

    private func completed(_ check: HealthCheck) -> HealthCheck {
        var check = check
        if check.node.isEmpty {
            check.node = node.name
        }
        if check.id.isEmpty {
            check.id = check.name
        }
        if check.type.isEmpty {
            check.type = check.definition.type
        }

        return check
    }
}
