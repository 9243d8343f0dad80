// SPDX-License-Identifier: MIT

import FakeConsul

extension Step {
    /// Creates the step for one fault of a schedule.
    init(_ entry: FaultSchedule.Entry) {
        self.init(at: entry.at, .fault(entry.injection.fault), for: entry.injection.lifetime, isOptional: true)
    }

    var maySkipFaults: Bool { isOptional || action.isRandomFaults }
}

extension Action {
    var healedStep: String? {
        if case .heal(let name) = self { name } else { nil }
    }

    var isRandomFaults: Bool {
        if case .fault(.randomFaults) = self {
            true
        } else {
            false
        }
    }
}

/// Steps with random faults.
extension Scenario {
    /// Throws unless all random faults have a duration, and their schedules have a bounded size.
    func checkRandomFaults() throws(FakeConsulError) {
        if let index = given.firstIndex(where: \.action.isRandomFaults) {
            throw FakeConsulError("must be in a step", field: "given[\(index)].random_faults")
        }

        var total = Duration.zero
        for (index, step) in steps.enumerated() where step.action.isRandomFaults {
            let path = "step[\(index)]"
            try FaultSchedule.checkDuration(step.duration, field: path + ".for")
            // A scenario that is written in Swift has not been parsed.
            _ = try Step(step.json, at: path)

            // However short a schedule is, it has a fault.
            total += max(step.duration ?? .zero, .seconds(10)) * step.times
            guard total <= Self.durationRange.upperBound else {
                throw FakeConsulError("a scenario can have at most 7 days of random faults", field: path + ".for")
            }
        }
    }

    /// Draws a schedule for each repetition of each step with random faults. The keys are the steps' indexes.
    func drawSchedules(on testbed: Testbed) -> [Int: [FaultSchedule]] {
        var schedules: [Int: [FaultSchedule]] = [:]
        var count = 0
        for (index, step) in steps.enumerated() {
            guard case .fault(let fault) = step.action, step.action.isRandomFaults else { continue }

            let injection = Injection(fault, lifetime: step.duration)
            schedules[index] = (count..<count + step.times).compactMap {
                testbed.drawSchedule(of: injection, after: $0)
            }
            count += step.times
        }

        return schedules
    }
}
