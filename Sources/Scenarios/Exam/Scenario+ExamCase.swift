// SPDX-License-Identifier: MIT

import FakeConsul

extension Scenario {
    /// The name in reports: the file name without directory and extension.
    package var title: String {
        String((source.name.split(separator: "/").last ?? "unnamed").split(separator: ".").first ?? "unnamed")
    }

    /// Prolongs the outages, and postpones the steps that follow them.
    mutating func prolongOutages(by extra: Duration) {
        let end = steps.filter(\.isOutage).map { ($0.at ?? .zero) + ($0.duration ?? .zero) }.min()
        duration = duration.map { $0 + extra }
        for (index, step) in steps.enumerated() {
            if step.isOutage {
                steps[index].duration = step.duration.map { $0 + extra }
            } else if let at = step.at, let end, at >= end {
                steps[index].at = at + extra
            }
        }
    }

    /// Returns the test case with names in place of its placeholders. Those without a name remain.
    func substituting(_ names: KeyValuePairs<String, String?>) throws(FakeConsulError) -> Scenario {
        let original = text
        var text = original
        for case (let placeholder, let name?) in names {
            // The placeholders are inside HCL strings, so the names must be escaped.
            text = text.replacing(placeholder, with: JSONValue.string(name).compact.dropFirst().dropLast())
        }

        return text == original ? self : try Scenario(parsing: text, name: source.name)
    }
}

extension Step {
    fileprivate var isOutage: Bool { action.isDisruptive && (duration ?? .zero) >= .seconds(15) }
}

extension Action {
    var isDeployment: Bool {
        if case .fault(.deploy) = self { true } else { false }
    }

    var addsInstance: Bool {
        if case .register = self { true } else { false }
    }

    func isFailure(_ failure: FailureMode) -> Bool {
        if case .fault(.fail(let own, _)) = self {
            own == failure
        } else {
            false
        }
    }

    var isVariation: Bool {
        if case .fault(let fault) = self { fault.isVariation } else { false }
    }

    /// True if the action disrupts Consul or its clients. Other actions only change data.
    var isDisruptive: Bool {
        switch self {
        case .fault, .restore, .request: true
        default: false
        }
    }
}
