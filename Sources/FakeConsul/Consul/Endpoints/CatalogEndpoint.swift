// SPDX-License-Identifier: MIT

/// The catalog (`consul agent/catalog_endpoint.go`, `agent/consul/catalog_endpoint.go`).
enum CatalogEndpoint: Endpoint {
    static let routes = [
        Route(
            "/v1/catalog/register",
            countedAs: "catalog_register",
            (.put, CatalogRegistration.register)
        ),
        Route(
            "/v1/catalog/deregister",
            countedAs: "catalog_deregister",
            (.put, CatalogRegistration.deregister)
        ),
        Route("/v1/catalog/datacenters", countedAs: "catalog_datacenters", (.get, datacenters)),
        Route("/v1/catalog/nodes", countedAs: "catalog_nodes", (.get, nodes)),
        Route("/v1/catalog/services", countedAs: "catalog_services", (.get, services)),
        Route(
            "/v1/catalog/service/",
            countedAs: "catalog_service_nodes",
            (.get, { (call) throws(ConsulError) in try serviceNodes(call) })
        ),
        Route(
            "/v1/catalog/connect/",
            countedAs: "catalog_connect_service_nodes",
            (.get, { (call) throws(ConsulError) in try serviceNodes(call, connect: true) })
        ),
        Route("/v1/catalog/node/", countedAs: "catalog_node_services", (.get, nodeServices)),
        Route(
            "/v1/catalog/node-services/",
            countedAs: "catalog_node_service_list",
            (.get, nodeServiceList)
        ),
        Route(
            "/v1/catalog/gateway-services/",
            countedAs: "catalog_gateway_services",
            (.get, gatewayServices)
        ),
    ]

    /// Returns a read operation with the settings that all catalog queries share.
    private static func read(
        _ options: QueryOptions,
        hasStableBody: Bool = true,
        cacheType: String? = nil,
        cacheKey: String? = nil,
        staysInCache: Bool = false,
        _ run: @escaping Read.Run
    ) -> Operation {
        .read(
            Read(
                options: options,
                showsConsistency: true,
                hasStableBody: hasStableBody,
                addsMetadataToErrors: true,
                cacheType: cacheType,
                cacheKey: cacheKey,
                staysInCache: staysInCache,
                run: run
            )
        )
    }

    // MARK: Lists

    private static func datacenters(_ call: Call) throws(ConsulError) -> Operation {
        let (options, parameterErrors) = call.cacheOptionsAndErrors()
        guard options.useCache else {
            let localOptions = QueryOptions(datacenter: call.agent.identity.datacenter)
            return .read(Read(options: localOptions, needsNoLeader: true, omitsIndexHeaders: true)) { view in
                let datacenters = view.datacenters
                return Reply.json(datacenters).after(parameterErrors)
            }
        }

        return .agent(as: options.token) { (view) throws(ConsulError) in
            let server = try view.cluster.nearestServer(of: view.agent)
            let datacenters = view.cluster.datacenters(knownTo: server)
            var reply = Reply.json(datacenters)
            let cacheStatus = view.agent.cache.touchWithoutRefresh(
                "catalog-datacenters",
                options: options,
                at: view.now
            )
            reply.headers.add(.cache, cacheStatus.isHit ? "HIT" : "MISS")

            if cacheStatus.isHit {
                reply.headers.add(.age, String(cacheStatus.age.nanoseconds / 1_000_000_000))
            }

            return reply.after(parameterErrors)
        }
    }

    private static func nodes(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNodes)
        try call.rejectPartitions()
        let meta = call.nodeMeta
        let source = call.source
        let options = try call.queryOptions()
        return read(options, hasStableBody: source.node.isEmpty) { (view) throws(ConsulError) in
            let filter = try CompiledFilter.compile(options, for: Node.self)
            let found = view.store.catalog.listNodes(meta: meta, watch: &view.watch)
            let allowed = try view.visible(found.value) { filter.applied(to: $0) }
            return .json(view.sorted(allowed, byDistanceFrom: source) { $0.value.name }, index: found.index)
        }
    }

    private static func services(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readServices)
        try call.rejectNamespaces()
        let meta = call.nodeMeta
        let options = try call.queryOptions()
        let type = "catalog-list-services"
        let key = [type, options.datacenter, options.filter] + meta.map { "\($0.key):\($0.value)" }
        return read(options, cacheType: type, cacheKey: key.joined(separator: "\0"), staysInCache: true) {
            (view) throws(ConsulError) in
            _ = try view.initialAuthorizer()
            let filter = try CompiledFilter.compile(options, for: ServiceNode.self)
            let found = view.store.catalog.listServices(meta: meta, watch: &view.watch)
            let catalog = view.store.catalog
            let needsNode = view.store.release.has(.readableNodesOnly)
            let listed = found.value.map { ListedService(record: $0, needsNode: needsNode) }
            let visible = try view.filterByInitialACLs(listed) { services in
                guard let filter else { return services }

                return services.filter { service in
                    // Consul only looks up the nodes of instances if there is no `?node-meta`.
                    let record = service.record
                    let instance = meta.isEmpty ? catalog.serviceNode(record) : record.value.withoutNode
                    return instance.map { filter.matches($0) } ?? false
                }
            }

            // Without tags, a cached body can save the work of collecting the names.
            guard visible.elements.contains(where: { $0.record.value.service.tags?.isEmpty == false }) else {
                return .json(index: found.index) { ServiceTags(of: visible.elements.map(\.record)).write(to: &$0) }
                    .filtered(visible.isFiltered)
            }

            let tags = ServiceTags(of: visible.elements.map(\.record)) { view.inMapOrder($0) }
            return Reply.json(tags, index: found.index).filtered(visible.isFiltered)
        }
    }

    // MARK: One service

    private static func serviceNodes(
        _ call: Call,
        connect: Bool = false
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let meta = call.nodeMeta
        let options = try call.queryOptions()
        let tags = call.tags
        let mergesCentralConfig = call.query.has("merge-central-config")
        let source = call.source
        let peer = call.release.has(.catalogOfPeers) ? call.query["peer"] ?? "" : ""
        let name = try call.name(orReject: "Missing service name")
        call.declare(.readService(name, tags: tags ?? []))
        let previous = PreviousResult<[UInt8]>([])
        return read(options, hasStableBody: source.node.isEmpty, cacheType: "catalog-services") {
            (view) throws(ConsulError) in
            let authorizer = try view.initialAuthorizer()
            if connect && !authorizer.mayRead(service: name, ofPeer: peer) {
                return .json([ServiceNode](), changeStatus: .stateUnread)
            }

            let filter = try CompiledFilter.compile(options, for: ServiceNode.self)
            let catalog = view.store.catalog(ofPeer: peer, watch: &view.watch)
            let found =
                connect
                ? catalog.connectServiceNodes(name, watch: &view.watch)
                : catalog.serviceNodes(name, tags: tags, watch: &view.watch)

            var nodes = found.value.compactMap { catalog.serviceNode($0, mergingCentralConfig: mergesCentralConfig) }
            var index = found.index
            for position in nodes.indices where mergesCentralConfig {
                nodes[position].service = try view.merged(nodes[position].service, &index)
            }

            let changeStatus = mergesCentralConfig ? view.changeStatus(ofMerged: nodes, after: previous) : .changed
            if !meta.isEmpty {
                nodes = nodes.filter { $0.node.meta?.satisfies(meta) ?? false }
            }

            let allowed = try view.visible(nodes) { filter.applied(to: $0) }
            var reply = Reply.json(
                view.sorted(allowed, byDistanceFrom: source) { $0.nodeName },
                index: index
            )

            reply.changeStatus = changeStatus
            reply.lookup = ServiceLookup(
                withHealth: false,
                kind: connect ? .connect : .instances,
                service: name,
                tags: tags ?? [],
                isFound: !allowed.elements.isEmpty
            )

            return reply
        }
    }

    // MARK: One node

    private static func nodeServices(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNode(call.tailText))
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let name = try call.name(orReject: "Missing node name")
        return read(options) { (view) throws(ConsulError) in
            let filter = try CompiledFilter.compile(options, for: NodeService.self)
            _ = try view.initialAuthorizer()
            let found = view.store.catalog.nodeServices(name, watch: &view.watch)
            let services = found.value?.services.map(\.value.service) ?? []
            let allowed = try view.visible(
                services: services,
                of: found.value?.node.value,
                named: \.id,
                filter
            )

            return .json(index: found.index) { json in
                guard let node = allowed.node else { return json.null() }
                json.object { json in
                    json.member("Node", node)
                    json.key("Services")
                    json.object(of: allowed.services.sorted { $0.id.precedesInBytes($1.id) }, named: \.id)
                }
            }.filtered(allowed.isFiltered)
        }
    }

    /// Returns a node with its services as a list. If the node doesn't exist, both fields are null.
    private static func nodeServiceList(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNode(call.tailText))
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let name = try call.name(orReject: "Missing node name")
        let mergesCentralConfig = call.query.has("merge-central-config")
        let previous = PreviousResult<[UInt8]>([])
        return read(options) { (view) throws(ConsulError) in
            let filter = try CompiledFilter.compile(options, for: NodeService.self)
            _ = try view.initialAuthorizer()
            let found = view.store.catalog.nodeServices(name, watch: &view.watch)
            var index = found.index
            var services = found.value?.services.map(\.value.service)

            if mergesCentralConfig {
                services = try services?.map { (service) throws(ConsulError) in
                    try view.merged(service, &index)
                }
            }

            let allowed = try view.visible(
                services: services ?? [],
                of: found.value?.node.value,
                named: \.name,
                filter
            )

            // The list is null if Consul has never appended to it. A filter creates an empty list, in newer releases
            // even without a node.
            let hasServiceList =
                filter == nil
                ? allowed.node != nil && services?.isEmpty == false
                : allowed.node != nil || view.store.release.has(.filterAfterACL)

            let changeStatus =
                mergesCentralConfig
                ? view.changeStatus(
                    ofMerged: services ?? [],
                    on: found.value?.node.value,
                    after: previous
                )
                : .changed

            return .json(index: index, changeStatus: changeStatus) { json in
                json.object { json in
                    json.member("Node", allowed.node)
                    json.member("Services", hasServiceList ? allowed.services : nil)
                }
            }.filtered(allowed.isFiltered)
        }
    }

    // MARK: Gateways

    private static func gatewayServices(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let gateway = try call.name(orReject: "Missing gateway name")
        return read(options) { (view) throws(ConsulError) in
            try view.initialAuthorizer().require(.read, .service(gateway))
            if view.store.configEntries[.ingressGateway, gateway] == nil,
                view.store.configEntries[.terminatingGateway, gateway] == nil
            {
                let message = "no terminating-gateway or ingress-gateway associated with this gateway"
                let line = AgentLog.Line("agent.server.catalog", message, ["gateway": gateway])
                view.cluster.log(.warn, line, of: view.agent)
            }

            let found = view.store.gatewayServices(of: gateway, watch: &view.watch)
            return .json(try view.visible(found.value), index: found.index)
        }
    }
}

/// A node and its services, without those that the token may not read.
struct ACLFilteredNode {
    var node: Node?
    var services: [NodeService] = []
    var isFiltered = false
}

extension ReadView {
    /// For `/v1/catalog/node/`, Consul checks permissions against service IDs instead of names (`filterNodeServices`).
    fileprivate mutating func visible(
        services: [NodeService],
        of node: Node?,
        named name: (NodeService) -> String,
        _ filter: CompiledFilter?
    ) throws(ConsulError) -> ACLFilteredNode {
        let authorizer = try authorizer()
        guard let node else { return ACLFilteredNode() }
        guard authorizer.allows(.read, .node(node.name)) else {
            return ACLFilteredNode(isFiltered: revealsFiltering)
        }

        let allowed = ACLFilterResult(services, store.release, filtered: { filter.applied(to: $0) }) { all in
            ACLFilterResult(all.filter { authorizer.mayRead(service: name($0)) }, of: all)
        }
        return ACLFilteredNode(
            node: node,
            services: allowed.elements,
            isFiltered: revealsFiltering && allowed.isFiltered
        )
    }
}
