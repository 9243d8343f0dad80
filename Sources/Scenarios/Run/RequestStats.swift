// SPDX-License-Identifier: MIT

/// A request of a simulated client, a probe or a program, or the response to it.
struct RequestEvent {
    struct Response {
        let isError: Bool
        let status: Int
        var took: Duration
        /// The request and the start of the response; empty unless it is an error.
        var message: String
        /// True if it counts at its arrival, like that of a blocking query, and not at the time of its request.
        var isBlocking = false
        /// True if it stands for a request that was due, but that its client was too busy to send.
        var isUnsent = false
    }

    let at: Duration
    let load: Int
    let client: Int
    /// Nil for the event of sending the request.
    let response: Response?
}

/// The statistics of the requests within a period.
struct RequestStats {
    private(set) var requests = 0
    private(set) var responses = 0
    private(set) var errors = 0
    private(set) var unsentErrors = 0
    private(set) var firstError = ""
    private(set) var slowest = Duration.zero
    /// The peak number of requests within one second.
    private(set) var peakRate = 0
    /// The end of the period; nil while it lasts. Responses to its requests still count afterwards.
    var end: Duration?

    private struct Client: Hashable {
        let load: Int
        let number: Int
    }

    private let start: Duration?
    /// All latencies, if percentiles are needed.
    private var latencies: [Duration]?
    /// The longest completed outage: the time that a client went without a successful response.
    private var longestOutage = Duration.zero
    /// The start of each client's ongoing outage.
    private var outages: [Client: Duration] = [:]
    private var next = 0
    /// The times of the requests in the latest second.
    private var recent: ArraySlice<Duration> = []

    /// - Parameter start: nil for the whole run.
    init(since start: Duration? = nil, keepsLatencies: Bool = false) {
        self.start = start
        latencies = keepsLatencies ? [] : nil
    }

    var errorPercentage: Double { 100 * Double(errors) / Double(max(1, responses)) }

    /// Returns the latency that this percentage of the responses don't exceed, by the nearest-rank method.
    mutating func latency(percentile: Double) -> Duration {
        latencies?.sort()
        guard let latencies, !latencies.isEmpty else { return .zero }
        return latencies[max(0, Int((percentile * Double(latencies.count) / 100).rounded(.up)) - 1)]
    }

    /// Returns the longest time that any client went without a successful response.
    func outage(at now: Duration) -> Duration {
        outages.values.reduce(longestOutage) { max($0, min(now, end ?? now) - $1) }
    }

    /// Returns true if a client has had no successful response since this time, but an error.
    func hasOutage(since time: Duration) -> Bool {
        outages.values.contains { $0 <= time }
    }

    /// Returns true if the longest outage has not ended, so that `outage` is only a lower bound.
    func isOutageOngoing(at now: Duration) -> Bool {
        outage(at: now) > longestOutage
    }

    /// Adds the events since the last call, for some loads or, if `loads` is nil, for all.
    mutating func read(_ events: [RequestEvent], of loads: Range<Int>? = nil) {
        let (first, last) = (loads?.lowerBound ?? 0, loads?.upperBound ?? .max)
        for event in events[next...] where event.load >= first && event.load < last && includes(event) {
            if let response = event.response {
                add(response, of: event)
            } else {
                addRequest(at: event.at)
            }
        }
        next = events.count
    }

    private func includes(_ event: RequestEvent) -> Bool {
        guard start != nil || end != nil else { return true }

        let time = event.response?.isBlocking == false ? event.at - (event.response?.took ?? .zero) : event.at
        return time >= start ?? time && end.map { time < $0 } ?? true
    }

    private mutating func addRequest(at time: Duration) {
        requests += 1
        recent.append(time)
        while recent[recent.startIndex] + .seconds(1) <= time {
            recent.removeFirst()
        }
        peakRate = max(peakRate, recent.count)
    }

    private mutating func add(_ response: RequestEvent.Response, of event: RequestEvent) {
        responses += 1
        slowest = max(slowest, response.took)
        // A request that was due during a back-off has no latency.
        if !response.isUnsent || response.took > .zero {
            latencies?.append(response.took)
        }

        let client = Client(load: event.load, number: event.client)
        if response.isError {
            errors += 1
            unsentErrors += response.isUnsent ? 1 : 0
            firstError = firstError.isEmpty ? response.message : firstError
            let sent = event.at - response.took
            outages[client] = outages[client] ?? max(sent, start ?? sent)
        } else if let since = outages.removeValue(forKey: client) {
            longestOutage = max(longestOutage, min(event.at, end ?? event.at) - since)
        }
    }
}
