// SPDX-License-Identifier: MIT

import FakeConsul

/// Records one measure of a run. It knows the measure's evidence and its gaps, but decides nothing.
protocol SeriesSource: AnyObject {
    /// The parts of the run that its values depend on.
    var inputs: Limit.Inputs { get }
    /// False while it is too early to measure.
    var isAvailable: Bool { get }
    /// The samples so far, without the gaps.
    var series: Series { get }

    /// Takes a sample. The run calls it after each change.
    func record()
    func gaps(for expectation: Expectation, in window: Window) -> [Gap]
    /// Returns the time from which events count, for a window that a trigger opens now.
    func countingStart(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration
}

extension SeriesSource {
    var isAvailable: Bool { true }

    func record() {}

    func countingStart(after trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration {
        trigger.countingStart(at: now)
    }
}

/// A source that also records the time between the setup and the scenario.
protocol EarlySource: SeriesSource {}

/// The times of a source's samples from before the scenario. Its clock has no origin until it starts.
struct EarlyTimes {
    private var times: [Instant] = []

    /// Returns the time of a new sample. It is provisional before the scenario.
    mutating func time(ofSampleAt time: Instant, in run: RunningScenario) -> Duration {
        guard !run.hasBegun else { return time - run.startedAt }

        times.append(time)
        return run.sampleTime
    }

    /// Returns the final times of the early samples once, after the scenario has started.
    mutating func take(in run: RunningScenario) -> [Duration] {
        run.hasBegun ? times.takeAll().map { min($0 - run.startedAt, .nanoseconds(-1)) } : []
    }
}

extension ResolvedScenario.Trigger {
    /// The event that has met a condition doesn't come `after` it.
    func countingStart(at now: Duration) -> Duration {
        condition == nil ? now : now + .nanoseconds(1)
    }
}

extension Condition {
    /// Returns the source of its measure.
    func makeSource(in run: RunningScenario) -> any SeriesSource {
        switch measure {
        case .leaders: StateSource.leaders(self, in: run)
        case .index: StateSource.index(self, in: run)
        case .instances: StateSource.instances(self, in: run)
        case .missing: StateSource.missing(self, in: run)
        case .holders: StateSource.holders(self, in: run)
        case .backends: StateSource.backends(self, in: run)
        case .outdated: StateSource.views(self, in: run, ClientPool.outdated)
        case .value: probe == nil ? StateSource.key(self, in: run) : ProbeSource.value(self, in: run)
        case .passing: ProbeSource.passing(self, in: run)
        case .lines: isCumulative ? OutputSource(self, in: run) : ProbeSource.lines(self, in: run)
        case .elections: ElectionSource(self, in: run)
        case .calls: CallSource(self, in: run)
        case .alerts: AlertSource(selecting: subject, in: run)
        case .pages: PageSource(in: run)
        case .requests where isAboutPath: PathSource(self, in: run)
        case .requests: requestSource(unit == .count ? .count : .peakRate, run)
        case .errors: requestSource(unit == .percent ? .errorPercentage : .errors, run)
        case .slowest: requestSource(.slowest, run)
        case .percentile: requestSource(.percentile(percentile), run)
        case .outage: requestSource(.outage(includesWaits: false), run)
        }
    }

    private func requestSource(_ statistic: Series.Statistic, _ run: RunningScenario) -> any SeriesSource {
        switch origin {
        case .cluster, .load: LoadRequestSource(statistic, of: load, in: run)
        case .probe(let probe): ProbeRequestSource(statistic, of: probe, in: run)
        case .replicas(let replicas): ProgramRequestSource(statistic, of: replicas, in: run)
        }
    }
}

/// The sources of a run's conditions. Expectations, triggers and `ready` all read the same series.
final class SourceSet {
    private unowned let run: RunningScenario
    private var sources: [String: any SeriesSource] = [:]
    /// The same, in a fixed order.
    private var all: [any SeriesSource] = []
    /// The statistics of the whole run so far, for the conditions on events that triggers wait for.
    private var statistics: [String: RequestStats] = [:]

    init(_ run: RunningScenario) {
        self.run = run
        for (_, condition) in run.resolved.conditions {
            _ = self[condition]
        }
    }

    subscript(condition: Condition) -> any SeriesSource {
        if let known = sources[condition.text] {
            return known
        }

        let source = condition.makeSource(in: run)
        sources[condition.text] = source
        all.append(source)
        return source
    }

    func record() {
        for source in all {
            source.record()
        }
    }

    /// Returns a condition's latest value. That of events covers the whole run so far.
    func latestSample(of condition: Condition) -> Sample {
        let series = self[condition].series
        switch series.samples {
        case .states(let samples), .polls(let samples), .episodes(let samples):
            return samples.last ?? Sample()
        case .events(let events, let senders, let statistic):
            statistics[condition.text, default: RequestStats(statistic)].read(events, of: senders)
            return statistics[condition.text]?.sample(at: series.completeUntil) ?? Sample()
        }
    }
}

extension RunningScenario {
    /// The time for a new sample. Until the scenario's clock starts, all earlier samples count as one instant.
    var sampleTime: Duration { hasBegun ? now : .nanoseconds(-1) }

    /// Ends the run if a series would have too many samples, and returns false then.
    func hasRoom(forSamples count: Int) -> Bool {
        guard count > Self.maxSamples else { return true }

        abort(because: LimitEncounter(.capacity, "a condition has more than \(Self.maxSamples) samples").text)
        return false
    }

    static let maxSamples = 2_000_000

    /// Returns the time from which a program can have reacted to the last write of a `run` step that ends now. It is
    /// nil for a trigger that waits for anything else.
    func lastMomentOfCommand(before trigger: ResolvedScenario.Trigger, at now: Duration) -> Duration? {
        guard case .afterStep(let step) = trigger, case .run = scenario.steps[step].action else { return nil }
        return timeline.steps.last { $0.step == step }.map { max($0.at, now - .milliseconds(100)) }
    }

    func datacenter(of condition: Condition) -> String {
        condition.datacenter ?? testbed.agents[0].datacenter
    }

    /// Without a fault, a state that was never false shows no recovery. With a fault, staying true is a result.
    func lackOfCause(for expectation: Expectation) -> [Gap] {
        guard expectation.mode.mayBeFalse, !timeline.faults.contains(where: { $0.state != nil }) else { return [] }

        let delay = scenario.declaresPrograms ? healthyPeriod.map { ", after " + $0.text } ?? "" : ""
        return [Gap(.passWithoutChange, "it was true from the start\(delay); if it should stay true, use always")]
    }
}
