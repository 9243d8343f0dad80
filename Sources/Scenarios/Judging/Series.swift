// SPDX-License-Identifier: MIT

import FakeConsul

/// Everything that a run has recorded about one measure. Times count from the scenario's start.
struct Series {
    enum Samples {
        /// Each sample is the state until the next one.
        case states([Sample])
        /// States that consist of things that begin and end, such as alerts. `within` waits for a new one.
        case episodes([Sample])
        /// The state between two samples is unknown.
        case polls([Sample])
        /// Requests, or other things that happen. A statistic turns those of a window into a number.
        ///
        /// - Parameter senders: the values of `RequestEvent.load` that count; nil for all.
        case events([RequestEvent], senders: Range<Int>? = nil, Statistic)
    }

    enum Statistic: Equatable {
        case count, peakRate, errors, errorPercentage, slowest
        case percentile(Double)
        /// - Parameter includesWaits: true if the wait for a slow response also counts as an outage.
        case outage(includesWaits: Bool)

        var needsResponses: Bool { self != .count && self != .peakRate }

        /// False if further events can lower it.
        var neverFalls: Bool {
            switch self {
            case .errorPercentage, .percentile: false
            case .count, .peakRate, .errors, .slowest, .outage: true
            }
        }
    }

    var samples: Samples
    /// No sample with an earlier time will be added, and the requests before this time have their responses.
    var completeUntil: Duration
    /// True once the run is over, so that nothing will be added.
    var hasEnded = false
    /// The highest value that it can have.
    var maximum = Double.infinity
    /// A value above this is a bug whatever has caused it, such as two holders of a lock. It counts after a window too.
    var safetyLimit: Double?
    /// True if it follows the steps with a delay, so that it may still reach a value in a window's grace period.
    var isDelayed = false
    /// The name of its events in the evidence; nil if the evidence is the time that was observed.
    var eventNoun: String?
    /// True if that time is also the evidence of a window without events.
    var isSilenceEvidence = false
    /// The reason to give if a window has no event, or no sample.
    var absence = "nothing was observed in that time"
    /// The words before the time that `within` has measured; nil for the usual ones.
    var waitLabel: String?
    var gaps: [Gap] = []

    init(_ samples: Samples, completeUntil: Duration) {
        self.samples = samples
        self.completeUntil = completeUntil
    }

    var statistic: Statistic? { if case .events(_, _, let statistic) = samples { statistic } else { nil } }
    var isPolled: Bool { if case .polls = samples { true } else { false } }
}

extension Series {
    /// Returns true if its events go on across a time at about their usual pace, as those of a poll or a retry do.
    ///
    /// A total of such events grows without any cause, whereas an event that ends a silence may be a reaction.
    ///
    /// - Parameter minIntervals: the number of other intervals that have to show this pace.
    func continues(across time: Duration, minIntervals: Int) -> Bool {
        guard case .events(let events, _, _) = samples, let next = events.firstIndex(where: { $0.at >= time }), next > 0
        else { return false }

        let intervals = zip(events, events.dropFirst()).map { $1.at - $0.at }
        let pause = intervals[next - 1]
        let isBetweenBursts = { (interval: Duration) in interval * 100 > pause }
        let neighbors =
            intervals[..<(next - 1)].filter(isBetweenBursts).suffix(5)
            + intervals[next...].filter(isBetweenBursts).prefix(5)

        // A back-off doubles its interval, and may add some jitter.
        return neighbors.contains { $0 * 2.5 >= pause } && neighbors.count { $0 * 10 >= pause } >= minIntervals
    }
}

/// The value of a measure at one time. It is unknown if it has neither a number nor a text.
struct Sample: Equatable {
    /// The value of a key, or that of one replica.
    struct Text: Equatable {
        enum Value: Equatable {
            case text(String)
            /// It differs from every text, like a missing key.
            case absent
            /// It meets no threshold.
            case unreadable
        }

        let value: Value
        /// The value as a report shows it.
        let label: String
        var detail = ""
    }

    var at = Duration.zero
    var number: Double?
    var texts: [Text] = []
    /// The things that an episode's number counts.
    var members: [String] = []
    /// The words that a report shows in place of the number.
    var label: String?
    /// The replicas or the error behind the value, for the report of a failure.
    var detail = ""

    var isKnown: Bool { number != nil || !texts.isEmpty }
}

extension Sample {
    init(count: Int) {
        self.init(number: Double(count))
    }
}

/// A reason why some results of a series can't be trusted.
struct Gap {
    /// The results that a gap concerns.
    struct Results: OptionSet {
        let rawValue: Int

        static let pass = Results(rawValue: 1)
        static let failure = Results(rawValue: 2)
        /// A pass that a higher value would have prevented.
        static let passOfUpperLimit = Results(rawValue: 4)
        /// A failure that a higher value would have prevented.
        static let failureOfLowerLimit = Results(rawValue: 8)
        /// A pass of a condition whose result has never changed.
        static let passWithoutChange = Results(rawValue: 16)

        static let all: Results = [.pass, .failure]
        /// The results that depend on the values not being too low.
        static let tooLow: Results = [.passOfUpperLimit, .failureOfLowerLimit]
    }

    enum Effect {
        case inconclusive
        /// The reason is added to that of the failure.
        case explanation
        case warning
    }

    let results: Results
    let reason: String
    var effect = Effect.inconclusive
    /// If set, the gap only concerns a failure from the start of this period on. It doesn't concern one after the
    /// period, if the series has worked at its end.
    var trial: Range<Duration>?
    /// If set, the gap only concerns a time limit that was met with less than this to spare.
    var margin: Duration?
    private(set) var isOfLimit = false

    init(_ results: Results, _ reason: String, effect: Effect = .inconclusive) {
        self.results = results
        self.reason = reason
        self.effect = effect
    }

    init(_ results: Results, _ encounter: LimitEncounter, advice: String = "", effect: Effect = .inconclusive) {
        self.init(results, encounter.text + advice, effect: effect)
        isOfLimit = true
    }
}

/// The period for which an expectation applies. It includes its start, but not its end.
struct Window {
    private(set) var start: Duration
    var end: Duration
    /// The time from which events count; nil to count all, including those before the scenario's start.
    var countsFrom: Duration?
    /// True if it ends with a step. Nothing that happens afterwards can then meet the expectation.
    var isStep = false
    /// The time until which a delayed series can still meet `that`; nil for the window's end.
    var graceEnd: Duration?
    /// The time at which the run has healed its remaining faults; nil if it has not, or none was left.
    var healedAt: Duration?

    /// The time until which a value above a series' `safetyLimit` counts.
    var safetyEnd = never

    /// Later than the end of any run.
    static let never = Duration.seconds(Int32.max)

    init(start: Duration, end: Duration = never) {
        self.start = start
        self.end = end
        countsFrom = start
    }

    /// True if events from before the scenario count.
    var includesEarlyEvents: Bool { countsFrom.map { $0 < .zero } ?? true }

    func counting(from time: Duration) -> Window {
        var window = self
        window.countsFrom = time
        return window
    }

    func starting(at time: Duration) -> Window {
        var window = self
        window.start = time
        return window
    }
}
