// SPDX-License-Identifier: MIT

/// Signs leaf certificates on the leader (`CAManager AuthorizeAndSignCertificate`, `SignCertificate`).
extension LeaderView {
    /// Signs a certificate request if the token permits it. Calls `issued` once the log entry is committed.
    func signLeaf(
        _ pem: String,
        issued: @escaping (IssuedCertificate) -> Void
    ) throws(ConsulError) -> Prepared {
        guard agent.configuration.connect.isEnabled else { throw .connectNotEnabled }

        let request = try withServerErrors { () throws(CryptoError) in try CertificateRequest(pem: pem) }
        let authorizer = try authorizer()
        let id = try authorize(request, authorizer)
        let (provider, state, root) = try authority()
        let trusted = try trusted(id, by: provider)
        let rate = provider.settings.csrMaxPerSecond
        guard let wait = agent.authority?.waitToSign(perSecond: rate) else { throw .signingRateLimited }

        let serial = agent.authority?.nextSerial() ?? 1
        let now = now.seconds
        let leaf = try withServerErrors { () throws(CryptoError) in
            try Self.checkExpiry(of: root.rootCert, "root", at: now)
            if !provider.isPrimary, let last = root.intermediateCerts?.last {
                try Self.checkExpiry(of: last, "intermediate", at: now)
            }
            return try provider.sign(request, uris: [trusted.uri], by: state, serial: serial, at: now)
        }

        let certificate = IssuedCertificate(leaf, id: trusted, chain: root.intermediateCerts ?? [])
        let store = store
        return .perform { cluster, leader, done in
            let issue = { (cluster: Cluster) in
                let command = Command.connect([.useSerial(serial), .issueLeaf])
                cluster.propose(command, on: leader) { _, outcome in
                    if case .failure(let error) = outcome {
                        return done(.failure(error))
                    }

                    var certificate = certificate
                    certificate.index = store.connect.leafIndex
                    issued(certificate)
                    done(.success(.empty))
                }
            }

            if wait > .zero {
                cluster.machines.resumeRequest(after: wait, at: leader, issue)
            } else {
                issue(cluster)
            }
        }
    }

    /// Signs the intermediate of another datacenter (`ConnectCA.SignIntermediate`).
    func signIntermediate(
        _ pem: String,
        signed: @escaping (String) -> Void
    ) throws(ConsulError) -> Prepared {
        guard agent.configuration.connect.isEnabled else { throw .connectNotEnabled }
        guard agent.isInPrimaryDatacenter else { throw .internal("not the primary datacenter") }

        try authorizer().require(.write, .operator)
        guard let configuration = store.connect.configuration else {
            throw .internal("internal error: CA provider is nil")
        }

        let connect = store.connect
        let serial = agent.authority?.nextSerial() ?? 1
        let now = now.seconds
        let certificate = try withServerErrors { () throws(CryptoError) in
            let provider = try ConsulCAProvider(configuration, isPrimary: true)
            guard let state = connect.providerState(provider.id) else {
                throw ConsulCAProvider.notInitialized
            }

            return try provider.signIntermediate(
                CertificateRequest(pem: pem),
                by: state,
                serial: serial,
                at: now
            )
        }

        return .propose(.connect([.useSerial(serial)])) { _ in
            signed(certificate.pem)
            return .empty
        }
    }

    /// Checks that the token permits the certificate, and returns the ID that the certificate is for.
    private func authorize(
        _ request: CertificateRequest,
        _ authorizer: Authorizer
    ) throws(ConsulError) -> SpiffeID {
        let names = request.alternativeNames
        guard names.uris.count == 1 else {
            throw .internal("CSR SAN contains an invalid number of URIs: \(names.uris.count)")
        }
        guard names.emailAddresses.isEmpty else {
            throw .internal("CSR SAN does not allow specifying email addresses")
        }

        let id = try withServerErrors { () throws(CryptoError) in try SpiffeID(uri: names.uris[0]) }
        let (resource, datacenter): (ACLResource, String?) =
            switch id {
            case .service(_, _, _, let datacenter, let service):
                (.service(service), datacenter)
            case .agent(_, _, _, let node):
                (.node(node), nil)
            case .meshGateway(_, _, let datacenter):
                (.mesh, datacenter)
            case .server(_, let datacenter):
                (.acl, datacenter)
            case .signing:
                throw .internal("SPIFFE ID in CSR must be a service, mesh-gateway, or agent ID")
            }

        try authorizer.require(.write, resource)
        let own = agent.identity.datacenter
        if let datacenter, datacenter != own {
            throw .internal("SPIFFE ID in CSR from a different datacenter: \(datacenter), we are \(own)")
        }

        return id
    }

    private func authority() throws(ConsulError) -> (ConsulCAProvider, CAProviderState, CARoot) {
        let uninitialized = "CA is uninitialized and unable to sign certificates yet: "
        guard let configuration = store.connect.configuration else {
            throw .internal(uninitialized + "provider is nil")
        }

        let isPrimary = agent.isInPrimaryDatacenter
        let provider = try withServerErrors { () throws(CryptoError) in
            try ConsulCAProvider(configuration, isPrimary: isPrimary)
        }
        guard let root = store.connect.activeRoot,
            let state = store.connect.providerState(provider.id)
        else {
            throw .internal(uninitialized + "no root certificate")
        }

        return (provider, state, root)
    }

    /// Returns the ID with the cluster's trust domain. Only agents may send another domain, because they request their
    /// certificate before they know the domain.
    private func trusted(_ id: SpiffeID, by provider: ConsulCAProvider) throws(ConsulError) -> SpiffeID {
        let own = SpiffeID.signing(for: provider.clusterID)
        if case .agent(_, let partition, let datacenter, let node) = id {
            return .agent(host: own.host, partition: partition, datacenter: datacenter, agent: node)
        }

        guard own.canSign(id) else {
            throw .internal("SPIFFE ID in CSR from a different trust domain: \(id.host), we are \(own.host)")
        }

        return id
    }

    private static func checkExpiry(of pem: String, _ kind: String, at now: Int64) throws(CryptoError) {
        let certificate = try Certificate(pem: pem)
        guard certificate.notAfter < now else { return }
        let nanoseconds = certificate.notAfter.multipliedReportingOverflow(by: 1_000_000_000).0
        let time = Timestamp.goString(nanoseconds: nanoseconds)
        throw CryptoError("\(kind) expired: certificate expired, expiration date: \(time) ")
    }
}

/// A leaf certificate that was signed for a client (`structs.IssuedCert`).
struct IssuedCertificate: JSONWritable {
    let leaf: Certificate
    let id: SpiffeID
    /// The leaf, followed by the intermediates up to a root.
    let certPEM: String
    var privateKeyPEM = ""
    var index: UInt64 = 0

    init(_ leaf: Certificate, id: SpiffeID, chain: [String]) {
        self.leaf = leaf
        self.id = id
        certPEM = leaf.pem + chain.map(CARoot.withTrailingNewline).joined()
    }

    var authorityKeyID: String { CARoot.colonHex(leaf.authorityKeyID) }

    func write(to json: inout JSONWriter) {
        json.object { json in
            json.member("SerialNumber", CARoot.colonHex(leaf.serialNumber))
            json.member("CertPEM", certPEM)
            json.member("PrivateKeyPEM", unlessEmpty: privateKeyPEM)

            switch id {
            case .service(_, _, _, _, let name):
                json.member("Service", name)
                json.member("ServiceURI", id.uri)
            case .agent(_, _, _, let name):
                json.member("Agent", name)
                json.member("AgentURI", id.uri)
            case .meshGateway:
                json.member("Kind", "mesh-gateway")
                json.member("KindURI", id.uri)
            case .server:
                json.member("ServerURI", id.uri)
            case .signing:
                break
            }

            json.member("ValidAfter", Timestamp.rfc3339(seconds: leaf.notBefore))
            json.member("ValidBefore", Timestamp.rfc3339(seconds: leaf.notAfter))
            json.member("CreateIndex", index)
            json.member("ModifyIndex", index)
        }
    }
}

/// Updates the configuration of the certificate authority, which may rotate the root (`CAManager UpdateConfiguration`).
extension LeaderView {
    mutating func updateAuthority(_ requested: CAConfiguration) throws(ConsulError) -> Prepared {
        guard let server = agent.server, let authority = agent.authority else { throw .noClusterLeader }

        let phase = authority.phase
        guard phase == .initialized || phase == .uninitialized else {
            throw .internal("CA is already in state \(GoQuote.quote(phase.rawValue))")
        }
        guard let stored = store.connect.configuration else { throw .authorityNotInitialized }

        // Consul first adds missing defaults to the stored configuration, even if the update then fails.
        let completed = authority.initialConfiguration
        if let completed {
            authority.leader.propose(.connect([.setConfiguration(completed)]))
        }

        let current = completed ?? stored
        if let state = requested.state, !state.isEmpty, state != current.state {
            throw .internal("CA Provider State is read-only")
        }

        var requested = requested
        requested.clusterID = current.clusterID
        requested.state =
            requested.testState ?? (requested.provider.hasSameBytes(as: current.provider) ? current.state : nil)

        if requested.hasSameSettings(as: current) {
            return .reply(.empty)
        }

        // The steps below use the leader's random number generator. Sync its state, so that no ID is generated twice.
        server.random = random
        let next = requested
        let steps = try withServerErrors { () throws(CryptoError) in
            try authority.prepareUpdate(to: next, from: current)
        }
        random = server.random
        return .perform { [weak authority] cluster, leader, done in
            let command = Command.connect(steps)
            cluster.propose(command, on: leader) { _, outcome in
                let reply = Self.updated(outcome)
                authority?.finishUpdate(isAccepted: (try? reply.get()) != nil, before: phase)
                done(reply)
            }
        }
    }

    private static func updated(_ outcome: Result<CommandResult, ConsulError>) -> Result<Reply, ConsulError> {
        switch outcome {
        case .failure(let error):
            .failure(error)
        case .success(.rejected(let message)):
            .failure(.internal(message))
        case .success(.accepted(false)):
            .failure(.internal("could not atomically update roots and config"))
        case .success:
            .success(.empty)
        }
    }
}
