// SPDX-License-Identifier: MIT

import FakeConsul

/// A scenario whose names and conditions are resolved.
struct ResolvedScenario {
    /// The trigger that starts a step or a load, or activates an expectation.
    enum Trigger {
        case at(Duration)
        case afterStep(Int)
        case when(Condition)
        /// Only for expectations, which also end with that step.
        case during(Int)
    }

    struct ExpectedCondition {
        let mode: Expectation.Mode
        let condition: Condition

        var expectation: Expectation { Expectation(mode: mode, threshold: condition.threshold) }
    }

    let scenario: Scenario
    let triggers: [Trigger]
    /// The start trigger of each load; nil if its clients start before the run.
    let starts: [Trigger?]
    /// The expectations; nil for assertions without a condition.
    let expectations: [ExpectedCondition?]
    /// The trigger that activates each expectation.
    let expectationStarts: [Trigger]
    /// The `ready` condition of each program.
    let readiness: [Condition?]

    /// The conditions of all triggers, expectations and programs, with their fields.
    var conditions: [(path: String, condition: Condition)] {
        var all = triggers.enumerated().map { ("step[\($0)].after", $1.condition) }
        all += starts.enumerated().map { ("load[\($0)].after", $1?.condition) }
        all += expectations.enumerated().map { ("expect[\($0)]", $1?.condition) }
        all += expectationStarts.enumerated().map { ("expect[\($0)].after", $1.condition) }
        all += readiness.enumerated().map { ("program[\($0)].ready", $1) }
        return all.compactMap { path, condition in condition.map { (path, $0) } }
    }

    var alertConditions: [(path: String, condition: Condition)] {
        conditions.filter { scenario.needsAlertRules(for: $1) }
    }

    /// The conditions that start a step or a load.
    var startConditions: [Condition] { (triggers + starts.compactMap { $0 }).compactMap(\.condition) }

    /// The measures that are recorded during the run.
    private var watched: Set<Condition.Measure> { Set(conditions.map(\.condition.measure)) }

    /// True if any request can meet a trigger, or change the state of a program.
    var watchesRequests: Bool {
        startConditions.contains { Condition.Measure.ofRequests.contains($0.measure) } || !scenario.programs.isEmpty
    }

    /// The data whose changes can affect a condition.
    var watchedData: ChangeObserver.WatchedData {
        // Reports show the locks of programs.
        guard scenario.programs.isEmpty else { return .all }

        let watchesKeys = scenario.loads.contains {
            if case .keyWatchers = $0.clients {
                true
            } else {
                false
            }
        }

        if !watched.isDisjoint(with: [.index, .value]) || watchesKeys && watched.contains(.outdated) {
            return .all
        }

        return watched.isDisjoint(with: [.instances, .missing, .outdated]) ? .none : .catalog
    }

    /// - Throws: `FakeConsulError` with the path of the field that is wrong, such as `step[2].after`.
    init(_ scenario: Scenario) throws(FakeConsulError) {
        self.scenario = scenario
        try scenario.checkRandomFaults()
        let names = NameResolver(scenario)
        try names.checkPrograms()
        readiness = try scenario.programs.enumerated().map { index, program throws(FakeConsulError) in
            program.readiness.isEmpty ? nil : try names.condition(program.readiness, at: "program[\(index)].ready")
        }

        if let index = readiness.firstIndex(where: { $0.map(scenario.needsAlertRules) == true }) {
            throw FakeConsulError("alerts start only after all programs are ready", field: "program[\(index)].ready")
        }
        for case (let index, let condition?) in readiness.enumerated() where condition.countsRequests {
            if case .probe = condition.origin { continue }

            let advice = "use a probe, or the requests of a path"
            throw FakeConsulError(
                "readiness can't depend on the requests of a program or a load; " + advice,
                field: "program[\(index)].ready"
            )
        }

        var triggers: [Trigger] = []
        for (index, step) in scenario.steps.enumerated() {
            let path = "step[\(index)]"
            try names.check(step.action, before: index, at: path)
            try step.checkStages(at: path)

            if let at = step.at {
                triggers.append(.at(at))
            } else if step.after.isEmpty {
                triggers.append(index == 0 ? .at(.zero) : .afterStep(index - 1))
            } else {
                triggers.append(try names.trigger(step.after, at: path + ".after"))
            }
        }

        self.triggers = triggers
        if let step = Self.stepInCycle(triggers) {
            throw FakeConsulError("circular dependency between steps", field: "step[\(step)].after")
        }

        for (index, given) in scenario.given.enumerated() {
            try names.check(given.action, before: 0, at: "given[\(index)]")
        }

        var starts: [Trigger?] = []
        for (index, load) in scenario.loads.enumerated() {
            let after = load.after.isEmpty ? nil : try names.trigger(load.after, at: "load[\(index)].after")
            starts.append(load.at.map { .at($0) } ?? after)
        }

        self.starts = starts
        var expectations: [ExpectedCondition?] = []
        var expectationStarts: [Trigger] = []
        for (index, expectation) in scenario.expectations.enumerated() {
            expectationStarts.append(try names.start(of: expectation, at: "expect[\(index)]"))
            expectations.append(try names.expectation(expectation, at: "expect[\(index)]"))
        }

        self.expectations = expectations
        self.expectationStarts = expectationStarts
        for (kind, names) in [("load", names.loads), ("step", names.steps)] {
            var known: Set<String> = []
            guard let duplicate = names.firstIndex(where: { !$0.isEmpty && !known.insert($0).inserted }) else {
                continue
            }
            throw FakeConsulError("duplicate \(kind) name", field: "\(kind)[\(duplicate)].name")
        }

        try checkLength()
    }

    /// Returns a step that can never start because of a dependency cycle, or nil.
    private static func stepInCycle(_ triggers: [Trigger]) -> Int? {
        var canStart = triggers.map { _ in false }
        for start in triggers.indices {
            var step = start
            var path = [Int]()
            while !canStart[step], case .afterStep(let earlier) = triggers[step] {
                if path.count == triggers.count {
                    return start
                }
                path.append(step)
                step = earlier
            }

            for step in path {
                canStart[step] = true
            }
        }

        return nil
    }

    var actionsWithPaths: [(path: String, action: Action)] {
        scenario.given.enumerated().map { ("given[\($0)]", $1.action) }
            + scenario.steps.enumerated().map { ("step[\($0)]", $1.action) }
    }
}

extension Scenario {
    func needsAlertRules(for condition: Condition) -> Bool {
        condition.measure == .alerts || condition.measure == .pages && hasRuleFiles
    }

    package var hasFaultInSetup: Bool { given.contains(where: \.action.isFault) }

    /// The actions of the setup and of the steps, with the number of times that each one runs.
    var actions: [(position: ActionPosition, action: Action, times: Int)] {
        given.enumerated().map { (.given($0), $1.action, 1) }
            + steps.enumerated().map { (.step($0), $1.action, $1.times) }
    }

    /// The service of each `register` action.
    var servicesOfActions: [String] {
        actions.compactMap { _, action, _ in
            guard case .register(let name, _, _) = action else { return nil }
            return name
        }
    }

    /// The service of each `register` action, and of each load of registrars.
    var registeredServices: [String] {
        let ofLoads: [String] = loads.compactMap { load in
            guard case .registrars(_, let name, _, _) = load.clients else { return nil }
            return name
        }
        return servicesOfActions + ofLoads
    }
}

extension ResolvedScenario.Trigger {
    var condition: Condition? {
        if case .when(let condition) = self {
            condition
        } else {
            nil
        }
    }
}

/// The place of an action in its scenario, as an index.
enum ActionPosition: Hashable, CustomStringConvertible {
    case given(Int)
    case step(Int)

    var step: Int? {
        guard case .step(let index) = self else { return nil }
        return index
    }

    var description: String {
        switch self {
        case .given(let index): "given \(index + 1)"
        case .step(let index): "step \(index + 1)"
        }
    }
}
