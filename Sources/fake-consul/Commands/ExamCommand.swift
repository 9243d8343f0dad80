// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let exam = Subcommand("exam", takesCommand: true, action: ExamRunner.execute)
}

/// `fake-consul exam`.
private enum ExamRunner {
    static func execute(_ call: CommandCall) throws {
        try call.rejectArguments()
        if call.isOn("list") {
            return try list()
        }

        let knownClient = try call.values["like"].map { try ClientKind(named: $0) }
        guard knownClient != nil || call.command?.isEmpty == false else {
            throw call.usageError("No program to test")
        }

        if knownClient != nil, call.command?.isEmpty == false {
            throw CommandError("-like: cannot be combined with a program")
        }
        if knownClient != nil, let flag = programFlags.first(where: { call.values[$0] != nil }) {
            throw CommandError("-\(flag): cannot be combined with -like")
        }

        var exam = Exam(command: call.command ?? [])
        let cluster = try ClusterOptions(call)
        let cases = try testCases(call)
        // The exam of a program lists the test cases that can't run on a copy as skipped.
        exam.testCases = try knownClient == nil ? cases.map { try cluster.applied(to: $0) } : cluster.applied(to: cases)
        exam.copyOf = cluster.source
        exam.seed = cluster.seed ?? exam.seed
        exam.jobs = try call.integer("jobs") ?? 15 * Threads.processors
        guard exam.jobs > 0 else { throw CommandError("-jobs: must be at least 1") }

        if let text = call.values["baseline-duration"] {
            guard let baselineDuration = try? GoDuration.parse(text),
                (.seconds(1)...Duration.seconds(3_600)).contains(baselineDuration)
            else {
                throw CommandError("-baseline-duration: must be a duration from 1s to 1h, not \(text)")
            }
            exam.baselineDuration = baselineDuration
        }

        try configure(&exam, from: call)
        try cluster.announceCopy(for: call)
        let reports = try ReportFiles(call, json: \ExamReport.json, html: \.html, junit: \.junit)
        let baseline = try call.values["baseline"].map(read)
        if let baseline {
            do {
                try ExamReport.check(baseline: baseline)
            } catch {
                throw CommandError("-baseline: \(error)")
            }
        }

        var report = try knownClient.map { try simulate($0, in: exam) } ?? run(exam)
        report.allowsInconclusive = call.allowsInconclusive
        Terminal.print(call.isJSON ? report.json : "\(report)")
        try reports.write(report)
        let note = { (text: String) in call.isJSON ? Terminal.printError(text) : Terminal.print(text) }

        let failures = report.testCases.filter { $0.failure != nil }
        if !failures.isEmpty {
            let hint =
                "If copies of the program conflict, for example over a fixed port, use $EXAM_PORT or -jobs 1."
            throw CommandError("Some test cases could not run. \(hint)")
        }

        let suspects = report.testCases.filter {
            $0.verdict?.isPass == false || $0.findings.contains { $0.severity == .warning }
        }
        if !suspects.isEmpty, knownClient == nil {
            var flags = cluster.arguments.map { ScenarioRun.quoted($0) + " " }
            flags += programFlags.compactMap { flag in
                call.values[flag].map { "-\(flag) \(ScenarioRun.quoted($0)) " }
            }
            flags += ["value", "disable-rule"].flatMap { flag in
                call.list(flag).map { "-\(flag) \(ScenarioRun.quoted($0)) " }
            }
            let names = suspects.map(\.name).joined(separator: ",")
            note("To rerun these: fake-consul exam -only \(names) \(flags.joined())-- \(report.program)")
        }

        if knownClient == nil, exam.stateCommand.isEmpty {
            note("To also check the program's own state, add: -state COMMAND")
        }

        if reports.isEmpty {
            note("For an HTML report with a diagram of each test case, add: -report exam.html")
        }

        var verdict = report.verdict
        if let baseline {
            verdict = try report.verdict(since: baseline)
            note("Compared with the baseline report: \(verdict)")
        }

        try call.requirePass(verdict)
    }

    /// The flags that apply only to a real program, not to a simulated client.
    private static let programFlags = ["setup", "state", "jobs", "baseline-duration"]

    private static func read(_ file: String) throws -> String {
        String(decoding: try Subcommand.read(file), as: UTF8.self)
    }

    private static func list() throws {
        let rows = try Scenario.examCaseNames.map { [$0, try Scenario(examCase: $0).summary] }
        Terminal.table(rows).forEach(Terminal.print)
    }

    private static func testCases(_ call: CommandCall) throws -> [Scenario] {
        let names = call.values["only"]?.split(separator: ",").map(String.init) ?? Scenario.examCaseNames
        return try (names + call.list("also")).map { name in
            try Scenario.examCaseNames.contains(name) ? Scenario(examCase: name) : ScenarioCommand.read(name)
        }
    }

    private static func configure(_ exam: inout Exam, from call: CommandCall) throws {
        exam.setupCommand = call.values["setup"] ?? ""
        exam.stateCommand = call.values["state"] ?? ""
        exam.disabledRules = call.list("disable-rule")
        _ = try ClientRule.named(exam.disabledRules, field: "-disable-rule")
        for pair in call.list("value") {
            guard let (key, value) = pair.cut(at: "="), !key.isEmpty else {
                throw CommandError("-value: must be KEY=VALUE, not \(pair)")
            }
            exam.secondValues[key] = value
        }
    }

    private static func simulate(_ client: ClientKind, in exam: Exam) throws -> ExamReport {
        try ProgressReporter.show(Progress(total: exam.testCases.count, unit: "test case")) {
            try ExamReport(
                examining: Load(client.name, .like(client, service: "web")),
                services: ["web", "api"],
                in: exam.testCases,
                disabledRules: exam.disabledRules,
                seed: exam.seed,
                progress: $0.record
            )
        }
    }

    private static func run(_ exam: Exam) throws -> ExamReport {
        // The test cases run concurrently and in real time, so the first results say nothing about the total time.
        var progress = Progress(total: exam.testCases.count, unit: "test case")
        progress.expectedDuration = exam.expectedDuration()

        let start = ContinuousClock.now
        // After an overload, the prediction covers only the test cases that were left then.
        let state = Locked((rest: exam, since: start, completed: [ExamReport.ExamCase]()))
        return try ProgressReporter.show(progress) { reporter in
            @Sendable func predict() {
                let (rest, since, completed) = state { $0 }
                let skipped = Set(completed.filter { !$0.wasEvaluated }.map(\.name))
                reporter.expect(duration: since - start + rest.expectedDuration(skipping: skipped))
                reporter.record(completed: completed.count)
            }

            return try runHandlingSignals(exam) { testCase in
                state { $0.completed.append(testCase) }
                predict()
            } jobsChanged: { jobs in
                state { state in
                    let completed = Set(state.completed.map(\.name))
                    state.rest.testCases.removeAll { completed.contains($0.title) }
                    state.rest.jobs = jobs
                    state.since = .now
                }

                reporter.print("The machine is overloaded. Continuing with \(counted(jobs, "test case")) at a time.")
                predict()
            }
        }
    }

    /// Runs the exam on other threads while this one handles signals. Otherwise Ctrl-C would orphan the programs.
    private static func runHandlingSignals(
        _ exam: Exam,
        progress: @escaping @Sendable (ExamReport.ExamCase) -> Void,
        jobsChanged: @escaping @Sendable (Int) -> Void
    ) throws -> ExamReport {
        let loop = try EventLoop()
        let result = Locked<Result<ExamReport, any Error>?>(nil)
        let task = Task {
            do {
                let report = try await exam.run(progress: progress, jobsChanged: jobsChanged)
                result { $0 = .success(report) }
            } catch {
                result { $0 = .failure(error) }
            }

            loop.stop()
        }

        var interruption: Int32?
        let signals = SignalSource(ProgramLauncher.interrupts, on: loop) { signal in
            interruption = interruption ?? signal
            task.cancel()
        }
        loop.run()
        signals.close()

        guard interruption == nil, let result = result({ $0 }) else {
            throw CommandError.interrupted(by: interruption ?? SIGINT)
        }
        return try result.get()
    }
}
