// SPDX-License-Identifier: MIT

/// The certificate authority of the service mesh. Each datacenter's leader runs it
/// (`consul agent/consul/leader_connect_ca.go CAManager`).
///
/// In the primary datacenter it creates the root. Secondary datacenters use that root; see
/// `CertificateAuthority+Secondary`.
final class CertificateAuthority: LeaderRoutine {
    /// The state of the CA. The raw values appear in Consul's error messages.
    enum Phase: String {
        case uninitialized = "UNINITIALIZED"
        case initializing = "INITIALIZING"
        case initialized = "INITIALIZED"
        case reconfiguring = "RECONFIGURING"
    }

    private static let pruneInterval = Duration.seconds(3600)
    /// Consul's `csrLimitWait`.
    private static let maxSigningWait = Duration.milliseconds(500)

    unowned let leader: any MeshLeader
    private(set) var phase = Phase.uninitialized
    /// The last serial number that was assigned. The log entry that uses it may not be committed yet.
    private var lastSerial: UInt64 = 0
    /// The earliest time for the next signature, and the rate limit that it was computed with (`CSRMaxPerSecond`).
    private var nextSigning: (time: Instant, rate: Double)?
    /// The number of consecutive failed initializations.
    private var failures = 0
    /// The timer that prunes old roots; nil if there are none to prune.
    private var pruning: EventID?

    init(of leader: any MeshLeader) {
        self.leader = leader
    }

    var connect: ConnectTable { leader.store.connect }

    // MARK: Initialization

    func begin() {
        guard leader.configuration.connect.isEnabled else { return }

        phase = .initializing
        if leader.isInPrimaryDatacenter {
            createRoot()
        } else {
            followPrimary()
        }
    }

    func end() {
        if let pruning {
            leader.cancel(pruning)
        }
    }

    private func createRoot() {
        var steps: [ConnectCommand] = []
        var configuration = connect.configuration ?? CAConfiguration()
        if var initial = initialConfiguration {
            if initial.clusterID.isEmpty {
                initial.clusterID = leader.random.uuid()
            }
            configuration = initial
            steps.append(.setConfiguration(initial))
        }

        do throws(CryptoError) {
            steps += try rootSteps(configuration)
        } catch {
            if !steps.isEmpty {
                leader.propose(.connect(steps))
            }
            return initializationFailed(error.message)
        }

        finishInitialization(steps)
    }

    /// The configuration that the leader must store first; nil if the stored one is complete.
    var initialConfiguration: CAConfiguration? {
        guard var configuration = connect.configuration else {
            let settings = leader.configuration.connect
            return CAConfiguration(provider: settings.caProvider, settings: settings.caConfig)
        }
        guard configuration["IntermediateCertTTL"] == nil else { return nil }

        // An older version stored it without this setting.
        var members: [(name: String, value: JSONValue)] = []
        if case .object(let known) = configuration.config {
            members = known
        }

        members.append((name: "IntermediateCertTTL", value: .string("8760h0m0s")))
        configuration.config = .canonicalObject(members)
        return configuration
    }

    /// Returns the commands that are still needed to initialize the CA of the primary datacenter.
    private func rootSteps(_ configuration: CAConfiguration) throws(CryptoError) -> [ConnectCommand] {
        let provider = try ConsulCAProvider(configuration, isPrimary: true)
        var steps: [ConnectCommand] = []
        let state = try state(of: provider, adding: &steps)
        let root = try CARoot(
            pem: state.rootCert,
            provider: configuration.provider,
            clusterID: configuration.clusterID
        )

        guard let active = connect.activeRoot else {
            return steps + [.setRoots(connect.roots + [root], expectedIndex: connect.rootsIndex)]
        }
        guard active.id == root.id else {
            throw CryptoError("stored CA root \(GoQuote.quote(root.id)) is not the active root (\(active.id))")
        }

        return steps
    }

    /// Writes the steps to the log. The authority is ready once they are applied.
    func finishInitialization(_ steps: [ConnectCommand]) {
        guard !steps.isEmpty else { return initialized() }

        leader.propose(.connect(steps), owner: self) { authority, outcome in
            guard let error = outcome.errorMessage else { return authority.initialized() }
            authority.initializationFailed(error)
        }
    }

    private func initialized() {
        phase = .initialized
        failures = 0
        let provider = connect.configuration?.provider ?? ""
        let kind = leader.isInPrimaryDatacenter ? "primary" : "secondary"
        leader.log(
            .info,
            AgentLog.Line(
                "connect.ca",
                "initialized \(kind) datacenter CA with provider",
                ["provider": provider]
            )
        )

        schedulePruning()
    }

    /// Logs the failure and retries with exponential back-off (`retryLoopBackoffAbortOnSuccess`).
    func initializationFailed(_ message: String) {
        phase = .uninitialized
        let delay = Duration.seconds(1 << min(failures, 8))
        failures += 1
        let line = AgentLog.Line(
            "agent.server.connect",
            "Failed to initialize Connect CA",
            ["error": message]
        )

        leader.log(.error, line)
        leader.runAfter(delay, owner: self) { authority in
            if authority.phase == .uninitialized {
                authority.begin()
            }
        }
    }

    // MARK: The provider

    /// Returns a provider's state. Creates a root if there is none.
    private func state(
        of provider: ConsulCAProvider,
        adding steps: inout [ConnectCommand]
    ) throws(CryptoError) -> CAProviderState {
        let known = connect.providerState(provider.id)
        if let known, !known.rootCert.isEmpty {
            return known
        }

        let serial = nextSerial()
        let number = leader.random.next()
        var random = leader.random.fork("authority \(number)")
        do throws(CryptoError) {
            let state = try provider.generateRoot(
                known ?? CAProviderState(id: provider.id),
                serial: serial,
                at: leader.clock.seconds,
                &random,
                salt: leader.configuration.simulation.salt
            )

            steps += [.useSerial(serial), .setProviderState(state)]
            return state
        } catch {
            throw CryptoError("error generating CA root certificate: \(error.message)")
        }
    }

    /// Returns an unused serial number. As in Consul, the first one is derived from the Raft index.
    func nextSerial() -> UInt64 {
        let stored = connect.lastSerial
        lastSerial = max(lastSerial, stored == 0 ? leader.store.appliedIndex &+ 1 : stored) &+ 1
        return lastSerial
    }

    /// Returns how long a request must wait for its signature; nil if that is too long. Works like `rate.Limiter.Wait`
    /// with a burst of one.
    func waitToSign(perSecond rate: Double) -> Duration? {
        guard rate > 0, rate.isFinite else { return .zero }
        let now = leader.now
        let signingTime = nextSigning.map { $0.rate == rate ? max($0.time, now) : now } ?? now
        guard signingTime - now <= Self.maxSigningWait else { return nil }
        nextSigning = (signingTime + .nanoseconds(Int64(min(1_000_000_000 / rate, 1e18))), rate)
        return signingTime - now
    }

    // MARK: Configuration updates

    /// Returns the commands that update the configuration, which may rotate the root (`CAManager UpdateConfiguration`).
    func prepareUpdate(
        to next: CAConfiguration,
        from current: CAConfiguration
    ) throws(CryptoError) -> [ConnectCommand] {
        let steps =
            leader.isInPrimaryDatacenter ? try primaryUpdate(to: next, from: current) : try secondaryUpdate(to: next)
        phase = .reconfiguring
        return steps
    }

    /// Completes an update. If it was rejected, the CA returns to its previous phase.
    func finishUpdate(isAccepted: Bool, before: Phase) {
        phase = isAccepted ? .initialized : before
        schedulePruning()
    }

    private func primaryUpdate(
        to next: CAConfiguration,
        from current: CAConfiguration
    ) throws(CryptoError) -> [ConnectCommand] {
        let provider = try ConsulCAProvider(next, isPrimary: true, leader.identity.release)
        var steps: [ConnectCommand] = []
        let state = try state(of: provider, adding: &steps)
        var root = try CARoot(pem: state.rootCert, provider: next.provider, clusterID: next.clusterID)
        guard let active = connect.activeRoot, active.id != root.id else {
            if connect.activeRoot == nil {
                steps.append(.setRoots([root], expectedIndex: connect.rootsIndex))
            }
            return steps + [.setConfiguration(next)]
        }

        let old = try ConsulCAProvider(current, isPrimary: true)
        if !next.forceWithoutCrossSigning {
            root.intermediateCerts = [try crossSign(root, by: old, adding: &steps).pem]
        }

        let roots = connect.roots(replacedBy: root, at: leader.clock)
        steps += [.setRoots(roots, expectedIndex: connect.rootsIndex), .setConfiguration(next)]

        if old.id != provider.id {
            steps.append(.deleteProviderState(id: old.id))
        }

        return steps
    }

    /// Returns the new root, signed by the old one. Clients that only know the old root then trust leaves of the new
    /// one.
    private func crossSign(
        _ root: CARoot,
        by old: ConsulCAProvider,
        adding steps: inout [ConnectCommand]
    ) throws(CryptoError) -> Certificate {
        guard !old.settings.disablesCrossSigning else {
            throw CryptoError(
                "The current CA Provider does not support cross-signing. You can try again with "
                    + "ForceWithoutCrossSigningSet but this may cause disruption - see documentation for more."
            )
        }
        guard let state = connect.providerState(old.id) else { throw ConsulCAProvider.notInitialized }

        let serial = nextSerial()
        steps.append(.useSerial(serial))
        return try old.crossSign(
            Certificate(pem: root.rootCert),
            by: state,
            serial: serial,
            at: leader.clock.seconds
        )
    }

    // MARK: Old roots

    /// Schedules pruning if any root was rotated out. It runs hourly, counted from the start of this routine.
    private func schedulePruning() {
        guard pruning == nil, connect.roots.contains(where: { $0.rotatedOutAt != nil }) else { return }

        let tenure = (leader.now - (leader.restoredAt ?? leader.since)).nanoseconds
        let interval = Self.pruneInterval.nanoseconds
        pruning = leader.runAfter(.nanoseconds(interval - tenure % interval), owner: self) { authority in
            authority.pruning = nil
            authority.pruneRoots()
            authority.schedulePruning()
        }
    }

    /// Removes roots that were rotated out more than two leaf TTLs ago, because no leaf can still depend on them.
    private func pruneRoots() {
        guard let settings = try? CAProviderSettings(connect.configuration?.config) else { return }
        let limit = leader.clock - settings.leafCertTTL * 2
        let kept = connect.roots.filter { root in root.rotatedOutAt.map { $0 >= limit } ?? true }
        guard kept.count < connect.roots.count else { return }
        leader.propose(.connect([.setRoots(kept, expectedIndex: connect.rootsIndex)]))
    }
}

extension Agent {
    var authority: CertificateAuthority? { server?.leadership?.routine() }
}
