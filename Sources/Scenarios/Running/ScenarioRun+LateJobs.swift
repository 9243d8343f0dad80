// SPDX-License-Identifier: MIT

import FakeConsul

/// A job that works while the alerts get their data can miss the steps, so the *late run* starts it after that time.
///
/// Something may need the job's setup, so a result of the late run only counts if other runs have the same result.
/// For the programs, that is the *plain run*, in which they start as if there were no alerts. For the alerts, which
/// need their history, it is the *early run*, in which the job has worked during the healthy period. If something can
/// react to the alerts, neither run is enough for the programs, so both must agree.
extension ScenarioRun {
    private static let advice =
        "If a job only sets something up, run it in a given block. If the alerts or other programs need it to be "
        + "running, let it keep running, without job = true. Otherwise, let it wait for a key that the first step puts, "
        + "or test it in a file without alerts"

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

        let plain = try plainRun(performing: perform)
        guard actsOnHistory || plain.failureNames.isSubset(of: late.failureNames) else { return plain }

        let others = actsOnHistory ? [plain, self] : [plain]
        late.doubtedAt = late.violations.first?.at ?? late.doubtedAt
        for index in late.checks.indices {
            late.confirmCheck(index, with: checksOfAlerts.contains(index) ? [self] : others, jobs: jobs)
        }
        late.confirmOtherResults(with: others, jobs: jobs)
        if !late.passed, !late.verdict.isFailure {
            late.warnings.append(Self.limit("\(jobs) only started after the healthy period. \(Self.advice)").text)
        }
        return late
    }

    private func plainRun(performing perform: ControlRuns.Perform) throws(FakeConsulError) -> ScenarioRun {
        var variant = scenario
        variant.skipsHealthyPeriod = true
        var plain = try perform(variant)
        for index in checksOfAlerts {
            plain.checks[index] = Judgement(.inconclusive("the alerts have no history in this run"))
        }
        plain.warnings.append(Self.limit("this run has no healthy period, so that the steps meet \(jobs)").text)
        return plain
    }

    /// Withdraws the result of an expectation, unless the other runs have the same one.
    private mutating func confirmCheck(_ index: Int, with others: [ScenarioRun], jobs: String) {
        guard let other = others.first(where: { $0.checks[index].verdict.name != checks[index].verdict.name }) else {
            return
        }

        // Other seeds can make up for a lack of evidence, but not for a failure.
        let mayHideFailure = ([self] + others).contains {
            $0.checks[index].verdict.isFailure || $0.checks[index].hasMetLimit
        }
        let verdict = other.checks[index].verdict
        let result = verdict.isPass ? "it passes" : "the result is: " + verdict.reason
        checks[index].apply([Gap(.all, Self.limit("\(other.start(of: jobs)), \(result)"))])
        checks[index].hasMetLimit = mayHideFailure
    }

    /// Does the same for everything besides the expectations.
    private mutating func confirmOtherResults(with others: [ScenarioRun], jobs: String) {
        func objection(to text: String, of other: ScenarioRun) -> String {
            Self.limit("\(text), but that doesn't happen \(other.start(of: jobs))").text
        }

        let name = "the start of " + jobs
        for finding in findings.takeAll() {
            if let other = others.first(where: { !$0.failureNames.contains(finding.what) }) {
                doubt(name, because: objection(to: finding.text, of: other))
            } else {
                findings.append(finding)
            }
        }
        if let (kind, reason) = problem, let other = others.first(where: { $0.problem?.kind != kind }) {
            problem = kind == .aborted ? (kind, objection(to: reason, of: other)) : nil
            doubt(name, because: objection(to: reason, of: other))
        }
        for other in others where problemBesidesExpectations == nil {
            if let reason = other.problemBesidesExpectations {
                doubt(name, because: Self.limit("\(other.start(of: jobs)), the result is: \(reason)").text)
            }
        }
    }

    /// Describes how this run differs from the late one.
    private func start(of jobs: String) -> String {
        scenario.skipsHealthyPeriod ? "without the healthy period" : "with an earlier start of " + jobs
    }

    private var failureNames: Set<String> {
        Set(violations.map(\.what) + (problem?.kind == .notConverged ? ["did not converge"] : []))
    }

    /// The expectations that need the history of the simulated or a real Prometheus.
    private var checksOfAlerts: [Int] {
        pageChecks.filter { actsOnHistory || scenario.needsRules(for: $0.condition) }.map(\.index)
    }

    private var isInterrupted: Bool { problem?.reason == ScenarioRunner.interruption }

    private static func limit(_ text: String) -> LimitEncounter { LimitEncounter(.healthyPeriod, text) }
}
