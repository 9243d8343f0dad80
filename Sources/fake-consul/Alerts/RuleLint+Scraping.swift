// SPDX-License-Identifier: MIT

import FakeConsul

/// Compares a rule with the jobs in the Prometheus configuration.
extension RuleLint {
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
}

extension RelabelRule {
    /// True if the rule only keeps or drops whole metrics.
    var filtersByName: Bool { sources == ["__name__"] && (action == .keep || action == .drop) }
}
