// SPDX-License-Identifier: MIT

/// The history of a cluster, for diagrams: the states of agents and service instances, the faults, and the lock
/// holders. Requests are in the journal.
final class ClusterHistory {
    struct State {
        /// The number of an agent or an instance.
        let agent: Int
        let since: Instant
        let phase: AgentPhase
        /// The Raft term. For an instance that is not running, 1 if Consul no longer lists it as healthy.
        let term: UInt64
        /// The server that a client agent tries first; nil for a server.
        let server: Int?
    }

    /// The states of agents and instances, oldest first.
    private(set) var states: [State] = []
    /// The number of states that have been discarded.
    private(set) var droppedStates = 0
    /// The partitioned or degraded links after each change, as `[from, to, change]`.
    private(set) var links: [(since: Instant, changed: [[String]])] = []
    private(set) var faults = IntervalLog()
    private(set) var locks = IntervalLog()

    private var isEnabled: Bool
    private var latest: [Int: State] = [:]
    /// The index of the last change to each datacenter's services and checks that this history knows.
    private var catalogIndexes: [String: UInt64] = [:]
    /// The instances that are not running, but that Consul still lists as healthy, by agent.
    private var staleInstances: [Int: Set<Int>] = [:]
    /// The version of each datacenter's locks that this history knows.
    private var lockVersions: [String: Int] = [:]
    /// The IDs of the locks that each datacenter's clients hold.
    private var openLocks: [String: [String]] = [:]
    /// The time of a fault that may have changed links; nil if the recorded links are current.
    private var linksChangedAt: Instant?
    private static let maxStates = 10_000
    private static let maxLinks = 300
    private static let maxLinkChanges = 1_000
    private static let maxLocks = 200

    init(isEnabled: Bool) {
        self.isEnabled = isEnabled
    }

    /// Starts a history that was disabled, with the current states, links and locks.
    func enable(in cluster: Cluster) {
        guard !isEnabled else { return }

        isEnabled = true
        linksChangedAt = cluster.now
        begin(cluster)
        for instance in cluster.instances.all {
            recordState(of: instance, in: cluster)
        }
        for agent in cluster.serverAgents {
            recordLocks(of: agent, at: cluster.now)
        }
    }

    /// Records the state of every agent when the world is ready.
    func begin(_ cluster: Cluster) {
        guard isEnabled else { return }

        for agent in cluster.agents {
            recordState(of: agent, in: cluster)
        }
    }

    func record(_ observation: Observation, in cluster: Cluster) {
        guard isEnabled else { return }

        updateLinks(of: cluster)
        switch observation {
        case .responded(Instance.first..., _):
            break
        case .process(let number, _) where number >= Instance.first:
            if let instance = cluster.instances[number] {
                recordState(of: instance, in: cluster)
            }
        case .became(let agent, _, _), .process(let agent, _):
            recordState(of: cluster.agents[agent], in: cluster)
        case .applied(let agent, let index, _):
            recordLocks(of: cluster.agents[agent], at: cluster.now)
            recordCatalog(of: cluster.agents[agent], after: index, in: cluster)
        case .restored(let agent, _):
            recordLocks(of: cluster.agents[agent], at: cluster.now)
            recordCatalog(of: cluster.agents[agent], after: nil, in: cluster)
        case .fault(let fault, let isOver):
            linksChangedAt = cluster.now
            if isOver {
                faults.recordEnd(fault.id.description, at: cluster.now)
            } else if !fault.isPart {
                recordStart(fault, in: cluster)
            }
        case .saw(_, let member, _) where !cluster.agents[member].identity.isServer:
            break
        case .saw(let agent, _, _), .responded(let agent, _):
            // After a gossip event or a failed RPC, a client agent may switch to another server.
            if !cluster.agents[agent].identity.isServer {
                recordState(of: cluster.agents[agent], in: cluster)
            }
        case .followed, .sawDatacenter, .receivedRequest, .watch:
            break
        }
    }

    /// Records each client agent's preferred server, which background RPCs can also change.
    func updateClients(of cluster: Cluster) {
        for agent in cluster.agents where !agent.identity.isServer {
            recordState(of: agent, in: cluster)
        }
    }

    private func recordState(of agent: Agent, in cluster: Cluster) {
        let (phase, term) = cluster.phase(of: agent)
        let server = agent.preferredServer
        if let last = latest[agent.number],
            last.phase == phase,
            last.term == term,
            last.server == server
        {
            return
        }

        add(State(agent: agent.number, since: cluster.now, phase: phase, term: term, server: server))
    }

    private func recordState(of instance: Instance, in cluster: Cluster) {
        let phase = cluster.phase(of: instance)
        let isListed = phase == .running || cluster.isListedHealthy(instance)
        if let last = latest[instance.number], last.phase == phase, last.term == 1 || isListed {
            return
        }

        if isListed, phase != .running {
            staleInstances[instance.agent, default: []].insert(instance.number)
        } else if staleInstances[instance.agent]?.remove(instance.number) != nil,
            staleInstances[instance.agent]?.isEmpty == true
        {
            staleInstances[instance.agent] = nil
        }

        add(
            State(
                agent: instance.number,
                since: cluster.now,
                phase: phase,
                term: isListed ? 0 : 1,
                server: nil
            )
        )
    }

    /// Records when the leader's catalog stops listing dead instances.
    ///
    /// - Parameter index: the entry that the agent has applied; nil if it has restored a snapshot.
    private func recordCatalog(of agent: Agent, after index: LogIndex?, in cluster: Cluster) {
        guard !staleInstances.isEmpty, agent.isLeader, let server = agent.server else { return }

        let newest = max(server.store.catalog.indexes.services, server.store.catalog.indexes.checks)
        guard catalogIndexes.updateValue(newest, forKey: agent.identity.datacenter) != newest else { return }

        // Most entries affect a single node, so the instances on other nodes need no lookup.
        let node: String? =
            switch index.flatMap({ server.raft.log[$0] })?.kind {
            case .command(.register(let command))?: command.node.name
            case .command(.deregister(let command))?: command.node
            default: nil
            }

        let agents = node.map { cluster.agentsByNode[CatalogKey.of($0)] ?? [] } ?? Array(staleInstances.keys)
        for number in agents.flatMap({ staleInstances[$0] ?? [] }).sorted() {
            if let instance = cluster.instances[number] {
                recordState(of: instance, in: cluster)
            }
        }
    }

    private func add(_ state: State) {
        if states.count >= max(Self.maxStates, 4 * latest.count) {
            // Keep the latest state of every agent and instance.
            let old = states.prefix(states.count / 4)
            let kept = old.filter { latest[$0.agent]?.since == $0.since }
            states.replaceSubrange(..<old.count, with: kept)
            droppedStates += old.count - kept.count
        }

        latest[state.agent] = state
        states.append(state)
    }

    /// Records the links after a fault. This is deferred, because a fault is observed before it changes the links.
    func updateLinks(of cluster: Cluster) {
        guard let since = linksChangedAt.take() else { return }

        let changed = cluster.linkStates(atMost: Self.maxLinks).map { link in
            [link.from, link.to, link.change(from: cluster.links.defaultQuality)]
        }
        if changed == links.last?.changed ?? [] {
            return
        }
        if links.count == Self.maxLinkChanges {
            links.removeFirst()
        }

        links.append((since, changed))
    }

    // MARK: Faults

    func recordEnd(of fault: FaultID, at now: Instant) {
        faults.recordEnd(fault.description, at: now)
    }

    private func recordStart(_ fault: ActiveFault, in cluster: Cluster) {
        let state = cluster.state(of: fault)
        faults.recordStart(
            fault.id.description,
            fault.fault.kind,
            detail: fault.fault.detail,
            summary: state.summary,
            state.agents,
            at: cluster.now,
            until: fault.until
        )

        if fault.fault.isInstantaneous {
            faults.recordEnd(fault.id.description, at: cluster.now)
        }
    }

    // MARK: Locks

    private func recordLocks(of agent: Agent, at now: Instant) {
        let datacenter = agent.identity.datacenter
        guard agent.isLeader,
            let store = agent.server?.store,
            lockVersions[datacenter] != store.kv.holderVersion
        else {
            return
        }

        lockVersions[datacenter] = store.kv.holderVersion
        let held = store.kv.holders(upTo: Self.maxLocks)
        let ids = held.map { "\(datacenter) \($0.session) \($0.key.text)" }
        for id in openLocks[datacenter] ?? [] where !ids.contains(id) {
            locks.recordEnd(id, at: now)
        }

        for (lock, id) in zip(held, ids) where openLocks[datacenter]?.contains(id) != true {
            locks.recordStart(id, lock.key.text, [store.sessions[lock.session]?.holderName ?? ""], at: now)
        }

        openLocks[datacenter] = ids
    }
}

extension Session {
    /// A display name for the client that holds the session.
    fileprivate var holderName: String { name.isEmpty ? "\(id.prefix(8)) on \(node)" : name }
}

extension LinkState {
    /// Describes how the link differs from a healthy one.
    fileprivate func change(from usual: LinkQuality) -> String {
        let cut = rejects ? "cut, rejecting" : "cut"
        if isCut, only.isEmpty {
            return cut
        }

        let delay = latency - usual.latency
        let percent = 100 * Double(loss.numerator) / Double(loss.denominator)
        let summary = [
            isCut ? "\(only.map(\.rawValue).joined(separator: " and ")) \(cut)" : nil,
            delay > .zero ? "+\(GoDuration.format(delay))" : nil,
            jitter > usual.jitter ? "± \(GoDuration.format(jitter))" : nil,
            percent > 0 ? "\(GoFloat.json(percent))% lost" : nil,
        ]

        return summary.compactMap { $0 }.joined(separator: ", ")
    }
}

/// Time intervals, such as those of faults or locks. Only the newest ones are kept.
struct IntervalLog {
    struct Interval {
        let id: String
        /// The kind of event, such as `crash`; for a lock, its key.
        let kind: String
        /// Further details of a fault, such as `latency 200ms`.
        let detail: String
        /// `FaultState.summary`; nil for a lock.
        let summary: String?
        /// The affected agents; for a lock, its holder.
        let names: [String]
        let from: Instant
        /// The time at which the interval is scheduled to end, if any.
        var until: Instant?
        /// The end of the interval; nil while it is open.
        var to: Instant?
        /// The number of the last change to this interval.
        fileprivate(set) var change: Int
    }

    private(set) var all: [Interval] = []
    /// The number of changes so far.
    private(set) var changes = 0
    private static let maxCount = 1_000

    mutating func recordStart(
        _ id: String,
        _ kind: String,
        detail: String = "",
        summary: String? = nil,
        _ names: [String],
        at now: Instant,
        until: Instant? = nil
    ) {
        changes += 1
        if all.count == Self.maxCount {
            all.removeFirst(all.count / 4)
        }

        all.append(
            Interval(
                id: id,
                kind: kind,
                detail: detail,
                summary: summary,
                names: names,
                from: now,
                until: until,
                change: changes
            )
        )
    }

    mutating func recordEnd(_ id: String, at now: Instant) {
        guard let index = all.lastIndex(where: { $0.id == id && $0.to == nil }) else { return }
        changes += 1
        all[index].to = now
        all[index].change = changes
    }

    /// Returns the intervals that have changed after the given change number.
    func after(_ change: Int) -> [Interval] {
        change == changes ? [] : all.filter { $0.change > change }
    }
}

extension Fault {
    /// The fault's fields other than its agents, such as `to s2, latency 200ms`.
    package var detail: String {
        switch self {
        case .fail(let failure, _): failure.name
        case .wire(let rule): rule.detail
        case .trigger(let action, let moment, _, _, let request, _):
            "\(action.rawValue) on \(request ?? moment.rawValue)"
        case .randomFaults(_, let seed): seed.map { "seed \($0)" } ?? ""
        default: Injection(self).json.summary(without: ["kind", "selector", "groups"])
        }
    }
}

extension WireRule {
    /// The rule's action and its requests: `delay from 1s to 2s, path /v1/kv/*`.
    package var detail: String {
        let effects = (json["actions"]?.elements ?? []).map {
            String($0.summary().map { $0 == "_" ? " " : $0 })
        }
        let requests = json["match"]?.summary(without: ["token"]) ?? ""
        return (effects + [requests]).filter { !$0.isEmpty }.joined(separator: ", ")
    }
}

extension WireRule: CustomStringConvertible {
    /// The rule's actions and its requests, without its token: `delay 2s, path /v1/kv/*`.
    public var description: String { detail }
}

extension JSONValue {
    /// Returns a short, human-readable rendering of the value.
    fileprivate func summary(without names: Set<String> = [], separator: String = ", ") -> String {
        switch self {
        case .array(let elements):
            elements.map { $0.summary() }.joined(separator: ",")
        case .object(let members):
            members
                .filter { !names.contains($0.name) }
                .map { $0.value == .bool(true) ? $0.name : "\($0.name) \($0.value.summary(separator: " "))" }
                .joined(separator: separator)
        default:
            text
        }
    }
}
