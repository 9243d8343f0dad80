// SPDX-License-Identifier: MIT

/// A request to execute a prepared query (`consul agent/structs PreparedQueryExecuteRequest`).
struct PreparedQueryExecution: Sendable {
    /// The query's ID or name, or a name that a template matches.
    var query: String
    /// The maximum number of instances, or 0 for all.
    var limit = 0
    /// True to look for instances in the mesh, such as sidecar proxies, even if the query itself does not.
    var connect = false
    var source = QuerySource()
    /// The agent that received the request. Queries refer to it as `_agent`.
    var agent: QuerySource
}

/// The result of a prepared query (`PreparedQueryExecuteResponse`).
struct PreparedQueryResult {
    var service: String
    var instances: [InstanceHealth]
    var dnsTTL: String
    /// The datacenter of the instances. Empty if they belong to a peer.
    var datacenter: String
    var peer: String
    var failovers = 0
    var filteredByACLs = false
    var missingPermission: String?
    /// The leader contact of the last server that has responded to a failover; nil if none has.
    var remoteContact: Reply.Contact?
}

extension Agent {
    var querySource: QuerySource { QuerySource(datacenter: identity.datacenter, node: identity.nodeName) }
}

extension ConsulError {
    static let queryNotFound = ConsulError(.notFound, "Query not found")
}

extension Read {
    /// Returns a read that executes a prepared query on a server. The server may fail over to other datacenters and
    /// peers.
    static func executing(
        _ execution: PreparedQueryExecution,
        _ options: QueryOptions,
        render: @escaping (PreparedQueryResult, ReadView) -> Reply
    ) -> Read {
        var options = options
        options.minIndex = 0
        var read = Read(
            options: options,
            showsConsistency: true,
            addsMetadataToErrors: true,
            cacheType: "prepared-query",
            metric: MetricsKey(.preparedQuery, ["execute"])
        )

        read.agesInCache = true
        read.cacheKey = "prepared-query \(execution.limit) \(execution.connect) \(execution.query)"
        read.perform = { (view, done) throws(ConsulError) in
            try view.execute(execution, options) { result in
                var reply = render(result, view)
                reply.remoteContact = result.remoteContact
                reply.missingPermission = result.missingPermission
                done(.success(reply))
            }
        }
        return read
    }
}

/// Executing prepared queries (`consul agent/consul/prepared_query_endpoint.go`).
extension ReadView {
    func query(_ idOrName: String, requestedBy agent: QuerySource) throws(ConsulError) -> PreparedQuery {
        let query = try attempt(store.preparedQueries.resolve(idOrName, segment: agent.segment))
        guard let query else { throw .queryNotFound }
        return query
    }

    func execute(
        _ execution: PreparedQueryExecution,
        _ options: QueryOptions,
        then proceed: @escaping (PreparedQueryResult) -> Void
    ) throws(ConsulError) {
        let query = try query(execution.query, requestedBy: execution.agent)
        var result = try instances(of: query, connect: execution.connect)
        let source = source(for: query, execution)
        result.instances = nearestFirst(result, source)

        if execution.limit > 0 {
            result.instances = Array(result.instances.prefix(execution.limit))
        }

        guard result.instances.isEmpty else { return proceed(result) }
        failOver(query, execution, options, result, then: proceed)
    }

    /// Executes a query as a step of its failover. The query is passed in, because other datacenters do not store it.
    func executeForFailover(
        _ query: PreparedQuery,
        _ execution: PreparedQueryExecution
    ) throws(ConsulError) -> PreparedQueryResult {
        var result = try instances(of: query, connect: execution.connect)
        result.remoteContact = server.contact(at: now)
        if execution.limit > 0 {
            result.instances = Array(result.instances.prefix(execution.limit))
        }
        return result
    }

    /// Queries other datacenters and peers until one returns instances (`queryFailover`).
    private func failOver(
        _ query: PreparedQuery,
        _ execution: PreparedQueryExecution,
        _ options: QueryOptions,
        _ emptyResult: PreparedQueryResult,
        then proceed: @escaping (PreparedQueryResult) -> Void
    ) {
        var result = emptyResult
        let others = Array(cluster.datacenters(knownTo: agent).dropFirst())
        query.service.failover.targets(nearest: others).forEachSequentially { target, next in
            result.failovers += 1
            let tries = result.failovers
            var query = query
            query.service.peer = target.peer
            let requested = QueryOptions(
                datacenter: target.peer.isEmpty ? target.datacenter : agent.identity.datacenter,
                token: token,
                consistency: options.consistency
            )

            var found: PreparedQueryResult?
            let metric = MetricsKey(.preparedQuery, ["execute_remote"])
            let read = Read(options: requested, omitsIndexHeaders: true, metric: metric) {
                [query] (view) throws(ConsulError) in
                found = try view.executeForFailover(query, execution)
                return .empty
            }

            cluster.request(.read(read), from: agent, "PreparedQuery.ExecuteRemote") { _, outcome in
                if case .success = outcome, let found {
                    result = found
                }
                result.failovers = tries
                next(!result.instances.isEmpty)
            }
        } then: {
            proceed(result)
        }
    }

    // MARK: Instances

    private func instances(of query: PreparedQuery, connect: Bool) throws(ConsulError) -> PreparedQueryResult {
        let service = query.service
        let token = query.token.isEmpty ? token : query.token
        let authorizer = try cluster.authorizer(for: token, on: agent, store).recordingDenials()
        let passing = lookUp(service, connect: connect).filter { service.matches($0) }
        let visible = authorizer.visible(passing)
        var seen = visible.elements
        let isFiltered = visible.isFiltered && store.revealsFiltering(to: token)
        cluster.random.preparedQueries.shuffle(&seen)
        return PreparedQueryResult(
            service: service.service,
            instances: seen,
            dnsTTL: query.dnsTTL,
            datacenter: service.peer.isEmpty ? agent.identity.datacenter : "",
            peer: service.peer,
            filteredByACLs: isFiltered,
            missingPermission: authorizer.missingPermission
        )
    }

    private func lookUp(_ service: ServiceQuery, connect: Bool) -> [InstanceHealth] {
        var watch = WatchSet(isRecording: false)
        let kind = connect || service.connect ? ServiceLookup.Kind.connect : .instances
        return store.instances(kind, of: service.service, ofPeer: service.peer, watch: &watch).value
    }

    // MARK: Distance

    /// Returns the node from which distances are measured. The request's `?near` takes precedence over the query's
    /// `Near`.
    private func source(for query: PreparedQuery, _ execution: PreparedQueryExecution) -> QuerySource {
        var source = execution.source
        if source.datacenter.isEmpty {
            source.datacenter = execution.agent.datacenter
        }
        if source.node.isEmpty {
            source.node = query.service.near
        }

        if source.node == "_agent" {
            source.node = execution.agent.node
        } else if source.node == "_ip" {
            let address = source.address
            let existing = address.isEmpty ? nil : store.catalog.nodes.first { $0.value.value.address == address }
            source.node = existing?.value.value.name ?? ""
        }

        return source
    }

    /// Sorts instances by distance. An instance on the source's own node comes first if it is among the first ten.
    private func nearestFirst(_ result: PreparedQueryResult, _ source: QuerySource) -> [InstanceHealth] {
        var sorted = sorted(result.instances, byDistanceFrom: source) { $0.node.value.name }
        guard !source.node.isEmpty,
            result.datacenter.hasSameBytes(as: source.datacenter)
        else {
            return sorted
        }

        let own = sorted.prefix(10).firstIndex { $0.node.value.name.isSameName(as: source.node) }
        if let own {
            sorted.swapAt(0, own)
        }

        return sorted
    }
}

extension ServiceQuery {
    fileprivate func matches(_ instance: InstanceHealth) -> Bool {
        let ignored = ignoredCheckIDs ?? []
        for check in instance.checks.map(\.value) where !ignored.contains(where: { $0.hasSameBytes(as: check.id) }) {
            if check.status == .critical || (onlyPassing && check.status != .passing) {
                return false
            }
        }

        let node = instance.node.value
        let service = instance.service
        if let nodeMeta, !nodeMeta.isEmpty, !(node.meta ?? [:]).satisfies(nodeMeta.pairs) {
            return false
        }
        if let serviceMeta, !serviceMeta.isEmpty, !(service.meta ?? [:]).satisfies(serviceMeta.pairs) {
            return false
        }

        return matchesTags(service)
    }

    private func matchesTags(_ service: NodeService) -> Bool {
        let isNegated = { (tag: String) -> Bool in tag.utf8.first == UInt8(ascii: "!") }
        let all = tags ?? []
        return service.hasTags(
            all.filter { !isNegated($0) },
            without: all.filter(isNegated).map { String($0.dropFirst()) }
        )
    }
}

extension ServiceQuery.Failover {
    /// Returns the nearest datacenters, followed by the named targets that are not among them. Unknown datacenters are
    /// omitted.
    func targets(nearest others: [String]) -> [ServiceQuery.Target] {
        let nearby = others.prefix(max(0, nearest)).map { ServiceQuery.Target(datacenter: $0) }
        return nearby
            + named.filter { target in
                let name = target.datacenter
                if !name.isEmpty && !others.contains(name) {
                    return false
                }
                let isNew = !name.isEmpty && !nearby.contains { $0.datacenter == name }
                return isNew || !target.peer.isEmpty
            }
    }
}
