// SPDX-License-Identifier: MIT

/// A point in virtual time, in whole nanoseconds since 1970-01-01T00:00:00Z.
public struct VirtualInstant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the Unix epoch; negative before it.
    public var nanoseconds: Int64

    /// Creates an instant from nanoseconds since the Unix epoch.
    public init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    /// Monday, 2026-01-05, 09:00 UTC. A fixed date, so that a seed gives the same run on every day.
    package static let simulationStart = VirtualInstant(nanoseconds: 1_767_603_600_000_000_000)

    /// A time that no clock reaches.
    package static let latest = VirtualInstant(nanoseconds: .max)

    /// Whole seconds since the Unix epoch, rounded down.
    public var seconds: Int64 {
        let (quotient, remainder) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        return remainder < 0 ? quotient - 1 : quotient
    }

    /// Returns true if the first instant is earlier than the second.
    public static func < (a: VirtualInstant, b: VirtualInstant) -> Bool {
        a.nanoseconds < b.nanoseconds
    }

    /// Adds a duration to an instant. On overflow, the result is clamped to the earliest or latest possible instant.
    public static func + (instant: VirtualInstant, duration: Duration) -> VirtualInstant {
        let (sum, overflow) = instant.nanoseconds.addingReportingOverflow(duration.nanoseconds)
        if overflow {
            return VirtualInstant(nanoseconds: duration < .zero ? .min : .max)
        }
        return VirtualInstant(nanoseconds: sum)
    }

    /// Subtracts a duration from an instant.
    public static func - (instant: VirtualInstant, duration: Duration) -> VirtualInstant {
        instant + (.zero - duration)
    }

    /// Returns the duration from the earlier to the later instant.
    public static func - (later: VirtualInstant, earlier: VirtualInstant) -> Duration {
        .nanoseconds(later.nanoseconds &- earlier.nanoseconds)
    }
}

/// The short name within this package. It is not public, because it would collide with the names of other modules.
package typealias Instant = VirtualInstant

extension VirtualInstant: InstantProtocol {
    /// Returns the instant that is a duration later, or earlier if the duration is negative.
    public func advanced(by duration: Duration) -> VirtualInstant {
        self + duration
    }

    /// Returns the duration from this instant to another one; negative if the other one is earlier.
    public func duration(to other: VirtualInstant) -> Duration {
        other - self
    }
}

extension Duration {
    /// The duration in whole nanoseconds, clamped to ±292 years.
    package var nanoseconds: Int64 {
        // 128-bit division is slow. For up to two hours, 64 bits are enough, because 10⁹ is 2⁹ × 1,953,125.
        if let short = UInt64(exactly: attoseconds >> 9) {
            return Int64(short / 1_953_125)
        }
        return Int64(clamping: attoseconds / 1_000_000_000)
    }

    /// The duration in milliseconds, rounded. Dividing two durations instead would give a `Double` that can be slightly
    /// too low.
    package var milliseconds: Int64 { nanoseconds / 1_000_000 + nanoseconds % 1_000_000 / 500_000 }

    /// The duration in seconds, to the millisecond.
    package var inSeconds: Double { Double(milliseconds) / 1_000 }
}

/// Maps real time to virtual time. The clock can run at any rate, or be paused.
package struct VirtualClock: Sendable {
    package static let rates = 0.001...1_000_000.0

    /// Virtual seconds per real second; nil while paused.
    package private(set) var rate: Double?
    /// A real time and the matching virtual time.
    package private(set) var realTime: Instant
    package private(set) var virtualTime: Instant

    /// Creates a clock that runs at the speed of real time.
    package init(realTime now: Instant, virtualTime time: Instant) {
        realTime = now
        virtualTime = time
        rate = 1
    }

    package var isPaused: Bool { rate == nil }

    package func time(at now: Instant) -> Instant {
        guard let rate else { return virtualTime }
        return virtualTime + (rate == 1 ? now - realTime : (now - realTime) * rate)
    }

    /// Returns the real time at which the virtual clock reads `time`, or nil while paused.
    package func realDeadline(of time: Instant) -> Instant? {
        guard let rate else { return nil }
        return realTime + (rate == 1 ? time - virtualTime : (time - virtualTime) / rate)
    }

    package mutating func pause(at now: Instant) {
        virtualTime = time(at: now)
        realTime = now
        rate = nil
    }

    /// Resumes the clock at the given rate, clamped to `rates`.
    package mutating func resume(at now: Instant, rate: Double) {
        virtualTime = time(at: now)
        realTime = now
        self.rate = min(max(rate, Self.rates.lowerBound), Self.rates.upperBound)
    }

    package mutating func advance(by duration: Duration, at now: Instant) {
        virtualTime = time(at: now) + duration
        realTime = now
    }
}
