// SPDX-License-Identifier: MIT

/// Catalog lookups. The agent sends them to the servers like any other read.
extension DNSResponder {
    func look(
        _ lookup: DNSLookup,
        for item: PendingDNSRequest,
        _ completed: @escaping (DNSFinding) -> Void
    ) {
        switch lookup {
        case .name(let name):
            askRecursors(name, for: item, completed)
        case .node(let name, let datacenter, let peer):
            let place = peer.isEmpty ? datacenter : item.settings.datacenter
            read(lookup, in: place, for: item, completed) { (view) throws(ConsulError) in
                try Self.node(name, ofPeer: peer, &view)
            }
        case .service(let service):
            let place = service.peer.isEmpty ? service.datacenter : item.settings.datacenter
            read(lookup, in: place, for: item, completed) { (view) throws(ConsulError) in
                try Self.instances(service, &view)
            }
        case .virtualIP(let service, let peer):
            read(lookup, in: item.settings.datacenter, for: item, isFresh: true, completed) {
                (view) throws(ConsulError) in
                let authorizer = try view.authorizer()
                guard authorizer.mayRead(service: service, ofPeer: peer) else {
                    throw authorizer.denial(.read, .service(service))
                }
                let address = peer.isEmpty ? view.store.virtualIP(of: service) : nil
                return address.flatMap { IPAddress($0) }.map { .address($0) } ?? .nothing
            }
        case .preparedQuery(let name, let datacenter, let client):
            execute(name, as: lookup, in: datacenter, client: client, for: item, completed)
        case .nodeAt(let name):
            read(
                lookup,
                in: item.settings.datacenter,
                for: item,
                completed
            ) { (view) throws(ConsulError) in
                try Self.node(withReverseName: name, &view)
            }
        case .serviceAt(let address):
            read(
                lookup,
                in: item.settings.datacenter,
                for: item,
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
        for item: PendingDNSRequest,
        isFresh: Bool = false,
        _ completed: @escaping (DNSFinding) -> Void,
        _ run: @escaping (inout ReadView) throws(ConsulError) -> DNSFinding
    ) {
        var finding = DNSFinding.nothing
        let read = Read(
            options: options(in: datacenter, for: item, isFresh: isFresh),
            showsConsistency: true
        ) { (view) throws(ConsulError) in
            finding = try run(&view)
            var reply = Reply.empty
            reply.lookup = lookup.counted(finding)
            return reply
        }

        ask(read, for: lookup, of: item, completed) { finding }
    }

    private func execute(
        _ name: String,
        as lookup: DNSLookup,
        in datacenter: String,
        client: String,
        for item: PendingDNSRequest,
        _ completed: @escaping (DNSFinding) -> Void
    ) {
        let execution = PreparedQueryExecution(
            query: name,
            source: QuerySource(address: client),
            agent: item.agent.querySource
        )

        var options = options(in: datacenter, for: item)
        options.useCache = item.settings.dns.useCache
        options.maxAge = item.settings.dns.cacheMaxAge
        var finding = DNSFinding.nothing
        var read = Read.executing(execution, options) { result, _ in
            finding = .query(
                DNSQueryResult(
                    service: result.service,
                    datacenter: result.datacenter,
                    ttl: result.dnsTTL,
                    instances: result.instances
                )
            )

            return .empty
        }

        // Use a separate cache entry, because HTTP responses have a different format.
        read.cacheKey = "dns \(datacenter) \(name)"
        // The cache key does not include the client.
        let anyLookup = DNSLookup.preparedQuery(nameOrID: name, datacenter: datacenter, client: "")
        let caller = caller(for: item)
        if item.agent.cache.agedReply(to: read, by: caller, at: cluster.now) != nil,
            let known = remembered.finding(of: anyLookup, at: item.agent)
        {
            cluster.countCached("prepared-query", isHit: true, at: item.agent)
            return completed(known)
        }

        ask(read, for: anyLookup, of: item, completed) { finding }
    }

    private func caller(for item: PendingDNSRequest) -> Caller {
        Caller.itself(item.agent, id: item.id, purpose: "dns", at: cluster.now)
    }

    private func options(
        in datacenter: String,
        for item: PendingDNSRequest,
        isFresh: Bool = false
    ) -> QueryOptions {
        QueryOptions(
            datacenter: datacenter,
            token: item.agent.tokens.ofDNS,
            consistency: item.settings.dns.allowStale && !isFresh ? .stale : .default,
            // 0 would mean no limit.
            maxStale: max(item.settings.dns.maxStale, .nanoseconds(1))
        )
    }

    /// Dispatches a read at the agent and passes the result to `completed`. If the read fails, falls back to a cached
    /// result.
    private func ask(
        _ read: Read,
        for lookup: DNSLookup,
        of item: PendingDNSRequest,
        _ completed: @escaping (DNSFinding) -> Void,
        found: @escaping () -> DNSFinding
    ) {
        let agent = item.agent
        let settings = item.settings
        let replyTarget = ReplyTarget(caller: caller(for: item)) { [unowned self] outcome in
            switch outcome {
            case .success(let answer):
                if read.options.consistency == .stale,
                    answer.facts?.lastContact ?? .zero > Self.staleAge
                {
                    agent.metrics.count(.dnsStaleQueries, at: cluster.now)
                }
                if settings.dns.useCache {
                    remembered.keep(found(), of: lookup, at: agent)
                }
                completed(found())
            case .failure(let error):
                let known = settings.dns.useCache && !read.agesInCache ? remembered.finding(of: lookup, at: agent) : nil
                completed(known ?? .failure(error))
            }
        }

        cluster.dispatch(.read(read), at: agent, for: cluster.awaited(replyTarget))
    }

    /// Consul counts a query as stale if the server's last contact with the leader is older than this.
    private static let staleAge = Duration.seconds(5)

    // MARK: State store reads

    private static func node(
        _ name: String,
        ofPeer peer: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSFinding {
        let authorizer = try view.authorizer()
        let catalog = view.store.catalog(ofPeer: peer, watch: &view.watch)
        guard let found = catalog.node(nameOrID: name),
            found.isVisible(to: authorizer)
        else {
            return .nothing
        }

        return .node(found)
    }

    private static func instances(
        _ lookup: DNSServiceLookup,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSFinding {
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

        return .instances(authorizer.visible(found.value).elements)
    }

    private static func node(
        withReverseName name: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSFinding {
        let authorizer = try view.authorizer()
        // Only the exact reverse name of an address is valid.
        guard let text = DNSReverse.address(of: name),
            let address = IPAddress(text),
            DNSReverse.name(of: address) == name
        else {
            return .nothing
        }

        for entry in view.store.catalog.nodes {
            let node = entry.value.value
            guard IPAddress(node.address) == address, node.isVisible(to: authorizer) else { continue }
            return .named(node.name, datacenter: node.datacenter)
        }

        return .nothing
    }

    private static func service(
        at address: String,
        _ view: inout ReadView
    ) throws(ConsulError) -> DNSFinding {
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

        return .nothing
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

    func counted(_ finding: DNSFinding) -> ServiceLookup? {
        switch (self, finding) {
        case (.service(let lookup), .instances(let found)):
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

enum DNSFinding {
    case nothing
    case node(Node)
    case instances([InstanceHealth])
    case address(IPAddress)
    case query(DNSQueryResult)
    case named(String, datacenter: String)
    case records([DNSRecord])
    case failure(ConsulError)
}

struct DNSQueryResult {
    var service, datacenter: String
    var ttl: String
    var instances: [InstanceHealth]
}

enum DNSStop: Error {
    case pending
    case nameNotFound
    /// The name exists, but has no records of the type.
    case noData
    case failed(ConsulError)

    /// The response code that the client gets (`rCodeFromError`).
    var code: DNSResponseCode {
        switch self {
        case .noData:
            .noError
        case .nameNotFound:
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
