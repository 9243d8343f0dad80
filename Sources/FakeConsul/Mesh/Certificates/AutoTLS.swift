// SPDX-License-Identifier: MIT

/// Requests an agent's own certificate from the Connect CA, and renews it (`consul agent/auto-config`,
/// `agent/consul/servercert`).
final class AutoTLS {
    /// Separate from the certificates of services, which clients can read.
    private let leaves: LeafCertificates
    private var failures = 0
    /// The index of the certificate that the agent currently uses.
    private var usedIndex: UInt64 = 0

    /// The maximum delay between attempts.
    private static let maxRetryDelay = Duration.seconds(600)

    /// Starts requesting certificates if the agent's configuration enables it.
    static func start(of agent: Agent, in cluster: Cluster) {
        guard agent.configuration.usesAutoTLS || agent.configuration.servesPeeringCertificate else { return }

        let autoTLS = AutoTLS(of: agent, in: cluster)
        agent.autoTLS = autoTLS

        // An agent that resumes from a checkpoint gets its certificate back first.
        cluster.runAfter(.zero, at: agent, owner: autoTLS) { autoTLS in
            autoTLS.adoptCertificate()
            autoTLS.awaitServer(delay: .milliseconds(10))
        }
    }

    private init(of agent: Agent, in cluster: Cluster) {
        leaves = LeafCertificates(of: agent, in: cluster)
    }

    private var agent: Agent { leaves.agent }
    private var cluster: Cluster { leaves.cluster }

    private var request: LeafRequest {
        let configuration = agent.configuration
        let isAutoConfig = configuration.autoConfig.isEnabled
        var options = QueryOptions()
        options.datacenter = agent.identity.datacenter

        if agent.identity.isServer {
            options.token = cluster.simulationToken
            let request = LeafRequest(service: agent.identity.nodeName, options: options)
            request.isForServer = true
            return request
        }

        // With `auto_config`, the intro token authorizes the request, and the servers create the agent's ACL token.
        options.token = isAutoConfig ? cluster.simulationToken : agent.tokens.agentOrUser
        var names = AlternativeNames(
            dnsNames: ["localhost"],
            ipAddresses: ["127.0.0.1", "::1"].compactMap { IPAddress($0) }
        )

        names.dnsNames += isAutoConfig ? configuration.autoConfig.dnsSANs : configuration.autoEncrypt.dnsSAN
        names.ipAddresses += isAutoConfig ? configuration.autoConfig.ipSANs : configuration.autoEncrypt.ipSAN
        let request = LeafRequest(service: agent.identity.nodeName, options: options)
        request.agentNames = names

        if agent.autoTLSCertificate == nil {
            request.checkServer = isAutoConfig ? Self.checkAutoConfig : Self.checkAutoEncrypt
        }

        return request
    }

    private static func checkAutoEncrypt(_ server: AgentConfiguration) throws(ConsulError) {
        guard server.autoEncrypt.allowTLS else {
            throw .internal("AutoEncrypt.AllowTLS must be enabled in order to use this endpoint")
        }
    }

    private static func checkAutoConfig(_ server: AgentConfiguration) throws(ConsulError) {
        guard server.autoConfig.authorizerEnabled else { throw .internal("Auto Config is disabled") }
    }

    private func adoptCertificate() {
        guard let chain = agent.autoTLSCertificate?.chain,
            let leaf = try? Certificate(pem: chain),
            let uri = leaf.alternativeNames.uris.first,
            let id = try? SpiffeID(uri: uri)
        else {
            return
        }

        leaves.adopt(IssuedCertificate(leaf, id: id, chain: []), for: request.key)
    }

    /// Waits until the agent has joined. This does not count as a failure, because Consul would call the `retry_join`
    /// addresses directly. A server waits for the CA.
    private func awaitServer(delay: Duration) {
        let isReady = agent.server.map { $0.store.connect.activeRoot != nil } ?? !agent.servers.isEmpty
        guard !isReady else { return refresh() }
        cluster.runAfter(delay, at: agent, owner: self) { $0.awaitServer(delay: min(delay * 2, .milliseconds(500))) }
    }

    private func refresh() {
        let request = request
        _ = leaves.access(for: request.key, at: cluster.now)
        leaves.whenRefreshed(request.key) { [weak self] _ in self?.refreshed(request.key) }
        leaves.refresh(request, revalidates: false)
    }

    private func refreshed(_ key: KVKey) {
        let entry = leaves[key]
        if let error = entry?.lastError {
            return failed(error)
        }

        failures = 0
        if let issued = entry?.certificate, issued.index != usedIndex {
            usedIndex = issued.index
            if agent.autoTLSCertificate == nil, agent.configuration.autoEncrypt.tls {
                cluster.log(
                    .info,
                    AgentLog.Line("agent.auto_config", "automatically upgraded to TLS"),
                    of: agent
                )
            }

            agent.autoTLSCertificate = AutoTLSCertificate(
                chain: issued.certPEM,
                key: issued.privateKeyPEM,
                roots: leaves.roots.map(\.rootCert).joined()
            )
        }

        // Without this delay, a certificate that is always due or a rate limit would keep virtual time from advancing.
        cluster.runAfter(.seconds(1), at: agent, owner: self) { $0.refresh() }
    }

    /// Retries immediately after the first failure, then with exponential backoff from one second and up to 25% jitter.
    private func failed(_ error: ConsulError) {
        let method = agent.configuration.autoConfig.isEnabled ? "AutoConfig.InitialConfiguration" : "AutoEncrypt.Sign"
        let message = agent.autoTLSCertificate == nil ? "\(method) RPC failed" : "error in handling cache update event"
        let values: AgentLog.Values = ["error": error.message]
        let line =
            agent.identity.isServer
            ? AgentLog.Line("agent.server.cert-manager", "failed to handle cache update event", values)
            : AgentLog.Line("agent.auto_config", message, values)
        cluster.log(.error, line, of: agent)

        failures += 1
        let delay = failures == 1 ? .zero : min(.seconds(1 << min(failures - 2, 10)), Self.maxRetryDelay)
        let jitter = delay > .zero ? cluster.random.leaves.duration(upTo: delay / 4) : .zero
        cluster.runAfter(delay + jitter, at: agent, owner: self) { $0.refresh() }
    }
}
