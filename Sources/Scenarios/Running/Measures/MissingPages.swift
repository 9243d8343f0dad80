// SPDX-License-Identifier: MIT

import FakeConsul

extension History {
    /// Lets each missing page say what has happened instead.
    ///
    /// - Parameter alerts: the summary of a real Prometheus, which only exists after the run.
    mutating func explainMissingPages(in run: RunningScenario, alerts: AlertSummary?) {
        for case (let index, let expected?) in run.resolved.expectations.enumerated()
        where expected.condition.measure == .pages {
            guard let window = Window(run.resolved.period(of: index), in: self), window.start < window.end else {
                continue
            }

            let period = run.startedAt + window.start..<run.startedAt + window.end
            let parts = run.explanationsOfMissingPage(in: period, alerts: alerts ?? AlertSummary())
            guard !parts.isEmpty else { continue }

            // A failure only shows its first explanation.
            let gap = Gap(.failureOfLowerLimit, parts.joined(separator: "; "), effect: .explanation)
            add([gap], to: index, first: true)
        }
    }
}

extension RunningScenario {
    /// Names the first new problem of each receiver that doesn't page, and the first new alert that no receiver got.
    fileprivate func explanationsOfMissingPage(in period: Range<Instant>, alerts: AlertSummary) -> [String] {
        let names = { (call: Page) in alerts.names.filter(call.mentions) }
        let newCalls = receivers.map { log in
            let problems = log.calls.filter(\.reportsProblem)
            let earlier = Dictionary(problems.filter { $0.at < period.lowerBound }.map { ($0.name, $0) }) { $1 }
            // If its calls already had varying texts, as with a remote write, a new text doesn't show a new problem.
            let textsVary = earlier.values.count { names($0).isEmpty } > 1
            return problems.filter { call in
                period.contains(call.at) && earlier[call.name] == nil && !(textsVary && names(call).isEmpty)
            }
        }

        var parts = zip(receivers, newCalls).filter { !$0.0.receiver.pages }.compactMap { log, calls in
            let call = calls.first { names($0).isEmpty || !alerts.unrelated.isSuperset(of: names($0)) }
            return call.map { "\($0.name) went to \(log.name) after \(brief($0.at - period.lowerBound))" }
        }

        // A new call that names no alert can be about any of them, and so can a rejected one.
        let unnamed = (newCalls.joined() + unselectedCalls).filter { names($0).isEmpty }
        let lastUnnamed = (unnamed.map(\.at) + receivers.flatMap(\.rejections)).max() ?? period.lowerBound
        let allCalls = receivers.flatMap(\.calls) + unselectedCalls
        let unsent = alerts.firings.first { time, labels in
            let name = labels["alertname"] ?? ""
            return period.contains(time) && time > lastUnnamed && !alerts.unrelated.contains(name)
                && !allCalls.contains { $0.at >= time && $0.mentions(alert: name) }
        }
        if let unsent {
            parts.append(Page.name(ofAlerts: [unsent.labels]) + " fired, but reached nobody")
        }
        return parts
    }
}
