// SPDX-License-Identifier: MIT

import FakeConsul
import FakeConsulLibC
import Scenarios

extension Subcommand {
    static let scenarios = [runScenario, listScenarios, showScenario, validateScenarios, scenarioSchema]

    static let scenario = group("scenario", subcommands: scenarios)

    private static let runScenario: Subcommand = Subcommand(
        "scenario run",
        takesCommand: true,
        action: ScenarioCommand.execute
    )

    private static let listScenarios: Subcommand = Subcommand("scenario list") { call in
        try call.rejectArguments()
        let rows = try Scenario.names.map { [$0, try Scenario(named: $0).summary] }
        Terminal.table(rows).forEach(Terminal.print)
    }

    private static let showScenario: Subcommand = Subcommand("scenario show") { call in
        let name = try call.requiredArgument("the name of a scenario")
        let file = try Scenario.file(named: name)
        Terminal.print(String(file.dropLast()))
    }

    private static let validateScenarios: Subcommand = Subcommand("scenario validate") { call in
        guard !call.arguments.isEmpty else { throw CommandError("Expected at least one scenario file") }

        let cluster = try ClusterOptions(call)
        var errors: [String] = []
        for file in call.arguments {
            do {
                try cluster.applied(to: ScenarioCommand.read(file)).check()
            } catch {
                errors.append("\(error)")
            }
        }

        if !errors.isEmpty {
            throw CommandError(errors.joined(separator: "\n"))
        }

        Terminal.print(call.arguments.count == 1 ? "The scenario is valid." : "The scenarios are valid.")
    }

    private static let scenarioSchema: Subcommand = Subcommand("scenario schema") { call in
        try call.rejectArguments()
        Terminal.print(Scenario.schema)
    }
}

enum ScenarioCommand {
    /// Each run of a command takes real time.
    private static let maxShrinkRunsOfCommand = 12

    fileprivate static func execute(_ call: CommandCall) throws {
        var scenario = try read(try call.requiredArgument("the name of a scenario, or a file"))
        let cluster = try ClusterOptions(call)
        try cluster.checkSize(source: scenario.copyOf, datacenters: scenario.datacenters)
        scenario = try cluster.applied(to: scenario)
        try cluster.announceCopy(for: call, in: scenario)
        if call.isJSON, call.command != nil || call.isOn("shrink") {
            throw CommandError("-json: a command and -shrink print their own output; use -report FILE.json")
        }

        let seed = cluster.seed ?? scenario.seed ?? 1
        if call.values["vary"] != nil {
            return try compare(scenario, seed: seed, call)
        }

        try call.rejectWithSchedule(["seeds"])
        let reports = try ReportFiles(call, json: \ScenarioRun.json, html: \.html, junit: \.junit)
        let recording = call.values["record"]
        var run: ScenarioRun
        let shrinks = call.values["shrink"] == nil ? call.values["seeds"] != nil : call.isOn("shrink")
        if let command = call.command {
            if call.values["shard"] != nil {
                throw CommandError("-shard: cannot be combined with a command")
            }

            var options = try SeedSearch.Options(seeds: call.seeds() ?? seed...seed)
            options.shrinkBudget = shrinks ? maxShrinkRunsOfCommand : 0
            run = try search(scenario, for: command, options, recording: recording)
        } else if let seeds = try call.seeds() {
            let found = try searchSeeds(scenario, in: seeds, shrinks: shrinks, call)
            run = recording == nil ? found : try scenario.run(found.settings, recording: recording)
            run.searchVerdict = found.searchVerdict
            run.notes = found.notes
        } else {
            if call.values["shard"] != nil {
                throw CommandError("-shard: requires -seeds")
            }
            let variables = SearchVariables.current.get().ignoring(["FAKE_CONSUL_SEED"])
            run = try scenario.run(variables.settings(orSeed: seed), recording: recording)
            run.notes = variables.reproductionNote.map { [$0] } ?? []
        }

        run.allowsInconclusive = call.allowsInconclusive
        try reports.write(run)
        if call.isJSON {
            Terminal.print(run.json)
            throw CommandError("", status: status(of: run))
        }

        // Standard output belongs to the command, if there is one.
        let usesOutput = call.command == nil && !run.isAborted
        func show(_ report: String) {
            usesOutput ? Terminal.print(report) : Terminal.printError(report)
        }

        if status(of: run) == 0 {
            return show("\(run)")
        }

        if shrinks, run.verdict.isFailure, call.command == nil {
            Terminal.printError("\(run)\n\nShrinking to the smallest scenario that still fails...\n")
            scenario = ProgressReporter.show(Progress(total: nil, unit: "attempt")) {
                scenario.minimized(from: run, progress: $0.record)
            }
            Terminal.print(String(scenario.text.dropLast()))
            if isatty(STDOUT_FILENO) == 1 {
                Terminal.printError("\nTo save it: \(run.command) -shrink > shrunk.hcl")
            }
            throw CommandError("", status: status(of: run))
        }

        let replay = recording.map { "\n  Replay it with: fake-consul replay \($0)" } ?? ""
        show("\(run)\(replay)")
        throw CommandError("", status: status(of: run))
    }

    private static func status(of run: ScenarioRun) -> Int32 {
        run.isAborted ? 1 : run.verdict.exitStatus(allowingInconclusive: run.allowsInconclusive)
    }

    /// Reads a scenario: a built-in one by its name, or a file. Names have no dots and slashes.
    static func read(_ name: String) throws -> Scenario {
        guard name.contains(".") || name.contains("/") else { return try Scenario(named: name) }
        return try Scenario(parsing: String(decoding: Subcommand.read(name), as: UTF8.self), name: name)
    }

    // MARK: Many seeds

    /// Runs the scenario with each value of the `-vary` fields, and prints a table of the results.
    private static func compare(_ scenario: Scenario, seed: UInt64, _ call: CommandCall) throws {
        for flag in ["shard", "shrink", "record"] where call.values[flag] != nil {
            throw CommandError("-\(flag): cannot be combined with -vary")
        }

        if call.command != nil {
            throw CommandError("-vary: cannot be combined with a command")
        }

        let reports = try ReportFiles(call, json: \ScenarioComparison.json)
        let seeds = try call.seeds() ?? seed...seed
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
        let comparison = try ProgressReporter.show(progress(total: count, unit: "run")) {
            try ScenarioComparison(scenario, variations, seeds: seeds, progress: $0.record)
        }

        try reports.write(comparison)
        let status = comparison.verdict.exitStatus(allowingInconclusive: call.allowsInconclusive)
        if call.isJSON {
            Terminal.print(comparison.json)
            throw CommandError("", status: status)
        }

        if seeds.count > 1 {
            Terminal.print("Median (worst) of \(seeds.count) seeds:")
        }

        Terminal.table(comparison.table).forEach(Terminal.print)
        Terminal.print("Clusters ran with \(comparison.timing).")
        throw CommandError("", status: status)
    }

    private static func searchSeeds(
        _ scenario: Scenario,
        in range: ClosedRange<UInt64>,
        shrinks: Bool,
        _ call: CommandCall
    ) throws -> ScenarioRun {
        let bounds = (Int(range.lowerBound), Int(range.upperBound))
        let shard = call.values["shard"]
        let part = shard.map { numbers($0, around: "/") } ?? (1, 1)
        guard let part, (1...part.1).contains(part.0) else {
            throw CommandError("-shard: must be INDEX/COUNT, such as 3/20, not \(shard ?? "")")
        }

        let seeds = stride(from: bounds.0 + part.0 - 1, through: bounds.1, by: part.1)
        let count = (bounds.1 - bounds.0 + part.1 - part.0 + 1) / part.1
        guard count > 0 else { throw CommandError("-shard: this shard has no seeds") }

        var options = try SeedSearch.Options(seeds: seeds.lazy.map { UInt64($0) })
        options.shard = .init(index: part.0 - 1, count: part.1)
        options.shrinkBudget = shrinks ? options.shrinkBudget : 0
        let search = try ScenarioSearch(scenario, options)
        let run = try ProgressReporter.show(progress(total: search.engine.runCount, unit: "seed")) {
            try search.runOnAllCores(progress: $0.record)
        }

        let passed = search.engine.snapshot.passedCount
        if run.passed, run.searchVerdict == nil, passed > 1, !call.isJSON {
            Terminal.print("All \(passed) seeds passed. Last run:")
        }

        return run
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

    // MARK: Real time

    /// Runs the command with one seed at a time, because its runs may share ports and files.
    private static func search(
        _ scenario: Scenario,
        for command: [String],
        _ options: SeedSearch.Options,
        recording: String?
    ) throws -> ScenarioRun {
        let search = try ScenarioSearch(scenario, options, command: command)
        try search.perform { settings in
            let run = try execute(scenario, for: command, settings, recording: recording)
            guard search.engine.runCount != 1 || settings.isRerun else { return run }

            let passedWithoutFaults = run.settings.schedule.faults == [] && run.failures.isEmpty
            let result = passedWithoutFaults ? "No failure without random faults (seed \(run.seed))" : run.summary
            Terminal.printError((settings.isRerun ? "Shrinking: " : "") + result)
            return run
        }
        return try search.result()
    }

    private static func execute(
        _ scenario: Scenario,
        for command: [String],
        _ settings: RunSettings,
        recording: String?
    ) throws -> ScenarioRun {
        var arguments = ["-dev", "-http-port=0", "-sim-seed=\(settings.schedule.seed)", "-hcl=" + scenario.settings]
        for (name, value) in scenario.simulationSettings.members {
            arguments.append("-sim-\(String(name.map { $0 == "_" ? "-" : $0 }))=\(value.text)")
        }

        if let recording {
            arguments.append("-sim-record=" + recording)
        }

        let run = UserCommandRun(command, in: try AgentCommand.start(AgentFlags(parsing: arguments)))
        run.exitTimeout = scenario.convergenceTimeout
        try run.run(scenario, settings)

        guard let result = run.scenarioRun else { throw CommandError("the scenario did not finish") }
        return result
    }
}
