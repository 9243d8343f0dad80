// SPDX-License-Identifier: MIT

import FakeConsulTestSupport

@testable import FakeConsul
@testable import FakeConsulExam
@testable import Scenarios

/// An exam of a `ScriptedProgram`. Its clock is always virtual, even if `exam.isVirtual` selects the smaller budget.
///
/// It runs one job while the test blocks, so its closures are never called concurrently.
struct ScriptedExam: @unchecked Sendable {
    var exam = Exam(command: ["program"])
    var output = ExamSearch.Output()
    /// Nil for a client agent for each replica, and a single server, which is the cheapest to simulate.
    var datacenters: String?
    var configuration = ""
    /// The keys that each cluster has before the program starts.
    var keys = ["color": "blue"]
    var prepare: (EmbeddedTestbed) throws -> Void = { _ in }
    /// The command of `-setup`, which must exit.
    var setup: (ScriptedProgram) -> Void = { $0.exit(0) }
    /// Called when a start of the program has ended.
    var remarks: () -> RunRemarks = { RunRemarks() }
    /// Must be true if `remarks` has gaps.
    var hasGaps = false
    let isInterrupted = Locked(false)
    let main: (ScriptedProgram) -> Void

    init(_ testCases: [String], showsState: Bool = false, _ main: @escaping (ScriptedProgram) -> Void) {
        expectEqual(Set(testCases).subtracting(exam.testCases), [])
        exam.testCases = testCases
        exam.state = showsState ? .command("state") : nil
        exam.shrinkBudget = 0
        self.main = main
    }

    func run() throws -> ExamReport {
        try makeSearch().run()
    }

    /// Runs the schedule in a finding's command.
    func reproduce(_ finding: ExamReport.Finding) throws -> ExamReport {
        let text = try require(finding.cause).command.split(separator: "'")[1]
        var script = self
        script.exam.testCases = []
        script.exam.schedules = [("schedule", try RunSchedule(parsing: String(text), at: ""))]
        return try script.run()
    }

    /// Runs the default search, and interrupts it at its first finding.
    func searchForAFinding() throws -> ExamReport {
        var script = self
        script.exam.searchSeeds = 1...Exam.defaultRuns
        script.output.announce = { _ in isInterrupted { $0 = true } }
        return try script.run()
    }

    /// Runs a scenario whose programs are this script.
    func run(_ scenario: Scenario) throws -> ScenarioRun {
        let driver = try makeDriver(for: scenario.settings, in: shape)
        let engine = ScenarioRunner.Engine(isVirtual: true, jobs: 1) { _ in driver }
        return try ScenarioRunner(engine).run(scenario, RunSettings(seed: 1))
    }

    private func makeSearch() throws -> ExamSearch {
        var cluster = exam.cluster
        cluster.datacenters = shape
        let driver = try makeDriver(for: configuration, in: exam.addingMachines(to: cluster).datacenters)
        return ExamSearch(exam, output: output, isInterrupted: { isInterrupted { $0 } }, driver: driver)
    }

    private var shape: String { datacenters ?? "dc1=1+\(exam.replicas)" }

    private func makeDriver(for configuration: String, in shape: String) throws -> ProgramDriver {
        var settings = try EmbeddedTestbed.configuration(configuration, simulation: ["datacenters": .string(shape)])
        settings.vacateLocalhost()

        return { [settings] _, seed, begin in
            // Unlike a real program, no script reads the agents' logs and metrics.
            let testbed = EmbeddedTestbed(settings, seed: seed, isObserved: false)
            defer { testbed.cancelTimers() }

            testbed.journal.assumeNoSockets()
            testbed.socketNetwork.startDNS()
            for (key, value) in keys.sorted(by: <) {
                testbed.write("PUT", "/v1/kv/" + key, value, at: 0)
            }
            try prepare(testbed)

            var isDone = false
            let abort = begin(ScriptedHost(self, on: testbed)) { isDone = true }
            _ = testbed.advance(within: .seconds(86_400)) { isDone }
            abort("the run has not ended within a day")
            return remarks()
        }
    }
}

private final class ScriptedHost: ProgramHost {
    let testbed: Testbed
    var hasGaps: Bool { script.hasGaps }
    let encounters: [LimitationEncounter] = []
    let disks: any MachineDisks = UserDisk()

    private let script: ScriptedExam
    private let network: ClientNetwork
    /// The latest start on each agent's machine.
    private var programs: [Int: ScriptedProgram] = [:]

    init(_ script: ScriptedExam, on testbed: EmbeddedTestbed) {
        self.script = script
        self.testbed = testbed
        network = testbed.socketNetwork
    }

    func environment(at agent: Int) -> [String] {
        []
    }

    func start(_ launch: ProgramLaunch) -> any ProgramHandle {
        let command = ScriptedProgram(launch, on: testbed, network)
        command.after(0) { [self] in
            switch launch.role {
            case .program:
                programs[launch.agent] = command
                script.main(command)
            case .setup:
                script.setup(command)
            case .state:
                let state = programs[launch.agent]?.state()
                launch.onExit(state == nil ? 7 : 0, state ?? "")
            }
        }
        return command
    }

    func fetch(_ request: ProbeRequest, at agent: Int, completion: @escaping (ProbeResult) -> Void) {
        (testbed as? EmbeddedTestbed)?.fetch(request, at: agent, completion: completion)
    }

    func serve(at host: String, _ handler: @escaping RequestHandler) throws -> String {
        throw FakeConsulError("an exam has no receivers")
    }

    func terminateAll(_ done: @escaping () -> Void) {
        for program in programs.values {
            program.kill()
        }
        testbed.after(.zero, done)
    }
}

/// Runs test cases with a scripted program.
func examine(
    _ testCases: String...,
    showsState: Bool = false,
    main: @escaping (ScriptedProgram) -> Void
) throws -> ExamReport {
    try ScriptedExam(testCases, showsState: showsState, main).run()
}

extension ExamReport {
    /// The names of the violated rules, or else the verdict, followed by the rules that have a warning.
    var outcome: String {
        let names = findings.map { ($0.severity == .warning ? "warning: " : "") + $0.rule.name }
        return ((verdict.isFailure ? [] : [verdict.name]) + names).joined(separator: ", ")
    }

    func measurement(of rule: ClientRule) throws -> Duration {
        try require(measurements.first { $0.rule == rule }, description).time
    }
}

/// - Parameter text: a part of the report in JSON.
func expectOutcome(
    _ report: ExamReport,
    _ outcome: String,
    saying text: String = "",
    file: StaticString = #filePath,
    line: Int = #line
) {
    expectEqual(report.outcome, outcome, report.description, in: file, at: line)
    expect(text.isEmpty || report.json.contains(text), "\(text) is not in:\n\(report)", in: file, at: line)
}
