// SPDX-License-Identifier: MIT

import FakeConsul

/// The expectations that are decided after all others: the rules, and the user's own commands.
extension ProgramSet {
    /// - Parameter completion: gets the verdict and the time of a violation; nil for other kinds of assertion.
    func decide(_ assertion: Expect.Assertion, completion: @escaping (Verdict?, Instant?) -> Void) {
        switch assertion {
        case .command(let command):
            check(with: command) { completion($0, nil) }
        case .rules(let exceptions):
            awaitRecovery { [self] in
                let violation = violations.first { !exceptions.contains($0.rule.name) }
                let verdict = Verdict(
                    violation: violation.map(\.violationSummary),
                    evidence: Verdict.Evidence(testbed.journal.exposure.requests, "request"),
                    otherwise: Self.noRequest
                )
                completion(verdict, violation?.time)
            }
        case .that, .always, .never, .journal:
            completion(nil, nil)
        }
    }

    var haveUsedConsul: Bool { !replicas.isEmpty && testbed.journal.exposure.requests + testbed.exporterScrapes > 0 }

    /// The findings that don't change the verdict.
    var warnings: [String] {
        guard !replicas.isEmpty, !run.isWarmingUp else { return [] }

        let silent = run.scenario.probes.filter(\.readsOutput).flatMap {
            run.scenario.replicas(named: $0.target) ?? 0..<0
        }
        .map { replicas[$0].name }.filter { log.lines(of: $0, around: testbed.now).isEmpty }
        let ofOutput = silent.prefix(1).map {
            "\($0) printed no line at all; if it buffers its output, let it flush that"
        }
        guard haveUsedConsul else { return ofOutput + [Self.noRequest] }

        let areExpected = run.scenario.expectations.contains { if case .rules = $0.assertion { true } else { false } }
        return ofOutput + (areExpected ? [] : violations.map(\.violationSummary))
    }

    /// The check that the programs were there for the steps. An unexpected exit is a violation instead.
    var presenceCheck: ScenarioRun.Check? {
        guard let firstStep = run.timeline.steps.first?.at, !replicas.isEmpty else { return nil }

        let haveFinished = replicas.indices.allSatisfy { index in
            hasFinished(index) && states[index].allSatisfy { $0.since < run.startedAt + firstStep }
        }
        guard haveFinished, !run.scenario.given.contains(where: \.action.isFault) else { return nil }
        return .init(name: "the programs", verdict: .inconclusive("all of them had finished before the first step"))
    }

    private static let noRequest = "no program sent a request to this cluster; its agent is at CONSUL_HTTP_ADDR"

    /// The first violation of each rule.
    private var violations: [RuleFinding] {
        var seen: Set<ClientRule> = []
        return rules?.findings().filter { $0.severity == .violation && seen.insert($0.rule).inserted } ?? []
    }

    /// Some rules give a program many minutes to recover.
    private func awaitRecovery(then resume: @escaping () -> Void) {
        guard let time = rules?.continueRecovery() else { return resume() }
        run.after(time) { [self] in awaitRecovery(then: resume) }
    }

    private func check(with command: String, completion: @escaping (Verdict) -> Void) {
        guard let history = log.jsonLines(countingFrom: run.startedAt) else {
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
