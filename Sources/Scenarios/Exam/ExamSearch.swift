// SPDX-License-Identifier: MIT

import FakeConsul

/// The test case that runs several replicas under the faults of a `SeedSearch`. Any thread can perform its runs.
package final class ExamSearch: Sendable {
    package static let name = "search"
    package static let replicaRange = 1...10
    package static let defaultRuns: UInt64 = 100

    let testCase: Scenario
    let runs: SharedSearch

    private let replicas: Int
    /// The first warning of each rule, and those about further permissions.
    private let warnings = Locked<[RuleFinding]>([])

    /// Each run starts the program again, so shrinking gets fewer than in a simulation test.
    private static let shrinkBudget = 30
    private static let maxPermissions = 10

    /// Returns its cluster, which has a client agent for each replica.
    package static func testCase(replicas: Int) -> Scenario {
        var testCase = Scenario(
            "The replicas run under faults that are aimed at their requests, and under random ones."
        ) {}
        testCase.source.name = name
        testCase.servers = 3
        testCase.clients = replicas
        return testCase
    }

    package init(_ testCase: Scenario, replicas: Int, seeds: ClosedRange<UInt64>) throws(FakeConsulError) {
        self.testCase = testCase
        self.replicas = replicas

        var options = try SeedSearch.Options(seeds: seeds)
        options.diagnosesEachFailure = true
        options.stopsAtGap = true
        options.shrinkBudget = Self.shrinkBudget
        runs = try SharedSearch(
            options,
            rememberedAs: nil,
            SearchVariables.current.get().ignoring(["FAKE_CONSUL_SEED"])
        )
    }

    /// The number of runs without those for shrinking; nil if only a time budget limits it.
    package var runCount: Int? { runs.runCount }

    func makeMachines(for exam: Exam) throws(FakeConsulError) -> [ExamMachine] {
        try (1...replicas).map { replica throws(FakeConsulError) in
            try ExamMachine(replica: replica, in: Self.name, of: exam)
        }
    }

    func recordWarnings(of outcome: SimulationOutcome, in run: SeedSearch.Run) {
        warnings { warnings in
            for finding in outcome.warnings where !run.settings.isRerun {
                let same = warnings.filter { $0.rule == finding.rule && $0.severity == finding.severity }
                let limit = finding.rule == .lacksAPermission ? Self.maxPermissions : 1
                if same.count < limit, !same.contains(where: { $0.message == finding.message }) {
                    warnings.append(finding)
                }
            }
        }
    }

    /// - Parameter command: returns the exam's command line with further flags.
    func result(repeatedBy command: ([String]) -> String) -> ExamReport.ExamCase {
        let search = runs.snapshot
        let repeated = search.findings.filter(\.isRepeatable)
        let violations = repeated.map(\.violation)
        let unconfirmed = search.findings.map(\.violation).filter { !violations.map(\.rule).contains($0.rule) }
        let findings = violations + unconfirmed.map(\.asWarning) + warnings { $0 }

        let exposure = search.exposure
        let gaps = [search.gap ?? exposure.lackOfSuccess, unconfirmed.isEmpty ? nil : VirtualExam.unrepeatable]
            .compactMap { $0 }
        guard exposure.affected > 0 || runCount == 1 || !gaps.isEmpty || !violations.isEmpty else {
            return ExamReport.ExamCase(testCase, .unaffected(findings))
        }

        let detail = "\(counted(exposure.requests, "request")), \(exposure.affected) affected by a fault"
        let evidence = Verdict.Evidence(search.passedCount, "run", detail: detail)
        let verdict = Verdict(violation: nil, gaps: gaps, evidence: evidence, otherwise: Exposure.noRequest)

        var result = ExamReport.ExamCase(testCase, .evaluated(findings, run: verdict))
        for finding in search.findings {
            var schedule = finding.schedule
            schedule.faults = schedule.faults ?? []
            // The earlier findings could end the run too soon.
            let flags = finding.knownRules.map(\.name).sorted().flatMap { ["-disable-rule", $0] }
            let line = schedule.assignment + " " + command(flags)
            result.causes[finding.violation.rule] = .init(lines: finding.lines, command: line)
        }
        return result
    }

    /// Performs the one run of `FAKE_CONSUL_SCHEDULE` in real time.
    package func reproduce(in exam: Exam, command: ([String]) -> String) async throws -> ExamReport {
        let start = ContinuousClock.now
        guard let run = runs.nextRun() else { throw FakeConsulError("the search has no run") }

        let machines = try makeMachines(for: exam)
        defer { ExamMachine.remove(machines) }

        let consul = try await exam.startCluster(for: testCase, seed: run.settings.schedule.seed)
        let outcome: SimulationOutcome = try await consul.performAndStop { host, loop, isCancelled, done in
            let monitor = OverloadMonitor(of: host.launcher, on: loop) { exam.detectsOverload }
            let replicas = ReplicaRun(of: exam, run.settings, on: machines, host) { outcome in
                var outcome = outcome
                if monitor.measure() {
                    outcome.add(gaps: ["the machine was overloaded: repeat the run when it is less busy"])
                }
                done(outcome)
            }
            replicas.isCancelled = isCancelled
            replicas.begin()
        }

        recordWarnings(of: outcome, in: run)
        runs.record(outcome, of: run)
        var report = ExamReport(program: exam.name, testCases: [result(repeatedBy: command)], duration: .now - start)
        report.notes = runs.notes
        if report.verdict.isPass {
            report.notes.append("in real time, a fault can miss its moment, so one pass doesn't rule out the bug")
        }
        return report
    }
}
