// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// One way to express a bug in a scenario. `ScenarioWriter` adds the cluster, the data and the program.
struct ScenarioDraft {
    var steps: [Step]
    /// The faulty program must fail at least one of these.
    var expectations: [JSONValue]
    /// Further expectations, without which the others show nothing. The faulty program must pass them.
    var preconditions: [JSONValue] = []
    var duration: Duration?
    var probe: JSONValue?
    /// The condition under which the program is ready. It keeps a probe that has stopped working from passing.
    var readiness: String?
    /// Nil for as many as in the exam.
    var replicas: Int?
    var seed: UInt64?
    var hasLargeIndexes = false
    /// Variants that avoid the bug. The faulty program must pass one of them, which shows that the expectation can
    /// be met. It is empty if nothing avoids the bug.
    var controls: [ScenarioDraft] = []

    /// With this name, the replicas have the same names as in the exam.
    static let program = "replica"
    /// The time for which a final state is observed.
    static let observationTime = Duration.seconds(60)

    /// Returns a draft in which a condition must be true from some time on.
    static func always(_ condition: String, from start: Duration, after steps: [Step]) -> Self {
        let expectation: JSONValue = ["at": .string(GoDuration.format(start)), "always": .string(condition)]
        return Self(steps: steps, expectations: [expectation], duration: start + observationTime)
    }

    /// The words in the steps that inject faults, among them the names of their targets.
    var wordsOfFaults: [String] {
        steps.filter { $0.fault != nil }.flatMap { Token.all(in: $0.json.compact.utf8) }.map(\.word)
    }

    /// The draft, with a control that has no faults and no changes.
    var controlledWithoutSteps: Self {
        var (draft, control) = (self, self)
        control.steps.removeAll { $0.name.isEmpty }
        control.duration = duration ?? Self.observationTime
        draft.controls = control.steps.count < steps.count ? [control] : []
        return draft
    }
}

extension Step {
    var fault: Fault? { if case .fault(let fault) = action { fault } else { nil } }
    var start: Duration { at ?? .zero }
    var end: Duration { start + (duration ?? .zero) }
}
