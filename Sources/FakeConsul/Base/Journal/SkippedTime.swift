// SPDX-License-Identifier: MIT

/// The virtual time that has passed without as much real time.
///
/// A real timer misses that time, so its client sends fewer requests than it would in production.
struct SkippedTime {
    private struct Period {
        var start: Instant
        /// `latest` while the clock runs fast.
        var end: Instant
        /// The rate of a clock that runs fast; nil for an advance.
        let rate: Double?
    }

    private var firstRequest: Instant?
    /// The advances and the periods of a fast clock, each oldest first.
    private var advances: [Period] = []
    private var speedUps: [Period] = []

    /// Completing a few requests moves the clock by less than this.
    static let negligible = Duration.milliseconds(100)
    /// Beyond this number, the oldest periods are merged.
    private static let maxPeriods = 1_024

    mutating func recordRequest(at now: Instant) {
        firstRequest = firstRequest ?? now
    }

    mutating func recordAdvance(from start: Instant, to end: Instant) {
        guard start < end else { return }

        if advances.last?.end == start {
            advances[advances.count - 1].end = end
        } else {
            Self.append(Period(start: start, end: end, rate: nil), to: &advances)
        }
    }

    /// - Parameter rate: the clock's new rate; nil if it is paused.
    mutating func recordRate(_ rate: Double?, at now: Instant) {
        if speedUps.last?.end == .latest {
            speedUps[speedUps.count - 1].end = now
        }
        if let rate, rate > 1 {
            Self.append(Period(start: now, end: .latest, rate: rate), to: &speedUps)
        }
    }

    private static func append(_ period: Period, to periods: inout [Period]) {
        periods.append(period)
        if periods.count > maxPeriods {
            let oldest = periods.removeFirst()
            periods[0].start = oldest.start
        }
    }

    /// Forgets the time that has been skipped so far.
    mutating func clear() {
        advances = []
        speedUps = speedUps.filter { $0.end == .latest }
    }

    /// Describes the part of it that is within a period and after a client's first request, as in `the clock skipped
    /// 5m0s`; nil if there is none.
    func summary(since: Instant? = nil, until: Instant? = nil) -> String? {
        firstRequest.flatMap { summary(from: max($0, since ?? $0), to: until ?? .latest) }
    }

    /// Describes the part of it that is within a period, also if no client had sent a request by then.
    func summary(from start: Instant, to end: Instant) -> String? {
        let overlap = { (period: Period) in max(.zero, min(period.end, end) - max(period.start, start)) }

        let skipped = advances.map(overlap).reduce(.zero, +)
        if skipped > Self.negligible {
            return "the clock skipped " + GoDuration.format(.milliseconds(skipped.milliseconds))
        }

        guard let rate = speedUps.last(where: { overlap($0) > .zero })?.rate else { return nil }
        return "the clock has run \(rate.rounded() == rate ? "\(Int(rate))" : "\(rate)") times as fast as real time"
    }
}
