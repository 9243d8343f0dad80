// SPDX-License-Identifier: MIT

/// The single faults that are worth a run each, for one period of a program's run without faults.
///
/// They follow from Consul's API alone. Each is something that one of the test's kinds could also do at random.
struct SingleFaults {
    /// How early a search tries a fault.
    enum Priority: Int, Comparable {
        case first, high, normal, low

        static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    }

    struct Candidate {
        let fault: ScheduledFault
        let kind: RandomFault
        let priority: Priority
        /// True if the target has its role only with the seed of the run without faults.
        var needsSameSeed = false
        /// The duration of the period in which the fault would outlast the program's timeouts; nil if it does.
        var neededDuration: Duration?
        /// The holder, if the fault is an outage of a client that waits for it.
        var holder: ProgramProfile.Client?
        /// True for the first role's outages right after a renewal, or late. They get their runs soon, whatever their
        /// priority.
        var isAtOtherTime = false
        /// Another part of the same event, such as the restart before a request of the program's start.
        var companion: ScheduledFault?

        var faults: [ScheduledFault] { [companion, fault].compactMap { $0 } }
    }

    /// A client that stands for all others that behave in the same way.
    struct Role {
        let client: ProgramProfile.Client
        let isHolder: Bool
        /// The start of its outages.
        let start: Duration
    }

    var outages: [Candidate] = []
    var requestFaults: [Candidate] = []

    let period: FaultPeriod
    let periodIndex: Int
    let profile: ProgramProfile
    var generator: FaultGenerator
    private(set) var roles: [Role] = []
    /// A time by which the program has probably started.
    let settledTime: Duration
    private let kinds: Set<RandomFault>

    /// Longer than the timeouts of up to a minute that a program may have without showing them.
    static let minOutage = Duration.seconds(75)
    private static let maxOutage = Duration.seconds(600)
    /// A server pings another datacenter every two to three minutes, and gives it up when all pings have timed out.
    private static let datacenterLossTime = Duration.seconds(300)
    /// The precision of start times.
    static let tick = Duration.milliseconds(100)
    /// The time for another client to notice an expiry, and to act on it.
    private static let takeoverTime = Duration.seconds(15)
    private static let maxRoles = 6

    init(in period: FaultPeriod, index: Int, for profile: ProgramProfile, seed: UInt64) {
        self.period = period
        self.profile = profile
        periodIndex = index
        generator = FaultGenerator(seed: seed, in: period.directory, stream: "single faults")
        kinds = Set(period.kinds.filter(generator.applies))
        let usual = generator.duration(in: .seconds(4) ..< .seconds(12))
        settledTime = min(usual, (period.duration / 8).roundedDown(to: Self.tick))

        findRoles()
        for role in roles {
            addOutages(of: role)
        }
        addClusterOutages()
        addInstanceOutages()
        addMissingParts()
        for role in roles {
            addOutagesAtOtherTimes(of: role)
        }
        addRequestFaults()
    }

    func allows(_ kind: RandomFault) -> Bool {
        guard case .variation(let variation) = kind.kind else { return kinds.contains(kind) }
        guard let fixtures = period.fixtures else { return false }
        return period.kinds.contains(kind) && generator.applies(variation, to: fixtures)
    }

    /// Returns the length of an outage that makes the client lose whatever it can lose.
    func outageTime(for client: ProgramProfile.Client) -> Duration {
        max(Self.minOutage, client.expiryTime + Self.takeoverTime)
    }

    // MARK: Roles

    private mutating func findRoles() {
        // Every replica may lock a key of its own, so the leader is the one with a further lock.
        func lockCount(_ role: Role) -> Int {
            Set(profile.holdings(of: role.client).map(\.key)).count
        }

        let all = profile.clients.filter { $0.firstRequest < period.end }.map(role)
        var behaviours: Set<[String]> = []
        let distinct = all.sorted { $0.start < $1.start }.filter { role in
            let requests = role.client.requests.map { "\($0.kind.text) \($0.isRecurring) \($0.successes.isEmpty)" }
            return behaviours.insert(["\(role.isHolder) \(lockCount(role)) \(role.client.usesDNS)"] + requests.sorted())
                .inserted
        }

        // Code outside of the declared processes is often the test's own.
        func rank(_ role: Role) -> Int {
            guard !role.isHolder else { return -lockCount(role) }
            return role.client.process == nil ? 2 : 1
        }
        roles = Array(distinct.sorted { rank($0) < rank($1) }.prefix(Self.maxRoles))
    }

    private func role(of client: ProgramProfile.Client) -> Role {
        let holdings = profile.holdings(of: client).filter { $0.end > period.start && $0.start < period.end }
        guard let holding = holdings.first else {
            let begin = max(client.firstRequest, period.start)
            let start = begin - period.start + min(settledTime, (period.end - begin) / 2)
            return Role(client: client, isHolder: holdsLease(client), start: start.roundedDown(to: Self.tick))
        }

        let begin = max(holding.start, period.start)
        let half: Duration = (min(holding.end, period.end) - begin) / 2
        let start = begin - period.start + min(settledTime, half)
        return Role(
            client: client,
            isHolder: true,
            start: start.roundedDown(to: half > Self.tick ? Self.tick : .milliseconds(1))
        )
    }

    /// Returns true if only this client keeps winning a check-and-set, as the holder of a lease without a session does.
    private func holdsLease(_ client: ProgramProfile.Client) -> Bool {
        let winners = profile.clients.filter {
            $0.requests.contains { $0.has(\.isConditional) && $0.successes.count > 2 }
        }
        return winners.map(\.name) == [client.name]
            && profile.clients.count { ($0.process == nil) == (client.process == nil) } > 1
    }

    // MARK: Outages

    /// A holder fails by missing that it has lost its lock, and other clients by mishandling an error.
    private func outagePriorities(of role: Role) -> (silent: Priority, noticeable: Priority) {
        guard !role.isHolder else { return (.first, .high) }

        let isWaiter = roles.contains { $0.isHolder }
        return isWaiter ? (.normal, .normal) : (.high, .first)
    }

    private mutating func addOutages(of role: Role) {
        let client = role.client
        let agent = AgentSelector.named(client.agent)
        let long = outageTime(for: client)
        let brief = Duration.seconds(1)
        let holder = role.isHolder ? nil : roles.first { $0.isHolder }?.client
        let registers = client.requests.contains { $0.has(\.registersWithAgent) }

        func add(
            _ priority: Priority,
            _ kind: RandomFault,
            _ fault: Fault,
            for length: Duration,
            at start: Duration? = nil
        ) {
            let start = start ?? role.start
            guard var candidate = outage(priority, kind, fault, at: start, for: length) else { return }

            let expiry = client.expiryTime > .zero ? client.expiryTime + Self.takeoverTime : .zero
            let timeout = length > long ? length : expiry
            let isLong = length >= long
            if isLong, start + timeout > period.duration {
                candidate.neededDuration = start + timeout
            }
            if isLong && priority < .low || kind == .sessionLoss {
                candidate.holder = holder
            }
            candidate.needsSameSeed = role.isHolder || profile.clients.count > 1 || kind == .partition
            outages.append(candidate)
        }

        let (silent, noticeable) = outagePriorities(of: role)
        let frozen: Priority = role.isHolder ? .first : .normal
        let process = client.process.map(AgentSelector.named)

        if registers, period.directory.members.contains(where: { $0.name == client.agent && !$0.isServer }) {
            add(noticeable, .replacement, .fail(.agentReplaced, agent: client.agent), for: long)
            // This time, the client may see no error that would make it register again.
            add(max(.high, noticeable), .replacement, .fail(.agentReplaced, agent: client.agent), for: brief)
        }
        add(silent, allows(.partition) ? .partition : .isolation, .partition([[agent]]), for: long)
        // On the minority's side of a partition, stale reads still succeed.
        if let server = client.server, server != client.agent {
            add(silent, .partition, .partition([[agent, .named(server)]]), for: long)
        }
        if let process {
            add(frozen, .processPause, .pause(process), for: long)
            add(max(.high, noticeable), .processCrash, .restart(process, down: brief), for: brief)
            add(.low, .processCrash, .restart(process, down: long), for: long)
            add(.low, .processPause, .pause(process), for: .seconds(10))
            add(.normal, .processCrash, .restart(process, graceful: true, down: brief), for: brief)
        }
        if client.usesSessions {
            add(min(.high, silent), .sessionLoss, .fail(.sessionGone, agent: client.agent), for: brief)
        }
        if client.usesDNS {
            add(.high, .dns, .dns(.all, .serverFailure), for: long)
            add(.high, .dns, .dns(.all, .silence), for: long)
        }

        let wait = client.longestWait.roundedDown(to: .seconds(1)) + Self.takeoverTime
        add(frozen, .pause, .pause(agent), for: max(long, wait))
        add(noticeable, .crash, .crash(agent), for: long)
        add(
            max(.high, noticeable),
            .overload,
            .overload(.init(agent: client.agent), .rateLimit(perSecond: 0)),
            for: long
        )
        add(.normal, .restart, .restart(agent, graceful: true, down: brief), for: brief)
        if client.firstRequest >= period.start {
            add(.normal, .crash, .crash(agent), for: long, at: period.time(before: client.firstRequest))
        }

        // A back-off that has grown during the whole period decides how soon the client is back.
        let late = max(role.start, period.duration - Self.maxOutage)
        if period.duration - late > long {
            add(.normal, .crash, .crash(agent), for: period.duration - late, at: late)
        }

        add(.low, .firewall, .partition([[agent]], only: .rpc), for: long)
        add(.low, .firewall, .partition([[agent]], only: .gossip), for: long)
        add(.low, .machine, .crash(.machine(client.agent)), for: long)
        add(.low, .gray, .gray(agent, .stall(.seconds(10))), for: long)
        add(.low, .slow, .slow(agent, latency: .seconds(2)), for: long)
        add(.low, .packetLoss, .lose(agent, Ratio(1, in: 2)), for: long)
        if registers {
            add(.low, .fillDisk, .fillDisk(agent), for: long, at: .zero)
        }
    }

    /// Adds the outages that begin right after a renewal, and after the program has run for long.
    private mutating func addOutagesAtOtherTimes(of role: Role) {
        let agent = AgentSelector.named(role.client.agent)
        let (silent, noticeable) = outagePriorities(of: role)
        let cut: RandomFault = allows(.partition) ? .partition : .isolation

        func add(_ priority: Priority, _ kind: RandomFault, _ fault: Fault, at start: Duration) {
            guard start > role.start, start < period.duration,
                var candidate = outage(priority, kind, fault, at: start, for: outageTime(for: role.client))
            else { return }

            candidate.needsSameSeed = true
            candidate.isAtOtherTime = role.client.name == roles.first?.client.name
            outages.append(candidate)
        }

        let renewals = role.client.requests.filter(\.isRenewal).flatMap(\.successes)
        if let renewal = renewals.filter({ $0 > period.start + role.start }).min() {
            // The client must still get the response.
            let start = period.time(before: renewal + Self.tick / 2) + Self.tick
            add(silent, cut, .partition([[agent]]), at: start)
            add(noticeable, .crash, .crash(agent), at: start)
        }

        add(silent, cut, .partition([[agent]]), at: (period.duration / 2).roundedDown(to: Self.tick))
        add(noticeable, .crash, .crash(agent), at: (period.duration * 3 / 4).roundedDown(to: Self.tick))
    }

    private mutating func addClusterOutages() {
        let long = roles.map { outageTime(for: $0.client) }.max() ?? Self.minOutage
        func add(_ priority: Priority, _ kind: RandomFault, _ fault: Fault, atLeast minimum: Duration = .zero) {
            outages += outage(priority, kind, fault, at: settledTime, for: max(long, minimum)).map { [$0] } ?? []
        }

        if roles.contains(where: \.client.allowsStaleReads) {
            add(.high, .staleRead, .lag(.followers, by: .time(long)))
        }
        add(.high, .logReplay, .restart(.servers, down: .seconds(1), replay: .seconds(10)))
        add(.high, .election, .fail(.noLeader))
        add(.normal, .election, .crash(.leader))
        add(.normal, .crash, .crash(.servers))
        add(.low, .pause, .pause(.leader))
        add(.low, .partition, .partition([[.leader]]))
        add(.low, .sessionLoss, .fail(.maintenance))
        add(.low, .slowDisk, .slowDisk(.servers, latency: .seconds(1)))
        add(.low, .fillDisk, .fillDisk(.leader))
        if period.directory.datacenters.count > 1 {
            let priority: Priority = roles.contains { usesOtherDatacenter($0.client) } ? .first : .high
            add(priority, .partition, .fail(.datacenterCut), atLeast: Self.datacenterLossTime)
        }

        for kind in period.kinds.unique {
            if case .fixed(let fault) = kind.kind {
                add(.high, kind, fault)
            }
        }
    }

    private func usesOtherDatacenter(_ client: ProgramProfile.Client) -> Bool {
        let own = period.directory.members.first { $0.name == client.agent }?.datacenter
        return client.requests.flatMap(\.accesses).contains { $0.datacenter != own }
    }

    // MARK: Instances and data

    private func group(of instance: AgentDirectory.ServiceInstance) -> Instances.Group {
        let datacenter = period.directory.members[instance.agent].datacenter
        return Instances.Group(service: instance.service.lowercased(), datacenter: datacenter)
    }

    /// The services with simulated instances that the program asks for by name.
    private var namedServices: [Instances.Group] {
        period.directory.instances.map(group).unique.filter(roles.flatMap(\.client.services).contains)
    }

    /// The first instance of each service that gets single faults.
    private var targetInstances: [AgentDirectory.ServiceInstance] {
        let instances = period.directory.instances
        let services = namedServices.isEmpty ? instances.map(group).unique : namedServices
        return services.prefix(2).compactMap { service in instances.first { group(of: $0) == service } }
    }

    private mutating func addInstanceOutages() {
        let isLookedUp = !namedServices.isEmpty
        for (index, instance) in targetInstances.enumerated() {
            let early: Priority = isLookedUp && index == 0 ? .first : .high
            let maintenance = Fault.untidy(.serviceMaintenance, of: .named(instance.name))
            var candidates = [
                powerLoss(early, like: instance), instanceOutage(early, .variation(.serviceMaintenance), maintenance),
            ]
            for (position, fault) in Fault.ofInstance(instance.name, lasting: Self.minOutage).enumerated() {
                candidates.append(instanceOutage(position == 0 ? .high : .normal, .instance, fault))
            }
            outages += candidates.compactMap { $0 }
        }
    }

    /// Cuts the power of a machine with an instance of the same service, so that only its node's check fails.
    ///
    /// If the program or a server runs on each of those machines, the instance gets a node of its own.
    private func powerLoss(_ priority: Priority, like instance: AgentDirectory.ServiceInstance) -> Candidate? {
        let directory = period.directory
        let used = Set(profile.clients.map(\.agent) + directory.applications.map { directory.name(of: $0.agent) })
        let wanted = group(of: instance)
        let all = directory.instances.filter { group(of: $0) == wanted }
        let hosts = all.map { directory.members[$0.agent] }
        if allows(.machine), let host = hosts.first(where: { !$0.isServer && $0.isRunning && !used.contains($0.name) })
        {
            return instanceOutage(priority, .machine, .crash(.machine(host.name)))
        }

        // The new node is listed last. As after a real loss of power, the order of the instances stays the same.
        let last = all.max { ($0.agent, $0.name) < ($1.agent, $1.name) } ?? instance
        let target = AgentSelector.named(last.name)
        var candidate = instanceOutage(priority, .variation(.failedNode), .untidy(.failedNode, of: target))
        // The instance only moves in a single write while no other fault is active.
        let length = min(Self.minOutage, period.duration - settledTime) - Self.tick * 2
        if length > .zero {
            let silence = outage(priority, .instance, .partition([[target]]), at: settledTime + Self.tick, for: length)
            candidate?.companion = silence?.fault
        }
        return candidate
    }

    /// Adds the variations in which an instance or a key lacks an optional part. Among others, each could be hidden.
    private mutating func addMissingParts() {
        let instance = targetInstances.first.map { AgentSelector.named($0.name) }
        for variation in [DataVariation.noAddress, .noChecks, .externalNode, .emptyKeys]
        where allows(.variation(variation)) {
            let injection = Injection(
                .untidy(variation, of: variation.takesSelector ? instance : nil),
                lifetime: variation.span == .run && allows(.instance)
                    ? nil : DataVariation.lifetime(in: period.duration)
            )
            let fault = ScheduledFault(period: periodIndex, at: .zero, injection: injection)
            let priority: Priority = variation == .noAddress && !namedServices.isEmpty ? .first : .normal
            outages.append(Candidate(fault: fault, kind: .variation(variation), priority: priority))
        }
    }

    private func instanceOutage(_ priority: Priority, _ kind: RandomFault, _ fault: Fault) -> Candidate? {
        outage(priority, kind, fault, at: settledTime, for: Self.minOutage)
    }

    private func outage(
        _ priority: Priority,
        _ kind: RandomFault,
        _ fault: Fault,
        at start: Duration,
        for length: Duration
    ) -> Candidate? {
        guard allows(kind) else { return nil }

        let entry = FaultSchedule.Entry(at: start, Injection(fault, lifetime: fault.takesLifetime ? length : nil))
        let scheduled = ScheduledFault(entry.ending(by: period.duration), in: periodIndex)
        return Candidate(fault: scheduled, kind: kind, priority: priority)
    }
}

extension FaultPeriod {
    /// Returns the start of a fault that is meant for a request at this time.
    func time(before request: Instant) -> Duration {
        let offset: Duration = request - start
        return max(.zero, offset - .microseconds(1)).roundedDown(to: SingleFaults.tick)
    }
}
