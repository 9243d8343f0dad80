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

    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator {
        assumeCertificates(for: scenario, on: testbed)
        let log = try ScrapeLog(testbed, plan(for: scenario, on: testbed))
        if scenario.startsProcesses {
            // They may read other metrics than the rules do.
            testbed.exposeMetrics(nil)
        }
        return RuleEvaluator(self, log, on: testbed, hasSetup: !scenario.given.isEmpty)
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
        /// The number of earlier evaluations. Their results don't count, because the rules' ranges were not filled.
        var skipped = 0
        var evaluations: [[ActiveAlert]] = []
    }

    let rules: LoadedRules
    let log: ScrapeLog
    private(set) var groups: [Group]
    /// The time up to which the alerts are known.
    private(set) var knownUntil: Instant

    private let testbed: Testbed
    /// True if the scenario has a `given` block.
    private let hasSetup: Bool
    /// False if the scenario's setup has injected a fault, or has left a check failing.
    private var startedHealthy = true
    /// The reason why a rule doesn't count, by its number.
    private var gaps: [Int: String] = [:]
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
    var origin: Instant { firstScrape + evaluationDelay }

    init(_ rules: LoadedRules, _ log: ScrapeLog, on testbed: Testbed, hasSetup: Bool) {
        self.hasSetup = hasSetup
        self.rules = rules
        self.log = log
        self.testbed = testbed
        groups = Dictionary(grouping: rules.alerts, by: \.interval).sorted { $0.key < $1.key }.map {
            Group(interval: $0, rules: Set($1.map(\.number)))
        }
        firstScrape = testbed.now
        knownUntil = testbed.now
        pagingTime = rules.quietPeriod + rules.options.groupWait
        evaluationDelay = min(log.step, groups.first?.interval ?? .zero) * Int((testbed.seed &* 61) % 100) / 100
    }

    func start(hasFaults: @escaping () -> Bool, then resume: @escaping () -> Void) {
        let isHealthy = !hasFaults()
        let healthyPeriod = rules.healthyPeriod(seed: testbed.seed)
        let settlingTime = isHealthy ? LoadedRules.settlingTime : .zero
        firstScrape = testbed.now + settlingTime
        testbed.after(settlingTime) { [weak log] in log?.start() }
        startedHealthy = isHealthy
        // The scrapes keep their token in the agents' caches, which delays the effect of a step on that token.
        let idleUntil =
            testbed.state.managementToken.isEmpty ? .latest : firstScrape + healthyPeriod - ScrapeLog.idleTime
        log.mayRepeat = { [testbed] in !hasFaults() && isHealthy && testbed.now < idleUntil }
        guard isHealthy else { return testbed.after(.zero, resume) }

        for index in groups.indices {
            groups[index].skipped = Int(rules.reactionTime.nanoseconds / groups[index].interval.nanoseconds)
        }
        testbed.after(settlingTime + healthyPeriod) { [weak log] in
            log?.recordHealthyState()
            resume()
        }
    }

    // MARK: Evaluating

    func update() throws(FakeConsulError) -> Instant {
        let now = testbed.now - firstScrape
        // The scrapes of this moment may not have started yet.
        let complete = (log.pendingScrapes.min() ?? now) - .nanoseconds(1)
        let end = min(complete, now - evaluationDelay)
        var hasChanged = false
        for index in groups.indices where end >= .zero {
            let new = try evaluate(groups[index], until: end)
            groups[index].evaluations += new
            hasChanged = hasChanged || !new.isEmpty
        }

        for alert in rules.alerts where hasChanged {
            gaps[alert.number] = findGap(in: alert)
        }
        knownUntil = origin + end
        return knownUntil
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

    func evaluationTimes(after time: Instant?) -> [Instant] {
        let all = groups.flatMap { group in group.evaluations.indices.map { self.time(ofEvaluation: $0, in: group) } }
        return all.filter { evaluation in time.map { evaluation > $0 } ?? true }.sorted()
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

    /// The periods in which a series was pending, or firing, in order. One that goes on ends at `Instant.latest`.
    var periods: [(alert: ActiveAlert, time: Range<Instant>)] {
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
        let periods = periods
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
        testbed.state.copy != nil && startedHealthy && time <= origin + rules.quietPeriod
            && rules.alerts.contains { $0.number == alert.rule && $0.warning == nil }
            && ["service_name", "node", "member"].contains { alert.labels[$0] != nil }
    }

    /// Alerts are grouped by their name. A group sends its new alerts after `group_wait`, and then at each
    /// `group_interval`, until none of them fires any more. A group without a change repeats its message after
    /// `repeat_interval`.
    var pages: [Page] {
        let firing = periods.filter {
            $0.alert.isFiring && canPage($0.alert) && gaps[$0.alert.rule] == nil
                && !isOfSource($0.alert, since: $0.time.lowerBound)
        }
        // If an alert resolves at the very moment of a message, it is chance which of the two comes first.
        let isFirstToSend = testbed.seed % 2 == 0
        var pages: [Page] = []
        for name in firing.map({ $0.alert.labels["alertname"] }).unique {
            var remaining = firing.filter { $0.alert.labels["alertname"] == name }
            var (sent, next): (Set<String>, Instant?) = ([], nil)
            var lastMessage = Instant.latest
            while let first = remaining.first, case let time = next ?? first.time.lowerBound + rules.options.groupWait,
                time <= knownUntil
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
        return alert.inputs.simulationGaps.first ?? ofJobs.first ?? ofSite ?? missingHistory(of: alert)
            ?? unrealisticInput(of: alert)
    }

    private func missingHistory(of alert: LoadedRules.Alert) -> String? {
        guard !startedHealthy, alert.inputs.history > .zero else { return nil }

        return "it " + RuleTimes.lackOfHistory(brief(alert.inputs.history))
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
