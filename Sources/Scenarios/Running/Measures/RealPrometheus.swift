// SPDX-License-Identifier: MIT

import FakeConsul

extension PrometheusServer {
    /// Returns nil unless one of the run's programs is Prometheus.
    init?(in run: RunningScenario) {
        guard let programs = run.programs, let end = run.end,
            let program = run.scenario.programs.first(where: { $0.prometheusAddress != nil }),
            let address = program.prometheusAddress, let index = run.scenario.replicas(named: program.name)?.first
        else { return nil }

        let replica = programs.replicas[index]
        self.init(period: run.startedAt...run.startedAt + end, pages: PageSource(in: run).pages) { path, completion in
            let request = ProbeRequest(page: replica.expanding("http://" + address) + path, timeout: .seconds(10))
            replica.fetch(request, completion: programs.synchronized { completion($0.text) })
        }
    }
}

extension AlertSummary {
    /// The alerts of a real Prometheus that read a metric which is not simulated.
    var unsimulatedAlerts: [(name: String, encounter: LimitEncounter)] {
        notes.sorted(by: <).map { ($0.key, LimitEncounter(.metrics, "\($0.key): \($0.value)")) }
    }

    /// Returns the gaps that these alerts cause in a count of pages or calls.
    ///
    /// Alertmanager's routes are unknown, so a condition can count any alert, unless it asks for another one by name.
    func gaps(of condition: Condition, _ expectation: Expectation, pages: [Page]) -> [Gap] {
        let words = condition.text.split { !$0.isLetter && !$0.isNumber && $0 != "_" }
        let isExact = !["!=", "!~", "=~"].contains { condition.text.contains($0) }
        let named = names.filter { isExact && $0 != condition.subject && words.contains($0[...]) }

        // A rule such as `absent(metric)` fires only because the metric is missing.
        let simulated = names.filter { notes[$0] == nil }
        let certainCount = pages.count { page in simulated.contains(where: page.mentions) }
        let advice = ". Remove that rule for this test, or count the calls that contain another alert's name"
        return unsimulatedAlerts.filter { named.isEmpty || named.contains($0.name) }.map { name, encounter in
            // Without its pages, the result may be the other one.
            let ofItsPages: Gap.Results = expectation.accepts(Double(certainCount)) ? .failure : .pass
            return Gap(fired.contains(name) ? [.tooLow, ofItsPages] : .tooLow, encounter, advice: advice)
        }
    }
}

extension RunningScenario {
    /// Adds a warning to the summary if a rule looks back further than Prometheus had run at the first step.
    func checkingHistory(of summary: AlertSummary) -> AlertSummary {
        guard let (range, rule) = summary.longestRange, let firstStep = timeline.steps.first?.at, firstStep < range
        else { return summary }

        let time = brief(range)
        let cure = scenario.isMonitor ? "pass -warm-up \(time)" : #"give that step at = "\#(time)""#
        var summary = summary
        summary.assumptions.append(
            "\(rule) reads the last \(time), but the first step came sooner, so the rule may react faster than in "
                + "production; \(cure)"
        )
        return summary
    }
}

extension Program {
    /// The address of its web server, if its command starts Prometheus.
    fileprivate var prometheusAddress: String? {
        let words = command.split { $0.isWhitespace || "='\"".contains($0) }
        guard words.contains(where: { $0 == "prometheus" || $0.hasSuffix("/prometheus") }) else { return nil }

        let address = words.drop { $0 != "--web.listen-address" }.dropFirst().first ?? ":9090"
        return address.hasPrefix(":") ? "127.0.0.1" + address : String(address).replacing("0.0.0.0", with: "127.0.0.1")
    }
}

extension Scenario {
    /// True if one of the programs is Prometheus, and it can page.
    package var runsPrometheus: Bool { !receivers.isEmpty && programs.contains { $0.prometheusAddress != nil } }
}
