// SPDX-License-Identifier: MIT

/// A rate limiter that allows bursts (Go's `golang.org/x/time/rate`).
struct TokenBucket: Sendable {
    let rate: RateLimit
    /// The maximum number of events that are allowed in a burst.
    let burst: Int
    private var tokens: Double
    private var filledAt: Instant?

    init(rate: RateLimit, burst: Int) {
        self.rate = rate
        self.burst = burst
        tokens = Double(burst)
    }

    /// Counts an event. Returns false if it exceeds the limit.
    mutating func allows(at now: Instant) -> Bool {
        guard case .perSecond(let rate) = rate else { return true }
        guard rate > 0 else {
            // The bucket never refills, so only the initial tokens can be used.
            tokens = max(-1, tokens - 1)
            return tokens >= 0
        }

        refill(at: now, perSecond: rate)
        guard tokens >= 1 else { return false }
        tokens -= 1
        return true
    }

    /// Counts an event, and returns how long it has to wait. The rate must not be zero.
    mutating func reserve(at now: Instant) -> Duration {
        guard case .perSecond(let rate) = rate else { return .zero }
        refill(at: now, perSecond: rate)
        tokens -= 1
        return .nanoseconds(Int64(max(0, -tokens) / rate * 1_000_000_000))
    }

    private mutating func refill(at now: Instant, perSecond rate: Double) {
        let elapsed = filledAt.map { max(0, Double((now - $0).nanoseconds)) } ?? 0
        filledAt = now
        tokens = min(Double(burst), tokens + elapsed / 1_000_000_000 * rate)
    }
}
