// SPDX-License-Identifier: MIT

import FakeConsul

/// Everything that a run has recorded, before its expectations are judged. Times count from the scenario's start.
package struct FinishedRun: Sendable {
    /// The reasons why a run ends early.
    enum ProblemKind: Sendable, Equatable {
        /// The cluster did not converge after all faults were healed.
        case notConverged(ConvergenceProblem.Kind)
        case unfinishedJob
        /// A step could not be executed, or the scenario is too large.
        case aborted
    }

    typealias Problem = (kind: ProblemKind, reason: String)

    let resolved: ResolvedScenario
    let seed: UInt64
    let raftMultiplier: Int
    let problem: Problem?
    /// True if the run was aborted after a refused write. That is no error of the user's.
    let isObstructed: Bool
    var history: History
    /// For each expectation about pages, calls or alerts, those of the whole scenario. A control run can remove some.
    var pages: [Int: [Page]] = [:]

    /// Violated invariants, unexpected exits, and steps that did not run.
    private(set) var findings: [Violation] = []
    /// The times of the findings that don't count, because a limitation can have caused them.
    private(set) var withdrawnTimes: [Duration] = []
    /// The invariants that were not violated, and the doubts about the whole run.
    private(set) var invariantChecks: [Check]
    /// The checks that the steps had an effect.
    let coverageChecks: [Check]
    private(set) var warnings: [String]
    /// Further warnings, unless the reason of a verdict already has them.
    var remarks: [String]
    /// The remarks on connections that a machine has refused. They only help to explain a run that has not passed.
    var closedPorts: [String] = []
    /// True if a step never ran, or a load never started.
    let isIncomplete: Bool
    let hasJournalOverflowed: Bool

    let startedAt: Instant
    let timeline: Timeline
    /// The calls of the receivers, and the changes of the alerts, in order.
    let notifications: [(at: Duration, text: String)]
    /// Nil without Prometheus rules.
    let alerts: AlertSummary?
    /// See `AlertEvaluator.counterSlopes`. Only a control run has them.
    let counterSlopes: [String: Double]
    /// Nil if the rules for clients were not checked.
    let ruleResults: ProgramSet.RuleResults?
    /// Nil unless the run belongs to a row of `alerts test`.
    let monitorActivity: MonitorActivity?
    let requests: [RequestEvent]
    /// The number of requests to Consul.
    let consulRequestCount: Int
    let links: [(at: Duration, changed: [[String]])]
    let agents: [Testbed.Agent]
    let instances: [ClusterInspector.ServiceInstance]
    /// The calls to each instance.
    let calls: [String: [JournalEntry]]
    /// Nil without programs.
    var code: CodeReport?
    /// The time of the final healing; nil if it has found no fault.
    let healedAt: Duration?
    let faults: RunFaults
    /// True if the random faults are not those of the seed.
    let hasChosenFaults: Bool
    let exposure: Exposure
    let traceHash: String
    let secrets: SecretFilter

    var scenario: Scenario { resolved.scenario }

    init(_ run: RunningScenario, _ history: History, _ problem: Problem?, realAlerts: AlertSummary?) {
        let testbed = run.testbed
        let limitations = LimitationLog(run)
        let start = run.startedAt
        resolved = run.resolved
        seed = testbed.seed
        raftMultiplier = testbed.state.raftMultiplier
        let explained = problem.flatMap(limitations.explainingByRefusal)
        self.problem = explained ?? problem
        isObstructed = explained != nil
        self.history = history

        invariantChecks = run.invariantChecks
        coverageChecks = problem == nil ? run.coverageChecks : []
        alerts =
            history.end > .zero ? run.alerts?.summary(countingFrom: start) ?? realAlerts.map(run.checkingHistory) : nil
        counterSlopes = run.scenario.isControlRun ? run.alerts?.counterSlopes ?? [:] : [:]
        ruleResults = run.programs?.ruleResults
        warnings = run.warnings + (run.programs?.warnings ?? []) + run.coverageWarnings + (alerts?.assumptions ?? [])
        warnings += realAlerts?.unsimulatedAlerts.map(\.encounter.text) ?? []
        remarks = limitations.encounters.map(\.text) + [run.catalogConflict()].compactMap { $0 }
        isIncomplete = run.isIncomplete
        hasJournalOverflowed = testbed.journal.newestRequest > UInt64(RunningScenario.journalCapacity)

        startedAt = start
        timeline = run.timeline
        notifications = run.notifications.map { (at: $0.at - start, text: $0.text) }.sorted { $0.at < $1.at }
        monitorActivity = run.scenario.isOutageTest && !run.scenario.isControlRun ? MonitorActivity(in: run) : nil
        requests = run.clients.requests
        code = CodeReport(run)
        consulRequestCount = run.clients.consulRequestCount + (code?.requests.count { $0.response == nil } ?? 0)
        links = testbed.state.changedLinks(since: start)
        agents = testbed.agents
        instances = testbed.state.instances(since: start)
        calls = instances.isEmpty ? [:] : Dictionary(grouping: testbed.journal.calls(after: 0), by: \.agent)
        healedAt = run.timeline.faults.contains { $0.to != nil && $0.to == run.healedAt } ? run.healedAt : nil
        faults = run.faultLog.finish()
        hasChosenFaults = run.steps.hasChosenFaults
        exposure = testbed.journal.exposure
        traceHash = testbed.state.traceHash

        var secrets = testbed.secrets
        secrets.addAll(of: run.scenario)
        for receiver in run.receivers {
            secrets.add(receiver.secrets)
        }
        self.secrets = secrets

        for case (let index, let expected?) in resolved.expectations.enumerated() {
            pages[index] = (run.sources[expected.condition] as? any PagingSource)?.pages.filter {
                $0.at < start + history.end
            }
        }
        for (violation, inputs) in run.findings {
            add(violation, dependingOn: inputs, limitations)
        }
    }

    /// Adds a finding, or else a doubt if a limitation can have caused it.
    private mutating func add(
        _ violation: Violation,
        dependingOn inputs: Limitation.Inputs,
        _ limitations: LimitationLog
    ) {
        let details = violation.text.dropFirst(violation.what.count + 2)
        let failure = Verdict.failed(details.isEmpty ? "it failed" : String(details))
        let verdict = limitations.outcome(failure, at: violation.at, dependingOn: inputs).judgement.verdict
        if verdict.isFailure {
            findings.append(violation)
        } else {
            invariantChecks.append(Check(name: violation.what, verdict: verdict))
            withdrawnTimes.append(violation.at)
        }
    }
}

extension FinishedRun.ProblemKind {
    /// False if the run has ended before it could show anything.
    var isFailure: Bool {
        switch self {
        case .notConverged, .unfinishedJob: true
        default: false
        }
    }
}

extension RunningScenario {
    fileprivate var notifications: [(at: Instant, text: String)] {
        let countsPages = resolved.conditions.contains { $1.measure == .pages }
        let pages = (countsPages ? alerts?.pages ?? [] : []).map { (at: $0.at, text: "page: " + $0.name) }
        let end = timeSoFar.upperBound
        return (receivers.flatMap(\.events) + (alerts?.events ?? []) + pages).filter { $0.at < end }
    }
}
