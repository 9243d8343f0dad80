// SPDX-License-Identifier: MIT

import FakeConsul

extension Series {
    fileprivate init(_ events: [RequestEvent], of senders: Range<Int>?, _ statistic: Statistic) {
        self.init(.events(events, senders: senders, statistic))
        maximum = statistic == .errorPercentage ? 100 : .infinity
        eventNoun = statistic.needsResponses ? "response" : "request"
    }
}

extension RequestStats {
    /// Adds the new events, and returns the value. It only changes with an event, whenever a trigger reads it.
    fileprivate mutating func latest(in events: [RequestEvent], of senders: Range<Int>? = nil) -> Sample {
        read(events, of: senders)
        return sample(at: lastResponse)
    }
}

/// The requests of one load, or of all.
final class LoadRequestSource: SeriesSource {
    static let noResponse = "the simulated clients got no response; for a program's requests, name that program"

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let load: Int?
    private var total: RequestStats

    init(_ statistic: Series.Statistic, of load: Int?, in run: RunningScenario) {
        self.run = run
        self.statistic = statistic
        self.load = load
        total = RequestStats(statistic)
    }

    private var loads: [Load] { load.map { [run.scenario.loads[$0]] } ?? run.scenario.loads }

    var inputs: Limitation.Inputs {
        loads.contains { ["callers", "resolvers"].contains($0.clients.kindName) } ? .healthChecks : []
    }

    private var senders: Range<Int>? { load.map { $0..<$0 + 1 } }

    var latest: Sample {
        let hasStarted = load.map { run.timeline.loads[$0] != nil } ?? true
        return hasStarted ? total.latest(in: run.clients.requests, of: senders) : Sample()
    }

    var series: Series {
        var series = Series(run.clients.requests, of: senders, statistic)
        series.openRequests = run.clients.openRequests(of: load).map { ($0, run.now - $0) }
        series.absence = Self.noResponse
        return series
    }

    /// The blocking queries of watchers hang during an outage, and get no error.
    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        guard case .outage = statistic, let name = loads.first?.name, let bound = expectation.threshold.number,
            loads.allSatisfy({ $0.clients.kindName == "watchers" }),
            run.timeline.faults.contains(where: { Double((($0.to ?? run.now) - $0.from).nanoseconds) >= bound })
        else { return [] }

        return [
            Gap(.passOfUpperLimit, "a blocking query that hangs is no error; expect outdated of \(name) = 0 instead")
        ]
    }
}

/// The samples of a probe, as requests.
final class ProbeRequestSource: SeriesSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks, .responses]

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let index: Int
    private var total: RequestStats

    init(_ statistic: Series.Statistic, of probe: Int, in run: RunningScenario) {
        self.run = run
        self.statistic = statistic
        index = probe
        total = RequestStats(statistic)
    }

    var latest: Sample { total.latest(in: run.probe(index).events) }

    var series: Series {
        var series = Series(run.probe(index).events, of: nil, statistic)
        series.eventNoun = "sample"
        series.absence = ProbeRunner.noSample
        return series
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let probe = run.probe(index)
        let isLatency = if case .percentile = statistic { true } else { statistic == .slowest }
        let responses = probe.events.lazy.compactMap { event in
            event.response.flatMap { (window.start..<window.end).contains(event.at - $0.took) ? $0 : nil }
        }

        // Errors can be fast.
        let hasOnlyErrors = isLatency && !responses.isEmpty && responses.allSatisfy(\.isError)
        return probe.gaps + (hasOnlyErrors ? [Gap(.pass, "all samples failed")] : [])
    }
}

/// The requests of a program, or of one replica, to Consul.
final class ProgramRequestSource: SeriesSource {
    let inputs: Limitation.Inputs = [.programs, .healthChecks, .requests]

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let replicas: Range<Int>
    /// For triggers, which only count the requests since the scenario's start.
    private lazy var total = RequestStats(statistic, since: .zero)

    init(_ statistic: Series.Statistic, of replicas: Range<Int>, in run: RunningScenario) {
        self.run = run
        self.replicas = replicas
        // A program without a timeout gets no error, however long it waits.
        self.statistic = if case .outage = statistic { .outage(includesWaits: true) } else { statistic }
    }

    var latest: Sample { total.latest(in: run.tracker?.events ?? [], of: replicas) }

    var series: Series {
        var series = Series(run.tracker?.events ?? [], of: replicas, statistic)
        series.openRequests = (run.tracker?.openRequests(of: replicas) ?? []).map { ($0, run.now - $0) }
        series.absence = "the program got no response in that time"
        // A program that uses Consul may be silent, which is a result unless a latency or a share is expected.
        series.isSilenceEvidence = statistic.neverFalls && statistic != .slowest
        return series
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let start = window.countsFrom.map { run.startedAt + $0 }
        return run.tracker?.gap(for: replicas, since: start).map { [$0] } ?? []
    }
}

/// The requests to a path, from the journal.
final class PathSource: SeriesSource {
    let inputs: Limitation.Inputs = [.programs, .requests]

    private unowned let run: RunningScenario
    private let match: RequestMatch
    private var lastRequest: UInt64 = 0
    private var times: [Instant] = []

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        match = RequestMatch(path: PathPattern(condition.subject))
    }

    var latest: Sample {
        record()
        return Sample(count: times.count)
    }

    var series: Series {
        record()
        let start = run.startOfJournal
        var series = run.series(counting: times.filter { $0 >= start ?? $0 })
        series.eventNoun = "request"
        series.isSilenceEvidence = true
        return series
    }

    func record() {
        let journal = run.testbed.journal
        times += journal.newestRequest > lastRequest ? journal.arrivals(matching: match, after: lastRequest) : []
        lastRequest = journal.newestRequest
    }

    /// The journal knows whether it is complete, and what counts as evidence that a request is absent.
    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        record()
        let period = run.restrict(JournalMatch(match), to: window)
        let hasMatch = times.contains { $0 >= period.since ?? $0 && $0 <= period.until ?? $0 }
        if !hasMatch, expectation.accepts(1) {
            return [Gap(.pass, "no request matched the path")]
        }

        let journal = run.testbed.journal
        let count = journal.verify(JournalCheck(period, .atLeast(1))).count
        let verdict = journal.verify(JournalCheck(period, .atMost(count))).verdict
        guard !verdict.isPass else { return [] }

        // Missing requests can only add to those that were seen.
        return [Gap(count > 0 ? .passOfUpperLimit : .pass, verdict.reason)]
    }
}

extension RunningScenario {
    /// The time from which the journal's requests count; nil for all. Unlike the user's code, loads count from `0s`.
    fileprivate var startOfJournal: Instant? { testbed.journal.testsSimulatedClients ? startedAt : nil }

    /// Returns a filter for only those of its requests that arrive in a window.
    func restrict(_ match: JournalMatch, to window: Window) -> JournalMatch {
        var match = match
        match.since = [match.since, startOfJournal, window.countsFrom.map { startedAt + $0 }].compactMap { $0 }.max()
        match.until = min(match.until ?? .latest, startedAt + window.end - .nanoseconds(1))
        return match
    }
}
