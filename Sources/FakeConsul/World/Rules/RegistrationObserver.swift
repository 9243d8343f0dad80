// SPDX-License-Identifier: MIT

/// Checks the services and TTL checks of one start of a process. They must stay registered, complete and healthy.
final class RegistrationObserver {
    private struct Service {
        let name: String
        var id: String
        var agent: Int
        var attemptedAt: Instant
        /// The optional parts of the registration that the agent has had, such as `port`.
        var fields: [String] = []
        var checkCount = 0
        /// True if the agent had all of that at the latest attempt, which is then a deliberate update.
        var isUpdate = true
        /// The ID under which the client had registered the same instance before an error.
        var formerID: String?
    }

    private struct Heartbeat {
        let checkID: String
        var agent: Int
        var attempts: Rhythm
        var lastSuccess: Instant?
        /// The journal's number of the latest heartbeat that has ended.
        var request: UInt64?
        /// The number of heartbeats in a row that got 404, and the time of the first.
        var unknown: (count: Int, since: Instant)?
        /// The number of heartbeats in a row that came after the TTL; nil until there was a second one.
        var lateCount: Int?
    }

    private unowned let client: ObservedClient
    private var services: [Service] = []
    private var heartbeats: [Heartbeat] = []
    private var hasRegistered = false
    private var lastAgent: Int?

    /// A run doesn't wait for the heartbeats of a longer TTL.
    private static let maxAwaitedTTL = Duration.seconds(120)

    init(_ client: ObservedClient) {
        self.client = client
    }

    private func local(_ agent: Int) -> LocalAgent {
        client.checker.cluster.agents[agent].local
    }

    // MARK: Events

    func started(_ request: ObservedRequest) {
        let agent = request.record.agent
        lastAgent = agent

        switch request.access.operations.first {
        case .updateCheck(let id, let isCritical)?:
            startHeartbeat(of: id, by: request.record)
            client.checker.record(
                CheckReport(agent: agent, checkID: id, isCritical: isCritical, isFromService: true, output: "")
            )
        case .registerService(let id, let name)?:
            startRegistration(of: id, named: name, at: agent)
        case .deregisterService(let id)?:
            // Any client may remove the service, such as a script that stops the process.
            for other in client.checker.clients {
                other.registrations.giveUp(service: id, at: agent)
            }
        case .deregisterCheck(let id)?:
            heartbeats.removeAll { $0.checkID == id }
            client.checks.forget(check: id)
            if let index = services.firstIndex(where: { $0.id == local(agent).state.check(id)?.serviceID }) {
                services[index].checkCount -= 1
            }
        default:
            break
        }
    }

    func ended(_ request: ObservedRequest) {
        switch request.access.operations.first {
        case .updateCheck(let id, _)?:
            endHeartbeat(of: id, by: request.record)
        case .registerService(let id, _)? where request.hasSucceeded:
            for index in services.indices where services[index].id == id {
                recordParts(ofServiceAt: index, replacingEarlierOnes: services[index].isUpdate)
            }
        case .readService(let name, _)? where client.isProcess:
            checkLookup(of: name)
        case .registerCheck? where request.hasSucceeded:
            for index in services.indices {
                recordParts(ofServiceAt: index, replacingEarlierOnes: false)
            }
        default:
            break
        }
    }

    /// Consul returns an empty list for an ID, which a published service registry takes for passing checks.
    private func checkLookup(of name: String) {
        guard let own = services.first(where: { $0.id == name }),
            !services.contains(where: { $0.name.lowercased() == name.lowercased() })
        else { return }

        let behavior = "looks up its own service ID \(name.withShortIDs), but Consul expects the name, \(own.name)"
        client.checker.report(client.finding(.sendsFailingRequests, behavior).about(own.name).asWarning)
    }

    private func recordParts(ofServiceAt index: Int, replacingEarlierOnes: Bool) {
        if replacingEarlierOnes {
            services[index].fields = []
            services[index].checkCount = 0
        }

        let service = services[index]
        services[index].fields = (fields(of: service) + service.fields).unique
        services[index].checkCount = max(checks(of: service).count, service.checkCount)
    }

    private func startRegistration(of id: String, named name: String, at agent: Int) {
        hasRegistered = true
        let known =
            services.firstIndex { $0.id == id }
            ?? services.firstIndex {
                $0.name == name && (client.hasFailed(since: $0.attemptedAt) || entry(of: $0) == nil)
            }
        guard let known else {
            if services.count < ObservedClient.maxEntries {
                services.append(Service(name: name, id: id, agent: agent, attemptedAt: client.now))
            }
            return
        }

        let old = services[known]
        services[known].isUpdate = missingPart(of: old) == nil
        services[known].id = id
        services[known].agent = agent
        services[known].attemptedAt = client.now
        if old.id != id, entry(of: old) != nil, checks(of: old).allSatisfy({ $0.runner.reapAfter == nil }) {
            services[known].formerID = old.id
        }
    }

    private func startHeartbeat(of id: String, by record: JournalRecord) {
        let agent = record.agent
        guard let index = heartbeats.firstIndex(where: { $0.checkID == id }) else {
            if heartbeats.count < ObservedClient.maxEntries {
                heartbeats.append(Heartbeat(checkID: id, agent: agent, attempts: Rhythm(at: client.now)))
            }
            return
        }

        let pause = client.now - heartbeats[index].attempts.last
        heartbeats[index].agent = agent
        heartbeats[index].attempts.record(at: client.now, lastFailure: client.lastFailure)
        guard !client.checker.hasHadFaults, client.isProcess, let ttl = local(agent).runners[id, .ttl]?.type.ttl else {
            return
        }

        // A process that is unhealthy for a while is right to leave out its heartbeats.
        heartbeats[index].lateCount = pause >= ttl ? (heartbeats[index].lateCount ?? 0) + 1 : 0
        if heartbeats[index].lateCount == 2 {
            let behavior = "updates \(id) every \(pause.roughText), but its TTL is \(ttl.roughText)"
            let service = local(agent).state.check(id)?.serviceName
            client.checker.report(client.finding(.missesHeartbeats, behavior, by: record).about(service))
        }
    }

    private func endHeartbeat(of id: String, by record: JournalRecord) {
        guard let index = heartbeats.firstIndex(where: { $0.checkID == id }) else { return }

        heartbeats[index].request = record.number
        if record.hasSucceeded {
            heartbeats[index].lastSuccess = client.now
            heartbeats[index].unknown = nil
        } else if record.status == 404, client.lastFailure != nil {
            let unknown = heartbeats[index].unknown ?? (0, client.now)
            heartbeats[index].unknown = (unknown.count + 1, unknown.since)
        }
    }

    func giveUp(service id: String, at agent: Int) {
        services.removeAll { $0.id == id && $0.agent == agent }
        heartbeats.removeAll { heartbeat in
            let owner = local(agent).state.check(heartbeat.checkID)?.serviceID
            return heartbeat.agent == agent && (owner == nil || owner == id)
        }
    }

    func hasService(named name: String) -> Bool {
        services.contains { $0.name == name }
    }

    /// Returns nil unless the client has registered the service.
    func name(ofService id: String, at agent: Int) -> String? {
        services.first { $0.id == id && $0.agent == agent }?.name
    }

    // MARK: The agent's state

    private func entry(of service: Service) -> NodeService? {
        local(service.agent).state.service(service.id)
    }

    /// Maintenance mode is a check without a runner.
    private func checks(of service: Service) -> [(check: HealthCheck, runner: CheckRunner)] {
        let local = local(service.agent)
        return local.state.checks(ofService: service.id).compactMap { check in
            local.runners[check.id].map { (check, $0) }
        }
    }

    private func fields(of service: Service) -> [String] {
        guard let entry = entry(of: service) else { return [] }

        // Tags and metadata often show a role.
        let fields = [
            ("port", entry.defaultPort != 0), ("address", !entry.address.isEmpty),
            ("tags", !client.hasRoles && entry.tags?.isEmpty == false),
            ("metadata", !client.hasRoles && entry.meta?.pairs.isEmpty == false),
        ]
        return fields.filter(\.1).map(\.0)
    }

    private func missingPart(of service: Service) -> (rule: ClientRule, problem: String)? {
        guard entry(of: service) != nil else {
            return (.registersOnce, "does not register \(service.name) again, although its agent lacks it")
        }

        let present = fields(of: service) + (client.hasRoles ? ["tags", "metadata"] : [])
        if let field = service.fields.first(where: { !present.contains($0) }) {
            return (.registersOnce, "has registered \(service.name) again without its \(field)")
        }
        guard checks(of: service).count < service.checkCount else { return nil }
        return (.doesNotRestoreItsChecks, "has registered \(service.name) again without all of its checks")
    }

    // MARK: Obligations

    /// Outside of a process, a service without heartbeats is probably test data.
    private var ownServices: [Service] { client.isProcess || !heartbeats.isEmpty ? services : [] }

    var ongoing: [ClientActivity] {
        let isBeating = heartbeats.contains { $0.attempts.continues(at: client.now) }
        let registered = (client.isProcess || isBeating ? services : []).filter { entry(of: $0) != nil }
        let healthy = registered.filter { checks(of: $0).allSatisfy { $0.check.status != .critical } }
        let ofServices =
            registered.map { client.activity(.service, $0.name) } + healthy.map { client.activity(.health, $0.name) }
        return isBeating ? ofServices + [client.activity(.heartbeats, "")] : ofServices
    }

    var unmet: [Obligation] {
        let ofServices = ownServices.compactMap(obligation)
        return ofServices.isEmpty ? heartbeats.compactMap(obligation) + unregistered : ofServices
    }

    /// The services whose first registration may have found the port closed.
    private var unregistered: [Obligation] {
        guard let failure = client.lastFailure, !hasRegistered, client.isProcess, !client.hasRoles else { return [] }

        return client.expected(.service).filter { !hasAdopted($0.subject) }.map {
            client.obligation(
                .registersOnce,
                $0,
                "does not register \($0.subject) after an error",
                .silence,
                since: failure
            )
        }
    }

    /// Returns true if the agent still has a service from an earlier start, and this one keeps it healthy.
    private func hasAdopted(_ name: String) -> Bool {
        guard let agent = lastAgent else { return false }

        let candidates = local(agent).state.services.pairs.compactMap(\.value.service).filter { $0.name == name }
        return candidates.map { Service(name: name, id: $0.id, agent: agent, attemptedAt: client.now) }.contains {
            service in
            entry(of: service) != nil
                && checks(of: service).allSatisfy { check, runner in
                    check.status != .critical && (runner.kind != .ttl || heartbeats.contains { $0.checkID == check.id })
                }
        }
    }

    private func obligation(toKeep service: Service) -> Obligation? {
        let activity = client.activity(.service, service.name)
        let interval = heartbeats.map(\.attempts.interval).max() ?? .zero
        let since =
            client.isProcess ? client.checker.start : heartbeats.map(\.attempts.last).reduce(service.attemptedAt, max)

        if let (rule, problem) = missingPart(of: service) {
            // Without a fault, the test or an operator has removed it.
            guard client.checker.hasHadFaults else { return nil }

            let rejected = heartbeats.lazy.compactMap(rejectedSince).first
            return client.obligation(
                rule,
                activity,
                problem,
                rejected == nil ? .notGivenUp : .certain,
                since: rejected ?? since,
                ownTime: interval
            )
        }

        if let former = service.formerID.flatMap(local(service.agent).state.service), let current = entry(of: service),
            former.id != current.id, former.port == current.port, former.address == current.address
        {
            let problem = "has registered \(service.name) as \(current.id), but has left \(former.id) behind"
            return client.obligation(.leaksRegistrations, activity, problem, .notGivenUp, since: since)
        }

        return checks(of: service).lazy.compactMap { self.obligation(toPass: $0, $1, of: service, since: since) }.first
    }

    private func obligation(
        toPass check: HealthCheck,
        _ runner: CheckRunner,
        of service: Service,
        since: Instant
    ) -> Obligation? {
        let activity = client.activity(.health, service.name)
        let ttl = runner.type.ttl
        let heartbeat = client.checker.clients.lazy.flatMap(\.registrations.heartbeats).first {
            $0.checkID == check.id && $0.agent == service.agent
        }

        guard client.checker.hasHadFaults else {
            return obligation(toUpdate: check, runner, of: service, by: heartbeat, since: since)
        }

        // Until its TTL is over, a check passes because of a heartbeat from before the failure.
        if runner.kind == .ttl, let heartbeat,
            runner.hasExpired(check) || heartbeat.lastSuccess.map(client.hasFailed) ?? true
        {
            let problem = "has stopped the heartbeats of \(check.id)"
            return client.obligation(
                .doesNotRestoreItsChecks,
                activity,
                problem,
                client.hasRoles ? .suspicion : .notGivenUp,
                since: since,
                ownTime: ttl,
                request: heartbeat.request
            )
        }

        // Only the run without faults shows whether the check should pass. It may probe an instance that has moved.
        guard check.status == .critical, !client.hasRoles,
            runner.kind == .ttl || !client.checker.scheduleFaults.hitInstances,
            client.checker.isOngoing(activity) == true
        else { return nil }
        let problem =
            "leaves \(check.id) critical" + (check.output.isEmpty ? "" : ": " + check.output.shortened(to: 100))
        return client.obligation(
            .doesNotRestoreItsChecks,
            activity,
            problem,
            .silence,
            since: since,
            ownTime: ttl + runner.type.interval
        )
    }

    /// Without faults, a process must update a TTL check in time.
    private func obligation(
        toUpdate check: HealthCheck,
        _ runner: CheckRunner,
        of service: Service,
        by heartbeat: Heartbeat?,
        since: Instant
    ) -> Obligation? {
        guard runner.kind == .ttl, client.isProcess else { return nil }
        let activity = client.activity(.health, service.name)
        let ttl = runner.type.ttl
        let lateCount = heartbeat?.lateCount
        let isReported = lateCount.map { $0 >= 2 } ?? false
        if runner.hasExpired(check), !isReported {
            let proof: Obligation.Proof = lateCount == nil ? .certain : .suspicion
            return client.obligation(
                .missesHeartbeats,
                activity,
                "lets the TTL of \(check.id) expire",
                proof,
                since: heartbeat?.attempts.last ?? service.attemptedAt
            )
        }

        guard lateCount == nil || lateCount == 1, ttl <= Self.maxAwaitedTTL else { return nil }
        let problem = "has not shown that it updates \(check.id) in time"
        let last = heartbeat?.attempts.last ?? since
        return client.observation(for: .missesHeartbeats, problem, until: last + ttl + .seconds(1))
    }

    /// Returns the start of the 404s that the client still gets; nil if it doesn't.
    private func rejectedSince(_ heartbeat: Heartbeat) -> Instant? {
        guard let (count, since) = heartbeat.unknown, count > 1, client.checker.hasHadFaults else { return nil }
        return client.now - heartbeat.attempts.last <= (heartbeat.attempts.last - since) * 2 / (count - 1) ? since : nil
    }

    /// Covers the checks of a node, and those from an agent's configuration.
    private func obligation(toContinue heartbeat: Heartbeat) -> Obligation? {
        let id = heartbeat.checkID
        if let since = rejectedSince(heartbeat), services.isEmpty || heartbeat.lastSuccess != nil {
            return client.obligation(
                .registersOnce,
                client.activity(.heartbeats, ""),
                "ignores the 404 for its check \(id)",
                .certain,
                since: since
            )
        }

        guard services.isEmpty, !client.hasRoles, heartbeat.lastSuccess.map(client.hasFailed) == true else {
            return nil
        }
        let problem = "has stopped the heartbeats of \(id)"
        return client.obligation(
            .doesNotRestoreItsChecks,
            client.activity(.heartbeats, ""),
            problem,
            .silence,
            since: heartbeat.attempts.last,
            ownTime: heartbeat.attempts.interval,
            request: heartbeat.request
        )
    }
}
