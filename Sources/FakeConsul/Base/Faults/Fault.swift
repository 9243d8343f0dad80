// SPDX-License-Identifier: MIT

/// A failure of agents, of the network between them, or of their connections to clients.
///
/// A fault lasts until its lifetime ends or until it is undone. If faults overlap, their common effect lasts until all
/// of them have ended. `resume` and `transferLeadership` are instantaneous and cannot be undone. A `restart` ends when
/// its agents are running again.
///
/// `crash`, `leave`, `restart`, `pause` and `resume` also apply to the processes that a simulation test declares.
/// Select these by name or with their machine. `leave` and a graceful restart ask them to stop, and kill them 30
/// seconds later. A network fault that names a process applies to its machine.
public indirect enum Fault: Hashable, Sendable {
    /// Kills agents: their ports close and open connections are reset. Undoing the fault starts them again with their
    /// data.
    ///
    /// Machines that are selected with `.machine` or `.meta` lose power instead: other agents and the callers of their
    /// service instances get no response at all.
    case crash(AgentSelector)
    /// Stops agents and starts them again, by default like `kill -9`. Agents can get another address, as if
    /// their machine had been replaced. Without `down`, this also ends a crash, leave or pause that has no lifetime.
    ///
    /// - `graceful`: true to stop them with SIGTERM, as `systemctl restart` does. An agent with `leave_on_terminate`
    ///   leaves the cluster first, which is the default of client agents. Service instances deregister.
    /// - `down`: the time from the exit to the start. Nil for 1 s if the restart is graceful, otherwise none.
    /// - `replay`: the time that servers take to apply their log again, as if it were as long as in production.
    ///   Meanwhile, reads without `?consistent` return old data. Nil for 0.35 ms per entry.
    case restart(
        AgentSelector,
        wipingData: Bool = false,
        atNewAddress: Bool = false,
        graceful: Bool = false,
        down: Duration? = nil,
        replay: Duration? = nil
    )
    /// Freezes agents, like `SIGSTOP`: their ports accept connections, but requests get no response.
    case pause(AgentSelector)
    /// Resumes paused agents.
    case resume(AgentSelector)
    /// Makes agents leave their cluster gracefully and exit. Undoing the fault makes them start and rejoin. An agent
    /// that is still leaving at that point exits first, and starts a second later.
    case leave(AgentSelector)
    /// Partitions the network between groups of agents. Agents that are not listed form an additional group.
    ///
    /// - `only`: the port or protocol to block; nil for all traffic.
    /// - `reject`: true if senders get a reset or an ICMP error. Otherwise their packets are dropped silently.
    case partition([[AgentSelector]], only: BlockedTraffic? = nil, reject: Bool = false)
    /// Blocks the packets from the agents of `from` to those of `to`, but none in the other direction. The options are
    /// those of a partition.
    case oneWay(from: [AgentSelector], to: [AgentSelector], only: BlockedTraffic? = nil, reject: Bool = false)
    /// Adds latency between the selected agents and all others, or only those of `to`, in both directions. A single
    /// agent delays each HTTP response by that time instead.
    case slow(AgentSelector, to: AgentSelector? = nil, latency: Duration, jitter: Duration = .zero)
    /// Drops a fraction of the messages between the selected agents and all others, or only those of `to`.
    case lose(AgentSelector, to: AgentSelector? = nil, Ratio)
    /// Makes servers apply committed entries late, so that stale reads return old data.
    case lag(AgentSelector, by: Lag)
    /// Transfers leadership to a server, by default the one with the most complete log.
    case transferLeadership(to: AgentSelector? = nil)
    /// Recovers a datacenter that has permanently lost its quorum, as in Consul's outage runbook: stops the remaining
    /// servers, gives each a `peers.json` that lists them all, and restarts them. This cannot be undone.
    case recover(AgentSelector)
    /// Sets the clocks of agents ahead by an offset, or back if it is negative, and changes their speed.
    case skewClock(AgentSelector, offset: Duration = .zero, rate: Double = 1)
    /// Fills the disks of agents. They cannot save services and checks, and servers cannot store log entries.
    case fillDisk(AgentSelector)
    /// Adds latency to every disk write of servers, such as log entries and votes.
    case slowDisk(AgentSelector, latency: Duration)
    /// A gray failure: agents accept requests, but fail or stall them. They still take part in Raft and gossip.
    case gray(AgentSelector, Gray)
    /// Makes the DNS servers of agents fail.
    case dns(AgentSelector, DNSFailureMode)
    /// Starts or removes instances of a service until there are this many. If the service runs in several
    /// datacenters, name one: `web@dc2`.
    ///
    /// - `creates`: true to create the service if it is new. Otherwise an unknown name is an error, unless the
    ///   simulation has no instances yet.
    case scale(String, to: Int, creates: Bool = false)
    /// Replaces instances of services, as an orchestrator does. Undoing the deployment stops it.
    case deploy(AgentSelector, Deployment = Deployment())
    /// Makes data valid but untidy: `.untidy(.warning, of: "web-2")`. It changes no setting that you have made, and
    /// instances stay reachable. The change and its reversal take effect as soon as the cluster can make them.
    ///
    /// - `of`: the service instances; nil for all, and for variations of other data.
    case untidy(DataVariation, of: AgentSelector? = nil)
    /// Performs a rolling upgrade: restarts agents one by one with another release, keeping their data. Followers go
    /// first, then the leader, then client agents. Undoing the upgrade stops it. See `docs/guides/upgrades.md`.
    ///
    /// - `waits`: false to continue as soon as an agent is running again, without waiting until it is a healthy voter.
    /// - `down`: how long each agent is down. Nil for 20 s if several servers are upgraded, otherwise 1 s.
    case upgrade(AgentSelector, to: ConsulRelease, waits: Bool = true, down: Duration? = nil)
    /// Reproduces a known failure of Consul. Undoing it doesn't bring back data that it has destroyed.
    ///
    /// - `agent`: the name of the only agent that `agentReplaced` or `sessionGone` affects.
    case fail(FailureMode, agent: String? = nil)
    /// Adds a wire rule after the existing ones. Create it with the function of the same name.
    case wire(WireRule)
    /// Waits for a request, and breaks it or its client at that moment: `.trigger(.pause, on: .lock)` freezes the next
    /// process that acquires a lock. The fault ends with its action, or when its lifetime is over.
    ///
    /// - `skip`: the number of such requests to let through first.
    /// - `lasting`: the duration of an action that takes time.
    /// - `matching`: the only requests to wait for, such as `PUT /v1/kv/jobs/*?acquire`.
    /// - `agent`: the name of the agent that must receive the request; nil for any.
    case trigger(
        TriggerAction,
        on: Moment,
        skip: Int = 0,
        lasting: Duration = .seconds(30),
        matching: String? = nil,
        agent: String? = nil
    )
    /// Injects faults that a seed picks, for a required lifetime of at most 24 hours. Each of them is listed with an ID
    /// such as `f1.2`, and ends with this fault at the latest.
    ///
    /// Inside `simulate`, use ``FakeConsul/Simulation/randomFaults(_:without:for:)`` instead, whose faults are shrunk.
    ///
    /// - `seed`: nil to derive it from the simulation's seed.
    case randomFaults([RandomFault] = RandomFault.defaults, seed: UInt64? = nil)

    /// How instances are replaced.
    public struct Deployment: Hashable, Sendable {
        /// False if the old instances exit without deregistering, so that Consul still lists them.
        package var deregisters: Bool
        /// How long a deregistered instance keeps serving requests.
        package var drain: Duration
        /// How long a new instance takes to start serving requests; nil for the configured time.
        package var startup: Duration?
        /// The number of instances that are replaced at the same time.
        package var parallel: Int
        /// The tags of the new instances; empty for those of the old ones.
        package var tags: [String]

        /// Creates the settings of a deployment.
        public init(
            deregisters: Bool = true,
            drain: Duration = .seconds(5),
            startup: Duration? = nil,
            parallel: Int = 1,
            tags: [String] = []
        ) {
            self.deregisters = deregisters
            self.drain = drain
            self.startup = startup
            self.parallel = parallel
            self.tags = tags
        }
    }

    /// How a failing DNS server responds to every query.
    public enum DNSFailureMode: String, Hashable, Sendable, CaseIterable {
        /// The error `SERVFAIL`.
        case serverFailure = "servfail"
        /// The response code `NXDOMAIN`: the name does not exist.
        case nameError = "nxdomain"
        /// A successful response without records.
        case empty
        /// An empty response that is marked as truncated. A retry over TCP gets the whole answer.
        case truncated
        /// No response.
        case silence
    }

    /// How far a server's data is behind the committed log.
    public enum Lag: Hashable, Sendable {
        /// The server applies each entry this long after it was committed.
        case time(Duration)
        /// The server holds back this many of the latest entries.
        case entries(Int)
    }

    /// How an agent behaves during a gray failure.
    public enum Gray: Hashable, Sendable {
        /// Fails every request with this error.
        case error(String)
        /// Delays every request by a duration, or forever if it is nil.
        case stall(Duration?)
    }

    /// The fault's `kind` in JSON.
    package var kind: String { kindName }

    func target(_ resolver: inout SelectorResolver) throws(FakeConsulError) -> FaultTarget {
        resolver.includesInstances = appliesToInstances
        resolver.applications = applicationTarget
        return switch self {
        case .crash(let agents), .pause(let agents), .leave(let agents), .skewClock(let agents, _, _),
            .fillDisk(let agents):
            FaultTarget(agents: try resolver.agents(agents), wholeMachines: try resolver.agents(agents.wholeMachines))
        case .restart(let agents, _, _, _, _, _):
            try restartTarget(agents, &resolver)
        case .resume(let agents), .gray(let agents, _), .dns(let agents, _), .upgrade(let agents, _, _, _):
            FaultTarget(agents: try resolver.agents(agents))
        case .lag(let agents, _), .slowDisk(let agents, _):
            FaultTarget(agents: try servers(agents, &resolver))
        case .recover(let agents):
            FaultTarget(agents: try servers(agents, &resolver))
        case .partition(let groups, _, _):
            try Self.target(ofGroups: groups, &resolver)
        case .oneWay(let from, let to, _, _):
            try Self.target(from: from, to: to, &resolver)
        case .slow(let agents, let to, _, _), .lose(let agents, let to, _):
            try links(of: agents, to: to, &resolver)
        case .transferLeadership(let to):
            FaultTarget(agents: try Self.successors(to, &resolver))
        case .scale(let service, let count, let creates):
            try scaleTarget(service, to: count, creates: creates, in: resolver.directory)
        case .deploy(let selector, _), .untidy(_, let selector?):
            FaultTarget(agents: try instances(selector, &resolver))
        case .fail(_, let agent?), .trigger(_, _, _, _, _, let agent?):
            FaultTarget(agents: try resolver.agents(.named(agent)))
        case .fail, .wire, .trigger, .randomFaults, .untidy(_, nil):
            FaultTarget()
        }
    }

    /// False if the fault only makes sense for agents.
    private var appliesToInstances: Bool {
        switch self {
        case .skewClock, .dns, .lag, .fillDisk, .slowDisk, .transferLeadership, .upgrade, .recover, .fail, .trigger:
            false
        case .partition(_, let only, _), .oneWay(_, _, let only, _): only == nil
        default: true
        }
    }

    private var applicationTarget: SelectorResolver.ApplicationTarget {
        switch self {
        case .crash, .leave, .restart, .pause, .resume: .process
        case .partition, .oneWay, .slow, .lose: .machine
        default: .unsupported
        }
    }

    var effect: FaultEffect {
        switch self {
        case .crash:
            .onAgents { $0.isCrashed = true }
        case .leave:
            .onAgents { $0.hasLeft = true }
        case .pause:
            .onAgents { $0.isFrozen = true }
        case .lag(_, .time(let time)):
            .onAgents { $0.lagTime = max($0.lagTime, time) }
        case .lag(_, .entries(let count)):
            .onAgents { $0.lagEntries = max($0.lagEntries, count) }
        case .skewClock:
            .onAgents { $0.isClockSkewed = true }
        case .fillDisk:
            .onAgents { $0.isDiskFull = true }
        case .slowDisk(_, let latency):
            .onAgents { $0.diskLatency = max($0.diskLatency, latency) }
        case .gray(_, let gray):
            .onAgents { $0.gray = gray }
        case .dns(_, let failureMode):
            .onAgents { $0.dns = failureMode }
        case .deploy, .upgrade:
            .onAgents { _ in }
        case .slow(_, _, let latency, let jitter):
            .onLinks {
                $0.latency += latency
                $0.jitter += jitter
            }
        case .lose(_, _, let ratio):
            .onLinks {
                if $0.loss.isBelow(ratio) {
                    $0.loss = ratio
                }
            }
        case .partition(_, let only, let reject), .oneWay(_, _, let only, let reject):
            .partition(only: only, rejects: reject)
        case .restart(_, _, _, let graceful, let down, _):
            graceful || down != nil ? .onAgents { _ in } : .instantaneous
        case .resume, .transferLeadership, .scale, .recover:
            .instantaneous
        case .fail, .wire, .trigger, .randomFaults, .untidy:
            .appliedByWorld
        }
    }

    var isAppliedByCluster: Bool {
        if case .appliedByWorld = effect {
            false
        } else {
            true
        }
    }

    var endsProcesses: Bool { AgentFaults([self]).isDown }
    var freezes: Bool { AgentFaults([self]).isFrozen }

    /// True if the fault is instantaneous, so that it cannot be undone.
    package var isInstantaneous: Bool {
        if case .instantaneous = effect {
            true
        } else {
            false
        }
    }

    /// True if the fault can be undone after a given time.
    package var takesLifetime: Bool { !Self.instantaneousKinds.contains(kind) }

    /// The kinds that take no lifetime: they are instantaneous or, like a graceful restart, end on their own.
    package static let instantaneousKinds = ["restart", "resume", "transfer_leadership", "scale", "recover"]
}

/// The effect of an active fault on its target. If faults overlap, their effects add up.
enum FaultEffect {
    case onAgents((inout AgentFaults) -> Void)
    case onLinks(@Sendable (inout LinkQuality) -> Void)
    /// Cuts the links.
    case partition(only: BlockedTraffic?, rejects: Bool)
    /// The fault is instantaneous. `Control/Cluster+Faults` performs it.
    case instantaneous
    /// The fault acts through wire rules or through other faults. `World+Control` applies it.
    case appliedByWorld
}

struct AgentFaults: Equatable, Sendable {
    var isCrashed = false
    var hasLeft = false
    var isFrozen = false
    var lagTime = Duration.zero
    var lagEntries = 0
    var isClockSkewed = false
    var isDiskFull = false
    var diskLatency = Duration.zero
    var gray: Fault.Gray?
    var dns: Fault.DNSFailureMode?

    var isDown: Bool { isCrashed || hasLeft }
    var lags: Bool { lagTime > .zero || lagEntries > 0 }
}

extension AgentFaults {
    init(_ faults: [Fault]) {
        for fault in faults {
            if case .onAgents(let change) = fault.effect {
                change(&self)
            }
        }
    }
}
