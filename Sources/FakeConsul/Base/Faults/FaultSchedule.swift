// SPDX-License-Identifier: MIT

/// Faults with their start times. Whoever plays a schedule skips the faults that are impossible at their time.
package struct FaultSchedule: Sendable {
    package struct Entry: Equatable, Sendable {
        /// The time since the start of the schedule.
        package var at: Duration
        package var injection: Injection

        package init(at: Duration, _ injection: Injection) {
            self.at = at
            self.injection = injection
        }

        /// Returns the entry with a lifetime or downtime that ends no later than this time.
        package func ending(by end: Duration) -> Entry {
            var fault = injection.fault
            if case .restart(let agents, let wipes, let moves, let graceful, let down?) = fault {
                let down = min(down, end - at)
                fault = .restart(agents, wipingData: wipes, atNewAddress: moves, graceful: graceful, down: down)
            }
            return Entry(at: at, Injection(fault, lifetime: injection.lifetime.map { min($0, end - at) }))
        }
    }

    /// How often faults start, and how long they last. All durations must be at least 100 ms.
    struct Timing {
        var interval: Range<Duration> = .seconds(1) ..< .seconds(40)
        /// Each range is equally likely. The defaults are shorter than an election, longer than an election or a
        /// failure detection, and longer than most TTLs.
        var lifetimes: [Range<Duration>] = [
            .seconds(1) ..< .seconds(5), .seconds(5) ..< .seconds(30), .seconds(30) ..< .seconds(90),
        ]
    }

    package let seed: UInt64
    /// The faults in the order of their times.
    package private(set) var entries: [Entry] = []

    /// The longest schedule that users can request. It has about 4,000 faults.
    static let maxDuration = Duration.seconds(86_400)

    /// Draws a schedule. It doesn't depend on the cluster's state, so leaving a fault out doesn't change the others.
    ///
    /// - Parameter agents: the agents to pick from. May be empty if all kinds are specific faults.
    init(
        seed: UInt64,
        agents: [AgentDirectory.Member],
        kinds: [RandomFault],
        duration: Duration,
        timing: Timing = Timing()
    ) {
        self.seed = seed
        var generator = FaultGenerator(seed: seed, agents: agents)
        // Even a short period gets a fault.
        var time = generator.duration(in: .zero..<min(duration, timing.interval.upperBound / 2))

        while time < duration,
            let kind = generator.random.pick(from: kinds),
            let lifetimes = generator.random.pick(from: timing.lifetimes)
        {
            let lifetime = generator.duration(in: lifetimes)
            let fault = generator.fault(of: kind, lasting: lifetime)
            let injection = Injection(fault, lifetime: fault.takesLifetime ? lifetime : nil)
            entries.append(Entry(at: time, injection).ending(by: duration))
            time += generator.duration(in: timing.interval)
        }
    }

    /// Returns the seed for a schedule that has none of its own. A simulation's first schedule uses its seed.
    ///
    /// - Parameter count: the number of earlier schedules in the simulation.
    static func defaultSeed(_ simulationSeed: UInt64, after count: Int) -> UInt64 {
        var random = SeededRandom(seed: simulationSeed, name: "fault schedule \(count)")
        return count == 0 ? simulationSeed : random.below(1 << 32)
    }

    package static func checkDuration(_ duration: Duration?, field: String) throws(FakeConsulError) {
        guard let duration else { throw FakeConsulError("is required for random faults", field: field) }
        guard duration > .zero, duration <= maxDuration else {
            throw FakeConsulError("must be greater than zero and at most 24h", field: field)
        }
    }
}

private struct FaultGenerator {
    var random: SeededRandom
    private let servers: [String]
    private let clients: [String]

    init(seed: UInt64, agents: [AgentDirectory.Member]) {
        random = SeededRandom(seed: seed, name: "fault schedule")
        servers = agents.filter { $0.isServer }.map { $0.name }
        clients = agents.filter { !$0.isServer }.map { $0.name }
    }

    /// Returns a duration in whole tenths of a second, which is easier to read in a report.
    mutating func duration(in range: Range<Duration>) -> Duration {
        .milliseconds(random.duration(in: range).nanoseconds / 100_000_000 * 100)
    }

    mutating func fault(of kind: RandomFault, lasting lifetime: Duration) -> Fault {
        let hasNetwork = servers.count + clients.count > 1
        switch kind.kind {
        case .fixed(let fault):
            return fault
        case .drawn(.crash):
            return .crash(random.chance(Ratio(1, in: 8)) ? .servers : pickAgent())
        case .drawn(.restart):
            return .restart(pickAgent(), graceful: true, down: lifetime)
        case .drawn(.partition) where hasNetwork:
            return .partition([random.chance(Ratio(1, in: 3)) ? pickGroup() : [pickAgent()]])
        case .drawn(.slow) where hasNetwork:
            let latency = Duration.milliseconds(50 * (1 + random.below(60)))
            return .slow(pickAgent(), latency: latency, jitter: latency / 4)
        case .drawn(.firewall) where hasNetwork:
            let only = random.chance(Ratio(1, in: 4)) ? nil : random.pick(from: BlockedTraffic.allCases)
            return .partition([[pickAgent()]], only: only, reject: only == nil || random.chance(Ratio(1, in: 2)))
        case .drawn(.fillDisk):
            return .fillDisk(pickAgent())
        case .drawn(.pause), .drawn(.partition), .drawn(.slow), .drawn(.firewall):
            // To the clients of a single agent, the closest thing to a network fault is that it doesn't respond.
            return .pause(pickAgent())
        }
    }

    /// Picks the leader, a server or a client agent. The code under test usually talks to a client agent.
    private mutating func pickAgent() -> AgentSelector {
        if random.chance(Ratio(1, in: 4)) {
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
