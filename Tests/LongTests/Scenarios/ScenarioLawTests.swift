// SPDX-License-Identifier: MIT

import FakeConsulTestSupport
import Foundation
import Testing

@testable import FakeConsul
@testable import FakeConsulHarness
@testable import Scenarios
@testable import fake_consul

/// A scenario means what its file says: nothing but the file's own fields and its seed decides a result.
struct ScenarioLawTests {
    /// The files in `Examples/chaos/published` need the programs of others, and the two monitors have no steps.
    private static let examples: [String] = ["Examples/chaos", "Examples/alerts"].flatMap { folder in
        let names = (try? FileManager.default.contentsOfDirectory(atPath: SourceFile.path(of: folder))) ?? []
        return names.filter { $0.hasSuffix(".hcl") && $0 != "monitor.hcl" }.sorted().map { folder + "/" + $0 }
    }

    /// Without namespaces, a seed may not repeat.
    private static let canRunExamples =
        TestSystem.permitsNamespaces
        && ["python3", "promtool", "prometheus-alertmanager"].allSatisfy(TestSystem.hasProgram)

    @Test(arguments: Scenario.names)
    func builtInScenario_followsTheLaws(name: String) throws {
        try Laws(Scenario(named: name), seed: Effort.seeds(1).lowerBound).check()
    }

    @Test(.enabled(if: canRunExamples, "needs namespaces, Python and Prometheus"), arguments: examples)
    func example_followsTheLaws(path: String) throws {
        var laws = try Laws(Scenario(contentsOf: SourceFile.path(of: path)), seed: Effort.seeds(1).lowerBound)
        laws.isExact = path != "Examples/alerts/prometheus.hcl"
        try laws.check()
    }

    @Test(arguments: Effort.seeds(60))
    func randomScenario_followsTheLaws(seed: UInt64) throws {
        var generator = RandomScenario(seed: seed)
        try Laws(Scenario(parsing: generator.file()), seed: seed).check()
    }
}

/// The checks of one scenario with one seed.
private struct Laws {
    /// False to compare only the verdicts. Two runs of a real Prometheus can differ by milliseconds.
    var isExact = true

    private let scenario: Scenario
    private let settings: RunSettings
    private let engine: ScenarioRunner.Engine
    private let runner: ScenarioRunner

    init(_ scenario: Scenario, seed: UInt64) throws {
        let runtime = ProgramRuntime()
        let rules = try RuleLoader(CommandCall(), ClusterOptions(CommandCall()))
        self.scenario = scenario
        settings = RunSettings(seed: seed)
        engine = .init(isVirtual: true, jobs: 1) { runtime.virtualTimeDriver(for: $0, certificates: nil) }
        runner = ScenarioRunner(engine, loadAlertRules: rules.addRules)
    }

    func check() throws {
        let run = try runner.run(scenario, settings)
        // A step can be impossible, such as the crash of a leader while there is none.
        guard run.record.history.ending != .abort else { return expect(run.problem?.reason ?? "", hasPrefix: "step ") }

        var timed = scenario
        timed.duration = run.duration
        let context = "\(timed.text)\n\(run)"
        checkNaiveJudge(on: run.record, context)

        if scenario.duration == nil {
            let other = try runner.run(timed, settings)
            expectEqual(results(of: other), results(of: run), "writing the end has changed a result of\n" + context)
            expectEqual(other.verdict.name, run.verdict.name, context)
            expect(other.traceHash == run.traceHash || !isExact, "writing the end has changed the trace of\n" + context)
        }

        for index in scenario.expectations.indices where scenario.expectations.count > 1 {
            var alone = timed
            alone.expectations = [scenario.expectations[index]]
            let result = try results(of: runner.run(alone, settings))
            expectEqual(result, [results(of: run)[index]], "an expectation depends on the others in\n" + context)
        }
        guard isExact else { return }

        let (usual, dense) = try (series(samplingEveryEvent: false), series(samplingEveryEvent: true))
        for (name, samples) in usual {
            expect(dense[name] == samples, "further samples have changed the series of \(name) in\n" + context)
        }
    }

    private func results(of run: ScenarioRun) -> [String] {
        run.checks.map { isExact ? "\($0.verdict) \($0.failedAt.map { "at \($0)" } ?? "")" : $0.verdict.name }
    }

    private func checkNaiveJudge(on run: FinishedRun, _ context: String) {
        var history = run.history
        for case (let index, .series(var series)) in history.observations {
            series.gaps = []
            series.openRequests = []
            history.observations[index] = .series(series)
        }

        for (index, real) in Judge.judge(run.resolved, by: history).enumerated() {
            guard run.resolved.expectations[index] != nil else { continue }

            let naive = NaiveJudge(index, of: run.resolved, by: history)?.result ?? .open
            let message = "the naive result of expectation \(index + 1) is \(naive), but not \(real.verdict), in\n"
            switch real.verdict {
            case .passed: expectEqual(naive, .passed, message + context)
            case .failed: expectEqual(naive, .failed, message + context)
            case .inconclusive(let reason):
                // The naive judge needs no evidence for a pass, and doesn't know that an open outage may go on.
                let isOpenOutage = reason.contains("an outage has lasted")
                expect(naive != .failed || isOpenOutage, message + context)
                expect(naive == .open || isOpenOutage || !reason.hasPrefix("undecided"), message + context)
            }
        }
    }

    /// Runs the scenario, and returns the samples of its conditions.
    private func series(samplingEveryEvent isDense: Bool) throws -> [String: Series.Samples] {
        let scenario = try runner.withAlertRules(scenario, settings)
        let result = Locked<FinishedRun?>(nil)

        if scenario.startsProcesses {
            _ = Threads.map([0]) { [engine, settings] job in
                try? engine.driver(scenario)(job, settings.schedule.seed) { host, done in
                    let context = ProgramSet.Context(host: host, done: done)
                    let running = try? scenario.start(settings, with: context) { run in result { $0 = run } }
                    running?.sampleEveryEvent(if: isDense)
                    return { running?.abort(because: $0 ?? "") }
                }
            }
        } else {
            let testbed = try scenario.makeTestbed(seed: settings.schedule.seed)
            defer { testbed.cancelTimers() }
            let running = try scenario.start(on: testbed, settings) { run in result { $0 = run } }
            running.sampleEveryEvent(if: isDense)
            _ = testbed.advance(within: Scenario.durationRange.upperBound) { running.isOver && result { $0 != nil } }
        }

        let history = try require(result { $0 }).history
        var all = history.triggers.mapValues(\.samples)
        for case (let index, .series(let series)) in history.observations {
            all[scenario.expectations[index].text] = series.samples
        }
        return all
    }
}

extension RunningScenario {
    /// From the scenario's start on, reports a change at each moment at which anything happens.
    fileprivate func sampleEveryEvent(if isWanted: Bool) {
        guard isWanted, let world = testbed.driver as? EmbeddedWorld else { return }
        guard hasBegun else { return after(.milliseconds(1)) { [unowned self] in sampleEveryEvent(if: true) } }

        let evaluate = observer.onChange
        observer.watchedData = .all
        observer.watchesRequests = true
        observer.onChange = { [unowned self] in
            evaluate()
            if !hasEnded, let next = world.nextEvent {
                after(next - world.now) { [unowned self] in changed() }
            }
        }
        changed()
    }
}
