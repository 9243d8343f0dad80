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
            guard inputs.concernsConsul && !rule.isConstant || !warnings.isEmpty else { return nil }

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
}
