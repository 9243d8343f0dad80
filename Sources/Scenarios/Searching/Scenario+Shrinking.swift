// SPDX-License-Identifier: MIT

import FakeConsul

extension Scenario {
    /// Returns the smallest scenario found that fails in the same way with this seed. The result has that `seed`,
    /// and the end of the original run as its `duration`.
    ///
    /// It replaces random faults with plain steps. Then it removes steps, clients and expectations, and halves numbers
    /// and times, as long as the first failure stays the same.
    ///
    /// - Parameter progress: called after each attempt with the number of attempts so far.
    /// - Throws: `FakeConsulError` if the scenario can't run.
    public func minimized(seed: UInt64, progress: (Int) -> Void = { _ in }) throws(FakeConsulError) -> Scenario {
        try minimized(from: run(seed: seed), progress: progress)
    }

    /// Returns the smallest scenario found that fails in the same way as a run of this one, such as that of a search.
    public func minimized(from first: ScenarioRun, progress: (Int) -> Void = { _ in }) -> Scenario {
        minimized(from: first, with: ScenarioRunner(), progress: progress)
    }

    package func minimized(from first: ScenarioRun, with runner: ScenarioRunner, progress: (Int) -> Void) -> Scenario {
        guard var goal = first.firstFailure else { return self }

        let seed = first.seed
        func fails(_ scenario: Scenario, with goal: String) -> Bool {
            !runner.isCancelled() && (try? runner.run(scenario, RunSettings(seed: seed)).firstFailure) == goal
        }

        var best = self
        if steps.contains(where: \.action.isRandomFaults) {
            let plain = first.scenarioWithPlainSteps
            // An expectation's text changes if it has named a step that is gone.
            let plainGoal = zip(expectations, plain.expectations).first { $0.0.text == goal }?.1.text ?? goal
            if fails(plain, with: plainGoal) {
                best = plain
                goal = plainGoal
            }
        }

        best.seed = seed
        best.duration = max(first.duration, Self.durationRange.lowerBound)
        let simplifications =
            programs.isEmpty && receivers.isEmpty && !usesAlerts
            ? Simplification.all : Simplification.withCodeUnderTest(needsSteps: best.needsSteps(toMeet: goal))
        var accepted = [best]
        let maxAttempts = runner.shrinkBudget(for: self) ?? Self.maxAttempts
        var attempts = 0
        var previous: JSONValue?
        while previous != best.json {
            previous = best.json
            for simplification in simplifications {
                let file = best.json
                let paths = simplification.paths(in: file)

                // The shrinker's parts are the values that stay as they are.
                var shrinker = Shrinker(Array(paths.indices))
                while attempts < maxAttempts, let kept = shrinker.nextCandidate() {
                    let edited = Set(paths).subtracting(kept.map { paths[$0] })
                    let json = file.applying(simplification.edit, at: edited)
                    guard let simpler = try? Scenario(json, at: ""), keepsMeaning(in: simpler) else {
                        continue
                    }

                    if fails(simpler, with: goal) {
                        best = simpler
                        accepted.append(simpler)
                        shrinker.accept(kept)
                    }
                    attempts += 1
                    progress(attempts)
                }
            }
        }

        // The kernel orders the threads of programs, so a candidate may have failed by chance.
        return startsProcesses ? accepted.dropFirst().last { fails($0, with: goal) } ?? accepted[0] : best
    }

    /// Returns false if a simpler scenario is invalid, or if a condition would read a key in place of a removed probe.
    private func keepsMeaning(in simpler: Scenario) -> Bool {
        guard let conditions = (try? ResolvedScenario(simpler))?.conditions.map(\.condition) else { return false }
        return !conditions.contains {
            $0.measure == .value && $0.probe == nil && probes.map(\.name).contains($0.subject)
        }
    }

    /// Returns true if the expectation with this text asks for something to happen, such as a page.
    private func needsSteps(toMeet goal: String) -> Bool {
        guard let index = expectations.firstIndex(where: { $0.text == goal }) else { return false }
        guard let expected = (try? ResolvedScenario(self))?.expectations[index] else { return true }
        return !expected.expectation.acceptsZero
            || !expected.condition.isCumulative && !expected.expectation.hasUpperLimit
    }

    private static let maxAttempts = 1_000
}

extension ScenarioRun {
    /// The first failure, without the measured value; nil if the run has not failed.
    var firstFailure: String? {
        guard verdict.isFailure else { return nil }

        if violations.isEmpty, case .notConverged(let kind)? = problem?.kind {
            return "did not converge: " + kind.rawValue
        }
        return violations.first?.what ?? "did not converge"
    }
}

/// One way to simplify values of a scenario file.
private struct Simplification: Sendable {
    /// The names of the members and the indexes of the elements that lead to a value: `["step", "2", "for"]`.
    typealias Path = [String]

    let applies: @Sendable (Path, JSONValue) -> Bool
    /// Returns the simpler value, or nil to remove it.
    var edit: @Sendable (JSONValue) -> JSONValue? = { _ in nil }

    /// None of these modifies the initial state or an expectation, because that would be a different scenario.
    static let all: [Simplification] = [
        removingElements(of: "expect"),
        removingElements(of: "step"),
        removingElements(of: "load"),
        // Without `for`, a fault would never end. Without `only` or `to`, it would affect more traffic.
        Simplification(applies: { path, _ in isInStepOrLoad(path) && !["for", "only", "to"].contains(path.last) }),
        Simplification(applies: { isInStepOrLoad($0) && $0.last != "seed" && $1.half != nil }, edit: { $0.half }),
    ]

    /// Correct code should still pass, so these keep the steps that change data, and the length of named steps.
    ///
    /// - Parameter needsSteps: true to keep all faults but optional ones, such as those that were random.
    static func withCodeUnderTest(needsSteps: Bool) -> [Simplification] {
        let isDispensable: @Sendable (Path, JSONValue) -> Bool = { path, json in
            guard path.count == 2, path[0] == "step", let step = try? Step(json, at: "") else { return false }
            return step.action.isFault && (step.isOptional || !needsSteps)
        }
        return [
            removingElements(of: "expect"),
            removingElements(of: "probe"),
            Simplification(applies: isDispensable),
            Simplification(
                applies: { isDispensable($0, $1) && $1["name"] == nil && $1["for"]?.half != nil },
                edit: { step in step.changing(["for"]) { $0.half ?? $0 } }
            ),
        ]
    }

    private static func removingElements(of list: String) -> Simplification {
        Simplification(applies: { path, _ in path.count == 2 && path[0] == list })
    }

    private static func isInStepOrLoad(_ path: Path) -> Bool {
        path.count > 2 && ["step", "load"].contains(path[0])
    }

    func paths(in value: JSONValue, below parent: Path = []) -> [Path] {
        value.parts.flatMap { name, part -> [Path] in
            let path = parent + [name]
            return (applies(path, part) ? [path] : []) + paths(in: part, below: path)
        }
    }
}

extension JSONValue {
    /// The members, or the elements with their indexes as names.
    fileprivate var parts: [(name: String, value: JSONValue)] {
        if case .array(let elements) = self {
            elements.enumerated().map { (String($0), $1) }
        } else {
            members
        }
    }

    fileprivate func applying(
        _ edit: (JSONValue) -> JSONValue?,
        at paths: Set<Simplification.Path>,
        below parent: Simplification.Path = []
    ) -> JSONValue {
        var edited: [(name: String, value: JSONValue)] = []
        for (name, part) in parts {
            let path = parent + [name]
            if let value = paths.contains(path) ? edit(part) : part.applying(edit, at: paths, below: path) {
                edited.append((name, value))
            }
        }

        return switch self {
        case .array: .array(edited.map(\.value))
        case .object: .object(edited)
        default: self
        }
    }

    /// Half of a number or duration; nil for small values and for other types.
    fileprivate var half: JSONValue? {
        switch self {
        case .number(let text):
            Int(text).flatMap { $0 > 1 ? .number($0 / 2) : nil }
        case .string(let text):
            (try? GoDuration.parse(text)).flatMap { time in
                time < .seconds(2) ? nil : .string(GoDuration.format(.seconds(time.milliseconds / 2_000)))
            }
        default:
            nil
        }
    }
}
