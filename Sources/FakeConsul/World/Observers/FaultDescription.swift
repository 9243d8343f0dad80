// SPDX-License-Identifier: MIT

/// Says in plain words what a fault has done: "the holder's agent c1 is cut off for 45s".
struct FaultDescription: Sendable {
    private let fault: Fault
    private let state: FaultState
    /// The roles of some agents and processes at the start of the fault, by name.
    private var roles: [String: String] = [:]
    /// True if a random fault is for requests that get the agent's own errors instead of a server's.
    private let hasNoRPC: Bool

    private static let maxNames = 5
    private static let agentError = "fails with 429 (too many connections)"

    /// - Parameters:
    ///   - fault: the state's fault. A trigger names the request that has fired it.
    ///   - profile: the run so far, which shows who holds a lock.
    init(_ fault: Fault, _ state: FaultState, in cluster: Cluster, profile: ProgramProfile?) {
        self.fault = fault
        self.state = state
        hasNoRPC = state.id.hasOwner && cluster.agents[0].servesAlone(Self.path(of: fault) ?? "")

        for name in state.agents.prefix(Self.maxNames) {
            if cluster.applications.named(name) != nil {
                roles[name] = "the process"
            } else if cluster.instances.named(name) != nil {
                roles[name] = "the instance"
            } else if cluster.serverAgents.contains(where: { $0.name == name }) {
                roles[name] = "the server"
            }
        }

        guard let profile else { return }

        let holders = profile.clients.filter { profile.isHolder($0, at: cluster.now) }
        let waiters = holders.isEmpty ? [] : profile.clients.filter(\.usesSessions)
        for (role, clients) in [("the waiter", waiters), ("the holder", holders)] {
            for client in clients {
                roles[client.agent] = role + "'s agent"
                roles[client.process ?? ""] = role
            }
        }
    }

    /// Returns the path of the only requests that a fault is for.
    private static func path(of fault: Fault) -> String? {
        if case .trigger(_, _, _, _, let request?, _) = fault {
            return try? RequestClass(request).path
        }

        guard case .wire(let rule) = fault else { return nil }
        return switch rule.match.path {
        case .exact(let path)?, .glob(let path)?: path
        default: nil
        }
    }

    var text: String {
        switch fault {
        case .crash(let target):
            subject([target]) + (target.wholeMachines.isEmpty ? " killed, and down" : " without power") + time
        case .pause(let target):
            "\(subject([target])) frozen\(time)"
        case .restart(let target, false, false, let isGraceful, let down?, let replay):
            "\(subject([target])) \(isGraceful ? "stopped gracefully" : "killed"), and restarted after \(Self.format(down))"
                + (replay.map { "; the log replay takes \(Self.format($0))" } ?? "")
        case .partition(let groups, let only, let rejects) where groups.count == 1:
            "\(subject(groups[0])) cut off\(time)\(Self.remark(on: only, rejects: rejects))"
        case .oneWay(let from, let to, nil, false):
            "the packets from \(names(from)) to \(names(to)) are lost\(time)"
        case .slow(let target, nil, let latency, _):
            "the packets of \(names([target])) take \(Self.format(latency)) longer\(time)"
        case .lose(let target, nil, let ratio):
            "\(ratio.text) of the packets of \(names([target])) are lost\(time)"
        case .lag(let target, .time(let lag)):
            "\(subject([target])) up to \(Self.format(lag)) behind the leader\(time)"
        case .transferLeadership:
            "another server takes over as Consul's leader"
        case .fillDisk(let target):
            "the disk of \(names([target])) is full\(time)"
        case .slowDisk(let target, let latency):
            "each disk write of \(names([target])) takes \(Self.format(latency))\(time)"
        case .gray(let target, .error):
            "all requests to \(names([target])) fail\(time)"
        case .gray(let target, .stall(let delay?)):
            "all requests to \(names([target])) take \(Self.format(delay)) longer\(time)"
        case .dns(_, .serverFailure):
            "DNS queries fail with SERVFAIL\(time)"
        case .dns(_, .silence):
            "DNS queries get no response\(time)"
        case .deploy(let target, _):
            "\(subject([target])) replaced by a deployment"
        case .fail(let failure, let agent):
            describe(failure, at: agent ?? state.agents.first)
        case .wire(let rule):
            describe(rule) ?? state.summary + time
        case .trigger(let action, _, _, _, let request?, let agent?):
            describe(action, of: request, at: agent)
        default:
            state.summary + time
        }
    }

    private func describe(_ failure: FailureMode, at agent: String?) -> String {
        switch (failure, agent) {
        case (.agentReplaced, let agent?): "\(name(agent)) is down\(time), and comes back without its registrations"
        case (.sessionGone, let agent?): "the sessions of \(name(agent)) are destroyed"
        case (.sessionGone, nil): "all sessions are destroyed"
        case (.noLeader, _): "Consul has no leader\(time)"
        default: "\(failure.name)\(time): \(failure.summary)"
        }
    }

    private func describe(_ action: Fault.TriggerAction, of request: String, at agent: String) -> String {
        let call = "\(request) at \(name(agent))"
        let target = name(state.agents.first ?? agent)
        return switch action {
        case .reject where hasNoRPC: "\(call) \(Self.agentError)"
        case .reject: "\(call) fails with 500"
        case .lateWrite: "\(call) fails with 500, but takes effect \(length ?? "") later"
        case .halfOpen: "\(call) never gets a response, because its connection breaks silently"
        case .reload: "\(name(agent)) reloads its configuration during \(request)"
        case .lag: "the followers lag\(time), starting with \(call)"
        case .failResponse where hasNoRPC, .loseResponse: "\(call) succeeds, but its response is lost"
        case .failResponse: "\(call) succeeds, but gets a 500"
        case .delayResponse: "\(call) gets no response\(time)"
        case .pause: "\(target) is frozen\(time), right after \(request)"
        case .crash: "\(target) is killed right after \(request), and down\(time)"
        case .partition: "\(target) is cut off\(time), right after \(request)"
        }
    }

    /// Returns nil for a rule that no search would choose.
    private func describe(_ rule: WireRule) -> String? {
        guard rule.actions.count == 1, rule.probability == .always, rule.after == 0,
            rule.match.query.allSatisfy({ $0.rule == .present }), let effect = effect(of: rule.actions[0])
        else {
            return nil
        }

        let query = rule.match.query.map { "?" + $0.name }.joined()
        let target: String
        switch rule.match.path {
        case .exact(let path)?, .glob(let path)?: target = path + query
        case .anyOf(let patterns)? where query.isEmpty:
            target = "request for " + patterns.map { JSONWriter.document($0.write).text }.joined(separator: ", ")
        case nil: target = query.isEmpty ? "request" : "request with " + query
        default: return nil
        }

        let parts = [rule.match.method, target, rule.match.agent.map { "at " + name($0) }, effect]
        let call = parts.compactMap { $0 }.joined(separator: " ")
        guard let count = rule.count, count < Fault.maxOverloadedRequests else { return "every \(call)\(time)" }
        return count == 1 ? "one \(call)" : "every \(call)\(time), at most \(count) times"
    }

    private func effect(of action: WireAction) -> String? {
        switch action {
        case _ where hasNoRPC && action.isServerError: Self.agentError
        case .respond(let status, let body, _): "fails with \(status) (\(body.shortened(to: 60)))"
        case .rateLimit(0, let limit): "fails with \(limit.status.code) (rate limit exceeded)"
        case .htmlPage(let status): "fails with \(status) and an HTML page"
        case .aclNotFound: "fails with 403 (ACL not found)"
        case .reset(nil), .emptyReply: "loses its connection"
        case .reset: "loses its connection during the response"
        case .hang: "gets no response"
        case .delay: "gets a late response"
        case .respondEarly: "returns although nothing has changed"
        case .indexBack: "gets a lower index"
        default: nil
        }
    }

    private static func remark(on only: BlockedTraffic?, rejects: Bool) -> String {
        guard only != nil || rejects else { return "" }
        return
            ", by a firewall that \(rejects ? "rejects" : "drops") \(only.map { "only \($0.rawValue)" } ?? "all") packets"
    }

    // MARK: Names and times

    private func name(_ name: String) -> String {
        "\(roles[name] ?? "the agent") \(name)"
    }

    private func names(_ selectors: [AgentSelector]) -> String {
        guard selectors.count == 1, selectors[0].datacenter == nil else {
            return abbreviated(selectors, to: Self.maxNames) { $0.description }
        }

        let all = abbreviated(state.agents, to: Self.maxNames) { $0 }
        return switch selectors[0].role {
        case .named(let own) where roles[own] != nil || state.agents.allSatisfy { roles[$0] != "the instance" }:
            name(own)
        case .machine: "the machine of " + name(state.agents.first ?? "")
        case .leader: "Consul's leader " + all
        case .follower: "the follower " + all
        case .servers where state.agents.count > 1: "all servers"
        case .followers where state.agents.count > 1: "all followers"
        default: state.agents.count == 1 ? name(all) : all
        }
    }

    /// Returns the names, with "is" or "are".
    private func subject(_ selectors: [AgentSelector]) -> String {
        let isOne = selectors.count == 1 && (state.agents.count == 1 || !selectors[0].wholeMachines.isEmpty)
        return names(selectors) + (isOne ? " is" : " are")
    }

    private var length: String? { state.until.map { Self.format($0 - state.since) } }
    private var time: String { length.map { " for " + $0 } ?? "" }

    private static func format(_ duration: Duration) -> String {
        GoDuration.format(duration)
    }
}
