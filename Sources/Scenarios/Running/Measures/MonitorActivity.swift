// SPDX-License-Identifier: MIT

import FakeConsul

/// What a monitor's requests to Consul show about the time from a run's first step on.
///
/// A monitor can repeat several requests, each at its own pace. A request *pauses* from its response until its next
/// repetition, so a blocking query has next to no pause.
struct MonitorActivity: Sendable {
    /// A request. One without a response ends with the run.
    typealias Request = (subject: String, time: Range<Duration>)

    /// The longest pause of any request.
    let longestPause: Duration
    /// The moment from which the monitor needs longest to look again: the times until each request's next repetition
    /// have their largest sum. For a monitor with a single loop, its longest pause begins then.
    let worstMoment: Duration
    /// True if ACLs have denied a request, or have hidden some of its results.
    private(set) var wasRestricted = false

    /// Limits the work for a monitor with very many requests.
    private static let maxPauses = 500

    init(in run: RunningScenario) {
        let (start, end) = (run.scenario.steps.first?.at ?? .zero, run.end ?? run.now)
        let requests = run.testbed.journal.monitorRequests.filter { $0.start - run.startedAt < end }
        let ends = requests.map { request in request.end.map { $0 - run.startedAt } ?? end }

        self.init(zip(requests, ends).map { ($0.subject, $0.start - run.startedAt..<$1) }, from: start)
        let ofWatch = run.testbed.lastRestrictionOfWatch.map { $0 - run.startedAt >= start } ?? false
        wasRestricted = ofWatch || zip(requests, ends).contains { $0.isRestricted && $1 >= start }
    }

    /// - Parameter requests: in the order of their starts.
    init(_ requests: [Request], from start: Duration) {
        // All requests together count as one more, because a request may never have the same path twice.
        let repeated = Array(Dictionary(grouping: requests, by: \.subject).values) + [requests]
        let pauses = repeated.flatMap(Self.pauses).filter { $0.upperBound > start }
        let longestPause = pauses.map(\.length).max() ?? .zero

        // The first one wins a tie, and a pause that has begun before the start counts from then on.
        let soon = pauses.filter { $0.lowerBound <= start + longestPause }
        let longest = soon.sorted { ($1.length, $0.lowerBound) < ($0.length, $1.lowerBound) }.prefix(Self.maxPauses)
        let moments = longest.map { max($0.lowerBound, start) }.sorted().map { moment in
            let waits = longest.filter { $0.contains(moment) }.map { $0.upperBound - moment }
            return (time: moment, totalWait: waits.reduce(Duration.zero, +))
        }

        self.longestPause = longestPause
        worstMoment = moments.max { $0.totalWait < $1.totalWait }?.time ?? start
    }

    /// Returns the times between some requests in which none of them waits for its response.
    private static func pauses(between requests: [Request]) -> [Range<Duration>] {
        guard var end = requests.first?.time.upperBound else { return [] }

        var pauses: [Range<Duration>] = []
        for (_, time) in requests.dropFirst() {
            if time.lowerBound > end {
                pauses.append(end..<time.lowerBound)
            }
            end = max(end, time.upperBound)
        }
        return pauses
    }
}

extension Range<Duration> {
    fileprivate var length: Duration { upperBound - lowerBound }
}
