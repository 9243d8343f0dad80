// SPDX-License-Identifier: MIT

import FakeConsul

/// Records one measure of a run. It knows the measure's evidence and its gaps, but decides nothing.
protocol SeriesSource: AnyObject {
    /// The parts of the run that its values depend on.
    var inputs: Limitation.Inputs { get }
    /// The value that triggers see now. A total covers the whole run so far.
    var latest: Sample { get }
    /// The samples up to the scenario's end, without the gaps. Read it after that end.
    var series: Series { get }

    /// Takes a sample. The run calls it after each change.
    func record()
    func gaps(for expectation: Expectation, in window: Window) -> [Gap]
}

extension SeriesSource {
    func record() {}

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        []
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

    func recordRound(of probe: ProbeRunner) {
        for case let source as ProbeSource in all {
            source.recordRound(of: probe)
        }
    }
}

extension RunningScenario {
    /// The time from the start of the scenario's clock until its end, or until now if the end has not come.
    var timeSoFar: Range<Instant> { startedAt..<startedAt + min(end ?? now, now) }

    /// Returns the series of a total whose events have come at these times.
    func series(counting times: [Instant]) -> Series {
        let end = timeSoFar.upperBound
        return Series(counting: times.filter { $0 < end }.map { $0 - startedAt })
    }

    /// Ends the run if a series would have too many samples, and returns false then.
    func hasRoom(forSamples count: Int) -> Bool {
        guard count > Self.maxSamples else { return true }

        abort(because: LimitationEncounter(.capacity, "a condition has more than \(Self.maxSamples) samples").text)
        return false
    }

    static let maxSamples = 2_000_000

    func datacenter(of condition: Condition) -> String {
        condition.datacenter ?? testbed.agents[0].datacenter
    }

    /// Without a fault, a state that was never false shows no recovery. With a fault, staying true is a result.
    func lackOfCause(for expectation: Expectation) -> [Gap] {
        guard expectation.mode.mayBeFalse, !timeline.faults.contains(where: { $0.state != nil }) else { return [] }

        return [Gap(.passWithoutChange, "it was true from the start; if it should stay true, use always")]
    }

    /// Returns the reason why the catalog can't show what a client does, optionally with one service; nil if it can.
    func catalogConflict(of service: String? = nil) -> String? {
        let agents = (programs?.replicas.map(\.agent) ?? []) + clients.agentsWithTTLs
        return agents.first { testbed.state.hasNodeIDConflict(at: $0, listing: service) }.map {
            "the agent \(testbed.agents[$0].name) can't update the catalog, because its old node ID still reserves its "
                + "name, as in Consul. To replace an agent, restart it with graceful = true, or keep it down for longer"
        }
    }
}
