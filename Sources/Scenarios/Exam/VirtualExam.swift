// SPDX-License-Identifier: MIT

import FakeConsul

/// The limits of one run in virtual time.
package struct RunRemarks: Sendable {
    /// The reasons why the run says nothing about the program, each with its advice.
    package var gaps: [String]
    /// The differences from real time that rarely matter.
    package var notes: [String] = []

    package init(gaps: [String] = []) {
        self.gaps = gaps
    }
}

/// Runs the test cases and the search of an exam in virtual time, one run per job at a time.
package final class VirtualExam: Sendable {
    /// Runs programs on a testbed until `done` is called, or a gap ends the run. The command supplies the tracer.
    package typealias Driver =
        @Sendable (_ job: Int, EmbeddedTestbed, _ begin: (any ProgramHost, _ done: @escaping () -> Void) -> Void) ->
        RunRemarks

    private struct State {
        var results: [Int: ExamReport.ExamCase] = [:]
        var nextTestCase = 0
        var completedRuns = 0
        var notes: [String] = []
        var error: FakeConsulError?
    }

    private let exam: Exam
    private let search: ExamSearch?
    private let driver: Driver
    private let command: @Sendable (_ flags: [String]) -> String
    private let progress: @Sendable (Int) -> Void
    private let announce: @Sendable (String) -> Void
    private let state = Locked(State())

    static let unrepeatable = "a violation did not repeat: the program may have a race, or keep files between runs"
    private static let maxRepetitions = 3
    private static let maxNotes = 5

    /// - Parameters:
    ///   - command: returns the exam's command line with further flags.
    ///   - progress: called with the number of completed test cases and runs.
    ///   - announce: called with a line that explains a pause in the progress.
    package init(
        _ exam: Exam,
        search: ExamSearch?,
        driver: @escaping Driver,
        command: @escaping @Sendable ([String]) -> String,
        progress: @escaping @Sendable (Int) -> Void,
        announce: @escaping @Sendable (String) -> Void
    ) {
        self.exam = exam
        self.search = search
        self.driver = driver
        self.command = command
        self.progress = progress
        self.announce = announce
    }

    package func run() throws(FakeConsulError) -> ExamReport {
        let start = ContinuousClock.now

        // The first test case shows whether the program can run at all, and which of the others apply.
        try work(jobs: 1) { [self] job throws(FakeConsulError) in _ = try runNextTestCase(as: job) }
        let canRun =
            state { $0.results[0] }.map { $0.wasEvaluated || $0.verdict == nil || $0.wasIdleAfterFaults } ?? true
        try work(jobs: canRun ? exam.jobs : 0) { [self] job throws(FakeConsulError) in
            while try runNextTestCase(as: job) {}
            if let search {
                try search.runs.work { run throws(FakeConsulError) in try perform(run, of: search, as: job) }
            }
        }

        let (results, notes) = state { ($0.results, $0.notes) }
        let notRun = ExamReport.ExamCase.Outcome.skipped("the first test case could not run")
        var testCases = exam.testCases.enumerated().map { results[$0] ?? .init($1, notRun) }
        if let search {
            testCases.append(canRun ? search.result(repeatedBy: command) : .init(search.testCase, notRun))
        }

        var report = ExamReport(program: exam.name, testCases: testCases, duration: .now - start)
        report.isOfCopy = exam.isOfCopy
        report.notes = notes.sorted() + (search?.runs.snapshot.coverage.map { ["the search's runs were " + $0] } ?? [])
        report.notes += search?.runs.notes ?? []
        return report
    }

    private func work(
        jobs: Int,
        _ body: @escaping @Sendable (_ job: Int) throws(FakeConsulError) -> Void
    ) throws(FakeConsulError) {
        _ = Threads.map(Array(0..<jobs)) { [state] job in
            do throws(FakeConsulError) {
                try body(job)
            } catch {
                state { $0.error = $0.error ?? error }
            }
        }

        if let error = state({ $0.error }) {
            throw error
        }
    }

    /// Performs one run, and returns its gaps.
    private func perform(
        _ testCase: Scenario,
        seed: UInt64,
        as job: Int,
        begin: (any ProgramHost, _ done: @escaping () -> Void) -> Void
    ) throws(FakeConsulError) -> [String] {
        let configuration = try testCase.withErrorLocations { () throws(FakeConsulError) in
            try EmbeddedTestbed.configuration(
                testCase.settings,
                simulation: testCase.simulationSettings,
                readDatacenter: DatacenterSource.read
            )
        }

        let remarks = driver(job, .forPrograms(configuration, seed: seed), begin)
        state { $0.notes = Array(($0.notes + remarks.notes).unique.prefix(Self.maxNotes)) }
        return remarks.gaps
    }

    private func countRun() {
        state { state in
            state.completedRuns += 1
            progress(state.completedRuns)
        }
    }

    // MARK: Test cases

    /// Returns false if none is left.
    private func runNextTestCase(as job: Int) throws(FakeConsulError) -> Bool {
        let (number, first) = state { state in
            state.nextTestCase += 1
            return (state.nextTestCase - 1, state.results[0])
        }
        guard number < exam.testCases.count else { return false }

        let testCase = exam.testCases[number]
        let isComparable = [exam.testCases[0], testCase].allSatisfy { Scenario.examCaseNames.contains($0.title) }
        let result: ExamReport.ExamCase
        if isComparable, let reason = testCase.requiredFeature.flatMap({ first?.unusedFeatures[$0] }) {
            result = .init(testCase, .skipped(reason))
        } else {
            result = try runAndConfirm(testCase, seed: exam.seed &+ UInt64(number), as: job)
        }

        state { $0.results[number] = result }
        countRun()
        return true
    }

    private func runAndConfirm(
        _ testCase: Scenario,
        seed: UInt64,
        as job: Int
    ) throws(FakeConsulError) -> ExamReport.ExamCase {
        var first = try run(testCase, seed: seed, as: job, recordsTimeline: false)
        guard first.verdict?.isFailure == true || first.wasIdleAfterFaults else { return first }

        var seen = first.violatedRules
        for _ in 0..<Self.maxRepetitions {
            let again = try run(testCase, seed: seed, as: job, recordsTimeline: true)
            if again.verdict?.name == first.verdict?.name, again.violatedRules.isSubset(of: seen) {
                return try addingVariations(to: again, of: testCase, seed: seed, as: job)
            }
            seen.formUnion(again.violatedRules)
        }

        first.discardVerdict(because: Self.unrepeatable)
        return first
    }

    /// Runs each variation of a failed test case alone, and names those that cause a violation.
    private func addingVariations(
        to failed: ExamReport.ExamCase,
        of testCase: Scenario,
        seed: UInt64,
        as job: Int
    ) throws(FakeConsulError) -> ExamReport.ExamCase {
        // A violation of the first test case needs no variation.
        let known = state { $0.results[0]?.violatedRules } ?? []
        guard testCase.steps.count > 1, testCase.steps.allSatisfy(\.action.isVariation),
            !failed.violatedRules.isSubset(of: known)
        else { return failed }

        var names: [ClientRule: [String]] = [:]
        var single = testCase
        for step in testCase.steps {
            guard case .fault(.vary(let variation, _)) = step.action else { continue }

            single.steps = [step]
            for rule in try run(single, seed: seed, as: job, recordsTimeline: false).violatedRules {
                names[rule, default: []].append(variation.rawValue)
            }
        }

        var result = failed
        for (rule, names) in names where names.count < testCase.steps.count {
            result.causes[rule]?.lines.insert(
                "Each of these variations is enough: " + names.joined(separator: ", "),
                at: 1
            )
        }
        return result
    }

    private func run(
        _ testCase: Scenario,
        seed: UInt64,
        as job: Int,
        recordsTimeline: Bool
    ) throws(FakeConsulError) -> ExamReport.ExamCase {
        let machine = try ExamMachine(replica: 1, in: testCase.title, of: exam)
        defer { ExamMachine.remove([machine]) }

        let name = Scenario.examCaseNames.contains(testCase.title) ? testCase.title : testCase.source.name
        let command = command(["-only", name, "-seed", "\(seed)"])
        var result = ExamReport.ExamCase(testCase, .couldNotRun("the run has ended early"))
        let gaps = try perform(testCase, seed: seed, as: job) { host, done in
            let recorder = recordsTimeline ? host.testbed.recordTimeline() : nil
            host.testbed.run = { [weak host] command, done in
                host.map { machine.run(command, named: "command", on: $0, done: done) }
            }

            var subject = machine.subject(on: host, notesOutput: recordsTimeline)
            subject.maxFreezeTime = ExamSubject.maxVirtualFreezeTime
            let run = ExamCaseRun(testCase, on: host.testbed, subject) {
                result = $0
                for finding in result.findings.reversed() where finding.severity == .violation {
                    result.causes[finding.rule] = recorder.map {
                        let lines = ["In \(name): \(testCase.summary)"] + $0.timeline(of: finding).lines
                        return ExamReport.Cause(lines: lines, command: command)
                    }
                }
                done()
            }
            run.begin()
        }

        if !gaps.isEmpty {
            result.discardVerdict(because: gaps.joined(separator: "; "))
        }
        return result
    }

    // MARK: The search

    private func perform(
        _ run: SeedSearch.Run,
        of search: ExamSearch,
        as job: Int
    ) throws(FakeConsulError) -> SimulationOutcome {
        if let error = state({ $0.error }) {
            throw error
        }
        search.runs.takeNotices().forEach(announce)

        let machines = try search.makeMachines(for: exam)
        defer { ExamMachine.remove(machines) }

        var outcome: SimulationOutcome?
        var replicas: ReplicaRun?
        let gaps = try perform(search.testCase, seed: run.settings.schedule.seed, as: job) { host, done in
            replicas = ReplicaRun(of: exam, run.settings, on: machines, host) {
                outcome = $0
                done()
            }
            replicas?.begin()
        }

        replicas?.end()
        guard var outcome else { throw FakeConsulError(gaps.joined(separator: "; ")) }

        outcome.add(gaps: gaps)
        search.recordWarnings(of: outcome, in: run)
        if !run.settings.isRerun, !outcome.isCutShort {
            countRun()
        }
        return outcome
    }
}
