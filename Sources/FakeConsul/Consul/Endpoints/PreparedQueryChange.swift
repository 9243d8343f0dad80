// SPDX-License-Identifier: MIT

/// The creation, update and deletion of prepared queries (`consul agent/consul/prepared_query_endpoint.go Apply`).
enum PreparedQueryChange {
    static func create(_ call: Call) throws(ConsulError) -> Operation {
        // Consul's handler panics if the body is null.
        guard let query = try decode(call) else { return .hangUp }

        return call.write(.preparedQuery, ["apply"]) { (view) throws(ConsulError) in
            guard query.id.isEmpty else {
                throw .internal("ID must be empty when creating a new prepared query")
            }

            var query = query
            query.id = view.newID { (try? $0.preparedQueries.get($1)) != nil }
            try authorize(query, try view.authorizer(), view)
            try PreparedQueryRules.check(query)
            return .propose(.preparedQuery(.set(query))) { [id = query.id] (result) throws(ConsulError) in
                try result.throwIfRejected(errorPrefix)
                return .id(id)
            }
        }
    }

    static func update(_ call: Call, _ id: String) throws(ConsulError) -> Operation {
        var query = (call.request.contentLength > 0 ? try decode(call) : nil) ?? PreparedQuery()
        query.id = id
        return call.write(.preparedQuery, ["apply"]) { [query] (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            try authorize(query, authorizer, view)
            try authorize(try existing(id, view), authorizer, view)
            try PreparedQueryRules.check(query)
            return .propose(.preparedQuery(.set(query)), render: render)
        }
    }

    static func delete(_ call: Call, _ id: String) throws(ConsulError) -> Operation {
        call.write(.preparedQuery, ["apply"]) { (view) throws(ConsulError) in
            let authorizer = try view.authorizer()
            try authorize(try existing(id, view), authorizer, view)
            return .propose(.preparedQuery(.delete(id: id)), render: render)
        }
    }

    private static func decode(_ call: Call) throws(ConsulError) -> PreparedQuery? {
        if let fault = call.request.bodyError {
            throw Call.undecodable(fault.goMessage)
        }
        if let document = try? JSONParser.parse(call.readJSONBody()), case .null = document {
            return nil
        }

        return try call.decode(PreparedQuery.shape) { PreparedQuery(&$0) }
    }

    private static func authorize(
        _ query: PreparedQuery,
        _ authorizer: Authorizer,
        _ view: LeaderView
    ) throws(ConsulError) {
        guard let name = query.aclName, !authorizer.allows(.write, .query(name)) else { return }

        let message = "Operation on prepared query denied due to ACLs"
        let line = AgentLog.Line("agent.server.prepared_query", message, ["query": query.id])
        view.cluster.log(.warn, line, of: view.agent)
        throw authorizer.denial(.write, .query(name))
    }

    private static func existing(_ id: String, _ view: LeaderView) throws(ConsulError) -> PreparedQuery {
        let query = try attempt(view.store.preparedQueries.get(id)) {
            .internal("Prepared Query lookup failed: " + $0)
        }
        guard let query else { throw .internal("Cannot modify non-existent prepared query: '\(id)'") }
        return query
    }

    private static func render(_ result: CommandResult) throws(ConsulError) -> Reply {
        try result.throwIfRejected(errorPrefix)
        return .empty
    }

    private static let errorPrefix = "raft apply failed: "
}

enum PreparedQueryRules {
    /// Throws if a query is invalid. The errors and their order match Consul's (`parseQuery`).
    static func check(_ query: PreparedQuery) throws(ConsulError) {
        if let message = validationError(of: query) {
            throw .internal("Invalid prepared query: " + message)
        }
    }

    private static func validationError(of query: PreparedQuery) -> String? {
        if query.name.isEmpty && !query.isTemplate && query.session.isEmpty {
            return "Must be bound to a session"
        }
        if query.token == PreparedQuery.redactedToken {
            return "Bad Token '\(query.token)', it looks like a query definition with a redacted token was submitted"
        }

        return validationError(of: query.service) ?? validationError(ofTTL: query.dnsTTL)
    }

    private static func validationError(of service: ServiceQuery) -> String? {
        if service.service.isEmpty {
            return "Must provide a Service name to query"
        }

        let failover = service.failover
        if failover.nearest < 0 {
            return "Bad NearestN '\(failover.nearest)', must be >= 0"
        }

        let namesDatacenters = failover.nearest != 0 || failover.datacenters?.isEmpty == false
        if namesDatacenters, failover.targets?.isEmpty == false {
            return "Targets cannot be populated with NearestN or Datacenters"
        }
        if let validationError = Metadata.validationError(ofNode: service.nodeMeta, allowsReserved: true) {
            return validationError
        }

        return service.samenessGroup.isEmpty ? nil : "sameness-groups are an enterprise-only feature"
    }

    private static func validationError(ofTTL text: String) -> String? {
        guard !text.isEmpty else { return nil }

        do {
            let ttl = try GoDuration.parse(text)
            return ttl < .zero ? "DNS TTL '\(ttl.nanoseconds)', must be >=0" : nil
        } catch {
            return "Bad DNS TTL '\(text)': \(error.message)"
        }
    }

    // MARK: Visibility

    /// Returns the queries that a token may see. With the permission `acl:write`, these are all queries, including the
    /// tokens in them. Hidden queries without a name do not count as filtered.
    static func visible(
        _ queries: [PreparedQuery],
        by authorizer: Authorizer
    ) -> (queries: [PreparedQuery], isFiltered: Bool) {
        if authorizer.allows(.write, .acl) {
            return (queries, false)
        }

        var isFiltered = false
        let visible = queries.filter { query in
            guard let name = query.aclName else { return false }
            if authorizer.allows(.read, .query(name)) {
                return true
            }
            isFiltered = true
            return false
        }

        return (visible.map { redacted($0, for: authorizer) }, isFiltered)
    }

    static func redacted(_ query: PreparedQuery, for authorizer: Authorizer) -> PreparedQuery {
        guard !query.token.isEmpty, !authorizer.allows(.write, .acl) else { return query }
        var query = query
        query.token = PreparedQuery.redactedToken
        return query
    }
}
