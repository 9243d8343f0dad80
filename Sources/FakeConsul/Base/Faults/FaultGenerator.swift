// SPDX-License-Identifier: MIT

extension RandomFault {
    /// Kinds that share a rate. A schedule draws each group on its own, so that a large one doesn't displace others.
    enum Group: CaseIterable {
        case agents, clients, requests, instances, processes, specific
    }

    func group(in directory: AgentDirectory) -> Group {
        guard case .drawn(let kind) = kind else { return .specific }
        return switch kind {
        case .crash, .restart, .pause, .machine, .election, .partition, .firewall, .packetLoss, .slow, .gray, .fillDisk,
            .slowDisk, .logReplay, .dns, .replacement:
            .agents
        case .processPause, .processCrash: directory.applications.isEmpty ? .clients : .processes
        case .isolation, .sessionLoss, .overload: .clients
        case .error, .lostResponse, .slowResponse, .lateWrite, .staleRead, .earlyResponse, .halfOpen, .reload: .requests
        case .instance: .instances
        }
    }
}

/// Draws the targets and settings of random faults. It uses only the names in the directory, not the current roles.
struct FaultGenerator {
    var random: SeededRandom
    /// A separate stream, so that a seed has the same faults whether or not its processes receive signals.
    private var signals: SeededRandom
    private var replacements: SeededRandom
    private let directory: AgentDirectory
    private let servers: [String]
    private let clients: [String]

    init(seed: UInt64, in directory: AgentDirectory, stream: String = "fault schedule") {
        random = SeededRandom(seed: seed, name: stream)
        signals = random.fork("signals")
        replacements = random.fork("replacements")
        self.directory = directory
        servers = directory.members.filter { $0.isServer }.map { $0.name }
        clients = directory.members.filter { !$0.isServer }.map { $0.name }
    }

    /// Returns false if the cluster has nothing that this kind could affect, or if it is no fault.
    func applies(_ kind: RandomFault) -> Bool {
        if case .fixed = kind.kind {
            return true
        }

        guard case .drawn(let kind) = kind.kind else { return false }
        return switch kind {
        case .partition, .firewall, .packetLoss, .slow, .isolation: directory.members.count > 1
        case .election, .staleRead: servers.count > directory.datacenters.count
        case .replacement: !clients.isEmpty
        case .processCrash: !directory.applications.isEmpty
        case .instance: !directory.instances.isEmpty
        default: true
        }
    }

    // MARK: The settings of a seed

    /// Picks outages of processes, of the cluster, or of both. They hide each other: a stopped process misses an outage
    /// of the cluster, and no other process can take over its lock during one.
    mutating func groups(for kinds: [RandomFault]) -> [RandomFault.Group] {
        guard kinds.contains(where: { $0.group(in: directory) == .processes }) else {
            return RandomFault.Group.allCases
        }
        let omitted: [RandomFault.Group] = pick([], [.processes], [.agents, .clients])
        let isAnyLeft = kinds.contains { !omitted.contains($0.group(in: directory)) }
        return RandomFault.Group.allCases.filter { !isAnyLeft || !omitted.contains($0) }
    }

    /// Picks a third, half or all of the kinds, and at least one.
    mutating func subset(of kinds: [RandomFault]) -> [RandomFault] {
        var kinds = kinds
        random.shuffle(&kinds)
        let divisor = pick(1, 2, 3)
        return Array(kinds.prefix((kinds.count + divisor - 1) / divisor))
    }

    mutating func timing(of group: RandomFault.Group) -> FaultSchedule.Timing {
        typealias Timing = FaultSchedule.Timing
        let (short, medium, long) = (Timing.short, Timing.medium, Timing.long)
        let maxInterval: Int
        switch group {
        case .specific: return Timing()
        case .agents: maxInterval = pick(30, 80, 240)
        case .clients, .instances, .processes: maxInterval = pick(20, 40, 60)
        case .requests: maxInterval = pick(5, 10, 20)
        }

        let lifetimes =
            group == .requests
            ? pick([short, short, medium], [short, medium])
            : pick([short, medium], [short, medium, long], [medium, long], [short, long, long])
        return Timing(interval: .seconds(1) ..< .seconds(maxInterval), lifetimes: lifetimes)
    }

    // MARK: Faults

    /// Draws a lifetime from the range. Kinds that do little until a session or query has timed out often last longer.
    mutating func lifetime(of kind: RandomFault, in range: Range<Duration>) -> Duration {
        let needsTimeout = kind == .processPause || kind == .isolation || kind == .staleRead
        return duration(in: needsTimeout && oneIn(2) ? .seconds(50) ..< .seconds(90) : range)
    }

    mutating func fault(of kind: RandomFault, lasting lifetime: Duration) -> Fault {
        switch kind.kind {
        case .fixed(let fault): fault
        case .variation, .quiet: preconditionFailure("`applies` is false for \(kind)")
        case .drawn(let kind): fault(of: kind, lasting: lifetime)
        }
    }

    private mutating func fault(of kind: RandomFault.Drawn, lasting lifetime: Duration) -> Fault {
        switch kind {
        case .crash:
            return .crash(oneIn(8) ? .servers : pickAgent())
        case .restart:
            return .restart(pickAgent(), graceful: true, down: lifetime)
        case .replacement:
            return .fail(.agentReplaced, agent: replacements.pick(from: clients))
        case .pause:
            return .pause(pickAgent())
        case .machine:
            let machine = AgentSelector.machine(pickAgent().description)
            return oneIn(3) ? .pause(machine) : .crash(machine)
        case .election:
            return pick(.transferLeadership(), .crash(.leader), .crash(.followers), .fail(.noLeader))
        case .partition:
            if directory.datacenters.count > 1, oneIn(3) {
                return .fail(.datacenterCut)
            }
            return .partition([oneIn(3) ? pickGroup() : [pickAgent()]])
        case .firewall:
            let only = oneIn(4) ? nil : random.pick(from: [BlockedTraffic.rpc, .gossip, .udp])
            return .partition([[pickAgent()]], only: only, reject: only == nil || oneIn(2))
        case .packetLoss:
            return oneIn(2) ? oneWayPartition() : .lose(pickAgent(), Ratio(1, in: pick(2, 4, 10)))
        case .slow:
            let latency = Duration.milliseconds(50 * (1 + random.below(60)))
            return .slow(pickAgent(), latency: latency, jitter: latency / 4)
        case .gray:
            return .gray(pickAgent(), pick(.error("rpc error making call: EOF"), .stall(.seconds(pick(2, 10)))))
        case .fillDisk:
            return .fillDisk(pickAgent())
        case .slowDisk:
            return .slowDisk(pick(.leader, .servers), latency: .milliseconds(pick(50, 200, 1_000)))
        case .logReplay:
            // A production server takes a snapshot every 16,384 entries, and needs 0.15 to 0.9 ms for each.
            let replay = duration(in: .seconds(2) ..< .seconds(10))
            return .restart(oneIn(4) ? .leader : .servers, down: pick(.seconds(1), lifetime), replay: replay)
        case .dns:
            return .dns(.all, pick(.serverFailure, .silence))
        case .processPause where directory.applications.isEmpty:
            return trigger(.delayResponse, on: pickMoment(), lasting: lifetime)
        case .processPause:
            let moment = oneIn(3) ? .lock : pickMoment()
            return oneIn(6) ? .pause(pickProcess()) : trigger(.pause, on: moment, lasting: lifetime)
        case .processCrash:
            // A supervisor usually restarts a process before its session has expired.
            let down = pick(.seconds(1), lifetime)
            guard oneIn(3) else { return trigger(.crash, on: pickWrite(), lasting: down) }

            let isGraceful = signals.chance(Ratio(1, in: 2))
            return .restart(pickProcess(), graceful: isGraceful, down: down)
        case .isolation:
            return trigger(.partition, on: pickMoment(), lasting: lifetime)
        case .sessionLoss:
            return .fail(oneIn(4) ? .maintenance : .sessionGone)
        case .overload:
            return overload()
        case .error where oneIn(3):
            return trigger(.reject, on: pick(.read, .write, .release, .renewal))
        case .error:
            return .wire(WireRule(pickRequests(), pickError(), count: pick(1, 2, 5), includesInFlight: oneIn(2)))
        case .lostResponse:
            return trigger(pick(.loseResponse, .failResponse), on: pickWrite())
        case .slowResponse:
            return trigger(.delayResponse, on: pickMoment(), lasting: lifetime)
        case .lateWrite:
            return trigger(.lateWrite, on: pickWrite(), lasting: lifetime)
        case .staleRead where !oneIn(3):
            return trigger(.lag, on: .write, lasting: lifetime)
        case .staleRead:
            return .lag(pick(.follower, .followers), by: .time(lifetime))
        case .earlyResponse:
            let queries = RequestMatch(method: "GET", query: [.present("index")])
            let action: WireAction = pick(.respondEarly(), .indexBack(by: pick(1, 1_000)))
            return .wire(WireRule(queries, action, count: pick(1, 3, 30), includesInFlight: true))
        case .halfOpen:
            return trigger(.halfOpen, on: .read)
        case .reload:
            return trigger(.reload, on: pick(.request, .renewal, .release))
        case .instance:
            return instanceFault(lasting: lifetime)
        }
    }

    /// Skips up to three requests, so that the trigger can hit any request of a sequence.
    private mutating func trigger(
        _ action: Fault.TriggerAction,
        on moment: Fault.Moment,
        lasting: Duration? = nil
    ) -> Fault {
        let skip = moment == .lock || moment == .release ? 0 : pick(0, 0, 0, 1, 1, 2, 3)
        return lasting.map { .trigger(action, on: moment, skip: skip, lasting: $0) }
            ?? .trigger(action, on: moment, skip: skip)
    }

    private mutating func oneWayPartition() -> Fault {
        var names = servers + clients
        random.shuffle(&names)
        let one = [AgentSelector.named(names[0])]
        let others = names.dropFirst().prefix(20).sorted().map(AgentSelector.named)
        return oneIn(2) ? .oneWay(from: one, to: others) : .oneWay(from: others, to: one)
    }

    private mutating func overload() -> Fault {
        var requests = pickRequests()
        requests.agent = oneIn(2) ? random.pick(from: clients) : nil
        let action = oneIn(3) ? pick(.hang, .delay(.uniform(.zero ..< .seconds(pick(2, 10))))) : pickError()
        return .overload(requests, action)
    }

    private mutating func instanceFault(lasting lifetime: Duration) -> Fault {
        let faults = Fault.ofInstance(random.pick(from: directory.instances)?.name ?? "", lasting: lifetime)
        return faults[Int(random.below(UInt64(faults.count)))]
    }

    // MARK: Quiet seeds and variations

    /// Returns the only fault of a quiet period, or nil if this seed isn't quiet.
    ///
    /// The seed needs evidence, so the fault is one that almost every client notices, if the kinds have one.
    mutating func quietEntry(from kinds: [RandomFault], during period: Range<Duration>) -> FaultSchedule.Entry? {
        guard oneIn(8), let other = random.pick(from: kinds) else { return nil }

        let length = period.upperBound - period.lowerBound
        let time = period.lowerBound + duration(in: length / 10..<max(length * 3 / 4, .nanoseconds(1)))
        let lifetime = duration(in: FaultSchedule.Timing.short)
        if kinds.contains(.error), !oneIn(4) {
            let rule = WireRule(RequestMatch(), pickError(), count: pick(1, 2, 3), includesInFlight: true)
            return .init(at: time, Injection(.wire(rule), lifetime: .seconds(30)))
        }

        let fault: Fault =
            if kinds.contains(.crash) {
                .crash(clients.isEmpty ? .servers : pick(.clients, .leader))
            } else {
                self.fault(of: other, lasting: lifetime)
            }
        return .init(at: time, Injection(fault, lifetime: fault.takesLifetime ? lifetime : nil))
    }

    /// Picks some variations. Those without a lifetime last for the rest of the run.
    ///
    /// - Parameters:
    ///   - isQuiet: true if nothing may change after the start.
    ///   - odds: one variation in this many is picked; nil to leave that to the seed.
    mutating func variations(
        among kinds: [RandomFault],
        of fixtures: Fixtures,
        for length: Duration,
        isQuiet: Bool,
        odds: UInt64? = nil
    ) -> [FaultSchedule.Entry] {
        let hasFaults = kinds.contains(where: applies)
        let candidates = DataVariation.allCases.filter { kinds.contains(.variation($0)) && applies($0, to: fixtures) }
        let odds = odds ?? pick(4, 8, 16)
        let required = hasFaults ? nil : random.pick(from: candidates)

        return candidates.compactMap { variation in
            guard oneIn(odds) || variation == required else { return nil }

            let selector = pickInstances(for: variation, besides: fixtures)
            // A test can expect its own registrations unchanged, and fixed addresses if no instance is ever replaced.
            let mustEnd =
                variation.takesSelector && selector == nil
                || variation.changesLocation && hasFaults && !kinds.contains(.instance)
            let fault = Fault.untidy(variation, of: selector)
            if variation.span == .run, !mustEnd {
                return .init(at: .zero, Injection(fault))
            }

            guard !isQuiet else { return nil }
            guard variation.span == .fault else {
                return .init(at: .zero, Injection(fault, lifetime: DataVariation.lifetime(in: length)))
            }

            let time = duration(in: .zero..<max(length / 2, .nanoseconds(1)))
            return .init(at: time, Injection(fault, lifetime: duration(in: FaultSchedule.Timing.long)))
        }
    }

    func applies(_ variation: DataVariation, to fixtures: Fixtures) -> Bool {
        switch variation.subject {
        case .indexes: true
        case .keys: !fixtures.keys.isEmpty
        case .instances: !directory.instances.isEmpty
        case .services, .catalog: !directory.instances.isEmpty || !fixtures.services.isEmpty
        }
    }

    /// Picks an instance or a whole service. Nil also selects the services of the fixtures.
    private mutating func pickInstances(for variation: DataVariation, besides fixtures: Fixtures) -> AgentSelector? {
        guard variation.takesSelector, let instance = random.pick(from: directory.instances) else { return nil }

        if variation.subject == .services, !fixtures.services.isEmpty, oneIn(2) {
            return nil
        }
        return .named(variation == .sharedNode || oneIn(4) ? instance.service : instance.name)
    }

    // MARK: Choices

    /// Returns a duration in whole tenths of a second, which is easier to read in a report.
    mutating func duration(in range: Range<Duration>) -> Duration {
        .milliseconds(random.duration(in: range).nanoseconds / 100_000_000 * 100)
    }

    private mutating func oneIn(_ count: UInt64) -> Bool {
        random.chance(Ratio(1, in: count))
    }

    private mutating func pick<Value>(_ values: Value...) -> Value {
        values[Int(random.below(UInt64(values.count)))]
    }

    private mutating func pickMoment() -> Fault.Moment {
        pick(.request, .read, .write, .lock, .lock, .renewal)
    }

    private mutating func pickWrite() -> Fault.Moment {
        pick(.write, .write, .write, .write, .lock, .release)
    }

    private mutating func pickRequests() -> RequestMatch {
        RequestMatch(method: pick(nil, nil, "GET", "PUT"))
    }

    mutating func pickError() -> WireAction {
        if directory.hasACLs, oneIn(6) {
            return .aclNotFound
        }

        return pick(
            .noLeader,
            .rpcError,
            .rateLimit(perSecond: 0, .server),
            .rateLimit(perSecond: 0, .rpc),
            .rateLimit(perSecond: 0, .leader),
            .htmlPage(),
            pick(.reset(), .emptyReply),
            .reset(afterBytes: 1)
        )
    }

    private mutating func pickProcess() -> AgentSelector {
        .named(random.pick(from: directory.applications)?.name ?? "")
    }

    /// Picks the leader, a server or a client agent. The code under test usually talks to a client agent.
    private mutating func pickAgent() -> AgentSelector {
        if oneIn(4) {
            return .leader
        }

        let wantsClient = random.chance(Ratio(2, in: 3)) && !clients.isEmpty
        return random.pick(from: wantsClient ? clients : servers).map(AgentSelector.named) ?? .all
    }

    /// Picks up to half of the agents.
    private mutating func pickGroup() -> [AgentSelector] {
        var names = servers + clients
        random.shuffle(&names)
        let count = 1 + Int(random.below(UInt64(min(names.count / 2, 20))))
        return names.prefix(count).sorted().map(AgentSelector.named)
    }
}

extension Fault {
    /// Limits the cost of a client that retries without a delay.
    static let maxOverloadedRequests = 200

    /// Returns a fault of the kind `overload`.
    static func overload(_ requests: RequestMatch, _ action: WireAction) -> Fault {
        .wire(WireRule(requests, action, count: maxOverloadedRequests, includesInFlight: true))
    }

    /// Returns the faults of the kind `instance`.
    static func ofInstance(_ name: String, lasting lifetime: Duration) -> [Fault] {
        let instance = AgentSelector.named(name)
        return [
            .crash(instance),
            .pause(instance),
            .restart(instance, graceful: true, down: lifetime),
            .partition([[instance]]),
            .gray(instance, .error("internal error")),
            .deploy(instance),
        ]
    }
}

extension WireAction {
    static let noLeader = respond(status: 500, body: "No cluster leader")
    static let rpcError = respond(status: 500, body: "rpc error making call: EOF")

    /// True for the errors of random faults that only a call to a server can have.
    var isServerError: Bool {
        self == .noLeader || self == .rpcError
            || [.server, .rpc, .leader].contains { self == .rateLimit(perSecond: 0, $0) }
    }
}
