// SPDX-License-Identifier: MIT

/// The wire faults of a world: the rules, and the requests that matched one.
struct Wire {
    var desk: WireRuleTable
    var cases: [RequestID: WireCase] = [:]
    /// The in-flight requests that no rule has matched, with their agents. A new rule may apply to them.
    var waiting: [RequestID: (request: Request, agent: Int)] = [:]

    var isIdle: Bool { desk.isEmpty && cases.isEmpty }

    mutating func noLongerWaiting(after effect: Effect) {
        switch effect {
        case .respond(let id, _), .end(let id), .hangUp(let id, _, _), .drop(let id):
            waiting[id] = nil
        case .refuseConnections(let agent), .closePort(let agent):
            waiting = waiting.filter { $0.value.agent != agent }
        default:
            break
        }
    }
}

/// A request that matched a rule. It is kept until the client has its response.
struct WireCase {
    enum Phase {
        /// Consul is working on the request.
        case asked
        /// The request never gets a response.
        case hanging
        /// The response is ready, and is being delayed or sent slowly.
        case answering
    }

    let hit: WireRuleTable.Hit
    var request: Request
    let agent: Int
    var phase = Phase.asked
    /// The response that replaces Consul's.
    var substitute: Response?
    var timer: EventID?

    var blocks: Bool { request.blockingIndex != nil || request.query.has("hash") }
}

extension Sequence<RequestID> {
    /// The requests in the order in which rules process them.
    fileprivate var inOrder: [RequestID] { sorted { ($0.slot, $0.serial) < ($1.slot, $1.serial) } }
}

extension World {
    // MARK: Rules

    var rules: [WireRuleTable.Entry] { wire.desk.entries }

    /// Adds a rule after the others.
    ///
    /// - Returns: The rule's name.
    func addRule(_ rule: WireRule) throws(SettingError) -> String {
        try rule.match.check(among: cluster.agents.map(\.name), cluster.instances.all.map(\.name))
        let entry = try wire.desk.add(rule, at: cluster.now)
        if let lifetime = entry.rule.lifetime {
            schedule(after: lifetime) { [unowned self] in
                if let entry = wire.desk.remove(serial: entry.serial) {
                    ended(entry)
                }
            }
        }

        history.began(entry)
        if entry.refuses {
            updateListeners()
        }

        if rule.alsoWaiting {
            for id in wire.waiting.keys.inOrder where cluster.requests.open.contains(id) {
                if let (request, agent) = wire.waiting[id] {
                    meet(request, id: id, at: agent, only: entry.serial)
                }
            }
        }

        return entry.rule.id
    }

    /// Removes a rule. Requests that it left hanging are reset, and responses that it delayed still arrive. Later
    /// responses are not affected.
    ///
    /// - Returns: False if there is no such rule.
    @discardableResult
    func removeRule(_ id: String) -> Bool {
        guard let entry = wire.desk.remove(id) else { return false }
        ended(entry)
        return true
    }

    func removeAllRules() {
        for entry in wire.desk.entries {
            removeRule(entry.rule.id)
        }
    }

    func ended(_ entry: WireRuleTable.Entry) {
        history.ended(entry, at: cluster.now)
        if entry.refuses {
            updateListeners()
        }

        for id in wire.cases.filter({ $0.value.hit.serial == entry.serial }).keys.inOrder {
            guard let item = wire.cases[id] else { continue }

            if item.phase == .hanging {
                wire.cases[id] = nil
                _ = cluster.clientHungUp(id)
                cluster.effects.append(.hangUp(id, .reset, Response()))
            } else if item.phase == .asked, item.substitute == nil {
                forget(id)
                var request = item.request
                request.hidesData = false
                wire.waiting[id] = (request, item.agent)

                if item.request.hidesData, !cluster.clientHungUp(id) {
                    askAgain(request, id: id, at: item.agent)
                }
            }
        }
    }

    /// Notifies the shell of the agents whose listeners must close or open.
    private func updateListeners() {
        for agent in Array(cluster.agents.indices) + cluster.instances.all.map(\.number) {
            let refuses = wire.desk.refuses(cluster.name(of: agent), isInstance: agent >= Instance.first)
            if refuses == refusingAgents.contains(agent) {
                continue
            }

            if refuses {
                refusingAgents.insert(agent)
            } else {
                refusingAgents.remove(agent)
            }

            cluster.effects.append(refuses ? .closePort(agent: agent) : .openPort(agent: agent))
            if agent >= Instance.first {
                cluster.effects.append(.adjustConnections(instance: agent))
            }
        }
    }

    // MARK: Requests

    func receivedOnWire(_ request: Request, id: RequestID, at agent: Int) {
        if !meet(request, id: id, at: agent) {
            ask(request, id: id, at: agent)
        }
    }

    /// Applies the first matching rule to a request.
    ///
    /// - Parameter serial: The only rule to try, for a request that Consul already has; nil for a new request.
    /// - Returns: False if no rule matches.
    @discardableResult
    private func meet(
        _ request: Request,
        id: RequestID,
        at agent: Int,
        only serial: UInt64? = nil
    ) -> Bool {
        let hit = wire.desk.hit(
            request,
            agent: cluster.name(of: agent),
            isInstance: agent >= Instance.first,
            at: cluster.now,
            only: serial
        )

        guard let hit else { return false }

        wire.waiting[id] = nil
        cluster.journal.met(id, rule: hit.rule)
        var item = WireCase(hit: hit, request: request, agent: agent)
        item.request.hidesData = hit.plan.hidesData && request.readsData

        switch hit.plan.start {
        case .consul, .refuse: item.substitute = hit.remembered
        case .answer(let answer), .limit(_, let answer): item.substitute = response(answer, to: item)
        case .hang: item.phase = .hanging
        }

        begin(item, id, isNew: serial == nil)
        return true
    }

    private func begin(_ item: WireCase, _ id: RequestID, isNew: Bool) {
        var item = item
        let plan = item.hit.plan

        /// Withholds the request from Consul. Returns false if Consul executes it anyway.
        func withdraw() -> Bool {
            if isNew {
                return !plan.carriesOut
            }
            if plan.carriesOut && item.request.method != .get || cluster.clientHungUp(id) {
                return false
            }

            cluster.journal.woke(id, .rule, now: cluster.now)
            return true
        }

        if item.phase == .hanging {
            wire.cases[id] = item
            if !withdraw(), isNew {
                ask(item.request, id: id, at: item.agent)
            }
            return
        }

        if let answer = item.substitute ?? (plan.manner.hidesAnswer ? Response() : nil), withdraw() {
            return respond(with: answer, to: item, id)
        }
        if let (after, _) = plan.interrupt, item.blocks {
            item.timer = schedule(after: after) { [unowned self] in interrupt(id) }
        }

        wire.cases[id] = item
        if isNew {
            return ask(item.request, id: id, at: item.agent)
        }
        if item.request.hidesData, !cluster.clientHungUp(id) {
            askAgain(item.request, id: id, at: item.agent)
        }
    }

    /// Dispatches a waiting client's request again. A blocking query only waits for its remaining time.
    private func askAgain(_ request: Request, id: RequestID, at agent: Int) {
        var request = request
        if let sent = cluster.journal.open(id)?.at {
            request.shortenWait(by: cluster.now - sent)
        }
        ask(request, id: id, at: agent)
    }

    /// Handles a client that has disconnected or will send nothing more.
    ///
    /// - Returns: True if a response will still be sent; nil if the request did not match a rule.
    func clientHungUpOnWire(_ id: RequestID) -> Bool? {
        wire.waiting[id] = nil
        guard let item = wire.cases[id] else { return nil }

        if item.phase == .asked, cluster.clientHungUp(id) {
            return true
        }
        if item.phase == .hanging {
            _ = cluster.clientHungUp(id)
        }
        if let timer = item.timer {
            cluster.machines.cancel(timer)
        }

        wire.cases[id] = nil
        return false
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

extension WirePlan.Manner {
    /// True if the client receives no part of the actual response.
    var hidesAnswer: Bool {
        switch self {
        case .whole, .wrongLength, .reset(.some): false
        case .reset(nil), .emptyReply, .garbage: true
        }
    }
}
