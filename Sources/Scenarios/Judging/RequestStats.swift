// SPDX-License-Identifier: MIT

/// A request of a simulated client, a probe or a program, or the response to it. Anything else that a series counts,
/// such as an election, is a request without a response.
struct RequestEvent: Equatable {
    struct Response: Equatable {
        let isError: Bool
        let status: Int
        var took: Duration
        /// The request and the start of the response; empty unless it has failed.
        var message: String
        /// True if it counts at its arrival, like that of a blocking query, and not at the time of its request.
        var isBlocking = false
        /// True if it stands for a request that was due, but that its client was too busy to send.
        var isUnsent = false
        /// The time for which it has waited as a blocking query, if `took` lacks that.
        var blockedFor = Duration.zero
        /// True if diagrams show it as failed, although it is no error. An example is a heartbeat that gets a 404.
        var isShownAsFailed = false
    }

    var at = Duration.zero
    var load = 0
    var client = 0
    /// Nil for the event of sending the request.
    var response: Response?
    /// True if it is no request, but the end of its client's work. That ends an outage too.
    var isExit = false

    /// The time for which it counts. A response counts for the time of its request, unless that is a blocking query.
    var countsAt: Duration {
        guard let response, !response.isBlocking else { return at }
        return at - response.took
    }
}

/// The statistics of the requests within a period.
struct RequestStats {
    private(set) var requests = 0
    private(set) var responses = 0
    /// The time of the latest response that has counted, or that has ended an outage.
    private(set) var lastResponse = Duration.zero

    private struct Client: Hashable {
        let load: Int
        let number: Int
    }

    private let statistic: Series.Statistic
    private let start: Duration?
    /// Responses to the period's requests still count after its end, and an outage is measured until it ends.
    private let end: Duration?
    private var errors = 0
    private var unsentErrors = 0
    private var firstError = ""
    private var slowest = Duration.zero
    /// The peak number of requests within one second.
    private var peakRate = 0
    /// All latencies, if percentiles are needed.
    private var latencies: [Duration]?
    /// The longest completed outage: the time that a client went without a successful response.
    private var longestOutage = Duration.zero
    /// The start of each client's ongoing outage.
    private var outages: [Client: Duration] = [:]
    private var next = 0
    /// The times of the requests in the latest second.
    private var recent: ArraySlice<Duration> = []

    init(_ statistic: Series.Statistic, since start: Duration? = nil, until end: Duration? = nil) {
        self.statistic = statistic
        self.start = start
        self.end = end
        latencies = if case .percentile = statistic { [] } else { nil }
    }

    var errorPercentage: Double { 100 * Double(errors) / Double(max(1, responses)) }
    /// The earliest time from which a client has had errors, and no successful response; nil if there is none.
    var openOutageStart: Duration? { outages.values.min() }

    /// Returns the longest time that any client went without a successful response.
    func outage(at now: Duration) -> Duration {
        outages.values.reduce(longestOutage) { max($0, now - $1) }
    }

    /// Returns true if the longest outage has not ended, so that `outage` is only a lower bound.
    func isOutageOngoing(at now: Duration) -> Bool {
        outage(at: now) > longestOutage
    }

    /// Returns the value of the statistic so far.
    mutating func sample(at now: Duration) -> Sample {
        let number =
            switch statistic {
            case .count: Double(requests)
            case .peakRate: Double(peakRate)
            case .errors: Double(errors)
            case .errorPercentage: errorPercentage
            case .slowest: Double(slowest.nanoseconds)
            case .percentile(let rank): Double(latency(percentile: rank).nanoseconds)
            case .outage(let includesWaits): Double(max(outage(at: now), includesWaits ? slowest : .zero).nanoseconds)
            }

        var sample = Sample(at: now, number: number)
        if statistic == .errors, unsentErrors > 0 {
            sample.detail = "\(unsentErrors) were due while their client waited or backed off"
        } else if statistic == .errors || statistic == .errorPercentage, !firstError.isEmpty {
            sample.detail = "the first was " + firstError
        }
        return sample
    }

    /// Returns the latency that this percentage of the responses don't exceed, by the nearest-rank method.
    private mutating func latency(percentile: Double) -> Duration {
        latencies?.sort()
        guard let latencies, !latencies.isEmpty else { return .zero }
        return latencies[max(0, Int((percentile * Double(latencies.count) / 100).rounded(.up)) - 1)]
    }

    /// Adds the events since the last call, for some loads or, if `loads` is nil, for all.
    mutating func read(_ events: [RequestEvent], of loads: Range<Int>? = nil) {
        let (first, last) = (loads?.lowerBound ?? 0, loads?.upperBound ?? .max)
        // A loop with an index is several times faster in a debug build.
        while next < events.count {
            if events[next].load >= first, events[next].load < last {
                _ = add(events[next])
            }
            next += 1
        }
    }

    /// Returns false if the event doesn't matter for the statistic.
    mutating func add(_ event: RequestEvent) -> Bool {
        guard !event.isExit else { return endOutage(with: event) }
        guard let response = event.response else {
            guard !statistic.needsResponses, includes(event.at) else { return false }

            addRequest(at: event.at)
            return true
        }

        let sent = event.countsAt
        if includes(sent), statistic.needsResponses {
            add(response, of: event)
            return true
        }
        return !response.isError && sent >= end ?? sent && endOutage(with: event)
    }

    /// Adds a request that has no response after this time.
    mutating func addOpenRequest(after wait: Duration) {
        slowest = max(slowest, wait)
    }

    private func includes(_ time: Duration) -> Bool {
        if let start, time < start {
            return false
        }
        guard let end else { return true }
        return time < end
    }

    private mutating func addRequest(at time: Duration) {
        requests += 1
        guard statistic == .peakRate else { return }

        recent.append(time)
        while recent[recent.startIndex] + .seconds(1) <= time {
            recent.removeFirst()
        }
        peakRate = max(peakRate, recent.count)
    }

    private mutating func add(_ response: RequestEvent.Response, of event: RequestEvent) {
        responses += 1
        lastResponse = max(lastResponse, event.at)
        slowest = max(slowest, response.took)
        // A request that was due during a back-off has no latency.
        if !response.isUnsent || response.took > .zero {
            latencies?.append(response.took)
        }
        guard response.isError else {
            _ = endOutage(with: event)
            return
        }

        errors += 1
        unsentErrors += response.isUnsent ? 1 : 0
        firstError = firstError.isEmpty ? response.message : firstError
        if case .outage = statistic {
            let (client, sent) = (Client(load: event.load, number: event.client), event.at - response.took)
            outages[client] = outages[client] ?? max(sent, start ?? sent)
        }
    }

    private mutating func endOutage(with event: RequestEvent) -> Bool {
        guard !outages.isEmpty,
            let since = outages.removeValue(forKey: Client(load: event.load, number: event.client))
        else { return false }

        lastResponse = max(lastResponse, event.at)
        longestOutage = max(longestOutage, event.at - since)
        return true
    }
}
