// SPDX-License-Identifier: MIT

import FakeConsul

/// The result of one run of a scenario.
public struct ScenarioRun: Sendable {
    /// The reasons why a run ends without evaluating its expectations.
    enum Problem: Sendable {
        /// The cluster did not converge after all faults were healed.
        case notConverged
        /// A step could not be executed, or the scenario is too large.
        case aborted
    }

    /// A failure. Unlike `text`, `what` has no measured value, so it is the same in runs that fail in the same way.
    typealias Violation = (what: String, text: String, at: Duration)

    typealias Ending = (kind: Problem, reason: String)

    /// The scenario that was run.
    public let scenario: Scenario
    /// The seed of the run. The same seed gives the same run, unless a search has chosen its random faults.
    public let seed: UInt64
    /// The servers' `performance.raft_multiplier`. Elections, and the outages that they cause, scale with it.
    public let raftMultiplier: Int

    /// The failed expectations, with the measured values; empty if the run passed or lacks evidence.
    public var failures: [String] {
        switch problem {
        case (.aborted, let reason)?: violations.map(\.text) + [reason]
        case (_, let reason)?: violations.map(\.text) + ["did not converge: \(reason)"]
        case nil: violations.map(\.text)
        }
    }

    /// True if the ``verdict`` is a pass.
    public var passed: Bool { verdict.isPass }

    /// True if a step could not be executed, or the scenario is too large. An earlier failure takes precedence.
    public var isAborted: Bool { problem?.kind == .aborted && violations.isEmpty }

    /// True to report inconclusive checks to JUnit as skipped, and not as errors.
    public var allowsInconclusive = false
    /// The verdict of the search that found this run; nil if a run failed, or all passed without random faults.
    package var searchVerdict: Verdict?
    /// See `SharedSearch`.
    package var notes: [String] = []
    /// A sentence that says whether a failure has repeated in a second run; nil if there was none.
    package var repetition: String?
    /// True if a check is undecided although there was something to observe, so that it may hide a violation.
    var lacksData: Bool { lacksOtherData || checks.contains { !$0.verdict.isPass && $0.hasMetLimit } }
    private let lacksOtherData: Bool
    /// The findings that don't change the verdict.
    var warnings: [String]

    /// The reason why the run was aborted or did not converge; nil otherwise.
    let problem: Ending?
    /// All failures with their times, in order.
    var violations: [Violation] {
        let texts = zip(scenario.expectations, checks).compactMap { expectation, check in
            check.failedAt.map {
                (what: expectation.text, text: "\(expectation.text) (\(check.verdict.reason))", at: $0)
            }
        }
        return (texts + findings).sorted { $0.at < $1.at }
    }
    /// Violated invariants, and steps that did not run.
    let findings: [Violation]
    /// The times whose chains of events the report shows: those of the first failures. Without a failure, it is
    /// the time of the first withdrawn failure, or else the run's end.
    var explainedTimes: [Duration] {
        violations.isEmpty ? [doubtedAt] : Array(violations.map(\.at).unique.prefix(Self.maxChains))
    }
    private let doubtedAt: Duration
    /// True if a step never ran, or a load never started.
    let isIncomplete: Bool
    /// After a search that has passed, each is from the run in which it came closest to failing.
    var checks: [Judgement]
    /// The checks besides the expectations. Violated invariants are in `findings` instead.
    var otherChecks: [Check] { builtInChecks + (searchVerdict.map { [Check(name: "the seeds", verdict: $0)] } ?? []) }
    private let builtInChecks: [Check]
    /// The time for which alerts have delayed the scenario; nil if they have not.
    let healthyPeriod: Duration?
    /// The time at which the run started.
    let startedAt: Instant
    let timeline: Timeline
    /// The calls of the receivers, and the changes of the alerts, in order.
    let notifications: [(at: Duration, text: String)]
    var pageChecks: [PageCheck]
    /// Nil without Prometheus rules.
    let alerts: AlertSummary?
    let requests: [RequestEvent]
    /// The number of requests to Consul.
    let consulRequestCount: Int
    let links: [(at: Duration, changed: [[String]])]
    let agents: [Testbed.Agent]
    let instances: [ClusterInspector.ServiceInstance]
    /// The calls to each instance.
    let calls: [String: [JournalEntry]]
    package let duration: Duration
    /// Nil without programs.
    private(set) var code: CodeReport?
    let healedAt: Duration?
    let faults: RunFaults
    /// True if the random faults are not those of the seed.
    let hasChosenFaults: Bool
    let exposure: Exposure
    /// The settings that repeat the run.
    package var settings: RunSettings { RunSettings(faults.schedule) }
    /// A hash of everything that happened in the cluster.
    public let traceHash: String

    private static let maxChains = 8

    init(_ running: RunningScenario, _ problem: Ending?) {
        scenario = running.scenario
        seed = running.testbed.seed
        raftMultiplier = running.testbed.state.raftMultiplier
        self.problem = problem
        findings = running.findings.map(\.violation)
        doubtedAt = running.withdrawnTimes.min() ?? running.now
        warnings = (running.warnings + running.coverageWarnings).unique
        pageChecks = running.pageChecks
        healthyPeriod = running.healthyPeriod?.length
        alerts = running.alertSummary
        warnings += alerts?.assumptions ?? []
        isIncomplete = running.isIncomplete
        checks = running.judgements
        builtInChecks = problem == nil ? running.invariantChecks + running.coverageChecks : []
        let hasOverflowed = running.testbed.journal.newestRequest > UInt64(RunningScenario.journalCapacity)
        lacksOtherData =
            running.invariantChecks.contains { !$0.verdict.isPass }
            || hasOverflowed && running.judgements.contains { !$0.verdict.isPass }
        startedAt = running.startedAt
        timeline = running.timeline
        let countsPages = running.resolved.conditions.contains { $1.measure == .pages }
        let pages = (countsPages ? running.alerts?.evaluator.pages ?? [] : []).map {
            (at: $0.at, text: "page: " + $0.name)
        }
        notifications = (running.receivers.flatMap(\.events) + (running.alerts?.evaluator.events ?? []) + pages)
            .map { (at: $0.at - running.startedAt, text: $0.text) }
            .sorted { $0.at < $1.at }
        requests = running.clients.requests
        let callers = running.scenario.loads.map {
            if case .callers = $0.clients {
                true
            } else {
                false
            }
        }

        let firstFailure = (running.judgements.compactMap(\.failedAt) + findings.map(\.at)).min()
        let code = CodeReport(running, focus: firstFailure ?? running.now)
        self.code = code
        let simulated = running.clients.lookups + requests.count { $0.response == nil && !callers[$0.load] }
        consulRequestCount = simulated + (code?.requests.count { $0.response == nil } ?? 0)
        links = running.testbed.state.changedLinks(since: startedAt)
        agents = running.testbed.agents
        instances = running.testbed.state.instances(since: startedAt)
        calls = instances.isEmpty ? [:] : Dictionary(grouping: running.testbed.journal.calls(after: 0), by: \.agent)
        duration = running.now
        healedAt = running.healedAt
        faults = running.faultLog.finish()
        hasChosenFaults = running.steps.hasChosenFaults
        exposure = running.testbed.journal.exposure
        traceHash = running.testbed.state.traceHash
        if !passed {
            let times = explainedTimes
            self.code?.explain(times, of: running)
        }
        if pageChecks.contains(where: { ControlRuns.kind(for: $0, in: self) != nil }) {
            warnings.append(ControlRuns.absence)
        }
    }

    /// Adds the remarks of the programs' driver, apart from those that the run knows as limits.
    mutating func add(_ remarks: RunRemarks) {
        let known = warnings + allChecks.map(\.verdict.reason) + [problem?.reason ?? ""]
        warnings += (remarks.gaps + remarks.notes).filter { remark in !known.contains { $0.contains(remark) } }
    }
}

extension Expect {
    /// The expectation as reports show it: `leader elected within 20s, after outage`.
    var text: String {
        let text =
            switch assertion {
            case .that(let condition, within: nil): condition
            case .that(let condition, within: let limit?): "\(condition) within \(GoDuration.format(limit))"
            case .always(let condition): "always \(condition)"
            case .never(let condition): "never \(condition)"
            case .rules: "no rule is violated"
            case .journal, .command: assertion.json.memberText
            }

        if !during.isEmpty {
            return "\(text), during \(during)"
        }
        if let at {
            return "\(text), from \(GoDuration.format(at))"
        }
        return after.isEmpty ? text : "\(text), after \(after)"
    }
}

extension JSONValue {
    /// The members of an object in file syntax.
    var memberText: String {
        guard case .object(let members) = self else { return hcl }
        return members.map { "\($0) = \($1.hcl)" }.joined(separator: "  ")
    }
}
