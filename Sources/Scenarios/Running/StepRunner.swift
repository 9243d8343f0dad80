// SPDX-License-Identifier: MIT

import FakeConsul

/// Starts the steps and the loads of a run when their time or their condition has come.
final class StepRunner {
    private enum Progress {
        case waiting, running, finished
    }

    /// True if a search or the user has chosen the random faults of a step.
    private(set) var hasChosenFaults = false
    /// True once the timers run.
    private(set) var haveBegun = false
    /// The times of each step before the scenario's end.
    private(set) var times: [History.Step]
    /// If set, receives the steps that can't be executed, and the run continues without them.
    var onFailure: ((_ step: Int, _ errorMessage: String) -> Void)?

    private unowned let run: RunningScenario
    private let resolved: ResolvedScenario
    private var progress: [Progress]
    /// The named steps that have begun, and still have an effect.
    private var active: [Int] = []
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
        times = resolved.scenario.steps.map { _ in History.Step() }
    }

    /// Returns true if a step that has begun has no effect any more. A fault without `for` outlasts its step.
    func hasEnded(_ step: Int) -> Bool {
        guard !healed.contains(step) else { return true }
        return progress[step] == .finished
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
        haveBegun = true
        for case (let step, .at(let time)) in resolved.triggers.enumerated() {
            run.after(time) { [self] in start(step: step) }
        }
        for case (let load, .at(let time)?) in resolved.starts.enumerated() {
            run.after(time) { [self] in start(load: load) }
        }

        finishIfAllStepsRan()
    }

    /// Call it after each change during the scenario.
    func update() {
        active.removeAll { step in
            times[step].ended = hasEnded(step) ? run.now : nil
            return times[step].ended != nil
        }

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

    /// Returns the condition that a step is waiting for. It only applies from the previous step's first action on.
    private func condition(for step: Int) -> Condition? {
        guard progress[step] == .waiting,
            step == 0 || !times[step - 1].starts.isEmpty,
            case .when(let condition) = resolved.triggers[step]
        else {
            return nil
        }

        return condition
    }

    /// Returns true if a trigger's condition is met. `leader elected` requires an election since the previous step, or
    /// since the run started. The old leader does not count.
    private func isTriggered(_ condition: Condition, after step: Int? = nil) -> Bool {
        guard condition.threshold.holds(for: run.sources[condition].latest) else { return false }
        guard condition.needsLeader else { return true }
        return run.timeline.elections.count > (step.map { electionsBefore[$0] ?? -1 } ?? 0)
    }

    func start(load: Int) {
        guard !run.hasEnded, run.timeline.loads[load] == nil else { return }

        run.timeline.loads[load] = run.now
        run.clients.start(load: load)
        guard run.hasBegun else { return }

        run.changed()
        run.after(run.timing.warmUpTime) { [self] in run.changed() }
        finishIfAllStepsRan()
    }

    private func start(step: Int) {
        guard !run.hasEnded, progress[step] == .waiting else { return }

        progress[step] = .running
        run.after(scenario.steps[step].wait) { [self] in perform(step, repetitions: scenario.steps[step].times) }
    }

    // MARK: Performing steps

    private func perform(_ number: Int, repetitions: Int) {
        guard !run.hasEnded, run.ending != .commandExit else { return }

        let step = scenario.steps[number]
        times[number].starts.append(run.now)
        run.recordStart(ofStep: number)
        run.changed()
        electionsBefore[number] = electionsBefore[number] ?? run.timeline.elections.count
        healed.remove(number)
        run.actions.onHeal(of: number) { [unowned self] in healed.insert(number) }
        if !step.action.isFault || step.action.isRandomFaults || scenario.receiver(crashedBy: step.action) != nil {
            recordEffect(of: number)
        }

        perform(step, at: .step(number)) { [self] errorMessage in
            if let errorMessage {
                guard !run.hasEnded else { return }
                guard let onFailure else { return run.abort(because: "step \(number + 1): \(errorMessage)") }
                onFailure(number, errorMessage)
                return end(of: number)
            }

            if repetitions > 1 {
                run.after(step.every) { [self] in perform(number, repetitions: repetitions - 1) }
            } else {
                run.after(step.hasStages ? .zero : step.duration ?? .zero) { [self] in end(of: number) }
            }
            run.changed()
        }
    }

    private func recordEffect(of step: Int) {
        guard times[step].began == nil else { return }

        times[step].began = run.now
        if !scenario.steps[step].name.isEmpty {
            active.append(step)
            run.changed()
        }
    }

    /// Performs an action, unless it is a fault that this run leaves out.
    func perform(_ step: Step, at position: ActionPosition, done: @escaping ActionRunner.Completion) {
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
        guard run.now <= (run.end ?? run.now) else { return }

        progress[step] = .finished
        times[step].finished = run.now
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
            return run.defaultEnd.stepsHaveFinished()
        }

        // Only a condition can block the remaining steps forever.
        guard !progress.contains(.running) else { return }

        if let step = steps.first(where: { condition(for: $0) != nil }) {
            endAfterTimeout { [self] in progress[step] == .waiting }
        } else if steps.isEmpty, let load = loads.first(where: { resolved.starts[$0]?.condition != nil }) {
            endAfterTimeout { [self] in run.timeline.loads[load] == nil }
        }
    }

    private func endAfterTimeout(if isStillWaiting: @escaping () -> Bool) {
        let end = (run.now + Self.conditionTimeout).roundedDown(to: DefaultEnd.precision)
        // An end must be known before it comes.
        run.after(end - run.now - .nanoseconds(1)) { [self] in
            if isStillWaiting() {
                run.setEnd(end)
            }
        }
    }

    /// Reports the steps and loads that have not started, and the stages that have not run. Call it at the end.
    func checkCompletion() {
        for step in progress.indices where scenario.steps[step].hasStages {
            if times[step].began != nil, !healed.contains(step), progress[step] != .finished {
                run.recordDoubt("step \(step + 1)", "the scenario ended before it did; increase duration, or remove it")
            }
        }
        guard run.ending != .commandExit else { return }

        for step in progress.indices where progress[step] == .waiting {
            reportMissing("step \(step + 1) never ran", after: condition(for: step))
        }
        for load in resolved.starts.indices where run.timeline.loads[load] == nil {
            reportMissing("\(scenario.loads[load].name) never started", after: resolved.starts[load]?.condition)
        }
    }

    /// - Parameter condition: the trigger that has not come. A gap can have hidden the page that it has waited for.
    private func reportMissing(_ what: String, after condition: Condition?) {
        run.isIncomplete = true
        let end = run.end ?? run.now
        guard let condition else { return run.recordViolation(what, at: end) }

        let source = run.sources[condition]
        let expectation = Expectation(mode: .end, threshold: condition.threshold)
        var failure = Judgement(.failed(explain(condition)), at: end)
        if source is any PagingSource, !expectation.acceptsZero {
            let window = Window(start: .zero, end: end, countsFrom: .zero, scenarioEnd: end)
            failure.results.insert(.failureOfLowerLimit)
            failure.apply(source.gaps(for: expectation, in: window))
        }

        if failure.verdict.isFailure {
            run.recordViolation(what, failure.verdict.reason, at: end, dependingOn: source.inputs)
        } else {
            run.recordDoubt(what, failure.verdict.reason)
        }
    }

    private func explain(_ condition: Condition) -> String {
        let sample = run.sources[condition].latest
        if condition.needsLeader, condition.threshold.holds(for: sample) {
            return "\(condition.text) requires an election, but none took place"
        }
        return "\(condition.text) was false (got \(condition.threshold.label(of: sample)))"
    }
}
