// SPDX-License-Identifier: MIT

import FakeConsul
import Scenarios

/// Runs an exam: the calibration, and then a `SeedSearch` whose first schedules are the test cases.
package final class ExamSearch: Sendable {
    /// The means by which the command describes the exam to its user.
    package struct Output: Sendable {
        /// The command line that runs the schedule in `FAKE_CONSUL_SCHEDULE`.
        package var command = ""
        /// The secrets of the user's command line.
        package var secrets: SecretFilter = SecretFilter()
        /// Gets the number of completed runs, and the run that is in progress.
        package var progress: @Sendable (Int, String) -> Void = { _, _ in }
        /// Gets a line for each finding, when it is confirmed.
        package var announce: @Sendable (String) -> Void = { _ in }
        /// Gets a line for each violation before it is confirmed, and for each gap that prevents a pass.
        package var notify: @Sendable (String) -> Void = { _ in }
        /// Nil to save no scenarios.
        package var saver: ScenarioSaver?

        package init() {}
    }

    private struct State {
        var report: ExamReport
        /// The positions of the named schedules in the report, by the ID of their run.
        var positions: [Int] = []
        var findings: [SeedSearch.Finding] = []
        /// The first violation of each rule, even in a run that has not ended.
        var suspected: [RuleFinding] = []
        var notifiedGaps: Set<String> = []
        var completedRuns = 0
        /// True once a thread has kept the clock from moving in two attempts at a run.
        var hasBusyLoop = false
        var runningJobs = 0
        var error: FakeConsulError?
    }

    private let exam: Exam
    private let driver: ProgramDriver
    private let output: Output
    private let isInterrupted: @Sendable () -> Bool
    private let state: Locked<State>
    private let jobEnded = ConditionVariable()

    private static let maxNotes = 5
    /// A user who has a bug to fix waits only for the search's most promising runs.
    private static let seedsAfterFailure = 20

    /// - Parameter isInterrupted: returns true once the exam must end. The driver must then end its runs, and `run`
    ///   returns what is known so far.
    package init(
        _ exam: Exam,
        output: Output,
        isInterrupted: @escaping @Sendable () -> Bool,
        driver: @escaping ProgramDriver
    ) {
        self.isInterrupted = isInterrupted
        self.exam = exam
        self.driver = driver
        self.output = output
        state = Locked(State(report: ExamReport(program: exam.name)))
        state { $0.report.secrets.add(output.secrets) }
    }

    /// Blocks until the exam has ended.
    ///
    /// - Throws: `FakeConsulError` if the cluster can't start.
    package func run() throws(FakeConsulError) -> ExamReport {
        let start = ContinuousClock.now
        try work(jobs: 1) { [self] _ in
            let calibration = try calibrate()
            state { state in
                state.report.calibration = calibration
                state.report.secrets.add(calibration.secrets)
            }
        }

        let calibration = state { $0.report.calibration }
        // A bug in the use of a lock can be the reason why the state follows nothing, and the runs would show that.
        if let usage = calibration.usage, calibration.model.gap == nil || usage.usesLocks {
            if let gap = calibration.model.gap {
                let advice = calibration.model.notShown.map { "Not shown in the state: " + $0 }
                let result = "The exam can't pass, and only goes on to look for bugs, because " + gap
                show((advice + [result]).joined(separator: "\n"))
            }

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
            if let saver = output.saver {
                try work(jobs: 1) { [self] _ in try saveBugs(with: saver, plan) }
            }
        }

        if !calibration.inventedServices.isEmpty {
            let names = abbreviated(calibration.inventedServices.unique, name: \.self)
            state { $0.report.notes.append("the exam has started instances of \(names): check these names") }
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
                    assert(isInterrupted())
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
        let gaps = remarks.gaps + (remarks.refusedChange.map { [$0] } ?? [])
        if result.usage == nil, !gaps.isEmpty {
            result.problem = (gaps + [result.problem]).unique.joined(separator: "; ")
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
        options.seedsAfterFailure = exam.timeBudget == nil ? nil : Self.seedsAfterFailure
        options.shrinkBudget = exam.isVirtual ? exam.shrinkBudget : 0

        var entries: [ExamReport.Entry] = []
        let rank = { (testCase: TestCase) in TestCase.mostPromising.firstIndex(of: testCase.name) ?? .max }
        let ordered = TestCase.all.sorted { rank($0) < rank($1) }
        for testCase in ordered where exam.testCases.contains(testCase.name) {
            do {
                var settings = RunSettings(try testCase.schedule(plan, seed: exam.seed))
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
        while !isInterrupted() {
            var result: Result?
            var hasResumed = false
            var folderError: (any Error)?
            var remarks = try driver(job, request.settings.schedule.seed) { [self] host, done in
                let datacenters = host.testbed.agents(for: nil).prefix(exam.replicas).map {
                    host.testbed.agents[$0].datacenter
                }
                guard datacenters.count == exam.replicas, Set(datacenters).count == 1 else {
                    done()
                    return { _ in }
                }

                let folders: [ProgramFolder]
                do {
                    folders = try (0..<request.replicas).map { _ in try host.disks.makeFolder() }
                } catch {
                    folderError = error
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
            if let folderError {
                throw folderError
            }
            guard !remarks.needsRepetition, !isInterrupted() else { continue }

            // On a busy machine, a runtime's thread can spin by chance. `perform` repeats a later schedule.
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

            remarks.notes += remarks.refusedChange.map { [$0] } ?? []
            state { $0.report.notes = Array(($0.report.notes + remarks.notes).unique.sorted().prefix(Self.maxNotes)) }
            return (result, remarks)
        }
        throw CancellationError()
    }

    private func showProgress(of replicas: ReplicaSet, after time: Duration) {
        let name = (replicas.settings.isRerun ? "repeating " : "") + replicas.request.name
        let interval = exam.durations.progressInterval
        output.progress(state { $0.completedRuns }, "\(name) at \(time.roughText)")
        if !replicas.settings.isRerun {
            notify(of: replicas.violations, in: name)
        }
        replicas.testbed.after(interval) { [self, weak replicas] in
            replicas.map { showProgress(of: $0, after: time + interval) }
        }
    }

    private func makeJob(_ number: Int, _ plan: TestCase.Planner) -> ExamJob {
        ExamJob { [self] request, handover in
            var (result, remarks) = try start(request, as: number) { ExamRun($0, plan, handover: handover, finish: $1) }
            result.outcome.add(gaps: remarks.gaps, voiding: remarks.voidedRules)
            if let refusal = remarks.refusedChange, !result.violatedRules.isEmpty {
                result.outcome.add(gaps: [refusal])
            }
            if result.violatedRules.contains(.neverBecomesHealthy) {
                result.outcome.add(gaps: remarks.closedPorts, voiding: [.neverBecomesHealthy])
            }
            return result
        }
    }

    private func position(ofRun id: Int) -> Int {
        state { id < $0.positions.count ? $0.positions[id] : $0.report.testCases.count - 1 }
    }

    private func request(_ name: String, _ settings: RunSettings, _ plan: TestCase.Planner) -> ExamRun.Request {
        let (usage, schedule) = (plan.usage, settings.schedule)
        var request = ExamRun.Request(name: name, settings: settings)
        request.settings.schedule.changes =
            schedule.changes ?? plan.usualChanges(for: schedule.faults ?? [], seed: schedule.seed)
        request.awaitsStandbys = !state { $0.report.testCases.flatMap(\.findings) }.contains {
            $0.rule == .missesUpdates && $0.severity == .warning
        }

        let canInteract = usage.hasSharedData || exam.claim != nil
        if canInteract || settings.isSupplied || TestCase.named(name)?.need == .allReplicas {
            request.replicas = exam.replicas
        }
        if name == TestCase.searchName {
            request.skippedRules = settings.knownRules
        }
        // A later schedule needs to know the holders of locks.
        request.settings.recordsProfile = settings.recordsProfile || usage.usesLocks
        // Real time can't afford to start a run again after a flood has ended it.
        request.settings.knownRules.formUnion(exam.isVirtual ? [] : ClientRule.floods)
        return request
    }

    private func perform(_ run: SeedSearch.Run, _ plan: TestCase.Planner, as job: ExamJob) throws -> SimulationOutcome {
        guard !isInterrupted() else { throw CancellationError() }

        let (position, start, settings) = (position(ofRun: run.id), ContinuousClock.now, run.settings)
        var request = request(state { $0.report.testCases[position].name }, settings, plan)
        guard !settings.isRerun else { return try job.perform(request, fromStart: true).outcome }

        let isAboutTheStart =
            settings.schedule.faults == [] || request.replicas > 1 && settings.schedule.startsAllAtOnce
        var result = try job.perform(
            request,
            fromStart: isAboutTheStart || settings.isSupplied || TestCase.named(request.name)?.need == .freshStart
        )
        // An earlier schedule can be the reason for a lack of evidence.
        let isTestCase = TestCase.named(request.name) != nil
        if result.outcome.sequence != nil, result.violatedRules.isEmpty,
            isTestCase && result.lackOfEvidence(for: settings.schedule) != nil || result.isUndecided
                || !result.outcome.gaps.isEmpty
        {
            request.settings.schedule.faults = result.outcome.faults.schedule.faults ?? settings.schedule.faults
            result = try job.perform(request, fromStart: true)
        }

        state { [result] in $0.report.secrets.add(result.secrets) }
        notify(of: result.outcome.violations, in: request.name)
        if let gap = result.outcome.gaps.first,
            state({ $0.notifiedGaps.count < Self.maxNotes && $0.notifiedGaps.insert(gap).inserted })
        {
            show("The exam can't pass, because a run of \(request.name) is inconclusive: \(gap)")
        }
        state { state in
            state.report.testCases[position].add(result, of: settings.schedule, repeatedBy: output.command)
            state.report.testCases[position].duration += .now - start
            state.completedRuns += result.outcome.isCutShort ? 0 : 1
        }
        return result.outcome
    }

    // MARK: Findings

    private func show(_ note: String) {
        output.notify(hidingSecrets(in: note))
    }

    private func hidingSecrets(in text: String) -> String {
        state { $0.report }.hidingSecrets(in: text)
    }

    /// A run and its repetition can take minutes, so the user learns of a violation before they have ended.
    private func notify(of violations: [RuleFinding], in name: String) {
        for violation in violations {
            let isNew: Bool = state { state in
                guard !state.suspected.contains(where: { $0.rule == violation.rule }) else { return false }

                state.suspected.append(violation)
                return true
            }
            if isNew {
                show("Not confirmed yet: \(violation.rule.name) (\(name)): \(violation.message)")
            }
        }
    }

    /// Real time can't afford to repeat a violation.
    private func isConfirmed(_ finding: SeedSearch.Finding) -> Bool {
        finding.isRepeatable || !exam.isVirtual
    }

    /// Announces the new findings. It also keeps them, because an interrupted search forgets them.
    private func collectFindings(of runs: SharedSearch) {
        let (old, all) = state { state in
            let (old, latest) = (state.findings, runs.snapshot.findings)
            state.findings = latest.isEmpty ? old : latest
            return (old, state.findings)
        }

        var known = Set(old.filter(isConfirmed).map(\.violation.rule))
        for finding in all where isConfirmed(finding) && known.insert(finding.violation.rule).inserted {
            let position = position(ofRun: finding.run)
            let name = state { $0.report.testCases[position].name }
            let line = "FAIL: \(finding.violation.rule.name) (\(name)): \(finding.violation.message)"
            output.announce(hidingSecrets(in: line))
        }
    }

    private func conclude(_ runs: SharedSearch) {
        var (report, findings) = state { ($0.report, $0.findings) }
        let search = runs.snapshot
        if exam.searchSeeds != nil, !isInterrupted() {
            report.testCases[report.testCases.count - 1].conclude(search)
            // The coverage is the evidence for a pass. It doesn't help to fix a bug.
            if let coverage = search.coverage, report.testCases.allSatisfy(\.violatedRules.isEmpty) {
                report.notes.append("the search's runs were " + coverage)
            }
            report.notes += runs.notes + (noteOnOmittedRuns(of: search, runs.runCount, in: report).map { [$0] } ?? [])
        }

        let confirmed = findings.filter(\.isRepeatable)
        for index in report.testCases.indices where exam.isVirtual {
            let own = findings.filter { position(ofRun: $0.run) == index }
            var rules = Set(confirmed.map(\.violation.rule)).subtracting(own.map(\.violation.rule))
            for finding in own where finding.isRepeatable {
                rules.insert(finding.violation.rule)
                report.testCases[index].adopt(finding, repeatedBy: output.command)
            }

            let doubt = isInterrupted() ? ExamReport.interruption : ExamReport.lackOfRepetition
            report.testCases[index].discardViolations(exceptOf: rules, because: doubt)
        }
        report.discardViolationsThatNeedNoFault()
        if isInterrupted() {
            report.suspected = state { $0.suspected }
        }
        state { $0.report = report }
    }

    private func noteOnOmittedRuns(of search: SeedSearch, _ runCount: Int?, in report: ExamReport) -> String? {
        guard let runCount, search.gap == nil, (1..<runCount).contains(search.passedCount),
            let entry = report.testCases.last
        else { return nil }

        let left = runCount - search.passedCount
        let time = entry.duration * left / (search.passedCount * exam.jobs)
        let reason = search.findings.contains(where: \.isRepeatable) ? "after a failure, the exam" : "the time budget"
        return "\(reason) has left out \(left) of the search's \(runCount) runs, which would take about "
            + "\(time.roughText): to run all, pass -seeds \(runCount)"
    }

    /// Repeats the shrunk schedule of each bug, to learn when its events happen, and saves those as a scenario.
    private func saveBugs(with saver: ScenarioSaver, _ plan: TestCase.Planner) throws {
        let report = state { $0.report }
        let violatedRules = Set(report.testCases.flatMap(\.violatedRules))
        for bug in report.bugs {
            guard let schedule = bug.cause?.schedule else { continue }

            var settings = RunSettings(supplied: schedule)
            settings.isRerun = true
            settings.diagnosedRule = bug.rule
            settings.knownRules = violatedRules.subtracting([bug.rule])
            let job = makeJob(0, plan)
            let result = Result { try job.perform(request(bug.testCases[0], settings, plan), fromStart: true) }
            job.end()

            let run = try result.get()
            var outcome = ScenarioSaver.Outcome.notSaved(reason: "the violation did not repeat")
            if let violation = run.outcome.violations.first(where: { $0.rule == bug.rule }) {
                let writer = ScenarioWriter(
                    exam: exam,
                    destination: saver.destination,
                    plan: plan,
                    bug: bug,
                    schedule: schedule,
                    record: run.record
                )
                let others = settings.knownRules.subtracting(bug.symptoms).union(exam.disabledRules)
                outcome = saver.save(DraftPlanner(writer: writer, violation: violation, excusedRules: others))
            }
            state { $0.report.scenarios[bug.id] = outcome }
        }
    }

    /// Shrinking leaves one variation, which can hide another bug. So this tries each one alone.
    private func separateVariations(_ plan: TestCase.Planner) throws {
        let entries = state { $0.report.testCases }
        guard exam.isVirtual, exam.shrinkBudget > 0,
            let position = entries.firstIndex(where: { $0.name == "untidy-data" })
        else { return }

        let others = entries.prefix(position).flatMap { entry in
            entry.violatedRules.filter { entry.causes[$0]?.isInData == true }
        }
        let rules = entries[position].violatedRules.filter { !others.contains($0) }
        let faults = rules.isEmpty ? nil : try TestCase.named(entries[position].name)?.faults(plan)
        let job = makeJob(0, plan)
        defer { job.end() }

        var names: [ClientRule: [String]] = [:]
        for fault in faults ?? [] {
            guard case .untidy(let variation, _) = fault.injection.fault else { continue }

            let settings = RunSettings(RunSchedule([fault], seed: exam.seed))
            let result = try job.perform(request(variation.rawValue, settings, plan), fromStart: true)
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
