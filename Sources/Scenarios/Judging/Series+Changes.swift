// SPDX-License-Identifier: MIT

import FakeConsul

extension Series {
    /// A change of a measured value, as a report shows it.
    struct Change: Equatable {
        let at: Duration
        /// The measure, its new value and its old one: `value of color: "blue" (was "green")`.
        let text: String
        /// True if it is no change, but the state that the scenario has started with.
        var isInitial = false
    }

    /// Returns the last change up to a failure, preceded by the one that has made the condition false, if that is
    /// another. Empty if the series has nothing up to that time.
    ///
    /// - Parameter subject: the name after `of` in the condition, if any.
    func changes(
        of measure: Condition.Measure,
        _ subject: String,
        violating expectation: Expectation,
        in window: Window,
        at failure: Duration
    ) -> [Change] {
        let suffix = subject.isEmpty ? "" : " of " + subject
        switch samples {
        case .states(let all), .episodes(let all), .polls(let all):
            // A sample at the time of the failure only counts if it has caused that.
            let earlier = all.prefix {
                $0.at < failure || $0.at == failure && $0.at < window.end && !expectation.accepts($0)
            }
            return Self.changes(of: measure.rawValue + suffix, in: earlier, violating: expectation)
        case .events(let events, let senders, let statistic):
            // Every response changes a percentage or a percentile, so the change of its extreme says more.
            let shown: (statistic: Statistic, measure: Condition.Measure, unit: Threshold.Unit) =
                switch statistic {
                case .errorPercentage: (.errors, .errors, .count)
                case .percentile: (.slowest, .slowest, .duration)
                default: (statistic, measure, expectation.threshold.unit)
                }
            let own = events.filter { senders?.contains($0.load) != false }
            guard let last = lastChange(of: shown.statistic, in: own, window, until: failure) else { return [] }

            let format = Threshold(comparison: .equal, bound: .number(0, shown.unit))
            let (new, old) = (format.label(of: Sample(number: last.new)), format.label(of: Sample(number: last.old)))
            let text = "\(shown.measure.rawValue)\(suffix): \(new) (was \(old))"
            return [Change(at: last.at, text: text + (last.reason.isEmpty ? "" : ", because of " + last.reason))]
        }
    }

    private static func changes(
        of name: String,
        in samples: ArraySlice<Sample>,
        violating expectation: Expectation
    ) -> [Change] {
        guard let last = samples.last else { return [] }

        func labels(_ sample: Sample) -> [String] {
            sample.texts.isEmpty ? [expectation.threshold.label(of: sample)] : sample.texts.map(\.label)
        }

        /// Of several replicas, it only names those that differ in the other sample.
        func value(_ sample: Sample, beside other: Sample) -> String {
            let own = labels(sample).filter { !labels(other).contains($0) }
            return (own.isEmpty ? labels(sample) : own).prefix(3).joined(separator: ", ")
                + (sample.detail.isEmpty ? "" : ": " + sample.detail)
        }

        let positions = samples.indices.dropFirst().reversed().prefix { samples[$0].at >= .zero }
        guard let latest = positions.first(where: { labels(samples[$0]) != labels(samples[$0 - 1]) }) else {
            let label = expectation.threshold.label(of: last, forAll: expectation.hasToHold)
            return [Change(at: .nanoseconds(-1), text: "\(name): \(label) since the start", isInitial: true)]
        }

        let onset = positions.first { expectation.accepts(samples[$0 - 1]) && !expectation.accepts(samples[$0]) }
        return Set([onset ?? latest, latest]).sorted().map { position in
            let (old, new) = (samples[position - 1], samples[position])
            return Change(at: new.at, text: "\(name): \(value(new, beside: old)) (was \(value(old, beside: new)))")
        }
    }

    private func lastChange(
        of statistic: Statistic,
        in events: [RequestEvent],
        _ window: Window,
        until failure: Duration
    ) -> (at: Duration, new: Double, old: Double, reason: String)? {
        var stats = RequestStats(statistic, since: window.countsFrom, until: max(window.end, failure))
        var last: (at: Duration, new: Double, old: Double, reason: String)?
        func record(_ number: Double, at time: Duration, _ reason: String) {
            if number > last?.new ?? 0 {
                last = (min(time, failure), number, last?.new ?? 0, reason)
            }
        }

        // A response or a recovery after the window counts at its last moment.
        let isFinal = failure >= window.end - .nanoseconds(1)
        for event in events where (event.at <= failure || isFinal) && stats.add(event) {
            let reason = event.response.map { $0.isUnsent ? "a request that was due but not sent" : $0.message }
            record(stats.sample(at: event.at).number ?? 0, at: event.at, reason ?? "")
        }
        if isFinal {
            record(stats.sample(at: window.scenarioEnd).number ?? 0, at: failure, "")
        }
        for (time, waited) in openRequests where isFinal && statistic.includesWaits && window.counts(time) {
            record(Double(waited.nanoseconds), at: time, "a request without a response")
        }
        return last
    }
}
