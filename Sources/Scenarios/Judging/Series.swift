// SPDX-License-Identifier: MIT

import FakeConsul

/// Everything that a run has recorded about one measure. Times count from the scenario's start.
///
/// It has nothing from the scenario's end on, apart from the responses to earlier requests.
struct Series {
    enum Samples: Equatable {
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

        /// True if the wait for a response counts, also before that has arrived.
        var includesWaits: Bool { self == .slowest || self == .outage(includesWaits: true) }

        /// False if further events can lower it.
        var neverFalls: Bool {
            switch self {
            case .errorPercentage, .percentile: false
            case .count, .peakRate, .errors, .slowest, .outage: true
            }
        }
    }

    var samples: Samples
    /// The times of the requests that have got no response, each with the time for which the run has waited.
    var openRequests: [(at: Duration, waited: Duration)] = []
    /// The highest value that it can have.
    var maximum = Double.infinity
    /// The name of its events in the evidence; nil if the evidence is the time that was observed.
    var eventNoun: String?
    /// True if that time is also the evidence of a window without events.
    var isSilenceEvidence = false
    /// The reason to give if a window has no event, or no sample.
    var absence = "nothing was observed in that time"
    /// The words before the time that `within` has measured; nil for the usual ones.
    var waitLabel: String?
    /// Further words for the evidence of a pass.
    var evidenceNote: String?
    var gaps: [Gap] = []

    init(_ samples: Samples) {
        self.samples = samples
    }

    var statistic: Statistic? { if case .events(_, _, let statistic) = samples { statistic } else { nil } }
    var isPolled: Bool { if case .polls = samples { true } else { false } }
}

extension Series {
    /// Creates the series of a total.
    init(counting times: [Duration]) {
        self.init(.events(times.map { RequestEvent(at: $0) }, .count))
    }

    /// Creates the series of the periods in which alerts have fired.
    ///
    /// - Parameter scenario: from the start of the scenario's clock until its end.
    init(alerts pages: [Page], in scenario: Range<Instant>) {
        let origin = scenario.lowerBound
        let changes = pages.flatMap { [$0.at, $0.until] } + [origin - .nanoseconds(1)]
        let samples = Set(changes).filter { $0 < scenario.upperBound }.sorted().map { time in
            let firing = pages.filter { $0.at <= time && time < $0.until }.map(\.name)
            let detail = firing.prefix(3).joined(separator: ", ")
            return Sample(at: time - origin, number: Double(firing.count), members: firing, detail: detail)
        }
        self.init(.episodes(samples))
    }

    /// Returns the first moment from a time on at which it meets a threshold. A total includes all earlier events.
    func firstTime(from start: Duration, meeting threshold: Threshold) -> Duration? {
        switch samples {
        case .states(let all), .episodes(let all), .polls(let all):
            let current = all.dropFirst(max(0, all.prefix { $0.at <= start }.count - 1))
            return current.first { threshold.holds(for: $0) }.map { max($0.at, start) }
        case .events(let events, let senders, let statistic):
            var stats = RequestStats(statistic)
            var now = start
            for event in events where senders?.contains(event.load) != false {
                if event.at > now, threshold.holds(for: stats.sample(at: now)) {
                    return now
                }
                now = max(now, event.at)
                _ = stats.add(event)
            }
            return threshold.holds(for: stats.sample(at: now)) ? now : nil
        }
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
    private(set) var isOfLimitation = false

    init(_ results: Results, _ reason: String, effect: Effect = .inconclusive) {
        self.results = results
        self.reason = reason
        self.effect = effect
    }

    init(_ results: Results, _ encounter: LimitationEncounter, advice: String = "", effect: Effect = .inconclusive) {
        self.init(results, encounter.text + advice, effect: effect)
        isOfLimitation = true
    }
}
