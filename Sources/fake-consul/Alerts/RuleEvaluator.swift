// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Evaluates rule files for the conditions of one run of a scenario.
final class RuleEvaluator: AlertEvaluator {
    /// One series of an alert that is pending or firing.
    struct ActiveAlert {
        let rule: Int
        let labels: LabelSet
        /// The labels that Alertmanager would get; nil if Prometheus drops the alert.
        let sentLabels: LabelSet?
        let isFiring: Bool
        /// The name with the labels: `NodeDown{node="c2"}`.
        let text: String
    }

    /// A time in which a series was pending, or firing. A period that goes on ends at `Instant.latest`.
    typealias Period = (alert: ActiveAlert, time: Range<Instant>)

    /// The rules with one evaluation interval and one query offset.
    struct Group {
        let interval: Duration
        /// The time by which each evaluation is later than promtool's, which sees the same samples without an offset.
        let queryOffset: Duration
        let rules: Set<Int>
        /// The number of earlier evaluations, in the computed past. They only fill the rules' ranges and `for`.
        var skipped = 0
        var evaluations: [[ActiveAlert]] = []
    }

    let rules: LoadedAlertRules
    let log: ScrapeLog
    let testbed: Testbed
    private(set) var groups: [Group]
    /// The periods of all series, in order.
    private(set) var periods: [Period] = []
    /// The time up to which the alerts are known.
    private(set) var knownUntil: Instant
    /// The reason why a rule doesn't count, by its number.
    private(set) var gaps: [Int: String] = [:]

    private let alertmanager: SimulatedAlertmanager
    /// True if the scenario has a `given` block.
    private let hasSetup: Bool
    /// False if one of them injects a fault.
    private let startedHealthy: Bool
    /// The time of the first scrape, at which the computed past ends.
    private var firstScrape: Instant
    private var selectors: [String: AlertSelector] = [:]
    /// The time from a scrape until the evaluation that sees it. In Prometheus, it is anywhere within an interval.
    private let evaluationDelay: Duration

    /// The start of the note about a rule with a gap.
    static let untestable = "can't be tested: "

    let pagingTime: Duration
    /// The time of the first evaluation, including those that don't count.
    var origin: Instant { log.origin + evaluationDelay }
    var counterSlopes: [String: Double] { log.counterSlopes }
    var oldestOpenScrape: Instant? { log.pendingScrapes.min().map { log.origin + $0 } }

    init(_ rules: LoadedAlertRules, _ log: ScrapeLog, for scenario: Scenario, on testbed: Testbed) {
        self.rules = rules
        self.log = log
        self.testbed = testbed
        alertmanager = SimulatedAlertmanager(rules.options, seed: testbed.seed)
        hasSetup = !scenario.given.isEmpty
        startedHealthy = !scenario.hasFaultInSetup
        let alertsByTiming = Dictionary(grouping: rules.alerts) { [$0.interval, $0.inputs.queryOffset] }
        groups = alertsByTiming.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map { _, alerts in
            let (interval, offset) = (alerts[0].interval, alerts[0].inputs.queryOffset)
            let skipped = Int(max(.zero, rules.reactionTime - offset).nanoseconds / interval.nanoseconds) + 1
            return Group(interval: interval, queryOffset: offset, rules: Set(alerts.map(\.number)), skipped: skipped)
        }
        firstScrape = testbed.now
        knownUntil = Instant(nanoseconds: 0)
        pagingTime = rules.pagingTime
        evaluationDelay = min(log.step, groups.first?.interval ?? .zero) * Int((testbed.seed &* 61) % 100) / 100
    }

    func start() {
        firstScrape = testbed.now
        log.start(after: rules.lengthOfPast(seed: testbed.seed))
    }

    func recordTargets() {
        if startedHealthy {
            log.recordHealthyState()
        }
    }

    // MARK: Evaluating

    func update(until time: Instant) throws(FakeConsulError) {
        // The scrapes of this moment may not have started yet.
        let complete = log.pendingScrapes.min() ?? testbed.now - log.origin
        let end = min(complete, time - origin) - .nanoseconds(1)
        var hasChanged = false
        for index in groups.indices where end >= .zero {
            let new = try evaluate(groups[index], until: end)
            groups[index].evaluations += new
            hasChanged = hasChanged || !new.isEmpty
        }

        knownUntil = origin + end
        // A rule whose offset is too long is never evaluated, but it still needs its gap.
        guard hasChanged || groups.allSatisfy(\.evaluations.isEmpty) else { return }

        periods = findPeriods()
        let diagnosis = diagnosis
        for alert in rules.alerts {
            gaps[alert.number] = diagnosis.gap(in: alert)
        }
    }

    /// Returns the evaluations that a group lacks.
    private func evaluate(_ group: Group, until end: Duration) throws(FakeConsulError) -> [[ActiveAlert]] {
        let last = Int((end - group.queryOffset).nanoseconds / group.interval.nanoseconds)
        let first = group.skipped + group.evaluations.count
        guard last >= first else { return [] }

        let times = (first...last).map { group.interval * $0 }
        let samples = try Promtool.evaluate(times.map { ("ALERTS", $0) }, rules, on: log, every: group.interval)
        let samplesByTime = Dictionary(grouping: samples, by: \.time)
        return times.map { time in
            samplesByTime[time, default: []].compactMap(alert).filter { group.rules.contains($0.rule) }
        }
    }

    private func alert(from sample: Promtool.Sample) -> ActiveAlert? {
        guard let rule = sample[RuleFile.ruleIDLabel].flatMap({ Int($0) }) else { return nil }

        let pairs = sample.labels.filter { !["__name__", "alertstate", RuleFile.ruleIDLabel].contains($0.name) }
        let labels = LabelSet(pairs.map { ($0.name, $0.value) }) { $1 }
        return ActiveAlert(
            rule: rule,
            labels: labels,
            sentLabels: rules.options.scraping.labelsForAlertmanager(labels),
            isFiring: sample["alertstate"] == "firing",
            text: labels.text(namedBy: "alertname")
        )
    }

    /// Returns the time of one of a group's `evaluations`.
    func time(ofEvaluation index: Int, in group: Group) -> Instant {
        origin + group.queryOffset + group.interval * (group.skipped + index)
    }

    func firings(of text: String) -> [Page] {
        guard let selector = selector(text) else { return [] }

        return periods.filter { $0.alert.isFiring && selector.matches($0.alert.labels) && gaps[$0.alert.rule] == nil }
            .map { alert, time in
                var page = Page(at: time.lowerBound, name: alert.text, series: [alert.text])
                page.until = time.upperBound
                return page
            }
    }

    func alerts(_ text: String, firing: Bool, at time: Instant) -> [String] {
        active(text, at: time).filter { $0.isFiring == firing }.map(\.text)
    }

    /// Returns the selected alerts that are pending or firing, apart from those that don't count.
    private func active(_ text: String, at time: Instant) -> [ActiveAlert] {
        guard time >= origin, let selector = selector(text) else { return [] }

        let all = groups.flatMap { group -> [ActiveAlert] in
            let index =
                Int((time - origin - group.queryOffset).nanoseconds / group.interval.nanoseconds) - group.skipped
            return group.evaluations.indices.contains(index) ? group.evaluations[index] : []
        }
        return all.filter { selector.matches($0.labels) && gaps[$0.rule] == nil }
    }

    private func findPeriods() -> [Period] {
        var periods: [Period] = []
        for group in groups {
            var open: [String: Int] = [:]
            for (index, alerts) in group.evaluations.enumerated() {
                let now = time(ofEvaluation: index, in: group)
                var current: [String: Int] = [:]
                for alert in alerts {
                    let key = "\(alert.rule) \(alert.isFiring) \(alert.text)"
                    current[key] = open.removeValue(forKey: key) ?? periods.count
                    if current[key] == periods.count {
                        periods.append((alert, now..<Instant.latest))
                    }
                }
                for ended in exchange(&open, with: current).values {
                    periods[ended].time = periods[ended].time.lowerBound..<now
                }
            }
        }
        return periods.sorted { $0.time.lowerBound < $1.time.lowerBound }
    }

    var events: [(at: Instant, text: String)] {
        let starts = Set(periods.map { "\($0.time.lowerBound.nanoseconds) \($0.alert.text)" })
        return periods.flatMap { alert, time in
            let goesOn = time.upperBound == .latest || starts.contains("\(time.upperBound.nanoseconds) \(alert.text)")
            return [(time.lowerBound, "\(alert.isFiring ? "firing" : "pending"): \(alert.text)")]
                + (goesOn ? [] : [(time.upperBound, "inactive: \(alert.text)")])
        }
    }

    // MARK: Pages

    var pagingSelector: String { rules.options.pagingSelector }

    func pagingAlerts(firing: Bool, at time: Instant) -> [String] {
        active("", at: time).filter { $0.isFiring == firing && alertmanager.canPage($0) }.map(\.text)
    }

    /// Returns true if an alert reports a check that already fails in the datacenter that the cluster is a copy of.
    private func isOfSource(_ alert: ActiveAlert, since time: Instant) -> Bool {
        testbed.state.copy != nil && startedHealthy && time <= firstScrape
            && rules.alerts.contains { $0.number == alert.rule && $0.warning == nil }
            && ["service_name", "node", "member"].contains { alert.labels[$0] != nil }
    }

    var pages: [Page] {
        let firing = periods.filter {
            $0.alert.isFiring && gaps[$0.alert.rule] == nil && !isOfSource($0.alert, since: $0.time.lowerBound)
        }
        return alertmanager.pages(for: firing, from: firstScrape, until: knownUntil)
    }

    /// See `AlertSummary.marginOfSilence`. An alert that was never active would have needed its whole time.
    var marginOfSilence: Duration? {
        let groupWait = rules.options.groupWait
        let ofRules = rules.alerts.map { $0.rule.forDuration + groupWait }
        let new = periods.filter { alertmanager.canPage($0.alert) && $0.time.lowerBound > firstScrape }
        let ofAlerts = new.map { alert, time in
            let needed = groupWait + (alert.isFiring ? .zero : rules.file.rules[alert.rule].forDuration)
            return needed - length(time)
        }
        return (ofRules + ofAlerts).min()
    }

    /// Returns the length of a period so far.
    private func length(_ time: Range<Instant>) -> Duration {
        min(time.upperBound, knownUntil) - time.lowerBound
    }

    func nearMiss(since time: Instant) -> String? {
        let new = periods.filter { $0.time.lowerBound > time && gaps[$0.alert.rule] == nil }
        let longest = new.max {
            ($0.alert.isFiring ? 1 : 0, length($0.time)) < ($1.alert.isFiring ? 1 : 0, length($1.time))
        }
        guard let (alert, period) = longest else { return nil }

        let name = Page.name(ofAlerts: [alert.labels])
        guard alert.isFiring else {
            return
                "\(name) was pending for \(brief(length(period))) of \(brief(rules.file.rules[alert.rule].forDuration))"
        }
        let reason = alertmanager.reasonForSilence(about: (alert, period), among: periods, until: knownUntil)
        return reason.map { "\(name) \($0)" }
    }

    // MARK: Gaps

    func gap(in selector: String) -> String? {
        selectedRules(selector).lazy.compactMap { alert in self.gaps[alert.number].map { "\(alert.rule.name): \($0)" } }
            .first
    }

    /// The alerts of all evaluations so far.
    var history: [ActiveAlert] { groups.flatMap { $0.evaluations.joined() } }

    var diagnosis: RuleDiagnosis {
        RuleDiagnosis(
            rules: rules,
            log: log,
            evaluations: groups.flatMap(\.evaluations),
            initialAlerts: startedHealthy ? groups.flatMap { $0.evaluations.prefix(2).joined() } : [],
            hasSetup: hasSetup
        )
    }

    func warnings(about selector: String, isMissing: Bool) -> [String] {
        let broken = selectedRules(selector).compactMap(\.warning).filter { $0.kind == .neverFires }
        let failing = log.exporterStates.filter { isMissing && $0.value.contains(false) }.keys.sorted()
        return broken.map { "\($0.rule) \($0.text)" }
            + failing.map { "the exporter lacked data while its queries to \(testbed.agents[$0].name) failed" }
    }

    func obstacle(to text: String) -> String? {
        guard let selector = selector(text), !history.contains(where: { selector.matches($0.labels) }) else {
            return nil
        }

        let diagnosis = diagnosis
        let reasons = selectedRules(text).map { diagnosis.obstacle(to: $0, selector) }
        return reasons.contains(nil) ? nil : reasons.first ?? nil
    }

    private func selectedRules(_ text: String) -> [LoadedAlertRules.Alert] {
        rules.alerts.filter { selector(text)?.canMatch($0.rule) == true }
    }

    private func selector(_ text: String) -> AlertSelector? {
        selectors[text] = selectors[text] ?? (try? AlertSelector(text))
        return selectors[text]
    }
}
