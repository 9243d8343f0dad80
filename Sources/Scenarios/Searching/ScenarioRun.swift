// SPDX-License-Identifier: MIT

import FakeConsul

/// The result of one run of a scenario.
public struct ScenarioRun: Sendable {
    /// The scenario that was run.
    public var scenario: Scenario { record.scenario }
    /// The seed of the run. The same seed gives the same run, unless a search has chosen its random faults.
    public var seed: UInt64 { record.seed }
    /// The servers' `performance.raft_multiplier`. Elections, and the outages that they cause, scale with it.
    public var raftMultiplier: Int { record.raftMultiplier }
    /// The time at which the scenario has ended. As the scenario's `duration`, it gives the same run.
    public var duration: Duration { record.history.end }
    /// A hash of everything that happened in the cluster.
    public var traceHash: String { record.traceHash }

    /// The failed expectations, with the measured values; empty if the run passed or lacks evidence.
    public var failures: [String] {
        let last = problem.map { [($0.kind == .aborted ? "" : "did not converge: ") + $0.reason] } ?? []
        return (violations.map(\.text) + (isObstructed ? [] : last)).map(hidingSecrets)
    }

    /// True if the ``verdict`` is a pass.
    public var passed: Bool { verdict.isPass }

    /// True if a step could not be executed, or the scenario is too large. An earlier failure takes precedence.
    public var isAborted: Bool { problem?.kind == .aborted && violations.isEmpty && !isObstructed }

    /// True if the run has ended early, and a refused write can be the cause.
    package var isObstructed: Bool { record.isObstructed && violations.isEmpty }

    /// True to report inconclusive checks to JUnit as skipped, and not as errors.
    public var allowsInconclusive = false
    /// The verdict of the search that found this run; nil if a run failed, or all passed without random faults.
    package var searchVerdict: Verdict?
    /// See `SharedSearch`.
    package var notes: [String] = []
    /// A sentence that says whether a failure has repeated in a second run; nil if there was none.
    package var repetition: String?
    /// True if a check is undecided although there was something to observe, so that it may hide a violation.
    var lacksData: Bool {
        record.invariantChecks.contains { !$0.verdict.isPass }
            || checks.contains { !$0.verdict.isPass && ($0.hasMetLimitation || record.hasJournalOverflowed) }
    }
    /// The findings that don't change the verdict.
    private(set) var warnings: [String] = []

    private(set) var record: FinishedRun
    /// The reason why the run was aborted or did not converge; nil otherwise.
    var problem: FinishedRun.Problem? { record.problem }
    var timeline: Timeline { record.timeline }
    /// Nil without programs.
    var code: CodeReport? { record.code }
    /// All failures with their times, in order.
    var violations: [Violation] {
        let texts = zip(scenario.expectations, checks).compactMap { expectation, check in
            check.failedAt.map {
                (what: expectation.text, text: "\(expectation.text) (\(check.verdict.reason))", at: $0)
            }
        }
        return (texts + findings).sorted { $0.at < $1.at }
    }
    var findings: [Violation] { record.findings }
    /// The times whose chains of events the report shows: those of the first failures. Without a failure, it is
    /// the time of the first withdrawn failure, or else the run's end.
    var explainedTimes: [Duration] {
        guard violations.isEmpty else { return Array(violations.map(\.at).unique.prefix(Self.maxChains)) }
        return [(checks.compactMap(\.withdrawnAt) + record.withdrawnTimes).min() ?? duration]
    }
    /// After a search that has passed, each is from the run in which it came closest to failing.
    var checks: [Judgement]
    /// The checks besides the expectations. Violated invariants are in `findings` instead.
    var otherChecks: [Check] {
        let builtIn = problem == nil ? record.invariantChecks + record.coverageChecks : []
        return builtIn + (searchVerdict.map { [Check(name: "the seeds", verdict: $0)] } ?? [])
    }
    /// The settings that repeat the run.
    package var settings: RunSettings { RunSettings(record.faults.schedule) }

    private static let maxChains = 8
    private static let maxClosedPorts = 5

    /// Judges a run.
    init(_ run: FinishedRun) {
        record = run
        checks = Judge.judge(run.resolved, by: run.history)

        warnings = (checks.flatMap(\.warnings) + run.warnings).unique
        let reasons = allChecks.map(\.verdict.reason) + [problem?.reason ?? ""]
        let remarks = run.remarks + (passed ? [] : run.closedPorts.prefix(Self.maxClosedPorts))
        for remark in remarks where !(warnings + reasons).contains(where: { $0.contains(remark) }) {
            warnings.append(remark)
        }

        let (times, focus) = (passed ? [] : explainedTimes, violations.first?.at ?? duration)
        if run.code != nil {
            let causes = times.map { (time: $0, cause: cause(at: $0)) }
            record.code?.explain(causes, focus: focus, healedAt: run.healedAt)
        }
    }

    /// Returns a text as every report must show it. The name of the file stays as it is, so that it can be opened.
    func hidingSecrets(in text: String) -> String {
        let name = scenario.source.name + ":"
        guard let (before, after) = text.cut(at: name), name != ":" else { return record.secrets.hide(in: text) }
        return record.secrets.hide(in: before) + name + hidingSecrets(in: after)
    }

    /// Returns the last changes of what the expectations measure that were violated at a time.
    func cause(at time: Duration) -> RunTimeline.Cause {
        var cause = RunTimeline.Cause()
        for (index, check) in checks.enumerated() where (check.failedAt ?? check.withdrawnAt) == time {
            guard let window = Window(record.resolved.period(of: index), in: record.history) else { continue }

            cause.landmarks.append(window.start)
            guard case .series(let series)? = record.history.observations[index],
                let expected = record.resolved.expectations[index]
            else { continue }

            let (measure, subject) = (expected.condition.measure, expected.condition.subject)
            cause.keys += measure == .value && !series.isPolled ? [subject] : []
            for change in series.changes(of: measure, subject, violating: expected.expectation, in: window, at: time)
            where !cause.notes.contains(where: { $0.text == change.text && $0.time == change.at }) {
                cause.changes.append(change.at)
                cause.notes.append((change.isInitial ? time : change.at, "expect \(index + 1)", change.text))
            }
        }

        cause.landmarks.append(time)
        return cause
    }
}
