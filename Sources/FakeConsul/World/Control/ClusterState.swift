// SPDX-License-Identifier: MIT

/// The true state of the whole cluster at one moment.
package struct ClusterState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The virtual time.
    package var now: VirtualInstant
    /// All agents: for each datacenter its servers, then its client agents.
    package var agents: [AgentState]
    /// The client agents that are omitted from `agents`, if this is an overview of a large cluster.
    package var groups: [AgentGroup] = []
    /// The service instances, in the order of their start.
    package var instances: [InstanceState] = []
    /// The links that a fault has cut or changed, but no more than the first thousand.
    package var links: [LinkState]
    /// The active faults, in the order of injection.
    package var faults: [FaultState]

    /// The agent with this name, or nil.
    package subscript(name: String) -> AgentState? { agents.first { $0.name == name } }

    /// The leader of the first datacenter that has one, or nil.
    package var leader: AgentState? { agents.first(where: \.isLeader) }

    var document: JSONValue {
        .object(
            merging: ["now": now, "agents": agents],
            groups.isEmpty ? [:] : ["groups": groups],
            ["instances": instances, "links": links, "faults": faults]
        )
    }
}

/// The state of an agent.
package struct AgentState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The agent's name in selectors: `s1`, `c1`, `s1.dc2`.
    package var name: String
    /// The node name in the catalog.
    package var node: String
    /// The name of the agent's datacenter.
    package var datacenter: String
    /// True if the agent is a server, not a client agent.
    package var isServer: Bool
    /// True if the agent leads its datacenter.
    package var isLeader: Bool
    /// True if the agent is a voter in the latest Raft configuration of its datacenter, even while it is down.
    package var isVoter: Bool
    /// The state of the agent's process.
    package var process: MachineCondition
    /// The Consul release that the agent behaves as.
    package var consulVersion: ConsulRelease
    /// The agent's `performance.raft_multiplier`, which scales the timeouts of elections.
    package var raftMultiplier: Int
    /// The first address of the agent's HTTP API.
    package var http: String
    /// The state of Raft; nil for client agents and dead servers.
    package var raft: RaftState?
    /// The members of the datacenter, as this agent sees them. Empty if the agent is dead, and in clusters of more than
    /// 60 agents; use the agent's `/v1/agent/members` in that case.
    package var members: [MemberState]

    var document: JSONValue {
        .object(
            merging: [
                "name": name,
                "node": node,
                "datacenter": datacenter,
                "role": isServer ? "server" : "client",
                "leader": isLeader,
                "process": process.rawValue,
                "http": http,
                "consul_version": consulVersion.description,
                "raft_multiplier": raftMultiplier,
                "voter": isVoter,
            ],
            raft.map { ["raft": $0] } ?? [:],
            ["members": members]
        )
    }
}

/// The state of a service instance.
public struct InstanceState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The state of an instance's process. While it starts, the kernel refuses connections.
    public enum Process: String, Hashable, Sendable {
        /// The process has started, but doesn't accept connections yet.
        case starting
        /// The process serves requests.
        case running
        /// The process is suspended, so requests get no response.
        case frozen
        /// There is no process, so the kernel refuses connections.
        case dead
    }

    /// The health of an instance in Consul's catalog, including the checks of its node.
    public enum Health: String, Hashable, Sendable {
        /// All checks pass.
        case passing
        /// A check has a warning, and none is critical.
        case warning
        /// A check is critical.
        case critical
        /// The catalog doesn't have the instance.
        case notRegistered = "not_registered"
    }

    /// The instance's name in selectors, such as `web-2`. Except in a copy of a real datacenter, it is also the ID of
    /// its registration.
    public var name: String
    /// The name of its service.
    public var service: String
    /// The address at which it listens, as `host:port`.
    public var address: String
    /// The name of the agent that it is registered with.
    public var agent: String
    /// The name of that agent's datacenter.
    public var datacenter: String
    /// The state of the instance's process.
    public var process: Process
    /// The reason why the process is dead if it failed to listen, for example because its port is in use; otherwise
    /// empty.
    package var listenError: String
    /// The instance's health according to Consul, which takes a while to notice changes.
    public var health: Health
    /// The reason why the instance is not passing, or why Consul's entry is out of date; otherwise empty.
    package var healthReason: String
    /// The virtual time at which the process entered this state.
    package var since: VirtualInstant
    /// The number of calls since the instance last started, froze, resumed or died.
    public var calls: Int
    /// The number of calls that got an error or no response, since the simulation started or the journal was cleared.
    public var failed: Int
    /// A description of suspicious calls, such as `212 calls after its death, for 9s`; empty if there are none.
    package var diagnostic: String

    var document: JSONValue {
        .object(merging: [
            "name": name,
            "service": service,
            "address": address,
            "agent": agent,
            "datacenter": datacenter,
            "process": process.rawValue,
            "listen_error": listenError,
            "health": health.rawValue,
            "health_reason": healthReason,
            "since": since,
            "calls": calls,
            "failed": failed,
            "diagnostic": diagnostic,
        ])
    }
}

/// The state of Raft on a server.
package struct RaftState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The server's role.
    package var role: RaftRole
    /// The current term.
    package var term: UInt64
    /// The name of the server that this one believes to be the leader.
    package var leader: String?
    /// The index of the last log entry.
    package var lastIndex: UInt64
    /// The index of the last committed entry.
    package var commitIndex: UInt64
    /// The index of the last applied entry.
    package var appliedIndex: UInt64

    var document: JSONValue {
        .object(merging: [
            "state": role.rawValue,
            "term": term,
            "leader": leader.map(JSONValue.string) ?? JSONValue.null,
            "last_index": lastIndex,
            "commit_index": commitIndex,
            "applied_index": appliedIndex,
        ])
    }
}

/// A member of a datacenter, as one agent sees it.
package struct MemberState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The status of a member in gossip.
    package enum Status: String, Hashable, Sendable {
        /// The member has no status yet.
        case none
        /// The member responds to probes.
        case alive
        /// The member has announced that it is leaving.
        case leaving
        /// The member has left gracefully, or was forced to leave.
        case left
        /// The member has stopped responding to probes.
        case failed
    }

    /// The member's node name.
    package var name: String
    /// The member's status.
    package var status: Status

    var document: JSONValue { .object(merging: ["name": name, "status": status.rawValue]) }
}

/// The network link from one agent to another.
package struct LinkState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The name of the sending agent.
    package var from: String
    /// The name of the receiving agent.
    package var to: String
    /// True if a partition blocks the link, or the part of its traffic that ``only`` lists.
    package var isCut: Bool
    /// The blocked ports and protocols. Empty if all traffic is blocked, or none.
    package var only: [BlockedTraffic]
    /// True if the sender gets an error for blocked packets.
    package var rejects: Bool
    /// The minimum latency of a message.
    package var latency: Duration
    /// The maximum additional random latency.
    package var jitter: Duration
    /// The fraction of messages that are lost.
    package var loss: Ratio

    var document: JSONValue {
        .object(merging: [
            "from": from,
            "to": to,
            "cut": isCut,
            "only": only.map(\.rawValue),
            "reject": rejects,
            "latency": latency,
            "jitter": jitter,
            "loss": "\(loss.numerator)/\(loss.denominator)",
        ])
    }
}

/// An active fault.
package struct FaultState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The fault's ID, such as `f1`.
    package var id: FaultID
    /// The fault as it was injected.
    package var fault: Fault
    /// The virtual time at which the fault started.
    package var since: VirtualInstant
    /// The virtual time at which the fault ends by itself; nil if it lasts until it is undone.
    package var until: VirtualInstant?
    /// The names of the affected agents.
    package var agents: [String]
    /// The reason why a deployment or an upgrade is waiting, such as `web-2, whose check service:web-2 is critical`.
    package var waitsFor: String?
    /// The warnings and advice of an upgrade so far, oldest first.
    package var advisories: [String] = []
    /// The number of requests that the fault has matched, including those that it let through. Nil if ``applied`` is.
    package var matched: Int?
    /// The number of requests to which a wire rule or a DNS fault was applied. For a failure mode, it is the sum over
    /// such parts. Nil for faults that don't act on single requests.
    package var applied: Int?
    /// The number of requests that a wire rule holds now; nil unless it has the action `hold`.
    package var held: Int?
    /// The number of requests of the code under test on which the fault had an effect.
    var affected = 0
    /// True if a rule of the fault closes a real port, whose refused connections the simulation can't count.
    package var hidesRefusals = false
    /// An earlier rule that has taken a request which a rule of this fault matches.
    var shadowedBy: String?
    /// The fault's target, such as `session`, if there was none.
    var missingTarget: String?
    /// The requests during a fault that reaches clients through the cluster; nil for other faults.
    var exposure: FaultExposure?
    /// The verdict of random faults, unless a simulation test gives it.
    var scheduleVerdict: Verdict?
    /// True if it is known that no client has ever sent a request to the simulation.
    var lacksClient = false
    /// Whether a client has seen the symptom of a named failure; nil for other faults, or if that is unknown.
    var symptom: Sight?

    enum Sight: Hashable, Sendable {
        case seen
        case unseen(FailureMode)
    }

    /// Passed if the fault has affected a client's request, and inconclusive if it is known to have touched nothing.
    ///
    /// It is nil if neither is known. A fault such as a crash always changes the cluster, so it only needs a client.
    package var verdict: Verdict? {
        if let scheduleVerdict {
            return scheduleVerdict.isPass
                ? scheduleVerdict : .inconclusive("\(id) (\(summary)): \(scheduleVerdict.reason)")
        }
        if case .unseen(let failure) = symptom {
            let gap: String? = affected == 0 ? lackOfEffect : nil
            return .inconclusive("\(id) (\(summary)) \(gap ?? Self.lackOfSymptom(of: failure))")
        }
        if let evidence = Verdict.Evidence(exposure?.affected ?? affected, "affected request") {
            return .passed(evidence)
        }
        return lackOfEffect.map { .inconclusive("\(id) (\(summary)) \($0)") }
    }

    /// The reason why it is unknown whether the fault has affected a client, if that was its purpose. As after a crash,
    /// a closed port gets none, because no test could avoid it.
    package var warning: String? {
        guard needsEvidence, verdict == nil, !hidesRefusals, symptom == nil else { return nil }
        return "\(id) (\(summary)) may have affected no client: no request failed or was delayed"
    }

    /// True if the fault is meant to affect requests.
    var needsEvidence: Bool { applied != nil || exposure != nil || missingTarget != nil || scheduleVerdict != nil }

    private static func lackOfSymptom(of failure: FailureMode) -> String {
        let advice =
            failure.reachesHealthWatch
            ? "let the client send such a request, and wait for its response"
            : "a blocking query for /v1/health/service/ can miss it, so use another request or failure"
        return "showed no client its symptom (\(failure.summary)): \(advice)"
    }

    private var lackOfEffect: String? {
        if let missingTarget {
            return "changed nothing, because there was no \(missingTarget): inject it later"
        }
        if exposure?.concurrent == 0 {
            return "affected no client: none sent a request meanwhile"
        }
        guard let matched, let applied, !hidesRefusals else {
            let advice = "check that it uses the simulation's address, and is created after the simulation has started"
            return lacksClient ? "affected no client, because none has sent any request: " + advice : nil
        }

        return if applied > 0 {
            "affected no client: it was only applied to test helpers, or it needs a blocking query"
        } else if let shadowedBy {
            "was never applied: the earlier rule \(shadowedBy) took its requests; undo that rule, or narrow its filter"
        } else if matched > 0 {
            "was never applied: it matched \(counted(matched, "request")), but let all through; send more"
        } else {
            "was never applied: no request matched; check its filter, and that the client sends one meanwhile"
        }
    }

    mutating func add(matched: Int, applied: Int, affected: Int) {
        self.affected += affected
        self.matched = (self.matched ?? 0) + matched
        self.applied = (self.applied ?? 0) + applied
    }

    /// One line with the fault as it was given and the agents that this has selected: `slow leader (s2), latency 1s`.
    package var summary: String {
        if case .untidy(let variation, let selector) = fault {
            return variation.summary(of: selector)
        }

        let json = Injection(fault).json
        let groups = json["groups"]?.elements.map { $0.elements.map(\.text).joined(separator: ",") }
        let selector = groups?.joined(separator: " ") ?? json["selector"]?.text
        let subject = selector ?? fault.detail

        var text = subject.isEmpty ? fault.kind : "\(fault.kind) \(subject)"
        if !Set(subject.split { $0 == " " || $0 == "," }.map(String.init)).isSuperset(of: agents) {
            text += " (\(abbreviated(agents) { $0 }))"
        }
        return selector == nil || fault.detail.isEmpty ? text : "\(text), \(fault.detail)"
    }

    var document: JSONValue {
        var members = Injection(fault, lifetime: until.map { $0 - since }).json.members
        members.insert(("id", .string(id.description)), at: 0)
        members.append(("since", since.document))
        if let until {
            members.append(("until", until.document))
        }

        members.append(("agents", agents.document))
        members.append(("summary", .string(summary)))
        if let waitsFor {
            members.append(("waits_for", .string(waitsFor)))
        }
        if !advisories.isEmpty {
            members.append(("advisories", advisories.document))
        }
        if let matched, let applied {
            members.append(("matched", matched.document))
            members.append(("applied", applied.document))
        }
        if let held {
            members.append(("held", held.document))
        }
        if let warning {
            members.append(("warning", .string(warning)))
        }
        if let verdict {
            members.append(("verdict", .string(verdict.name)))
            members.append(("reason", .string(verdict.reason)))
        }
        return .object(members)
    }
}

/// The log of a run. The same seed and the same calls give the same hash.
package struct TraceState: Hashable, Sendable, JSONConvertible, JSONWritable {
    /// The hash of all events so far, in 16 hexadecimal digits.
    package var hash: String
    /// The number of events so far.
    package var recorded: Int
    /// The latest events, oldest first.
    package var lines: [String]

    init(_ trace: Trace<Observation>, last count: Int) {
        hash = trace.hash
        recorded = trace.recorded
        lines = trace.last(count)
    }

    var document: JSONValue { .object(merging: ["hash": hash, "recorded": recorded, "lines": lines]) }
}

extension Cluster {
    var state: ClusterState { state(of: agents) }

    /// Returns the state of the cluster, with some of its agents.
    func state(of listed: [Agent]) -> ClusterState {
        let roster = directory
        return ClusterState(
            now: now,
            agents: listed.map { state(of: $0, isLeader: roster.members[$0.number].isLeader) },
            instances: instanceStates,
            links: linkStates(among: listed),
            faults: faultStates
        )
    }

    var instanceStates: [InstanceState] {
        let lastCalls = Dictionary(
            instances.all.compactMap { instance in
                instance.calls.last.map { (instance.settings.service, $0) }
            },
            uniquingKeysWith: max
        )

        let stores = Dictionary(
            uniqueKeysWithValues: serverAgents.map(\.identity.datacenter).unique.map { ($0, newestStore(of: $0)) }
        )

        return instances.all.filter(\.exists).map {
            let datacenter = agents[$0.agent].identity.datacenter
            let health = health(of: $0, in: stores[datacenter]??.catalog)
            return InstanceState(
                name: $0.name,
                service: $0.settings.service,
                address: $0.advertisedLocation,
                agent: agents[$0.agent].name,
                datacenter: datacenter,
                process: $0.start == nil ? .init(rawValue: links[$0.machine].rawValue) ?? .dead : .starting,
                listenError: $0.listenError ?? "",
                health: health.status,
                healthReason: health.reason,
                since: $0.since,
                calls: $0.calls.count,
                failed: journal.failures[$0.number] ?? 0,
                diagnostic: diagnostic(on: $0, lastCall: lastCalls[$0.settings.service])
            )
        }
    }

    /// - Parameter lastCall: the last call to any instance of the service.
    private func diagnostic(on instance: Instance, lastCall: Instant?) -> String {
        let calls = counted(instance.calls.count, "call")
        if instance.staleCalls.count > 0, instance.calls.count == 0 || links[instance.machine] == .running {
            return counted(instance.staleCalls.count, "call") + " to its previous addresses"
        }
        if instance.start != nil {
            return instance.calls.count == 0 ? "" : "starting; \(calls) before it was ready"
        }

        if links[instance.machine] == .running {
            // Callers that stopped before the instance started could not have known about it.
            guard instance.calls.count == 0,
                let lastCall,
                lastCall - instance.since >= .seconds(10)
            else {
                return ""
            }

            let time = GoDuration.format(.seconds((lastCall - instance.since).milliseconds / 1000))
            return "no calls in its first \(time), while other instances were called"
        }

        guard let last = instance.calls.last else { return "" }

        let time = GoDuration.format(.milliseconds((last - instance.since).milliseconds))
        let end = links[instance.machine] == .dead ? "after it died" : "while it was hung"
        return "\(calls) \(end), over \(time)"
    }

    private func state(of agent: Agent, isLeader: Bool) -> AgentState {
        let isRunning = links[agent.machine] != .dead
        return AgentState(
            name: agent.name,
            node: agent.identity.nodeName,
            datacenter: agent.identity.datacenter,
            isServer: agent.identity.isServer,
            isLeader: isLeader,
            isVoter: hasVote(agent),
            process: links[agent.machine],
            consulVersion: agent.identity.release,
            raftMultiplier: agent.configuration.performance.raftMultiplier,
            http: agent.identity.httpAddress,
            raft: isRunning ? agent.server.map(raftState) : nil,
            members: !isRunning || agents.count > Self.maxListedAgents
                ? []
                : membership.members(seenBy: agent).map { MemberState(name: $0.name, status: $0.status.state) }
        )
    }

    private func raftState(of server: Server) -> RaftState {
        let raft = server.raft
        let leader = raft.leader.flatMap { agentsByServerID[$0] }.map { agents[$0].name }
        return RaftState(
            role: raft.role,
            term: raft.term,
            leader: leader,
            lastIndex: raft.log.lastIndex,
            commitIndex: raft.commitIndex,
            appliedIndex: server.lastApplied
        )
    }

    func linkStates(atMost limit: Int) -> [LinkState] {
        links.changed(atMost: limit).map(state)
    }

    /// Returns the links that are cut or changed. In a large cluster, a single partition cuts thousands, so only those
    /// among these agents and the servers count.
    private func linkStates(among listed: [Agent]) -> [LinkState] {
        guard agents.count > Self.maxListedAgents else { return linkStates(atMost: 1_000) }

        let ends = Set((serverAgents + listed.prefix(100)).map(\.machine)).sorted { $0.number < $1.number }
        return
            ends
            .flatMap { source in ends.map { state(of: LinkEnds(source: source, target: $0)) } }
            .filter {
                $0.isCut || LinkQuality(latency: $0.latency, jitter: $0.jitter, loss: $0.loss) != links.defaultQuality
            }
    }

    private func state(of ends: LinkEnds) -> LinkState {
        let quality = links.quality(from: ends.source, to: ends.target)
        let options = links.cutOptions(from: ends.source, to: ends.target)
        return LinkState(
            from: name(of: ends.source.number),
            to: name(of: ends.target.number),
            isCut: links.isCut(from: ends.source, to: ends.target),
            only: options.only,
            rejects: options.rejects,
            latency: quality.latency,
            jitter: quality.jitter,
            loss: quality.loss
        )
    }

    func phase(of agent: Agent) -> (phase: AgentPhase, term: UInt64) {
        let term = agent.server?.raft.term ?? 0
        switch links[agent.machine] {
        case .dead:
            return (.down, term)
        case .frozen:
            return (.frozen, term)
        case .running:
            return (agent.server.flatMap { AgentPhase(rawValue: $0.raft.role.rawValue) } ?? .running, term)
        }
    }

    /// Returns true if a query for healthy instances would return this one.
    func isListedHealthy(_ instance: Instance) -> Bool {
        let leader = leader(of: agents[instance.agent].identity.datacenter)
        return health(of: instance, in: leader?.server?.store.catalog).status == .passing
    }

    func phase(of instance: Instance) -> AgentPhase {
        switch links[instance.machine] {
        case .dead where !instance.exists: .gone
        case .dead: instance.start != nil ? .starting : .down
        case .frozen: .frozen
        case .running: .running
        }
    }
}

extension Member.Status {
    var state: MemberState.Status {
        switch self {
        case .none: .none
        case .alive: .alive
        case .leaving: .leaving
        case .left: .left
        case .failed: .failed
        }
    }
}

/// The state of an agent or a service instance in diagrams: its Raft role, or the state of its process. An instance
/// that was removed by scaling down is `gone`.
package enum AgentPhase: String, Sendable {
    case leader, follower, candidate, starting, running, frozen, down, gone
}

extension Agent {
    /// The server that a client agent tries first; nil for a server.
    var preferredServer: Int? { identity.isServer ? nil : self.servers.first }
}
