// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Runs an exam: the calibration, and then a `SeedSearch` whose first schedules are the test cases.
package final class ExamSearch: Sendable {
    /// The means by which the command describes the exam to its user.
    package struct Output: Sendable {
        /// The command line that runs the schedule in `FAKE_CONSUL_SCHEDULE`.
        package var command = ""
        /// Gets the number of completed runs, and the run that is in progress.
        package var progress: @Sendable (Int, String) -> Void = { _, _ in }
        /// Gets a line for each finding, when it is confirmed.
        package var announce: @Sendable (String) -> Void = { _ in }

        package init() {}
    }

    private struct State {
        var report: ExamReport
        /// The positions of the named schedules in the report, by the ID of their run.
        var positions: [Int] = []
        var findings: [SeedSearch.Finding] = []
        var announced: Set<ClientRule> = []
        var completedRuns = 0
        var isInterrupted = false
        /// True once a thread has kept the clock from moving in two attempts at a run.
        var hasBusyLoop = false
        var runningJobs = 0
        var error: FakeConsulError?
    }

    private let exam: Exam
    private let driver: ProgramDriver
    private let output: Output
    private let state: Locked<State>
    private let jobEnded = ConditionVariable()

    private static let maxNotes = 5

    package init(_ exam: Exam, output: Output = Output(), driver: @escaping ProgramDriver) {
        self.exam = exam
        self.driver = driver
        self.output = output
        state = Locked(State(report: ExamReport(program: exam.name)))
    }

    /// True once the exam must end. The driver must then end its runs, and `run` returns what is known so far.
    package var isInterrupted: Bool {
        get { state { $0.isInterrupted } }
        set { state { $0.isInterrupted = newValue } }
    }

    /// Blocks until the exam has ended.
    ///
    /// - Throws: `FakeConsulError` if the cluster can't start.
    package func run() throws(FakeConsulError) -> ExamReport {
        let start = ContinuousClock.now
        try work(jobs: 1) { [self] _ in
            let calibration = try calibrate()
            state { $0.report.calibration = calibration }
        }

        let calibration = state { $0.report.calibration }
        // A bug in the use of a lock can be the reason why the state follows nothing, and the runs would show that.
        if let usage = calibration.usage, calibration.model.gap == nil || usage.has(\.isOnSessions) {
            let plan = TestCase.Planner(usage: usage, model: calibration.model)
            let runs = try makeSearch(plan)
            try work(jobs: exam.jobs) { [self] number in
                let job = makeJob(number, plan)
                defer {
                    job.end()
                    collectFindings(of: runs)
                }
                try runs.work { run in
                    collectFindings(of: runs)
                    return try perform(run, plan, as: job)
                }
            }
            conclude(runs)
            try work(jobs: 1) { [self] _ in try separateVariations(plan) }
        }

        state { $0.report.duration = .now - start }
        return state { $0.report }
    }

    /// Each job gets a thread of its own, because a driver blocks it, and may bind it to a CPU.
    private func work(jobs: Int, _ body: @escaping @Sendable (_ job: Int) throws -> Void) throws(FakeConsulError) {
        state { $0.runningJobs = jobs }
        for job in 0..<jobs {
            Threads.start { [self] in
                do {
                    try body(job)
                } catch is CancellationError {
                    assert(isInterrupted)
                } catch {
                    state { $0.error = $0.error ?? error as? FakeConsulError ?? FakeConsulError("\(error)") }
                }
                state { $0.runningJobs -= 1 }
                jobEnded.broadcast()
            }
        }

        state.wait(on: jobEnded) { $0.runningJobs == 0 }
        if let error = state({ $0.error }) {
            throw error
        }
    }

    // MARK: Planning

    private func calibrate() throws -> Calibration.Result {
        var settings = RunSettings(RunSchedule([], seed: exam.seed))
        settings.recordsProfile = true
        settings.knownRules = Set(ClientRule.floods)
        var (result, remarks) = try start(.init(name: "calibration", settings: settings), as: 0, Calibration.init)
        // The runs report a gap themselves, unless it keeps the program from working.
        if result.usage == nil, !remarks.gaps.isEmpty {
            result.problem = (remarks.gaps + [result.problem]).unique.joined(separator: "; ")
            result.isError = false
        }
        return result
    }

    private func makeSearch(_ plan: TestCase.Planner) throws(FakeConsulError) -> SharedSearch {
        var options = try SeedSearch.Options(seeds: exam.searchSeeds ?? 1...1)
        options.skipsSeeds = exam.searchSeeds == nil
        options.diagnosesEachFailure = true
        options.stopsAtGap = true
        options.skipsSimilarReads = true
        options.timeBudget = exam.timeBudget
        options.shrinkBudget = exam.isVirtual ? exam.shrinkBudget : 0

        var entries: [ExamReport.Entry] = []
        let rank = { (testCase: TestCase) in TestCase.mostPromising.firstIndex(of: testCase.name) ?? .max }
        let ordered = TestCase.all.sorted { rank($0) < rank($1) }
        for testCase in ordered where exam.testCases.contains(testCase.name) {
            do {
                // With an odd seed, the first replica leads.
                let seed = (exam.seed &+ FNV1a.hash(testCase.name) % 1_000) &* 2 &- 1
                var settings = RunSettings(RunSchedule(try testCase.faults(plan), seed: seed))
                settings.recordsTimeline = true
                options.named.append((testCase.name, settings))
                entries.append(.init(name: testCase.name, summary: testCase.summary))
            } catch {
                let reason = (error as? TestCase.Skip)?.reason
                entries.append(.init(name: testCase.name, summary: testCase.summary, skipReason: reason))
            }
        }
        for (name, schedule) in exam.schedules {
            options.named.append((name, RunSettings(supplied: schedule)))
            entries.append(ExamReport.Entry(name: name, summary: "A schedule from an earlier report."))
        }

        state { state in
            state.positions = entries.indices.filter { entries[$0].skipReason == nil }
            state.completedRuns = entries.count - state.positions.count
            state.report.testCases = entries
            if exam.searchSeeds != nil {
                state.report.testCases.append(.init(name: TestCase.searchName, summary: TestCase.searchSummary))
            }
        }
        let variables = SearchVariables.current.get().ignoring(["FAKE_CONSUL_SEED", "FAKE_CONSUL_SCHEDULE"])
        return try SharedSearch(options, rememberedAs: nil, variables)
    }

    // MARK: Runs

    /// Starts a cluster and its replicas, and returns the result of their observer with the gaps of the driver.
    private func start<Result>(
        _ request: ExamRun.Request,
        as job: Int,
        _ observe: @escaping (ReplicaSet, @escaping (Result) -> Void) -> any ReplicaObserver
    ) throws -> (Result, RunRemarks) {
        var busyThread: String?
        while !isInterrupted {
            let folders = try (0..<request.replicas).map { _ in try TemporaryFolder(modeForRoot: 0o1777) }
            defer { folders.forEach { $0.remove() } }

            var result: Result?
            var hasResumed = false
            var remarks = try driver(job, request.settings.schedule.seed) { [self] host, done in
                let datacenters = host.testbed.agents(for: nil).prefix(exam.replicas).map {
                    host.testbed.agents[$0].datacenter
                }
                guard datacenters.count == exam.replicas, Set(datacenters).count == 1 else {
                    done()
                    return { _ in }
                }

                let variables = folders.map { exam.variables + ["EXAM_CASE=" + request.name, "TMPDIR=" + $0.path] }
                let replicas = ReplicaSet(of: exam, request, on: host, variables: variables)
                state { $0.report.describeCluster(host.testbed.state) }
                showProgress(of: replicas, after: .zero)
                _ = observe(replicas) {
                    result = $0
                    hasResumed = replicas.hasResumed
                    host.terminateAll(done)
                }
                return replicas.stop
            }
            guard !remarks.needsRepetition, !isInterrupted else { continue }

            // On a busy machine, a runtime's thread can spin by chance. `repeatAlone` repeats a later schedule.
            if let busyThread {
                state { $0.hasBusyLoop = $0.hasBusyLoop || remarks.busyThread != nil }
                remarks.notes += remarks.busyThread != nil ? [] : ["a run was repeated, because " + busyThread]
            } else if remarks.busyThread != nil, !hasResumed, !state({ $0.hasBusyLoop }) {
                busyThread = remarks.busyThread
                continue
            }
            guard let result else {
                remarks.gaps.append(
                    "each replica needs a client agent in the same datacenter: use fewer replicas, or a larger cluster"
                )
                throw FakeConsulError(remarks.gaps[0])
            }

            state { $0.report.notes = Array(($0.report.notes + remarks.notes).unique.sorted().prefix(Self.maxNotes)) }
            return (result, remarks)
        }
        throw CancellationError()
    }

    private func showProgress(of replicas: ReplicaSet, after time: Duration) {
        let name = (replicas.settings.isRerun ? "shrinking " : "") + replicas.request.name
        let interval = exam.durations.progressInterval
        output.progress(state { $0.completedRuns }, "\(name) at \(time.roughText)")
        replicas.testbed.after(interval) { [self, weak replicas] in
            replicas.map { showProgress(of: $0, after: time + interval) }
        }
    }

    private func makeJob(_ number: Int, _ plan: TestCase.Planner) -> ExamJob {
        ExamJob { [self] request, handover in
            var (result, remarks) = try start(request, as: number) { ExamRun($0, plan, handover: handover, finish: $1) }
            result.outcome.add(gaps: remarks.gaps, voiding: remarks.voidedRules)
            if result.violatedRules.contains(.neverBecomesHealthy) {
                result.outcome.add(gaps: remarks.closedPorts, voiding: [.neverBecomesHealthy])
            }
            return result
        }
    }

    private func position(ofRun id: Int) -> Int {
        state { id < $0.positions.count ? $0.positions[id] : $0.report.testCases.count - 1 }
    }

    private func request(_ name: String, _ settings: RunSettings, for usage: ProgramUsage) -> ExamRun.Request {
        var request = ExamRun.Request(name: name, settings: settings)
        let canInteract = usage.hasSharedData || exam.claim != nil
        if canInteract || settings.isSupplied || TestCase.named(name)?.need == .allReplicas {
            request.replicas = exam.replicas
        }
        if name == TestCase.searchName {
            request.skippedRules = settings.knownRules
        }
        // A later schedule needs to know the holders of locks.
        request.settings.recordsProfile = settings.recordsProfile || usage.has(\.isOnSessions)
        // Real time can't afford to start a run again after a flood has ended it.
        request.settings.knownRules.formUnion(exam.isVirtual ? [] : ClientRule.floods)
        return request
    }

    private func perform(_ run: SeedSearch.Run, _ plan: TestCase.Planner, as job: ExamJob) throws -> SimulationOutcome {
        guard !isInterrupted else { throw CancellationError() }

        let (position, start, settings) = (position(ofRun: run.id), ContinuousClock.now, run.settings)
        let request = request(state { $0.report.testCases[position].name }, settings, for: plan.usage)
        guard !settings.isRerun else { return try job.perform(request, fromStart: true).outcome }

        let isAboutTheStart =
            settings.schedule.faults == [] || request.replicas > 1 && settings.schedule.startsAllAtOnce
        var result = try job.perform(
            request,
            fromStart: isAboutTheStart || settings.isSupplied || TestCase.named(request.name)?.need == .freshStart
        )
        if job.scheduleCount > 1 {
            result = try repeatAlone(result, of: request, at: position, as: job)
        } else if exam.isVirtual, exam.shrinkBudget > 0, !settings.isSupplied, !unconfirmedRules(of: result).isEmpty {
            result.confirm(by: try job.perform(request, fromStart: true))
            recordNoRepetition(of: result.violatedRules.subtracting(result.outcome.confirmedRules), at: position)
        }

        record(result, at: position)
        state { state in
            state.report.testCases[position].duration += .now - start
            state.completedRuns += result.outcome.isCutShort ? 0 : 1
        }
        return result.outcome
    }

    private func unconfirmedRules(of result: ExamRun.Result) -> Set<ClientRule> {
        result.violatedRules.subtracting(state { $0.announced })
    }

    /// Replaces the result of a schedule that has followed others, if it is in doubt or has a new violation. If that
    /// needs the others, the result is that of the whole sequence, which the search then shrinks.
    private func repeatAlone(
        _ first: ExamRun.Result,
        of request: ExamRun.Request,
        at position: Int,
        as job: ExamJob
    ) throws -> ExamRun.Result {
        let (rules, sequence) = (unconfirmedRules(of: first), job.sequence)
        let lacksEvidence = request.name != TestCase.searchName && !first.outcome.evidence.isPass
        guard !rules.isEmpty || lacksEvidence || first.isUndecided || !first.outcome.gaps.isEmpty else { return first }

        var request = request
        request.settings.schedule.faults = first.outcome.faults.schedule.faults ?? request.settings.schedule.faults
        var alone = try job.perform(request, fromStart: true)
        alone.confirm(by: first)
        let missing = rules.subtracting(alone.outcome.confirmedRules)
        guard !missing.isEmpty else { return alone }

        request.settings.schedule = sequence
        var whole = try job.perform(request, fromStart: true)
        whole.confirm(by: first)
        let hasRepeated = !missing.isDisjoint(with: whole.outcome.confirmedRules)
        recordNoRepetition(of: missing.subtracting(whole.outcome.confirmedRules), at: position)
        record(hasRepeated ? alone : first, at: position)
        return hasRepeated ? whole : alone
    }

    /// A violation that doesn't repeat makes its test case inconclusive, unless a later run confirms it.
    private func recordNoRepetition(of rules: Set<ClientRule>, at position: Int) {
        state { $0.report.testCases[position].hasRepeated.merge(rules.map { ($0, false) }) { known, _ in known } }
    }

    private func record(_ result: ExamRun.Result, at position: Int) {
        state { $0.report.testCases[position].add(result, repeatedBy: output.command) }
        for violation in result.outcome.violations
        where !exam.isVirtual || result.outcome.confirmedRules.contains(violation.rule) {
            announce(violation, at: position)
        }
    }

    // MARK: Findings

    private func announce(_ violation: RuleFinding, at position: Int) {
        state { $0.report.testCases[position].hasRepeated[violation.rule] = true }
        if state({ $0.announced.insert(violation.rule).inserted }) {
            output.announce(
                "FAIL: \(violation.rule.name) (\(state { $0.report.testCases[position].name })): \(violation.message)"
            )
        }
    }

    /// Keeps the confirmed findings, because an interrupted search forgets them.
    private func collectFindings(of runs: SharedSearch) {
        let findings = runs.snapshot.findings.filter(\.isRepeatable)
        state { $0.findings = findings.count > $0.findings.count ? findings : $0.findings }
        for finding in findings {
            announce(finding.violation, at: position(ofRun: finding.run))
        }
    }

    private func conclude(_ runs: SharedSearch) {
        var (report, findings, confirmed) = state { ($0.report, $0.findings, $0.announced) }
        let search = runs.snapshot
        if exam.searchSeeds != nil, !isInterrupted {
            report.testCases[report.testCases.count - 1].conclude(search)
            report.notes += (search.coverage.map { ["the search's runs were " + $0] } ?? []) + runs.notes
            report.notes += limits(of: search, runs.runCount, in: report)
        }
        for finding in findings {
            report.testCases[position(ofRun: finding.run)].adopt(finding, repeatedBy: output.command)
        }

        let doubt =
            isInterrupted
            ? ExamReport.interruption
            : "a violation did not repeat: the program may have a race, or keep files between runs"
        for position in report.testCases.indices {
            report.testCases[position].discardViolations(exceptOf: confirmed, because: doubt)
        }
        state { $0.report = report }
    }

    /// Returns the notes on what the search has left out.
    private func limits(of search: SeedSearch, _ runCount: Int?, in report: ExamReport) -> [String] {
        let hasKnownRules = report.testCases.dropLast().contains { !$0.violatedRules.isEmpty }
        var notes = hasKnownRules ? ["the search has skipped the rules that a test case had already shown to fail"] : []
        if let runCount, search.gap == nil, (1..<runCount).contains(search.passedCount),
            let entry = report.testCases.last
        {
            let left = runCount - search.passedCount
            let time = entry.duration * left / (search.passedCount * exam.jobs)
            notes.append(
                "the time budget has left out \(left) of the search's \(runCount) runs, which would take about "
                    + "\(time.roughText): to run all, pass -seeds \(runCount)"
            )
        }
        return notes
    }

    /// Shrinking leaves one variation, which can hide another bug. So this tries each one alone.
    private func separateVariations(_ plan: TestCase.Planner) throws {
        let entries = state { $0.report.testCases }
        guard exam.isVirtual, exam.shrinkBudget > 0,
            let position = entries.firstIndex(where: { $0.name == "untidy-data" })
        else { return }

        let others = entries.prefix(position).flatMap(\.violatedRules)
        let rules = entries[position].violatedRules.filter { !others.contains($0) }
        let faults = rules.isEmpty ? nil : try TestCase.named(entries[position].name)?.faults(plan)
        let job = makeJob(0, plan)
        defer { job.end() }

        var names: [ClientRule: [String]] = [:]
        for fault in faults ?? [] {
            guard case .untidy(let variation, _) = fault.injection.fault else { continue }

            let settings = RunSettings(RunSchedule([fault], seed: exam.seed))
            let result = try job.perform(request(variation.rawValue, settings, for: plan.usage), fromStart: true)
            for rule in result.violatedRules {
                names[rule, default: []].append(variation.rawValue)
            }
        }
        for (rule, names) in names where names.count != faults?.count {
            let line = "Each of these variations is enough: " + names.joined(separator: ", ")
            state { $0.report.testCases[position].causes[rule]?.lines.insert(line, at: 0) }
        }
    }
}
