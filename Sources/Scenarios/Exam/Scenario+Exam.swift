// SPDX-License-Identifier: MIT

import FakeConsul

extension Scenario {
    /// Makes the steps that deploy or remove a service apply to all of its instances, however many there are.
    ///
    /// - Parameter isNameOfNode: true if the plain name would select an agent, which can happen in a copy.
    mutating func selectAll(_ count: Int, of service: String, isNameOfNode: Bool) {
        let all = AgentSelector.named(isNameOfNode ? service + "/" : service)
        for (index, step) in steps.enumerated() {
            switch step.action {
            case .fault(.deploy(.named(service), var plan)):
                // The test case only lasts long enough to replace three instances one after the other.
                plan.parallel = max(plan.parallel, (count + 2) / 3)
                steps[index].action = .fault(.deploy(all, plan))
            case .fault(.leave(.named(service))):
                steps[index].action = .fault(.leave(all))
            default:
                break
            }
        }
    }
}

extension ScenarioRun {
    /// The first violation that is the program's fault, and not a problem of the test case itself.
    var violatedExpectation: String? { violations.map(\.text).first { !findings.contains($0) } }

    /// The reasons why a test case of the exam has not run as written.
    var examGaps: [String] {
        var gaps = findings
        if let problem, !scenario.expectations.isEmpty {
            gaps.append("the expectations were not evaluated: \(problem.reason)")
        }

        for check in expectationChecks + otherChecks.filter({ $0.name == Check.setup }) where problem == nil {
            if case .inconclusive(let reason) = check.verdict {
                gaps.append("\(check.name): \(reason)")
            }
        }

        let ran = Set(timeline.steps.map(\.step))
        let missing = scenario.steps.enumerated().first {
            !ran.contains($0) && !($1.isOptional && $1.action.isVariation)
        }
        if !isIncomplete, let missing {
            gaps.append("step \(missing.offset + 1) never ran: increase the test case's duration")
        }
        return gaps
    }
}
