// SPDX-License-Identifier: MIT

import FakeConsul

/// A summary of a monitor's requests to Consul, from a run's first step on.
struct MonitorActivity: Sendable {
    /// The time in which the monitor notices no change in the cluster. A blocking query has next to none.
    ///
    /// Only a run whose steps all wait measures the pauses, because only the healthy cluster needs them.
    private(set) var pause: MonitorPause?
    /// The time in which it notices no change of its token. That change doesn't wake a blocking query.
    private(set) var pauseOfTokens: MonitorPause?
    /// True if ACLs have denied a request, or have hidden some of its results.
    let wasRestricted: Bool

    /// The time within which a healthy cluster has checked the token of a request.
    private static let authorizationTime = Duration.milliseconds(100)

    init(in run: RunningScenario) {
        let (start, end) = (run.scenario.steps.first?.at ?? .zero, run.end ?? run.now)
        let all = run.testbed.journal.monitorRequests.filter { $0.start - run.startedAt < end }
        let requests = all.map { request -> MonitorPause.Request in
            (request.subject, request.start - run.startedAt..<(request.end.map { $0 - run.startedAt } ?? end))
        }
        wasRestricted = zip(all, requests).contains { $0.isRestricted && $1.time.upperBound >= start }
        guard run.scenario.steps.allSatisfy(\.action.isWait) else { return }

        let authorizations = requests.map { subject, time -> MonitorPause.Request in
            (subject, time.lowerBound..<min(time.upperBound, time.lowerBound + Self.authorizationTime))
        }

        pause = MonitorPause(requests, from: start)
        pauseOfTokens = MonitorPause(authorizations, from: start)
    }
}

/// The time for which a monitor doesn't look at the cluster.
///
/// A monitor can repeat several requests, each at its own pace. A request *pauses* from its end until its next
/// repetition.
struct MonitorPause: Sendable {
    /// A request. One without a response ends with the run.
    typealias Request = (subject: String, time: Range<Duration>)

    /// The longest pause of any request.
    let longest: Duration
    /// The moment from which the monitor needs longest to look again: the times until each request's next repetition
    /// have their largest sum. For a monitor with a single loop, its longest pause begins then.
    let worstMoment: Duration

    /// Limitations the work for a monitor with very many requests.
    private static let maxPauses = 500

    /// - Parameter requests: in the order of their starts.
    init(_ requests: [Request], from start: Duration) {
        // All requests together count as one more, because a request may never have the same path twice.
        let repeated = Array(Dictionary(grouping: requests, by: \.subject).values) + [requests]
        let pauses = repeated.flatMap(Self.pauses).filter { $0.upperBound > start }
        let longestPause = pauses.map(\.length).max() ?? .zero

        // The first one wins a tie, and a pause that has begun before the start counts from then on.
        let soon = pauses.filter { $0.lowerBound <= start + longestPause }
        let candidates = soon.sorted { ($1.length, $0.lowerBound) < ($0.length, $1.lowerBound) }.prefix(Self.maxPauses)
        let moments = candidates.map { max($0.lowerBound, start) }.sorted().map { moment in
            let waits = candidates.filter { $0.contains(moment) }.map { $0.upperBound - moment }
            return (time: moment, totalWait: waits.reduce(Duration.zero, +))
        }

        longest = longestPause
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
