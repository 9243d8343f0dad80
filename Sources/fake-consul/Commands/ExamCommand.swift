// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulExam
import FakeConsulLibC
import FakeConsulTracer
import Scenarios

extension Subcommand {
    static let exam = Subcommand("exam", takesCommand: true, action: ExamRunner.execute)
}

/// `fake-consul exam`.
private enum ExamRunner {
    static func execute(_ call: CommandCall) throws {
        try call.rejectArguments()
        if call.isOn("list") {
            return list()
        }

        guard let program = call.command, !program.isEmpty else { throw call.usageError("No program to test") }
        try call.rejectWithSchedule(["only", "seeds", "baseline"])

        let cluster = try cluster(for: call)
        var exam = Exam(command: program)
        exam.seed = cluster.seed ?? exam.seed
        try configure(&exam, from: call)
        try selectRuns(of: &exam, from: call)
        try ProgramRuntime.prepare(isVirtual: exam.isVirtual)
        try cluster.announceCopy(for: call)

        let reports = try ReportFiles(call, json: \ExamReport.json, html: \.html, junit: \.junit)
        let baseline = try call.values["baseline"].map { try ExamReport.baseline(parsing: Subcommand.read($0)) }

        var (report, interruption) = try run(exam, for: call, on: cluster)
        report.allowsInconclusive = call.allowsInconclusive
        report.baseline = baseline
        if reproduction != nil {
            report.notes.append("FAKE_CONSUL_SCHEDULE is set, so only that run was performed")
        }
        call.isJSON ? Terminal.print(report.json) : Terminal.printReport("\(report)")
        try reports.write(report)

        if let interruption {
            throw CommandError.interrupted(by: interruption)
        }
        guard !report.couldNotRun else { throw CommandError("The exam could not run.") }

        let note = { (text: String) in call.isJSON ? Terminal.printError(text) : Terminal.print(text) }
        if exam.state == nil {
            note("To also check the program's own state, add: -state URL")
        }
        if report.verdict.isFailure, exam.isVirtual, call.values["save"] == nil {
            note("To keep each bug as a scenario that fails until it is fixed, add: -save scenarios")
        }
        if reports.isEmpty {
            note("For an HTML report with a diagram of each test case, add: -report exam.html")
        }
        try call.requirePass(report.verdict)
    }

    /// The only schedule to run.
    private static var reproduction: String? { Environment["FAKE_CONSUL_SCHEDULE"] }

    /// Returns the command line without the flags that select runs. In real time, -jobs 1 gives it the usual ports.
    private static func commandLine(of exam: Exam, _ call: CommandCall, on cluster: ClusterOptions) -> [String] {
        let own = [
            "setup", "state", "traffic", "claim", "warm-up", "replicas", "token-rules", "value", "limit",
            "disable-rule",
        ]
        let mode = (exam.isVirtual ? [] : ["-real-time"]) + (exam.isVirtual || exam.jobs == 1 ? ["-jobs", "1"] : [])
        let flags = mode + cluster.arguments + own.flatMap { flag in call.list(flag).flatMap { ["-" + flag, $0] } }
        return ["fake-consul", "exam"] + flags + ["--"] + exam.command
    }

    private static func read(_ file: String) throws -> String {
        String(decoding: try Subcommand.read(file), as: UTF8.self)
    }

    /// The exam's own requests need a management token, also if the user's settings only enable ACLs.
    private static func cluster(for call: CommandCall) throws -> ClusterOptions {
        let cluster = try ClusterOptions(call, acl: call.values["token-rules"] == nil ? nil : "deny")
        guard let acl = cluster.settings["acl"], acl["enabled"] == .bool(true),
            acl["tokens"]?["initial_management"] == nil,
            cluster.source == nil, cluster.settings["simulation"]?["acl"] == nil
        else {
            return cluster
        }
        return try ClusterOptions(call, acl: acl["default_policy"]?.text ?? "allow")
    }

    private static func list() {
        let search = [TestCase.searchName, TestCase.searchSummary + " It needs virtual time."]
        Terminal.table(TestCase.all.map { [$0.name, $0.summary] } + [search]).forEach(Terminal.print)
    }

    private static func selectRuns(of exam: inout Exam, from call: CommandCall) throws {
        if let reproduction {
            exam.testCases = []
            exam.schedules = [("schedule", try RunSchedule(parsing: reproduction, at: "FAKE_CONSUL_SCHEDULE"))]
            return
        }

        let known = exam.testCases + [TestCase.searchName]
        if let names = call.names("only") {
            exam.testCases = names
        } else if exam.isVirtual {
            exam.testCases = known
        }
        if let name = exam.testCases.first(where: { !known.contains($0) }) {
            let hint = SpellingSuggestion.hint(for: name, among: known) ?? "; see -list"
            throw CommandError("-only: unknown test case \(GoQuote.quote(name))\(hint)")
        }

        let seeds = try call.seeds()
        let hasSearch = exam.testCases.contains(TestCase.searchName)
        guard hasSearch || seeds != nil else { return }
        guard exam.isVirtual else {
            throw CommandError("-\(hasSearch ? "only search" : "seeds"): requires virtual time")
        }
        guard hasSearch else {
            throw CommandError("-seeds: applies only to the test case search, so add that to -only")
        }

        let first = min(exam.seed, .max - Exam.defaultRuns)
        exam.searchSeeds = seeds ?? first...(first + Exam.defaultRuns - 1)
        exam.timeBudget = seeds == nil && Environment["FAKE_CONSUL_SEEDS"] == nil ? Exam.defaultTimeBudget : nil
    }

    private static func url(_ text: String, of flag: String) throws -> String {
        guard text.hasPrefix("http://") else {
            throw CommandError("-\(flag): a URL must begin with http://, as in http://localhost:8080/")
        }
        return text
    }

    private static func stateSource(_ text: String, isVirtual: Bool) throws -> Replica.StateSource? {
        guard !text.isEmpty else { return nil }
        guard !text.contains(" ") else { return .command(text) }

        if text.contains("://") || text.hasPrefix("localhost:") {
            return .url(try url(text, of: "state"))
        }
        let isOnOwnDisk = isVirtual && text.hasPrefix("/") && access(text, X_OK) != 0
        if isOnOwnDisk || text.hasPrefix("$TMPDIR/") || text.hasPrefix("${TMPDIR}/") {
            return .file(text)
        }
        guard text.contains("$") || !text.contains(where: "/.".contains) || access(text, X_OK) == 0 else {
            throw CommandError(
                "-state: \(text) is not executable. A file must be each copy's own, as in '$TMPDIR/state' with single quotes"
            )
        }
        return .command(text)
    }

    private static func configure(_ exam: inout Exam, from call: CommandCall) throws {
        exam.isVirtual = !call.isOn("real-time")
        exam.replicas = try call.integer("replicas") ?? 1
        guard Exam.replicaRange.contains(exam.replicas) else {
            throw CommandError("-replicas: must be from 1 to \(Exam.replicaRange.upperBound)")
        }

        exam.jobs = try call.integer("jobs") ?? 15 * Threads.processors
        guard exam.jobs > 0 else { throw CommandError("-jobs: must be at least 1") }
        exam.jobs = min(exam.jobs, exam.isVirtual ? TracedRun.processors : TestCase.all.count)

        if let text = call.values["warm-up"] {
            guard let warmUpTime = Duration(goText: text),
                (.seconds(1)...Duration.seconds(3_600)).contains(warmUpTime)
            else {
                throw CommandError("-warm-up: must be a duration from 1s to 1h, not \(text)")
            }
            exam.warmUpTime = warmUpTime
        }

        exam.setupCommand = call.values["setup"] ?? ""
        exam.state = try call.values["state"].flatMap { [exam] in try stateSource($0, isVirtual: exam.isVirtual) }
        exam.trafficURL = try call.values["traffic"].map { try url($0, of: "traffic") }
        exam.claim = call.values["claim"]
        guard exam.claim == nil || exam.state != nil && exam.claim != "" else {
            throw CommandError("-claim: must be a text that -state shows")
        }

        exam.tokenRules = try call.values["token-rules"].map {
            $0.hasPrefix("@") ? try read(String($0.dropFirst())) : $0
        }
        if let path = call.values["token-rules"], !path.hasPrefix("@"),
            path.hasSuffix(".hcl") || path.hasSuffix(".json")
        {
            throw CommandError("-token-rules: to read the rules from a file, pass @\(path)")
        }
        try exam.tokenRules.map { try ControlOperation.validate(tokenRules: $0, field: "-token-rules") }
        exam.disabledRules = try ClientRule.named(call.list("disable-rule"), field: "-disable-rule")
        for pair in call.list("limit") {
            guard let (name, text) = pair.cut(at: "="), let limit = Duration(goText: text), limit >= .zero,
                let rule = Exam.measuredRules.first(where: { $0.name == name })
            else {
                let names = Exam.measuredRules.map(\.name).joined(separator: ", ")
                throw CommandError("-limit: must be RULE=DURATION, not \(pair). The measured rules are: \(names)")
            }
            exam.limits[rule] = limit
        }
        for pair in call.list("value") {
            guard let (key, value) = pair.cut(at: "="), !key.isEmpty else {
                throw CommandError("-value: must be KEY=VALUE, not \(pair)")
            }
            exam.secondValues[key] = value
        }
    }

    /// Creates the folder for `-save`, so that a wrong path is rejected before the exam has run.
    private static func destination(
        _ folder: String,
        for call: CommandCall,
        on options: ClusterOptions
    ) throws -> ScenarioSaver.Destination {
        try? Files.makeDirectories(folder, mode: 0o755)
        guard Files.isDirectory(folder), access(folder, W_OK) == 0 else {
            throw CommandError("-save: cannot write to the folder \(GoQuote.quote(folder))")
        }

        // A scenario gets committed, so it only refers to production files, copies and flags with secrets.
        let hasSecrets: Bool = SecretFilter.ofEnvironment.withStandIns(options.arguments) != options.arguments
        let usesFiles = hasSecrets || ["config-file", "config-dir", "from"].contains { call.values[$0] != nil }
        return ScenarioSaver.Destination(
            folder: folder,
            cluster: try options.applied(to: Scenario("") {}),
            flags: usesFiles ? options.arguments.filter { !$0.hasPrefix("-seed=") } : []
        ) { scenario in
            let applied = usesFiles ? try options.applied(to: scenario) : scenario
            return try ProgramRuntime.settingStartTime(of: applied, for: call, isVirtual: true)
        }
    }

    /// - Returns: also the signal that has interrupted the exam.
    private static func run(
        _ exam: Exam,
        for call: CommandCall,
        on options: ClusterOptions
    ) throws -> (ExamReport, Int32?) {
        let cluster = exam.addingMachines(to: try options.applied(to: exam.cluster))
        let hasUsualPorts = exam.isVirtual || exam.jobs == 1
        let certificates = hasUsualPorts ? try ProgramCertificates(for: options) : nil
        let userDisk = UserDisk()
        defer { userDisk.removeFolders() }

        var exam = exam
        let runtime = ProgramRuntime()
        let driver: ProgramDriver
        if exam.isVirtual {
            let maxBusyTime = max(.seconds(2), exam.warmUpTime * 2)
            driver = runtime.virtualTimeDriver(for: cluster, certificates: certificates, maxBusyTime: maxBusyTime)
        } else {
            exam.variables = try certificates?.installAuthority(on: userDisk) ?? []
            let certificate = try certificates?.installForAgent(on: userDisk)
            driver = runtime.realTimeDriver(for: cluster, jobs: exam.jobs, certificate: certificate)
        }

        let saver = try call.values["save"].map { folder in
            guard exam.isVirtual else { throw CommandError("-save: requires virtual time") }

            let engine = runtime.scenarioEngine(inVirtualTimeWith: certificates)
            return ScenarioSaver(
                to: try destination(folder, for: call, on: options),
                runner: ScenarioRunner(engine, isCancelled: runtime.isCancelled)
            )
        }

        let named = TestCase.all.count { exam.testCases.contains($0.name) } + exam.schedules.count
        let total = Environment["FAKE_CONSUL_TIME"] == nil ? named + (exam.searchSeeds?.count ?? 0) : nil
        return try ProgressReporter.show(Progress(total: total, unit: "run", concurrency: exam.jobs)) { reporter in
            var output = ExamSearch.Output()
            let words = commandLine(of: exam, call, on: options)
            output.secrets = .ofEnvironment
            output.secrets.addAll(in: options.settings)
            output.secrets.addAll(inWords: words)
            output.command = ShellCommand.line(words, hiding: output.secrets)
            output.saver = saver
            output.announce = reporter.print
            output.notify = reporter.print
            output.progress = { completed, detail in
                reporter.record(completed: completed)
                reporter.describe(detail)
            }
            let search = ExamSearch(
                exam,
                output: output,
                isInterrupted: { runtime.interruption != nil },
                driver: driver
            )
            let report = try runtime.handlingSignals(search.run)
            return (report, runtime.interruption)
        }
    }
}
