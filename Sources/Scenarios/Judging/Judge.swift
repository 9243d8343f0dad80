// SPDX-License-Identifier: MIT

import FakeConsul

/// Decides an expectation from a series and a window. It knows nothing about the run, or about what a series measures.
struct Judge {
    /// The result before the series' evidence and gaps are taken into account.
    private enum Finding {
        case met(Sample)
        case violated(Sample, at: Duration, isLate: Bool = false)
        case inconclusive(String)
        /// A scenario that lasts beyond this time would decide it.
        case undecided(String, until: Duration)
    }

    private let expectation: Expectation
    private let series: Series
    private let window: Window
    private let ending: History.Ending
    /// The values of the series. Those of events are the statistic of the window so far.
    private var samples: [Sample] = []
    /// Nil unless the series has events.
    private var statistics: RequestStats?
    private var longest = Duration.zero

    /// Returns the result of each expectation of a scenario.
    static func judge(_ resolved: ResolvedScenario, by history: History) -> [Judgement] {
        resolved.expectations.indices.map { index in
            let judgement = judge(index, of: resolved, by: history)
            let isCertain = history.ending != .abort || judgement.failedAt.map { $0 < history.end } == true
            return isCertain ? judgement : Judgement(.inconclusive("the run ended before it was decided"))
        }
    }

    private static func judge(_ index: Int, of resolved: ResolvedScenario, by history: History) -> Judgement {
        let period = resolved.period(of: index)
        switch (history.observations[index], resolved.expectations[index], Window(period, in: history)) {
        case (.outcome(let outcome)?, _, _):
            return outcome.judgement
        case (.series(let series)?, let expected?, let window?):
            return judge(expected.expectation, series, in: window, endedBy: history.ending)
        case (_, let expected, _):
            let timeLimit = expected?.expectation.timeLimit ?? .zero
            return Judgement(.inconclusive(history.absence(of: period, in: resolved.scenario, timeLimit: timeLimit)))
        }
    }

    static func judge(
        _ expectation: Expectation,
        _ series: Series,
        in window: Window,
        endedBy ending: History.Ending = .duration
    ) -> Judgement {
        var judge = Judge(expectation: expectation, series: series, window: window, ending: ending)
        let finding = judge.find()
        return judge.conclude(finding)
    }

    // MARK: The samples

    /// The samples from the window's start on. A state's first one may be from an earlier time.
    private var current: ArraySlice<Sample> {
        guard !series.isPolled else { return samples.drop { $0.at < window.start } }

        let earlier = samples.prefix { $0.at <= window.start && $0.at < window.end }
        return samples.dropFirst(max(0, earlier.count - 1))
    }

    private var inWindow: ArraySlice<Sample> { current.prefix { $0.at < window.end } }

    private func time(of sample: Sample) -> Duration {
        max(sample.at, window.start)
    }

    private func violates(_ sample: Sample) -> Bool {
        sample.isKnown && !expectation.accepts(sample)
    }

    // MARK: The modes

    private mutating func find() -> Finding {
        switch series.samples {
        case .states(let all), .polls(let all):
            samples = all
        case .episodes(let all):
            samples = all
            if case .within(let limit) = expectation.mode, !expectation.acceptsZero {
                return findEpisode(within: limit)
            }
        case .events(_, _, let statistic):
            return find(statistic)
        }
        return findInSamples()
    }

    private mutating func findInSamples() -> Finding {
        guard let last = inWindow.last else { return .inconclusive(series.absence) }

        switch expectation.mode {
        case .always, .never:
            return inWindow.first(where: violates).map { .violated($0, at: time(of: $0)) } ?? .met(last)
        case .end:
            return expectation.accepts(last) ? .met(last) : .violated(last, at: window.end)
        case .within(let limit):
            return findSlowRecovery(over: limit) ?? .met(last)
        }
    }

    /// Follows each time for which the condition is false to its end, even if the window ends first.
    ///
    /// - Returns: nil if all of them have ended within the limit.
    private mutating func findSlowRecovery(over limit: Duration) -> Finding? {
        var open: (since: Duration, sample: Sample)?
        var doubt: String?
        for (position, sample) in current.enumerated() {
            guard open != nil || sample.at < window.end else { break }

            let (now, isMet) = (time(of: sample), expectation.accepts(sample))
            let since = open?.since ?? (position == 0 && series.isPolled ? window.start : now)
            if now - since > limit {
                guard series.isPolled, isMet else {
                    longest = limit
                    return .violated(series.isPolled ? sample : open?.sample ?? sample, at: since + limit)
                }
                doubt = "the limit ended between two samples; raise the probe's rate"
            }

            longest = max(longest, now - since)
            open = isMet ? nil : (since, sample)
        }
        guard let open else { return doubt.map(Finding.inconclusive) }

        let deadline = open.since + limit
        guard series.isPolled || deadline >= window.scenarioEnd else {
            longest = limit
            return .violated(open.sample, at: deadline)
        }

        // Only a probe's next sample after the deadline can show a violation.
        let interval = series.isPolled ? zip(samples, samples.dropFirst()).map { $1.at - $0.at }.max() : nil
        return .undecided("it has been false since \(tenths(open.since))", until: deadline + (interval ?? .zero))
    }

    /// Waits for a new episode. It may end later, but those that had begun before the window don't count.
    private mutating func findEpisode(within limit: Duration) -> Finding {
        let deadline = window.start + limit
        var old = Set(samples.last { $0.at < window.start }?.members ?? [])
        var last = Sample(count: 0)

        for sample in current.prefix(while: { $0.at <= deadline }) {
            old.formIntersection(sample.members)
            last = sample
            if expectation.accepts(sample), old != Set(sample.members) {
                longest = time(of: sample) - window.start
                return .met(sample)
            }
        }

        guard !expectation.accepts(last) else {
            return .inconclusive("\(last.detail) was already firing; let it resolve first, or select another alert")
        }
        guard deadline < window.scenarioEnd else { return .undecided("the alert has not fired", until: deadline) }

        longest = limit
        let late = current.first { $0.at > deadline && expectation.accepts($0) }
        return .violated(late ?? last, at: deadline, isLate: late != nil)
    }

    // MARK: Events

    private mutating func find(_ statistic: Series.Statistic) -> Finding {
        // Most expectations only need the final value, which is much cheaper.
        accumulate(statistic, stepByStep: expectation.mode != .end)
        let number = samples.last?.number ?? 0
        // Further responses can't change a result if they can only move the value away from its bound.
        let isBeyondBound =
            statistic.neverFalls && number >= (expectation.threshold.number ?? 0)
            && expectation.accepts(number) == expectation.accepts(.infinity)

        let finding = findInSamples()
        if case .violated(let last, _, _) = finding, expectation.mode == .end, statistic.neverFalls,
            expectation.acceptsZero
        {
            // The limit was exceeded at a definite time.
            accumulate(statistic, stepByStep: true)
            return .violated(last, at: current.first(where: violates).map(time) ?? window.end)
        }
        if case .violated = finding, expectation.mode != .end {
            return finding
        }
        return isBeyondBound ? finding : openQuestion(of: statistic) ?? finding
    }

    /// Returns the reason why the statistic's final value is unknown; nil if it is known.
    private func openQuestion(of statistic: Series.Statistic) -> Finding? {
        if let request = openRequests(for: statistic).first {
            let problem = "a request from \(tenths(request.at)) has no response"
            return statistic.includesWaits
                ? .undecided(problem, until: request.at + expectation.timeLimit)
                : .inconclusive(problem + " after \(brief(request.waited)); end its fault with for or heal")
        }
        return statistics?.openOutageStart.map {
            .undecided("an outage has lasted since \(tenths($0))", until: $0 + expectation.timeLimit)
        }
    }

    private func openRequests(for statistic: Series.Statistic) -> [(at: Duration, waited: Duration)] {
        statistic.needsResponses ? series.openRequests.filter { window.counts($0.at) } : []
    }

    /// Computes the statistic. A response counts for the time of its request, and is in the window if that is.
    private mutating func accumulate(_ statistic: Series.Statistic, stepByStep: Bool) {
        guard case .events(let events, let senders, _) = series.samples else { return }

        // `within` can outlast the window.
        let end = measuredTime == nil ? window.end : window.scenarioEnd
        var stats = RequestStats(statistic, since: window.countsFrom, until: end)
        samples = [Sample(at: min(window.start, window.end - .nanoseconds(1)), number: 0)]

        func append(_ sample: Sample, before end: Duration) {
            var sample = sample
            sample.at = max(min(sample.at, end - .nanoseconds(1)), samples[samples.count - 1].at)
            // Only the last value of one instant counts.
            if samples[samples.count - 1].at == sample.at {
                samples.removeLast()
            }
            samples.append(sample)
        }

        if stepByStep {
            for event in events where senders?.contains(event.load) != false && stats.add(event) {
                append(stats.sample(at: event.at), before: event.countsAt < window.end ? window.end : end)
            }
        } else {
            stats.read(events, of: senders)
        }

        for request in openRequests(for: statistic) {
            stats.addOpenRequest(after: request.waited)
        }
        append(stats.sample(at: max(window.scenarioEnd, stats.lastResponse)), before: end)
        statistics = stats
    }

    // MARK: Evidence and gaps

    private func conclude(_ finding: Finding) -> Judgement {
        var judgement: Judgement
        var results: Gap.Results
        switch finding {
        case .undecided(let problem, let time):
            judgement = Judgement(.inconclusive(ending.undecided(problem, until: time)))
            results = []
        case .inconclusive(let reason):
            judgement = Judgement(.inconclusive(reason))
            results = []
        case .violated(let sample, let time, let isLate):
            let reason = expectation.threshold.explanation(of: sample, forAll: expectation.hasToHold)
            judgement = Judgement(.failed(reason + (isLate ? ", but too late" : "")), at: time)
            judgement.number = sample.number
            judgement.isLowerBound = true
            results =
                isLate || expectation.needsMore(than: sample.number) ? [.failure, .failureOfLowerLimit] : .failure
        case .met(let sample):
            judgement = Judgement(verdict(ofMet: sample))
            judgement.number = sample.number
            results = hasChanged ? .pass : [.pass, .passWithoutChange]
            results.formUnion(expectation.hasUpperLimit ? .passOfUpperLimit : [])
        }

        judgement.longest = longest
        judgement.severity = measuredTime?.inSeconds ?? (judgement.number ?? 0) * (expectation.hasUpperLimit ? 1 : -1)
        judgement.results = results
        let gaps = series.gaps.filter { concerns($0, judgement) }
        judgement.apply(gaps)
        return judgement
    }

    /// The result of `within`; nil for other modes.
    private var measuredTime: Duration? { if case .within = expectation.mode { longest } else { nil } }

    /// True if the condition has been violated at some time since the start of the scenario, or of an earlier window.
    private var hasChanged: Bool {
        guard expectation.mode.mayBeFalse else { return false }

        let first = max(0, samples.prefix { $0.at <= min(window.start, .zero) }.count - 1)
        return samples[first...].prefix { $0.at < window.end }.contains { !expectation.accepts($0) }
    }

    private func verdict(ofMet sample: Sample) -> Verdict {
        guard !expectation.isTrivial(upTo: series.maximum) else { return .inconclusive("it can never fail") }

        var value = expectation.threshold.label(of: sample, forAll: expectation.hasToHold)
        if let time = measuredTime {
            let isState = if case .states = series.samples { true } else { series.isPolled }
            let label = series.waitLabel ?? (isState ? "longest time to recover" : "time until it was true")
            value = "\(label): \(GoDuration.format(.milliseconds(time.milliseconds)))"
        }

        let detail =
            (Double(value) == nil ? value : "last value \(value)") + (series.evidenceNote.map { ", " + $0 } ?? "")
        let (count, noun) = observations
        return Verdict(
            violation: nil,
            evidence: Verdict.Evidence(count, noun, detail: detail),
            otherwise: series.absence
        )
    }

    private var observations: (count: Int, noun: String) {
        if series.isPolled {
            return (inWindow.count(where: \.isKnown), "sample")
        }
        if let noun = series.eventNoun, let statistics {
            let count = series.statistic?.needsResponses == true ? statistics.responses : statistics.requests
            if count > 0 || !series.isSilenceEvidence {
                return (count, noun)
            }
        }
        return (max(1, Int((window.end - window.start).components.seconds)), "second")
    }

    private func concerns(_ gap: Gap, _ judgement: Judgement) -> Bool {
        if let trial = gap.trial, let failedAt = judgement.failedAt {
            return failedAt >= trial.lowerBound && (failedAt < trial.upperBound || !hasWorked(in: trial))
        }
        guard let margin = gap.margin else { return true }

        if case .within(let limit) = expectation.mode {
            return longest + margin > limit
        }
        return expectation.threshold.unit == .duration
            && !expectation.accepts((judgement.number ?? 0) + Double(margin.nanoseconds))
    }

    /// Returns true if a state met the expectation at the end of a period, or if an event in it was a success.
    private func hasWorked(in period: Range<Duration>) -> Bool {
        guard case .events(let events, let senders, let statistic) = series.samples else {
            return samples.last { $0.at < period.upperBound }.map(expectation.accepts) ?? false
        }

        return !statistic.needsResponses && expectation.acceptsZero
            || events.contains { event in
                period.contains(event.at) && senders?.contains(event.load) != false
                    && !event.isExit && event.response.map { !$0.isError } ?? !statistic.needsResponses
            }
    }
}

extension History.Ending {
    /// Explains that a result was open at the scenario's end, and names the cure.
    ///
    /// - Parameter time: the time that the scenario would have to outlast.
    func undecided(_ problem: String, until time: Duration) -> String {
        let duration = brief(time.roundedDown(to: .seconds(1)) + .seconds(1))
        return self == .commandExit
            ? "undecided when the command exited: \(problem); let the command run for \(duration)"
            : #"undecided at the end: \#(problem); set duration = "\#(duration)""#
    }
}

extension History {
    /// Explains why a period has not begun.
    fileprivate func absence(of period: Period, in scenario: Scenario, timeLimit: Duration) -> String {
        switch period {
        case .whole:
            return "the scenario has not begun"
        case .from(let time):
            let problem = "its period starts at \(tenths(time))"
            return ending.undecided(problem, until: time + max(timeLimit, Scenario.timeAfterSteps))
        case .when(let condition):
            let event = condition.needsLeader ? "no election took place" : "\(condition.text) was never true"
            return "never evaluated, because \(event) between 0s and the end; if that comes later, increase duration"
        case .after(let step, _), .during(let step, _):
            guard let finish = scenario.steps[step].finish(ifStartedAt: steps[step].starts.first) else {
                let event = steps[step].starts.isEmpty ? "started" : "finished"
                let cure = "if that comes later, increase duration"
                return "never evaluated, because its step had not \(event) at the end; " + cure
            }
            let problem = "its step has not finished"
            return ending.undecided(problem, until: max(finish, end) + max(timeLimit, Scenario.timeAfterSteps))
        }
    }
}

extension Step {
    /// Returns the time at which it finishes if nothing delays its actions; nil if that depends on the run.
    fileprivate func finish(ifStartedAt start: Duration?) -> Duration? {
        guard let start = start ?? at.map({ $0 + wait }), rolling == nil else { return nil }
        return start + every * (times - 1) + (duration ?? action.downTime)
    }
}
