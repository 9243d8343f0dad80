// SPDX-License-Identifier: MIT

/// The `/v1/health/` endpoints: health checks, and service instances with their checks
/// (`consul agent/health_endpoint.go`).
enum HealthEndpoint: Endpoint {
    static let routes = [
        Route("/v1/health/node/", (.get, nodeChecks)),
        Route("/v1/health/checks/", (.get, serviceChecks)),
        Route("/v1/health/state/", (.get, checksInState)),
        Route(
            "/v1/health/service/",
            (.get, { (call) throws(ConsulError) in try serviceNodes(call, .instances) })
        ),
        Route(
            "/v1/health/connect/",
            (.get, { (call) throws(ConsulError) in try serviceNodes(call, .connect) })
        ),
        Route(
            "/v1/health/ingress/",
            (.get, { (call) throws(ConsulError) in try serviceNodes(call, .ingress) })
        ),
    ]

    // MARK: Checks

    private static func nodeChecks(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readNode(call.tailText))
        return try checks(call, near: QuerySource(), of: "node name") { view, node, _ in
            view.store.catalog.nodeChecks(node, watch: &view.watch)
        }
    }

    private static func serviceChecks(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readService(call.tailText, tags: []))
        return try checks(call, near: call.source, of: "service name") { view, service, meta in
            view.store.catalog.serviceChecks(service, meta: meta, watch: &view.watch)
        }
    }

    private static func checksInState(_ call: Call) throws(ConsulError) -> Operation {
        call.declare(.readServices)
        return try checks(call, near: call.source, of: "check state") { view, state, meta in
            view.store.catalog.checks(inState: state, meta: meta, watch: &view.watch)
        }
    }

    private static func checks(
        _ call: Call,
        near source: QuerySource,
        of subject: String,
        _ find: @escaping (inout ReadView, String, [(key: String, value: String)]) -> Catalog.Checks
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let meta = call.nodeMeta
        let options = try call.queryOptions()
        let name = try call.name(orReject: "Missing \(subject)")
        return .read(
            Read(
                options: options,
                showsConsistency: true,
                hasStableBody: source.node.isEmpty,
                addsMetadataToErrors: true
            )
        ) { (view) throws(ConsulError) in
            let filter = try CompiledFilter.compile(options, for: HealthCheck.self)
            _ = try view.initialAuthorizer()
            let found = find(&view, name, meta)
            let allowed = try view.visible(found.value) { filter.applied(to: $0) }
            return .json(view.sorted(allowed, byDistanceFrom: source) { $0.value.node }, index: found.index)
        }
    }

    // MARK: Services

    private static func serviceNodes(
        _ call: Call,
        _ kind: ServiceLookup.Kind
    ) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let meta = call.nodeMeta
        let options = try call.queryOptions()
        let tags = call.tags
        let passing = Passing(call.query["passing"])
        let source = call.source
        let peer = call.query["peer"] ?? ""
        let usesSamenessGroup = call.release.has(.samenessGroups) && call.hasSamenessGroup

        if usesSamenessGroup && !peer.isEmpty {
            throw .badRequest("peer-name and sameness-group are mutually exclusive")
        }

        let name = try call.name(orReject: "Missing service name")
        call.declare(.readService(name, tags: tags ?? []))
        let delegatesPassing = call.release.has(.passingAtServers)
        if passing == .invalid && delegatesPassing {
            throw .badRequest(invalidPassing)
        }

        let mergesCentralConfig = call.query.has("merge-central-config")
        var read = Read(
            options: options,
            showsConsistency: true,
            hasStableBody: source.node.isEmpty,
            cacheType: "health-services"
        )

        if options.blocks || options.useCache, !usesSamenessGroup, canStream(call, kind) {
            read.streaming = streaming(call, kind, of: name, options, passing)
        }

        let previous = PreviousResult<[UInt8]>([])
        return .read(read) { (view) throws(ConsulError) in
            // When it looks up a service's proxies or gateways, Consul's streaming backend does not check whether the
            // token may read that service.
            let authorizer = try view.initialAuthorizer()
            guard kind == .instances || view.isStreamed || authorizer.mayRead(service: name, ofPeer: peer) else {
                throw authorizer.terseDenial(.read, .service(name))
            }

            let filters = try filters(options, meta, isStreamed: view.isStreamed)
            if usesSamenessGroup, view.supports(.samenessGroups) {
                throw .internal("sameness groups are not supported in consul CE")
            }

            var found = view.store.instances(kind, of: name, ofPeer: peer, tags: tags, watch: &view.watch)

            // A cached response must keep its order, although the read runs again for each request.
            if kind == .ingress, tags == nil, !options.useCache {
                found.value = view.inMapOrder(groupedByService(found.value)).flatMap { $0 }
            }

            if view.isStreamed {
                let catalog = view.store.catalog(ofPeer: peer, watch: &view.watch)
                found.index = max(found.index, catalog.indexes.stream(of: name))
                view.visibleIndexes = visibleIndexes(kind, of: name, ofPeer: peer, to: authorizer, in: view)
                found.value = found.value.map(\.streamed).sorted { $0.precedesInStream($1) }
            } else if !meta.isEmpty {
                found.value.removeAll { !($0.node.value.meta?.satisfies(meta) ?? false) }
            }

            if mergesCentralConfig {
                found = try view.merged(found)
            }

            let isStreamed = view.isStreamed
            // Newer agents leave `?passing` to their materialized view or to the server. An older server ignores it.
            let filtersEarly =
                passing == .passing && delegatesPassing && (isStreamed || view.supports(.passingAtServers))
            let visible = try view.visible(found.value) { instances in
                let matching = filters.reduce(instances) { matching, filter in
                    matching.filter { filter.matches($0.value) }
                }
                guard filtersEarly else { return matching }
                return isStreamed ? matching.filter(\.isPassing) : passingOnly(matching)
            }

            let allowed = view.sorted(visible, byDistanceFrom: source) { $0.node.value.name }
            var reply = Self.reply(allowed, delegatesPassing ? .all : passing, index: found.index)
            if mergesCentralConfig {
                reply.changeStatus = view.changeStatus(ofMerged: found.value, after: previous)
            }

            reply.lookup = ServiceLookup(
                withHealth: true,
                kind: kind,
                service: name,
                tags: tags ?? [],
                isFound: !allowed.elements.isEmpty
            )

            return reply
        }
    }

    private static func groupedByService(_ instances: [InstanceHealth]) -> [[InstanceHealth]] {
        let groups = Dictionary(grouping: instances) { KVKey($0.service.name) }
        return groups.sorted { $0.key < $1.key }.map { $0.value }
    }

    /// Returns true if the streaming backend supports the request's parameters, and is enabled.
    private static func canStream(_ call: Call, _ kind: ServiceLookup.Kind) -> Bool {
        kind != .ingress && !call.isNearNode && !call.query.has("merge-central-config")
            && call.agent.configuration.agent.useStreamingBackend
    }

    /// Returns the settings with which the streaming backend serves this query from a materialized view.
    private static func streaming(
        _ call: Call,
        _ kind: ServiceLookup.Kind,
        of name: String,
        _ options: QueryOptions,
        _ passing: Passing
    ) -> Read.Streaming {
        let meta = call.nodeMeta
        var parameters = [kind.rawValue, name.lowercased(), call.query["peer"] ?? "", options.filter, passing.rawValue]
        parameters += call.tags?.sorted().map { "tag=" + $0 } ?? []
        parameters += meta.map { "meta=\($0.key):\($0.value)" }.sorted()

        let empty = reply(ACLFilterResult(elements: [], isFiltered: false), passing, index: 0)
        let topic = kind == .connect ? "ServiceHealthConnect" : "ServiceHealth"
        return Read.Streaming(topic: topic, service: name, parameters: parameters, emptyReply: empty) {
            () throws(ConsulError) in
            _ = try filters(options, meta, isStreamed: true)
        }
    }

    /// Returns the value for `ReadView.visibleIndexes`. Servers drop the events that a token may not read, but leave
    /// tags and filters to the agent (`consul agent/grpc-internal/services/subscribe`). A change to the token makes
    /// the agent resubscribe, which gives it the current index.
    private static func visibleIndexes(
        _ kind: ServiceLookup.Kind,
        of name: String,
        ofPeer peer: String,
        to authorizer: Authorizer,
        in view: ReadView
    ) -> [UInt64]? {
        // A wire rule that empties the results must not also delay them.
        guard !authorizer.isUnrestricted, view.token.first != Authorizer.denyReadsPrefix else { return nil }

        var watch = WatchSet(isRecording: false)
        let instances = view.store.instances(kind, of: name, ofPeer: peer, watch: &watch).value
        var indexes = view.store.acl.modifyIndexes(ofToken: view.token)
        for instance in authorizer.visible(instances).elements {
            indexes += [instance.node.value.indexes.modify, instance.service.indexes.modify]
            indexes += instance.checks.map { $0.value.indexes.modify }
        }

        return indexes
    }

    /// Returns the filters for instances. The streaming backend also turns each `?node-meta` into a filter expression,
    /// so it matches substrings of values and rejects some keys (`consul agent/rpcclient/health newFilterEvaluator`).
    private static func filters(
        _ options: QueryOptions,
        _ meta: [(key: String, value: String)],
        isStreamed: Bool
    ) throws(ConsulError) -> [CompiledFilter] {
        guard isStreamed else {
            return try CompiledFilter.compile(options, for: CheckServiceNode.self).map { [$0] } ?? []
        }

        let schema = CheckServiceNode.filterSchema
        let expressions =
            [options.filter].filter { !$0.isEmpty } + meta.map { "\"\($0.value)\" in Node.Meta.\($0.key)" }
        return try expressions.map { (text) throws(ConsulError) in
            try attempt(FilterExpression(parsing: text).bound(to: schema))
        }
    }

    private static func reply(
        _ allowed: ACLFilterResult<InstanceHealth>,
        _ passing: Passing,
        index: UInt64
    ) -> Reply {
        switch passing {
        case .all:
            .json(allowed, index: index)
        case .passing:
            .json(
                ACLFilterResult(elements: passingOnly(allowed.elements), isFiltered: allowed.isFiltered),
                index: index
            )
        case .invalid:
            Reply(.badRequest, body: .text(invalidPassing), index: index)
        }
    }

    private static let invalidPassing = "Invalid value for ?passing"

    /// The value of `?passing`: missing, one of Go's booleans, or empty, which means true.
    private enum Passing: String {
        case all, passing, invalid

        init(_ text: String?) {
            let flag = text == "" ? true : try? GoNumber.bool(text ?? "false")
            if let flag {
                self = flag ? .passing : .all
            } else {
                self = .invalid
            }
        }
    }

    /// Removes the instances that aren't passing. As in Consul, each is replaced by the last instance in the list.
    private static func passingOnly(_ instances: [InstanceHealth]) -> [InstanceHealth] {
        guard instances.contains(where: { !$0.isPassing }) else { return instances }

        var remaining = instances
        var position = 0
        while position < remaining.count {
            if remaining[position].isPassing {
                position += 1
            } else {
                remaining.swapAt(position, remaining.count - 1)
                remaining.removeLast()
            }
        }

        return remaining
    }
}
