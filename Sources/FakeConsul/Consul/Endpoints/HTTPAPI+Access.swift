// SPDX-License-Identifier: MIT

extension HTTPAPI {
    /// Returns the meaning of a request. It runs the handler, but not the operation, so nothing changes.
    func access(of request: Request, at agent: Agent, followsRedirect: Bool = true) -> RequestAccess {
        let query = request.query
        let home = agent.identity.datacenter
        let access = RequestAccess(request.method, path: request.rawPath, query: query, datacenter: home)
        access.parameters = query.pairs.map { $0.name }.sorted().joined(separator: "&")
        // An invalid index is an attempt to block, too.
        let hasIndex = query["index"].map { !$0.isEmpty && UInt64($0) != 0 } ?? false
        if request.method == .get, hasIndex || query.has("hash") {
            access.wait = query.longestWait
        }

        switch destination(of: request, at: agent) {
        case .route(let route, let tailStart):
            let caller = Caller.internalCaller(agent, id: RequestID(.agent, serial: 0), purpose: "", at: cluster.now)
            let call = Call(request: request, from: caller, tail: request.path.bytes(from: tailStart))
            call.access = access
            access.endpoint += " " + route.pattern
            if let operation = try? route.handler(of: request.method)?(call) {
                access.describe(operation)
            }
        case .redirect(let path) where followsRedirect:
            let next = Request(
                method: request.method.name,
                target: path + "?" + request.rawQuery,
                headers: [],
                body: []
            )
            access.redirect = next.map { self.access(of: $0, at: agent, followsRedirect: false) }
        case .redirect, .indexPage:
            break
        }

        if case .readService(_, let tags)? = access.operations.first, !tags.isEmpty {
            access.qualify(with: " with the tag " + tags.sorted().joined(separator: ", "))
        }
        if access.datacenter != home {
            access.qualify(with: " in " + access.datacenter)
        }
        access.resolvePreparedQuery(in: cluster)
        return access
    }
}

extension RequestAccess {
    fileprivate func describe(_ operation: Operation) {
        switch operation {
        case .read(let read):
            usesServers = true
            datacenter = read.options.datacenter.isEmpty ? datacenter : read.options.datacenter
            allowsStale = read.options.consistency == .stale || read.options.useCache
            wait = read.options.blocks ? wait : .zero
        case .write(let write):
            usesServers = true
            datacenter = write.datacenter.isEmpty ? datacenter : write.datacenter
        case .withWarning(_, let makeOperation):
            (try? makeOperation()).map(describe)
        case .stream:
            isStream = true
        case .reply, .agent, .local, .work, .hangUp, .relay:
            break
        }
    }

    /// The name or the ID of the prepared query that the request executes.
    var preparedQuery: String? {
        if case .executeQuery(let name)? = operations.first { name } else { nil }
    }

    /// Adds the service that a prepared query looks up.
    func resolvePreparedQuery(in cluster: Cluster) {
        guard let preparedQuery,
            let query = try? cluster.newestStore(of: datacenter)?.preparedQueries.resolve(preparedQuery, segment: "")
        else { return }

        let required = query.service.tags?.filter { !$0.hasPrefix("!") }
        operations.append(.readService(query.service.service, tags: required ?? []))
    }
}
