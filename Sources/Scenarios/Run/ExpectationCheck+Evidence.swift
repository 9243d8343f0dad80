// SPDX-License-Identifier: MIT

import FakeConsul

/// An expectation that was not violated only passes if it could have been.
extension ExpectationCheck {
    static let noSample = "the probe took no sample in that time; raise its rate"

    func verdictWithoutViolation(
        _ expected: ResolvedScenario.Expectation,
        _ tally: Tally,
        _ run: RunningScenario
    ) -> Verdict {
        let condition = expected.condition
        if condition.isTrivial(toHold: expected.mode.hasToHold, in: run.scenario) {
            return .inconclusive("it can never fail")
        }
        if dependsOnHealing {
            return Self.metAfterHealing
        }
        if expected.isUpperLimit, let name = run.watchersWithHiddenOutage(condition) {
            return .inconclusive("a blocking query that hangs is no error; expect outdated of \(name) = 0 instead")
        }
        if case .replicas(let replicas) = condition.source,
            let gap = run.tracker?.gap(for: replicas, since: activeSince)
        {
            return .inconclusive(gap)
        }
        if case .within(let limit) = expected.mode, longest > limit, run.sampleTime(of: condition) != nil {
            return .inconclusive("the limit ended between two samples; raise the probe's rate")
        }
        let startsHealthy = !run.scenario.given.contains(where: \.action.isFault)
        if wasAlwaysTrue, condition.measure == .alerts, !expected.acceptsZero, startsHealthy {
            return .inconclusive("the alert has fired from the start, so no step has caused it")
        }
        // With a fault, staying true is a result, as for the leader while a follower crashes.
        if wasAlwaysTrue, condition.measure != .alerts, !run.timeline.faults.contains(where: { $0.state != nil }) {
            return .inconclusive("it was true from the start; if it should stay true, use always")
        }

        // A condition that was once false has shown that its subject exists.
        let needsSubject = !expected.mode.mayBeFalse || wasAlwaysTrue
        let noun = run.sampleTime(of: condition) == nil ? "evaluation" : "sample"
        var observed = (count: hasSeenSubject || !needsSubject ? evaluations : 0, noun: noun)
        var absence = "the simulated clients got no response; to check a command's requests, use journal"
        switch condition.measure {
        case .requests where condition.isAboutPath:
            return pathVerdict(expected, tally, run)
        case .requests, .errors, .slowest, .percentile, .outage:
            let stats = tally.requests
            if case .probe = condition.source {
                // Errors can be fast.
                let count = condition.isAboutLatency && stats.errors == stats.responses ? 0 : stats.responses
                observed = (count, "sample")
                absence = stats.responses == 0 ? Self.noSample : "all samples failed"
            } else if condition.isAboutPrograms, condition.isAboutLatency || condition.unit == .percent {
                observed = (stats.responses, "response")
                absence = "the program got no response in that time"
            } else if !condition.isAboutPrograms || min(stats.requests, stats.responses) > 0 {
                // Otherwise, a program that uses Consul has been silent, which is a result.
                observed = condition.measure == .requests ? (stats.requests, "request") : (stats.responses, "response")
            }
        case .passing, .lines:
            observed.count = hasSeenSubject || expected.forbidsAny ? evaluations : 0
            let failure = run.probe(of: condition)?.latestFailure
            absence = "the probe never passed" + (failure.map { ": " + $0 } ?? "")
        case .alerts:
            observed.noun = "second"
        case .holders:
            absence = "no client held the lock"
        case .instances:
            absence = "the service never had a passing instance"
        case .value:
            absence =
                condition.isAboutPrograms
                ? "the probe had no value" : "the key never existed" + run.probeHint(for: condition)
        case .backends, .outdated, .missing, .leaders, .elections, .index, .calls:
            break
        }

        let measuredValue = latest.measuredValue
        let evidence = Verdict.Evidence(
            observed.count,
            observed.noun,
            detail: Double(measuredValue) == nil ? measuredValue : "last value \(measuredValue)"
        )
        return Verdict(violation: nil, evidence: evidence, otherwise: absence)
    }

    /// Silence only counts if a page was possible, and a missing page only if the simulation could have produced it.
    mutating func requireWorkingAlertLogic(_ run: RunningScenario) {
        guard let expected, expected.condition.measure.isAboutPages, verdict.isPass || verdict.isFailure else { return }

        let condition = expected.condition
        let acceptsMore = condition.holds(for: .infinity) == expected.mode.hasToHold
        // Further pages can't undo the result of too many, or of enough.
        guard verdict.isPass ? !acceptsMore : !expected.acceptsZero else { return }

        let receiver = run.receiver(of: condition)
        let alerts = receiver == nil ? run.alerts : nil
        if let gap = receiver == nil ? alerts?.evaluator.gap(in: condition.subject) : run.testbed.watchGaps.first {
            return decide(.inconclusive(gap), at: run.now)
        }

        guard let obstacle = receiver?.lackOfCalls ?? alerts?.evaluator.obstacle(to: condition.subject) else {
            alerts?.evaluator.warnings(about: condition.subject, isMissing: verdict.isFailure).forEach(run.warn)
            if expected.acceptsZero, let end = lastSampleTime,
                let alert = alerts?.pendingAlerts(for: condition, at: end).first
            {
                run.warn("\(alert) was pending at \(ScenarioRun.time(end)), when the expected silence ended")
            }
            return
        }

        if let failedAt {
            decide(.failed("\(verdict.reason); \(obstacle)"), at: failedAt)
        } else if receiver != nil, run.programs?.haveUsedConsul == true {
            // Unlike a watch, a correct monitor need not call at its start.
            run.warn(obstacle + "; to test that path, add a step for which a page is due")
        } else {
            decide(.inconclusive(obstacle), at: run.now)
        }
    }

    /// Asks the journal for evidence. It knows whether it is complete, and what counts for a check of absence.
    private func pathVerdict(
        _ expected: ResolvedScenario.Expectation,
        _ tally: Tally,
        _ run: RunningScenario
    ) -> Verdict {
        let condition = expected.condition
        let total = run.testbed.journal.requests(to: condition.subject)
        let count = total - tally.baseline
        if count == 0, condition.holds(for: 1) == expected.mode.hasToHold {
            return .inconclusive("no request matched the path")
        }

        let match = JournalMatch(RequestMatch(path: PathPattern(condition.subject)), since: activeSince)
        let matching = run.testbed.journal.verify(JournalCheck(match, .atLeast(1))).count
        let verdict = run.testbed.journal.verify(JournalCheck(match, .atMost(count == 0 ? matching : total))).verdict
        return verdict.isPass
            ? Verdict.Evidence(count, "request").map(Verdict.passed) ?? verdict : .inconclusive(verdict.reason)
    }
}

extension ResolvedScenario.Expectation {
    /// True if a single lock holder, passing replica or line violates the expectation.
    var forbidsAny: Bool {
        [.holders, .passing, .lines].contains(condition.measure) && condition.holds(for: 1) != mode.hasToHold
    }

    /// True if a higher measurement can violate the expectation, and a lower one can't.
    var isUpperLimit: Bool { [.less, .atMost].contains(condition.comparison) == mode.hasToHold }

    /// True if it is met when nothing happens.
    var acceptsZero: Bool { condition.unit != .text && condition.holds(for: 0) == mode.hasToHold }

    /// True for a limit on a count of calls or of programs that never falls, so its violation has a definite time.
    var limitsCountOfUserCode: Bool {
        (condition.isAboutPrograms || condition.measure == .calls) && condition.isCumulative
            && condition.unit != .percent
            && condition.measure != .percentile && acceptsZero && condition.holds(for: .infinity) != mode.hasToHold
    }
}

extension RunningScenario {
    /// Returns the name of the watchers that a limit on outages is about, if a fault has lasted longer than that limit.
    fileprivate func watchersWithHiddenOutage(_ condition: Condition) -> String? {
        guard condition.measure == .outage, !condition.isAboutPrograms, case .number(let bound, _) = condition.bound,
            timeline.faults.contains(where: { Double((($0.to ?? now) - $0.from).nanoseconds) >= bound })
        else {
            return nil
        }

        let loads = condition.load.map { [scenario.loads[$0]] } ?? scenario.loads
        let areWatchers = loads.allSatisfy { load in
            switch load.clients {
            case .watchers, .keyWatchers: true
            default: false
            }
        }
        return areWatchers ? loads.first?.name : nil
    }
}
