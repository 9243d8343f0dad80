// SPDX-License-Identifier: MIT

import FakeConsul

/// A state that a probe polls, with one sample for each of its rounds.
final class ProbeSource: EarlySource {
    let inputs: Limit.Inputs = [.programs, .healthChecks]

    private unowned let run: RunningScenario
    private let index: Int
    private let read: (ProbeRunner) -> Sample
    /// Returns the gap if the probe has never seen what the measure is about.
    private let lackOfSubject: (ProbeRunner, Expectation) -> Gap?
    private var samples: [Sample] = []
    private var earlyTimes = EarlyTimes()
    private var lastRound: Instant?
    private var maximum = Double.infinity
    private var safetyLimit: Double?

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

    var series: Series {
        var series = Series(.polls(samples), completeUntil: run.probe(index).publishedUntil)
        series.maximum = maximum
        series.safetyLimit = safetyLimit
        series.isDelayed = true
        series.absence =
            samples.allSatisfy { $0.isKnown || $0.at < .zero }
            ? ProbeRunner.noSample : "the probe took no sample of a running replica in that time"
        return series
    }

    func record() {
        for (index, time) in earlyTimes.take(in: run).enumerated() {
            samples[index].at = time
        }

        let probe = run.probe(index)
        guard exchange(&lastRound, with: probe.latestRound) != probe.latestRound else { return }

        var sample = read(probe)
        sample.at = earlyTimes.time(ofSampleAt: probe.latestRound, in: run)
        samples.append(sample)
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
        source.safetyLimit = 1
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
