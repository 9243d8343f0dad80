// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

extension LoadedAlertRules: AlertRules {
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

    /// Returns true if a metric only grows. If relabelling renames metrics, any of them may be a counter.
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
