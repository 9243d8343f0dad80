// SPDX-License-Identifier: MIT

/// The counters and summaries of an agent. Gauges are computed from the state when metrics are requested.
struct Metrics {
    static let interval = Duration.seconds(10)
    private static let intervalNanoseconds = interval.nanoseconds
    /// The interval at which a server samples its state (Consul's `MetricsReportingInterval`).
    static let reportingInterval = Duration.seconds(9)
    /// The maximum number of series with labels. There must be a limit because some labels come from clients.
    static let seriesLimit = 4096

    private var plain = [MetricsSeries?](repeating: nil, count: Metric.Event.allCases.count)
    private var labelled: [MetricsKey: MetricsSeries] = [:]
    private var filter = MetricsFilter()
    private var random: SeededRandom

    /// The number of the interval in which the process started.
    private let firstNumber: Int64

    var lastWrite: Instant?
    /// The time at which each member was last seen to fail, by agent number.
    var failures: [Int: Instant] = [:]
    private var activities = [Stopwatch](repeating: Stopwatch(), count: Activity.allCases.count)
    /// The time for which a leader has been in contact with each server that has ever followed it.
    private(set) var contacts: [(peer: ServerID, time: Stopwatch)] = []

    /// Receives each new value, if the agent has a statsd server or a similar one.
    var onEvent: ((MetricsEvent) -> Void)?
    /// See `AgentConfiguration.isObserved`.
    private var isObserved = true
    /// The maximum number of samples that stand for a stretch of periodic work.
    private static let maxPeriodicSamples = 16

    init(startingAt now: Instant, isServer: Bool = false, random: SeededRandom) {
        self.random = random
        firstNumber = Self.number(of: now)
        set(.running, true, at: now)
        set(.serving, isServer, at: now)
    }

    mutating func adopt(_ configuration: AgentConfiguration) {
        filter = MetricsFilter(configuration.telemetry, missing: configuration.missingMetrics)
        isObserved = configuration.isObserved
        for series in all {
            series.isAllowed = filter.allows(series.key.name)
        }
    }

    mutating func set(_ activity: Activity, _ isRunning: Bool, at now: Instant) {
        activities[activity.rawValue].set(isRunning, at: now)
    }

    mutating func setContacts(_ peers: [ServerID], at now: Instant) {
        contacts += peers.filter { peer in !contacts.contains { $0.peer == peer } }.map { ($0, Stopwatch()) }
        for index in contacts.indices {
            contacts[index].time.set(peers.contains(contacts[index].peer), at: now)
        }
    }

    /// Suspends or resumes all activities, because a frozen process does no periodic work.
    mutating func setFrozen(_ isFrozen: Bool, at now: Instant) {
        for index in activities.indices {
            activities[index].setSuspended(isFrozen, at: now)
        }
    }

    func isOngoing(_ activity: Activity) -> Bool {
        activities[activity.rawValue].isRunning
    }

    func duration(of activity: Activity, at time: Instant) -> Duration {
        activities[activity.rawValue].elapsed(at: time)
    }

    func allows(_ name: String) -> Bool {
        filter.allows(name)
    }

    func exists(_ metric: Metric) -> Bool {
        filter.exists(metric.name)
    }

    // MARK: Counting

    mutating func count(_ event: Metric.Event, by value: Double = 1, at now: Instant) {
        if isObserved {
            add(value, to: series(event, at: now), at: now)
        }
    }

    /// - Parameter values: The value for the wildcard in the name, if there is one, followed by the label values.
    mutating func count(
        _ event: Metric.Event,
        _ values: [String],
        by value: Double = 1,
        times: Int = 1,
        at now: Instant
    ) {
        guard isObserved, let series = series(MetricsKey(event, values), at: now) else { return }
        add(value, times: times, to: series, at: now)
    }

    func hasCounted(_ event: Metric.Event, _ values: [String]) -> Bool {
        labelled[MetricsKey(event, values)] != nil
    }

    /// Counts members that have joined, now or in the past.
    mutating func joined(_ network: String, times: Int = 1, at time: Instant) {
        guard isObserved, times > 0 else { return }

        for (event, status) in [(Metric.Event.serfMember, "join"), (.memberlistMessage, "alive")] {
            guard let series = series(MetricsKey(event, [status, network]), at: time),
                series.isAllowed
            else {
                continue
            }

            add(1, times: times, to: series, at: time)
        }
    }

    /// Records the milliseconds since `start`: the elapsed virtual time plus the time that a real agent needs for the
    /// work.
    mutating func measure(_ event: Metric.Event, since start: Instant, at now: Instant) {
        guard isObserved else { return }
        let series = series(event, at: now)
        if series.isAllowed {
            add(milliseconds(since: start, at: now, work: series.typicalMilliseconds), to: series, at: now)
        }
    }

    /// - Parameter work: the milliseconds of work, if they differ from those of the metric.
    mutating func measure(_ key: MetricsKey, since start: Instant, work: Double? = nil, at now: Instant) {
        guard isObserved, let series = series(key, at: now), series.isAllowed else { return }
        add(milliseconds(since: start, at: now, work: work ?? series.typicalMilliseconds), to: series, at: now)
    }

    /// Raises a series of periodic work to its count at the given time, which is now or slightly earlier.
    ///
    /// - Parameters:
    ///   - includesEvents: false if the count is in addition to the events that the simulation has measured.
    ///   - delay: maps a fraction from 0 to 1 to the milliseconds that a sample has in addition to `value`.
    mutating func raise(
        _ key: MetricsKey,
        to count: Int,
        includesEvents: Bool,
        value: Double,
        at time: Instant,
        delay: (Double) -> Double
    ) {
        guard count > 0, let series = series(key, at: time), series.isAllowed else { return }

        let missing = count - (includesEvents ? series.count : series.periodicCount)
        guard missing > 0 else { return }

        series.periodicCount += missing
        guard key.metric.kind == .summary else { return add(value, times: missing, to: series, at: time) }

        let samples = min(missing, Self.maxPeriodicSamples)
        for number in 0..<samples {
            let fraction = (Double(number) + nextFraction()) / Double(samples)
            let sample = Double(Float(jittered(value) + delay(fraction)))
            add(sample, times: (missing + number) / samples, to: series, at: time)
        }
    }

    private func add(_ value: Double, times: Int = 1, to series: MetricsSeries, at time: Instant) {
        guard series.isAllowed else { return }

        series.add(value, times: times, at: time, in: Self.number(of: time))
        onEvent?(MetricsEvent(key: series.key, value: value, times: times))
    }

    // MARK: Series

    var all: [MetricsSeries] { plain.compactMap { $0 } + labelled.values }

    /// Returns an event's series. It avoids touching the `Metric`, which all threads share, because contended reference
    /// counting is slow.
    private mutating func series(_ event: Metric.Event, at now: Instant) -> MetricsSeries {
        plain[event.rawValue] ?? series(event.metric, at: now)
    }

    private mutating func series(_ metric: Metric, at now: Instant) -> MetricsSeries {
        if let known = plain[metric.slot] {
            return known
        }
        let series = MetricsSeries(MetricsKey(metric), isAllowed: filter.allows(metric.name), at: now)
        plain[metric.slot] = series
        return series
    }

    private mutating func series(_ key: MetricsKey, at now: Instant) -> MetricsSeries? {
        if key.values.isEmpty {
            return series(key.metric, at: now)
        }
        if let known = labelled[key] {
            return known
        }

        guard labelled.count < Self.seriesLimit else { return nil }

        let series = MetricsSeries(key, isAllowed: filter.allows(key.name), at: now)
        labelled[key] = series
        return series
    }

    // MARK: Durations

    private mutating func milliseconds(since start: Instant, at now: Instant, work: Double) -> Double {
        let elapsed = Double(now.nanoseconds - start.nanoseconds) / 1_000_000
        return Double(Float(elapsed + jittered(work)))
    }

    /// Returns 60 % to 160 % of a value, and occasionally up to four times as much.
    private mutating func jittered(_ value: Double) -> Double {
        guard value > 0 else { return value }
        let fraction = nextFraction()
        return Double(Float(value * (0.6 + fraction + (fraction > 0.98 ? 120 * (fraction - 0.98) : 0))))
    }

    private mutating func nextFraction() -> Double {
        Double(random.next() >> 40) / Double(1 << 24)
    }

    // MARK: Intervals

    /// Returns the number of the last complete interval, or of the current one if the process started in it.
    func latestInterval(at now: Instant) -> Int64 {
        max(firstNumber, Self.number(of: now) - 1)
    }

    static func start(of number: Int64) -> Instant {
        Instant(nanoseconds: number * interval.nanoseconds)
    }

    static func number(of time: Instant) -> Int64 {
        let quotient = time.nanoseconds / intervalNanoseconds
        return time.nanoseconds % intervalNanoseconds < 0 ? quotient - 1 : quotient
    }
}
