// SPDX-License-Identifier: MIT

/// An event for an agent's `LocalAgent`, such as the result of a write.
indirect enum LocalEvent: Sendable {
    case input(LocalAgent.Input)
    case wrote(LocalWrite, LocalWrite.Outcome)
}

/// Performs the effects of each agent's `LocalAgent`, which holds its services and checks.
extension Cluster {
    /// Modifies an agent's local state, then performs the resulting effects.
    @discardableResult
    func withLocal<Result, Failure>(
        of agent: Agent,
        _ body: (inout LocalAgent) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        defer { perform(agent.local.takeEffects(), of: agent) }
        if agents.count > LocalAntiEntropy.scaleThreshold {
            agent.local.antiEntropy.clusterSize = membership.memberCount(seenBy: agent)
        }
        return try body(&agent.local)
    }

    /// Makes a client agent sync with the catalog soon. Does nothing without a leader, because the sync would fail and
    /// the next leader triggers one anyway.
    ///
    /// Most restarted agents see a server before their first sync, so that sync isn't delayed (18 of 23 real agents in
    /// measurements).
    func serverCameUp(at agent: Agent, isFirst: Bool) {
        guard serverAgents.contains(where: { $0.isLeader && $0.identity.datacenter == agent.identity.datacenter })
        else {
            return
        }

        let isReady = isFirst && agent.incarnation > 1 && random.gossip.chance(Ratio(4, in: 5))
        // A rejected agent sees the servers while its first sync is still failing, which would cancel a restart.
        let restarts = isReady && !membership.isRejected(agent)
        withLocal(of: agent) {
            restarts ? $0.restartSync(after: .zero, at: now) : $0.serverCameUp(at: now)
        }
    }

    private func handle(_ event: LocalEvent, at agent: Agent) {
        switch event {
        case .input(let input):
            if case .timer(let timer) = input {
                agent.localTimers[timer] = nil
            }
            deliverLocalInput(input, to: agent)
        case .wrote(let write, let outcome):
            withLocal(of: agent) { $0.writeCompleted(write, outcome, at: now) }
            if !agent.local.isSyncing {
                syncEnded(at: agent)
            }
        }
    }

    /// Schedules an event for an agent's `LocalAgent`, by default right after the current event.
    @discardableResult
    func schedule(_ event: LocalEvent, to agent: Agent, at time: Instant? = nil) -> EventID {
        machines.runAfter((time ?? now) - now, at: agent) { cluster in cluster.handle(event, at: agent) }
    }

    private func perform(_ effects: [LocalEffect], of agent: Agent) {
        for effect in effects {
            switch effect {
            case .schedule(let timer, let deadline):
                cancel(timer, of: agent)
                agent.localTimers[timer] = machines.setTimer(after: max(.zero, deadline - now), at: agent) { cluster in
                    cluster.handle(.input(.timer(timer)), at: agent)
                }
            case .cancel(let timer):
                cancel(timer, of: agent)
            case .write(let write):
                send(write, from: agent)
            case .readCatalog(let token):
                readCatalog(from: agent, as: token)
            case .readAlias(let run, let node, let token, let minIndex):
                readAlias(run, node: node, as: token, minIndex: minIndex, of: agent)
            case .readServiceConfig(let run, let request, let minIndex):
                readCentralConfig(request, from: agent, minIndex: minIndex) { cluster, result in
                    cluster.schedule(.input(.readServiceConfig(run, result)), to: agent)
                }
            case .probe(let run, let type):
                probe(run, type, of: agent)
            case .cancelProbe(let run):
                cancelProbe(run, of: agent)
            case .touch(let service):
                parked.touch(.local(agent: agent.number, service: nil))
                if let service {
                    parked.touch(.local(agent: agent.number, service: service))
                }
            case .log(let level, let line):
                log(level, line, of: agent)
            case .file(let file):
                agent.disk.apply(file)
                self.effects.append(.file(agent: agent.number, file))
            }
        }
    }

    private func cancel(_ timer: LocalTimer, of agent: Agent) {
        if let id = agent.localTimers.removeValue(forKey: timer) {
            machines.cancel(id)
        }
    }

    private func send(_ write: LocalWrite, from agent: Agent) {
        // The settings from configuration entries can make a gateway invalid.
        if let validationErrors = write.service?.validationErrors(agent.identity.release), !validationErrors.isEmpty {
            schedule(.wrote(write, .failed(GoMultiError.text(validationErrors))), to: agent)
            return
        }

        self.write(
            command(for: write, of: agent),
            from: agent,
            as: token(for: write, of: agent)
        ) { cluster, result in
            cluster.complete(write, with: result, at: agent)
        }
    }

    private func complete(_ write: LocalWrite, with result: Result<CommandResult, ConsulError>, at agent: Agent) {
        guard let outcome = outcome(result, of: write, from: agent) else {
            return afterTokenLookup(at: agent) { $0.complete(write, with: result, at: agent) }
        }

        if case .service(let id) = write.target, let instance = instances.instance(withServiceID: id, at: agent.number)
        {
            instance.registrationError = result.errorMessage
            instance.isRegistrationDenied = if case .denied = outcome { true } else { false }
        }
        schedule(.wrote(write, outcome), to: agent)
    }

    /// Returns the token for a write. Consul deregisters with the agent's token, which may lack the permission, so the
    /// simulation's own registrations are removed with the token that added them.
    private func token(for write: LocalWrite, of agent: Agent) -> String {
        let original: String? =
            switch write.target {
            case .removedService(let id): agent.local.state.services[id]?.token
            case .removedCheck(let id): agent.local.state.checks[id]?.token
            case .node, .service, .check: nil
            }

        return original == simulationToken ? simulationToken : write.token
    }

    /// Converts the result of a write to the outcome that `LocalAgent` expects. Returns nil if the agent has to look up
    /// the token first, to name it in the log.
    private func outcome(
        _ result: Result<CommandResult, ConsulError>,
        of write: LocalWrite,
        from agent: Agent
    ) -> LocalWrite.Outcome? {
        switch result {
        case .success(.rejected(let message)):
            return .failed(message)
        case .success:
            return .done
        case .failure(let error) where write.target.isGone(after: error):
            return .done
        case .failure(let error) where error.status == .forbidden:
            var accessor = ""
            do throws(ConsulError) {
                accessor = try authorizer(for: write.token, at: agent).accessorID
            } catch {
                guard error != .tokenLookupPending else { return nil }
            }

            let (metric, label) = write.target.blocked
            agent.metrics.count(metric, [label], at: now)
            return .denied(accessor: Authorizer.logName(ofAccessor: accessor))
        case .failure(let error):
            return .failed(error.message)
        }
    }

    private func command(for write: LocalWrite, of agent: Agent) -> Command {
        switch write.target {
        case .removedService(let id):
            return .deregister(DeregisterCommand(node: agent.local.node.name, serviceID: id))
        case .removedCheck(let id):
            return .deregister(DeregisterCommand(node: agent.local.node.name, checkID: id))
        case .node, .service, .check:
            return .register(
                RegisterCommand(
                    node: agent.local.node,
                    skipNodeUpdate: write.skipsNodeUpdate,
                    service: write.service,
                    checks: write.checks
                )
            )
        }
    }
}

extension LocalWrite.Target {
    /// Returns true if a removal failed because the catalog does not have the service or check.
    fileprivate func isGone(after error: ConsulError) -> Bool {
        switch self {
        case .removedService: error.message.contains("Unknown service")
        case .removedCheck: error.message.contains("Unknown check")
        case .node, .service, .check: false
        }
    }

    /// The metric and label that count writes of this kind denied by ACLs.
    fileprivate var blocked: (Metric.Event, String) {
        switch self {
        case .node: (.aclBlockedRegistration, "node")
        case .service: (.aclBlockedRegistration, "service")
        case .check: (.aclBlockedRegistration, "check")
        case .removedService: (.aclBlockedDeregistration, "service")
        case .removedCheck: (.aclBlockedDeregistration, "check")
        }
    }
}

/// Agents' own reads of the catalog.
extension Cluster {
    /// The maximum staleness that a full sync requests. Servers respond even if their state is older.
    private static let fullSyncMaxStale = Duration.seconds(2)

    /// Reads the agent's own node from the catalog, and passes it to the `LocalAgent`.
    func readCatalog(from agent: Agent, as token: String) {
        let name = agent.local.node.name
        read(
            from: agent,
            as: token,
            "Catalog.NodeServiceList",
            maxStale: Self.fullSyncMaxStale
        ) { (read) throws(ConsulError) in
            let catalog = read.store.catalog
            let authorizer = try read.authorizer()
            let isVisible = authorizer.allows(.read, .node(name))
            let services = isVisible ? catalog.services(onNode: name).map(\.value.service) : []
            let view = CatalogNodeView(
                node: isVisible ? catalog.node(named: name)?.value : nil,
                services: authorizer.visible(services).elements,
                checks: authorizer.visible(catalog.checks(onNode: name).map(\.value)).elements
            )

            return (view, 0)
        } completed: { cluster, outcome in
            cluster.schedule(.input(.readCatalog(outcome.map { $0.0 })), to: agent)
        }
    }

    /// The longest wait of an alias check's blocking query. A service without checks doesn't wake that query, so the
    /// alias notices its registration or removal only then.
    private static let aliasMaxWait = Duration.seconds(60)

    /// Reads a node's checks for an alias check. Waits for a change if there is none since `minIndex`.
    func readAlias(_ run: CheckRun, node: String, as token: String, minIndex: UInt64, of agent: Agent) {
        let serviceID = agent.local.runners[run]?.type.aliasService ?? ""
        let purpose = "Health.NodeChecks"
        read(from: agent, as: token, purpose, minIndex: minIndex, maxWait: Self.aliasMaxWait) {
            (read) throws(ConsulError) in
            let catalog = read.store.catalog
            let checks = catalog.nodeChecks(node, watch: &read.watch)
            let authorizer = try read.authorizer()
            let result = LocalAgent.AliasedNode(
                checks: authorizer.visible(checks.value.map(\.value)).elements,
                hasService: Self.aliasFinds(serviceID, onNode: node, in: catalog, authorizer),
                index: checks.index
            )

            return (result, checks.index)
        } completed: { cluster, outcome in
            // The blocking query timed out without a change.
            if minIndex > 0,
                case .success(let (result, index)) = outcome,
                index <= minIndex,
                agent.local.runners[run]?.foundAliasedService == result.hasService
            {
                return cluster.readAlias(run, node: node, as: token, minIndex: minIndex, of: agent)
            }

            cluster.schedule(.input(.readAlias(run, outcome.map { $0.0 })), to: agent)
        }
    }

    /// Returns true if an alias check considers its service to exist. If the node is missing, or the token may not read
    /// it, Consul assumes that the service exists (`checkServiceExistsOnRemoteServer`).
    private static func aliasFinds(
        _ id: String,
        onNode name: String,
        in catalog: Catalog,
        _ authorizer: Authorizer
    ) -> Bool {
        guard let node = catalog.node(nameOrID: name),
            authorizer.allows(.read, .node(node.name))
        else {
            return true
        }
        guard let service = catalog.service(id, onNode: node.name)?.value.service else { return false }
        return service.id.hasSameBytes(as: id) && service.isVisible(to: authorizer)
    }

    /// Reads a service's central configuration, and caches it.
    func readCentralConfig(
        _ request: CentralConfigRequest,
        from agent: Agent,
        minIndex: UInt64 = 0,
        completed: @escaping ClusterCompletion<CentralConfig>
    ) {
        let purpose = "ConfigEntry.ResolveServiceConfig"
        read(from: agent, as: request.token, purpose, minIndex: minIndex) { (read) throws(ConsulError) in
            try read.authorizer().require(.read, .service(request.query.service))
            do throws(FormatError) {
                let (config, index) = try read.store.serviceConfig(request.query, watch: &read.watch)
                return (CentralConfig(config: config, index: index), index)
            } catch {
                throw .internal(error.message)
            }
        } completed: { cluster, outcome in
            if case .success(let (config, _)) = outcome {
                agent.centralConfigs.insert(config, for: request)
            }
            completed(cluster, outcome.map { $0.0 })
        }
    }

    // MARK: Probes of health checks

    func probe(_ run: CheckRun, _ type: CheckType, of agent: Agent) {
        guard let runner = agent.local.runners[run] else { return }

        let settings = agent.configuration
        let ownName = settings.server.serverName.isEmpty ? agent.identity.nodeName : settings.server.serverName
        let usesAgentTLS = settings.agent.enableAgentTLSForChecks
        let wanted = ProbeRequest(
            type,
            kind: runner.kind,
            outputMaxSize: runner.outputMaxSize,
            usesAgentTLS: usesAgentTLS,
            defaultServerName: usesAgentTLS && !agent.identity.release.has(.checkServerName) ? ownName : ""
        )

        guard var request = wanted else {
            let input = LocalAgent.Input.probed(run, ProbeResult(status: .critical, output: type.dockerFailure))
            schedule(.input(input), to: agent)
            return
        }

        if let (result, time) = checked(&request, for: run.checkID, by: agent) {
            let input = LocalAgent.Input.probed(run, result)
            schedule(.input(input), to: agent, at: now + time)
            return
        }

        let id = probes.begin(for: Probes.Purpose(agent: agent.number, run: run))
        effects.append(.probe(id, request))
    }

    func cancelProbe(_ run: CheckRun, of agent: Agent) {
        guard let id = probes.cancel(for: Probes.Purpose(agent: agent.number, run: run)) else { return }
        effects.append(.cancelProbe(id))
    }

    /// Passes a probe's result to its check. Ignores the result of a cancelled probe.
    func probed(_ id: ProbeID, _ result: ProbeResult) {
        guard let purpose = probes.end(id) else { return }

        let agent = agents[purpose.agent]
        if agent.local.runners[purpose.run] != nil, result.interruption != .unsupported {
            journal.onProbe?(
                CheckReport(
                    agent: purpose.agent,
                    checkID: purpose.run.checkID,
                    isCritical: result.status == .critical,
                    isFromService: result.isErrorResponse,
                    output: result.output
                )
            )
        }
        deliverLocalInput(.probed(purpose.run, result), to: agent)
    }
}

extension Cluster {
    /// Replaces an agent's tokens with the configured ones, and with the stored ones if token persistence is enabled.
    func loadTokens(of agent: Agent) {
        let acl = agent.configuration.acl
        agent.tokens = acl.tokens
        defer { agent.server?.leadership?.aclReplicator?.tokensChanged() }
        guard acl.enableTokenPersistence, let file = agent.disk.file(AgentTokens.fileName) else { return }

        agent.tokens.load(file)
        for kind in AgentTokens.Kind.allCases where agent.tokens.setOverAPI.contains(kind) && acl.tokens[kind] != "" {
            let message =
                "\"\(kind.rawValue)\" token present in both the configuration and persisted token store, "
                + "using the persisted token"
            log(.warn, AgentLog.Line("agent", message), of: agent)
        }
    }

    /// Sets one of an agent's own tokens, and saves it if token persistence is enabled.
    func setToken(_ kind: AgentTokens.Kind, to token: String, of agent: Agent) throws(ConsulError) {
        let isNew = agent.tokens.set(kind, to: token)
        agent.server?.leadership?.aclReplicator?.tokensChanged()
        if isNew, kind == .user || kind == .agent {
            withLocal(of: agent) { $0.serverCameUp(at: now) }
        }

        guard agent.configuration.acl.enableTokenPersistence else { return }

        do throws(ConsulError) {
            try agent.local.checkDiskSpace(.data, id: AgentTokens.fileName)
        } catch {
            withLocal(of: agent) { $0.log(.warn, "failed to persist tokens", ["error": error.message]) }
            throw .internal("Failed to persist tokens - \(error.message)")
        }

        let file = LocalFile.write(.data, id: AgentTokens.fileName, agent.tokens.file)
        withLocal(of: agent) { $0.emit(.file(file)) }
    }
}

/// The file with which an administrator who has lost all tokens can bootstrap access control again
/// (`acl-bootstrap-reset` in the data directory, `consul agent/consul/acl_endpoint.go fileBootstrapResetIndex`).
extension Cluster {
    private static let resetFile = "acl-bootstrap-reset"

    /// Returns the index in an agent's file, or nil if there is no valid file. If the index matches, the file is
    /// removed, so that it works only once.
    func takeBootstrapReset(of agent: Agent, matching wanted: UInt64) -> UInt64? {
        let file = readDataFile?(agent.number, Self.resetFile) ?? agent.disk.file(Self.resetFile)
        guard let file else { return nil }

        let digits = file.drop { $0 == UInt8(ascii: " ") }.prefix { $0.isASCIIDigit }
        guard let index = UInt64(String(decoding: digits, as: UTF8.self)) else {
            log(
                .error,
                AgentLog.Line("agent.server.acl", "failed to parse bootstrap reset index path"),
                of: agent
            )
            return nil
        }

        if index == wanted {
            withLocal(of: agent) { $0.emit(.file(.remove(.data, id: Self.resetFile))) }
        }

        return index
    }
}
