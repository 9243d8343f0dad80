// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension LoadedRules: AlertRules {
    func check(_ selector: String) throws(FakeConsulError) {
        try AlertSelector(selector).check(against: self)
    }

    func mentions(service: String) -> Bool {
        alerts.flatMap(\.inputs.selectors).flatMap(\.matchers).contains {
            $0.label == "service_name" && $0.matches(service)
        }
    }

    var timeToMeasureSlopes: Duration? {
        let needsSlopes = alerts.contains { alert in
            alert.inputs.history > .zero && alert.inputs.selectors.contains { $0.metric.map(isCounter) ?? true }
        }
        // The first minute has the effects of the setup.
        return needsSlopes ? ScrapeLog.slopeTime + max(ScrapeLog.slopeTime, longestInterval * 2) : nil
    }

    /// Returns true if a metric only grows. Relabelling can have renamed one that the catalog doesn't know.
    private func isCounter(_ name: String) -> Bool {
        catalog.onlyGrows(series: name) || options.scraping.jobs.contains(where: \.renamesMetrics)
    }

    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator {
        assumeCertificates(for: scenario, on: testbed)
        let log = try ScrapeLog(testbed, plan(for: scenario, on: testbed))
        if scenario.startsProcesses {
            // They may read other metrics than the rules do.
            testbed.exposeMetrics(nil)
        }
        return RuleEvaluator(self, log, for: scenario, on: testbed)
    }
}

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

    /// The rules with one evaluation interval.
    struct Group {
        let interval: Duration
        let rules: Set<Int>
        /// The number of earlier evaluations, in the computed past. They only fill the rules' ranges and `for`.
        var skipped = 0
        var evaluations: [[ActiveAlert]] = []
    }

    let rules: LoadedRules
    let log: ScrapeLog
    private(set) var groups: [Group]
    /// The periods in which a series was pending, or firing, in order. One that goes on ends at `Instant.latest`.
    private(set) var periods: [(alert: ActiveAlert, time: Range<Instant>)] = []
    /// The time up to which the alerts are known.
    private(set) var knownUntil: Instant

    private let testbed: Testbed
    /// True if the scenario has a `given` block.
    private let hasSetup: Bool
    /// False if one of them injects a fault.
    private let startedHealthy: Bool
    /// The reason why a rule doesn't count, by its number.
    private var gaps: [Int: String] = [:]
    /// The time of the first scrape, at which the computed past ends.
    private var firstScrape: Instant
    private var selectors: [String: AlertSelector] = [:]
    /// The time from a scrape until the evaluation that sees it. In Prometheus, it is anywhere within an interval.
    private let evaluationDelay: Duration

    /// Alertmanager's defaults.
    private static let groupInterval = Duration.seconds(300)
    private static let repeatInterval = Duration.seconds(4 * 3600)
    /// The start of the note about a rule with a gap.
    static let untestable = "can't be tested: "

    let pagingTime: Duration
    /// The time of the first evaluation, including those that don't count.
    var origin: Instant { log.origin + evaluationDelay }
    var counterSlopes: [String: Double] { log.counterSlopes }
    var oldestOpenScrape: Instant? { log.pendingScrapes.min().map { log.origin + $0 } }

    init(_ rules: LoadedRules, _ log: ScrapeLog, for scenario: Scenario, on testbed: Testbed) {
        self.rules = rules
        self.log = log
        self.testbed = testbed
        hasSetup = !scenario.given.isEmpty
        startedHealthy = !scenario.hasFaultInSetup
        groups = Dictionary(grouping: rules.alerts, by: \.interval).sorted { $0.key < $1.key }.map { interval, alerts in
            let skipped = Int(rules.reactionTime.nanoseconds / interval.nanoseconds) + 1
            return Group(interval: interval, rules: Set(alerts.map(\.number)), skipped: skipped)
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
        guard hasChanged else { return }

        periods = findPeriods()
        for alert in rules.alerts {
            gaps[alert.number] = findGap(in: alert)
        }
    }

    /// Returns the evaluations that a group lacks.
    private func evaluate(_ group: Group, until end: Duration) throws(FakeConsulError) -> [[ActiveAlert]] {
        let last = Int(end.nanoseconds / group.interval.nanoseconds)
        let first = group.skipped + group.evaluations.count
        guard last >= first else { return [] }

        let times = (first...last).map { group.interval * $0 }
        let samples = try Promtool.evaluate(times.map { ("ALERTS", $0) }, rules.file, on: log, every: group.interval)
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
        origin + group.interval * (group.skipped + index)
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
            let index = Int((time - origin).nanoseconds / group.interval.nanoseconds) - group.skipped
            return group.evaluations.indices.contains(index) ? group.evaluations[index] : []
        }
        return all.filter { selector.matches($0.labels) && gaps[$0.rule] == nil }
    }

    private func findPeriods() -> [(alert: ActiveAlert, time: Range<Instant>)] {
        var periods: [(alert: ActiveAlert, time: Range<Instant>)] = []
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

    // MARK: Alertmanager

    var pagingSelector: String {
        let names = rules.options.severities.map { $0.flatMap { $0.isLetter || $0.isNumber ? "\($0)" : "." } }
        return names.isEmpty || rules.options.scraping.setsSeverities
            ? "" : "{severity=~'\(names.map { String($0) }.joined(separator: "|"))'}"
    }

    func pagingAlerts(firing: Bool, at time: Instant) -> [String] {
        active("", at: time).filter { $0.isFiring == firing && canPage($0) }.map(\.text)
    }

    private func canPage(_ alert: ActiveAlert) -> Bool {
        guard let labels = alert.sentLabels else { return false }
        return rules.options.severities.isEmpty || rules.options.severities.contains(labels["severity"] ?? "")
    }

    /// Returns true if an alert reports a check that already fails in the datacenter that the cluster is a copy of.
    private func isOfSource(_ alert: ActiveAlert, since time: Instant) -> Bool {
        testbed.state.copy != nil && startedHealthy && time <= firstScrape
            && rules.alerts.contains { $0.number == alert.rule && $0.warning == nil }
            && ["service_name", "node", "member"].contains { alert.labels[$0] != nil }
    }

    /// Alerts are grouped by their name. A group sends its new alerts after `group_wait`, and then at each
    /// `group_interval`, until none of them fires any more. A group without a change repeats its message after
    /// `repeat_interval`.
    ///
    /// The computed past has no pages, so an alert that has always fired is new at the first scrape.
    var pages: [Page] {
        let firing = periods.filter {
            $0.alert.isFiring && canPage($0.alert) && gaps[$0.alert.rule] == nil
                && !isOfSource($0.alert, since: $0.time.lowerBound) && $0.time.upperBound > firstScrape
        }
        // If an alert resolves at the very moment of a message, it is chance which of the two comes first.
        let isFirstToSend = testbed.seed % 2 == 0
        var pages: [Page] = []
        for name in firing.map({ $0.alert.labels["alertname"] }).unique {
            var remaining = firing.filter { $0.alert.labels["alertname"] == name }
            var (sent, next): (Set<String>, Instant?) = ([], nil)
            var lastMessage = Instant.latest
            while let first = remaining.first,
                case let time = next ?? max(first.time.lowerBound, firstScrape) + rules.options.groupWait,
                time <= knownUntil
            {
                remaining.removeAll { $0.time.upperBound < time || $0.time.upperBound == time && !isFirstToSend }
                let current = remaining.filter { $0.time.lowerBound <= time }.map(\.alert)
                let isSame = sent == Set(current.map(\.text))
                let isRepeated = isSame && lastMessage <= time - Self.repeatInterval
                lastMessage = isSame && !isRepeated ? lastMessage : time
                let new = current.filter { isRepeated || !sent.contains($0.text) }
                if !new.isEmpty {
                    var page = Page(at: time, name: Page.name(ofAlerts: new.map(\.labels)), series: new.map(\.text))
                    page.hasAlwaysFired = first.time.lowerBound <= firstScrape && sent.isEmpty
                    pages.append(page)
                }
                sent = Set(current.map(\.text))
                next = current.isEmpty ? nil : time + Self.groupInterval
            }
        }
        return pages.sorted { $0.at < $1.at }
    }

    func nearMiss(since time: Instant) -> String? {
        let new = periods.filter { $0.time.lowerBound > time && gaps[$0.alert.rule] == nil }
        let length = { [knownUntil] (time: Range<Instant>) in min(time.upperBound, knownUntil) - time.lowerBound }
        let longest = new.max {
            ($0.alert.isFiring ? 1 : 0, length($0.time)) < ($1.alert.isFiring ? 1 : 0, length($1.time))
        }
        guard let (alert, period) = longest else { return nil }

        let name = Page.name(ofAlerts: [alert.labels])
        guard alert.isFiring else {
            return
                "\(name) was pending for \(brief(length(period))) of \(brief(rules.file.rules[alert.rule].forDuration))"
        }
        guard let sent = alert.sentLabels else { return "\(name) fired, but alert_relabel_configs drops it" }
        guard canPage(alert) else {
            return "\(name) fired, but with the severity \(GoQuote.quote(sent["severity"] ?? ""))"
        }
        let hasEarlierAlert = periods.contains {
            $0.alert.isFiring && $0.alert.labels["alertname"] == alert.labels["alertname"]
                && $0.time.lowerBound < period.lowerBound && $0.time.upperBound > period.lowerBound - Self.groupInterval
        }
        guard !hasEarlierAlert else {
            return "\(name) fired, but after an earlier alert of that name, it may wait for the group_interval of "
                + brief(Self.groupInterval)
        }
        guard length(period) <= rules.options.groupWait else { return nil }
        return "\(name) fired for \(brief(length(period))), but group_wait is \(brief(rules.options.groupWait))"
    }

    // MARK: Evidence

    func gap(in selector: String) -> String? {
        selectedRules(selector).lazy.compactMap { alert in self.gaps[alert.number].map { "\(alert.rule.name): \($0)" } }
            .first
    }

    private func findGap(in alert: LoadedRules.Alert) -> String? {
        if let reason = alert.inputs.configurationGaps.first ?? alert.wrongAssumption {
            return reason
        }
        // A definite lint finding does not depend on the simulated targets.
        guard alert.warning?.isCertain != true else { return nil }

        let ofJobs = alert.inputs.jobs.compactMap { log.gap(inJob: $0.name) }
        let ofSite = mismatch(of: alert).flatMap { $0.isAboutSite ? $0.reason : nil }
        return alert.inputs.simulationGaps.first ?? ofJobs.first ?? ofSite ?? unrealisticInput(of: alert)
    }

    private func mismatch(of alert: LoadedRules.Alert) -> RuleInputs.Mismatch? {
        alert.inputs.mismatch(in: log.labelSets, rules.options.scraping, rules.catalog)
    }

    /// Returns the reason why an alert may only have fired because the simulated values differ from a real site's.
    private func unrealisticInput(of alert: LoadedRules.Alert) -> String? {
        let isOwn = { (active: ActiveAlert) in active.rule == alert.number && active.isFiring }
        guard alert.warning == nil, history.contains(where: isOwn) else { return nil }

        let wasFiring = startedHealthy && groups.contains { $0.evaluations.prefix(2).joined().contains(where: isOwn) }
        let comparison = alert.rule.comparison
        let isLowerLimit = comparison.map { ["<", "<=", "=="].contains($0.sign) } ?? true
        for name in alert.inputs.selectors.compactMap(\.metric) where name != "up" {
            let fidelity = MetricFidelity(ofSeries: name, rules.catalog)
            let needsSize =
                alert.inputs.isCount && (comparison?.number ?? 0) > 1 && rules.catalog.exporterMetric(name) != nil
            if fidelity == .estimate {
                return "\(name) is only an estimate, so no outage can test its threshold"
            }
            if wasFiring, isLowerLimit, fidelity != .health || needsSize {
                return "it fires in the healthy cluster, which may lack the data or the traffic that raises \(name) in "
                    + "production; add -from or -instances"
                    + (hasSetup ? ", or make its cause in a given block a step" : "")
            }
        }
        return nil
    }

    func summary(countingFrom start: Instant) -> AlertSummary {
        var summary = AlertSummary()
        summary.fired = Set(
            history.filter { $0.isFiring && gaps[$0.rule] == nil }.compactMap { $0.labels["alertname"] }
        )
        summary.names = rules.alerts.map(\.rule.name).unique
        summary.targets = log.coverage.mapping
        if testbed.datacenters.count > 1,
            let job = rules.options.scraping.jobs.first(where: { !$0.assumedRoles.isEmpty })
        {
            summary.assumptions.append(
                "the job \(job.name) only scrapes \(testbed.agents[0].datacenter). If your Prometheus scrapes the other "
                    + "datacenters too, pass a configuration that lists its targets"
            )
        }
        for job in rules.options.scraping.otherJobs ?? []
        where job.relabeling.isEmpty
            && job.staticTargets.contains(where: { $0.address.hasSuffix(":8500") && $0.path == "/metrics" })
        {
            summary.assumptions.append(
                "the job \(job.name) scrapes /metrics at Consul's port, where an agent has no metrics; give it "
                    + "metrics_path: \(Scraping.agentPath)"
            )
        }
        if case let missing = rules.options.scraping.missingAlertSettings, !missing.isEmpty {
            summary.assumptions.append(
                "the Prometheus configuration has no \(missing.joined(separator: " and no ")), so it pages nobody. The "
                    + "results only hold if another server evaluates these rules"
            )
        }
        summary.charts = rules.options.keepsCharts ? charts().map { $0.json(countingFrom: start) } : []
        for alert in rules.alerts {
            let estimate = alert.inputs.selectors.compactMap(\.metric).first {
                MetricFidelity(ofSeries: $0, rules.catalog) == .estimate
            }
            let notes = [
                gaps[alert.number].map { Self.untestable + $0 }, alert.warning?.text, mismatch(of: alert)?.reason,
                estimate.map { "\($0) is only an estimate" },
            ]
            summary.notes[alert.rule.name] = summary.notes[alert.rule.name] ?? notes.compactMap { $0 }.first
        }
        return summary
    }

    private var history: [ActiveAlert] { groups.flatMap { $0.evaluations.joined() } }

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

        let reasons = selectedRules(text).map { obstacle(to: $0, selector) }
        return reasons.contains(nil) ? nil : reasons.first ?? nil
    }

    private func obstacle(to alert: LoadedRules.Alert, _ selector: AlertSelector) -> String? {
        let name = alert.rule.name
        if let warning = alert.warning, warning.kind == .neverFires {
            return "\(name) \(warning.text)"
        }
        if alert.inputs.jobs.contains(where: \.isExporter), Set(log.exporterStates.values) == [[false]] {
            return "\(name): all queries of the exporter have failed; check its token"
        }
        if !alert.inputs.jobs.isEmpty, alert.inputs.jobs.allSatisfy({ log.coverage.scrapes[$0.name, default: 0] == 0 })
        {
            return "\(name): no scrape has succeeded; check the token, or inject the fault in a step"
        }
        if let mismatch = mismatch(of: alert) {
            return "\(name): \(mismatch.reason)"
        }

        let inputs = log.labelSets.filter { metric, _ in alert.inputs.selectors.contains { $0.matches(name: metric) } }
        let matcher =
            selector.matcher(missingFrom: history.filter { $0.rule == alert.number }.map(\.labels))
            ?? selector.impossibleMatcher(for: alert.rule, in: rules.file, inputs: inputs.flatMap(\.value))
        return matcher.map { "no series of \(name) has \($0.text)" }
    }

    private func selectedRules(_ text: String) -> [LoadedRules.Alert] {
        rules.alerts.filter { selector(text)?.canMatch($0.rule) == true }
    }

    private func selector(_ text: String) -> AlertSelector? {
        selectors[text] = selectors[text] ?? (try? AlertSelector(text))
        return selectors[text]
    }
}
