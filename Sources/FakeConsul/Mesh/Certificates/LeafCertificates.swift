// SPDX-License-Identifier: MIT

/// Requests, caches and renews the leaf certificates of an agent's services (`consul agent/leafcert/generate.go`).
final class LeafCertificates {
    struct Entry {
        /// Nil until the first certificate is issued.
        var certificate: IssuedCertificate?
        var fetchedAt: Instant?
        /// The error of the last refresh; nil if it succeeded.
        var lastError: ConsulError?
        /// The number of the current refresh; nil if there is none.
        var refresh: UInt64?
        /// Set while the current refresh is waiting for the certificate's renewal time.
        fileprivate var wait: Wait?
        /// The time at which the certificate must be renewed, because the root changed.
        fileprivate var forcedExpiry: Instant?
        fileprivate var rotationStart: Instant?
        fileprivate var rateLimitErrors = 0
        fileprivate var lastRateLimit: LeafStatus.RateLimit?
        fileprivate var lastUsedAt: Instant
        /// The time of the last request to the leader, and its metric label if it failed.
        fileprivate var attempt: (time: Instant, failure: String?)?

        var index: UInt64 { certificate?.index ?? 0 }
    }

    /// A refresh that waits until the certificate is due for renewal.
    fileprivate struct Wait {
        let request: LeafRequest
        var renewsAt: Instant
        let endsAt: Instant
        var event: EventID
    }

    /// The time after which an unused entry expires.
    private static let timeToLive = Duration.seconds(72 * 3600)
    /// The maximum number of entries. The least recently used entry is evicted first.
    private static let capacity = 4096
    /// After a root rotation, agents renew their leaves within this window, each after a random delay.
    private static let rotationWindow = Duration.seconds(30)

    /// The cluster owns the agent, which owns this cache until its process exits.
    unowned let cluster: Cluster
    private let agentNumber: Int
    private var entries: [KVKey: Entry] = [:]
    private var lastRefresh: UInt64 = 0
    private var afterRefresh: [KVKey: [(LeafCertificates) -> Void]] = [:]
    private var isWatchingRoots = false
    /// The roots at the time of the last request for a certificate.
    private(set) var roots: [CARoot] = []

    init(of agent: Agent, in cluster: Cluster) {
        agentNumber = agent.number
        self.cluster = cluster
    }

    var agent: Agent { cluster.agents[agentNumber] }
    private var now: Instant { cluster.now }

    var statuses: [LeafStatus] {
        entries
            .sorted { $0.key < $1.key }
            .map { key, entry in
                LeafStatus(
                    service: key.text,
                    notAfter: entry.certificate?.leaf.notAfter,
                    triedAt: entry.attempt?.time,
                    failure: entry.attempt?.failure,
                    lastRateLimit: entry.lastRateLimit
                )
            }
    }

    subscript(key: KVKey) -> Entry? { entries[key] }

    /// Returns the entry for a key and marks it as recently used. Creates the entry if necessary.
    func access(for key: KVKey, at now: Instant) -> Entry {
        var entry = entries[key] ?? Entry(lastUsedAt: now)
        if now - entry.lastUsedAt > Self.timeToLive, entry.refresh == nil {
            entry = Entry(lastUsedAt: now)
        }

        entry.lastUsedAt = now
        if entries[key] == nil {
            evictIfFull()
        }

        entries[key] = entry
        return entry
    }

    /// Adds a previously issued certificate to the cache.
    func adopt(_ certificate: IssuedCertificate, for key: KVKey) {
        entries[key] = Entry(certificate: certificate, fetchedAt: now, lastUsedAt: now)
    }

    private func evictIfFull() {
        guard entries.count >= Self.capacity else { return }
        let idle = entries.filter { $0.value.refresh == nil }
        let oldest = idle.min { ($0.value.lastUsedAt, $0.key) < ($1.value.lastUsedAt, $1.key) }
        if let oldest {
            entries[oldest.key] = nil
        }
    }

    /// Reads the roots, and passes this cache to `completed` unless the agent's process has exited by then.
    private func readRoots(
        after index: UInt64,
        _ completed: @escaping (LeafCertificates, Result<(TrustedRoots, UInt64), ConsulError>) -> Void
    ) {
        cluster.readRoots(in: agent.identity.datacenter, from: agent, minIndex: index) { [weak self] outcome in
            guard let self else { return }
            completed(self, outcome)
        }
    }

    // MARK: Refreshing

    /// Checks a certificate and renews it if necessary. If it is still valid and `revalidates` is false, the refresh
    /// waits until the renewal is due.
    func refresh(_ request: LeafRequest, revalidates: Bool) {
        lastRefresh += 1
        let key = request.key
        let number = lastRefresh
        entries[key]?.refresh = number
        readRoots(after: 0) { leaves, outcome in
            guard leaves[key]?.refresh == number else { return }

            switch outcome {
            case .failure(let error):
                leaves.finishRefresh(of: key, error: error)
            case .success(let (roots, index)):
                leaves.renewIfNeeded(request, roots, index: index, revalidates: revalidates)
            }
        }
    }

    func whenRefreshed(_ key: KVKey, _ work: @escaping (LeafCertificates) -> Void) {
        afterRefresh[key, default: []].append(work)
    }

    private func renewIfNeeded(_ request: LeafRequest, _ roots: TrustedRoots, index: UInt64, revalidates: Bool) {
        let key = request.key
        guard let entry = entries[key],
            let certificate = entry.certificate
        else {
            return issue(request, roots)
        }

        let renewsAt = min(renewalTime(of: certificate), entry.forcedExpiry ?? Instant(nanoseconds: .max))
        if renewsAt <= now {
            return issue(request, roots)
        }

        let isOfActiveRoot = roots.active?.signingKeyID == certificate.authorityKeyID
        if revalidates {
            return isOfActiveRoot ? finishRefresh(of: key) : issue(request, roots)
        }

        let endsAt = now + agent.configuration.queries.waitTime(request.options.maxWait)
        entries[key]?.wait = Wait(
            request: request,
            renewsAt: renewsAt,
            endsAt: endsAt,
            event: scheduleRenewal(of: key, at: min(renewsAt, endsAt))
        )

        if !isOfActiveRoot {
            rootChanged(for: key)
        }

        watchRoots(after: index)
    }

    /// Returns a random time between 60% and 90% of the certificate's lifetime (`calculateSoftExpiry`).
    private func renewalTime(of certificate: IssuedCertificate) -> Instant {
        let start = Instant(nanoseconds: certificate.leaf.notBefore.multipliedReportingOverflow(by: 1_000_000_000).0)
        let lifetime = certificate.leaf.notAfter - certificate.leaf.notBefore
        guard lifetime >= 600 else { return now }

        let hard = start + .milliseconds(lifetime * 900)
        if now > hard {
            return now
        }

        let soft = max(start + .milliseconds(lifetime * 600), now)
        return soft + cluster.random.leaves.duration(upTo: hard - soft)
    }

    /// Completes a refresh with a new certificate, an error, or neither if the old certificate stays in use.
    private func finishRefresh(
        of key: KVKey,
        issued: IssuedCertificate? = nil,
        error: ConsulError? = nil
    ) {
        entries[key]?.refresh = nil
        entries[key]?.lastError = error

        if let issued {
            entries[key]?.certificate = issued
            entries[key]?.fetchedAt = now
            entries[key]?.forcedExpiry = nil
            entries[key]?.rotationStart = nil
            entries[key]?.rateLimitErrors = 0
        }

        cluster.parked.touch(.leaf(agent: agent.number, service: key))
        for work in afterRefresh.removeValue(forKey: key) ?? [] {
            work(self)
        }
    }

    // MARK: Waiting

    private func scheduleRenewal(of key: KVKey, at time: Instant) -> EventID {
        cluster.runAfter(time - now, at: agent, owner: self) { $0.endWait(for: key) }
    }

    /// Renews a waiting leaf if it is due. Otherwise the wait has timed out, and the old certificate stays in use.
    private func endWait(for key: KVKey) {
        guard let wait = entries[key]?.wait else { return }

        entries[key]?.wait = nil
        guard wait.renewsAt <= now else { return finishRefresh(of: key) }

        readRoots(after: 0) { leaves, outcome in
            switch outcome {
            case .failure(let error): leaves.finishRefresh(of: key, error: error)
            case .success(let (roots, _)): leaves.issue(wait.request, roots)
            }
        }
    }

    /// Renews a waiting leaf soon, because the active root has changed.
    private func rootChanged(for key: KVKey) {
        guard var wait = entries[key]?.wait else { return }

        let renewsAt = now + cluster.random.leaves.duration(upTo: Self.rotationWindow)
        entries[key]?.rotationStart = now
        entries[key]?.forcedExpiry = renewsAt
        guard renewsAt < wait.renewsAt else { return }

        cluster.machines.cancel(wait.event)
        wait.renewsAt = renewsAt
        wait.event = scheduleRenewal(of: key, at: min(renewsAt, wait.endsAt))
        entries[key]?.wait = wait
    }

    /// The sorted keys of the entries that are waiting for their renewal time.
    private var waiting: [KVKey] { entries.filter { $0.value.wait != nil }.keys.sorted() }

    /// Watches for a change of the roots while any leaf waits for its renewal.
    private func watchRoots(after index: UInt64) {
        guard !isWatchingRoots else { return }

        isWatchingRoots = true
        readRoots(after: index) { leaves, outcome in
            leaves.isWatchingRoots = false
            switch outcome {
            case .failure: leaves.retryWatchingRoots(after: index)
            case .success(let (roots, next)): leaves.received(roots, index: next)
            }
        }
    }

    private func retryWatchingRoots(after index: UInt64) {
        cluster.runAfter(.seconds(1), at: agent, owner: self) { leaves in
            if !leaves.waiting.isEmpty {
                leaves.watchRoots(after: index)
            }
        }
    }

    private func received(_ roots: TrustedRoots, index: UInt64) {
        let keys = waiting
        for key in keys {
            let entry = entries[key]
            if roots.active?.signingKeyID != entry?.certificate?.authorityKeyID, entry?.forcedExpiry == nil {
                rootChanged(for: key)
            }
        }

        if !keys.isEmpty {
            watchRoots(after: index)
        }
    }

    // MARK: Issuing

    /// Generates a key and sends a signing request for it to the leader.
    private func issue(_ request: LeafRequest, _ roots: TrustedRoots) {
        self.roots = roots.roots
        var id = SpiffeID.service(
            request.service,
            datacenter: request.options.datacenter,
            host: roots.trustDomain
        )

        if request.agentNames != nil {
            id = .agent(
                host: id.host,
                partition: "default",
                datacenter: request.options.datacenter,
                agent: request.service
            )
        }

        var names = request.agentNames ?? AlternativeNames()
        if request.isForServer {
            id = .server(host: id.host, datacenter: request.options.datacenter)
            names.dnsNames = ["server.\(request.options.datacenter).peering.\(id.host)"]
        }

        names.uris = [id.uri]
        let curve = Curve.p256
        let key = PrivateKey.ec(
            curve,
            scalar: curve.group.privateKey(
                from: cluster.random.salt.salted(cluster.random.leaves.bytes(curve.size + 8))
            )
        )

        let signed: CertificateRequest
        do throws(CryptoError) {
            signed = try CertificateRequest(key: key, names: names)
        } catch {
            return finishRefresh(of: request.key, error: .internal(error.message))
        }

        var issued: IssuedCertificate?
        let datacenter = request.options.datacenter
        let token = request.options.token
        cluster.write(
            from: agent,
            to: datacenter,
            as: token,
            "ConnectCA.Sign"
        ) { (view) throws(ConsulError) in
            try request.checkServer?(view.agent.configuration)
            return try view.signLeaf(signed.pem) { issued = $0 }
        } completed: { [weak self] _, outcome in
            guard let self else { return }

            if case .failure(let error) = outcome {
                return signingFailed(error, request.key)
            }

            entries[request.key]?.attempt = (now, nil)
            agent.metrics.count(.leafRenewed, at: now)
            issued?.privateKeyPEM = key.pem(with: signed.publicKey)
            finishRefresh(of: request.key, issued: issued)
        }
    }

    /// Handles a failed signing request. If it was only rate limited, the agent keeps its certificate and retries
    /// later.
    private func signingFailed(_ error: ConsulError, _ key: KVKey) {
        let isRateLimited = error == .signingRateLimited
        entries[key]?.attempt = (now, isRateLimited ? "rate_limited" : "signing_error")
        agent.metrics.count(
            isRateLimited ? .leafRateLimited : .leafRefused,
            isRateLimited ? [] : ["signing_error"],
            at: now
        )

        if isRateLimited, let errors = entries[key]?.rateLimitErrors {
            entries[key]?.lastRateLimit = LeafStatus.RateLimit(time: now, consecutiveErrors: errors + 1)
        }

        guard isRateLimited, let entry = entries[key], entry.certificate != nil else {
            return finishRefresh(of: key, error: error)
        }

        let start = entry.rotationStart ?? now
        let errors = entry.rateLimitErrors + 1
        let delay = cluster.random.leaves.duration(upTo: Self.rotationWindow)
        entries[key]?.rotationStart = start
        entries[key]?.rateLimitErrors = errors
        entries[key]?.forcedExpiry = start + delay * errors + delay
        finishRefresh(of: key)
    }
}

extension ConsulError {
    static let signingRateLimited = ConsulError.internal("Rate limit reached, try again later")
}

extension Agent {
    /// The agent's leaf certificates; nil until the first one is requested.
    var leaves: LeafCertificates? { self.leafCertificates as? LeafCertificates }
}

extension AgentView {
    var leaves: LeafCertificates {
        if let leaves = agent.leaves {
            return leaves
        }
        let leaves = LeafCertificates(of: agent, in: cluster)
        agent.leafCertificates = leaves
        return leaves
    }
}

/// The roots that the service mesh trusts, as agents request them (`ConnectCA.Roots`).
extension Cluster {
    /// Reads a datacenter's roots on behalf of an agent. Blocks until their index is greater than `minIndex`, unless
    /// that is 0.
    func readRoots(
        in datacenter: String,
        from agent: Agent,
        minIndex: UInt64,
        _ completed: @escaping Completion<(TrustedRoots, UInt64)>
    ) {
        // Consul's agents read the roots from their cache, so this counts as a hit.
        if minIndex == 0 {
            agent.metrics.count(.cacheHit, ["connect-ca-root"], at: now)
        }

        // The number prevents this query from being merged with another read. Each caller needs its own result.
        let purpose = "ConnectCA.Roots \(requests.internalCount)"
        read(
            from: agent,
            of: datacenter,
            purpose,
            minIndex: minIndex,
            consistency: .default,
            countsAsQuery: false,
            { (view) throws(ConsulError) in try view.trustedRoots() },
            completed: { completed($1) }
        )
    }
}
