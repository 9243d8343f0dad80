// SPDX-License-Identifier: MIT

import FakeConsul

/// Performs the runs of an `OutageTest`.
///
/// Each seed first runs the healthy cluster. That run shows when the outages must begin, and it is their control run.
struct OutageRunner: Sendable {
    /// The outages with the same setup share their healthy run.
    private struct Setup: Hashable {
        let seed: UInt64
        let hasTokens: Bool

        init(of outage: Outage, seed: UInt64) {
            self.seed = seed
            hasTokens = outage.changesTokens
        }
    }

    /// The results of a healthy run that the outages use.
    private struct Baseline {
        let control: ControlRun
        let worstMoment: Duration
        let pause: Duration
    }

    let targets: Outage.Targets
    let deadline: Duration
    let warmUp: Duration
    private let monitor: Scenario
    private let runner: ScenarioRunner
    private var baselines: [Setup: Baseline] = [:]
    private let progress: @Sendable (Int) -> Void
    private let finishedCount = Locked(0)

    /// A silence is hardest to keep if the monitor looks this soon after the event has begun.
    private static let shortestWait = Duration.seconds(1)

    /// - Parameters:
    ///   - warmUp: nil for the monitor's default warm-up.
    ///   - progress: gets the number of finished runs.
    init(
        _ monitor: Scenario,
        deadline: Duration,
        warmUp: Duration?,
        with runner: ScenarioRunner,
        progress: @escaping @Sendable (Int) -> Void
    ) throws {
        self.monitor = monitor
        self.deadline = deadline
        self.warmUp = warmUp ?? monitor.defaultWarmUp
        self.runner = runner
        self.progress = progress
        targets = try Outage.targets(in: monitor)
    }

    /// Returns the longest time for which the monitor can't notice an outage, in the healthy runs so far.
    func pause(for outage: Outage) -> Duration {
        baselines.filter { $0.key.hasTokens == outage.changesTokens }.values.map(\.pause).max() ?? .zero
    }

    /// Runs each outage with its seeds.
    mutating func rows(_ outages: [(outage: Outage, seeds: ClosedRange<UInt64>)]) throws -> [OutageTest.Row] {
        let jobs = outages.flatMap { outage, seeds in seeds.map { (outage: outage, seed: $0) } }
        let healthy = try runHealthyCluster(for: jobs)
        let others = jobs.filter { !$0.outage.isHealthy }
        let runs = try Parallel.map(others, bytesEach: monitor.minimumMemory, progress: { _ in }) { [self] job in
            try run(job.outage, seed: job.seed, deadline: deadline)
        }

        return outages.map { outage, _ in
            let own = zip(others, runs).filter { $0.0.outage.name == outage.name }.map(\.1)
            return OutageTest.Row(outage, outage.isHealthy ? healthy : own)
        }
    }

    /// Adds the baselines that some runs lack, and returns the new runs whose setup is that of the monitor's file.
    private mutating func runHealthyCluster(for jobs: [(outage: Outage, seed: UInt64)]) throws -> [ScenarioRun] {
        var known = Set(baselines.keys)
        let missing = jobs.filter { known.insert(Setup(of: $0.outage, seed: $0.seed)).inserted }
        let runs = try Parallel.map(missing, bytesEach: monitor.minimumMemory, progress: { _ in }) { [self] job in
            let monitor = job.outage.monitorOfControlRun(monitor)
            let scenario = try Outage.healthy.scenario(for: monitor, hitting: targets, at: warmUp, deadline: deadline)
            return try judge(runner.record(scenario, RunSettings(seed: job.seed)))
        }

        for (job, run) in zip(missing, runs.map(\.record)) {
            let pause = job.outage.changesTokens ? run.monitorActivity?.pauseOfTokens : run.monitorActivity?.pause
            baselines[Setup(of: job.outage, seed: job.seed)] = Baseline(
                control: ControlRun(run),
                worstMoment: pause?.worstMoment ?? warmUp,
                // The requests don't show when Prometheus evaluates its rules.
                pause: max(pause?.longest ?? .zero, run.alerts?.longestInterval ?? .zero)
            )
        }
        return zip(missing, runs).filter { !$0.0.outage.changesTokens }.map(\.1)
    }

    /// Performs one run. `rows` must already have run the healthy cluster for this outage and seed.
    func run(
        _ outage: Outage,
        seed: UInt64,
        deadline: Duration,
        withFailingService: Bool = false
    ) throws -> ScenarioRun {
        let baseline = baselines[Setup(of: outage, seed: seed)]
        let start = baseline.map { Self.start(of: outage, seed: seed, in: $0) } ?? warmUp
        var run: FinishedRun
        do throws(FakeConsulError) {
            var scenario = try outage.scenario(for: monitor, hitting: targets, at: start, deadline: deadline)
            scenario.steps += withFailingService ? try Outage.failingService(in: targets) : []
            run = try runner.record(scenario, RunSettings(seed: seed), healthy: baseline?.control)
        } catch {
            throw FakeConsulError(
                "\(error). If \(outage.name) doesn't apply to your cluster, pass -skip \(outage.name)"
            )
        }

        if outage.changesTokens {
            run.history.add(run.gapsOfToken(of: monitor, before: start), to: 0, first: true)
        }
        return try judge(run)
    }

    /// - Throws: `OutageTest.AbortedRun` if the run has no verdict.
    private func judge(_ run: FinishedRun) throws -> ScenarioRun {
        finishedCount { count in
            count += 1
            progress(count)
        }

        let result = ScenarioRun(run)
        guard !result.isAborted, !result.isObstructed else { throw OutageTest.AbortedRun(run: result) }
        return result
    }

    /// Returns the start of an outage. With the seed 1, a page is due from the beginning of the monitor's pause, and a
    /// routine event begins just before its end. The other seeds spread over the pause.
    private static func start(of outage: Outage, seed: UInt64, in baseline: Baseline) -> Duration {
        let phase = Scenario.scrapePhase(of: seed)
        let delay = outage.isPageDue ? baseline.pause * phase : max(.zero, baseline.pause * (1 - phase) - shortestWait)
        return (baseline.worstMoment + delay).roundedDown(to: .milliseconds(1)) + .milliseconds(1)
    }
}

extension Scenario {
    /// A program can look back, or behave differently while it starts. Rule files get a computed past instead.
    fileprivate var defaultWarmUp: Duration {
        guard !receivers.isEmpty else { return .seconds(5) }
        return declaresPrograms ? .seconds(900) : .seconds(60)
    }
}

extension FinishedRun {
    /// An outage may have missed the monitor's real token.
    fileprivate func gapsOfToken(of monitor: Scenario, before start: Duration) -> [Gap] {
        let wasDenied = code?.requests.contains { $0.at < start && $0.response?.status == 403 } == true
        guard wasDenied || monitor.hidesMonitorToken else { return [] }

        let problem = wasDenied ? "the monitor was denied before the outage" : "the monitor's token is unknown"
        return [Gap(wasDenied ? .all : .failure, problem + "; set its program's token to the one in its own files")]
    }
}
