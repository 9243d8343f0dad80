// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension RuleEvaluator {
    func summary(countingFrom start: Instant) -> AlertSummary {
        var summary = AlertSummary()
        summary.fired = Set(
            history.filter { $0.isFiring && gaps[$0.rule] == nil }.compactMap { $0.labels["alertname"] }
        )
        summary.names = rules.alerts.map(\.rule.name).unique
        summary.targets = log.coverage.mapping
        summary.longestInterval = rules.longestInterval
        summary.marginOfSilence = marginOfSilence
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
        summary.assumptions += rules.loadWarning.map { [$0] } ?? []
        summary.charts = rules.options.keepsCharts ? charts().map { $0.json(countingFrom: start) } : []

        let diagnosis = diagnosis
        for alert in rules.alerts {
            let estimate = alert.inputs.selectors.compactMap(\.metric).first {
                MetricFidelity(ofSeries: $0, rules.catalog) == .estimate
            }
            let notes = [
                gaps[alert.number].map { Self.untestable + $0 }, alert.warning?.text,
                diagnosis.mismatch(of: alert)?.reason,
                estimate.map { "\($0) is only an estimate" },
            ]
            summary.notes[alert.rule.name] = summary.notes[alert.rule.name] ?? notes.compactMap { $0 }.first
        }
        return summary
    }
}
