// SPDX-License-Identifier: MIT

import FakeConsul

/// A job that works while the alerts get their data can miss the steps, so the *late run* starts it after that time.
///
/// Something may need the job's setup, so a result of the late run only counts if another run has the same result.
/// That is usually the *plain run*, in which the programs start as if there were no alerts. A result that needs the
/// alerts' history is compared with the *early run* instead, in which the job has worked during the healthy period.
extension ScenarioRun {
    private static let advice =
        "If the steps are meant for a job, let it wait for a key that the first step puts. If it sets something up, "
        + "run it in a given block, or name it in the after of another program"

    private var jobs: String {
        (jobsToStartLater.count > 1 ? "the jobs " : "the job ") + jobsToStartLater.joined(separator: ", ")
    }

    /// Takes this run as the early one, and returns the run to report.
    func withTimelyJobs(performing perform: ControlRuns.Perform) throws(FakeConsulError) -> ScenarioRun {
        guard !jobsToStartLater.isEmpty, !isInterrupted else { return self }

        var variant = scenario
        variant.lateJobs = jobsToStartLater
        var late = try perform(variant)
        guard !late.isInterrupted else { return late }

        let plain = actsOnHistory ? nil : try plainRun(performing: perform)
        if let plain, !plain.failureNames.isSubset(of: late.failureNames) {
            return plain
        }

        late.doubtedAt = late.violations.first?.at ?? late.doubtedAt
        for index in late.checks.indices {
            late.confirmCheck(index, with: checksOfRules.contains(index) ? self : plain ?? self, jobs: jobs)
        }
        late.confirmOtherResults(with: plain ?? self, jobs: jobs)
        if plain == nil || !late.passed && !late.verdict.isFailure {
            late.warnings.append(Self.limit("\(jobs) only started after the healthy period. \(Self.advice)").text)
        }
        return late
    }

    private func plainRun(performing perform: ControlRuns.Perform) throws(FakeConsulError) -> ScenarioRun {
        var variant = scenario
        variant.skipsHealthyPeriod = true
        var plain = try perform(variant)
        for index in checksOfRules {
            plain.checks[index] = Judgement(.inconclusive("the alerts have no history in this run"))
        }
        plain.warnings.append(Self.limit("this run has no healthy period, so that the steps meet \(jobs)").text)
        return plain
    }

    /// Withdraws the result of an expectation, unless the other run has the same one.
    private mutating func confirmCheck(_ index: Int, with other: ScenarioRun, jobs: String) {
        let pair = [checks[index], other.checks[index]]
        guard pair[0].verdict.name != pair[1].verdict.name else { return }

        let result = pair[1].verdict.isPass ? "it passes" : "the result is: " + pair[1].verdict.reason
        checks[index].apply([Gap(.all, Self.limit("\(other.start(of: jobs)), \(result)"))])
        // Other seeds can make up for a lack of evidence, but not for a failure.
        checks[index].hasMetLimit = pair.contains { $0.verdict.isFailure || $0.hasMetLimit }
    }

    /// Does the same for everything besides the expectations.
    private mutating func confirmOtherResults(with other: ScenarioRun, jobs: String) {
        let objection = "that doesn't happen " + other.start(of: jobs)
        let confirmed = other.failureNames
        for finding in findings where !confirmed.contains(finding.what) {
            doubt(finding.what, because: Self.limit("\(finding.text), but \(objection)").text)
        }
        findings.removeAll { !confirmed.contains($0.what) }

        if let (kind, reason) = problem, kind != other.problem?.kind {
            let text = Self.limit("\(reason), but \(objection)").text
            problem = kind == .aborted ? (kind, text) : nil
            doubt("the end of the run", because: text)
        }
        if problemBesidesExpectations == nil, let reason = other.problemBesidesExpectations {
            doubt("the programs", because: Self.limit("\(other.start(of: jobs)), the result is: \(reason)").text)
        }
    }

    /// Describes how this run differs from the late one.
    private func start(of jobs: String) -> String {
        scenario.skipsHealthyPeriod
            ? "if \(jobs) and the other programs start together" : "with an earlier start of " + jobs
    }

    private var failureNames: Set<String> {
        Set(violations.map(\.what) + (problem?.kind == .notConverged ? ["did not converge"] : []))
    }

    private var checksOfRules: [Int] {
        pageChecks.filter { scenario.needsRules(for: $0.condition) }.map(\.index)
    }

    private var isInterrupted: Bool { problem?.reason == ScenarioRunner.interruption }

    private static func limit(_ text: String) -> LimitEncounter { LimitEncounter(.healthyPeriod, text) }
}
