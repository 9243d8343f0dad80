// SPDX-License-Identifier: MIT

/// What a journal has missed since it was last cleared: evicted requests, and connections to closed ports, which the
/// operating system refuses without notifying the simulation.
struct JournalCoverage {
    /// The number of clients' requests that were evicted, and the time of the newest one.
    private(set) var evicted: (count: Int, until: Instant)?
    /// The agents and service instances that a client has reached over a socket.
    private(set) var socketReceivers: Set<Int> = []
    /// True if requests have arrived while the clock was paused, so that the time between them is missing.
    var wasClockPaused = false
    /// The receivers whose ports have ever been closed, even before the journal was cleared.
    private(set) var everClosed: Set<Int> = []
    /// The periods in which each receiver's port was closed, oldest first.
    private var closures: [Int: [Closure]] = [:]

    private struct Closure {
        var start: Instant
        /// `latest` while the port is closed.
        var end = Instant.latest
    }

    /// Beyond this number, a port's oldest periods are merged.
    private static let maxClosures = 64

    mutating func recordEviction(ofRequestAt time: Instant, isOwn: Bool) {
        if !isOwn {
            evicted = ((evicted?.count ?? 0) + 1, time)
        }
    }

    mutating func recordSocketClient(of receiver: Int) {
        socketReceivers.insert(receiver)
    }

    mutating func recordPort(of receiver: Int, isClosed: Bool, now: Instant) {
        var periods = closures[receiver] ?? []
        let wasClosed = periods.last?.end == Instant.latest
        guard isClosed != wasClosed else { return }

        if isClosed {
            everClosed.insert(receiver)
            periods.append(Closure(start: now))
        } else {
            periods[periods.count - 1].end = now
        }

        if periods.count > Self.maxClosures {
            let oldest = periods.removeFirst()
            periods[0].start = oldest.start
        }
        closures[receiver] = periods
    }

    func isClosed(_ receiver: Int) -> Bool {
        closures[receiver]?.last?.end == .latest
    }

    /// Returns the receivers whose port was closed at some time in a period, in order.
    func closedPorts(since: Instant?, until: Instant?) -> [Int] {
        func overlaps(_ closure: Closure) -> Bool {
            guard closure.start <= (until ?? .latest) else { return false }
            guard let since else { return true }

            // With a paused clock, an outage starts and ends at the same instant.
            return closure.end > since || closure.start >= since
        }

        return closures.filter { $0.value.contains(where: overlaps) }.keys.sorted()
    }

    mutating func clear() {
        evicted = nil
        wasClockPaused = false
        closures = closures.mapValues { periods in periods.filter { $0.end == Instant.latest } }
    }
}
