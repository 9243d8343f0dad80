// SPDX-License-Identifier: MIT

import FakeConsul

/// A state that a probe polls, with one sample for each of its rounds.
final class ProbeSource: SeriesSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let index: Int
    private let read: (ProbeRunner) -> Sample
    /// Returns the gap if the probe has never seen what the measure is about.
    private let lackOfSubject: (ProbeRunner, Expectation) -> Gap?
    private var rounds: [(start: Instant, sample: Sample)] = []
    private var maximum = Double.infinity

    private init(
        _ condition: Condition,
        in run: RunningScenario,
        lackOfSubject: @escaping (ProbeRunner, Expectation) -> Gap?,
        read: @escaping (ProbeRunner) -> Sample
    ) {
        self.run = run
        self.read = read
        self.lackOfSubject = lackOfSubject
        index = condition.probe ?? 0
    }

    var latest: Sample { read(run.probe(index)) }

    var series: Series {
        let end = run.timeSoFar.upperBound
        let samples = rounds.filter { $0.start < end }.map { start, sample in
            var sample = sample
            sample.at = start - run.startedAt
            return sample
        }

        var series = Series(.polls(samples))
        series.maximum = maximum
        series.absence =
            samples.allSatisfy { $0.isKnown || $0.at < .zero }
            ? ProbeRunner.noSample : "the probe took no sample of a running replica in that time"
        return series
    }

    /// Call it after each round of a probe.
    func recordRound(of probe: ProbeRunner) {
        if probe === run.probe(index) {
            rounds.append((probe.latestRound, latest))
        }
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let probe = run.probe(index)
        return probe.gaps + run.lackOfCause(for: expectation) + [lackOfSubject(probe, expectation)].compactMap { $0 }
    }

    static func passing(_ condition: Condition, in run: RunningScenario) -> ProbeSource {
        let source = ProbeSource(condition, in: run, lackOfSubject: ProbeRunner.lackOfMatch) { probe in
            let passing = probe.samples.filter { $0.sample.failure == nil }.map(\.replica)
            let detail = passing.isEmpty ? probe.latestFailure ?? "" : passing.joined(separator: ", ")
            return Sample(number: Double(passing.count), detail: detail)
        }
        source.maximum = Double(run.scenario.replicas(named: run.scenario.probes[source.index].target)?.count ?? 0)
        return source
    }

    static func lines(_ condition: Condition, in run: RunningScenario) -> ProbeSource {
        ProbeSource(condition, in: run, lackOfSubject: ProbeRunner.lackOfMatch) { Sample(count: $0.lineCount) }
    }

    static func value(_ condition: Condition, in run: RunningScenario) -> ProbeSource {
        ProbeSource(condition, in: run) { probe, _ in
            probe.hasHadValue ? nil : Gap(.passWithoutChange, "the probe had no value")
        } read: { probe in
            let texts = probe.samples.map { replica, sample in
                Sample.Text(
                    value: sample.value.map(Sample.Text.Value.text) ?? .unreadable,
                    label: (sample.value.map(Probe.excerpt) ?? "no value") + " from " + replica,
                    detail: sample.value == nil ? sample.failure ?? "" : ""
                )
            }
            return Sample(texts: texts, label: "no running replica")
        }
    }
}

extension RunningScenario {
    /// A scenario with probes has programs.
    func probe(_ index: Int) -> ProbeRunner {
        (programs?.probes ?? [])[index]
    }
}

extension ProbeRunner {
    static let noSample = "the probe took no sample in that time; raise its rate"

    /// The gaps of all its series. They withdraw a verdict if the probe has not worked at any time of the run.
    var gaps: [Gap] {
        [lackOfContact.map { Gap(.all, $0) }, lackOfEvidence.map { Gap(.pass, $0) }].compactMap { $0 }
    }

    /// A limit on the matches of a probe that never matched shows nothing, unless it forbids any match.
    static func lackOfMatch(_ probe: ProbeRunner, _ expectation: Expectation) -> Gap? {
        guard !probe.hasMatched, expectation.accepts(1) else { return nil }
        return Gap(.pass, "the probe never passed" + (probe.latestFailure.map { ": " + $0 } ?? ""))
    }
}
