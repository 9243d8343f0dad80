// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension AlertTest: AlertRules {
    func check(_ selector: String) throws(FakeConsulError) {
        try AlertSelector(selector).check(against: self)
    }

    func makeEvaluator(for scenario: Scenario, on testbed: Testbed) throws(FakeConsulError) -> any AlertEvaluator {
        assumeCertificates(for: scenario, on: testbed)
        let log = try ScrapeLog(testbed, plan(for: scenario, on: testbed))
        if scenario.startsProcesses {
            // They may read other metrics than the rules do.
            testbed.exposeMetrics(nil)
        }
        return RuleEvaluator(self, log, on: testbed)
    }
}

/// Evaluates rule files for the conditions of one run of a scenario.
final class RuleEvaluator: AlertEvaluator {
    /// One series of an alert that is pending or firing.
    private struct ActiveAlert {
        let rule: Int
        let labels: LabelSet
        let isFiring: Bool
        /// The name with the labels: `NodeDown{node="c2"}`.
        let text: String
    }

    /// The rules with one evaluation interval.
    private struct Group {
        let interval: Duration
        let rules: Set<Int>
        var evaluations: [[ActiveAlert]] = []
    }

    private let test: AlertTest
    private let log: ScrapeLog
    private let testbed: Testbed
    private var groups: [Group]
    private var firstScrape: Instant
    private var selectors: [String: AlertSelector] = [:]
    /// The time from a scrape until the evaluation that sees it. In Prometheus, it is anywhere within an interval.
    private let evaluationDelay: Duration

    var reactionTime: Duration { test.quietPeriod }

    init(_ test: AlertTest, _ log: ScrapeLog, on testbed: Testbed) {
        self.test = test
        self.log = log
        self.testbed = testbed
        groups = Dictionary(grouping: test.alerts, by: \.interval).sorted { $0.key < $1.key }.map {
            Group(interval: $0, rules: Set($1.map(\.number)))
        }
        firstScrape = testbed.now
        evaluationDelay = min(log.step, groups.first?.interval ?? .zero) * Int((testbed.seed &* 61) % 100) / 100
    }

    func start(isHealthy: Bool, then resume: @escaping () -> Void) {
        let healthyPeriod = test.healthyPeriod(seed: testbed.seed)
        let settlingTime = isHealthy ? AlertTest.settlingTime : .zero
        firstScrape = testbed.now + settlingTime
        testbed.after(settlingTime) { [weak log] in log?.start() }
        guard isHealthy else { return testbed.after(.zero, resume) }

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
        for index in groups.indices where end >= .zero {
            groups[index].evaluations += try evaluate(groups[index], until: end)
        }
        return firstScrape + end + evaluationDelay
    }

    /// Returns the evaluations that a group lacks.
    private func evaluate(_ group: Group, until end: Duration) throws(FakeConsulError) -> [[ActiveAlert]] {
        let last = Int(end.nanoseconds / group.interval.nanoseconds)
        guard last >= group.evaluations.count else { return [] }

        let times = (group.evaluations.count...last).map { group.interval * $0 }
        let samples = try Promtool.evaluate(times.map { ("ALERTS", $0) }, test.file, on: log, every: group.interval)
        let samplesByTime = Dictionary(grouping: samples.filter { !test.isDropped($0) }, by: \.time)
        return times.map { time in
            samplesByTime[time, default: []].compactMap(Self.alert).filter { group.rules.contains($0.rule) }
        }
    }

    private static func alert(from sample: Promtool.Sample) -> ActiveAlert? {
        guard let rule = sample[RuleFile.ruleIDLabel].flatMap({ Int($0) }) else { return nil }

        let labels = sample.labels.filter { !["__name__", "alertstate", RuleFile.ruleIDLabel].contains($0.name) }
        let pairs = labels.filter { $0.name != "alertname" }.map { "\($0.name)=\(GoQuote.quote($0.value))" }
        return ActiveAlert(
            rule: rule,
            labels: LabelSet(labels.map { ($0.name, $0.value) }) { $1 },
            isFiring: sample["alertstate"] == "firing",
            text: (sample["alertname"] ?? "") + (pairs.isEmpty ? "" : "{\(pairs.joined(separator: ","))}")
        )
    }

    func evaluationTimes(after time: Instant?) -> [Instant] {
        let origin = firstScrape + evaluationDelay
        return groups.flatMap { group in
            let first = time.map { Int(($0 - origin).nanoseconds / group.interval.nanoseconds) + 1 } ?? 0
            return group.evaluations.indices.dropFirst(first).map { origin + group.interval * $0 }
        }.sorted()
    }

    func alerts(_ text: String, firing: Bool, at time: Instant) -> [String] {
        let elapsed = time - firstScrape - evaluationDelay
        guard elapsed >= .zero, let selector = selector(text) else { return [] }

        let active = groups.flatMap {
            $0.evaluations.dropFirst(Int(elapsed.nanoseconds / $0.interval.nanoseconds)).first ?? []
        }
        return active.filter { alert in
            alert.isFiring == firing && selector.matches(alert.labels)
                && test.alerts.contains { $0.number == alert.rule && gap(in: $0) == nil }
        }
        .map(\.text)
    }

    var events: [(at: Instant, text: String)] {
        var events: [(at: Instant, text: String)] = []
        for group in groups {
            var previous: [String: Bool] = [:]
            for (index, alerts) in group.evaluations.enumerated() {
                let current = Dictionary(alerts.map { ($0.text, $0.isFiring) }) { $0 || $1 }
                for name in Set(previous.keys).union(current.keys).sorted() where previous[name] != current[name] {
                    let state = current[name].map { $0 ? "firing" : "pending" } ?? "inactive"
                    events.append((firstScrape + evaluationDelay + group.interval * index, "\(state): \(name)"))
                }
                previous = current
            }
        }
        return events
    }

    // MARK: Evidence

    func gap(in selector: String) -> String? {
        let reasons = selectedRules(selector).compactMap { alert in gap(in: alert).map { "\(alert.rule.name): \($0)" } }
        return reasons.first
    }

    private func gap(in alert: AlertTest.Alert) -> String? {
        let inputs = alert.inputs
        let ofJobs = inputs.jobs.compactMap { log.gap(inJob: $0.name) }
        // A definite lint finding does not depend on the simulated targets.
        let ofSimulation = alert.warning?.isCertain == true ? [] : inputs.simulationGaps + ofJobs
        return inputs.configurationGaps.first ?? ofSimulation.first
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

    private func obstacle(to alert: AlertTest.Alert, _ selector: AlertSelector) -> String? {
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
        if let mismatch = alert.inputs.mismatch(in: log.labelSets, test.options.scraping, test.catalog) {
            return "\(name): \(mismatch.reason)"
        }

        let inputs = log.labelSets.filter { metric, _ in alert.inputs.selectors.contains { $0.matches(name: metric) } }
        let matcher =
            selector.matcher(missingFrom: history.filter { $0.rule == alert.number }.map(\.labels))
            ?? selector.impossibleMatcher(for: alert.rule, in: test.file, inputs: inputs.flatMap(\.value))
        return matcher.map { "no series of \(name) has \($0.text)" }
    }

    private func selectedRules(_ text: String) -> [AlertTest.Alert] {
        test.alerts.filter { selector(text)?.canMatch($0.rule) == true }
    }

    private func selector(_ text: String) -> AlertSelector? {
        selectors[text] = selectors[text] ?? (try? AlertSelector(text))
        return selectors[text]
    }
}
