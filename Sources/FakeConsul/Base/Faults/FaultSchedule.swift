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

        /// Returns the entry with a lifetime, downtime or log replay that ends no later than this time.
        package func ending(by end: Duration) -> Entry {
            var fault = injection.fault
            if case .restart(let agents, let wipes, let moves, let graceful, let down?, let replay) = fault {
                let down = min(down, end - at)
                let timeLeft = end - at - down - Timing.election
                let replay = timeLeft > .zero ? replay.map { min($0, timeLeft) } : nil
                fault = .restart(
                    agents,
                    wipingData: wipes,
                    atNewAddress: moves,
                    graceful: graceful,
                    down: down,
                    replay: replay
                )
            }
            return Entry(at: at, Injection(fault, lifetime: injection.lifetime.map { min($0, end - at) }))
        }
    }

    /// How often faults start, and how long they last. All durations must be at least 100 ms.
    struct Timing {
        var interval: Range<Duration> = .seconds(1) ..< .seconds(40)
        /// Each range is equally likely.
        var lifetimes = [short, medium, long]

        /// The time within which restarted servers usually have a leader.
        static let election = Duration.seconds(10)
        /// Shorter than an election.
        static let short = Duration.seconds(1) ..< .seconds(5)
        /// Longer than an election, a failure detection or a request's timeout.
        static let medium = Duration.seconds(5) ..< .seconds(30)
        /// Longer than most TTLs with their lock-delay.
        static let long = Duration.seconds(30) ..< .seconds(90)
    }

    package let seed: UInt64
    /// The faults in the order of their times.
    package private(set) var entries: [Entry] = []

    /// The longest schedule that users can request.
    static let maxDuration = Duration.seconds(86_400)

    /// The time after which a schedule picks other kinds, rates and durations.
    private static let phase = Duration.seconds(300)
    /// In a longer schedule, a quiet seed is quiet only for this time at the end.
    private static let maxQuietTime = Duration.seconds(900)
    /// The latest time of a group's first fault in a phase.
    private static let maxLeadTime = Duration.seconds(20)
    /// How long a trigger waits for its request, in addition to the duration of its action.
    private static let triggerWindow = Duration.seconds(60)

    init(seed: UInt64, entries: [Entry]) {
        self.seed = seed
        self.entries = entries
    }

    /// Draws a schedule. It doesn't depend on the cluster's state, so leaving a fault out doesn't change the others.
    ///
    /// This is swarm testing: the seed picks some kinds of each group, and their timing. With all kinds at once, long
    /// outages would hide the other faults, and no kind would occur several times in a row.
    ///
    /// - Parameter fixtures: the data of a simulation test; nil for a schedule without variations.
    init(
        seed: UInt64,
        in directory: AgentDirectory,
        kinds: [RandomFault],
        duration: Duration,
        varying fixtures: Fixtures? = nil
    ) {
        self.seed = seed
        // With separate streams, a seed has the same faults whether or not it has variations.
        var generator = FaultGenerator(seed: seed, in: directory, stream: "quiet seeds")
        let faults = kinds.filter(generator.applies)
        let quietPeriod = max(.zero, duration - Self.maxQuietTime)..<duration
        let quiet = kinds.contains(.quiet) ? generator.quietEntry(from: faults, during: quietPeriod) : nil

        if let fixtures {
            generator = FaultGenerator(seed: seed, in: directory, stream: "variations")
            entries = generator.variations(among: kinds, of: fixtures, for: duration, isQuiet: quiet != nil)
        }

        addGroups(of: faults, in: directory, until: quiet == nil ? duration : quietPeriod.lowerBound)
        entries += quiet.map { [$0] } ?? []
        entries = entries.map { $0.ending(by: duration) }.sorted { $0.at < $1.at }
    }

    /// True if the schedule has no faults, only variations of the data.
    var hasOnlyVariations: Bool { entries.allSatisfy { $0.injection.fault.isVariation } }

    private mutating func addGroups(of kinds: [RandomFault], in directory: AgentDirectory, until duration: Duration) {
        var generator = FaultGenerator(seed: seed, in: directory)
        for group in generator.groups(for: kinds) {
            let candidates = kinds.filter { $0.group(in: directory) == group }
            var start = Duration.zero
            while start < duration, !candidates.isEmpty {
                let period = start..<(group == .specific ? duration : min(duration, start + Self.phase))
                let picked = group == .specific ? candidates : generator.subset(of: candidates)
                add(picked, during: period, generator.timing(of: group), using: &generator)
                start = period.upperBound
            }
        }
    }

    /// Draws a schedule from all of the kinds, with a given timing.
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
        var generator = FaultGenerator(seed: seed, in: AgentDirectory(members: agents))
        add(kinds.filter(generator.applies), during: .zero..<duration, timing, using: &generator)
        entries = entries.map { $0.ending(by: duration) }.sorted { $0.at < $1.at }
    }

    private mutating func add(
        _ kinds: [RandomFault],
        during period: Range<Duration>,
        _ timing: Timing,
        using generator: inout FaultGenerator
    ) {
        // Even a short period gets a fault.
        let leadTime = min(period.upperBound - period.lowerBound, timing.interval.upperBound / 2, Self.maxLeadTime)
        var time = period.lowerBound + generator.duration(in: .zero..<leadTime)

        while time < period.upperBound,
            let kind = generator.random.pick(from: kinds),
            let lifetimes = generator.random.pick(from: timing.lifetimes)
        {
            let lifetime = generator.lifetime(of: kind, in: lifetimes)
            let fault = generator.fault(of: kind, lasting: lifetime)
            if case .trigger = fault {
                // Clients send some requests only when they start, so early triggers often wait from the beginning.
                let isEarly = time < Self.maxLeadTime && generator.random.chance(Ratio(1, in: 2))
                entries.append(
                    Entry(at: isEarly ? .zero : time, Injection(fault, lifetime: lifetime + Self.triggerWindow))
                )
            } else {
                entries.append(Entry(at: time, Injection(fault, lifetime: fault.takesLifetime ? lifetime : nil)))
            }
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
