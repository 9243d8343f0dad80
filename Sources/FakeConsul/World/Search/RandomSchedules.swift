// SPDX-License-Identifier: MIT

/// Draws random schedules with few faults or few kinds, so that their faults don't hide each other.
struct RandomSchedules {
    enum Style {
        /// One to three of the single faults, at other times and with other lengths.
        case combined
        /// One to three long faults of any kind.
        case sparse
        /// Many faults of one or two kinds (Groce et al., "Swarm Testing", 2012).
        case swarm
        /// No faults, and in turn all or half of the variations of the data.
        case variations
    }

    private let periods: [FaultPeriod]
    /// The single faults, by kind.
    private let groups: [[ScheduledFault]]
    /// The kinds that can affect the program, in the order in which swarms take them.
    private var kinds: [RandomFault]
    private let usedAgents: Set<String>
    private var counts: [Style: Int] = [:]

    init(in periods: [FaultPeriod], for profile: ProgramProfile, singles: [SingleFaults.Candidate], seed: UInt64) {
        self.periods = periods
        usedAgents = Set(profile.clients.map(\.agent))
        kinds = singles.map(\.kind).unique
        groups = kinds.map { kind in singles.filter { $0.kind == kind }.map(\.fault) }

        var random = SeededRandom(seed: seed, name: "swarms")
        random.shuffle(&kinds)
    }

    mutating func draw(_ style: Style, seed: UInt64) -> [ScheduledFault] {
        guard style != .combined else { return combination(seed: seed) }

        defer { counts[style, default: 0] += 1 }
        return periods.enumerated().flatMap { index, period in
            entries(style, in: period, seed: FaultSchedule.defaultSeed(seed, after: index)).map {
                ScheduledFault($0, in: index)
            }
        }
    }

    private func entries(_ style: Style, in period: FaultPeriod, seed: UInt64) -> [FaultSchedule.Entry] {
        let directory = period.directory.withoutClientAgents(otherThan: usedAgents)
        var generator = FaultGenerator(seed: seed, in: directory, stream: "search")
        let count = counts[style, default: 0]
        let applicable = period.kinds.filter(generator.applies)

        switch style {
        case .variations:
            guard let fixtures = period.fixtures else { return [] }

            // Some variations exclude each other. Without shuffling, the first would always win.
            var all = DataVariation.allCases.filter { period.kinds.contains(.variation($0)) }
            generator.random.shuffle(&all)
            let compatible = all.reduce([]) { $0.contains(where: $1.excludes) ? $0 : $0 + [$1] }
            return generator.variations(
                among: applicable + compatible.map(RandomFault.variation),
                of: fixtures,
                for: period.duration,
                isQuiet: false,
                odds: count % 2 == 0 ? 1 : 2
            )
        case .swarm:
            let picked = [kinds[count % kinds.count], generator.random.pick(from: applicable)]
            let few = applicable.filter(picked.contains)
            return FaultSchedule(seed: seed, in: directory, kinds: few, duration: period.duration).entries
        case .sparse, .combined:
            return (0...generator.random.below(3)).compactMap { _ in
                guard let kind = generator.random.pick(from: applicable) else { return nil }

                let length = generator.duration(in: FaultSchedule.Timing.long)
                let fault = generator.fault(of: kind, lasting: length)
                let start = generator.duration(in: .zero..<max(period.duration * 3 / 4, .nanoseconds(1)))
                return FaultSchedule.Entry(at: start, Injection(fault, lifetime: fault.takesLifetime ? length : nil))
            }
        }
    }

    private func combination(seed: UInt64) -> [ScheduledFault] {
        var random = SeededRandom(seed: seed, name: "combination")
        var faults: [ScheduledFault] = []
        for _ in 0...random.below(3) {
            guard let group = random.pick(from: groups), var fault = random.pick(from: group),
                let lengths = random.pick(from: FaultSchedule.Timing().lifetimes)
            else {
                break
            }

            // A later fault starts during the previous one, or during the recovery from it.
            let duration = periods[fault.period].duration
            var starts = Duration.zero..<duration
            if let previous = faults.last, previous.period == fault.period {
                starts = previous.at..<min(duration, previous.at + (previous.length ?? .zero) + .seconds(20))
            }
            // A request of the program's start only comes again after another fault.
            if fault.at > .zero || !faults.isEmpty {
                fault.at = random.duration(in: starts).roundedDown(to: SingleFaults.tick)
            }

            let isUsers = periods[fault.period].kinds.contains(.fault(fault.injection.fault))
            faults.append(isUsers ? fault : fault.lasting(random.duration(in: lengths).roundedDown(to: .seconds(1))))
        }
        return faults
    }
}
