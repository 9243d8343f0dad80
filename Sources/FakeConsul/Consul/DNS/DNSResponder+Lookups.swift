// SPDX-License-Identifier: MIT

/// Catalog lookups. The agent sends them to the servers like any other read.
extension DNSResponder {
    func performLookup(
        _ lookup: DNSLookup,
        for pending: PendingDNSRequest,
        _ completed: @escaping (DNSLookupResult) -> Void
    ) {
        switch lookup {
        case .name(let name):
            queryRecursors(name, for: pending, completed)
        case .node(let name, let datacenter, let peer):
            let targetDatacenter = peer.isEmpty ? datacenter : pending.settings.datacenter
            read(lookup, in: targetDatacenter, for: pending, completed) { (view) throws(ConsulError) in
                try Self.node(name, ofPeer: peer, &view)
            }
        case .service(let service):
            let targetDatacenter = service.peer.isEmpty ? service.datacenter : pending.settings.datacenter
            let isStreamed =
                pending.settings.dns.useCache && service.kind != .ingress
                && pending.agent.configuration.agent.useStreamingBackend
            let filtersAtAgent = isStreamed || !pending.settings.release.has(.passingAtServers)
            read(lookup, in: targetDatacenter, for: pending, completed) { (view) throws(ConsulError) in
                let found = try Self.instances(service, &view)
                return .instances(found, filtersByHealth: filtersAtAgent || view.supports(.passingAtServers))
            }
        case .virtualIP(let service, let peer):
            read(lookup, in: pending.settings.datacenter, for: pending, isFresh: true, completed) {
                (view) throws(ConsulError) in
                let authorizer = try view.authorizer()
                guard authorizer.mayRead(service: service, ofPeer: peer) else {
                    throw authorizer.denial(.read, .service(service))
                }
                let address = peer.isEmpty ? view.store.virtualIP(of: service) : nil
                return address.flatMap { IPAddress($0) }.map { .address($0) } ?? .notFound
            }
        case .preparedQuery(let name, let datacenter, let client):
            execute(name, as: lookup, in: datacenter, client: client, for: pending, completed)
        case .nodeAt(let name):
            read(
                lookup,
                in: pending.settings.datacenter,
                for: pending,
                completed
            ) { (view) throws(ConsulError) in
                try Self.node(withReverseName: name, &view)
            }
        case .serviceAt(let address):
            read(
                lookup,
                in: pending.settings.datacenter,
                for: pending,
                completed
            ) { (view) throws(ConsulError) in
                try Self.service(at: address, &view)
            }
        }
    }

    /// Runs a read on a server, or only on the leader if it must be fresh.
    private func read(
        _ lookup: DNSLookup,
        in datacenter: String,
        for pending: PendingDNSRequest,
        isFresh: Bool = false,
        _ completed: @escaping (DNSLookupResult) -> Void,
        _ run: @escaping (inout ReadView) throws(ConsulError) -> DNSLookupResult
    ) {
        var result = DNSLookupResult.notFound
        let read = Read(
            options: options(in: datacenter, for: pending, isFresh: isFresh),
            showsConsistency: true
        ) { (view) throws(ConsulError) in
            result = try run(&view)
            var reply = Reply.empty
            // The body is never sent to a client, but its size matters on a slow link.
            if case .instances(let instances, _) = result {
                reply = .json(instances)
            }
            reply.lookup = lookup.serviceLookup(result)
            return reply
        }

        dispatch(read, for: lookup, of: pending, completed) { result }
    }

    private func execute(
        _ name: String,
        as lookup: DNSLookup,
        in datacenter: String,
        client: String,
        for pending: PendingDNSRequest,
        _ completed: @escaping (DNSLookupResult) -> Void
    ) {
        let execution = PreparedQueryExecution(
            query: name,
            source: QuerySource(address: client),
            agent: pending.agent.querySource
        )

        var options = options(in: datacenter, for: pending)
        options.useCache = pending.settings.dns.useCache
        options.maxAge = pending.settings.dns.cacheMaxAge
        var lookupResult = DNSLookupResult.notFound
        var read = Read.executing(execution, options) { result, _ in
            lookupResult = .query(
                DNSQueryResult(
                    service: result.service,
                    datacenter: result.datacenter,
                    ttl: result.dnsTTL,
                    instances: result.instances
                )
            )

            return .json(result.instances)
        }

        // Use a separate cache entry, because HTTP responses have a different format.
        read.cacheKey = "dns \(datacenter) \(name)"
        // The cache key does not include the client.
        let cacheLookup = DNSLookup.preparedQuery(nameOrID: name, datacenter: datacenter, client: "")
        let caller = caller(of: lookup, for: pending)
        if pending.agent.cache.agedReply(to: read, by: caller, at: cluster.now) != nil,
            let cached = lookupCache.result(of: cacheLookup, at: pending.agent)
        {
            cluster.countCached("prepared-query", isHit: true, at: pending.agent)
            return completed(cached)
        }

        dispatch(read, for: cacheLookup, of: pending, completed) { lookupResult }
    }

    private func caller(of lookup: DNSLookup, for pending: PendingDNSRequest) -> Caller {
        Caller.internalCaller(pending.agent, id: pending.id, purpose: lookup.method, at: cluster.now)
    }

    private func options(
        in datacenter: String,
        for pending: PendingDNSRequest,
        isFresh: Bool = false
    ) -> QueryOptions {
        QueryOptions(
            datacenter: datacenter,
            token: pending.agent.tokens.dnsOrUser,
            consistency: pending.settings.dns.allowStale && !isFresh ? .stale : .default,
            // 0 would mean no limit.
            maxStale: max(pending.settings.dns.maxStale, .nanoseconds(1))
        )
    }

    /// Dispatches a read at the agent and passes the result to `completed`. If the read fails, falls back to a cached
    /// result.
    private func dispatch(
        _ read: Read,
        for lookup: DNSLookup,
        of pending: PendingDNSRequest,
        _ completed: @escaping (DNSLookupResult) -> Void,
        found: @escaping () -> DNSLookupResult
    ) {
        let agent = pending.agent
        let settings = pending.settings
        let replyTarget = ReplyTarget(caller: caller(of: lookup, for: pending)) { [weak self] _, outcome in
            guard let self else { return }

            switch outcome {
            case .success(let success):
                if read.options.consistency == .stale,
                    let lastContact = success.readInfo?.lastContact, lastContact > Self.staleAge
                {
                    agent.metrics.count(.dnsStaleQueries, at: cluster.now)
                }
                if settings.dns.useCache {
                    lookupCache.store(found(), of: lookup, at: agent)
                }
                completed(found())
            case .failure(let error):
                let cached =
                    settings.dns.useCache && !read.agesInCache ? lookupCache.result(of: lookup, at: agent) : nil
                completed(cached ?? .failure(error))
            }
        }

        cluster.dispatch(.read(read), at: agent, for: cluster.registerWait(for: replyTarget))
    }

    /// Consul counts a query as stale if the server's last contact with the leader is older than this.
    private static let staleAge = Duration.seconds(5)

    // MARK: State store reads

    private static func node(
        _ name: String,
        ofPeer peer: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSLookupResult {
        let authorizer = try view.authorizer()
        let catalog = view.store.catalog(ofPeer: peer, watch: &view.watch)
        guard let found = catalog.node(nameOrID: name),
            found.isVisible(to: authorizer)
        else {
            return .notFound
        }

        return .node(found)
    }

    private static func instances(
        _ lookup: DNSServiceLookup,
        _ view: inout ReadView
    ) throws(ConsulError) -> [InstanceHealth] {
        let authorizer = try view.authorizer()
        // To find the proxies or gateways of a service, a token must be allowed to read the service itself.
        if lookup.kind != .instances, !authorizer.allows(.read, .service(lookup.service)) {
            throw .permissionDenied
        }

        let tags = lookup.tag.isEmpty ? nil : [lookup.tag]
        let found = view.store.instances(
            lookup.kind,
            of: lookup.service,
            ofPeer: lookup.peer,
            tags: tags,
            watch: &view.watch
        )

        return authorizer.visible(found.value).elements
    }

    private static func node(
        withReverseName name: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSLookupResult {
        let authorizer = try view.authorizer()
        // Only the exact reverse name of an address is valid.
        guard let text = DNSReverse.address(of: name),
            let address = IPAddress(text),
            DNSReverse.name(of: address) == name
        else {
            return .notFound
        }

        for entry in view.store.catalog.nodes {
            let node = entry.value.value
            guard IPAddress(node.address) == address, node.isVisible(to: authorizer) else { continue }
            return .named(node.name, datacenter: node.datacenter)
        }

        return .notFound
    }

    private static func service(
        at address: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSLookupResult {
        let authorizer = try view.authorizer()
        for entry in view.store.catalog.services {
            let record = entry.value.value
            guard record.service.address.hasSameBytes(as: address),
                authorizer.allows(.read, .node(record.node)),
                authorizer.mayRead(service: record.service.name)
            else {
                continue
            }

            let datacenter = view.store.catalog.node(named: record.node)?.value.datacenter ?? ""
            return .named(record.service.name, datacenter: datacenter)
        }

        return .notFound
    }
}

enum DNSLookup: Hashable {
    case node(name: String, datacenter: String, peer: String)
    case service(DNSServiceLookup)
    /// The virtual IP address of a service in the mesh, for transparent proxies.
    case virtualIP(service: String, peer: String)
    case preparedQuery(nameOrID: String, datacenter: String, client: String)
    case nodeAt(reverseName: String)
    case serviceAt(address: String)
    case name(DNSName)

    func serviceLookup(_ result: DNSLookupResult) -> ServiceLookup? {
        switch (self, result) {
        case (.service(let lookup), .instances(let found, _)):
            ServiceLookup(
                withHealth: true,
                kind: lookup.kind,
                service: lookup.service,
                tags: lookup.tag.isEmpty ? [] : [lookup.tag],
                isFound: !found.isEmpty
            )
        case (.serviceAt, .named):
            ServiceLookup(withHealth: false, service: "", isFound: true)
        case (.serviceAt, _):
            ServiceLookup(withHealth: false, service: "", isFound: false)
        default:
            nil
        }
    }
}

struct DNSServiceLookup: Hashable {
    var service: String
    var tag = ""
    var datacenter: String
    var peer = ""
    var kind = ServiceLookup.Kind.instances
}

enum DNSLookupResult {
    case notFound
    case node(Node)
    /// `filtersByHealth` is false if the agent has left that to a server that is too old for it.
    case instances([InstanceHealth], filtersByHealth: Bool)
    case address(IPAddress)
    case query(DNSQueryResult)
    case named(String, datacenter: String)
    case records([DNSRecord])
    case failure(ConsulError)
}

struct DNSQueryResult {
    var service: String
    var datacenter: String
    var ttl: String
    var instances: [InstanceHealth]
}

enum DNSLookupError: Error {
    case pending
    case nameNotFound
    /// The name has the form of no lookup.
    case invalidName
    /// The name exists, but has no records of the type.
    case noData
    case failed(ConsulError)

    /// The response code that the client gets (`rCodeFromError`).
    var code: DNSResponseCode {
        switch self {
        case .noData:
            .noError
        case .nameNotFound, .invalidName:
            .nameError
        case .pending:
            .serverFailure
        case .failed(let error):
            error.message.contains(ConsulError.noPathToDatacenter.message) || error.message.contains("Query not found")
                ? .nameError
                : .serverFailure
        }
    }
}

extension DNSLookup {
    /// The RPC with which Consul performs the lookup.
    fileprivate var method: String {
        switch self {
        case .node: "Catalog.NodeServices"
        case .service, .name: "Health.ServiceNodes"
        case .virtualIP: "Catalog.VirtualIPForService"
        case .preparedQuery: "PreparedQuery.Execute"
        case .nodeAt: "Catalog.ListNodes"
        case .serviceAt: "Catalog.ServiceNodes"
        }
    }
}
