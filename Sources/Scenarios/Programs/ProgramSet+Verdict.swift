// SPDX-License-Identifier: MIT

import FakeConsul

/// The expectations that are decided after all others: the rules, and the user's own commands.
extension ProgramSet {
    /// Does nothing for other kinds of assertion, and calls `completion` with nil.
    func decide(_ assertion: Expect.Assertion, completion: @escaping (Judgement?) -> Void) {
        switch assertion {
        case .command(let command):
            judge(command, completion: completion)
        case .rules(let exceptions):
            awaitRecovery { [self] in completion(checkRules(without: exceptions)) }
        case .that, .always, .never, .journal:
            completion(nil)
        }
    }

    /// The first violation fails the expectation. Each further rule gets a failure of its own.
    private func checkRules(without exceptions: [String]) -> Judgement {
        let time = { [run] (finding: RuleFinding) in finding.time.map { max(.zero, $0 - run.startedAt) } ?? run.now }
        let violations = findings.filter { $0.severity == .violation && !exceptions.contains($0.rule.name) }
        for violation in violations.dropFirst() {
            let what = violation.rule.violationTitle
            run.recordViolation(what, violation.message, at: time(violation), dependingOn: .programs)
        }

        let advice = #"a real port can't count the connections that it refuses: add without = ["no back-off"]"#
        let missesRetries = testbed.journal.mayLackRefusals && !exceptions.contains(ClientRule.noBackOff.name)
        let verdict = Verdict(
            violation: violations.first?.violationSummary,
            gaps: missesRetries ? [LimitEncounter(.uncountedRequests, advice).text] : [],
            evidence: Verdict.Evidence(testbed.journal.exposure.requests, "request"),
            otherwise: Self.noRequest
        )
        var judgement = Judgement(verdict, at: violations.first.map(time))
        judgement.hasMetLimit = missesRetries && !verdict.isFailure
        return judgement
    }

    var haveUsedConsul: Bool { !replicas.isEmpty && testbed.journal.exposure.requests + testbed.exporterScrapes > 0 }

    /// True if a program or a watch's script has got data from Consul, and so could have paged.
    var haveMonitored: Bool { haveUsedConsul || watchScriptCount > 0 }

    /// The findings that don't change the verdict.
    var warnings: [String] {
        guard !replicas.isEmpty else { return [] }
        guard !run.isWarmingUp else { return ruleWarnings }

        let silent = run.scenario.probes.filter(\.readsOutput).flatMap {
            run.scenario.replicas(named: $0.target) ?? 0..<0
        }
        .map { replicas[$0].name }.filter { log.lines(of: $0, around: testbed.now).isEmpty }
        let ofOutput = silent.prefix(1).map {
            "\($0) printed no line at all; if it buffers its output, let it flush that"
        }
        guard haveUsedConsul else {
            // A program whose agent registers it needs no requests.
            let needsRequests = command == nil && run.hasBegun && run.scenario.programs.allSatisfy(\.services.isEmpty)
            return ofOutput + (needsRequests ? [Self.noRequest] : [])
        }
        return ofOutput + ruleWarnings
    }

    private var ruleWarnings: [String] {
        let exceptions = run.scenario.expectations.flatMap { expectation -> [String] in
            if case .rules(let names) = expectation.assertion { names } else { [] }
        }
        let warnings: [String] = findings.filter { !exceptions.contains($0.rule.name) }.compactMap { finding in
            let rule = "the rule " + GoQuote.quote(finding.rule.name)
            return switch finding.severity {
            case .violation: expectsRules ? nil : finding.violationSummary
            case .warning: "\(rule): \(finding.message)"
            case .notChecked: "\(rule) was not checked: \(finding.message)"
            }
        }
        return warnings + (exceptions.contains(ClientRule.noTimeout.name) ? [] : longWait.map { [$0] } ?? [])
    }

    /// Describes a request that shows no timeout, although its fault was too short to violate the rule.
    private var longWait: String? {
        guard expectsRules, let wait = rules?.slowestWait, !wait.hasGivenUp, wait.time > ClientRule.usualTimeout,
            !findings.contains(where: { $0.rule == .noTimeout })
        else { return nil }

        return "the rule \(GoQuote.quote(ClientRule.noTimeout.name)) was not checked: a program waited for "
            + "\(wait.request) for \(wait.time.roughText) without giving up. To check the rule, keep the fault for 15 "
            + "minutes, or expect a limit on `slowest of` the program"
    }

    /// The check that the programs were there for the steps. An unexpected exit is a violation instead.
    var presenceCheck: ScenarioRun.Check? {
        guard let firstStep = run.timeline.steps.first?.at, !replicas.isEmpty, command == nil else { return nil }

        let haveFinished = replicas.indices.allSatisfy { index in
            hasFinished(index) && states[index].allSatisfy { $0.since < run.startedAt + firstStep }
        }
        let areSetup = run.scenario.isMonitor && run.scenario.hasRuleFiles
        guard haveFinished, !areSetup, !run.scenario.given.contains(where: \.action.isFault) else { return nil }

        let reason = "all of them had finished before the first step; if they are setup, run them in a given block"
        return .init(name: "the programs", verdict: .inconclusive(reason))
    }

    private static let noRequest = "no program sent a request to this cluster; its agent is at CONSUL_HTTP_ADDR"

    /// The first finding of each rule and severity, and each missing permission.
    private var findings: [RuleFinding] {
        var seen: Set<String> = []
        return (rules?.findings() ?? []).filter { finding in
            let detail = finding.rule == .lacksAPermission ? finding.message : finding.severity.rawValue
            return seen.insert(finding.rule.name + detail).inserted
        }
    }

    /// Some rules give a program many minutes to recover.
    private func awaitRecovery(then resume: @escaping () -> Void) {
        guard let time = rules?.continueRecovery() else { return resume() }
        run.after(time) { [self] in awaitRecovery(then: resume) }
    }

    /// Runs a user's check. It runs again if the time before or after the scenario may have decided its result.
    private func judge(_ command: String, completion: @escaping (Judgement?) -> Void) {
        check(with: command, until: run.historyEnd) { [self] verdict in
            var judgement = Judgement(verdict, at: run.now)
            judgement.apply(run.warningsOfLongTTLs)
            checkWithoutHealthyPeriod(command, judgement) { [self] in
                checkAfterExpiry(command, $0, completion: completion)
            }
        }
    }

    /// A command may need the lines of the programs' start, or a history without a hole. Either of them can confirm it.
    private func checkWithoutHealthyPeriod(
        _ command: String,
        _ first: Judgement,
        completion: @escaping (Judgement) -> Void
    ) {
        guard let period = run.healthyPeriod, log.hasHistory(in: period.time) else { return completion(first) }

        func confirm(without omissions: ArraySlice<Range<Instant>>) {
            if let omitted = omissions.first {
                return check(with: command, until: run.historyEnd, without: omitted) {
                    $0.name == first.verdict.name ? completion(first) : confirm(without: omissions.dropFirst())
                }
            }

            checkRepeats(command, first.verdict) { repeats in
                let text =
                    "the command has another result without \(period.text). To leave that time out, let it ignore "
                    + "the objects whose field at is negative"
                var judgement = first
                let effect: Gap.Effect = repeats ? .inconclusive : .warning
                judgement.apply([Gap(.all, LimitEncounter(.healthyPeriod, text), effect: effect)])
                completion(judgement)
            }
        }

        confirm(without: [period.time, Instant(nanoseconds: 0)..<period.time.upperBound])
    }

    private func checkAfterExpiry(_ command: String, _ first: Judgement, completion: @escaping (Judgement) -> Void) {
        guard first.verdict.isPass, let end = run.expiryEnd, end > run.historyEnd ?? end, run.hasSeenExpiry else {
            return completion(first)
        }

        check(with: command, until: end) { [self] second in
            guard second.isFailure else { return completion(first) }

            checkRepeats(command, first.verdict) { [self] repeats in
                var judgement = repeats ? Judgement(second, at: run.now) : first
                let text = "the command only works once, so it has not seen the time in which a TTL could expire"
                judgement.apply([run.gapOfExpiry, Gap(.pass, LimitEncounter(.longTTLs, text), effect: .warning)])
                completion(judgement)
            }
        }
    }

    /// A third run shows whether another history has changed the result, or the command just can't run twice.
    private func checkRepeats(_ command: String, _ first: Verdict, completion: @escaping (Bool) -> Void) {
        check(with: command, until: run.historyEnd) { completion($0.name == first.name) }
    }

    private func check(
        with command: String,
        until end: Duration?,
        without omitted: Range<Instant>? = nil,
        completion: @escaping (Verdict) -> Void
    ) {
        guard let history = log.jsonLines(countingFrom: run.startedAt, until: end, without: omitted) else {
            return completion(.inconclusive("the history is too large; print less, or take fewer samples"))
        }

        let path = context.folders[replicas.count] + "/history.jsonl"
        do {
            try Files.replace(path, with: history, syncs: false)
        } catch {
            return completion(.inconclusive(error.message))
        }

        let gaps = probes.compactMap(\.lackOfEvidence)
        let evidence = Verdict.Evidence(log.observationCount, "line or sample", plural: "lines and samples")
        runScript(#"exec <"$HISTORY"; "# + run.scenario.script(for: command), with: ["HISTORY=" + path]) {
            status,
            output in
            let summary = "it " + ShellCommand.summary(status: status, output: output)
            guard !ShellCommand.launchFailures.contains(status) else { return completion(.inconclusive(summary)) }

            let absence = "the programs printed nothing, and no probe took a sample"
            completion(
                Verdict(violation: status == 0 ? nil : summary, gaps: gaps, evidence: evidence, otherwise: absence)
            )
        }
    }
}

extension ClientRule {
    /// The beginning of the text of each failure that is about this rule.
    var violationTitle: String { "the rule \(GoQuote.quote(name)) was violated" }
}
