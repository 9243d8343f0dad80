// SPDX-License-Identifier: MIT

import FakeConsul

/// A state of the cluster or of the simulated clients, which the run can read at any moment.
final class StateSource: SeriesSource {
    /// The thing that a state describes. A limit on it shows nothing unless it has existed.
    private struct Subject {
        let absence: String
        /// True if it must exist while the expectation applies. Otherwise, a file may expect it to be gone by then.
        var isNeededInWindow = false
        let exists: (Sample) -> Bool
    }

    let inputs: Limitation.Inputs

    private unowned let run: RunningScenario
    private let load: Int?
    private let read: (RunningScenario) -> Sample
    private var samples: [Sample] = []
    /// The properties of the series, without its samples.
    private var template = Series(.states([]))
    private var subject: Subject?
    /// The service whose instances it counts, if any.
    private var service: String?
    /// The first time at which the subject has existed, and the time at which it last ceased to.
    private var existence: (from: Duration, until: Duration?)?

    private init(
        _ condition: Condition,
        in run: RunningScenario,
        inputs: Limitation.Inputs,
        read: @escaping (RunningScenario) -> Sample
    ) {
        self.run = run
        self.inputs = inputs
        self.read = read
        load = condition.load
    }

    /// Simulated clients need a moment to get their first responses.
    private var isAvailable: Bool {
        guard let load else { return true }
        return run.timeline.loads[load].map { run.now >= $0 + run.timing.warmUpTime } ?? false
    }

    var latest: Sample { isAvailable ? read(run) : Sample() }

    var series: Series {
        var series = template
        series.samples = .states(samples)
        return series
    }

    func record() {
        guard isAvailable else { return }

        // The state before the first step has a sample of its own.
        let now = run.steps.haveBegun ? run.now : .nanoseconds(-1)
        var sample = read(run)
        if let subject {
            let until = subject.exists(sample) ? nil : existence?.until ?? now
            existence = until != nil && existence == nil ? nil : (existence?.from ?? now, until)
        }

        // Only the last state of an instant counts.
        if samples.last?.at == now {
            samples.removeLast()
        }
        sample.at = samples.last?.at ?? .zero
        if sample != samples.last, run.hasRoom(forSamples: samples.count + 1) {
            sample.at = now
            samples.append(sample)
        }
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        var gaps = run.lackOfCause(for: expectation)
        if let service, expectation.mode.mayBeFalse, window.end == window.scenarioEnd,
            let conflict = run.catalogConflict(of: service)
        {
            gaps.append(Gap(.passWithoutChange, conflict))
        }
        guard let subject else { return gaps }

        let wasGone = existence?.until.map { $0 <= window.start } == true
        if let existence, existence.from < window.end,
            !wasGone || expectation.forbidsAnyEvent || !subject.isNeededInWindow
        {
            return gaps
        }
        return gaps + [Gap(.passWithoutChange, subject.absence)]
    }
}

// MARK: The cluster

extension StateSource {
    static func leaders(_ condition: Condition, in run: RunningScenario) -> StateSource {
        let datacenters = condition.datacenter.map { [$0] } ?? run.testbed.datacenters
        let source = StateSource(condition, in: run, inputs: []) { run in
            let leaderless = datacenters.filter { run.testbed.state.leader(of: $0) == nil }
            return leaderless.isEmpty
                ? Sample(number: 1, label: "a leader")
                : Sample(number: 0, label: "no leader in " + leaderless.joined(separator: ", "))
        }
        source.template.waitLabel = condition.threshold.holds(for: 1) ? "longest time without a leader" : nil
        return source
    }

    static func index(_ condition: Condition, in run: RunningScenario) -> StateSource {
        StateSource(condition, in: run, inputs: []) { run in
            Sample(number: Double(run.testbed.state.index(of: run.datacenter(of: condition))))
        }
    }

    static func instances(_ condition: Condition, in run: RunningScenario) -> StateSource {
        let source = StateSource(condition, in: run, inputs: [.programs, .healthChecks]) { run in
            Sample(count: run.testbed.state.passingCount(condition.subject, in: run.datacenter(of: condition)))
        }
        source.subject = Subject(absence: "the service never had a passing instance") { $0.number != 0 }
        source.service = condition.subject
        return source
    }

    static func key(_ condition: Condition, in run: RunningScenario) -> StateSource {
        // A misspelled probe looks like a key.
        let hint = SpellingSuggestion.hint(for: condition.subject, among: run.scenario.probes.map(\.name)) ?? ""
        let source = StateSource(condition, in: run, inputs: .programs) { run in
            guard let value = run.testbed.state.value(of: condition.subject, in: run.datacenter(of: condition)) else {
                return Sample(texts: [.init(value: .absent, label: "no such key" + hint)])
            }
            return Sample(texts: [.init(value: .text(value), label: GoQuote.quote(value))])
        }
        source.subject = Subject(absence: "the key never existed" + hint) { $0.texts[0].value != .absent }
        return source
    }
}

// MARK: The simulated clients

extension StateSource {
    private static func clients(
        _ condition: Condition,
        in run: RunningScenario,
        inputs: Limitation.Inputs,
        _ count: @escaping (ClientPool) -> (Int) -> Int
    ) -> StateSource {
        let load = condition.load ?? 0
        let source = StateSource(condition, in: run, inputs: inputs) { Sample(count: count($0.clients)(load)) }
        source.template.maximum = Double(run.scenario.loads[load].clients.count)
        return source
    }

    static func missing(_ condition: Condition, in run: RunningScenario) -> StateSource {
        let source = clients(condition, in: run, inputs: [], ClientPool.missing)
        if case .registrars(_, let service, _, _) = run.scenario.loads[condition.load ?? 0].clients {
            source.service = service
        }
        return source
    }

    static func holders(_ condition: Condition, in run: RunningScenario) -> StateSource {
        let source = clients(condition, in: run, inputs: [], ClientPool.holders)
        source.subject = Subject(absence: "no client held the lock", isNeededInWindow: true) { [unowned source] _ in
            source.run.clients.all.contains { $0.load == condition.load && $0.holdsLock }
        }
        return source
    }

    static func backends(_ condition: Condition, in run: RunningScenario) -> StateSource {
        let source = views(condition, in: run, ClientPool.backends)
        source.template.maximum = .infinity
        return source
    }

    /// A measure of the results that the clients have seen.
    static func views(
        _ condition: Condition,
        in run: RunningScenario,
        _ count: @escaping (ClientPool) -> (Int) -> Int
    ) -> StateSource {
        let source = clients(condition, in: run, inputs: .healthChecks, count)
        source.subject = Subject(absence: LoadRequestSource.noResponse, isNeededInWindow: true) { [unowned source] _ in
            condition.load.map(source.run.clients.hasResult) ?? false
        }
        return source
    }
}
