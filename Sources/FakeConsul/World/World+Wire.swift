// SPDX-License-Identifier: MIT

/// The requests that wire rules affect, or may yet affect. The rules are in the fault table.
struct Wire {
    var interceptions: [RequestID: WireInterception] = [:]
    /// The in-flight requests that no rule has matched, with their agents. A new rule or a trigger may apply to them.
    var waiting: [RequestID: (request: Request, agent: Int)] = [:]

    mutating func removeCompleted(after effect: Effect) {
        switch effect {
        case .respond(let id, _), .end(let id), .hangUp(let id, _, _), .drop(let id):
            waiting.removeValue(forKey: id)
        case .refuseConnections(let agent), .closePort(let agent):
            waiting = waiting.filter { $0.value.agent != agent }
        default:
            break
        }
    }
}

/// A request that matched a rule. It is kept until the client has its response.
struct WireInterception {
    enum Phase: Equatable {
        /// The rule with this serial keeps the request from Consul for now.
        case held(by: UInt64)
        /// Consul is working on the request.
        case dispatched
        /// The request never gets a response.
        case hanging
        /// The response is ready, and is being delayed or sent slowly.
        case responding
    }

    /// The rules that apply, in order. Never empty.
    var matches: [WireRuleTable.Match]
    var request: Request
    let agent: Int
    var phase = Phase.dispatched
    /// The response that replaces Consul's.
    var substitute: Response?
    var timer: EventID?

    var plan: WirePlan { matches.dropFirst().reduce(matches[0].plan) { $1.plan.following($0) } }
    /// True while the client waits for Consul's own response.
    var awaitsConsul: Bool { phase == .dispatched && substitute == nil }
    var blocks: Bool { request.blockingIndex != nil || request.query.has("hash") }
}

extension Sequence<RequestID> {
    /// The requests in the order in which rules process them.
    var inOrder: [RequestID] { sorted { ($0.slot, $0.serial) < ($1.slot, $1.serial) } }
}

extension World {
    // MARK: Rules

    var isWireIdle: Bool {
        cluster.faults.rules.isEmpty && wire.interceptions.isEmpty && !cluster.faults.hasArmedTrigger
    }

    /// Adds the rule of a fault after the others.
    func addRule(_ rule: WireRule, as fault: inout ActiveFault) throws(FakeConsulError) {
        try rule.match.check(among: cluster.agents.map(\.name), cluster.instances.all.map(\.name))
        var rule = rule
        if rule.name.isEmpty {
            rule.name = fault.id.description
        }

        let entry = try cluster.faults.rules.add(rule, random: cluster.random.fork("wire"))
        fault.progress = .rule(serial: entry.serial)
        if rule.match.agent != nil {
            fault.setAgents(receivers.filter { rule.match.appliesTo(cluster.name(of: $0)) })
        }

        if entry.refuses {
            updateListeners()
        }
    }

    /// Applies a new rule to the requests that Consul already has. Its fault must be registered, or they don't count as
    /// affected.
    func applyRuleToRequestsInFlight(_ serial: UInt64) {
        var waiting = wire.waiting
        for (id, interception) in wire.interceptions where interception.awaitsConsul && !interception.plan.isFinal {
            waiting[id] = (interception.request, interception.agent)
        }

        for id in waiting.keys.inOrder where cluster.requests.open.contains(id) {
            if let (request, agent) = waiting[id] {
                applyRules(request, id: id, at: agent, only: serial)
            }
        }
    }

    /// Removes a rule. Requests that it left hanging are reset, and responses that it delayed still arrive. Later
    /// responses are not affected.
    func removeRule(_ serial: UInt64) {
        guard let entry = cluster.faults.rules.remove(serial: serial) else { return }

        if entry.refuses {
            updateListeners()
        }

        let affected = wire.interceptions.filter { $0.value.matches.contains { $0.serial == serial } }
        for id in affected.keys.inOrder {
            guard let interception = wire.interceptions[id] else { continue }

            if case .held(let holder) = interception.phase {
                if holder == serial {
                    endHold(of: id)
                } else if entry.plan.isHang {
                    removeInterception(id)
                    cluster.effects.append(.hangUp(id, .reset, Response()))
                }
            } else if entry.plan.isHang {
                wire.interceptions[id] = nil
                _ = cluster.requests.clientHungUp(id)
                cluster.effects.append(.hangUp(id, .reset, Response()))
            } else if interception.awaitsConsul {
                release(interception, id, from: serial)
            }
        }
    }

    /// Lets a waiting request continue without one of its rules.
    private func release(_ interception: WireInterception, _ id: RequestID, from serial: UInt64) {
        var rest = interception
        rest.matches.removeAll { $0.serial == serial }
        rest.request.hidesData = rest.request.hidesData && rest.matches.contains { $0.plan.hidesData }

        if rest.matches.allSatisfy({ $0.plan.interrupt == nil }), let timer = rest.timer.take() {
            cluster.machines.cancel(timer)
        }

        wire.interceptions[id] = rest.matches.isEmpty ? nil : rest
        wire.waiting[id] = rest.matches.isEmpty ? (rest.request, rest.agent) : nil
        if rest.request.hidesData != interception.request.hidesData, !cluster.requests.clientHungUp(id) {
            redispatch(rest.request, id: id, at: rest.agent)
        }
    }

    /// The numbers of all agents and service instances.
    private var receivers: [Int] { Array(cluster.agents.indices) + cluster.instances.all.map(\.number) }

    /// Returns true if a wire rule has closed the port for all clients. A firewall closes it only for some.
    func isPortClosedByRule(_ receiver: Int) -> Bool {
        refusingAgents.contains(receiver)
            && cluster.faults.rules.refuses(cluster.name(of: receiver), isInstance: receiver >= Instance.first)
    }

    /// Notifies the shell of the agents whose listeners must close or open.
    func updateListeners() {
        for agent in receivers {
            let isInstance = agent >= Instance.first
            let refuses =
                cluster.faults.rules.refuses(cluster.name(of: agent), isInstance: isInstance)
                || isInstance && cluster.links.rejects(.other, from: .outside, to: MachineID(agent))
            if refuses == refusingAgents.contains(agent) {
                continue
            }

            if refuses {
                refusingAgents.insert(agent)
            } else {
                refusingAgents.remove(agent)
            }

            cluster.effects.append(refuses ? .closePort(agent: agent) : .openPort(agent: agent))
            if isInstance {
                cluster.effects.append(.adjustConnections(instance: agent))
            }
        }
    }

    // MARK: Requests

    func receivedOnWire(_ request: Request, id: RequestID, at agent: Int) {
        if !applyRules(request, id: id, at: agent), !fireTrigger(onArrivalOf: request, id: id, at: agent) {
            // A trigger may act on the response, even if that is immediate.
            wire.waiting[id] = (request, agent)
            dispatch(request, id: id, at: agent)
        }
    }

    /// Applies the matching rules to a request.
    ///
    /// - Parameter serial: The only rule to try, for a request that Consul already has; nil for a new request.
    /// - Returns: False if no rule matches.
    @discardableResult
    private func applyRules(
        _ request: Request,
        id: RequestID,
        at agent: Int,
        only serial: UInt64? = nil
    ) -> Bool {
        guard !request.isFromHelper else { return false }

        let new = cluster.faults.rules.match(
            request,
            agent: cluster.name(of: agent),
            isInstance: agent >= Instance.first,
            at: cluster.now,
            only: serial
        )

        guard !new.isEmpty else { return false }

        new.forEach(recordIfExhausted)
        intercept(request, id: id, at: agent, with: (wire.interceptions[id]?.matches ?? []) + new, isNew: serial == nil)
        return true
    }

    /// Ends a rule in diagrams after its last request, unless it still holds requests that only undoing it releases.
    private func recordIfExhausted(_ match: WireRuleTable.Match) {
        if match.plan.isHang || match.plan.hold != nil {
            return
        }

        if cluster.faults.rules.isExhausted(match.serial),
            let fault = cluster.faults.active.first(where: { $0.ruleSerial == match.serial })
        {
            history.recordEnd(of: fault.id, at: cluster.now)
        }
    }

    func intercept(_ request: Request, id: RequestID, at agent: Int, with matches: [WireRuleTable.Match], isNew: Bool) {
        let interception = makeInterception(of: request, id: id, at: agent, with: matches)
        if !isNew || !hold(interception, id, after: 0) {
            begin(interception, id, isNew: isNew)
        }
    }

    /// Lets the next active rule with the action `hold` keep a request from Consul. Returns false if there is none.
    ///
    /// - Parameter serial: the rule that has held the request so far; zero for none.
    private func hold(_ original: WireInterception, _ id: RequestID, after serial: UInt64) -> Bool {
        let holder = original.matches.first { match in
            match.plan.hold != nil && match.serial > serial
                && cluster.faults.rules.entries.contains { $0.serial == match.serial }
        }
        guard let holder else { return false }

        var interception = original
        interception.phase = .held(by: holder.serial)
        interception.timer = holder.plan.hold?.limit.map { limit in
            cluster.schedule(after: limit, owner: self) { $0.endHold(of: id) }
        }
        wire.interceptions[id] = interception
        cluster.faults.rules.countHeld(1, by: holder.serial)
        return true
    }

    private func endHold(of id: RequestID) {
        guard var interception = wire.interceptions[id], case .held(let serial) = interception.phase else { return }

        removeInterception(id)
        interception.timer = nil
        interception.phase = interception.plan.isHang ? .hanging : .dispatched
        if !hold(interception, id, after: serial) {
            begin(interception, id, isNew: true)
        }
    }

    /// Records that rules apply to a request, in place of any earlier ones. There must be at least one.
    func makeInterception(
        of request: Request,
        id: RequestID,
        at agent: Int,
        with matches: [WireRuleTable.Match]
    ) -> WireInterception {
        let match = matches[matches.count - 1]
        removeInterception(id)
        wire.waiting[id] = nil
        cluster.journal.recordRuleMatch(id, rule: match.rule)
        if matches.contains(where: { $0.hasEffect }) {
            cluster.journal.recordFaultEffect(on: id, .interception)
        }

        var interception = WireInterception(matches: matches, request: request, agent: agent)
        interception.request.hidesData = interception.plan.hidesData && request.readsData

        switch match.plan.handling {
        case .consul, .refuse:
            interception.substitute = matches.compactMap { $0.cachedResponse }.first
            if let index = interception.substitute?.headers[.consulIndex].flatMap({ UInt64($0) }) {
                cluster.journal.recordSource(id, upTo: index, isCached: true)
            }
        case .respond(let substitute), .limit(_, let substitute):
            let hasNoRPC = agent < Instance.first && cluster.agents[agent].servesAlone(request.rawPath)
            let isImpossible = hasNoRPC && isRandomServerError(match)
            interception.substitute = isImpossible ? .tooManyConnections : response(substitute, to: interception)
        case .hang: interception.phase = .hanging
        }

        return interception
    }

    private func isRandomServerError(_ match: WireRuleTable.Match) -> Bool {
        // A server's error is the only response that a trigger substitutes.
        guard !match.isOfScheduledTrigger else { return true }
        guard let fault = cluster.faults.active.first(where: { $0.ruleSerial == match.serial }),
            case .wire(let rule) = fault.fault
        else { return false }
        let owner = fault.id.owner.flatMap { cluster.faults[$0] }
        return owner?.fault.isSchedule == true && rule.actions.contains(where: \.isServerError)
    }

    private func begin(_ interception: WireInterception, _ id: RequestID, isNew: Bool) {
        var interception = interception
        let plan = interception.plan

        /// Withholds the request from Consul. Returns false if Consul executes it anyway.
        func withdraw() -> Bool {
            if isNew {
                return !plan.executesRequest
            }
            if plan.executesRequest && interception.request.method != .get || cluster.requests.clientHungUp(id) {
                return false
            }

            cluster.journal.recordWake(id, .rule, now: cluster.now)
            return true
        }

        if interception.phase == .hanging {
            recordSymptom(of: interception)
            wire.interceptions[id] = interception
            if !withdraw(), isNew {
                dispatch(interception.request, id: id, at: interception.agent)
            }
            return
        }

        if let substitute = interception.substitute ?? (plan.deliveryMode.hidesResponse ? Response() : nil), withdraw()
        {
            return respond(with: substitute, to: interception, id)
        }
        if let (after, _) = plan.interrupt, interception.blocks {
            interception.timer = cluster.schedule(after: after, owner: self) { $0.interrupt(id) }
        }

        wire.interceptions[id] = interception
        if isNew {
            return dispatch(interception.request, id: id, at: interception.agent)
        }
        if interception.request.hidesData, !cluster.requests.clientHungUp(id) {
            redispatch(interception.request, id: id, at: interception.agent)
        }
    }

    /// Dispatches a waiting client's request again. A blocking query only waits for its remaining time.
    private func redispatch(_ request: Request, id: RequestID, at agent: Int) {
        var request = request
        if let sent = cluster.journal.open(id)?.at {
            request.shortenWait(by: cluster.now - sent)
        }
        dispatch(request, id: id, at: agent)
    }

    /// Handles a client that has disconnected or will send nothing more.
    ///
    /// - Returns: True if a response will still be sent; nil if the request did not match a rule.
    func clientHungUpOnWire(_ id: RequestID) -> Bool? {
        wire.waiting[id] = nil
        guard let interception = wire.interceptions[id] else { return nil }

        if interception.phase == .dispatched, cluster.requests.clientHungUp(id) {
            return true
        }
        if interception.phase == .hanging {
            _ = cluster.requests.clientHungUp(id)
        }

        removeInterception(id)
        return false
    }
}

extension Agent {
    /// Returns true if a request needs no call to a server, not even for its token.
    ///
    /// Random faults give it one of the agent's own errors instead of a server's.
    func servesAlone(_ path: String) -> Bool {
        let isOwn = path.hasPrefix("/v1/agent/") && !path.hasPrefix("/v1/agent/connect/") || path == "/v1/event/list"
        return isOwn && !configuration.acl.isEnabled
    }
}

extension Response {
    static var tooManyConnections: Response {
        var response = Response(status: .tooManyRequests, body: Array(ConnectionLimiter.message.utf8))
        response.headers.add(.contentType, "text/plain")
        return response
    }
}

extension Request {
    fileprivate mutating func shortenWait(by time: Duration) {
        guard let text = query["wait"], let wait = try? GoDuration.parse(text) else { return }
        let rest = GoDuration.format(max(.milliseconds(1), wait - time))
        query = QueryParameters(pairs: query.pairs.map { $0.name == "wait" ? ("wait", rest) : $0 })
    }

    /// True if the response is filtered by the ACL token. The ACL endpoints are excluded, because they inspect the
    /// token itself.
    fileprivate var readsData: Bool { method == .get && !path.starts(with: "/v1/acl/".utf8) }
}

extension WirePlan.DeliveryMode {
    /// True if the client receives no part of the actual response.
    var hidesResponse: Bool {
        switch self {
        case .complete, .wrongLength, .reset(.some): false
        case .reset(nil), .emptyReply, .garbage: true
        }
    }
}
