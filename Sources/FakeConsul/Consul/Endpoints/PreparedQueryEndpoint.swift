// SPDX-License-Identifier: MIT

/// Prepared queries (`consul agent/prepared_query_endpoint.go`, `agent/consul/prepared_query_endpoint.go`).
enum PreparedQueryEndpoint: Endpoint {
    static let routes = [
        Route("/v1/query", (.get, list), (.post, PreparedQueryChange.create)),
        Route("/v1/query/", any: handleSingleQuery),
    ]

    private static func handleSingleQuery(_ call: Call) throws(ConsulError) -> Operation {
        let path = call.tailText
        if path.hasBytesSuffix("/execute") || path == "execute" {
            return try handle(call, path.droppingSuffix("/execute"), [(.get, execute)])
        }
        if path.hasBytesSuffix("/explain") || path == "explain" {
            return try handle(call, path.droppingSuffix("/explain"), [(.get, explain)])
        }

        let update = PreparedQueryChange.update
        let delete = PreparedQueryChange.delete
        return try handle(call, path, [(.get, read), (.put, update), (.delete, delete)])
    }

    private static func handle(
        _ call: Call,
        _ query: String,
        _ handlers: [(method: HTTPMethod, handle: (Call, String) throws(ConsulError) -> Operation)]
    ) throws(ConsulError) -> Operation {
        if let handler = handlers.first(where: { $0.method == call.request.method }) {
            return try handler.handle(call, query)
        }

        let methods = handlers.map(\.method.name)
        guard call.request.method == .options else {
            return .reply(.methodNotAllowed(call.request.method, allowed: methods))
        }

        var reply = Reply.json { $0.object { _ in } }
        reply.headers.add(.allow, (["OPTIONS"] + methods).joined(separator: ","))
        return .reply(reply)
    }

    private static func list(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        return .read(
            Read(
                options: options,
                showsConsistency: true,
                addsMetadataToErrors: true
            )
        ) { (view) throws(ConsulError) in
            let queries = view.store.preparedQueries.list(watch: &view.watch)
            let seen = PreparedQueryRules.visible(queries, by: try view.authorizer())
            return .json(seen.queries, index: view.store.preparedQueries.index).filtered(
                seen.isFiltered && view.revealsFiltering
            )
        }
    }

    /// Returns a query. A named query requires read access to its name. For an unnamed one, knowing the ID is enough.
    private static func read(_ call: Call, _ id: String) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        return .read(
            Read(
                options: options,
                showsConsistency: true,
                addsMetadataToErrors: true
            )
        ) { (view) throws(ConsulError) in
            guard let query = try attempt(view.store.preparedQueries.get(id, watch: &view.watch)) else {
                throw .queryNotFound
            }

            let authorizer = try view.authorizer()
            let index = view.store.preparedQueries.index
            guard query.aclName != nil else {
                return .json([PreparedQueryRules.redacted(query, for: authorizer)], index: index)
            }

            let seen = PreparedQueryRules.visible([query], by: authorizer).queries
            if seen.isEmpty {
                throw authorizer.terseDenial(.read, .query(query.name))
            }

            return .json(seen, index: index)
        }
    }

    private static func explain(_ call: Call, _ name: String) throws(ConsulError) -> Operation {
        let agent = call.agent.querySource
        var options = try call.queryOptions()
        options.minIndex = 0
        _ = try limit(call)
        return .read(
            Read(
                options: options,
                showsConsistency: true,
                addsMetadataToErrors: true,
                metric: MetricsKey(.preparedQuery, ["explain"]),
                countsAsQuery: false
            )
        ) { [options] (view) throws(ConsulError) in
            let query = try view.query(name, requestedBy: agent)
            let authorizer = try view.authorizer()
            guard let seen = PreparedQueryRules.visible([query], by: authorizer).queries.first else {
                throw authorizer.terseDenial(.read, .query(query.name))
            }

            let meta = queryMeta(view.contact, consistency: options.consistency.name)
            return .json(index: 1) { json in
                json.object { json in
                    json.member("Query", seen)
                    json.append(meta)
                }
            }
        }
    }

    private static func execute(_ call: Call, _ name: String) throws(ConsulError) -> Operation {
        call.declare(.executeQuery(name))
        var execution = PreparedQueryExecution(
            query: name,
            source: call.source,
            agent: call.agent.querySource
        )

        execution.source.address = call.clientAddress
        let options = try call.queryOptions()
        execution.limit = try limit(call)

        if let text = call.nonEmpty(call.query["connect"]) {
            execution.connect = try attempt(GoNumber.bool(text)) {
                .internal("Error parsing 'connect' value: " + $0)
            }
        }

        var read = Read.executing(execution, options) { result, view in
            let consistency = options.consistency.name
            let meta = queryMeta(view.contact, consistency: consistency, isFiltered: result.filteredByACLs)
            return .json(index: 1) { write(result, meta, to: &$0) }.filtered(result.filteredByACLs)
        }

        // Consul does not recognize the "not found" error when it comes from the agent's cache.
        if options.useCache {
            read.mapError = { $0 == .queryNotFound ? .internal($0.message) : $0 }
        }

        return .read(read)
    }

    private static func write(
        _ result: PreparedQueryResult,
        _ meta: JSONMembers,
        to json: inout JSONWriter
    ) {
        json.object { json in
            json.member("Service", result.service)
            json.array("Nodes") { json in
                for instance in result.instances {
                    instance.value.writeAsStored(to: &json)
                }
            }

            json.object("DNS") { $0.member("TTL", result.dnsTTL) }
            json.member("Datacenter", result.datacenter)
            json.member("PeerName", result.peer)
            json.member("Failovers", result.failovers)
            json.append(meta)
        }
    }

    private static func limit(_ call: Call) throws(ConsulError) -> Int {
        guard let text = call.nonEmpty(call.query["limit"]) else { return 0 }
        return try attempt(GoNumber.atoi(text)) { .internal("Bad limit: " + $0) }
    }
}

extension String {
    fileprivate func hasBytesSuffix(_ suffix: String) -> Bool {
        utf8.reversed().starts(with: suffix.utf8.reversed())
    }

    fileprivate func droppingSuffix(_ suffix: String) -> String {
        hasBytesSuffix(suffix) ? String(decoding: utf8.dropLast(suffix.utf8.count), as: UTF8.self) : self
    }
}
