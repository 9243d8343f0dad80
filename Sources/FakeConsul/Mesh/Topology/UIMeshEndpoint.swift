// SPDX-License-Identifier: MIT

/// The web UI's data about gateways and the topology of the mesh.
enum UIMeshEndpoint: Endpoint {
    static let routes = [
        Route("/v1/internal/ui/gateway-services-nodes/", (.get, gatewayServices)),
        Route("/v1/internal/ui/gateway-intentions/", (.get, gatewayIntentions)),
        Route("/v1/internal/ui/service-topology/", (.get, topology)),
        Route("/v1/internal/ui/exported-services", (.get, exportedServices)),
    ]

    // MARK: Gateways

    /// Returns the services behind a gateway, with their gateway addresses.
    private static func gatewayServices(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let gateway = try call.name(orReject: "Missing gateway name")
        let dns = call.agent.configuration.dns
        let domains = [dns.domain, dns.alternateDomain].filter { !$0.isEmpty }
        return UIEndpoint.read(options) { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .service(gateway))
            let mappings = view.store.gatewayServices(of: gateway, watch: &view.watch)
            var index = mappings.index
            var all: [GatewayBackend] = []

            for mapping in mappings.value {
                let found = view.store.checkServiceNodes(mapping.service, watch: &view.watch)
                index = max(index, found.index)
                all += found.value.map { GatewayBackend(mapping: mapping, instance: $0) }
                if found.value.isEmpty {
                    all.append(GatewayBackend(mapping: mapping, instance: nil))
                }
            }

            let seen = try view.visible(all)
            var summaries = ServiceSummaries()
            for part in seen.elements {
                let hosts = domains.map { "\(part.mapping.service).ingress.\(options.datacenter).\($0)" }
                summaries.add(
                    addresses: part.mapping.addresses(defaultHosts: hosts),
                    of: part.mapping.service
                )

                if let instance = part.instance {
                    summaries.add(instance)
                }
            }

            return .json(summaries.sorted(), index: index).filtered(seen.isFiltered)
        }
    }

    private static func gatewayIntentions(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let gateway = try call.name(orReject: "Missing gateway name")
        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .service(gateway))
            let mappings = view.store.gatewayServices(of: gateway, watch: &view.watch)
            var index = mappings.index
            var seen: Set<KVKey> = []
            var found: [Intention] = []

            for mapping in mappings.value {
                let intentions = view.store.intentions(
                    matching: mapping.service,
                    on: .destination,
                    watch: &view.watch
                )

                index = max(index, view.store.configEntries.index)
                // Consul deduplicates by ID, so only the first intention without an ID remains.
                found += intentions.filter { seen.insert(KVKey($0.id)).inserted }
            }

            return .json(try view.visible(found), index: index)
        }
    }

    // MARK: Topology

    private static func topology(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let name = try call.name(orReject: "Missing service name")
        guard call.query.has("kind") else { throw .badRequest("Missing service kind") }

        let kind = ServiceKind(call.query["kind"] ?? "")
        guard [.typical, .ingressGateway, .apiGateway].contains(kind) else {
            throw .badRequest("Unsupported service kind \(GoQuote.quote(kind.name))")
        }

        return UIEndpoint.read(options) { (view) throws(ConsulError) in
            let authorizer = try view.initialAuthorizer()
            try authorizer.require(.read, .service(name))
            var topology = try ServiceTopology(
                of: name,
                kind,
                in: view.store,
                isAllowedByDefault: view.allowsByDefault(authorizer),
                watch: view.watch
            )

            view.watch = topology.watch
            let upstreams = try view.authorizer().visible(topology.upstreams.instances)
            let downstreams = try view.authorizer().visible(topology.downstreams.instances)
            topology.upstreams.instances = upstreams.elements
            topology.downstreams.instances = downstreams.elements
            topology.isFiltered = upstreams.isFiltered || downstreams.isFiltered
            return .json(index: topology.index) { [topology] json in
                topology.write(to: &json, datacenter: options.datacenter)
            }.filtered(topology.isFiltered && view.revealsFiltering)
        }
    }

    // MARK: Peers

    private static func exportedServices(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        let peer = call.query["peer"] ?? ""
        try call.rejectNamespaces()
        return UIEndpoint.read(options) { (view) throws(ConsulError) in
            _ = try view.initialAuthorizer()
            guard !peer.isEmpty else { throw .internal("must provide PeerName") }

            let (peering, index) = view.store.peerings.get(peer, watch: &view.watch)
            guard let peering else { return .json([ServiceListing](), index: index, changeStatus: .notFound) }

            let exported = view.store.exportedServices(to: peering, watch: &view.watch)
            let authorizer = try view.authorizer()
            let canRead: (String) -> Bool =
                authorizer.allows(.write, .mesh)
                ? { _ in true }
                : {
                    authorizer.allows(.read, .service($0))
                }

            let names = exported.value.filter(canRead)
            let listings = names.map { name in
                var summary = ServiceSummary(name: name)
                summary.datacenter = options.datacenter
                return ServiceListing(summary: summary)
            }

            return .json(listings, index: exported.index).filtered(
                names.count < exported.value.count && view.revealsFiltering
            )
        }
    }
}

/// A service behind a gateway, with one of its instances. The instance is nil if the service has none.
private struct GatewayBackend: ACLFilterable {
    let mapping: GatewayService
    let instance: InstanceHealth?

    func isVisible(to authorizer: Authorizer) -> Bool {
        let names = [mapping.gateway, mapping.service]
        guard names.allSatisfy({ authorizer.mayRead(service: $0) }) else { return false }
        return instance.map { authorizer.allows(.read, .node($0.node.value.name)) } ?? true
    }
}
