// SPDX-License-Identifier: MIT

/// The data for the web UI (`consul agent/ui_endpoint.go`, `agent/consul/internal_endpoint.go`).
enum UIEndpoint: Endpoint {
    static let routes = [
        Route("/v1/internal/ui/nodes", (.get, nodes)),
        Route("/v1/internal/ui/node/", (.get, node)),
        Route("/v1/internal/ui/services", (.get, services)),
        Route("/v1/internal/ui/catalog-overview", (.get, overview)),
    ]

    static func read(_ options: QueryOptions, _ run: @escaping Read.Run) -> Operation {
        .read(Read(options: options, addsMetadataToErrors: true, fallsBackToStale: true, run: run))
    }

    private static func nodes(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNodes)
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        return read(options) { (view) throws(ConsulError) in
            _ = try view.initialAuthorizer()
            let filter = try CompiledFilter.compile(options, for: NodeInfo.self)
            let found = view.store.allNodeInfos(watch: &view.watch)
            let authorizer = try view.authorizer()
            let seen = ACLFilterResult(
                found.own + found.imported,
                view.store.release,
                filtered: { filter.applied(to: $0) },
                readable: authorizer.visible
            )

            return .json(versioned(seen.elements, by: call.agent, in: view), index: found.index).filtered(
                seen.isFiltered && view.revealsFiltering
            )
        }
    }

    private static func node(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNode(call.tailText))
        let options = try call.queryOptions()
        try call.rejectNamespaces()
        let name = try call.name(orReject: "Missing node name")
        let peer = call.query["peer"] ?? ""
        return read(options) { (view) throws(ConsulError) in
            _ = try view.initialAuthorizer()
            let found = view.store.catalog(ofPeer: peer, watch: &view.watch).nodeInfo(name, watch: &view.watch)
            let seen = try view.authorizer().visible([found.value].compactMap { $0 })
            let info = versioned(seen.elements, by: call.agent, in: view).first
            let reply = info.map { .json($0, index: found.index) } ?? Reply(.notFound, index: found.index).with(.late)
            return reply.filtered(seen.isFiltered && view.revealsFiltering)
        }
    }

    /// Fills in missing node versions from the gossip member with the same address.
    private static func versioned(_ infos: [NodeInfo], by agent: Agent, in view: ReadView) -> [NodeInfo] {
        let members =
            (view.cluster.membership.wanMembers(seenBy: agent) ?? []) + view.cluster.membership.members(seenBy: agent)
        let versions = SortedMap(
            members.map { member in
                let build = (member.tags["build"] ?? "").prefix { $0 != ":" }
                return (key: member.address, value: String(build))
            }
        )

        return infos.map { info in
            var info = info
            info.add(version: versions[info.node.address])
            return info
        }
    }

    private static func services(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readServices)
        let options = try call.queryOptions()
        let peer = call.query["peer"] ?? ""
        try call.rejectNamespaces()
        return read(options) { (view) throws(ConsulError) in
            _ = try view.initialAuthorizer()
            let filter = try CompiledFilter.compile(options, for: CheckServiceNode.self)
            let all = view.store.allInstances(ofPeer: peer, watch: &view.watch)
            let gateways =
                peer.isEmpty ? view.store.allGatewayServices(watch: &view.watch) : CatalogResult(index: 0, value: [])
            let instances = try view.visible(all.value) { instances in
                filter.map { filter in instances.filter { filter.matches($0.value) } } ?? instances
            }
            let links = try view.visible(gateways.value)
            return .json(
                listings(of: instances.elements, links: links.elements),
                index: max(all.index, gateways.index)
            ).filtered(instances.isFiltered || links.isFiltered)
        }
    }

    private static func listings(
        of instances: [InstanceHealth],
        links: [GatewayService]
    ) -> [ServiceListing] {
        let summaries = ServiceSummaries(of: instances)
        var gateways: [KVKey: [String]] = [:]
        var counts: [KVKey: Int] = [:]
        for link in links {
            gateways[KVKey(link.service), default: []].append(link.gateway)
            counts[KVKey(link.gateway), default: 0] += 1
        }

        return summaries.sorted().map { summary in
            let key = ServiceSummaries.key(summary.name, ofPeer: summary.peerName)
            var listing = ServiceListing(summary: summary)
            listing.summary.associatedServiceCount = counts[key] ?? 0
            listing.isConnectedWithProxy = summaries.proxied.contains(key)
            listing.isConnectedWithGateway =
                summary.instanceCount > 0 && (gateways[key] ?? []).contains { summaries[$0] != nil }
            return listing
        }
    }

    /// Returns the latest catalog summary of the server that handles the request. Does not block.
    private static func overview(_ call: Call) throws(ConsulError) -> Operation {
        var options = try call.queryOptions()
        options.minIndex = 0
        return .read(Read(options: options, omitsIndexHeaders: true)) { (view) throws(ConsulError) in
            // Consul's permission error does not identify the token here.
            guard try view.authorizer().allows(.read, .operator) else {
                throw Authorizer(accessorID: "", fallback: .deny).denial(.read, .operator)
            }
            view.server.sampleOverview(at: view.now)
            return .json(Catalog.overview(of: view.server.overview.latest ?? []))
        }
    }
}

/// Forwards the web UI's queries to a metrics server (`ui_config.metrics_proxy`).
enum UIMetricsEndpoint: Endpoint {
    static let routes = [Route("/v1/internal/ui/metrics-proxy/", (.get, forward))]

    private static func forward(_ call: Call) throws(ConsulError) -> Operation {
        let ui = call.agent.configuration.ui
        guard ui.isEnabled else { throw .notFound("UI is not enabled") }
        guard !ui.metricsProxy.baseURL.isEmpty else { throw .notFound("Metrics proxy is not enabled") }

        try call.rejectPartitions()
        let request = call.request
        return .relay(as: call.headerToken) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            try authorizer.require(.read, .allNodes)
            try authorizer.require(.read, .allServices)
            let target = try target(of: call, through: ui.metricsProxy)
            let allowed = ui.metricsProxy.pathAllowlist
            guard allowed.isEmpty || allowed.contains(where: { Array($0.utf8) == target.path }) else {
                return .reply(Reply(.forbidden))
            }
            guard target.path.starts(with: target.basePath) else { throw invalidPath }
            return .pass(relayRequest(request, to: target.url, adding: ui.metricsProxy.addHeaders))
        }
    }

    private static let invalidPath = ConsulError.badRequest("Invalid path.")

    private struct Target {
        let url: ClientURL
        /// Decoded, without dot segments and double slashes.
        let path: [UInt8]
        let basePath: [UInt8]
    }

    private static func target(
        of call: Call,
        through proxy: AgentConfiguration.UI.MetricsProxy
    ) throws(ConsulError) -> Target {
        do throws(FormatError) {
            let base = try ClientURL(parsing: proxy.baseURL)
            let requested = try ClientURL(parsing: "\(proxy.baseURL)/\(call.tailText)")
            let path = GoPath.clean(PercentEncoding.decodePath(requested.path.utf8) ?? [])
            let query = call.request.rawQuery
            return Target(
                url: base.with(
                    path: PercentEncoding.encodePath(path),
                    query: query.isEmpty ? nil : query
                ),
                path: path,
                basePath: PercentEncoding.decodePath(base.path.utf8) ?? []
            )
        } catch {
            throw invalidPath
        }
    }

    /// Returns the request to forward, like Go's `httputil.ReverseProxy`. It does not include the client's ACL token.
    private static func relayRequest(
        _ request: Request,
        to url: ClientURL,
        adding added: [AgentConfiguration.UI.Header]
    ) -> RelayRequest {
        var headers = request.headers.forwardable
        for name in [HTTPHeader.host, .consulToken, .authorization] {
            headers[name] = nil
        }

        var host = request.headers[.host] ?? url.host
        for header in added {
            if header.name.equalsIgnoringASCIICase("Host") {
                host = header.value
            } else {
                headers[HTTPHeader(canonicalizing: Array(header.name.utf8)[...])] = header.value
            }
        }

        if let client = clientAddress(of: request) {
            let before = headers.all(.forwardedFor)
            headers[.forwardedFor] = (before + [client]).joined(separator: ", ")
        }

        return RelayRequest(
            url: url,
            method: request.method,
            host: host,
            headers: headers,
            body: request.body
        )
    }

    private static func clientAddress(of request: Request) -> String? {
        request.remoteAddress.contains(":") ? String(Request.host(of: request.remoteAddress)) : nil
    }
}

extension Call {
    /// The token from the headers only, because the query parameters are meant for the metrics server.
    fileprivate var headerToken: String {
        var bare = request
        bare.query = QueryParameters()
        return bare.sentToken
    }
}
