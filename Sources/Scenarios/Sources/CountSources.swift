// SPDX-License-Identifier: MIT

import FakeConsul

/// The events of a total, on the scenario's clock.
struct Counter {
    private(set) var events: [RequestEvent] = []
    private var earlyTimes = EarlyTimes()

    mutating func append(_ times: [Instant], in run: RunningScenario) {
        for (index, time) in earlyTimes.take(in: run).enumerated() {
            events[index] = RequestEvent(at: time)
        }
        for time in times {
            events.append(RequestEvent(at: earlyTimes.time(ofSampleAt: time, in: run)))
        }
    }

    func series(completeUntil time: Duration) -> Series {
        var series = Series(.events(events, .count), completeUntil: time)
        series.isDelayed = true
        return series
    }
}

/// The elections in a datacenter.
///
/// Unless the scenario has a duration, an election that is in progress at its end counts, because a step has caused it.
final class ElectionSource: SeriesSource {
    let inputs: Limit.Inputs = []

    private unowned let run: RunningScenario
    private let datacenter: String
    private var counter = Counter()
    /// The time since which the datacenter has had no leader; nil if it has one.
    private var leaderlessSince: Duration?

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        datacenter = run.datacenter(of: condition)
    }

    /// The time for which an election counts that ends now.
    private var electionTime: Duration {
        guard let end = run.stepsEndedAt, let leaderlessSince, leaderlessSince < end, run.scenario.duration == nil,
            run.healedAt == nil, run.now < end + Expectation.recoveryTime
        else { return run.sampleTime }
        return end - .nanoseconds(1)
    }

    var series: Series { counter.series(completeUntil: electionTime) }

    func record() {
        let count = max(0, run.timeline.elections(in: datacenter) - counter.events.count)
        counter.append(
            Array(repeating: run.hasBegun ? run.startedAt + electionTime : run.testbed.now, count: count),
            in: run
        )
        leaderlessSince = run.testbed.state.leader(of: datacenter) == nil ? leaderlessSince ?? run.sampleTime : nil
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        []
    }
}

/// The lines of the programs' output that match a probe.
final class OutputSource: EarlySource {
    let inputs: Limit.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let probe: Int
    private var counter = Counter()

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        probe = condition.probe ?? 0
    }

    var series: Series {
        var series = counter.series(completeUntil: run.now)
        // A program is as likely to print an error while it recovers.
        series.safetyLimit = 0
        return series
    }

    func record() {
        let times = run.probe(probe).outputTimes
        if run.hasRoom(forSamples: times.count) {
            counter.append(Array(times[counter.events.count...]), in: run)
        }
    }

    /// Returns nil unless the number of lines has met the threshold by growing.
    func time(ofLineThatMeets threshold: Threshold) -> Duration? {
        let count = (0...counter.events.count).first { threshold.holds(for: Double($0)) } ?? 0
        return count > 0 ? counter.events[count - 1].at : nil
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        run.probe(probe).gaps
            + [ProbeRunner.lackOfMatch(run.probe(probe), expectation), lateHealing(after: window)].compactMap { $0 }
    }

    /// A line after the window may only have been printed because another expectation has prolonged the faults.
    private func lateHealing(after window: Window) -> Gap? {
        guard let end = run.stepsEndedAt, run.hasProlongedFaults, (run.healedAt ?? run.now) > window.end else {
            return nil
        }

        var gap = Gap(.failure, "the run had kept its faults for another expectation; test the two separately")
        gap.trial = min(max(end, window.end) + .nanoseconds(1), Window.never)..<Window.never
        return gap
    }
}
