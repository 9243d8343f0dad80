// SPDX-License-Identifier: MIT

import FakeConsul

/// A job that works while the alerts get their data can miss the steps, so another run starts it after that time.
///
/// If that run doesn't pass, either the steps have found a bug, or something needs the job's setup. Where no run can
/// tell the two apart, the result is inconclusive, or has a warning.
extension ScenarioRun {
    private static let advice = "If a job sets something up, name it in the after of another program"

    private var jobs: String {
        (jobsToStartLater.count > 1 ? "the jobs " : "the job ") + jobsToStartLater.joined(separator: ", ")
    }

    /// Returns the run to report. It is this one if no job had a head start.
    func withTimelyJobs(performing perform: ControlRuns.Perform) throws(FakeConsulError) -> ScenarioRun {
        guard !jobsToStartLater.isEmpty else { return self }

        var variant = scenario
        variant.lateJobs = jobsToStartLater
        let late = try perform(variant)
        let isLateRunSound = late.passesBesidesPages && !late.alertsLackSetup(comparedWith: self)
        guard !isLateRunSound || failsBesidesPages else { return explaining(late) }
        guard !actsOnHistory else { return late.failsBeforeSteps ? withHeadStart(late, plain: nil) : explaining(late) }

        // Without the healthy period, the programs start in their usual order, and meet the steps at the usual time.
        variant = scenario
        variant.skipsHealthyPeriod = true
        let plain = try perform(variant)
        guard plain.failsBesidesPages else {
            return isLateRunSound ? explaining(late) : withHeadStart(late, plain: plain)
        }
        return plain.firstFailure == late.firstFailure ? late : withdrawingPages(of: plain)
    }

    /// Returns the late run, with the doubts about the results that differ from this run's.
    private func explaining(_ late: ScenarioRun) -> ScenarioRun {
        guard !late.passed || verdict.isFailure else { return late }

        var late = late
        late.warnings.append(limit("\(jobs) only started after the healthy period, to meet the steps. \(Self.advice)"))
        // A rule that compares with earlier values can't fire if the job has not provided them.
        late.withdrawSilence(violatedIn: self, "with an earlier start of \(jobs)")
        for (position, check) in late.pageChecks.enumerated() where checks[check.index].verdict.isPass {
            let cause = "only with a late start of \(jobs)"
            if check.expectation.acceptsZero {
                late.pageChecks[position].otherCause = check.otherCause ?? cause
            } else {
                late.checks[check.index].apply([Gap(.failure, LimitEncounter(.healthyPeriod, cause))])
            }
        }
        return late
    }

    /// Returns this run. It can only pass if the plain run, which has no healthy period, has tested the jobs.
    private func withHeadStart(_ late: ScenarioRun, plain: ScenarioRun?) -> ScenarioRun {
        var run = self
        let text = "\(jobs) had a head start, because a later start gives: \(late.verdict.reason). \(Self.advice)"
        guard let plain, plain.passesBesidesPages else {
            run.doubt("the programs", because: limit(text))
            return run
        }
        guard passesBesidesPages else { return withdrawingPages(of: plain) }

        run.warnings.append(limit(text))
        run.withdrawSilence(violatedIn: plain, "without the healthy period")
        return run
    }

    /// Withdraws each pass of an expected silence that another run, which the phrase describes, has violated.
    private mutating func withdrawSilence(violatedIn other: ScenarioRun, _ phrase: String) {
        for check in other.pageChecks where check.expectation.acceptsZero {
            let verdict = other.checks[check.index].verdict
            guard verdict.isFailure else { continue }

            let encounter = LimitEncounter(.healthyPeriod, "it fails \(phrase): \(verdict.reason)")
            checks[check.index].apply([Gap(.pass, encounter)])
        }
    }

    private func withdrawingPages(of plain: ScenarioRun) -> ScenarioRun {
        var plain = plain
        for check in plain.pageChecks {
            plain.checks[check.index] = Judgement(.inconclusive("the alerts have no history in this run"))
        }
        plain.warnings.removeAll { $0 == ControlRuns.absence }
        plain.warnings.append(limit("this run has no healthy period, so that the steps meet \(jobs)"))
        return plain
    }

    private func limit(_ text: String) -> String { LimitEncounter(.healthyPeriod, text).text }

    // MARK: Comparing runs

    private var verdictsBesidesPages: [Verdict] {
        checks.indices.filter { index in !pageChecks.contains { $0.index == index } }.map { checks[$0].verdict }
    }

    private var passesBesidesPages: Bool {
        problemBesidesExpectations == nil && findings.isEmpty && verdictsBesidesPages.allSatisfy(\.isPass)
    }

    private var failsBesidesPages: Bool {
        problem?.kind == .notConverged || !findings.isEmpty || verdictsBesidesPages.contains(where: \.isFailure)
    }

    private var failsBeforeSteps: Bool {
        guard let time = violations.first?.at else { return isAborted }
        return time <= .zero || timeline.steps.first.map { time < $0.at } == true
    }

    /// Returns true if an expectation about pages passes in the early run, but here can't hold from the start.
    private func alertsLackSetup(comparedWith early: ScenarioRun) -> Bool {
        pageChecks.contains { check in
            let judgement = checks[check.index]
            return early.checks[check.index].verdict.isPass && !judgement.verdict.isPass
                && judgement.failedAt.map { $0 > .zero } != true
        }
    }
}
