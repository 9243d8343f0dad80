// SPDX-License-Identifier: MIT

/// Peerings with other clusters (`consul agent/peering_endpoint.go`). The agent forwards all requests to the leader
/// over gRPC.
enum PeeringEndpoint: Endpoint {
    static let routes = [
        Route("/v1/peering/token", (.post, generateToken)),
        Route("/v1/peering/establish", (.post, establish)),
        Route("/v1/peering/", (.get, read), (.delete, delete)),
        Route("/v1/peerings", (.get, list)),
    ]

    // MARK: Reading

    private static func read(_ call: Call) throws(ConsulError) -> Operation {
        let name = try call.name(orRefuse: "Must specify a name to fetch.")
        return try reading(call, "read") { view in
            let (peering, index) = view.store.peerings.get(name, watch: &view.watch)
            guard let peering else {
                let text = "Peering not found for \(GoQuote.quote(name))"
                return Reply(.notFound, body: .text(text), index: index, finding: .notFound).with(.none)
            }
            return .json(view.agent.view(of: peering), index: index)
        }
    }

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        try reading(call, "list") { view in
            let peerings = view.store.peerings.list(watch: &view.watch)
            return .json(peerings.map(view.agent.view), index: view.store.peerings.index)
        }
    }

    private static func reading(
        _ call: Call,
        _ operation: String,
        _ run: @escaping Read.Run
    ) throws(ConsulError) -> Operation {
        try call.refusePartitions()
        let (asked, refusal) = call.optionsAndError()
        let options = QueryOptions(
            datacenter: call.agent.identity.datacenter,
            token: asked.token,
            minIndex: asked.minIndex,
            maxWait: asked.maxWait,
            consistency: asked.consistency == .consistent ? .consistent : .default
        )

        return .read(
            Read(
                options: options,
                transport: .grpc,
                metric: MetricsKey(.peering, [operation])
            )
        ) { (view) throws(ConsulError) in
            try call.refuseWithoutPeering()
            try view.authorizer().require(.read, .peering)
            return try run(&view).after(refusal)
        }
    }

    // MARK: Writing

    private static func undecodable(_ reason: String) -> ConsulError {
        .badRequest("Body decoding failed: " + reason)
    }

    private static func generateToken(_ call: Call) throws(ConsulError) -> Operation {
        let asked = try call.decode(
            .plain("api.PeeringGenerateTokenRequest"),
            orRefuse: undecodable
        ) { object in
            (
                name: object.string("PeerName"),
                partition: object.string("Partition"),
                meta: object.sortedStringMap("Meta"),
                addresses: object.strings("ServerExternalAddresses")
            )
        }

        if asked.name.isEmpty {
            throw .badRequest("PeerName is required in the payload when generating a new peering token.")
        }

        try call.refusePartitions()
        try call.refuseWithoutPeering()

        if !asked.partition.isEmpty, asked.partition.lowercased() != "default" {
            throw .internal("Partitions are a Consul Enterprise feature")
        }

        try validate(name: asked.name)
        try validate(meta: asked.meta)
        return writing(call, "generate_token") { (view) throws(ConsulError) in
            try view.generatePeeringToken(for: asked.name, meta: asked.meta, addresses: asked.addresses)
        }
    }

    private static func establish(_ call: Call) throws(ConsulError) -> Operation {
        let asked = try call.decode(
            .plain("api.PeeringEstablishRequest"),
            orRefuse: undecodable
        ) { object in
            let name = object.string("PeerName")
            let token = object.string("PeeringToken")
            object.ignore("Partition")
            return (name: name, token: token, meta: object.sortedStringMap("Meta"))
        }

        if asked.name.isEmpty {
            throw .badRequest("PeerName is required in the payload when establishing a peering.")
        }
        if asked.token.isEmpty {
            throw .badRequest("PeeringToken is required in the payload when establishing a peering.")
        }

        try call.refusePartitions()
        try call.refuseWithoutPeering()
        try validate(name: asked.name)
        let token = try PeeringToken(encoded: asked.token)
        try validate(meta: asked.meta)
        return writing(call, "establish") { (view) throws(ConsulError) in
            try view.establishPeering(with: asked.name, meta: asked.meta, token)
        }
    }

    private static func validate(name: String) throws(ConsulError) {
        if let refusal = Peering.refusal(ofName: name) {
            throw .internal(refusal)
        }
    }

    private static func validate(meta: StringMap?) throws(ConsulError) {
        if let refusal = Metadata.refusal(ofNode: meta) {
            throw .internal("meta tags failed validation: \(refusal)")
        }
    }

    private static func delete(_ call: Call) throws(ConsulError) -> Operation {
        let name = try call.name(orRefuse: "Must specify a name to fetch.")
        try call.refusePartitions()
        try call.refuseWithoutPeering()
        return writing(call, "delete") { (view) throws(ConsulError) in try view.deletePeering(name) }
    }

    private static func writing(
        _ call: Call,
        _ operation: String,
        _ prepare: @escaping Write.Preparation
    ) -> Operation {
        .write(
            Write(
                datacenter: call.agent.identity.datacenter,
                token: call.token,
                metric: MetricsKey(.peering, [operation]),
                transport: .grpc,
                prepare: prepare
            )
        )
    }
}

extension Call {
    fileprivate func refuseWithoutPeering() throws(ConsulError) {
        guard agent.configuration.server.peeringEnabled else {
            throw .internal("peering must be enabled to use this endpoint")
        }
    }
}

/// The services that are shared with cluster peers, according to the configuration entries (`consul
/// agent/config_endpoint.go`). As with peerings, the agent forwards these requests over gRPC.
enum ExportedServicesEndpoint: Endpoint {
    static let routes = [
        Route("/v1/exported-services", (.get, exported)).since(.exportedServices),
        Route("/v1/imported-services", (.get, imported)).since(.importedServices),
    ]

    private static func exported(_ call: Call) throws(ConsulError) -> Operation {
        try read(call, since: .exportedServices) { view in
            let exports = view.store.exportedServices(watch: &view.watch)
            let services = exports.value.pairs.map { service, peers in
                ["Service": service, "Consumers": ["Peers": peers] as JSONMembers] as JSONMembers
            }
            return .json(services, index: exports.index)
        }
    }

    private static func imported(_ call: Call) throws(ConsulError) -> Operation {
        try read(call, since: .importedServices) { view in
            let imports = view.store.importedServices(watch: &view.watch)
            let services = imports.value.pairs.flatMap { service, peers in
                peers.map { ["Service": service, "SourcePeer": $0] as JSONMembers }
            }
            return .json(services, index: imports.index)
        }
    }

    /// Returns a read that ignores `?dc`, and runs even if query parameters are invalid.
    private static func read(
        _ call: Call,
        since: Change,
        _ run: @escaping Read.Run
    ) throws(ConsulError) -> Operation {
        try call.refusePartitions()
        var (options, refusal) = call.optionsAndError()
        options.datacenter = call.agent.identity.datacenter
        return .read(Read(options: options, transport: .grpc, since: since)) { [refusal] (view) throws(ConsulError) in
            try view.authorizer().require(.read, .mesh)
            return try run(&view).after(refusal)
        }
    }
}
