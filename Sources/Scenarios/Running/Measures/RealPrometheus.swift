// SPDX-License-Identifier: MIT

import FakeConsul

extension RunningScenario {
    /// Completes with the summary of the first program that responds as Prometheus; nil if none does.
    func summarizePrometheus(completion: @escaping (AlertSummary?) -> Void) {
        guard let inspector = scenario.prometheusInspector, let programs, let end else { return completion(nil) }

        let known = zip(programs.replicas, programs.programs).compactMap { replica, program in
            program.prometheusAddress.map { (replica, $0) }
        }
        // A script can start Prometheus on any of the machines.
        let candidates = known.isEmpty ? programs.replicas.map { ($0, "127.0.0.1:9090") } : [known[0]]
        let (period, pages) = (startedAt...startedAt + end, PageSource(in: self).pages)

        func summarize(_ candidates: ArraySlice<(Replica, String)>) {
            guard let (replica, address) = candidates.first else { return completion(nil) }

            let server = PrometheusServer(period: period, pages: pages) { path, completion in
                let request = ProbeRequest(page: replica.expanding("http://" + address) + path, timeout: .seconds(10))
                replica.fetch(request, completion: programs.synchronized { completion($0.text) })
            }
            inspector.summarize(server) { summary in
                guard var summary else { return summarize(candidates.dropFirst()) }

                summary.targets = programs.targetLines
                completion(summary)
            }
        }
        summarize(candidates[...])
    }
}

extension AlertSummary {
    /// The alerts of a real Prometheus that read a metric which is not simulated.
    var unsimulatedAlerts: [(name: String, encounter: LimitationEncounter)] {
        notes.sorted(by: <).map { ($0.key, LimitationEncounter(.metrics, "\($0.key): \($0.value)")) }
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
        let cure = scenario.isOutageTest ? "pass -warm-up \(time)" : #"give that step at = "\#(time)""#
        var summary = summary
        summary.assumptions.append(
            "\(rule) reads the last \(time), but the first step came sooner, so the rule may react faster than in "
                + "production; \(cure)"
        )
        return summary
    }
}

extension Program {
    /// Returns the value of a flag, if its command starts Prometheus.
    fileprivate func prometheusFlag(_ name: String, else defaultValue: String) -> String? {
        let words = command.split { $0.isWhitespace || "='\"".contains($0) }
        guard words.contains(where: { $0 == "prometheus" || $0.hasSuffix("/prometheus") }) else { return nil }

        return words.drop { $0 != name }.dropFirst().first.map(String.init) ?? defaultValue
    }

    /// The address of its web server, if its command starts Prometheus.
    fileprivate var prometheusAddress: String? {
        guard let address = prometheusFlag("--web.listen-address", else: ":9090") else { return nil }
        return address.hasPrefix(":") ? "127.0.0.1" + address : address.replacing("0.0.0.0", with: "127.0.0.1")
    }
}

extension Scenario {
    /// The path of the configuration that a program's command passes to Prometheus; nil if no command starts a
    /// Prometheus that can page.
    package var configurationInPrometheusCommand: String? {
        guard !receivers.isEmpty else { return nil }

        let files = programs.compactMap { $0.prometheusFlag("--config.file", else: "prometheus.yml") }
        return files.first.map(path)
    }
}
