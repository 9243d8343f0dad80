// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import FakeConsulTracer
import Scenarios

/// `fake-consul scenario run`.
struct ScenarioCommand: Sendable {
    private let call: CommandCall
    private let seed: UInt64?
    private let shrinks: Bool
    private let runtime: ProgramRuntime
    private let runner: ScenarioRunner
    private let isVirtual: Bool

    /// Each run of a command takes real time.
    private static let maxShrinkRunsOfCommand = 12

    static func execute(_ call: CommandCall) throws {
        if call.arguments.isEmpty {
            _ = try call.requiredArgument("the name of a scenario, or a file")
        }

        let cluster = try ClusterOptions(call)
        let rules = RuleLoader(call, cluster)
        let scenarios = try files(in: call.arguments).map(read).map { scenario in
            try cluster.checkSize(source: scenario.copyOf, datacenters: scenario.datacenters)
            return try cluster.applied(to: scenario)
        }
        try checkFlags(of: call, for: scenarios)
        for scenario in scenarios {
            // A mistake in the last file must not come after a long run.
            if scenarios.count > 1 {
                try rules.addRules(to: scenario).check(hasCommand: call.command != nil)
            }
            try cluster.announceCopy(for: call, in: scenario)
        }

        let hasProcesses = call.command == nil && scenarios.contains(where: \.startsProcesses)
        let isVirtual = hasProcesses && !call.isOn("real-time")
        if call.command != nil {
            try DefaultPort.requireFree(or: "declare the command in a program block, which runs in virtual time")
        } else if hasProcesses {
            let ofMonitor =
                "If your monitor can't page a real person, give each receiver pages = false, and pass -real-time."
            let cure = scenarios.contains(where: \.mayPage) ? ofMonitor : ProgramRuntime.realTimeCure
            try ProgramRuntime.prepare(isVirtual: isVirtual, cure: cure)
        }
        let hosts = isVirtual ? try scenarios.flatMap { try rules.addRules(to: $0).outsideHosts } : []
        let certificates = isVirtual ? try ProgramCertificates(for: cluster, hosts: hosts) : nil

        let runtime = ProgramRuntime()
        let engine = runtime.scenarioEngine(inVirtualTimeWith: certificates)
        let command = Self(
            call: call,
            seed: cluster.seed,
            shrinks: call.isOn("shrink", byDefault: call.values["seeds"] != nil),
            runtime: runtime,
            runner: ScenarioRunner(engine, isCancelled: runtime.isCancelled, loadAlertRules: rules.addRules),
            isVirtual: isVirtual
        )
        let dated = try scenarios.map { try ProgramRuntime.settingStartTime(of: $0, for: call, isVirtual: isVirtual) }
        let status = try call.values["vary"] == nil ? command.run(dated) : command.compare(dated[0])
        if let signal = runtime.interruption {
            throw CommandError.interrupted(by: signal)
        }
        throw CommandError("", status: status)
    }

    private static func checkFlags(of call: CommandCall, for scenarios: [Scenario]) throws {
        func reject(_ flags: [String], with subject: String) throws {
            if let flag = flags.first(where: { call.values[$0] != nil }) {
                throw CommandError("-\(flag): cannot be combined with \(subject)")
            }
        }

        if call.isJSON, call.command != nil || call.isOn("shrink") {
            throw CommandError("-json: a command and -shrink print their own output; use -report FILE.json")
        }
        if call.values["vary"] != nil {
            try reject(["shard", "shrink", "record"], with: "-vary")
        } else {
            try call.rejectWithSchedule(["seeds"])
        }

        if call.command != nil {
            try reject(["shard"], with: "a command")
        }
        if scenarios.contains(where: { call.command == nil ? $0.startsProcesses : $0.declaresPrograms }) {
            try reject(["record"], with: "programs or run steps")
        } else if scenarios.contains(where: \.usesAlerts) {
            try reject(["record"], with: "conditions on alerts")
        }
        if !scenarios.contains(where: { $0.usesAlerts || $0.declaresPrograms }) {
            try reject(["prometheus", "target"], with: "a scenario without Prometheus rules or programs")
        }
        if call.values["shard"] != nil, call.values["seeds"] == nil {
            throw CommandError("-shard: requires -seeds")
        }

        guard scenarios.count > 1 else { return }
        try reject(["vary", "record"] + (call.isOn("shrink") ? ["shrink"] : []), with: "several scenarios")
    }

    // MARK: Files

    /// Reads a scenario: a built-in one by its name, or a file. Names have no dots and slashes.
    static func read(_ name: String) throws -> Scenario {
        guard name.contains(".") || name.contains("/") else { return try Scenario(named: name) }
        return try Scenario(contentsOf: name)
    }

    /// Replaces each folder with the `.hcl` files in it. Its subfolders are left for the files of the programs.
    static func files(in arguments: [String]) throws -> [String] {
        try arguments.flatMap { argument -> [String] in
            guard Files.isDirectory(argument), !Scenario.names.contains(argument) else { return [argument] }

            let names = try Files.names(in: argument).filter { $0.hasSuffix(".hcl") && !$0.hasPrefix(".") }
            guard !names.isEmpty else { throw CommandError("\(argument) has no .hcl file") }
            return names.sorted().map { argument + (argument.hasSuffix("/") ? "" : "/") + $0 }
        }
        .unique
    }

    // MARK: Running

    /// Runs the scenarios, prints and writes their reports, and returns the exit status.
    private func run(_ scenarios: [Scenario]) throws -> Int32 {
        let reports = try ReportFiles(call, json: \ScenarioSuite.json, html: \.html, junit: \.junit)
        var runs: [ScenarioRun]
        if let command = call.command {
            runs = try run(scenarios, for: command) { try reports.write(ScenarioSuite($0)) }
        } else {
            runs = try runtime.handlingSignals { try zip(perform(scenarios), scenarios).map(repeatingFailure) }
        }
        for index in runs.indices {
            runs[index].allowsInconclusive = call.allowsInconclusive
        }

        let suite = ScenarioSuite(runs)
        try reports.write(suite)
        if call.isJSON {
            Terminal.print(suite.json)
        } else if runs.count > 1 {
            // The failures come last, where the reader of a log looks.
            let sorted = runs.filter(\.passed) + runs.filter { !$0.passed }
            show((sorted.map(\.description) + [suite.summary]).joined(separator: "\n\n"))
        } else if shrinks, runs[0].verdict.isFailure, call.command == nil, !runtime.isCancelled() {
            try shrink(scenarios[0], after: runs[0])
        } else {
            let recording = suite.exitStatus == 0 ? nil : call.values["record"]
            let replay = recording.map { "\n  Replay it with: fake-consul replay \($0)" } ?? ""
            show("\(runs[0])\(replay)", isError: runs[0].isAborted)
        }
        return suite.exitStatus
    }

    /// Runs a failure with programs once more, because the seed doesn't decide everything that they do.
    private func repeatingFailure(_ run: ScenarioRun, of scenario: Scenario) throws -> ScenarioRun {
        guard isVirtual, scenario.startsProcesses, run.verdict.isFailure, !runtime.isCancelled() else { return run }

        let second = try runner.run(scenario, run.settings)
        guard !runtime.isCancelled() else { return run }

        var run = run
        run.repetition = run.comparison(with: second)
        return run
    }

    /// Standard output belongs to the command, if there is one.
    private func show(_ report: String, isError: Bool = false) {
        call.command == nil && !isError ? Terminal.printReport(report) : Terminal.printErrorReport(report)
    }

    private func seed(of scenario: Scenario) -> UInt64 {
        seed ?? scenario.seed ?? 1
    }

    private func perform(_ scenarios: [Scenario]) throws -> [ScenarioRun] {
        if let seeds = try call.seeds() {
            return try search(scenarios, in: seeds)
        }

        let variables = SearchVariables.current.get().ignoring(["FAKE_CONSUL_SEED"])
        let perform = { @Sendable (job: (index: Int, seed: UInt64)) throws -> ScenarioRun in
            let scenario = scenarios[job.index]
            let settings = try variables.settings(orSeed: job.seed)
            var run =
                try call.values["record"].map {
                    try scenario.run(settings, recording: $0, isCancelled: runtime.isCancelled)
                }
                ?? runner.run(scenario, settings)
            run.notes = variables.reproductionNote.map { [$0] } ?? []
            return run
        }
        let jobs = scenarios.indices.flatMap { index in
            defaultSeeds(of: scenarios[index]).map { (index: index, seed: $0) }
        }
        guard jobs.count > 1 || scenarios[0].startsProcesses else { return [try perform(jobs[0])] }

        let memory = scenarios.map(\.minimumMemory).max() ?? 0
        let progress = Self.progress(total: jobs.count, unit: jobs.count > scenarios.count ? "run" : "scenario")
        let runs = try ProgressReporter.show(progress) {
            try Parallel.map(jobs, bytesEach: memory, progress: $0.record, perform)
        }
        return scenarios.indices.map { index in
            let own = zip(jobs, runs).filter { $0.0.index == index }.map(\.1)
            var run = own.first(where: \.verdict.isFailure) ?? own.first { !$0.passed } ?? own[0]
            if own.count > 1, run.passed {
                run.notes.append(
                    "It passed with \(own.count) seeds, whose steps fall at different moments between two scrapes."
                )
            }
            return run
        }
    }

    /// With rule files, one seed could pass by the luck of its timing.
    private func defaultSeeds(of scenario: Scenario) -> ClosedRange<UInt64> {
        let isChosen = (seed ?? scenario.seed) != nil || Environment["FAKE_CONSUL_SCHEDULE"] != nil
        let isSlow = call.command != nil || scenario.startsProcesses && !isVirtual
        return isChosen || isSlow || !scenario.hasRuleFiles
            ? seed(of: scenario)...seed(of: scenario) : Scenario.scrapeSeeds
    }

    private func shrink(_ scenario: Scenario, after run: ScenarioRun) throws {
        Terminal.printErrorReport("\(run)\n\nShrinking to the smallest scenario that still fails...\n")
        let smallest = try ProgressReporter.show(Progress(total: nil, unit: "attempt")) { reporter in
            try runtime.handlingSignals { scenario.minimized(from: run, with: runner, progress: reporter.record) }
        }
        let text = run.text(of: smallest)
        Terminal.print(String(text.dropLast()))
        SecretFilter.note(onStandInsIn: text).map(Terminal.printError)
        if isatty(STDOUT_FILENO) == 1 {
            Terminal.printError("\nTo save it: \(run.command) -shrink > shrunk.hcl")
        }
    }

    // MARK: Many seeds

    /// Runs the scenario with each value of the `-vary` fields, prints a table of the results, and returns the status.
    private func compare(_ scenario: Scenario) throws -> Int32 {
        let reports = try ReportFiles(call, json: \ScenarioComparison.json, html: \.html, junit: \.junit)
        let seeds = try call.seeds() ?? defaultSeeds(of: scenario)
        let variations = try call.list("vary").map { text in
            if text.hasPrefix("seed=") {
                throw CommandError("-vary: use -seeds to run several seeds")
            }
            if !scenario.copyOf.isEmpty, text.hasPrefix("servers=") || text.hasPrefix("clients=") {
                throw CommandError("-vary: a copy has the agents of its source")
            }

            do {
                return try Variation(text, in: scenario)
            } catch {
                throw CommandError("-vary: \(error)")
            }
        }

        let count = try ScenarioComparison.runCount(variations, seeds: seeds)
        let hasHTML = reports.hasHTML
        let perform = { @Sendable in
            try ScenarioComparison(scenario, variations, seeds: seeds, $0, keepsReports: hasHTML, progress: $1)
        }

        var comparison: ScenarioComparison
        var commandError: (any Error)?
        if let command = call.command {
            let execution = ScenarioComparison.Execution.withCommand { scenario, settings in
                var run: ScenarioRun?
                do {
                    run = commandError == nil ? try execute(scenario, for: command, settings) { run = $0 } : nil
                } catch {
                    commandError = error
                }
                run.map { show($0.summary) }
                return run
            }
            comparison = try perform(execution) { _ in }
        } else {
            comparison = try ProgressReporter.show(Self.progress(total: count, unit: "run")) { reporter in
                try runtime.handlingSignals { try perform(.parallel(runner), reporter.record) }
            }
        }

        comparison.allowsInconclusive = call.allowsInconclusive
        try reports.write(comparison)
        if let commandError {
            throw commandError
        }

        let status = comparison.exitStatus
        if call.isJSON {
            Terminal.print(comparison.json)
            return status
        }

        if seeds.count > 1 {
            show("Median (worst) of \(seeds.count) seeds:")
        }

        show(Terminal.table(comparison.table).joined(separator: "\n"))
        show("Clusters ran with \(comparison.timing).")
        return status
    }

    /// Searches one scenario after the other, each on all cores.
    private func search(_ scenarios: [Scenario], in seeds: ClosedRange<UInt64>) throws -> [ScenarioRun] {
        let searches = try scenarios.map { try ScenarioSearch($0, searchOptions(for: $0, in: seeds)) }
        let count = searches[0].engine.runCount
        var runs = try ProgressReporter.show(Self.progress(total: count.map { $0 * searches.count }, unit: "seed")) {
            reporter in
            try searches.enumerated().map { index, search in
                if searches.count > 1 {
                    reporter.describe(scenarios[index].source.name)
                }
                return try search.runOnAllCores(with: runner) { reporter.record(completed: index * (count ?? 0) + $0) }
            }
        }

        if let recording = call.values["record"] {
            _ = try scenarios[0].run(runs[0].settings, recording: recording, isCancelled: runtime.isCancelled)
        }
        for (index, search) in searches.enumerated() where runs[index].passed && runs[index].searchVerdict == nil {
            let passed = search.engine.snapshot.passedCount
            guard passed > 1, !call.isJSON else { continue }

            let note = "All \(passed) seeds passed. Each expectation shows its worst run."
            searches.count == 1 ? Terminal.print(note) : runs[index].notes.append(note)
        }
        return runs
    }

    private func searchOptions(for scenario: Scenario, in range: ClosedRange<UInt64>) throws -> SeedSearch.Options {
        let bounds = (Int(range.lowerBound), Int(range.upperBound))
        let shard = call.values["shard"]
        let part = shard.map { Self.numbers($0, around: "/") } ?? (1, 1)
        guard let part, part.0 >= 1, part.0 <= part.1 else {
            throw CommandError("-shard: must be INDEX/COUNT, such as 3/20, not \(shard ?? "")")
        }

        let seeds = stride(from: bounds.0 + part.0 - 1, through: bounds.1, by: part.1)
        let count = (bounds.1 - bounds.0 + part.1 - part.0 + 1) / part.1
        guard count > 0 else { throw CommandError("-shard: this shard has no seeds") }

        var options = try SeedSearch.Options(seeds: seeds.lazy.map { UInt64($0) })
        options.shard = .init(index: part.0 - 1, count: part.1)
        options.shrinkBudget = shrinks ? runner.shrinkBudget(for: scenario) ?? options.shrinkBudget : 0
        return options
    }

    /// Returns the progress of many runs. In a debug build, it recommends a release build if they take long.
    private static func progress(total: Int?, unit: String) -> Progress {
        var progress = Progress(total: total, unit: unit)
        #if DEBUG
        progress.hint = """
            This is a debug build. A release build is several times faster: run bin/build-release once,
            which takes up to 15 minutes. bin/fake-consul then uses it.
            """
        #endif
        return progress
    }

    private static func numbers(_ text: String, around separator: String) -> (Int, Int)? {
        let parts = text.split(separator: separator, omittingEmptySubsequences: false).map { Int($0) }
        guard parts.count == 2,
            let first = parts[0],
            let last = parts[1],
            first >= 0,
            last < Int.max / 2
        else {
            return nil
        }

        return (first, last)
    }

    // MARK: With a command

    /// Runs the command with one scenario and seed at a time, because its runs may share ports and files.
    ///
    /// - Parameter onError: gets the results so far before an error, such as an interrupt, is thrown.
    private func run(
        _ scenarios: [Scenario],
        for command: [String],
        onError: ([ScenarioRun]) throws -> Void
    ) throws -> [ScenarioRun] {
        var runs: [ScenarioRun] = []
        for scenario in scenarios {
            var options = try SeedSearch.Options(seeds: call.seeds() ?? seed(of: scenario)...seed(of: scenario))
            options.shrinkBudget = shrinks ? Self.maxShrinkRunsOfCommand : 0
            let search = try ScenarioSearch(scenario, options, command: command)
            try search.perform { settings in
                let run = try execute(scenario, for: command, settings) { try onError(runs + [$0]) }
                guard search.engine.runCount != 1 || settings.isRerun else { return run }

                let passedWithoutFaults = run.settings.schedule.faults == [] && run.failures.isEmpty
                let result = passedWithoutFaults ? "No failure without random faults (seed \(run.seed))" : run.summary
                Terminal.printErrorReport(result, after: settings.isRerun ? "Shrinking: " : "")
                return run
            }
            runs.append(try search.result())
        }
        return runs
    }

    private func execute(
        _ scenario: Scenario,
        for command: [String],
        _ settings: RunSettings,
        onError: (ScenarioRun) throws -> Void
    ) throws -> ScenarioRun {
        let whole = scenario.adding(command: command)
        try whole.checkOutsideCallsInRealTime()
        let withAlertRules = try runner.withAlertRules(scenario, settings)

        var arguments = ["-dev", "-http-port=0", "-sim-seed=\(settings.schedule.seed)", "-hcl=" + scenario.settings]
        for (name, value) in whole.simulationSettings.members {
            arguments.append("-sim-\(String(name.map { $0 == "_" ? "-" : $0 }))=\(value.text)")
        }

        if let recording = call.values["record"] {
            arguments.append("-sim-record=" + recording)
        }

        var flags = try AgentFlags(parsing: arguments)
        flags.detectsJSON = true
        let run = UserCommandRun(command, in: try AgentCommand.start(flags))
        run.hasTimeLimit = true
        run.keepsOutput = call.values["report"] != nil
        do {
            try run.run(withAlertRules, settings)
        } catch {
            try run.scenarioRun.map(onError)
            throw error
        }

        guard let result = run.scenarioRun else { throw CommandError("the scenario did not finish") }
        return result
    }
}
