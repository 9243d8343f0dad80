// SPDX-License-Identifier: MIT

import FakeConsul

/// Starts the steps and the loads of a run when their time or their condition has come.
final class StepRunner {
    private enum Progress {
        case waiting, running, finished
    }

    /// True if a search or the user has chosen the random faults of a step.
    private(set) var hasChosenFaults = false
    /// If set, receives the steps that can't be executed, and the run continues without them.
    var onFailure: ((_ step: Int, _ errorMessage: String) -> Void)?

    private unowned let run: RunningScenario
    private let resolved: ResolvedScenario
    private var progress: [Progress]
    /// The steps whose action has taken effect.
    private var begun: Set<Int> = []
    /// The steps that were healed since their latest repetition.
    private var healed: Set<Int> = []
    /// The number of elections before each step that has run.
    private var electionsBefore: [Int: Int] = [:]
    /// The schedules for the remaining repetitions of each step with random faults.
    private var schedules: [Int: [FaultSchedule]] = [:]

    /// How long a step waits for its condition, and the first step for the command's first request.
    static let conditionTimeout = Duration.seconds(600)

    private var scenario: Scenario { resolved.scenario }

    init(_ run: RunningScenario) {
        self.run = run
        resolved = run.resolved
        progress = resolved.scenario.steps.map { _ in .waiting }
    }

    func isFinished(_ step: Int) -> Bool {
        progress[step] == .finished
    }

    func hasBegun(_ step: Int) -> Bool {
        begun.contains(step)
    }

    /// Returns true if a step that has begun has no effect any more. A fault without `for` outlasts its step.
    func hasEnded(_ step: Int) -> Bool {
        guard !healed.contains(step), run.healedAt == nil else { return true }
        return isFinished(step)
            && !run.timeline.faults.contains { fault in
                fault.step == step && fault.to == nil && fault.state.map { run.testbed.state.isActive($0.id) } ?? true
            }
    }

    // MARK: Triggers

    /// Draws the random faults, among the agents and processes that exist now.
    func drawSchedules() {
        schedules = scenario.drawSchedules(on: run.testbed)
    }

    /// Starts the timers. Call it when the scenario's clock starts.
    func begin() {
        for case (let step, .at(let time)) in resolved.triggers.enumerated() {
            run.after(time) { [self] in start(step: step) }
        }
        for case (let load, .at(let time)?) in resolved.starts.enumerated() {
            run.after(time) { [self] in start(load: load) }
        }

        if let duration = scenario.duration {
            run.after(duration) { [self] in run.endSteps() }
        }
        finishIfAllStepsRan()
    }

    func checkConditions() {
        for step in progress.indices {
            if let condition = condition(for: step), isTriggered(condition, after: step - 1) {
                start(step: step)
            }
        }

        for (load, trigger) in resolved.starts.enumerated() where run.timeline.loads[load] == nil {
            if let condition = trigger?.condition, isTriggered(condition) {
                start(load: load)
            }
        }
    }

    /// Returns the condition that a step is waiting for. It only applies once the previous step has started.
    private func condition(for step: Int) -> Condition? {
        guard progress[step] == .waiting,
            step == 0 || progress[step - 1] != .waiting,
            case .when(let condition) = resolved.triggers[step]
        else {
            return nil
        }

        return condition
    }

    /// Returns true if a trigger's condition is met. `leader elected` requires an election since the previous step, or
    /// since the run started. The old leader does not count.
    func isTriggered(_ condition: Condition, after step: Int? = nil) -> Bool {
        guard run.sources[condition].isAvailable,
            condition.threshold.holds(for: run.sources.latestSample(of: condition))
        else { return false }
        guard condition.needsLeader else { return true }
        return run.timeline.elections > (step.map { electionsBefore[$0] ?? -1 } ?? 0)
    }

    func start(load: Int) {
        guard run.stepsEndedAt == nil, run.timeline.loads[load] == nil else { return }

        run.timeline.loads[load] = run.now
        run.clients.start(load: load)
        guard !run.isWarmingUp else { return }

        run.changed()
        run.after(run.timing.warmUpTime) { [self] in run.changed() }
        finishIfAllStepsRan()
    }

    private func start(step: Int) {
        guard run.stepsEndedAt == nil, progress[step] == .waiting else { return }

        progress[step] = .running
        run.after(scenario.steps[step].wait) { [self] in perform(step, times: scenario.steps[step].times) }
    }

    // MARK: Performing steps

    private func perform(_ number: Int, times: Int) {
        guard run.stepsEndedAt == nil, !run.isOver else { return }

        let step = scenario.steps[number]
        run.recordStart(ofStep: number)
        electionsBefore[number] = electionsBefore[number] ?? run.timeline.elections
        healed.remove(number)
        run.actions.onHeal(of: number) { [unowned self] in healed.insert(number) }
        if !step.action.isFault || step.action.isRandomFaults || scenario.receiver(crashedBy: step.action) != nil {
            recordEffect(of: number)
        }

        perform(step, at: .step(number)) { [self] errorMessage in
            if let errorMessage {
                guard let onFailure else { return run.abort(because: "step \(number + 1): \(errorMessage)") }
                onFailure(number, errorMessage)
                return end(of: number)
            }

            if times > 1 {
                run.after(step.every) { [self] in perform(number, times: times - 1) }
            } else {
                run.after(step.hasStages ? .zero : step.duration ?? .zero) { [self] in end(of: number) }
            }
            run.changed()
        }
    }

    private func recordEffect(of step: Int) {
        if begun.insert(step).inserted, !scenario.steps[step].name.isEmpty {
            run.changed()
        }
    }

    /// Performs an action, unless it is a fault that this run leaves out.
    func perform(_ step: Step, at position: FaultFilter.Position, done: @escaping ActionRunner.Completion) {
        if let number = position.step, case .fault(let fault) = step.action,
            let drawn = schedules[number]?.removeFirst()
        {
            play(Injection(fault, lifetime: step.duration), of: number, unlessChosen: drawn)
            return done(nil)
        }

        let filter = step.action.isFault ? run.faultFilter : nil
        var admitted = filter?.admit(position)
        guard filter == nil || admitted != nil else {
            // The following steps must not start earlier.
            let time = step.duration.map { step.hasStages ? $0 : .zero } ?? step.action.downTime
            return run.after(time) { done(nil) }
        }

        let injected = { [self] (fault: FaultState) in
            position.step.map(recordEffect)
            if let number = admitted.take() {
                filter?.record(number, fault, at: position)
            }
        }
        if step.hasStages, let number = position.step {
            StagedStep(number, in: run, injected: injected, done: done).start()
        } else {
            run.actions.perform(step.action, of: position.step, for: step.duration, done: done, injected: injected)
        }
    }

    /// Injects random faults in the same way as plain steps, so that replacing them with such steps gives the same run.
    private func play(_ injection: Injection, of step: Int, unlessChosen drawn: FaultSchedule) {
        guard let period = try? run.faultLog.beginPeriod(of: injection, variesData: false, orDraw: { drawn }) else {
            return
        }

        hasChosenFaults = hasChosenFaults || !period.isDrawn
        let prefix = run.faultFilter == nil ? "" : "step \(step + 1): "
        run.actions.play(period.schedule, of: step) { [self] index in
            let injection = period.schedule.entries[index].injection
            run.faultLog.checkTarget(of: period.sources[index])
            run.actions.perform(.fault(injection.fault), of: step, for: injection.lifetime, done: { _ in }) {
                [self] fault in
                run.timeline.randomFaults.append((step, FaultSchedule.Entry(at: run.now, injection)))
                run.faultLog.record(period.sources[index], fault, prefix: prefix)
            }
            run.changed()
        }
    }

    // MARK: Ending

    private func end(of step: Int) {
        progress[step] = .finished
        run.recordEnd(ofStep: step)
        for case (let next, .afterStep(step)) in resolved.triggers.enumerated() {
            start(step: next)
        }
        for case (let load, .afterStep(step)?) in resolved.starts.enumerated() {
            start(load: load)
        }

        run.changed()
        finishIfAllStepsRan()
    }

    private func finishIfAllStepsRan() {
        guard scenario.duration == nil else { return }

        let steps = progress.indices.filter { progress[$0] != .finished }
        let loads = resolved.starts.indices.filter { run.timeline.loads[$0] == nil }
        if steps.isEmpty, loads.isEmpty {
            let endOfSetup = scenario.given.compactMap(\.duration).max() ?? .zero
            let deadline = run.now + Self.conditionTimeout
            return wait(while: \.isDeploying, until: deadline) { [self] in
                run.after(max(.zero, endOfSetup - run.now) + run.timing.coolDownTime) { [self] in
                    endAfterSlowStarts(until: deadline)
                }
            }
        }

        // Only a condition can block the remaining steps forever.
        guard !progress.contains(.running) else { return }

        if let step = steps.first(where: { condition(for: $0) != nil }) {
            run.after(Self.conditionTimeout) { [self] in
                if progress[step] == .waiting {
                    run.endSteps()
                }
            }
        } else if steps.isEmpty,
            let load = loads.first(where: { resolved.starts[$0]?.condition != nil })
        {
            run.after(Self.conditionTimeout) { [self] in
                if run.timeline.loads[load] == nil {
                    run.endSteps()
                }
            }
        }
    }

    /// A deployment outlasts its step.
    private var isDeploying: Bool {
        run.timeline.faults.contains { span in
            if case .deploy? = span.state?.fault { span.to == nil } else { false }
        }
    }

    private var hasStartingInstance: Bool { run.testbed.state.hasStartingInstance }

    /// Waits for simulated instances, or ends the steps at the deadline, because a fault can block them forever.
    private func wait(
        while isBusy: KeyPath<StepRunner, Bool>,
        until deadline: Duration,
        then resume: @escaping () -> Void
    ) {
        guard self[keyPath: isBusy] else { return resume() }
        guard run.now >= deadline else {
            return run.after(.seconds(1)) { [self] in wait(while: isBusy, until: deadline, then: resume) }
        }

        let reason = "instances were still being deployed or starting after ten minutes; set a duration"
        // That time would make any percentage look good.
        if resolved.conditions.contains(where: { run.sources[$0.condition].series.statistic?.neverFalls == false }) {
            run.recordDoubt("the end", reason)
        } else {
            run.warn(reason)
        }
        run.endSteps()
    }

    /// The aftermath of a restart includes the start of the instance or the program.
    private func endAfterSlowStarts(until deadline: Duration) {
        guard !hasStartingInstance else {
            return wait(while: \.hasStartingInstance, until: deadline) { [self] in
                run.after(run.timing.coolDownTime) { [self] in endAfterSlowStarts(until: deadline) }
            }
        }
        guard let end = run.programs?.endOfSlowStarts, end + run.timing.coolDownTime > run.testbed.now else {
            return run.endSteps()
        }
        run.after(end + run.timing.coolDownTime - run.testbed.now) { [self] in run.endSteps() }
    }

    /// The steps and loads that have not started, each with the condition that it has waited for.
    var unstarted: [(what: String, condition: Condition?)] {
        let steps = progress.indices.filter { progress[$0] == .waiting }
        let loads = resolved.starts.indices.filter { run.timeline.loads[$0] == nil }
        return steps.map { ("step \($0 + 1) never ran", condition(for: $0)) }
            + loads.map { ("\(scenario.loads[$0].name) never started", resolved.starts[$0]?.condition) }
    }

    /// Judges a trigger that has not come. A gap can have hidden the page or the alert that it has waited for.
    func verdict(ofUnmet condition: Condition) -> Verdict {
        let mayHavePassed = !condition.isCumulative && !condition.measure.isAboutPages
        let advice = mayHavePassed ? run.alertDelay.adviceForUnmetTrigger : ""
        var judgement = Judgement(.failed(explain(condition) + advice), at: run.now)
        let expectation = Expectation(mode: .end, threshold: condition.threshold)
        if let source = run.sources[condition] as? any PagingSource, !expectation.acceptsZero {
            judgement.results.insert(.failureOfLowerLimit)
            judgement.apply(source.gaps(for: expectation, in: Window(start: .zero)))
        }
        return judgement.verdict
    }

    private func explain(_ condition: Condition) -> String {
        let sample = run.sources.latestSample(of: condition)
        if condition.needsLeader, condition.threshold.holds(for: sample) {
            return "\(condition.text) requires an election, but none took place"
        }
        return "\(condition.text) was false (got \(condition.threshold.label(of: sample)))"
    }
}
