// SPDX-License-Identifier: MIT

import FakeConsul

/// Finds out what the rules of a real Prometheus have done. Only the command can read rules.
package protocol PrometheusInspector: Sendable {
    /// Gives the agents what the rules may expect of them.
    func prepare(_ testbed: Testbed)
    /// Completes with zero times if Prometheus has no usable response.
    func readRuleTimes(of server: PrometheusServer, completion: @escaping (RuleTimes) -> Void)
    /// Completes with nil if Prometheus has no usable response.
    func summarize(_ server: PrometheusServer, completion: @escaping (AlertSummary?) -> Void)
}

/// The times that the alerts of a real Prometheus need.
package struct RuleTimes {
    /// The healthy period without which an alert would compute another value than in production.
    package var history = Duration.zero
    package var longestFor = Duration.zero

    package init() {}

    /// Says why a rule with a range can't be tested without the healthy period. It lacks the sentence's subject.
    package static func lackOfHistory(_ range: String) -> String {
        "reads the last \(range), but a fault or a failing check in a given block leaves it no history; inject the "
            + "fault in a step"
    }
}

/// A Prometheus among the programs of a run.
package struct PrometheusServer {
    /// From the start of the scenario's clock until now.
    package let period: ClosedRange<Instant>
    package let pages: [Page]

    private unowned let programs: ProgramSet
    private let replica: Replica
    private let address: String

    init?(in run: RunningScenario) {
        guard let programs = run.programs,
            let program = run.scenario.programs.first(where: { $0.prometheusAddress != nil }),
            let address = program.prometheusAddress, let index = run.scenario.replicas(named: program.name)?.first
        else { return nil }

        self.programs = programs
        self.address = address
        replica = programs.replicas[index]
        period = min(run.startedAt, run.testbed.now)...run.testbed.now
        pages = PageSource(in: run).pages
    }

    /// Gets paths below `/api/v1/`, and completes with the `data` of each response, or null for a failed request.
    package func get(_ paths: [String], after results: [JSONValue] = [], completion: @escaping ([JSONValue]) -> Void) {
        guard results.count < paths.count else { return completion(results) }

        let url = replica.expanding("http://\(address)/api/v1/") + paths[results.count]
        let next: (Replica.Reading) -> Void = programs.synchronized { reading in
            let data = reading.text.flatMap { JSONValue.reading(Array($0.utf8)) }?["data"]
            get(paths, after: results + [data ?? .null], completion: completion)
        }
        replica.fetch(ProbeRequest(page: url, timeout: .seconds(10)), completion: next)
    }
}

extension AlertSummary {
    /// The alerts of a real Prometheus that read a metric which is not simulated, or need too much of its history.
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
