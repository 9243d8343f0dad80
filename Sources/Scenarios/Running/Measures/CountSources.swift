// SPDX-License-Identifier: MIT

import FakeConsul

/// The elections in a datacenter.
final class ElectionSource: SeriesSource {
    let inputs: Limitation.Inputs = []

    private unowned let run: RunningScenario
    private let datacenter: String

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        datacenter = run.datacenter(of: condition)
    }

    private var times: [Duration] { run.timeline.elections.filter { $0.datacenter == datacenter }.map(\.at) }

    var latest: Sample { Sample(count: times.count) }
    var series: Series { run.series(counting: times.map { run.startedAt + $0 }) }
}

/// The lines of the programs' output that match a probe.
final class OutputSource: SeriesSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let index: Int

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        index = condition.probe ?? 0
    }

    private var probe: ProbeRunner { run.probe(index) }

    var latest: Sample { Sample(count: probe.outputTimes.count) }
    var series: Series { run.series(counting: probe.outputTimes) }

    func record() {
        _ = run.hasRoom(forSamples: probe.outputTimes.count)
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        probe.gaps + [ProbeRunner.lackOfMatch(probe, expectation)].compactMap { $0 }
    }
}
