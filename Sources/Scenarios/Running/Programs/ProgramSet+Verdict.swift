// SPDX-License-Identifier: MIT

import FakeConsul

/// The expectations without a condition: the rules, and the user's own commands.
extension ProgramSet {
    struct RuleResults {
        /// The first finding of each rule and severity, and each missing permission.
        let findings: [RuleFinding]
        /// See `RuleChecker.endRecovery`.
        let undecided: [(rule: ClientRule, problem: String, deadline: Instant)]
        /// The silences that only a run without faults could judge.
        let unexplainedSilences: [RuleFinding]
        /// See `RuleChecker.hasHadFaults`.
        let hasHadFaults: Bool
        /// See `RuleChecker.activities`.
        let activities: Set<ClientActivity>
        /// See `RuleChecker.slowestWait`.
        let slowestWait: (start: Instant, time: Duration, request: String, hasGivenUp: Bool)?
    }

    /// Takes the findings of the rules. Call it at the scenario's end.
    func endClientRules() {
        guard let rules = clientRules, ruleResults == nil else { return }

        let undecided = scenario.expectsClientRules ? rules.endRecovery() : []
        var seen: Set<String> = []
        let all = rules.findings()
        let findings = all.filter { finding in
            let detail = finding.rule == .lacksAPermission ? finding.message : finding.severity.rawValue
            return seen.insert(finding.rule.name + detail).inserted
        }
        ruleResults = RuleResults(
            findings: findings,
            undecided: undecided,
            unexplainedSilences: all.filter { $0.severity == .warning && $0.activity != nil },
            hasHadFaults: rules.hasHadFaults,
            activities: rules.activities,
            slowestWait: rules.slowestWait
        )
    }

    /// The first violation fails the expectation. Each further rule gets a failure of its own.
    ///
    /// - Returns: nil if the run was aborted.
    func checkClientRules(without exceptions: [String], _ limitations: LimitationLog) -> Outcome? {
        guard let results = ruleResults, run.ending != .abort else { return nil }

        let violations = results.findings.filter { $0.severity == .violation && !exceptions.contains($0.rule.name) }
        for violation in violations.dropFirst() {
            let what = violation.rule.violationTitle
            run.recordViolation(
                what,
                violation.message + violation.reference,
                at: time(of: violation),
                dependingOn: .programs
            )
        }

        let undecided = results.undecided.filter { !exceptions.contains($0.rule.name) }.max {
            $0.deadline < $1.deadline
        }
        let verdict = Verdict(
            violation: violations.first.map { $0.violationSummary + $0.reference },
            gaps: undecided.map { [run.ending.undecided($0.problem, until: $0.deadline - run.startedAt)] } ?? [],
            evidence: Verdict.Evidence(testbed.journal.exposure.requests, "request"),
            otherwise: Self.noRequest
        )

        let time = violations.first.map(time) ?? .zero
        var outcome = limitations.outcome(verdict, at: time, dependingOn: [.programs, .healthChecks])
        if testbed.journal.mayLackRefusals, !exceptions.contains(ClientRule.noBackOff.name) {
            let advice = #"a real port can't count the connections that it refuses: add without = ["no back-off"]"#
            outcome.gaps.insert(Gap(.pass, LimitationEncounter(.uncountedRequests, advice)), at: 0)
        }
        if results.hasHadFaults,
            let silence = results.unexplainedSilences.first(where: { !exceptions.contains($0.rule.name) })
        {
            let text =
                "\(silence.message), and no run without faults shows whether it would have gone on: inject each fault "
                + "with a step, and run the file without a command"
            outcome.gaps.append(Gap(.pass, LimitationEncounter(.controlRuns, text)))
        }
        return outcome
    }

    private func time(of finding: RuleFinding) -> Duration {
        finding.time.map { max(.zero, $0 - run.startedAt) } ?? run.end ?? run.now
    }

    var haveUsedConsul: Bool { !replicas.isEmpty && testbed.journal.exposure.requests + testbed.exporterScrapes > 0 }

    /// True if a program or a watch's script has got data from Consul, and so could have paged.
    var haveMonitored: Bool { haveUsedConsul || watchScriptCount > 0 }

    /// The findings that don't change the verdict.
    var warnings: [String] {
        guard !replicas.isEmpty else { return [] }
        guard run.end != .zero else { return ruleWarnings }

        let silent = run.scenario.probes.filter(\.readsOutput).flatMap {
            run.scenario.replicas(named: $0.target) ?? 0..<0
        }
        .map { replicas[$0].name }.filter { log.lines(of: $0, around: testbed.now).isEmpty }
        let ofOutput = silent.prefix(1).map {
            "\($0) printed no line at all; if it buffers its output, let it flush that"
        }
        guard haveUsedConsul else {
            // A program whose agent registers it needs no requests.
            let needsRequests = command == nil && run.scenario.programs.allSatisfy(\.services.isEmpty)
            return ofOutput + (needsRequests && hasFaultOfConsul ? [Self.noRequest] : [])
        }
        return ofOutput + ruleWarnings
    }

    /// True if the run has had a fault that could only have reached the programs through their requests to Consul.
    private var hasFaultOfConsul: Bool {
        let names = replicas.map(\.name)
        let ofMachines = replicas.map { testbed.agents[$0.agent].name }
        return run.timeline.faults.contains { span in
            switch span.state?.fault {
            case .partition(_, nil, _)?, .oneWay(_, _, nil, _)?, .slow?, .lose?, .fillDisk?, .skewClock?:
                !span.agents.contains(where: ofMachines.contains)
            case .some:
                !span.agents.contains(where: names.contains)
            case nil:
                false
            }
        }
    }

    private var ruleWarnings: [String] {
        let exceptions = run.scenario.exceptedClientRules
        let warnings: [String] = findings.filter { !exceptions.contains($0.rule.name) }.compactMap { finding in
            let rule = "the rule " + GoQuote.quote(finding.rule.name)
            let time = finding.time.map { " (at \(tenths($0 - run.startedAt)))" } ?? ""
            return switch finding.severity {
            case .violation: scenario.expectsClientRules ? nil : finding.violationSummary + time + finding.reference
            case .warning: "\(rule): \(finding.message)\(time)" + finding.reference
            case .notChecked: "\(rule) was not checked: \(finding.message)"
            }
        }
        return warnings + (exceptions.contains(ClientRule.noTimeout.name) ? [] : longWait.map { [$0] } ?? [])
    }

    /// Describes a request that shows no timeout, although its fault was too short to violate the rule.
    private var longWait: String? {
        guard scenario.expectsClientRules, let wait = ruleResults?.slowestWait, !wait.hasGivenUp,
            wait.time > ClientRule.usualTimeout,
            !findings.contains(where: { $0.rule == .noTimeout })
        else { return nil }

        return "the rule \(GoQuote.quote(ClientRule.noTimeout.name)) was not checked: a program waited for "
            + "\(wait.request) for \(wait.time.roughText) without giving up. To check the rule, keep the fault for 15 "
            + "minutes, or expect a limit on `slowest of` the program"
    }

    /// The check that the programs were there for the steps. An unexpected exit is a violation instead.
    var presenceCheck: Check? {
        guard let firstStep = run.timeline.steps.first?.at, !replicas.isEmpty, command == nil else { return nil }

        let haveFinished = replicas.indices.allSatisfy { index in
            hasFinished(index) && states[index].allSatisfy { $0.since < run.startedAt + firstStep }
        }
        let areSetup = run.scenario.isOutageTest && run.scenario.hasRuleFiles
        guard haveFinished, !areSetup, !run.scenario.hasFaultInSetup else { return nil }

        let reason = "all of them had finished before the first step; if they are setup, run them in a given block"
        return .init(name: "the programs", verdict: .inconclusive(reason))
    }

    private static let noRequest = "no program sent a request to this cluster; its agent is at CONSUL_HTTP_ADDR"

    private var findings: [RuleFinding] { ruleResults?.findings ?? [] }

    /// Runs a user's check with the history up to the scenario's end.
    func check(with command: String, completion: @escaping (Verdict) -> Void) {
        guard let history = log.jsonLines(in: run.timeSoFar) else {
            return completion(.inconclusive("the history is too large; print less, or take fewer samples"))
        }

        let path: String
        do {
            path = try writeInput(history, named: "history.jsonl").path
        } catch {
            return completion(.inconclusive(error.message))
        }

        let gaps = probes.compactMap(\.lackOfEvidence)
        let evidence = Verdict.Evidence(log.observationCount, "line or sample", plural: "lines and samples")
        let script = #"exec <"$HISTORY"; "# + run.scenario.script(for: command)
        runScript(script, with: ["HISTORY=" + path], on: .noMachine) { status, output in
            let summary = "it " + ShellCommand.summary(status: status, output: output)
            guard !ShellCommand.launchFailures.contains(status) else { return completion(.inconclusive(summary)) }

            let absence = "the programs printed nothing, and no probe took a sample"
            completion(
                Verdict(violation: status == 0 ? nil : summary, gaps: gaps, evidence: evidence, otherwise: absence)
            )
        }
    }
}

extension Scenario {
    var expectsClientRules: Bool {
        expectations.contains { if case .clientRules = $0.assertion { true } else { false } }
    }

    /// The names of the rules that its programs may violate.
    var exceptedClientRules: [String] {
        expectations.flatMap { expectation -> [String] in
            if case .clientRules(let names) = expectation.assertion { names } else { [] }
        }
    }
}

extension RuleFinding {
    /// The end of each message about it.
    fileprivate var reference: String { "; see " + rule.documentation }
}

extension ClientRule {
    /// The beginning of the text of each failure that is about this rule.
    var violationTitle: String { "the rule \(GoQuote.quote(name)) was violated" }
}
