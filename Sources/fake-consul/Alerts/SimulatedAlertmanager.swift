// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Turns firing alerts into pages, as an Alertmanager with its default settings does.
struct SimulatedAlertmanager {
    typealias Period = RuleEvaluator.Period

    /// The matchers that an alert must meet to page.
    private let matchers: [PromQL.Matcher]
    private let groupWait: Duration
    /// If an alert resolves at the very moment of a message, it is chance which of the two comes first.
    private let isFirstToSend: Bool

    private static let groupInterval = Duration.seconds(300)
    private static let repeatInterval = Duration.seconds(4 * 3600)

    init(_ options: LoadedAlertRules.Options, seed: UInt64) {
        matchers = options.pageMatchers
        groupWait = options.groupWait
        isFirstToSend = seed % 2 == 0
    }

    func canPage(_ alert: RuleEvaluator.ActiveAlert) -> Bool {
        alert.sentLabels.map { unmetMatcher(for: $0) == nil } ?? false
    }

    private func unmetMatcher(for labels: LabelSet) -> PromQL.Matcher? {
        matchers.first { !$0.matches(labels[$0.label] ?? "") }
    }

    /// Returns the messages for the periods in which alerts have fired.
    ///
    /// Alerts are grouped by their name. A group sends its new alerts after `group_wait`, and then at each
    /// `group_interval`, until none of them fires any more. A group without a change repeats its message after
    /// `repeat_interval`.
    ///
    /// - Parameter start: the end of the computed past. That past has no pages, so an alert that has always fired is
    ///   new at this time.
    func pages(for periods: [Period], from start: Instant, until end: Instant) -> [Page] {
        let firing = periods.filter { canPage($0.alert) && $0.time.upperBound > start }
        var pages: [Page] = []
        for name in firing.map({ $0.alert.labels["alertname"] }).unique {
            var remaining = firing.filter { $0.alert.labels["alertname"] == name }
            var (sent, next): (Set<String>, Instant?) = ([], nil)
            var lastMessage = Instant.latest
            while let first = remaining.first,
                case let time = next ?? max(first.time.lowerBound, start) + groupWait,
                time <= end
            {
                remaining.removeAll { $0.time.upperBound < time || $0.time.upperBound == time && !isFirstToSend }
                let current = remaining.filter { $0.time.lowerBound <= time }.map(\.alert)
                let isSame = sent == Set(current.map(\.text))
                let isRepeated = isSame && lastMessage <= time - Self.repeatInterval
                lastMessage = isSame && !isRepeated ? lastMessage : time
                let new = current.filter { isRepeated || !sent.contains($0.text) }
                if !new.isEmpty {
                    pages.append(Page(at: time, name: Page.name(ofAlerts: new.map(\.labels)), series: new.map(\.text)))
                }
                sent = Set(current.map(\.text))
                next = current.isEmpty ? nil : time + Self.groupInterval
            }
        }
        return pages.sorted { $0.at < $1.at }
    }

    /// Explains why an alert that has fired may not have paged, as in "fired, but alert_relabel_configs drops it".
    func reasonForSilence(about firing: Period, among periods: [Period], until end: Instant) -> String? {
        let (alert, time) = firing
        guard let sent = alert.sentLabels else { return "fired, but alert_relabel_configs drops it" }
        if let label = unmetMatcher(for: sent)?.label {
            return "fired, but "
                + (sent[label].map { "with the \(label) \(GoQuote.quote($0))" } ?? "without the label \(label)")
        }

        let hasEarlierAlert = periods.contains {
            $0.alert.isFiring && $0.alert.labels["alertname"] == alert.labels["alertname"]
                && $0.time.lowerBound < time.lowerBound && $0.time.upperBound > time.lowerBound - Self.groupInterval
        }
        guard !hasEarlierAlert else {
            return "fired, but after an earlier alert of that name, it may wait for the group_interval of "
                + brief(Self.groupInterval)
        }

        let length = min(time.upperBound, end) - time.lowerBound
        guard length <= groupWait else { return nil }
        return "fired for \(brief(length)), but group_wait is \(brief(groupWait))"
    }
}
