// SPDX-License-Identifier: MIT

import FakeConsul

extension Series {
    /// - Parameter oldestOpenRequest: the time of the first request that still lacks its response.
    fileprivate init(
        _ events: [RequestEvent],
        of senders: Range<Int>?,
        _ statistic: Statistic,
        at now: Duration,
        oldestOpenRequest: () -> Duration?
    ) {
        let end = statistic.needsResponses ? oldestOpenRequest() ?? now : now
        self.init(.events(events, senders: senders, statistic), completeUntil: end)
        maximum = statistic == .errorPercentage ? 100 : .infinity
        eventNoun = statistic.needsResponses ? "response" : "request"
    }
}

/// The requests of one load, or of all.
final class LoadRequestSource: SeriesSource {
    static let noResponse = "the simulated clients got no response; for a program's requests, name that program"

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let load: Int?

    init(_ statistic: Series.Statistic, of load: Int?, in run: RunningScenario) {
        self.run = run
        self.statistic = statistic
        self.load = load
    }

    private var loads: [Load] { load.map { [run.scenario.loads[$0]] } ?? run.scenario.loads }

    var inputs: Limit.Inputs {
        loads.contains { ["callers", "resolvers"].contains($0.clients.kindName) } ? .healthChecks : []
    }

    var isAvailable: Bool { load.map { run.timeline.loads[$0] != nil } ?? true }

    var series: Series {
        var series = Series(run.clients.requests, of: load.map { $0..<$0 + 1 }, statistic, at: run.now) {
            run.clients.oldestOpenRequest(of: load)
        }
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
    let inputs: Limit.Inputs = [.programs, .healthChecks, .responses]

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let index: Int

    init(_ statistic: Series.Statistic, of probe: Int, in run: RunningScenario) {
        self.run = run
        self.statistic = statistic
        index = probe
    }

    var series: Series {
        let probe = run.probe(index)
        var series = Series(probe.events, of: nil, statistic, at: run.now) { probe.completeUntil }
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
    let inputs: Limit.Inputs = [.programs, .healthChecks, .requests]

    private unowned let run: RunningScenario
    private let statistic: Series.Statistic
    private let replicas: Range<Int>

    init(_ statistic: Series.Statistic, of replicas: Range<Int>, in run: RunningScenario) {
        self.run = run
        self.replicas = replicas
        // A program without a timeout gets no error, however long it waits.
        self.statistic = if case .outage = statistic { .outage(includesWaits: true) } else { statistic }
    }

    var series: Series {
        var series = Series(run.tracker?.events ?? [], of: replicas, statistic, at: run.now) {
            run.tracker?.oldestOpenRequest(of: replicas)
        }
        series.absence = "the program got no response in that time"
        // A program that uses Consul may be silent, which is a result unless a latency or a share is expected.
        series.isSilenceEvidence = statistic.neverFalls && statistic != .slowest
        return series
    }

    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let start = window.countsFrom.map { run.startedAt + $0 }
        return (run.tracker?.gap(for: replicas, since: start).map { [$0] } ?? []) + gapsOfEarlyEvents(since: start)
    }

    /// The last event before the scenario that the series would have counted.
    var lastEarlyEvent: Instant? {
        guard let tracker = run.tracker, statistic == .count || statistic == .errors else { return nil }

        let times = statistic == .errors ? tracker.lastEarlyErrors : tracker.lastEarlyRequests
        return replicas.compactMap { times[$0] }.max()
    }

    /// The condition in an `after` can start a period before the scenario, and the series lacks that time.
    private func gapsOfEarlyEvents(since start: Instant?) -> [Gap] {
        guard let start, let last = lastEarlyEvent, last >= start else { return [] }

        let text =
            "the period includes \(statistic == .errors ? "an error" : "a request") "
            + "\(ScenarioRun.time(run.startedAt - last)) before the scenario, which this condition can't count; use a "
            + #"journal expectation, or replace after with at = "0s", which leaves that time untested"#
        // Most programs send requests while they start.
        return [
            Gap(.failureOfLowerLimit, text),
            Gap(.passOfUpperLimit, text, effect: statistic == .errors ? .inconclusive : .warning),
        ]
    }
}

/// The requests to a path, from the journal.
final class PathSource: EarlySource {
    let inputs: Limit.Inputs = [.programs, .requests]

    private unowned let run: RunningScenario
    private let match: RequestMatch
    private var lastRequest: UInt64 = 0
    private var counter = Counter()

    init(_ condition: Condition, in run: RunningScenario) {
        self.run = run
        match = RequestMatch(path: PathPattern(condition.subject))
    }

    var series: Series {
        record()
        var series = Series(.events(counter.events, .count), completeUntil: run.now)
        series.eventNoun = "request"
        series.isSilenceEvidence = true
        return series
    }

    func record() {
        let journal = run.testbed.journal
        let times = journal.newestRequest > lastRequest ? journal.arrivals(matching: match, after: lastRequest) : []
        counter.append(times, in: run)
        lastRequest = journal.newestRequest
    }

    /// The journal knows whether it is complete, and what counts as evidence that a request is absent.
    func gaps(for expectation: Expectation, in window: Window) -> [Gap] {
        let hasMatch = counter.events.contains { $0.at >= window.countsFrom ?? $0.at && $0.at < window.end }
        if !hasMatch, expectation.accepts(1) {
            return [Gap(.pass, "no request matched the path")]
        }

        let period = run.restrict(JournalMatch(match), to: window)
        let count = run.requestCount(of: JournalMatch(match), in: window)
        let verdict = run.testbed.journal.verify(JournalCheck(period, .atMost(count))).verdict
        return verdict.isPass ? [] : [Gap(.pass, verdict.reason)]
    }
}

extension RunningScenario {
    /// Returns a filter for only those of its requests that arrive in a window.
    func restrict(_ match: JournalMatch, to window: Window) -> JournalMatch {
        var match = match
        match.since = [match.since, window.countsFrom.map { startedAt + $0 }].compactMap { $0 }.max()
        match.until = min(match.until ?? .latest, startedAt + min(window.end, now + .seconds(1)) - .nanoseconds(1))
        return match
    }

    func requestCount(of match: JournalMatch, in window: Window) -> Int {
        testbed.journal.verify(JournalCheck(restrict(match, to: window), .atLeast(1))).count
    }
}
