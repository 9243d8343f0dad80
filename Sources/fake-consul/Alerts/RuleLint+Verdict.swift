// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension RuleLint {
    /// The result for one rule.
    struct Check {
        let rule: RuleFile.Rule
        let warnings: [Warning]
        let verdict: Verdict
    }

    /// Judges the rules of a file. Those that have nothing to do with Consul are left out.
    static func judge(_ file: RuleFile, _ scraping: Scraping, among files: [RuleFile]) -> [Check] {
        let lint = RuleLint(files, scraping)
        let all = RuleFile(merging: files)
        return file.rules.compactMap { rule -> Check? in
            let warnings = lint.check(rule)
            let inputs = RuleInputs(of: rule, in: all, scraping)
            let isConstant = rule.query.selectors.isEmpty
            guard inputs.concernsConsul && !isConstant || !warnings.isEmpty else { return nil }

            let verdict = Verdict(
                violation: warnings.first?.text,
                gaps: inputs.configurationGaps + lint.gaps(in: inputs),
                evidence: Verdict.Evidence(inputs.selectors.filter { $0.metric != nil }.count, "known metric"),
                otherwise: "it names no metric of Consul; pass the files that record its metrics, or run alerts test"
            )
            return Check(rule: rule, warnings: warnings, verdict: verdict)
        }
    }

    static func verdict(of checks: [Check]) -> Verdict {
        guard !checks.isEmpty else { return .inconclusive("no rule uses a metric of Consul; pass the files that do") }
        return Verdict(summarizing: checks.map { ($0.rule.name, $0.verdict) }, "rule", detail: "no problems found")
    }

    private func gaps(in inputs: RuleInputs) -> [String] {
        var gaps = inputs.selectors.compactMap(unclearRole)
        if scraping.targetLabels.hasLabelMap, !inputs.selectors.flatMap(\.matchers).allSatisfy({ $0.label == "job" }) {
            gaps.append("relabelling computes the names of labels; run alerts test, which applies that")
        }

        for matcher in inputs.selectors.flatMap(\.matchers) where scraping.externalLabels[matcher.label] != nil {
            gaps.append("Prometheus' own series lack the external label \(matcher.label); run alerts test")
        }

        for job in inputs.jobs {
            let isOpaque = job.renamesMetrics || job.metricRelabeling.contains { !$0.filtersByName }
            if isOpaque, inputs.selectors.contains(where: { $0.metric != "up" }) {
                gaps.append("job \(job.name) relabels metrics; run alerts test, which applies that")
            }
            if job.staticTargets.isEmpty, job.discoveries.isEmpty, job.assumedRoles.isEmpty {
                gaps.append("job \(job.name) has no targets; check its relabelling")
            }
        }
        return gaps
    }

    // MARK: Findings from the Prometheus configuration

    /// Returns the reason why Prometheus stores no series for a selector; nil if it may store some.
    func unscraped(_ selector: PromQL.VectorSelector, named name: String) -> String? {
        guard let others = scraping.otherJobs, scraping.gaps.isEmpty else { return nil }
        guard name != "up" || !others.contains(where: { selector.canMatch($0) }) else { return nil }

        let jobs = scraping.jobs(for: selector)
        if jobs.isEmpty {
            let matcher = selector.matchers.first { $0.label == "job" }
            return matcher.map { "no job with \($0.text) scrapes \(name)" }
        }

        let isDropped = jobs.allSatisfy {
            !$0.renamesMetrics && $0.metricRelabeling.filter(\.filtersByName).apply(to: ["__name__": name]) == nil
        }
        if isDropped, name != "up" {
            return "metric_relabel_configs of job \(jobs[0].name) drop \(name)"
        }

        let isStatic = jobs.allSatisfy { $0.discoveries.isEmpty && $0.gaps.isEmpty && !$0.staticTargets.isEmpty }
        let keepsLabels = name == "up" || jobs.allSatisfy { $0.metricRelabeling.isEmpty && !$0.honorsLabels }
        guard isStatic, keepsLabels else { return nil }

        let targets = jobs.flatMap(\.staticTargets)
        return selector.matchers
            .first { matcher in
                let values = targets.compactMap { $0.labels[matcher.label] }
                return values.count == targets.count && !values.contains(where: matcher.matches)
            }
            .map { "no target has \($0.text)" }
    }

    /// Returns a finding if an alert waits for `up` to be 0 for longer than a dead server stays in the catalog.
    func vanishingTarget(in rule: RuleFile.Rule) -> String? {
        guard rule.forDuration >= .seconds(60),
            case .binary(let sign, let left, let right) = rule.query.kind,
            case .selector(let selector) = left.kind,
            case .number(let number) = right.kind,
            selector.metric == "up",
            Self.holds(0, sign, number)
        else {
            return nil
        }

        let jobs = scraping.jobs(for: selector).filter { !$0.isExporter }
        guard jobs.allSatisfy({ $0.staticTargets.isEmpty }),
            let job = jobs.first(where: { $0.discoveries.contains { $0.services.contains("consul") } })
        else {
            return nil
        }

        return "job \(job.name) discovers the servers in the catalog, which a dead server leaves; "
            + "compare sum(up) with the number of servers"
    }

    // MARK: Ranges

    private static let needsTwoSamples: Set<String> = [
        "rate", "irate", "increase", "delta", "idelta", "deriv", "predict_linear", "changes", "resets",
    ]

    /// Returns a finding if a function compares the samples in a range that has at most one.
    func shortRange(in query: PromQL, of rule: RuleFile.Rule) -> String? {
        switch query.kind {
        case .number, .text, .selector:
            return nil
        case .binary(_, let left, let right):
            return shortRange(in: left, of: rule) ?? shortRange(in: right, of: rule)
        case .call(let name, let arguments):
            guard Self.needsTwoSamples.contains(name), let series = arguments.first,
                case .selector(let selector) = series.kind
            else {
                return arguments.compactMap { shortRange(in: $0, of: rule) }.first
            }

            let text = String(decoding: Array(rule.expression.utf8)[series.range], as: UTF8.self)
            let isSubquery = text.split(separator: "[").last?.contains(":") == true
            guard !isSubquery, let metric = selector.metric, recordedLabels(metric) == nil,
                metric == "up" || metric.hasPrefix("consul_"),
                let interval = scraping.jobs(for: selector).map(\.interval).min(), series.lookback <= interval
            else {
                return nil
            }
            return "\(name) needs two samples, but \(metric) is scraped every \(brief(interval)); "
                + "use a range of \(brief(interval * 4))"
        }
    }

    /// Returns a finding if an alert has a rate or an average in a label, so that it is a new alert at each evaluation.
    static func changingLabel(of rule: RuleFile.Rule) -> String? {
        guard rule.forDuration > .zero, rule.query.lookback > .zero, let label = rule.labelWithValue,
            let comparison = rule.comparison, comparison.sign != "=="
        else {
            return nil
        }
        return "the label \(label) has $value, so `for` restarts whenever the value changes; use an annotation"
    }
}

extension RelabelRule {
    /// True if the rule only keeps or drops whole metrics.
    fileprivate var filtersByName: Bool { sources == ["__name__"] && (action == .keep || action == .drop) }
}
