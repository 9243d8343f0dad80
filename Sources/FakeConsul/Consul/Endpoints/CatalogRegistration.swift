// SPDX-License-Identifier: MIT

/// Registration and deregistration in the catalog (`consul agent/consul/catalog_endpoint.go Register`, `Deregister`).
enum CatalogRegistration {
    static func register(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let request = try call.decode(RegisterRequest.shape) { RegisterRequest(&$0) }
        if request.panics {
            return .hangUp
        }

        let datacenter = call.nonEmpty(request.datacenter) ?? call.agent.identity.datacenter
        call.declare(.writeNode(request.node.name))
        return call.write(.catalogRegister, in: datacenter) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            let command = try request.command(datacenter: datacenter, by: authorizer, view.store.release)
            try authorizer.vet(command, against: view.store.catalog)
            return .propose(.register(command), render: render)
        }
    }

    static func deregister(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let request = try call.decode(.aliased("structs.DeregisterRequest", adding: ["Address string"])) {
            DeregisterRequest(&$0)
        }
        let datacenter = call.nonEmpty(request.datacenter) ?? call.agent.identity.datacenter
        call.declare(.writeNode(request.command.node))
        return call.write(.catalogDeregister, in: datacenter) { (view) throws(ConsulError) in
            let peer = request.command.peer
            if !peer.isEmpty, view.store.release.has(.deregisterWithoutPeer) {
                // Modeled on the message for registrations, because Consul's exact message is unknown.
                throw .internal("cannot deregister requests with PeerName in them")
            }

            guard !request.command.node.isEmpty else { throw .internal("Must provide node") }

            var watch = WatchSet(isRecording: false)
            let catalog = view.store.catalog(ofPeer: peer, watch: &watch)
            try view.authorizer().vet(request.command, against: catalog)
            return .propose(.deregister(request.command), render: render)
        }
    }

    private static func render(_ result: CommandResult) throws(ConsulError) -> Reply {
        try result.throwIfRejected()
        return .bool(true)
    }
}

private struct DeregisterRequest {
    let datacenter: String
    var command: DeregisterCommand

    init(_ object: inout JSONObjectReader) {
        datacenter = object.string("Datacenter")
        command = DeregisterCommand(
            node: object.string("Node"),
            serviceID: object.string("ServiceID"),
            checkID: object.string("CheckID", type: "types.CheckID")
        )

        command.peer = object.string("PeerName")
        _ = object.string("Token")

        // Obsolete, but still accepted.
        _ = object.string("Address")
    }
}
