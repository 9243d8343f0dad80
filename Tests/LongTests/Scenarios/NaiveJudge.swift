// SPDX-License-Identifier: MIT

@testable import FakeConsul
@testable import Scenarios

/// Judges a condition by the rules in `docs/reference/scenarios.md`, in the plainest way. It knows no gaps.
struct NaiveJudge {
    enum Result {
        case passed, failed, open
    }

    private let expectation: Scenarios.Expectation
    private let series: Series
    private let end: Duration
    private let period: Range<Duration>
    /// Without a field for the period, the events of the programs' start count too.
    private let eventsFrom: Duration

    /// Returns nil if the period has not begun.
    init?(_ index: Int, of resolved: ResolvedScenario, by history: History) {
        guard case .series(let series)? = history.observations[index], let expected = resolved.expectations[index]
        else {
            return nil
        }

        let (scenario, condition) = (resolved.scenario, expected.condition)
        var (start, stop): (Duration?, Duration?) = (.zero, nil)
        var lead = Duration.zero
        switch resolved.expectationStarts[index] {
        case .at(let time):
            start = time
            lead = scenario.expectations[index].at == nil ? .seconds(1_000_000) : .zero
        case .when(let trigger):
            let earliest = trigger.needsLeader ? history.firstElection ?? history.end : .zero
            let values = history.triggers[trigger.text].map { Self.values(of: $0, from: earliest, until: history.end) }
            start = values?.first { trigger.threshold.holds(for: $0) }?.at
            lead = start == .zero ? .zero : .nanoseconds(-1)
        case .afterStep(let step):
            let (action, times) = (scenario.steps[step].action, history.steps[step])
            start = times.finished
            if [.lines, .calls, .pages].contains(condition.measure) || condition.isAboutPath, !action.isFault,
                !action.isWait
            {
                lead = min(.milliseconds(100), (start ?? .zero) - (times.began ?? .zero))
            }
        case .during(let step):
            (start, stop) = (history.steps[step].began, history.steps[step].ended)
            let isLimit = expected.expectation.acceptsZero && expected.expectation.hasUpperLimit
            let isAboutOneMoment = condition.measure == .alerts && expected.mode.mayBeFalse
            if let stepEnd = stop, scenario.countsPages(condition), isLimit, !isAboutOneMoment {
                stop = history.steps.flatMap(\.starts).sorted().first { $0 >= stepEnd }
            }
        }
        guard let start, start < history.end else { return nil }

        (expectation, self.series, end) = (expected.expectation, series, history.end)
        period = start..<(stop ?? end)
        eventsFrom = start - lead
    }

    var result: Result {
        let isFollowed = if case .within = expectation.mode { true } else { false }
        let counted = eventsFrom..<max(eventsFrom, isFollowed ? end : period.upperBound)
        let all = Self.values(
            of: series,
            from: period.lowerBound,
            until: end,
            counting: counted,
            onlyLast: expectation.mode == .end
        )
        let own = series.statistic != nil && !isFollowed ? all : all.filter { period.contains($0.at) }
        guard let last = own.last else { return .open }

        switch expectation.mode {
        case .always, .never: return own.contains { $0.isKnown && !expectation.accepts($0) } ? .failed : .passed
        case .end: return expectation.accepts(last) ? .passed : .failed
        case .within(let limit):
            let results = own.filter { !expectation.accepts($0) }.map { sample -> Result in
                let due = (sample == own[0] && series.isPolled ? period.lowerBound : sample.at) + limit
                let stretch = all.drop { $0.at < sample.at }.prefix { !expectation.accepts($0) }
                if let recovery = all.first(where: { $0.at > sample.at && expectation.accepts($0) }), recovery.at <= due
                {
                    return .passed
                }
                return (series.isPolled ? stretch.contains { $0.at > due } : due < end) ? .failed : .open
            }
            return [.failed, .open].first(where: results.contains) ?? .passed
        }
    }

    /// Returns the value of a series at a time, and after each later change.
    private static func values(
        of series: Series,
        from start: Duration,
        until end: Duration,
        counting counted: Range<Duration>? = nil,
        onlyLast: Bool = false
    ) -> [Sample] {
        switch series.samples {
        case .polls(let samples):
            return samples.filter { $0.at >= start }
        case .states(let samples), .episodes(let samples):
            var first = samples.last { $0.at <= start }
            first?.at = start
            return [first].compactMap { $0 } + samples.filter { $0.at > start }
        case .events(let all, let senders, let statistic):
            let events = all.filter { senders?.contains($0.load) != false }
            let last = max(end, events.last?.at ?? end)
            let times = onlyLast ? [] : ([start] + events.map(\.at).filter { $0 > start }).unique
            return (times + [last]).map { time in
                let known = events.filter { $0.at <= time }
                let now = time == last ? end : time
                // A response to an earlier request still belongs to the scenario.
                return Sample(
                    at: min(time, end - .nanoseconds(1)),
                    number: value(statistic, of: known, in: counted ?? .seconds(-1e6)..<end, at: now)
                )
            }
        }
    }

    private static func value(
        _ statistic: Series.Statistic,
        of events: [RequestEvent],
        in period: Range<Duration>,
        at now: Duration
    ) -> Double {
        let counted = events.filter { !$0.isExit && period.contains($0.countsAt) }
        let requests = counted.filter { $0.response == nil }.map(\.at)
        let responses = counted.compactMap(\.response)
        let errors = Double(responses.count(where: \.isError))
        let latencies = responses.filter { !$0.isUnsent || $0.took > .zero }.map { Double($0.took.nanoseconds) }
            .sorted()
        switch statistic {
        case .count: return Double(requests.count)
        case .peakRate:
            return Double(requests.map { t in requests.count { $0 >= t && $0 < t + .seconds(1) } }.max() ?? 0)
        case .errors: return errors
        case .errorPercentage: return 100 * errors / Double(max(1, responses.count))
        case .slowest: return latencies.last ?? 0
        case .percentile(let rank):
            return latencies.enumerated().first { Double($0.0 + 1) * 100 >= rank * Double(latencies.count) }?.1 ?? 0
        case .outage(let includesWaits):
            let outages = events.enumerated().map { index, event -> Double in
                guard let response = event.response, response.isError, period.contains(event.countsAt) else { return 0 }
                let recovery = events[index...].first { other in
                    (other.load, other.client) == (event.load, event.client) && other.countsAt >= period.lowerBound
                        && (other.isExit || other.response?.isError == false)
                }
                let since = max(event.at - response.took, period.lowerBound)
                return Double(((recovery?.at ?? max(now, event.at)) - since).nanoseconds)
            }
            return (outages + (includesWaits ? latencies : [])).max() ?? 0
        }
    }
}
