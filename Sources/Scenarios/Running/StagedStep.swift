// SPDX-License-Identifier: MIT

import FakeConsul

/// Performs one repetition of a rolling step or a ramp.
final class StagedStep {
    private struct Stage {
        let action: Action
        let duration: Duration?
        /// The agent, instance or replica that must recover before the next stage.
        var target: String?
    }

    private unowned let run: RunningScenario
    private let number: Int
    private let step: Step
    private let injected: (FaultState) -> Void
    private let done: ActionRunner.Completion

    init(
        _ number: Int,
        in run: RunningScenario,
        injected: @escaping (FaultState) -> Void,
        done: @escaping ActionRunner.Completion
    ) {
        self.run = run
        self.number = number
        step = run.scenario.steps[number]
        self.injected = injected
        self.done = done
    }

    func start() {
        guard case .fault(let fault) = step.action else { return done(nil) }

        // If the selector matches nothing yet, the stages keep it, and are retried like any fault.
        let targets = (try? run.testbed.targets(of: fault)) ?? []
        perform((step.ramp > 1 ? rampStages(for: targets) : rollingStages(for: targets))[...])
    }

    private func rampStages(for targets: [String]) -> [Stage] {
        // A selector such as `follower` must not pick another agent for each stage.
        let action = step.action.aimed(at: targets.joined(separator: ","))
        return (1...step.ramp).map {
            Stage(
                action: action.scaled(to: $0, of: step.ramp) ?? action,
                duration: step.duration.map { $0 / step.ramp }
            )
        }
    }

    private func rollingStages(for targets: [String]) -> [Stage] {
        guard !targets.isEmpty else { return [Stage(action: step.action, duration: step.duration)] }

        let prefix = ["machine:", "meta:"].contains(where: step.action.selectorText.hasPrefix) ? "machine:" : ""
        let agents = Set(run.testbed.agents.map(\.name))
        return targets.filter { prefix.isEmpty || agents.contains($0) }.map {
            Stage(action: step.action.aimed(at: prefix + $0), duration: step.duration, target: $0)
        }
    }

    private var isCancelled: Bool { run.hasEnded || run.steps.hasEnded(number) }

    private func perform(_ stages: ArraySlice<Stage>) {
        guard stages.isEmpty || !run.hasEnded else { return }
        guard let stage = stages.first, !isCancelled else { return done(nil) }

        let next = { [self] in perform(stages.dropFirst()) }
        let awaitEnd = { [self] (errorMessage: String?) in
            guard errorMessage == nil else { return done(errorMessage) }

            run.after(stage.duration ?? .zero) { [self] in
                guard let target = stage.target else { return next() }
                let startTime = run.programs?.replicas.first { $0.name == target }?.startsIn ?? .zero
                awaitRecovery(of: target, until: run.now + startTime + run.scenario.convergenceTimeout, then: next)
            }
        }
        run.actions.perform(stage.action, of: number, for: stage.duration, done: awaitEnd, injected: injected)
    }

    private func awaitRecovery(of target: String, until deadline: Duration, then resume: @escaping () -> Void) {
        run.after(.seconds(1)) { [self] in
            let replica = run.scenario.replicaNames.firstIndex(of: target)
            let hasRecovered = replica.flatMap { run.programs?.isReady($0) } ?? run.testbed.state.isInService(target)
            if isCancelled || hasRecovered {
                run.after((step.rolling ?? .zero) + (run.programs?.phaseShift ?? .zero), resume)
            } else if run.now < deadline {
                awaitRecovery(of: target, until: deadline, then: resume)
            } else {
                let limit = GoDuration.format(run.scenario.convergenceTimeout)
                run.recordViolation("a rolling step stopped", "\(target) did not recover within \(limit)")
                done(nil)
            }
        }
    }
}
