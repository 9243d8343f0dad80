// SPDX-License-Identifier: MIT

import FakeConsul

/// The result of an expectation.
struct Judgement: Sendable {
    var verdict: Verdict
    /// True if later samples can still change the verdict.
    var isUndecided = false
    /// The time of the violation; nil unless the verdict is a failure.
    var failedAt: Duration?
    /// The time of a violation that doesn't count, because a gap can have caused it.
    var withdrawnAt: Duration?
    /// The number that has decided it, if any.
    var number: Double?
    /// For `within`, the longest time for which the condition was false.
    var longest = Duration.zero
    /// True if the condition was still false after that time.
    var isLowerBound = false
    /// Orders the passing runs of a search: the higher, the closer the expectation came to failing.
    var severity = 0.0
    var warnings: [String] = []
    /// The reason of the gap that has withdrawn the result, or that explains the failure.
    var remark: String?
    /// The kinds of result that the verdict is. Only the gaps for one of them concern it.
    var results: Gap.Results
    /// True if a limit of the simulation has withdrawn the result.
    var hasMetLimit = false

    init(_ verdict: Verdict, at time: Duration? = nil) {
        self.verdict = verdict
        failedAt = verdict.isFailure ? time : nil
        results =
            switch verdict {
            case .passed: [.pass, .passOfUpperLimit]
            case .failed: .failure
            case .inconclusive: []
            }
    }

    static let undecided = {
        var judgement = Judgement(.inconclusive("the run ended before it was decided"))
        judgement.isUndecided = true
        return judgement
    }()

    /// Takes the gaps into account that concern its result.
    mutating func apply(_ gaps: [Gap]) {
        let gaps = gaps.filter { !$0.results.isDisjoint(with: results) }
        if let gap = gaps.first(where: { $0.effect == .inconclusive }) {
            verdict = .inconclusive((verdict.isFailure ? verdict.reason + ", but " : "") + gap.reason)
            withdrawnAt = failedAt.take()
            results = []
            hasMetLimit = gap.isOfLimit
            remark = gap.reason
            return
        }

        if let gap = gaps.first(where: { $0.effect == .explanation }), verdict.isFailure {
            verdict = .failed("\(verdict.reason); \(gap.reason)")
            remark = gap.reason
        }
        warnings += gaps.filter { $0.effect == .warning }.map(\.reason)
    }
}

/// Decides an expectation from a series and a window. It knows nothing about the run, or about what a series measures.
struct Judge {
    /// The result before the series' evidence and gaps are taken into account.
    private enum Finding {
        case met(Sample)
        case violated(Sample, at: Duration, isLate: Bool = false)
        case inconclusive(String)
        case undecided
    }

    static let metAfterStep = "it was only met after its step had ended; make the step longer"
    static let metAfterHealing =
        "it was only met after the final healing; to expect a recovery, end the fault with for or heal"

    private let expectation: Expectation
    private let series: Series
    private let window: Window
    /// The values of the series. Those of events are the statistic of the window so far.
    private var samples: [Sample] = []
    /// Nil unless the series has events.
    private var statistics: RequestStats?
    private var longest = Duration.zero

    static func judge(_ expectation: Expectation, _ series: Series, in window: Window) -> Judgement {
        var judge = Judge(expectation: expectation, series: series, window: window)
        let finding = judge.find()
        return judge.conclude(finding)
    }

    /// Returns true if later samples can still change the verdict.
    static func isUndecided(_ expectation: Expectation, _ series: Series, in window: Window) -> Bool {
        // Most limits on requests only wait for the responses, and there can be millions of those.
        switch series.statistic {
        case .outage?, nil: break
        case _ where expectation.mode == .end && !series.isDelayed: return series.completeUntil < window.end
        default: break
        }
        return judge(expectation, series, in: window).isUndecided
    }

    // MARK: The samples

    /// The samples from the window's start on. A state's first one may be from an earlier time.
    private var current: ArraySlice<Sample> {
        guard !series.isPolled else { return samples.drop { $0.at < window.start } }

        let earlier = samples.prefix { $0.at <= window.start && $0.at < window.end }
        return samples.dropFirst(max(0, earlier.count - 1))
    }

    private var inWindow: ArraySlice<Sample> { current.prefix { $0.at < window.end } }
    private var isComplete: Bool { series.completeUntil >= window.end }

    private func time(of sample: Sample) -> Duration {
        max(sample.at, window.start)
    }

    private func violates(_ sample: Sample) -> Bool {
        sample.isKnown && !expectation.accepts(sample)
    }

    /// Returns the reason why it doesn't count that the condition has become true at a time; nil if it counts.
    private func objection(toRecoveryAt time: Duration) -> String? {
        guard time >= window.end else { return nil }
        guard !window.isStep else { return Self.metAfterStep }
        return window.healedAt.flatMap { time >= $0 ? Self.metAfterHealing : nil }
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
        switch expectation.mode {
        case .always, .never: findThroughout()
        case .end: findAtEnd()
        case .within(let limit): findRecoveries(within: limit)
        }
    }

    private func findThroughout() -> Finding {
        if let violation = inWindow.first(where: violates) ?? unsafeSample {
            return .violated(violation, at: time(of: violation))
        }
        guard isComplete else { return .undecided }
        return inWindow.last.map(Finding.met) ?? .inconclusive(series.absence)
    }

    /// The first sample after the window that is a bug at any time.
    private var unsafeSample: Sample? {
        guard let limit = series.safetyLimit, !window.isStep, expectation.hasUpperLimit else { return nil }
        return current.first {
            $0.at >= window.end && $0.at < window.safetyEnd && ($0.number ?? 0) > limit && violates($0)
        }
    }

    private func findAtEnd() -> Finding {
        guard isComplete else { return .undecided }

        // The last poll before the scenario's end can be older than its last step.
        let later = current.drop { $0.at < window.end }
        let usesNextPoll = series.isPolled && !window.isStep
        guard !usesNextPoll || !later.isEmpty || series.hasEnded else { return .undecided }
        guard let last = (usesNextPoll ? later.first : nil) ?? inWindow.last else {
            return .inconclusive(series.absence)
        }
        guard !expectation.accepts(last) else {
            return objection(toRecoveryAt: last.at).map(Finding.inconclusive) ?? .met(last)
        }

        // A count that is too high stays so.
        let canRecover = series.statistic == nil || expectation.needsMore(than: last.number)
        guard series.isDelayed, !window.isStep, canRecover else { return .violated(last, at: window.end) }

        let graceEnd = window.graceEnd ?? window.end
        if let met = later.first(where: expectation.accepts), met.at < graceEnd {
            return objection(toRecoveryAt: met.at).map(Finding.inconclusive) ?? .met(met)
        }
        guard series.completeUntil >= graceEnd || series.hasEnded else { return .undecided }

        if let final = later.last, expectation.accepts(final), let reason = objection(toRecoveryAt: final.at) {
            return .inconclusive(reason)
        }
        return .violated(last, at: window.end)
    }

    /// Follows each period in which the condition is false to its end, even if the window ends first.
    private mutating func findRecoveries(within limit: Duration) -> Finding {
        var open: (since: Duration, sample: Sample)?
        var doubt: String?
        for (position, sample) in current.enumerated() {
            guard open != nil || sample.at < window.end else { break }

            let (now, isMet) = (time(of: sample), expectation.accepts(sample))
            let since = open?.since ?? (position == 0 ? window.start : now)
            if now - since > limit {
                guard series.isPolled, isMet else {
                    longest = limit
                    return .violated(series.isPolled ? sample : open?.sample ?? sample, at: since + limit)
                }
                doubt = "the limit ended between two samples; raise the probe's rate"
            }

            longest = max(longest, now - since)
            doubt = doubt ?? (isMet ? objection(toRecoveryAt: sample.at) : nil)
            open = isMet ? nil : (since, sample)
        }

        if let open {
            guard !series.isPolled, series.completeUntil - open.since > limit else { return .undecided }

            longest = limit
            return .violated(open.sample, at: open.since + limit)
        }
        guard isComplete else { return .undecided }
        return doubt.map(Finding.inconclusive) ?? inWindow.last.map(Finding.met) ?? .inconclusive(series.absence)
    }

    /// Waits for a new episode. It may end later, but those that had begun before the window don't count.
    private mutating func findEpisode(within limit: Duration) -> Finding {
        let deadline = window.start + limit
        var old = Set(samples.last { $0.at <= window.countsFrom ?? window.start }?.members ?? [])
        var last = Sample(count: 0)

        for sample in current.prefix(while: { $0.at <= deadline }) {
            old.formIntersection(sample.members)
            last = sample
            if expectation.accepts(sample), old != Set(sample.members) {
                longest = time(of: sample) - window.start
                return objection(toRecoveryAt: sample.at).map(Finding.inconclusive) ?? .met(sample)
            }
        }

        guard series.completeUntil > deadline else { return .undecided }
        guard !expectation.accepts(last) else {
            return .inconclusive("\(last.detail) was already firing; let it resolve first, or select another alert")
        }

        longest = limit
        let late = current.first { $0.at > deadline && expectation.accepts($0) }
        return .violated(late ?? last, at: deadline, isLate: late != nil)
    }

    // MARK: Events

    private mutating func find(_ statistic: Series.Statistic) -> Finding {
        // Most expectations only need the final value, which is much cheaper.
        let needsSteps = expectation.mode != .end || series.isDelayed || series.safetyLimit != nil
        let isFinal = isComplete || series.hasEnded
        guard isFinal || needsSteps else { return .undecided }

        accumulate(statistic, stepByStep: needsSteps)
        let isMonotonic = expectation.mode == .end && statistic.neverFalls && expectation.acceptsZero
        if isMonotonic, let last = unsafeSample ?? inWindow.last, violates(last) {
            // The limit was exceeded at a definite time.
            accumulate(statistic, stepByStep: true)
            return .violated(last, at: current.first(where: violates).map(time) ?? window.end)
        }

        let finding = findInSamples()
        guard case .met = finding, let statistics, statistic.needsResponses, expectation.hasUpperLimit else {
            return finding
        }

        if case .outage = statistic, statistics.hasOpenOutage {
            return .undecided
        }
        let dependsOnHealing = window.healedAt.map { $0 >= window.end && statistics.lastResponse > $0 } ?? false
        return dependsOnHealing ? .inconclusive(Self.metAfterHealing) : finding
    }

    /// Computes the statistic. A response counts for the time of its request, and is in the window if that is.
    private mutating func accumulate(_ statistic: Series.Statistic, stepByStep: Bool) {
        guard case .events(let events, let senders, _) = series.samples else { return }

        // A count goes on, because `within` can outlast the window.
        let isCut = statistic.needsResponses || !stepByStep
        var stats = RequestStats(statistic, since: window.countsFrom, until: isCut ? window.end : nil)
        let latest = isCut ? window.end - .nanoseconds(1) : Window.never
        samples = [Sample(at: min(window.start, latest), number: 0)]

        func append(at time: Duration, measuredAt now: Duration) {
            var sample = stats.sample(at: now)
            sample.at = min(max(time, samples[samples.count - 1].at), latest)
            // Only the last value of one instant counts.
            if samples[samples.count - 1].at == sample.at {
                samples.removeLast()
            }
            samples.append(sample)
        }

        if stepByStep {
            for event in events where senders?.contains(event.load) != false && stats.add(event) {
                append(at: event.at, measuredAt: event.at)
            }
        } else {
            stats.read(events, of: senders)
        }
        if isCut {
            append(at: series.completeUntil, measuredAt: series.completeUntil)
        }
        statistics = stats
    }

    // MARK: Evidence and gaps

    private func conclude(_ finding: Finding) -> Judgement {
        var judgement: Judgement
        var results: Gap.Results
        switch finding {
        case .undecided:
            judgement = .undecided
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

        let detail = Double(value) == nil ? value : "last value \(value)"
        let (count, noun) = observations
        return Verdict(
            violation: nil,
            evidence: Verdict.Evidence(count, noun, detail: detail),
            otherwise: series.absence
        )
    }

    private var observations: (count: Int, noun: String) {
        if series.isPolled {
            return (max(inWindow.count(where: \.isKnown), expectation.mode == .end ? 1 : 0), "sample")
        }
        if let noun = series.eventNoun, let statistics {
            let count = series.statistic?.needsResponses == true ? statistics.responses : statistics.requests
            if count > 0 || !series.isSilenceEvidence {
                return (count, noun)
            }
        }
        return (max(1, Int((min(window.end, series.completeUntil) - window.start).components.seconds)), "second")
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
