// SPDX-License-Identifier: MIT

/// The fault `trigger`, which waits for a request and then acts like a wire rule, or starts another fault.
extension World {
    /// The time after which TCP gives up on a connection whose packets are lost.
    private static let halfOpenTimeout = Duration.seconds(900)
    /// The time by which the timeout of a correct client may exceed the longest wait of its query.
    private static let timeoutMargin = Duration.seconds(60)
    /// Not zero, because a replay would run such an event before the other inputs of the same instant.
    private static let nextInstant = Duration.nanoseconds(1)
    /// The time for a new holder to check its lock and start work. After an earlier pause, it would notice the loss.
    private static let lockCheckTime = Duration.milliseconds(100)
    /// The duration of a reload with 20 services on a busy machine (Consul 1.22.7).
    private static let reloadTime = Duration.milliseconds(50)

    /// Lets a trigger act on a new request. Returns true if Consul must not get the request.
    func fireTrigger(onArrivalOf request: Request, id: RequestID, at agent: Int) -> Bool {
        guard let match = fireTrigger(for: request, id: id, at: agent, isArriving: true) else { return false }
        intercept(request, id: id, at: agent, with: [match], isNew: true)
        return true
    }

    /// Lets triggers act on the successful responses among these effects, before wire rules apply to them.
    func fireTriggers(onResponsesIn effects: [Effect]) {
        for case .respond(let id, let response) in effects {
            guard let (request, agent) = wire.waiting[id], response.isSuccess(for: request),
                let match = fireTrigger(for: request, id: id, at: agent, isArriving: false)
            else {
                continue
            }

            wire.interceptions[id] = makeInterception(of: request, id: id, at: agent, with: [match])
        }
    }

    /// Returns true if `half_open` has broken the request's connection.
    func isHalfOpen(_ id: RequestID) -> Bool {
        guard let match = wire.interceptions[id]?.matches.first else { return false }
        return match.serial == 0 && match.rule == Fault.TriggerAction.halfOpen.rawValue
    }

    /// Lets a new trigger act on a blocking query that is already parked.
    func scheduleTriggerForParkedQueries(_ trigger: FaultID) -> EventID {
        cluster.schedule(after: Self.nextInstant, owner: self) { world in
            for id in world.wire.waiting.keys.inOrder where world.cluster.requests.open.contains(id) {
                if let (request, agent) = world.wire.waiting[id],
                    let match = world.fireTrigger(for: request, id: id, at: agent, isArriving: true, only: trigger)
                {
                    return world.intercept(request, id: id, at: agent, with: [match], isNew: false)
                }
            }
        }
    }

    /// The time until every client with a timeout has noticed its half-open connection. A test must wait that long
    /// after its random faults, or it would blame a client for a long `wait`.
    var timeUntilHalfOpenQueriesAreOverdue: Duration {
        let queries = wire.interceptions.keys.filter(isHalfOpen).compactMap { cluster.journal.open($0) }
        return queries.map { $0.at + $0.longestWait + min($0.longestWait, Self.timeoutMargin) - cluster.now }.reduce(
            .zero,
            max
        )
    }

    /// Fires the oldest trigger that waits for this request. Returns what happens to the request itself, if anything.
    private func fireTrigger(
        for request: Request,
        id: RequestID,
        at agent: Int,
        isArriving: Bool,
        only trigger: FaultID? = nil
    ) -> WireRuleTable.Match? {
        guard agent < Instance.first, !request.isOwn, !id.isFrom(.agent) else { return nil }

        for armed in cluster.faults.active where trigger == nil || armed.id == trigger {
            guard case .armed(let skip, let requestClass) = armed.progress,
                case .trigger(let action, let moment, _, let lasting, _, _) = armed.fault,
                action.actsOnArrival == isArriving, moment.matches(request),
                armed.agents.isEmpty || armed.affects(agent), requestClass?.contains(request) != false,
                applies(action, to: request, at: cluster.agents[agent], of: armed)
            else {
                continue
            }
            guard skip == 0 else {
                cluster.faults[armed.id]?.progress = .armed(requestsToSkip: skip - 1, requestClass)
                continue
            }

            // Whole milliseconds are easier to read in a report.
            let timeLeft = armed.until.map { Duration.milliseconds(($0 - cluster.now).milliseconds) }
            let duration = timeLeft.map { min(lasting, max(Self.nextInstant, $0)) } ?? lasting
            var rule = WireRule(name: action.rawValue)
            rule.actions = fire(armed, action, for: duration, request, id: id, at: agent)
            guard !rule.actions.isEmpty, let plan = try? WirePlan(rule, checksValues: false) else { return nil }
            return WireRuleTable.Match(rule: rule.name, serial: 0, plan: plan, isOfScheduledTrigger: armed.id.hasOwner)
        }

        return nil
    }

    private func applies(
        _ action: Fault.TriggerAction,
        to request: Request,
        at agent: Agent,
        of trigger: ActiveFault
    ) -> Bool {
        switch action {
        case .lateWrite:
            return request.method != .get && (request.rawPath.hasPrefix("/v1/kv/") || request.rawPath == "/v1/txn")
        case .halfOpen:
            // Only a simulation test can wait for the client's timeout after its faults.
            let endsInTime = trigger.until.map { request.query.longestWait <= $0 - cluster.now } ?? true
            return request.blockingIndex != nil && (endsInTime || cluster.faults.isPartOfRun)
        case .reload:
            // A single `-dev` agent would lose its registrations, which no production agent does.
            return request.rawPath.hasPrefix("/v1/agent/") && cluster.links[agent.machine] == .running
                && (agent.local.settings.persists || !trigger.id.hasOwner)
        case .pause where trigger.id.hasOwner, .crash where trigger.id.hasOwner:
            // In a schedule, the other processes get the chance to overtake a frozen one.
            return !cluster.faults.active.contains {
                guard case .trigger(.pause, _, _, _, _, _) = $0.fault else { return false }
                return !$0.isArmed
            }
        default:
            return true
        }
    }

    /// Replaces an armed trigger with one that lasts as long as its action. Returns the actions for the request.
    private func fire(
        _ armed: ActiveFault,
        _ action: Fault.TriggerAction,
        for duration: Duration,
        _ request: Request,
        id requestID: RequestID,
        at agent: Int
    ) -> [WireAction] {
        let id = armed.id
        let process = request.sender.flatMap { cluster.applications.named($0.process) }
        let target = action == .partition || action == .reload ? agent : process?.number ?? agent
        let lifetime = action.takesTime ? duration : nil

        let holders = action == .lateWrite ? serverProcesses(near: agent) : []
        var fired = ActiveFault(id: id, injection: Injection(armed.fault, lifetime: lifetime), since: cluster.now)
        fired.setAgents([target])
        fired.expiry = cluster.schedule(after: lifetime ?? Self.nextInstant, owner: self) { world in
            world.sendLate(request, id: requestID, from: agent, heldBy: holders)
            world.end(id)
        }
        cluster.undo(id)
        cluster.faults.scheduledFaultCount += id.hasOwner ? 1 : 0
        let state = cluster.register(fired)
        onTrigger?(state, request, agent)

        let selector = AgentSelector.named(cluster.name(of: target))
        let hasNoRPC = id.hasOwner && cluster.agents[agent].servesAlone(request.rawPath)
        let part: Fault
        switch action {
        case .failResponse where hasNoRPC: return [.reset()]
        case .reject, .lateWrite, .failResponse: return [.rpcError]
        case .halfOpen: return [.delay(Self.halfOpenTimeout), .reset()]
        case .loseResponse: return [.reset()]
        case .delayResponse: return [.delay(duration)]
        case .reload:
            cluster.reloadDefinitions(of: cluster.agents[agent], takingAtLeast: Self.reloadTime)
            cluster.journal.recordFaultEffect(on: requestID, .lostState)
            return []
        case .lag: part = .lag(.followers, by: .time(duration))
        case .pause: part = .pause(selector)
        case .crash: part = .crash(selector)
        case .partition: part = .partition([[selector]])
        }

        // The cluster must not change while its effects are being taken.
        var delay = Self.nextInstant
        if process != nil, case .trigger(.pause, .lock, _, _, _, _) = armed.fault, duration > Self.lockCheckTime {
            delay = Self.lockCheckTime
        }

        let timer = cluster.schedule(after: delay, owner: self) {
            _ = try? $0.start(Injection(part), as: id.child(1), isPart: true)
        }
        cluster.faults[id]?.nextChild = timer
        return []
    }

    private struct ServerProcess: Equatable {
        let agent: Int
        let incarnation: Int
    }

    /// Returns the live processes of the servers in an agent's datacenter.
    private func serverProcesses(near agent: Int) -> [ServerProcess] {
        let datacenter = cluster.agents[agent].identity.datacenter
        return cluster.serverAgents
            .filter { $0.identity.datacenter == datacenter && cluster.links[$0.machine] != .dead }
            .map { ServerProcess(agent: $0.number, incarnation: $0.incarnation) }
    }

    /// Executes a write that has waited in a server's socket. It is lost if all possible holders have exited.
    private func sendLate(_ request: Request, id: RequestID, from agent: Int, heldBy holders: [ServerProcess]) {
        guard let holder = serverProcesses(near: agent).first(where: holders.contains) else { return }

        var request = request
        if request.sentToken.isEmpty {
            request.headers[.consulToken] = cluster.agents[agent].tokens.user
        }
        dispatchWithoutClient(request, at: holder.agent, continuing: id)
    }
}

extension Response {
    /// False for an error, a lost CAS and a lock that was not acquired. A read of a missing key has succeeded.
    fileprivate func isSuccess(for request: Request) -> Bool {
        if request.method == .get {
            return status.code == 200 || status.code == 404
        }
        return status.code == 200 && !body.starts(with: "false".utf8)
    }
}
