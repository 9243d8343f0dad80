// SPDX-License-Identifier: MIT

/// The result of one run of the user's code.
package struct SimulationOutcome: Sendable {
    var report: SimulationReport
    var summary: RunSummary
    /// Passed if the run has tested the code. Otherwise, other seeds can make up for it.
    package internal(set) var evidence: Verdict
    /// The reasons why the run could have missed a violation.
    package internal(set) var gaps: [String]
    /// Nil unless the run has recorded its timeline.
    @Boxed var details: TimelineRecorder.Details?
    package var faults: RunFaults
    package internal(set) var violations: [RuleFinding] = []
    /// The findings that don't change the verdict.
    package internal(set) var warnings: [RuleFinding] = []
    /// The clients' activities at the end of a run without faults.
    var activities: Set<ClientActivity> = []
    var start = Instant.simulationStart
    /// For each violated rule, the timeline up to the violation, if the run has recorded one.
    var timelines: [ClientRule: RunTimeline] = [:]
    /// For each violated rule, the code that disables it.
    var ruleOptions: [ClientRule: String] = [:]
    /// True if a violation has ended the run before its time.
    package internal(set) var isCutShort = false
    /// The gaps that may explain a failure, unlike those that a failure causes.
    var limitations: [String] = []
    /// True for a run of a command, which is slow and has no trace that could repeat.
    var isInRealTime = false
    /// True for a run of the exam. Each rerun is expensive, and has a timeline.
    var isOfExam = false
    /// All schedules since the start of the program as a single one; nil if this one was the first.
    package var sequence: RunSchedule?
    /// Nil if the run has passed or is inconclusive.
    var failure: SimulationFailure? {
        didSet {
            if let failure {
                report.verdict = .failed(failure.message)
                report.placeOfFailure = failure.place
            }
        }
    }
}

extension SimulationOutcome {
    /// Sets the failure. That of the test itself takes precedence over the rules.
    ///
    /// - Parameter option: returns the code that disables a rule.
    mutating func conclude(with own: SimulationFailure?, disablingRulesBy option: (ClientRule) -> String) {
        for violation in violations {
            ruleOptions[violation.rule] = option(violation.rule)
        }

        // A test that is interrupted may fail for that reason alone.
        if let own, !isCutShort || own.kind == .cancellation {
            failure = own
        } else if let first = violations.first {
            self = focused(on: .rule(first.rule))
        }
    }

    /// Returns the outcome with a rule's violation as its failure, if it has one of this kind.
    func focused(on kind: SimulationFailure.Kind?) -> Self {
        guard let violation = violations.first(where: { .rule($0.rule) == kind }) else { return self }

        let rule = violation.rule
        var lines = [violation.violationSummary, rule.reason, rule.advice, "See " + rule.documentation]
        if let option = ruleOptions[rule] {
            lines.append("To accept this, set " + option)
        }

        var outcome = self
        let time = violation.time.map { $0 - start }
        outcome.failure = SimulationFailure(kind: .rule(rule), message: lines.joined(separator: "\n  "), time: time)
        outcome.faults.schedule.activity = violation.activity
        if let timeline = timelines[rule] {
            outcome.details?.timeline = timeline
        }
        return outcome
    }

    /// The data of the run's diagram, in JSON; empty unless it has recorded its timeline.
    package var history: [UInt8] { details?.history ?? [] }

    /// Returns the faults and the timeline of a violation, and the schedule that reproduces it.
    package func cause(of rule: ClientRule) -> (lines: [String], schedule: RunSchedule) {
        let run = focused(on: .rule(rule)).withoutLaterChanges
        var report = FailureReport(name: "", run: run.report, time: run.failureTime, details: run.details)
        report.changes = run.faults.changes
        return (report.cause, run.faults.schedule)
    }

    /// The outcome without the changes of the data that came too late to cause its failure.
    var withoutLaterChanges: Self {
        guard !faults.changes.isEmpty else { return self }

        var outcome = self
        outcome.faults.changes.removeAll { $0.time > failureTime }
        return outcome
    }

    /// True if the run has failed for another reason than a rule.
    var hasOwnFailure: Bool { failure != nil && failure?.rule == nil }
    var failureTime: Duration { failure?.time ?? report.duration }
    /// The first line of the failure's message.
    var headline: String { String(failure?.message.prefix { $0 != "\n" } ?? "") }

    /// Makes the run inconclusive, unless it has a violation that the gaps can't have caused.
    ///
    /// - Parameter rules: their violations become warnings.
    package mutating func add(gaps added: [String], voiding rules: Set<ClientRule> = Set(ClientRule.all)) {
        guard !added.isEmpty else { return }

        gaps = added + gaps
        warnings += violations.filter { rules.contains($0.rule) }.map(\.asWarning)
        violations.removeAll { rules.contains($0.rule) }
        failure = nil
        isCutShort = isCutShort && !violations.isEmpty
        self = focused(on: violations.first.map { .rule($0.rule) })
    }

    /// Returns the lines about the run's other violations, its missing permissions, and what it has not simulated.
    func remarks(omitting listed: [ClientRule]) -> [String] {
        let others = violations.map(\.rule).unique.filter { $0 != failure?.rule && !listed.contains($0) }
        return others.compactMap { rule in
            violations.first { $0.rule == rule }.map {
                "It also violates the rule \(GoQuote.quote(rule.name)): \($0.message)"
            }
        } + (limitations + warnings.filter { $0.rule == .lacksAPermission }.map(\.message)).map { "Note: " + $0 }
    }

    /// - Parameters:
    ///   - failure: has no identity if the run was aborted.
    ///   - duration: the time until the first failure, or else until the end.
    ///   - traceHash: nil for a run in real time.
    package init(
        ofScenarioWith verdict: Verdict,
        lacksData: Bool,
        failure: (identity: String?, message: String)?,
        after duration: Duration,
        faults: RunFaults,
        exposure: Exposure,
        traceHash: String?
    ) {
        // Unlike a simulation test, a scenario continues after a failure.
        self.faults = faults
        self.faults.injected.removeAll { $0.report.time > duration }
        report = SimulationReport(
            verdict: verdict,
            seed: faults.schedule.seed,
            duration: duration,
            faults: self.faults.reports,
            traceHash: traceHash ?? ""
        )
        summary = RunSummary()
        summary.runs = 1
        summary.exposure = exposure
        evidence = verdict
        gaps = lacksData && !verdict.isPass ? [verdict.reason] : []
        details = nil
        isInRealTime = traceHash == nil
        self.failure = failure.map { identity, message in
            SimulationFailure(kind: identity.map { .repeatable(identity: $0) } ?? .escape, message: message)
        }
    }
}

/// The reason why a run failed.
struct SimulationFailure: Sendable {
    enum Kind: Equatable {
        /// A failure that the seed repeats. Two runs with the same identity failed in the same way, even if the
        /// details differ.
        case repeatable(identity: String)
        /// The violation of a rule, which the seed also repeats.
        case rule(ClientRule)
        /// Part of the run took place outside the simulation.
        case escape
        /// The test was cancelled, or the simulation was stopped.
        case cancellation
    }

    let kind: Kind
    var message: String
    /// The file and the line of a failed check.
    var place: String?
    /// The time since the start of the run; nil for its end.
    var time: Duration?

    var rule: ClientRule? {
        if case .rule(let rule) = kind { rule } else { nil }
    }
}
