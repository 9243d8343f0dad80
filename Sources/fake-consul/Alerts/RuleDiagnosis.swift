// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Explains why a run can't test an alert, or why the alert could not have fired.
struct RuleDiagnosis {
    let rules: LoadedAlertRules
    let log: ScrapeLog
    /// The alerts of each evaluation so far.
    let evaluations: [[RuleEvaluator.ActiveAlert]]
    /// The alerts of the first evaluations; empty if the cluster wasn't healthy then.
    let initialAlerts: [RuleEvaluator.ActiveAlert]
    /// True if the scenario has a `given` block.
    let hasSetup: Bool

    /// Returns the reason why the simulation can't decide an alert.
    func gap(in alert: LoadedAlertRules.Alert) -> String? {
        if let reason = alert.inputs.configurationGaps.first ?? alert.wrongAssumption ?? exceededLimit(of: alert) {
            return reason
        }
        // A definite lint finding does not depend on the simulated targets.
        guard alert.warning?.isCertain != true else { return nil }

        let ofJobs = alert.inputs.jobs.compactMap { log.gap(inJob: $0.name) }
        let ofSite = mismatch(of: alert).flatMap { $0.isAboutSite ? $0.reason : nil }
        return alert.inputs.simulationGaps.first ?? ofJobs.first ?? ofSite ?? unrealisticInput(of: alert)
    }

    /// Up to its group's `limit`, an alert behaves as it does without one.
    private func exceededLimit(of alert: LoadedAlertRules.Alert) -> String? {
        guard let limit = alert.rule.limit,
            let count = evaluations.map({ $0.count { $0.rule == alert.number } }).max(), count > limit
        else { return nil }

        return
            "it had \(count) series, and Prometheus drops them all above its group's limit of \(limit); raise the limit"
    }

    func mismatch(of alert: LoadedAlertRules.Alert) -> RuleInputs.Mismatch? {
        alert.inputs.mismatch(in: log.labelSets, rules.options.scraping, rules.catalog)
    }

    /// Returns the reason why an alert may only have fired because the simulated values differ from a real site's.
    private func unrealisticInput(of alert: LoadedAlertRules.Alert) -> String? {
        let isOwn = { (active: RuleEvaluator.ActiveAlert) in active.rule == alert.number && active.isFiring }
        guard alert.warning == nil, evaluations.joined().contains(where: isOwn) else { return nil }

        let wasFiring = initialAlerts.contains(where: isOwn)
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
                    + "production; add -from or -instances, or a load in a monitor's file"
                    + (hasSetup ? ", or make its cause in a given block a step" : "")
            }
        }
        return nil
    }

    /// Returns the reason why no series of an alert could have matched a selector.
    func obstacle(to alert: LoadedAlertRules.Alert, _ selector: AlertSelector) -> String? {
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
            selector.matcher(missingFrom: evaluations.joined().filter { $0.rule == alert.number }.map(\.labels))
            ?? selector.impossibleMatcher(for: alert.rule, in: rules.file, inputs: inputs.flatMap(\.value))
        return matcher.map { "no series of \(name) has \($0.text)" }
    }
}
