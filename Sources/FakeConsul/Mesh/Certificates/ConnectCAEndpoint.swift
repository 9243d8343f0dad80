// SPDX-License-Identifier: MIT

/// The certificate authority of the mesh (`consul agent/connect_ca_endpoint.go`,
/// `agent/consul/connect_ca_endpoint.go`, `agent/agent_endpoint.go`).
enum ConnectCAEndpoint: Endpoint {
    static let routes = [
        Route("/v1/connect/ca/roots", (.get, roots)),
        Route("/v1/connect/ca/configuration", (.get, configuration), (.put, configure)),
        Route("/v1/agent/connect/ca/roots", (.get, agentRoots)),
        Route("/v1/agent/connect/ca/leaf/", (.get, leaf)),
    ]

    private static func roots(_ call: Call) throws(ConsulError) -> Operation {
        let options = try call.queryOptions()
        guard let asPEM = try? GoNumber.bool(call.nonEmpty(call.query["pem"]) ?? "false") else {
            throw .badRequest("The 'pem' query parameter must be a boolean value")
        }

        return .read(Read(options: options, addsMetadataToErrors: true)) { (view) throws(ConsulError) in
            let (roots, index) = try view.trustedRoots()
            guard asPEM else { return .json(roots, index: index) }

            let body = Reply.Body.bytes(
                Array(roots.pem.utf8),
                contentType: "application/pem-certificate-chain"
            )

            return Reply(body: body, index: index).with(.late)
        }
    }

    private static func configuration(_ call: Call) throws(ConsulError) -> Operation {
        let requested = try call.queryOptions()
        try call.requireConnectOnServer()
        let options = QueryOptions(
            datacenter: requested.datacenter,
            token: requested.token,
            consistency: requested.consistency == .stale ? .stale : .default
        )

        return .read(Read(options: options, omitsIndexHeaders: true)) { (view) throws(ConsulError) in
            guard view.agent.configuration.connect.isEnabled else { throw .connectNotEnabled }
            try view.authorizer().require(.write, .operator)
            guard let configuration = view.store.connect.configuration else {
                throw .authorityNotInitialized
            }
            return .json(configuration)
        }
    }

    private static func configure(_ call: Call) throws(ConsulError) -> Operation {
        let requested = try call.decode(CAConfiguration.shape) { CAConfiguration(&$0) }
        try call.requireConnectOnServer()
        let agent = call.agent
        return .write(Write(datacenter: call.datacenter, token: call.token)) { (view) throws(ConsulError) in
            guard view.agent.configuration.connect.isEnabled else { throw .connectNotEnabled }

            try view.authorizer().require(.write, .operator)
            do throws(ConsulError) {
                return try view.updateAuthority(requested)
            } catch {
                // Consul only recognizes this error if the agent itself is the leader.
                guard error.message == "CA Provider State is read-only",
                    view.agent === agent
                else {
                    throw error
                }
                throw .badRequest("Provider State is read-only. It must be omitted or identical to the current value")
            }
        }
    }

    // MARK: Agent endpoints

    /// Returns the root certificates, always from the agent's cache.
    private static func agentRoots(_ call: Call) throws(ConsulError) -> Operation {
        var options = try call.queryOptions()
        options.useCache = true
        return .read(Read(options: options, cacheType: "connect-ca-root", cacheKey: "connect-ca-root")) {
            (view) throws(ConsulError) in
            let (roots, index) = try view.trustedRoots()
            return .json(roots, index: index)
        }
    }

    /// Returns a service's leaf certificate. With an index, the call blocks until the certificate is renewed. Without
    /// one, the agent checks that the certificate is still valid.
    private static func leaf(_ call: Call) throws(ConsulError) -> Operation {
        try call.rejectNamespaces()
        let options = try call.queryOptions()
        let request = LeafRequest(service: call.tailText, options: options)
        guard !request.service.isEmpty else {
            throw .internal("URI must be either service, agent, server, or kind")
        }
        guard options.blocks else {
            return .work(as: options.token) { view, done in request.perform(view, done) }
        }

        let wait = call.agent.configuration.queries.waitTime(options.maxWait)
        return .agent(as: options.token, maxWait: wait) { (view) throws(ConsulError) in
            try request.run(&view)
        }
    }
}

extension Call {
    /// Throws if the agent is a server with Connect disabled. Such a server rejects the request without forwarding it.
    func requireConnectOnServer() throws(ConsulError) {
        if agent.identity.isServer, !agent.configuration.connect.isEnabled {
            throw .connectNotEnabled
        }
    }
}

extension ReadView {
    mutating func trustedRoots() throws(ConsulError) -> (roots: TrustedRoots, index: UInt64) {
        guard agent.configuration.connect.isEnabled else { throw .connectNotEnabled }
        guard let roots = store.connect.trustedRoots(watch: &watch) else { throw .authorityNotInitialized }
        return roots
    }
}

extension ConsulError {
    static let authorityNotInitialized = ConsulError.internal("CA has not finished initializing")
}

/// Runs the closure, and turns its errors into server errors.
func withServerErrors<Value>(_ work: () throws(CryptoError) -> Value) throws(ConsulError) -> Value {
    do throws(CryptoError) {
        return try work()
    } catch {
        throw .internal(error.message)
    }
}

/// A request for a leaf certificate (`leafcert.Manager internalGet`).
final class LeafRequest {
    let service: String
    /// The certificate's index must be greater than `minIndex`.
    let options: QueryOptions
    /// The names for the agent's own certificate; nil for a service's. If set, `service` is the node's name.
    var agentNames: AlternativeNames?
    /// True for a server's certificate for peering.
    var isForServer = false
    /// Throws if the leader's configuration does not permit the request.
    var checkServer: ((AgentConfiguration) throws(ConsulError) -> Void)?
    private var isFirst = true
    private var mustRevalidate: Bool

    init(service: String, options: QueryOptions) {
        self.service = service
        self.options = options
        mustRevalidate = !options.blocks
    }

    var key: KVKey { KVKey(service) }

    /// Runs a non-blocking request, and calls `done` once the agent has a result.
    func perform(_ view: AgentView, _ done: @escaping Completion<Reply>) {
        var mutableView = view
        do throws(ConsulError) {
            let reply = try run(&mutableView)
            guard reply.changeStatus == .unchanged else { return done(.success(reply)) }

            view.leaves.whenRefreshed(key) { [self, token = view.token] leaves in
                let next = AgentView(
                    agent: leaves.agent,
                    cluster: leaves.cluster,
                    token: token,
                    now: leaves.cluster.now
                )
                perform(next, done)
            }
        } catch {
            done(.failure(error))
        }
    }

    /// Returns the agent's certificate, or `.unchanged` to wait for a newer one.
    func run(_ view: inout AgentView) throws(ConsulError) -> Reply {
        let leaves = view.leaves
        view.watch.insert(.leaf(agent: view.agent.number, service: key))

        // The request only runs again after a refresh has finished.
        if !isFirst {
            mustRevalidate = false
        }

        while true {
            let entry = leaves.access(for: key, at: view.now)
            if let certificate = entry.certificate,
                !options.blocks || options.minIndex < entry.index,
                !mustRevalidate || entry.refresh != nil
            {
                return Self.reply(
                    certificate,
                    isHit: isFirst,
                    age: entry.fetchedAt.map { view.now - $0 } ?? .zero
                )
            }

            if !isFirst, entry.refresh == nil, let error = entry.lastError {
                throw error
            }

            isFirst = false
            if entry.refresh == nil {
                leaves.refresh(self, revalidates: mustRevalidate)
            }

            guard leaves[key]?.refresh == nil else {
                var reply = leaves[key]?.certificate.map { Self.reply($0, isHit: false, age: .zero) } ?? .empty
                reply.changeStatus = .unchanged
                return reply
            }

            mustRevalidate = false
        }
    }

    private static func reply(_ certificate: IssuedCertificate, isHit: Bool, age: Duration) -> Reply {
        var reply = Reply.json(certificate)
        reply.headers.add(.consulIndex, String(max(1, certificate.index)))
        reply.headers.add(.cache, isHit ? "HIT" : "MISS")

        if isHit {
            reply.headers.add(.age, String(age.nanoseconds / 1_000_000_000))
        }

        return reply
    }
}
